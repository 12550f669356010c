/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads, validates, prints and edits the file that defines a service. See
 * ringfence-service.conf(5). The validation does not depend on the state of this host, so all
 * hosts get the same result from the same text.
 */
#ifndef RF_DAEMON_SERVICE_DEFINITION_H
#define RF_DAEMON_SERVICE_DEFINITION_H

#include <net/if.h>
#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_SERVICES_DIR "/etc/ringfence/services"
/* Holds the last valid version of each file in RF_SERVICES_DIR. */
#define RF_SERVICES_VALID_DIR "/var/lib/ringfence/services"
/* Holds copies of the units of release 0.4.0 that were edited by hand. */
#define RF_SERVICES_EDITED_DIR "/var/lib/ringfence/edited"
/* The units of the service NAME can start only while NAME/ready exists in this directory. */
#define RF_SERVICES_RUN_DIR "/run/ringfence-services"

#define RF_SERVICE_ITEMS_MAX 16u /* Limits each list that has no limit of its own. */
#define RF_SERVICE_UNITS_MAX 24u /* Limits `unit`, and also `job`. */
#define RF_SERVICE_IDS_MAX 32u
#define RF_SERVICE_UNIT_BYTES 256u
#define RF_SERVICE_PATH_BYTES 256u
#define RF_SERVICE_LVM_BYTES 128u
#define RF_SERVICE_COMMAND_BYTES 1024u
#define RF_SERVICE_ERROR_BYTES 512u
#define RF_SERVICE_FILE_BYTES 65536u

/* These bits select the faults of a service that cause a failover. */
#define RF_SERVICE_FAILOVER_UNIT 1u
#define RF_SERVICE_FAILOVER_NETWORK 2u

struct rf_service_mount {
	char path[RF_SERVICE_PATH_BYTES];
	/* With `vg`, names the logical volume. "" selects the only one of the group. */
	char lv[RF_SERVICE_LVM_BYTES];
	uint32_t device; /* Without `vg`, holds the number of the volume's device, from 1. */
};

struct rf_service_bind {
	/* Holds an absolute path at or below a mount of the service. */
	char source[2 * RF_SERVICE_PATH_BYTES];
	char path[RF_SERVICE_PATH_BYTES];
};

struct rf_service_address {
	int family;
	unsigned prefix;    /* Is 0 for a gateway. */
	struct in6_addr ip; /* An IPv4 address uses the first four bytes, and the rest is 0. */
	char text[INET6_ADDRSTRLEN + 4]; /* Holds ADDRESS/PREFIX, or ADDRESS for a gateway. */
};

/* Describes a user or group whose numeric ID must be the same on all hosts. */
struct rf_service_id {
	bool is_group;
	char name[64];
	uint32_t id;
};

/*
 * Holds one service. It contains no pointers, so it can be copied and sent to another process.
 * A string is "" if its key is not set. Each count precedes its list.
 */
struct rf_service {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];

	char vg[RF_SERVICE_LVM_BYTES];
	unsigned mounts, binds;
	struct rf_service_mount mount[RF_SERVICE_ITEMS_MAX]; /* Parents come first. */
	struct rf_service_bind bind[RF_SERVICE_ITEMS_MAX];
	char mount_options[RF_SERVICE_COMMAND_BYTES];

	unsigned addresses, gateways; /* Without a gateway, only the link is tested. */
	struct rf_service_address address[RF_SERVICE_ITEMS_MAX], gateway[RF_SERVICE_ITEMS_MAX];
	/*
	 * The hosts may have different names for the interface. The functions that load a
	 * service set `interface` to the first name that exists on this host.
	 */
	unsigned interface_names;
	char interface_name[RF_SERVICE_ITEMS_MAX][IF_NAMESIZE], interface[IF_NAMESIZE];

	unsigned units, jobs; /* The names include their suffix. Each job is a timer. */
	char unit[RF_SERVICE_UNITS_MAX][RF_SERVICE_UNIT_BYTES];
	char job[RF_SERVICE_UNITS_MAX][RF_SERVICE_UNIT_BYTES];

	char profile[RF_NAME_BYTES];
	/* These shell commands replace those of the profile. "none" disables a command. */
	char check[RF_SERVICE_COMMAND_BYTES], config_test[RF_SERVICE_COMMAND_BYTES];
	uint32_t check_port; /* Is 0 if it is not set. */
	uint32_t check_interval_ms, check_timeout_ms, check_failures;
	unsigned same_files; /* Each entry is an absolute path or a pattern of glob(7). */
	char same_file[RF_SERVICE_ITEMS_MAX][RF_SERVICE_PATH_BYTES];

	uint32_t start_timeout_ms; /* Limits a start that makes no progress. */
	uint32_t stop_timeout_ms;  /* Is 0 if the units keep their own stop timeouts. */
	uint32_t restarts;         /* Counts the local restarts that precede a move. */
	uint32_t failover;         /* Holds RF_SERVICE_FAILOVER_* bits. */
	unsigned ids;
	struct rf_service_id id[RF_SERVICE_IDS_MAX];

	unsigned prefers, aparts;
	char prefer[RF_SERVICE_ITEMS_MAX][RF_HOST_BYTES];
	char apart[RF_SERVICE_ITEMS_MAX][RF_NAME_BYTES];
	bool failback;
};

/*
 * Unless stated otherwise, a function with the parameter `error` returns 0, or -errno and a
 * complete message. Invalid input gives -EINVAL.
 */

/* Sets the name, and the default of each key. */
int rf_service_init(struct rf_service *s, const char *name, char error[RF_SERVICE_ERROR_BYTES]);
/* Sets a key as a line of the file does. The entries of a list are appended. */
int rf_service_set(struct rf_service *s, const char *key, const char *value,
		   char error[RF_SERVICE_ERROR_BYTES]);
/* Checks the keys against each other. Call it after the last rf_service_set(). */
int rf_service_validate(struct rf_service *s, char error[RF_SERVICE_ERROR_BYTES]);
/* Fails if two services claim the same address, device or directory. */
int rf_service_check_conflict(const struct rf_service *s, const struct rf_service *other,
			      char error[RF_SERVICE_ERROR_BYTES]);

/* Parses and validates the text of a file. Messages begin with "ORIGIN:LINE: ". */
int rf_service_parse(struct rf_service *s, const char *text, size_t bytes, const char *origin,
		     char error[RF_SERVICE_ERROR_BYTES]);
/* Returns the canonical text without the keys that have their default. The caller frees it. */
char *rf_service_format(const struct rf_service *s);
/* Returns a digest of the canonical text, which is never 0. */
uint64_t rf_service_digest(const struct rf_service *s);
/*
 * Applies KEY=VALUE, KEY+=VALUE or KEY-=VALUE to the allocated text of a file, and keeps its
 * comments and other lines. An empty VALUE restores the default. The result is not validated.
 * Returns 0, -EINVAL, or 1 with a warning in `error` if an entry to remove was already absent.
 */
int rf_service_edit(char **text, const char *assignment, char error[RF_SERVICE_ERROR_BYTES]);

/* Stores the path of the block device of a mount. Without an LV, that is /dev/GROUP. */
void rf_service_mount_device(const struct rf_service *s, const struct rf_service_mount *m,
			     char device[2 * RF_SERVICE_PATH_BYTES]);

/* Returns true if `path` is `directory` or is below it. */
bool rf_path_is_within(const char *path, const char *directory);
/* Returns true if a mount on `directory` would hide files that the host needs. */
bool rf_path_hides_system(const char *directory);
/* Returns true for a socket, timer or path unit. */
bool rf_unit_is_activator(const char *unit);
/* Returns true for a unit that must start before a service, and so cannot be a part of it. */
bool rf_unit_is_infrastructure(const char *unit);
/* Returns the name of key number `i` of the file, or NULL after the last. */
const char *rf_service_key_name(unsigned i);

/* Describes what is in force for one service of this host. */
struct rf_service_entry {
	/* If `is_usable` is false, no valid version exists, and only the name is set. */
	struct rf_service service;
	bool is_usable;
	/*
	 * Is "" if the file is in force. Otherwise it states the file, the line and the cause,
	 * and `service` holds the last valid version. That includes a file that was deleted
	 * without `ringfence setup --remove`, and one that conflicts with another service.
	 */
	char problem[RF_SERVICE_ERROR_BYTES];
};

struct rf_service_list {
	unsigned count;
	struct rf_service_entry *entry; /* Is sorted by name. */
};

/*
 * Makes rf_service_load_all() store each valid file as the last valid version, and restrict the
 * files that every user can read.
 */
#define RF_SERVICE_REMEMBER 1u

/* Loads all services of this host. Fails if a directory is unreadable, or root is needed. */
int rf_service_load_all(struct rf_service_list *list, unsigned flags,
			char error[RF_SERVICE_ERROR_BYTES]);
void rf_service_list_free(struct rf_service_list *list);
/* Returns the entry with this name, or NULL. */
const struct rf_service_entry *rf_service_find(const struct rf_service_list *list,
					       const char *name);
/* Loads the version of one service that is in force. Returns -ENOENT if it is not defined. */
int rf_service_load(struct rf_service *s, const char *name, char error[RF_SERVICE_ERROR_BYTES]);
/* Reads the file of a service as it is. The caller frees `*text`. */
int rf_service_read(const char *name, char **text, char error[RF_SERVICE_ERROR_BYTES]);
/* Validates `text`, and atomically makes it the file and the last valid version. */
int rf_service_store(const char *name, const char *text, char error[RF_SERVICE_ERROR_BYTES]);
/* Makes the checks of rf_service_store(), also against the other services, and fills `s`. */
int rf_service_check(struct rf_service *s, const char *name, const char *text,
		     const char *origin, char error[RF_SERVICE_ERROR_BYTES]);
/* Deletes the file and the last valid version. */
int rf_service_delete(const char *name, char error[RF_SERVICE_ERROR_BYTES]);

/* Tests set this prefix for all paths of the services. It is "" by default. */
extern const char *rf_service_root;

#endif
