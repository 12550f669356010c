/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The identity of a block device: reading it from sysfs, and comparing two identities.
 * The same SCSI device has a different name in each layer:
 *
 *   kernel     naa.6001405...    scsi_vpd_lun_id() in drivers/scsi/scsi_lib.c
 *   udev       36001405...       scsi_id: a digit for the type, then the name
 *   multipath  mpath-36001405... the UUID of the map, which contains the udev name
 */
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "device_id.h"

#define NAME_BYTES 320u /* A designator in SCSI VPD page 0x83 has up to 255 characters. */

struct parsed_device_id {
	char text[NAME_BYTES];
	unsigned partition; /* The partition number, or 0 for a whole disk. */
};

/*
 * Replaces each run of blanks and unprintable characters with one underscore. Some layers write
 * one underscore per blank in a device ID, and others one per run.
 */
static void collapse_blanks(char *text)
{
	char *to = text;

	for (const char *c = text; *c; c++) {
		char ch = (char)(*c < 0x21 || *c > 0x7e ? '_' : *c);

		if (ch != '_' || (to > text && to[-1] != '_'))
			*to++ = ch;
	}
	while (to > text && to[-1] == '_')
		to--;
	*to = 0;
}

/*
 * Removes the partition marker from a device ID and stores the number in n->partition. The
 * marker is the suffix "-p2" that rf_device_id() adds, or the prefix "part2-" that kpartx adds.
 * Returns the start of the remaining ID, and sets *length.
 */
static const char *strip_partition(struct parsed_device_id *n, const char *text, size_t *length)
{
	size_t end = strlen(text), at = end;
	int used = 0;

	while (at > 0 && isdigit((unsigned char)text[at - 1]))
		at--;
	if (at < end && at > 2 && !strncmp(text + at - 2, "-p", 2)) {
		sscanf(text + at, "%u", &n->partition);
		end = at - 2;
	}
	if (sscanf(text, "part%u-%n", &n->partition, &used) == 1 && used) {
		text += used;
		end -= (size_t)used;
	}
	*length = end;
	return text;
}

static struct parsed_device_id parse_device_id(const char *id_text)
{
	static const char *const types[] = {['1' - '0'] = "t10.",
					    ['2' - '0'] = "eui.",
					    ['3' - '0'] = "naa.",
					    ['8' - '0'] = ""};
	struct parsed_device_id n = {.partition = 0};
	const char *type = "";
	size_t length;

	id_text = strip_partition(&n, id_text, &length);
	if (!strncmp(id_text, RF_MULTIPATH_UUID_PREFIX, strlen(RF_MULTIPATH_UUID_PREFIX))) {
		id_text += strlen(RF_MULTIPATH_UUID_PREFIX);
		length -= strlen(RF_MULTIPATH_UUID_PREFIX);
		if (*id_text >= '0' && *id_text <= '8' && types[*id_text - '0']) {
			type = types[*id_text - '0'];
			id_text++;
			length--;
		}
	}
	snprintf(n.text, sizeof(n.text), "%s%.*s", type, (int)length, id_text);
	collapse_blanks(n.text);
	return n;
}

bool rf_device_ids_equal(const char *a, const char *b)
{
	struct parsed_device_id x = parse_device_id(a), y = parse_device_id(b);

	return x.partition == y.partition && !strcasecmp(x.text, y.text);
}

void rf_device_canonical_name(char name[RF_DEVICE_ID_BYTES], const char *id)
{
	struct parsed_device_id n = parse_device_id(id);

	snprintf(name, RF_DEVICE_ID_BYTES, "%.*s/%u", (int)RF_DEVICE_ID_BYTES - 12, n.text,
		 n.partition);
	for (; *name; name++)
		*name = (char)tolower((unsigned char)*name);
}

bool rf_device_whole_disk_id(char disk[RF_DEVICE_ID_BYTES], const char *expected_id,
			     const char *id)
{
	struct parsed_device_id x = parse_device_id(expected_id), y = parse_device_id(id);

	snprintf(disk, RF_DEVICE_ID_BYTES, "%.*s", (int)RF_DEVICE_ID_BYTES - 1, x.text);
	return x.partition == y.partition;
}

/*
 * The following functions parse SCSI VPD page 0x83 (SPC-5, "Device Identification VPD page").
 */

/*
 * These bits are 0 if a designator names the logical unit, and not a port or the SCSI target.
 */
#define ASSOCIATION 0x30u

static void format_hex(char *out, size_t capacity, const uint8_t *bytes, size_t n)
{
	for (size_t i = 0; i < n && 2 * i + 2 < capacity; i++)
		snprintf(out + 2 * i, capacity - 2 * i, "%02x", bytes[i]);
}

/*
 * Converts one identifier (designator) from SCSI VPD page 0x83 to text. Standard types use the
 * kernel's format, and the vendor-specific type uses udev's format. The text is empty if the
 * identifier names a port or the SCSI target instead of the logical unit.
 */
static void format_designator(char out[NAME_BYTES], const uint8_t *d, const char *model)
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
		format_hex(out + 4, NAME_BYTES - 4, d + 4, n);
		break;
	case 8:
		snprintf(out, NAME_BYTES, "%.*s", (int)n, (const char *)d + 4);
		break;
	default:
		break;
	}
}

bool rf_device_page83_has_id(const uint8_t *page, size_t bytes, const char *model,
			     const char *expected_id)
{
	const struct parsed_device_id want = parse_device_id(expected_id);
	char designator_text[NAME_BYTES];
	size_t at = 4;

	while (at + 4 <= bytes && at + 4 + page[at + 3] <= bytes) {
		format_designator(designator_text, page + at, model);
		collapse_blanks(designator_text);
		if (*designator_text && !strcasecmp(designator_text, want.text))
			return true;
		at += 4u + page[at + 3];
	}
	return false;
}

/*
 * Reads one sysfs attribute of a block device and removes trailing blanks. Returns false if the
 * attribute is missing or empty.
 */
static bool read_device_attribute(char *out, size_t bytes, const struct rf_block *block,
				  const char *file)
{
	size_t n;

	if (!rf_block_read(block, file, out, bytes))
		return false;
	n = strlen(out);
	while (n > 0 && out[n - 1] == ' ')
		n--;
	out[n] = 0;
	return n > 0;
}

/* Returns false if `fd` is not a block device or is missing in sysfs. */
static bool find_open_device(struct rf_block *block, int fd)
{
	struct stat st;

	return !fstat(fd, &st) && S_ISBLK(st.st_mode) &&
	       !rf_block_find(block, "/sys", st.st_rdev);
}

void rf_device_id(char id[RF_DEVICE_ID_BYTES], int fd)
{
	/* For a partition, the sysfs directory ".." is the whole disk. */
	static const char *const files[] = {
		"wwid",   "device/wwid", "dm/uuid",        "md/uuid",          "device/serial",
		"serial", "../wwid",     "../device/wwid", "../device/serial", "../serial"};
	char text[RF_DEVICE_ID_BYTES - 16] = "", part[8];
	struct rf_block block;

	id[0] = 0;
	if (!find_open_device(&block, fd))
		return;
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]) && !text[0]; i++)
		if (!read_device_attribute(text, sizeof(text), &block, files[i]))
			text[0] = 0;
	if (!text[0])
		return;
	for (char *c = text; *c; c++)
		if (*c < 0x21 || *c > 0x7e)
			*c = '_';
	if (read_device_attribute(part, sizeof(part), &block, "partition"))
		snprintf(id, RF_DEVICE_ID_BYTES, "%s-p%s", text, part);
	else
		snprintf(id, RF_DEVICE_ID_BYTES, "%s", text);
}

#define PAGE_BYTES 4096u

/*
 * Returns true if VPD page 0x83 of a SCSI disk contains `expected_id`. The page can list more
 * names than the one that the kernel shows as the WWID.
 */
static bool scsi_disk_has_id(const struct rf_block *disk, const char *expected_id)
{
	char vendor[32] = "", product[32] = "", model[80];
	uint8_t page[PAGE_BYTES];
	ssize_t n = rf_block_read_raw(disk, "device/vpd_pg83", page, sizeof(page));

	rf_block_read(disk, "device/vendor", vendor, sizeof(vendor));
	rf_block_read(disk, "device/model", product, sizeof(product));
	snprintf(model, sizeof(model), "%-8s%-16s", vendor, product);
	return n > 0 && rf_device_page83_has_id(page, (size_t)n, model, expected_id);
}

/*
 * Returns true if `disk`, which is one path of a multipath map, has the device ID
 * `expected_id`. The path is checked because sysfs shows the LUN's WWID in the kernel's format
 * only for the paths, not for the map.
 */
static bool path_has_id(const struct rf_block *disk, const char *expected_id)
{
	char text[RF_DEVICE_ID_BYTES];

	return ((rf_block_read(disk, "device/wwid", text, sizeof(text)) ||
		 rf_block_read(disk, "wwid", text, sizeof(text))) &&
		rf_device_ids_equal(text, expected_id)) ||
	       scsi_disk_has_id(disk, expected_id);
}

/*
 * Returns true if `device` is a multipath map, or a partition directly on such a map, and one
 * of the paths has the device ID `expected_id`.
 */
static bool multipath_has_id(const struct rf_block *device, const char *expected_id)
{
	struct rf_block_iter slaves;
	bool matches = false;

	if (device->depth > 1 ||
	    (!rf_block_is_multipath(device) && !rf_block_matches(device, "dm/uuid", "part*")))
		return false;
	rf_block_iter_begin(&slaves, device, RF_BLOCK_SLAVES);
	while (!matches && rf_block_iter_next(&slaves))
		matches = path_has_id(&slaves.block, expected_id) ||
			  multipath_has_id(&slaves.block, expected_id);
	rf_block_iter_end(&slaves);
	return matches;
}

bool rf_device_has_id(int fd, const char *id, const char *expected_id)
{
	char whole[RF_DEVICE_ID_BYTES];
	struct rf_block device;

	if (!*id || !*expected_id || rf_device_ids_equal(id, expected_id))
		return true;
	/*
	 * The two device IDs differ, but may be different names for the same disk. That is
	 * possible only if `fd` is a block device and both IDs have the same partition number,
	 * or none.
	 */
	if (!find_open_device(&device, fd) || !rf_device_whole_disk_id(whole, expected_id, id))
		return false;
	rf_block_to_whole_disk(&device);
	return scsi_disk_has_id(&device, whole) || multipath_has_id(&device, whole);
}

/*
 * The following functions compute a digest of the IDs of a volume's data devices. The hosts
 * compare their digests to verify that they all use the same devices (rule SAME_POINT).
 */

#define TYPE_LENGTH 4u

/*
 * Returns true if a device ID is of a type that is the same on every host. The serial number of
 * a virtual disk, for example, is not.
 */
static bool is_global_id(const char *name)
{
	static const char types[][TYPE_LENGTH + 1] = {"naa.", "eui.", "uuid", "lvm-"};

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
		if (!strncmp(name, types[i], TYPE_LENGTH))
			return true;
	return false;
}

static uint32_t hash_name_type(const char *name)
{
	return rf_crc32c(name, TYPE_LENGTH) + (uint32_t)strcspn(name, "/");
}

/*
 * Adds a device to the checksum (digest) of a list of devices. The digest is a sum of one value
 * per device, so the order of the devices does not matter.
 */
void rf_device_list_add(struct rf_fence_identity *list, const char *id)
{
	char name[RF_DEVICE_ID_BYTES];
	size_t length;
	uint64_t crc;

	rf_device_canonical_name(name, id);
	list->device_count++;
	if (!is_global_id(name))
		return;
	length = strlen(name);
	crc = rf_crc32c(name, length);
	/*
	 * Add a nonlinear function of the CRC. A CRC is linear, so a plain sum of CRCs could be
	 * equal for two different lists of consecutively numbered LUNs.
	 */
	list->device_digest += crc * crc * (2 * crc + 1);
	list->name_types += hash_name_type(name);
}

void rf_device_numbers_set(struct rf_device_numbers *numbers, uint32_t index, const char *id)
{
	char name[RF_DEVICE_ID_BYTES];
	uint32_t tag;

	rf_device_canonical_name(name, id);
	if (!is_global_id(name))
		return;
	tag = rf_crc32c(name, strlen(name)) % UINT16_MAX + 1;
	numbers->tag[index][0] = (uint8_t)(tag >> 8);
	numbers->tag[index][1] = (uint8_t)tag;
	numbers->tag_types |= 1u << hash_name_type(name) % 31;
}

void rf_device_id_of_path(char id[RF_DEVICE_ID_BYTES], const char *path)
{
	int fd = open(path, O_PATH | O_CLOEXEC);

	*id = 0;
	if (fd >= 0) {
		rf_device_id(id, fd);
		close(fd);
	}
}
