/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the files in state-dir, which preserve the state of each volume across
 * restarts.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/directory.h"
#include "daemon/lib/sys/text.h"
#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

#define LINE_BYTES 96u

static const char *const file_suffixes[] = {
	[RF_STATE_DIR_CLOSED] = "shut",
	[RF_STATE_DIR_SERVED] = "served",
	[RF_STATE_DIR_FAILED] = "failed",
	[RF_STATE_DIR_WRITERS] = "writers",
};

/*
 * Each volume has its own lock for its state files, so that volumes that fail over together can
 * write in parallel and share filesystem journal commits.
 */
static struct {
	pthread_mutex_t lock;
	/*
	 * True if the directory has been synced since the last rename of this volume's files.
	 */
	bool names_durable;
} files[RF_VOLUMES_MAX] = {[0 ... RF_VOLUMES_MAX - 1] = {PTHREAD_MUTEX_INITIALIZER, false}};

static bool format_state_path(const struct rf_target *t, uint32_t number, const char *suffix,
			      char path[RF_STATE_DIR_PATH_BYTES])
{
	const char *area = rf_uuid_hex(rf_super_origin(&t->initial.area.super));

	if (!t->state_dir)
		return false;
	return (size_t)snprintf(path, RF_STATE_DIR_PATH_BYTES, "%s/%s-%u.%s", t->state_dir,
				area, number, suffix) < RF_STATE_DIR_PATH_BYTES;
}

bool rf_state_dir_get_path(const struct rf_target *t, const struct rf_volume *v,
			   enum rf_state_dir_file kind, char path[RF_STATE_DIR_PATH_BYTES])
{
	return format_state_path(t, v->number, file_suffixes[kind], path);
}

/* Creates a directory and any missing parent directories. Returns 0 or -errno. */
static int make_state_directory(const char *path)
{
	char part[RF_STATE_DIR_PATH_BYTES];
	size_t n = (size_t)snprintf(part, sizeof(part), "%s", path);

	if (n >= sizeof(part))
		return -ENAMETOOLONG;
	for (char *at = part + 1; (at = strchr(at, '/')); *at++ = '/') {
		*at = 0;
		if (mkdir(part, 0755) && errno != EEXIST)
			return -errno;
	}
	return mkdir(part, 0700) && errno != EEXIST ? -errno : 0;
}

int rf_state_dir_open(const struct rf_target *t, char *err, size_t err_bytes)
{
	int rc = 0;

	if (t->state_dir && access(t->state_dir, F_OK))
		rc = make_state_directory(t->state_dir);
	if (rc)
		snprintf(err, err_bytes, "state-dir=%s: Failed to create the directory: %s",
			 t->state_dir, rf_error_text(-rc));
	else if (t->state_dir && access(t->state_dir, W_OK | X_OK))
		nbdkit_error("state-dir=%s: The directory is not writable: %s. Continuing, but "
			     "requests to end an epoch (revoke a leader's write access) will "
			     "fail. Make the directory writable "
			     "for the server's user.",
			     t->state_dir, rf_error_text(errno));
	return rc;
}

static size_t format_record_line(char line[LINE_BYTES], enum rf_state_dir_file kind,
				 const struct rf_owner *o, int error)
{
	return (size_t)snprintf(line, LINE_BYTES, "rf-%s-1 %" PRIu64 " %u %016" PRIx64 " %d\n",
				file_suffixes[kind], o->epoch, o->node, o->incarnation, -error);
}

/*
 * Overwrites a state file in place if the new line has the same length, and returns true on
 * success. This is faster than replacing the file, which costs two filesystem journal commits,
 * and every leader handover waits for two such writes. The overwrite is safe because it changes
 * one sector, which a disk writes atomically (assumption A1).
 */
static bool overwrite_record(const char *path, enum rf_state_dir_file kind,
			     const struct rf_owner *o, int error)
{
	char line[LINE_BYTES];
	size_t n = format_record_line(line, kind, o, error);
	int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	bool done;

	if (fd < 0)
		return false;
	done = lseek(fd, 0, SEEK_END) == (off_t)n && pwrite(fd, line, n, 0) == (ssize_t)n &&
	       !fdatasync(fd);
	return !close(fd) && done;
}

static void print_state_record(FILE *f, const struct rf_volume *v, enum rf_state_dir_file kind,
			       const struct rf_owner *o, int error)
{
	char line[LINE_BYTES];
	size_t n = format_record_line(line, kind, o, error);

	fwrite(line, 1, n, f);
	if (kind == RF_STATE_DIR_WRITERS) {
		fprintf(f, "%llx\n", atomic_load(&v->newest_client));
		for (uint32_t i = 0; i < v->devices; i++)
			fprintf(f, "%llx\n", atomic_load(&v->device[i].newest_writer));
	}
	if (kind == RF_STATE_DIR_FAILED)
		fprintf(f,
			"%s (%s): The device lost writes: %s.\n"
			"The server refuses writes to the volume while this file exists. Check "
			"the device\n"
			"and its data, remove this file, and restart the server.\n",
			v->name, v->path, rf_error_text(-error));
}

/*
 * Writes and syncs a record in a new file. A file whose sync failed is never reused, because a
 * second sync could falsely report success. Returns 0 or -errno.
 */
static int write_new_record(const char *path, const struct rf_volume *v,
			    enum rf_state_dir_file kind, const struct rf_owner *o, int error)
{
	FILE *f = fopen(path, "we");
	int rc = 0;

	if (!f)
		return -errno;
	print_state_record(f, v, kind, o, error);
	if (fflush(f) || fsync(fileno(f)))
		rc = -errno;
	if (fclose(f) && !rc)
		rc = -errno;
	return rc;
}

static int parse_state_record(FILE *f, enum rf_state_dir_file kind, struct rf_owner *o,
			      int *error)
{
	char suffix[16] = "";
	int n = fscanf(f, "rf-%15[a-z]-1 %" SCNu64 " %u %" SCNx64 " %d", suffix, &o->epoch,
		       &o->node, &o->incarnation, error);

	*error = n == 5 ? -*error : 0;
	return n >= 4 && !strcmp(suffix, file_suffixes[kind]) ? 1 : -EINVAL;
}

int rf_state_dir_read(const struct rf_target *t, const struct rf_volume *v,
		      enum rf_state_dir_file kind, struct rf_owner *o, int *error)
{
	char path[RF_STATE_DIR_PATH_BYTES];
	FILE *f;
	int rc;

	memset(o, 0, sizeof(*o));
	*error = 0;
	if (!t->state_dir)
		return 0;
	if (!rf_state_dir_get_path(t, v, kind, path))
		return -ENAMETOOLONG;
	f = fopen(path, "re");
	if (!f)
		return errno == ENOENT ? 0 : -errno;
	rc = parse_state_record(f, kind, o, error);
	fclose(f);
	return rc;
}

/* Reads a serial number. Returns false unless the file has a complete line with one. */
static bool read_serial(FILE *f, unsigned long long *serial)
{
	return fscanf(f, "%llx", serial) == 1 && fgetc(f) == '\n';
}

int rf_state_dir_load_writers(const struct rf_target *t, struct rf_volume *v)
{
	char path[RF_STATE_DIR_PATH_BYTES];
	unsigned long long serial = 0;
	struct rf_owner ignored;
	bool is_valid;
	int error;
	FILE *f;

	rf_writer_start_order(v, 0);
	if (!rf_state_dir_get_path(t, v, RF_STATE_DIR_WRITERS, path))
		return t->state_dir ? -ENAMETOOLONG : 0;
	f = fopen(path, "re");
	if (!f)
		return errno == ENOENT ? 0 : -errno;
	is_valid = parse_state_record(f, RF_STATE_DIR_WRITERS, &ignored, &error) == 1 &&
		   read_serial(f, &serial);
	rf_writer_start_order(v, serial);
	/* A device that was added to the volume has no line. Only new clients can write to it.
	 */
	for (uint32_t i = 0; is_valid && i < v->devices && read_serial(f, &serial); i++)
		atomic_store(&v->device[i].newest_writer, serial);
	fclose(f);
	return is_valid ? 0 : -EINVAL;
}

/*
 * Writes a state file unless it already holds a later epoch, which can happen with concurrent
 * connections. The caller holds the volume's file lock. Returns 0 or -errno.
 */
static int write_record_locked(const struct rf_target *t, const struct rf_volume *v,
			       enum rf_state_dir_file kind, const char *path,
			       const struct rf_owner *o, int error)
{
	bool *names_durable = &files[v->number].names_durable;
	char temp[RF_STATE_DIR_PATH_BYTES + 4];
	struct rf_owner old;
	int ignored, rc;

	if (rf_state_dir_read(t, v, kind, &old, &ignored) == 1 && old.epoch > o->epoch)
		return 0;
	if (*names_durable && kind != RF_STATE_DIR_FAILED && kind != RF_STATE_DIR_WRITERS &&
	    overwrite_record(path, kind, o, error))
		return 0;
	snprintf(temp, sizeof(temp), "%s.new", path);
	unlink(temp);
	rc = write_new_record(temp, v, kind, o, error);
	if (!rc && rename(temp, path))
		rc = -errno;
	if (!rc)
		rc = rf_sync_parent_directory(path);
	*names_durable = !rc;
	return rc;
}

int rf_state_dir_write(const struct rf_target *t, const struct rf_volume *v,
		       enum rf_state_dir_file kind, const struct rf_owner *o, int error)
{
	char path[RF_STATE_DIR_PATH_BYTES];
	int rc;

	if (!t->state_dir)
		return 0;
	if (!rf_state_dir_get_path(t, v, kind, path))
		return -ENAMETOOLONG;
	pthread_mutex_lock(&files[v->number].lock);
	rc = write_record_locked(t, v, kind, path, o, error);
	pthread_mutex_unlock(&files[v->number].lock);
	return rc;
}

/*
 * Formats the volume= parameter as NAME:PATH for the volume's `.name` file in state-dir. That
 * file is a symbolic link with this text as its target, because a link is created and read in
 * one system call.
 */
static void format_parameter(const struct rf_volume *v, char text[RF_STATE_DIR_PATH_BYTES])
{
	snprintf(text, RF_STATE_DIR_PATH_BYTES, "%s:%s", v->name, v->path);
}

bool rf_state_dir_is_bound(const struct rf_target *t, const struct rf_volume *v,
			   uint32_t number)
{
	char path[RF_STATE_DIR_PATH_BYTES], stored[RF_STATE_DIR_PATH_BYTES] = "";
	char parameter[RF_STATE_DIR_PATH_BYTES];

	format_parameter(v, parameter);
	return format_state_path(t, number, "name", path) &&
	       readlink(path, stored, sizeof(stored) - 1) > 0 && !strcmp(stored, parameter);
}

int rf_state_dir_bind(const struct rf_target *t, const struct rf_volume *v)
{
	char path[RF_STATE_DIR_PATH_BYTES], parameter[RF_STATE_DIR_PATH_BYTES];

	if (!format_state_path(t, v->number, "name", path) ||
	    rf_state_dir_is_bound(t, v, v->number))
		return 0;
	format_parameter(v, parameter);
	unlink(path);
	return symlink(parameter, path) ? -errno : rf_sync_parent_directory(path);
}
