/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fields of raw records as text and as JSON. Nothing in a record is believed. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "field.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/output.h"
#include "daemon/lib/area/records.h"
#include "tools/cli/names.h"

static const uint8_t *at(const struct rf_field *f, const void *raw)
{
	return (const uint8_t *)raw + f->offset;
}

static uint64_t value(const struct rf_field *f, const void *raw)
{
	const uint8_t *p = at(f, raw);
	uint64_t v = 0;
	unsigned i;

	for (i = 0; i < f->bytes && i < 8; i++)
		v |= (uint64_t)p[i] << (8 * i);
	return v;
}

static bool all_zero(const struct rf_field *f, const void *raw)
{
	const uint8_t *p = at(f, raw);
	unsigned i;

	for (i = 0; i < f->bytes; i++)
		if (p[i])
			return false;
	return true;
}

/* A damaged name must not play games with the terminal. */
static void plain_text(char *out, size_t bytes, const struct rf_field *f, const void *raw)
{
	snprintf(out, bytes, "%.*s", (int)f->bytes, (const char *)at(f, raw));
	rf_shown(out);
}

static void time_text(char *out, size_t bytes, uint64_t unix_s, unsigned ms)
{
	time_t t = (time_t)unix_s;
	struct tm tm;
	size_t n;

	if (!unix_s || unix_s > 1ull << 36 || !gmtime_r(&t, &tm) ||
	    !(n = strftime(out, bytes, "%Y-%m-%dT%H:%M:%S", &tm)))
		snprintf(out, bytes, unix_s ? "beyond the calendar" : "never");
	else
		snprintf(out + n, bytes - n, ".%03uZ", ms);
}

static void bits_text(char *out, size_t bytes, const struct rf_field *f, const void *raw,
		      unsigned first)
{
	unsigned i, used = 0;

	snprintf(out, bytes, "none");
	for (i = 0; i < f->bytes * 8u && used < bytes; i++)
		if (rf_bit_get(at(f, raw), i))
			used += (unsigned)snprintf(out + used, bytes - used, "%s%u",
						   used ? "," : "", i + first);
}

/* The value as a word, or NULL if the type has none. */
static const char *word(const struct rf_field *f, const void *raw, char buf[WORDS_BYTES])
{
	uint32_t v = (uint32_t)value(f, raw);
	const char *name;

	switch (f->type) {
	case RF_FIELD_KIND:
		name = record_kind_name(v);
		return name ? name : "unknown";
	case RF_FIELD_SLOT_STATE:
		return v > 1 ? words_slot_state(v) : "unknown";
	case RF_FIELD_EPOCH_STATE:
		return words_epoch_state(v);
	case RF_FIELD_ORDER:
		return words_order(v);
	case RF_FIELD_HEALTH:
		return words_health(buf, v);
	case RF_FIELD_CAUSE:
		return rf_cause_word(v);
	case RF_FIELD_WAYS:
		return words_ways(buf, v);
	case RF_FIELD_PLACE:
		return words_place(v);
	case RF_FIELD_QUORUM:
		return words_quorum(v);
	default:
		return NULL;
	}
}

static void word_text(char text[FIELD_TEXT_BYTES], const struct rf_field *f, const void *raw)
{
	char buf[WORDS_BYTES];
	const char *w = word(f, raw, buf);

	if (strcmp(w, "unknown"))
		snprintf(text, FIELD_TEXT_BYTES, "%s", w);
	else
		snprintf(text, FIELD_TEXT_BYTES, "unknown (0x%" PRIx64 ")", value(f, raw));
}

void field_text(char text[FIELD_TEXT_BYTES], const struct rf_field *f, const void *raw)
{
	uint64_t v = value(f, raw);

	switch (f->type) {
	case RF_FIELD_UINT:
	case RF_FIELD_U64:
	case RF_FIELD_COUNT:
		snprintf(text, FIELD_TEXT_BYTES, "%" PRIu64, v);
		break;
	case RF_FIELD_HEX:
		snprintf(text, FIELD_TEXT_BYTES, "0x%0*" PRIx64, 2 * f->bytes, v);
		break;
	case RF_FIELD_UUID:
		out_uuid_text(text, at(f, raw));
		break;
	case RF_FIELD_TEXT:
		plain_text(text, FIELD_TEXT_BYTES, f, raw);
		break;
	case RF_FIELD_NODES:
		bits_text(text, FIELD_TEXT_BYTES, f, raw, 1);
		break;
	case RF_FIELD_VOLUMES:
		bits_text(text, FIELD_TEXT_BYTES, f, raw, 0);
		break;
	case RF_FIELD_UNIX_S:
		time_text(text, FIELD_TEXT_BYTES, v, 0);
		break;
	case RF_FIELD_UNIX_NS:
		time_text(text, FIELD_TEXT_BYTES, v / 1000000000, v / 1000000 % 1000);
		break;
	case RF_FIELD_ZERO:
	case RF_FIELD_RESERVED:
		snprintf(text, FIELD_TEXT_BYTES, all_zero(f, raw) ? "zero" : "NOT ZERO");
		break;
	default:
		word_text(text, f, raw);
	}
}

static void hex_json(struct json_object *o, const struct rf_field *f, const void *raw)
{
	uint64_t v = value(f, raw);
	char key[64];

	out_u64(o, f->name, v);
	snprintf(key, sizeof(key), "%s_hex", f->name);
	out_format(o, key, "%0*" PRIx64, 2 * f->bytes, v);
}

static void time_json(struct json_object *o, const struct rf_field *f, uint64_t unix_ms)
{
	char key[64];

	snprintf(key, sizeof(key), "%s_unix_ms", f->name);
	out_int_if(o, key, unix_ms, (int64_t)unix_ms);
}

void field_json(struct json_object *o, const struct rf_field *f, const void *raw)
{
	char text[FIELD_TEXT_BYTES];
	uint64_t v = value(f, raw);

	switch (f->type) {
	case RF_FIELD_UINT:
		out_int(o, f->name, (int64_t)v);
		break;
	case RF_FIELD_U64:
	case RF_FIELD_COUNT:
		out_u64(o, f->name, v);
		break;
	case RF_FIELD_HEX:
		hex_json(o, f, raw);
		break;
	case RF_FIELD_NODES:
		words_add_bits(o, f->name, at(f, raw), f->bytes * 8u, 1);
		break;
	case RF_FIELD_VOLUMES:
		words_add_bits(o, f->name, at(f, raw), f->bytes * 8u, 0);
		break;
	case RF_FIELD_UNIX_S:
		time_json(o, f, v * 1000);
		break;
	case RF_FIELD_UNIX_NS:
		time_json(o, f, v / 1000000);
		break;
	case RF_FIELD_ZERO:
	case RF_FIELD_RESERVED:
		out_bool(o, f->name, all_zero(f, raw));
		break;
	default:
		field_text(text, f, raw);
		out_text(o, f->name, text);
	}
}
