/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From any disk that an area has or had, to where it lies now (ringfence/notice.h). Daemon,
 * tool and fences come here once a superblock has shown an incompat bit. All of it may block.
 */
#ifndef RF_COMMON_ROUTE_H
#define RF_COMMON_ROUTE_H

#include "store.h"

/* A link in here stands for a path of a notice with the same last part, on this host. */
#define RF_DISK_LINKS "/etc/ringfence/disks"

/* ---- one area on its devices (disk_set.c) ---- */

struct rf_site {
	struct rf_store store;
	uint32_t disks; /* the set of those that were found; without any, all else is void */
	int fd[RF_DISKS_MAX];
	uint8_t place[RF_DISKS_MAX];
	uint64_t seq[RF_DISKS_MAX];  /* of its superblock */
	struct rf_notice_site where; /* as this host finds it */
	uint64_t until_ns; /* no write begins later, on the boot clock; 0 = any time */
};

/* Only a block device or a file, for direct I/O where that can be had. -1: not. */
int rf_site_open(const char *path, bool write);
/* The site gets a descriptor of its own. False: not of this area, or that disk is there. */
bool rf_site_add(struct rf_site *site, int fd, const char *path, const struct rf_super *super,
		 uint64_t base);
/* Once all are added: one that another has replaced is none. */
void rf_site_drop_replaced(struct rf_site *site);
void rf_site_close(struct rf_site *site);
/* That area on this device: where the notice says, or at its start. */
bool rf_site_locate(int fd, const struct rf_notice_site *where, struct rf_super *super,
		    uint64_t *base);
/* May an area with incompat bits be used, though no notice is to be found? */
bool rf_site_stands_alone(int fd, const struct rf_super *super, uint64_t base);

/* ---- the way (redirect.c) ---- */

struct rf_route {
	struct rf_notice notice;
	struct rf_site from, to;
	enum rf_progress progress; /* of `to` */
};

#define RF_ROUTE_WRITE 0x1u
#define RF_ROUTE_LOCAL 0x2u /* no device is opened but those that are given */

/* False: none of them has a notice. Close it in any case. */
bool rf_route_find(struct rf_route *r, const char *const *paths, unsigned count,
		   unsigned flags);
void rf_route_close(struct rf_route *r);

/* The area to use; or the successor with this rf_uuid_short(), if there is one. */
static inline struct rf_site *rf_route_site(struct rf_route *r, uint64_t successor)
{
	return r->progress != RF_PROGRESS_COPY || successor == rf_uuid_short(r->notice.to.area)
		       ? &r->to
		       : &r->from;
}

#endif
