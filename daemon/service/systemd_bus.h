/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects to systemd over D-Bus (org.freedesktop.systemd1(5)). libsystemd is loaded at the
 * first use, so that the daemon's main process does not lock the library in memory.
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_BUS_H
#define RF_DAEMON_SERVICE_SYSTEMD_BUS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <systemd/sd-bus.h>

#define RF_SYSTEMD "org.freedesktop.systemd1"
#define RF_SYSTEMD_SOCKET "/run/systemd/private"
#define RF_SYSTEMD_PATH "/org/freedesktop/systemd1"

#define RF_BUS_FUNCTIONS(F)        \
	F(new)                     \
	F(set_address)             \
	F(start)                   \
	F(open_system)             \
	F(set_method_call_timeout) \
	F(is_ready)                \
	F(process)                 \
	F(wait)                    \
	F(path_encode)             \
	F(get_property_strv)       \
	F(get_property_string)     \
	F(get_property_trivial)    \
	F(get_property)            \
	F(message_at_end)          \
	F(message_exit_container)  \
	F(message_read_strv)       \
	F(message_skip)            \
	F(call)                    \
	F(call_method)             \
	F(message_new_method_call) \
	F(message_append_strv)     \
	F(message_enter_container) F(message_read) F(message_unref) F(close_unref)
#define RF_BUS_POINTER(name) typeof(sd_bus_##name) *name;

/* Holds the functions of sd-bus(3), which are valid after rf_bus_connect() has succeeded. */
struct rf_bus_functions {
	RF_BUS_FUNCTIONS(RF_BUS_POINTER)
};
extern struct rf_bus_functions rf_bus;

enum rf_bus_route {
	RF_BUS_SYSTEM,
	/*
	 * Selects the socket that systemctl(1) uses as root. It works without a D-Bus broker,
	 * and so during a shutdown. systemd sends all its signals to such a connection, so do
	 * not keep it open.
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
 * Escapes a name without a slash as in "String Escaping for Inclusion in Unit Names" of
 * systemd.unit(5). Returns `escaped`, which needs four bytes for each byte of the name.
 */
char *rf_bus_escape_instance(char *escaped, const char *name);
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
/*
 * Returns true for a service that does no work itself, such as postgresql.service. The members
 * of other units can be optional, as rpc-svcgssd.service is for nfs-server.service.
 */
bool rf_bus_is_umbrella(struct rf_bus_object *o);
/* Lists the services that a unit both starts and stops. */
char **rf_bus_get_members(struct rf_bus_object *o);
bool rf_bus_list_has(char *const *list, const char *item);
void rf_bus_free_list(char **list);

#endif
