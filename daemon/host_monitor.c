/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Monitors the daemon's environment. The checks that read files run in the helper process
 * ringfence-host, because they can block.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "daemon/control/server.h"
#include "daemon/faults/service_reports.h"
#include "daemon/hooks/client.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/format/last_run.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/memory_limit.h"
#include "daemon/node/host_name.h"
#include "daemon/reload/file_check.h"
#include "daemon/restart/restart.h"
#include "host_monitor.h"

#define HOST_POLL_NS (2000 * RF_MS_NS)
#define RUN_SAVE_S 600u
/* A failover must be able to start a fencer and a few shell scripts. */
#define MEMORY_RESERVE_BYTES (16u << 20)

struct host_reply {
	char memory_fault[RF_CTL_TROUBLE_BYTES], run_fault[RF_CTL_TROUBLE_BYTES],
		config_fault[RF_CTL_TROUBLE_BYTES];
};

static struct {
	struct rf_helper_client client;
	/* Key 0 requests the checks, and key N + 1 saves a run of a service of volume N. */
	struct rf_helper_slot slot[1 + RF_CONFIG_VOLUMES_MAX];
	struct host_reply reply;
	struct rf_timer timer;
	unsigned missing_helpers; /* Number of helper processes that await their restart. */
} host_monitor;

static void check_memory_limit(char text[RF_CTL_TROUBLE_BYTES])
{
	struct rf_memory_limit m;

	if (rf_memory_find_tight_limit(&m, "", MEMORY_RESERVE_BYTES))
		snprintf(text, RF_CTL_TROUBLE_BYTES,
			 "The cgroup %.90s has almost reached its memory limit of %" PRIu64
			 " MiB, so hooks and fencers may fail. Raise or remove MemoryMax= and "
			 "MemoryHigh=.",
			 m.cgroup[0] ? m.cgroup : "/", m.limit_bytes >> 20);
}

static void check_run_space(char text[RF_CTL_TROUBLE_BYTES], const char *socket)
{
	int fd = open(socket, O_PATH | O_CLOEXEC);
	struct statfs fs;

	if (fd < 0)
		return;
	/* A filesystem without a limit reports a total of 0. */
	if (!fstatfs(fd, &fs) && ((fs.f_blocks && !fs.f_bavail) || (fs.f_files && !fs.f_ffree)))
		snprintf(text, RF_CTL_TROUBLE_BYTES,
			 "The filesystem that contains %.108s has no free %s, so services and "
			 "ringfenced may fail to start. Delete files there.",
			 socket, fs.f_files && !fs.f_ffree ? "inodes" : "space");
	close(fd);
}

static void save_service_run(const char *volume, uint32_t id, time_t seen_s)
{
	char path[sizeof(RF_LAST_RUN_PATH) + RF_NAME_BYTES + 8];

	snprintf(path, sizeof(path), RF_LAST_RUN_PATH, volume, id);
	mknod(path, S_IFREG | 0600, 0);
	utimensat(AT_FDCWD, path, (struct timespec[]){{seen_s, 0}, {seen_s, 0}}, 0);
}

static void handle_host_request(struct rf_helper_server *server,
				const struct rf_helper_request *q)
{
	const struct daemon *d = server->ctx;
	struct host_reply *reply = server->reply;

	if (q->key)
		save_service_run(d->config.volume[q->key - 1].name, q->flags, (time_t)q->value);
	check_memory_limit(reply->memory_fault);
	check_run_space(reply->run_fault, d->socket);
	rf_file_check_poll(reply->config_fault);
}

static void serve_host_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_host_request, sizeof(struct host_reply));
}

static void on_host_reply(void *daemon, const struct rf_helper_request *q,
			  int fd[RF_HELPER_FDS])
{
	struct daemon *d = daemon;

	(void)q;
	(void)fd;
	memcpy(d->memory_fault, host_monitor.reply.memory_fault, sizeof(d->memory_fault));
	memcpy(d->run_fault, host_monitor.reply.run_fault, sizeof(d->run_fault));
	memcpy(d->config_fault, host_monitor.reply.config_fault, sizeof(d->config_fault));
}

static void update_helper_fault(struct daemon *d)
{
	d->is_helper_restarting = host_monitor.missing_helpers || !rf_hooks_is_alive(d->hooks);
}

static void on_helper_change(void *daemon, const char *name, bool is_running)
{
	if (is_running) {
		host_monitor.missing_helpers--;
		rf_log(RF_LOG_INFO, "The helper process %s was restarted.", name);
	} else {
		host_monitor.missing_helpers++;
		rf_log(RF_LOG_WARNING,
		       "The helper process %s has exited or hangs. The daemon tries to restart "
		       "it "
		       "every second.",
		       name);
	}
	update_helper_fault(daemon);
}

/* Returns the ID of a run if the leader has reported that the service runs, and otherwise 0. */
static uint32_t find_service_run(const struct volume_state *m, const struct rf_local_service *s)
{
	const struct area_state *p = m->area_state;
	const struct rf_service_view *v = rf_service_get_view(m, s);
	struct rf_core_peer peer;

	if (!v || v->state != RF_RUN_RUNNING)
		return 0;
	rf_core_peer(rf_node_core(p->node), v->node, &peer);
	return rf_last_run_service_id(rf_last_run_id(p->area.super.id.cluster, peer.host),
				      s->report.name);
}

/*
 * Saves a run at its start and end, and at intervals in case this host loses power. The
 * services of a volume share a request, so one of them is saved in each poll.
 */
static void follow_service_runs(const struct daemon *d, uint32_t volume)
{
	bool has_submitted = false;

	rf_each_local_service (&d->volume_state[volume], s) {
		const uint32_t id = find_service_run(&d->volume_state[volume], s);
		struct rf_service_run *run = &s->run;

		if (!run->id)
			*run = (struct rf_service_run){.id = id};
		if (id == run->id)
			run->seen_s = rf_unix_ns() / 1000000000u;
		if (has_submitted || !run->id ||
		    (id == run->id && run->seen_s - run->saved_s < RUN_SAVE_S))
			continue;
		has_submitted = true;
		if (!rf_helper_client_submit(
			    &host_monitor.client,
			    (struct rf_helper_request){volume + 1, run->id, run->seen_s}, 0))
			*run = (struct rf_service_run){id, rf_unix_ns() / 1000000000u,
						       id == run->id ? run->seen_s : 0};
	}
}

static void on_host_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	rf_host_name_update(d);
	rf_restart_check_holder(d);
	rf_hooks_check_runner(d->hooks);
	update_helper_fault(d);
	d->is_control_full = rf_control_is_full(d->control);
	for (uint32_t i = 0; i < d->areas; i++)
		rf_seen_epochs_retry(&d->area_state[i]->seen_epochs);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		follow_service_runs(d, i);
	rf_helper_client_submit(&host_monitor.client, (struct rf_helper_request){0}, 0);
	rf_loop_set_timer(d->loop, t, now_ns + HOST_POLL_NS);
}

int rf_host_monitor_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_host_reply};

	host_monitor.client =
		(struct rf_helper_client){.ops = &ops,
					  .ctx = d,
					  .reply = &host_monitor.reply,
					  .reply_bytes = sizeof(host_monitor.reply),
					  .slot = host_monitor.slot,
					  .slots = 1 + d->config.volumes};
	rf_helper_client_observe(on_helper_change, d);
	return rf_helper_client_start(&host_monitor.client, "ringfence-host",
				      serve_host_requests, d);
}

void rf_host_monitor_attach(struct daemon *d)
{
	rf_helper_client_attach(&host_monitor.client, d->loop);
	host_monitor.timer = (struct rf_timer){
		.fire = on_host_timer, .owner = d, .slack_ns = HOST_POLL_NS / 2};
	rf_loop_set_timer(d->loop, &host_monitor.timer, rf_loop_clock_ns());
}

void rf_host_monitor_stop(void)
{
	rf_helper_client_stop(&host_monitor.client);
}
