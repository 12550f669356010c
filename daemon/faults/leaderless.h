/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why nobody leads a volume, in one line: whom or what it waits for, and what to do. */
#ifndef RF_DAEMON_FAULTS_LEADERLESS_H
#define RF_DAEMON_FAULTS_LEADERLESS_H

#include "daemon/core/core.h"

/* What only the daemon knows. */
struct rf_leaderless_context {
	uint32_t volume; /* its number in the area */
	const char *driver;
	const char *fence_error; /* its fence cannot let this node in: why, "" = not said; or
				    NULL */
	uint32_t priority;       /* as configured; 0: this node does not want to lead */
	uint64_t now_ns, unix_ns;
	bool stable_text; /* without what changes each second: the text is compared */
};

/* One word for each reason, for programs: its set only grows. "none": somebody leads. */
const char *rf_leaderless_reason_name(enum rf_wait_reason why);
/* "" when somebody leads. */
void rf_leaderless_describe(char *text, size_t bytes, const struct rf_core *core,
			    const struct rf_leaderless_context *context);

#endif
