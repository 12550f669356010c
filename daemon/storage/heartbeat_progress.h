/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Does this node's own heartbeat move: the sequence of its slot, durable on a majority of
 * the quorum disks? And if not, would another incarnation of the daemon change that? It would
 * not while the disks are gone or hang: then the heartbeat waits for them, and a daemon
 * that is restarted again and again only makes everybody wait longer.
 */
#ifndef RF_WATCHDOG_PULSE_H
#define RF_WATCHDOG_PULSE_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/limits.h"

struct rf_pulse {
	uint64_t suspect_ns, patience_ns;
	uint32_t disks;
	uint64_t seq, moved_ns; /* the durable sequence, and since when it is that */
	struct rf_pulse_disk {
		uint32_t stuck;    /* operations beyond their deadline that the kernel owns */
		uint64_t good_ns;  /* when one last succeeded, */
		uint64_t bad_ns;   /* and when one last failed */
		uint64_t other_ns; /* since when another process of this host can read it */
	} disk[RF_DISKS_MAX];
};

void rf_pulse_begin(struct rf_pulse *pulse, uint32_t disks, uint32_t suspect_ms,
		    uint32_t lease_ms);
/* Nothing is owed yet, or not any more: joining, leaving, gone on after a standstill. */
void rf_pulse_rest(struct rf_pulse *pulse, uint64_t now_ns);
void rf_pulse_beat(struct rf_pulse *pulse, uint64_t durable_seq, uint64_t now_ns);
/* An operation ended; as in rf_disks_note. */
void rf_pulse_disk(struct rf_pulse *pulse, uint32_t disk, int status, bool late,
		   uint64_t now_ns);
/* Another process of this host has read this disk. */
void rf_pulse_other(struct rf_pulse *pulse, uint32_t disk, uint64_t now_ns);

uint64_t rf_pulse_age_ns(const struct rf_pulse *pulse, uint64_t now_ns);
bool rf_pulse_stopped(const struct rf_pulse *pulse, uint64_t now_ns);
/* Stopped for long, and this disk hangs: does it for others, too? */
bool rf_pulse_asks(const struct rf_pulse *pulse, uint32_t disk, uint64_t now_ns);
/* Stopped, and it is not the disks: only another incarnation of this daemon can mend it. */
bool rf_pulse_lost(const struct rf_pulse *pulse, uint64_t now_ns);

#endif
