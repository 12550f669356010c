/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads the service files. A worker first derives the units from them, so that no unit starts
 * before its drop-in is in force. See definitions.h.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>

#include "daemon/service/systemd/sync.h"
#include "definitions.h"
#include "fronts.h"
#include "run_files.h"
#include "volume.h"
#include "worker.h"

/* An editor may replace a file in several steps. */
#define SETTLE_MS 50
#define CONVERSION_RETRY_MS 1000
#define FAILURE_RETRY_MS 30000

static struct worker syncer;
static sd_event_source *file_watch;
static bool is_outdated = true, is_converted, was_conversion;
static long long sync_ms; /* The time of the next synchronization; 0 = none is needed. */

void definitions_invalidate(void)
{
	is_outdated = supervisor.has_news = true;
}

bool definitions_are_current(void)
{
	return !is_outdated && !supervisor.awaits_files;
}

static int on_file_event(sd_event_source *source, const struct inotify_event *event,
			 void *unused)
{
	(void)source;
	(void)unused;
	if (event->mask & (IN_DELETE_SELF | IN_MOVE_SELF | IN_IGNORED))
		file_watch = sd_event_source_disable_unref(file_watch);
	definitions_invalidate();
	return 0;
}

/* The directory appears with the first service. */
static void watch_files(void)
{
	static long long retry_ms;

	if (file_watch || (!is_outdated && supervisor.now_ms < retry_ms))
		return;
	retry_ms = supervisor.now_ms + CONVERSION_RETRY_MS;
	if (sd_event_add_inotify(supervisor.loop, &file_watch, RF_SERVICES_DIR,
				 IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_CREATE |
					 IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR,
				 on_file_event, NULL) < 0)
		return;
	sd_event_source_set_priority(file_watch, SD_EVENT_PRIORITY_IMPORTANT);
	is_outdated = true;
}

/* A setup that runs on each host finds the IDs only on the host with the data. */
static uint64_t digest_shared_keys(struct rf_service definition)
{
	definition.ids = 0;
	return rf_service_digest(&definition);
}

static void set_definition(struct service *s, const struct rf_service *definition)
{
	const uint64_t digest = digest_shared_keys(*definition);

	s->context.service = *definition;
	s->digest = (uint32_t)(digest ^ digest >> 32) ?: 1;
	fronts_init(s);
}

/* The service starts with the definition that an earlier supervisor has applied. */
static struct service *add_service(const struct rf_service *definition)
{
	struct service *s = require_memory(calloc(1, sizeof(*s))), **end = &supervisor.services;

	s->saved = run_files_map(definition);
	s->m = &s->saved->machine;
	s->volume = volume_get(s->saved->definition.volume);
	set_definition(s, &s->saved->definition);
	while (*end)
		end = &(*end)->next;
	return *end = s;
}

static bool has_other_storage(const struct rf_service *a, const struct rf_service *b)
{
	bool differs = strcmp(a->vg, b->vg) || strcmp(a->mount_options, b->mount_options) ||
		       a->mounts != b->mounts || a->binds != b->binds;

	for (unsigned i = 0; !differs && i < a->mounts; i++)
		differs = strcmp(a->mount[i].path, b->mount[i].path) ||
			  strcmp(a->mount[i].lv, b->mount[i].lv) ||
			  a->mount[i].device != b->mount[i].device;
	for (unsigned i = 0; !differs && i < a->binds; i++)
		differs = strcmp(a->bind[i].path, b->bind[i].path) ||
			  strcmp(a->bind[i].source, b->bind[i].source);
	return differs;
}

/* A service that moves to another volume is removed, and is added again afterwards. */
static void compare_service(struct service *s, const struct rf_service_entry *e)
{
	const struct rf_service *now = &s->context.service;
	const bool was_removed = s->is_removed;

	free(s->changed);
	s->changed = NULL;
	s->is_replaced = false;
	s->is_removed = !e || (e->is_usable && strcmp(e->service.volume, now->volume));
	if (s->is_removed) {
		fronts_prepare_removal(s);
		return;
	}
	if (was_removed)
		fronts_init(s);
	if (*e->problem && strcmp(e->problem, s->file_problem))
		journal(SD_WARNING, "%s", e->problem);
	strcpy(s->file_problem, e->problem);
	if (!e->is_usable || (rf_service_digest(&e->service) == rf_service_digest(now) &&
			      !strcmp(e->service.interface, now->interface)))
		return;
	s->changed = require_memory(malloc(sizeof(*s->changed)));
	*s->changed = e->service;
	s->is_replaced = has_other_storage(now, s->changed);
}

static bool is_known_service(const char *name)
{
	each_service (s)
		if (!strcmp(service_name(s), name))
			return true;
	return false;
}

/*
 * Takes over a service that was removed while no supervisor ran, so that it stops as usual. Its
 * records in /run suffice for that, even if another release has saved its definition.
 */
static void add_removed_service(void *list, const char *name, const char *volume)
{
	char ignored[RF_SERVICE_ERROR_BYTES];
	struct rf_service definition;

	if (!is_known_service(name) && !rf_service_find(list, name) &&
	    !rf_service_init(&definition, name, ignored) &&
	    !rf_service_set(&definition, "volume", volume, ignored))
		run_files_restore_fronts(add_service(&definition));
}

static bool load_services(void)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;

	if (rf_service_load_all(&list, 0, error)) {
		journal(SD_ERR, "%s", error);
		return false;
	}
	for (const struct rf_service_entry *e = list.entry; e < list.entry + list.count; e++)
		if (is_known_service(e->service.name) ||
		    rf_service_awaits_conversion(e->service.name))
			continue;
		else if (e->is_usable)
			add_service(&e->service);
		else
			journal(SD_ERR, "%s", e->problem);
	run_files_visit_services(add_removed_service, &list);
	each_service (s)
		compare_service(s, rf_service_find(&list, service_name(s)));
	rf_service_list_free(&list);
	return true;
}

static void finish_sync(void)
{
	const int rc = syncer.reply.result;

	if (rc && rc != -EAGAIN)
		journal(SD_ERR, "%s", syncer.reply.text);
	is_converted |= was_conversion && !rc;
	if (rc)
		sync_ms = supervisor.now_ms +
			  (rc == -EAGAIN ? CONVERSION_RETRY_MS : FAILURE_RETRY_MS);
	if (is_outdated)
		return;
	if (!load_services())
		sync_ms = supervisor.now_ms + FAILURE_RETRY_MS;
	supervisor.awaits_files = false;
	supervisor.has_services = true;
	each_service (s)
		s->needs_members = true;
}

static void synchronize_units(void)
{
	static const struct task_context no_context;

	if (worker_collect(&syncer)) {
		supervisor.is_syncing = false;
		finish_sync();
		worker_kill(&syncer);
	}
	if (is_outdated) {
		is_outdated = false;
		supervisor.awaits_files = true;
		sync_ms = supervisor.now_ms + (supervisor.has_services ? SETTLE_MS : 0);
	}
	/* The reload may have added a unit behind an umbrella unit, which needs a guard. */
	if (supervisor.has_reloaded && supervisor.services && !sync_ms)
		sync_ms = supervisor.now_ms + SETTLE_MS;
	if (!sync_ms && supervisor.has_daemon && !is_converted && worker_is_idle(&syncer))
		sync_ms = supervisor.now_ms;
	if (!sync_ms || !worker_is_idle(&syncer) || !has_time_come(sync_ms))
		return;
	sync_ms = 0;
	supervisor.is_syncing = true;
	was_conversion = supervisor.has_daemon && !is_converted;
	worker_submit(&syncer, "ringfence-sync", &no_context,
		      &(struct task_request){.kind = TASK_SYNC, .converts = was_conversion});
}

static bool has_stopped(const struct service *s)
{
	return !machine_has_parts(s->m) && !s->m->stop_ms && !s->m->is_ready;
}

static bool has_idle_steps(const struct service *s)
{
	return s->is_adopted && worker_is_idle(&s->worker[WORKER_STORAGE]) &&
	       worker_is_idle(&s->worker[WORKER_ADDRESSES]);
}

static void end_workers(struct service *s)
{
	for (struct worker *w = s->worker; w < s->worker + WORKER_ROLES; w++) {
		worker_kill(w);
		w->start_ms = 0;
	}
}

/* The start of the addresses adds the new ones and removes the old ones. */
static void apply_change(struct service *s)
{
	journal(SD_INFO, "%s: Applying the changed service file.", service_name(s));
	end_workers(s);
	s->saved->definition = *s->changed;
	set_definition(s, s->changed);
	free(s->changed);
	s->changed = NULL;
	/* A cover of a former mount point can be removed only now. */
	if (s->is_replaced)
		definitions_invalidate();
	s->is_replaced = s->is_prepared = false;
	s->needs_members = s->m->addresses.is_outdated = true;
	s->next_rehearsal_ms = 0;
	if (s->m->is_exhausted)
		machine_revive(s->m);
}

void definitions_maintain(void)
{
	watch_files();
	synchronize_units();
	for (struct service **link = &supervisor.services, *s; (s = *link);) {
		if (s->changed && has_idle_steps(s) && (!s->is_replaced || has_stopped(s)))
			apply_change(s);
		if (!s->is_removed || !has_idle_steps(s) || !has_stopped(s) ||
		    !fronts_are_stopped(s)) {
			link = &s->next;
			continue;
		}
		journal(SD_INFO, "%s: The service has been removed.", service_name(s));
		*link = s->next;
		end_workers(s);
		run_files_remove(s);
		free(s);
		definitions_invalidate();
	}
}
