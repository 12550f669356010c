/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the findings of `ringfence doctor` and their summary, as text or as JSON. */
#include <stdarg.h>
#include <stdio.h>

#include "report.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

#define TEXT_BYTES 1024

static struct json_object *doc, *checks;
static unsigned verdict_counts[DOCTOR_VERDICTS];

static const char *const verdict_names[] = {"PASS", "WARN", "FAIL", "SKIP"};

static void print_check_result(enum doctor_verdict verdict, const char *check,
			       const char *subject, const char *text, const char *advice)
{
	static const char *const colors[] = {"\033[32m", "\033[33m", "\033[31m", "\033[2m"};
	bool color = out_use_color();

	printf("%s%s%s %-12s %s%s%s\n", color ? colors[verdict] : "", verdict_names[verdict],
	       color ? "\033[0m" : "", check, subject ? subject : "", subject ? ": " : "",
	       text);
	if (advice && (verdict == DOCTOR_WARN || verdict == DOCTOR_FAIL))
		printf("                  %s\n", advice);
	fflush(stdout); /* Show the finding immediately, because the next check may be slow. */
}

void doctor_report(enum doctor_verdict verdict, const char *check, const char *subject,
		   const char *advice, const char *fmt, ...)
{
	char text[TEXT_BYTES];
	struct json_object *o;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	verdict_counts[verdict]++;
	if (!doc) {
		doc = out_doc();
		checks = out_array(doc, "checks");
	}
	o = out_row(checks);
	out_text(o, "check", check);
	out_text(o, "subject", subject);
	out_text(o, "verdict", verdict_names[verdict]);
	out_text(o, "text", text);
	out_text(o, "advice", verdict == DOCTOR_PASS ? NULL : advice);
	if (!tool.json)
		print_check_result(verdict, check, subject, text, advice);
}

int doctor_print_summary(void)
{
	out_int(doc, "pass", verdict_counts[DOCTOR_PASS]);
	out_int(doc, "warn", verdict_counts[DOCTOR_WARN]);
	out_int(doc, "fail", verdict_counts[DOCTOR_FAIL]);
	out_int(doc, "skip", verdict_counts[DOCTOR_SKIP]);
	if (tool.json) {
		out_print(doc);
	} else {
		printf("%u pass, %u warn, %u fail, %u skip\n", verdict_counts[DOCTOR_PASS],
		       verdict_counts[DOCTOR_WARN], verdict_counts[DOCTOR_FAIL],
		       verdict_counts[DOCTOR_SKIP]);
		json_object_put(doc);
	}
	return verdict_counts[DOCTOR_FAIL] ? RF_EXIT_NO : RF_EXIT_YES;
}
