/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the cluster key file and the signed export names of NBD connections.
 *
 * The key file is a text file that is owned by root or by the caller and is inaccessible to
 * group and others. Each line has the form `ID HEX`, where ID is a decimal number from 0 to 255
 * and HEX is 64 hex digits (32 bytes). `#` starts a comment. A host signs and encrypts with the
 * first key and accepts all keys. To rotate keys, append the new key on all hosts, then move it
 * to the top on all hosts, then remove the old key.
 *
 * A connection name is an NBD export name that is permanently bound to one node, incarnation
 * and epoch:
 *
 *   rf1.KIND.KEYID.AREA.VOLUME.NODE.INCARNATION.EPOCH.MAC
 *
 *   KIND         data    writes the volume in EPOCH, and switches the NBD server
 *                        to EPOCH if the server is at an older epoch
 *                shut    ends EPOCH of NODE, and completes when writes have drained
 *                quorum  opens the quorum area; only NODE's records are writable
 *                stat    reads the server's counters as text
 *   KEYID        decimal
 *   AREA         32 hex digits
 *   VOLUME, NODE, EPOCH  decimal
 *   INCARNATION  16 hex digits
 *   MAC          32 hex digits: keyed BLAKE2b-128 of the text before the last dot,
 *                with a subkey of the cluster key (libsodium's crypto_kdf,
 *                context "rf-nbd-1", id 1)
 *
 * A data name opens the first device of the volume. With the suffix `.N`, it opens device N.
 * With RF_CONN_TAKE_OVER at its end, the handshake makes all older connections to that device
 * read-only. Otherwise the first write does that.
 *
 * The description of a data export contains RF_CONN_SERIAL and the connection's serial number
 * in hex. A client that reconnects ends its name with RF_CONN_RESUME and the next higher
 * number. The new connection then replaces the client's previous one, but not those of later
 * clients.
 */
#ifndef RINGFENCE_KEY_H
#define RINGFENCE_KEY_H

#include <linux/types.h>
#include <stddef.h>

#include "limits.h"

#define RF_KEY_BYTES 32u
/* Maximum size of a signed NBD export name, including the NUL. */
#define RF_CONN_NAME_BYTES 192u
#define RF_CONN_TAKE_OVER ".writer"
#define RF_CONN_RESUME ".resume-"
#define RF_CONN_SERIAL "serial="
/*
 * The description of a data export contains this word if the server refuses the writes of
 * replaced connections and accepts RF_CONN_TAKE_OVER.
 */
#define RF_CONN_ONE_WRITER "writers=one"
#define RF_KEY_KDF_NBD 1u
#define RF_KEY_KDF_PRINT 3u
/*
 * ID of the subkey that encrypts datagrams. libsodium derives it from the cluster key with the
 * context string "rf-wire1".
 */
#define RF_KEY_KDF_WIRE 2u

struct rf_key {
	__u8 id;
	__u8 bytes[RF_KEY_BYTES];
};

struct rf_keys {
	/*
	 * Number of cluster keys that were read from the key file, at least 1 after a
	 * successful load.
	 */
	unsigned count;
	struct rf_key key[RF_KEYS_MAX];
};

/*
 * Loads a cluster key file. Returns 0, or a negative errno with a message in `err` that names
 * the file, the line and the remedy. The errors are -ENOENT, -EACCES (insecure mode or owner),
 * -EINVAL (syntax error, duplicate ID, no key or too many keys) and -ENODATA (empty file).
 */
int rf_keys_load(struct rf_keys *keys, const char *path, char *err, size_t err_bytes);
const struct rf_key *rf_keys_find(const struct rf_keys *keys, __u8 id);
/*
 * A key fingerprint is 16 hex digits. It reveals nothing about the key, because it comes from a
 * subkey (context "rf-print", id 3) that has no other use.
 */
#define RF_KEY_PRINT_BYTES 17u
void rf_key_print(char text[RF_KEY_PRINT_BYTES], const struct rf_key *key);

enum rf_conn_kind {
	RF_CONN_DATA = 1,
	RF_CONN_SHUT = 2,
	RF_CONN_QUORUM = 3,
	RF_CONN_STAT = 4,
};

struct rf_conn {
	enum rf_conn_kind kind;
	__u8 area[RF_UUID_BYTES];
	__u32 volume;
	__u32 node;
	__u64 incarnation;
	__u64 epoch;
};

/*
 * Writes the NBD connection name for `conn`, signed with the first cluster key. This function
 * cannot fail.
 */
void rf_conn_name(char name[RF_CONN_NAME_BYTES], const struct rf_conn *conn,
		  const struct rf_keys *keys);
/*
 * Verifies and parses an NBD connection name. Returns 0, -EINVAL (syntax error), -ENOKEY
 * (unknown key ID) or -EBADMSG (wrong MAC).
 */
int rf_conn_parse(struct rf_conn *conn, const char *name, const struct rf_keys *keys);

#endif
