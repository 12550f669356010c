/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the helper process ringfence-scout. It monitors the progress of `ringfence change`
 * and checks in advance that the daemon could restart in the new quorum area. See migrate.h.
 */
#include "migrate.h"
#include "switch.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/restart/checkpoint.h"
#include "daemon/lib/area/volumes.h"

#include <poll.h>
#include <string.h>

#define FAST_POLL_MS 10
#define SLOW_POLL_MS 500
/*
 * A change counts as abandoned if its on-disk record is not updated for this long. A running
 * `ringfence change` updates the record far more often.
 */
#define ABANDONED_NS (30000 * RF_MS_NS)
/*
 * A trial read of the quorum area may take at most 1/LEASE_SHARE of the lease. The real
 * migration needs the rest of the lease for its writes and for the daemon's restart.
 */
#define LEASE_SHARE 8u

#define NACK(report, answer, ...) \
	(enum rf_consent)         \
		rf_errmsg((report)->reason, sizeof((report)->reason), answer, __VA_ARGS__)

const char *rf_preflight_config_path;

/*
 * Returns true if the configuration file still has the node ID, volumes and fences of the
 * running daemon. If they differ, a restart would end this node's leaderships. `d->config`
 * holds the file as this helper process has just read it, and `running` is the configuration in
 * use.
 */
static bool matches_running_config(const struct daemon *d, const struct rf_config *running)
{
	bool same = d->config.node == running->node && d->config.volumes == running->volumes &&
		    d->config.areas == running->areas;
	struct rf_saved_volume current;

	for (uint32_t i = 0; i < running->volumes && same; i++) {
		rf_checkpoint_digest_fence(d, i, &current);
		same = !strcmp(d->config.volume[i].name, running->volume[i].name) &&
		       !memcmp(current.fence_digest,
			       d->restart->checkpoint->volume[i].fence_digest,
			       sizeof(current.fence_digest));
	}
	return same;
}

static enum rf_consent check_daemon_can_start(struct daemon *d, struct rf_preflight_report *s)
{
	static struct rf_area_volumes volumes;
	struct rf_area area = {0};
	static struct rf_keys keys;
	bool opened = false;
	int rc = rf_config_load(&d->config, rf_preflight_config_path, NULL, NULL, s->reason,
				sizeof(s->reason));

	rc = rc ? rc : rf_keys_load(&keys, d->config.key_file, s->reason, sizeof(s->reason));
	explicit_bzero(&keys, sizeof(keys));
	for (uint32_t i = 0; !rc && i < d->config.areas; i++) {
		rc = rf_area_open_configured(&area, &volumes, &d->config, i,
					     rf_uuid_short(s->new_area), 0, s->reason,
					     sizeof(s->reason));
		if (rc)
			break;
		opened |= rf_uuid_equal(area.super.id.area, s->new_area);
		rf_area_close(&area);
	}
	if (rc)
		return RF_CONSENT_NO_CONFIG;
	return opened ? RF_CONSENT_YES
		      : NACK(s, RF_CONSENT_NO_CONFIG,
			     "None of the quorum disks listed in %s belongs or points to the "
			     "new quorum area. Check the key `area` in that file",
			     rf_preflight_config_path);
}

static enum rf_consent run_preflight_checks(struct daemon *d, const struct rf_config *running,
					    struct rf_redirect *r,
					    struct rf_preflight_report *s)
{
	uint64_t start_ns = rf_boot_ns(), took_ms;
	uint32_t lease_ms = r->old_area.store.super.timing.lease_ms;

	for (uint32_t i = 0; i < RF_DISKS_MAX; i++)
		if (r->record.to.path[i][0] && !(r->new_area.present >> i & 1))
			return NACK(s, RF_CONSENT_NO_DISKS,
				    "The new quorum disk %s is missing on this host, or the "
				    "path refers to another device. Attach the disk, or link "
				    "to it in " RF_DISK_LINKS,
				    r->record.to.path[i]);
	if (!r->old_area.present ||
	    !rf_switch_can_read_old_area(&r->old_area.store, RF_ALL_DISKS, s->new_area))
		return NACK(s, RF_CONSENT_NO_DISKS,
			    "Failed to read the current quorum area. Check the quorum disks "
			    "with `ringfence verify`");
	if (rf_super_is_pool(&r->new_area.store.super) &&
	    d->state_count + r->new_area.store.super.volumes - r->old_area.store.super.volumes >
		    RF_CONFIG_VOLUMES_MAX)
		return NACK(s, RF_CONSENT_NO_CONFIG,
			    "The volumes and the node IDs of all pools would exceed the limit "
			    "of %u. Choose fewer node IDs",
			    RF_CONFIG_VOLUMES_MAX);
	if (check_daemon_can_start(d, s) != RF_CONSENT_YES)
		return RF_CONSENT_NO_CONFIG;
	rf_for_each_disk (&r->new_area.store, r->new_area.present, i)
		if (rf_area_find_reserving_volume(running, r->new_area.fd[i]))
			return NACK(
				s, RF_CONSENT_NO_CONFIG,
				"%s cannot be a quorum disk, because a reservation allows only "
				"the leader of volume %s to write to it. Choose another disk",
				r->new_area.location.path[i],
				rf_area_find_reserving_volume(running, r->new_area.fd[i]));
	if (!matches_running_config(d, running))
		return NACK(s, RF_CONSENT_NO_CONFIG,
			    "The volumes or fences in %s differ from those of the running "
			    "daemon. Restart ringfenced first",
			    rf_preflight_config_path);
	took_ms = (rf_boot_ns() - start_ns) / RF_MS_NS;
	if (took_ms > lease_ms / LEASE_SHARE)
		return NACK(
			s, RF_CONSENT_NO_TIME,
			"Reading the quorum area took more than %u ms, which is too slow for a "
			"live change with a lease of %u ms. Use `ringfence change --offline`",
			lease_ms / LEASE_SHARE, lease_ms);
	return RF_CONSENT_YES;
}

static void classify_change(const struct area_state *p, struct rf_redirect *r,
			    struct rf_preflight_report *s)
{
	const struct rf_change_record *n = &r->record;
	const uint8_t *own_area = p->area.super.id.area;

	if (!rf_uuid_equal(s->new_area, n->to.area)) {
		s->ack = RF_CONSENT_NONE;
		s->stage = RF_PREFLIGHT_NONE;
	}
	memcpy(s->new_area, n->to.area, RF_UUID_BYTES);
	if (!n->seq || rf_uuid_equal(n->to.area, own_area))
		s->stage = RF_PREFLIGHT_NONE;
	else if (r->progress != RF_PROGRESS_COPIED || !rf_uuid_equal(n->from.area, own_area))
		s->stage = rf_has_stop_request(&rf_redirect_current_area(r, 0)->store,
					       p->daemon->config.node, p->incarnation)
				   ? RF_PREFLIGHT_FENCED
				   : RF_PREFLIGHT_POPULATED;
	else if (n->stage != RF_STAGE_DECIDED)
		s->stage = RF_PREFLIGHT_PROPOSED;
	/* A second trial would compete for the disks with the switch that the first one
	 * started. */
	else if (r->old_area.present &&
		 rf_store_is_majority(&r->new_area.store, r->new_area.present) &&
		 (s->stage == RF_PREFLIGHT_FROZEN ||
		  rf_switch_can_read_old_area(
			  &r->old_area.store,
			  rf_migrate_frozen_disks(&r->old_area.store, n->to.area), n->to.area)))
		s->stage = RF_PREFLIGHT_FROZEN;
	else
		s->stage = RF_PREFLIGHT_DECIDED;
}

void rf_preflight_main(void *area_state, int socket)
{
	static struct rf_redirect r;
	struct area_state *p = area_state;
	/*
	 * This copy of the configuration is on the stack, because a static one would add to the
	 * daemon's locked memory.
	 */
	const struct rf_config running = p->daemon->config;
	struct rf_preflight_report s = {.ack = RF_CONSENT_NONE};
	uint64_t seq = 0, moved_ns = 0;

	rf_log_reset_to_stderr();
	rf_log_set_async_writer(NULL, NULL);
	rf_log_open("", RF_LOG_ERR);
	do {
		rf_redirect_find_listed(&r, &p->area.disks, 0);
		classify_change(p, &r, &s);
		if (r.record.seq != seq) {
			seq = r.record.seq;
			moved_ns = rf_boot_ns();
			if (r.record.stage == RF_STAGE_PROPOSED && s.ack != RF_CONSENT_YES)
				s.ack = run_preflight_checks(p->daemon, &running, &r, &s);
		}
		rf_redirect_close(&r);
		if (rf_packet_send(socket, &s, sizeof(s), NULL, 0) != 0)
			return;
		poll(NULL, 0,
		     rf_boot_ns() - moved_ns < ABANDONED_NS ? FAST_POLL_MS : SLOW_POLL_MS);
	} while (s.stage != RF_PREFLIGHT_NONE);
}

void rf_migrate_rejoin_if_moved(struct daemon *d)
{
	static struct rf_redirect r;

	for (uint32_t i = 0; i < d->areas && d->restart && !d->leaving; i++) {
		struct rf_preflight_report s = {.ack = RF_CONSENT_NONE};
		const struct area_state *p = d->area_state[i];

		if (p->halt_reason != RF_CAUSE_STOLEN ||
		    !rf_redirect_find_listed(&r, &p->area.disks, 0))
			continue;
		classify_change(p, &r, &s);
		rf_redirect_close(&r);
		if (s.stage != RF_PREFLIGHT_POPULATED ||
		    !rf_uuid_equal(r.record.id.area, rf_super_origin(&p->area.super)))
			continue;
		rf_log(RF_LOG_WARNING, "change: The quorum area was changed without this node. "
				       "Restarting to join the new area.");
		rf_reexec(d->restart, 0);
	}
}
