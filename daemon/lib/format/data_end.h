/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How far the data at the start of a device reaches, as the data itself says it: an ext or xfs
 * filesystem, an LVM volume. An area in the end of the device began behind it.
 */
#ifndef RF_FORMAT_DATA_END_H
#define RF_FORMAT_DATA_END_H

#include <stdint.h>

#define RF_DATA_HEAD_BYTES 4096u

/* head: the first RF_DATA_HEAD_BYTES of the device. 0: nothing that is known here. */
uint64_t rf_data_end(const uint8_t *head);

#endif
