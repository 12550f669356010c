/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the two ends of a path from the attributes of its transport class, in
 * drivers/scsi/scsi_transport_iscsi.c and scsi_transport_fc.c. Other transports stay unknown.
 */
#include <ctype.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/block.h"
#include "hold.h"
#include "reservation.h"

#define SESSION "device/../../iscsi_session/session*/"
#define FC_REMOTE_PORT "device/../../fc_remote_ports/rport-*/"
#define FC_HOST "device/../../../fc_host/host*/"

/*
 * Return the FNV-1a hash of a name, or 0 if it is unknown. Names that collide count as equal,
 * which is safe. iSCSI names are not case-sensitive (RFC 7143, 4.2.7.2).
 */
static uint64_t hash_attribute(const struct rf_block *disk, const char *attribute)
{
	uint64_t hash = 0xcbf29ce484222325;
	char text[256];

	/* The kernel prints a missing iSCSI parameter as "(null)" or -1. */
	if (!rf_block_read(disk, attribute, text, sizeof(text)) || !isalnum((uint8_t)*text) ||
	    !strcmp(text, "0x0") || !strcmp(text, "0xffffffffffffffff"))
		return 0;
	for (const char *c = text; *c; c++)
		hash = (hash ^ (uint8_t)tolower((uint8_t)*c)) * 0x100000001b3;
	return hash;
}

struct rf_pr_nexus rf_pr_read_nexus(const char *sysfs, const struct rf_pr_blockdev *path)
{
	uint64_t target, group;
	struct rf_block disk;

	if (path->is_nvme || rf_block_find(&disk, sysfs, makedev(path->major, path->minor)))
		return (struct rf_pr_nexus){0};
	target = hash_attribute(&disk, SESSION "targetname");
	if (!target)
		return (struct rf_pr_nexus){hash_attribute(&disk, FC_HOST "port_name"),
					    hash_attribute(&disk, FC_REMOTE_PORT "port_name")};
	group = hash_attribute(&disk, SESSION "tpgt");
	return (struct rf_pr_nexus){hash_attribute(&disk, SESSION "initiatorname"),
				    group ? target * 31 + group : 0};
}
