/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recovers the definition of a service from the files of release 0.4.0. See old_service.h. */
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/service/text_file.h"
#include "guards.h"
#include "old_service.h"
#include "ringfence/claim.h"

#define MANIFEST_HEADER "# Lists the files of this service"
#define TRAILER "\n# By `ringfence setup`, which keeps a file that was edited. Checksum "
#define START_STEP "ExecStart=/etc/ringfence/steps/"
#define VALUE_BYTES RF_SERVICE_COMMAND_BYTES

bool old_service_load(struct old_service *old, const char *name)
{
	char path[PATH_MAX], ignored[RF_SERVICE_ERROR_BYTES], *rest;

	*old = (struct old_service){0};
	if (strlen(name) >= sizeof(old->name) || name[strcspn(name, "~#")] || *name == '.')
		return false;
	strcpy(old->name, name);
	rf_text_file_read(rf_service_path(path, RF_SERVICES_DIR "/%s", name), &old->manifest,
			  ignored);
	if (!old->manifest || strncmp(old->manifest, MANIFEST_HEADER, strlen(MANIFEST_HEADER)))
		return false;
	for (char *line = strtok_r(old->manifest, "\r\n", &rest);
	     line && old->lines < sizeof(old->line) / sizeof(*old->line);
	     line = strtok_r(NULL, "\r\n", &rest))
		if (sscanf(line, "volume %63s", old->volume) != 1)
			old->line[old->lines++] = line;
	return true;
}

bool old_file_is_edited(const char *text)
{
	const char *trailer = strstr(text, TRAILER);
	char checksum[10];

	if (!trailer)
		return true;
	snprintf(checksum, sizeof(checksum), "%08x\n",
		 rf_crc32c(text, (size_t)(trailer - text)));
	return strcmp(trailer + strlen(TRAILER), checksum);
}

struct translation {
	struct rf_service *service;
	sd_bus *bus;
	char *error;
	int rc;
	/* Holds the units that the target wants, and then those that only have a drop-in. */
	unsigned units;
	char unit[2 * RF_SERVICE_UNITS_MAX][RF_SERVICE_UNIT_BYTES];
};

static void set_key(struct translation *t, const char *key, const char *value)
{
	t->rc = t->rc ?: rf_service_set(t->service, key, value, t->error);
}

static void add_unit(struct translation *t, const char *unit)
{
	for (unsigned i = 0; i < t->units; i++)
		if (!strcmp(t->unit[i], unit))
			return;
	if (t->units < sizeof(t->unit) / sizeof(*t->unit))
		snprintf(t->unit[t->units++], sizeof(*t->unit), "%.255s", unit);
}

/* Decodes a quoted argument of a unit file in place. */
static char *unquote_argument(char *text)
{
	char *to = text;
	unsigned byte;

	for (const char *c = text; *c && *c != '"'; c += 1 + (c[1] == *c && strchr("%$", *c))) {
		*to++ = *c;
		if (sscanf(c, "\\x%2x", &byte) == 1 && c[3]) {
			to[-1] = (char)byte;
			c += 3;
		}
	}
	*to = 0;
	return text;
}

/* The device is /dev/ringfence/VOLUME/NUMBER, /dev/GROUP/LV or /dev/GROUP. */
static void translate_mount(struct translation *t, char *line)
{
	char device[300], directory[300], value[VALUE_BYTES], *options = strchr(line, '"');
	const char *source;

	if (sscanf(line, START_STEP "filesystem start /dev/%299s %299s", device, directory) !=
	    2)
		return;
	source = strrchr(device, '/');
	snprintf(value, sizeof(value), "%s:%s", source ? source + 1 : "", directory);
	set_key(t, "mount", value);
	if (options && *unquote_argument(options + 1))
		set_key(t, "mount-options", options + 1);
}

static void translate_unit_line(struct translation *t, const char *path, char *line)
{
	char value[VALUE_BYTES];

	if (sscanf(line, START_STEP "volume-group start %*s %255s", value) == 1)
		set_key(t, "vg", value);
	if (!fnmatch("*.target", path, 0) && sscanf(line, "Wants=%255s", value) == 1)
		add_unit(t, value);
	if (!fnmatch("*.service.d/*", path, 0) &&
	    sscanf(line, "TimeoutStopSec=%20[0-9]m", value) == 1 && !fnmatch("*ms", line, 0))
		set_key(t, "stop-timeout", strchr(line, '=') + 1);
	if (!fnmatch("*-address.service", path, 0)) {
		if (sscanf(line, "Environment=INTERFACE=%255s", value) == 1)
			set_key(t, "interface", value);
		if (sscanf(line, "Environment=\"ADDRESSES=%1023[^\"]", value) == 1)
			set_key(t, "address", value);
	}
	translate_mount(t, line);
}

static void translate_unit_file(struct translation *t, const char *path)
{
	char full[PATH_MAX], *text, *rest;
	const ssize_t bytes =
		rf_text_file_read(rf_service_path(full, "%s", path), &text, t->error);

	if (bytes < 0) {
		t->rc = (int)bytes;
		return;
	}
	for (char *line = strtok_r(text, "\r\n", &rest); line;
	     line = strtok_r(NULL, "\r\n", &rest))
		translate_unit_line(t, path, line);
	free(text);
}

static bool has_gateway(const struct rf_service *s, const char *address)
{
	for (unsigned i = 0; i < s->gateways; i++)
		if (!strcasecmp(s->gateway[i].text, address))
			return true;
	return false;
}

static void translate_manifest_line(struct translation *t, const char *line)
{
	char word[64], value[VALUE_BYTES];
	unsigned id;

	if (sscanf(line, "failover %63s", word) == 1)
		set_key(t, "failover", word);
	if (sscanf(line, "network %*s %63s", word) == 1 && !has_gateway(t->service, word))
		set_key(t, "gateway", word);
	if (sscanf(line, "owner %63s %u", word, &id) == 2 ||
	    sscanf(line, "group %63s %u", word, &id) == 2) {
		snprintf(value, sizeof(value), "%s:%s:%u", *line == 'g' ? "group" : "user",
			 word, id);
		/* An ID that the file cannot express is merely no longer compared. */
		rf_service_set(t->service, "id", value, t->error);
	}
	if (!t->rc && !fnmatch(RF_UNITS_DIR "/*", line, 0))
		translate_unit_file(t, line);
}

/* Release 0.4.0 listed the service of a timer as a unit, and so ran the job at each start. */
static bool is_job_of_timer(struct translation *t, const char *unit)
{
	struct rf_bus_object o = {.bus = t->bus};
	char type[PATH_MAX], *path, **triggers;
	bool is_job = false;

	if (!t->bus || sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", unit, &path) < 0)
		return false;
	o.path = path;
	triggers = rf_bus_get_list(&o, "Unit.TriggeredBy");
	for (unsigned i = 0; i < t->service->jobs; i++)
		is_job |= rf_bus_list_has(triggers, t->service->job[i]);
	is_job = is_job && !strcmp(rf_bus_get_text(&o, "Service.Type", type), "oneshot") &&
		 !rf_bus_get_number(&o, "Service.RemainAfterExit", 'b');
	if (o.has_failed)
		t->rc = rf_errmsg(t->error, RF_SERVICE_ERROR_BYTES, -EIO,
				  "systemd did not describe %s.", unit);
	rf_bus_free_list(triggers);
	free(path);
	return is_job;
}

static void translate_units(struct translation *t, const struct old_service *old)
{
	char unit[RF_SERVICE_UNIT_BYTES + 2];

	for (unsigned i = 0; i < old->lines; i++)
		if (!fnmatch("*.@(service|socket|timer|path).d/*", old->line[i],
			     FNM_EXTMATCH) &&
		    sscanf(old->line[i], RF_UNITS_DIR "/%257[^/]", unit) == 1 &&
		    strchr(unit, '.')) {
			*strrchr(unit, '.') = 0;
			if (!rf_unit_is_infrastructure(unit))
				add_unit(t, unit);
		}
	for (unsigned i = 0; i < t->units; i++)
		if (!fnmatch("*.timer", t->unit[i], 0))
			set_key(t, "job", t->unit[i]);
	for (unsigned i = 0; i < t->units; i++)
		if (fnmatch("*.timer", t->unit[i], 0) && !is_job_of_timer(t, t->unit[i]))
			set_key(t, "unit", t->unit[i]);
}

int old_service_translate(const struct old_service *old, sd_bus *bus, struct rf_service *s,
			  char *error)
{
	struct translation t = {.service = s,
				.bus = bus,
				.error = error,
				.rc = rf_service_init(s, old->name, error)};

	s->failover = 0; /* A manifest without that line disables the checks. */
	set_key(&t, "volume", old->volume);
	for (unsigned i = 0; !t.rc && i < old->lines; i++)
		translate_manifest_line(&t, old->line[i]);
	if (!t.rc)
		translate_units(&t, old);
	return t.rc ?: rf_service_validate(s, error);
}
