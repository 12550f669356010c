/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What every subcommand shares: the table entry, options, messages.
 *
 * A command returns its exit code (RF_EXIT_* of ringfence/control.h). Results
 * go to stdout, everything else to stderr, so that output can be piped.
 */
#ifndef RF_TOOLS_COMMON_TOOL_H
#define RF_TOOLS_COMMON_TOOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"

enum opt_kind {
	OPT_FLAG,  /* bool */
	OPT_TEXT,  /* const char * */
	OPT_LIST,  /* struct opt_list: may be repeated */
	OPT_U32,   /* uint32_t */
	OPT_U64,   /* uint64_t, decimal or 0x */
	OPT_HEX64, /* uint64_t, hexadecimal */
	OPT_MS,    /* uint32_t milliseconds, a unit is required */
	OPT_SEC,   /* uint32_t milliseconds, a bare number is seconds */
	OPT_ALIAS, /* see OPT_FORMERLY */
};

struct opt_list {
	unsigned count;
	const char *item[RF_VOLUMES_MAX];
};

/* One option: the same line makes the parser and --help. */
struct opt {
	const char *name;
	const char *arg; /* NULL for a flag */
	const char *help;
	enum opt_kind kind;
	void *target;
	bool *given; /* set when given; may be NULL */
};

/* The name under which the option of the line before was released: it goes on working. */
#define OPT_FORMERLY(former) .name = former, .kind = OPT_ALIAS

/* What a command has in its own file; its line in commands.def makes it one. */
struct command_handler {
	const struct opt *opts;            /* NULL: none */
	int (*run)(int argc, char **argv); /* what is left after the options */
};

struct command {
	const struct command_handler *handler;
	const char *name, *args;
	unsigned min_args, max_args;
	const char *brief, *example_purpose, *example_args;
};

struct tool {
	const char *program;
	const char *command;
	const char *socket;
	const char *color; /* auto, always, never */
	bool json;
	bool quiet, verbose;
};
extern struct tool tool;

/* Message on stderr, prefixed with the command. Returns code. %m is what the system said
 * (ringfence/error.h): for files, processes and memory the one way to say it (disks:
 * disk_fail_io(), the daemon: rf_ctl_format_error()). */
__attribute__((format(printf, 2, 3))) int fail(int code, const char *fmt, ...);
/* The same without ending anything; nothing with -q. */
__attribute__((format(printf, 1, 2))) void note(const char *fmt, ...);
/* Only with -v. */
__attribute__((format(printf, 1, 2))) void note_verbose(const char *fmt, ...);

/* Is there somebody to ask? Not after --yes, in a script, or for --json. */
bool should_prompt(bool yes);
/* Asks him, if so, on stderr, and waits for his yes. Exit code. */
__attribute__((format(printf, 2, 3))) int prompt_for_confirmation(bool yes, const char *fmt,
								  ...);

void tool_sleep_ms(uint32_t ms);
/* What was allocated; without it the program ends, and says so. */
void *check_alloc(void *p);

/*
 * Parse argv[0] = command name and its options, global ones included. Leaves
 * the arguments in *argc and *argv. -1 = go on, else the exit code (--help: 0).
 */
int opt_parse(const struct command *c, int *argc, char ***argv);
/* The global options, in front of the command. Same return; stops at it. */
int opt_parse_global(int *argc, char ***argv, void (*usage)(void));

/* Duration with unit ms, s, m(in) or h into ms. false: not one, or > 1 day. */
bool parse_ms(const char *text, bool bare_seconds, uint32_t *ms);
bool parse_u64(const char *text, int base, uint64_t *value);
/* May a cluster or a volume be called that? */
bool is_valid_name(const char *text);

#endif
