/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why the daemon does not start, see fatal.h. */
#include <errno.h>
#include <stdio.h>

#include "fatal.h"
#include "log.h"
#include "ringfence/control.h"

int rf_give_up(int code, const char *text)
{
	rf_log(RF_LOG_ERR, "%s", text);
	if (rf_log_in_file())
		fprintf(stderr, "ringfenced: %s\n", text);
	return code;
}

int rf_give_up_on(int rc, const char *text)
{
	bool no_room = rc == -EAGAIN || rc == -ENOMEM || rc == -ENOBUFS || rc == -EMFILE ||
		       rc == -ENFILE;

	return rf_give_up(no_room ? RF_EXIT_AGAIN : RF_EXIT_CONFIG, text);
}
