/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts, stops and observes the addresses of a service. */
#include <errno.h>
#include <string.h>

#include "address.h"
#include "address_keeper.h"
#include "addresses.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/stop/addresses.h"

static bool is_address_listed(const struct rf_service_address *list, unsigned count,
			      const struct rf_service_address *a)
{
	for (const struct rf_service_address *b = list; b < list + count; b++)
		if (a->family == b->family && a->prefix == b->prefix &&
		    !memcmp(&a->ip, &b->ip, rf_address_bytes(a)))
			return true;
	return false;
}

static int record_addresses(const struct rf_service *s)
{
	struct rf_address_records r = {.count = s->addresses};

	memcpy(r.address, s->address, sizeof(r.address));
	return rf_address_records_store(&r, s->volume, s->name);
}

static enum rf_step_result check_removal(int rc, const char *service, char *text)
{
	if (!rc)
		return RF_STEP_OK;
	return step_fail(text,
			 "Failed to remove an address of service %s: %s. Run `ip address`.",
			 service, rf_error_text(-rc));
}

/* Removes the recorded addresses that the service no longer has. */
static enum rf_step_result drop_former_addresses(const struct rf_service *s,
						 const struct rf_address_records *r, char *text)
{
	int rc = 0;

	for (const struct rf_service_address *a = r->address; a < r->address + r->count; a++)
		if (!is_address_listed(s->address, s->addresses, a))
			rc = rf_address_drop(a) ?: rc;
	return check_removal(rc, s->name, text);
}

/*
 * An address stays on its interface unless the service names another one. At boot, the network
 * may not be configured yet, so a first start waits for it until `until_ms`.
 */
static enum rf_step_result add_address(const struct rf_service *s,
				       const struct rf_service_address *a, uint32_t takeover_ms,
				       long long until_ms, char *text)
{
	char current[IF_NAMESIZE], interface[IF_NAMESIZE], why[RF_INTERFACE_TEXT_BYTES];
	const bool is_present = rf_address_find(a, current) > 0;
	int rc = 0;

	if (!is_present || *s->interface || rf_interface_select(a, current, interface, why))
		while ((rc = rf_interface_select(a, s->interface, interface, why)) == -ENXIO &&
		       step_pause(until_ms))
			;
	if (rc)
		return step_fail(text, "%s", why);
	if (is_present && if_nametoindex(current) != if_nametoindex(interface))
		rc = rf_address_drop(a);
	rc = rc ?: step_address_put(a, interface, step_address_lifetime(takeover_ms));
	return rc ? step_fail(text, "Failed to add the address %s to %s: %s.", a->text,
			      interface, rf_error_text(-rc))
		  : RF_STEP_OK;
}

enum rf_step_result rf_addresses_start(const struct rf_service *s, uint32_t takeover_ms,
				       char text[RF_STEP_TEXT_BYTES])
{
	const char *lock = rf_service_record(s->volume, s->name, "keeper");
	enum rf_step_result result = RF_STEP_OK;
	char later[RF_STEP_TEXT_BYTES];
	struct rf_address_records r;
	long long until_ms;
	uint64_t epoch;

	if (!s->addresses)
		return rf_addresses_stop(s->volume, s->name, text);
	if (step_check_leader(s->volume, &epoch, text))
		return RF_STEP_FAILED;
	until_ms = rf_address_records_load(&r, s->volume, s->name) ? rf_boot_ms() + STEP_SOON_MS
								   : 0;
	if (step_check_record(rf_keeper_stop(lock), s->volume, text))
		return RF_STEP_FAILED;
	result = drop_former_addresses(s, &r, text)
			 ?: step_check_record(record_addresses(s), s->volume, text);
	if (result)
		return result;
	/* An address that cannot be added must not keep the others from their renewal. */
	for (const struct rf_service_address *a = s->address; a < s->address + s->addresses;
	     a++)
		result = add_address(s, a, takeover_ms, until_ms, result ? later : text)
				 ?: result;
	return step_address_keeper_start(s, takeover_ms, result ? later : text) ?: result;
}

enum rf_step_result rf_addresses_stop(const char *volume, const char *service,
				      char text[RF_STEP_TEXT_BYTES])
{
	return check_removal(rf_service_addresses_drop(volume, service), service, text);
}

enum rf_part_state rf_addresses_observe(const struct rf_service *s,
					char text[RF_STEP_TEXT_BYTES])
{
	char interface[IF_NAMESIZE];
	struct rf_address_records r;

	if (rf_address_records_load(&r, s->volume, s->name) == -ENOENT)
		return s->addresses ? RF_PART_ABSENT : RF_PART_WORKING;
	for (const struct rf_service_address *a = s->address; a < s->address + s->addresses;
	     a++)
		if (!is_address_listed(r.address, r.count, a) || !rf_address_find(a, interface))
			return step_report(
				text, RF_PART_BROKEN,
				"The address %.*s of service %s is missing. Check the "
				"network configuration of this host.",
				(int)strcspn(a->text, "/"), a->text, s->name);
	if (r.count != s->addresses)
		return step_report(text, RF_PART_BROKEN,
				   "Service %s still has an address that it no longer lists.",
				   s->name);
	if (!rf_keeper_find(rf_service_record(s->volume, s->name, "keeper")))
		return step_report(
			text, RF_PART_BROKEN,
			"The process that keeps the addresses of service %s has exited.",
			s->name);
	return RF_PART_WORKING;
}

void step_addresses_adopt(const struct rf_service *s)
{
	char interface[IF_NAMESIZE], text[RF_STEP_TEXT_BYTES];
	struct rf_address_records r;
	bool has_address = false;

	for (unsigned i = 0; i < s->addresses; i++)
		has_address |= rf_address_find(&s->address[i], interface) > 0;
	if (has_address && rf_address_records_load(&r, s->volume, s->name) == -ENOENT &&
	    (step_check_record(record_addresses(s), s->volume, text) ||
	     step_address_keeper_start(s, 0, text)))
		fprintf(stderr, "%s\n", text);
}

enum rf_step_result step_addresses_rehearse(const struct rf_service *s,
					    char text[RF_STEP_TEXT_BYTES])
{
	char interface[IF_NAMESIZE], why[RF_INTERFACE_TEXT_BYTES];
	struct rf_address_records r;

	for (const struct rf_service_address *a = s->address; a < s->address + s->addresses;
	     a++) {
		/* A start records an address first, and a stop removes the record last. */
		if (rf_address_find(a, interface) > 0 &&
		    (rf_address_records_load(&r, s->volume, s->name) ||
		     !is_address_listed(r.address, r.count, a)) &&
		    rf_address_find(a, interface) > 0)
			return step_fail(text,
					 "The address %s was added to %s outside ringfence, so "
					 "clients may reach this host. Remove it.",
					 a->text, interface);
		if (rf_interface_select(a, s->interface, interface, why))
			return step_fail(text, "%s", why);
	}
	return RF_STEP_OK;
}
