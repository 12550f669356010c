/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Searches one device for the quorum area. The daemon, the fences and the ringfence command all
 * use this search, so they find the same area.
 *
 * An area has a primary superblock at its start and a backup superblock at its end. The search
 * uses the first valid superblock that it finds in these places:
 * 1. the offsets that the caller suggests (struct rf_locate_hints);
 * 2. the start of the device, then its end;
 * 3. the offsets where the device may have ended before it grew (grown_device.h);
 * 4. anywhere in the first and the last 64 MiB.
 *
 * If the device starts with remains of an area, the first 64 MiB are scanned before step 3. If
 * the search finds a backup superblock whose primary is valid, it uses the primary.
 */
#ifndef RF_DAEMON_LIB_AREA_LOCATE_H
#define RF_DAEMON_LIB_AREA_LOCATE_H

#include "blockdev.h"
#include "daemon/lib/format/change_record.h"

enum rf_locate_effort {
	/*
	 * Search the device for the quorum area without skipping any search step. Programs that
	 * use the area, such as the daemon, must search this thoroughly.
	 */
	RF_LOCATE_NORMAL,
	/*
	 * Search for the quorum area without scanning the first and last 64 MiB of the device
	 * for its superblock.
	 */
	RF_LOCATE_NO_SCAN,
	/*
	 * Omit the 64 MiB scans and try fewer former device sizes. This level is for udev,
	 * which probes every device and must be fast.
	 */
	RF_LOCATE_QUICK,
	RF_LOCATE_NO_GUESS, /* Omit the scans, and try no round numbers as former sizes. */
	/*
	 * Search hardest, for diagnostic commands. Try more of the sizes that the device may
	 * have had before it grew, and accept any valid superblock as a last resort.
	 */
	RF_LOCATE_INSPECT,
};

struct rf_locate_hints {
	enum rf_locate_effort effort;
	/* The superblock from another disk of the area, or NULL. */
	const struct rf_super *known;
	/* The offset of the area when the device was last used, or 0 if unknown. */
	uint64_t last_offset;
};

enum rf_locate_status {
	RF_LOCATE_NONE,    /* The device holds no quorum area. */
	RF_LOCATE_PRIMARY, /* The primary superblock is valid. */
	RF_LOCATE_BACKUP,  /* Only the backup superblock is valid. */
	RF_LOCATE_CORRUPT, /* The device has remains of an area, but no valid superblock. */
	/* A superblock has incompatible feature bits from a newer ringfence version. */
	RF_LOCATE_UNSUPPORTED,
};

struct rf_location {
	enum rf_locate_status status;
	/*
	 * The valid superblock that was found, if any, and the byte offset of the quorum area
	 * on this device. On a copy of the device or an NBD export, this offset can differ from
	 * the one that the superblock records (super.area_offset_bytes).
	 */
	struct rf_super super;
	uint64_t offset;
	/*
	 * If the superblock is corrupt or unsupported, these members hold the reason and the
	 * byte offset of that superblock.
	 */
	enum rf_record_verdict verdict;
	uint64_t verdict_offset;
};

static inline bool rf_location_is_valid(const struct rf_location *loc)
{
	return loc->status == RF_LOCATE_PRIMARY || loc->status == RF_LOCATE_BACKUP;
}

/*
 * Search `dev` for an area. Return 0, or -errno if no superblock was found and a read failed,
 * because the unreadable sector may hold one.
 */
int rf_locate_area(const struct rf_blockdev *dev, const struct rf_locate_hints *hints,
		   struct rf_location *loc);

/*
 * Search the device only for the quorum area that a change record (written by `ringfence
 * change`) points to. The resulting status is RF_LOCATE_NONE, RF_LOCATE_PRIMARY or
 * RF_LOCATE_BACKUP. The return value is that of rf_locate_area().
 */
int rf_locate_named_area(const struct rf_blockdev *dev, const struct rf_change_location *where,
			 struct rf_location *loc);

/*
 * Return true if the open device `fd` holds the quorum area that `where` identifies, and store
 * the area's superblock and byte offset in *super and *offset. Return false if the area is not
 * found or a read fails.
 */
bool rf_locate_confirm_area(int fd, const struct rf_change_location *where,
			    struct rf_super *super, uint64_t *offset);

/* The reasons why an area cannot be used on the device on which it was found. */
#define RF_MISFIT_OFFSET 0x1u /* The area is not at the offset at which it was formatted. */
#define RF_MISFIT_SECTOR 0x2u /* The device has larger sectors than the area. */
#define RF_MISFIT_SIZE 0x4u   /* The device ends before the area does. */

/* Return the RF_MISFIT_* bits for an area that was found at `offset` of `dev`. */
unsigned rf_locate_find_misfits(const struct rf_blockdev *dev, const struct rf_super *super,
				uint64_t offset);

#endif
