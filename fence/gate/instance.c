/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gate of one volume in this host's kernel: what it is given, made and drained; see
 * instance.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/common/name_of_device.h"
#include "fence/driver.h"
#include "fence/params.h"
#include "answering.h"
#include "instance.h"
#include "ringfence/error.h"

#define REVOKE_MS 2000u

/* ---- parameters ---- */

static bool take_name(void *owner, const char *value)
{
	struct gate *g = owner;

	g->first_name = value;
	return *value && strlen(value) <= RF_GATE_NAME_MAX && !strchr(value, '/');
}

static bool take_disk(void *owner, const char *value)
{
	char err[256];

	return !rf_area_add(&((struct gate *)owner)->area, value, err, sizeof(err));
}

static bool take_word(bool *is, const char *value, const char *yes, const char *no)
{
	*is = !strcmp(value, yes);
	return *is || !strcmp(value, no);
}

static bool take_reads(void *owner, const char *value)
{
	return take_word(&((struct gate *)owner)->table.gate_reads, value, "refuse", "pass");
}

static bool take_refusal(void *owner, const char *value)
{
	return take_word(&((struct gate *)owner)->table.conflict, value, "conflict", "offline");
}

static bool take_flight(void *owner, const char *value)
{
	static const char *const words[] = {"", "wait", "warn", "refuse"};
	struct rf_gate_flight *f = &((struct gate *)owner)->flight;

	for (f->mode = RF_FLIGHT_REFUSE; f->mode && strcmp(value, words[f->mode]);)
		f->mode--;
	return f->mode != RF_FLIGHT_BY_AREA;
}

#define PARAMS_NAME(g)                                                       \
	{.key = "name", .take = take_name, .needed = true},                  \
	{                                                                    \
		.key = "position", .number = &(g)->table.position, .min = 1, \
		.max = RF_DEVICES_MAX                                        \
	}

static int take_params(struct gate *g, struct rf_param *table, char *const *params, char *err,
		       size_t err_bytes)
{
	int rc = rf_params_take("gate", table, g, params, err, err_bytes);

	if (!rc)
		rf_name_of_device(g->name, sizeof(g->name), g->first_name, g->table.position);
	return rc;
}

int rf_gate_take_name(struct gate *g, char *const *params, char *err, size_t err_bytes)
{
	struct rf_param table[] = {PARAMS_NAME(g), {.key = "device"}, {.key = NULL}};

	return take_params(g, table, params, err, err_bytes);
}

int rf_gate_take_params(struct gate *g, char *const *params, char *err, size_t err_bytes)
{
	struct rf_gate_table *t = &g->table;
	struct rf_param table[] = {
		PARAMS_NAME(g),
		{.key = "device", .path = &t->device, .needed = true},
		{.key = "disk", .take = take_disk, .needed = true},
		RF_PARAMS_PLACE(g->area_uuid, &t->volume, &t->node),
		{.key = "check-ms",
		 .number = &t->check_ms,
		 .min = RF_GATE_CHECK_MS_MIN,
		 .max = RF_GATE_LEASE_MS_MAX},
		{.key = "reads", .take = take_reads},
		{.key = "refuse-as", .take = take_refusal},
		{.key = "flight", .take = take_flight},
		{.key = "key-file"}, /* for drivers that talk over a network */
		{.key = NULL},
	};

	return take_params(g, table, params, err, err_bytes);
}

/* ---- answers ---- */

void rf_gate_say(struct rf_fence_reply *reply, int r, const char *text)
{
	reply->error = r < 0 ? -r : 0;
	reply->result = RF_FENCE_FAILED;
	rf_reply_text(reply, "%s", text);
}

bool rf_gate_ask(struct gate *g, struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES];
	int r = rf_dm_status(g->name, s, err, sizeof(err));

	if (r) {
		rf_gate_say(reply, r, err);
		return false;
	}
	reply->in_flight = rf_gate_count(s->in_flight);
	reply->admitted = s->admitted;
	reply->refused = s->refused;
	memcpy(reply->refused_by, s->refused_by, sizeof(reply->refused_by));
	return true;
}

bool rf_gate_drain(struct gate *g, struct rf_fence_reply *reply)
{
	char message[32], answer[64];
	int r;

	snprintf(message, sizeof(message), RF_GATE_REVOKE " %u", REVOKE_MS);
	r = rf_dm_message(g->name, message, answer, sizeof(answer));
	if (!r && rf_gate_drained(answer, &reply->in_flight)) {
		reply->result = RF_FENCE_OK;
		rf_reply_text(reply, "gate %.60s shut and drained", g->name);
		return true;
	}
	if (r) {
		rf_gate_say(reply, r, "");
		rf_reply_text(reply, "gate %.60s: cannot revoke: %s", g->name,
			      rf_error_text(-r));
		return false;
	}
	rf_gate_say(reply, -ETIMEDOUT, "");
	rf_reply_text(reply,
		      "gate %.60s admits nothing more, but %u writes are still below it: is "
		      "the device stuck?",
		      g->name, reply->in_flight);
	return false;
}

/* Fresh each time: disks come and go, an area may have been made anew. One that hangs gets a
 * name that cannot be opened, and so counts as absent. */
static bool make_table(struct gate *g, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_area area = {0};
	char silent[RF_DISKS_MAX][128];
	bool answers[RF_DISKS_MAX];
	unsigned i;
	int r = 0;

	rf_gate_ask_disks(&g->area, answers);
	for (i = 0; i < g->area.disks && !r; i++) {
		const char *path = g->area.disk[i].path;

		snprintf(silent[i], sizeof(silent[i]), "%.100s (does not answer)", path);
		r = rf_area_add(&area, answers[i] ? path : silent[i], err, sizeof(err));
	}
	r = r ? r : rf_gate_table_make(&g->table, &area, err, sizeof(err));
	if (!r && memcmp(area.id.area, g->area_uuid, RF_UUID_BYTES)) {
		snprintf(err, sizeof(err), "gate: %.80s carries another area than the daemon's",
			 area.disk[0].path);
		r = -EINVAL;
	}
	rf_area_close(&area);
	if (r)
		rf_gate_say(reply, r, err);
	return !r;
}

static bool table_serves(struct gate *g, bool is_open)
{
	char live[RF_GATE_PARAMS_BYTES];

	return !rf_dm_table(g->name, live, sizeof(live)) &&
	       rf_gate_table_serves(live, g->table.params, is_open);
}

void rf_gate_busy(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	char who[100];

	rf_dm_openers(s, who, sizeof(who));
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	rf_reply_text(reply, "gate %.30s is still open since an older epoch:%s", g->name, who);
}

bool rf_gate_attach(struct gate *g, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_dm_status s;
	int r;

	if (!rf_gate_ask(g, &s, reply) || !make_table(g, reply))
		return false;
	if (s.exists && !s.ours) {
		rf_gate_say(reply, -EEXIST, "");
		rf_reply_text(reply, "device %.60s exists and is no gate: left alone", g->name);
		return false;
	}
	if (s.ours && s.state == RF_GATE_CLOSED && !s.epoch &&
	    table_serves(g, s.open_count > 0))
		return true;
	if (s.ours && s.open_count > 0) {
		rf_gate_busy(g, &s, reply);
		return false;
	}
	if (s.ours && !rf_gate_drain(g, reply))
		return false;
	r = rf_dm_load(g->name, g->table.uuid, g->table.sectors, g->table.params, s.exists, err,
		       sizeof(err));
	rf_gate_say(reply, r, err);
	return !r;
}
