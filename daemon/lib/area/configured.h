/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a quorum area for a node. The area must match the node's configuration file. */
#ifndef RF_DAEMON_LIB_AREA_CONFIGURED_H
#define RF_DAEMON_LIB_AREA_CONFIGURED_H

#include "open.h"
#include "redirect.h"
#include "volumes.h"

/*
 * Open the quorum area config->area[index] and look up its volumes. `new_area` and
 * `silent_paths` are described in struct rf_area_options.
 *
 * Return 0 or -errno. The errors are those of rf_area_open(), with these differences:
 * - -EBADMSG is also returned if a device holds no quorum area.
 * - -EMEDIUMTYPE also means that the cluster name or the ID of a device is wrong.
 * - -EINVAL also means that the node ID or a setting contradicts the superblock.
 * - -ESRCH means that a configured volume does not exist in the area.
 */
int rf_area_open_configured(struct rf_area *area, struct rf_area_volumes *volumes,
			    const struct rf_config *config, uint32_t index, uint64_t new_area,
			    uint32_t silent_paths, char *err, size_t err_bytes);

/*
 * Open one quorum disk again, and check that it still belongs to the area and matches the
 * node's configuration file. The result is that of rf_area_probe_disk(). With `keep_open`, the
 * disk stays open in disk->fd. Otherwise it is only read and then closed, and disk->fd is -1.
 */
int rf_area_probe_configured(const struct rf_area *area, const struct rf_config *config,
			     uint32_t path, uint64_t newest_seq, bool keep_open,
			     struct rf_area_disk *disk, char *err, size_t err_bytes);

#endif
