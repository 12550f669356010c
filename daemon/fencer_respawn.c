/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the fencer of each volume and pool, and replaces a fencer that exits or hangs. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/pidfd.h"
#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/fencer_args.h"
#include "daemon/restart/restart.h"
#include "fencer_respawn.h"
#include "ringfence/error.h"
#include "ringfence/restart.h"

/*
 * The helper process ringfence-start passes two descriptors to the daemon: the new fencer's
 * socket and its pidfd.
 */
#define FENCER_FDS RF_HELPER_FDS
/*
 * The daemon uses a fork server if it starts at least this many fencers. Fewer fencers would
 * save little memory, and a restart would have to wait until the server has loaded its
 * libraries.
 */
#define FORK_SERVER_MIN_FENCERS 8u
/* The fencer of a pool is replaced if it does not reply for this long. */
#define HANG_LIMIT_S 15u
/* The helper process ringfence-start is replaced if it does not reply for this long. */
#define SPAWN_LIMIT_NS (5000 * RF_MS_NS)
/* The step that asks for a map waits a little longer than this. */
#define MAP_LIMIT_NS (8000 * RF_MS_NS)

struct rf_fencers {
	struct daemon *daemon;
	struct rf_helper_client client;
	struct rf_helper_slot slot[RF_CONFIG_VOLUMES_MAX];
	/*
	 * The result from the helper process ringfence-start: 0 if it started a fencer and sent
	 * the fencer's socket and pidfd, or -errno.
	 */
	int32_t spawn_rc;
	struct {
		uint64_t started_ns;
		uint32_t backoff_ms;
		bool flush_failure_logged;
		/* True if the daemon asked the fencer to exit in order to replace it. */
		bool is_retired;
	} volume[RF_CONFIG_VOLUMES_MAX];
};

static int spawn_fencer(struct daemon *d, uint32_t volume, int fd[FENCER_FDS])
{
	struct rf_fence_args a;
	int pair[2], rc;
	pid_t pid;

	rf_fencer_build_args(&a, d, volume, false);
	rf_fencer_add_cache_args(&a, d, volume);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return -errno;
	rc = rf_spawn(a.argv, pair[1], &pid);
	close(pair[1]);
	if (!rc) {
		fd[1] = pidfd_open(pid, 0);
		rc = fd[1] < 0 ? -errno : 0;
	}
	if (rc)
		/*
		 * Closing the socket also terminates the fencer process, if it was already
		 * started.
		 */
		close(pair[0]);
	else
		fd[0] = pair[0];
	return rc;
}

static void handle_spawn_request(struct rf_helper_server *server,
				 const struct rf_helper_request *q)
{
	/* Reap the fencers that have exited since the last request. */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		;
	*(int32_t *)server->reply = spawn_fencer(server->ctx, q->key, server->fd);
}

static void serve_spawn_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_spawn_request, sizeof(int32_t));
}

/*
 * After a new fencer process has started, determines again whether the volume has a page cache
 * that the fencer can flush, and clears the volume's page cache fault. The protocol core is
 * updated later, when the fencer sends its startup message (HELLO).
 */
static void reset_cache_state(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	m->has_cache = rf_fencer_has_cache(&d->config.volume[volume]);
	rf_unsafe_set(m, RF_UNSAFE_CACHE, "");
}

int rf_fencers_flush(struct daemon *d, uint32_t volume, const struct rf_fence_request *request)
{
	const struct volume_state *m = &d->volume_state[volume];

	if (!request->deadline_ns)
		return rf_fencer_send_request(m->fencer, request,
					      m->area_state->area.super.timing.lease_ms *
						      RF_MS_NS);
	rf_fencer_send_hint(m->fencer, request);
	return 0;
}

void rf_fencers_handle_flush_reply(struct daemon *d, uint32_t volume,
				   const struct rf_fence_reply *reply)
{
	struct volume_state *m = &d->volume_state[volume];
	bool *was_logged = &d->fencers->volume[volume].flush_failure_logged;
	bool has_failed = reply->result == RF_FENCE_FAILED;
	struct rf_event e = {.kind = RF_EV_FENCE,
			     .fence = {.volume = m->number,
				       .verb = RF_FENCE_FLUSH,
				       .epoch = reply->epoch,
				       .result = reply->result}};

	if (has_failed && !*was_logged)
		rf_log(RF_LOG_WARNING,
		       "fencer volume=%s: Failed to flush the page cache of the volume: %s. "
		       "This node cannot become the leader or finish stepping down until a "
		       "flush succeeds. Check the device and its paths.",
		       rf_volume_config(d, volume)->name, reply->text);
	*was_logged = has_failed;
	if (!has_failed && rf_unsafe_set(m, RF_UNSAFE_CACHE,
					 reply->result == RF_FENCE_BUSY ? reply->text : ""))
		rf_volume_update_eligibility(m);
	if (reply->id)
		rf_area_dispatch(m->area_state, &e);
}

/*
 * Schedules the start of a new fencer. The delay grows if fencers keep exiting soon after their
 * start.
 */
static void schedule_respawn(struct rf_fencers *f, uint32_t volume)
{
	uint64_t now = rf_loop_clock_ns();
	uint32_t *wait = &f->volume[volume].backoff_ms;

	*wait = rf_restart_wait_ms(*wait, (now - f->volume[volume].started_ns) / RF_MS_NS);
	rf_helper_client_submit(&f->client, (struct rf_helper_request){.key = volume},
				*wait * RF_MS_NS);
}

void rf_fencers_replace_outdated(struct daemon *d, uint32_t volume)
{
	struct rf_fencer *fencer = d->volume_state[volume].fencer;

	if (!rf_fencer_is_outdated(fencer) || d->leaving ||
	    !rf_helper_client_is_running(&d->fencers->client))
		return;
	rf_log(RF_LOG_INFO,
	       "fencer volume=%s: The fencer process still runs the previous ringfence "
	       "version. This node no longer leads the volume, so the daemon now replaces that "
	       "process. No action is needed.",
	       rf_volume_config(d, volume)->name);
	d->fencers->volume[volume].is_retired = true;
	rf_fencer_shutdown(fencer);
}

void rf_fencers_require_maps(struct daemon *d, uint32_t volume)
{
	struct rf_fencer *fencer = d->volume_state[volume].fencer;
	const struct rf_config_volume *v = rf_volume_config(d, volume);

	if (!rf_fencer_has_maps(v) || !rf_fencer_lacks_maps(fencer) ||
	    d->fencers->volume[volume].is_retired)
		return;
	rf_log(RF_LOG_INFO,
	       "fencer volume=%s: The fencer of the previous ringfence version cannot manage "
	       "the maps of a service, so the daemon replaces it. No action is needed.",
	       v->name);
	d->fencers->volume[volume].is_retired = true;
	rf_fencer_shutdown(fencer);
}

/* Requests arrive in order, so the REVOKE that ends this epoch finds the map. */
uint32_t rf_fencers_request_map(void *daemon, uint32_t volume, uint64_t epoch,
				const struct rf_fence_map *map, char text[RF_CTL_TEXT_BYTES])
{
	struct daemon *d = daemon;
	const struct volume_state *m = &d->volume_state[volume];
	struct rf_fence_request r = {
		.verb = RF_FENCE_MAP, .map = *map, .node = d->config.node, .volume = m->number};
	struct rf_core_volume v;

	if (!rf_fencer_has_maps(rf_volume_config(d, volume))) {
		strcpy(text, "The fence of this volume uses no maps. Run `ringfence doctor`.");
		return RF_EXIT_BAD_VALUE;
	}
	rf_volume_core_view(m, &v);
	if (!m->area_state->resuming &&
	    (v.role != RF_ROLE_ACTIVE || (epoch && epoch != v.epoch))) {
		strcpy(text, "The map was refused, because the leadership has ended. Run "
			     "`ringfence status`.");
		return RF_EXIT_LEASE_LOST;
	}
	rf_fencers_require_maps(d, volume);
	r.epoch = v.epoch;
	r.deadline_ns = v.lease_ns;
	if (!m->area_state->resuming && !rf_fencer_send_request(m->fencer, &r, MAP_LIMIT_NS))
		return RF_CONTROL_PENDING;
	strcpy(text, "The fencer is not running. Run `ringfence status`.");
	return RF_EXIT_AGAIN;
}

void rf_fencers_handle_map_reply(struct daemon *d, uint32_t volume,
				 const struct rf_fence_reply *reply)
{
	const uint32_t code = reply->result == RF_FENCE_OK ? RF_EXIT_YES
			      : reply->error == EPIPE      ? RF_EXIT_AGAIN
							   : RF_EXIT_IO;

	rf_control_finish_map(d->control, volume, code, reply->text);
}

void rf_fencers_replace_hung(struct daemon *d, uint32_t volume, uint64_t interval_ns)
{
	const struct volume_state *m = &d->volume_state[volume];

	/* A new fencer would not get further during an outage of the storage. */
	if (!rf_is_pool(m->area_state) || m->area_state->is_heartbeat_late)
		return;
	/* Count intervals instead of time, because a pause of the host is no hang. */
	if (rf_fencer_count_silence(m->fencer) * interval_ns < HANG_LIMIT_S * 1000 * RF_MS_NS)
		return;
	rf_log(RF_LOG_ERR,
	       "fencer volume=%s: The fencer has not responded for %u s, so the daemon "
	       "replaces "
	       "it. This host keeps its locks. If this repeats, check the LUNs of the pool and "
	       "their paths.",
	       rf_volume_config(d, volume)->name, HANG_LIMIT_S);
	rf_fencer_kill(m->fencer);
}

bool rf_fencers_handle_exit(struct daemon *d, uint32_t volume)
{
	struct rf_fencers *f = d->fencers;
	const char *name = rf_volume_config(d, volume)->name;

	schedule_respawn(f, volume);
	if (f->volume[volume].is_retired)
		return false;
	rf_log(RF_LOG_ERR,
	       "fencer volume=%s: The fencer exited. Fence operations on this volume are "
	       "unavailable until it is restarted in %u ms.",
	       name, f->volume[volume].backoff_ms);
	return true;
}

static void on_spawn_reply(void *ctx, const struct rf_helper_request *q, int fd[FENCER_FDS])
{
	struct rf_fencers *f = ctx;
	struct daemon *d = f->daemon;
	const char *name = rf_volume_config(d, q->key)->name;
	/*
	 * A successful reply without descriptors means that the kernel dropped them, because
	 * the daemon has reached its limit of open files.
	 */
	int rc = !f->spawn_rc && fd[1] < 0 ? -EMFILE : f->spawn_rc;

	if (rc) {
		rf_log(RF_LOG_ERR,
		       "fencer volume=%s: Failed to restart the fencer: %s. The daemon will "
		       "retry.",
		       name, rf_error_text(-rc));
		schedule_respawn(f, q->key);
		return;
	}
	f->volume[q->key].started_ns = rf_loop_clock_ns();
	rf_fencer_adopt(d->volume_state[q->key].fencer, fd[0], fd[1]);
	fd[0] = fd[1] = -1;
	f->volume[q->key].is_retired = false;
	reset_cache_state(d, q->key);
	rf_log(RF_LOG_WARNING, "fencer volume=%s: The fencer was restarted.", name);
}

static bool has_inherited_fencer(struct daemon *d, uint32_t volume)
{
	const struct rf_fencer_checkpoint *checkpoint = rf_restart_fencer_checkpoint(d, volume);

	return checkpoint && checkpoint->fd >= 0;
}

static int start_volume_fencer(struct daemon *d, uint32_t i, const struct rf_fencer_ops *from,
			       const struct rf_helper *fork_server)
{
	const struct area_state *p = d->volume_state[i].area_state;
	struct rf_fencer_ops ops = *from;
	struct rf_fencer_checkpoint *checkpoint = rf_restart_fencer_checkpoint(d, i);
	struct rf_fence_args a;
	char err[512];
	int rc;

	ops.owner = d;
	ops.foreign_leases = rf_is_pool(p) ? p->area.super.volumes - 1 : 0;
	d->volume_state[i].fence_unavailable = true;
	if (has_inherited_fencer(d, i))
		return rf_fencer_resume(&d->volume_state[i].fencer, checkpoint, i, &ops)
			       ? rf_log_fatal(
					 RF_EXIT_AGAIN,
					 "Failed to start the daemon: Cannot allocate memory")
			       : RF_EXIT_YES;
	rf_fencer_build_args(&a, d, i, !checkpoint || !rf_restart_gate_was_open(d, i));
	rf_fencer_add_cache_args(&a, d, i);
	rc = rf_fencer_start(&d->volume_state[i].fencer, fork_server, a.argv, i, &ops, err,
			     sizeof(err));
	if (rc)
		return rf_log_fatal_errno(rc, err);
	rf_fencer_set_checkpoint(d->volume_state[i].fencer, checkpoint);
	return RF_EXIT_YES;
}

static int start_all_fencers(struct daemon *d, const struct rf_fencer_ops *ops)
{
	struct rf_helper server;
	int code = RF_EXIT_YES;
	uint32_t missing = 0;
	bool has_server;

	for (uint32_t i = 0; i < d->config.volumes; i++)
		missing += !has_inherited_fencer(d, i);
	has_server = missing >= FORK_SERVER_MIN_FENCERS &&
		     !rf_fork_server_start(&server, rf_helper_path("ringfence-fencer"));
	for (uint32_t i = 0; i < d->config.volumes && !code; i++)
		code = start_volume_fencer(d, i, ops, has_server ? &server : NULL);
	if (has_server)
		rf_fork_server_stop(&server);
	return code;
}

int rf_fencers_start(struct daemon *d, const struct rf_fencer_ops *ops)
{
	static const struct rf_helper_ops helper_ops = {.on_reply = on_spawn_reply,
							.timeout_ns = SPAWN_LIMIT_NS,
							.is_replaced_at_timeout = true};
	struct rf_fencers *f = d->fencers = calloc(1, sizeof(*f));
	int code;

	if (!f)
		return rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to start the daemon: Cannot allocate memory");
	f->daemon = d;
	f->client = (struct rf_helper_client){.ops = &helper_ops,
					      .ctx = f,
					      .reply = &f->spawn_rc,
					      .reply_bytes = sizeof(f->spawn_rc),
					      .slot = f->slot,
					      .slots = d->config.volumes};
	if (rf_helper_client_start(&f->client, "ringfence-start", serve_spawn_requests, d) != 0)
		return rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to fork the helper process ringfence-start. Check "
				    "the memory and process limits of the service.");
	code = start_all_fencers(d, ops);
	for (uint32_t i = 0; i < d->config.volumes && !code; i++)
		reset_cache_state(d, i);
	return code;
}

void rf_fencers_attach(struct daemon *d)
{
	rf_helper_client_attach(&d->fencers->client, d->loop);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_attach(d->volume_state[i].fencer, d->loop);
}

/*
 * Stops the fencer processes, which control write access to each volume. The helper process
 * that launches them (ringfence-start) is stopped first, so that no fencer is restarted.
 */
void rf_fencers_stop(struct daemon *d)
{
	struct rf_fencers *f = d->fencers;

	rf_helper_client_stop(&f->client);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_shutdown(d->volume_state[i].fencer);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_stop(d->volume_state[i].fencer);
	free(f);
}
