/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The key file: read again when it has changed, so that keys can be rotated. The keys lie in
 * memory that no core dump has (daemon/lib/sys/secret.h).
 */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/secret.h"
#include "plugin.h"
#include "ringfence/error.h"

#define KEYS_BYTES (2 * sizeof(struct rf_keys))

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rf_keys *keys; /* KEYS_BYTES: in force, and read anew */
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

	/* stat first: a change in between is then seen the next time. */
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
 * nbdkit changes to the user of -u only after this, and says nobody whom: a file that is
 * not root's is read as its owner. rf_key_file_after_fork() sees whether that is the user.
 */
int rf_key_file_open(const struct rf_target *t, char *err, size_t err_bytes)
{
	uid_t original_uid = geteuid();
	struct stat st;
	int rc;

	keys = rf_secret_new(KEYS_BYTES);
	/* without -f nbdkit goes on in a child, which perhaps cannot read the file */
	if (!keys || rf_secret_set_inherited(keys, KEYS_BYTES, true)) {
		snprintf(err, err_bytes, "no memory that the kernel keeps out of core dumps");
		return -ENOMEM;
	}
	if (original_uid == 0 && !stat(t->key_path, &st) && seteuid(st.st_uid)) {
		snprintf(err, err_bytes, "key file %s: cannot become its owner: %s",
			 t->key_path, rf_error_text(errno));
		return -EPERM;
	}
	rc = load_key_file(t, err, err_bytes);
	if (geteuid() != original_uid && seteuid(original_uid)) {
		snprintf(err, err_bytes, "cannot become uid %u again: %s",
			 (unsigned)original_uid, rf_error_text(errno));
		return -EPERM;
	}
	return rc;
}

int rf_key_file_after_fork(const struct rf_target *t)
{
	char err[512];

	if (rf_secret_set_inherited(keys, KEYS_BYTES, false)) {
		nbdkit_error("cannot keep the keys from child processes: %s",
			     rf_error_text(errno));
		return -1;
	}
	if (!load_key_file(t, err, sizeof(err)))
		return 0;
	if (loaded_stat.st_uid != 0) { /* not the user's either */
		nbdkit_error("%s", err);
		return -1;
	}
	nbdkit_error(
		"%s. Going on with the keys of now: uid %u will not see it change. Give that "
		"user a copy of its own, mode 600, as key-file",
		err, (unsigned)geteuid());
	return 0;
}

/* A file that cannot be read any more leaves the old keys in force. */
static void reload_keys_if_changed(const struct rf_target *t)
{
	char err[256];
	struct stat st;

	if (stat(t->key_path, &st) || !has_key_file_changed(&st))
		return;
	if (load_key_file(t, err, sizeof(err))) {
		nbdkit_error("%s (the keys of before stay in force)", err);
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
