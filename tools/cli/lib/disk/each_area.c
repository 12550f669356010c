/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a command for each configured quorum area. See each_area.h. */
#include "each_area.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "tools/cli/output.h"

struct area_run {
	uint32_t area;
	pid_t pid;
	int output; /* An in-memory file with the child's standard output, or RF_INHERIT. */
	unsigned
		row; /* The position of the area in the parent's open list, from 1; 0 = none. */
};

static bool is_area_child;
static int output_lock = -1; /* The children that share standard output lock this file. */

void each_area_print_line(struct json_object *doc)
{
	const bool is_locked = output_lock >= 0 && !lockf(output_lock, F_LOCK, 0);

	out_line(doc);
	fflush(stdout);
	if (is_locked)
		(void)!lockf(output_lock, F_ULOCK, 0);
}

bool each_area_is_one_of_several(void)
{
	return is_area_child;
}

static const char *find_first_volume(const struct rf_config *c, uint32_t area)
{
	const struct rf_config_volume *v = c->volume;

	while (v->area != area)
		v++;
	return v->name;
}

int each_area_name_file(const char **path)
{
	static char named[PATH_MAX];
	const char *base = basename(*path), *dot = strrchr(base, '.');

	if (!is_area_child)
		return 0;
	dot = dot && dot > base ? dot : strchr(base, 0);
	if (snprintf(named, sizeof(named), "%.*s-%s%s", (int)(dot - *path), *path, disk_volume,
		     dot) >= (int)sizeof(named))
		return fail(RF_EXIT_BAD_VALUE, "%s: The path is too long.", *path);
	*path = named;
	return 0;
}

/* Lists the selected areas. Returns 0 if the command selects its disks by itself. */
static unsigned select_areas(int argc, unsigned flags, struct area_run *runs)
{
	const struct rf_config *c = argc || disk_volume ? NULL : disk_config();
	unsigned count = 0;

	for (uint32_t a = 0; c && c->areas > 1 && a < c->areas; a++)
		if (!(flags & (rf_config_find_pool(c, a) ? EACH_AREA_ONLY_VOLUMES
							 : EACH_AREA_ONLY_POOLS)))
			runs[count++] = (struct area_run){.area = a, .output = RF_INHERIT};
	return count;
}

int each_area_require_one(int argc, const char *option)
{
	struct area_run runs[RF_AREAS_MAX];

	if (!select_areas(argc, 0, runs))
		return 0;
	return fail(
		RF_EXIT_USAGE,
		"%s applies to one quorum area, but %s defines %u. Select one, as in --volume "
		"%s.",
		option, disk_config()->file[0], disk_config()->areas,
		disk_config()->volume[0].name);
}

static struct json_object *add_area_keys(struct json_object *row, uint32_t area, int rc)
{
	const struct rf_config *c = disk_config();
	struct json_object *names = out_array(row, "area_volumes");

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		if (v->area == area)
			json_object_array_add(names, json_object_new_string(v->name));
	out_int(row, "exit_status", rc);
	return row;
}

static void start_area_run(struct area_run *r, int (*run)(int argc, char **argv), bool captures)
{
	int rc;

	fflush(NULL);
	r->output = captures ? memfd_create("ringfence", MFD_CLOEXEC) : RF_INHERIT;
	if ((captures && r->output < 0) ||
	    (r->pid = rf_fork(&(struct rf_child){.death_signal = SIGTERM,
						 .fds = RF_FDS(RF_INHERIT, r->output)})) < 0)
		exit(fail(RF_EXIT_AGAIN, "Failed to start a child process: %m"));
	if (r->pid)
		return;
	is_area_child = true;
	disk_volume = find_first_volume(disk_config(), r->area);
	out_begin_in_child();
	if (r->row)
		out_nest_begin(r->row == 1);
	rc = run(0, (char *[]){NULL});
	if (r->row)
		out_nest_end(add_area_keys(json_object_new_object(), r->area, rc));
	out_finish();
	if ((fflush(stdout) || ferror(stdout)) && !rc)
		rc = fail(RF_EXIT_IO, "Failed to write to standard output: %m");
	_exit(rc);
}

static int await_area_run(const struct area_run *r)
{
	int status = 0;

	TEMP_FAILURE_RETRY(waitpid(r->pid, &status, 0));
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	/* The reader of the output has gone, as with `| head`. */
	if (WTERMSIG(status) == SIGPIPE)
		raise(SIGPIPE);
	return fail(RF_EXIT_CANNOT_TELL,
		    "The process for the area of %s was killed by signal %d.",
		    find_first_volume(disk_config(), r->area), WTERMSIG(status));
}

static void print_area_heading(uint32_t area, bool is_first)
{
	const struct rf_config *c = disk_config();
	const char *separator = "";

	if (tool.json || tool.quiet)
		return;
	printf("%sQuorum area of ", is_first ? "" : "\n");
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++) {
		if (v->area != area)
			continue;
		printf("%s%s", separator, v->name);
		separator = ", ";
	}
	puts(":");
	fflush(stdout);
}

static void add_area_output(const struct area_run *r, int rc, struct json_object *rows)
{
	struct json_object *row;
	char data[4096];

	lseek(r->output, 0, SEEK_SET);
	for (ssize_t bytes; !tool.json && (bytes = read(r->output, data, sizeof(data))) > 0;)
		fwrite(data, 1, (size_t)bytes, stdout);
	row = (tool.json ? json_object_from_fd(r->output) : NULL) ?: out_doc();
	close(r->output);
	out_note_change(json_row_flag(row, "changed"));
	json_object_array_add(rows, add_area_keys(row, r->area, rc));
}

static int report_each_area(int (*run)(int argc, char **argv), struct area_run *runs,
			    unsigned count, unsigned flags)
{
	struct json_object *doc = out_doc(), *rows = out_array(doc, "areas");
	const bool joins_documents = tool.json && !(flags & EACH_AREA_OWN_DOCUMENTS);
	int first = 0;

	for (unsigned i = 0; flags & EACH_AREA_AT_ONCE && i < count; i++)
		start_area_run(&runs[i], run, true);
	for (unsigned i = 0; i < count && !(first && flags & EACH_AREA_STOPS_AT_ERROR); i++) {
		int rc;

		print_area_heading(runs[i].area, !i);
		if (!runs[i].pid)
			start_area_run(&runs[i], run, joins_documents);
		rc = await_area_run(&runs[i]);
		if (runs[i].output >= 0)
			add_area_output(&runs[i], rc, rows);
		first = first ?: rc;
	}
	if (joins_documents)
		out_print(doc);
	else
		json_object_put(doc);
	return first;
}

static int print_large_areas(int (*run)(int argc, char **argv), struct area_run *runs,
			     unsigned count)
{
	int first = 0;

	out_list_begin(out_doc(), "areas");
	for (unsigned i = 0; i < count; i++) {
		int rc;

		runs[i].row = i + 1;
		start_area_run(&runs[i], run, false);
		rc = await_area_run(&runs[i]);
		first = first ?: rc;
	}
	out_list_end();
	return first;
}

static int stream_each_area(int (*run)(int argc, char **argv), struct area_run *runs,
			    unsigned count)
{
	int first = 0;

	output_lock = memfd_create("ringfence", MFD_CLOEXEC);
	for (unsigned i = 0; i < count; i++)
		start_area_run(&runs[i], run, false);
	for (unsigned i = 0; i < count; i++) {
		const int rc = await_area_run(&runs[i]);

		first = first ?: rc;
	}
	return first;
}

int each_area_run(int (*run)(int argc, char **argv), int argc, char **argv, unsigned flags)
{
	struct area_run runs[RF_AREAS_MAX];
	const unsigned count = select_areas(argc, flags, runs);
	int rc = EACH_AREA_NEXT;

	if (count == 1)
		disk_volume = find_first_volume(disk_config(), runs[0].area);
	if (count <= 1)
		return run(argc, argv);
	if (flags & EACH_AREA_STREAMS)
		return stream_each_area(run, runs, count);
	if (flags & EACH_AREA_LARGE && tool.json)
		return print_large_areas(run, runs, count);
	if (!(flags & EACH_AREA_CYCLES))
		return report_each_area(run, runs, count, flags);
	for (unsigned i = 0; rc == EACH_AREA_NEXT; i = (i + 1) % count) {
		start_area_run(&runs[i], run, false);
		rc = await_area_run(&runs[i]);
	}
	return rc;
}
