/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats messages about the maximum in-flight time of a write. See ringfence/flight.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "walk.h"

#define USE_STORAGE_FENCE "Use `fence = reservation, gate` or `fence = target`"

bool rf_flight_is_unbounded(const struct rf_flight *f)
{
	return f->unbounded || f->ms == UNLIMITED_MS;
}

enum rf_flight_cause rf_flight_longest(const struct rf_flight *f)
{
	enum rf_flight_cause longest = 0;

	for (unsigned i = 1; i < RF_FLIGHT_CAUSES; i++)
		if (f->part[i].ms > f->part[longest].ms)
			longest = i;
	return longest;
}

void rf_flight_time(__u64 ms, char *text, size_t bytes)
{
	if (ms == UNLIMITED_MS)
		snprintf(text, bytes, "an unlimited time");
	else if (ms % 1000)
		snprintf(text, bytes, "%" PRIu64 " ms", (uint64_t)ms);
	else
		snprintf(text, bytes, "%" PRIu64 " s", (uint64_t)ms / 1000);
}

void rf_flight_describe_cause(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
			      size_t bytes)
{
	static const char *const descriptions[RF_FLIGHT_CAUSES] = {
		[RF_FLIGHT_QUEUE] = "queue_if_no_path can delay a write",
		[RF_FLIGHT_LINK] = "a lost link to the storage can delay a write",
		[RF_FLIGHT_COMMAND] = "an unanswered I/O command can delay a write",
		[RF_FLIGHT_RECOVERY] = "SCSI error handling can delay a write",
		[RF_FLIGHT_REMOVAL] = "loss of all NVMe paths can delay a write",
		[RF_FLIGHT_DISCARD] = "a discard command to the storage can stay in flight",
		[RF_FLIGHT_ZEROES] = "a write-zeroes command to the storage can stay in flight",
	};
	const struct rf_flight_part *p = &f->part[cause];
	char time[32], tries[32] = "";

	rf_flight_time(p->ms, time, sizeof(time));
	if (p->tries > 1)
		snprintf(tries, sizeof(tries), " (%u attempts)", p->tries);
	snprintf(text, bytes, "%.20s: %s for %s%s", p->device, descriptions[cause], time,
		 tries);
}

void rf_flight_advise(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
		      size_t bytes)
{
	const struct rf_flight_part *p = &f->part[cause];
	const char *value = "SECONDS";

	if (cause == RF_FLIGHT_DISCARD || cause == RF_FLIGHT_ZEROES)
		value = "0";
	else if (strstr(p->setting, "io_timeout"))
		value = "MILLISECONDS";
	else if (strstr(p->setting, "max_retries"))
		value = "RETRIES";
	if (cause == RF_FLIGHT_QUEUE)
		snprintf(text, bytes,
			 "run `dmsetup message %s 0 fail_if_no_path`, and set `no_path_retry "
			 "fail` in multipath.conf",
			 p->setting);
	else
		snprintf(text, bytes,
			 "run `echo %s > /sys/%s`, and add a udev rule for the next boot",
			 value, p->setting);
}

const char *rf_flight_explain_unbounded(const struct rf_flight *f, char *text, size_t bytes)
{
	const char *device = f->unbounded_device;

	switch (f->unbounded) {
	case RF_FLIGHT_BOUNDED:
		break;
	/*
	 * Recommend fencing at an NBD server. A reservation is not an option, because devices
	 * with an unknown driver do not support persistent reservations.
	 */
	case RF_UNBOUNDED_DRIVER:
		snprintf(text, bytes, "the driver of %.20s has no known I/O timeout", device);
		return "Use fence = target";
	case RF_UNBOUNDED_HYPERVISOR:
		snprintf(text, bytes, "the %.12s driver of %.20s ignores I/O timeouts",
			 f->detail, device);
		return USE_STORAGE_FENCE;
	case RF_UNBOUNDED_STACKED:
		snprintf(text, bytes, "%.20s (%s%.15s) can queue a write indefinitely", device,
			 *f->detail ? "dm-" : "stacked device", f->detail);
		return "Use the LUN itself as the device, or use fence = target";
	case RF_UNBOUNDED_MULTIPATH:
		snprintf(text, bytes, "multipath device %.20s can retry a write indefinitely",
			 device);
		return USE_STORAGE_FENCE;
	case RF_UNBOUNDED_NVME_MULTIPATH:
		snprintf(text, bytes, "NVMe multipath can queue a write to %.20s indefinitely",
			 device);
		return USE_STORAGE_FENCE;
	case RF_UNBOUNDED_LINK:
		snprintf(text, bytes, "the SRP link of %.20s has no timeout", device);
		return "Set fast_io_fail_tmo or use `fence = reservation, gate`";
	case RF_UNBOUNDED_TOO_LONG:
		snprintf(text, bytes,
			 "the I/O timeouts of %.20s total more than the supported 18 hours",
			 device);
		return "Shorten the timeouts or use `fence = reservation, gate`";
	case RF_UNBOUNDED_CGROUP:
		snprintf(text, bytes, "a cgroup throttles writes to %.16s (%.32s)", device,
			 basename(f->detail));
		return "Remove the limit, or use `fence = reservation, gate`";
	case RF_UNBOUNDED_UNREADABLE:
		snprintf(text, bytes, "the settings of %.20s cannot be read", device);
		return USE_STORAGE_FENCE;
	}
	snprintf(text, bytes, "an I/O timeout or retry limit of device %.20s is switched off",
		 f->part[rf_flight_longest(f)].device);
	return "Limit the I/O time, or use `fence = reservation, gate`";
}
