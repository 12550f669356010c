/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encrypts and authenticates datagrams (wire.h) with XChaCha20-Poly1305. Key IDs allow key
 * rotation, and replay windows reject duplicates. Memory use is bounded, and no branch depends
 * on secret data before a datagram is authenticated.
 */
#ifndef RF_DAEMON_NET_AEAD_H
#define RF_DAEMON_NET_AEAD_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"
#include "ringfence/key.h"
#include "ringfence/wire.h"

struct rf_aead;

/*
 * Creates the state for datagram encryption. `incarnation` identifies this run of the daemon.
 * `salt` is a random fallback value for nonces, which is used if the kernel cannot supply
 * random bytes. Returns 0 or -errno.
 */
int rf_aead_create(struct rf_aead **aead, uint64_t incarnation, uint64_t salt);
void rf_aead_free(struct rf_aead *aead);
/*
 * Derives the datagram subkeys from the cluster keys. The first key is used to encrypt. May be
 * called again after a reload.
 */
void rf_aead_set_keys(struct rf_aead *aead, const struct rf_keys *keys);

/*
 * Adds an area in which this daemon has the ID `node`. Returns 0, or -ENOSPC if there are too
 * many areas.
 */
int rf_aead_add_area(struct rf_aead *aead, const uint8_t area[RF_UUID_BYTES], uint32_t node,
		     uint32_t nodes);
/*
 * Sets the ID of a node's current daemon run (incarnation), as read from its slot on the quorum
 * disk. The anti-replay window of that incarnation is never discarded.
 */
void rf_aead_set_incarnation(struct rf_aead *aead, unsigned area, uint32_t node,
			     uint64_t incarnation);

/*
 * Encrypts a message for an area. Returns the size of the datagram, at most RF_DATAGRAM_BYTES,
 * or 0 on failure.
 */
size_t rf_aead_encrypt(struct rf_aead *aead, unsigned area, uint8_t *datagram,
		       const uint8_t *message, size_t len);

#define RF_AREA_UNKNOWN RF_AREAS_MAX

struct rf_datagram_info {
	/* Index of the area, in the order of the rf_aead_add_area() calls, or RF_AREA_UNKNOWN.
	 */
	unsigned area;
	uint32_t from;
	uint8_t key_id;
	uint64_t incarnation;
	size_t len;
};
/*
 * Sets whether datagrams arrive over several network paths. If so, a duplicate is dropped
 * without being counted as a replay.
 */
void rf_aead_expect_duplicates(struct rf_aead *aead, bool expected);
/*
 * Decrypts a datagram into message[RF_MESSAGE_BYTES]. Returns:
 * - 0 on success.
 * - 1 if the datagram is this node's own or an expected duplicate, and must be ignored.
 * - -1 if it is rejected, with the reason in *reject.
 * After an unknown key (RF_REJECT_KEY) or failed authentication (RF_REJECT_SEAL), `out` holds
 * the area, sender and key ID that the datagram claims. An authentic datagram of an unknown
 * area (RF_REJECT_AREA) or with this node's ID (RF_REJECT_LIFE) is decrypted nevertheless.
 * out->len is 0 unless the datagram is authentic.
 */
int rf_aead_decrypt(struct rf_aead *aead, const uint8_t *datagram, size_t len, uint8_t *message,
		    struct rf_datagram_info *out, enum rf_reject *reject);
/*
 * After a restart, makes this daemon send datagrams with the previous daemon's ID
 * (incarnation), so that other nodes see the same sender. `count` must be at least the last
 * datagram counter that the previous daemon used.
 */
void rf_aead_resume(struct rf_aead *aead, unsigned area, uint64_t incarnation, uint64_t count);
uint64_t rf_aead_counter(const struct rf_aead *aead);

#endif
