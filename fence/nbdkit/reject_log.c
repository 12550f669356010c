/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts refused connections and requests by reason, and logs them with a rate limit. */
#include <inttypes.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/clock.h"
#include "plugin.h"

#define LOG_INTERVAL_NS 1000000000ll

static const char *const refusal_names[RF_REFUSE_COUNT] = {
	[RF_REFUSE_NAME] = "name",
	[RF_REFUSE_KEY] = "key",
	[RF_REFUSE_MAC] = "mac",
	[RF_REFUSE_AREA] = "area",
	[RF_REFUSE_VOLUME] = "volume",
	[RF_REFUSE_NODE] = "node",
	[RF_REFUSE_STALE] = "stale",
	[RF_REFUSE_OTHER] = "other",
	[RF_REFUSE_ENDED] = "ended",
	[RF_REFUSE_SUPERSEDED] = "superseded",
	[RF_REFUSE_RELEASED] = "released",
	[RF_REFUSE_NOT_OWNER] = "not_owner",
	[RF_REFUSE_CLOSED] = "closed",
	[RF_REFUSE_UNREADABLE] = "unreadable",
	[RF_REFUSE_SYNC] = "sync",
	[RF_REFUSE_WRITE] = "write",
	[RF_REFUSE_ZERO] = "zero",
	[RF_REFUSE_TRIM] = "trim",
	[RF_REFUSE_FLUSH] = "flush",
	[RF_REFUSE_READ] = "read",
	[RF_REFUSE_QUORUM_SHAPE] = "quorum_shape",
	[RF_REFUSE_QUORUM_READONLY] = "quorum_readonly",
	[RF_REFUSE_QUORUM_NOT_OWN] = "quorum_not_own",
	[RF_REFUSE_QUORUM_INVALID] = "quorum_bad",
	[RF_REFUSE_QUORUM_ROLLBACK] = "quorum_lower",
	[RF_REFUSE_DISK_ROLLBACK] = "disk_behind",
	[RF_REFUSE_REPLACED] = "replaced",
};

/*
 * Returns a msg="..." field that explains the refusal, or an empty string if the reason needs
 * no explanation.
 */
static const char *get_refusal_hint(enum rf_refusal why)
{
	switch (why) {
	case RF_REFUSE_DISK_ROLLBACK:
		return " msg=\"The quorum disks show this stale epoch as current, so they were "
		       "rolled back or hold another quorum area. Stop ringfenced on all nodes. "
		       "Then "
		       "run `ringfence repair --all-stopped --above EPOCH`, where EPOCH is the "
		       "value of the field 'current' in this line.\"";
	case RF_REFUSE_UNREADABLE:
		return " msg=\"The claim region (the leader election records) on the quorum "
		       "disks is corrupt or unreadable. New leaders are refused until the "
		       "affected record is rewritten. If this "
		       "continues, run `ringfence verify`.\"";
	default:
		return "";
	}
}

const char *rf_refusal_name(enum rf_refusal why)
{
	return why < RF_REFUSE_COUNT && refusal_names[why] ? refusal_names[why] : "none";
}

/* Returns true for at most one thread per log interval and refusal reason. */
static bool may_log_refusal(struct rf_reject_counters *t, enum rf_refusal why)
{
	long long now, last = atomic_load_explicit(&t->logged_ns[why], memory_order_relaxed);

	now = (long long)rf_clock_ns(CLOCK_MONOTONIC);
	if (last && now - last < LOG_INTERVAL_NS)
		return false;
	return atomic_compare_exchange_strong(&t->logged_ns[why], &last, now);
}

void rf_reject_log(struct rf_reject_counters *t, enum rf_refusal why, const char *volume,
		   const struct rf_conn *conn, uint64_t current)
{
	unsigned long long n =
		atomic_fetch_add_explicit(&t->count[why], 1, memory_order_relaxed) + 1;

	if (!may_log_refusal(t, why))
		return;
	/*
	 * The raw export name is untrusted, so log only the fields that its signature has
	 * verified.
	 */
	if (conn)
		nbdkit_error("refused reason=%s volume=%s node=%u epoch=%" PRIu64
			     " incarnation=%016" PRIx64 " current=%" PRIu64 " count=%llu%s",
			     refusal_names[why], volume ? volume : "-", conn->node,
			     (uint64_t)conn->epoch, (uint64_t)conn->incarnation, current, n,
			     get_refusal_hint(why));
	else
		nbdkit_error("refused reason=%s count=%llu", refusal_names[why], n);
}

unsigned long long rf_reject_log_total(const struct rf_reject_counters *t)
{
	unsigned long long sum = 0;
	unsigned i;

	for (i = 0; i < RF_REFUSE_COUNT; i++)
		sum += atomic_load_explicit(&t->count[i], memory_order_relaxed);
	return sum;
}
