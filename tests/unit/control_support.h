/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides a real control socket, a mock daemon with the volumes "a" and "b", and test clients.
 */
#ifndef RF_TESTS_UNIT_CONTROL_SUPPORT_H
#define RF_TESTS_UNIT_CONTROL_SUPPORT_H

#include "daemon/control/server.h"

#define LIMIT_MS 20000

extern char control_dir[64], control_path[96], control_err[256];
extern struct rf_control *control;
extern const struct rf_control_ops control_ops;

/* Holds the mock daemon's state and records the requests that it has received. */
struct control_fixture {
	enum rf_role role[2];
	uint64_t epoch[2];
	uint32_t verb, verb_volume, verb_node;
	int refuse;
	uint32_t best; /* This is the best handover target, or 0 if no node is eligible. */
	unsigned quiet;
	uint32_t quiet_volume;
	uint64_t quiet_epoch;
	unsigned rows;  /* A streamed status has this many steps of one row. */
	unsigned steps; /* Counts the steps that the server has requested. */
	unsigned reads;
	bool read_is_pending;
	unsigned changes;
	uint32_t change_result; /* The next change request returns this result. */
	size_t change_bytes;
	uint8_t change_first;
};
extern struct control_fixture test_env;

/* Holds the last packet that a client received. */
union control_packet {
	struct rf_ctl_metric metric;
	struct rf_ctl_head h;
	struct rf_ctl_done done;
	struct rf_ctl_event event;
	struct rf_ctl_lease volume;
	struct rf_ctl_data data;
	struct rf_ctl_obstacles obstacles;
	char bytes[8192];
};
extern union control_packet got;

int control_setup(void **state);
int control_teardown(void **state);
int control_open_client(void);
/*
 * Receives the next packet into `got`. Returns its kind, or 0 if the server closed the
 * connection.
 */
unsigned control_next(int fd);
struct rf_ctl_request control_init_request(uint32_t verb, const char *volume);
void control_query(int fd, const struct rf_ctl_request *q);
unsigned control_code_of(int fd, uint32_t verb, const char *volume);
/* Runs the server until it is idle, then asserts that the client has nothing to read. */
void control_expect_nothing(int fd);

#endif
