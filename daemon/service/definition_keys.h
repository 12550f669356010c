/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the keys of a service's file for the files that implement definition.h. */
#ifndef RF_DAEMON_SERVICE_DEFINITION_KEYS_H
#define RF_DAEMON_SERVICE_DEFINITION_KEYS_H

#include "daemon/lib/config/syntax.h"
#include "definition.h"

#define SERVICE_VALUE_BYTES RF_SERVICE_COMMAND_BYTES
#define SERVICE_KEYS_MAX 32u

struct service_key;

/* Converts one value, or one entry of a list, between its text and its field. */
struct service_type {
	int (*parse)(const struct service_key *k, const char *text, void *field, char *error);
	void (*format)(const void *field, char text[SERVICE_VALUE_BYTES]);
	bool is_path; /* An entry may contain the separators of a list. */
};

struct service_key {
	const char *name;
	const struct service_type *type;
	size_t offset, bytes; /* Locate the field, or the first entry of a list. */
	size_t count_offset;
	unsigned capacity; /* Is 0 unless the key takes a list. */
	uint32_t min, max;
};

extern const struct service_type service_type_name, service_type_lvm_name,
	service_type_interface, service_type_options, service_type_command, service_type_number,
	service_type_duration, service_type_switch, service_type_failover, service_type_mount,
	service_type_bind, service_type_pattern, service_type_address, service_type_gateway,
	service_type_unit, service_type_job, service_type_id;

extern const struct service_key service_keys[];

/* Returns the key with this name, or NULL and a message. */
const struct service_key *service_key_find(const char *name, char *error);
/* Returns the number of values that a key has in `s`, which is 0 for its default. */
unsigned service_key_count(const struct service_key *k, const struct rf_service *s);
void service_key_format(const struct service_key *k, const struct rf_service *s, unsigned i,
			char text[SERVICE_VALUE_BYTES]);
/* Copies the next entry of a list and advances `*list`. Returns false at the end. */
bool service_key_next_entry(const struct service_key *k, const char **list,
			    char entry[SERVICE_VALUE_BYTES]);

/* Is rf_service_validate(), and also names the key that has the error. */
int service_validate(struct rf_service *s, const char **key, char *error);

#endif
