/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The identity of a volume's list of devices; see device_list.h. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "device_id.h"
#include "device_list.h"

#define TYPE_LENGTH 4u

/* Only these names are the same on every host. The serial number of a virtual disk is not. */
static bool is_global(const char *name)
{
	static const char types[][TYPE_LENGTH + 1] = {"naa.", "eui.", "uuid", "lvm-"};

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
		if (!strncmp(name, types[i], TYPE_LENGTH))
			return true;
	return false;
}

/* Sums do not depend on the order of the list. */
void rf_device_list_add(struct rf_fence_identity *list, const char *id)
{
	char name[RF_DEVICE_ID_BYTES];
	size_t length;
	uint64_t crc;

	rf_device_canonical_name(name, id);
	list->device_count++;
	if (!is_global(name))
		return;
	length = strlen(name);
	crc = rf_crc32c(name, length);
	/* A CRC is linear, so the plain sums of two lists of consecutive LUNs could be equal.
	 */
	list->device_digest += crc * crc * (2 * crc + 1);
	list->name_types += rf_crc32c(name, TYPE_LENGTH) + (uint32_t)strcspn(name, "/");
}

void rf_device_list_add_path(struct rf_fence_identity *list, const char *path)
{
	int fd = open(path, O_PATH | O_CLOEXEC);
	char id[RF_DEVICE_ID_BYTES] = "";

	if (fd >= 0) {
		rf_device_id(id, fd);
		close(fd);
	}
	rf_device_list_add(list, id);
}
