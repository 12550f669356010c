/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the parts of a service: its devices, filesystems and IP addresses. A generated unit
 * stays active when its part disappears, so the state in systemd is not sufficient.
 */
#ifndef RF_DAEMON_SERVICE_SERVICE_PARTS_H
#define RF_DAEMON_SERVICE_SERVICE_PARTS_H

#include <net/if.h>
#include <netinet/in.h>

#include "service_list.h"

#define RF_SERVICE_TEXT_BYTES 200u
#define SERVICE_ADDRESSES_MAX 16u

enum service_part_kind { PART_NONE, PART_DEVICES, PART_FILESYSTEM, PART_ADDRESSES };

struct service_address {
	int family;
	unsigned prefix;
	struct in6_addr ip; /* An IPv4 address uses the first four bytes, and the rest is 0. */
};

struct service_part {
	enum service_part_kind kind;
	char unit[UNIT_NAME_BYTES];
	char device[300], directory[300];
	bool is_read_only; /* The mount options contain "ro". */
	unsigned addresses;
	struct service_address address[SERVICE_ADDRESSES_MAX];
};

/* Parses ADDRESS/PREFIX. Returns false if the text is invalid. */
bool service_address_parse(const char *text, struct service_address *a);
/* Returns true if two addresses are equal apart from their prefix lengths. */
bool service_address_equals(const struct service_address *a, const struct service_address *b);
/*
 * Stores the name of the interface that has an address. Returns 1 if there is such an
 * interface, 0 if there is none, or -errno.
 */
int service_address_find(const struct service_address *a, char interface[IF_NAMESIZE]);

/* Returns true if `ringfence setup` has written a .service unit or a drop-in for it. */
bool service_has_unit(const struct service *s, const char *unit);
/* Reads the part that a file of a service provides. Most files have the kind PART_NONE. */
void service_part_load(const struct service_file *f, struct service_part *part);
/*
 * Returns true, with a message in `text`, if the part of an active unit is missing or unusable.
 * Returns false if the part works or its state is unknown, for example on stalled storage.
 */
bool service_part_is_lost(const struct service *s, const struct service_part *part,
			  char text[RF_SERVICE_TEXT_BYTES]);

struct service_mount {
	char number[32], type[16]; /* The device as MAJOR:MINOR, and "ext4" or "xfs". */
};

/* Describes the filesystem that a part has mounted. Returns false if there is none. */
bool service_part_get_mount(const struct service_part *part, struct service_mount *mount);
bool service_part_is_full(const struct service_part *part);

#endif
