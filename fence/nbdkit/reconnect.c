/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rejects late writes from a client's old connection after the client has reconnected in the
 * same epoch. When a client closes its socket during a network outage, its kernel continues to
 * retransmit the queued requests. They can arrive after the reconnect, and would overwrite
 * newer data.
 *
 * NBD does not identify clients, so the server cannot distinguish an abandoned connection from
 * a working one. Each device therefore has one writer, which is the most recently opened
 * connection that has written or has asked to be the writer. Older connections can only read.
 * A client that reconnects with RF_CONN_RESUME keeps its place in that order, also across a
 * restart of the server. Otherwise its repeated writes would replace those of a later client.
 */
#include <sodium.h>
#include <time.h>

#include "plugin.h"

/*
 * Replies to refused requests are spaced by this interval. nbdkit 1.32.5 can abort if two
 * threads reply to a closed socket at once (the assertion in raw_send_socket(),
 * server/connections.c).
 */
#define REPLY_SPACING_NS 10000000

/* Each client gets this many serial numbers, one for each of its connections. */
#define SERIALS_PER_CLIENT (1ull << 28)

void rf_writer_start_order(struct rf_volume *v, uint64_t newest_client)
{
	if (!newest_client) {
		/* No client of a lost order may match a client of the new one. */
		randombytes_buf(&newest_client, sizeof(newest_client));
		newest_client = newest_client / 2 / SERIALS_PER_CLIENT * SERIALS_PER_CLIENT;
	}
	atomic_store(&v->newest_client, newest_client);
	for (uint32_t i = 0; i < v->devices; i++)
		atomic_store(&v->device[i].newest_writer,
			     newest_client + SERIALS_PER_CLIENT - 1);
}

bool rf_writer_init(struct rf_export *e, uint64_t serial)
{
	atomic_ullong *newest = &e->volume->newest_client;

	e->writer.lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	e->writer.serial =
		serial ?: atomic_fetch_add(newest, SERIALS_PER_CLIENT) + SERIALS_PER_CLIENT;
	return !serial || (serial % SERIALS_PER_CLIENT &&
			   serial < atomic_load(newest) + SERIALS_PER_CLIENT);
}

/*
 * Marks this connection as the newest writer of the device, and waits for the writes of older
 * connections that are in progress.
 */
static void register_writer(struct rf_export *e)
{
	unsigned long long newest = atomic_load(&e->device->newest_writer);

	while (newest < e->writer.serial &&
	       !atomic_compare_exchange_weak(&e->device->newest_writer, &newest,
					     e->writer.serial))
		;
	rf_epoch_lock_drain(&e->volume->epoch_lock);
	atomic_store(&e->writer.is_registered, true);
}

bool rf_writer_is_checked(const struct rf_export *e, bool is_write)
{
	if (!is_write)
		return !atomic_load(&e->writer.is_replaced);
	return atomic_load(&e->writer.is_registered) &&
	       e->writer.serial == atomic_load(&e->device->newest_writer);
}

bool rf_writer_check(struct rf_export *e)
{
	const struct timespec spacing = {.tv_nsec = REPLY_SPACING_NS};
	struct rf_writer *w = &e->writer;

	pthread_mutex_lock(&w->lock);
	if (!atomic_load(&w->is_registered))
		register_writer(e);
	if (atomic_load(&w->is_replaced))
		nanosleep(&spacing, NULL);
	else if (!rf_writer_is_checked(e, true))
		atomic_store(&w->is_replaced, true);
	pthread_mutex_unlock(&w->lock);
	return !atomic_load(&w->is_replaced);
}
