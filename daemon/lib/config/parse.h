/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the internal interface of the configuration parser. */
#ifndef RF_DAEMON_LIB_CONFIG_PARSE_H
#define RF_DAEMON_LIB_CONFIG_PARSE_H

#include "config.h"
#include "syntax.h"

enum config_section {
	SECTION_NONE,
	SECTION_CLUSTER,
	SECTION_NETWORK,
	SECTION_AUTH,
	SECTION_VOLUME,
	SECTION_WATCHDOG,
	SECTION_HOOKS,
	SECTION_HEALTH,
	SECTION_LOG,
	SECTION_RESTART,
	SECTION_COUNT
};

#define RF_CONFIG_KEYS_MAX 64 /* Maximum number of rows in rf_config_keys. */

struct config_parser {
	struct rf_config *config;
	rf_config_warn_fn warn;
	void *warn_arg;
	char *err;
	size_t err_bytes;
	bool failed;

	/* The following fields hold the parser's current position. */
	struct rf_config_location location;
	enum config_section section;
	struct rf_config_volume *volume;
	const char *text; /* The input that has not been read yet. */
	size_t text_left;
	/* The comment of the current line if it began with a semicolon, or "". */
	char semicolon_comment[RF_CONFIG_VALUE_BYTES];

	/*
	 * The location at which each key was set, for detecting duplicates. Each volume has its
	 * own table.
	 */
	struct rf_config_location key_location[RF_CONFIG_KEYS_MAX];
	struct rf_config_location volume_key_location[RF_CONFIG_VOLUMES_MAX][16];
	/*
	 * The quorum disks that each volume lists in its `area` setting. They are kept here
	 * until rf_parse_finish() assigns volumes with the same disks to one quorum area.
	 */
	char area_disk[RF_CONFIG_VOLUMES_MAX][RF_DISKS_MAX][RF_CONFIG_PATH_BYTES];
	uint8_t area_disk_count[RF_CONFIG_VOLUMES_MAX];
};

/*
 * Records an error message with file and line, unless an earlier error exists. Always returns
 * -EINVAL.
 */
int rf_parse_error(struct config_parser *p, struct rf_config_location at, const char *format,
		   ...) __attribute__((format(printf, 3, 4)));
void rf_parse_warn(struct config_parser *p, struct rf_config_location at, const char *format,
		   ...) __attribute__((format(printf, 3, 4)));
#define parse_error_at(p, ...) rf_parse_error(p, __VA_ARGS__)
#define parse_error(p, ...) rf_parse_error(p, (p)->location, __VA_ARGS__)

typedef int (*list_item_parser)(struct config_parser *p, const char *key, const char *item);

enum config_key_type {
	TYPE_TEXT,
	TYPE_NAME,
	TYPE_PATH,
	TYPE_NUMBER,
	TYPE_DURATION,
	TYPE_LIST,
	/* The value must be one of `choices`. The field stores its index in one byte. */
	TYPE_CHOICE,
	/*
	 * A configuration setting of this type is passed on to the driver of the volume's
	 * fence.
	 */
	TYPE_FENCE_SETTING,
};

struct config_key {
	enum config_section section;
	const char *name;
	enum config_key_type type;
	/* Position and size of the field in rf_config or rf_config_volume. */
	size_t offset, bytes;
	uint32_t min, max;
	list_item_parser parse_item;
	const char *const *choices;
};

extern const char *const rf_section_names[SECTION_COUNT];
extern const struct config_key rf_config_keys[];
extern const size_t rf_config_keys_count;
extern const char *const rf_watchdog_mode_names[];

/*
 * The following functions parse and store one value. They return 0, or record an error and
 * return -EINVAL.
 */

int rf_value_set(struct config_parser *p, const struct config_key *k, const char *value);
int rf_value_add_group(struct config_parser *p, const char *key, const char *item);
int rf_value_add_host(struct config_parser *p, const char *key, const char *item);
int rf_value_add_peer(struct config_parser *p, const char *key, const char *item);
int rf_value_add_interface(struct config_parser *p, const char *key, const char *item);
int rf_value_add_area_disk(struct config_parser *p, const char *key, const char *item);
int rf_value_add_device(struct config_parser *p, const char *key, const char *item);
int rf_value_set_name(struct config_parser *p, const char *key, const char *value, char *to,
		      size_t bytes);

/* Returns true if `k` is valid in a [pool] section. */
bool rf_is_pool_key(const struct config_key *k);
/* Checks that a [pool] section has its required keys and no others. Returns 0 or -EINVAL. */
int rf_parse_check_pool_keys(struct config_parser *p, const struct rf_config_volume *v);
/* Checks that a pool has a quorum area of its own. Returns 0 or -EINVAL. */
int rf_parse_check_pool_area(struct config_parser *p, const struct rf_config_volume *v);
/* Checks that an area is a pool exactly if it is configured as one. Returns 0 or -EINVAL. */
int rf_config_check_area_type(const struct rf_config *c, uint32_t area,
			      const struct rf_super *s, char *err, size_t err_bytes);

/* Checks whether the comment after the value of `k` continues a list. Returns 0 or -EINVAL. */
int rf_parse_semicolon_comment(struct config_parser *p, const struct config_key *k);

/*
 * Returns the file and line that set the key rf_config_keys[i]. The line is 0 if the key was
 * not set. For a key of a [volume] section, `v` selects the volume.
 */
struct rf_config_location *rf_parse_key_location(struct config_parser *p,
						 const struct rf_config_volume *v, size_t i);

/*
 * Sets the node ID to the position of this host in `[cluster] hosts`, unless node-id is set.
 * Returns 0 or -EINVAL.
 */
int rf_parse_derive_node_id(struct config_parser *p, struct rf_config_location hosts_at);

/*
 * Validates the configuration as a whole and fills in the defaults that depend on other keys.
 * Returns 0 or -EINVAL.
 */
int rf_parse_finish(struct config_parser *p);

#endif
