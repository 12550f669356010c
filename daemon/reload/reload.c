/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reloads the configuration. The helper process ringfence-conf reads and validates the file,
 * and the daemon applies the settings that can change at run time.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/control/server.h"
#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/storage/scrub.h"
#include "reload.h"
#include "ringfence/error.h"

enum what { WARNING = 1, CHANGE, END };

/* Everything a running daemon can take over. */
struct fresh {
	uint32_t code; /* RF_EXIT_*; not YES: text says why, the rest is nothing */
	char text[512];
	uint8_t log_level;
	bool log_to_file; /* its descriptor travels with this */
	char log_file[RF_CONFIG_PATH_BYTES];
	bool peers_live;
	uint32_t peers;
	union rf_net_addr peer[RF_NET_PEERS_MAX];
	uint32_t priority[RF_CONFIG_VOLUMES_MAX]; /* by the volumes of the start */
	struct rf_hooks_setup hooks;
	struct rf_keys keys;
};

struct packet {
	uint32_t what;
	union {
		char warning[512];
		struct rf_ctl_change change;
		struct fresh end;
	};
};

struct rf_reload {
	struct daemon *daemon;
	const char *path;
	struct rf_helper_client client;
	struct rf_helper_slot slot; /* one reload runs at a time */
	bool again;
	uint32_t applied, waiting; /* changes of the one under way */
	struct packet packet;
};

/* ---- the helper ---- */

struct reader {
	struct daemon *daemon;
	struct rf_helper_server server;
	struct rf_net_config net; /* as it was opened */
	struct rf_config *was, *is;
	struct packet p;
};

/* Sends a warning or a change ahead of the result. */
static void send_partial_reply(struct reader *h, enum what what)
{
	h->p.what = what;
	rf_helper_send_reply(&h->server);
}

static void warn(void *arg, const char *line)
{
	struct reader *h = arg;

	snprintf(h->p.warning, sizeof(h->p.warning), "%s", line);
	send_partial_reply(h, WARNING);
}

/* Peers replace each other only on the sockets and in the room of the start; and without
 * the rest of [network] they could leave this node deaf until it restarts. */
static bool peers_live(const struct reader *h)
{
	const struct rf_net_config *was = &h->was->net, *is = &h->is->net;

	return is->port == was->port && is->groups == was->groups &&
	       is->interfaces == was->interfaces &&
	       !memcmp(is->group, was->group, sizeof(is->group)) &&
	       !memcmp(is->interface, was->interface, sizeof(is->interface)) &&
	       rf_net_can(&h->net, is->peer, is->peers);
}

static void tell_change(void *arg, const struct rf_config_changed *c)
{
	struct rf_ctl_change *r = &((struct reader *)arg)->p.change;
	struct reader *h = arg;

	r->applied = c->live && (strcmp(c->key, "[network] peers") || peers_live(h));
	snprintf(r->key, sizeof(r->key), "%s", c->key);
	snprintf(r->from, sizeof(r->from), "%s", c->from);
	snprintf(r->to, sizeof(r->to), "%s", c->to);
	send_partial_reply(h, CHANGE);
}

static void keys_text(char text[256], const struct rf_keys *keys)
{
	int n = snprintf(text, 256, "%u seals, accepted", keys->key[0].id);

	for (unsigned i = 0; i < keys->count && n > 0 && n < 256; i++)
		n += snprintf(text + n, 256 - (size_t)n, "%s %u", i ? "," : "",
			      keys->key[i].id);
}

static void tell_keys(struct reader *h, const struct rf_keys *keys)
{
	struct rf_ctl_change *r = &h->p.change;
	const struct rf_keys *was = h->daemon->keys;

	if (keys->count == was->count &&
	    !memcmp(keys->key, was->key, keys->count * sizeof(keys->key[0])))
		return;
	r->applied = true;
	snprintf(r->key, sizeof(r->key), "[auth] keys in the file");
	keys_text(r->from, was);
	keys_text(r->to, keys);
	send_partial_reply(h, CHANGE);
}

static bool has_disk(const struct rf_config_area *a, const char *disk)
{
	for (uint32_t i = 0; i < a->disks; i++)
		if (!strcmp(a->disk[i], disk))
			return true;
	return false;
}

/* The disks that are open say what the file may only repeat. */
static int check_facts(const struct reader *h, char *err, size_t bytes)
{
	const struct daemon *d = h->daemon;

	for (uint32_t i = 0; i < d->members; i++)
		for (uint32_t a = 0; a < h->is->areas; a++)
			if (has_disk(&h->is->area[a], h->was->area[i].disk[0]) &&
			    rf_config_compare(h->is, a, &d->member[i]->area.super, err, bytes))
				return -EINVAL;
	return 0;
}

static int open_log(const struct rf_config *c, char *err, size_t bytes)
{
	int fd = rf_log_file(c->log_file);

	if (fd < 0)
		snprintf(err, bytes, "[log] file = %s: %s", c->log_file, rf_error_text(-fd));
	return fd;
}

/* The whole, or the first thing that is wrong with it. */
static int check(struct reader *h, struct fresh *f, int *log_fd)
{
	int rc = rf_config_load(h->is, h->daemon->reload->path, warn, h, f->text,
				sizeof(f->text));

	if (!rc)
		rc = check_facts(h, f->text, sizeof(f->text));
	if (!rc)
		rc = rf_keys_load(&f->keys, h->was->key_file, f->text, sizeof(f->text));
	if (!rc)
		rc = rf_hooks_prepare(&f->hooks, &h->is->hooks, f->text, sizeof(f->text));
	if (!rc && *h->is->log_file) {
		*log_fd = open_log(h->is, f->text, sizeof(f->text));
		rc = *log_fd < 0 ? *log_fd : 0;
	}
	return rc;
}

/* What the daemon will run with: `was` with all that lives replaced. */
static void adopt(struct reader *h, struct fresh *f)
{
	struct rf_config *was = h->was, *is = h->is;

	for (uint32_t i = 0; i < was->volumes; i++) {
		uint32_t now = rf_config_volume(is, was->volume[i].name);

		if (now < is->volumes)
			was->volume[i].priority = is->volume[now].priority;
		f->priority[i] = was->volume[i].priority;
	}
	f->peers_live = peers_live(h);
	f->peers = is->net.peers;
	memcpy(f->peer, is->net.peer, sizeof(f->peer));
	if (f->peers_live) {
		was->net.peers = is->net.peers;
		memcpy(was->net.peer, is->net.peer, sizeof(was->net.peer));
	}
	f->log_level = was->log_level = is->log_level;
	was->hooks = is->hooks;
	memcpy(f->log_file, is->log_file, sizeof(f->log_file));
	memcpy(was->log_file, is->log_file, sizeof(was->log_file));
	*h->daemon->keys = f->keys;
}

static void handle_reload_request(struct rf_helper_server *server,
				  const struct rf_helper_request *q)
{
	static struct fresh f; /* partial replies overwrite the reply buffer meanwhile */
	struct reader *h = server->ctx;
	int fd = -1;

	(void)q;
	f.code = check(h, &f, &fd) ? RF_EXIT_CONFIG : RF_EXIT_YES;
	if (f.code == RF_EXIT_YES) {
		rf_config_diff(h->was, h->is, tell_change, h);
		tell_keys(h, &f.keys);
		adopt(h, &f);
	}
	f.log_to_file = fd >= 0;
	h->p.what = END;
	h->p.end = f;
	server->fd[0] = fd;
	explicit_bzero(&f, sizeof(f));
}

static void serve_reload_requests(void *daemon, int socket)
{
	struct daemon *d = daemon;
	struct reader *h = calloc(1, sizeof(*h));

	if (!h || !(h->is = calloc(1, sizeof(*h->is))))
		return;
	/* to tell whether they change; this process did not inherit any */
	rf_keys_load(d->keys, d->config.key_file, (char[512]){0}, 512);
	h->daemon = d;
	h->was = &d->config;
	h->net = d->config.net;
	h->server = (struct rf_helper_server){.socket = socket,
					      .ctx = h,
					      .reply = &h->p,
					      .reply_bytes = sizeof(h->p),
					      .handle = handle_reload_request};
	rf_helper_serve(&h->server);
}

/* ---- the daemon ---- */

int rf_reload_ask(void *world)
{
	struct rf_reload *r = ((struct daemon *)world)->reload;
	int rc = rf_helper_client_submit(&r->client, (struct rf_helper_request){0}, 0);

	if (!rc) {
		r->again = false;
		r->applied = r->waiting = 0;
	}
	return rc;
}

void rf_reload_signalled(struct daemon *d)
{
	int rc = rf_reload_ask(d);

	d->reload->again = rc == -EBUSY;
	if (rc == -EPIPE)
		rf_log(RF_LOG_ERR, "reload-failed: the helper that reads it is "
				   "gone; restart ringfenced");
}

static void take_priorities(struct daemon *d, const struct fresh *f)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		d->config.volume[i].priority = f->priority[i];
	for (uint32_t i = 0; i < d->members; i++) {
		struct rf_event e = {.kind = RF_EV_ADMIN};

		e.admin.verb = RF_ADMIN_PRIORITY;
		e.admin.node = rf_settings_priority(d->member[i]);
		rf_member_event(d->member[i], &e);
	}
	rf_hook_event_start(d);
}

static void take_peers(struct daemon *d, const struct fresh *f)
{
	d->config.net.peers = f->peers;
	memcpy(d->config.net.peer, f->peer, sizeof(d->config.net.peer));
	rf_net_peers(d->net, f->peer, f->peers);
	rf_settings_copies(d);
}

static void take_hooks(struct daemon *d, const struct fresh *f)
{
	int rc = rf_hooks_configure(d->hooks, &f->hooks);

	d->config.hooks = f->hooks.config;
	if (rc)
		rf_log(RF_LOG_ERR,
		       "the hook runner could not be told of the new "
		       "configuration (%s): restart ringfenced",
		       rf_error_text(-rc));
}

static void take_all(struct rf_reload *r, const struct fresh *f, int log_fd)
{
	struct daemon *d = r->daemon;

	rf_log_redirect(f->log_to_file ? log_fd : -1, f->log_level);
	*d->keys = f->keys;
	rf_seal_keys(d->seal, &f->keys);
	if (f->peers_live)
		take_peers(d, f);
	take_hooks(d, f);
	take_priorities(d, f);
	for (uint32_t i = 0; i < d->members; i++) /* what an operator mended counts at once */
		rf_scrub_begin(d->member[i]);
	rf_log(RF_LOG_INFO, "reloaded applied=%u restart=%u", r->applied, r->waiting);
}

static void end(struct rf_reload *r, const struct fresh *f, int log_fd)
{
	struct daemon *d = r->daemon;

	if (f->code == RF_EXIT_YES)
		take_all(r, f, log_fd);
	else
		rf_log(RF_LOG_ERR, "reload-failed: nothing changed: %s", f->text);
	explicit_bzero(&r->packet.end.keys, sizeof(r->packet.end.keys));
	rf_control_reloaded(d->control, f->code, f->text);
	if (r->again)
		rf_reload_ask(d);
}

static void change(struct rf_reload *r, const struct rf_ctl_change *c)
{
	r->applied += c->applied;
	r->waiting += !c->applied;
	rf_log(c->applied ? RF_LOG_INFO : RF_LOG_WARNING, "reload: %s = %s, was %s%s", c->key,
	       c->to, c->from, c->applied ? "" : ": only a restart takes it over");
	rf_control_reload_row(r->daemon->control, c);
}

static void on_reload_helper_exit(void *ctx, bool had_pending)
{
	struct rf_reload *r = ctx;

	rf_log(RF_LOG_WARNING,
	       "the helper that reads the configuration died: it can be reloaded "
	       "by a restart only");
	r->daemon->helper_died = true;
	if (had_pending)
		rf_control_reloaded(r->daemon->control, RF_EXIT_AGAIN,
				    "the helper that reads the configuration died: restart "
				    "ringfenced");
}

static bool is_partial_reply(const void *reply)
{
	return ((const struct packet *)reply)->what != END;
}

static void on_reload_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct rf_reload *r = ctx;
	const struct packet *p = &r->packet;

	(void)q;
	if (p->what == WARNING)
		rf_log(RF_LOG_WARNING, "%s", p->warning);
	if (p->what == CHANGE)
		change(r, &p->change);
	if (p->what != END)
		return;
	end(r, &p->end, fd[0]);
	if (p->end.log_to_file && p->end.code == RF_EXIT_YES)
		fd[0] = -1;
}

int rf_reload_start(struct daemon *d, const char *path)
{
	static const struct rf_helper_ops ops = {.on_reply = on_reload_reply,
						 .on_exit = on_reload_helper_exit,
						 .is_partial = is_partial_reply};
	struct rf_reload *r = d->reload = calloc(1, sizeof(*r));

	if (!r)
		return -ENOMEM;
	r->daemon = d;
	r->path = path;
	r->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = r,
					      .reply = &r->packet,
					      .reply_bytes = sizeof(r->packet),
					      .slot = &r->slot,
					      .slots = 1};
	return rf_helper_client_start(&r->client, "ringfence-conf", serve_reload_requests, d);
}

void rf_reload_attach(struct daemon *d)
{
	rf_helper_client_attach(&d->reload->client, d->loop);
}

/* It may hang in a read: not waited for, the kernel ends it with us. */
void rf_reload_stop(struct daemon *d)
{
	rf_helper_client_stop(&d->reload->client);
	free(d->reload);
}

/* ---- derived settings, also used at startup ---- */

void rf_settings_copies(struct daemon *d)
{
	const struct rf_net_config *c = &d->config.net;
	uint32_t interfaces = c->interfaces ? c->interfaces : 1;

	rf_seal_copies(d->seal, c->groups * interfaces + (c->peers != 0) > 1);
}

uint32_t rf_settings_priority(const struct member *p)
{
	const struct rf_config *c = &p->daemon->config;
	uint32_t most = 0;

	for (uint32_t i = 0; i < c->volumes; i++)
		if (p->volumes.number[i] != UINT32_MAX && c->volume[i].priority > most)
			most = c->volume[i].priority;
	return most;
}
