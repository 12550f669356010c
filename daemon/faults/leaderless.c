/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why nobody leads a volume, see leaderless.h. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "daemon/lib/format/assert.h"
#include "leaderless.h"

#define CLOCK_BYTES 16u

/* A moment of the boot clock as people read it on the wall. */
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
		return "stopped by an order: restart its ringfenced";
	return peer->state == RF_SLOT_JOINED ? "silent" : "not there";
}

static void describe_missing_votes(char *text, size_t bytes, const struct rf_core *core,
				   const struct rf_core_wait *w,
				   const struct rf_leaderless_context *a)
{
	struct rf_core_peer peer;
	int n = snprintf(text, bytes, "%u of %u votes are there", w->votes, w->needed);

	if (!w->node || n < 0 || (size_t)n >= bytes)
		return;
	rf_core_peer(core, w->node, &peer);
	n += snprintf(text + n, bytes - (size_t)n, "; node %u%s%.40s%s is %s", w->node,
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
		return "ringfenced is ending on this host";
	case RF_WAIT_PAUSED:
		return "this node is paused: `ringfence resume`";
	case RF_WAIT_UNHEALTHY:
		return "the health command of this node keeps it from leading";
	case RF_WAIT_ROLLBACK:
		return "the quorum disks show less than was written: see `ringfence doctor`";
	case RF_WAIT_DAMAGED:
		return "a record on the quorum disks cannot be read: see `ringfence verify`";
	case RF_WAIT_LAST_EPOCH:
		return "its epoch is the last that a record can name: see `ringfence repair`";
	case RF_WAIT_ELECTION:
		return "an election is under way";
	case RF_WAIT_DISK:
		return "the quorum disks have not answered this node yet: if that lasts, look "
		       "at "
		       "their devices (`ringfence doctor`)";
	case RF_WAIT_DRAIN:
		return "this node led until now, and its last writes are still in flight: look "
		       "at "
		       "the device of the volume";
	case RF_WAIT_WORK_STOP:
		return "this node led until now: hooks and commands under its leadership still "
		       "end";
	default:
		return "";
	}
}

static void describe_stop_request(char *text, size_t bytes, const struct rf_core *core,
				  uint32_t from)
{
	struct rf_core_peer peer = {.host = ""};
	char by[64] = "somebody's `ringfence fence`";

	if (from)
		rf_core_peer(core, from, &peer);
	if (from)
		snprintf(by, sizeof(by), "node %u%s%.40s%s", from, peer.host[0] ? " (" : "",
			 peer.host, peer.host[0] ? ")" : "");
	snprintf(text, bytes,
		 "this node obeyed a stop order of %s: find out why, then restart ringfenced "
		 "here",
		 by);
}

static void describe_abstention(char *text, size_t bytes, const struct rf_leaderless_context *a)
{
	if (a->fence_error)
		snprintf(text, bytes, "the fence (%s) cannot let this node in: %s", a->driver,
			 *a->fence_error ? a->fence_error : "it has not answered yet");
	else
		snprintf(text, bytes, "%s",
			 a->priority ? "the hook pre-campaign of this node says no"
				     : "this node does not want to lead it (priority = 0)");
}

void rf_leaderless_describe(char *text, size_t bytes, const struct rf_core *core,
			    const struct rf_leaderless_context *a)
{
	char at[CLOCK_BYTES];
	struct rf_core_wait w;

	rf_core_wait(core, a->volume, &w);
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
			 "the hook reconcile of this node fails, see the log: it tries again "
			 "at %s, "
			 "or at `ringfence resume`",
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_GATE_FAILS:
		snprintf(text, bytes,
			 "the fence (%s) of this node fails, see the log: it tries again at "
			 "%s, or "
			 "at `ringfence resume`",
			 a->driver, format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_MAINTENANCE:
		snprintf(
			text, bytes,
			"it is kept for node %u until %s, or until `ringfence maintenance off`",
			w.node, format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_HOLDOFF:
		snprintf(text, bytes, "this node resigned and lets others go first until %s",
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_EXCLUSION:
		snprintf(text, bytes, "node %u may still write until %s", w.node,
			 format_wall_time(at, a, w.until_ns));
		break;
	case RF_WAIT_CANNOT_FENCE:
		snprintf(text, bytes,
			 "node %u may still be writing through a fence that this node does not "
			 "share. Restore that node, or power it off and run `ringfence "
			 "confirm-fenced --force %u`",
			 w.node, w.node);
		break;
	case RF_WAIT_FENCE:
		snprintf(text, bytes, "the fence (%s) has not let this node in yet", a->driver);
		break;
	case RF_WAIT_ABSTAINS:
		describe_abstention(text, bytes, a);
		break;
	default:
		snprintf(text, bytes, "%s", fixed_reason_text(w.reason));
	}
}
