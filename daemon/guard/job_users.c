/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the users of the LUNs before and after a job. See job_users.h.
 *
 * Each lock cycle runs both steps, so they avoid the expensive parts of the search. They read
 * only the guard's own mount table, and only the descriptors of processes that are newer than
 * the job. sysfs shows the common filesystems of the other namespaces.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/sysfs.h"
#include "job_users.h"
#include "ringfence/error.h"

#define OWNERLESS_KINDS (RF_USER_MOUNT | RF_USER_LOOP | RF_USER_SWAP)
/* No host uses up all process IDs within this time. */
#define PID_CYCLE_NS (250 * RF_MS_NS)

struct user_check {
	struct rf_job_users *users;
	const struct rf_job_search *search;
	struct rf_stack_scan scan;
	bool has_higher_pids; /* Each process that is newer than the job has a higher ID. */
	struct rf_user_ids doubtful;
	enum rf_job_leftover result;
	char *text;
};

static bool contains_user(const struct rf_user_ids *list, const struct rf_user_id *id)
{
	for (size_t i = 0; i < list->count; i++)
		if (!memcmp(&list->id[i], id, sizeof(*id)))
			return true;
	return false;
}

static bool add_user(struct rf_user_ids *list, const struct rf_user_id *id)
{
	struct rf_user_id *grown = reallocarray(list->id, list->count + 1, sizeof(*id));

	if (grown)
		(list->id = grown)[list->count++] = *id;
	return grown;
}

static void clear_users(struct rf_user_ids *list)
{
	free(list->id);
	*list = (struct rf_user_ids){};
}

void rf_job_users_init(struct rf_job_users *u, int directory, uint64_t session)
{
	*u = (struct rf_job_users){.directory = directory};
	snprintf(u->record, sizeof(u->record), "%016" PRIx64 ".users", session);
}

/* A failure is ignored. A guard that lacks a part of the record only finds more users. */
static void save_record(struct rf_job_users *u)
{
	const struct iovec parts[] = {{&u->start, sizeof(u->start)},
				      {u->older.id, u->older.count * sizeof(*u->older.id)}};
	const int fd =
		openat(u->directory, u->record, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	(void)!writev(fd, parts, 2);
	close(fd);
}

static void load_record(struct rf_job_users *u)
{
	const int fd = openat(u->directory, u->record, O_RDONLY | O_CLOEXEC);
	struct rf_job_start start;
	struct rf_user_id id;

	if (fd < 0)
		return;
	if (read(fd, &start, sizeof(start)) == sizeof(start))
		u->start = start;
	while (read(fd, &id, sizeof(id)) == sizeof(id))
		add_user(&u->older, &id);
	close(fd);
}

void rf_job_users_end(const struct rf_job_users *u)
{
	unlinkat(u->directory, u->record, 0);
}

static uint64_t read_last_pid(void)
{
	char text[16];

	return rf_sysfs_read_line(text, sizeof(text), "/proc/sys/kernel/ns_last_pid")
		       ? strtoull(text, NULL, 10)
		       : 0;
}

static uint64_t read_mount_namespace(pid_t pid)
{
	char path[32];
	struct stat st;

	snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
	return stat(path, &st) ? 0 : st.st_ino;
}

/* The kernel assigns process IDs cyclically (alloc_pid() in kernel/pid.c). */
static bool is_process_new(pid_t pid, void *check)
{
	const struct user_check *c = check;
	const struct rf_job_start *start = &c->users->start;
	const uint64_t job_ticks = start->boot_ns / (1000 * RF_MS_NS / sysconf(_SC_CLK_TCK));
	const uint64_t id = (uint64_t)pid;
	uint64_t ticks;
	pid_t parent;

	if (c->has_higher_pids && id <= start->last_pid)
		return false;
	/* The IDs order the processes of one tick, unless they have wrapped around in it. */
	return !rf_process_read_origin(pid, &parent, &ticks) || ticks > job_ticks ||
	       (ticks == job_ticks && (id > start->last_pid || id < start->last_pid / 2));
}

static bool is_logical_volume(const struct rf_stack_device *d)
{
	char uuid[160];

	return d->link == RF_STACK_HOLDER &&
	       rf_block_read(d->block, "dm/uuid", uuid, sizeof(uuid)) &&
	       !strncmp(uuid, "LVM-", strlen("LVM-"));
}

/* Returns the result of rf_users_visit(). */
static int visit_users(struct user_check *c, unsigned kinds, bool reads_all_namespaces,
		       rf_user_visitor *visit)
{
	const struct rf_job_search *q = c->search;
	int rc;

	if (!q->devices_bytes)
		return 0;
	rc = reads_all_namespaces ? rf_mounts_load(&c->scan.mounts)
				  : rf_mounts_load_process(&c->scan.mounts, getpid());

	c->scan.loops = *q->loops;
	rc = rf_users_visit(&(struct rf_user_search){
		     .devices = q->devices,
		     .devices_bytes = q->devices_bytes,
		     .kinds = kinds,
		     .scan = &c->scan,
		     .is_excluded = q->skips_lvs ? is_logical_volume : NULL,
		     .wants_process = is_process_new,
		     .visit = visit,
		     .ctx = c})
		     ?: rc;
	rf_mounts_free(&c->scan.mounts);
	return rc;
}

static int note_older_user(const struct rf_user *user, void *check)
{
	return !add_user(&((struct user_check *)check)->users->older, &user->id);
}

void rf_job_users_begin(struct rf_job_users *u, const struct rf_job_search *search)
{
	clear_users(&u->older);
	visit_users(&(struct user_check){.users = u, .search = search}, OWNERLESS_KINDS, false,
		    note_older_user);
	u->start = (struct rf_job_start){rf_boot_ns(), read_last_pid(),
					 read_mount_namespace(search->caller)};
	save_record(u);
}

/*
 * The fencer can have a LUN open for writing, and so can `ringfence lock` after a redirection
 * by its caller. Neither writes data.
 */
static bool is_new_user(const struct rf_job_users *u, const struct rf_user *user)
{
	if (user->id.kind == RF_USER_PROCESS)
		return !strstr(user->name, " (ringfence");
	return !contains_user(&u->older, &user->id);
}

static int stop_at_new_user(const struct rf_user *user, void *check)
{
	return is_new_user(((struct user_check *)check)->users, user);
}

static bool has_working_holder(struct rf_other_holders holders)
{
	for (uint32_t i = 0; i < holders.count; i++)
		if (holders.holder[i].is_working)
			return true;
	return false;
}

/* Returns true if the device is mounted only in namespaces that other holders have created. */
static bool is_mounted_privately(const struct user_check *c, dev_t device)
{
	const struct rf_mounts *list = &c->scan.mounts;
	bool is_mounted = false;

	for (const struct rf_mount *m = list->mount; m < list->mount + list->count; m++) {
		if (m->device != device)
			continue;
		if (!rf_holders_own_process(c->search->holders, m->pid, false) ||
		    read_mount_namespace(m->pid) == c->users->start.mount_namespace)
			return false;
		is_mounted = true;
	}
	return is_mounted;
}

/* Returns true if the check at the end of that job would count the user as new. */
static bool is_checked_by(const struct rf_other_holder *holder, int directory,
			  const struct rf_user_id *user)
{
	struct rf_job_users other;
	bool is_checked;

	rf_job_users_init(&other, directory, holder->job);
	load_record(&other);
	is_checked = other.start.boot_ns && !contains_user(&other.older, user);
	clear_users(&other.older);
	return is_checked;
}

/* A holder that has only entered an older mount would not keep its lock for that mount. */
static bool is_used_by_other_job(const struct user_check *c, const struct rf_user_id *user)
{
	const struct rf_other_holders all = c->search->holders;

	for (const struct rf_other_holder *h = all.holder; h < all.holder + all.count; h++)
		if (h->job && is_checked_by(h, c->users->directory, user) &&
		    rf_holders_use_device((struct rf_other_holders){h, 1}, user))
			return true;
	return false;
}

/*
 * While only doubtful users are left, the job has no process that could create another. Later
 * mounts and devices are then ignored, because other jobs could otherwise keep the lock
 * forever.
 */
static enum rf_job_leftover judge_user(const struct user_check *c, const struct rf_user *user)
{
	const struct rf_other_holders holders = c->search->holders;
	const struct rf_job_users *u = c->users;

	if (contains_user(&u->certain, &user->id))
		return RF_LEFTOVER_FOUND;
	if (!is_new_user(u, user))
		return RF_LEFTOVER_NONE;
	if (user->id.kind == RF_USER_PROCESS)
		return rf_holders_own_process(holders, user->id.pid,
					      !c->search->is_unsupervised)
			       ? RF_LEFTOVER_NONE
			       : RF_LEFTOVER_FOUND;
	if ((u->doubtful.count && !contains_user(&u->doubtful, &user->id)) ||
	    is_mounted_privately(c, user->id.device) || is_used_by_other_job(c, &user->id))
		return RF_LEFTOVER_NONE;
	return has_working_holder(holders) ? RF_LEFTOVER_DOUBTFUL : RF_LEFTOVER_FOUND;
}

static int note_leftover(const struct rf_user *user, void *check)
{
	struct user_check *c = check;
	enum rf_job_leftover result = judge_user(c, user);

	if (result == RF_LEFTOVER_DOUBTFUL && !add_user(&c->doubtful, &user->id))
		result = RF_LEFTOVER_FOUND;
	/* A later holder cannot have created it. A process can still become a holder itself. */
	if (result == RF_LEFTOVER_FOUND && user->id.kind != RF_USER_PROCESS &&
	    !contains_user(&c->users->certain, &user->id))
		add_user(&c->users->certain, &user->id);
	if (result > c->result) {
		c->result = result;
		strcpy(c->text, user->text);
	}
	return 0;
}

enum rf_job_leftover rf_job_users_check(struct rf_job_users *u,
					const struct rf_job_search *search,
					char text[RF_USER_TEXT_BYTES])
{
	struct user_check c = {.users = u, .search = search, .text = text};
	const unsigned kinds = OWNERLESS_KINDS | RF_USER_PROCESS;
	int rc;

	if (!u->start.boot_ns)
		load_record(u);
	if (rf_boot_ns() - u->start.boot_ns < PID_CYCLE_NS && u->start.last_pid)
		c.has_higher_pids = read_last_pid() >= u->start.last_pid;
	if (!search->knows_holders)
		return visit_users(&c, kinds, search->is_unsupervised, stop_at_new_user)
			       ? RF_LEFTOVER_NEEDS_HOLDERS
			       : RF_LEFTOVER_NONE;
	rc = visit_users(&c, kinds, true, note_leftover);
	if (rc < 0 && c.result != RF_LEFTOVER_FOUND) {
		c.result = RF_LEFTOVER_FOUND;
		snprintf(text, RF_USER_TEXT_BYTES, "an unknown user (%s)", rf_error_text(-rc));
	}
	if (c.result == RF_LEFTOVER_DOUBTFUL) {
		clear_users(&u->doubtful);
		u->doubtful = c.doubtful;
	} else {
		clear_users(&c.doubtful);
	}
	return c.result;
}
