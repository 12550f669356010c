/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Estimates how long the kernel needs to give up a failed path. See transport.h. */
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "transport.h"
#include "walk.h"

/* A longer command timeout means "never", as nvme_core.io_timeout=4294967295 does on AWS. */
#define DISABLED_TIMEOUT_MS (24 * 3600000u)

#define TPGS_OFFSET 5u
#define TPGS_MASK 0x30u

/* The time that a transport needs to notice a silent link. */
struct link_detection {
	uint64_t ms; /* UNLIMITED_MS if the time is unknown. */
	char settings[80];
};

/* Read a keep-alive time in seconds. Returns UNLIMITED_MS if it is unreadable or disabled. */
static uint64_t read_keep_alive_ms(const char *dir, const char *name)
{
	uint64_t ms;

	return rf_walk_read_ms(dir, name, 1000, &ms) && ms ? ms : UNLIMITED_MS;
}

/* Store the first path below `dir` that matches `pattern`. Returns false if there is none. */
static bool find_first_match(char path[PATH_MAX], const char *dir, const char *pattern)
{
	glob_t found;

	if (!rf_walk_join_path(path, dir, pattern) || glob(path, 0, NULL, &found))
		return false;
	snprintf(path, PATH_MAX, "%s", found.gl_pathv[0]);
	globfree(&found);
	return true;
}

/* Record the disk or controller at `dir` if the attribute `state` has the value `working`. */
static void add_endpoint(struct rf_transport *t, const char *dir, const char *state,
			 const char *working)
{
	char text[32];

	if (t->endpoints < RF_PORTALS_MAX &&
	    rf_walk_read_attribute(text, sizeof(text), dir, state) && !strcmp(text, working))
		snprintf(t->endpoint[t->endpoints++], sizeof(*t->endpoint), "%.15s",
			 basename(dir));
}

/* Record an identity of the iSCSI session or the NVMe controller at `dir`, if it has one. */
static void add_initiator(struct rf_transport *t, enum rf_initiator_kind kind, const char *dir,
			  const char *attribute)
{
	struct rf_initiator found = {.kind = kind};

	/* libiscsi.c, iscsi_session_get_param, prints a name that is not set as "(null)". */
	if (!rf_walk_read_attribute(found.value, sizeof(found.value), dir, attribute) ||
	    !strcmp(found.value, "(null)"))
		return;
	for (unsigned i = 0; i < t->initiators; i++)
		if (t->initiator[i].kind == kind && !strcmp(t->initiator[i].value, found.value))
			return;
	if (t->initiators < RF_PORTALS_MAX)
		t->initiator[t->initiators++] = found;
}

/* A LUN supports ALUA if its TPGS field is not 0 (include/scsi/scsi_device.h). */
static void add_alua_disk(struct inflight_walk *w, const char *disk)
{
	uint8_t inquiry[TPGS_OFFSET + 1];
	char path[PATH_MAX];
	FILE *f = rf_walk_join_path(path, disk, "device/inquiry") ? fopen(path, "re") : NULL;

	if (!f)
		return;
	if (fread(inquiry, sizeof(inquiry), 1, f) && inquiry[TPGS_OFFSET] & TPGS_MASK)
		add_endpoint(w->ctx, disk, "device/state", "running");
	fclose(f);
}

/*
 * The iSCSI initiator sends a NOP-Out after recv_tmo without traffic, and drops the connection
 * after a further ping_tmo (libiscsi.c, iscsi_check_transport_timeouts). iscsid.conf calls
 * these settings noop_out_interval and noop_out_timeout.
 */
static void read_iscsi_link(const char *session, struct link_detection *d, struct rf_portal *p)
{
	char dir[PATH_MAX];
	uint64_t recv_ms, ping_ms;

	d->ms = UNLIMITED_MS;
	if (!find_first_match(dir, session, "../../connection*/iscsi_connection/connection*"))
		return;
	recv_ms = read_keep_alive_ms(dir, "recv_tmo");
	ping_ms = read_keep_alive_ms(dir, "ping_tmo");
	d->ms = add_saturating(recv_ms, ping_ms);
	snprintf(d->settings, sizeof(d->settings),
		 "iSCSI recv_tmo %" PRIu64 " s + ping_tmo %" PRIu64 " s", recv_ms / 1000,
		 ping_ms / 1000);
	if (!rf_walk_read_attribute(p->address, sizeof(p->address), dir, "address"))
		rf_walk_read_attribute(p->address, sizeof(p->address), dir,
				       "persistent_address");
	if (find_first_match(dir, session, "../../../iscsi_host/host*"))
		rf_walk_read_attribute(p->interface, sizeof(p->interface), dir, "netdev");
}

/*
 * The NVMe host sends a Keep Alive command at most kato after the last completion, and that
 * command times out after another kato (nvme/host/core.c, nvme_keep_alive_work).
 */
static void read_nvme_link(const char *controller, struct link_detection *d,
			   struct rf_portal *p)
{
	uint64_t kato_ms = read_keep_alive_ms(controller, "kato");
	char address[256] = "";
	const char *bound;

	d->ms = multiply_saturating(kato_ms, 2);
	snprintf(d->settings, sizeof(d->settings), "2 * NVMe kato %" PRIu64 " s",
		 kato_ms / 1000);
	rf_walk_read_attribute(address, sizeof(address), controller, "address");
	sscanf(address, "traddr=%63[^,]", p->address);
	bound = strstr(address, "host_iface=");
	if (bound)
		sscanf(bound, "host_iface=%15[^,]", p->interface);
}

/*
 * Add one link to the result. Its failure takes the detection time plus the link timeout,
 * `wait_ms`. multipathd writes the fast_io_fail_tmo of multipath.conf into that timeout
 * (libmultipath/discovery.c, sysfs_set_scsi_tmo).
 *
 * FC and SRP have no detection time, because the fabric reports a lost port
 * (scsi_transport_fc.c, fc_remote_port_delete). Native NVMe multipath does not wait for the
 * link timeout before it uses another path (nvme/host/multipath.c, nvme_failover_req).
 */
static void add_transport_link(struct inflight_walk *w, const char *class, const char *dir,
			       const char *setting, uint64_t wait_ms)
{
	struct rf_transport *t = w->ctx;
	struct link_detection d = {0};
	struct rf_portal portal = {0};
	uint64_t ms;

	if (!strcmp(class, "iscsi_session"))
		read_iscsi_link(dir, &d, &portal);
	else if (!strcmp(class, "nvme"))
		read_nvme_link(dir, &d, &portal);
	if (w->is_in_nvme_multipath)
		add_endpoint(t, dir, "state", "live");
	add_initiator(t, RF_INITIATOR_ISCSI_NAME, dir, "initiatorname");
	add_initiator(t, RF_INITIATOR_HOST_NQN, dir, "hostnqn");
	add_initiator(t, RF_INITIATOR_HOST_ID, dir, "hostid");
	t->links++;
	t->is_multipath |= w->is_in_nvme_multipath;
	if (*portal.address && t->portals < RF_PORTALS_MAX)
		t->portal[t->portals++] = portal;
	if (w->is_in_nvme_multipath)
		t->queue_ms = max_duration(t->queue_ms, wait_ms);
	ms = w->is_in_nvme_multipath ? d.ms : add_saturating(d.ms, wait_ms);
	t->has_unknown_timeout |= ms == UNLIMITED_MS;
	if (ms == UNLIMITED_MS || ms < t->link_failure_ms)
		return;
	t->link_failure_ms = ms;
	if (w->is_in_nvme_multipath)
		snprintf(t->settings, sizeof(t->settings), "%s", d.settings);
	else
		snprintf(t->settings, sizeof(t->settings), "%s%s%.20s %" PRIu64 " s",
			 d.settings, *d.settings ? " + " : "", setting, wait_ms / 1000);
}

int rf_transport_find(const char *sysfs, __u32 major, __u32 minor, rf_flight_table table,
		      struct rf_transport *t)
{
	struct rf_flight f = {0};
	struct inflight_walk w = {.read_table = table,
				  .result = &f,
				  .on_link = add_transport_link,
				  .on_scsi_disk = add_alua_disk,
				  .ctx = t};
	const struct rf_flight_part *command = &f.part[RF_FLIGHT_COMMAND];
	int rc;

	memset(t, 0, sizeof(*t));
	rc = rf_walk_device(&w, sysfs, major, minor);
	if (rc)
		return rc;
	t->is_multipath |= w.has_dm_multipath;
	if (command->tries && command->ms != UNLIMITED_MS)
		t->command_ms = command->ms / command->tries;
	if (t->command_ms > DISABLED_TIMEOUT_MS) {
		t->command_ms = 0;
		t->has_unknown_timeout = true;
	}
	t->queue_ms = add_saturating(t->queue_ms, f.part[RF_FLIGHT_REMOVAL].ms);
	t->queue_ms = add_saturating(t->queue_ms, w.has_unreadable_table
							  ? UNLIMITED_MS
							  : f.part[RF_FLIGHT_QUEUE].ms);
	return 0;
}

void rf_transport_query_array(struct rf_transport *t)
{
	for (unsigned i = 0; i < t->endpoints; i++) {
		struct rf_transition found = rf_transition_query(t->endpoint[i]);

		if (found.ms > t->transition.ms)
			t->transition = found;
	}
}

uint64_t rf_transport_controller_failover_ms(const struct rf_transport *t)
{
	if (!t->transition.ms)
		return 0;
	return add_saturating(t->transition.ms, t->is_multipath ? t->link_failure_ms : 0);
}
