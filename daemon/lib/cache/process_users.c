/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches /proc for the users of devices. See process_users.h and proc(5). */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "process_users.h"

#define SOCKET_POLL_US 5000u
#define SOCKET_POLLS 10u

#define each_descriptor(list, d)                                \
	for (struct rf_task_descriptor *d = (list)->descriptor; \
	     d < (list)->descriptor + (list)->count; d++)

struct process_search {
	struct rf_searched_nodes *nodes;
	rf_process_visitor *visit;
	void *ctx;
	bool is_done;
	int error;
	/* The thread that is being searched, and a device that its process has open, or 0. */
	pid_t process, task;
	dev_t opened;
	struct rf_descriptor_list sockets; /* These have descriptors in their queues. */
};

struct rf_searched_node *rf_searched_nodes_find(const struct rf_searched_nodes *nodes,
						mode_t type, dev_t number)
{
	rf_each_searched_node (nodes, n)
		if (n->type == type && n->number == number)
			return n;
	return NULL;
}

void rf_searched_nodes_free(struct rf_searched_nodes *nodes)
{
	free(nodes->node);
	free(nodes->readers.descriptor);
}

/* Records errno, unless the process has exited or a security module hides it. */
static void note_proc_error(struct process_search *s)
{
	if (!s->error && errno != ENOENT && errno != ESRCH && errno != EACCES && errno != EPERM)
		s->error = -errno;
}

static FILE *open_task_file(struct process_search *s, pid_t task, const char *name)
{
	char path[64];
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/%s", task, name);
	f = fopen(path, "re");
	if (!f)
		note_proc_error(s);
	return f;
}

/* Calls `visit` for each number in a directory of /proc. */
static void visit_numbers(struct process_search *s, const char *path,
			  void (*visit)(struct process_search *s, int number))
{
	DIR *d = opendir(path);
	const struct dirent *e;

	if (!d) {
		note_proc_error(s);
		return;
	}
	while (!s->is_done && (errno = 0, e = readdir(d)))
		if (*e->d_name >= '0' && *e->d_name <= '9')
			visit(s, atoi(e->d_name));
	if (!s->is_done && errno)
		note_proc_error(s);
	closedir(d);
}

/*
 * Returns the searched device to which `path` leads, or NULL. Only cached attributes are used,
 * because the file may be on a network filesystem that hangs.
 */
static struct rf_searched_node *identify_file(const struct rf_searched_nodes *nodes,
					      const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE, &st))
		return NULL;
	return rf_searched_nodes_find(nodes, st.stx_mode & S_IFMT,
				      makedev(st.stx_rdev_major, st.stx_rdev_minor));
}

/* The permissions of a link in fd/ or map_files/ show the mode in which the file was opened. */
static bool is_link_writable(const char *path)
{
	struct stat st;

	return !lstat(path, &st) && st.st_mode & S_IWUSR;
}

/* The name is the second field of proc_pid_stat(5), and the start time is the 22nd. */
static void report_current_process(struct process_search *s, dev_t device, bool is_reader,
				   const char *how)
{
	FILE *f = open_task_file(s, s->process, "stat");
	char line[512] = "", name[48];
	struct rf_user user = {
		.id = {.device = device, .pid = s->process, .kind = RF_USER_PROCESS},
		.is_reader = is_reader,
		.name = name};
	const char *field;

	if (f) {
		(void)!fread(line, 1, sizeof(line) - 1, f);
		fclose(f);
	}
	field = strrchr(line, ')');
	if (field)
		snprintf(name, sizeof(name), "%.*s", (int)(field + 1 - line), line);
	else
		snprintf(name, sizeof(name), "%d (?)", s->process);
	for (unsigned i = 2; field && i < 22; i++)
		field = strchr(field + 1, ' ');
	user.id.generation = field ? strtoull(field, NULL, 10) : 0;
	s->is_done = s->visit(&user, how, s->ctx);
}

static void note_opener(struct process_search *s, struct rf_searched_node *n, bool is_writer,
			const char *how)
{
	pid_t *last = is_writer ? &n->last_writer : &n->last_reader;

	s->opened = n->number;
	n->has_named_user |= is_writer;
	if (*last != s->process && !s->is_done)
		report_current_process(s, n->number, !is_writer, how);
	*last = s->process;
}

static void add_descriptor(struct process_search *s, struct rf_descriptor_list *list, int fd,
			   dev_t number)
{
	struct rf_task_descriptor *grown =
		reallocarray(list->descriptor, list->count + 1, sizeof(*grown));

	if (!grown) {
		s->error = -ENOMEM;
		return;
	}
	list->descriptor = grown;
	grown[list->count++] = (struct rf_task_descriptor){s->process, s->task, fd, number};
}

/* Records a read-only descriptor, unless it shares its open file with a recorded one. */
static void add_reader(struct process_search *s, int fd, dev_t number)
{
	each_descriptor (&s->nodes->readers, r)
		if (r->number == number &&
		    syscall(SYS_kcmp, r->task, s->task, KCMP_FILE, r->fd, fd) <= 0)
			return;
	add_descriptor(s, &s->nodes->readers, fd, number);
}

unsigned rf_count_readers(const struct rf_searched_nodes *nodes,
			  const struct rf_searched_node *node)
{
	unsigned count = 0;
	char path[64];

	each_descriptor (&nodes->readers, r) {
		snprintf(path, sizeof(path), "/proc/%d/fd/%d", r->task, r->fd);
		count += r->number == node->number && identify_file(nodes, path) == node;
	}
	return count;
}

static FILE *open_descriptor_info(struct process_search *s, pid_t task, int fd)
{
	char name[32];

	snprintf(name, sizeof(name), "fdinfo/%d", fd);
	return open_task_file(s, task, name);
}

/*
 * A ring lists its registered files without their modes, and older kernels omit the directory
 * (io_uring/fdinfo.c).
 */
static void search_ring(struct process_search *s, int fd)
{
	FILE *f = open_descriptor_info(s, s->task, fd);
	char line[512], name[256], path[300];
	struct rf_searched_node *n;

	while (f && fgets(line, sizeof(line), f)) {
		if (sscanf(line, "%*u: %255s", name) != 1)
			continue;
		snprintf(path, sizeof(path), "%s%s", *name == '/' ? "" : "/dev/", name);
		if ((n = identify_file(s->nodes, path)))
			note_opener(s, n, true, "an io_uring of process");
	}
	if (f)
		fclose(f);
}

static bool has_queued_descriptors(struct process_search *s, pid_t task, int fd)
{
	FILE *f = open_descriptor_info(s, task, fd);
	char line[128], digit[2];
	bool has_any = false;

	while (f && !has_any && fgets(line, sizeof(line), f))
		has_any = sscanf(line, "scm_fds: %1[1-9]", digit) == 1;
	if (f)
		fclose(f);
	return has_any;
}

static void search_descriptor(struct process_search *s, int fd)
{
	char path[64], target[24] = "";
	struct rf_searched_node *n;

	snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->task, fd);
	/* The call fails with ENAMETOOLONG for a file in a very deep directory. */
	if (readlink(path, target, sizeof(target) - 1) < 0 && errno != ENAMETOOLONG)
		return;
	if (!strcmp(target, "anon_inode:[io_uring]")) {
		search_ring(s, fd);
	} else if (!strncmp(target, "socket:", 7)) {
		if (s->nodes->suspects_sockets && has_queued_descriptors(s, s->task, fd))
			add_descriptor(s, &s->sockets, fd, 0);
	} else if ((n = identify_file(s->nodes, path))) {
		const bool is_writer = is_link_writable(path);

		if (!is_writer && n->has_count && s->nodes->counts_readers)
			add_reader(s, fd, n->number);
		note_opener(s, n, is_writer, "process");
	}
}

/* A shared mapping outlives its descriptor, and mprotect(2) can make it writable. */
static void search_mappings(struct process_search *s)
{
	FILE *f = open_task_file(s, s->task, "maps");
	char line[PATH_MAX + 128], path[96], mode[5];
	struct rf_searched_node *n;
	unsigned long start, end;

	while (f && !s->is_done && fgets(line, sizeof(line), f)) {
		if (sscanf(line, "%lx-%lx %4s", &start, &end, mode) != 3 || mode[3] != 's')
			continue;
		snprintf(path, sizeof(path), "/proc/%d/map_files/%lx-%lx", s->task, start, end);
		if ((n = identify_file(s->nodes, path)))
			note_opener(s, n, is_link_writable(path), "a mapping of process");
	}
	if (f)
		fclose(f);
}

/* A thread can have its own descriptor table, and the main thread has none after it has exited.
 */
static void search_task(struct process_search *s, int task)
{
	char path[32];

	if (s->task && !syscall(SYS_kcmp, s->task, task, KCMP_FILES, 0, 0))
		return;
	s->task = task;
	snprintf(path, sizeof(path), "/proc/%d/fd", task);
	visit_numbers(s, path, search_descriptor);
	search_mappings(s);
}

static void search_process(struct process_search *s, int process)
{
	const struct rf_user_search *q = s->nodes->search;
	char path[32];

	if (q->wants_process && !q->wants_process(process, q->ctx))
		return;
	s->process = process;
	s->task = 0;
	s->opened = 0;
	snprintf(path, sizeof(path), "/proc/%d/task", process);
	visit_numbers(s, path, search_task);
	each_descriptor (&s->sockets, d)
		if (d->process == process)
			d->number = s->opened;
}

/* Waits briefly for the receivers, and keeps the sockets that still have descriptors. */
static void await_receivers(struct process_search *s)
{
	for (unsigned i = 0; s->sockets.count && i < SOCKET_POLLS; i++) {
		size_t kept = 0;

		usleep(SOCKET_POLL_US);
		each_descriptor (&s->sockets, d)
			if (has_queued_descriptors(s, d->task, d->fd))
				s->sockets.descriptor[kept++] = *d;
		s->sockets.count = kept;
	}
}

/*
 * The kernel shows only the number of descriptors in the queue of a Unix socket
 * (unix_show_fdinfo() in net/unix/af_unix.c). Identifying them would require reading the
 * messages of another program. A descriptor that is received soon is therefore found by a
 * second search. One that stays in the queue counts only if its receiver already has one of the
 * devices open, because any stopped client of D-Bus can have such a queue.
 */
static void search_sockets(struct process_search *s)
{
	const size_t queues = s->sockets.count;

	await_receivers(s);
	each_descriptor (&s->sockets, d) {
		s->process = d->process;
		if (d->number && !s->is_done)
			report_current_process(s, d->number, false, "a file sent to process");
	}
	s->nodes->suspects_sockets = false;
	if (s->sockets.count < queues)
		visit_numbers(s, "/proc", search_process);
}

int rf_search_processes(struct rf_searched_nodes *nodes, rf_process_visitor *visit, void *ctx)
{
	struct process_search s = {.nodes = nodes, .visit = visit, .ctx = ctx};

	if (access("/proc/self/fd", F_OK))
		return -errno;
	visit_numbers(&s, "/proc", search_process);
	if (!s.is_done)
		search_sockets(&s);
	free(s.sockets.descriptor);
	return s.error;
}
