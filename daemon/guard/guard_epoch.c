/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Performs the steps of an epoch that can block, in the second thread of its guard. */
#include <argz.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/cache/page_cache.h"
#include "daemon/lib/cache/thaw.h"
#include "daemon/lib/cache/users.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/stop/writeback.h"
#include "guard.h"
#include "ringfence/error.h"

#define PROGRESS_INTERVAL_MS 500

static const char *get_gates(const struct rf_guard_epoch_request *q)
{
	return q->paths + q->devices_bytes;
}

static struct rf_volume_storage describe_storage(const struct rf_guard_epoch *e,
						 const struct rf_guard_epoch_request *q)
{
	if (!(q->flags & RF_GUARD_USES_SERVER))
		return (struct rf_volume_storage){.volume = e->volume,
						  .devices = q->paths,
						  .devices_bytes = q->devices_bytes};
	/* The devices of a service are gone when the writeback is repeated. */
	return (struct rf_volume_storage){.volume = e->volume,
					  .uses_server = !rf_writeback_has_service(e->volume),
					  .quorum_disks = q->paths,
					  .quorum_disks_bytes = q->devices_bytes};
}

static void report_progress(void *epoch, const char *awaited)
{
	struct rf_guard_epoch *e = epoch;
	struct rf_guard_reply r = {.kind = RF_GUARD_PROGRESS};

	if (rf_boot_ms() - e->reported_ms < PROGRESS_INTERVAL_MS)
		return;
	e->reported_ms = rf_boot_ms();
	snprintf(r.text, sizeof(r.text), "%s", awaited);
	(void)!write(e->reports, &r, sizeof(r));
}

static void thaw_storage(const struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q,
			 int witness)
{
	const struct rf_volume_storage storage = describe_storage(e, q);
	struct rf_volume_devices list;
	size_t bytes = 0;

	/* An incomplete list is still useful, and the writeback reports the error. */
	(void)rf_volume_list_devices(&storage, &list);
	for (size_t n = argz_count(list.paths, list.bytes) - list.doubtful; n; n--)
		bytes += strlen(list.paths + bytes) + 1;
	rf_stack_thaw(list.paths, bytes, witness);
	free(list.paths);
}

/* A thaw waits for hung storage, so its repetitions would otherwise accumulate. */
void rf_guard_epoch_thaw(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q)
{
	if (e->has_thaw && !poll(&(struct pollfd){.fd = e->thaw[0]}, 1, 0))
		return;
	if (e->has_thaw)
		close(e->thaw[0]);
	e->has_thaw = !pipe2(e->thaw, O_CLOEXEC);
	if (!e->has_thaw)
		return;
	thaw_storage(e, q, e->thaw[1]);
	close(e->thaw[1]);
}

static void end_epoch_work(struct rf_guard_epoch *e)
{
	rf_units_end_hold();
	rf_watch_end(&e->watch);
	e->epoch = 0;
}

/* Only the lost guard could have confirmed the earlier writes (rule LOCK_WRITEBACK). */
static void begin_epoch_work(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q)
{
	end_epoch_work(e);
	e->epoch = q->epoch;
	e->units = (struct rf_unit_stop){.volume = e->volume,
					 .kill_ns = &e->kill_ns,
					 .on_wait = report_progress,
					 .ctx = e};
	if (q->flags & RF_GUARD_WAS_WATCHED)
		strcpy(e->watch.error, RF_GUARD_REPLACED_TEXT);
}

static void watch_devices(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q,
			  struct rf_guard_reply *r)
{
	int rc;

	e->watch.keeps_older_errors = rf_boot_ns() >= q->first_write_ns;
	rc = q->gates_bytes ? rf_watch_begin(&e->watch, get_gates(q), q->gates_bytes)
			    : rf_watch_begin(&e->watch, q->paths, q->devices_bytes);
	if (rc)
		snprintf(r->text, sizeof(r->text), "Failed to open a device: %s.",
			 rf_error_text(-rc));
}

static struct rf_writeback describe_writeback(struct rf_guard_epoch *e,
					      const struct rf_guard_epoch_request *q)
{
	return (struct rf_writeback){.watch = &e->watch,
				     .stall_ms = q->stall_ms,
				     .on_wait = report_progress,
				     .ctx = e};
}

/* The watch keeps any failure for the last writeback. */
static void write_back_early(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q)
{
	struct rf_writeback preliminary = describe_writeback(e, q);
	const struct rf_volume_storage storage = describe_storage(e, q);
	char error[RF_WRITEBACK_TEXT_BYTES];

	preliminary.is_preliminary = true;
	(void)rf_volume_write_back(&storage, preliminary, error);
}

static void prepare_stop(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q)
{
	if (q->flags & RF_GUARD_HAS_UNITS)
		rf_units_hold(e->volume);
	/* The supervisor unmounts only after the writeback. */
	if (e->watch.devices && !rf_writeback_has_service(e->volume) &&
	    rf_watch_filesystems(&e->watch))
		write_back_early(e, q);
}

static void write_back_and_unmount(struct rf_guard_epoch *e,
				   const struct rf_guard_epoch_request *q,
				   struct rf_guard_reply *r)
{
	const struct rf_volume_storage storage = describe_storage(e, q);
	struct rf_writeback writeback = describe_writeback(e, q);
	char warning[RF_WRITEBACK_TEXT_BYTES] = "";
	bool is_written;

	/* A script may have frozen its filesystem. The thaw would delay a service's unmount. */
	if (e->watch.devices && !rf_writeback_has_service(e->volume))
		thaw_storage(e, q, -1);
	writeback.warning = warning;
	is_written = rf_volume_write_back(&storage, writeback, r->text);
	/* A process that kept a filesystem busy may have written until it was killed. */
	if (is_written && q->flags & RF_GUARD_HAS_UNITS && rf_units_stop_storage(&e->units))
		is_written = rf_volume_write_back(&storage, writeback, r->text);
	if (is_written)
		snprintf(r->text, sizeof(r->text), "%s", *warning ? warning : e->units.defect);
	else
		r->error = EREMOTEIO;
}

static int store_user(const struct rf_user *user, void *text)
{
	strcpy(text, user->text);
	return 1;
}

static bool find_user(struct rf_user_search search, char *text)
{
	int rc;

	search.visit = store_user;
	search.ctx = text;
	rc = rf_users_visit(&search);
	if (rc < 0)
		snprintf(text, RF_USER_TEXT_BYTES, "an unknown user (%s)", rf_error_text(-rc));
	return rc;
}

/*
 * The next epoch needs new gates, which even a reader prevents. Without a fence, a program may
 * keep a device open between its leaderships.
 */
static bool find_device_user(const struct rf_guard_epoch_request *q, char *text)
{
	if (q->flags & RF_GUARD_ALLOWS_OPENERS)
		return find_user((struct rf_user_search){.devices = q->paths,
							 .devices_bytes = q->devices_bytes,
							 .kinds = RF_USER_MOUNT},
				 text);
	if (q->gates_bytes)
		return find_user((struct rf_user_search){.devices = get_gates(q),
							 .devices_bytes = q->gates_bytes,
							 .kinds = RF_USER_ANY,
							 .includes_readers = true},
				 text);
	return rf_users_find_leftover(q->paths, q->devices_bytes, text);
}

static void find_leftover(const struct rf_guard_epoch *e,
			  const struct rf_guard_epoch_request *q, struct rf_guard_reply *r)
{
	if (rf_guard_jobs_find(e->directory, e->volume, r->text) ||
	    (q->flags & RF_GUARD_OWNS_DEVICES && find_device_user(q, r->text)))
		r->error = EBUSY;
	if (r->error || !(q->flags & RF_GUARD_HAS_UNITS) ||
	    !rf_writeback_has_service(e->volume))
		return;
	snprintf(r->text, sizeof(r->text), "a service's device in /dev/ringfence/%s",
		 e->volume);
	r->error = EBUSY;
}

void rf_guard_epoch_serve(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q,
			  struct rf_guard_reply *r)
{
	if (q->flags & RF_GUARD_SAVE) {
		if (e->watch.devices)
			write_back_early(e, q);
		return;
	}
	if (q->flags & RF_GUARD_END_EPOCH)
		end_epoch_work(e);
	else if (q->epoch != e->epoch)
		begin_epoch_work(e, q);
	if (q->flags & RF_GUARD_THAW)
		thaw_storage(e, q, -1);
	if (q->flags & RF_GUARD_WATCH)
		watch_devices(e, q, r);
	if (q->flags & RF_GUARD_PREPARE_STOP)
		prepare_stop(e, q);
	if (q->flags & RF_GUARD_STOP_UNITS && q->flags & RF_GUARD_HAS_UNITS)
		rf_units_stop_programs(&e->units);
	if (q->flags & RF_GUARD_WRITE_BACK)
		write_back_and_unmount(e, q, r);
	if (q->flags & RF_GUARD_FIND_LEFTOVER)
		find_leftover(e, q, r);
}

static void *run_probe(void *epoch)
{
	struct rf_guard_epoch *e = epoch;
	const struct rf_volume_storage storage = describe_storage(e, &e->probe);
	struct rf_volume_devices list;
	bool has_answered = false;

	/* A volume with `missing-devices` has data to save although a LUN has failed. */
	(void)rf_volume_list_devices(&storage, &list);
	rf_each_path (list.paths, list.bytes, path)
		has_answered = has_answered || rf_device_answers(path);
	free(list.paths);
	if (has_answered)
		(void)!write(e->reports,
			     &(struct rf_guard_reply){.kind = RF_GUARD_DEVICES_WORK},
			     sizeof(struct rf_guard_reply));
	e->is_probing = false;
	return nullptr;
}

void rf_guard_epoch_probe(struct rf_guard_epoch *e, const struct rf_guard_epoch_request *q)
{
	pthread_t thread;

	if (e->is_probing)
		return;
	memcpy(&e->probe, q, rf_guard_epoch_request_bytes(q));
	e->is_probing = true;
	if (pthread_create(&thread, nullptr, run_probe, e))
		e->is_probing = false;
	else
		pthread_detach(thread);
}
