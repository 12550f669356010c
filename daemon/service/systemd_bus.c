/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects to systemd over D-Bus. See systemd_bus.h. */
#include <argz.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "systemd_bus.h"

static bool open_bus(sd_bus **bus, enum rf_bus_route route)
{
	if (route == RF_BUS_SYSTEM || geteuid() || secure_getenv("DBUS_SYSTEM_BUS_ADDRESS"))
		return sd_bus_open_system(bus) >= 0;
	return sd_bus_new(bus) >= 0 &&
	       sd_bus_set_address(*bus, "unix:path=" RF_SYSTEMD_SOCKET) >= 0 &&
	       sd_bus_start(*bus) >= 0;
}

bool rf_bus_connect(sd_bus **bus, enum rf_bus_route route, uint32_t timeout_ms)
{
	long long until_ms = rf_boot_ms() + timeout_ms, now;
	int r;

	if (!*bus && (!open_bus(bus, route) ||
		      sd_bus_set_method_call_timeout(*bus, timeout_ms * 1000ull) < 0))
		return false;
	/* Complete the handshake here, because a method call would wait for it without a
	 * timeout. */
	while ((r = sd_bus_process(*bus, NULL)) >= 0 && (now = rf_boot_ms()) < until_ms) {
		if (!r && sd_bus_is_ready(*bus) > 0)
			return true;
		if (!r && sd_bus_wait(*bus, (uint64_t)(until_ms - now) * 1000) < 0)
			break;
	}
	return false;
}

void rf_bus_close(sd_bus **bus)
{
	*bus = sd_bus_close_unref(*bus);
}

int rf_bus_call_manager(sd_bus *bus, const char *method, sd_bus_message **reply,
			const char *types, ...)
{
	va_list ap;
	int r;

	va_start(ap, types);
	r = sd_bus_call_methodv(bus, RF_SYSTEMD, RF_SYSTEMD_PATH, RF_SYSTEMD ".Manager", method,
				NULL, reply, types, ap);
	va_end(ap);
	return r;
}

int rf_bus_list_units(sd_bus *bus, char **names, bool are_patterns, rf_bus_unit_fn *visit,
		      void *ctx)
{
	sd_bus_message *call = NULL, *reply = NULL;
	struct rf_bus_unit u;
	int r = sd_bus_message_new_method_call(
		bus, &call, RF_SYSTEMD, RF_SYSTEMD_PATH, RF_SYSTEMD ".Manager",
		are_patterns ? "ListUnitsByPatterns" : "ListUnitsByNames");

	if (r >= 0 && are_patterns)
		r = sd_bus_message_append_strv(call, NULL); /* Do not filter by state. */
	if (r >= 0)
		r = sd_bus_message_append_strv(call, names);
	if (r >= 0)
		r = sd_bus_call(bus, call, 0, NULL, &reply);
	if (r >= 0)
		r = sd_bus_message_enter_container(reply, 'a', "(ssssssouso)");
	while (r >= 0 && (r = sd_bus_message_read(reply, "(ssssssouso)", &u.name, NULL, &u.load,
						  &u.active, &u.sub, NULL, &u.path, &u.job_id,
						  &u.job, NULL)) > 0)
		visit(&u, ctx);
	sd_bus_message_unref(call);
	sd_bus_message_unref(reply);
	return r;
}

/* Returns a message whose next item is the value of a property, or NULL. */
static sd_bus_message *get_bus_property(struct rf_bus_object *o, const char *name,
					const char *type)
{
	const char *dot = strchr(name, '.');
	sd_bus_message *reply = NULL;
	char interface[64];
	int r;

	if (o->has_failed)
		return NULL;
	snprintf(interface, sizeof(interface), RF_SYSTEMD ".%.*s", (int)(dot - name), name);
	r = sd_bus_get_property(o->bus, RF_SYSTEMD, o->path, interface, dot + 1, NULL, &reply,
				type);
	/* sd-bus maps the error UnknownProperty to EBADR (bus-error.c). */
	o->has_failed = r < 0 && r != -EBADR;
	return reply;
}

uint64_t rf_bus_get_number(struct rf_bus_object *o, const char *name, char type)
{
	const char signature[] = {type, 0};
	sd_bus_message *reply = get_bus_property(o, name, signature);
	uint64_t wide = 0;
	uint32_t narrow = 0;

	if (reply)
		sd_bus_message_read(reply, signature, type == 't' ? (void *)&wide : &narrow);
	sd_bus_message_unref(reply);
	return wide | narrow;
}

char *rf_bus_get_text(struct rf_bus_object *o, const char *name, char text[PATH_MAX])
{
	sd_bus_message *reply = get_bus_property(o, name, "s");
	const char *value = "";

	if (reply)
		sd_bus_message_read(reply, "s", &value);
	snprintf(text, PATH_MAX, "%s", value);
	sd_bus_message_unref(reply);
	return text;
}

sd_bus_message *rf_bus_get_array(struct rf_bus_object *o, const char *name, const char *type)
{
	sd_bus_message *reply = get_bus_property(o, name, type);

	if (reply)
		sd_bus_message_enter_container(reply, 'a', type + 1);
	return reply;
}

bool rf_bus_has_items(struct rf_bus_object *o, const char *name, const char *type)
{
	sd_bus_message *reply = rf_bus_get_array(o, name, type);
	const bool has_items = reply && !sd_bus_message_at_end(reply, false);

	sd_bus_message_unref(reply);
	return has_items;
}

char **rf_bus_get_list(struct rf_bus_object *o, const char *name)
{
	sd_bus_message *reply = get_bus_property(o, name, "as");
	char **list = NULL;

	if (reply && sd_bus_message_read_strv(reply, &list) < 0)
		o->has_failed = true;
	sd_bus_message_unref(reply);
	return list;
}

static int on_list_reply(sd_bus_message *m, void *query, sd_bus_error *unused)
{
	struct rf_bus_list_query *q = query;

	(void)unused;
	q->is_answered = true;
	q->has_failed = sd_bus_message_is_method_error(m, NULL) ||
			sd_bus_message_enter_container(m, 'v', "as") <= 0 ||
			sd_bus_message_read_strv(m, &q->list) < 0;
	return 0;
}

/* The timeout of a call, or the end of the connection, produces a reply too (sd_bus_call(3)).
 */
bool rf_bus_get_lists(sd_bus *bus, struct rf_bus_list_query *queries, size_t count)
{
	struct rf_bus_list_query *const end = queries + count;
	int r = 0;

	for (struct rf_bus_list_query *q = queries; r >= 0 && q < end; q++)
		r = sd_bus_call_method_async(
			bus, &q->slot, RF_SYSTEMD, q->path, "org.freedesktop.DBus.Properties",
			"Get", on_list_reply, q, "ss", RF_SYSTEMD ".Unit", q->name);
	for (struct rf_bus_list_query *q = queries; q < end; q++) {
		while (r >= 0 && !q->is_answered)
			r = sd_bus_process(bus, NULL) ?: sd_bus_wait(bus, UINT64_MAX);
		q->slot = sd_bus_slot_unref(q->slot);
		r = q->has_failed ? -EIO : r;
	}
	return r >= 0;
}

static bool text_refers_to_directory(const char *text, const char *directory)
{
	for (const char *at = text; (at = strstr(at, directory)); at++)
		if ((at == text || strchr("= ", at[-1])) && strchr("/ ", at[strlen(directory)]))
			return true;
	return false;
}

/* Searches the rest of the current container. Returns 1 if it is found, 0 if not, or -errno. */
static int search_for_directory(sd_bus_message *m, const char *directory)
{
	const char *contents, *text;
	char type;
	int r;

	while ((r = sd_bus_message_peek_type(m, &type, &contents)) > 0) {
		if (contents) {
			if ((r = sd_bus_message_enter_container(m, type, contents)) < 0 ||
			    (r = search_for_directory(m, directory)))
				return r;
			r = sd_bus_message_exit_container(m);
		} else if (type != SD_BUS_TYPE_STRING) {
			r = sd_bus_message_read_basic(m, type, NULL);
		} else if ((r = sd_bus_message_read_basic(m, type, &text)) > 0 &&
			   text_refers_to_directory(text, directory)) {
			return 1;
		}
		if (r < 0)
			break;
	}
	return r;
}

bool rf_bus_refers_to_directory(struct rf_bus_object *o, const char *directory)
{
	sd_bus_message *reply = NULL;
	/* An empty interface name selects all interfaces, as it does for `systemctl show`. */
	int r = sd_bus_call_method(o->bus, RF_SYSTEMD, o->path,
				   "org.freedesktop.DBus.Properties", "GetAll", NULL, &reply,
				   "s", "");

	if (r >= 0)
		r = search_for_directory(reply, directory);
	o->has_failed |= r < 0;
	sd_bus_message_unref(reply);
	return r > 0;
}

bool rf_bus_is_umbrella(struct rf_bus_object *o)
{
	sd_bus_message *reply = rf_bus_get_array(o, "Service.ExecStart", "a(sasbttttuii)");
	bool is_umbrella = true;

	while (is_umbrella && reply && sd_bus_message_enter_container(reply, 'r', NULL) > 0) {
		const char *program = "";

		sd_bus_message_read(reply, "s", &program);
		is_umbrella = !strcmp(basename(program), "true") ||
			      !strcmp(basename(program), "echo");
		sd_bus_message_skip(reply, "asbttttuii");
		sd_bus_message_exit_container(reply);
	}
	sd_bus_message_unref(reply);
	return is_umbrella;
}

char **rf_bus_get_members(struct rf_bus_object *o)
{
	char **members = rf_bus_get_list(o, "Unit.ConsistsOf"), **end = members, **wanted;

	if (!members)
		return NULL;
	wanted = rf_bus_get_list(o, "Unit.Wants");
	for (char **name = members; *name; name++)
		if (rf_bus_list_has(wanted, *name) && strstr(*name, ".service"))
			*end++ = *name;
		else
			free(*name);
	*end = NULL;
	rf_bus_free_list(wanted);
	return members;
}

int rf_bus_precedes_daemon(sd_bus *bus, const char *unit)
{
	char *queue = nullptr;
	size_t bytes = 0;
	int rc = 0;

	if (argz_add(&queue, &bytes, unit))
		abort();
	for (size_t at = 0; !rc && at < bytes; at += strlen(queue + at) + 1) {
		struct rf_bus_object o = {.bus = bus};
		char *path, **later;

		if (sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", queue + at, &path) < 0)
			abort();
		o.path = path;
		later = rf_bus_get_list(&o, "Unit.Before");
		rc = o.has_failed ? -EIO : rf_bus_list_has(later, "ringfenced.service");
		for (char **name = later; name && *name; name++) {
			const char *queued = queue;

			while (queued && strcmp(queued, *name))
				queued = argz_next(queue, bytes, queued);
			if (!queued && argz_add(&queue, &bytes, *name))
				abort();
		}
		rf_bus_free_list(later);
		free(path);
	}
	free(queue);
	return rc;
}

bool rf_bus_list_has(char *const *list, const char *item)
{
	while (list && *list)
		if (!strcmp(*list++, item))
			return true;
	return false;
}

void rf_bus_free_list(char **list)
{
	for (char **item = list; item && *item; item++)
		free(*item);
	free(list);
}
