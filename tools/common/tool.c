/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the global options and the stderr messages that all commands share. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/assert.h"
#include "ringfence/error.h"
#include "tool.h"

#define FIRST_NOTE_MS 5000
#define NEXT_NOTE_MS 30000

struct tool tool = {.program = "ringfence", .socket = RF_CTL_PATH, .color = "auto"};

static const char *find_errno_specifier(const char *fmt)
{
	while ((fmt = strchr(fmt, '%')) && fmt[1] != 'm')
		fmt += 2; /* Skip the percent sign and the next character, so that "%%m" is not
			     mistaken for "%m". */
	return fmt;
}

/*
 * Prints a message to stderr with the program name as a prefix. %m is expanded with
 * rf_error_text(), which explains block layer errors better than the C library.
 */
static void print_tool_message(const char *fmt, va_list ap)
{
	const char *why = rf_error_text(errno), *m = find_errno_specifier(fmt);
	char *expanded = NULL;

	if (m && asprintf(&expanded, "%.*s%s%s", (int)(m - fmt), fmt, why, m + 2) < 0)
		expanded = NULL;
	fflush(stdout);
	fprintf(stderr, "%s%s%s: ", tool.program, tool.command ? " " : "",
		tool.command ? tool.command : "");
	vfprintf(stderr, expanded ? expanded : fmt, ap);
	fputc('\n', stderr);
	free(expanded);
}

int fail(int code, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_tool_message(fmt, ap);
	va_end(ap);
	return code;
}

void note(const char *fmt, ...)
{
	va_list ap;

	if (tool.quiet)
		return;
	va_start(ap, fmt);
	print_tool_message(fmt, ap);
	va_end(ap);
}

bool should_prompt(bool yes)
{
	return !yes && !tool.json && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int prompt_for_confirmation(bool yes, const char *fmt, ...)
{
	char answer[16] = "";
	va_list ap;

	if (yes)
		return 0;
	if (!should_prompt(false))
		return fail(
			RF_EXIT_USAGE,
			"The command cannot ask for confirmation without a terminal or with "
			"--json. Nothing was changed. Add --yes to confirm.");
	fflush(stdout);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	fputs(" [y/N] ", stderr);
	if (fgets(answer, sizeof(answer), stdin) &&
	    (!strcasecmp(answer, "y\n") || !strcasecmp(answer, "yes\n")))
		return 0;
	return fail(RF_EXIT_NO, "Cancelled. Nothing was changed.");
}

void tool_sleep_ms(uint32_t ms)
{
	nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000l}, NULL);
}

struct progress progress_begin(long long silent_ms)
{
	return (struct progress){rf_boot_ms(), FIRST_NOTE_MS + silent_ms};
}

long long progress_note(struct progress *p, const char *fmt, ...)
{
	const long long elapsed_ms = rf_boot_ms() - p->start_ms;
	char *subject;
	va_list ap;

	if (elapsed_ms < p->next_ms)
		return elapsed_ms;
	p->next_ms = elapsed_ms + NEXT_NOTE_MS;
	va_start(ap, fmt);
	if (vasprintf(&subject, fmt, ap) >= 0) {
		note("Waiting for %s (%lld s so far).", subject, elapsed_ms / 1000);
		free(subject);
	}
	va_end(ap);
	return elapsed_ms;
}

void *check_alloc(void *p)
{
	if (!p)
		exit(fail(RF_EXIT_AGAIN, "out of memory"));
	return p;
}

/*
 * Reports a failed assertion and aborts. A failed assertion always indicates a bug in the
 * program, never invalid input.
 */
void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr,
		"%s: Internal error: assertion '%s' failed at %s:%d. Please report this bug.\n",
		tool.program, what, file, line);
	abort();
}
