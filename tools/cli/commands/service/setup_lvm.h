/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares `ringfence setup lvm`, which makes a shared VG usable on the hosts of a pool. */
#ifndef RF_TOOLS_CLI_COMMANDS_SERVICE_SETUP_LVM_H
#define RF_TOOLS_CLI_COMMANDS_SERVICE_SETUP_LVM_H

struct lvm_request {
	const char *vg, *config_path;
	const char *pool; /* NULL selects the only pool. */
	bool is_local, is_plan;
};

/* Checks all hosts, then changes all hosts, and prints the result. Returns an exit code. */
int setup_lvm(const struct lvm_request *request);

#endif
