/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads sysfs attributes and records the timeouts that they contain. See walk.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "walk.h"

/* DEFAULT_RETRIES is the default of both SD_MAX_RETRIES and nvme_core.max_retries. */
#define DEFAULT_RETRIES 5

bool rf_walk_join_path(char path[PATH_MAX], const char *dir, const char *name)
{
	return snprintf(path, PATH_MAX, "%s/%s", dir, name) < PATH_MAX;
}

bool rf_walk_exists(const char *dir, const char *name)
{
	char path[PATH_MAX];

	return rf_walk_join_path(path, dir, name) && !access(path, F_OK);
}

bool rf_walk_read_attribute(char *text, size_t bytes, const char *dir, const char *name)
{
	return rf_sysfs_read_line(text, bytes, "%s/%s", dir, name);
}

bool rf_walk_read_ms(const char *dir, const char *name, uint64_t unit_ms, uint64_t *ms)
{
	char text[64], *end;
	long long n;

	if (!rf_walk_read_attribute(text, sizeof(text), dir, name))
		return false;
	errno = 0;
	n = strtoll(text, &end, 10);
	*ms = end == text || errno || n < 0 ? UNLIMITED_MS
					    : multiply_saturating((uint64_t)n, unit_ms);
	return true;
}

uint32_t rf_walk_read_attempts(const char *dir, const char *name)
{
	char text[64];
	long n = DEFAULT_RETRIES;

	if (rf_walk_read_attribute(text, sizeof(text), dir, name) && *text)
		n = strtol(text, NULL, 10);
	return n < 0 || n >= INT_MAX ? 0 : (uint32_t)n + 1;
}

/*
 * The link timeout is the first of these attributes that is not "off":
 *
 * - recovery_tmo for iSCSI (scsi_transport_iscsi.c, __iscsi_block_session)
 * - fast_io_fail_tmo for FC, SRP and NVMe (scsi_transport_fc.c, fc_timeout_fail_rport_io)
 * - ctrl_loss_tmo for NVMe (Documentation/ABI/stable/sysfs-nvme)
 * - dev_loss_tmo for FC and SRP (Documentation/ABI/stable/sysfs-transport-srp)
 */
const char *rf_walk_read_link_ms(const char *dir, uint64_t *ms)
{
	static const char *const settings[] = {"recovery_tmo", "fast_io_fail_tmo",
					       "ctrl_loss_tmo", "dev_loss_tmo"};
	const char *last = NULL;

	for (size_t i = 0; i < sizeof(settings) / sizeof(*settings); i++)
		if (rf_walk_read_ms(dir, settings[i], 1000, ms)) {
			last = settings[i];
			if (*ms != UNLIMITED_MS)
				break;
		}
	return last;
}

uint64_t rf_walk_record_timeout(struct inflight_walk *w, enum rf_flight_cause cause,
				const char *device, uint64_t ms, uint32_t tries,
				const char *setting, ...)
{
	struct rf_flight_part *p = &w->result->part[cause];
	va_list ap;

	if (ms <= p->ms)
		return ms;
	p->ms = ms;
	p->tries = tries;
	snprintf(p->device, sizeof(p->device), "%.63s", basename(device));
	va_start(ap, setting);
	vsnprintf(p->setting, sizeof(p->setting), setting, ap);
	va_end(ap);
	return ms;
}

uint64_t rf_walk_record_link(struct inflight_walk *w, const char *class, const char *dir)
{
	uint64_t ms = 0;
	const char *setting = rf_walk_read_link_ms(dir, &ms);

	if (!setting)
		return 0;
	if (w->on_link)
		w->on_link(w, class, dir, setting, ms);
	return rf_walk_record_timeout(w, RF_FLIGHT_LINK, dir, ms, 0, "class/%s/%.60s/%s", class,
				      basename(dir), setting);
}

uint64_t rf_walk_record_unbounded(struct rf_flight *f, enum rf_flight_unbounded why,
				  const char *device, const char *detail)
{
	/*
	 * Only one reason for an unlimited in-flight time is reported, normally the first. The
	 * vague reason "a setting is unreadable" is replaced by any later reason.
	 */
	if (f->unbounded && f->unbounded != RF_UNBOUNDED_UNREADABLE)
		return 0;
	f->unbounded = why;
	snprintf(f->unbounded_device, sizeof(f->unbounded_device), "%.63s", basename(device));
	snprintf(f->detail, sizeof(f->detail), "%.255s", detail);
	return 0;
}
