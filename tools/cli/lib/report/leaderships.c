/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the leaderships and the service events of each volume. See report.h. */
#include "report.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/history/service_events.h"
#include "tools/common/tool.h"
#include "tools/cli/names.h"

static struct history_options options;

static const struct out_col cols[] = {
	{"EPOCH", "epoch", 0, true},      {"NODE", "owner", 0, true},
	{"HOST", "host", 0, 0},           {"SINCE", "start_unix_ms", OUT_TIME, 0},
	{"LED", "led_ms", OUT_MS, true},  {"CAUSE", "cause_text", 0, 0},
	{"ENDED", "ended_text", 0, 0},    {"CHANGE", "change_us", OUT_US, true},
	{"FENCED-BY", "fenced_by", 0, 0}, {"USER", "user", 0, 0},
};

static const struct out_col event_cols[] = {
	{"TIME", "unix_ms", OUT_TIME, 0}, {"EPOCH", "epoch", 0, true},
	{"HOST", "host", 0, 0},           {"SERVICE", "service", 0, 0},
	{"EVENT", "event_text", 0, 0},    {"OUTAGE", "outage_ms", OUT_MS, true},
	{"USER", "user", 0, 0},           {"CAUSE", "cause", 0, 0},
};

static const struct out_col phase_cols[] = {{"EPOCH", "epoch", 0, true},
					    {"NODE", "owner", 0, true},
					    {"CAUSE", "cause_text", 0, 0},
					    {"CHANGE", "change_us", OUT_US, true},
					    HISTORY_PHASE_COLS};

static void add_leadership_times(struct json_object *o, const struct history *p, unsigned n)
{
	const struct rf_history *h = &p->entry[n];
	uint64_t start = history_valid_time_ns(h->start_unix_ns), end = history_end_ns(p, n);

	out_unix_ms(o, "start_unix_ms", history_valid_time_ns(h->start_unix_ns));
	out_unix_ms(o, "end_unix_ms", history_valid_time_ns(h->end_unix_ns));
	out_text(o, "ended", history_end_reason(p, n));
	out_int_if(o, "led_ms", start && end > start, (int64_t)((end - start) / 1000000));
}

/* Adds who asked for a leadership, and the words that the table shows for its keywords. */
static void add_leadership_texts(struct json_object *o, const struct history *p, unsigned n)
{
	const struct rf_service_event *request = p->request[n];
	const char *ended = history_end_reason(p, n);
	const bool ends_in_test = n + 1 < p->count && p->request[n + 1] &&
				  p->request[n + 1]->action == RF_ACTION_FAILOVER_TEST;
	char text[FLAG_NAMES_BYTES];

	out_text(o, "request", request ? rf_action_name(request->action) : NULL);
	out_text(o, "user", request ? request->user : NULL);
	out_text(o, "reason", request && *request->text ? request->text : NULL);
	out_text(o, "cause_text",
		 request && request->action == RF_ACTION_FAILOVER_TEST
			 ? "failover-test"
			 : rf_cause_name(p->entry[n].cause));
	out_text(o, "ended_text",
		 ends_in_test               ? "failover-test"
		 : strcmp(ended, "no-word") ? ended
					    : "failed");
	out_text(o, "fenced_by", format_fencing_methods(text, p->entry[n].excluded_by));
}

/* The row of a table omits the members that no column shows. */
static struct json_object *build_leadership_row(const void *history, size_t i)
{
	const struct history *p = history;
	const unsigned n = (unsigned)i;
	const struct rf_history *h = &p->entry[n];
	struct json_object *o = json_object_new_object();

	out_u64(o, "epoch", h->epoch);
	out_int(o, "owner", h->owner);
	out_text(o, "host", h->host[0] ? h->host : NULL);
	if (tool.json) {
		out_u64(o, "incarnation", h->incarnation);
		out_format(o, "incarnation_hex", "%016" PRIx64, h->incarnation);
		out_text(o, "cause", rf_cause_name(h->cause));
	}
	add_leadership_times(o, p, n);
	if (tool.json) {
		out_u64(o, "prev_epoch", h->prev_epoch);
		out_int(o, "prev_owner", h->prev_owner);
	}
	if (tool.json || options.show_phases)
		history_add_change(o, h);
	else
		out_int(o, "change_us", (int64_t)history_change_us(h));
	add_leadership_texts(o, p, n);
	return o;
}

static void add_event_row(struct json_object *a, struct history_set *all,
			  const struct history_event *event)
{
	const struct rf_service_event *e = &event->e;
	const struct rf_service_event *request = e->action ? e : event->request;
	const bool is_test = request && request->action == RF_ACTION_FAILOVER_TEST;
	struct json_object *o = out_row(a);

	out_unix_ms(o, "unix_ms", history_valid_time_ns(e->unix_ns));
	out_u64(o, "epoch", e->epoch);
	out_int(o, "node", e->node);
	out_text(o, "host", history_find_host(all, e->node));
	out_text(o, "service", *e->service ? e->service : NULL);
	out_text(o, "state", e->action ? NULL : e->state);
	out_text(o, "request", request ? rf_action_name(request->action) : NULL);
	out_format(o, "event_text", "%s%s", rf_action_name(e->action) ?: e->state,
		   e->action ? " requested" : "");
	out_int_if(o, "outage_ms", event->outage_ns, (int64_t)(event->outage_ns / 1000000));
	out_text(o, "user", request ? request->user : NULL);
	if (*e->text || !event->leader_change)
		out_text(o, "cause", *e->text ? e->text : NULL);
	else
		out_format(o, "cause", "The leader has changed (%s).",
			   is_test ? "failover-test" : event->leader_change);
}

static struct json_object *add_service_events(struct json_object *o, struct history_set *all,
					      const struct history *p)
{
	struct json_object *list = out_array(o, "events");

	for (const struct history_event *i = p->event; i < p->event + p->events; i++)
		if (i->e.epoch > p->hidden_epoch)
			add_event_row(list, all, i);
	out_bool(o, "events_readable", !p->are_events_unreadable);
	return list;
}

static void print_service_events(struct history_set *all, const struct history *p)
{
	struct json_object *o = json_object_new_object(), *list = add_service_events(o, all, p);

	if (p->are_events_unreadable)
		printf("The service records are unreadable, so no service of this volume "
		       "starts. "
		       "Run `ringfence start %s` to start all of them.\n",
		       p->name);
	if (json_object_array_length(list))
		putchar('\n');
	out_table(list, event_cols, OUT_COLUMN_COUNT(event_cols));
	json_object_put(o);
}

static void add_epoch_sector(struct json_object *o, const struct history *p)
{
	struct json_object *e = out_object(o, "epoch_sector");

	out_text(e, "state",
		 p->is_epoch_readable ? epoch_state_name(p->epoch.state) : "unreadable");
	if (!p->is_epoch_readable) {
		out_u64_null(e, "epoch");
		out_null(e, "owner");
		out_null(e, "written_unix_ms");
		return;
	}
	out_u64(e, "epoch", p->epoch.epoch);
	out_int(e, "owner", p->epoch.owner);
	out_unix_ms(e, "written_unix_ms", history_valid_time_ns(p->epoch.unix_ns));
}

static struct json_object *build_volume_history(struct history_set *all,
						const struct history *p)
{
	struct json_object *o = json_object_new_object(), *list;
	unsigned n;

	out_text(o, "volume", p->name);
	out_int(o, "index", p->volume);
	add_epoch_sector(o, p);
	out_int(o, "unreadable", p->unreadable);
	out_u64(o, "epochs_without_entry", p->missing_epochs);
	list = out_array(o, "leaderships");
	for (n = 0; n < p->count; n++)
		json_object_array_add(list, build_leadership_row(p, n));
	add_service_events(o, all, p);
	return o;
}

/* Prints the current epoch of a volume and its owner on one line. */
static void print_current_epoch(const struct history *p)
{
	if (!p->is_epoch_readable)
		printf("%s: The current leader is unknown, because the epoch record on the "
		       "quorum disks is unreadable.\n",
		       p->name);
	else if (p->epoch.state == RF_EPOCH_NONE)
		printf("%s: no node has ever been the leader\n", p->name);
	else
		printf("%s: epoch %" PRIu64 ", %s by node %u\n", p->name, p->epoch.epoch,
		       epoch_state_name(p->epoch.state), p->epoch.owner);
}

static void print_clock_warning(const struct rf_history *h)
{
	uint64_t ns = h->start_unix_ns;
	struct json_object *at;
	char text[32];

	if (!ns || history_valid_time_ns(ns))
		return;
	at = json_object_new_int64((int64_t)(ns / 1000000));
	printf("epoch %" PRIu64
	       ", node %u: The start time %s is invalid, because the node's clock was wrong.\n",
	       h->epoch, h->owner, out_value(at, OUT_TIME, text, sizeof(text)));
	json_object_put(at);
}

static void print_history_notes(const struct history *p, bool is_pool)
{
	for (unsigned n = 0; n < p->count; n++)
		print_clock_warning(&p->entry[n]);
	for (unsigned n = 0; n < p->count; n++)
		if (p->entry[n].end_cause == RF_CAUSE_WATCHDOG)
			printf("epoch %" PRIu64 ", node %u: The watchdog reset the host "
			       "because the writes to %s did not drain (they "
			       "had not completed before the timeout).\n",
			       p->entry[n].epoch, p->entry[n].owner, p->name);
	if (p->missing_epochs && is_pool)
		printf("%" PRIu64
		       " epochs in this range have no entry. In each of them, another host "
		       "claimed the lease for an eviction, or this host failed to rejoin.\n",
		       p->missing_epochs);
	else if (p->missing_epochs)
		printf("%" PRIu64 " epochs in this range have no entry. In each of them, a "
		       "node won the election but never started to act as leader.\n",
		       p->missing_epochs);
	if (p->unreadable)
		printf("%u history entries are corrupt or unreadable.\n", p->unreadable);
}

static void print_volume_history(struct history_set *all, const struct history *p)
{
	if (tool.json) {
		out_list_add(build_volume_history(all, p));
		return;
	}
	if (p->volume != all->volume[0])
		putchar('\n');
	print_current_epoch(p);
	out_table_from(
		build_leadership_row, p, p->count, options.show_phases ? phase_cols : cols,
		options.show_phases ? OUT_COLUMN_COUNT(phase_cols) : OUT_COLUMN_COUNT(cols));
	print_history_notes(p, rf_super_is_pool(&all->disks.area.super));
	print_service_events(all, p);
}

/* Reads and prints one volume at a time, so that the memory does not depend on their number. */
static int print_history(struct history_set *all)
{
	unsigned bad = 0;

	if (tool.json) {
		struct json_object *doc = out_doc();

		out_text(doc, "cluster", all->disks.area.super.cluster_name);
		out_uuid(doc, "area_uuid", rf_super_origin(&all->disks.area.super));
		out_list_begin(doc, "volumes");
	}
	for (unsigned i = 0; i < all->volumes; i++) {
		struct history p;

		if (history_read(&p, all, all->volume[i], options.last))
			print_volume_history(all, &p);
		bad += p.unreadable + !p.is_epoch_readable + p.are_events_unreadable;
		history_free(&p);
	}
	if (tool.json)
		out_list_end();
	return bad ? fail(RF_EXIT_BAD_DATA,
			  "%u records are corrupt or unreadable. Run `ringfence verify` for "
			  "repair instructions.",
			  bad)
		   : 0;
}

int report_history(const struct history_options *wanted, int count, char **disks)
{
	struct history_set all;
	int rc;

	options = *wanted;
	rc = history_open(&all, count, disks, options.volume) ?: print_history(&all);
	history_close(&all);
	return rc;
}
