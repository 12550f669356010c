/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the part of the binary interface of libsanlock_client.so.1 that lvmlockd uses.
 * The layouts and numbers must match the public headers of sanlock 3. The caller is
 * daemons/lvmlockd/lvmlockd-sanlock.c in lvm2 2.03.16 to 2.03.39, whose calls also define the
 * functions that sanlock 4 has added.
 *
 * Each function returns 0, a negative errno or a value of enum sl_error, unless noted.
 */
#ifndef RF_TOOLS_LVM_SANLOCK_ABI_H
#define RF_TOOLS_LVM_SANLOCK_ABI_H

#include <stdint.h>

#define SL_NAME_BYTES 48 /* A name of this length has no terminating NUL. */

#define SL_RESOURCE_SHARED 0x4u
#define SL_GEOMETRY_MASK 0x3f0u /* These flags hold the sector size and the alignment. */
#define SL_RELEASE_RENAME 0x2u
#define SL_HOST_LIVE 3u
#define SL_GET_LOCAL_HOST 0x1u
#define SL_LOCKSPACE_NO_TIMEOUT 0x4u

enum sl_error {
	SL_BAD_MAGIC = -223, /* lvmlockd treats a slot with this error as unused. */
	SL_BAD_VERSION = -224,
	SL_WRONG_LOCKSPACE = -226,
	SL_WRONG_RESOURCE = -227,
	SL_BAD_CHECKSUM = -229,
};

struct sl_location {
	char path[1024];
	uint64_t offset;
	uint32_t reserved[2];
};

struct sl_lockspace {
	char name[SL_NAME_BYTES];
	uint64_t host_id;
	uint32_t flags;
	struct sl_location location;
};

struct sl_resource {
	char lockspace[SL_NAME_BYTES];
	char name[SL_NAME_BYTES];
	uint64_t reserved[3];
	uint32_t flags;
	uint32_t locations; /* lvmlockd always passes one location. */
	struct sl_location location;
};

struct sl_host {
	uint64_t host_id;
	uint64_t generation;
	uint64_t timestamp;
	uint32_t io_timeout;
	uint32_t state;
};

#pragma GCC visibility push(default)

int sanlock_version(uint32_t flags, uint32_t *version, uint32_t *protocol);
/* Returns a descriptor, which the caller closes. */
int sanlock_register(void);
int sanlock_restrict(int fd, uint32_t flags);
int sanlock_killpath(int fd, uint32_t flags, const char *path, const char *arguments);
int sanlock_set_config(const char *name, uint32_t flags, uint32_t command, const void *data);
int sanlock_align(const struct sl_location *location);

int sanlock_write_lockspace(const struct sl_lockspace *space, int max_hosts, uint32_t flags,
			    uint32_t io_timeout);
int sanlock_read_lockspace(struct sl_lockspace *space, uint32_t flags, uint32_t *io_timeout);
int sanlock_write_resource(const struct sl_resource *resource, int max_hosts, int hosts,
			   uint32_t flags);
int sanlock_read_resource(struct sl_resource *resource, uint32_t flags);

int sanlock_add_lockspace_timeout(const struct sl_lockspace *space, uint32_t flags,
				  uint32_t io_timeout);
int sanlock_rem_lockspace(const struct sl_lockspace *space, uint32_t flags);
/* The caller frees the arrays that these two functions return. */
int sanlock_get_lockspaces(struct sl_lockspace **spaces, int *count, uint32_t flags);
int sanlock_get_hosts(const char *name, uint64_t host_id, struct sl_host **hosts, int *count,
		      uint32_t flags);

int sanlock_acquire(int fd, int pid, uint32_t flags, int count, struct sl_resource **resources,
		    const void *options);
int sanlock_convert(int fd, int pid, uint32_t flags, const struct sl_resource *resource);
int sanlock_release(int fd, int pid, uint32_t flags, int count, struct sl_resource **resources);
int sanlock_get_lvb(uint32_t flags, const struct sl_resource *resource, char *value, int bytes);
int sanlock_set_lvb(uint32_t flags, const struct sl_resource *resource, const char *value,
		    int bytes);

/* An lvmlockd that was built for sanlock 4 or 5 also needs the following functions. */

/* After a conflict, this function identifies the holder. The caller frees `owner_name`. */
int sanlock_acquire2(int fd, int pid, uint32_t flags, struct sl_resource *resource,
		     const void *options, struct sl_host *owner, char **owner_name);
int sanlock_read_lockspace_host(struct sl_lockspace *space, uint32_t flags,
				uint32_t *io_timeout, struct sl_host *host);
int sanlock_init_lockspace_host(const struct sl_lockspace *space, const char *host_name,
				uint64_t generation, uint64_t timestamp, uint32_t flags,
				uint32_t io_timeout);
int sanlock_set_host(const struct sl_lockspace *space, uint32_t command, uint64_t data,
		     uint32_t flags, const struct sl_host *host);

#pragma GCC visibility pop

#endif
