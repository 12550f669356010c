/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why not, and the code that says so, in one. */
#ifndef RF_DAEMON_LIB_SYS_ERRMSG_H
#define RF_DAEMON_LIB_SYS_ERRMSG_H

#include <stdio.h>

/* Writes into `text`, and is `code`: `return rf_errmsg(err, bytes, -EINVAL, "...")`. */
#define rf_errmsg(text, bytes, code, ...)           \
	({                                          \
		__typeof__(code) code_ = (code);    \
		snprintf(text, bytes, __VA_ARGS__); \
		code_;                              \
	})

#endif
