/* SPDX-License-Identifier: GPL-2.0-or-later */
/* doctor: what was found, as lines or as JSON, and the verdict on all of it. */
#include <stdarg.h>
#include <stdio.h>

#include "doctor.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

#define TEXT_BYTES 512

static struct json_object *doc, *checks;
static unsigned count[DOCTOR_VERDICTS];

static const char *const words[] = {"PASS", "WARN", "FAIL", "SKIP"};

static void print(enum verdict verdict, const char *check, const char *subject,
		  const char *text, const char *advice)
{
	static const char *const colors[] = {"\033[32m", "\033[33m", "\033[31m", "\033[2m"};
	bool color = out_color();

	printf("%s%s%s %-12s %s%s%s\n", color ? colors[verdict] : "", words[verdict],
	       color ? "\033[0m" : "", check, subject ? subject : "", subject ? ": " : "",
	       text);
	if (advice && (verdict == DOCTOR_WARN || verdict == DOCTOR_FAIL))
		printf("                  %s\n", advice);
	fflush(stdout); /* the next check may take its time */
}

void doctor_say(enum verdict verdict, const char *check, const char *subject,
		const char *advice, const char *fmt, ...)
{
	char text[TEXT_BYTES];
	struct json_object *o;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	count[verdict]++;
	if (!doc) {
		doc = out_doc();
		checks = out_array(doc, "checks");
	}
	o = out_row(checks);
	out_text(o, "check", check);
	out_text(o, "subject", subject);
	out_text(o, "verdict", words[verdict]);
	out_text(o, "text", text);
	out_text(o, "advice", verdict == DOCTOR_PASS ? NULL : advice);
	if (!tool.json)
		print(verdict, check, subject, text, advice);
}

int doctor_conclude(void)
{
	out_int(doc, "pass", count[DOCTOR_PASS]);
	out_int(doc, "warn", count[DOCTOR_WARN]);
	out_int(doc, "fail", count[DOCTOR_FAIL]);
	out_int(doc, "skip", count[DOCTOR_SKIP]);
	if (tool.json) {
		out_print(doc);
	} else {
		printf("%u pass, %u warn, %u fail, %u skip\n", count[DOCTOR_PASS],
		       count[DOCTOR_WARN], count[DOCTOR_FAIL], count[DOCTOR_SKIP]);
		json_object_put(doc);
	}
	return count[DOCTOR_FAIL] ? RF_EXIT_NO : RF_EXIT_YES;
}
