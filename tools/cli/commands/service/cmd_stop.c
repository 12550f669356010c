/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence stop`, `start` and `restart`. They record the wanted state of services
 * on the quorum disks, and wait until the supervisor of the leader has reached it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/area/service_log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/definition.h"
#include "ringfence/supervision.h"
#include "tools/cli/lib/hosts/operation.h"
#include "tools/cli/lib/service/request.h"
#include "tools/cli/output.h"
#include "tools/common/control_client.h"

#define POLL_MS 50
/* A supervisor reports each of its services well within this time. */
#define UNREPORTED_MS 10000

static const char *reason;
static uint32_t timeout_ms = 300000;
static bool unmounts, returns_early;

#define SHARED_OPTS                                                                        \
	{                                                                                  \
		"reason", "TEXT",  "Show TEXT in the status and the history",              \
		OPT_TEXT, &reason, NULL},                                                  \
		{"timeout", "TIME",      "Wait at most TIME for the result; default 300s", \
		 OPT_SEC,   &timeout_ms, NULL},                                            \
		{"no-wait",                                                                \
		 NULL,                                                                     \
		 "Exit as soon as the request is on the quorum disks",                     \
		 OPT_FLAG,                                                                 \
		 &returns_early,                                                           \
		 NULL},                                                                    \
		{0}

static const struct opt stop_opts[] = {
	{"unmount", NULL, "Also unmount the filesystems of the service", OPT_FLAG, &unmounts,
	 NULL},
	SHARED_OPTS,
};
static const struct opt start_opts[] = {SHARED_OPTS};

struct ordered_service {
	char name[RF_NAME_BYTES];
	uint64_t serial, epoch;   /* The request, and the epoch that has recorded it. */
	bool has_changed;         /* The service was not in that state already. */
	char host[RF_HOST_BYTES]; /* The host that has reached the state, or "". */
	long long reported_ms;    /* When it was last reported, or the volume had no leader. */
};

struct service_order {
	enum rf_service_action action;
	char volume[RF_NAME_BYTES];
	bool is_for_volume; /* The user has named the volume, and so all of its services. */
	unsigned count;
	struct ordered_service *service;
};

static void select_if_named(struct service_order *o, const char *name, const char *service,
			    const char *volume)
{
	if (strcmp(name, o->is_for_volume ? volume : service))
		return;
	for (unsigned i = 0; i < o->count; i++)
		if (!strcmp(o->service[i].name, service))
			return;
	strcpy(o->volume, volume);
	o->service = check_alloc(reallocarray(o->service, o->count + 1, sizeof(*o->service)));
	o->service[o->count] = (struct ordered_service){0};
	strcpy(o->service[o->count++].name, service);
}

/* The status has the services of all hosts, but lacks those that no supervisor has reported. */
static void select_services(struct service_order *o, const struct control_status *s,
			    const struct rf_service_list *files, const char *name)
{
	for (const struct status_service *i = s->service; i < s->service + s->services; i++)
		select_if_named(o, name, i->name, i->volume);
	for (const struct rf_service_entry *e = files->entry; e < files->entry + files->count;
	     e++)
		if (e->is_usable)
			select_if_named(o, name, e->service.name, e->service.volume);
}

static int plan_service_order(struct service_order *o, const struct control_status *s,
			      const char *name)
{
	const struct status_volume *v = control_find_volume(s, name);
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list files = {0};

	if (rf_service_load_all(&files, 0, error))
		return fail(RF_EXIT_CONFIG, "%s", error);
	select_services(o, s, &files, name);
	o->is_for_volume = !o->count && v;
	if (o->is_for_volume) {
		strcpy(o->volume, v->name);
		select_services(o, s, &files, name);
	}
	rf_service_list_free(&files);
	if (o->count || (v && !v->is_pool && o->action == RF_ACTION_START))
		return 0;
	if (v)
		return fail(RF_EXIT_NO_SUCH,
			    "%s has no service. Run `ringfence setup service` to create one.",
			    name);
	return fail(RF_EXIT_NO_SUCH,
		    "This cluster has no service or volume '%s'. Run `ringfence status` to "
		    "list them.",
		    name);
}

/* The restart of a volume leaves out the services that were stopped on purpose. */
static void omit_stopped_services(struct service_order *o, const struct control_status *s)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < o->count; i++) {
		const struct status_service *row = control_find_service(s, o->service[i].name);

		if (row && row->wanted > RF_WANTED_RUNNING)
			note("%s stays stopped.", row->name);
		else
			o->service[kept++] = o->service[i];
	}
	o->count = kept;
}

static int record_service_order(struct service_order *o)
{
	/* Only a start of the whole volume replaces unreadable records. */
	const bool is_one_request = o->is_for_volume && o->action == RF_ACTION_START;
	struct service_receipt receipt = {0};
	int rc = is_one_request
			 ? service_request_record(o->volume, "", o->action, reason, &receipt)
			 : 0;

	for (struct ordered_service *i = o->service; !rc && i < o->service + o->count; i++) {
		if (!is_one_request)
			rc = service_request_record(o->volume, i->name, o->action, reason,
						    &receipt);
		i->serial = receipt.serial;
		i->epoch = receipt.epoch;
		i->has_changed = receipt.has_changed;
		out_note_change(receipt.has_changed);
	}
	out_note_change(receipt.has_changed);
	return rc;
}

/* The services of a volume can include one that has just been removed. */
static int report_missing_service(const struct service_order *o,
				  const struct ordered_service *s,
				  const struct status_volume *v)
{
	return fail(o->is_for_volume ? 0 : RF_EXIT_CONFIG,
		    "The request is recorded, but the leader %s does not report the service "
		    "%s. Run "
		    "`ringfence status` there.",
		    v->owner_host, s->name);
}

/* Returns an exit code, or -1 if the service has not reached its state yet. */
static int judge_ordered_service(const struct service_order *o, struct ordered_service *wanted,
				 const struct control_status *s)
{
	const struct status_service *row = control_find_service(s, wanted->name);
	const struct status_volume *v = control_find_volume(s, o->volume);
	const bool stops = rf_action_is_stop(o->action);

	if (!wanted->reported_ms || !v || !v->has_leader || (row && *row->host))
		wanted->reported_ms = rf_boot_ms();
	if (!v || !v->has_leader)
		return -1;
	if (!row || !*row->host)
		return rf_boot_ms() - wanted->reported_ms < UNREPORTED_MS
			       ? -1
			       : report_missing_service(o, wanted, v);
	/* A later leader has no serial, but has loaded the request. */
	if (v->epoch == wanted->epoch && row->serial < wanted->serial)
		return -1;
	if (row->state == (stops ? RF_RUN_STOPPED : RF_RUN_RUNNING)) {
		snprintf(wanted->host, sizeof(wanted->host), "%s", row->host);
		return 0;
	}
	if (row->serial > wanted->serial && row->wanted &&
	    stops == (row->wanted == RF_WANTED_RUNNING))
		return fail(RF_EXIT_NO,
			    "Another command has %s %s meanwhile. Run `ringfence history` to "
			    "see who ran it.",
			    stops ? "started" : "stopped", wanted->name);
	if (row->state != RF_RUN_FAILED)
		return -1;
	return fail(RF_EXIT_NO, "%s failed to %s on %s. %s", wanted->name,
		    stops ? "stop" : "start", row->host, row->detail);
}

static int await_ordered_service(const struct service_order *o, struct ordered_service *wanted,
				 struct progress *progress)
{
	const char *verb = rf_action_is_stop(o->action) ? "stop" : "start";

	for (;; tool_sleep_ms(POLL_MS)) {
		struct control_status s = {0};
		/* The daemon may restart meanwhile. */
		const int rc = control_get_status_quiet(&s)
				       ? -1
				       : judge_ordered_service(o, wanted, &s);

		control_status_free(&s);
		if (rc >= 0)
			return rc;
		if (progress_note(progress, "%s to %s", wanted->name, verb) > timeout_ms)
			return fail(
				RF_EXIT_TIMED_OUT,
				"Timed out while waiting for %s to %s. The request stays in "
				"force. Run `ringfence status` to follow it.",
				wanted->name, verb);
	}
}

static void print_ordered_service(const struct service_order *o,
				  const struct ordered_service *s)
{
	if (!returns_early && !*s->host)
		return;
	if (returns_early)
		printf("The request to %s %s is recorded. Run `ringfence status` to follow "
		       "it.\n",
		       tool.command, s->name);
	else if (rf_action_is_stop(o->action))
		printf("%s is stopped, and its filesystems are %s on %s. It stays stopped "
		       "until you run `ringfence start %s`.\n",
		       s->name, unmounts ? "unmounted" : "mounted", s->host, s->name);
	else
		printf("%s %s on %s.\n", s->name, s->has_changed ? "runs" : "already runs",
		       s->host);
}

static void print_service_order(const struct service_order *o, long long took_ms)
{
	struct json_object *doc = out_doc(), *rows;

	out_text(doc, "volume", o->volume);
	out_text(doc, "request", rf_action_name(o->action));
	out_int(doc, "duration_ms", took_ms);
	rows = out_array(doc, "services");
	for (const struct ordered_service *s = o->service; s < o->service + o->count; s++) {
		struct json_object *row = out_row(rows);

		out_text(row, "service", s->name);
		out_text(row, "host", *s->host ? s->host : NULL);
		if (!tool.json && !tool.quiet)
			print_ordered_service(o, s);
	}
	out_end(doc);
}

static int run_service_order(enum rf_service_action action, const char *name)
{
	struct service_order order = {.action = action};
	struct progress progress = progress_begin(0);
	struct control_status s = {0};
	int rc = service_request_check_reason(reason);

	if (!rc && !timeout_ms)
		rc = fail(RF_EXIT_BAD_VALUE, "--timeout must be greater than 0.");
	/* An unmount kills every process whose working directory is on the volume. */
	operation_make_absolute(&tool.socket);
	if (!rc && chdir("/"))
		rc = fail(RF_EXIT_AGAIN, "Failed to change to the root directory: %m.");
	rc = rc ?: control_get_status(&s) ?: plan_service_order(&order, &s, name);
	if (!rc && order.is_for_volume && action == RF_ACTION_RESTART)
		omit_stopped_services(&order, &s);
	control_status_free(&s);
	rc = rc ?: record_service_order(&order);
	for (unsigned i = 0; !rc && !returns_early && i < order.count; i++)
		rc = await_ordered_service(&order, &order.service[i], &progress);
	if (!rc)
		print_service_order(&order, rf_boot_ms() - progress.start_ms);
	free(order.service);
	return rc;
}

static int run_stop(int argc, char **argv)
{
	(void)argc;
	return run_service_order(unmounts ? RF_ACTION_UNMOUNT : RF_ACTION_STOP, argv[0]);
}

static int run_start(int argc, char **argv)
{
	(void)argc;
	return run_service_order(RF_ACTION_START, argv[0]);
}

static int run_restart(int argc, char **argv)
{
	(void)argc;
	return run_service_order(RF_ACTION_RESTART, argv[0]);
}

const struct command_handler cmd_stop = {
	.opts = stop_opts, .run = run_stop, .can_change = true};

const struct command_handler cmd_start = {
	.opts = start_opts, .run = run_start, .can_change = true};

const struct command_handler cmd_restart = {
	.opts = start_opts, .run = run_restart, .can_change = true};
