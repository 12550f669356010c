/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reloads the configuration. The helper process ringfence-conf reads and validates the file,
 * and the daemon applies the settings that can change at run time.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/control/server.h"
#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/text.h"
#include "daemon/node/daemon.h"
#include "daemon/restart/checkpoint.h"
#include "daemon/restart/declined.h"
#include "daemon/storage/scrub.h"
#include "added_devices.h"
#include "devices.h"
#include "file_check.h"
#include "peer_names.h"
#include "reload.h"
#include "ringfence/error.h"

#define DEFERRED_POLL_NS 200000000ull

enum reload_request_key { RELOAD_APPLY, RELOAD_PREVIEW, RELOAD_KEYS };
/* The last two kinds complete a request. */
enum reload_packet_kind {
	RELOAD_WARNING = 1,
	RELOAD_CHANGE,
	RELOAD_FENCER,
	RELOAD_END,
	RELOAD_DECLINED
};

/* The keys of a volume or pool that can change without a restart. */
struct reloaded_volume {
	uint32_t priority;
	bool accepts_untested_array, accepts_key_loss;
};

/* The result of a reload, with all settings that a running daemon can apply. */
struct reloaded_config {
	/* An RF_EXIT_* code. After a failure, only `text` is valid and holds the error. */
	uint32_t code;
	char text[1024];
	uint8_t log_level;
	/* True if the descriptor of the log file is attached to this packet. */
	bool log_to_file;
	char log_file[RF_CONFIG_PATH_BYTES];
	uint32_t hosts;
	char host[RF_NODES_MAX][RF_HOST_BYTES];
	bool peers_reloadable;
	bool switches_devices; /* True if the helper has prepared new device lists (devices.h).
				*/
	struct rf_net_config net;
	/*
	 * This array is indexed by a volume's position in the running configuration, not in the
	 * new file.
	 */
	struct reloaded_volume volume[RF_CONFIG_VOLUMES_MAX];
	struct rf_hooks_setup hooks;
	struct rf_keys keys;
};

struct reload_packet {
	uint32_t kind;
	union {
		char warning[512];
		struct rf_ctl_change change;
		uint32_t fencer_volume; /* The volume whose temporary fencer is attached. */
		struct reloaded_config result;
		bool is_declined[RF_CONFIG_VOLUMES_MAX];
	};
};

struct rf_reload {
	struct daemon *daemon;
	const char *path;
	struct rf_helper_client client;
	struct rf_helper_slot slot[RELOAD_KEYS]; /* Only one reload runs at a time. */
	bool is_queued;
	struct rf_device_change *device_change;
	/*
	 * The number of changed keys that this reload has applied, and the number that need a
	 * daemon restart.
	 */
	uint32_t applied, needs_restart;
	struct reload_packet packet;
};

struct reload_helper {
	struct daemon *daemon;
	struct rf_helper_server server;
	/* The network configuration with which the daemon opened its sockets. */
	struct rf_net_config net;
	struct rf_config *running, *loaded;
	bool switches_devices;
	bool needs_restart; /* The current reload cannot apply a changed key. */
	struct reload_packet packet;
};

/*
 * Sends one warning or one changed setting from the helper process that reads the configuration
 * file to the daemon. The final result of the reload follows in a later packet.
 */
static void send_partial_reply(struct reload_helper *h, enum reload_packet_kind kind)
{
	h->packet.kind = kind;
	rf_helper_send_reply(&h->server);
}

static void send_temporary_fencer(void *arg, uint32_t volume, int fencer_fd, int outcome_fd)
{
	struct reload_helper *h = arg;

	h->packet.fencer_volume = volume;
	h->server.fd[0] = fencer_fd;
	h->server.fd[1] = outcome_fd;
	send_partial_reply(h, RELOAD_FENCER);
}

static void send_config_warning(void *arg, const char *line)
{
	struct reload_helper *h = arg;

	snprintf(h->packet.warning, sizeof(h->packet.warning), "%s", line);
	send_partial_reply(h, RELOAD_WARNING);
}

/*
 * Returns true if the daemon can switch to the new peer list without a restart. The list must
 * fit the allocated memory and the open sockets. The other [network] keys must be unchanged,
 * because new peers with an old port or group could isolate this node.
 */
static bool are_peers_reloadable(const struct reload_helper *h)
{
	const struct rf_net_config *running = &h->running->net, *loaded = &h->loaded->net;

	return loaded->port == running->port && loaded->groups == running->groups &&
	       loaded->interfaces == running->interfaces &&
	       !memcmp(loaded->group, running->group, sizeof(loaded->group)) &&
	       !memcmp(loaded->interface, running->interface, sizeof(loaded->interface)) &&
	       rf_net_can_set_peers(&h->net, loaded->peer, loaded->peers);
}

static void send_key_change(void *arg, const struct rf_config_key_change *c)
{
	struct rf_ctl_change *r = &((struct reload_helper *)arg)->packet.change;
	struct reload_helper *h = arg;

	r->applied = c->is_reloadable &&
		     (strcmp(c->key, "[network] peers") || are_peers_reloadable(h));
	r->applied |= h->switches_devices; /* The next daemon reads all settings. */
	h->needs_restart |= !r->applied;
	snprintf(r->key, sizeof(r->key), "%s", c->key);
	snprintf(r->from, sizeof(r->from), "%s", c->from);
	snprintf(r->to, sizeof(r->to), "%s", c->to);
	send_partial_reply(h, RELOAD_CHANGE);
}

/* Formats the IDs of all accepted keys. The first of them encrypts the datagrams. */
static void format_key_ids(char *text, size_t bytes, const struct rf_keys *keys)
{
	*text = 0;
	for (unsigned i = 0; i < keys->count; i++)
		rf_append(text, bytes, "%s%u", i ? ", " : "", keys->key[i].id);
}

static void send_auth_key_change(struct reload_helper *h, const struct rf_keys *keys)
{
	struct rf_ctl_change *r = &h->packet.change;
	const struct rf_keys *running = h->daemon->keys;

	if (keys->count == running->count &&
	    !memcmp(keys->key, running->key, keys->count * sizeof(keys->key[0])))
		return;
	r->applied = true;
	snprintf(r->key, sizeof(r->key), "[auth] key-ids");
	format_key_ids(r->from, sizeof(r->from), running);
	format_key_ids(r->to, sizeof(r->to), keys);
	send_partial_reply(h, RELOAD_CHANGE);
}

static bool area_has_disk(const struct rf_config_area *a, const char *disk)
{
	for (uint32_t i = 0; i < a->disks; i++)
		if (!strcmp(a->disk[i], disk))
			return true;
	return false;
}

/*
 * Checks the new configuration against the superblocks of the open areas. Returns 0, or -EINVAL
 * with a message in `err`.
 */
static int check_superblocks(const struct reload_helper *h, char *err, size_t bytes)
{
	const struct daemon *d = h->daemon;

	for (uint32_t i = 0; i < d->areas; i++)
		for (uint32_t a = 0; a < h->loaded->areas; a++)
			if (area_has_disk(&h->loaded->area[a], h->running->area[i].disk[0]) &&
			    rf_config_check_superblock(
				    h->loaded, a, &d->area_state[i]->area.super, err, bytes))
				return -EINVAL;
	return 0;
}

static int open_new_log_file(const struct rf_config *c, char *err, size_t bytes)
{
	int fd = rf_log_open_file(c->log_file);

	if (fd < 0)
		snprintf(err, bytes, "[log] file = %s: Failed to open the log file: %s",
			 c->log_file, rf_error_text(-fd));
	return fd;
}

static void note_key_change(void *has_changed, const struct rf_config_key_change *c)
{
	(void)c;
	*(bool *)has_changed = true;
}

/*
 * Fencing the added devices can take a minute. The next daemon reads the files again, and would
 * give up a volume whose list has been edited since.
 */
static int check_files_unchanged(const struct reload_helper *h, char *err, size_t bytes)
{
	struct rf_config *now = calloc(1, sizeof(*now));
	bool has_changed = false;
	int rc = now ? rf_config_load(now, h->daemon->reload->path, NULL, NULL, err, bytes)
		     : rf_errmsg(err, bytes, -ENOMEM, "Out of memory");

	if (!rc)
		rf_config_diff(h->loaded, now, note_key_change, &has_changed);
	free(now);
	return has_changed ? rf_errmsg(err, bytes, -EAGAIN,
				       "The configuration was edited during the reload. Reload "
				       "again")
			   : rc;
}

/*
 * Loads and validates the configuration, the keys and the hook user, and opens the log file.
 * Returns 0, or -errno with the first error in f->text.
 */
static int load_and_validate(struct reload_helper *h, struct reloaded_config *f, int *log_fd)
{
	int rc = rf_config_load(h->loaded, h->daemon->reload->path, send_config_warning, h,
				f->text, sizeof(f->text));

	if (!rc)
		rc = check_superblocks(h, f->text, sizeof(f->text));
	if (!rc)
		rc = rf_keys_load(&f->keys, h->running->key_file, f->text, sizeof(f->text));
	if (!rc)
		rc = rf_hooks_prepare(&f->hooks, &h->loaded->hooks, f->text, sizeof(f->text));
	if (!rc) {
		rc = rf_device_change_prepare(
			h->daemon->reload->device_change, h->daemon, h->loaded,
			&(struct rf_fencer_handover){send_temporary_fencer, h}, f->text,
			sizeof(f->text));
		f->switches_devices = h->switches_devices = rc > 0;
		if (rc > 0)
			rc = check_files_unchanged(h, f->text, sizeof(f->text));
	}
	if (!rc && *h->loaded->log_file) {
		*log_fd = open_new_log_file(h->loaded, f->text, sizeof(f->text));
		rc = *log_fd < 0 ? *log_fd : 0;
	}
	return rc;
}

static void copy_peers(struct rf_net_config *to, const struct rf_net_config *from)
{
	to->peers = from->peers;
	memcpy(to->peer, from->peer, sizeof(to->peer));
	memcpy(to->peer_name, from->peer_name, sizeof(to->peer_name));
}

static void apply_volume_keys(struct rf_config_volume *v, const struct reloaded_volume *keys)
{
	v->priority = keys->priority;
	v->accepts_untested_array = keys->accepts_untested_array;
	v->accepts_key_loss = keys->accepts_key_loss;
}

/*
 * Copies the settings that can change without a restart into `f`, which is sent to the daemon.
 * Also updates this helper process's copy of the running configuration.
 */
static void merge_reloadable_keys(struct reload_helper *h, struct reloaded_config *f)
{
	struct rf_config *running = h->running, *loaded = h->loaded;

	for (uint32_t i = 0; i < running->volumes; i++) {
		uint32_t now = rf_config_find_volume(loaded, running->volume[i].name);
		const struct rf_config_volume *v =
			now < loaded->volumes ? &loaded->volume[now] : &running->volume[i];

		f->volume[i] = (struct reloaded_volume){v->priority, v->accepts_untested_array,
							v->accepts_key_loss};
		apply_volume_keys(&running->volume[i], &f->volume[i]);
	}
	f->hosts = running->hosts = loaded->hosts;
	memcpy(f->host, loaded->host, sizeof(f->host));
	memcpy(running->host, loaded->host, sizeof(running->host));
	f->peers_reloadable = are_peers_reloadable(h);
	f->net = loaded->net;
	if (f->peers_reloadable)
		copy_peers(&running->net, &loaded->net);
	f->log_level = running->log_level = loaded->log_level;
	running->hooks = loaded->hooks;
	memcpy(f->log_file, loaded->log_file, sizeof(f->log_file));
	memcpy(running->log_file, loaded->log_file, sizeof(running->log_file));
	*h->daemon->keys = f->keys;
}

/* The next daemon does not use an invalid configuration, so that declines nothing. */
static void preview_restart(struct reload_helper *h)
{
	h->packet = (struct reload_packet){.kind = RELOAD_DECLINED, .is_declined = {}};
	if (!rf_config_load(h->loaded, h->daemon->reload->path, nullptr, nullptr, (char[512]){},
			    512))
		rf_restart_find_declined(h->daemon, h->loaded, h->packet.is_declined);
}

static void handle_reload_request(struct rf_helper_server *server,
				  const struct rf_helper_request *q)
{
	/*
	 * Build the result of the reload in a separate buffer. The reply buffer is reused for
	 * each warning that is sent to the daemon in the meantime.
	 */
	static struct reloaded_config f;
	struct reload_helper *h = server->ctx;
	int fd = -1, rc;

	if (q->key == RELOAD_PREVIEW) {
		preview_restart(h);
		return;
	}
	h->needs_restart = false;
	rf_file_check_begin_reload();
	rc = load_and_validate(h, &f, &fd);
	f.code = !rc ? RF_EXIT_YES : rc == -EAGAIN ? RF_EXIT_AGAIN : RF_EXIT_CONFIG;
	if (f.code == RF_EXIT_YES) {
		rf_config_diff(h->running, h->loaded, send_key_change, h);
		send_auth_key_change(h, &f.keys);
		merge_reloadable_keys(h, &f);
		if (!h->needs_restart && !h->switches_devices)
			rf_file_check_end_reload();
	}
	f.log_to_file = fd >= 0;
	h->packet.kind = RELOAD_END;
	h->packet.result = f;
	server->fd[0] = fd;
	explicit_bzero(&f, sizeof(f));
}

static void serve_reload_requests(void *daemon, int socket)
{
	struct daemon *d = daemon;
	struct reload_helper *h = calloc(1, sizeof(*h));

	if (!h || !(h->loaded = calloc(1, sizeof(*h->loaded))))
		return;
	/*
	 * The helper process that reloads the configuration does not inherit the daemon's
	 * cluster encryption keys. It loads them when it starts, so that a later reload can
	 * detect a changed key file.
	 */
	rf_keys_load(d->keys, d->config.key_file, (char[512]){0}, 512);
	h->daemon = d;
	h->running = &d->config;
	h->net = d->config.net;
	h->server = (struct rf_helper_server){.socket = socket,
					      .ctx = h,
					      .reply = &h->packet,
					      .reply_bytes = sizeof(h->packet),
					      .handle = handle_reload_request};
	rf_helper_serve(&h->server);
}

int rf_reload_request(void *ctx)
{
	struct rf_reload *r = ((struct daemon *)ctx)->reload;
	int rc;

	rf_device_change_begin(r->device_change, r->daemon);
	rc = rf_helper_client_submit(&r->client, (struct rf_helper_request){0}, 0);
	if (!rc) {
		r->is_queued = false;
		r->applied = r->needs_restart = 0;
	}
	return rc;
}

void rf_reload_preview_restart(struct daemon *d)
{
	d->is_reading_next_config |= !rf_helper_client_submit(
		&d->reload->client, (struct rf_helper_request){.key = RELOAD_PREVIEW}, 0);
}

void rf_reload_on_signal(struct daemon *d)
{
	int rc = rf_reload_request(d);

	d->reload->is_queued = rc == -EBUSY;
	if (rc == -EPIPE)
		rf_log(RF_LOG_ERR,
		       "reload-failed: The helper process ringfence-conf is not running. "
		       "Restart ringfenced to load the new configuration.");
}

static void apply_volume_settings(struct daemon *d, const struct reloaded_config *f)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		apply_volume_keys(&d->config.volume[i], &f->volume[i]);
	for (uint32_t i = 0; i < d->areas; i++) {
		struct rf_event e = {.kind = RF_EV_ADMIN};

		e.admin.verb = RF_ADMIN_PRIORITY;
		e.admin.node = rf_area_priority(d->area_state[i]);
		rf_area_dispatch(d->area_state[i], &e);
	}
	rf_hook_init_pre_campaign(d);
}

static void apply_peers(struct daemon *d, const struct reloaded_config *f)
{
	copy_peers(&d->config.net, &f->net);
	rf_peer_names_reload(d);
	rf_update_duplicate_filter(d);
}

static void apply_hook_config(struct daemon *d, const struct reloaded_config *f)
{
	int rc = rf_hooks_configure(d->hooks, &f->hooks);

	d->config.hooks = f->hooks.config;
	if (rc)
		rf_log(RF_LOG_ERR,
		       "Failed to send the new configuration to the hook runner: %s. Hooks and "
		       "health checks keep the old settings. Restart ringfenced.",
		       rf_error_text(-rc));
}

static void apply_reload(struct rf_reload *r, const struct reloaded_config *f, int log_fd)
{
	struct daemon *d = r->daemon;

	rf_log_redirect(f->log_to_file ? log_fd : -1, f->log_level);
	*d->keys = f->keys;
	rf_aead_set_keys(d->aead, &f->keys);
	d->config.hosts = f->hosts;
	memcpy(d->config.host, f->host, sizeof(d->config.host));
	if (f->peers_reloadable)
		apply_peers(d, f);
	apply_hook_config(d, f);
	apply_volume_settings(d, f);
	/* Rescan the quorum disks, so that the status reflects a repair immediately. */
	for (uint32_t i = 0; i < d->areas; i++)
		rf_scrub_restart(d->area_state[i]);
	rf_log(RF_LOG_INFO, "reloaded applied=%u restart=%u", r->applied, r->needs_restart);
}

static void switch_device_lists(struct rf_reload *r)
{
	const char *blocker = rf_device_change_commit(r->device_change, r->daemon);
	char text[256] = "";

	if (blocker) {
		snprintf(text, sizeof(text),
			 "The device lists are unchanged because %s. Reload again.", blocker);
		rf_log(RF_LOG_ERR, "reload-failed: %s", text);
	}
	rf_control_finish_reload(r->daemon->control, blocker ? RF_EXIT_AGAIN : RF_EXIT_YES,
				 text);
}

static void finish_reload(struct rf_reload *r, const struct reloaded_config *f, int log_fd)
{
	struct daemon *d = r->daemon;

	if (f->code == RF_EXIT_YES)
		apply_reload(r, f, log_fd);
	else
		rf_log(RF_LOG_ERR, "reload-failed: The running configuration is unchanged: %s",
		       f->text);
	explicit_bzero(&r->packet.result.keys, sizeof(r->packet.result.keys));
	if (f->code == RF_EXIT_YES && f->switches_devices)
		switch_device_lists(r);
	else
		rf_control_finish_reload(d->control, f->code, f->text);
	if (r->is_queued)
		rf_reload_request(d);
}

static void report_reload_change(struct rf_reload *r, const struct rf_ctl_change *c)
{
	/* A command may contain a password, and the log has other readers than root. */
	const bool is_secret = !strcmp(c->key, "[health] command") ||
			       !strcmp(c->key, "[health] leader-command");

	r->applied += c->applied;
	r->needs_restart += !c->applied;
	rf_log(c->applied ? RF_LOG_INFO : RF_LOG_WARNING, "reload: %s = %s, was %s%s", c->key,
	       is_secret ? "(hidden)" : c->to, is_secret ? "(hidden)" : c->from,
	       c->applied ? "" : ". Restart ringfenced to apply this change.");
	rf_control_send_reload_row(r->daemon->control, c);
}

static void on_reload_helper_exit(void *ctx, bool had_pending)
{
	struct rf_reload *r = ctx;

	rf_log(RF_LOG_WARNING, "The helper process ringfence-conf exited. The configuration "
			       "cannot be reloaded until you restart ringfenced.");
	r->daemon->helper_died = true;
	if (had_pending)
		rf_control_finish_reload(r->daemon->control, RF_EXIT_AGAIN,
					 "The reload failed because the helper process "
					 "ringfence-conf exited. Restart ringfenced.");
}

static bool is_partial_reply(const void *reply)
{
	return ((const struct reload_packet *)reply)->kind < RELOAD_END;
}

static void decline_volumes(struct daemon *d, const bool *is_declined)
{
	d->is_reading_next_config = false;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (is_declined[i])
			rf_restart_decline(&d->volume_state[i]);
}

static void on_reload_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct rf_reload *r = ctx;
	const struct reload_packet *p = &r->packet;

	(void)q;
	if (p->kind == RELOAD_WARNING)
		rf_log(RF_LOG_WARNING, "%s", p->warning);
	if (p->kind == RELOAD_CHANGE)
		report_reload_change(r, &p->change);
	if (p->kind == RELOAD_FENCER)
		rf_added_devices_attach(r->daemon, p->fencer_volume, fd);
	if (p->kind == RELOAD_DECLINED)
		decline_volumes(r->daemon, p->is_declined);
	if (p->kind != RELOAD_END)
		return;
	finish_reload(r, &p->result, fd[0]);
	if (p->result.log_to_file && p->result.code == RF_EXIT_YES)
		fd[0] = -1;
}

int rf_reload_start(struct daemon *d, const char *path)
{
	static const struct rf_helper_ops ops = {.on_reply = on_reload_reply,
						 .on_exit = on_reload_helper_exit,
						 .is_partial = is_partial_reply};
	struct rf_reload *r = d->reload = calloc(1, sizeof(*r));

	if (!r || !(r->device_change = rf_device_change_create(d)))
		return -ENOMEM;
	r->daemon = d;
	r->path = path;
	r->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = r,
					      .reply = &r->packet,
					      .reply_bytes = sizeof(r->packet),
					      .slot = r->slot,
					      .slots = RELOAD_KEYS};
	return rf_helper_client_start(&r->client, "ringfence-conf", serve_reload_requests, d);
}

/* Adds the LUNs that a resumed pool has left out, as soon as the daemon can switch the lists.
 */
static void on_deferred_luns_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool is_ready = !rf_restart_blocker(d);

	for (uint32_t a = 0; a < d->areas; a++)
		is_ready &= !d->area_state[a]->resuming;
	if (is_ready)
		rf_reload_on_signal(d);
	else
		rf_loop_set_timer(d->loop, t, now_ns + DEFERRED_POLL_NS);
}

void rf_reload_attach(struct daemon *d)
{
	static struct rf_timer timer = {.fire = on_deferred_luns_timer};

	rf_helper_client_attach(&d->reload->client, d->loop);
	timer.owner = d;
	if (d->restart && d->restart->has_deferred_luns)
		rf_loop_set_timer(d->loop, &timer, rf_loop_clock_ns() + DEFERRED_POLL_NS);
}

/*
 * Stops the helper process that reads the configuration file. Does not wait for that process to
 * exit, because it may be blocked in a read.
 */
void rf_reload_stop(struct daemon *d)
{
	rf_helper_client_stop(&d->reload->client);
	rf_device_change_free(d->reload->device_change, d);
	free(d->reload);
}

void rf_update_duplicate_filter(struct daemon *d)
{
	const struct rf_net_config *c = &d->config.net;
	uint32_t interfaces = c->interfaces ? c->interfaces : 1;

	rf_aead_expect_duplicates(d->aead, c->groups * interfaces + (c->peers != 0) > 1);
}

uint32_t rf_area_priority(const struct area_state *p)
{
	const struct rf_config *c = &p->daemon->config;
	uint32_t highest = 0;

	for (uint32_t i = 0; i < c->volumes; i++)
		if (p->volumes.number[i] != UINT32_MAX && c->volume[i].priority > highest)
			highest = c->volume[i].priority;
	return highest;
}
