/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the decryption of datagrams, which any host on the network can send. Invalid datagrams
 * must be rejected without a buffer overrun. A datagram that was encrypted with an accepted key
 * must be delivered unchanged and only once.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/assert.h"
#include "fuzz.h"
#include "daemon/net/aead.h"

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}

static struct rf_aead *mine, *peer;

static void init_aead(void)
{
	static const uint8_t area[RF_UUID_BYTES] = {7};
	const struct rf_keys keys = {.count = 2, .key = {{.id = 1, .bytes = {1}}, {.id = 2}}};

	if (rf_aead_create(&mine, 11, 1) || rf_aead_create(&peer, 22, 2))
		abort();
	rf_aead_set_keys(mine, &keys);
	rf_aead_set_keys(peer, &keys);
	if (rf_aead_add_area(mine, area, 1, 3) || rf_aead_add_area(peer, area, 2, 3))
		abort();
}

/* Sealed by a peer, then maybe damaged at one place. */
static void fuzz_encrypted_datagram(struct feed *f)
{
	uint8_t message[RF_MESSAGE_BYTES], datagram[RF_DATAGRAM_BYTES], out[RF_MESSAGE_BYTES];
	size_t len = feed_u32(f) % (RF_MESSAGE_BYTES + 1), whole;
	uint8_t flip = feed_u8(f);
	enum rf_reject why;
	struct rf_datagram_info u;
	int rc;

	feed_bytes(f, message, len);
	whole = rf_aead_encrypt(peer, 0, datagram, message, len);
	if (whole == 0 || whole > sizeof(datagram))
		abort();
	if (flip)
		datagram[feed_u32(f) % whole] ^= flip;
	rc = rf_aead_decrypt(mine, datagram, whole, out, &u, &why);
	if (flip ? rc == 0
		 : rc != 0 || u.from != 2 || u.len != len || memcmp(out, message, len))
		abort();
	if (!flip && rf_aead_decrypt(mine, datagram, whole, out, &u, &why) != -1)
		abort(); /* a replay */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct feed f = {.data = data, .size = size};
	uint8_t out[RF_MESSAGE_BYTES], *exact;
	struct rf_datagram_info u;
	enum rf_reject why = RF_REJECT_COUNT;

	if (!mine)
		init_aead();
	if (feed_u8(&f) & 1) {
		fuzz_encrypted_datagram(&f);
		return 0;
	}
	exact = malloc(size ? size : 1);
	memcpy(exact, data, size);
	if (rf_aead_decrypt(mine, exact, size, out, &u, &why) != -1 || why >= RF_REJECT_COUNT)
		abort(); /* nobody guesses a seal */
	free(exact);
	return 0;
}
