/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and writes the context of a step. See context.h. */
#include <stdlib.h>

#include "context.h"
#include "tools/cli/output.h"

const char *const context_names[CONTEXT_KEYS] = {
	[CONTEXT_CALLER] = "caller",   [CONTEXT_SSH] = "ssh",
	[CONTEXT_REMOTE] = "remote",   [CONTEXT_COVERED] = "covered",
	[CONTEXT_LOCKED] = "locked",   [CONTEXT_DETACHED] = "detached",
	[CONTEXT_SESSION] = "session", [CONTEXT_HOST] = "host",
};

static struct json_object *get_own_context(void)
{
	static struct json_object *own;

	own = own ?: json_tokener_parse(getenv(CONTEXT_VARIABLE) ?: "");
	if (!json_object_is_type(own, json_type_object))
		own = json_object_new_object();
	return own;
}

const char *context_get(enum context_key key)
{
	return json_object_get_string(
		json_object_object_get(get_own_context(), context_names[key]));
}

void context_set(enum context_key key, const char *value)
{
	out_text(get_own_context(), context_names[key], value);
	setenv(CONTEXT_VARIABLE, json_object_to_json_string(get_own_context()), 1);
}

struct json_object *context_for_remote_step(void)
{
	static struct json_object *remote;

	remote = remote ?: json_object_new_object();
	out_text(remote, context_names[CONTEXT_REMOTE], "1");
	return remote;
}

void context_set_remote(enum context_key key, const char *value)
{
	out_text(context_for_remote_step(), context_names[key], value);
}
