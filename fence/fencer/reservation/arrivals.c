/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "arrivals.h"
#include "daemon/lib/sys/uevents.h"

bool rf_pr_is_arrival(const char *event, size_t bytes)
{
	return rf_uevent_says(event, bytes, "ACTION=add", true) &&
	       rf_uevent_says(event, bytes, "SUBSYSTEM=block", true) &&
	       rf_uevent_says(event, bytes, "DEVTYPE=disk", true) &&
	       rf_uevent_says(event, bytes, "DEVNAME=sd", false);
}

bool rf_pr_arrived(int fd)
{
	return rf_uevents_take(fd, rf_pr_is_arrival, true); /* lost ones may be of any disk */
}
