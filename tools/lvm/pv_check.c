/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The layouts are those of lib/label/label.h and lib/format_text/layout.h in lvm2. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/format/bytes.h"
#include "devices.h"

#define SECTOR_BYTES 512u
#define LABEL_SECTORS 4u /* The label is in one of the first sectors of a PV. */
/* The PVs precede the LVs in the text. This is enough for several hundred PVs. */
#define TEXT_BYTES (256u << 10)
#define ID_KEY "\nid = \""

/* Byte offsets in the label sector, and the size of one entry in its lists of areas. */
enum { LABEL_PV_ID = 32, LABEL_AREAS = 72, AREA_ENTRY_BYTES = 16 };
/* Byte offsets in the header of a metadata area. */
enum {
	HEADER_AREA_SIZE = 32,
	HEADER_TEXT_OFFSET = 40,
	HEADER_TEXT_SIZE = 48,
	HEADER_FLAGS = 60
};
#define FLAG_IGNORED 0x1u

struct label {
	struct lvm_id pv;  /* Empty if the LUN is not a PV. */
	uint64_t metadata; /* Byte offset of the first metadata area; 0 = none. */
	bool is_unreadable;
};

static struct label read_label(const char *path)
{
	uint8_t sectors[LABEL_SECTORS][SECTOR_BYTES];
	struct label label = {.is_unreadable =
				      lvm_read_direct(path, 0, sectors, sizeof(sectors))};

	for (unsigned i = 0; !label.is_unreadable && i < LABEL_SECTORS; i++) {
		size_t at = LABEL_AREAS;

		if (memcmp(sectors[i], "LABELONE", 8))
			continue;
		memcpy(label.pv.text, sectors[i] + LABEL_PV_ID, LVM_ID_CHARS);
		/* An empty entry separates the data areas from the metadata areas. */
		while (at + 3 * AREA_ENTRY_BYTES <= SECTOR_BYTES &&
		       rf_little_endian(sectors[i] + at, 8))
			at += AREA_ENTRY_BYTES;
		label.metadata = rf_little_endian(sectors[i] + at + AREA_ENTRY_BYTES, 8);
		break;
	}
	return label;
}

/* Reads the header of `area` and the start of its committed text, which is in a ring buffer. */
static bool read_metadata(struct lvm_pv_proof *area, char text[TEXT_BYTES])
{
	uint64_t size, start, bytes, first;

	if (!area->offset ||
	    lvm_read_direct(area->path, area->offset, area->header, sizeof(area->header)))
		return false;
	size = rf_little_endian(area->header + HEADER_AREA_SIZE, 8);
	start = rf_little_endian(area->header + HEADER_TEXT_OFFSET, 8);
	bytes = MIN(rf_little_endian(area->header + HEADER_TEXT_SIZE, 8), TEXT_BYTES - 1);
	if (!bytes || start >= size || (area->header[HEADER_FLAGS] & FLAG_IGNORED))
		return false;
	first = MIN(bytes, size - start);
	text[bytes] = '\0';
	if (lvm_read_direct(area->path, area->offset + start, text, first))
		return false;
	return first == bytes || !lvm_read_direct(area->path, area->offset + SECTOR_BYTES,
						  text + first, bytes - first);
}

/* Parses the next UUID in `text`. Returns its position, or NULL if there is none. */
static char *find_next_id(char *text, struct lvm_id *id)
{
	char *key = strstr(text, ID_KEY);

	return key && lvm_id_parse(key + strlen(ID_KEY), id) ? key + strlen(ID_KEY) : NULL;
}

/* Returns the section of `text` that lists the PVs, or NULL if the text is not that of `vg`. */
static char *isolate_pv_section(char *text, const struct lvm_id *vg)
{
	char *lvs = strstr(text, "\nlogical_volumes {");
	struct lvm_id id;

	if (lvs)
		*lvs = '\0';
	if (!find_next_id(text, &id) || !lvm_ids_are_equal(&id, vg))
		return NULL;
	return strstr(text, "\nphysical_volumes {");
}

/*
 * Returns the UUID of a PV outside the pool, or NULL. Each unreadable LUN accounts for one
 * unknown PV, so that a failed LUN does not prevent the activation of LVs on the other LUNs.
 */
static const char *find_foreign_pv(char *section, const struct label *labels, uint32_t count)
{
	uint32_t unreadable = 0, unknown = 0;
	struct lvm_id pv;

	for (uint32_t i = 0; i < count; i++)
		unreadable += labels[i].is_unreadable;
	while ((section = find_next_id(section, &pv))) {
		uint32_t i = 0;

		while (i < count && !lvm_ids_are_equal(&labels[i].pv, &pv))
			i++;
		if (i == count && ++unknown > unreadable)
			return section;
	}
	return NULL;
}

int lvm_pv_check(const struct ringfence_pool_info *pool, const char *vg_name,
		 const struct lvm_id *vg, struct lvm_pv_proof *proof)
{
	struct label *labels = calloc(pool->devices, sizeof(*labels));
	char *section = NULL, *text = malloc(TEXT_BYTES);
	struct lvm_pv_proof area = {0};
	const char *foreign;
	int rc = 0;

	for (uint32_t i = 0; labels && text && i < pool->devices; i++) {
		labels[i] = read_label(pool->device[i]);
		if (section)
			continue;
		snprintf(area.path, sizeof(area.path), "%s", pool->device[i]);
		area.offset = labels[i].metadata;
		if (read_metadata(&area, text))
			section = isolate_pv_section(text, vg);
	}
	if (!section)
		rc = report_error(-EIO,
				  "VG %s: Failed to read the LVM metadata from any LUN of pool "
				  "%s. Check the PVs with `pvs -o+pv_mda_used_count`.",
				  vg_name, pool->name);
	else if ((foreign = find_foreign_pv(section, labels, pool->devices)))
		rc = report_error(
			-EXDEV,
			"VG %s: LV locks are refused because PV %.38s is not a LUN of pool %s "
			"and cannot be fenced. Find it with `pvs -o+uuid`. Add it to the pool "
			"on all hosts, or remove it with vgreduce.",
			vg_name, foreign, pool->name);
	else
		*proof = area;
	free(labels);
	free(text);
	return rc;
}

bool lvm_pv_proof_is_current(const struct lvm_pv_proof *proof)
{
	uint8_t header[sizeof(proof->header)];

	return proof->path[0] &&
	       !lvm_read_direct(proof->path, proof->offset, header, sizeof(header)) &&
	       !memcmp(header, proof->header, sizeof(header));
}
