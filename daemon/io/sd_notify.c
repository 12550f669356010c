/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the sd_notify(3) protocol, which sends one datagram per message to NOTIFY_SOCKET.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "sd_notify.h"

#define DAY_US 86400000000ull
#define WATCHDOG_MIN_US 20000ull

static int notify_fd = -1;

int rf_sd_notify_open(void)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	size_t len = path ? strlen(path) : 0;
	int err = 0;

	if (!len)
		return 0;
	if ((*path != '/' && *path != '@') || len >= sizeof(to.sun_path))
		return -EINVAL;
	memcpy(to.sun_path, path, len);
	if (*path == '@')
		to.sun_path[0] = 0; /* A leading @ denotes an abstract socket. */
	notify_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (notify_fd < 0)
		return -errno;
	if (connect(notify_fd, (struct sockaddr *)&to,
		    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0) {
		err = -errno;
		rf_sd_notify_close();
	}
	/* Hooks must not inherit the daemon's notification socket. */
	unsetenv("NOTIFY_SOCKET");
	return err;
}

void rf_sd_notify_close(void)
{
	if (notify_fd >= 0)
		close(notify_fd);
	notify_fd = -1;
}

bool rf_sd_notify_is_enabled(void)
{
	return notify_fd >= 0;
}

/*
 * Sends a notification and returns true on success. The message is dropped if the socket is
 * full, so that the service manager cannot block the daemon.
 */
static bool send_notification(const char *text)
{
	return notify_fd >= 0 &&
	       send(notify_fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
}

uint64_t rf_sd_notify_watchdog_ns(void)
{
	const char *text = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
	unsigned long long usec = text ? strtoull(text, NULL, 10) : 0;

	if (notify_fd < 0 || !usec || usec > DAY_US ||
	    (pid && strtol(pid, NULL, 10) != getpid()))
		return 0;
	return (usec > WATCHDOG_MIN_US ? usec : WATCHDOG_MIN_US) * 1000 / 2;
}

void rf_sd_notify_ready(void)
{
	send_notification("READY=1");
}

void rf_sd_notify_stopping(void)
{
	send_notification("STOPPING=1");
}

void rf_sd_notify_watchdog(void)
{
	send_notification("WATCHDOG=1");
}

void rf_sd_notify_status(const char *format, ...)
{
	static char last_status[256];
	char text[sizeof(last_status)] = "STATUS=";
	va_list ap;

	va_start(ap, format);
	vsnprintf(text + 7, sizeof(text) - 7, format, ap);
	va_end(ap);
	for (char *c = text; *c; c++)
		if (*c == '\n')
			*c = ' '; /* A newline would start another variable assignment. */
	/* Skip an unchanged status, because systemd broadcasts each one on D-Bus. */
	if (strcmp(text, last_status) && send_notification(text))
		memcpy(last_status, text, sizeof(last_status));
}

void rf_sd_notify_extend_timeout(uint64_t ms)
{
	char text[64];

	snprintf(text, sizeof(text), "EXTEND_TIMEOUT_USEC=%" PRIu64, ms * 1000);
	send_notification(text);
}
