/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Holds the context of a step, which is what a command knows about the operation that has
 * started it. A child process receives the context as a JSON object in RINGFENCE_STEP.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_CONTEXT_H
#define RF_TOOLS_CLI_LIB_HOSTS_CONTEXT_H

#include <json-c/json.h>

#define CONTEXT_VARIABLE "RINGFENCE_STEP"

enum context_key {
	/* These keys also travel to other hosts. */
	CONTEXT_CALLER,  /* A host refuses the step unless its configuration lists this name. */
	CONTEXT_SSH,     /* The value of --ssh. */
	CONTEXT_REMOTE,  /* The caller is on another host, and may have died. */
	CONTEXT_COVERED, /* The caller updates the hosts that this step cannot reach. */
	/* These keys apply only to this host. */
	CONTEXT_LOCKED,   /* A parent holds the lock of operation_lock(). */
	CONTEXT_DETACHED, /* A parent has called operation_detach(). */
	CONTEXT_SESSION,  /* The steps for other hosts use this session of the relay. */
	CONTEXT_HOST,     /* The name under which the relay reaches this host. */
	CONTEXT_KEYS
};

extern const char *const context_names[CONTEXT_KEYS];

/* Returns the value that this process has received or set, or NULL. */
const char *context_get(enum context_key key);
/* Sets a value for this process and its children. */
void context_set(enum context_key key, const char *value);
/* Sets a value for the later steps on other hosts. NULL removes it. */
void context_set_remote(enum context_key key, const char *value);
/* Returns the context of a step on another host. The object belongs to this module. */
struct json_object *context_for_remote_step(void);

#endif
