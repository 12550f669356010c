/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the parsers of NBD connection names and key files. Any client that reaches the NBD
 * server can send a name. A name must parse only if it was signed with an accepted key, and it
 * must yield the values that were signed.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fuzz.h"
#include "ringfence/key.h"

static const struct rf_keys keys = {.count = 2, .key = {{7, {1, 2, 3}}, {200, {9}}}};
static const struct rf_keys others = {.count = 2, .key = {{7, {1, 2, 4}}, {201, {9}}}};

static void require(bool x, const char *what)
{
	if (x)
		return;
	fprintf(stderr, "does not hold: %s\n", what);
	abort();
}

static bool is_same_connection(const struct rf_conn *a, const struct rf_conn *b)
{
	return a->kind == b->kind && !memcmp(a->area, b->area, RF_UUID_BYTES) &&
	       a->volume == b->volume && a->node == b->node &&
	       a->incarnation == b->incarnation && a->epoch == b->epoch;
}

static uint64_t feed_u64(struct feed *f)
{
	uint64_t high = feed_u32(f);

	return high << 32 | feed_u32(f);
}

/* Exactly as long as it is: reading beyond its end is seen. */
static int parse_name(struct rf_conn *conn, const char *name, size_t len,
		      const struct rf_keys *k)
{
	struct rf_conn untouched;
	char *exact = malloc(len + 1);
	int rc;

	memcpy(exact, name, len);
	exact[len] = 0;
	memset(conn, 0x5a, sizeof(*conn));
	untouched = *conn;
	rc = rf_conn_parse(conn, exact, k);
	free(exact);
	require(rc == 0 || rc == -EINVAL || rc == -ENOKEY || rc == -EBADMSG, "answer is known");
	require(rc == 0 || !memcmp(conn, &untouched, sizeof(untouched)),
		"refused, and untouched");
	return rc;
}

static void signed_name(struct feed *f)
{
	struct rf_conn c = {.kind = 1 + feed_u8(f) % 4}, out;
	char name[RF_CONN_NAME_BYTES];
	uint8_t flip;
	size_t len;

	feed_bytes(f, c.area, sizeof(c.area));
	c.volume = feed_u8(f);
	c.node = 1 + feed_u8(f) % RF_NODES_MAX;
	c.incarnation = feed_u64(f);
	c.epoch = feed_u64(f);
	rf_conn_name(name, &c, &keys);
	len = strlen(name);
	require(len < sizeof(name), "name fits");
	require(parse_name(&out, name, len, &keys) == 0 && is_same_connection(&c, &out),
		"what was signed comes back");
	require(parse_name(&out, name, len, &others) != 0, "under these keys only");
	flip = feed_u8(f);
	if (flip) {
		size_t at = feed_u8(f) % len;

		name[at] = (char)(name[at] ^ flip);
		require(parse_name(&out, name, strlen(name), &keys) != 0,
			"changed, so not signed");
	}
}

static void key_file(const uint8_t *data, size_t size)
{
	int fd = memfd_create("key", MFD_CLOEXEC);
	struct rf_keys k;
	char path[64], err[200];
	int rc;

	require(fd >= 0 && !fchmod(fd, 0600) && write(fd, data, size) == (ssize_t)size,
		"a file");
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	memset(err, 'x', sizeof(err));
	err[0] = 0;
	rc = rf_keys_load(&k, path, err, sizeof(err));
	close(fd);
	if (rc) {
		require(err[0] && memchr(err, 0, sizeof(err)), "a refusal says why");
		require(k.count == 0, "no key from a bad file");
		return;
	}
	require(k.count >= 1 && k.count <= RF_KEYS_MAX, "keys are bounded");
	for (unsigned i = 0; i < k.count; i++)
		require(rf_keys_find(&k, k.key[i].id) == &k.key[i], "key ids are unique");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct feed f = {.data = data, .size = size};
	struct rf_conn out;

	switch (feed_u8(&f) & 3) {
	case 0:
		signed_name(&f);
		break;
	case 1:
		key_file(data + f.at, size - f.at);
		break;
	default:
		require(parse_name(&out, (const char *)data + f.at, size - f.at, &keys) != 0,
			"nobody guesses a signature");
	}
	return 0;
}
