/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the timings for a SAN. See derive.h, and DERIVED TIMINGS in ringfence-timing(7). */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "derive.h"

/* A stall of this length, of the storage or of the network, is always tolerated. */
#define STALL_MIN_MS 15000u
/* The stall that is assumed if the settings are unknown: the default SCSI command timeout. */
#define STALL_UNKNOWN_MS 30000u
/* A leader without storage blocks a failover for a whole lease, so the lease is limited. */
#define STALL_MAX_MS 180000u
/* This margin covers three heartbeats, or one default polling_interval of multipathd. */
#define MARGIN_MS 5000u
#define HOLD_MS 1000u
#define SHARED_LINK_SUSPECT_MS 5000u
#define HEARTBEATS_PER_SUSPECT 5u

void timing_site_init(struct timing_site *site)
{
	*site = (struct timing_site){.platform = platform_detect()};
}

void timing_site_add_transport(struct timing_site *site, const struct rf_transport *t)
{
	struct rf_transport *all = &site->storage;

	if (*t->settings && t->link_failure_ms >= all->link_failure_ms) {
		all->link_failure_ms = t->link_failure_ms;
		memcpy(all->settings, t->settings, sizeof(all->settings));
	}
	if (t->transition.ms > all->transition.ms)
		all->transition = t->transition;
	all->links += t->links;
	all->is_multipath |= t->is_multipath;
	all->has_unknown_timeout |= t->has_unknown_timeout;
	all->command_ms = MAX(all->command_ms, t->command_ms);
	all->queue_ms = MAX(all->queue_ms, t->queue_ms);
	for (unsigned i = 0; i < t->portals && all->portals < RF_PORTALS_MAX; i++)
		all->portal[all->portals++] = t->portal[i];
	site->has_unknown_device |= !t->links || !t->command_ms;
}

void timing_site_add_device(struct timing_site *site, const char *path)
{
	struct rf_transport t;

	/* After an error, `t` has no links, and the device counts as unknown. */
	rf_transport_of(path, &t);
	rf_transport_query_array(&t);
	timing_site_add_transport(site, &t);
}

/* Stores `name` if that interface exists, and otherwise the interface that leads to `address`.
 */
static bool resolve_interface(const char *name, const char *address, char out[IF_NAMESIZE])
{
	unsigned index = if_nametoindex(name);

	return (index && if_indextoname(index, out)) || platform_find_route(address, out);
}

void timing_site_add_heartbeat(struct timing_site *site, const char *interface_or_address)
{
	char heartbeat[IF_NAMESIZE] = "", storage[IF_NAMESIZE];

	/* Only storage that is reached over IP can share a link with the heartbeats. */
	if (!site->storage.portals ||
	    !resolve_interface(interface_or_address, interface_or_address, heartbeat))
		return;
	site->heartbeat_links++;
	for (unsigned i = 0; i < site->storage.portals; i++) {
		const struct rf_portal *p = &site->storage.portal[i];

		if (resolve_interface(p->interface, p->address, storage) &&
		    platform_shares_link("/sys", heartbeat, storage)) {
			site->shared_links++;
			memcpy(site->shared_interface, heartbeat, IF_NAMESIZE);
			return;
		}
	}
}

static void derive_suspect(const struct timing_site *site, struct derived_timing *d)
{
	static const struct {
		uint32_t ms;
		const char *cause;
	} platforms[] = {
		[PLATFORM_BARE_METAL] = {500, "this host is a physical machine"},
		[PLATFORM_VIRTUAL] = {2000, "this host is a virtual machine, which a migration "
					    "or a snapshot can pause"},
		[PLATFORM_EMULATED] =
			{5000, "this host is an emulated machine, which can stall for seconds"},
	};
	uint32_t ms = platforms[site->platform].ms;
	const char *cause = platforms[site->platform].cause;
	char shared[192];

	if (site->shared_links && site->shared_links == site->heartbeat_links) {
		snprintf(shared, sizeof(shared),
			 "the heartbeats on %s share a link with the storage. An outage of "
			 "that link can cause a failover, so give the heartbeats a separate "
			 "link if possible",
			 site->shared_interface);
		cause = shared;
		ms = MAX(ms, SHARED_LINK_SUSPECT_MS);
	} else if (site->storage.portals && !site->heartbeat_links &&
		   ms < SHARED_LINK_SUSPECT_MS) {
		cause = "the heartbeat interface is unknown and may share a link with the "
			"storage";
		ms = SHARED_LINK_SUSPECT_MS;
	}
	d->timing.suspect_ms = ms;
	d->timing.heartbeat_ms = ms / HEARTBEATS_PER_SUSPECT;
	snprintf(d->reason[REASON_SUSPECT], TIMING_REASON_BYTES,
		 "The suspect timeout is %g s, because %s.", ms / 1000.0, cause);
}

static bool has_unknown_settings(const struct timing_site *site)
{
	return site->has_unknown_device || site->storage.has_unknown_timeout;
}

/* Sets the duration of a controller failover, and describes where that duration comes from. */
static void derive_controller_failover(const struct timing_site *site, struct derived_timing *d,
				       char *text, size_t bytes)
{
	const struct rf_transport *s = &site->storage;
	uint32_t ms = (uint32_t)MIN(rf_transport_controller_failover_ms(s), RF_TIMING_MS_MAX);

	d->controller_failover_ms = site->array_pause_ms ?: ms;
	if (site->array_pause_ms)
		snprintf(text, bytes,
			 " A controller failover takes up to %g s (--array-pause).",
			 site->array_pause_ms / 1000.0);
	else if (ms)
		snprintf(text, bytes, " A controller failover takes up to %u s (%s%s).",
			 ms / 1000, ms > s->transition.ms ? "a path failover + " : "",
			 s->transition.source);
}

/*
 * A lease renewal is a write and a read, and each can stall (RF_TIMING_LEASE). The hold time
 * does not count, because a dm-flakey gate cannot hold writes. The slot timeout must also cover
 * a stall, because a node that cannot read the disk considers a silent peer dead after that
 * time (rule ALIVE_UNTIL_READ).
 */
static void derive_lease(const struct timing_site *site, struct derived_timing *d)
{
	const struct rf_transport *s = &site->storage;
	uint32_t ms = s->is_multipath ? (uint32_t)MIN(s->link_failure_ms, RF_TIMING_MS_MAX) : 0;
	char cause[200] = "The storage has no second path to wait for";
	char controller[160] = "";

	derive_controller_failover(site, d, controller, sizeof(controller));
	if (has_unknown_settings(site)) {
		ms = MAX(ms, STALL_UNKNOWN_MS);
		snprintf(cause, sizeof(cause),
			 "The duration of a path failover is unknown, because a storage "
			 "timeout is disabled or not visible on this host");
	} else if (s->is_multipath) {
		d->path_failover_ms = ms;
		snprintf(cause, sizeof(cause), "A path failover takes up to %u s (%s)",
			 ms / 1000, s->settings);
	}
	ms = MAX(MAX(ms, d->controller_failover_ms), STALL_MIN_MS);
	ms = MIN(ms, MAX(STALL_MAX_MS, site->array_pause_ms));
	d->stall_ms = ms;
	d->timing.slot_timeout_ms = ms + MARGIN_MS;
	d->timing.lease_ms = 2 * ms + MARGIN_MS;
	d->timing.hold_ms = HOLD_MS;
	d->timing.isolation_ms = (site->shared_links ? ms : STALL_MIN_MS) + MARGIN_MS;
	snprintf(d->reason[REASON_LEASE], TIMING_REASON_BYTES,
		 "The lease is %u s, to outlast a storage stall of %u s. %s.%s%s",
		 d->timing.lease_ms / 1000, ms / 1000, cause, controller,
		 d->path_failover_ms >= d->timing.lease_ms
			 ? " A failed path can therefore cause a failover. "
			   "Set fast_io_fail_tmo in multipath.conf."
		 : d->controller_failover_ms >= d->timing.lease_ms
			 ? " A controller failover can therefore restart the service."
			 : "");
}

/*
 * A write of a crashed daemon can wait for a command timeout, for a link or controller
 * failover, and in the queue of a device without paths. If one of these times is unknown, the
 * result is at least that of the most conservative profile.
 */
static void derive_in_flight(const struct timing_site *site, struct derived_timing *d)
{
	const struct rf_transport *s = &site->storage;
	bool is_queue_unlimited = s->queue_ms == RF_FLIGHT_EVER;
	const char *cause = s->queue_ms ? "It covers a command timeout, a link failure and the "
					  "queueing of writes while no path works"
					: "It covers a command timeout and a link failure";
	uint64_t ms = s->command_ms + MAX(s->link_failure_ms, d->controller_failover_ms) +
		      (is_queue_unlimited ? 0 : s->queue_ms);

	if (is_queue_unlimited || has_unknown_settings(site)) {
		ms = MAX(ms, rf_timing_profiles[RF_PROFILE_MULTIPATH].timing.inflight_ms);
		cause = is_queue_unlimited
				? "This is an assumption, because multipath may queue writes "
				  "for an unknown time while no path works"
				: "This is an assumption, because a storage timeout is unknown";
	}
	if (ms > RF_TIMING_MS_MAX)
		cause = "This is the maximum, and the storage timeouts are even longer";
	else if (ms < d->timing.lease_ms)
		cause = "It is never shorter than the lease";
	d->timing.inflight_ms = (uint32_t)MIN(MAX(ms, d->timing.lease_ms), RF_TIMING_MS_MAX);
	snprintf(d->reason[REASON_IN_FLIGHT], TIMING_REASON_BYTES,
		 "The in-flight time, which a crashed node may have to wait before it rejoins, "
		 "is %u s. %s.",
		 d->timing.inflight_ms / 1000, cause);
}

void timing_derive(const struct timing_site *site, struct derived_timing *d)
{
	/* No setting of a host determines the grace period or the drift, so a profile supplies
	 * them. */
	enum rf_profile base = site->lacks_abort ? RF_PROFILE_MULTIPATH : RF_PROFILE_SAN;

	*d = (struct derived_timing){.timing = rf_timing_profiles[base].timing};
	derive_suspect(site, d);
	derive_lease(site, d);
	derive_in_flight(site, d);
}
