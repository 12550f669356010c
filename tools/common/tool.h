/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the command table entries, options and messages that all commands share.
 *
 * A command returns its exit code (RF_EXIT_* in ringfence/control.h). Results go to stdout and
 * all other output goes to stderr, so that results can be piped.
 */
#ifndef RF_TOOLS_COMMON_TOOL_H
#define RF_TOOLS_COMMON_TOOL_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"

/* Selects how an option is parsed and which type its target variable has. */
enum opt_kind {
	OPT_FLAG,  /* Takes no argument and sets a bool. */
	OPT_UNSET, /* Takes no argument and clears a bool. */
	OPT_TEXT,  /* Stores a string in a const char *. */
	OPT_LIST,  /* Appends a string to a struct opt_list. The option may be repeated. */
	/* Works like OPT_FLAG, and also sets tool.is_dry_run. */
	OPT_DRY_RUN,
	/* These kinds work like OPT_TEXT and OPT_LIST. An operation makes the paths absolute.
	 */
	OPT_PATH,
	OPT_PATHS,
	OPT_CONFIG, /* Works like OPT_PATH, and names the configuration file. */
	OPT_U32,    /* Stores a number in a uint32_t. */
	OPT_U64,    /* Stores a decimal or 0x-prefixed number in a uint64_t. */
	OPT_HEX64,  /* Stores a hexadecimal number in a uint64_t. */
	OPT_MS,     /* Stores a duration as uint32_t milliseconds. A unit is required. */
	/* Stores a duration as uint32_t milliseconds. A number without a unit means seconds. */
	OPT_SEC,
	/* The entry is an alias of the previous option in the table. See OPT_ALSO. */
	OPT_ALIAS,
};

struct opt_list {
	unsigned count;
	const char *item[RF_VOLUMES_MAX];
};

/* Describes one option for both the parser and --help. */
struct opt {
	const char *name; /* A name of one letter is a short option. */
	const char *arg;  /* Holds the argument name that --help shows, or NULL for a flag. */
	const char *help;
	enum opt_kind kind;
	void *target;
	/* Points to a flag that is set if the option is present. The pointer may be NULL. */
	bool *given;
};

/* Declares another spelling of the preceding option. */
#define OPT_ALSO(spelling) .name = spelling, .kind = OPT_ALIAS

static inline const struct opt *opt_resolve_alias(const struct opt *o)
{
	while (o->kind == OPT_ALIAS)
		o--;
	return o;
}

/*
 * Describes how a subcommand is implemented: its options and the function that runs it. Each
 * handler must be listed in commands.def.
 */
struct command_handler {
	const struct opt *opts; /* Is NULL if the command has no options. */
	/* Runs the command with the arguments that remain after the options. */
	int (*run)(int argc, char **argv);
	/*
	 * If the command runs a program, this is the number of operands before that program.
	 * All later arguments belong to the program.
	 */
	unsigned operands_before_program;
	bool is_operation; /* The command can change other hosts (hosts/operation.h). */
	bool can_change;   /* The command is no operation, but can change something. */
};

struct command {
	const struct command_handler *handler;
	const char *name, *args;
	unsigned min_args, max_args;
	const char *brief, *example_purpose, *example_command;
};

struct tool {
	const char *program;
	const char *command;
	const char *socket;
	/* Holds the value of --color, which is "auto", "always" or "never". */
	const char *color;
	bool json;
	bool quiet, verbose, is_dry_run;
	/* Is true if the line has no "--", and no option but -c follows an operand. */
	bool has_flock_syntax;
};
extern struct tool tool;

/*
 * Prints an error to stderr with the command name as a prefix, and returns `code`. Use %m,
 * which expands to rf_error_text(errno), for errors of files, processes and memory. Use
 * disk_fail_io() for disk errors and rf_ctl_format_error() for errors of the control socket.
 */
__attribute__((format(printf, 2, 3))) int fail(int code, const char *fmt, ...);
/* Prints an informational message to stderr, unless -q was given. */
__attribute__((format(printf, 1, 2))) void note(const char *fmt, ...);
/* Reports a negative result that the user has asked about, unless -q was given. Yields `code`.
 */
#define note_result(code, ...) (note(__VA_ARGS__), (code))
/* Prints an informational message to stderr only if -v was given. */
#define note_verbose(...) (tool.verbose ? note(__VA_ARGS__) : (void)0)

/*
 * Returns true if the command should ask for confirmation. Returns false with --yes or --json,
 * or if stdin or stderr is not a terminal.
 */
bool should_prompt(bool yes);
/*
 * Asks a question that the user answers with yes or no. Returns 0 if `yes` is set or the user
 * agrees, and RF_EXIT_NO if the user declines. Without a terminal or with --json, the function
 * prints that --yes is required and returns RF_EXIT_USAGE.
 */
__attribute__((format(printf, 2, 3))) int prompt_for_confirmation(bool yes, const char *fmt,
								  ...);

void tool_sleep_ms(uint32_t ms);

/* Times a wait, and the notes that explain it. */
struct progress {
	long long start_ms, next_ms;
};
/* Begins a wait. `silent_ms` delays the first note. */
struct progress progress_begin(long long silent_ms);
/*
 * Prints "Waiting for ..." after 5 seconds, and then every 30. Returns the duration of the
 * wait.
 */
__attribute__((format(printf, 2, 3))) long long progress_note(struct progress *p,
							      const char *fmt, ...);
/* Returns the allocated pointer `p`. If `p` is NULL, prints "out of memory" and exits. */
void *check_alloc(void *p);

/*
 * Parses the options of a command, including the global options. argv[0] is the command name.
 * The remaining arguments are left in *argc and *argv. Returns -1 if the command should run,
 * and otherwise the exit code (0 after --help).
 */
int opt_parse(const struct command *c, int *argc, char ***argv);
/*
 * Parses the global options that precede the command name. Returns -1 if the program should
 * continue, and otherwise the exit code.
 */
int opt_parse_global(int *argc, char ***argv, void (*usage)(void));

/*
 * Parses a duration with the unit ms, s, m, min or h into milliseconds. Returns false if the
 * text is invalid or the duration exceeds one day.
 */
bool parse_ms(const char *text, bool bare_seconds, uint32_t *ms);
bool parse_u64(const char *text, int base, uint64_t *value);
/*
 * Splits the first item off a comma-separated list, and trims it. *rest is NULL after the last.
 */
char *next_list_item(char **rest);
/* Returns true if `text` is a valid name for a cluster or a volume. */
bool is_valid_name(const char *text);
/* Prints the rules for such a name, and returns an exit code. */
int fail_invalid_name(const char *what, const char *name);

#endif
