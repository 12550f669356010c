/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads the cluster key file and reloads it after a change, so that keys can be rotated without
 * a restart. The keys are stored in memory that is excluded from core dumps
 * (daemon/lib/sys/secret.h).
 */
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/secret.h"
#include "plugin.h"
#include "ringfence/error.h"

#define KEYS_BYTES (2 * sizeof(struct rf_keys))

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* keys[0] holds the active keys, and keys[1] is the buffer for reloading the file. */
static struct rf_keys *keys;
static struct stat loaded_stat;

static bool has_key_file_changed(const struct stat *st)
{
	return st->st_ino != loaded_stat.st_ino || st->st_dev != loaded_stat.st_dev ||
	       st->st_size != loaded_stat.st_size ||
	       st->st_mtim.tv_sec != loaded_stat.st_mtim.tv_sec ||
	       st->st_mtim.tv_nsec != loaded_stat.st_mtim.tv_nsec ||
	       st->st_ctim.tv_sec != loaded_stat.st_ctim.tv_sec ||
	       st->st_ctim.tv_nsec != loaded_stat.st_ctim.tv_nsec;
}

static int load_key_file(const struct rf_target *t, char *err, size_t err_bytes)
{
	struct stat st;
	int rc;

	/*
	 * Call stat() before reading, so that the next check detects a change made during the
	 * read.
	 */
	if (stat(t->key_path, &st))
		memset(&st, 0, sizeof(st));
	rc = rf_keys_load(&keys[1], t->key_path, err, err_bytes);
	if (rc)
		return rc;
	keys[0] = keys[1];
	loaded_stat = st;
	return 0;
}

/*
 * This function runs before nbdkit drops root privileges for its -u option, and the plugin
 * cannot find out which user that will be. The function therefore reads the key file with the
 * user ID of the file's owner. rf_key_file_after_fork() later checks that the owner is root or
 * the server's user.
 */
int rf_key_file_open(const struct rf_target *t, char *err, size_t err_bytes)
{
	uid_t original_uid = geteuid();
	struct stat st;
	int rc;

	keys = rf_secret_new(KEYS_BYTES);
	/*
	 * Without -f, nbdkit continues in a child process. The child must inherit the keys
	 * because it may be unable to read the key file.
	 */
	if (!keys || rf_secret_set_inherited(keys, KEYS_BYTES, true))
		return rf_errmsg(
			err, err_bytes, -ENOMEM,
			"Failed to allocate memory for the cluster keys and exclude it from "
			"core dumps.");
	if (original_uid == 0 && !stat(t->key_path, &st) && seteuid(st.st_uid))
		return rf_errmsg(
			err, err_bytes, -EPERM,
			"key file %s: Failed to switch to the user that owns the file: %s",
			t->key_path, rf_error_text(errno));
	rc = load_key_file(t, err, err_bytes);
	if (geteuid() != original_uid && seteuid(original_uid))
		return rf_errmsg(
			err, err_bytes, -EPERM,
			"Failed to switch back to uid %u after reading the key file: %s",
			(unsigned)original_uid, rf_error_text(errno));
	return rc;
}

int rf_key_file_after_fork(const struct rf_target *t)
{
	char err[512];

	if (rf_secret_set_inherited(keys, KEYS_BYTES, false)) {
		nbdkit_error("Failed to prevent child processes from inheriting the cluster "
			     "keys: %s",
			     rf_error_text(errno));
		return -1;
	}
	if (!load_key_file(t, err, sizeof(err)))
		return 0;
	/* A key file must belong to root or to the user that the server runs as. */
	if (loaded_stat.st_uid != 0) {
		nbdkit_error("%s", err);
		return -1;
	}
	nbdkit_error("%s. Continuing with the keys that were read at startup. The server runs "
		     "as uid %u and will not detect key changes. Set key-file= to a copy that "
		     "this user owns, with mode 600.",
		     err, (unsigned)geteuid());
	return 0;
}

/*
 * Reloads the key file if it has changed. If the reload fails, the previous keys stay active.
 */
static void reload_keys_if_changed(const struct rf_target *t)
{
	char err[256];
	struct stat st;

	if (stat(t->key_path, &st) || !has_key_file_changed(&st))
		return;
	if (load_key_file(t, err, sizeof(err))) {
		nbdkit_error(
			"%s. The key file was not reloaded, and the previous keys stay active.",
			err);
		loaded_stat = st;
	}
}

void rf_key_file_close(void)
{
	if (keys)
		rf_secret_free(keys, KEYS_BYTES);
	keys = NULL;
}

int rf_key_file_verify_name(const struct rf_target *t, const char *name, struct rf_conn *conn)
{
	int rc;

	pthread_mutex_lock(&lock);
	reload_keys_if_changed(t);
	rc = rf_conn_parse(conn, name, keys);
	pthread_mutex_unlock(&lock);
	return rc;
}
