/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dispatches the tasks of a worker. See task.h. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/service/attachments.h"
#include "daemon/service/checks/probe.h"
#include "daemon/service/checks/rehearsal.h"
#include "daemon/service/step_records.h"
#include "daemon/service/steps/write_protection.h"
#include "daemon/service/systemd/sync.h"
#include "members.h"
#include "observe.h"
#include "stamps.h"
#include "tools/libringfence/client.h"

/* The bytes of the lock files that stand for the parts. */
enum { LOCK_STORAGE, LOCK_ADDRESSES };

/*
 * A worker completes its step even if the supervisor exits, and this lock makes the workers of
 * the next supervisor wait. Children do not inherit it (fcntl(2)). Returns its descriptor.
 */
static int lock_part(const char *kind, const char *name, off_t byte)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), RF_SERVICES_RUN_DIR "/.%s-%s.lock", kind, name);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	fcntl(fd, F_SETLKW, &(struct flock){.l_type = F_WRLCK, .l_start = byte, .l_len = 1});
	return fd;
}

static enum rf_step_result run_device_step(const char *volume, enum task_kind kind, char *text)
{
	const int lock = lock_part("volume", volume, LOCK_STORAGE);
	const enum rf_step_result result =
		kind == TASK_START_DEVICES ? rf_devices_start(volume, text)
		: kind == TASK_STOP_GROUPS ? rf_groups_deactivate(volume, text)
					   : rf_devices_stop(volume, text);

	close(lock);
	return result;
}

static enum rf_step_result run_service_step(const struct rf_service *s,
					    const struct task_request *q, char *text)
{
	const bool is_storage =
		q->kind == TASK_START_FILESYSTEMS || q->kind == TASK_STOP_FILESYSTEMS;
	const int lock =
		lock_part("service", s->name, is_storage ? LOCK_STORAGE : LOCK_ADDRESSES);
	enum rf_step_result result;

	if (q->kind == TASK_START_ADDRESSES)
		result = rf_addresses_start(s, q->takeover_ms, text);
	else if (q->kind == TASK_STOP_ADDRESSES)
		result = rf_addresses_stop(s->volume, s->name, text);
	else if (q->kind == TASK_STOP_FILESYSTEMS)
		result = rf_filesystems_stop(s->volume, s->name, text);
	else if (!(result = rf_filesystems_start(s, text)) && q->has_filesystems &&
		 rf_filesystems_observe(s, text) != RF_PART_WORKING)
		result = RF_STEP_FAILED;
	close(lock);
	return result;
}

static void adopt_parts(const struct rf_service *s, struct task_reply *r)
{
	int lock;

	close(lock_part("service", s->name, LOCK_STORAGE));
	close(lock_part("service", s->name, LOCK_ADDRESSES));
	/* Devices look broken while another service of the volume adopts them. */
	lock = lock_part("volume", s->volume, LOCK_STORAGE);
	rf_steps_adopt(s);
	r->observation.devices = rf_devices_observe(s->volume, r->text);
	r->observation.devices_epoch = rf_devices_get_epoch(s->volume);
	close(lock);
	/* The records decide whether a part exists, because the definition may no longer list
	 * it. */
	r->observation.filesystems =
		access(rf_service_record(s->volume, s->name, "mounts"), F_OK)
			? RF_PART_ABSENT
			: rf_filesystems_observe(s, r->text);
	r->observation.addresses =
		access(rf_service_record(s->volume, s->name, "addresses"), F_OK)
			? RF_PART_ABSENT
			: rf_addresses_observe(s, r->text);
}

/* The services are loaded first, so that each valid file becomes the last valid version. */
static int sync_units(bool converts, char *error)
{
	char sync_error[RF_SERVICE_ERROR_BYTES];
	const int conversion_rc = converts ? rf_service_convert_all(error) : 0;
	struct rf_service_list list;
	int rc = rf_service_load_all(&list, RF_SERVICE_REMEMBER, sync_error);

	if (!rc) {
		/* A unit may be about to start on a directory that has left its service. */
		if (rf_mount_points_release(&list, sync_error))
			fprintf(stderr, "%s\n", sync_error);
		rf_service_list_free(&list);
		rc = rf_service_sync_units(sync_error);
	}
	if (rc)
		strcpy(error, sync_error);
	return rc ?: conversion_rc;
}

/* A worker serves one definition, so it loads the profiles once. */
static struct rf_check *get_check(const struct rf_service *s)
{
	static struct rf_check check;

	if (!*check.service.name)
		rf_check_init(&check, s);
	return &check;
}

struct lun_list {
	unsigned count;
	char path[RF_DEVICES_MAX][sizeof(((struct rf_ctl_device *)0)->path)];
	char *item[RF_DEVICES_MAX + 1];
};

static void add_lun(void *list, const union rf_ctl_packet *row)
{
	struct lun_list *l = list;

	if (row->h.kind != RF_CTL_ROW_DEVICE || *row->device.path != '/' ||
	    l->count == RF_DEVICES_MAX)
		return;
	l->item[l->count] = strcpy(l->path[l->count], row->device.path);
	l->item[++l->count] = NULL;
}

/* Without a daemon, the list is empty, and only the directories are checked. */
static int check_fstab(const struct rf_service *s, char *text)
{
	static struct lun_list luns;
	struct rf_ctl_request q = {.verb = RF_CTL_DEVICES};
	const int fd = rf_ctl_connect(RF_CTL_PATH);
	struct rf_ctl_done done;

	luns.count = 0;
	*luns.item = NULL;
	strcpy(q.volume, s->volume);
	if (fd >= 0 && !rf_ctl_send(fd, &q, NULL, 0))
		rf_ctl_read_reply(fd, RF_CTL_REPLY_TIMEOUT_MS, add_lun, &luns, &done);
	if (fd >= 0)
		close(fd);
	return rf_service_check_fstab(s, luns.item, text);
}

static bool has_step_obstacle(const struct rf_service *s, uint32_t flags, char *text)
{
	return rf_steps_rehearse(s, text) || check_fstab(s, text) ||
	       (flags & RF_ORDER_USES_EXT4 && rf_steps_rehearse_type("ext4", text)) ||
	       (flags & RF_ORDER_USES_XFS && rf_steps_rehearse_type("xfs", text));
}

/* The files decide, because the definition of this worker may be outdated. */
static enum rf_step_result protect_mount_points(const char *name,
						const struct rf_service_list *all, char *text)
{
	const struct rf_service_entry *e = rf_service_find(all, name);
	enum rf_step_result result;
	int lock;

	if (!e || !e->is_usable || !rf_mount_points_protect(&e->service, false, text))
		return RF_STEP_OK;
	lock = lock_part("service", name, LOCK_STORAGE);
	result = rf_mount_points_protect(&e->service, true, text);
	close(lock);
	return result;
}

static void rehearse_start(const struct rf_service *s, uint32_t flags, struct task_reply *r)
{
	static struct rf_rehearsal rehearsal;
	struct findings *f = &r->findings;
	struct rf_service_list all;
	const bool has_all = !rf_service_load_all(&all, 0, r->text);
	const bool is_writable = has_all && protect_mount_points(s->name, &all, r->text);

	r->result = !rf_rehearse_service(&rehearsal, s, has_all ? &all : NULL);
	if (has_all)
		rf_service_list_free(&all);
	f->finding = rehearsal.finding;
	strcpy(f->text, rehearsal.text);
	f->files = rehearsal.files;
	memcpy(f->file, rehearsal.file, sizeof(f->file));
	if (f->finding == RF_FINDING_IDS ||
	    (!is_writable && !has_step_obstacle(s, flags, r->text)))
		return;
	f->finding = RF_FINDING_CANNOT_START;
	snprintf(f->text, sizeof(f->text), "%.*s", (int)sizeof(f->text) - 1, r->text);
}

/* Runs the tasks whose reply is only a result and a text. */
static int run_plain_task(const struct task_context *c, const struct task_request *q,
			  char *text)
{
	const struct rf_service *s = &c->service;

	switch (q->kind) {
	case TASK_SYNC:
		return sync_units(q->converts, text);
	case TASK_PREPARE:
		rf_steps_prepare(s);
		return 0;
	case TASK_START_DEVICES:
	case TASK_STOP_DEVICES:
	case TASK_STOP_GROUPS:
		return (int)run_device_step(s->volume, q->kind, text);
	case TASK_CUT_DEVICES:
		return (int)rf_devices_cut(s->volume, text);
	case TASK_LOAD_STAMPS:
		stamps_load(c, q->timers);
		return 0;
	case TASK_SAVE_STAMPS:
		stamps_save(c);
		return 0;
	case TASK_PREPARE_CHECK:
		rf_check_prepare(get_check(s));
		return 0;
	case TASK_CHECK:
		return (int)rf_check_run(get_check(s), text);
	case TASK_PROBE:
		return !rf_probe_service(get_check(s), q->orders.leader_host,
					 q->orders.leader_links, text);
	default:
		return (int)run_service_step(s, q, text);
	}
}

size_t task_run(const struct task_context *c, const struct task_request *q,
		struct task_reply *r)
{
	const size_t head = offsetof(struct task_reply, observation);

	memset(r, 0, head + sizeof(r->observation));
	switch (q->kind) {
	case TASK_ADOPT:
		adopt_parts(&c->service, r);
		return head + sizeof(r->observation);
	case TASK_OBSERVE:
		observe_service(c, q, &r->observation, r->text);
		return head + sizeof(r->observation);
	case TASK_FIND_MEMBERS:
		r->result = members_find(&c->service, q->keeps_former, &r->members, r->text);
		r->has_check = rf_check_exists(get_check(&c->service));
		return sizeof(*r);
	case TASK_REHEARSE:
		rehearse_start(&c->service, q->orders.flags, r);
		return head + sizeof(r->findings);
	default:
		r->result = run_plain_task(c, q, r->text);
		r->has_check = (q->kind == TASK_CHECK || q->kind == TASK_PREPARE_CHECK) &&
			       rf_check_exists(get_check(&c->service));
		return head;
	}
}
