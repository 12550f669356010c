/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and writes the files in /run, which never block. See run_files.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bus.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/service/attachments.h"
#include "run_files.h"
#include "ringfence/error.h"

#define STATE_FILE "state"

static char *format_run_path(char path[PATH_MAX], const char *service, const char *file)
{
	snprintf(path, PATH_MAX, RF_SERVICES_RUN_DIR "/%s/%s", service, file);
	return path;
}

#define run_path(service, file) format_run_path((char[PATH_MAX]){0}, service, file)

/* Another version of the program observes the service again, and forgets only its failures. */
struct saved_service *run_files_map(const struct rf_service *definition)
{
	const char *path = run_path(definition->name, STATE_FILE);
	struct saved_service *saved = MAP_FAILED;
	char layout[sizeof(saved->layout)] = "";
	int fd;

	mkdir(run_path(definition->name, ""), 0755);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0 && !(errno = posix_fallocate(fd, 0, sizeof(*saved))))
		saved = mmap(NULL, sizeof(*saved), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (saved == MAP_FAILED) {
		journal(SD_ERR,
			"%s: Failed to create the file: %s. Check that /run has free space.",
			path, rf_error_text(errno));
		exit(EXIT_FAILURE);
	}
	close(fd);
	snprintf(layout, sizeof(layout), "%.40s %zu", RF_VERSION, sizeof(*saved));
	if (memcmp(saved->layout, layout, sizeof(layout))) {
		memset(saved, 0, sizeof(*saved));
		machine_init(&saved->machine);
		saved->definition = *definition;
		memcpy(saved->layout, layout, sizeof(layout));
	}
	return saved;
}

void run_files_remove(struct service *s)
{
	unlink(run_path(service_name(s), RF_SERVICE_READY_FILE));
	unlink(run_path(service_name(s), RF_SERVICE_UNITS_FILE));
	unlink(run_path(service_name(s), STATE_FILE));
	rmdir(run_path(service_name(s), ""));
	munmap(s->saved, sizeof(*s->saved));
}

bool run_file_exists(const struct service *s, const char *file)
{
	char path[PATH_MAX];

	return !access(format_run_path(path, service_name(s), file), F_OK);
}

bool run_files_set_ready(const struct service *s, bool is_ready)
{
	const char *path = run_path(service_name(s), RF_SERVICE_READY_FILE);

	if (is_ready ? !mknod(path, S_IFREG | 0644, 0) || errno == EEXIST
		     : !unlink(path) || errno == ENOENT)
		return true;
	journal(SD_ERR, "%s: Failed to %s the file: %s", path, is_ready ? "create" : "delete",
		rf_error_text(errno));
	return false;
}

void run_files_end_hold(const struct service *s)
{
	const char *path = run_path(service_name(s), RF_SERVICE_HOLD_FILE);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	if (!flock(fd, LOCK_EX | LOCK_NB))
		unlink(path);
	close(fd);
}

void run_files_visit_services(void (*visit)(void *ctx, const char *service, const char *volume),
			      void *ctx)
{
	glob_t files = {0};

	glob(run_path("*", RF_SERVICE_UNITS_FILE), 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		char volume[RF_NAME_BYTES + 1], *path = files.gl_pathv[i];

		if (!rf_sysfs_read_line(volume, sizeof(volume), "%s", path))
			continue;
		*strrchr(path, '/') = 0;
		visit(ctx, strrchr(path, '/') + 1, volume);
	}
	globfree(&files);
}

/* The control unit stays the last one. The unmount waits for all others. */
void run_files_restore_fronts(struct service *s)
{
	const struct front_unit control = s->front[s->fronts - 1];
	FILE *f = fopen(run_path(service_name(s), RF_SERVICE_UNITS_FILE), "re");
	char line[PATH_MAX];

	if (!f)
		return;
	s->fronts = 0;
	while (s->fronts < FRONTS_MAX - 1 && fgets(line, sizeof(line), f)) {
		struct watch *w;

		line[strcspn(line, "\n")] = 0;
		if (*line == ' ' && (w = bus_watch("%s", line + 1)) != control.watch &&
		    w != s->volume->device_unit)
			s->front[s->fronts++] = (struct front_unit){w, RF_LEVEL_MOUNTS};
	}
	s->front[s->fronts++] = control;
	fclose(f);
}

void run_files_list_units(const struct service *s)
{
	const char *path = run_path(service_name(s), RF_SERVICE_UNITS_FILE);
	const char *draft = run_path(service_name(s), RF_SERVICE_UNITS_FILE ".new");
	FILE *f = fopen(draft, "we");

	if (f) {
		fprintf(f, "%s\n", s->volume->name);
		for (unsigned i = 0; i < s->context.members.count; i++)
			fprintf(f, "%s\n", s->member[i]->name);
		for (unsigned i = 0; rf_service_directory(&s->context.service, i); i++)
			fprintf(f, "%s\n", rf_service_directory(&s->context.service, i));
		for (unsigned i = 0; i < s->fronts; i++)
			fprintf(f, " %s\n", s->front[i].watch->name);
		fprintf(f, " %s\n", s->volume->device_unit->name);
	}
	if (!f || fclose(f) || rename(draft, path))
		journal(SD_ERR, "%s: Failed to write the file: %s", path, rf_error_text(errno));
}
