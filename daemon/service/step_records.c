/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements step_records.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/text.h"
#include "step_records.h"

#define KEEPER_EXIT_MS 2000
#define LINE_BYTES (RF_SERVICE_PATH_BYTES + 64u)

const char *rf_record_format_path(char path[RF_RECORD_PATH_BYTES], const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(path, RF_RECORD_PATH_BYTES, format, ap);
	va_end(ap);
	return path;
}

int rf_record_write(const char *path, const char *format, ...)
{
	const char *draft = rf_record_path("%s.%d~", path, (int)getpid());
	const int fd = open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	va_list ap;
	int rc;

	if (fd < 0)
		return -errno;
	va_start(ap, format);
	rc = vdprintf(fd, format, ap) < 0 || rename(draft, path) ? -errno : 0;
	va_end(ap);
	close(fd);
	if (rc)
		unlink(draft);
	return rc;
}

void rf_records_visit(const char *volume, const char *kind,
		      void (*visit)(void *ctx, const char *volume, const char *service),
		      void *ctx)
{
	glob_t files = {0};

	glob(rf_record_path(RF_STEPS_RUN_DIR "/%s/*.%s", volume, kind), 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		*strrchr(files.gl_pathv[i], '.') = 0;
		visit(ctx, volume, strrchr(files.gl_pathv[i], '/') + 1);
	}
	globfree(&files);
}

/* Passes each line and its index to `parse`, and counts the lines. Returns 0 or -errno. */
static int load_record_lines(const char *path, bool (*parse)(void *, unsigned, char *),
			     void *list, unsigned *count)
{
	FILE *in = fopen(path, "re");
	char line[LINE_BYTES];
	int rc = 0;

	*count = 0;
	if (!in)
		return -errno;
	while (!rc && fgets(line, sizeof(line), in)) {
		line[strcspn(line, "\n")] = 0;
		if (*count < RF_SERVICE_ITEMS_MAX && parse(list, *count, line))
			++*count;
		else
			rc = -EBADMSG;
	}
	if (ferror(in))
		rc = -EIO;
	fclose(in);
	return rc;
}

static int store_record_lines(const char *volume, const char *path, const char *lines)
{
	mkdir(RF_STEPS_RUN_DIR, 0755);
	mkdir(rf_record_path(RF_STEPS_RUN_DIR "/%s", volume), 0755);
	return rf_record_write(path, "%s", lines);
}

static bool parse_mount_record(void *list, unsigned i, char *line)
{
	struct rf_mount_record *m = &((struct rf_mount_records *)list)->mount[i];
	unsigned major, minor;

	if (sscanf(line, "%u:%u %15s %255[^\n]", &major, &minor, m->type, m->path) != 4)
		return false;
	m->device = makedev(major, minor);
	return true;
}

int rf_mount_records_load(struct rf_mount_records *r, const char *volume, const char *service)
{
	return load_record_lines(rf_service_record(volume, service, "mounts"),
				 parse_mount_record, r, &r->count);
}

int rf_mount_records_store(const struct rf_mount_records *r, const char *volume,
			   const char *service)
{
	char lines[RF_SERVICE_ITEMS_MAX * LINE_BYTES] = "";

	for (const struct rf_mount_record *m = r->mount; m < r->mount + r->count; m++)
		rf_append(lines, sizeof(lines), "%u:%u %s %s\n", major(m->device),
			  minor(m->device), m->type, m->path);
	return store_record_lines(volume, rf_service_record(volume, service, "mounts"), lines);
}

static bool parse_address_record(void *list, unsigned i, char *line)
{
	struct rf_service_address *a = &((struct rf_address_records *)list)->address[i];
	char ip[INET6_ADDRSTRLEN];

	*a = (struct rf_service_address){.family = strchr(line, ':') ? AF_INET6 : AF_INET};
	snprintf(a->text, sizeof(a->text), "%.*s", (int)sizeof(a->text) - 1, line);
	return sscanf(line, "%45[^/]/%u", ip, &a->prefix) == 2 &&
	       inet_pton(a->family, ip, &a->ip) == 1;
}

int rf_address_records_load(struct rf_address_records *r, const char *volume,
			    const char *service)
{
	return load_record_lines(rf_service_record(volume, service, "addresses"),
				 parse_address_record, r, &r->count);
}

int rf_address_records_store(const struct rf_address_records *r, const char *volume,
			     const char *service)
{
	char lines[RF_SERVICE_ITEMS_MAX * LINE_BYTES] = "";

	for (unsigned i = 0; i < r->count; i++)
		rf_append(lines, sizeof(lines), "%s\n", r->address[i].text);
	return store_record_lines(volume, rf_service_record(volume, service, "addresses"),
				  lines);
}

pid_t rf_keeper_find(const char *lock)
{
	const int fd = open(lock, O_RDONLY | O_CLOEXEC);
	struct flock owner = {.l_type = F_WRLCK};
	pid_t pid;

	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	pid = fcntl(fd, F_GETLK, &owner) ? -errno : owner.l_type == F_UNLCK ? 0 : owner.l_pid;
	close(fd);
	return pid;
}

int rf_keeper_stop(const char *lock)
{
	const pid_t pid = rf_keeper_find(lock);
	const int fd = pid > 0 ? pidfd_open(pid, 0) : -1;
	int rc = 0;

	if (fd < 0)
		return pid <= 0 ? pid : errno == ESRCH ? 0 : -errno;
	/* The second query proves that the descriptor refers to the keeper. */
	if (rf_keeper_find(lock) == pid) {
		if (pidfd_send_signal(fd, SIGKILL, NULL, 0) && errno != ESRCH)
			rc = -errno;
		else if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, KEEPER_EXIT_MS) <
			 1)
			rc = -ETIMEDOUT;
	}
	close(fd);
	return rc;
}
