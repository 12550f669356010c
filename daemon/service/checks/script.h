/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the shell scripts of profiles and service files. PROFILES in ringfence-services(7) lists
 * their environment. The caller must have one thread, and must not ignore SIGCHLD.
 */
#ifndef RF_DAEMON_SERVICE_CHECKS_SCRIPT_H
#define RF_DAEMON_SERVICE_CHECKS_SCRIPT_H

#include "profile.h"

#define RF_SCRIPT_OUTPUT_BYTES 4096u
#define RF_SCRIPT_MESSAGE_BYTES 240u
#define RF_PROFILE_PORTS_MAX 16u
/* The shell exits with these statuses if it cannot execute or find a program. */
#define RF_SCRIPT_CANNOT_EXECUTE 126
#define RF_SCRIPT_NOT_FOUND 127

/* Holds the results of the keys `instance` and `ports`, which the other scripts receive. */
struct rf_profile_facts {
	char instance[1024];
	unsigned ports;
	uint16_t port[RF_PROFILE_PORTS_MAX];
};

struct rf_script {
	const struct rf_service *service;
	const struct rf_server_profile *profile; /* May be NULL. */
	const struct rf_profile_facts *facts;    /* May be NULL. */
	uint32_t timeout_ms;
	/* Runs the script in a mount namespace with empty mount points and its own TMPDIR. */
	bool hides_volume;

	char output[RF_SCRIPT_OUTPUT_BYTES]; /* Receives the standard output. */
	/* Receives the script's messages as a sentence, or a description of its end. */
	char message[RF_SCRIPT_MESSAGE_BYTES];
};

/* Runs `text` with /bin/sh. Returns its exit status, -ETIMEDOUT or another -errno. */
int rf_script_run(struct rf_script *run, const char *text);
/* Runs the key `instance`, and sets run->facts. Returns false, with run->message, if it fails.
 */
bool rf_script_get_instance(struct rf_script *run, struct rf_profile_facts *facts);
/* Also runs the key `ports`. A failure leaves `facts` unchanged. */
bool rf_script_get_facts(struct rf_script *run, struct rf_profile_facts *facts);

/*
 * Runs a script of a profile, such as p->data_directory, and stores the lines that it prints.
 * The service needs only its name, volume and units. Returns 0, or -errno and a message.
 */
int rf_profile_query(const struct rf_service *s, const struct rf_server_profile *p,
		     const char *text, char output[RF_SCRIPT_OUTPUT_BYTES],
		     char error[RF_SERVICE_ERROR_BYTES]);

#endif
