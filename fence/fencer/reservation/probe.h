/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the functions that the probe (probe.c) shares with the array test (array_test.c). */
#ifndef RF_FENCE_FENCER_RESERVATION_PROBE_H
#define RF_FENCE_FENCER_RESERVATION_PROBE_H

#include "reservation.h"

enum rf_pr_finding {
	RF_PR_FINDING_PASS,
	RF_PR_FINDING_WARN,
	RF_PR_FINDING_FAIL,
	RF_PR_FINDING_SKIP
};

struct rf_pr_probe {
	const struct rf_pr_ops *ops;
	void *dev;
	const char *name;
	/*
	 * `key` is the temporary reservation key that the test registers on the first I/O path
	 * of the device. Each further path uses the next higher number (see
	 * rf_pr_key_for_test()).
	 */
	uint64_t key;
	/* Report one finding. `advice` is the suggested action, or NULL if there is none. */
	void (*report_finding)(enum rf_pr_finding finding, const char *text,
			       const char *advice);
	/*
	 * Report the key of the reservation holder, or 0 if the device is not reserved. This
	 * callback may be NULL.
	 */
	void (*report_holder)(uint64_t key);
	/* Report one registration. This callback may be NULL. */
	void (*report_key)(uint64_t key);
	/* Report a result for the calling program, such as "ABORT". This callback may be NULL.
	 */
	void (*report_fact)(const char *name, unsigned value);
	bool is_pool; /* If true, the device is tested for use in a pool. */
};

/*
 * Test the reservation support of a device and report the findings. The probe registers test
 * keys and removes them again. It reserves nothing and changes no other key.
 */
void rf_pr_probe_device(const struct rf_pr_probe *t);

struct probe_run {
	const struct rf_pr_probe *probe;
	uint64_t id[RF_PR_PATHS_MAX];
	/* `register_status` holds the result of the REGISTER on each path. */
	enum rf_pr_status register_status[RF_PR_PATHS_MAX];
	unsigned path_count;
	struct rf_pr_state state;
	/* A reservation command has had no clear result, so wrong keys are no evidence. */
	bool is_disturbed;
};

void rf_pr_probe_report(const struct probe_run *r, enum rf_pr_finding finding,
			const char *advice, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
void rf_pr_probe_report_fact(const struct probe_run *r, const char *name, unsigned value);
const char *rf_pr_describe_status(enum rf_pr_status s);
/* Fill in the paths. Report a failure and return false if there is none. */
bool rf_pr_probe_list_paths(struct probe_run *r);
/* Send a command, and repeat it after a unit attention. */
enum rf_pr_status rf_pr_probe_send(const struct probe_run *r, unsigned path,
				   enum rf_pr_verb verb, uint64_t own, uint64_t other);
/* Read the keys and the reservation through one path into r->state. */
enum rf_pr_status rf_pr_probe_read(struct probe_run *r, unsigned path);

/* Implement `ringfence-fencer --examine`. Return 0 or -errno, with a message in `reply`. */
int rf_pr_examine(char *const *params, struct rf_fence_reply *reply);

#endif
