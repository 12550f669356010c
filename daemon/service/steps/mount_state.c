/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Observes the filesystems of a service. The kernel normally answers from its caches, but a
 * cache miss on stalled storage blocks uninterruptibly. The checks therefore run in a child.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/process.h"
#include "filesystems.h"
#include "mount_point.h"

#define MOUNT_PROBE_TIMEOUT_MS 500
/* A filesystem counts as full if its free space is below both limits. */
#define FULL_PERCENT_FREE 5u
#define FULL_BYTES_FREE (32u << 20)
#define STALLED_PROBES_MAX 64u

/* Lists the children that have timed out, so that each service has at most one. */
static struct stalled_probe {
	pid_t pid; /* Is 0 in an unused entry. */
	char service[RF_NAME_BYTES];
} stalled_probes[STALLED_PROBES_MAX];

const struct rf_mount_record *step_find_parent_mount(const struct rf_mount_records *r,
						     const char *path)
{
	const struct rf_mount_record *best = NULL;

	for (const struct rf_mount_record *m = r->mount; m < r->mount + r->count; m++)
		if (rf_path_is_within(path, m->path) &&
		    (!best || rf_path_is_within(m->path, best->path)))
			best = m;
	return best;
}

const struct rf_mount_record *step_find_mount(const struct rf_mount_records *r,
					      const char *path)
{
	const struct rf_mount_record *m = step_find_parent_mount(r, path);

	return m && !strcmp(m->path, path) ? m : NULL;
}

bool step_is_filesystem_live(dev_t device, const char *type)
{
	struct rf_block block;

	return !rf_block_find(&block, "/sys", device) &&
	       step_exists(rf_record_path("/sys/fs/%s/%s", type, rf_block_name(&block)));
}

struct mount_search {
	dev_t device;
	const char *path;
	int mount_id; /* Identifies the last mount of the device on the path. */
	enum step_mount_state state;
	bool is_stacked; /* A filesystem that uses this mount is on top of it. */
};

static int update_mount_state(void *search, struct libmnt_fs *fs)
{
	const char *type = mnt_fs_get_fstype(fs);
	struct mount_search *s = search;

	if (strcmp(mnt_fs_get_target(fs), s->path))
		return 0;
	if (mnt_fs_get_devno(fs) == s->device) {
		/* After an error, newer kernels show "emergency_ro" (fs/ext4/super.c). */
		const bool is_read_only = rf_mount_has_option(fs, "ro") ||
					  rf_mount_has_option(fs, "emergency_ro");

		s->mount_id = mnt_fs_get_id(fs);
		s->state = is_read_only ? STEP_MOUNT_READ_ONLY : STEP_MOUNT_WRITABLE;
	} else if (s->state != STEP_MOUNT_MISSING && mnt_fs_get_parent_id(fs) == s->mount_id) {
		/* FUSE and eCryptfs can be stacked on the directory that they use. */
		s->is_stacked = !strncmp(type, "fuse", 4) || !strcmp(type, "ecryptfs");
		if (!s->is_stacked)
			s->state = STEP_MOUNT_HIDDEN;
	}
	return 0;
}

enum step_mount_state step_mount_examine(dev_t device, const char *path)
{
	struct mount_search s = {.device = device, .state = STEP_MOUNT_MISSING};
	char resolved[PATH_MAX];
	struct stat st;

	/* After a shutdown, the kernel's xfs_vn_getattr() and ext4_xattr_get() return EIO. */
	if ((stat(path, &st) || getxattr(path, "security.ringfence", NULL, 0) < 0) &&
	    errno == EIO)
		return STEP_MOUNT_SHUT_DOWN;
	s.path = realpath(path, resolved) ?: path;
	if (rf_mount_table_visit(RF_OWN_MOUNTS, update_mount_state, &s))
		return STEP_MOUNT_UNKNOWN;
	/* The table still lists a mount that is hidden by another one on a parent directory. */
	if (s.state != STEP_MOUNT_MISSING && !s.is_stacked &&
	    (stat(path, &st) ? errno == ENOENT : st.st_dev != device))
		return STEP_MOUNT_HIDDEN;
	return s.state;
}

static bool find_mount_fault(const struct rf_service *s, const struct rf_mount_record *m,
			     const char *path, char *text)
{
	static const char *const phrases[STEP_MOUNT_UNKNOWN + 1] = {
		[STEP_MOUNT_MISSING] = "is not mounted.",
		[STEP_MOUNT_READ_ONLY] = "has become read-only. Check the kernel log.",
		[STEP_MOUNT_HIDDEN] = "is hidden by another mount.",
		[STEP_MOUNT_SHUT_DOWN] = "fails with I/O errors. Check the kernel log."};
	const enum step_mount_state state =
		m ? step_mount_examine(m->device, path) : STEP_MOUNT_MISSING;

	if (state == STEP_MOUNT_READ_ONLY &&
	    !mnt_optstr_get_option(s->mount_options, "ro", NULL, NULL))
		return false;
	return phrases[state] && step_report(text, true, "%s %s", path, phrases[state]);
}

/* A bind mount keeps its directory when that is renamed or deleted, but the next leader uses
 * the path. */
static bool find_bind_fault(const struct rf_service_bind *b, char *text)
{
	struct stat source, target;

	if (stat(b->path, &target) ||
	    (stat(b->source, &source)
		     ? errno != ENOENT
		     : source.st_dev != target.st_dev || source.st_ino == target.st_ino))
		return false;
	return step_report(
		text, true,
		"%s is not bound to %s, because that directory was replaced or removed.",
		b->path, b->source);
}

/* Returns true, with a message, if it finds what it looks for. */
typedef bool mount_probe_fn(const struct rf_service *s, const struct rf_mount_records *r,
			    char *text);

static bool probe_mounts(const struct rf_service *s, const struct rf_mount_records *r,
			 char *text)
{
	for (const struct rf_service_mount *m = s->mount; m < s->mount + s->mounts; m++)
		if (find_mount_fault(s, step_find_mount(r, m->path), m->path, text))
			return true;
	for (const struct rf_service_bind *b = s->bind; b < s->bind + s->binds; b++)
		if (find_mount_fault(s, step_find_parent_mount(r, b->source), b->path, text) ||
		    find_bind_fault(b, text))
			return true;
	return false;
}

/* A program often deletes the file that did not fit, so a little free space still counts. */
static bool probe_free_space(const struct rf_service *s, const struct rf_mount_records *r,
			     char *text)
{
	struct statvfs fs;

	(void)s;
	for (const struct rf_mount_record *m = r->mount; m < r->mount + r->count; m++) {
		if (step_mount_examine(m->device, m->path) || statvfs(m->path, &fs))
			continue;
		if (!fs.f_favail || (fs.f_bavail < fs.f_blocks / 100 * FULL_PERCENT_FREE &&
				     fs.f_bavail * fs.f_frsize < FULL_BYTES_FREE))
			return step_report(text, true, "The filesystem %s is full.", m->path);
	}
	return false;
}

/* Reaps finished children. Returns an unused entry, or NULL if the service is still stalled. */
static struct stalled_probe *reserve_mount_probe(const char *service)
{
	struct stalled_probe *unused = NULL;

	for (struct stalled_probe *p = stalled_probes; p < stalled_probes + STALLED_PROBES_MAX;
	     p++) {
		if (p->pid && waitpid(p->pid, NULL, WNOHANG))
			p->pid = 0;
		if (!p->pid)
			unused = p;
		else if (!strcmp(p->service, service))
			return NULL;
	}
	return unused;
}

/* Returns false also if the storage stalls. */
static bool run_mount_probe(mount_probe_fn *run, const struct rf_service *s,
			    const struct rf_mount_records *r, char *text)
{
	struct stalled_probe *probe = reserve_mount_probe(s->name);
	int result[2];
	pid_t pid;

	*text = 0;
	if (!probe || pipe2(result, O_CLOEXEC))
		return false;
	/* A blocked child must not keep the sockets and the output of its parent open. */
	pid = rf_fork(&(struct rf_child){.fds = RF_FDS(result[1]), .closes_other_fds = true});
	if (!pid) {
		run(s, r, text);
		_exit(write(0, text, strlen(text) + 1) < 0 ? EXIT_FAILURE : EXIT_SUCCESS);
	}
	close(result[1]);
	if (poll(&(struct pollfd){.fd = result[0], .events = POLLIN}, 1,
		 MOUNT_PROBE_TIMEOUT_MS) > 0 &&
	    read(result[0], text, RF_STEP_TEXT_BYTES) > 0) {
		waitpid(pid, NULL, 0);
	} else if (pid > 0) {
		probe->pid = pid;
		strcpy(probe->service, s->name);
	}
	close(result[0]);
	return *text;
}

enum rf_part_state rf_filesystems_observe(const struct rf_service *s,
					  char text[RF_STEP_TEXT_BYTES])
{
	struct rf_mount_records r;
	const int rc = rf_mount_records_load(&r, s->volume, s->name);

	if (rc == -ENOENT)
		return s->mounts || *s->vg ? RF_PART_ABSENT : RF_PART_WORKING;
	return step_check_record(rc, s->volume, text) ||
			       run_mount_probe(probe_mounts, s, &r, text)
		       ? RF_PART_BROKEN
		       : RF_PART_WORKING;
}

bool rf_filesystems_are_full(const struct rf_service *s, char text[RF_STEP_TEXT_BYTES])
{
	struct rf_mount_records r;

	return !rf_mount_records_load(&r, s->volume, s->name) &&
	       run_mount_probe(probe_free_space, s, &r, text);
}

bool rf_filesystems_get_type(const struct rf_service *s, unsigned index, char type[16])
{
	const struct rf_mount_record *m;
	struct rf_mount_records r;

	rf_mount_records_load(&r, s->volume, s->name);
	m = index < s->mounts ? step_find_mount(&r, s->mount[index].path) : NULL;
	if (m)
		strcpy(type, m->type);
	return m && step_is_filesystem_live(m->device, m->type);
}
