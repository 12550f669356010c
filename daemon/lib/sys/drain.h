/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Locates the file whose existence keeps a host drained. It contains one line with the user and
 * the reason. `ringfence drain` writes it, and the daemon looks for it when it starts.
 */
#ifndef RF_DAEMON_LIB_SYS_DRAIN_H
#define RF_DAEMON_LIB_SYS_DRAIN_H

#include <stdio.h>
#include <string.h>

#include "ringfence/control.h"

#define RF_DRAIN_PATH "/var/lib/ringfence/drained"
/*
 * This value of request.node makes RF_CTL_PAUSE and RF_CTL_RESUME report that the file was
 * created or removed. Without it, a drained node stays paused.
 */
#define RF_CTL_DRAIN 1u

/* A daemon with another control socket has its file beside that socket. */
static inline void rf_drain_get_path(char *path, size_t bytes, const char *socket)
{
	if (strcmp(socket, RF_CTL_PATH))
		snprintf(path, bytes, "%s.drained", socket);
	else
		snprintf(path, bytes, "%s", RF_DRAIN_PATH);
}

#endif
