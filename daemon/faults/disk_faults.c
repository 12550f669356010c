/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the faults of quorum disks that the protocol core detects. See disk_faults.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/faults/faults.h"
#include "daemon/lib/area/write_error.h"
#include "daemon/node/daemon.h"
#include "disk_faults.h"
#include "ringfence/error.h"

/* A message with two paths has space for this much of each, which includes a WWID. */
#define PATH_TAIL 40u

static struct rf_core_self get_core_view(const struct area_state *p)
{
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	return self;
}

const char *rf_get_path_tail(const char *path, size_t length)
{
	return strlen(path) > length ? path + strlen(path) - length : path;
}

static void set_report_disk(struct rf_fault_report *r, const struct area_state *p,
			    uint32_t disk)
{
	const char *path =
		p->area.disks.disk[p->area.path[disk] == UINT32_MAX ? 0 : p->area.path[disk]];

	snprintf(r->device, sizeof(r->device), "%.*s", (int)sizeof(r->device) - 1,
		 rf_get_path_tail(path, sizeof(r->device) - 1));
}

bool rf_has_overwritten_disk(const struct area_state *p)
{
	return get_core_view(p).disks_overwritten;
}

void rf_describe_overwritten_disk(struct rf_fault_report *r, const struct volume_state *m)
{
	struct rf_core_self self = get_core_view(m->area_state);
	uint32_t disks = self.disks_overwritten;

	set_report_disk(r, m->area_state, disks ? (uint32_t)__builtin_ctz(disks) : 0);
	snprintf(r->text, sizeof(r->text),
		 "The quorum area on %.100s was overwritten, for example by mkfs. This node no "
		 "longer writes to that disk. %s",
		 r->device,
		 (uint32_t)__builtin_popcount(disks) > self.disks / 2
			 ? "No node can lead. See RECOVER AN OVERWRITTEN AREA in "
			   "ringfence-guide(7)."
			 : "Replace the disk with `ringfence repair --replace`.");
}

bool rf_has_unshared_peer(const struct area_state *p)
{
	struct rf_core_self self = get_core_view(p);

	return self.unshared_node || self.has_rival;
}

static void describe_rival(struct rf_fault_report *r, const struct area_state *p)
{
	if (get_core_view(p).has_rival_locks) {
		snprintf(r->text, sizeof(r->text),
			 "This host uses the quorum disk %.40s, but %.22s uses %.40s, another "
			 "area or a copy. No lock is granted. Stop ringfenced where the disk "
			 "is wrong. If that host is off, restart ringfenced here.",
			 rf_get_path_tail(r->device, PATH_TAIL), p->rival_host,
			 rf_get_path_tail(p->rival_device, PATH_TAIL));
		return;
	}
	snprintf(r->text, sizeof(r->text),
		 "This host (%.22s) uses the quorum disk %.40s, but %.22s uses %.40s, another "
		 "area "
		 "or a copy of the disk. %s started later and grants nothing. Stop ringfenced "
		 "where the disk is wrong, and correct `area` there.",
		 p->daemon->host, rf_get_path_tail(r->device, PATH_TAIL), p->rival_host,
		 rf_get_path_tail(p->rival_device, PATH_TAIL),
		 get_core_view(p).yields ? "This host" : "That host");
}

void rf_describe_unshared_peer(struct rf_fault_report *r, const struct volume_state *m)
{
	set_report_disk(r, m->area_state, 0);
	if (get_core_view(m->area_state).has_rival) {
		describe_rival(r, m->area_state);
		return;
	}
	snprintf(r->text, sizeof(r->text),
		 "Another host runs as node %u, but its writes do not appear on %.100s. One "
		 "host uses a copy of the disk, so both can lead. Stop ringfenced on the host "
		 "with the copy, and attach the shared disk there.",
		 get_core_view(m->area_state).unshared_node, r->device);
}

bool rf_describe_write_error(struct rf_fault_report *r, const struct area_state *p,
			     uint32_t disk)
{
	int error = get_core_view(p).write_error[disk];
	const char *advice = rf_write_error_advice(error);

	if (advice)
		snprintf(r->text, sizeof(r->text), "Quorum disk %.100s fails writes: %s. %s",
			 r->device, rf_error_text(error), advice);
	return advice;
}
