/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the files in which the steps record what they have set up. The files are
 * text, and outlive the supervisor and an upgrade, so their formats must stay readable.
 *
 * A keeper is a process that serves a part until its stop. It holds a lock (F_SETLK) on a
 * file, which identifies it without the risk of a reused PID.
 */
#ifndef RF_DAEMON_SERVICE_STEP_RECORDS_H
#define RF_DAEMON_SERVICE_STEP_RECORDS_H

#include <limits.h>
#include <sys/types.h>

#include "definition.h"

/* Has a directory for each volume, with the files SERVICE.mounts, .addresses and .keeper. */
#define RF_STEPS_RUN_DIR "/run/ringfence-steps"
#define RF_RECORD_PATH_BYTES 320u

__attribute__((format(printf, 2, 3))) const char *rf_record_format_path(
	char path[RF_RECORD_PATH_BYTES], const char *format, ...);
/* Returns a path that lasts until the end of the caller's block. */
#define rf_record_path(...) rf_record_format_path((char[RF_RECORD_PATH_BYTES]){0}, __VA_ARGS__)
#define rf_service_record(volume, service, kind) \
	rf_record_path(RF_STEPS_RUN_DIR "/%s/%s." kind, volume, service)

/* Replaces a file atomically. Its directory must exist. Returns 0 or -errno. */
__attribute__((format(printf, 2, 3))) int rf_record_write(const char *path, const char *format,
							  ...);
/* Calls `visit` with the name of each service that has a record of this kind on a volume. */
void rf_records_visit(const char *volume, const char *kind,
		      void (*visit)(void *ctx, const char *volume, const char *service),
		      void *ctx);

struct rf_mount_record {
	dev_t device;
	char type[16], path[RF_SERVICE_PATH_BYTES];
};

struct rf_mount_records {
	unsigned count;
	struct rf_mount_record mount[RF_SERVICE_ITEMS_MAX]; /* Is in the order of the mounts. */
};

struct rf_address_records {
	unsigned count;
	struct rf_service_address address[RF_SERVICE_ITEMS_MAX];
};

/* These functions return 0 or -errno. After -ENOENT, the list is empty. */
int rf_mount_records_load(struct rf_mount_records *r, const char *volume, const char *service);
int rf_mount_records_store(const struct rf_mount_records *r, const char *volume,
			   const char *service);
int rf_address_records_load(struct rf_address_records *r, const char *volume,
			    const char *service);
int rf_address_records_store(const struct rf_address_records *r, const char *volume,
			     const char *service);

/* Returns the PID of the keeper of a lock file, 0 if there is none, or -errno. */
pid_t rf_keeper_find(const char *lock);
/* Kills the keeper, if there is one, and waits briefly for its exit. Returns 0 or -errno. */
int rf_keeper_stop(const char *lock);

#endif
