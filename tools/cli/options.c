/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses command-line options according to the same tables that --help prints. */
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "help.h"
#include "tools/common/tool.h"

#define OPTS_MAX 48
/*
 * getopt_long() identifies a long option by this value plus the option's index in its table.
 * The value is above 255, so that it cannot collide with the character of a short option.
 */
#define OPT_FIRST 256

static bool help_wanted, version_wanted;

static const struct opt global_opts[] = {
	{"socket", "PATH", "Connect to the daemon at this control socket", OPT_TEXT,
	 &tool.socket, NULL},
	{"json", NULL, "Print JSON instead of text", OPT_FLAG, &tool.json, NULL},
	{"color", "WHEN", "Use colour: auto, always or never", OPT_TEXT, &tool.color, NULL},
	{"quiet", NULL, "Suppress informational messages (-q)", OPT_FLAG, &tool.quiet, NULL},
	{"verbose", NULL, "Print more informational messages (-v)", OPT_FLAG, &tool.verbose,
	 NULL},
	{"help", NULL, "Show this help (-h)", OPT_FLAG, &help_wanted, NULL},
	{"version", NULL, "Show the version (-V)", OPT_FLAG, &version_wanted, NULL},
	{0},
};

bool parse_u64(const char *text, int base, uint64_t *value)
{
	char *end;

	if (!isxdigit((unsigned char)text[*text == '+']))
		return false;
	/* With base 0, strtoull() would read a zero-padded number as octal. */
	if (!base)
		base = strpbrk(text, "xX") ? 16 : 10;
	errno = 0;
	*value = strtoull(text, &end, base);
	return !errno && !*end;
}

char *next_list_item(char **rest)
{
	char *item = strsep(rest, ",");

	for (size_t n = strlen(item); n && isblank((unsigned char)item[n - 1]); n--)
		item[n - 1] = 0;
	return item + strspn(item, " \t");
}

int fail_invalid_name(const char *what, const char *name)
{
	return fail(RF_EXIT_BAD_VALUE,
		    "Invalid %s '%s': use 1 to %u letters, digits, dots, underscores or "
		    "hyphens. Do not begin with a dot or a hyphen.",
		    what, name, RF_NAME_BYTES - 1);
}

bool is_valid_name(const char *name)
{
	const char *c;

	if (!*name || *name == '-' || *name == '.' || strlen(name) >= RF_NAME_BYTES)
		return false;
	for (c = name; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr("._-", *c))
			return false;
	return true;
}

static bool parse_duration_unit(const char *unit, bool bare_seconds, uint64_t *factor)
{
	static const struct {
		const char *name;
		uint32_t ms;
	} units[] = {{"ms", 1},    {"s", 1000},    {"sec", 1000},
		     {"m", 60000}, {"min", 60000}, {"h", 3600000}};
	size_t i;

	if (!*unit) {
		*factor = 1000;
		return bare_seconds;
	}
	for (i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		if (!strcmp(unit, units[i].name)) {
			*factor = units[i].ms;
			return true;
		}
	return false;
}

/* Parses a duration. Returns NULL, or the reason why the text is invalid. */
static const char *convert_duration(const char *text, bool bare_seconds, uint32_t *ms)
{
	uint64_t factor;
	char *end;
	double value = strtod(text, &end);

	if (*text == '-')
		return "A duration cannot be negative.";
	if (strchr(text, ','))
		return "Use a decimal point instead of a comma, and no thousands separator.";
	/* strtod() also accepts forms such as 0x10 and 1e3, which are not valid durations. */
	if (end == text || end != text + strspn(text, "0123456789."))
		return "The value does not start with a decimal number.";
	end += strspn(end, " ");
	if (strpbrk(end, "0123456789"))
		return "The value contains more than one number.";
	if (!parse_duration_unit(end, bare_seconds, &factor))
		return *end ? "The unit is not ms, s, min or h." : "The unit is missing.";
	if (factor == 1 && strchr(text, '.') &&
	    strspn(strchr(text, '.') + 1, "0123456789") == 3)
		return "The point could be a thousands separator. Write whole milliseconds.";
	value *= (double)factor;
	if (!(value <= 86400000.0))
		return "The duration is too long.";
	/* Never round down to 0, which disables a wait or a limit. */
	*ms = value > 0 && value < 1 ? 1 : (uint32_t)(value + 0.5);
	return NULL;
}

bool parse_ms(const char *text, bool bare_seconds, uint32_t *ms)
{
	return !convert_duration(text, bare_seconds, ms);
}

static bool append_option_value(struct opt_list *list, const char *text)
{
	if (list->count == RF_VOLUMES_MAX)
		return false;
	list->item[list->count++] = text;
	return true;
}

static bool parse_u32_option(uint32_t *to, const char *text)
{
	uint64_t v;

	if (!parse_u64(text, 10, &v) || v > UINT32_MAX)
		return false;
	*to = (uint32_t)v;
	return true;
}

static bool store_option_value(const struct opt *o, const char *text)
{
	switch (o->kind) {
	case OPT_FLAG:
	case OPT_UNSET:
	case OPT_DRY_RUN:
		*(bool *)o->target = o->kind != OPT_UNSET;
		tool.is_dry_run |= o->kind == OPT_DRY_RUN;
		return true;
	case OPT_TEXT:
	case OPT_PATH:
	case OPT_CONFIG:
		*(const char **)o->target = text;
		return true;
	case OPT_LIST:
	case OPT_PATHS:
		return append_option_value(o->target, text);
	case OPT_U32:
		return parse_u32_option(o->target, text);
	case OPT_U64:
		return parse_u64(text, 0, o->target);
	case OPT_HEX64:
		return parse_u64(text, 16, o->target);
	case OPT_MS:
		return parse_ms(text, false, o->target);
	case OPT_SEC:
		return parse_ms(text, true, o->target);
	case OPT_ALIAS:
		break;
	}
	return false;
}

static const char *explain_invalid_option(enum opt_kind kind, const char *text)
{
	const char *digits = kind == OPT_HEX64 ? "0123456789abcdefABCDEF" : "0123456789";
	uint32_t ms;

	if (kind == OPT_MS || kind == OPT_SEC)
		return convert_duration(text, kind == OPT_SEC, &ms) ?: "";
	if (kind == OPT_LIST || kind == OPT_PATHS)
		return "There are too many values.";
	if (!*text)
		return "The value is empty.";
	if (*text == '-')
		return "The number cannot be negative.";
	return text[strspn(text, digits)]
		       ? "Only digits are allowed, without a unit, a fraction or separators."
		       : "The number is too large.";
}

/* Returns true if a second use of a list option would silently discard the first list. */
static bool is_list_repeated(const struct opt *o)
{
	return o->kind == OPT_TEXT && *(const char **)o->target &&
	       (!strcmp(o->arg, "IDS") || !strcmp(o->arg, "DEVICES"));
}

static const char *describe_expected_value(enum opt_kind kind)
{
	switch (kind) {
	case OPT_MS:
		return "Specify a duration with a unit, such as 100ms, 1.5s or 2min, of at "
		       "most 24h.";
	case OPT_SEC:
		return "Specify a duration in seconds or with a unit, such as 500ms or 2min, "
		       "of at most 24h.";
	case OPT_HEX64:
		return "Specify a hexadecimal number of at most 64 bits.";
	case OPT_LIST:
	case OPT_PATHS:
		return "Use this option at most 256 times.";
	default:
		return "Specify a non-negative integer.";
	}
}

struct opt_set {
	const struct opt *opt[OPTS_MAX];
	struct option longs[OPTS_MAX + 1];
	char shorts[2 * OPTS_MAX];
	unsigned count, long_count;
	unsigned operands_before_program; /* See struct command_handler. */
};

static void add_options_to_set(struct opt_set *s, const struct opt *o)
{
	for (; o && o->name && s->count < OPTS_MAX; o++, s->count++) {
		const int has_arg = opt_resolve_alias(o)->arg ? required_argument : no_argument;

		s->opt[s->count] = o;
		if (o->name[1])
			s->longs[s->long_count++] = (struct option){o->name, has_arg, NULL,
								    OPT_FIRST + (int)s->count};
		else
			sprintf(strchr(s->shorts, 0), "%s%s", o->name, has_arg ? ":" : "");
	}
}

/* Returns the table entry for a result of getopt_long(), or NULL if there is none. */
static const struct opt *find_option(const struct opt_set *s, int c)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->opt[i]->name[1] ? c == OPT_FIRST + (int)i : c == *s->opt[i]->name)
			return s->opt[i];
	return NULL;
}

static int handle_short_option(const struct opt_set *s, int c)
{
	unsigned i;

	switch (c) {
	case 'q':
		tool.quiet = true;
		return -1;
	case 'v':
		tool.verbose = true;
		return -1;
	case 'h':
		help_wanted = true;
		return -1;
	case 'V':
		version_wanted = true;
		return -1;
	case 'w':
		for (i = 0; i < s->count; i++)
			if (!strcmp(s->opt[i]->name, "watch"))
				return store_option_value(s->opt[i], NULL) ? -1 : RF_EXIT_USAGE;
		return fail(
			RF_EXIT_USAGE,
			"This command does not support -w. Use --help to list its options.");
	default:
		return RF_EXIT_USAGE;
	}
}

static int handle_option(const struct opt_set *s, int c, const char *value)
{
	const struct opt *spelling = find_option(s, c), *o;

	if (!spelling)
		return handle_short_option(s, c);
	o = opt_resolve_alias(spelling);
	if (is_list_repeated(o))
		return fail(RF_EXIT_USAGE,
			    "--%s was given twice. Give one list, separated by commas.",
			    o->name);
	if (!store_option_value(o, value))
		return fail(RF_EXIT_BAD_VALUE, "Invalid value for %s%s: '%s'. %s %s",
			    spelling->name[1] ? "--" : "-", spelling->name, value,
			    explain_invalid_option(o->kind, value),
			    describe_expected_value(o->kind));
	if (o->given)
		*o->given = true;
	return -1;
}

static int check_color_option(void)
{
	if (!strcmp(tool.color, "auto") || !strcmp(tool.color, "always") ||
	    !strcmp(tool.color, "never"))
		return -1;
	return fail(RF_EXIT_BAD_VALUE,
		    "Invalid value for --color: '%s'. Specify auto, always or never.",
		    tool.color);
}

/*
 * Replaces the next argument with -w if it is the `--wait TIME` of flock(1). Returns false if
 * the time could also be the name of the lock, such as the ID of a virtual machine.
 */
static bool respell_flock_wait(bool expects_name, int argc, char **argv)
{
	const int next = optind ?: 1;
	uint32_t ms;

	if (next + 1 >= argc)
		return true;
	if (!strncmp(argv[next], "--wait=", 7)) {
		argv[next] = memcpy(argv[next] + 5, "-w", 2);
	} else if (!strcmp(argv[next], "--wait") && parse_ms(argv[next + 1], true, &ms)) {
		if (expects_name)
			return false;
		argv[next] = (char *)"-w";
	}
	return true;
}

/*
 * Parses the options up to the program that the command runs, and moves the operands directly
 * before that program. getopt_long() returns each operand as the option 1, because the string
 * of short options starts with "-".
 */
static int parse_up_to_program(const struct opt_set *s, int argc, char **argv)
{
	unsigned operands = 0;
	int c, end = 1, rc = -1;

	tool.has_flock_syntax = true;
	for (; rc < 0; end = optind) {
		if (find_option(s, 'w') && !respell_flock_wait(operands == 1, argc, argv))
			return fail(RF_EXIT_USAGE,
				    "--wait %s: This can be a timeout or the name of the lock. "
				    "Put the option before POOL.",
				    argv[optind + 1]);
		c = getopt_long(argc, argv, s->shorts, s->longs, NULL);
		if (c == -1 || (c == 1 && operands == s->operands_before_program)) {
			optind -= c == 1;
			break;
		}
		if (c == 1) {
			argv[++operands] = optarg;
			continue;
		}
		rc = handle_option(s, c, optarg);
		if (operands && c != 'c' && strcmp(argv[end], "--command"))
			tool.has_flock_syntax = false;
	}
	if (optind > end)
		tool.has_flock_syntax = false; /* getopt_long() has skipped a "--". */
	optind -= (int)operands;
	memmove(argv + optind, argv + 1, operands * sizeof(*argv));
	return rc;
}

static int parse_option_set(const struct opt_set *s, int argc, char **argv)
{
	char name[40], *first = argv[0];
	int c, rc = -1;

	/* getopt_long() prefixes its error messages with argv[0]. */
	snprintf(name, sizeof(name), "ringfence%s%s", tool.command ? " " : "",
		 tool.command ? tool.command : "");
	argv[0] = name;
	optind = 0;
	opterr = 1;
	if (s->operands_before_program)
		rc = parse_up_to_program(s, argc, argv);
	else
		while (rc < 0 && (c = getopt_long(argc, argv, s->shorts, s->longs, NULL)) != -1)
			rc = handle_option(s, c, optarg);
	argv[0] = first;
	return rc >= 0 ? rc : check_color_option();
}

static int print_tool_version(void)
{
	printf("ringfence %s (format %u)\n", RF_VERSION, RF_FORMAT_VERSION);
	return 0;
}

/*
 * Parses the options and removes them from the arguments. Returns -1 if the command should run,
 * or otherwise the exit status.
 */
static int consume_options(const struct opt_set *s, int *argc, char ***argv)
{
	int rc = parse_option_set(s, *argc, *argv);

	*argc -= optind;
	*argv += optind;
	return rc < 0 && version_wanted ? print_tool_version() : rc;
}

int opt_parse_global(int *argc, char ***argv, void (*usage)(void))
{
	struct opt_set s = {.shorts = "+qvhV"};
	int rc;

	add_options_to_set(&s, global_opts);
	rc = consume_options(&s, argc, argv);
	if (rc >= 0 || !help_wanted)
		return rc;
	usage();
	help_print_options("Global options", global_opts);
	return 0;
}

int opt_parse(const struct command *c, int *argc, char ***argv)
{
	struct opt_set s = {.operands_before_program = c->handler->operands_before_program};
	int rc;

	strcpy(s.shorts, s.operands_before_program ? "-qvhV" : "qvwhV");
	add_options_to_set(&s, c->handler->opts);
	add_options_to_set(&s, global_opts);
	rc = consume_options(&s, argc, argv);
	if (rc >= 0)
		return rc;
	if (help_wanted) {
		help_print_command(c, global_opts);
		return 0;
	}
	if ((unsigned)*argc < c->min_args || (unsigned)*argc > c->max_args)
		return fail(RF_EXIT_USAGE,
			    "Wrong number of arguments. Usage: ringfence %s%s %s", c->name,
			    c->handler->opts ? " [OPTION...]" : "", c->args);
	return -1;
}
