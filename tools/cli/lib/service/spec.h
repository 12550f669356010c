/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the service specification, which holds the options of `ringfence setup service`, and
 * the functions that validate it and generate units from it.
 */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_SPEC_H
#define RF_TOOLS_CLI_LIB_SERVICE_SPEC_H

#include "daemon/lib/config/config.h"
#include "daemon/service/service_parts.h"
#include "files.h"
#include "tools/common/tool.h"

/*
 * The maximum number of mounts, of IP addresses and of systemd units that one `ringfence setup
 * service` command accepts. The limit applies to each kind separately.
 */
#define SPEC_ITEMS_MAX 16u
#define SPEC_UNITS_MAX 24u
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
	struct opt_list mounts, addresses, units, ids;
	uint32_t stop_ms;
	bool has_stop_timeout, copies, replaces_local, may_restart;

	/* spec_resolve() and spec_examine_*() set the remaining fields. */
	struct rf_config config;
	const struct rf_config_volume *configured;
	enum { DATA_PATH_LUN, DATA_PATH_GATE, DATA_PATH_NBD } data_path;
	uint32_t devices;
	struct spec_mount {
		char device[300], directory[300];
		bool is_new;   /* The installed service does not mount this directory. */
		long long kib; /* Holds the size of a sample of the contents, or 0 for none. */
	} mount[SPEC_ITEMS_MAX];
	char dropped_mount[300]; /* An installed mount point that the options omit, or "". */
	char unit[SPEC_ITEMS_MAX][UNIT_NAME_BYTES];
	struct service_address address[SPEC_ITEMS_MAX];
	unsigned members; /* Counts the units that are bound to the service (members.c). */
	char member[SPEC_UNITS_MAX][UNIT_NAME_BYTES];
	bool is_in_use; /* The filesystems are mounted, or a service without any is active. */
	char copy_label[24]; /* Marks a filesystem with an incomplete copy from this host. */
};

extern const char step_local_data[];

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
/* Fails if this host has a service address, except from `running`, which may be NULL. */
int spec_check_addresses(const struct service_spec *r, const struct service *running);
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
/* Opens the devices, and creates the filesystems of --mkfs. Returns an exit code. */
int spec_create_filesystems(const struct service_spec *r, const struct service *s);
void spec_generate_files(const struct service_spec *r, struct service *s);
/* Checks that no other machine replies for a service address. Returns an exit code. */
int spec_probe_addresses(const struct service_spec *r);
/* Returns true for a unit that must start before a service, and so cannot be a part of it. */
bool is_infrastructure_unit(const char *unit);
/* Adds a user or group with its ID on this host, unless it is root or unknown. */
void service_add_id(struct service *s, bool is_group, const char *name);
/* Counts the links that start a member at boot, and removes them if `applies` is set. */
unsigned spec_disable_units(const struct service_spec *r, bool applies);

/* These functions return an exit code. The first two add the IDs that they find to `s`. */
int spec_examine_units(struct service_spec *r, struct service *s);
int spec_examine_mounts(struct service_spec *r, const struct service *installed,
			struct service *s);
/* Checks the mount points, and the IDs of --id. */
int spec_check_mounts(const struct service_spec *r);
/* Checks that --copy leaves no linked directory behind. Returns an exit code. */
int spec_check_links(const struct service_spec *r);
int spec_stop_units(const struct service_spec *r);
/* Runs the action check, mark or copy of steps/local-data for each mount. */
int spec_run_copy_step(const struct service_spec *r, const char *step);

#endif
