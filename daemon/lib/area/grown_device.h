/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding an area at the former end of a device that has grown. The area stays where it was
 * formatted, and nothing at the new end points to it. Three sources suggest where to read:
 *
 *   - the file system or LVM label at the start of the device records its own size;
 *   - a host that has used the area has saved its offset in a file;
 *   - most devices have a round size.
 */
#ifndef RF_DAEMON_LIB_AREA_GROWN_DEVICE_H
#define RF_DAEMON_LIB_AREA_GROWN_DEVICE_H

#include "blockdev.h"

/*
 * Search a device that has grown for the quorum area, which is still where the device used to
 * end. The former size is unknown, so the search tries at most `max_reads` likely sizes, such
 * as whole numbers of GiB. If there are several areas, the one nearest to the end is selected,
 * because the others may be left over from an earlier format.
 *
 * Return 1 and set *at to the offset of the primary or backup superblock. If none is found,
 * return 0, or -errno if a read failed.
 */
int rf_grown_find_superblock(const struct rf_blockdev *dev, unsigned max_reads, uint64_t *at);

/* Save the offset of an area that this host uses, so that it is known after a reboot. */
void rf_grown_save_offset(uint64_t offset);

/* The path of the file that holds the saved area offsets. Tests override it. */
extern const char *rf_grown_offsets_file;

#define RF_FORMER_END_ALIGN (1ull << 20)

/*
 * An iterator over the sizes that a device may have had before it grew. Multiples of large
 * powers of two come first.
 */
struct rf_former_end {
	/*
	 * The current device size. The caller sets this field and initializes all other fields
	 * to 0.
	 */
	uint64_t size_bytes;
	uint64_t unit_bytes, round_bytes;
	unsigned less;
	/*
	 * The current guess at the size that the device had before it grew. It is a multiple of
	 * 1 MiB and is less than the present device size.
	 */
	uint64_t at_bytes;
};

/*
 * Store in e->at_bytes the next guess at the size that the device had before it grew. Return
 * false if no guess is left.
 */
bool rf_former_end_next(struct rf_former_end *e);

#endif
