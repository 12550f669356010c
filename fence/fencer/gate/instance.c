/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manage the gate device of one volume: parse its parameters, choose its device-mapper target,
 * load its table and drain it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fence/fencer/cache/openers.h"
#include "daemon/lib/area/multipath.h"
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

static bool parse_name_param(void *ctx, const char *value)
{
	struct gate *g = ctx;

	g->first_name = value;
	return *value && strlen(value) <= RF_GATE_NAME_MAX && !strchr(value, '/');
}

static bool parse_disk_param(void *ctx, const char *value)
{
	char err[256];

	return !rf_area_append_path(&((struct gate *)ctx)->disks, value, err, sizeof(err));
}

static bool parse_boolean_param(bool *result, const char *value, const char *yes,
				const char *no)
{
	*result = !strcmp(value, yes);
	return *result || !strcmp(value, no);
}

static bool parse_reads_param(void *ctx, const char *value)
{
	return parse_boolean_param(&((struct gate *)ctx)->table.gate_reads, value, "refuse",
				   "pass");
}

static bool parse_refuse_as_param(void *ctx, const char *value)
{
	return parse_boolean_param(&((struct gate *)ctx)->table.conflict, value, "conflict",
				   "offline");
}

static bool parse_flight_param(void *ctx, const char *value)
{
	static const char *const names[] = {"wait", "warn", "refuse"};
	struct rf_gate_inflight *f = &((struct gate *)ctx)->inflight;

	for (f->mode = RF_INFLIGHT_REFUSE; f->mode && strcmp(value, names[f->mode]);)
		f->mode--;
	return !strcmp(value, names[f->mode]);
}

static bool parse_module_param(void *ctx, const char *value)
{
	static const char *const names[] = {"auto", RF_GATE_TARGET, RF_GATE_STOCK_TARGET};
	struct gate *g = ctx;

	for (g->module = RF_MODULE_FLAKEY; g->module && strcmp(value, names[g->module]);)
		g->module--;
	return !strcmp(value, names[g->module]);
}

#define PARAMS_NAME(g)                                                       \
	{.key = "name", .parse = parse_name_param, .required = true},        \
	{                                                                    \
		.key = "position", .number = &(g)->table.position, .min = 1, \
		.max = RF_DEVICES_MAX                                        \
	}

static int parse_gate_params(struct gate *g, struct rf_param *table, char *const *params,
			     char *err, size_t err_bytes)
{
	int rc = rf_params_parse("gate", table, g, params, err, err_bytes);

	if (rc)
		return rc;
	rf_numbered_device_name(g->name, sizeof(g->name), g->first_name, g->table.position);
	rf_flakey_gate_init(&g->flakey_gate, g->name, g->table.gate_reads);
	return 0;
}

int rf_gate_parse_name(struct gate *g, char *const *params, char *err, size_t err_bytes)
{
	struct rf_param table[] = {PARAMS_NAME(g), {.key = "device"}, {.key = NULL}};

	return parse_gate_params(g, table, params, err, err_bytes);
}

int rf_gate_parse_params(struct gate *g, char *const *params, char *err, size_t err_bytes)
{
	struct rf_gate_table *t = &g->table;
	struct rf_param table[] = {
		PARAMS_NAME(g),
		{.key = "device", .path = &t->device, .required = true},
		{.key = "disk", .parse = parse_disk_param, .required = true},
		RF_PARAMS_VOLUME_ID(g->area_uuid, &t->volume, &t->node),
		{.key = "check-ms",
		 .number = &t->check_ms,
		 .min = RF_GATE_CHECK_MS_MIN,
		 .max = RF_GATE_LEASE_MS_MAX},
		{.key = "reads", .parse = parse_reads_param},
		{.key = "refuse-as", .parse = parse_refuse_as_param},
		{.key = "flight", .parse = parse_flight_param},
		{.key = "module", .parse = parse_module_param},
		{.key = "reserved", .number = &g->inflight.is_reserved, .max = 1},
		/* Accept and ignore key-file, which only network drivers use. */
		{.key = "key-file"},
		{.key = NULL},
	};

	return parse_gate_params(g, table, params, err, err_bytes);
}

void rf_gate_set_error(struct rf_fence_reply *reply, int r, const char *text)
{
	reply->error = r < 0 ? -r : 0;
	reply->result = RF_FENCE_FAILED;
	rf_reply_set_text(reply, "%s", text);
}

bool rf_gate_get_status(struct gate *g, struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES];
	int r = rf_dm_get_status(g->name, s, err, sizeof(err));

	if (!r && !s->is_gate)
		r = rf_flakey_gate_get_status(&g->flakey_gate, s, err, sizeof(err));
	if (r) {
		rf_gate_set_error(reply, r, err);
		return false;
	}
	reply->in_flight = rf_dm_clamp_count(s->in_flight);
	reply->admitted = s->admitted;
	reply->refused = s->refused;
	memcpy(reply->refused_by, s->refused_by, sizeof(reply->refused_by));
	return true;
}

static int drain_module_gate(struct gate *g, uint32_t *in_flight)
{
	char message[32], response[64];
	int r;

	snprintf(message, sizeof(message), RF_GATE_REVOKE " %u", REVOKE_MS);
	r = rf_dm_send_message(g->name, message, response, sizeof(response));
	return r || rf_dm_parse_revoke_reply(response, in_flight) ? r : -ETIMEDOUT;
}

bool rf_gate_drain(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply)
{
	int r = s->is_flakey ? rf_flakey_gate_drain(&g->flakey_gate, REVOKE_MS)
			     : drain_module_gate(g, &reply->in_flight);

	if (!r) {
		reply->result = RF_FENCE_OK;
		rf_reply_set_text(reply, "gate %.60s is closed and drained", g->name);
		return true;
	}
	rf_gate_set_error(reply, r, "");
	if (r == -ETIMEDOUT)
		rf_reply_set_text(
			reply,
			s->is_flakey
				? "gate %.40s blocks new writes at lease expiry, but %u writes "
				  "are still in flight. Check the device and its paths"
				: "gate %.40s blocks new writes, but %u writes are still in "
				  "flight. Check the device and its paths",
			g->name, reply->in_flight);
	else if (r == -EWOULDBLOCK && s->is_flakey)
		rf_reply_set_text(reply,
				  "The dm device %.50s is locked by another process. Check for "
				  "a ringfence-fencer that is suspended (state T in ps)",
				  g->flakey_gate.lease_name);
	else
		rf_reply_set_text(reply, "gate %.60s: Failed to revoke the epoch: %s", g->name,
				  rf_error_text(-r));
	return false;
}

/*
 * Return true if the dm-ringfence module is missing, so that the gate must use dm-flakey. If
 * dm-flakey is missing too, return false, and loading the dm table reports the error.
 *
 * Asking the kernel for a missing target runs modprobe. If the module was missing at the last
 * call, only /sys/module is checked.
 */
static bool is_module_missing(bool was_missing)
{
	if (was_missing)
		return access("/sys/module/dm_ringfence", F_OK) != 0;
	return !rf_dm_has_target(RF_GATE_TARGET) && rf_dm_has_target(RF_GATE_STOCK_TARGET);
}

/*
 * Choose between dm-ringfence and dm-flakey. `*is_flakey` holds the previous choice and
 * receives the new choice. Returns 0, or -errno and a message if the chosen target cannot be
 * used.
 */
static int choose_gate_target(enum rf_gate_module wanted, const struct rf_gate_table *t,
			      bool *is_flakey, char *err, size_t err_bytes)
{
	const char *why;

	*is_flakey = wanted == RF_MODULE_AUTO ? is_module_missing(*is_flakey)
					      : wanted == RF_MODULE_FLAKEY;
	why = *is_flakey ? rf_flakey_unsupported_reason(t->device, t->lease_ms, t->conflict)
			 : NULL;
	if (!why)
		return 0;
	*is_flakey = false;
	return rf_errmsg(
		err, err_bytes, -EOPNOTSUPP, "A dm-flakey gate %s. %s " RF_GATE_MODULE, why,
		wanted == RF_MODULE_AUTO ? "Install the module"
					 : "Set gate-module to auto and install the module");
}

/*
 * Build the table for the fence's dm device. The quorum area is read again each time, because
 * disks can disappear and the area can be reformatted.
 *
 * A hung quorum disk would block that read. The path of such a disk is therefore replaced with
 * a nonexistent path, so that the disk counts as absent.
 */
bool rf_gate_make_table(struct gate *g, uint64_t new_area, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_area_options options = {.flags = RF_AREA_ANY_ACCESS, .new_area = new_area};
	struct rf_config_area paths = g->disks;
	bool responded[RF_DISKS_MAX];
	struct rf_area area;
	int r;

	rf_gate_probe_disks(&g->disks, g->table.lease_ms, responded);
	for (unsigned i = 0; i < paths.disks; i++) {
		if (responded[i])
			continue;
		snprintf(paths.disk[i], sizeof(paths.disk[i]), "%.100s (not responding)",
			 g->disks.disk[i]);
		options.flags |= RF_AREA_PREFER_GIVEN;
	}
	r = rf_area_open(&area, &paths, &options, err, sizeof(err));
	r = r ? r : rf_gate_table_make(&g->table, &area, err, sizeof(err));
	if (!r && !rf_uuid_equal(rf_super_origin(&area.super), g->area_uuid)) {
		snprintf(err, sizeof(err),
			 "%.60s contains a different quorum area than the daemon uses. Check "
			 "the device",
			 area.disks.disk[0]);
		r = -EINVAL;
	}
	/*
	 * If the quorum area has moved to other disks, remember their paths. The administrator
	 * may remove the old disks while this fencer runs.
	 */
	if (!r && area.is_relocated && !(options.flags & RF_AREA_PREFER_GIVEN) && !new_area)
		g->disks = area.disks;
	rf_area_close(&area);
	r = r ? r : choose_gate_target(g->module, &g->table, &g->is_flakey, err, sizeof(err));
	if (r)
		rf_gate_set_error(reply, r, err);
	return !r;
}

/*
 * Return true if the fence's dm device can keep its current table for the next epoch. The
 * caller must check that the table has never allowed writes. If the dm target is chosen
 * automatically (module=auto), a dm-flakey device that is in use is kept even if dm-ringfence
 * has become available.
 */
static bool is_table_reusable(struct gate *g, const struct rf_dm_status *s)
{
	bool is_open = s->open_count > 0;
	struct rf_dm_table live;

	if (s->is_flakey && is_open && g->module == RF_MODULE_AUTO)
		g->is_flakey = true;
	if (s->is_flakey != g->is_flakey)
		return false;
	if (s->is_flakey)
		return rf_flakey_gate_matches(&g->flakey_gate, &g->table, is_open);
	return !rf_dm_get_table(g->name, &live) &&
	       (is_open || live.target[0].sectors == g->table.sectors) &&
	       rf_gate_table_is_reusable(live.target[0].params, g->table.params, is_open);
}

static int load_gate_table(struct gate *g, const struct rf_dm_status *s, char *err,
			   size_t err_bytes)
{
	struct rf_dm_table table = {0};
	int r;

	if (g->is_flakey)
		return rf_flakey_gate_load(&g->flakey_gate, &g->table, s, err, err_bytes);
	r = s->is_flakey ? rf_flakey_gate_remove(&g->flakey_gate, s, err, err_bytes) : 0;
	rf_dm_table_add(&table, g->table.sectors, RF_GATE_TARGET, "%s", g->table.params);
	return r ? r
		 : rf_dm_load(g->name, g->table.uuid, &table, s->exists && !s->is_flakey, err,
			      err_bytes);
}

void rf_gate_report_busy(struct gate *g, const struct rf_dm_status *s,
			 struct rf_fence_reply *reply)
{
	char openers[100];

	rf_describe_openers(makedev(s->major, s->minor), s->open_count, openers,
			    sizeof(openers));
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	rf_reply_set_text(
		reply,
		"gate %.30s is still open from an older epoch. Unmount or stop its users:%s",
		g->name, openers);
}

static bool empty_gate_cache(struct gate *g, const struct rf_dm_status *s, uint64_t until_ms,
			     struct rf_fence_reply *reply)
{
	const char *obstacle = rf_gate_empty_cache(g->name, s, until_ms);
	char users[72];

	if (!obstacle)
		return true;
	rf_describe_openers(makedev(s->major, s->minor), s->open_count, users, sizeof(users));
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	rf_reply_set_text(reply, "gate %.30s %s. Stop its users:%s", g->name, obstacle, users);
	return false;
}

bool rf_gate_apply_table(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply)
{
	char err[RF_FENCE_TEXT_BYTES] = "";
	struct rf_dm_status s;
	int r;

	if (!rf_gate_get_status(g, &s, reply))
		return false;
	if (s.exists && !s.is_gate) {
		rf_gate_set_error(reply, -EEXIST, "");
		rf_reply_set_text(reply,
				  "Device %.60s exists and is not a ringfence gate. Remove it "
				  "or choose another gate name",
				  g->name);
		return false;
	}
	if (s.is_gate && s.state == RF_GATE_CLOSED && !s.epoch && is_table_reusable(g, &s))
		return !grant_by_ms || empty_gate_cache(g, &s, grant_by_ms, reply);
	if (s.is_gate && s.open_count > 0) {
		rf_gate_report_busy(g, &s, reply);
		return false;
	}
	if ((s.is_gate || s.is_flakey) && !rf_gate_drain(g, &s, reply))
		return false;
	/*
	 * Read the open count again, because a process may have opened the dm-flakey gate
	 * device while it drained. A dm-ringfence gate makes this check in the kernel (rule
	 * ONE_EPOCH).
	 */
	if (s.is_flakey && !rf_gate_get_status(g, &s, reply))
		return false;
	if (s.open_count > 0) {
		rf_gate_report_busy(g, &s, reply);
		return false;
	}
	r = load_gate_table(g, &s, err, sizeof(err));
	rf_gate_set_error(reply, r, err);
	return !r;
}

bool rf_gate_attach(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply)
{
	g->is_table_applied =
		rf_gate_make_table(g, 0, reply) && rf_gate_apply_table(g, grant_by_ms, reply);
	return g->is_table_applied;
}

bool rf_gate_is_table_current(const struct gate *g)
{
	if (g->is_flakey && g->module == RF_MODULE_AUTO && !is_module_missing(true))
		return false;
	return g->is_table_applied &&
	       g->table.device_number == rf_block_device_number(g->table.device);
}
