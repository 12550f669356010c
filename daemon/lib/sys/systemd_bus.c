/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects to systemd over D-Bus. See systemd_bus.h. */
#include <dlfcn.h>
#include <unistd.h>

#include "clock.h"
#include "systemd_bus.h"

struct rf_bus_functions rf_bus;

#define RESOLVE(name) is_loaded &= (rf_bus.name = dlsym(library, "sd_bus_" #name)) != NULL;

static bool load_libsystemd(void)
{
	static bool is_loaded;
	void *library = is_loaded ? NULL : dlopen("libsystemd.so.0", RTLD_NOW);

	if (library) {
		is_loaded = true;
		RF_BUS_FUNCTIONS(RESOLVE)
	}
	return is_loaded;
}

static bool open_bus(sd_bus **bus, enum rf_bus_route route)
{
	if (route == RF_BUS_SYSTEM || geteuid())
		return rf_bus.open_system(bus) >= 0;
	return rf_bus.new(bus) >= 0 &&
	       rf_bus.set_address(*bus, "unix:path=/run/systemd/private") >= 0 &&
	       rf_bus.start(*bus) >= 0;
}

bool rf_bus_connect(sd_bus **bus, enum rf_bus_route route, uint32_t timeout_ms)
{
	long long until_ms = rf_boot_ms() + timeout_ms, now;
	int r;

	if (!*bus && (!load_libsystemd() || !open_bus(bus, route) ||
		      rf_bus.set_method_call_timeout(*bus, timeout_ms * 1000ull) < 0))
		return false;
	/* Complete the handshake here, because a method call would wait for it without a
	 * timeout. */
	while ((r = rf_bus.process(*bus, NULL)) >= 0 && (now = rf_boot_ms()) < until_ms) {
		if (!r && rf_bus.is_ready(*bus) > 0)
			return true;
		if (!r && rf_bus.wait(*bus, (uint64_t)(until_ms - now) * 1000) < 0)
			break;
	}
	return false;
}

void rf_bus_close(sd_bus **bus)
{
	if (*bus)
		*bus = rf_bus.close_unref(*bus);
}

int rf_bus_list_units(sd_bus *bus, char **names, bool are_patterns, rf_bus_unit_fn *visit,
		      void *ctx)
{
	sd_bus_message *call = NULL, *reply = NULL;
	struct rf_bus_unit u;
	int r = rf_bus.message_new_method_call(
		bus, &call, RF_SYSTEMD, RF_SYSTEMD_PATH, RF_SYSTEMD ".Manager",
		are_patterns ? "ListUnitsByPatterns" : "ListUnitsByNames");

	if (r >= 0 && are_patterns)
		r = rf_bus.message_append_strv(call, NULL); /* Do not filter by state. */
	if (r >= 0)
		r = rf_bus.message_append_strv(call, names);
	if (r >= 0)
		r = rf_bus.call(bus, call, 0, NULL, &reply);
	if (r >= 0)
		r = rf_bus.message_enter_container(reply, 'a', "(ssssssouso)");
	while (r >= 0 &&
	       (r = rf_bus.message_read(reply, "(ssssssouso)", &u.name, NULL, NULL, &u.active,
					&u.sub, NULL, &u.path, NULL, &u.job, NULL)) > 0)
		visit(&u, ctx);
	rf_bus.message_unref(call);
	rf_bus.message_unref(reply);
	return r;
}
