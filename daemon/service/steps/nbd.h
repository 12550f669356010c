/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the devices of a volume to its NBD server, each through `ringfence nbd-proxy`. */
#ifndef RF_DAEMON_SERVICE_STEPS_NBD_H
#define RF_DAEMON_SERVICE_STEPS_NBD_H

#include "support.h"

#define STEP_NODE_BYTES 32u

/* Connects device `n`, and stores the path of the resulting block device. */
enum rf_step_result step_nbd_connect(const char *volume, unsigned n, char node[STEP_NODE_BYTES],
				     char text[RF_STEP_TEXT_BYTES]);
/* Disconnects device `n`, if it is connected. Two processes may do that concurrently. */
void step_nbd_cut(const char *volume, unsigned n);
/* Releases the block device and the other remains of a connection that was cut off. */
void step_nbd_release(const char *volume, unsigned n);
/* Returns the name of a process that device `n` has lost, or NULL. */
const char *step_nbd_find_lost_process(const char *volume, unsigned n);
/* Keeps a device open until its release, so that the kernel does not reuse its number. */
enum rf_step_result step_nbd_pin(const char *volume, unsigned n, const char *node,
				 char text[RF_STEP_TEXT_BYTES]);
/* Loads the kernel's client if a start would use it. Returns false otherwise. */
bool step_nbd_load_client(void);
enum rf_step_result step_nbd_rehearse(const char *volume, char text[RF_STEP_TEXT_BYTES]);

#endif
