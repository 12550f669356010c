/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes a real control socket server with arbitrary client behaviour.
 *
 * Each input is a script. Clients connect, send valid or invalid requests, stop reading and
 * disconnect, while roles change, work is cancelled and events occur. The fuzzer checks these
 * properties:
 *
 * - Every packet from the daemon is a complete packet of control.h.
 * - Each request gets exactly one reply, or the connection is closed.
 * - Only a valid lock reaches the lock service of a pool.
 * - BEGIN and END events alternate, and none is lost.
 * - Work that has begun is not reported as stopped until its client has confirmed that.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fuzz.h"
#include "daemon/control/client.h"
#include "daemon/lib/format/assert.h"

#define VOLUMES 3u
#define TEST_CLIENTS_MAX 40u /* more than there are seats */

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}

struct test_client {
	int fd; /* 0 = none */
	bool ended, works, subscribed, expects_close;
	uint32_t sent, answered, rows;
	uint64_t sequence, epoch,
		quiet_epochs; /* bit e % 64: QUIET of e, maybe before BEGIN came */
	char watches[RF_NAME_BYTES];
};

static struct {
	struct feed feed;
	struct rf_control *control;
	struct test_client clients[TEST_CLIENTS_MAX];
	struct rf_control_role_info now[VOLUMES];
	bool cancelled[VOLUMES];
	uint64_t cancelled_epoch[VOLUMES];
	bool changing[VOLUMES]; /* a change is being committed */
	bool reading[VOLUMES], giving;
	char dir[64], path[96];
} w;

static const char *const names[VOLUMES] = {"alpha", "beta", "gamma"};

static void require(bool x, const char *what)
{
	if (x)
		return;
	fprintf(stderr, "does not hold: %s\n", what);
	abort();
}

/* ---- the owner ---- */

static int op_find(void *ctx, const char *volume)
{
	(void)ctx;
	for (uint32_t i = 0; i < VOLUMES; i++)
		if (!strcmp(names[i], volume))
			return (int)i;
	return -ENOENT;
}

static const char *op_name(void *ctx, uint32_t volume)
{
	(void)ctx;
	require(volume < VOLUMES, "volume exists (name)");
	return names[volume];
}

static void op_now(void *ctx, uint32_t volume, struct rf_control_role_info *now)
{
	(void)ctx;
	require(volume < VOLUMES, "volume exists (now)");
	*now = w.now[volume];
}

static uint32_t op_handover_target(void *ctx, uint32_t volume, uint32_t node,
				   char text[RF_CTL_TEXT_BYTES])
{
	(void)ctx;
	require(volume < VOLUMES, "volume exists (heir)");
	strcpy(text, "not that one");
	return node < 1 || node > 3 ? RF_EXIT_NO_SUCH : node == 3 ? RF_EXIT_AGAIN : 0;
}

static uint32_t op_best(void *ctx, uint32_t volume, uint32_t *node,
			char text[RF_CTL_TEXT_BYTES])
{
	(void)ctx;
	*node = volume + 1;
	strcpy(text, "that one");
	return volume ? RF_EXIT_AGAIN : RF_EXIT_YES;
}

static uint64_t op_obstacles(void *ctx, uint32_t volume, uint32_t node)
{
	(void)ctx;
	require(volume < VOLUMES, "volume exists (obstacles)");
	return node;
}

static size_t row_bytes(uint32_t kind)
{
	switch (kind) {
	case RF_CTL_ROW_CHANGE:
		return sizeof(struct rf_ctl_change);
	case RF_CTL_DONE:
		return sizeof(struct rf_ctl_done);
	case RF_CTL_ROW_VOLUME:
		return sizeof(struct rf_ctl_lease);
	case RF_CTL_EVENT:
		return sizeof(struct rf_ctl_event);
	case RF_CTL_ROW_DATA:
		return sizeof(struct rf_ctl_data);
	case RF_CTL_ROW_METRIC:
		return sizeof(struct rf_ctl_metric);
	case RF_CTL_ROW_WORK:
		return sizeof(struct rf_ctl_work);
	case RF_CTL_ROW_OBSTACLES:
		return sizeof(struct rf_ctl_obstacles);
	default:
		return 0;
	}
}

static void op_lease(void *ctx, uint32_t volume, rf_control_row_fn row, void *client)
{
	struct rf_ctl_lease r = {.h.kind = RF_CTL_ROW_VOLUME};

	(void)ctx;
	require(volume < VOLUMES, "volume exists (status)");
	row(client, &r, sizeof(r));
}

static bool op_status(void *ctx, uint32_t step, rf_control_row_fn row, void *client)
{
	if (step >= feed_u8(&w.feed))
		return false;
	op_lease(ctx, 0, row, client);
	return true;
}

static void change_role(uint32_t v, enum rf_role role)
{
	struct rf_control_role_info *now = &w.now[v];
	struct rf_control_role_change ch = {.volume = v,
					    .node = 1 + feed_u8(&w.feed) % 3,
					    .prev_node = now->node,
					    .role = role,
					    .prev_role = now->role,
					    .prev_epoch = now->epoch,
					    .own_epoch = now->epoch};

	ch.epoch = now->epoch + (role == RF_ROLE_CLAIMING);
	*now = (struct rf_control_role_info){.role = role,
					     .node = ch.node,
					     .epoch = ch.epoch,
					     .incarnation = 7,
					     .deadline_ns = 9};
	rf_control_on_role_change(w.control, &ch);
}

static int op_admin(void *ctx, uint32_t verb, uint32_t volume, uint32_t node)
{
	uint8_t how = feed_u8(&w.feed);

	(void)ctx;
	require(verb >= RF_CTL_RESIGN && verb <= RF_CTL_RESUME, "verb is an order");
	require(volume < VOLUMES, "volume exists (admin)");
	require(verb != RF_CTL_HANDOVER || node == 1 || node == 2, "the heir was asked for");
	if (how > 200)
		return -EBUSY;
	if (how > 100 && verb <= RF_CTL_HANDOVER)
		change_role(volume, RF_ROLE_FOLLOWER); /* answered within the asking */
	return 0;
}

static void op_quiet(void *ctx, uint32_t volume, uint64_t epoch)
{
	(void)ctx;
	require(volume < VOLUMES && w.cancelled[volume], "quiet only after a cancel");
	require(epoch == w.cancelled_epoch[volume], "quiet of the epoch that was cancelled");
	w.cancelled[volume] = false;
	for (uint32_t i = 0; i < TEST_CLIENTS_MAX; i++)
		require(!w.clients[i].works || strcmp(w.clients[i].watches, names[volume]),
			"quiet only when all are");
}

static uint32_t op_read(void *ctx, const struct rf_ctl_request *q, uint32_t volume,
			rf_control_row_fn row, void *client, char text[RF_CTL_TEXT_BYTES])
{
	uint32_t verb = q->verb;
	uint32_t n = feed_u8(&w.feed) % 20;
	union {
		struct rf_ctl_head h;
		struct rf_ctl_data data;
		struct rf_ctl_work work;
	} r;

	(void)ctx;
	require(volume < VOLUMES, "volume exists (read)");
	require(verb == RF_CTL_STATE_GET || verb == RF_CTL_WORK_LIST, "verb reads");
	require(w.giving || !w.reading[volume], "one is read at a time");
	if (!w.giving && n > 16) {
		w.reading[volume] = true;
		return RF_CONTROL_PENDING;
	}
	for (uint32_t i = 0; i < n; i++) {
		memset(&r, 0, sizeof(r));
		r.h.kind = verb == RF_CTL_STATE_GET ? RF_CTL_ROW_DATA : RF_CTL_ROW_WORK;
		if (!row(client, &r, row_bytes(r.h.kind)))
			break;
	}
	strcpy(text, n ? "" : "nothing");
	return n ? RF_EXIT_YES : RF_EXIT_LEASE_LOST;
}

static int op_reload(void *ctx)
{
	static const int32_t results[] = {0, 0, -EBUSY, -EPIPE};

	(void)ctx;
	return results[feed_u8(&w.feed) & 3];
}

static bool op_metrics(void *ctx, uint32_t step, rf_control_row_fn row, void *client)
{
	uint32_t n = step ? 0 : feed_u8(&w.feed);
	struct rf_ctl_metric m = {.h.kind = RF_CTL_ROW_METRIC};

	(void)ctx;
	while (n-- && row(client, &m, sizeof(m)))
		;
	return !step;
}

static void complete_read(uint32_t v)
{
	w.reading[v] = false;
	w.giving = true;
	rf_control_finish_read(w.control, v);
	w.giving = false;
}

static void complete_commit(uint32_t v)
{
	if (!w.changing[v])
		return;
	w.changing[v] = false;
	rf_control_finish_commit(w.control, v, RF_EXIT_YES, "committed");
}

static uint32_t op_change(void *ctx, const struct rf_ctl_request *q, uint32_t volume,
			  const void *data, size_t bytes, char text[RF_CTL_TEXT_BYTES])
{
	uint8_t how = feed_u8(&w.feed), sum = 0;

	(void)ctx;
	require(volume < VOLUMES, "volume exists (change)");
	require(!w.changing[volume], "one change at a time");
	require(bytes <= RF_BLOB_USER_MAX, "data are bounded");
	require(q->verb == RF_CTL_STATE_PUT || bytes == sizeof(struct rf_ctl_work_arg),
		"work is whole");
	for (size_t i = 0; i < bytes; i++)
		sum ^= ((const uint8_t *)data)[i];
	if (how < 60) {
		snprintf(text, RF_CTL_TEXT_BYTES, "refused %u", sum);
		return RF_EXIT_LEASE_LOST;
	}
	w.changing[volume] = true;
	if (how < 120)
		complete_commit(volume); /* from within */
	return RF_CONTROL_PENDING;
}

static bool op_open_session(void *ctx, uint32_t client, uint32_t volume, uint64_t id,
			    uint32_t pid)
{
	(void)ctx;
	(void)pid;
	require(client < RF_CONTROL_CLIENTS_MAX && volume < VOLUMES, "the session exists");
	return id != 0;
}

/* No session can reconnect, because each test client follows one connection. */
static int op_find_session(void *ctx, uint32_t volume, uint64_t id)
{
	(void)ctx;
	(void)id;
	require(volume < VOLUMES, "the pool exists");
	return -1;
}

/* Checks the parsed request, and either answers it or leaves it pending. */
static void op_pool_request(void *ctx, uint32_t client, const struct rf_ctl_request *q,
			    const struct rf_ctl_lock_arg *lock)
{
	size_t length = strnlen(lock->name, sizeof(lock->name));

	(void)ctx;
	require(memchr(q->volume, 0, sizeof(q->volume)), "the pool's name is terminated");
	require(lock->mode <= RF_MODE_EXCLUSIVE, "the lock mode is valid");
	require(length < sizeof(lock->name) && (length || q->verb != RF_CTL_LOCK),
		"the lock name has a valid length");
	for (size_t i = 0; i < length; i++)
		require((uint8_t)lock->name[i] >= ' ',
			"the lock name has no control character");
	if (feed_u8(&w.feed) % 4)
		rf_control_finish_request(w.control, client, RF_EXIT_YES, "%s", lock->name);
}

/* ---- what a client hears ---- */

static bool known_code(uint32_t code)
{
	static const uint32_t codes[] = {
		RF_EXIT_YES,        RF_EXIT_NO,          RF_EXIT_BAD_VALUE, RF_EXIT_USAGE,
		RF_EXIT_BAD_DATA,   RF_EXIT_UNREACHABLE, RF_EXIT_IO,        RF_EXIT_AGAIN,
		RF_EXIT_PERMISSION, RF_EXIT_CONFIG,      RF_EXIT_NO_SUCH,   RF_EXIT_UNSAFE,
		RF_EXIT_LEASE_LOST, RF_EXIT_CANNOT_TELL, RF_EXIT_TIMED_OUT,
	};

	for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
		if (codes[i] == code)
			return true;
	return false;
}

static void check_done_packet(struct test_client *g, const struct rf_ctl_done *d)
{
	require(known_code(d->code), "code is one of control.h");
	require(memchr(d->text, 0, sizeof(d->text)), "text has an end");
	require(d->rows == g->rows, "rows are counted");
	g->rows = 0;
	g->answered++;
	if (d->code == RF_EXIT_PERMISSION)
		memset(g->watches, 0, sizeof(g->watches)); /* another may be taken */
	require(g->answered <= g->sent + (d->code == RF_EXIT_AGAIN), "answers have a question");
}

static void check_event_packet(struct test_client *g, const struct rf_ctl_event *e)
{
	require(memchr(e->volume, 0, sizeof(e->volume)) && memchr(e->text, 0, sizeof(e->text)),
		"event has ends");
	require(e->event >= RF_CTL_EV_DECISION && e->event <= RF_CTL_EV_END, "event is known");
	require(e->sequence > g->sequence, "events are in order");
	require(!g->sequence || e->lost < e->sequence - g->sequence,
		"no more lost than there were");
	g->sequence = e->sequence;
	require(!g->watches[0] || !strcmp(g->watches, e->volume), "the volume asked for");
	if (e->event == RF_CTL_EV_BEGIN) {
		require(!g->works && e->epoch > g->epoch, "BEGIN once an epoch");
		g->epoch = e->epoch;
		g->works = !g->expects_close && !(g->quiet_epochs >> g->epoch % 64 & 1);
	}
	if (e->event == RF_CTL_EV_END)
		require(e->epoch == g->epoch, "END of what was begun");
}

/* false: nothing (more) to read. */
static bool receive_packet(struct test_client *g)
{
	union {
		struct rf_ctl_head h;
		struct rf_ctl_done done;
		struct rf_ctl_event event;
		uint8_t bytes[8192];
	} p;
	ssize_t n = recv(g->fd, &p, sizeof(p), MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && errno == EAGAIN)
		return false;
	if (n <= 0) {
		g->ended = true;
		g->works = false;
		return false;
	}
	require((size_t)n >= sizeof(p.h) && p.h.magic == RF_CTL_MAGIC &&
			p.h.version == RF_CTL_VERSION,
		"head");
	require(row_bytes(p.h.kind) == (size_t)n, "size of the kind");
	if (p.h.kind == RF_CTL_DONE)
		check_done_packet(g, &p.done);
	else if (p.h.kind == RF_CTL_EVENT)
		check_event_packet(g, &p.event);
	else
		g->rows++;
	return true;
}

static void receive_packets(struct test_client *g)
{
	while (g->fd && !g->ended && receive_packet(g))
		;
}

/* ---- what may happen next ---- */

static struct test_client *pick_client(void)
{
	return &w.clients[feed_u8(&w.feed) % TEST_CLIENTS_MAX];
}

static void do_ready(void)
{
	struct pollfd p = {.fd = rf_control_fd(w.control), .events = POLLIN};

	for (int i = 0; poll(&p, 1, 0) > 0; i++) {
		require(i < 1000, "it comes to rest");
		rf_control_dispatch(w.control);
	}
}

static void do_connect(void)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	struct test_client *g = pick_client();

	if (g->fd)
		return;
	do_ready(); /* the backlog is short */
	memset(g, 0, sizeof(*g));
	strcpy(to.sun_path, w.path);
	g->fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	require(g->fd > 0 && !connect(g->fd, (struct sockaddr *)&to, sizeof(to)), "connects");
	do_ready();
}

static void do_disconnect(void)
{
	struct test_client *g = pick_client();

	if (!g->fd)
		return;
	close(g->fd);
	memset(g, 0, sizeof(*g));
}

/* WATCH or RUN of something that is there: the connection is for that from now on. */
static bool is_subscription(const struct rf_ctl_request *q)
{
	if (!memchr(q->volume, 0, sizeof(q->volume)))
		return false;
	if (q->verb == RF_CTL_WATCH && !q->volume[0])
		return true;
	if (q->verb == RF_CTL_SESSION && q->node == RF_CTL_SESSION_REATTACH)
		return false; /* op_find_session() finds no session, so the request fails. */
	return (q->verb == RF_CTL_WATCH || q->verb == RF_CTL_RUN ||
		(q->verb == RF_CTL_SESSION && q->epoch)) &&
	       op_find(NULL, q->volume) >= 0;
}

static void record_request(struct test_client *g, const struct rf_ctl_request *q)
{
	if (q->verb == RF_CTL_QUIET)
		g->quiet_epochs |= 1ull << q->epoch % 64;
	else if (g->subscribed)
		g->expects_close = true; /* it is for one thing: the daemon ends it */
	if (g->expects_close || g->quiet_epochs >> g->epoch % 64 & 1)
		g->works = false;
	if (!g->subscribed && is_subscription(q)) {
		g->subscribed = true;
		memcpy(g->watches, q->volume, sizeof(g->watches));
	}
	g->sent++;
}

static void do_reloaded(void)
{
	struct rf_ctl_change c = {.applied = 1};

	complete_read(feed_u8(&w.feed) % VOLUMES);
	for (uint8_t n = feed_u8(&w.feed); n; n--)
		rf_control_send_reload_row(w.control, &c);
	rf_control_finish_reload(w.control, RF_EXIT_YES, "read");
}

static void do_committed(void)
{
	complete_commit(feed_u8(&w.feed) % VOLUMES);
}

/* A change with data behind it. */
static void do_change(void)
{
	static struct {
		struct rf_ctl_request q;
		uint8_t data[RF_BLOB_USER_MAX];
	} p;
	struct test_client *g = pick_client();
	uint8_t what = feed_u8(&w.feed), how = feed_u8(&w.feed);
	size_t bytes = what & 0x80 ? (size_t)how * 257 : sizeof(struct rf_ctl_work_arg);

	if (!g->fd || g->ended)
		return;
	memset(&p.q, 0, sizeof(p.q));
	p.q.magic = RF_CTL_MAGIC;
	p.q.version = RF_CTL_VERSION;
	p.q.verb = what & 0x80 ? RF_CTL_STATE_PUT : RF_CTL_WORK_LIST + what % 3;
	p.q.timeout_ms = how & 1 ? 3600000 : 0;
	strcpy(p.q.volume, names[(what >> 4) % VOLUMES]);
	if (send(g->fd, &p, sizeof(p.q) + bytes, MSG_NOSIGNAL) !=
	    (ssize_t)(sizeof(p.q) + bytes))
		return;
	record_request(g, &p.q);
	if (p.q.verb == RF_CTL_WORK_LIST) { /* that has no data: not a request */
		g->expects_close = true;
		g->works = false;
	}
}

/* Sends a LOCK or HOLDERS request with an arbitrary lock, which is sometimes truncated. */
static void do_lock_request(void)
{
	struct test_client *g = pick_client();
	uint8_t how = feed_u8(&w.feed);
	struct {
		struct rf_ctl_request q;
		struct rf_ctl_lock_arg lock;
	} p = {.q = {.magic = RF_CTL_MAGIC,
		     .version = RF_CTL_VERSION,
		     .verb = how & 1 ? RF_CTL_LOCK : RF_CTL_HOLDERS,
		     .node = how >> 1 & 3,
		     .volume = "alpha"}};
	size_t bytes = sizeof(p) - (how < 0xe0 ? 0 : how - 0xdfu);

	p.lock.mode = feed_u8(&w.feed) % 4;
	p.lock.flags = feed_u8(&w.feed) % 32;
	p.lock.cursor = feed_u32(&w.feed);
	feed_bytes(&w.feed, p.lock.name, feed_u8(&w.feed) % (sizeof(p.lock.name) + 1));
	if (g->fd && !g->ended && send(g->fd, &p, bytes, MSG_NOSIGNAL) == (ssize_t)bytes)
		record_request(g, &p.q);
}

static void do_request(void)
{
	struct test_client *g = pick_client();
	uint8_t what = feed_u8(&w.feed), how = feed_u8(&w.feed);
	struct rf_ctl_request q = {.magic = RF_CTL_MAGIC,
				   .version = RF_CTL_VERSION,
				   .verb = 1 + what % RF_CTL_VERB_LAST,
				   .node = how % 5,
				   .epoch = how & 0x20 ? g->epoch : how,
				   .timeout_ms = how & 0x40 ? 3600000 : 0};

	if (!g->fd || g->ended)
		return;
	if (how < 250)
		strcpy(q.volume, names[(what >> 4) % VOLUMES]);
	else
		feed_bytes(&w.feed, q.volume, sizeof(q.volume));
	if (send(g->fd, &q, sizeof(q), MSG_NOSIGNAL) == (ssize_t)sizeof(q))
		record_request(g, &q);
}

static void do_invalid_packet(void)
{
	static uint8_t bytes[2 * sizeof(struct rf_ctl_request)];
	struct test_client *g = pick_client();
	struct rf_ctl_request q;
	size_t n = feed_u8(&w.feed) % sizeof(bytes);

	feed_bytes(&w.feed, bytes, n);
	if (!g->fd || g->ended || send(g->fd, bytes, n, MSG_NOSIGNAL) != (ssize_t)n)
		return;
	memset(&q, 0, sizeof(q));
	memcpy(&q, bytes, n < sizeof(q) ? n : sizeof(q));
	record_request(g, &q);
	g->expects_close = true;
	g->works = false;
	if (n == 0)
		g->sent--; /* an empty packet is the end: no answer */
}

static void do_receive(void)
{
	receive_packets(pick_client());
}

static void do_role(void)
{
	uint32_t v = feed_u8(&w.feed) % VOLUMES;

	/* The owner shuts before it begins anew: an epoch is active once. */
	change_role(v, feed_u8(&w.feed) % (RF_ROLE_LAST + 1));
}

static void do_cancel(void)
{
	uint32_t v = feed_u8(&w.feed) % VOLUMES;

	w.cancelled[v] = true;
	w.cancelled_epoch[v] = w.now[v].epoch;
	if (w.now[v].role == RF_ROLE_ACTIVE)
		change_role(v, RF_ROLE_CLOSING);
	rf_control_cancel(w.control, v, w.now[v].epoch);
}

static void do_event(void)
{
	struct rf_ctl_event e = {.event = RF_CTL_EV_DECISION};
	uint32_t times = 1 + feed_u8(&w.feed) % 40;

	strcpy(e.volume, names[feed_u8(&w.feed) % VOLUMES]);
	while (times--)
		rf_control_broadcast_event(w.control, &e);
}

/* A seat with little room, or without rights. */
static void do_restrict_client(void)
{
	uint8_t how = feed_u8(&w.feed);
	struct client *k = &w.control->client[how % RF_CONTROL_CLIENTS_MAX];
	int bytes = 1;

	if (k->fd < 0)
		return;
	if (how & 0x80)
		k->is_root = false;
	else
		setsockopt(k->fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/* ---- the whole ---- */

static void close_server(void)
{
	rf_control_close(w.control);
	require(access(w.path, F_OK) != 0, "the socket is gone");
	rmdir(w.dir);
}

static void open_server(void)
{
	static const struct rf_control_ops ops = {.metrics = op_metrics,
						  .reload = op_reload,
						  .find_volume = op_find,
						  .volume_name = op_name,
						  .get_role = op_now,
						  .check_handover_target = op_handover_target,
						  .pick_handover_target = op_best,
						  .get_obstacles = op_obstacles,
						  .status = op_status,
						  .cluster = op_status,
						  .volume_status = op_lease,
						  .lease = op_lease,
						  .admin = op_admin,
						  .on_quiet = op_quiet,
						  .read_state = op_read,
						  .change_state = op_change,
						  .open_session = op_open_session,
						  .find_session = op_find_session,
						  .serve_pool_request = op_pool_request};
	char err[256];

	strcpy(w.dir, "/tmp/rf-fuzz-control-XXXXXX");
	require(mkdtemp(w.dir) != NULL, "a directory");
	snprintf(w.path, sizeof(w.path), "%s/sock", w.dir);
	require(!rf_control_open(&w.control, w.path, (gid_t)-1, &ops, err, sizeof(err)),
		"opens");
	atexit(close_server);
}

/* All that was asked is answered, or waits for a release. */
static void drain_requests(void)
{
	uint32_t open = 0, waiting = 0;

	for (int i = 0; i < 3 + (int)TEST_CLIENTS_MAX; i++) {
		do_ready();
		rf_control_finish_reload(w.control, RF_EXIT_YES, "read");
		for (uint32_t v = 0; v < VOLUMES; v++) {
			complete_commit(v);
			complete_read(v);
		}
		for (uint32_t g = 0; g < TEST_CLIENTS_MAX; g++)
			receive_packets(&w.clients[g]);
	}
	for (uint32_t i = 0; i < TEST_CLIENTS_MAX; i++)
		if (w.clients[i].fd && !w.clients[i].ended)
			open += w.clients[i].sent - w.clients[i].answered;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		const struct client *k = &w.control->client[i];

		waiting += k->fd >= 0 && k->waiting_verb;
		require(k->fd < 0 || !k->has_pending_event, "nothing is owed to who reads");
	}
	require(open == waiting, "each request is answered once");
}

static void disconnect_all(void)
{
	for (uint32_t i = 0; i < TEST_CLIENTS_MAX; i++)
		if (w.clients[i].fd)
			close(w.clients[i].fd);
	memset(w.clients, 0, sizeof(w.clients));
	do_ready();
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		require(w.control->client[i].fd < 0, "all seats are free again");
	for (uint32_t v = 0; v < VOLUMES; v++)
		require(!w.cancelled[v], "quiet when all have left");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const todo[])(void) = {
		do_connect,         do_connect, do_connect,   do_request,  do_request,
		do_request,         do_request, do_ready,     do_receive,  do_ready,
		do_disconnect,      do_role,    do_role,      do_cancel,   do_event,
		do_restrict_client, do_change,  do_committed, do_reloaded, do_lock_request,
	};

	if (!w.control)
		open_server();
	w.feed = (struct feed){.data = data, .size = size};
	memset(w.now, 0, sizeof(w.now));
	while (!feed_end(&w.feed)) {
		uint8_t what = feed_u8(&w.feed);

		if (what == 0xff)
			do_invalid_packet();
		else
			todo[what < 0xc0 ? what & 15 : 16 + what % 4]();
	}
	drain_requests();
	disconnect_all();
	return 0;
}
