/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inspects the device-mapper devices of LVM and the LUNs below them. */
#ifndef RF_TOOLS_LVM_DEVICES_H
#define RF_TOOLS_LVM_DEVICES_H

#include <ringfence/ringfence.h>
#include <syslog.h>

#include "sanlock_abi.h"

#define LVM_ID_CHARS 32
#define LVM_NAME_BYTES 128

/* The UUID of a PV, VG or LV, without hyphens. */
struct lvm_id {
	char text[LVM_ID_CHARS + 1];
};

struct lvm_device {
	char node[16];             /* The kernel's name, such as "dm-3". */
	char name[LVM_NAME_BYTES]; /* The name in /dev/mapper. */
	struct lvm_id vg, lv;
};

/* Parses the UUID at the start of `text`, skipping hyphens. Returns false if it is too short.
 */
bool lvm_id_parse(const char *text, struct lvm_id *id);
bool lvm_ids_are_equal(const struct lvm_id *a, const struct lvm_id *b);

/* Reads any byte range, bypassing the cache. Returns 0, -EMSGSIZE beyond the end, or -errno. */
int lvm_read_direct(const char *path, uint64_t offset, void *out, size_t bytes);

/* Identifies the LV at `path`. Returns false if the path is not an active LV. */
bool lvm_device_find(const char *path, struct lvm_device *device);
/* Stores an array of all active LVs, which the caller frees. Returns their number or -errno. */
int lvm_device_list(struct lvm_device **devices);
/* Returns true if the device is mapped directly onto LUNs of the pool, and onto nothing else.
 */
bool lvm_device_is_in_pool(const struct lvm_device *device,
			   const struct ringfence_pool_info *pool);
/* Returns true if another LV of the same VG is mapped onto the device. */
bool lvm_device_is_lower_layer(const struct lvm_device *device);
/* Returns true if the device is the lvmlock LV of a shared VG, and stores the VG's name. */
bool lvm_device_is_lock_lv(const struct lvm_device *device, char vg[LVM_NAME_BYTES]);

/*
 * Checks that every PV of a VG is a LUN of its pool, because an evicted host could still write
 * to any other PV. lvmlockd does not pass the PVs on, so the check reads LVM's metadata.
 */

/* Identifies the version of the metadata that passed the check. */
struct lvm_pv_proof {
	char path[256];     /* The PV that contains the metadata; "" = no check has passed. */
	uint64_t offset;    /* Position of the header of its metadata area, in bytes. */
	uint8_t header[64]; /* The start of that header, which changes with each version. */
};

/* Returns 0 and fills in `proof`, or logs the cause and returns a negative errno. */
int lvm_pv_check(const struct ringfence_pool_info *pool, const char *vg_name,
		 const struct lvm_id *vg, struct lvm_pv_proof *proof);
/* Returns true if the metadata is unchanged since the check. This takes one read. */
bool lvm_pv_proof_is_current(const struct lvm_pv_proof *proof);

/*
 * Reads and writes the records on the hidden LV `lvmlock`. The first record binds the VG to a
 * pool. Each other record assigns a slot to a resource. No record contains the state of a lock.
 */

/* These values differ from sanlock's magic numbers, so sanlock cannot start the VG. */
enum lvm_record_kind {
	LVM_RECORD_LOCKSPACE = 0x53564652, /* "RFVS" */
	LVM_RECORD_RESOURCE = 0x52564652,  /* "RFVR" */
};

/* This is the on-disk layout. Integers are little-endian, also in memory. */
struct lvm_record {
	uint32_t magic, version;
	char name[SL_NAME_BYTES];
	uint8_t pool[16];  /* In a lockspace record, the UUID of the pool. */
	uint8_t value[64]; /* In a resource record, the lock value block of lvmlockd. */
	uint32_t geometry; /* In a lockspace record, the flags of SL_GEOMETRY_MASK. */
	uint32_t crc;      /* CRC-32C of the preceding bytes. */
};

/*
 * Both functions return 0, a value of enum sl_error, -EIO, or -EMSGSIZE if the location is
 * beyond the end of the LV. They log all errors except SL_BAD_MAGIC and -EMSGSIZE, which are
 * normal while lvmlockd searches for a slot.
 */
int lvm_record_read(const struct sl_location *at, enum lvm_record_kind kind,
		    struct lvm_record *record);
/* Fills in the magic number, version and checksum of the written copy. */
int lvm_record_write(const struct sl_location *at, enum lvm_record_kind kind,
		     const struct lvm_record *record);
/*
 * Rewrites the unused block after the lockspace record at `at` with zeros, bypassing all
 * caches. Returns 0 if the storage has accepted the write, or a negative errno.
 */
int lvm_record_test_write(const struct sl_location *at);

/* Logs to syslog, because lvmlockd passes only an error number on to the LVM command. */

/* Logs a message and evaluates to `error`. */
#define report_error(error, ...) (syslog(LOG_ERR, "ringfence: " __VA_ARGS__), (error))

#endif
