/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a thread that ends an epoch when the quorum disks show that a newer epoch exists or that
 * the leader has given up the epoch.
 *
 * Normally the next leader ends the old epoch on this server. That does not happen if the next
 * leader uses another server or another fence, and a hung daemon does not end its own epoch.
 * This thread limits how long the clients of such an epoch can write.
 *
 * The thread is an extra safeguard and not part of the fencing guarantee, because the server
 * may be unable to read the quorum disks and no node waits for the thread.
 */
#include <signal.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/clock.h"
#include "plugin.h"
#include "ringfence/error.h"

#define INTERVAL_S 1

static pthread_t thread;
static bool is_running;
static atomic_bool should_stop;
static pthread_mutex_t stop_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t stop_requested = PTHREAD_COND_INITIALIZER;

static void check_volume_claim(struct rf_target *t, struct rf_volume *v)
{
	struct rf_epoch_lock_view view = rf_volume_get_view(v);
	struct rf_claim_read claim;

	if (view.state != RF_EPOCH_LOCK_SERVING || !atomic_load(&v->connections))
		return;
	rf_migrate_read_claim(t, v->number, &view.owner, false, &claim);
	if (claim.result == RF_CLAIM_READ_SUPERSEDED || claim.result == RF_CLAIM_READ_RELEASED)
		rf_volume_end_epoch(t, v, &view.owner);
}

/* Wait for the next check. Returns false if the thread must stop. */
static bool wait_interval(void)
{
	const struct timespec until = rf_make_deadline(INTERVAL_S * 1000);

	pthread_mutex_lock(&stop_lock);
	while (!atomic_load(&should_stop) &&
	       !pthread_cond_clockwait(&stop_requested, &stop_lock, CLOCK_MONOTONIC, &until))
		;
	pthread_mutex_unlock(&stop_lock);
	return !atomic_load(&should_stop);
}

static void *run_claim_monitor(void *target)
{
	struct rf_target *t = target;

	while (wait_interval())
		for (unsigned i = 0; i < t->volumes && !atomic_load(&should_stop); i++)
			check_volume_claim(t, &t->volume[i]);
	return NULL;
}

int rf_monitor_start(struct rf_target *t)
{
	sigset_t all, before;
	int rc;

	/* Block all signals in the new thread, because nbdkit handles them. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	rc = pthread_create(&thread, NULL, run_claim_monitor, t);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	is_running = !rc;
	if (rc)
		nbdkit_error("Failed to start the thread that monitors the quorum disks for "
			     "leader changes: %s",
			     rf_error_text(rc));
	return rc ? -1 : 0;
}

void rf_monitor_stop(void)
{
	pthread_mutex_lock(&stop_lock);
	atomic_store(&should_stop, true);
	pthread_cond_signal(&stop_requested);
	pthread_mutex_unlock(&stop_lock);
	if (is_running)
		pthread_join(thread, NULL);
	is_running = false;
}
