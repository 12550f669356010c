/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the findings of the checks of a host or an array, as text or as JSON. */
#ifndef RF_TOOLS_CLI_LIB_CHECKS_REPORT_H
#define RF_TOOLS_CLI_LIB_CHECKS_REPORT_H

enum doctor_verdict {
	DOCTOR_PASS,
	DOCTOR_WARN, /* The checked item works, but with a risk or a limitation. */
	DOCTOR_FAIL, /* The checked item will not work, or does not protect the data. */
	DOCTOR_SKIP, /* The check was skipped. The text of the finding gives the reason. */
	DOCTOR_VERDICTS,
};

/*
 * Reports one finding. `advice` is the recommended action, or NULL if there is none. The advice
 * is omitted for DOCTOR_PASS.
 */
void doctor_report(enum doctor_verdict verdict, const char *check, const char *subject,
		   const char *advice, const char *fmt, ...)
	__attribute__((format(printf, 5, 6)));
/*
 * Prints how many checks passed, warned, failed and were skipped. Returns RF_EXIT_NO if any
 * check failed, and RF_EXIT_YES otherwise.
 */
int doctor_print_summary(void);

#endif
