/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates a directory for the run, with a root directory for each machine. The `ringfence`
 * command of the same build creates the key and the quorum area before the simulation starts.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "entry.h"

#include "daemon_sim.h"

extern char **environ;

static char top[PATH_BYTES / 2], build[PATH_BYTES];

void exit_with_error(const char *format, ...)
{
	va_list ap;

	fputs("rf-sim-daemon: ", stderr);
	va_start(ap, format);
	vfprintf(stderr, format, ap);
	va_end(ap);
	fputc('\n', stderr);
	exit(2);
}

void days_unsimulated(const char *name)
{
	exit_with_error(
		"The daemon calls %s(). Simulate it in call_*.c, or declare it harmless in "
		"list-unsimulated-calls.",
		name);
}

/* Formats a path into a static buffer, which stays valid for the next three calls. */
__attribute__((format(printf, 1, 2))) static const char *format_path(const char *format, ...)
{
	static char buffer[4][2 * PATH_BYTES];
	static unsigned next;
	char *at = buffer[next++ % 4];
	va_list ap;

	va_start(ap, format);
	if (vsnprintf(at, sizeof(buffer[0]), format, ap) >= (int)sizeof(buffer[0]))
		abort();
	va_end(ap);
	return at;
}

static void make_parents(const char *file)
{
	char dir[2 * PATH_BYTES];

	snprintf(dir, sizeof(dir), "%s", file);
	for (char *slash = strchr(dir + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		if (mkdir(dir, 0755) != 0 && errno != EEXIST)
			exit_with_error("%s: %s", dir, strerror(errno));
		*slash = '/';
	}
}

static int create_file(const char *file, mode_t mode)
{
	int fd;

	make_parents(file);
	fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
	if (fd < 0)
		exit_with_error("%s: %s", file, strerror(errno));
	return fd;
}

static void write_file(const char *file, const char *text)
{
	int fd = create_file(file, 0644);

	if (write(fd, text, strlen(text)) != (ssize_t)strlen(text))
		exit_with_error("%s: %s", file, strerror(errno));
	close(fd);
}

static void copy_file(const char *from, const char *to, mode_t mode)
{
	int in = open(from, O_RDONLY | O_CLOEXEC), out = create_file(to, mode);
	char buffer[65536];
	ssize_t n = -1;

	while (in >= 0 && (n = read(in, buffer, sizeof(buffer))) > 0)
		if (write(out, buffer, (size_t)n) != n)
			exit_with_error("%s: %s", to, strerror(errno));
	if (n < 0)
		exit_with_error("%s: %s (run make tests)", from, strerror(errno));
	close(in);
	close(out);
}

static void run_program(const char *program, const char *const *argv)
{
	posix_spawn_file_actions_t files;
	int status = -1, rc;
	pid_t pid;

	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_addopen(&files, 1, "/dev/null", O_WRONLY, 0);
	rc = posix_spawnp(&pid, program, &files, NULL, (char *const *)(uintptr_t)argv, environ);
	posix_spawn_file_actions_destroy(&files);
	if (rc)
		exit_with_error("%s: %s (run make tests)", program, strerror(rc));
	if (waitpid(pid, &status, 0) != pid || status != 0)
		exit_with_error("%s fails", program);
}

/* Derives the build directory from this program's path, BUILD/bin/rf-sim-daemon. */
static void find_build(void)
{
	ssize_t n = readlink("/proc/self/exe", build, sizeof(build) - 1);

	for (int up = 0; up < 2; up++)
		while (n > 0 && build[--n] != '/')
			;
	build[n > 0 ? n : 0] = 0;
}

void files_begin(void)
{
	const char *where = getenv("TMPDIR");

	find_build();
	snprintf(top, sizeof(top), "%s/rf-sim-daemon.XXXXXX", where ? where : "/tmp");
	if (!mkdtemp(top))
		exit_with_error("%s: %s", top, strerror(errno));
	run_program(format_path("%s/bin/ringfence", build),
		    (const char *[]){"ringfence", "--quiet", "keygen",
				     format_path("%s/key", top), NULL});
}

void files_end(bool keep)
{
	if (keep)
		printf("files: %s\n", top);
	else
		run_program("rm", (const char *[]){"rm", "-rf", top, NULL});
}

/* Formats the quorum disks with the geometry that tests/sim/core uses. */
void files_format(uint8_t *const cells[], uint32_t disks, size_t bytes)
{
	const char *argv[24] = {"ringfence", "format",    "--cluster", "days",      "--nodes",
				"3",         "--profile", "fast",      "--reserve", "whole",
				"--history", "8",         "--yes"};
	uint32_t n = 13;
	char disk[RF_DISKS_MAX][PATH_BYTES + 8];

	argv[n++] = test_env->pool ? "--pool" : "--volumes";
	argv[n++] = test_env->pool ? POOL_NAME : "2:vol0,vol1";
	for (uint32_t d = 0; d < disks; d++) {
		snprintf(disk[d], sizeof(disk[d]), "%s/disk%u", top, d);
		write_file(disk[d], "");
		if (truncate(disk[d], (off_t)bytes) != 0)
			exit_with_error("%s: %s", disk[d], strerror(errno));
		argv[n++] = disk[d];
	}
	run_program(format_path("%s/bin/ringfence", build), argv);
	for (uint32_t d = 0; d < disks; d++) {
		int fd = open(disk[d], O_RDONLY | O_CLOEXEC);

		if (fd < 0 || read(fd, cells[d], bytes) != (ssize_t)bytes)
			exit_with_error("%s: %s", disk[d], strerror(errno));
		close(fd);
	}
}

void machine_configure(struct machine *m, enum config_variant variant)
{
	static const char *const lasts[] = {"30 s", "31 s", "for ever"};
	char text[4096], areas[256] = "";
	size_t n = 0;

	for (uint32_t d = 0; d < test_env->super.disk_count; d++)
		n += (size_t)snprintf(areas + n, sizeof(areas) - n, "area = /dev/quorum%u\n",
				      d);
	n = (size_t)snprintf(text, sizeof(text),
			     "[cluster]\nname = days\nnode-id = %u\n"
			     "[network]\ninterface = eth0\n[watchdog]\nmode = automatic\n"
			     "[log]\nfile = /var/log/ringfence.log\n[hooks]\ntimeout = %s\n",
			     m->host->id, lasts[variant]);
	if (test_env->pool)
		snprintf(text + n, sizeof(text) - n,
			 "[pool " POOL_NAME "]\ndevice = /dev/data0\n%sfence = reservation\n",
			 areas);
	for (uint32_t v = 0; v < test_env->super.volumes && !test_env->pool; v++)
		n += (size_t)snprintf(text + n, sizeof(text) - n,
				      "[volume vol%u]\ndevice = /dev/data%u\n%s%s", v, v, areas,
				      test_env->mix.fence[v] == FENCE_GATE
					      ? "fence = gate\n"
					      : "fence = target\nnbd-uri = nbd://192.0.2.1\n");
	write_file(format_path("%s/etc/ringfence/ringfence.conf", m->root), text);
	m->variant = variant;
}

void machine_install(struct machine *m)
{
	static const char *const empty[] = {"/dev/data0",
					    "/dev/data1",
					    "/dev/watchdog0",
					    "/proc/self/oom_score_adj",
					    "/var/log/ringfence.log",
					    "/var/lib/none"};
	struct stat st;

	snprintf(m->root, sizeof(m->root), "%s/n%u", top, m->host->id);
	snprintf(m->object_path, sizeof(m->object_path), "%s/ringfenced.so", m->root);
	copy_file(format_path("%s/lib/rf-sim-daemon.so", build), m->object_path, 0644);
	copy_file(format_path("%s/key", top), format_path("%s/etc/ringfence/key", m->root),
		  0600);
	for (size_t i = 0; i < sizeof(empty) / sizeof(empty[0]); i++)
		write_file(format_path("%s%s", m->root, empty[i]), "");
	for (uint32_t d = 0; d < test_env->super.disk_count; d++) {
		const char *disk = format_path("%s/dev/quorum%u", m->root, d);

		write_file(disk, "");
		if (stat(disk, &st) == 0)
			m->disk_inode[d] = st.st_ino;
	}
	machine_configure(m, CONFIG_ONE);
}

/* Clears /run and writes a new boot ID if the host has rebooted. */
void machine_boot(struct machine *m)
{
	char id[64];

	if (m->boot == m->host->boot)
		return;
	m->boot = m->host->boot;
	run_program("rm", (const char *[]){"rm", "-rf", format_path("%s/run", m->root), NULL});
	if (mkdir(format_path("%s/run", m->root), 0755) != 0)
		exit_with_error("%s/run: %s", m->root, strerror(errno));
	snprintf(id, sizeof(id), "%08x-0000-4000-8000-%012llx\n", m->host->id,
		 (unsigned long long)m->boot);
	write_file(format_path("%s/proc/sys/kernel/random/boot_id", m->root), id);
}
