/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Logs the decisions about the host leases of a pool. See pool_log.h. */
#include <stdio.h>

#include "daemon/lib/log/log.h"
#include "decision_log.h"
#include "decision_text.h"
#include "pool_log.h"

/* The faults node-silent and unsafe-fence report the same warnings once for the whole pool. */
static bool is_routine_for_foreign_lease(uint32_t code)
{
	if (code == RF_DECISION_KEY_REMOVED)
		return false;
	return rf_decision_level(code) == 'd' || rf_decision_level(code) == 'i' ||
	       code == RF_DECISION_LOSING || code == RF_DECISION_SUPERSEDED ||
	       code == RF_DECISION_SUSPECT || code == RF_DECISION_FENCE_DIFFERS;
}

/* An eviction retries its fence with every heartbeat. Return true after the first failure. */
static bool is_repeated_failure(const struct area_state *p, const struct rf_decision *s)
{
	static uint64_t failed_epoch[RF_CONFIG_VOLUMES_MAX];
	uint64_t *last = &failed_epoch[p->state_index[s->volume]];
	const bool is_repeat = s->code == RF_DECISION_EVICT_FAILED && *last == s->epoch;

	if (s->code == RF_DECISION_EVICT_FAILED)
		*last = s->epoch;
	return is_repeat;
}

/* Return the message that replaces the one for volumes, or NULL. */
static const char *find_pool_message(uint32_t code, bool is_foreign)
{
	switch (code) {
	case RF_DECISION_SUPERSEDED:
		return "Another host is evicting this host from the pool. Look for the event "
		       "host-evicted in the logs of the other hosts.";
	case RF_DECISION_LOSING:
		return "This host's lease in the pool is ending, so the host loses all of its "
		       "locks. The programs that hold them must stop before the host can "
		       "rejoin.";
	case RF_DECISION_EVICT_FAILED:
		if (!is_foreign)
			return "Failed to register this host at the array. The host cannot "
			       "take locks in the pool until a retry succeeds. For the cause, "
			       "check the messages of the fencer in this log.";
		return "Failed to fence a host of the pool at the array. Its locks stay "
		       "blocked until a retry succeeds. For the cause, check the messages of "
		       "the fencer in this log.";
	case RF_DECISION_CANNOT_FENCE:
		return "Cannot evict the named node, because its fence or its devices differ "
		       "from those of this host. Its locks stay blocked. Restore that node, or "
		       "power it off and run `ringfence confirm-fenced`. Use the same [pool] "
		       "section on all hosts.";
	default:
		return NULL;
	}
}

bool rf_log_pool_decision(const struct area_state *p, const struct rf_decision *s,
			  const char *extra_fields, char text[RF_CTL_TEXT_BYTES])
{
	static struct rf_repeat_filter repeats[RF_AREAS_MAX];
	const char *name = rf_volume_config(p->daemon, p->state_index[s->volume])->name;
	bool is_foreign = p->config_index[s->volume] == UINT32_MAX;
	bool is_routine = (is_foreign && is_routine_for_foreign_lease(s->code)) ||
			  is_repeated_failure(p, s);
	const char *message = find_pool_message(s->code, is_foreign);
	char lease[RF_NAME_BYTES + 12];

	if (is_foreign && s->code != RF_DECISION_HOST_EVICTED &&
	    s->code != RF_DECISION_KEY_REMOVED) {
		snprintf(lease, sizeof(lease), "%s.%u", name, rf_host_of_lease(s->volume));
		name = lease;
	}
	rf_decision_format(text, RF_CTL_TEXT_BYTES, s, name);
	if (is_routine)
		rf_log(RF_LOG_DEBUG, "%s", text);
	else if (message)
		rf_log(rf_decision_level(s->code) == 'e' ? RF_LOG_ERR : RF_LOG_WARNING,
		       "%s msg=\"%s\"", text, message);
	else
		rf_log_decision(s, name, extra_fields, is_foreign ? NULL : &repeats[p->index],
				text, RF_CTL_TEXT_BYTES);
	return !is_routine;
}
