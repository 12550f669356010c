/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements address_keeper.h. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "address.h"
#include "address_keeper.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/service/stop/addresses.h"

#define ROUND_MS 1000u
#define ROUND_MS_MIN 500u
#define LIFETIME_S_MIN 2u
/* A previous leader whose address was permanent answers until systemd kills its daemon. */
#define ANNOUNCE_MS 30000

struct address_keeper {
	const struct rf_service *service;
	uint32_t lifetime_s, round_ms;
	int query; /* Holds the connection on which a reply is due, or -1. */
	/* Holds /proc/PID/maps of the daemon that has replied last, or -1. */
	int daemon_maps;
	long long lease_end_ms; /* Holds the deadline of the lease in that reply. */
	long long announce_ms, announce_until_ms;
	struct step_announcer announcer;
};

enum daemon_answer { DAEMON_SILENT, DAEMON_LEADS, DAEMON_FOLLOWS };

/* A daemon may pause just before a renewal, and for as long as the standbys tolerate. */
uint32_t step_address_lifetime(uint32_t takeover_ms)
{
	return takeover_ms ? MAX(howmany(takeover_ms + ROUND_MS_MIN, 1000u), LIFETIME_S_MIN)
			   : 0;
}

static void close_query(struct address_keeper *k)
{
	close(k->query);
	k->query = -1;
}

static void send_query(struct address_keeper *k)
{
	struct rf_ctl_request q = {.verb = RF_CTL_VOLUME};

	k->query = rf_ctl_connect_within(rf_step_socket, 0);
	strcpy(q.volume, k->service->volume);
	if (k->query >= 0 &&
	    (setsockopt(k->query, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)) ||
	     rf_ctl_send(k->query, &q, NULL, 0)))
		close_query(k);
}

/* The listening socket outlives a restart, so SO_PEERCRED would name an earlier daemon. */
static void note_replying_daemon(struct address_keeper *k)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct ucred))];
	struct msghdr m = {.msg_control = control, .msg_controllen = sizeof(control)};
	struct ucred sender;

	if (recvmsg(k->query, &m, MSG_PEEK | MSG_DONTWAIT) < 0 || !CMSG_FIRSTHDR(&m))
		return;
	memcpy(&sender, CMSG_DATA(CMSG_FIRSTHDR(&m)), sizeof(sender));
	if (!sender.pid)
		return;
	if (k->daemon_maps >= 0)
		close(k->daemon_maps);
	k->daemon_maps =
		open(rf_record_path("/proc/%d/maps", (int)sender.pid), O_RDONLY | O_CLOEXEC);
}

/*
 * While the daemon restarts, the state holder keeps its socket open, and the standbys wait
 * until the lease ends. An open file of /proc/PID/maps has no contents after the process has
 * exited or called execve(2) (m_start() in fs/proc/task_mmu.c), unlike that of a daemon that
 * hangs.
 */
static bool is_daemon_restarting(const struct address_keeper *k)
{
	char byte;

	return k->query >= 0 && k->daemon_maps >= 0 && rf_boot_ms() < k->lease_end_ms &&
	       pread(k->daemon_maps, &byte, 1, 0) <= 0;
}

/* A query that gets no reply stays open, so that a slow daemon is not taken for a hung one. */
static enum daemon_answer ask_daemon(struct address_keeper *k)
{
	union rf_ctl_packet p;
	int rc;

	if (k->query < 0)
		send_query(k);
	if (k->query < 0 || poll(&(struct pollfd){.fd = k->query, .events = POLLIN}, 1,
				 (int)k->round_ms / 2) < 1)
		return DAEMON_SILENT;
	note_replying_daemon(k);
	rc = rf_ctl_receive(k->query, &p, 0);
	close_query(k);
	if (rc > 0 && p.h.kind == RF_CTL_ROW_VOLUME) {
		k->lease_end_ms = rf_boot_ms() + p.volume.lease_left_ms;
		return p.volume.role == RF_ROLE_ACTIVE ? DAEMON_LEADS : DAEMON_FOLLOWS;
	}
	send_query(k); /* A restart may have closed the connection. */
	return DAEMON_SILENT;
}

/* Returns true, and stores its interface, if this host has the address afterwards. */
static bool keep_address(struct address_keeper *k, const struct rf_service_address *a,
			 bool may_restore, char interface[IF_NAMESIZE])
{
	const int found = rf_address_find(a, interface);
	char text[RF_INTERFACE_TEXT_BYTES];

	if (found > 0 && k->lifetime_s)
		step_address_put(a, interface, k->lifetime_s);
	if (found || !may_restore)
		return found > 0;
	if (rf_interface_select(a, k->service->interface, interface, text) ||
	    step_address_put(a, interface, k->lifetime_s))
		return false;
	fprintf(stderr, "The address %s had disappeared and was added to %s again.\n", a->text,
		interface);
	k->announce_until_ms = rf_boot_ms() + ANNOUNCE_MS;
	return true;
}

static void keep_addresses(struct address_keeper *k, bool is_confirmed)
{
	const struct rf_service *s = k->service;
	const long long now_ms = rf_boot_ms();
	const bool is_due = is_confirmed && now_ms >= k->announce_ms;
	char interface[IF_NAMESIZE];

	for (const struct rf_service_address *a = s->address; a < s->address + s->addresses;
	     a++)
		if (keep_address(k, a, is_confirmed, interface) && is_due &&
		    now_ms < k->announce_until_ms)
			step_address_announce(&k->announcer, a, interface);
	if (is_due)
		k->announce_ms = now_ms + ROUND_MS - ROUND_MS_MIN / 2;
}

static void serve_addresses(void *keeper)
{
	struct address_keeper *k = keeper;
	enum daemon_answer answer;

	rf_raise_priority();
	do {
		const long long next_ms = rf_boot_ms() + k->round_ms;
		long long left_ms;

		answer = ask_daemon(k);
		if (answer == DAEMON_LEADS ||
		    (answer == DAEMON_SILENT && is_daemon_restarting(k)))
			keep_addresses(k, answer == DAEMON_LEADS);
		left_ms = next_ms - rf_boot_ms();
		if (answer != DAEMON_FOLLOWS && left_ms > 0)
			poll(NULL, 0, (int)left_ms);
	} while (answer != DAEMON_FOLLOWS);
	for (unsigned i = 0; i < k->service->addresses; i++)
		rf_address_drop(&k->service->address[i]);
}

enum rf_step_result step_address_keeper_start(const struct rf_service *s, uint32_t takeover_ms,
					      char text[RF_STEP_TEXT_BYTES])
{
	const uint32_t lifetime_s = step_address_lifetime(takeover_ms);
	struct address_keeper k = {
		.service = s,
		.lifetime_s = lifetime_s,
		.round_ms =
			lifetime_s ? MIN(lifetime_s * 1000 - takeover_ms, ROUND_MS) : ROUND_MS,
		.query = -1,
		.daemon_maps = -1,
		.announce_until_ms = rf_boot_ms() + ANNOUNCE_MS};
	const struct step_keeper keeper = {
		.name = "ringfence-addr",
		.lock = rf_service_record(s->volume, s->name, "keeper"),
		.serve = serve_addresses,
		.ctx = &k};

	return step_start_keeper(&keeper, text);
}
