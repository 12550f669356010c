/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encrypts and authenticates datagrams, and rejects replayed ones. */
#include <endian.h>
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "daemon/lib/sys/secret.h"
#include "aead.h"

#define REPLAY_WINDOW 64u
#define KEYS_BYTES (RF_KEYS_MAX * sizeof(struct rf_key))

/*
 * The anti-replay window for one sender. It holds the highest datagram counter received and a
 * bitmap of the last 64 counters. `incarnation` identifies the run of the sender's daemon to
 * which they belong.
 */
struct replay_window {
	uint64_t incarnation, highest, seen;
};

/*
 * The two anti-replay windows for a node. Each run of the node's daemon has its own ID
 * (incarnation).
 * - `current` is for the run that is recorded on the quorum disk.
 * - `other` is for the most recently seen other run.
 * Datagrams that are replayed from old runs therefore cannot overwrite `current`.
 */
struct sender_windows {
	struct replay_window current, other;
};

struct aead_area {
	uint8_t uuid[RF_UUID_BYTES];
	uint32_t node, nodes;
	/* ID of this run of the daemon (its incarnation) in the quorum area. */
	uint64_t incarnation;
	struct sender_windows sender[RF_NODES_MAX + 1];
};

struct rf_aead {
	unsigned keys, areas;
	/* The derived subkeys, in KEYS_BYTES of protected memory (sys/secret.h). */
	struct rf_key *key;
	uint64_t incarnation, counter, salt;
	struct aead_area *area;
	bool expects_duplicates;
};

int rf_aead_create(struct rf_aead **aead, uint64_t incarnation, uint64_t salt)
{
	struct rf_aead *s;

	static_assert(crypto_aead_xchacha20poly1305_ietf_ABYTES == RF_WIRE_TAG_BYTES, "tag");
	static_assert(crypto_aead_xchacha20poly1305_ietf_NPUBBYTES == 24, "nonce");
	if (sodium_init() < 0)
		return -EIO;
	s = calloc(1, sizeof(*s));
	if (!s)
		return -ENOMEM;
	s->area = calloc(RF_AREAS_MAX, sizeof(*s->area));
	s->key = rf_secret_new(KEYS_BYTES);
	if (!s->area || !s->key) {
		rf_aead_free(s);
		return -ENOMEM;
	}
	s->incarnation = incarnation;
	s->salt = salt;
	*aead = s;
	return 0;
}

void rf_aead_free(struct rf_aead *s)
{
	if (s->key)
		rf_secret_free(s->key, KEYS_BYTES);
	free(s->area);
	free(s);
}

void rf_aead_set_keys(struct rf_aead *s, const struct rf_keys *keys)
{
	s->keys = keys->count;
	for (unsigned i = 0; i < keys->count; i++) {
		s->key[i].id = keys->key[i].id;
		crypto_kdf_derive_from_key(s->key[i].bytes, RF_KEY_BYTES, RF_KEY_KDF_WIRE,
					   "rf-wire1", keys->key[i].bytes);
	}
}

void rf_aead_expect_duplicates(struct rf_aead *s, bool expected)
{
	s->expects_duplicates = expected;
}

int rf_aead_add_area(struct rf_aead *s, const uint8_t area[RF_UUID_BYTES], uint32_t node,
		     uint32_t nodes)
{
	struct aead_area *a;

	if (s->areas == RF_AREAS_MAX)
		return -ENOSPC;
	a = &s->area[s->areas++];
	memcpy(a->uuid, area, RF_UUID_BYTES);
	a->node = node;
	a->nodes = nodes;
	a->incarnation = s->incarnation;
	return 0;
}

void rf_aead_resume(struct rf_aead *s, unsigned area, uint64_t incarnation, uint64_t count)
{
	s->area[area].incarnation = incarnation;
	s->counter = count;
}

uint64_t rf_aead_counter(const struct rf_aead *s)
{
	return s->counter;
}

void rf_aead_set_incarnation(struct rf_aead *s, unsigned area, uint32_t node,
			     uint64_t incarnation)
{
	struct sender_windows *x = &s->area[area].sender[node];

	if (x->current.incarnation == incarnation)
		return;
	if (x->other.incarnation == incarnation) {
		struct replay_window w = x->current;

		x->current = x->other;
		x->other = w;
	} else {
		x->other = x->current;
		x->current = (struct replay_window){.incarnation = incarnation};
	}
}

/*
 * Returns a fresh random salt for a nonce. A virtual machine that is restored from a memory
 * snapshot repeats its datagram counter and would otherwise reuse nonces. The kernel reseeds
 * its random number generator after such a restore (vmgenid, since Linux 5.18).
 */
static uint64_t random_salt(const struct rf_aead *s)
{
	uint64_t salt;

	return getrandom(&salt, sizeof(salt), GRND_NONBLOCK) == sizeof(salt) ? salt : s->salt;
}

size_t rf_aead_encrypt(struct rf_aead *s, unsigned area, uint8_t *datagram,
		       const uint8_t *message, size_t len)
{
	struct rf_wire_envelope e = {0};
	unsigned long long encrypted_len;

	if (len > RF_MESSAGE_BYTES || area >= s->areas || !s->keys)
		return 0;
	e.magic = htole32(RF_WIRE_MAGIC);
	e.sender = htole16((uint16_t)s->area[area].node);
	e.key_id = s->key[0].id;
	memcpy(e.area, s->area[area].uuid, RF_UUID_BYTES);
	e.incarnation = htole64(s->area[area].incarnation);
	e.counter = htole64(++s->counter);
	e.salt = htole64(random_salt(s));
	memcpy(datagram, &e, sizeof(e));
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		datagram + sizeof(e), &encrypted_len, message, len, (const uint8_t *)&e,
		sizeof(e), NULL,
		(const uint8_t *)&e + offsetof(struct rf_wire_envelope, incarnation),
		s->key[0].bytes);
	return sizeof(e) + (size_t)encrypted_len;
}

static const struct rf_key *find_subkey(const struct rf_aead *s, uint8_t id)
{
	for (unsigned i = 0; i < s->keys; i++)
		if (s->key[i].id == id)
			return &s->key[i];
	return NULL;
}

static unsigned find_envelope_area(const struct rf_aead *s, const struct rf_wire_envelope *e)
{
	uint32_t sender = le16toh(e->sender);

	for (unsigned i = 0; i < s->areas; i++)
		if (!memcmp(s->area[i].uuid, e->area, RF_UUID_BYTES))
			return sender >= 1 && sender <= s->area[i].nodes ? i : RF_AREA_UNKNOWN;
	return RF_AREA_UNKNOWN;
}

enum replay_status { COUNTER_NEW, COUNTER_SEEN, COUNTER_TOO_OLD };

/* Checks a counter against a replay window, and records it as seen if it is new. */
static enum replay_status check_replay_window(struct replay_window *w, uint64_t counter)
{
	uint64_t behind;

	if (counter > w->highest) {
		uint64_t ahead = counter - w->highest;

		w->seen = ahead >= REPLAY_WINDOW ? 0 : w->seen << ahead;
		w->seen |= 1;
		w->highest = counter;
		return COUNTER_NEW;
	}
	behind = w->highest - counter;
	if (behind >= REPLAY_WINDOW)
		return COUNTER_TOO_OLD;
	if (w->seen >> behind & 1)
		return COUNTER_SEEN;
	w->seen |= 1ull << behind;
	return COUNTER_NEW;
}

static enum replay_status check_replay(struct sender_windows *x, uint64_t incarnation,
				       uint64_t counter)
{
	if (x->current.incarnation == incarnation)
		return check_replay_window(&x->current, counter);
	if (x->other.incarnation != incarnation)
		x->other = (struct replay_window){.incarnation = incarnation};
	return check_replay_window(&x->other, counter);
}

static int reject_datagram(enum rf_reject *reject, enum rf_reject why)
{
	*reject = why;
	return -1;
}

int rf_aead_decrypt(struct rf_aead *s, const uint8_t *datagram, size_t len, uint8_t *message,
		    struct rf_datagram_info *out, enum rf_reject *reject)
{
	const size_t min_len = sizeof(struct rf_wire_envelope) + RF_WIRE_TAG_BYTES;
	struct rf_wire_envelope e;
	unsigned long long decrypted_len;
	const struct rf_key *key;
	unsigned area;

	out->len = 0;
	if (len < min_len || len > min_len + RF_MESSAGE_BYTES)
		return reject_datagram(reject, RF_REJECT_SHORT);
	memcpy(&e, datagram, sizeof(e));
	if (le32toh(e.magic) != RF_WIRE_MAGIC || e.zero)
		return reject_datagram(reject, RF_REJECT_MAGIC);
	out->area = area = find_envelope_area(s, &e);
	out->from = le16toh(e.sender);
	out->key_id = e.key_id;
	key = find_subkey(s, e.key_id);
	if (!key)
		return reject_datagram(reject, area == RF_AREA_UNKNOWN ? RF_REJECT_AREA
								       : RF_REJECT_KEY);
	if (crypto_aead_xchacha20poly1305_ietf_decrypt(
		    message, &decrypted_len, NULL, datagram + sizeof(e), len - sizeof(e),
		    (const uint8_t *)&e, sizeof(e),
		    (const uint8_t *)&e + offsetof(struct rf_wire_envelope, incarnation),
		    key->bytes) != 0)
		return reject_datagram(reject, area == RF_AREA_UNKNOWN ? RF_REJECT_AREA
								       : RF_REJECT_SEAL);
	out->incarnation = le64toh(e.incarnation);
	out->len = (size_t)decrypted_len;
	if (area == RF_AREA_UNKNOWN)
		return reject_datagram(reject, RF_REJECT_AREA);
	if (out->incarnation == s->area[area].incarnation)
		return 1; /* Multicast has looped this node's own datagram back. */
	/*
	 * Reject a datagram that carries this node's ID but was sent by another daemon process,
	 * such as an earlier run on this host.
	 */
	if (out->from == s->area[area].node)
		return reject_datagram(reject, RF_REJECT_LIFE);
	switch (check_replay(&s->area[area].sender[out->from], out->incarnation,
			     le64toh(e.counter))) {
	case COUNTER_NEW:
		return 0;
	case COUNTER_SEEN:
		return s->expects_duplicates ? 1 : reject_datagram(reject, RF_REJECT_REPLAY);
	default:
		return reject_datagram(reject, RF_REJECT_REPLAY);
	}
}
