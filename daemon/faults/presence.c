/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends and receives presence messages. See presence.h. */
#include <stdio.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "disk_faults.h"
#include "presence.h"
#include "ringfence/claim.h"

#define FIXED_BYTES offsetof(struct rf_wire_presence, name_sum)

static struct area_presence {
	__le64 echo[RF_WIRE_PRESENCE_ECHOES]; /* The clocks that the next message returns. */
	uint32_t echoes;
	uint64_t sent_ns;
} areas[RF_AREAS_MAX];

static __le32 get_name_sum(const struct daemon *d, uint32_t volume)
{
	char name[2 * RF_NAME_BYTES];

	snprintf(name, sizeof(name), "%s/%s", d->config.cluster, d->config.volume[volume].name);
	return put32(rf_crc32c(name, strlen(name)));
}

static void send_presence(struct area_state *p, const struct rf_core_self *self,
			  rf_report_send_fn send)
{
	const struct daemon *d = p->daemon;
	struct rf_wire_presence m = {.kind = RF_WIRE_PRESENCE,
				     .yields = self->yields,
				     .clock_ns = put64(self->clock_ns),
				     .age_ns = put64(self->age_ns)};

	memcpy(m.origin, rf_super_origin(&p->area.super), sizeof(m.origin));
	memcpy(m.host, d->host, sizeof(m.host));
	snprintf(m.device, sizeof(m.device), "%s",
		 rf_get_path_tail(d->config.area[p->index].disk[0], sizeof(m.device) - 1));
	memcpy(m.echo_ns, areas[p->index].echo, sizeof(m.echo_ns));
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		if (d->volume_state[i].area_state == p)
			m.name_sum[m.count++] = get_name_sum(d, i);
		if (m.count == RF_WIRE_PRESENCE_NAMES ||
		    (m.count && i + 1 == d->config.volumes)) {
			send(p, (const uint8_t *)&m, FIXED_BYTES + m.count * sizeof(__le32));
			m.count = 0;
		}
	}
}

/* Return a clock to its sender. One message answers the clocks of half a heartbeat interval. */
static void answer_clock(struct area_state *p, __le64 clock_ns, rf_report_send_fn send)
{
	struct area_presence *a = &areas[p->index];
	uint64_t now_ns = rf_loop_clock_ns();
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	if (!self.joined || self.halted)
		return;
	a->echo[a->echoes++] = clock_ns;
	if (a->echoes < RF_WIRE_PRESENCE_ECHOES &&
	    now_ns - a->sent_ns < p->area.super.timing.heartbeat_ms * RF_MS_NS / 2)
		return;
	send_presence(p, &self, send);
	a->echoes = 0;
	a->sent_ns = now_ns;
}

/* Return true if the message names a volume of this area and cannot be a replay. */
static bool is_rival_message(const struct area_state *p, const struct rf_wire_presence *m)
{
	const struct daemon *d = p->daemon;
	struct rf_core_self self;
	bool is_recent = false;

	rf_core_self(rf_node_core(p->node), &self);
	for (uint32_t i = 0; i < RF_WIRE_PRESENCE_ECHOES; i++)
		is_recent |= self.clock_ns - rf_get64(m->echo_ns[i]) <
			     p->area.super.timing.lease_ms * RF_MS_NS;
	for (uint32_t i = 0; is_recent && i < d->config.volumes; i++) {
		__le32 sum = get_name_sum(d, i);

		for (uint32_t k = 0; d->volume_state[i].area_state == p && k < m->count; k++)
			if (m->name_sum[k] == sum)
				return true;
	}
	return false;
}

static void copy_printable(char *text, const char *field, size_t bytes)
{
	snprintf(text, bytes, "%.*s", (int)bytes - 1, field);
	for (char *quote = rf_utf8_make_printable(text); (quote = strchr(quote, '"'));)
		*quote = '\''; /* A double quote would terminate msg="..." in the log. */
}

/* Return the incarnation of `node` that uses other disks (rule NOT_SHARED), or 0. */
static uint64_t get_unshared_incarnation(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return peer.unshared_incarnation;
}

static void receive_presence(struct area_state *p, const struct rf_datagram_info *from,
			     const struct rf_wire_presence *m, rf_report_send_fn send)
{
	bool is_same_area = from->area == p->index;
	struct rf_event e = {.kind = RF_EV_PRESENCE,
			     .presence = {is_same_area ? from->from : 0, m->yields,
					  from->incarnation, rf_get64(m->age_ns), from->from,
					  false}};

	/* During `ringfence change`, the hosts move to the new area one at a time. */
	if (!is_same_area && rf_uuid_equal(m->origin, rf_super_origin(&p->area.super)))
		return;
	if (!is_same_area || get_unshared_incarnation(p, from->from)) {
		if (!is_rival_message(p, m))
			return;
		copy_printable(p->rival_host, m->host, sizeof(p->rival_host));
		copy_printable(p->rival_device, m->device, sizeof(p->rival_device));
	}
	rf_area_dispatch(p, &e);
	/* The rival sees no unknown area if it uses this area for another volume. */
	if (!is_same_area)
		answer_clock(p, m->clock_ns, send);
}

/* Pass the last heartbeat of a host to all areas, because that host may be a rival of any. */
static void report_departure(struct daemon *d, const struct rf_datagram_info *from)
{
	struct rf_event e = {.kind = RF_EV_PRESENCE,
			     .presence = {.incarnation = from->incarnation,
					  .sender = from->from,
					  .has_left = true}};

	for (uint32_t i = 0; i < d->areas; i++)
		rf_area_dispatch(d->area_state[i], &e);
}

bool rf_presence_on_message(struct daemon *d, const struct rf_datagram_info *from,
			    const uint8_t *message, rf_report_send_fn send)
{
	const struct rf_wire_heartbeat *heartbeat = (const void *)message;
	const struct rf_wire_presence *m = (const void *)message;
	bool is_foreign = from->area == RF_AREA_UNKNOWN;

	if (from->len >= sizeof(*heartbeat) && message[0] == RF_WIRE_HEARTBEAT) {
		/*
		 * The slot of a restarted peer contradicts the last heartbeat of its previous
		 * incarnation. The new incarnation shares the disks and needs no answer.
		 */
		for (uint32_t i = 0; i < d->areas; i++)
			if (is_foreign ||
			    (i == from->area &&
			     get_unshared_incarnation(d->area_state[i], from->from) ==
				     from->incarnation))
				answer_clock(d->area_state[i], heartbeat->clock_ns, send);
		/* The exit message of a crash has an empty bitmap too (rule LEAVE_NOTICE). */
		if (from->from - 1u < RF_NODES_MAX &&
		    !rf_bit_get(heartbeat->hears, from->from - 1) &&
		    !(rf_get32(heartbeat->health) & RF_HEALTH_DIED))
			report_departure(d, from);
	}
	if (from->len < FIXED_BYTES || m->kind != RF_WIRE_PRESENCE ||
	    m->count > RF_WIRE_PRESENCE_NAMES ||
	    from->len < FIXED_BYTES + m->count * sizeof(__le32))
		return false;
	for (uint32_t i = 0; i < d->areas; i++)
		receive_presence(d->area_state[i], from, m, send);
	return true;
}
