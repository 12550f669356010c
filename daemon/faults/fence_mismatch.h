/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the fence configuration of a follower with that of the leader. A difference is then
 * reported early, and not only when a failover needs the fence (rule SAME_POINT).
 */
#ifndef RF_DAEMON_FAULTS_FENCE_MISMATCH_H
#define RF_DAEMON_FAULTS_FENCE_MISMATCH_H

#include <stdint.h>

struct volume_state;

/*
 * Compare the fence type, NBD server and device list of this node with those that the leader
 * declares, and set or clear the fault "unsafe-fence".
 */
void rf_fence_mismatch_check(struct volume_state *m);
/*
 * Check that this host sees the leader's SCSI reservation (rule SAME_POINT). This detects hosts
 * that use different gateways to one LUN, which have the same device identity but keep separate
 * reservations. `visible` is the epoch of the reservation that this host's fencer process sees.
 */
void rf_fence_mismatch_check_view(struct volume_state *m, uint64_t visible);

/*
 * Checks that the active hosts of a pool share reservations with this host. Bit N - 1 of
 * `registered` is set if this host sees a key of node N on all devices.
 */
void rf_fence_mismatch_check_keys(struct volume_state *pool, const uint8_t *registered);

#endif
