/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects to systemd over D-Bus (org.freedesktop.systemd1(5)). libsystemd is loaded at the
 * first use, so that the daemon's main process does not lock the library in memory.
 */
#ifndef RF_DAEMON_LIB_SYS_SYSTEMD_BUS_H
#define RF_DAEMON_LIB_SYS_SYSTEMD_BUS_H

#include <stdbool.h>
#include <stdint.h>
#include <systemd/sd-bus.h>

#define RF_SYSTEMD "org.freedesktop.systemd1"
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
	const char *name, *active, *sub, *path;
	const char *job; /* Holds the type of the pending job, or "" if there is none. */
};
typedef void rf_bus_unit_fn(const struct rf_bus_unit *unit, void *ctx);

/*
 * Opens a connection if `*bus` is NULL, and returns true when it is ready. The timeout applies
 * to the handshake and to each later call. Call rf_bus_close() also after a failure.
 */
bool rf_bus_connect(sd_bus **bus, enum rf_bus_route route, uint32_t timeout_ms);
void rf_bus_close(sd_bus **bus);
/*
 * Calls `visit` for each unit in the NULL-terminated list `names`, in that order. With
 * `are_patterns`, visits the loaded units that match instead. Returns 0 or -errno.
 */
int rf_bus_list_units(sd_bus *bus, char **names, bool are_patterns, rf_bus_unit_fn *visit,
		      void *ctx);

#endif
