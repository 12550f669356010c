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

#define TRIES_MAX 8u
#define NEXT_MS 250u /* Connection Attempt Delay */

struct race {
	struct nbd_handle *nbd[TRIES_MAX]; /* NULL: not begun, or failed */
	unsigned begun, all;
	uint64_t next_ms;
};

static void forget(struct race *r, unsigned i)
{
	if (r->nbd[i])
		nbd_close(r->nbd[i]);
	r->nbd[i] = NULL;
}

/* URIs may name files: they come from the administrator. Keys of TLS do (tls-psk-file), and
 * libnbd refuses them unless told: nbd_set_uri_allow_local_file(3). */
static struct nbd_handle *begin(struct rf_link *l, const char *uri, unsigned turn)
{
	struct nbd_handle *nbd = nbd_create();

	rf_names_choose(turn);
	if (nbd && !nbd_set_opt_mode(nbd, true) && !nbd_set_uri_allow_local_file(nbd, true) &&
	    !nbd_set_request_structured_replies(nbd, false) && /* a round trip less */
	    !nbd_aio_connect_uri(nbd, uri))
		return nbd;
	rf_link_nbd_error(l);
	if (nbd)
		nbd_close(nbd);
	return NULL;
}

static void begin_next(struct race *r, struct rf_link *l, const char *uri)
{
	r->nbd[r->begun] = begin(l, uri, r->begun);
	r->begun++;
	r->next_ms = r->nbd[r->begun - 1] ? rf_fencer_now_ms() + NEXT_MS : 0;
	r->all = rf_names_known() ? rf_names_known() : 1;
	r->all = r->all < TRIES_MAX ? r->all : TRIES_MAX;
}

static int wait_ms(const struct race *r, const struct rf_link *l, uint64_t now)
{
	uint64_t until = l->until_ms;

	if (r->begun < r->all && r->next_ms < until)
		until = r->next_ms;
	return until > now ? (int)(until - now) : 0;
}

/* One step of all. Index of the first that speaks NBD, or -1. */
static int step(struct race *r, struct rf_link *l)
{
	struct pollfd fds[TRIES_MAX + 1];

	for (unsigned i = 0; i < r->begun; i++) {
		/* A quick server has said all within nbd_aio_connect_uri(): no event follows.
		 */
		if (r->nbd[i] && nbd_aio_is_negotiating(r->nbd[i]))
			return (int)i;
		fds[i] = r->nbd[i] ? rf_link_pollfd(r->nbd[i]) : (struct pollfd){.fd = -1};
	}
	fds[r->begun] = (struct pollfd){.fd = l->yield ? RF_FENCE_FD : -1, .events = POLLIN};
	poll(fds, r->begun + 1, wait_ms(r, l, rf_fencer_now_ms()));
	for (unsigned i = 0; i < r->begun; i++) {
		if (!r->nbd[i])
			continue;
		if (rf_link_step(l, r->nbd[i], fds[i].revents)) {
			forget(r, i);
			r->next_ms = 0;
		} else if (nbd_aio_is_negotiating(r->nbd[i])) {
			return (int)i;
		}
	}
	return -1;
}

static bool running(const struct race *r)
{
	for (unsigned i = 0; i < r->begun; i++)
		if (r->nbd[i])
			return true;
	return r->begun < r->all;
}

/* The first time nothing is known yet; later the last answer is there. */
static bool wait_for_name(struct rf_link *l)
{
	struct pollfd fds[2] = {{.fd = rf_names_fd(), .events = POLLIN},
				{.fd = l->yield ? RF_FENCE_FD : -1, .events = POLLIN}};
	uint64_t none;

	while (rf_names_wanted()) {
		if (rf_link_over(l))
			return false;
		poll(fds, 2, rf_link_left_ms(l));
		if (fds[0].revents && read(fds[0].fd, &none, sizeof(none)) > 0)
			return rf_names_known();
	}
	return true;
}

static bool is_in(const char *above, const char *directory)
{
	char path[512];

	return above &&
	       snprintf(path, sizeof(path), "%s%s/ca-cert.pem", above, directory) <
		       (int)sizeof(path) &&
	       !access(path, R_OK);
}

/*
 * Return false if libnbd would accept any certificate for `uri`, because it finds no
 * certificate authority (nbd_set_tls_certificates(3)). An impostor could then confirm an
 * eviction that did not happen.
 */
static bool can_verify_server(const char *uri)
{
	const char *home = getenv("HOME");

	if (strncasecmp(uri, "nbds://", 7) != 0) /* in clear, or a socket of this host */
		return true;
	if (strstr(uri, "tls-certificates=") || strstr(uri, "tls-psk-file="))
		return true;
	if (!geteuid())
		return is_in("", "/etc/pki/libnbd");
	return is_in(home, "/.pki/libnbd") || is_in(home, "/.config/pki/libnbd");
}

enum rf_link_result rf_link_dial(struct rf_link *l, const char *uri)
{
	struct race r = {.all = 1};
	int first = -1;

	if (!can_verify_server(uri)) {
		l->error = EACCES;
		snprintf(l->text, sizeof(l->text),
			 "no /etc/pki/libnbd/ca-cert.pem to check its certificate with");
		return RF_LINK_UNREACHABLE;
	}
	begin_next(&r, l, uri);
	if (!r.nbd[0] && rf_names_wanted() && wait_for_name(l)) {
		r.begun = 0;
		begin_next(&r, l, uri);
	}
	while (first < 0 && running(&r) && !rf_link_over(l)) {
		if (r.begun < r.all && rf_fencer_now_ms() >= r.next_ms)
			begin_next(&r, l, uri);
		first = step(&r, l);
	}
	if (first >= 0) {
		l->nbd = r.nbd[first];
		r.nbd[first] = NULL;
		rf_names_prefer((unsigned)first);
	}
	for (unsigned i = 0; i < r.begun; i++)
		forget(&r, i);
	return first < 0 ? RF_LINK_UNREACHABLE : RF_LINK_OK;
}
