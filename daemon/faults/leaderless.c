/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and describes the reasons why a volume has no leader. See leaderless.h. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "daemon/lib/format/assert.h"
#include "leaderless.h"

#define CLOCK_BYTES 16u

/* Format a boot-clock time as local wall-clock time (HH:MM:SS), rounded up. Returns `out`. */
static const char *format_wall_time(char out[CLOCK_BYTES],
				    const struct rf_leaderless_context *a, uint64_t at_ns)
{
	time_t s = (time_t)((a->unix_ns + (at_ns - a->now_ns)) / 1000000000u) + 1;
	struct tm tm;

	if (!localtime_r(&s, &tm) || !strftime(out, CLOCK_BYTES, "%H:%M:%S", &tm))
		snprintf(out, CLOCK_BYTES, "soon");
	return out;
}

const char *rf_leaderless_reason_name(enum rf_wait_reason why)
{
	static const char *const names[RF_WAIT_COUNT] = {
		[RF_WAIT_NOTHING] = "none",
		[RF_WAIT_STOPPED] = "stopped",
		[RF_WAIT_LEAVING] = "leaving",
		[RF_WAIT_PAUSED] = "paused",
		[RF_WAIT_UNHEALTHY] = "barred",
		[RF_WAIT_ABSTAINS] = "abstains",
		[RF_WAIT_ROLLBACK] = "disk-put-back",
		[RF_WAIT_DAMAGED] = "damaged-record",
		[RF_WAIT_LAST_EPOCH] = "last-epoch",
		[RF_WAIT_MAINTENANCE] = "kept",
		[RF_WAIT_HOLDOFF] = "others-first",
		[RF_WAIT_HOOK_FAILS] = "hook-fails",
		[RF_WAIT_GATE_FAILS] = "fence-fails",
		[RF_WAIT_VOTES] = "votes",
		[RF_WAIT_ELECTION] = "election",
		[RF_WAIT_DISK] = "disk",
		[RF_WAIT_EXCLUSION] = "exclusion",
		[RF_WAIT_FENCE] = "fence",
		[RF_WAIT_DRAIN] = "drain",
		[RF_WAIT_WORK_STOP] = "ending",
		[RF_WAIT_CANNOT_FENCE] = "cannot-fence",
	};

	rf_assert(why < RF_WAIT_COUNT && names[why]);
	return names[why];
}

static const char *describe_voter_state(const struct rf_core_peer *peer)
{
	if (peer->health & RF_HEALTH_STOPPED)
		return "was ordered to stop (see `ringfence fence`). Restart ringfenced on "
		       "that node";
	return peer->state == RF_SLOT_JOINED ? "has not responded" : "has not joined";
}

static void describe_missing_votes(char *text, size_t bytes, const struct rf_core *core,
				   const struct rf_core_wait *w,
				   const struct rf_leaderless_context *a)
{
	struct rf_core_peer peer;
	int n = snprintf(text, bytes, "%u of %u votes required for a quorum are available",
			 w->votes, w->needed);

	if (!w->node || n < 0 || (size_t)n >= bytes)
		return;
	rf_core_peer(core, w->node, &peer);
	n += snprintf(text + n, bytes - (size_t)n, ". Node %u%s%.40s%s %s", w->node,
		      peer.host[0] ? " (" : "", peer.host, peer.host[0] ? ")" : "",
		      describe_voter_state(&peer));
	if (!a->stable_text && !(peer.health & RF_HEALTH_STOPPED) && w->since_ns &&
	    w->since_ns < a->now_ns && n > 0 && (size_t)n < bytes)
		snprintf(text + n, bytes - (size_t)n, " for %" PRIu64 " s",
			 (a->now_ns - w->since_ns) / 1000000000u);
}

static const char *fixed_reason_text(enum rf_wait_reason why)
{
	switch (why) {
	case RF_WAIT_LEAVING:
		return "ringfenced is shutting down on this host.";
	case RF_WAIT_PAUSED:
		return "This node is paused. Run `ringfence resume`, or `ringfence admit` "
		       "after a drain.";
	case RF_WAIT_UNHEALTHY:
		return "This node does not campaign because its health command fails or its "
		       "gateway does not reply. `ringfence status` names the cause.";
	case RF_WAIT_ROLLBACK:
		return "The quorum disks were rolled back and have lost recent writes, for "
		       "example because a snapshot was restored. Run `ringfence doctor`.";
	case RF_WAIT_DAMAGED:
		return "A record on the quorum disks is corrupt or unreadable. Run `ringfence "
		       "verify`.";
	case RF_WAIT_LAST_EPOCH:
		return "The epoch number of the volume has reached its maximum. See "
		       "ringfence-repair(8).";
	case RF_WAIT_ELECTION:
		return "An election is in progress.";
	case RF_WAIT_DISK:
		return "This node is waiting for the quorum disks to respond. If this "
		       "persists, check the devices and run `ringfence doctor`.";
	case RF_WAIT_DRAIN:
		return "This node was the leader, and its last writes are still in flight. "
		       "Check the volume's device and its paths.";
	case RF_WAIT_WORK_STOP:
		return "This node was the leader and is waiting for its hooks and commands to "
		       "stop.";
	default:
		return "";
	}
}

static void describe_stop_request(char *text, size_t bytes, const struct rf_core *core,
				  uint32_t from)
{
	struct rf_core_peer peer = {.host = ""};
	char by[64] = "`ringfence fence`";

	if (from)
		rf_core_peer(core, from, &peer);
	if (from)
		snprintf(by, sizeof(by), "node %u%s%.40s%s", from, peer.host[0] ? " (" : "",
			 peer.host, peer.host[0] ? ")" : "");
	snprintf(text, bytes,
		 "This node was fenced by a stop request from %s. Find out why, then restart "
		 "ringfenced on this host.",
		 by);
}

static void describe_abstention(char *text, size_t bytes, const struct rf_leaderless_context *a)
{
	if (a->fence_error)
		snprintf(text, bytes, "The fence (%s) is unavailable: %s", a->driver,
			 *a->fence_error ? a->fence_error
					 : "The fencer has not responded yet.");
	else
		snprintf(text, bytes, "%s",
			 a->priority
				 ? "The pre-campaign hook does not allow this node to campaign."
				 : "This node never campaigns to lead the volume because its "
				   "configuration has priority = 0 for the volume.");
}

/* Return why this host cannot rejoin its pool, or NULL if the text for volumes applies. */
static const char *find_pool_reason_text(enum rf_wait_reason why)
{
	switch (why) {
	case RF_WAIT_PAUSED:
		return "This node is paused. Run `ringfence resume`, or `ringfence admit` "
		       "after a drain.";
	case RF_WAIT_VOTES:
	case RF_WAIT_ELECTION:
	case RF_WAIT_HOLDOFF:
		return "This host is about to rejoin.";
	case RF_WAIT_HOOK_FAILS:
		return "The reconcile hook failed, and this host retries later. Check the log. "
		       "Run `ringfence resume` to retry now.";
	case RF_WAIT_GATE_FAILS:
		return "The fence did not admit this host, which retries later. Check the "
		       "messages of the fencer in the log. Run `ringfence resume` to retry "
		       "now.";
	case RF_WAIT_DRAIN:
		return "This host has lost its locks, and its last writes may still be in "
		       "flight. Stop all users of the pool's devices, and check the storage "
		       "paths.";
	case RF_WAIT_WORK_STOP:
		return "This host has lost its locks, and waits for its hooks and for the "
		       "programs that held the locks to stop.";
	default:
		return NULL;
	}
}

void rf_leaderless_describe(char *text, size_t bytes, const struct rf_core *core,
			    const struct rf_leaderless_context *a)
{
	char at[CLOCK_BYTES];
	struct rf_core_wait w;

	rf_core_wait(core, a->volume, &w);
	if (a->is_pool && find_pool_reason_text(w.reason)) {
		snprintf(text, bytes, "%s", find_pool_reason_text(w.reason));
		return;
	}
	if (w.until_ns < a->now_ns)
		w.until_ns = a->now_ns;
	switch (w.reason) {
	case RF_WAIT_VOTES:
		describe_missing_votes(text, bytes, core, &w, a);
		break;
	case RF_WAIT_STOPPED:
		describe_stop_request(text, bytes, core, w.node);
		break;
	case RF_WAIT_HOOK_FAILS:
		snprintf(text, bytes,
			 "The reconcile hook failed on this node. The node tries to become "
			 "leader again at %s. Check the log. Run `ringfence resume` to retry "
			 "now.",
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_GATE_FAILS:
		snprintf(text, bytes,
			 "The fence (%s) failed on this node. The node tries to become leader "
			 "again at %s. Check the log. Run `ringfence resume` to retry now.",
			 a->driver, format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_MAINTENANCE:
		snprintf(text, bytes,
			 "Maintenance mode reserves the volume for node %u until %s. Run "
			 "`ringfence maintenance off` to allow a failover.",
			 w.node, format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_HOLDOFF:
		snprintf(text, bytes,
			 "This node resigned as leader and does not campaign until %s, so that "
			 "another node can take over.",
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_EXCLUSION:
		snprintf(text, bytes,
			 "Node %u may still be writing, so this node waits until %s.", w.node,
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_CANNOT_FENCE:
		snprintf(text, bytes,
			 "Node %u may still be writing, and this node's fence cannot block "
			 "those writes. Bring that node back online, or power it off and run "
			 "`ringfence confirm-fenced --force %u`.",
			 w.node, w.node);
		break;
	case RF_WAIT_FENCE:
		snprintf(text, bytes,
			 "This node is waiting for the fence (%s) to grant write access.",
			 a->driver);
		break;
	case RF_WAIT_ABSTAINS:
		describe_abstention(text, bytes, a);
		break;
	default:
		snprintf(text, bytes, "%s", fixed_reason_text(w.reason));
	}
}
