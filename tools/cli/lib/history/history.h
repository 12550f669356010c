/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the leadership history of each volume to `ringfence history` and `ringfence
 * timeline`.
 */
#ifndef RF_TOOLS_CLI_LIB_HISTORY_HISTORY_H
#define RF_TOOLS_CLI_LIB_HISTORY_HISTORY_H

#include "daemon/lib/area/service_log.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/output.h"

struct history {
	uint32_t volume;
	/* The volume name, or "volume N" if the volume descriptor is unreadable. */
	char name[RF_NAME_BYTES];
	/* The number of history entries. The entries are sorted by ascending epoch. */
	unsigned count;
	struct rf_history *entry;
	/* The number of history records that were read and are unreadable on all disks. */
	unsigned unreadable;
	/*
	 * The number of epochs that have no history entry, counted between the oldest and the
	 * newest entry.
	 */
	uint64_t missing_epochs;
	bool is_epoch_readable;
	struct rf_epoch epoch;
	/* The service records from the oldest to the newest (service_events.h). */
	unsigned events;
	struct history_event *event;
	bool are_events_unreadable;
	/* The newest leadership that --last has removed from `entry`; epoch 0 = none. */
	uint64_t hidden_epoch;
	/* For each entry, the move or failover test that began the leadership, or NULL. */
	const struct rf_service_event **request;
};

/* An open quorum area, and what its volumes have in common. */
struct history_set {
	struct disk_set disks;
	/* The numbers of the selected volumes. */
	unsigned volumes;
	uint32_t volume[RF_VOLUMES_MAX];
	bool shows_spare_leases;
	/*
	 * The newest plausible wall-clock timestamp found on the quorum disks. `ringfence
	 * timeline` ends its time axis there.
	 */
	uint64_t newest_ns;
	uint32_t nodes;
	/* The host name of each node, indexed by node ID. */
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES];
	/* Bit i-1 is set unless the slot of node i shows that it was never used. */
	uint8_t used_nodes[RF_NODES_MAX / 8];
	/* The volumes that history_load_all() has read. */
	unsigned count;
	struct history *list;
};

/*
 * Opens the quorum disks. `volume` selects one volume by name or number, or all volumes if it
 * is NULL. Prints any error and returns an exit code. Always call history_close() afterwards.
 */
int history_open(struct history_set *all, int argc, char **argv, const char *volume);
void history_close(struct history_set *all);
/*
 * Reads the newest `last` leaderships (0 means all) of the volume with this number, and their
 * service events. Returns false for the lease of a spare node ID, which is not shown. Always
 * call history_free() afterwards.
 */
bool history_read(struct history *p, const struct history_set *all, uint32_t volume,
		  uint32_t last);
void history_free(struct history *p);
/*
 * Fills all->list with the newest `last` leaderships of each selected volume, without events.
 * It reads all entries, because they complete all->host and all->newest_ns.
 */
void history_load_all(struct history_set *all, uint32_t last);
/* Returns the host name of a node, or NULL if it is unknown. */
const char *history_find_host(struct history_set *all, uint32_t node);

/* Lists the phases of a leader change in chronological order. */
enum history_phase {
	/*
	 * The phase in which the old leader has stopped responding but no node has started an
	 * election yet.
	 */
	PHASE_SUSPECT = 0,
	PHASE_PREVOTE,
	PHASE_CLAIM,
	PHASE_EXCLUDE,
	PHASE_OPEN,
	/* The new leader loads the committed state and runs the reconcile hook. */
	PHASE_RECONCILE,
	PHASE_COUNT,
};
uint32_t history_phase_us(const struct rf_history *h, enum history_phase p);
/*
 * Returns the total duration of a leader change in microseconds, which is the sum of its
 * phases.
 */
uint64_t history_change_us(const struct rf_history *h);
/*
 * Returns the timestamp if it is plausible, or 0 otherwise. A host without a battery-backed
 * clock starts in 1970 or at its build date, and can become leader before its clock is set.
 */
uint64_t history_valid_time_ns(uint64_t unix_ns);
/*
 * Returns the wall-clock time at which the leader of history entry `n` stopped leading, or 0 if
 * it is unknown. If the recorded end time is missing or too late, returns the time at which the
 * change to the next leader began.
 */
uint64_t history_end_ns(const struct history *p, unsigned n);
/*
 * Returns a keyword for why the leader of history entry `n` stopped leading, or "leads" if it
 * is still the leader. If it recorded no reason, returns "no-word" if another leader followed,
 * and otherwise "unknown".
 */
const char *history_end_reason(const struct history *p, unsigned n);
/*
 * Returns true if history entry `n` describes the current leader. The entry must be the newest,
 * have no end time, and match the epoch that the epoch sector shows as claimed.
 */
bool history_is_leading(const struct history *p, unsigned n);
/* Reads the entry of the current epoch. Returns false until its leader has become active. */
bool history_read_current(const struct disk_set *set, uint32_t volume, struct rf_history *h);
/* Adds the phases of a leader change and its fencing methods to a JSON object. */
void history_add_change(struct json_object *o, const struct rf_history *h);
#define HISTORY_PHASE_COLS                                                                    \
	{"SUSPECT", "suspect_us", OUT_US, true}, {"PREVOTE", "prevote_us", OUT_US, true},     \
		{"CLAIM", "claim_us", OUT_US, true}, {"EXCLUDE", "exclude_us", OUT_US, true}, \
		{"OPEN", "open_us", OUT_US, true},                                            \
		{"RECONCILE", "reconcile_us", OUT_US, true},
#endif
