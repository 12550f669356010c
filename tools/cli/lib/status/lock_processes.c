/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries and prints the processes behind the locks of this host. See lock_processes.h. */
#include <json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/sysfs.h"
#include "lock_processes.h"
#include "tools/common/tool.h"
#include "tools/libringfence/pool.h"

/* The states are listed in the order of this table. */
static const struct {
	enum rf_ctl_state state;
	const char *name;
} process_states[] = {
	{RF_CTL_STATE_DELAYS_REJOIN, "delays-rejoin"},
	{RF_CTL_STATE_UNSUPERVISED, "unsupervised"},
	{RF_CTL_STATE_WRITES_BACK, "writes-back"},
	{RF_CTL_STATE_DROPS_CACHE, "drops-cache"},
	{RF_CTL_STATE_ORPHAN, "orphan"},
	{RF_CTL_STATE_HOLDS, "holds"},
	{RF_CTL_STATE_WAITS, "waits"},
};

static_assert(OUT_COLUMN_COUNT(process_states) == RF_CTL_STATE_COUNT, "each state has a name");

static const struct out_col process_cols[] = {
	{"POOL", "pool", 0, 0},   {"LOCK", "name", 0, 0},  {"MODE", "mode", 0, 0},
	{"STATE", "state", 0, 0}, {"PID", "pid", 0, true}, {"COMMAND", "command", 0, 0},
};

/* Reading the command line instead could block on the memory of a process that hangs in I/O. */
static void read_process_name(struct lock_process *p)
{
	if (p->pid &&
	    rf_sysfs_read_line(p->command, sizeof(p->command), "/proc/%u/comm", p->pid))
		rf_utf8_make_printable(p->command);
	else
		*p->command = 0;
}

static void add_lock_process(struct control_status *s, const char *pool,
			     const struct ringfence_holder *h, const char *state)
{
	struct lock_process *p = &s->lock_process[s->lock_processes++];

	*p = (struct lock_process){.state = state,
				   .mode = h->mode ? rf_lock_mode_name(h->mode) : NULL,
				   .pid = h->pid};
	snprintf(p->pool, sizeof(p->pool), "%s", pool);
	memcpy(p->name, h->name, sizeof(p->name));
	rf_utf8_make_printable(p->name);
	read_process_name(p);
}

bool lock_processes_add(struct control_status *s, const char *pool, const char *name,
			struct ringfence_failure *failure)
{
	struct ringfence_holder *rows = NULL;
	const int count = rfl_pool_list_processes(tool.socket, pool, name, &rows, failure);

	if (count < 0)
		return false;
	s->lock_process =
		check_alloc(reallocarray(s->lock_process, s->lock_processes + (size_t)count + 1,
					 sizeof(*s->lock_process)));
	for (unsigned k = 0; k < RF_CTL_STATE_COUNT; k++)
		for (int i = 0; i < count; i++)
			if (rows[i].flags >> RF_CTL_STATE_SHIFT == process_states[k].state)
				add_lock_process(s, pool, &rows[i], process_states[k].name);
	free(rows);
	return true;
}

void lock_processes_print(struct json_object *rows, bool shows_pool, unsigned limit)
{
	const size_t count = rows ? json_object_array_length(rows) : 0;
	struct json_object *shown = json_object_new_array();
	const char *state = "";

	for (size_t i = 0, run = 0; i < count; i++) {
		struct json_object *row = json_row_item(rows, NULL, i);

		run = strcmp(state, json_row_text(row, "state")) ? 0 : run + 1;
		state = json_row_text(row, "state");
		if (run < limit)
			json_object_array_add(shown, json_object_get(row));
	}
	if (count) {
		putchar('\n');
		out_table(shown, process_cols + !shows_pool,
			  OUT_COLUMN_COUNT(process_cols) - !shows_pool);
	}
	if (count > json_object_array_length(shown))
		printf("%zu more are not shown. Run `ringfence locks` to list them.\n",
		       count - json_object_array_length(shown));
	json_object_put(shown);
}
