/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a macro that formats an error message and yields an error code. */
#ifndef RF_DAEMON_LIB_SYS_ERRMSG_H
#define RF_DAEMON_LIB_SYS_ERRMSG_H

#include <stdio.h>

/*
 * Formats a message into `text` and evaluates to `code`, as in `return rf_errmsg(err, bytes,
 * -EINVAL, "...")`.
 */
#define rf_errmsg(text, bytes, code, ...)           \
	({                                          \
		typeof(code) code_ = (code);        \
		snprintf(text, bytes, __VA_ARGS__); \
		code_;                              \
	})

#endif
