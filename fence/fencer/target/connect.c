/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connect to an NBD server that may have several addresses. The next address is tried when an
 * attempt fails or does not complete quickly, and the first one that starts the NBD handshake
 * is used (RFC 8305, section 5). TLS connections require a certificate authority.
 */
#include <errno.h>
#include <libnbd.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "fence/fencer/driver.h"
#include "resolve.h"
#include "nbd_client.h"

#define ATTEMPTS_MAX 8u
/* ATTEMPT_DELAY_MS is the Connection Attempt Delay of RFC 8305. */
#define ATTEMPT_DELAY_MS 250u

struct connect_race {
	/*
	 * One libnbd handle for each attempt to connect to an address of the NBD server. An
	 * entry is NULL if that attempt has failed or has not started.
	 */
	struct nbd_handle *nbd[ATTEMPTS_MAX];
	unsigned started, address_count;
	uint64_t next_ms;
};

static void close_attempt(struct connect_race *r, unsigned i)
{
	if (r->nbd[i])
		nbd_close(r->nbd[i]);
	r->nbd[i] = NULL;
}

/*
 * Start a connection to one address of the server. Return NULL on failure. The URI comes from
 * the administrator, so it may name local files such as tls-psk-file. libnbd rejects those by
 * default (nbd_set_uri_allow_local_file(3)).
 */
static struct nbd_handle *start_attempt(struct rf_link *l, const char *uri,
					unsigned address_index)
{
	struct nbd_handle *nbd = nbd_create();

	rf_resolve_select_address(address_index);
	/* Disabling structured replies saves one round trip. */
	if (nbd && !nbd_set_opt_mode(nbd, true) && !nbd_set_uri_allow_local_file(nbd, true) &&
	    !nbd_set_request_structured_replies(nbd, false) && !nbd_aio_connect_uri(nbd, uri))
		return nbd;
	rf_link_store_nbd_error(l);
	if (nbd)
		nbd_close(nbd);
	return NULL;
}

static void start_next_attempt(struct connect_race *r, struct rf_link *l, const char *uri)
{
	r->nbd[r->started] = start_attempt(l, uri, r->started);
	r->started++;
	r->next_ms = r->nbd[r->started - 1] ? rf_fencer_now_ms() + ATTEMPT_DELAY_MS : 0;
	r->address_count = rf_resolve_count_addresses() ? rf_resolve_count_addresses() : 1;
	r->address_count = r->address_count < ATTEMPTS_MAX ? r->address_count : ATTEMPTS_MAX;
}

static int get_race_timeout_ms(const struct connect_race *r, const struct rf_link *l,
			       uint64_t now)
{
	uint64_t until = l->deadline_ms;

	if (r->started < r->address_count && r->next_ms < until)
		until = r->next_ms;
	return until > now ? (int)(until - now) : 0;
}

/*
 * Advance all connection attempts by one step. Return the index of the first attempt that has
 * reached the NBD negotiation, or -1.
 */
static int poll_attempts(struct connect_race *r, struct rf_link *l)
{
	struct pollfd fds[ATTEMPTS_MAX + 1];

	for (unsigned i = 0; i < r->started; i++) {
		/*
		 * Check the connection state before polling. If the server was fast,
		 * nbd_aio_connect_uri() has already read its greeting, and poll() would report
		 * nothing.
		 */
		if (r->nbd[i] && nbd_aio_is_negotiating(r->nbd[i]))
			return (int)i;
		fds[i] = r->nbd[i] ? rf_link_pollfd(r->nbd[i]) : (struct pollfd){.fd = -1};
	}
	fds[r->started] =
		(struct pollfd){.fd = l->yields_to_revoke ? RF_FENCE_FD : -1, .events = POLLIN};
	poll(fds, r->started + 1, get_race_timeout_ms(r, l, rf_fencer_now_ms()));
	for (unsigned i = 0; i < r->started; i++) {
		if (!r->nbd[i])
			continue;
		if (rf_link_handle_events(l, r->nbd[i], fds[i].revents)) {
			close_attempt(r, i);
			r->next_ms = 0;
		} else if (nbd_aio_is_negotiating(r->nbd[i])) {
			return (int)i;
		}
	}
	return -1;
}

static bool has_pending_attempt(const struct connect_race *r)
{
	for (unsigned i = 0; i < r->started; i++)
		if (r->nbd[i])
			return true;
	return r->started < r->address_count;
}

/*
 * Wait for the first DNS lookup of the server name. Later connections use the cached addresses.
 * Return false on failure or timeout.
 */
static bool wait_for_resolver(struct rf_link *l)
{
	struct pollfd fds[2] = {
		{.fd = rf_resolve_event_fd(), .events = POLLIN},
		{.fd = l->yields_to_revoke ? RF_FENCE_FD : -1, .events = POLLIN}};
	uint64_t counter;

	while (rf_resolve_is_pending()) {
		if (rf_link_should_abort(l))
			return false;
		poll(fds, 2, rf_link_remaining_ms(l));
		if (fds[0].revents && read(fds[0].fd, &counter, sizeof(counter)) > 0)
			return rf_resolve_count_addresses();
	}
	return true;
}

static bool has_ca_certificate(const char *prefix, const char *directory)
{
	char path[512];

	return prefix &&
	       snprintf(path, sizeof(path), "%s%s/ca-cert.pem", prefix, directory) <
		       (int)sizeof(path) &&
	       !access(path, R_OK);
}

/*
 * Return false if libnbd would accept any certificate for `uri`, because it finds no
 * certificate authority (nbd_set_tls_certificates(3)). A fake server could then falsely confirm
 * that the previous leader is fenced.
 */
static bool can_verify_server(const char *uri)
{
	const char *home = getenv("HOME");

	/* Unencrypted connections and local sockets need no certificate. */
	if (strncasecmp(uri, "nbds://", 7) != 0)
		return true;
	if (strstr(uri, "tls-certificates=") || strstr(uri, "tls-psk-file="))
		return true;
	if (!geteuid())
		return has_ca_certificate("", "/etc/pki/libnbd");
	return has_ca_certificate(home, "/.pki/libnbd") ||
	       has_ca_certificate(home, "/.config/pki/libnbd");
}

enum rf_link_result rf_link_connect(struct rf_link *l, const char *uri)
{
	struct connect_race r = {.address_count = 1};
	int winner = -1;

	if (!can_verify_server(uri)) {
		l->error = EACCES;
		snprintf(l->text, sizeof(l->text),
			 "Cannot verify the TLS certificate: install "
			 "/etc/pki/libnbd/ca-cert.pem");
		return RF_LINK_UNREACHABLE;
	}
	start_next_attempt(&r, l, uri);
	if (!r.nbd[0] && rf_resolve_is_pending() && wait_for_resolver(l)) {
		r.started = 0;
		start_next_attempt(&r, l, uri);
	}
	while (winner < 0 && has_pending_attempt(&r) && !rf_link_should_abort(l)) {
		if (r.started < r.address_count && rf_fencer_now_ms() >= r.next_ms)
			start_next_attempt(&r, l, uri);
		winner = poll_attempts(&r, l);
	}
	if (winner >= 0) {
		l->nbd = r.nbd[winner];
		r.nbd[winner] = NULL;
		rf_resolve_prefer_address((unsigned)winner);
	}
	for (unsigned i = 0; i < r.started; i++)
		close_attempt(&r, i);
	return winner < 0 ? RF_LINK_UNREACHABLE : RF_LINK_OK;
}
