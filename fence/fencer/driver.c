/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the clock and reply formatting helpers that all parts of the fencer use. See
 * driver.h.
 */
#include <stdarg.h>
#include <stdio.h>

#include "daemon/lib/sys/clock.h"
#include "driver.h"

uint64_t rf_fencer_now_ms(void)
{
	return rf_clock_ns(CLOCK_MONOTONIC) / 1000000;
}

void rf_reply_set_text(struct rf_fence_reply *reply, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(reply->text, sizeof(reply->text), fmt, ap);
	va_end(ap);
}
