/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The last line of a daemon that does not start, and its exit code. */
#ifndef RF_LOG_GIVE_UP_H
#define RF_LOG_GIVE_UP_H

int rf_give_up(int code, const char *text); /* logs the text, returns the code */
/* The same for an -errno: no room now is tried again by the service manager (75), all else
 * is a mistake in the configuration (78), which is not. */
int rf_give_up_on(int rc, const char *text);

#endif
