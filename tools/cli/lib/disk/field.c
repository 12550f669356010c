/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats the fields of raw records as text and as JSON. All record contents are treated as
 * untrusted.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "field.h"
#include "daemon/lib/area/service_log.h"
#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/output.h"
#include "daemon/lib/area/records.h"
#include "tools/cli/names.h"

static const uint8_t *field_data(const struct rf_field *f, const void *raw)
{
	return (const uint8_t *)raw + f->offset;
}

static uint64_t field_value(const struct rf_field *f, const void *raw)
{
	const uint8_t *p = field_data(f, raw);
	uint64_t v = 0;
	unsigned i;

	for (i = 0; i < f->bytes && i < 8; i++)
		v |= (uint64_t)p[i] << (8 * i);
	return v;
}

static bool is_field_zero(const struct rf_field *f, const void *raw)
{
	const uint8_t *p = field_data(f, raw);
	unsigned i;

	for (i = 0; i < f->bytes; i++)
		if (p[i])
			return false;
	return true;
}

/*
 * Formats a text field. Unprintable characters are replaced, so that a corrupt name cannot send
 * control sequences to the terminal.
 */
static void format_text_field(char *out, size_t bytes, const struct rf_field *f,
			      const void *raw)
{
	snprintf(out, bytes, "%.*s", (int)f->bytes, (const char *)field_data(f, raw));
	rf_utf8_make_printable(out);
}

static void format_time_field(char *out, size_t bytes, uint64_t unix_s, unsigned ms)
{
	time_t t = (time_t)unix_s;
	struct tm tm;
	size_t n;

	if (!unix_s || unix_s > 1ull << 36 || !gmtime_r(&t, &tm) ||
	    !(n = strftime(out, bytes, "%Y-%m-%dT%H:%M:%S", &tm)))
		snprintf(out, bytes, unix_s ? "out of range" : "never");
	else
		snprintf(out + n, bytes - n, ".%03uZ", ms);
}

static void format_bitmap_field(char *out, size_t bytes, const struct rf_field *f,
				const void *raw, unsigned first)
{
	unsigned i, used = 0;

	snprintf(out, bytes, "none");
	for (i = 0; i < f->bytes * 8u && used < bytes; i++)
		if (rf_bit_get(field_data(f, raw), i))
			used += (unsigned)snprintf(out + used, bytes - used, "%s%u",
						   used ? "," : "", i + first);
}

/*
 * Returns the symbolic name of a field's value, or NULL if the field type has no symbolic
 * names.
 */
static const char *enum_field_name(const struct rf_field *f, const void *raw,
				   char buf[FLAG_NAMES_BYTES])
{
	uint32_t v = (uint32_t)field_value(f, raw);
	const char *name;

	switch (f->type) {
	case RF_FIELD_KIND:
		name = record_kind_name(v);
		return name ? name : "unknown";
	case RF_FIELD_SLOT_STATE:
		return v > 1 ? slot_state_name(v) : "unknown";
	case RF_FIELD_EPOCH_STATE:
		return epoch_state_name(v);
	case RF_FIELD_ORDER:
		return mailbox_order_name(v);
	case RF_FIELD_HEALTH:
		return format_health_flags(buf, v);
	case RF_FIELD_CAUSE:
		return rf_cause_name(v);
	case RF_FIELD_WAYS:
		return format_exclusion_methods(buf, v);
	case RF_FIELD_PLACE:
		return area_place_name(v);
	case RF_FIELD_QUORUM:
		return quorum_rule_name(v);
	default:
		return NULL;
	}
}

static void format_enum_field(char text[FIELD_TEXT_BYTES], const struct rf_field *f,
			      const void *raw)
{
	char buf[FLAG_NAMES_BYTES];
	const char *w = enum_field_name(f, raw, buf);

	if (strcmp(w, "unknown"))
		snprintf(text, FIELD_TEXT_BYTES, "%s", w);
	else
		snprintf(text, FIELD_TEXT_BYTES, "unknown (0x%" PRIx64 ")",
			 field_value(f, raw));
}

/* Lists the tags up to the last known one. */
static void format_tags_field(char text[FIELD_TEXT_BYTES], const struct rf_field *f,
			      const void *raw)
{
	const uint8_t *tag = field_data(f, raw);
	unsigned end = f->bytes;

	while (end && !tag[end - 1] && !tag[end - 2])
		end -= RF_DEVICE_TAG_BYTES;
	strcpy(text, "none");
	for (unsigned i = 0; i < end; i += RF_DEVICE_TAG_BYTES)
		text += sprintf(text, "%s%02x%02x", i ? "," : "", tag[i], tag[i + 1]);
}

/* Lists the stopped services, all of which are in the state record itself. */
static void format_annex_field(char text[FIELD_TEXT_BYTES], const struct rf_disk_state *s)
{
	const struct rf_service_log log = {
		(uint8_t *)s->annex, MIN(rf_get32(s->annex_bytes), RF_ANNEX_HEAD_BYTES), 0};
	const int rc = rf_service_log_check(&log);
	struct rf_service_event stop;
	size_t used = 0;

	strcpy(text, !s->has_annex    ? "none"
		     : rc == -ENODATA ? "lost"
		     : rc             ? "invalid"
				      : "no service is stopped");
	for (uint32_t i = 0;
	     !rc && used < FIELD_TEXT_BYTES && rf_service_log_get_stop(&log, i, &stop); i++)
		used += (size_t)snprintf(text + used, FIELD_TEXT_BYTES - used, "%s%s %s",
					 i ? ", " : "", rf_action_name(stop.action),
					 stop.service);
}

void field_format_text(char text[FIELD_TEXT_BYTES], const struct rf_field *f, const void *raw)
{
	uint64_t v = field_value(f, raw);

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
		out_uuid_text(text, field_data(f, raw));
		break;
	case RF_FIELD_TEXT:
		format_text_field(text, FIELD_TEXT_BYTES, f, raw);
		break;
	case RF_FIELD_NODES:
		format_bitmap_field(text, FIELD_TEXT_BYTES, f, raw, 1);
		break;
	case RF_FIELD_VOLUMES:
		format_bitmap_field(text, FIELD_TEXT_BYTES, f, raw, 0);
		break;
	case RF_FIELD_TAGS:
		format_tags_field(text, f, raw);
		break;
	case RF_FIELD_ANNEX:
		format_annex_field(text, raw);
		break;
	case RF_FIELD_UNIX_S:
		format_time_field(text, FIELD_TEXT_BYTES, v, 0);
		break;
	case RF_FIELD_UNIX_NS:
		format_time_field(text, FIELD_TEXT_BYTES, v / 1000000000, v / 1000000 % 1000);
		break;
	case RF_FIELD_ZERO:
	case RF_FIELD_RESERVED:
		snprintf(text, FIELD_TEXT_BYTES, is_field_zero(f, raw) ? "zero" : "NOT ZERO");
		break;
	default:
		format_enum_field(text, f, raw);
	}
}

static void add_hex_field(struct json_object *o, const struct rf_field *f, const void *raw)
{
	uint64_t v = field_value(f, raw);
	char key[64];

	out_u64(o, f->name, v);
	snprintf(key, sizeof(key), "%s_hex", f->name);
	out_format(o, key, "%0*" PRIx64, 2 * f->bytes, v);
}

static void add_time_field(struct json_object *o, const struct rf_field *f, uint64_t unix_ms)
{
	char key[64];

	snprintf(key, sizeof(key), "%s_unix_ms", f->name);
	out_int_if(o, key, unix_ms, (int64_t)unix_ms);
}

void field_add_json(struct json_object *o, const struct rf_field *f, const void *raw)
{
	char text[FIELD_TEXT_BYTES];
	uint64_t v = field_value(f, raw);

	switch (f->type) {
	case RF_FIELD_UINT:
		out_int(o, f->name, (int64_t)v);
		break;
	case RF_FIELD_U64:
	case RF_FIELD_COUNT:
		out_u64(o, f->name, v);
		break;
	case RF_FIELD_HEX:
		add_hex_field(o, f, raw);
		break;
	case RF_FIELD_NODES:
		out_bitmap(o, f->name, field_data(f, raw), f->bytes * 8u, 1);
		break;
	case RF_FIELD_VOLUMES:
		out_bitmap(o, f->name, field_data(f, raw), f->bytes * 8u, 0);
		break;
	case RF_FIELD_UNIX_S:
		add_time_field(o, f, v * 1000);
		break;
	case RF_FIELD_UNIX_NS:
		add_time_field(o, f, v / 1000000);
		break;
	case RF_FIELD_ZERO:
	case RF_FIELD_RESERVED:
		out_bool(o, f->name, is_field_zero(f, raw));
		break;
	default:
		field_format_text(text, f, raw);
		out_text(o, f->name, text);
	}
}
