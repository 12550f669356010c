/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides a "lab" for testing the NBD server. A lab has formatted quorum disks and a data file
 * in its own directory, a real nbdkit with the real plugin, and libnbd as the client. Tests
 * write records directly to the quorum disks, bypassing the server.
 */
#ifndef RF_TESTS_UNIT_NBDKIT_LAB_H
#define RF_TESTS_UNIT_NBDKIT_LAB_H

#include <libnbd.h>
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
#include <sys/types.h>

#include "daemon/lib/format/codec.h"
#include "ringfence/key.h"

#define LAB_NODES 4u
#define LAB_VOLUMES 2u
#define LAB_DATA_BYTES (8u << 20)
#define LAB_LIMIT_MS 20000u

struct lab {
	char dir[256];
	char key[300], data[300], sock[300], gate[300], log[300];
	const char *device; /* If set, volume v0 uses this device instead of the data file. */
	char area[RF_DISKS_MAX][300];
	int area_fd[RF_DISKS_MAX];
	unsigned disks;
	uint64_t seq;
	struct rf_super super;
	struct rf_keys keys;
	pid_t pid;
};

/* Returns true if nbdkit is available. Otherwise prints the reason and returns false. */
bool lab_can_run(void);

/* Creates a lab with 1, 3 or 5 quorum disks and the volumes "v0" and "v1". */
void lab_make(struct lab *lab, unsigned disks);
void lab_remove(struct lab *lab);

/*
 * Starts nbdkit, and returns false if it fails to start. `extra` is NULL or a NULL-terminated
 * list of additional parameters. `slow` preloads slow_disk.c, which blocks writes while the
 * file lab->gate exists.
 */
bool lab_serve(struct lab *lab, const char *const *extra, bool slow);
/* Starts nbdkit with the state-dir that a clean shutdown in this epoch of volume 0 leaves. */
bool lab_resume(struct lab *lab, uint64_t epoch);
void lab_stop(struct lab *lab);
/* Returns true if a line of the server's log contains `text`. */
bool lab_log_contains(const struct lab *lab, const char *text);

/*
 * Sets LD_PRELOAD so that the next exec loads this library first, after any sanitizer runtime.
 */
void lab_preload(const char *path);

/*
 * These functions write a record to one quorum disk, or to all of them if `disk` is negative.
 */
void lab_put(struct lab *lab, int disk, uint64_t offset, const void *record);
void lab_epoch(struct lab *lab, int disk, uint64_t epoch, uint32_t node, uint64_t incarnation,
	       uint32_t state);
void lab_ballot(struct lab *lab, int disk, uint32_t node, uint64_t instance, uint64_t bal);
void lab_slot(struct lab *lab, int disk, uint32_t node, uint64_t incarnation, bool open);

/*
 * Connects to an export, and returns NULL if the server rejects the connection. The strict
 * checks of libnbd are off, so that invalid requests reach the server.
 */
struct nbd_handle *lab_open_name(struct lab *lab, const char *name);
struct nbd_handle *lab_open(struct lab *lab, enum rf_conn_kind kind, uint32_t node,
			    uint64_t incarnation, uint64_t epoch);
void lab_name(struct lab *lab, char name[RF_CONN_NAME_BYTES], enum rf_conn_kind kind,
	      uint32_t node, uint64_t incarnation, uint64_t epoch);

/*
 * These functions read a value from the statistics export of volume 0. lab_stat() returns 0 for
 * a missing key.
 */
uint64_t lab_stat(struct lab *lab, const char *key);
bool lab_stat_is(struct lab *lab, const char *key, const char *value);

/*
 * Writes that arrive after lab_hold() block in their system call until lab_release().
 * lab_wait_held() waits until a write is blocked.
 */
void lab_hold(struct lab *lab);
void lab_wait_held(struct lab *lab);
bool lab_is_held(const struct lab *lab);
void lab_release(struct lab *lab);
/*
 * These functions block and release an fdatasync() call for which the kernel returned an error.
 */
void lab_hold_failed_sync(struct lab *lab);
void lab_release_failed_sync(struct lab *lab);
/*
 * Makes reads of one sector of the quorum disks fail with `error` until the sector is written.
 */
void lab_bad_sector(struct lab *lab, uint64_t offset, int error);
bool lab_sector_is_bad(const struct lab *lab);

uint64_t lab_now_ms(void);
void lab_poll_delay(void); /* Sleeps for the interval between two checks of a condition. */
#define LAB_WAIT(condition)                                                    \
	do {                                                                   \
		uint64_t until_ = lab_now_ms() + LAB_LIMIT_MS;                 \
		while (!(condition)) {                                         \
			if (lab_now_ms() > until_)                             \
				fail_msg("waited in vain for %s", #condition); \
			lab_poll_delay();                                      \
		}                                                              \
	} while (0)

#endif
