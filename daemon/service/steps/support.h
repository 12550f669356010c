/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides what all steps need: messages, programs, keepers and queries of the daemon. */
#ifndef RF_DAEMON_SERVICE_STEPS_SUPPORT_H
#define RF_DAEMON_SERVICE_STEPS_SUPPORT_H

#include "daemon/lib/sys/errmsg.h"
#include "daemon/service/step_records.h"
#include "ringfence/error.h"
#include "steps.h"
#include "tools/libringfence/client.h"

/* A step waits this long for a device, an interface or a process that should appear. */
#define STEP_SOON_MS 10000

#define STEP_LINKS_DIR "/dev/ringfence"
/* Has a directory for each volume whose devices are open. */
#define STEP_DEVICES_DIR "/run/ringfence-devices"
#define step_volume_record(volume, name) rf_record_path(STEP_DEVICES_DIR "/%s/%s", volume, name)
#define step_device_record(volume, n, kind) \
	rf_record_path(STEP_DEVICES_DIR "/%s/%u." kind, volume, n)

/* Stores a message in `text`, and evaluates to `result`. */
#define step_report(text, result, ...) (step_format(text, __VA_ARGS__), (result))
#define step_fail(text, ...) step_report(text, RF_STEP_FAILED, __VA_ARGS__)
__attribute__((format(printf, 2, 3))) void step_format(char text[RF_STEP_TEXT_BYTES],
						       const char *format, ...);
/* Converts the result of a function of step_records.h. */
enum rf_step_result step_check_record(int rc, const char *volume,
				      char text[RF_STEP_TEXT_BYTES]);
bool step_exists(const char *path);
/* Sleeps briefly. Returns false once `until_ms` has passed on the clock of rf_boot_ms(). */
bool step_pause(long long until_ms);

#define STEP_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

struct step_output {
	/* Each holds the end of a stream on one line. `errors` also explains a failed exec. */
	char output[256], errors[256];
};

/*
 * Runs a program in the C locale, without a time limit if `limit_ms` is 0. Returns its exit
 * status, 128 plus the number of a fatal signal, or -errno.
 */
int step_run(const char *const *argv, uint32_t limit_ms, struct step_output *out);
/* Fails unless all programs are installed. */
enum rf_step_result step_need_programs(const char *const *names, char text[RF_STEP_TEXT_BYTES]);
/* Returns true if the kernel could load a module or an alias. */
bool step_can_load_module(const char *name);

/* Starts a program that outlives the caller, and records its PID. Returns 0 or -errno. */
int step_start_detached(const char *const *argv, const char *pid_record);

struct step_keeper {
	const char *name, *lock;
	int fd; /* If it is not 0, the keeper inherits this descriptor. */
	/* May be NULL. Runs in the keeper, and returns false with a message if it fails. */
	bool (*prepare)(void *ctx, char text[RF_STEP_TEXT_BYTES]);
	void (*serve)(void *ctx); /* Runs next. The keeper exits when it returns. */
	void *ctx;
};

/* Starts a keeper (see step_records.h) unless it runs, and waits until it is prepared. */
enum rf_step_result step_start_keeper(const struct step_keeper *k,
				      char text[RF_STEP_TEXT_BYTES]);

/* Sends a request to the daemon, and passes the rows of the reply to `row`. */
enum rf_step_result step_query(unsigned verb, const char *volume, rf_ctl_row row, void *arg,
			       char text[RF_STEP_TEXT_BYTES]);
/* Stores the epoch of this host's leadership. Fails on a standby. */
enum rf_step_result step_check_leader(const char *volume, uint64_t *epoch,
				      char text[RF_STEP_TEXT_BYTES]);

#endif
