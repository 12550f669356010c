/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects and explains datagrams that use a different cluster key. See key_mismatch.h. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/control/status.h"
#include "key_mismatch.h"

/*
 * A key mismatch with a node is considered resolved when none of its datagrams has been
 * rejected for this time.
 */
#define MISMATCH_EXPIRY_NS 60000000000ull
/*
 * A key mismatch is reported only after this time. Short mismatches are normal during key
 * rotation, because hosts reload the key file one at a time.
 */
#define REPORT_DELAY_NS 3000000000ull
/*
 * A warning that a peer encrypts its datagrams with a different cluster key should include the
 * peer's host name. This is the longest time that the warning waits for that name to be read
 * from the quorum disk.
 */
#define HOST_NAME_WAIT_NS 15000000000ull
/* Each kind of cluster key mismatch with a peer is logged at most once within this interval. */
#define LOG_INTERVAL_NS 600000000000ull

enum mismatch_kind {
	/*
	 * Two hosts use the same node ID. The datagrams of one host are valid, and those of the
	 * other host are rejected because of their key.
	 */
	MISMATCH_FOREIGN_SENDER,
	/*
	 * Both hosts have an encryption key with the same key ID, but the key contents differ.
	 */
	MISMATCH_SAME_ID,
	/* The peer accepts this host's key but encrypts with a key that this host lacks. */
	MISMATCH_MISSING_LOCALLY,
	/* Neither host has the key that the other encrypts with. */
	MISMATCH_NO_COMMON_KEY,
	/* This host accepts the peer's key but encrypts with a key that the peer lacks. */
	MISMATCH_MISSING_ON_PEER,
	MISMATCH_KINDS
};

static struct peer_mismatch {
	/*
	 * The number of rejected datagrams, and the boot-clock times of the first and the last
	 * one (0 if none).
	 */
	uint64_t count, first_ns, last_ns;
	/*
	 * Boot-clock time since which this node accepts some datagrams with the peer's node ID
	 * while it rejects others because of their encryption key. This suggests that two hosts
	 * use that ID. The value is 0 if no datagrams are accepted.
	 */
	uint64_t also_accepted_ns;
	/*
	 * Time since which the peer lacks the cluster key that this host encrypts datagrams
	 * with, or 0 if the peer has that key.
	 */
	uint64_t peer_lacks_key_ns;
	uint64_t logged_ns[MISMATCH_KINDS];
	uint32_t reject_reason;
	uint8_t key_id;
	char address[RF_CTL_ADDRESS_BYTES];
} mismatches[RF_AREAS_MAX][RF_NODES_MAX + 1];

static void format_sender_address(char text[RF_CTL_ADDRESS_BYTES], const struct sockaddr *a)
{
	const union rf_net_addr *n = (const void *)a;

	if (!a || !inet_ntop(a->sa_family,
			     a->sa_family == AF_INET6 ? (const void *)&n->in6.sin6_addr
						      : (const void *)&n->in.sin_addr,
			     text, RF_CTL_ADDRESS_BYTES))
		snprintf(text, RF_CTL_ADDRESS_BYTES, "unknown");
}

static bool is_peer_heard(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return peer.net_ns &&
	       rf_loop_clock_ns() - peer.net_ns < p->area.super.timing.suspect_ms * RF_MS_NS;
}

/*
 * Return the number of nodes from which this node receives valid datagrams, plus one for
 * itself. If two hosts have different cluster keys, the host with the lower number is assumed
 * to have the wrong key.
 */
static uint32_t count_heard_nodes(const struct area_state *p)
{
	uint32_t n = 1;

	for (uint32_t j = 1; j <= p->area.super.id.nodes; j++)
		n += j != p->daemon->config.node && is_peer_heard(p, j);
	return n;
}

/*
 * Write advice on the direction in which to copy the key file between this host and a peer. The
 * host that receives valid datagrams from fewer nodes is assumed to have the wrong key.
 */
static void format_key_copy_advice(char *text, size_t bytes, const struct area_state *p,
				   uint32_t peer_hears)
{
	const char *file = p->daemon->config.key_file;
	uint32_t local_hears = count_heard_nodes(p);

	if (local_hears > peer_hears)
		snprintf(text, bytes,
			 "Copy %.200s from this host to that node, then run `ringfence reload` "
			 "there.",
			 file);
	else if (local_hears < peer_hears)
		snprintf(text, bytes,
			 "Copy the key file of that node to %.200s on this host, then run "
			 "`ringfence reload`.",
			 file);
	else
		snprintf(text, bytes,
			 "Copy %.200s from the host whose key has not changed to the other "
			 "host, then run `ringfence reload` there.",
			 file);
}

/* Only the slot of a running peer lists the nodes that it hears with its current key. */
static bool is_running(const struct rf_core_peer *peer)
{
	return peer->disk_ns && peer->state == RF_SLOT_JOINED && !peer->lost;
}

static enum mismatch_kind classify_mismatch(const struct area_state *p, uint32_t node,
					    const struct peer_mismatch *s)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (s->peer_lacks_key_ns)
		return MISMATCH_MISSING_ON_PEER;
	if (s->also_accepted_ns && s->last_ns - s->also_accepted_ns >= REPORT_DELAY_NS)
		return MISMATCH_FOREIGN_SENDER;
	if (rf_keys_find(p->daemon->keys, s->key_id))
		return MISMATCH_SAME_ID;
	/*
	 * The peer's heartbeat record on the quorum disk shows whether the peer accepts this
	 * node's datagrams. Rely on the record only if this node has seen it change, because it
	 * could otherwise be stale or come from a cloned disk.
	 */
	return is_running(&peer) && rf_bit_get(peer.hears, p->daemon->config.node - 1)
		       ? MISMATCH_MISSING_LOCALLY
		       : MISMATCH_NO_COMMON_KEY;
}

static void describe_key_mismatch(char text[RF_CTL_KEY_TEXT_BYTES], const struct area_state *p,
				  uint32_t node, const struct peer_mismatch *s)
{
	const struct rf_keys *keys = p->daemon->keys;
	char fingerprint[RF_KEY_PRINT_BYTES], advice[RF_CTL_KEY_TEXT_BYTES - 100];
	const char *file = p->daemon->config.key_file;
	const size_t bytes = RF_CTL_KEY_TEXT_BYTES;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	format_key_copy_advice(
		advice, sizeof(advice), p,
		is_running(&peer) ? rf_bitmap_count(peer.hears, p->area.super.id.nodes) : 1);
	switch (classify_mismatch(p, node, s)) {
	case MISMATCH_FOREIGN_SENDER:
		snprintf(text, bytes,
			 "Another host uses this node ID with a different authentication key "
			 "(key %u). The real node with that ID is still reachable, so the "
			 "sender is not part of this cluster. Check for a clone of this "
			 "cluster on the same network.",
			 s->key_id);
		break;
	case MISMATCH_SAME_ID:
		rf_key_print(fingerprint, rf_keys_find(keys, s->key_id));
		snprintf(text, bytes,
			 "Key %u of that node differs from the key on this host (%s). %s",
			 s->key_id, fingerprint, advice);
		break;
	case MISMATCH_MISSING_LOCALLY:
		snprintf(text, bytes,
			 "A key rotation is incomplete. Append the line for key %u from that "
			 "node to %s on this host, then run `ringfence reload`.",
			 s->key_id, file);
		break;
	case MISMATCH_MISSING_ON_PEER:
		snprintf(text, bytes,
			 "The remote node rejects the datagrams of this host because a key "
			 "rotation is incomplete. Append the line for key %u in %.200s to the "
			 "key file of that node, then run `ringfence reload` there.",
			 keys->key[0].id, file);
		break;
	default:
		snprintf(text, bytes,
			 "A peer's cluster key differs. That node uses key %u, and the two "
			 "hosts have no key in common. %s",
			 s->key_id, advice);
	}
}

/*
 * Log that this host and a peer use different cluster keys, once that has lasted for
 * REPORT_DELAY_NS. Each kind of key mismatch is logged again after every LOG_INTERVAL_NS.
 */
static void log_key_mismatch(struct area_state *p, uint32_t node, struct peer_mismatch *s,
			     uint64_t since_ns)
{
	uint64_t now = rf_loop_clock_ns(),
		 *logged_ns = &s->logged_ns[classify_mismatch(p, node, s)];
	char text[RF_CTL_KEY_TEXT_BYTES];
	struct rf_core_peer peer;

	if (now - since_ns < REPORT_DELAY_NS)
		return;
	p->key_mismatch_node = node;
	p->key_mismatch_until_ns = now + 2 * p->area.super.timing.suspect_ms * RF_MS_NS;
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if ((*logged_ns && now - *logged_ns < LOG_INTERVAL_NS) ||
	    (!peer.host[0] && now - since_ns < HOST_NAME_WAIT_NS))
		return;
	*logged_ns = now;
	describe_key_mismatch(text, p, node, s);
	rf_log(RF_LOG_WARNING,
	       "datagrams-refused node=%u host=\"%s\" from=%s key=%u msg=\"%s%s\"", node,
	       peer.host, s->address, s->key_id, text,
	       classify_mismatch(p, node, s) == MISMATCH_FOREIGN_SENDER
		       ? ""
		       : " The node still takes part in the cluster through the quorum disks.");
}

void rf_key_mismatch_on_rejected(struct daemon *d, const struct rf_datagram_info *u,
				 enum rf_reject why)
{
	struct peer_mismatch *s = &mismatches[u->area][u->from];
	struct area_state *p = d->area_state[u->area];
	uint64_t now = rf_loop_clock_ns();

	if (!s->last_ns || now - s->last_ns > MISMATCH_EXPIRY_NS) {
		s->count = 0;
		s->first_ns = now;
	}
	s->count++;
	s->last_ns = now;
	s->reject_reason = why;
	s->key_id = u->key_id;
	format_sender_address(s->address, rf_loop_sender(d->loop));
	if (!is_peer_heard(p, u->from))
		s->also_accepted_ns = s->peer_lacks_key_ns = 0;
	else if (!s->also_accepted_ns)
		s->also_accepted_ns = now;
	log_key_mismatch(p, u->from, s, s->first_ns);
}

void rf_key_mismatch_on_accepted(struct daemon *d, const struct rf_datagram_info *u)
{
	struct peer_mismatch *s = &mismatches[u->area][u->from];
	struct area_state *p = d->area_state[u->area];
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), u->from, &peer);
	/*
	 * The peer's cluster key matches again if none of its datagrams was rejected recently.
	 */
	if (now - s->last_ns > p->area.super.timing.suspect_ms * RF_MS_NS)
		s->last_ns = 0;
	if (u->key_id == d->keys->key[0].id || rf_bit_get(peer.hears, d->config.node - 1)) {
		s->peer_lacks_key_ns = 0;
		return;
	}
	if (!s->peer_lacks_key_ns)
		s->peer_lacks_key_ns = now;
	s->key_id = u->key_id;
	format_sender_address(s->address, rf_loop_sender(d->loop));
	log_key_mismatch(p, u->from, s, s->peer_lacks_key_ns);
}

bool rf_key_mismatch_is_recent(const struct area_state *p, uint32_t node)
{
	const struct peer_mismatch *s = &mismatches[p->index][node];

	if (s->peer_lacks_key_ns)
		return true;
	/*
	 * Ignore rejected datagrams while valid datagrams arrive with the same node ID. The
	 * sender ID of a rejected datagram is not authenticated, so any host can forge it.
	 */
	return s->last_ns && rf_loop_clock_ns() - s->last_ns < MISMATCH_EXPIRY_NS &&
	       !is_peer_heard(p, node);
}

void rf_key_send_own_keys(struct rf_value_writer *w, const struct daemon *d)
{
	for (unsigned i = 0; i < d->keys->count; i++) {
		struct rf_key_status key = {.id = d->keys->key[i].id};

		rf_key_print(key.print, &d->keys->key[i]);
		rf_status_send_key(w, &key);
	}
}

/*
 * Return true if this host and `node` still use different cluster keys, so that the status
 * should report the mismatch.
 */
static bool is_mismatch_active(const struct area_state *p, uint32_t node,
			       const struct peer_mismatch *s)
{
	uint64_t now = rf_loop_clock_ns();
	enum mismatch_kind kind = classify_mismatch(p, node, s);

	if (kind == MISMATCH_MISSING_ON_PEER)
		return is_peer_heard(p, node) && now - s->peer_lacks_key_ns >= REPORT_DELAY_NS;
	return s->last_ns && now - s->last_ns <= MISMATCH_EXPIRY_NS &&
	       (kind == MISMATCH_FOREIGN_SENDER || !is_peer_heard(p, node));
}

void rf_key_mismatch_send_nodes(struct rf_value_writer *w, const struct area_state *p)
{
	const uint64_t now = rf_loop_clock_ns();

	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++) {
		const struct peer_mismatch *s = &mismatches[p->index][n];
		struct rf_refused_node r = {.area = p->index,
					    .node = n,
					    .id = s->key_id,
					    .refused = s->count,
					    .age_ms = s->last_ns ? (now - s->last_ns) / RF_MS_NS
								 : 0};
		struct rf_core_peer peer;

		if (!is_mismatch_active(p, n, s))
			continue;
		rf_core_peer(rf_node_core(p->node), n, &peer);
		snprintf(r.host, sizeof(r.host), "%s", peer.host);
		memcpy(r.from, s->address, sizeof(r.from));
		describe_key_mismatch(r.text, p, n, s);
		rf_status_send_refused(w, &r);
	}
}
