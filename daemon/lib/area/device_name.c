/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names of one device, compared, see device_id.h.
 *
 *   kernel     naa.6001405...  eui.0011...  t10.VENDOR ...   scsi_vpd_lun_id(),
 * drivers/scsi/scsi_lib.c udev       36001405...     20011...     1VENDOR_...      scsi_id:
 * type of the name, then the name multipath  mpath-36001405...                             the
 * UUID of its device: what udev says
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "device_id.h"

#define NAME_BYTES 320u /* a name of page 0x83 has up to 255 characters */

struct name {
	char text[NAME_BYTES];
	unsigned part; /* of a partition */
};

/* Blanks are told as one underscore or as many. */
static void squeeze(char *text)
{
	char *to = text;

	for (const char *c = text; *c; c++) {
		char now = (char)(*c < 0x21 || *c > 0x7e ? '_' : *c);

		if (now != '_' || (to > text && to[-1] != '_'))
			*to++ = now;
	}
	while (to > text && to[-1] == '_')
		to--;
	*to = 0;
}

/* "-p2" of ours, "part2-" of kpartx. */
static const char *take_part(struct name *n, const char *text, size_t *length)
{
	size_t end = strlen(text), at = end;
	int used = 0;

	while (at > 0 && isdigit((unsigned char)text[at - 1]))
		at--;
	if (at < end && at > 2 && !strncmp(text + at - 2, "-p", 2)) {
		sscanf(text + at, "%u", &n->part);
		end = at - 2;
	}
	if (sscanf(text, "part%u-%n", &n->part, &used) == 1 && used) {
		text += used;
		end -= (size_t)used;
	}
	*length = end;
	return text;
}

static struct name name_of(const char *given)
{
	static const char *const types[] = {['1' - '0'] = "t10.",
					    ['2' - '0'] = "eui.",
					    ['3' - '0'] = "naa.",
					    ['8' - '0'] = ""};
	struct name n = {.part = 0};
	const char *type = "";
	size_t length;

	given = take_part(&n, given, &length);
	if (!strncmp(given, "mpath-", 6)) {
		given += 6;
		length -= 6;
		if (*given >= '0' && *given <= '8' && types[*given - '0']) {
			type = types[*given - '0'];
			given++;
			length--;
		}
	}
	snprintf(n.text, sizeof(n.text), "%s%.*s", type, (int)length, given);
	squeeze(n.text);
	return n;
}

bool rf_device_same(const char *a, const char *b)
{
	struct name x = name_of(a), y = name_of(b);

	return x.part == y.part && !strcasecmp(x.text, y.text);
}

void rf_device_canonical_name(char name[RF_DEVICE_ID_BYTES], const char *id)
{
	struct name n = name_of(id);

	snprintf(name, RF_DEVICE_ID_BYTES, "%.*s/%u", (int)RF_DEVICE_ID_BYTES - 12, n.text,
		 n.part);
	for (; *name; name++)
		*name = (char)tolower((unsigned char)*name);
}

bool rf_device_whole(char disk[RF_DEVICE_ID_BYTES], const char *made, const char *id)
{
	struct name x = name_of(made), y = name_of(id);

	snprintf(disk, RF_DEVICE_ID_BYTES, "%.*s", (int)RF_DEVICE_ID_BYTES - 1, x.text);
	return x.part == y.part;
}

/* ---- page 0x83 (SPC-5, device identification VPD page) ---- */

#define ASSOCIATION 0x30u /* 0: the logical unit, else a port or the target */

static void put_hex(char *out, size_t room, const uint8_t *bytes, size_t n)
{
	for (size_t i = 0; i < n && 2 * i + 2 < room; i++)
		snprintf(out + 2 * i, room - 2 * i, "%02x", bytes[i]);
}

/* As the kernel says it; a vendor's own name as udev does. "" = no name. */
static void designator(char out[NAME_BYTES], const uint8_t *d, const char *model)
{
	size_t n = d[3];

	*out = 0;
	if (d[1] & ASSOCIATION || !n)
		return;
	switch (d[1] & 0xf) {
	case 0:
		snprintf(out, NAME_BYTES, "0%.40s%.*s", model, (int)n, (const char *)d + 4);
		break;
	case 1:
		snprintf(out, NAME_BYTES, "t10.%.*s", (int)n, (const char *)d + 4);
		break;
	case 2:
	case 3:
		memcpy(out, (d[1] & 0xf) == 2 ? "eui." : "naa.", 5);
		put_hex(out + 4, NAME_BYTES - 4, d + 4, n);
		break;
	case 8:
		snprintf(out, NAME_BYTES, "%.*s", (int)n, (const char *)d + 4);
		break;
	default:
		break;
	}
}

bool rf_device_page83(const uint8_t *page, size_t bytes, const char *model, const char *made)
{
	const struct name want = name_of(made);
	char one[NAME_BYTES];
	size_t at = 4;

	while (at + 4 <= bytes && at + 4 + page[at + 3] <= bytes) {
		designator(one, page + at, model);
		squeeze(one);
		if (*one && !strcasecmp(one, want.text))
			return true;
		at += 4u + page[at + 3];
	}
	return false;
}
