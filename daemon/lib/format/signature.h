/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognizes the signatures of other programs in a quorum area, and provides one for libblkid.
 */
#ifndef RF_DAEMON_LIB_FORMAT_SIGNATURE_H
#define RF_DAEMON_LIB_FORMAT_SIGNATURE_H

#include "codec.h"

/* The head of an area consists of the superblock and of the slot and mailbox of node 1. */
#define RF_HEAD_STRIDES 3u
/* libblkid reports the guard signature with this type and label. */
#define RF_GUARD_TYPE "jbd"
#define RF_GUARD_LABEL "ringfence"

/* Return true if the data starts like a ringfence record, even a corrupt one. */
bool rf_record_has_magic(const void *record);
/*
 * Return true if the head of an area shows that another program has overwritten the area. The
 * loss of the superblock alone does not count, because a bad sector explains it.
 */
bool rf_head_is_overwritten(const uint8_t *head, uint32_t stride_bytes);
/*
 * The same for the first RF_HEAD_STRIDES strides of a device on which `area` begins further
 * back. Their superblock must be that of one of its predecessors.
 */
bool rf_device_header_is_overwritten(const uint8_t *head, const struct rf_super *area);
/*
 * Add the guard signature to the first RF_STRIDE_MIN bytes of an area. Return false if the
 * signature is already present or its space is in use.
 */
bool rf_guard_add(void *first_stride);
/* Zero the guard signature in the first RF_STRIDE_MIN bytes of an area, if it is present. */
void rf_guard_remove(void *first_stride);

#endif
