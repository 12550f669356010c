/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence work`, which maintains the list of operations that a leader has begun
 * but not finished. The list is stored on the quorum disks, together with the data of
 * `ringfence state`. After a failover, the list is passed to the new leader's recovery script
 * (the reconcile hook).
 */
#include <stdio.h>
#include <string.h>

#include "tools/common/control_client.h"
#include "tools/cli/lib/disk/committed_state.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

#define WAIT_MS 10000

static uint32_t wait_ms = WAIT_MS;
static uint64_t epoch;
static struct opt_list devices;

static const struct opt opts[] = {
	{"device", "DEVICE",
	 "Read this quorum disk instead of querying the daemon (list only); may be repeated",
	 OPT_LIST, &devices, NULL},
	{"epoch", "EPOCH", "Exit with status 110 unless this host is the leader in EPOCH",
	 OPT_U64, &epoch, NULL},
	{"timeout", "TIME",
	 "With `begin` or `end`, exit with status 124 if the change is not stored within TIME; "
	 "default 10s",
	 OPT_SEC, &wait_ms, NULL},
	{0},
};

static const struct out_col cols[] = {
	{"ID", "id", 0, 0},
	{"EPOCH", "epoch", 0, true},
	{"NODE", "node", 0, true},
	{"TIMES", "times", 0, true},
	{"BEGUN", "begun_unix_ms", OUT_TIME, 0},
	{"TEXT", "text", 0, 0},
};

static void add_work_row(struct json_object *a, const struct rf_work *w)
{
	struct json_object *o = out_row(a);

	out_text(o, "id", w->id);
	out_u64(o, "epoch", w->epoch);
	out_int(o, "node", w->node);
	out_int(o, "times", w->attempts);
	out_int(o, "begun_unix_ms", (int64_t)(w->unix_ns / 1000000));
	out_text(o, "text", w->text);
}

static void on_work_row(void *arg, const union rf_ctl_packet *p)
{
	struct rf_work w = {.epoch = p->work.epoch,
			    .unix_ns = p->work.unix_ns,
			    .node = p->work.node,
			    .attempts = p->work.times};

	if (p->h.kind != RF_CTL_ROW_WORK)
		return;
	memcpy(w.id, p->work.id, sizeof(w.id));
	memcpy(w.text, p->work.text, sizeof(w.text));
	add_work_row(arg, &w);
}

static int list_work_from_daemon(const char *volume, struct json_object *a)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_WORK_LIST, volume);

	request.epoch = epoch;
	return rc ? rc : control_query(&request, on_work_row, a);
}

static int list_work_from_disk(const char *volume, struct json_object *a)
{
	struct committed_state k;
	int rc = committed_state_read(&k, &devices, volume);

	for (uint32_t i = 0; !rc && i < k.blob.work_count; i++)
		add_work_row(a, &k.blob.work[i]);
	committed_state_free(&k);
	return rc;
}

static int list_work(const char *volume)
{
	struct json_object *doc = out_doc(), *a;
	int rc;

	out_discard_report();
	out_text(doc, "volume", volume);
	a = out_array(doc, "work");
	rc = devices.count ? list_work_from_disk(volume, a) : list_work_from_daemon(volume, a);
	if (rc || !tool.json) {
		if (!rc && json_object_array_length(a))
			out_table(a, cols, OUT_COLUMN_COUNT(cols));
		json_object_put(doc);
		return rc;
	}
	out_print(doc);
	return 0;
}

static int copy_work_field(char *to, size_t capacity, const char *from, const char *what)
{
	if (strlen(from) >= capacity)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The %s of the work item is too long. The limit is %zu bytes.",
			    from, what, capacity - 1);
	memcpy(to, from, strlen(from));
	return 0;
}

static int send_work_request(unsigned verb, const char *volume, const char *id,
			     const char *description)
{
	struct rf_ctl_work_arg arg = {.id = ""};
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_ctl_request request;
	struct json_object *doc;
	int rc = control_init_request(&request, verb, volume);

	if (!rc)
		rc = copy_work_field(arg.id, sizeof(arg.id), id, "ID");
	if (!rc)
		rc = copy_work_field(arg.text, sizeof(arg.text), description, "text");
	if (rc)
		return rc;
	request.epoch = committed_state_epoch(volume, epoch);
	request.timeout_ms = wait_ms;
	rc = control_query_data(&request, &arg, sizeof(arg), text);
	out_note_change(!rc && strcmp(text, "begun before"));
	doc = out_doc();
	out_text(doc, "result", rc ? NULL : text);
	out_end(doc);
	if (!rc && *text && !tool.json)
		puts(text);
	return rc;
}

static int run_work(int argc, char **argv)
{
	if (!strcmp(argv[0], "list") && argc == 2)
		return list_work(argv[1]);
	if (!strcmp(argv[0], "begin") && argc >= 3 && !devices.count)
		return send_work_request(RF_CTL_WORK_BEGIN, argv[1], argv[2],
					 argc > 3 ? argv[3] : "");
	if (!strcmp(argv[0], "end") && argc == 3 && !devices.count)
		return send_work_request(RF_CTL_WORK_END, argv[1], argv[2], "");
	return fail(RF_EXIT_USAGE,
		    "Invalid arguments. Use `ringfence work begin VOLUME ID [TEXT]`, "
		    "`ringfence work end VOLUME ID` or `ringfence work list VOLUME`.");
}

const struct command_handler cmd_work = {.opts = opts, .run = run_work, .can_change = true};
