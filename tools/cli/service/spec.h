/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the service specification, which holds the options of `ringfence setup service`, and
 * the functions that validate it and generate units from it.
 */
#ifndef RF_TOOLS_CLI_SERVICE_SPEC_H
#define RF_TOOLS_CLI_SERVICE_SPEC_H

#include "daemon/lib/config/config.h"
#include "daemon/lib/sys/service_parts.h"
#include "files.h"
#include "tools/common/tool.h"

/*
 * The maximum number of mounts, of IP addresses and of systemd units that one `ringfence setup
 * service` command accepts. The limit applies to each kind separately.
 */
#define SPEC_ITEMS_MAX 16u
/* These instances of a systemd template load the kernel modules of the filesystems. */
#define EXT4_MODULE_UNIT "modprobe@ext4.service"
#define XFS_MODULE_UNIT "modprobe@xfs.service"

struct service_spec {
	/*
	 * These fields hold the command-line options. A string is NULL if its option was not
	 * given.
	 */
	const char *name, *volume, *config_path, *group, *interface, *mount_options;
	const char *mkfs, *failover, *gateway;
	struct opt_list mounts, addresses, units;
	uint32_t stop_ms;

	/* spec_resolve() sets the remaining fields. */
	struct rf_config config;
	const struct rf_config_volume *configured;
	enum { DATA_PATH_LUN, DATA_PATH_GATE, DATA_PATH_NBD } data_path;
	uint32_t devices;
	struct {
		char device[300], directory[300];
	} mount[SPEC_ITEMS_MAX];
	char unit[SPEC_ITEMS_MAX][UNIT_NAME_BYTES];
	struct service_address address[SPEC_ITEMS_MAX];
};

/* Reads a configuration for its list of hosts. The list is empty if the file is unusable. */
void service_load_hosts(struct rf_config *config, const char *path);
/* Reads the configuration and validates the options. Returns an exit code. */
int spec_resolve(struct service_spec *r);
/* Validates the name of a VG or an LV. Returns an exit code. */
int spec_check_lvm_name(const char *what, const char *name);
/* Validates the option --address with index `i` for spec_resolve(). Returns an exit code. */
int spec_resolve_address(struct service_spec *r, unsigned i);
/* Checks that no other service uses a part of this service. Returns an exit code. */
int spec_check_conflicts(const struct service_spec *r);
/* Returns true if `path` is `directory` or is below it. */
bool is_path_prefix(const char *directory, const char *path);
/*
 * Checks that the programs that the service's generated systemd units will run are installed.
 * Returns an exit code.
 */
int spec_check_programs(const struct service_spec *r);
/* Checks that no service address is already assigned to this host. Returns an exit code. */
int spec_check_addresses(const struct service_spec *r);
/*
 * Sets the faults that cause a failover, and the gateways to test. Without --failover, an
 * installed service keeps its setting. Returns an exit code.
 */
int spec_plan_failover(const struct service_spec *r, const struct service *installed,
		       struct service *s);
/*
 * Checks that the gateways reply. One that was not given with --gateway is dropped if it does
 * not. Returns an exit code.
 */
int spec_check_gateways(const struct service_spec *r, const struct service *installed,
			struct service *s);
/* Creates the missing filesystems on this leader and counts them. Returns an exit code. */
int spec_create_filesystems(const struct service_spec *r, const struct service *s,
			    unsigned *created);
void spec_generate_files(const struct service_spec *r, struct service *s);

#endif
