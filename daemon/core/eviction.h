/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the eviction of a host from a pool. `v` is the lease of that host. */
#ifndef RF_DAEMON_CORE_EVICTION_H
#define RF_DAEMON_CORE_EVICTION_H

#include "core.h"

struct volume;

struct eviction {
	bool is_needed; /* A lock request of this node is waiting for the host. */
	/* An administrator has requested the eviction of this epoch, until this time. */
	uint64_t forced_epoch, forced_until_ns;
	/* The host had a key at the array in this epoch. The report counts until this time. */
	uint64_t key_epoch, key_until_ns;
	/* Time at which this node won the epoch of its last completed eviction; 0 = never. */
	uint64_t claimed_ns;
	uint64_t queried_ns; /* Time of the last lock query to the host. */
	/* Times of the last datagrams of rules EVICT_NOTICE and EVICT_YIELD; 0 = none. */
	uint64_t notified_ns, asked_ns;
	/* Time at which the fencer last reported that it waits for the array; 0 = never. */
	uint64_t waiting_ns;
	uint64_t failed_epoch; /* The epoch whose last fence request has failed; 0 = none. */
	/* Time at which this node last noticed a renewal by the host. */
	uint64_t renewed_ns;
	/* Time for which this node has renewed its own lease since then, up to `counted_ns`. */
	uint64_t standstill_ns, counted_ns;
	/* Until this time, the host may be recovering from a stall that also hit this node. */
	uint64_t excused_until_ns;
	/* For the own lease, the time at which to log its lapse; UINT64_MAX = already logged.
	 */
	uint64_t report_ns;
};

/* Return the epoch of this node's own lease if that lease is active, and otherwise 0. */
uint64_t rf_own_lease_epoch(const struct rf_core *c);
/* Return the lowest epoch of a volume that is not known to be fenced. */
uint64_t rf_fenced_below(const struct volume *v);
/* Return the time that the detection and the eviction of a failed host may take. */
uint64_t rf_eviction_limit_ns(const struct rf_core *c);
/* Return true if this host of a pool lacks a LUN, or has let its active lease expire. */
bool rf_own_lease_has_lapsed(const struct rf_core *c);
/* Return true if this host of a pool cannot judge others, because its own I/O does not work. */
bool rf_eviction_lacks_evidence(const struct rf_core *c);
/* Return true if the host has not renewed its lease for the time of rule EVICT_NO_RENEWAL. */
bool rf_eviction_is_overdue(const struct rf_core *c, const struct volume *v);
/* Return true if a stall of this node's own I/O can explain the silence of the host. */
bool rf_eviction_excuses_silence(const struct rf_core *c, const struct volume *v);
/* Count a renewal of this node's own lease. Call this before the deadline is updated. */
void rf_eviction_on_renewal(struct rf_core *c);

/* Record that the request to the fence waits for a known reason, and so does not hang. */
void rf_eviction_note_wait(const struct rf_core *c, struct volume *v);
void rf_eviction_set_needed(struct volume *v, bool is_needed);
void rf_eviction_force(struct rf_core *c, uint32_t node);
/* Record that the array lists a key of `node`, and remove it if that host has left. */
void rf_eviction_remove_key(struct rf_core *c, uint32_t node);
/* Return true if the running eviction only removes such a key, and frees no lock. */
bool rf_eviction_removes_key(const struct rf_core *c, const struct volume *v);
/* Return true if the eviction needs no suspicion, no prevotes and no end of a maintenance. */
bool rf_eviction_is_forced(const struct rf_core *c, const struct volume *v);
/* Return true if this node may campaign for the lease once its host is suspected. */
bool rf_eviction_is_wanted(const struct rf_core *c, const struct volume *v);
/* Ask the host for a heartbeat, and optionally to rewrite its record of `bucket`. */
void rf_eviction_query(struct rf_core *c, struct volume *v, uint32_t bucket, bool rewrite);
/* Return true if the host owns the latest epoch of its lease and is not suspected. */
bool rf_eviction_host_leads(const struct rf_core *c, const struct volume *v);
/* Return true if the host has shown since `since_ns` that it still leads its lease. */
bool rf_eviction_is_host_alive(const struct rf_core *c, const struct volume *v,
			       uint64_t since_ns);
/* Return true if a fence at the storage has not yet confirmed the claimed epoch. */
bool rf_eviction_awaits_fence(const struct volume *v);
/* Return true if the fence of a volume is silent, or has waited longer than an abort takes. */
bool rf_eviction_is_stuck(const struct rf_core *c, const struct volume *v);
/* Ask the node that is evicting the host to give up its epoch if its fence is failing. */
void rf_eviction_ask_to_yield(struct rf_core *c, struct volume *v);
/* Answer a node that is waiting for this lease. */
void rf_eviction_on_query(struct rf_core *c, struct volume *v);
/* Handle a datagram in which node `from` reports `epoch` as decided. */
void rf_eviction_on_notice(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch);
/* Record why an EVICT request of the current epoch has failed. `error` is an errno value. */
void rf_eviction_on_failure(const struct rf_core *c, struct volume *v, int32_t error);
/* Complete the eviction if it is proven. Call this when all other nodes are excluded. */
void rf_eviction_on_excluded(struct rf_core *c, struct volume *v);
void rf_eviction_advance(struct rf_core *c, struct volume *v);

#endif
