/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What queue and events of the hook runner share: its state, its clock, its answers. */
#include <errno.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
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
	int rc = rf_runner.daemon_gone ? 0 : rf_packet_try_send(rf_runner.fd, r, sizeof(*r));

	if (rc == -EAGAIN || rc == -ENOBUFS)
		return false;
	if (rc)
		rf_runner.daemon_gone = true;
	return true;
}
