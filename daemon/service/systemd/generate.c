/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes the units that stand for the parts of a service. They do no work themselves. The
 * supervisor starts and stops them after the fact, and a start or stop by anything else becomes
 * a request to the supervisor. No unit of the service depends on them.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "generate.h"
#include "ringfence/error.h"

/*
 * Nothing starts this target. A link in its directory makes a unit "enabled-runtime" without
 * starting it at boot. deb-systemd-invoke(1) starts only enabled units after a package upgrade.
 */
#define ENABLED_DIRECTORY "ringfence-units.target.wants"

struct generator {
	const char *directory, *supervisor;
	const struct rf_service *service;
	char path[PATH_MAX];
	char *error;
	int rc;
};

static void record_failure(struct generator *g)
{
	g->rc = rf_errmsg(g->error, RF_SERVICE_ERROR_BYTES, -errno,
			  "%.400s: Failed to write the file: %s.", g->path,
			  rf_error_text(errno));
}

/* Sets g->path, and creates the directory of that file. */
static void select_file(struct generator *g, const char *name)
{
	snprintf(g->path, sizeof(g->path), "%s/%.*s", g->directory, (int)strcspn(name, "/"),
		 name);
	if (strchr(name, '/'))
		mkdir(g->path, 0755);
	snprintf(g->path, sizeof(g->path), "%s/%s", g->directory, name);
}

__attribute__((format(printf, 3, 4))) static void write_file(struct generator *g,
							     const char *mode,
							     const char *format, ...)
{
	FILE *f = fopen(g->path, mode);
	va_list ap;

	if (!f) {
		record_failure(g);
		return;
	}
	va_start(ap, format);
	vfprintf(f, format, ap);
	va_end(ap);
	if (fclose(f))
		record_failure(g);
}

#define append(g, ...) write_file(g, "ae", __VA_ARGS__)

/* See "Unit Garbage Collection" in systemd.unit(5). A failover then need not read the unit. */
static void keep_loaded(struct generator *g, const char *unit)
{
	select_file(g, "shutdown.target.d/ringfence.conf");
	append(g, "[Unit]\nAfter=%s\n", unit);
}

/*
 * Begins the unit ringfence-OWNER-SUFFIX. It has no default dependencies, so that a shutdown
 * leaves the order of the stop to the daemon and the supervisor.
 */
static void begin_unit(struct generator *g, const char *owner, const char *suffix,
		       const char *subject)
{
	char unit[RF_SERVICE_UNIT_BYTES];

	snprintf(unit, sizeof(unit), "ringfence-%s%s", owner, suffix);
	keep_loaded(g, unit);
	select_file(g, unit);
	write_file(g, "we",
		   "# Written by ringfence-generator from " RF_SERVICES_DIR ".\n"
		   "[Unit]\nDescription=%s of ringfence %s "
		   "%s\nDocumentation=man:ringfence-services(7)\n"
		   "DefaultDependencies=no\nIgnoreOnIsolate=yes\nStartLimitIntervalSec=0\n",
		   subject, owner == g->service->volume ? "volume" : "service", owner);
}

/* The processes that served a volume before its conversion are in the cgroup of its unit. */
#define ONESHOT                                                                          \
	"\n[Service]\nType=oneshot\nRemainAfterExit=yes\nTimeoutSec=infinity\nKillMode=" \
	"process\n"
/* For the units that start together with a service, and that contain no such process. */
#define YIELDING "CPUWeight=20\n"

static void end_with_requests(struct generator *g, const char *part, const char *owner)
{
	append(g, ONESHOT "ExecStart=\"%s\" up %s %s\n", g->supervisor, part, owner);
	append(g, "ExecStop=\"%s\" down %s %s\n%s", g->supervisor, part, owner,
	       strcmp(part, "devices") ? YIELDING : "");
}

/* Ends a second name for ringfence-OWNER-PART.service. That unit requires it, so both start and
 * stop together. */
static void end_with_binding(struct generator *g, const char *owner, const char *part)
{
	append(g,
	       "BindsTo=ringfence-%s-%s.service\nAfter=ringfence-%s-%s."
	       "service\n" ONESHOT YIELDING "ExecStart=true\n",
	       owner, part, owner, part);
}

static void write_storage_units(struct generator *g)
{
	const struct rf_service *s = g->service;
	char suffix[RF_SERVICE_LVM_BYTES + 16], subject[RF_SERVICE_PATH_BYTES + 16];

	begin_unit(g, s->volume, "-device.service", "Devices");
	append(g, "Requires=ringfence-%s-cutoff.service\n", s->volume);
	end_with_requests(g, "devices", s->volume);
	append(g, "ExecReload=\"%s\" refresh %s\n", g->supervisor, s->volume);
	begin_unit(g, s->volume, "-cutoff.service", "Write access");
	end_with_binding(g, s->volume, "device");
	if (*s->vg) {
		snprintf(suffix, sizeof(suffix), "-vg-%s.service", s->vg);
		for (char *plus; (plus = strchr(suffix, '+'));)
			*plus = '_'; /* LVM allows "+" in names, but systemd does not. */
		snprintf(subject, sizeof(subject), "Volume group %s", s->vg);
		begin_unit(g, s->volume, suffix, subject);
		end_with_requests(g, "mounts", s->name);
	}
	for (unsigned i = 0; i < s->mounts; i++) {
		snprintf(suffix, sizeof(suffix), "-mount%.0u.service", i ? i + 1 : 0);
		snprintf(subject, sizeof(subject), "Filesystem %s", s->mount[i].path);
		begin_unit(g, s->name, suffix, subject);
		end_with_requests(g, "mounts", s->name);
	}
}

static void enable_unit(struct generator *g, const char *unit)
{
	char name[sizeof(ENABLED_DIRECTORY) + RF_SERVICE_UNIT_BYTES],
		target[3 + RF_SERVICE_UNIT_BYTES];

	keep_loaded(g, unit);
	snprintf(name, sizeof(name), ENABLED_DIRECTORY "/%s", unit);
	snprintf(target, sizeof(target), "../%s", unit);
	select_file(g, name);
	if (symlink(target, g->path) && errno != EEXIST)
		record_failure(g);
}

/*
 * A target cannot run a command, and systemctl waits only for the job of the target. One unit
 * therefore requests the start before the target starts. A stop has the reverse order, so it
 * needs another unit, which is ordered after the target.
 */
static void write_target_units(struct generator *g)
{
	const char *name = g->service->name;

	begin_unit(g, name, "-control.service", "Start");
	append(g, "PartOf=ringfence-%s.target\nRequires=ringfence-%s-teardown.service\n", name,
	       name);
	append(g, ONESHOT YIELDING "ExecStart=\"%s\" up service %s\n", g->supervisor, name);
	begin_unit(g, name, ".target", "All parts");
	append(g, "Requires=ringfence-%s-control.service\nAfter=ringfence-%s-control.service\n",
	       name, name);
	begin_unit(g, name, "-teardown.service", "Stop");
	append(g,
	       "BindsTo=ringfence-%s-control.service\nAfter=ringfence-%s-control.service "
	       "ringfence-%s.target\n",
	       name, name, name);
	append(g, ONESHOT "ExecStop=-\"%s\" down service %s\n", g->supervisor, name);
}

/* The services do not wait for the check of the leadership, so it yields to their mounts. */
static void lower_check_priority(struct generator *g)
{
	char name[RF_SERVICE_UNIT_BYTES];

	snprintf(name, sizeof(name), "ringfence-is-leader@%s.service.d/ringfence.conf",
		 g->service->volume);
	select_file(g, name);
	write_file(g, "we", "[Service]\n" YIELDING);
}

static void write_service_units(struct generator *g)
{
	const struct rf_service *s = g->service;

	write_storage_units(g);
	if (s->addresses) {
		begin_unit(g, s->name, "-address.service", "IP addresses");
		append(g, "Requires=ringfence-%s-announce.service\n", s->name);
		end_with_requests(g, "addresses", s->name);
		begin_unit(g, s->name, "-announce.service", "Address announcements");
		end_with_binding(g, s->name, "address");
	}
	write_target_units(g);
	lower_check_priority(g);
	for (unsigned i = 0; i < s->units; i++)
		enable_unit(g, s->unit[i]);
	for (unsigned i = 0; i < s->jobs; i++)
		enable_unit(g, s->job[i]);
}

char *rf_generated_stamp(const struct rf_service_list *list)
{
	char *text = calloc(list->count + 1, RF_NAME_BYTES + 18), *end = text;

	if (!text)
		abort();
	for (const struct rf_service_entry *e = list->entry; e < list->entry + list->count; e++)
		if (e->is_usable)
			end += sprintf(end, "%s %016" PRIx64 "\n", e->service.name,
				       rf_service_digest(&e->service));
	return text;
}

int rf_generate_units(const struct rf_service_list *list, const char *directory,
		      const char *supervisor, char error[RF_SERVICE_ERROR_BYTES])
{
	struct generator g = {.directory = directory, .supervisor = supervisor, .error = error};
	char *stamp = rf_generated_stamp(list);

	for (unsigned i = 0; i < list->count; i++) {
		g.service = &list->entry[i].service;
		if (list->entry[i].is_usable)
			write_service_units(&g);
	}
	select_file(&g, RF_GENERATED_STAMP);
	if (!g.rc)
		write_file(&g, "we", "%s", stamp);
	free(stamp);
	return g.rc;
}
