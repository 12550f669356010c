/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What queue and events of the hook runner share: its state, its clock, its answers. */
#include <errno.h>
#include <sys/socket.h>

#include "daemon/lib/sys/clock.h"
#include "runner.h"

struct rf_runner rf_runner;

uint64_t rf_runner_now_ns(void)
{
	return rf_clock_ns(CLOCK_MONOTONIC);
}

uint64_t rf_runner_after_ms(uint32_t ms)
{
	return rf_runner_now_ns() + ms * 1000000ull;
}

bool rf_runner_reply(const struct hook_reply *r)
{
	if (rf_runner.daemon_gone)
		return true;
	if (send(rf_runner.fd, r, sizeof(*r), MSG_NOSIGNAL | MSG_DONTWAIT) == sizeof(*r))
		return true;
	if (errno == EAGAIN || errno == ENOBUFS)
		return false;
	rf_runner.daemon_gone = true;
	return true;
}
