/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manage the gate device of one volume: parse its parameters, choose its device-mapper target,
 * load its table and drain it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/device_label.h"
#include "daemon/lib/inflight/flakey_limits.h"
#include "daemon/lib/sys/errmsg.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/params.h"
#include "disk_probe.h"
#include "cache.h"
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

	return !rf_area_append_path(&((struct gate *)owner)->disks, value, err, sizeof(err));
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

static bool take_module(void *owner, const char *value)
{
	static const char *const words[] = {"auto", RF_GATE_TARGET, RF_GATE_STOCK_TARGET};
	struct gate *g = owner;

	for (g->module = RF_MODULE_FLAKEY; g->module && strcmp(value, words[g->module]);)
		g->module--;
	return !strcmp(value, words[g->module]);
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

	if (rc)
		return rc;
	rf_name_of_device(g->name, sizeof(g->name), g->first_name, g->table.position);
	rf_stock_init(&g->stock, g->name, g->table.gate_reads);
	return 0;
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
		{.key = "module", .take = take_module},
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

	if (!r && !s->ours)
		r = rf_stock_look(&g->stock, s, err, sizeof(err));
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

static int drain_module(struct gate *g, uint32_t *in_flight)
{
	char message[32], answer[64];
	int r;

	snprintf(message, sizeof(message), RF_GATE_REVOKE " %u", REVOKE_MS);
	r = rf_dm_message(g->name, message, answer, sizeof(answer));
	return r || rf_gate_drained(answer, in_flight) ? r : -ETIMEDOUT;
}

bool rf_gate_drain(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	int r = s->stock ? rf_stock_drain(&g->stock, REVOKE_MS)
			 : drain_module(g, &reply->in_flight);

	if (!r) {
		reply->result = RF_FENCE_OK;
		rf_reply_text(reply, "gate %.60s shut and drained", g->name);
		return true;
	}
	rf_gate_say(reply, r, "");
	if (r == -ETIMEDOUT)
		rf_reply_text(
			reply,
			"gate %.60s %s, but %u writes are still below it: is the device stuck?",
			g->name, s->stock ? "shuts by its deadline" : "admits nothing more",
			reply->in_flight);
	else if (r == -EWOULDBLOCK && s->stock)
		rf_reply_text(
			reply,
			"gate %.60s is locked by another process: a fencer that was stopped?",
			g->stock.lease);
	else
		rf_reply_text(reply, "gate %.60s: cannot revoke: %s", g->name,
			      rf_error_text(-r));
	return false;
}

/* To ask the kernel runs modprobe: not again in every failover. Where it knows neither target,
 * or cannot be asked, loading the module's table tells. */
static bool lacks_module(bool lacked)
{
	if (lacked)
		return access("/sys/module/dm_ringfence", F_OK) != 0;
	return !rf_dm_has_target(RF_GATE_TARGET) && rf_dm_has_target(RF_GATE_STOCK_TARGET);
}

/* Choose between the module and dm-flakey. `*stock` holds the previous choice and receives the
 * new one. Returns 0, or -errno and a message if the chosen target cannot be used. */
static int choose_gate_target(enum rf_gate_module wanted, const struct rf_gate_table *t,
			      bool *stock, char *err, size_t err_bytes)
{
	const char *why;

	*stock = wanted == RF_MODULE_AUTO ? lacks_module(*stock) : wanted == RF_MODULE_FLAKEY;
	why = *stock ? rf_stock_gate_unfit(t->device, t->lease_ms, t->conflict) : NULL;
	if (!why)
		return 0;
	*stock = false;
	return rf_because(err, err_bytes, -EOPNOTSUPP, "gate: dm-flakey %s: %s " RF_GATE_MODULE,
			  why,
			  wanted == RF_MODULE_AUTO ? "install the module"
						   : "take gate-module out and use");
}

/* Fresh each time: disks come and go, an area may have been made anew. One that hangs gets a
 * name that cannot be opened, and so counts as absent. */
bool rf_gate_make_table(struct gate *g, uint64_t successor, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_area_options options = {.flags = RF_AREA_ANY_ACCESS, .new_area = successor};
	struct rf_config_area paths = g->disks;
	bool answers[RF_DISKS_MAX];
	struct rf_area area;
	int r;

	rf_gate_ask_disks(&g->disks, g->table.lease_ms, answers);
	for (unsigned i = 0; i < paths.disks; i++) {
		if (answers[i])
			continue;
		snprintf(paths.disk[i], sizeof(paths.disk[i]), "%.100s (does not answer)",
			 g->disks.disk[i]);
		options.flags |= RF_AREA_PREFER_GIVEN;
	}
	r = rf_area_open(&area, &paths, &options, err, sizeof(err));
	r = r ? r : rf_gate_table_make(&g->table, &area, err, sizeof(err));
	if (!r && !rf_uuid_same(rf_super_origin(&area.super), g->area_uuid)) {
		snprintf(err, sizeof(err), "gate: %.80s carries another area than the daemon's",
			 area.disks.disk[0]);
		r = -EINVAL;
	}
	/* The old disks may be removed while this fencer runs. */
	if (!r && area.is_relocated && !(options.flags & RF_AREA_PREFER_GIVEN) && !successor)
		g->disks = area.disks;
	rf_area_close(&area);
	r = r ? r : choose_gate_target(g->module, &g->table, &g->is_stock, err, sizeof(err));
	if (r)
		rf_gate_say(reply, r, err);
	return !r;
}

/* Of an instance that was never open. One that is in use keeps its kind, if that is allowed. */
static bool table_serves(struct gate *g, const struct rf_dm_status *s)
{
	bool is_open = s->open_count > 0;
	struct rf_dm_table live;

	if (s->stock && is_open && g->module == RF_MODULE_AUTO)
		g->is_stock = true;
	if (s->stock != g->is_stock)
		return false;
	if (s->stock)
		return rf_stock_serves(&g->stock, &g->table, is_open);
	return !rf_dm_table(g->name, &live) &&
	       rf_gate_table_serves(live.target[0].params, g->table.params, is_open);
}

static int load(struct gate *g, const struct rf_dm_status *s, char *err, size_t err_bytes)
{
	struct rf_dm_table table = {0};
	int r;

	if (g->is_stock)
		return rf_stock_load(&g->stock, &g->table, s, err, err_bytes);
	r = s->stock ? rf_stock_remove(&g->stock, s, err, err_bytes) : 0;
	rf_dm_table_add(&table, g->table.sectors, RF_GATE_TARGET, "%s", g->table.params);
	return r ? r
		 : rf_dm_load(g->name, g->table.uuid, &table, s->exists && !s->stock, err,
			      err_bytes);
}

void rf_gate_busy(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	char who[100];

	rf_dm_openers(s, who, sizeof(who));
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	rf_reply_text(reply, "gate %.30s is still open since an older epoch:%s", g->name, who);
}

static bool empty_cache(struct gate *g, const struct rf_dm_status *s, uint64_t until_ms,
			struct rf_fence_reply *reply)
{
	const char *obstacle = rf_gate_empty_cache(g->name, s, until_ms);
	char users[72];

	if (!obstacle)
		return true;
	rf_dm_openers(s, users, sizeof(users));
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	rf_reply_text(reply, "gate %.30s %s from before this epoch. Close it:%s", g->name,
		      obstacle, users);
	return false;
}

bool rf_gate_attach(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_dm_status s;
	int r;

	if (!rf_gate_make_table(g, 0, reply) || !rf_gate_ask(g, &s, reply))
		return false;
	if (s.exists && !s.ours) {
		rf_gate_say(reply, -EEXIST, "");
		rf_reply_text(reply, "device %.60s exists and is no gate: left alone", g->name);
		return false;
	}
	if (s.ours && s.state == RF_GATE_CLOSED && !s.epoch && table_serves(g, &s))
		return !grant_by_ms || empty_cache(g, &s, grant_by_ms, reply);
	if (s.ours && s.open_count > 0) {
		rf_gate_busy(g, &s, reply);
		return false;
	}
	if ((s.ours || s.stock) && !rf_gate_drain(g, &s, reply))
		return false;
	/* The module sees for itself who came while it was open (rule ONE_EPOCH). */
	if (s.stock && !rf_gate_ask(g, &s, reply))
		return false;
	if (s.open_count > 0) {
		rf_gate_busy(g, &s, reply);
		return false;
	}
	r = load(g, &s, err, sizeof(err));
	rf_gate_say(reply, r, err);
	return !r;
}
