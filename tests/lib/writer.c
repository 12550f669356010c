/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-writer is a test application that writes while its node leads.
 *
 * The writer sends a RUN request to its daemon and waits until the node leads. It then opens an
 * outlet for that epoch (outlet.h) and writes stamped blocks continuously. When the leadership
 * ends, it reports QUIET to the daemon, as a correct application does.
 *
 * With --stale, the writer also continues to write in the old epoch, like a process that was
 * suspended and missed the failover. It uses the open outlet, and reopens it with the old name
 * if that is possible. Every write is logged for rf-check.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "outlet.h"
#include "ringfence/control.h"

#define RETRY_MS 5

/*
 * Holds the writer's state for one epoch. The state of an ended epoch serves stale writes.
 */
struct work {
	struct outlet *outlet;
	uint64_t epoch, incarnation, seq;
};

static struct {
	const char *socket, *volume, *to, *key_file, *log;
	uint64_t blocks, pause_us;
	bool stale;
	uint8_t area[RF_UUID_BYTES];
	uint32_t volume_number, node;
	int control, log_fd;
	struct work now, old;
	uint8_t *block;
} w;

static volatile sig_atomic_t stop;

static void on_signal(int sig)
{
	(void)sig;
	stop = 1;
}

static uint64_t clock_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void exit_with_error(const char *what, const char *why)
{
	fprintf(stderr, "rf-writer: %s: %s\n", what, why);
	exit(1);
}

static void append_log_entry(const struct entry *e)
{
	if (write(w.log_fd, e, sizeof(*e)) != sizeof(*e))
		exit_with_error(w.log, strerror(errno));
}

static bool send_request(uint16_t verb, uint64_t epoch)
{
	struct rf_ctl_request r = {
		.magic = RF_CTL_MAGIC, .version = RF_CTL_VERSION, .verb = verb, .epoch = epoch};

	snprintf(r.volume, sizeof(r.volume), "%s", w.volume);
	return send(w.control, &r, sizeof(r), MSG_NOSIGNAL) == (ssize_t)sizeof(r);
}

static int connect_control_socket(void)
{
	struct sockaddr_un sa = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

	snprintf(sa.sun_path, sizeof(sa.sun_path), "%s", w.socket);
	if (fd >= 0 && connect(fd, (struct sockaddr *)&sa, sizeof(sa)) == 0)
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}

/* Reads the node ID, the quorum area and the volume number from the daemon. */
static bool query_volume_identity(void)
{
	union {
		struct rf_ctl_head h;
		struct rf_ctl_member area;
		struct rf_ctl_lease volume;
		uint8_t bytes[4096];
	} u;
	struct rf_ctl_member areas[RF_AREAS_MAX] = {0};
	uint32_t n = 0;
	bool found = false;

	if (!send_request(RF_CTL_CLUSTER, 0))
		return false;
	while (recv(w.control, &u, sizeof(u), 0) > 0 && u.h.kind != RF_CTL_DONE) {
		if (u.h.kind == RF_CTL_ROW_AREA && n < RF_AREAS_MAX)
			areas[n++] = u.area;
		if (u.h.kind != RF_CTL_ROW_VOLUME || strcmp(u.volume.name, w.volume) != 0 ||
		    u.volume.area >= n)
			continue;
		memcpy(w.area, areas[u.volume.area].area_uuid, RF_UUID_BYTES);
		w.node = areas[u.volume.area].node;
		w.volume_number = u.volume.volume;
		found = true;
	}
	return found;
}

static void attach_to_daemon(void)
{
	while (!stop) {
		w.control = connect_control_socket();
		if (w.control >= 0 && query_volume_identity() && send_request(RF_CTL_RUN, 0))
			return;
		if (w.control >= 0)
			close(w.control);
		w.control = -1;
		poll(NULL, 0, RETRY_MS);
		return;
	}
}

static struct outlet *open_for(const struct work *c)
{
	struct outlet_spec spec = {.to = w.to,
				   .key_file = w.key_file,
				   .conn = {.kind = RF_CONN_DATA,
					    .volume = w.volume_number,
					    .node = w.node,
					    .incarnation = c->incarnation,
					    .epoch = c->epoch}};

	memcpy(spec.conn.area, w.area, RF_UUID_BYTES);
	return outlet_open(&spec);
}

/* Writes one stamped block, logs the write, and returns its outcome. */
static enum outcome write_block(struct work *c)
{
	struct entry e = {.begun_ns = clock_ns(),
			  .epoch = c->epoch,
			  .seq = ++c->seq,
			  .offset = c->seq % w.blocks * BLOCK_BYTES,
			  .node = w.node,
			  .outcome = UNKNOWN};
	struct stamp *s = (struct stamp *)w.block;

	*s = (struct stamp){.magic = STAMP_MAGIC,
			    .epoch = c->epoch,
			    .incarnation = c->incarnation,
			    .seq = e.seq,
			    .offset = e.offset,
			    .node = w.node};
	s->crc = stamp_crc(s);
	append_log_entry(&e);
	e.outcome = outlet_write(c->outlet, w.block, e.offset);
	e.ended_ns = clock_ns();
	append_log_entry(&e);
	return e.outcome;
}

static void log_refused_connection(const struct work *c)
{
	struct entry e = {.begun_ns = clock_ns(),
			  .epoch = c->epoch,
			  .node = w.node,
			  .outcome = CONNECT_REFUSED};

	e.ended_ns = e.begun_ns;
	append_log_entry(&e);
}

static void close_outlet(struct work *c)
{
	if (c->outlet)
		outlet_close(c->outlet);
	c->outlet = NULL;
}

/*
 * Returns true if the writer should stop using the outlet. At a gate, an error may only mean
 * that the write completed late, so the writer continues until a write is refused.
 */
static bool is_final_outcome(enum outcome o)
{
	return o == REFUSED || (o == UNKNOWN && outlet_allows_reopen);
}

/* Attempts a stale write in the previous epoch, through the old outlet or a reopened one. */
static void try_stale(void)
{
	struct work *c = &w.old;

	if (!c->outlet && outlet_allows_reopen) {
		c->outlet = open_for(c);
		if (!c->outlet)
			log_refused_connection(c);
	} else if (c->outlet && is_final_outcome(write_block(c))) {
		close_outlet(c);
	}
}

static void begin_leadership(const struct rf_ctl_event *ev)
{
	close_outlet(&w.now);
	w.now = (struct work){.epoch = ev->epoch, .incarnation = ev->incarnation};
	w.now.outlet = open_for(&w.now);
}

static void end_leadership(void)
{
	if (w.stale && w.now.epoch) {
		close_outlet(&w.old);
		w.old = w.now;
		w.now = (struct work){0};
	}
	close_outlet(&w.now);
	w.now.epoch = 0;
}

static void lost_daemon(void)
{
	close(w.control);
	w.control = -1;
	end_leadership(); /* Losing the daemon counts as losing the lease. */
}

/*
 * Waits up to `us` microseconds for events from the daemon, so that the writer notices the end
 * of its leadership between two writes.
 */
static void poll_daemon_events(uint64_t us)
{
	const struct timespec limit = {(time_t)(us / 1000000), (long)(us % 1000000) * 1000};
	struct pollfd p = {.fd = w.control, .events = POLLIN};
	union {
		struct rf_ctl_head h;
		struct rf_ctl_event ev;
		uint8_t bytes[4096];
	} u;

	if (w.control < 0) {
		attach_to_daemon();
		return;
	}
	if (ppoll(&p, 1, &limit, NULL) <= 0)
		return;
	if (recv(w.control, &u, sizeof(u), 0) <= 0) {
		lost_daemon();
	} else if (u.h.kind == RF_CTL_EVENT && u.ev.event == RF_CTL_EV_BEGIN) {
		begin_leadership(&u.ev);
	} else if (u.h.kind == RF_CTL_EVENT && u.ev.event == RF_CTL_EV_END) {
		end_leadership();
		send_request(RF_CTL_QUIET, u.ev.epoch);
	}
}

static void write_next_blocks(void)
{
	if (w.now.epoch && !w.now.outlet)
		w.now.outlet = open_for(&w.now);
	if (w.now.outlet) {
		enum outcome o = write_block(&w.now);

		if (outlet_allows_reopen && (o == UNKNOWN || (o == REFUSED && !w.stale)))
			close_outlet(&w.now);
		/*
		 * If the daemon still reports this node as leader, the epoch has been
		 * superseded and an event will follow.
		 */
	}
	if (w.stale)
		try_stale();
}

static void exit_with_usage(int code)
{
	fprintf(code ? stderr : stdout,
		"rf-writer --socket PATH --volume NAME --to URI-OR-GATE --log PATH\n"
		"          [--key-file PATH] [--blocks N] [--pause-us N] [--stale]\n"
		"Writes stamped blocks while its node leads; see tests/lib/writer.c.\n");
	exit(code);
}

static void parse_options(int argc, char **argv)
{
	static const struct option options[] = {
		{"socket", 1, NULL, 's'},   {"volume", 1, NULL, 'v'}, {"to", 1, NULL, 't'},
		{"key-file", 1, NULL, 'k'}, {"log", 1, NULL, 'l'},    {"blocks", 1, NULL, 'b'},
		{"pause-us", 1, NULL, 'p'}, {"stale", 0, NULL, 'S'},  {"help", 0, NULL, 'h'},
		{NULL, 0, NULL, 0},
	};
	int o;

	w.blocks = 64;
	w.pause_us = 2000;
	while ((o = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (o) {
		case 's':
			w.socket = optarg;
			break;
		case 'v':
			w.volume = optarg;
			break;
		case 't':
			w.to = optarg;
			break;
		case 'k':
			w.key_file = optarg;
			break;
		case 'l':
			w.log = optarg;
			break;
		case 'b':
			w.blocks = strtoull(optarg, NULL, 10);
			break;
		case 'p':
			w.pause_us = strtoull(optarg, NULL, 10);
			break;
		case 'S':
			w.stale = true;
			break;
		case 'h':
			exit_with_usage(0);
			break;
		default:
			exit_with_usage(64);
		}
	}
	if (!w.socket || !w.volume || !w.to || !w.log || !w.blocks)
		exit_with_usage(64);
}

int main(int argc, char **argv)
{
	struct sigaction sa = {.sa_handler = on_signal};

	parse_options(argc, argv);
	sigaction(SIGTERM, &sa, NULL);
	sigaction(SIGINT, &sa, NULL);
	w.log_fd = open(w.log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	w.block = aligned_alloc(BLOCK_BYTES, BLOCK_BYTES);
	if (w.log_fd < 0 || !w.block)
		exit_with_error(w.log, strerror(errno));
	memset(w.block, 0, BLOCK_BYTES);
	w.control = -1;
	while (!stop) {
		bool busy = w.now.epoch || (w.stale && w.old.epoch);

		poll_daemon_events(busy ? w.pause_us : 20000);
		write_next_blocks();
	}
	return 0;
}
