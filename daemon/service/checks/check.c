/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the checks of a service. See check.h. */
#include <errno.h>
#include <ifaddrs.h>
#include <sys/param.h>
#include <sysexits.h>

#include "check.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/text.h"
#include "ringfence/error.h"
#include "tcp.h"

#define RELOAD_INTERVAL_MS 10000
#define PREPARE_TIMEOUT_MS 10000u
/* After a failed check, the configuration may have changed. A start fails many checks. */
#define FACTS_AFTER_FAILURE_MS 1000
#define FACTS_ON_STANDBY_MS 60000
#define end_check(run, result, ...) \
	rf_errmsg((run)->text, RF_CHECK_TEXT_BYTES, result, __VA_ARGS__)

struct check_run {
	struct rf_check *c;
	long long end_ms;
	char *text;
};

static uint32_t get_remaining_ms(const struct check_run *run)
{
	return (uint32_t)MAX(1, run->end_ms - rf_boot_ms());
}

static bool has_own_command(const struct rf_service *s)
{
	return *s->check && strcmp(s->check, RF_SERVICE_NONE);
}

static bool uses_profile_check(const struct rf_check *c, const struct rf_server_profile *p)
{
	return !*c->service.check && (*p->check || p->checks_connections);
}

/* The rehearsal reports an invalid profile. The checks that were in force stay in force. */
static void reload_profiles(struct rf_check *c)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_profiles found;

	if (c->loaded_ms && rf_boot_ms() - c->loaded_ms < RELOAD_INTERVAL_MS)
		return;
	c->loaded_ms = rf_boot_ms();
	if (rf_profiles_load(&found, &c->service, error) && c->profiles.count)
		return;
	for (unsigned i = 0; i < found.count; i++)
		if (i >= c->profiles.count || memcmp(&c->profiles.profile[i], &found.profile[i],
						     sizeof(*found.profile))) {
			c->profiles.profile[i] = found.profile[i];
			c->facts[i] = (struct rf_profile_facts){0};
			c->facts_ms[i] = 0;
		}
	c->profiles.count = found.count;
}

void rf_check_init(struct rf_check *c, const struct rf_service *s)
{
	c->service = *s;
	c->profiles.count = 0;
	c->loaded_ms = 0;
	reload_profiles(c);
}

void rf_check_describe(const struct rf_check *c, char text[RF_SERVICE_ERROR_BYTES])
{
	const struct rf_service *s = &c->service;

	*text = 0;
	if (has_own_command(s))
		rf_append(text, RF_SERVICE_ERROR_BYTES, "the command `%s`", s->check);
	for (unsigned i = 0; i < c->profiles.count; i++) {
		const struct rf_server_profile *p = &c->profiles.profile[i];

		if (uses_profile_check(c, p))
			rf_append(text, RF_SERVICE_ERROR_BYTES, "%s%s (profile %s)",
				  *text ? " and " : "",
				  *p->check_description ? p->check_description : "a check",
				  p->name);
	}
	if (s->check_port)
		rf_append(text, RF_SERVICE_ERROR_BYTES, "%sa test that TCP port %u is open",
			  *text ? " and " : "", s->check_port);
}

bool rf_check_exists(const struct rf_check *c)
{
	char text[RF_SERVICE_ERROR_BYTES];

	rf_check_describe(c, text);
	return *text;
}

void rf_check_prepare(struct rf_check *c)
{
	reload_profiles(c);
	for (unsigned i = 0; i < c->profiles.count; i++) {
		struct rf_script script = {.service = &c->service,
					   .profile = &c->profiles.profile[i],
					   .timeout_ms = PREPARE_TIMEOUT_MS,
					   .hides_volume = true};

		if ((!c->facts_ms[i] || rf_boot_ms() - c->facts_ms[i] >= FACTS_ON_STANDBY_MS) &&
		    rf_script_get_facts(&script, &c->facts[i]))
			c->facts_ms[i] = rf_boot_ms();
	}
}

static enum rf_port_state test_host_addresses(const struct check_run *run,
					      rf_port_test_fn *test, uint16_t port)
{
	enum rf_port_state state = RF_PORT_CLOSED;
	struct ifaddrs *all;

	if (getifaddrs(&all))
		return RF_PORT_UNTESTED;
	for (const struct ifaddrs *i = all; i && state == RF_PORT_CLOSED; i = i->ifa_next) {
		struct rf_service_address a = {.family = i->ifa_addr ? i->ifa_addr->sa_family
								     : 0};

		if (a.family == AF_INET)
			a.ip.s6_addr32[0] =
				((struct sockaddr_in *)i->ifa_addr)->sin_addr.s_addr;
		else if (a.family == AF_INET6)
			a.ip = ((struct sockaddr_in6 *)i->ifa_addr)->sin6_addr;
		if (a.family == AF_INET ||
		    (a.family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&a.ip)))
			state = test(&a, port, (int)get_remaining_ms(run));
	}
	freeifaddrs(all);
	return state;
}

/*
 * A restart cannot correct the addresses on which a server listens, so any address of this host
 * suffices. The probe of a standby reports a server that clients cannot reach.
 */
static enum rf_check_result check_port(struct check_run *run, rf_port_test_fn *test,
				       uint16_t port)
{
	const struct rf_service *s = &run->c->service;
	enum rf_port_state state = RF_PORT_CLOSED;

	for (unsigned i = 0; state == RF_PORT_CLOSED && i < s->addresses; i++)
		state = test(&s->address[i], port, (int)get_remaining_ms(run));
	if (state == RF_PORT_CLOSED)
		state = test_host_addresses(run, test, port);
	if (state == RF_PORT_UNTESTED)
		return end_check(run, RF_CHECK_UNKNOWN, "Failed to test TCP port %u: %s.", port,
				 rf_error_text(errno));
	if (state == RF_PORT_CLOSED)
		return end_check(run, RF_CHECK_FAILED, "TCP port %u refuses connections.",
				 port);
	if (state == RF_PORT_SILENT)
		return end_check(run, RF_CHECK_FAILED,
				 "The server on TCP port %u has not responded within %.1f s.",
				 port, s->check_timeout_ms / 1000.0);
	return RF_CHECK_PASSED;
}

static enum rf_check_result check_with_script(struct check_run *run, struct rf_script *script,
					      const char *text)
{
	const char *space = script->profile ? " of " : "";
	const char *name = script->profile ? script->profile->name : "";
	int status;

	script->timeout_ms = get_remaining_ms(run);
	status = rf_script_run(script, text);
	if (!status)
		return RF_CHECK_PASSED;
	if (status == -ETIMEDOUT)
		return end_check(run, RF_CHECK_FAILED,
				 "The check%s%.40s has not ended within %.1f s.", space, name,
				 run->c->service.check_timeout_ms / 1000.0);
	if (status == EX_TEMPFAIL)
		return end_check(run, RF_CHECK_BUSY, "The server is not ready. %s",
				 script->message);
	if (status == RF_SCRIPT_CANNOT_EXECUTE || status == RF_SCRIPT_NOT_FOUND || status < 0)
		return end_check(run, RF_CHECK_UNKNOWN, "The check%s%.40s cannot run. %s",
				 space, name, script->message);
	return end_check(run, RF_CHECK_FAILED, "The check%s%.40s has failed. %s", space, name,
			 script->message);
}

static enum rf_check_result check_with_facts(struct check_run *run, struct rf_script *script)
{
	const struct rf_server_profile *p = script->profile;
	enum rf_check_result result = RF_CHECK_PASSED;

	for (unsigned i = 0; p->checks_connections && !result && i < script->facts->ports; i++)
		result = check_port(run, rf_port_test_server, script->facts->port[i]);
	return result || !*p->check ? result : check_with_script(run, script, p->check);
}

static enum rf_check_result check_profile(struct check_run *run, unsigned index)
{
	struct rf_check *c = run->c;
	struct rf_profile_facts *facts = &c->facts[index];
	struct rf_script script = {
		.service = &c->service, .profile = &c->profiles.profile[index], .facts = facts};
	const struct rf_profile_facts previous = *facts;
	const long long previous_ms = c->facts_ms[index];
	const enum rf_check_result result =
		previous_ms ? check_with_facts(run, &script) : RF_CHECK_UNKNOWN;

	if (previous_ms && (!result || rf_boot_ms() >= run->end_ms ||
			    rf_boot_ms() - previous_ms < FACTS_AFTER_FAILURE_MS))
		return result;
	script.timeout_ms = get_remaining_ms(run);
	if (!rf_script_get_facts(&script, facts))
		return previous_ms ? result
				   : end_check(run, result, "The check of %.40s cannot run. %s",
					       script.profile->name, script.message);
	c->facts_ms[index] = rf_boot_ms();
	if (previous_ms && !memcmp(&previous, facts, sizeof(previous)))
		return result;
	return check_with_facts(run, &script);
}

enum rf_check_result rf_check_run(struct rf_check *c, char text[RF_CHECK_TEXT_BYTES])
{
	const struct rf_service *s = &c->service;
	char latest[RF_CHECK_TEXT_BYTES];
	struct check_run run = {c, rf_boot_ms() + s->check_timeout_ms, latest};
	enum rf_check_result worst = RF_CHECK_PASSED;

	*text = 0;
	reload_profiles(c);
	/* A check that cannot run must not hide the failure of another one. */
	for (unsigned i = 0; i < c->profiles.count + 2 && (!worst || worst == RF_CHECK_UNKNOWN);
	     i++) {
		enum rf_check_result result = RF_CHECK_PASSED;

		if (i == 0 && s->check_port)
			result = check_port(&run, rf_port_test_listener,
					    (uint16_t)s->check_port);
		else if (i == 1 && has_own_command(s))
			result = check_with_script(&run, &(struct rf_script){.service = s},
						   s->check);
		else if (i >= 2 && uses_profile_check(c, &c->profiles.profile[i - 2]))
			result = check_profile(&run, i - 2);
		if (result) {
			worst = result;
			strcpy(text, latest);
		}
	}
	return worst;
}
