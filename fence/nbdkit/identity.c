/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the identity of this NBD server. A server can fence only the writes that pass
 * through it, so the nodes compare identities to check that they all use the same server.
 *
 * The identity must survive a restart and a reboot, and two servers must not share it. It is a
 * hash of
 * - a random seed in the file `identity` in state-dir,
 * - the inode number of that file, which differs in a copy of the directory, and
 * - the machine ID and the firmware's system UUID, which differ in a cloned machine.
 *
 * Without a usable state-dir, the host name and the device paths replace the file.
 */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/directory.h"
#include "daemon/lib/format/utf8.h"
#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

#define SEED_BYTES 16u

/*
 * Adds the first 128 bytes of the file `path`, and optionally its inode number, to the hash
 * from which the NBD server's unique ID is derived. Returns 0 or -errno.
 */
static int hash_file(crypto_generichash_state *hash, const char *path, bool with_inode)
{
	unsigned char content[128];
	int fd = open(path, O_RDONLY | O_CLOEXEC), rc = 0;
	struct stat st;
	ssize_t n;

	if (fd < 0)
		return -errno;
	n = read(fd, content, sizeof(content));
	if (n < 0 || fstat(fd, &st)) {
		rc = -errno;
	} else {
		uint64_t inode = with_inode ? st.st_ino : 0;

		crypto_generichash_update(hash, content, (size_t)n);
		crypto_generichash_update(hash, (const void *)&inode, sizeof(inode));
	}
	close(fd);
	return rc;
}

/*
 * Creates the file with the random seed from which the NBD server's unique ID is derived. The
 * file is created atomically, because several nbdkit processes may share the directory. Returns
 * 0, also if another process created the file first, or -errno.
 */
static int create_seed(const char *path)
{
	char temp[RF_STATE_DIR_PATH_BYTES + 8], text[2 * SEED_BYTES + 1];
	unsigned char seed[SEED_BYTES];
	int fd, rc;

	randombytes_buf(seed, sizeof(seed));
	sodium_bin2hex(text, sizeof(text), seed, sizeof(seed));
	text[2 * SEED_BYTES] = '\n';
	snprintf(temp, sizeof(temp), "%s.XXXXXX", path);
	fd = mkostemp(temp, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	rc = rf_write_all(fd, text, sizeof(text), 0, 0);
	if (!rc && (fsync(fd) || (link(temp, path) && errno != EEXIST)))
		rc = -errno;
	close(fd);
	unlink(temp);
	return rc ? rc : rf_sync_parent_directory(path);
}

/*
 * Adds the seed file to the hash, and creates the file if necessary. Returns false if no seed
 * file is available.
 */
static bool hash_seed(crypto_generichash_state *hash, const char *directory)
{
	char path[RF_STATE_DIR_PATH_BYTES];
	int rc;

	if (!directory)
		return false;
	snprintf(path, sizeof(path), "%s/identity", directory);
	rc = access(path, F_OK) ? create_seed(path) : 0;
	if (!rc)
		rc = hash_file(hash, path, true);
	if (rc)
		nbdkit_error(
			"%s: Failed to store the server identity, by which nodes recognize "
			"this NBD server: %s. Continuing with an "
			"identity that is based on the host name. Make the directory writable.",
			path, rf_error_text(-rc));
	return !rc;
}

static void hash_text(crypto_generichash_state *hash, const char *text)
{
	crypto_generichash_update(hash, (const void *)text, strlen(text) + 1);
}

uint64_t rf_identity_load(const struct rf_target *t, const struct rf_volume *v)
{
	crypto_generichash_state hash;
	uint64_t digest[crypto_generichash_BYTES_MIN / sizeof(uint64_t)];
	struct utsname host;

	crypto_generichash_init(&hash, NULL, 0, sizeof(digest));
	/*
	 * Containers and some boards lack the machine ID or the system UUID. The random seed
	 * alone is sufficient on such systems.
	 */
	hash_file(&hash, "/etc/machine-id", false);
	hash_file(&hash, "/sys/class/dmi/id/product_uuid", false);
	if (!hash_seed(&hash, t->state_dir)) {
		hash_text(&hash, uname(&host) ? "" : rf_utf8_make_printable(host.nodename));
		hash_text(&hash, v->path);
	}
	crypto_generichash_final(&hash, (void *)digest, sizeof(digest));
	return digest[0] ? digest[0] : 1;
}
