/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the scenario commands that check, write and corrupt records on the disks, and the
 * command that sends a crafted datagram.
 */
#include <string.h>

#include "daemon/node/decision_text.h"
#include "daemon/lib/format/names.h"
#include "scenario.h"

struct record_location {
	uint32_t volume, node, disk;
	uint32_t half; /* Selects one of the two halves of a state record. */
	bool every;    /* The command applies to every disk. */
};

static struct record_location parse_record_location(struct script *s)
{
	const char *disk = option_text(s, "disk");
	struct record_location p = {.volume = volume_of(s),
				    .node = (uint32_t)option_number(s, "node", 1),
				    .half = (uint32_t)option_number(s, "half", 0) & 1,
				    .every = !disk};

	p.disk = disk ? (uint32_t)number_of(s, disk) : 0;
	if (p.disk >= s->w->super.disk_count || p.node < 1 || p.node > s->w->super.id.nodes) {
		fail(s, "no such disk or node");
		p.disk = 0;
		p.node = 1;
	}
	return p;
}

/*
 * Returns the incarnation that the option life= selects. "now" is the node's current one, "old"
 * is its last dead one, and "other" belongs to no node.
 */
static uint64_t incarnation_option(struct script *s, uint32_t node, uint64_t otherwise)
{
	const char *which = option_text(s, "life");

	if (!which)
		return otherwise;
	if (!strcmp(which, "now") && node)
		return s->w->host[node - 1].incarnation;
	if (!strcmp(which, "old"))
		return s->previous_incarnation[node];
	if (strcmp(which, "other"))
		fail(s, "life is now, old or other");
	return 0x0badcafe0badcafeull;
}

static uint64_t offset_of(struct script *s, const char *kind, const struct record_location *p)
{
	const struct rf_super *super = &s->w->super;

	if (!strcmp(kind, "slot"))
		return rf_geo_slot(super, p->node);
	if (!strcmp(kind, "mailbox"))
		return rf_geo_mailbox(super, p->node);
	if (!strcmp(kind, "epoch"))
		return rf_geo_region(super, p->volume);
	if (!strcmp(kind, "ballot"))
		return rf_geo_ballot(super, p->volume, p->node);
	if (!strcmp(kind, "state"))
		return rf_geo_state(super, p->volume, p->node, p->half);
	if (!strcmp(kind, "locks") && super->lock_buckets)
		return rf_geo_locks(super, 0, p->node);
	fail(s, "no such record: %s", kind);
	return rf_geo_slot(super, p->node);
}

static const char *slot_state(uint32_t state)
{
	return state == RF_SLOT_FREE ? "free" : "joined";
}

static const char *epoch_state(uint32_t state)
{
	return state == RF_EPOCH_NONE      ? "none"
	       : state == RF_EPOCH_CLAIMED ? "claimed"
					   : "released";
}

static const char *incarnation_name(const struct script *s, uint32_t node, uint64_t incarnation)
{
	if (node && node <= s->w->mix.nodes && incarnation == s->w->host[node - 1].incarnation)
		return "now";
	return node && incarnation == s->previous_incarnation[node] ? "old" : "other";
}

static bool slot_text(struct script *s, const uint8_t *r, const struct record_location *p,
		      char *out, size_t n)
{
	struct rf_slot x;

	if (rf_slot_decode(r, &s->w->super.id, p->node, &x) != RF_RECORD_OK)
		return false;
	snprintf(out, n,
		 " state=%s life=%s generation=%llu open=%u leads=%u health=%u order=%llu",
		 slot_state(x.state), incarnation_name(s, p->node, x.incarnation),
		 (unsigned long long)x.generation, rf_bit_get(x.gate_open, p->volume),
		 rf_bit_get(x.leads, p->volume), x.health, (unsigned long long)x.order_seq);
	return true;
}

static bool epoch_text(struct script *s, const uint8_t *r, const struct record_location *p,
		       char *out, size_t n)
{
	struct rf_epoch x;

	if (rf_epoch_decode(r, &s->w->super.id, p->volume, &x) != RF_RECORD_OK)
		return false;
	snprintf(out, n, " epoch=%llu owner=%u life=%s state=%s", (unsigned long long)x.epoch,
		 x.owner, incarnation_name(s, x.owner, x.incarnation), epoch_state(x.state));
	return true;
}

static bool ballot_text(struct script *s, const uint8_t *r, const struct record_location *p,
			char *out, size_t n)
{
	struct rf_ballot x;

	if (rf_ballot_decode(r, &s->w->super.id, p->volume, p->node, &x) != RF_RECORD_OK)
		return false;
	snprintf(out, n, " seq=%llu instance=%llu mbal=%llu bal=%llu by=%u value=%u life=%s",
		 (unsigned long long)x.seq, (unsigned long long)x.instance,
		 (unsigned long long)x.mbal, (unsigned long long)x.bal,
		 (unsigned)(x.mbal & 0xff), x.value_node,
		 incarnation_name(s, x.value_node, x.value_incarnation));
	return true;
}

static bool state_text(struct script *s, const uint8_t *r, const struct record_location *p,
		       char *out, size_t n)
{
	struct rf_state x;

	if (rf_state_decode(r, &s->w->super.id, p->volume, p->node, p->half, &x) !=
	    RF_RECORD_OK)
		return false;
	snprintf(out, n, " epoch=%llu version=%llu", (unsigned long long)x.epoch,
		 (unsigned long long)x.version);
	return true;
}

static bool history_text(struct script *s, const struct record_location *p, uint64_t epoch,
			 char *out, size_t n)
{
	uint32_t index = (uint32_t)(epoch % s->w->super.history);
	const uint8_t *r =
		disk_cell(s->w, p->disk, rf_geo_history(&s->w->super, p->volume, index));
	struct rf_history x;

	if (rf_history_decode(r, &s->w->super.id, p->volume, index, &x) != RF_RECORD_OK)
		return false;
	snprintf(out, n,
		 " epoch=%llu owner=%u prev_owner=%u cause=%s end_cause=%s end_reason=%s",
		 (unsigned long long)x.epoch, x.owner, x.prev_owner, rf_cause_name(x.cause),
		 rf_cause_name(x.end_cause), rf_cause_name(x.end_reason));
	return true;
}

static void expect_record(struct script *s)
{
	const char *kind = next_word(s, "a record");
	struct record_location p = parse_record_location(s);
	const uint8_t *cell;
	char text[300] = "";
	bool good;

	if (!strcmp(kind, "history")) {
		good = history_text(s, &p, option_number(s, "of", 1), text, sizeof(text));
	} else {
		cell = disk_cell(s->w, p.disk, offset_of(s, kind, &p));
		good = !strcmp(kind, "slot")    ? slot_text(s, cell, &p, text, sizeof(text))
		       : !strcmp(kind, "epoch") ? epoch_text(s, cell, &p, text, sizeof(text))
		       : !strcmp(kind, "state") ? state_text(s, cell, &p, text, sizeof(text))
						: ballot_text(s, cell, &p, text, sizeof(text));
	}
	if (s->transcript)
		fprintf(s->transcript, "              %s:%s\n", kind, text);
	if (!good)
		fail(s, "that %s cannot be read", kind);
	else
		pattern_fields(s, kind, text);
}

static uint32_t state_option(struct script *s, uint32_t otherwise)
{
	const char *state = option_text(s, "state");

	if (!state)
		return otherwise;
	if (!strcmp(state, "free"))
		return RF_SLOT_FREE;
	if (!strcmp(state, "joined"))
		return RF_SLOT_JOINED;
	if (!strcmp(state, "claimed"))
		return RF_EPOCH_CLAIMED;
	if (!strcmp(state, "released"))
		return RF_EPOCH_RELEASED;
	if (strcmp(state, "none"))
		fail(s, "no such state: %s", state);
	return RF_EPOCH_NONE;
}

static void write_slot(struct script *s, const struct record_location *p, uint8_t *r)
{
	struct rf_slot x = {.state = RF_SLOT_JOINED};

	rf_slot_decode(r, &s->w->super.id, p->node, &x);
	x.seq = option_number(s, "seq", x.seq + option_number(s, "beats", 1));
	x.generation = option_number(s, "generation", x.generation);
	x.incarnation = incarnation_option(s, p->node, x.incarnation);
	x.state = state_option(s, x.state);
	rf_bit_set(x.gate_open, p->volume,
		   option_number(s, "open", rf_bit_get(x.gate_open, p->volume)) != 0);
	x.want_volume = (uint16_t)option_number(s, "want", x.want_volume);
	x.want_round = (uint32_t)option_number(s, "want-round", x.want_round);
	x.grants[0].candidate = (uint8_t)option_number(s, "vote", x.grants[0].candidate);
	x.grants[0].volume = (uint16_t)option_number(s, "vote-volume", x.grants[0].volume);
	snprintf(x.host, sizeof(x.host), "written");
	rf_slot_encode(r, &s->w->super.id, p->node, &x);
}

static void write_epoch(struct script *s, const struct record_location *p, uint8_t *r)
{
	struct rf_epoch x = {.state = RF_EPOCH_CLAIMED};

	rf_epoch_decode(r, &s->w->super.id, p->volume, &x);
	x.seq = option_number(s, "seq", x.seq + 1);
	x.epoch = option_number(s, "epoch", x.epoch);
	x.owner = (uint32_t)option_number(s, "owner", x.owner);
	x.incarnation = incarnation_option(s, x.owner, x.incarnation);
	x.state = state_option(s, x.state);
	rf_epoch_encode(r, &s->w->super.id, p->volume, &x);
}

static void write_ballot(struct script *s, const struct record_location *p, uint8_t *r)
{
	struct rf_ballot x = {0};

	rf_ballot_decode(r, &s->w->super.id, p->volume, p->node, &x);
	x.seq = option_number(s, "seq", x.seq + 1);
	x.instance = option_number(s, "instance", x.instance);
	x.mbal = option_number(s, "mbal", x.mbal);
	x.fence.device_count = (uint32_t)option_number(s, "devices", x.fence.device_count);
	x.bal = option_number(s, "bal", x.bal);
	x.value_node = (uint32_t)option_number(s, "value", x.value_node);
	x.value_incarnation = incarnation_option(s, x.value_node, x.value_incarnation);
	rf_ballot_encode(r, &s->w->super.id, p->volume, p->node, &x);
}

static void write_mailbox(struct script *s, const struct record_location *p, uint8_t *r)
{
	uint64_t for_ns = option_time(s, "maintenance", UINT64_MAX);
	struct rf_mailbox x = {0};

	rf_mailbox_decode(r, &s->w->super.id, p->node, &x);
	x.seq = option_number(s, "seq", x.seq + 1);
	x.incarnation = incarnation_option(s, p->node, x.incarnation);
	if (for_ns == UINT64_MAX)
		x.order = RF_ORDER_STOP;
	else
		x.maintenance = (struct rf_maintenance){.seq = x.seq + 1,
							.unix_ns = UNIX_START_NS + s->w->now,
							.ms = (uint32_t)(for_ns / RF_MS_NS)};
	x.confirmed_off = (uint32_t)option_number(s, "confirmed_off", 0);
	x.unix_ns = UNIX_START_NS;
	rf_mailbox_encode(r, &s->w->super.id, p->node, &x);
}

/*
 * Implements "write KIND field=VALUE...", which writes a record to one disk or all disks as its
 * owner would.
 */
static void write_record(struct script *s)
{
	const char *kind = next_word(s, "a record");
	struct record_location p = parse_record_location(s);
	uint64_t at = offset_of(s, kind, &p);
	uint8_t *cell = disk_cell(s->w, p.disk, at);

	if (!strcmp(kind, "slot"))
		write_slot(s, &p, cell);
	else if (!strcmp(kind, "epoch"))
		write_epoch(s, &p, cell);
	else if (!strcmp(kind, "ballot"))
		write_ballot(s, &p, cell);
	else if (!strcmp(kind, "mailbox"))
		write_mailbox(s, &p, cell);
	else
		fail(s, "no script writes a %s", kind);
	for (uint32_t d = 0; d < s->w->super.disk_count && p.every; d++)
		if (d != p.disk)
			memcpy(disk_cell(s->w, d, at), cell, RF_RECORD_BYTES);
}

/* Implements "rot KIND" and "mend KIND", which make a record unreadable and readable again. */
static void set_medium_error(struct script *s, uint8_t how)
{
	const char *kind = next_word(s, "a record");
	struct record_location p = parse_record_location(s);
	uint64_t stride = offset_of(s, kind, &p) / s->w->super.id.stride_bytes;

	for (uint32_t d = 0; d < s->w->super.disk_count; d++)
		if (p.every || d == p.disk)
			s->w->disk[d].bad[stride] = how;
}

/*
 * Builds a message for "send". `seq` is the sender's slot sequence number as the receiver knows
 * it.
 */
static bool build_message(struct script *s, const char *kind, uint32_t from, uint64_t seq,
			  struct rf_msg *m)
{
	uint16_t volume = (uint16_t)volume_of(s);
	uint64_t epoch = option_number(s, "epoch", 1);
	uint32_t round = (uint32_t)option_number(s, "round", 1);

	memset(m, 0, sizeof(*m));
	if (!strcmp(kind, "heartbeat")) {
		m->kind = RF_WIRE_HEARTBEAT;
		m->heartbeat.parts = 1;
		m->heartbeat.slot_seq = option_number(s, "seq", seq);
		m->heartbeat.health = option_text(s, "died") ? RF_HEALTH_DIED : 0;
		m->heartbeat.count = 1;
		m->heartbeat.entries[0] =
			(struct rf_msg_entry){epoch, volume, RF_WIRE_ROLE_LEADER};
	} else if (!strcmp(kind, "prevote")) {
		m->kind = RF_WIRE_PREVOTE;
		m->prevote.epoch = epoch;
		m->prevote.round = round;
		m->prevote.volume = volume;
		m->prevote.hears = (uint16_t)option_number(s, "hears", s->w->mix.nodes);
	} else if (!strcmp(kind, "vote")) {
		m->kind = RF_WIRE_VOTE;
		m->vote.epoch = epoch;
		m->vote.round = round;
		m->vote.volume = volume;
		m->vote.candidate = (uint16_t)option_number(s, "for", 0);
		m->vote.granted = 1;
	} else if (!strcmp(kind, "closed")) {
		m->kind = RF_WIRE_CLOSED;
		m->closed.epoch = epoch;
		m->closed.volume = volume;
	} else if (!strcmp(kind, "released")) {
		m->kind = RF_WIRE_RELEASED;
		m->released.epoch = epoch;
		m->released.volume = volume;
		m->released.to = (uint16_t)option_number(s, "to", 0);
	} else if (strcmp(kind, "junk")) {
		fail(s, "no such message: %s", kind);
	}
	return m->kind != 0 && from;
}

/*
 * Implements "send FROM TO KIND", which delivers a message as if the current or another
 * incarnation of FROM had sent it.
 */
static void cmd_send(struct script *s)
{
	uint32_t from = parse_host(s, next_word(s, "a node"))->id;
	struct host *to = parse_host(s, next_word(s, "a node"));
	const char *kind = next_word(s, "a message");
	static uint8_t data[RF_MESSAGE_BYTES];
	struct rf_event e = {.kind = RF_EV_MESSAGE};
	struct rf_core_peer known;
	static struct rf_msg m;

	e.message.from = from;
	e.message.incarnation = incarnation_option(s, from, s->w->host[from - 1].incarnation);
	e.message.data = data;
	e.message.len = option_number(s, "len", 7);
	memset(data, 0xff, sizeof(data));
	rf_core_peer(rf_node_core(to->node), from, &known);
	if (build_message(s, kind, from, known.seq, &m)) {
		if (option_text(s,
				/*
				 * The echo has the receiver's boot clock, as a reply from
				 * another boot could.
				 */
				"echo")) {
			m.heartbeat.echo = (uint16_t)to->id;
			m.heartbeat.echo_ns = host_clock(s->w, to);
		}
		e.message.len = rf_msg_encode(data, &m);
	}
	if (e.message.len <= sizeof(data))
		host_event(s->w, to, &e);
}

/* Implements "rival TO", which delivers the rank of a host that uses another area. */
static void cmd_rival(struct script *s)
{
	struct host *to = parse_host(s, next_word(s, "a node"));
	struct rf_event e = {
		.kind = RF_EV_PRESENCE,
		.presence = {.yields = option_number(s, "yields", 0),
			     .has_left = option_number(s, "left", 0),
			     .incarnation = option_number(s, "wins-tie", 0) ? UINT64_MAX : 1,
			     .age_ns = option_number(s, "age_ms", 0) * 1000000}};

	host_event(s->w, to, &e);
}

bool run_record_command(struct script *s, const char *verb)
{
	if (!strcmp(verb, "write"))
		write_record(s);
	else if (!strcmp(verb, "rot"))
		set_medium_error(s, option_text(s, "garbage") ? 2
				    : option_text(s, "once")  ? 1
							      : 3);
	else if (!strcmp(verb, "mend"))
		set_medium_error(s, 0);
	else if (!strcmp(verb, "repair"))
		repair_rebuild_volume(s->w, volume_of(s), option_number(s, "above", 0));
	else if (!strcmp(verb, "send"))
		cmd_send(s);
	else if (!strcmp(verb, "rival"))
		cmd_rival(s);
	else if (!strcmp(verb, "expect-record"))
		expect_record(s);
	else
		return false;
	return true;
}
