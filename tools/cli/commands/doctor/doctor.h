/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the checks of `ringfence doctor`. The checks do not write to the quorum disks, arm
 * the watchdog or send packets. Only the test of persistent reservations changes anything: it
 * briefly registers keys on an unused device. A real test is needed because a storage array may
 * report capabilities that do not work.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_DOCTOR_DOCTOR_H
#define RF_TOOLS_CLI_COMMANDS_DOCTOR_DOCTOR_H

#include "daemon/lib/area/volume_table.h"
#include "daemon/lib/config/config.h"
#include "tools/common/control_client.h"
#include "tools/cli/lib/checks/report.h"
#include "tools/cli/lib/disk/disk.h"

struct doctor {
	uint64_t start_ns; /* The CLOCK_BOOTTIME time at which the checks began. */
	struct rf_config config;
	struct control_status status;
	bool has_status; /* Is true if the daemon has answered and `status` is valid. */
	/* Hold a running node whose heartbeats reach this host, and one whose do not; 0 = none.
	 */
	uint32_t heard_node, unheard_node;
	struct {
		/*
		 * Is true if at least one disk of this quorum area could be opened. `set` holds
		 * the open disks.
		 */
		bool is_usable;
		struct disk_set set;
		struct rf_volume_table volumes;
	} area[RF_AREAS_MAX];
};

/* Returns the descriptor of a configured volume or host lease, or NULL. Stores its number. */
const struct rf_volume_desc *doctor_find_volume(struct doctor *d,
						const struct rf_config_volume *v,
						uint32_t *number);

/* Repeats the array test on an empty LUN, and stores the results on all hosts. */
int doctor_test_array(const struct rf_config *config, const char *device);
/* Checks the quorum disks and their latency. The disks stay open for the later checks. */
void doctor_check_disks(struct doctor *d);
/* Checks that each configured volume exists in its area and uses the right devices. */
void doctor_check_volumes(struct doctor *d);
/*
 * Checks that each node's fence can stop the writes of every other node. For gate devices, also
 * checks that kernel timeouts limit how long an accepted write can take to reach the disk.
 */
void doctor_check_fences(struct doctor *d);
/* Tests the persistent reservation support of each data device. */
void doctor_check_reservations(struct doctor *d);
/* Checks the lock records of each pool, and the LVM volume groups on its devices. */
void doctor_check_pools(struct doctor *d);
/* Checks the network interfaces, and that the nodes receive each other's heartbeats. */
void doctor_check_network(struct doctor *d);
/* Names the firewall that may drop heartbeats. Call this after doctor_check_network(). */
void doctor_check_firewall(const struct doctor *d);
/* Checks the files of the services, foreign mounts, and the SELinux labels of the mounts. */
void doctor_check_services(const struct doctor *d);
/*
 * Checks the dm-ringfence kernel module, the watchdog, and the daemon's memory locking and
 * real-time priority.
 */
void doctor_check_host(struct doctor *d);
/* Checks the nbdkit of ringfence-target.service, which needs no configuration file. */
void doctor_check_nbd_server(void);

#endif
