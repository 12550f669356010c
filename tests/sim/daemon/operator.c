/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the routine requests of administrators and scripts. Once a minute, a client sends a
 * query, stores data or reloads the configuration. While no fault is active, every reply must
 * be correct.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/status/entries.h"
#include "daemon_sim.h"
#include "ringfence/annex.h"

/* The warning about short timings clears after a minute without a slow disk. */
#define SETTLE_NS (70 * SECOND_NS)
/* No request starts this close to the next fault, which could interrupt it. */
#define LEAVE_NS (15 * SECOND_NS)
#define STATUS_OBJECTS (1u + test_env->super.volumes + test_env->super.id.nodes)

static struct {
	uint64_t minute;
	/* These are the numbers of the last state written and the last state committed. */
	uint64_t put, committed;
	bool is_stopped; /* The last request for the service was a stop. */
	uint64_t begun;  /* This is the number of the work item in progress, or 0. */
} request_state;

__attribute__((format(printf, 3, 4))) static void expect_reply(const struct client *c,
							       bool good, const char *format,
							       ...)
{
	char what[RF_CTL_TEXT_BYTES + 64];
	va_list ap;

	if (good || test_env->phase != PHASE_STEADY)
		return;
	va_start(ap, format);
	vsnprintf(what, sizeof(what), format, ap);
	va_end(ap);
	report_violation(test_env, "people", "request %u to n%u on %s: %s", c->q.verb,
			 c->machine->host->id, c->q.volume, what);
}

static void expect_success(struct client *c, uint32_t code, const char *text)
{
	expect_reply(c, code == RF_EXIT_YES, "code %u: %s", code, text);
}

/* Returns the number of a key of the object whose values start at `at`, or `absent`. */
static int64_t find_number(const struct rf_ctl_values *r, size_t at, const char *key,
			   int64_t absent)
{
	struct rf_status_value v;

	while (rf_status_read_entry(r->entries, r->length, &at, &v) == RF_ENTRY_VALUE)
		if (!strcmp(v.key, key))
			return (int64_t)v.number;
	return absent;
}

#define NUMBER(key) find_number(r, at, key, 0)

static void check_area(struct client *c, const struct rf_ctl_values *r, size_t at)
{
	expect_reply(c, NUMBER("joined"), "it has not joined");
	expect_reply(c, NUMBER("disks_good") == NUMBER("disks"),
		     "%u of %u quorum disks are good", (unsigned)NUMBER("disks_good"),
		     (unsigned)NUMBER("disks"));
	/* The slow-disk flag can remain set after the disk has recovered. */
	expect_reply(c, !(NUMBER("health") & ~RF_HEALTH_SLOW_DISK), "its health is %x",
		     (unsigned)NUMBER("health"));
}

static void check_volume(struct client *c, const struct rf_ctl_values *r, size_t at)
{
	const struct host *leader = host_leader(test_env, (uint32_t)NUMBER("index"));
	const bool is_active = NUMBER("role") == RF_ROLE_ACTIVE;

	expect_reply(c, leader && NUMBER("leader") == leader->id, "it names another leader");
	expect_reply(c, is_active == (leader == c->machine->host),
		     "it leads, and says no; or does not, and says yes");
	expect_reply(c, !is_active || NUMBER("lease_left_ms") > 0, "its lease is over");
	expect_reply(c, !NUMBER("unreadable") && !NUMBER("suspected"),
		     "it cannot read, or suspects somebody");
}

static void check_node(struct client *c, const struct rf_ctl_values *r, size_t at)
{
	const int64_t most = test_env->super.timing.suspect_ms;

	expect_reply(c, NUMBER("state") == RF_SLOT_JOINED, "a node has not joined");
	expect_reply(c,
		     NUMBER("node") == c->machine->host->id ||
			     find_number(r, at, "net_age_ms", most) < most,
		     "it does not hear a node");
	expect_reply(c, NUMBER("disk_age_ms") < most, "it does not see a node beat");
}

/* Holds for each machine the number of areas, volumes and nodes in its current status reply. */
static uint32_t status_objects[MACHINES];

/* In a cluster of this size, each step of the reply fits into one packet. */
static void status_row(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_values *r = (const void *)h;
	uint32_t *objects = &status_objects[c->machine - machines];
	struct rf_status_value entry;
	enum rf_entry_kind kind;
	size_t at = 0;

	(void)bytes;
	if (c->rows == 1)
		*objects = 0;
	while ((kind = rf_status_read_entry(r->entries, r->length, &at, &entry)) >=
	       RF_ENTRY_OBJECT) {
		if (kind != RF_ENTRY_OBJECT)
			continue;
		if (!strcmp(entry.key, "areas"))
			check_area(c, r, at);
		else if (!strcmp(entry.key, "volumes"))
			check_volume(c, r, at);
		else if (!strcmp(entry.key, "nodes"))
			check_node(c, r, at);
		else
			continue;
		++*objects;
	}
	expect_reply(c, kind == RF_ENTRY_END, "a row is malformed");
}

static void status_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	expect_reply(c, status_objects[c->machine - machines] == STATUS_OBJECTS,
		     "objects are missing");
}

/* Checks that a metric is known and has not overflowed to a negative value. */
static void metric_row(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_metric *r = (const void *)h;

	(void)bytes;
	expect_reply(c, r->metric < RF_METRIC_COUNT, "a figure without a name");
	expect_reply(c,
		     r->value >= 0 || r->metric == RF_METRIC_LEASE_REMAINING ||
			     r->metric == RF_METRIC_LEASE_MARGIN_MIN,
		     "figure %u of \"%s\" (%s, %s) is %lld", r->metric, r->volume, r->label,
		     r->label2, (long long)r->value);
	c->a |= 1ull << r->metric;
}

static void metrics_done(struct client *c, uint32_t code, const char *text)
{
	const uint64_t least = 1ull << RF_METRIC_HAS_LEADER | 1ull << RF_METRIC_EPOCH |
			       1ull << RF_METRIC_QUORUM | 1ull << RF_METRIC_LOOP_DELAY;

	expect_success(c, code, text);
	expect_reply(c, (c->a & least) == least, "figures are missing");
}

static void put_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	if (code == RF_EXIT_YES)
		request_state.committed = c->a;
}

static void send_state_put(struct client *c)
{
	char text[32];

	c->a = ++request_state.put;
	c->done = put_done;
	snprintf(text, sizeof(text), "state %" PRIu64, request_state.put);
	client_send(c, text, strlen(text));
}

static void data_row(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_data *r = (const void *)h;
	char text[32];

	(void)bytes;
	snprintf(text, sizeof(text), "%.*s", (int)r->length, (const char *)r->bytes);
	c->b = !strncmp(text, "state ", 6) ? strtoull(text + 6, NULL, 10) : 0;
}

static void get_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	expect_reply(c, c->b >= c->a && c->b <= request_state.put,
		     "another state than the committed one");
}

static void work_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	if (code == RF_EXIT_YES)
		request_state.begun = c->q.verb == RF_CTL_WORK_BEGIN ? c->a : 0;
}

static void send_work_request(struct client *c, uint64_t number)
{
	struct rf_ctl_work_arg arg = {.text = "somebody's work"};

	c->a = number;
	c->done = work_done;
	snprintf(arg.id, sizeof(arg.id), "work-%" PRIu64, number);
	client_send(c, &arg, sizeof(arg));
}

static void list_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	expect_reply(c, c->rows == (request_state.begun != 0),
		     "other work than what was begun");
}

static void change_row(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	(void)bytes;
	expect_reply(c, ((const struct rf_ctl_change *)(const void *)h)->applied,
		     "a change waits for a restart");
}

static void reload_done(struct client *c, uint32_t code, const char *text)
{
	expect_success(c, code, text);
	expect_reply(c, c->rows == 1, "not the one change that was made");
}

static void send_query(struct machine *m, uint32_t verb,
		       void (*row)(struct client *c, const struct rf_ctl_head *h, size_t bytes),
		       void (*done)(struct client *c, uint32_t code, const char *text))
{
	struct client *c = client_new(m, verb, 0);

	if (!c)
		return;
	c->a = verb == RF_CTL_STATE_GET ? request_state.committed : 0;
	c->row = row;
	c->done = done;
	if (verb == RF_CTL_STATUS)
		*c->q.volume = 0; /* A name would select one volume. */
	client_send(c, NULL, 0);
}

static void query_all_machines(uint32_t verb,
			       void (*row)(struct client *c, const struct rf_ctl_head *h,
					   size_t bytes),
			       void (*done)(struct client *c, uint32_t code, const char *text))
{
	for (struct machine *m = machines; m < machines + MACHINES; m++)
		send_query(m, verb, row, done);
}

static void send_update(struct machine *leader, uint32_t verb)
{
	struct client *c = client_new(leader, verb, 0);

	if (!c)
		return;
	if (verb == RF_CTL_STATE_PUT)
		send_state_put(c);
	else
		send_work_request(c, verb == RF_CTL_WORK_BEGIN ? request_state.minute
							       : request_state.begun);
}

static void service_done(struct client *c, uint32_t code, const char *text)
{
	expect_reply(c, code == c->a, "code %u instead of %u: %s", code, (unsigned)c->a, text);
}

/* A leader refuses the restart of a stopped service. Any other request awaits its commit. */
static void send_service_request(const struct host *leader, enum rf_service_action action)
{
	const struct rf_service_request r = {
		.id = request_state.minute + 1, .action = action, .service = "db"};
	struct client *c = client_new(machine_of(leader), RF_CTL_SERVICE, 0);
	struct rf_core_volume v;

	if (!c)
		return;
	if (action != RF_ACTION_RESTART)
		request_state.is_stopped = action == RF_ACTION_STOP;
	rf_core_volume(rf_node_core(leader->node), 0, &v);
	c->q.epoch = v.epoch;
	c->a = action == RF_ACTION_RESTART && request_state.is_stopped ? RF_EXIT_NO
								       : RF_EXIT_TIMED_OUT;
	c->done = service_done;
	client_send(c, &r, sizeof(r));
}

void send_periodic_request(void)
{
	const struct host *h = host_leader(test_env, 0);
	struct machine *one = &machines[request_state.minute / 8 % MACHINES];

	if (test_env->phase != PHASE_STEADY || !h ||
	    test_env->now < test_env->fault_end + SETTLE_NS ||
	    test_env->now + LEAVE_NS > test_env->steady_end)
		return;
	/* The commits of the service records compete with those of the other requests. */
	send_service_request(h, request_state.minute % 8 != 1 ? RF_ACTION_RESTART
				: request_state.is_stopped    ? RF_ACTION_START
							      : RF_ACTION_STOP);
	switch (request_state.minute++ % 8) {
	case 0:
		query_all_machines(RF_CTL_STATUS, status_row, status_done);
		break;
	case 1:
		send_update(machine_of(h), RF_CTL_STATE_PUT);
		break;
	case 2:
		query_all_machines(RF_CTL_STATE_GET, data_row, get_done);
		break;
	case 3:
		query_all_machines(RF_CTL_METRICS, metric_row, metrics_done);
		break;
	case 4:
		if (!request_state.begun)
			send_update(machine_of(h), RF_CTL_WORK_BEGIN);
		break;
	case 5:
		query_all_machines(RF_CTL_WORK_LIST, NULL, list_done);
		break;
	case 6:
		if (request_state.begun)
			send_update(machine_of(h), RF_CTL_WORK_END);
		break;
	default:
		machine_configure(one, !one->variant);
		send_query(one, RF_CTL_RELOAD, change_row, reload_done);
	}
}
