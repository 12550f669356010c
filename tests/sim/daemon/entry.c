/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects ringfenced to the simulator, and is the only file in the shared object that is not
 * part of the daemon. It provides the entry point and reports the daemon's activity before it
 * reaches a socket. The linker redirects the daemon's calls to the __wrap_NAME functions, and
 * __real_NAME to the daemon's own functions.
 */
#include <stdlib.h>

#include "entry.h"
#include "daemon/guard/guard.h"
#include "daemon/locks/locks.h"
#include "ringfence/control.h"

int main(int argc, char **argv);

int __real_rf_daemon_start(struct daemon *d, const char *config_path, const char *socket);
int __wrap_rf_daemon_start(struct daemon *d, const char *config_path, const char *socket);
bool __wrap_rf_storage_is_responding(struct daemon *d);
int __wrap_rf_storage_wait(struct daemon *d, const char *socket, const char *why);
int __wrap_rf_helper_start(struct rf_helper *h, const char *name,
			   void (*work)(void *arg, int socket), void *arg);
int __wrap_rf_guard_connect(struct rf_helper *forker, const struct rf_guard_identity *id,
			    bool *is_new);
int __wrap_rf_job_open_directory(const char *socket);
int __wrap_rf_config_restrict_files(char *failed);
int __wrap_rf_restart_begin(struct daemon *d);
int __wrap_rf_restore_checkpoint(struct daemon *d);
void *__wrap_rf_restart_lock_checkpoint(const struct area_state *p);
void __wrap_rf_reexec_init(char **argv);
int __wrap_rf_exit_message_create(struct rf_exit_messages **messages);
void __wrap_rf_exit_message_set_net(struct rf_exit_messages *messages,
				    const struct rf_net *net);
void __wrap_rf_exit_message_set(struct rf_exit_messages *messages, unsigned area,
				unsigned which, const uint8_t *datagram, size_t len);
void __real_rf_log_decision(const struct rf_decision *d, const char *volume, const char *area,
			    struct rf_repeat_filter *repeats, char *text, size_t bytes);
void __wrap_rf_log_decision(const struct rf_decision *d, const char *volume, const char *area,
			    struct rf_repeat_filter *repeats, char *text, size_t bytes);
size_t __real_rf_aead_encrypt(struct rf_aead *s, unsigned area, uint8_t *datagram,
			      const uint8_t *message, size_t len);
size_t __wrap_rf_aead_encrypt(struct rf_aead *s, unsigned area, uint8_t *datagram,
			      const uint8_t *message, size_t len);

__attribute__((visibility("default"))) int days_main(int argc, char **argv);

int days_main(int argc, char **argv)
{
	return main(argc, argv);
}

int __wrap_rf_daemon_start(struct daemon *d, const char *config_path, const char *socket)
{
	int code = __real_rf_daemon_start(d, config_path, socket);

	if (!code)
		days_started(d);
	return code;
}

/* Simulated disks never hang before the daemon has started to use them. */
bool __wrap_rf_storage_is_responding(struct daemon *d)
{
	(void)d;
	return true;
}

/* A real daemon waits for missing quorum disks. The simulated daemon exits and is restarted. */
int __wrap_rf_storage_wait(struct daemon *d, const char *socket, const char *why)
{
	(void)d;
	(void)socket;
	(void)why;
	return RF_EXIT_IO;
}

/*
 * Creates a helper without forking. child.c calls `work` for each request, with a copy of the
 * daemon's current state.
 */
int __wrap_rf_helper_start(struct rf_helper *h, const char *name,
			   void (*work)(void *arg, int socket), void *arg)
{
	return days_helper(h, name, work, arg);
}

int __wrap_rf_guard_connect(struct rf_helper *forker, const struct rf_guard_identity *id,
			    bool *is_new)
{
	struct rf_helper guard;

	(void)forker;
	*is_new = true;
	return days_helper(&guard, RF_GUARD_NAME, NULL, (void *)id) ?: guard.fd;
}

/* These hosts keep no record of an epoch for their next daemon. */
int __wrap_rf_job_open_directory(const char *socket)
{
	(void)socket;
	return -1;
}

/* The simulated files have no modes. */
int __wrap_rf_config_restrict_files(char *)
{
	return 0;
}

/*
 * These hosts have no state holder process, so every daemon joins as a new incarnation.
 * tests/sim/core covers incarnations that resume.
 */
int __wrap_rf_restart_begin(struct daemon *d)
{
	(void)d;
	return RF_EXIT_YES;
}

int __wrap_rf_restore_checkpoint(struct daemon *d)
{
	return __wrap_rf_restart_begin(d);
}

void *__wrap_rf_restart_lock_checkpoint(const struct area_state *p)
{
	size_t bytes = rf_locks_saved_bytes(&p->area.super);

	return bytes ? calloc(1, bytes) : NULL;
}

void __wrap_rf_reexec_init(char **argv)
{
	(void)argv;
}

/* The simulated host stores the exit message, so no process is needed to send it. */
int __wrap_rf_exit_message_create(struct rf_exit_messages **messages)
{
	*messages = NULL;
	return 0;
}

void __wrap_rf_exit_message_set_net(struct rf_exit_messages *messages, const struct rf_net *net)
{
	(void)messages;
	(void)net;
}

void __wrap_rf_exit_message_set(struct rf_exit_messages *messages, unsigned area,
				unsigned which, const uint8_t *datagram, size_t len)
{
	(void)messages;
	(void)area; /* The simulation has only one area. */
	(void)which;
	days_exit_message(datagram, len);
}

void __wrap_rf_log_decision(const struct rf_decision *d, const char *volume, const char *area,
			    struct rf_repeat_filter *repeats, char *text, size_t bytes)
{
	days_decision(d);
	__real_rf_log_decision(d, volume, area, repeats, text, bytes);
}

size_t __wrap_rf_aead_encrypt(struct rf_aead *s, unsigned area, uint8_t *datagram,
			      const uint8_t *message, size_t len)
{
	days_sent(message, len);
	return __real_rf_aead_encrypt(s, area, datagram, message, len);
}
