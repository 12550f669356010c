/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends the facts about the daemon, its areas, volumes and nodes to a client. See status.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "status.h"

static void copy_status_text(char *to, size_t bytes, const char *from)
{
	snprintf(to, bytes, "%s", from);
}

static int64_t ms_between(uint64_t later_ns, uint64_t earlier_ns)
{
	return (int64_t)(later_ns - earlier_ns) / (int64_t)RF_MS_NS;
}

int64_t rf_status_age_ms(uint64_t now_ns, uint64_t at_ns)
{
	return at_ns ? ms_between(now_ns, at_ns) : -1;
}

void rf_status_describe_join_wait(char text[RF_CTL_TEXT_BYTES], const struct rf_core_self *self,
				  uint64_t now_ns)
{
	if (self->joined)
		*text = 0;
	else if (self->halted)
		copy_status_text(text, RF_CTL_TEXT_BYTES,
				 "stopped: This node no longer takes part in the cluster. "
				 "Check the log, then restart ringfenced.");
	else if (self->join_until_ns > now_ns && self->join_reason != RF_JOIN_FOR_DISKS)
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "joining: Waiting for another %" PRId64 " s. %s",
			 ms_between(self->join_until_ns, now_ns) / 1000 + 1,
			 rf_join_reason_text(self->join_reason));
	else
		copy_status_text(text, RF_CTL_TEXT_BYTES,
				 "joining: Waiting for the quorum disks to respond.");
}

void rf_status_set_driver(struct rf_volume_facts *v, const char *fences)
{
	const char *list = fences ? fences : "";

	snprintf(v->driver, sizeof(v->driver), "%.*s", (int)strcspn(list, ", \t"), list);
}

/* ---- The status by name ---- */

static uint64_t count_rejected_datagrams(const struct rf_daemon_facts *d)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < RF_REJECT_COUNT; i++)
		sum += d->rejected[i];
	return sum;
}

static int64_t get_lease_left_ms(const struct rf_volume_facts *v)
{
	return v->core.lease_ns ? ms_between(v->core.lease_ns, v->now_ns) : 0;
}

static int64_t get_silent_ms(const struct rf_volume_facts *v)
{
	return !v->core.lease_ns && v->core.silent_since_ns
		       ? ms_between(v->now_ns, v->core.silent_since_ns)
		       : 0;
}

/* The slot does not show this, because a killed node remains "joined" there. */
static bool is_node_silent(const struct rf_node_facts *n)
{
	int64_t age = n->uptime_ms;

	if (n->net_age_ms >= 0 && n->net_age_ms < age)
		age = n->net_age_ms;
	if (n->disk_age_ms >= 0 && n->disk_age_ms < age)
		age = n->disk_age_ms;
	return n->peer.state == RF_SLOT_JOINED && age >= n->super->timing.suspect_ms;
}

#define FACTS_DAEMON struct rf_daemon_facts
#define FACTS_REJECTED struct rf_daemon_facts
#define FACTS_AREAS struct rf_area_facts
#define FACTS_VOLUMES struct rf_volume_facts
#define FACTS_FENCES struct rf_fence_facts
#define FACTS_SERVICES struct rf_service_facts
#define FACTS_NODES struct rf_node_facts
#define FACTS_DAMAGE struct rf_damage
#define FACTS_KEYS struct rf_key_status
#define FACTS_REFUSED struct rf_refused_node

/* Sends all keys of a kind of object. `facts` has the type FACTS_<object>. */
static void send_object(struct rf_value_writer *w, enum rf_status_object object,
			const void *facts)
{
	rf_values_begin_object(w, object);
#define HIDDEN_KEY(kind, key, type, value, condition)                        \
	if (object == RF_STATUS_##kind) {                                    \
		const FACTS_##kind *of __attribute__((unused)) = facts;      \
                                                                             \
		rf_values_add(w, RF_STATUS_TYPE_##type,                      \
			      RF_STATUS_VALUE(key, type, value, condition)); \
	}
#define KEY(kind, key, type, value, condition, ...) \
	HIDDEN_KEY(kind, key, type, value, condition)
#include "daemon/lib/status/status_keys.def"
}

void rf_status_send_daemon(struct rf_value_writer *w, const struct rf_daemon_facts *daemon)
{
	send_object(w, RF_STATUS_DAEMON, daemon);
	send_object(w, RF_STATUS_REJECTED, daemon);
}

void rf_status_send_area(struct rf_value_writer *w, const struct rf_area_facts *area)
{
	send_object(w, RF_STATUS_AREAS, area);
}

void rf_status_send_volume(struct rf_value_writer *w, const struct rf_volume_facts *volume)
{
	send_object(w, RF_STATUS_VOLUMES, volume);
}

void rf_status_send_fence(struct rf_value_writer *w, const struct rf_fence_facts *fence)
{
	send_object(w, RF_STATUS_FENCES, fence);
}

void rf_status_send_service(struct rf_value_writer *w, const struct rf_service_facts *service)
{
	send_object(w, RF_STATUS_SERVICES, service);
}

void rf_status_send_node(struct rf_value_writer *w, const struct rf_node_facts *node)
{
	send_object(w, RF_STATUS_NODES, node);
}

void rf_status_send_damage(struct rf_value_writer *w, const struct rf_damage *damage)
{
	send_object(w, RF_STATUS_DAMAGE, damage);
}

void rf_status_send_key(struct rf_value_writer *w, const struct rf_key_status *key)
{
	send_object(w, RF_STATUS_KEYS, key);
}

void rf_status_send_refused(struct rf_value_writer *w, const struct rf_refused_node *refused)
{
	send_object(w, RF_STATUS_REFUSED, refused);
}

/* ---- The rows for the holders of leases ---- */

void rf_status_send_member_row(const struct rf_area_facts *a, rf_control_row_fn row,
			       void *client)
{
	struct rf_ctl_member r = {.h.kind = RF_CTL_ROW_AREA,
				  .incarnation = a->self.incarnation,
				  .node = a->node,
				  .heartbeat_ms = a->super.timing.heartbeat_ms,
				  .lease_ms = a->super.timing.lease_ms,
				  .inflight_ms = a->super.timing.inflight_ms};

	copy_status_text(r.cluster, sizeof(r.cluster), a->super.cluster_name);
	memcpy(r.area_uuid, rf_super_origin(&a->super), sizeof(r.area_uuid));
	row(client, &r, sizeof(r));
}

void rf_status_send_lease_row(const struct rf_volume_facts *v, rf_control_row_fn row,
			      void *client)
{
	struct rf_ctl_lease r = {.h.kind = RF_CTL_ROW_VOLUME,
				 .epoch = v->core.epoch,
				 .owner_incarnation = v->core.owner_incarnation,
				 .lease_left_ms = get_lease_left_ms(v),
				 .grace_ms = v->core.role == RF_ROLE_ACTIVE ? v->grace_ms : 0,
				 .area = v->area,
				 .volume = v->number,
				 .owner = v->core.owner,
				 .cause = v->core.cause,
				 .can = v->core.can,
				 .role = (uint8_t)v->core.role,
				 .has_leader = v->core.has_leader};

	copy_status_text(r.name, sizeof(r.name), v->name);
	copy_status_text(r.owner_host, sizeof(r.owner_host), v->owner_host);
	copy_status_text(r.driver, sizeof(r.driver), v->driver);
	row(client, &r, sizeof(r));
}

void rf_status_send_peer_row(const struct rf_node_facts *n, rf_control_row_fn row, void *client)
{
	struct rf_ctl_peer r = {.h.kind = RF_CTL_ROW_NODE,
				.area = n->area,
				.node = n->node,
				.state = n->peer.state,
				.net_age_ms = n->net_age_ms};

	row(client, &r, sizeof(r));
}

/* ---- Metrics ---- */

void rf_status_send_verdict_metrics(const struct rf_verdict *v, const char *volume,
				    rf_control_row_fn row, void *client)
{
	struct rf_ctl_metric r = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_METRIC},
				  .metric = RF_METRIC_PROTECTED,
				  .value = v->level == RF_PROTECTION_FULL};

	copy_status_text(r.volume, sizeof(r.volume), volume);
	row(client, &r, sizeof(r));
	r.metric = RF_METRIC_PROTECTION;
	r.value = 1;
	copy_status_text(r.label, sizeof(r.label), rf_protection_name(v->level));
	copy_status_text(r.label2, sizeof(r.label2),
			 v->planned && v->level == RF_PROTECTION_DOWN ? "planned-move"
			 : v->cause[0]                                ? v->cause
								      : "none");
	row(client, &r, sizeof(r));
}
