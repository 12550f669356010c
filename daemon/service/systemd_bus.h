/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries and calls systemd over D-Bus (org.freedesktop.systemd1(5)). The calls block, so the
 * daemon's event loop must not use them.
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_BUS_H
#define RF_DAEMON_SERVICE_SYSTEMD_BUS_H

#include <limits.h>
#include <stdint.h>
#include <systemd/sd-bus.h>

#define RF_SYSTEMD "org.freedesktop.systemd1"
#define RF_SYSTEMD_SOCKET "/run/systemd/private"
#define RF_SYSTEMD_PATH "/org/freedesktop/systemd1"

enum rf_bus_route {
	RF_BUS_SYSTEM,
	/*
	 * Selects the socket that systemctl(1) uses as root. It works without a D-Bus broker,
	 * and so during a shutdown. systemd sends all its signals to such a connection, so do
	 * not keep it open. The system bus is used instead if the caller is not root, or if
	 * DBUS_SYSTEM_BUS_ADDRESS selects a bus (sd_bus_open_system(3)).
	 */
	RF_BUS_DIRECT,
};

/* Describes a unit. The strings are valid only during the callback that receives them. */
struct rf_bus_unit {
	const char *name, *load, *active, *sub, *path;
	const char *job; /* Holds the type of the pending job, or "" if there is none. */
	uint32_t job_id; /* Is 0 if no job is pending. */
};
typedef void rf_bus_unit_fn(const struct rf_bus_unit *unit, void *ctx);

/*
 * Opens a connection if `*bus` is NULL, and returns true when it is ready. The timeout applies
 * to the handshake and to each later call. Call rf_bus_close() also after a failure.
 */
bool rf_bus_connect(sd_bus **bus, enum rf_bus_route route, uint32_t timeout_ms);
void rf_bus_close(sd_bus **bus);
/*
 * Calls a method of the manager, and returns a negative errno value after a failure. `reply`
 * may be NULL. The remaining arguments are those of sd_bus_message_append(3).
 */
int rf_bus_call_manager(sd_bus *bus, const char *method, sd_bus_message **reply,
			const char *types, ...);
/*
 * Calls `visit` for each unit in the NULL-terminated list `names`, in that order. With
 * `are_patterns`, visits the loaded units that match instead. Returns 0 or -errno.
 */
int rf_bus_list_units(sd_bus *bus, char **names, bool are_patterns, rf_bus_unit_fn *visit,
		      void *ctx);

/*
 * Selects the unit whose properties the following functions read. The name of a property
 * includes its interface, as in "Unit.Wants" or "Service.User".
 */
struct rf_bus_object {
	sd_bus *bus;
	const char *path;
	/*
	 * A query has failed, so all results are meaningless. A property that this version of
	 * systemd lacks is empty, which is no failure.
	 */
	bool has_failed;
};

/* Returns a property of the D-Bus type 'b', 'i', 'u' or 't'. */
uint64_t rf_bus_get_number(struct rf_bus_object *o, const char *name, char type);
/* Stores a string property in `text`, and returns `text`. */
char *rf_bus_get_text(struct rf_bus_object *o, const char *name, char text[PATH_MAX]);
/* Returns a message whose next item is the first element of an array property, or NULL. */
sd_bus_message *rf_bus_get_array(struct rf_bus_object *o, const char *name, const char *type);
bool rf_bus_has_items(struct rf_bus_object *o, const char *name, const char *type);
/* Returns a NULL-terminated list for rf_bus_free_list(). An empty list may be NULL. */
char **rf_bus_get_list(struct rf_bus_object *o, const char *name);
struct rf_bus_list_query {
	const char *path, *name; /* `name` is a property of the interface Unit. */
	char **list;             /* Receives what rf_bus_get_list() would return. */
	bool is_answered, has_failed;
	sd_bus_slot *slot;
};

/* Sends all queries before it waits for a reply. Returns false if any has failed. */
bool rf_bus_get_lists(sd_bus *bus, struct rf_bus_list_query *queries, size_t count);
/*
 * Returns true if any property contains `directory` or a path below it, as a word or after an
 * equals sign.
 */
bool rf_bus_refers_to_directory(struct rf_bus_object *o, const char *directory);
/*
 * Returns true for a service that does no work itself, such as postgresql.service. The members
 * of other units can be optional, as rpc-svcgssd.service is for nfs-server.service.
 */
bool rf_bus_is_umbrella(struct rf_bus_object *o);
/* Lists the services that a unit both starts and stops. */
char **rf_bus_get_members(struct rf_bus_object *o);
/* Returns 1 if a chain of Before= leads from a unit to ringfenced.service, 0 if not, or -EIO.
 */
int rf_bus_precedes_daemon(sd_bus *bus, const char *unit);
bool rf_bus_list_has(char *const *list, const char *item);
void rf_bus_free_list(char **list);

#endif
