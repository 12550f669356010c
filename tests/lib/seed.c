/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-seed IMAGE KIND VOLUME INDEX [FIELD=VALUE...]
 *
 * Writes one valid record into a quorum area, as a daemon would, for tests of the disk
 * commands. KIND is slot, epoch, ballot, history, state (the first half), volume or copy.
 * Fields that are not named keep their current values. VOLUME is 0 for a slot. INDEX is the
 * node or the entry. The KIND compat sets the compatible feature bits of both superblocks to
 * INDEX. The KIND fill writes INDEX leaderships of every volume, as after long use. The KIND
 * events takes arguments of the form EPOCH:UNIX-SECONDS:STATE, and stores them as the events of
 * the service "db" in the state of node INDEX.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/area/service_log.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/state_half.h"

union any {
	struct rf_slot slot;
	struct rf_epoch epoch;
	struct rf_ballot ballot;
	struct rf_history history;
	struct rf_state state;
	struct rf_volume_desc volume;
};

struct field {
	const char *kind, *name;
	size_t offset, bytes;
};

#define F(kind, type, member) \
	{kind, #member, offsetof(struct type, member), sizeof(((struct type *)0)->member)}

static const struct field fields[] = {
	F("slot", rf_slot, seq),
	F("slot", rf_slot, incarnation),
	F("slot", rf_slot, generation),
	F("slot", rf_slot, unix_ns),
	F("slot", rf_slot, state),
	F("slot", rf_slot, host),
	F("slot", rf_slot, gate_open),
	F("slot", rf_slot, leads),
	F("epoch", rf_epoch, seq),
	F("epoch", rf_epoch, epoch),
	F("epoch", rf_epoch, incarnation),
	F("epoch", rf_epoch, unix_ns),
	F("epoch", rf_epoch, owner),
	F("epoch", rf_epoch, state),
	F("ballot", rf_ballot, seq),
	F("ballot", rf_ballot, instance),
	F("ballot", rf_ballot, mbal),
	F("ballot", rf_ballot, bal),
	F("ballot", rf_ballot, value_incarnation),
	F("ballot", rf_ballot, value_node),
	F("history", rf_history, seq),
	F("history", rf_history, epoch),
	F("history", rf_history, incarnation),
	F("history", rf_history, start_unix_ns),
	F("history", rf_history, end_unix_ns),
	F("history", rf_history, prev_epoch),
	F("history", rf_history, owner),
	F("history", rf_history, prev_owner),
	F("history", rf_history, cause),
	F("history", rf_history, end_cause),
	F("history", rf_history, excluded_by),
	F("history", rf_history, suspect_us),
	F("history", rf_history, prevote_us),
	F("history", rf_history, claim_us),
	F("history", rf_history, exclude_us),
	F("history", rf_history, open_us),
	F("history", rf_history, reconcile_us),
	F("history", rf_history, host),
	F("state", rf_state, seq),
	F("state", rf_state, epoch),
	F("state", rf_state, version),
	F("volume", rf_volume_desc, name),
	F("volume", rf_volume_desc, data_offset_bytes),
};

static void exit_with_error(const char *what)
{
	fprintf(stderr, "rf-seed: %s\n", what);
	exit(1);
}

/*
 * Sets a field from a FIELD=VALUE argument. The value is a string for a text field, one
 * hexadecimal byte for a bitmap, and a number for any other field.
 */
static void set_field(union any *u, const char *kind, char *text)
{
	char *value = strchr(text, '=');
	size_t i;

	if (!value)
		exit_with_error("wants FIELD=VALUE");
	*value++ = 0;
	for (i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		const struct field *f = &fields[i];
		char *to = (char *)u + f->offset;
		unsigned long long n;

		if (strcmp(f->kind, kind) || strcmp(f->name, text))
			continue;
		n = strtoull(value, NULL, 0);
		memset(to, 0, f->bytes);
		if (!strcmp(f->name, "host") || !strcmp(f->name, "name"))
			snprintf(to, f->bytes, "%s", value);
		else
			memcpy(to, &n, f->bytes < sizeof(n) ? f->bytes : sizeof(n));
		return;
	}
	exit_with_error("no such field");
}

/* Exits with an error when an encoder rejects a value that no daemon could write. */
void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "rf-seed: %s at %s:%d\n", what, file, line);
	exit(1);
}

static void write_record(int fd, const char *raw, uint64_t at)
{
	if (pwrite(fd, raw, RF_RECORD_BYTES, (off_t)at) != RF_RECORD_BYTES)
		exit_with_error("write");
}

/* The nodes take turns, and each leads for one minute. */
static void fill_volume(int fd, const struct rf_super *s, uint32_t volume, uint32_t epochs)
{
	const uint64_t minute_ns = 60000000000;
	struct rf_history h = {.seq = 2,
			       .cause = RF_CAUSE_HANDOVER,
			       .end_cause = RF_CAUSE_HANDOVER,
			       .end_unix_ns = 1796000000000000000,
			       .claim_us = 900};
	char raw[RF_RECORD_BYTES];

	while (h.epoch < epochs) {
		const uint32_t index = (uint32_t)((h.epoch + 1) % s->history);

		h.prev_epoch = h.epoch++;
		h.prev_owner = h.owner;
		h.owner = h.owner % s->id.nodes + 1;
		h.incarnation = 1000 + h.epoch;
		h.start_unix_ns = h.end_unix_ns + 1000000;
		h.end_unix_ns += minute_ns;
		snprintf(h.host, sizeof(h.host), "host%u", h.owner);
		rf_history_encode(raw, &s->id, volume, index, &h);
		write_record(fd, raw, rf_geo_history(s, volume, index));
	}
	rf_epoch_encode(raw, &s->id, volume,
			&(struct rf_epoch){.seq = epochs,
					   .epoch = epochs,
					   .owner = h.owner,
					   .incarnation = h.incarnation,
					   .state = RF_EPOCH_RELEASED});
	write_record(fd, raw, rf_geo_region(s, volume));
	rf_ballot_encode(raw, &s->id, volume, h.owner,
			 &(struct rf_ballot){.seq = epochs,
					     .instance = epochs,
					     .mbal = 256 + h.owner,
					     .bal = 256 + h.owner,
					     .value_node = h.owner,
					     .value_incarnation = h.incarnation});
	write_record(fd, raw, rf_geo_ballot(s, volume, h.owner));
}

/* The events must fit into the state record. */
static void encode_events(char *raw, const struct rf_super *s, uint32_t volume, uint32_t node,
			  char **events)
{
	uint8_t annex[RF_ANNEX_HEAD_BYTES];
	struct rf_service_log log = {annex, 0, sizeof(annex)};
	struct rf_service_event e = {.node = node, .service = "db"};
	struct rf_state state = {.seq = 2, .version = 1};

	for (; *events; events++) {
		if (sscanf(*events, "%" SCNu64 ":%" SCNu64 ":%23s", &e.epoch, &e.unix_ns,
			   e.state) != 3)
			exit_with_error("wants EPOCH:UNIX-SECONDS:STATE");
		e.unix_ns *= 1000000000;
		rf_service_log_add(&log, &e);
	}
	state.epoch = e.epoch;
	rf_state_pack(raw, RF_RECORD_BYTES, &state, "", annex, log.bytes);
	rf_state_encode(raw, &s->id, volume, node, 0, &state);
}

int main(int argc, char **argv)
{
	static char record[RF_RECORD_BYTES], raw[RF_RECORD_BYTES];
	union any u;
	struct rf_super s;
	uint32_t volume, index;
	uint64_t at = 0;
	int fd, i;

	if (argc < 5)
		exit_with_error("IMAGE KIND VOLUME INDEX [FIELD=VALUE...]");
	memset(&u, 0, sizeof(u));
	fd = open(argv[1], O_RDWR | O_CLOEXEC);
	if (fd < 0 || pread(fd, record, sizeof(record), 0) != sizeof(record) ||
	    rf_super_decode(record, &s))
		exit_with_error("no area at the start of this image");
	volume = (uint32_t)strtoul(argv[3], NULL, 10);
	index = (uint32_t)strtoul(argv[4], NULL, 10);
	if (!strcmp(argv[2], "fill")) {
		for (volume = 0; volume < s.volumes; volume++)
			fill_volume(fd, &s, volume, index);
		return fsync(fd) != 0;
	}
#define ONE(kind, where, ...)                                              \
	if (!strcmp(argv[2], #kind)) {                                     \
		at = where;                                                \
		if (pread(fd, raw, sizeof(raw), (off_t)at) != sizeof(raw)) \
			exit_with_error("read");                           \
		rf_##kind##_decode(raw, &s.id, __VA_ARGS__, &u.kind);      \
		for (i = 5; i < argc; i++)                                 \
			set_field(&u, argv[2], argv[i]);                   \
		rf_##kind##_encode(raw, &s.id, __VA_ARGS__, &u.kind);      \
	} else
	ONE(slot, rf_geo_slot(&s, index), index)
	ONE(epoch, rf_geo_region(&s, volume), volume)
	ONE(ballot, rf_geo_ballot(&s, volume, index), volume, index)
	ONE(history, rf_geo_history(&s, volume, index), volume, index)
	ONE(state, rf_geo_state(&s, volume, index, 0), volume, index, 0)
	ONE(volume, rf_geo_volume(&s, volume), volume)
	if (!strcmp(argv[2], "copy")) {
		/* Write the backup superblock with a lease of INDEX milliseconds. */
		at = rf_geo_backup_super(&s);
		s.timing.lease_ms = index;
		rf_super_encode(raw, &s, 1);
	} else if (!strcmp(argv[2], "events")) {
		at = rf_geo_state(&s, volume, index, 0);
		encode_events(raw, &s, volume, index, argv + 5);
	} else if (!strcmp(argv[2], "compat")) {
		s.compat = index;
		rf_super_encode(raw, &s, 1);
		write_record(fd, raw, rf_geo_backup_super(&s));
		rf_super_encode(raw, &s, 0);
	} else {
		exit_with_error("no such kind");
	}
	write_record(fd, raw, at);
	return fsync(fd) != 0;
}
