/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a quorum area for a node. The area must match the node's configuration file. */
#ifndef RF_DAEMON_LIB_AREA_CONFIGURED_H
#define RF_DAEMON_LIB_AREA_CONFIGURED_H

#include "open.h"
#include "redirect.h"
#include "volumes.h"

/*
 * Open config->area[index] and look up its volumes. See rf_area_options for `new_area`. Return
 * as rf_area_open(), except that a device without an area is -EBADMSG. In addition:
 *
 *   -EMEDIUMTYPE  the cluster name or the identity of a device is wrong
 *   -EINVAL       the node ID or a setting contradicts the superblock
 *   -ESRCH        the area has no volume with a configured name
 */
int rf_area_open_configured(struct rf_area *area, struct rf_area_volumes *volumes,
			    const struct rf_config *config, uint32_t index, uint64_t new_area,
			    char *err, size_t err_bytes);

/*
 * Reopen and validate one quorum disk with rf_area_probe_disk(), and also check the disk
 * against the node's configuration. Unless `keep_open` is set, the disk is only read, and
 * disk->fd is -1 on return.
 */
int rf_area_probe_configured(const struct rf_area *area, const struct rf_config *config,
			     uint32_t path, uint64_t newest_seq, bool keep_open,
			     struct rf_area_disk *disk, char *err, size_t err_bytes);

#endif
