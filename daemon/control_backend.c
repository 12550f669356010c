/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the requests of the control socket: device paths, role queries and admin commands.
 */
#include <errno.h>

#include "daemon/control/server.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/locks/locks.h"
#include "daemon/metrics/rows.h"
#include "daemon/node/daemon.h"
#include "daemon/node/data_path.h"
#include "daemon/node/pause.h"
#include "daemon/reload/reload.h"
#include "daemon/state/leader_state.h"
#include "daemon/stop/daemon_side.h"
#include "daemon/state/service_requests.h"
#include "daemon/stop/move.h"
#include "daemon/health/supervision.h"
#include "fencer_respawn.h"
#include "ringfenced.h"
#include "status_report.h"
#include "daemon/node/handover.h"

static int backend_find_volume(void *ctx, const char *name)
{
	const struct rf_config *c = &((struct daemon *)ctx)->config;
	uint32_t volume = rf_config_find_volume(c, name);

	return volume < c->volumes ? (int)volume : -ENOENT;
}

static const char *backend_volume_name(void *ctx, uint32_t volume)
{
	return ((struct daemon *)ctx)->config.volume[volume].name;
}

static bool backend_is_pool(void *ctx, uint32_t volume)
{
	return ((struct daemon *)ctx)->config.volume[volume].is_pool;
}

static void backend_get_role(void *ctx, uint32_t volume, struct rf_control_role_info *now)
{
	struct daemon *d = ctx;
	struct volume_state *m = &d->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	*now = (struct rf_control_role_info){.role = v.role,
					     .node = d->config.node,
					     .cause = v.cause,
					     .epoch = v.epoch,
					     .prev_epoch = v.prev_epoch,
					     .prev_node = v.prev_owner,
					     .incarnation = m->area_state->incarnation,
					     .deadline_ns = v.lease_ns,
					     .is_stopping = v.stop_cause != 0};
}

static uint32_t backend_get_stop_result(void *ctx, uint32_t volume, uint64_t epoch,
					char text[RF_CTL_TEXT_BYTES])
{
	return rf_stop_get_result(ctx, volume, epoch, text);
}

static uint32_t backend_request_service(void *ctx, uint32_t volume, uint64_t epoch,
					const struct rf_service_request *request,
					char text[RF_CTL_TEXT_BYTES])
{
	return rf_service_request_serve(ctx, volume, epoch, request, rf_effects_send_message,
					text);
}

static uint32_t backend_move(void *ctx, uint32_t volume, const struct rf_ctl_request *request,
			     char text[RF_CTL_TEXT_BYTES])
{
	return rf_move_serve(ctx, volume, request, rf_effects_send_message, text);
}

/*
 * Return the configured fence that determines how programs access the volume's data, or NULL if
 * there is none. If the volume has several fences, prefer the NBD server, then a device-mapper
 * gate, then an advisory fence, then any other enforcing fence. This order assumes that the
 * weakest configured protection may be the one in use.
 */
static const struct rf_driver_facts *find_data_path_fence(const struct rf_config_volume *v)
{
	static const uint32_t precedence[] = {RF_CAP_USES_SERVER, RF_CAP_MAPS_DEVICE,
					      RF_CAP_ADVISORY, RF_CAP_ENFORCES};
	const struct rf_driver_facts *fence = NULL;

	for (size_t i = 0; !fence && i < sizeof(precedence) / sizeof(*precedence); i++)
		fence = rf_config_find_fence(v, precedence[i]);
	return fence;
}

static void send_device_rows(void *ctx, uint32_t volume, rf_control_row_fn row, void *client)
{
	const struct rf_config *c = &((struct daemon *)ctx)->config;
	const struct rf_config_volume *v = &c->volume[volume];
	const struct volume_state *m = &((struct daemon *)ctx)->volume_state[volume];
	const struct rf_driver_facts *fence = find_data_path_fence(v);
	uint32_t at = fence ? fence->can & RF_FENCE_AT_ANY : 0, count = v->devices;

	if (!count && rf_fencer_has(at, RF_CAP_USES_SERVER))
		count = 1; /* This host has no local device for the volume, so report the URI of
			      the NBD server. */
	for (uint32_t i = 0; i < count; i++) {
		struct rf_ctl_device r = {
			.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_DEVICE}, .at = at};

		if (v->missing_devices && !rf_bit_get(m->present_devices, i))
			r.at |= RF_CTL_DEVICE_MISSING;
		rf_format_data_path(r.path, sizeof(r.path), c, v, i);
		if (!row(client, &r, sizeof(r)))
			return;
	}
}

static int backend_handle_admin(void *ctx, uint32_t verb, uint32_t volume, uint32_t node)
{
	struct daemon *d = ctx;
	struct rf_event e = {.kind = RF_EV_ADMIN};

	switch (verb) {
	case RF_CTL_RESIGN:
		e.admin.verb = RF_ADMIN_RESIGN;
		if (node != RF_CTL_FOR_SHUTDOWN)
			break;
		if (!rf_volume_has_successor(&d->volume_state[volume]))
			return -EHOSTDOWN;
		e.admin.verb = RF_ADMIN_LEAVE_VOLUME;
		break;
	case RF_CTL_HANDOVER:
		e.admin.verb = RF_ADMIN_HANDOVER;
		break;
	case RF_CTL_PAUSE:
	case RF_CTL_RESUME:
		return rf_pause_serve(d, verb, node);
	default:
		return -EINVAL;
	}
	e.admin.volume = d->volume_state[volume].number;
	e.admin.node = node;
	rf_area_dispatch(d->volume_state[volume].area_state, &e);
	return 0;
}

const struct rf_control_ops rf_control_backend_ops = {
	.find_volume = backend_find_volume,
	.volume_name = backend_volume_name,
	.is_pool = backend_is_pool,
	.get_role = backend_get_role,
	.check_handover_target = rf_handover_check_target,
	.pick_handover_target = rf_handover_pick_target,
	.get_obstacles = rf_handover_get_obstacles,
	.get_stop_result = backend_get_stop_result,
	.move = backend_move,
	.request_service = backend_request_service,
	.supervise = rf_supervision_on_report,
	.end_round = rf_supervision_on_round_end,
	.request_map = rf_fencers_request_map,
	.leave = rf_stop_leave,
	.status = rf_report_send_status,
	.cluster = rf_report_send_cluster,
	.volume_status = rf_report_send_volume,
	.lease = rf_report_send_lease,
	.admin = backend_handle_admin,
	.on_quiet = rf_events_on_control_quiet,
	.read_state = rf_leader_state_read,
	.change_state = rf_leader_state_change,
	.open_session = rf_locks_open_session,
	.find_session = rf_locks_find_session,
	.serve_pool_request = rf_locks_serve_request,
	.may_close_session = rf_locks_may_close_session,
	.close_session = rf_locks_close_session,
	.drop_pool_client = rf_locks_drop_client,
	.reload = rf_reload_request,
	.metrics = rf_metrics_send_step,
	.devices = send_device_rows};
