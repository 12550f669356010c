/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sealing datagrams (wire.h): XChaCha20-Poly1305, key ids for rotation, replay
 * windows. Bounded, and no secret-dependent branch before the seal is open.
 */
#ifndef RF_DAEMON_NET_AEAD_H
#define RF_DAEMON_NET_AEAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"
#include "ringfence/key.h"
#include "ringfence/wire.h"

struct rf_aead;

/* Wire subkeys of the cluster keys; the first one seals. May be called again with
 * new keys at any time (reload). incarnation: of this daemon; salt: random, for when the
 * kernel has no random number for a datagram. */
int rf_aead_create(struct rf_aead **aead, uint64_t incarnation, uint64_t salt);
void rf_aead_free(struct rf_aead *aead);
void rf_aead_set_keys(struct rf_aead *aead, const struct rf_keys *keys);

/* An area this daemon takes part in, and its node id there. 0, -ENOSPC. */
int rf_aead_add_area(struct rf_aead *aead, const uint8_t area[RF_UUID_BYTES], uint32_t node,
		     uint32_t nodes);
/* The incarnation whose datagrams count now, as its slot says: its replay window is kept. */
void rf_aead_set_incarnation(struct rf_aead *aead, unsigned area, uint32_t node,
			     uint64_t incarnation);

/* Seal len bytes for an area; returns the datagram's size (<= RF_DATAGRAM_BYTES). */
size_t rf_aead_encrypt(struct rf_aead *aead, unsigned area, uint8_t *datagram,
		       const uint8_t *message, size_t len);

struct rf_datagram_info {
	unsigned area; /* as numbered by rf_aead_add_area(), from 0 */
	uint32_t from;
	uint8_t key_id;
	uint64_t incarnation;
	size_t len;
};
/* Datagrams come by several ways at once: a second copy is nothing to count. */
void rf_aead_expect_duplicates(struct rf_aead *aead, bool expected);
/* Open a datagram into message[RF_MESSAGE_BYTES]. 0, -1 with *reject, or 1: my own, or
 * an expected copy. With RF_REJECT_KEY and _SEAL area, from and key_id are what it claims. */
int rf_aead_decrypt(struct rf_aead *aead, const uint8_t *datagram, size_t len, uint8_t *message,
		    struct rf_datagram_info *out, enum rf_reject *reject);
/* In this area an incarnation goes on that has sealed no more than `count` datagrams. */
void rf_aead_resume(struct rf_aead *aead, unsigned area, uint64_t incarnation, uint64_t count);
uint64_t rf_aead_counter(const struct rf_aead *aead);

#endif
