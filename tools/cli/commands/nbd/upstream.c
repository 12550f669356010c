/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects to the NBD server. See upstream.h. */
#include <dlfcn.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "daemon/lib/sys/clock.h"
#include "export_name.h"
#include "upstream.h"

/* This is twice the time that the unit ringfence-target has for its stop. */
#define RESTART_MS 120000
#define RETRY_MS 100
#define KEEPALIVE_S 10
#define SUFFIX_BYTES (sizeof(RF_CONN_RESUME) + 16)

struct libnbd_functions libnbd;

/* Holds the result of one attempt to open the export. */
struct attempt {
	struct nbd_handle *nbd; /* Is NULL after a failure. */
	bool is_refused;        /* The server has answered, so a retry is useless. */
	char error[256];
	uint64_t server, serial;
	bool has_one_writer;
};

#define RESOLVE(name) is_loaded &= (libnbd.name = dlsym(library, "nbd_" #name)) != NULL;

static int load_libnbd(void)
{
	static void *library;
	bool is_loaded;

	library = dlopen("libnbd.so.0", RTLD_NOW);
	is_loaded = library != NULL;
	if (library) {
		LIBNBD_FUNCTIONS(RESOLVE)
	}
	if (is_loaded)
		return 0;
	return fail(RF_EXIT_CONFIG, "Failed to load libnbd: %s. Install or upgrade libnbd.",
		    library ? "A function is missing" : dlerror());
}

static void read_description(struct attempt *a)
{
	char *description = libnbd.get_export_description(a->nbd);
	const char *serial;

	if (!description)
		return;
	sscanf(description, "server=%" SCNx64, &a->server);
	a->has_one_writer = strstr(description, RF_CONN_ONE_WRITER) != NULL;
	serial = strstr(description, RF_CONN_SERIAL);
	a->serial = serial ? strtoull(serial + strlen(RF_CONN_SERIAL), NULL, 16) : 0;
	free(description);
}

/* Opens an export. The URI comes from the administrator, so it may name local files. */
static struct attempt open_export(const struct upstream *u, const char *suffix)
{
	struct nbd_handle *nbd = check_alloc(libnbd.create());
	char name[RF_CONN_NAME_BYTES + SUFFIX_BYTES];
	struct attempt a = {0};

	snprintf(name, sizeof(name), "%s%s", u->name, suffix);
	if (!libnbd.set_opt_mode(nbd, true) && !libnbd.set_full_info(nbd, true) &&
	    !libnbd.set_uri_allow_local_file(nbd, true) &&
	    !libnbd.set_request_structured_replies(nbd, false) &&
	    !libnbd.connect_uri(nbd, u->uri) && !libnbd.set_export_name(nbd, name) &&
	    !libnbd.opt_go(nbd)) {
		a.nbd = nbd;
		read_description(&a);
		return a;
	}
	/* libnbd's message for a refusal contains the export name, which must not be logged. */
	a.is_refused = libnbd.aio_is_negotiating(nbd);
	snprintf(a.error, sizeof(a.error), "%s",
		 a.is_refused ? "The server refused the export, for example because the epoch has ended. See its log"
			      : libnbd.get_error() ?: "The server closed the connection");
	if (a.is_refused)
		libnbd.opt_abort(nbd);
	libnbd.close(nbd);
	return a;
}

static int report_attempt(const struct upstream *u, const struct attempt *a)
{
	return fail(a->is_refused ? RF_EXIT_LEASE_LOST : RF_EXIT_UNREACHABLE,
		    "%s: Failed to connect to the NBD server %s: %s.", u->volume, u->uri,
		    a->error);
}

static void close_export(struct nbd_handle *nbd)
{
	libnbd.shutdown(nbd, 0);
	libnbd.close(nbd);
}

int upstream_probe(struct upstream *u, bool takes_over)
{
	struct attempt a;
	int rc = load_libnbd();

	if (rc)
		return rc;
	a = open_export(u, "");
	if (a.nbd && takes_over && a.has_one_writer) {
		close_export(a.nbd);
		a = open_export(u, RF_CONN_TAKE_OVER);
	}
	if (!a.nbd)
		return report_attempt(u, &a);
	u->server = a.server;
	u->bytes = (uint64_t)libnbd.get_size(a.nbd);
	u->is_read_only = libnbd.is_read_only(a.nbd);
	close_export(a.nbd);
	return 0;
}

/*
 * Returns why the client cannot continue on this connection, or NULL. Only the same server has
 * the unflushed writes of the client, or has ended the epoch if it lost them.
 */
static const char *check_continuity(const struct upstream *u, const struct attempt *a)
{
	if (a->server != u->server)
		return "The URI now leads to another server";
	if (u->was_connected && !a->has_one_writer)
		return "The connection was lost, and this release of the server cannot resume "
		       "it safely. Upgrade the server";
	return NULL;
}

/*
 * Makes the kernel discard unsent requests when the socket is closed, even by SIGKILL
 * (tcp_close() in net/ipv4/tcp.c). A server without RF_CONN_ONE_WRITER could execute them after
 * the writes of the next client.
 */
static void discard_on_close(struct nbd_handle *nbd)
{
	const struct linger abort_at_once = {.l_onoff = 1};

	setsockopt(libnbd.aio_get_fd(nbd), SOL_SOCKET, SO_LINGER, &abort_at_once,
		   sizeof(abort_at_once));
}

/*
 * Detects a connection that the server has dropped during a network outage. A request that the
 * server had already received would otherwise wait forever. The options fail on a Unix socket,
 * which needs none.
 */
static void enable_keepalive(struct nbd_handle *nbd)
{
	const int fd = libnbd.aio_get_fd(nbd), on = 1, interval_s = KEEPALIVE_S;

	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &interval_s, sizeof(interval_s));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

struct nbd_handle *upstream_connect(struct upstream *u, int client)
{
	const long long until_ms = rf_boot_ms() + RESTART_MS;
	struct pollfd hangup = {.fd = client};
	char suffix[SUFFIX_BYTES] = "";
	const char *obstacle;
	struct attempt a;

	/* The key may have been rotated. If it is unreadable, the previous name may still work.
	 */
	export_sign(&u->conn, u->name);
	if (u->serial)
		snprintf(suffix, sizeof(suffix), RF_CONN_RESUME "%" PRIx64, u->serial + 1);
	while (!(a = open_export(u, suffix)).nbd) {
		if (a.is_refused || rf_boot_ms() > until_ms) {
			report_attempt(u, &a);
			return NULL;
		}
		if (poll(&hangup, 1, RETRY_MS) > 0)
			return NULL;
	}
	obstacle = check_continuity(u, &a);
	if (obstacle)
		fail(RF_EXIT_LEASE_LOST, "%s: Failed to connect to the NBD server %s: %s.",
		     u->volume, u->uri, obstacle);
	/* A client that has left may already have sent newer writes on an older connection. */
	if (obstacle || poll(&hangup, 1, 0) > 0) {
		close_export(a.nbd);
		return NULL;
	}
	if (!a.has_one_writer)
		discard_on_close(a.nbd);
	enable_keepalive(a.nbd);
	u->was_connected = true;
	u->serial = a.serial;
	return a.nbd;
}
