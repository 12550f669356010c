/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps hosts from fencing each other (rules FENCED_CALLER and FENCE_RACE). A stop request
 * cannot be withdrawn, so the winner must be known before either host writes one.
 */
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/lib/fence/stop_request.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/common/tool.h"

#define TURN_NS (FENCE_TURN_MS * RF_MS_NS)
#define POLL_MS 100u

/*
 * Reads the caller's mailbox, and restarts or keeps the wait that ends at *turn_ns if another
 * host has announced a request. Returns an exit code if the caller is or may be fenced.
 */
static int check_caller(struct stop_request *s, uint64_t *turn_ns)
{
	struct mailbox_state box;
	struct rf_slot slot;

	if (!s->caller)
		return 0;
	if (!mailbox_read_node(&s->set, s->caller, &box, &slot))
		return fail(
			RF_EXIT_CANNOT_TELL,
			"Node %u is NOT stopped. Failed to read the slot or mailbox of this "
			"host (node %u), which may itself be fenced. Run `ringfence verify`.",
			s->node, s->caller);
	if (mailbox_is_fenced(&box, &slot))
		return fail(
			RF_EXIT_UNSAFE,
			"Node %u is NOT stopped, because this host (node %u) has itself been "
			"fenced. Use another host, or restart ringfenced on this host first.",
			s->node, s->caller);
	for (unsigned i = 0; s->is_announced && i < s->set.count; i++) {
		const struct rf_mailbox *m = &box.announcement[i];

		if (!m->from || m->unix_ns == s->rival_unix_ns[i])
			continue;
		s->rival_unix_ns[i] = m->unix_ns;
		if (mailbox_read_slot(&s->set, m->from, &slot) &&
		    slot.incarnation != m->incarnation)
			continue;
		note("Node %u is about to fence this host. Waiting for the result.", m->from);
		if (s->caller > s->node)
			*turn_ns = rf_boot_ns() + 3 * TURN_NS;
		else if (!*turn_ns)
			*turn_ns = rf_boot_ns() + TURN_NS;
	}
	return 0;
}

/* Announces the request in the node's mailbox, unless the node is already fenced or unused. */
static int announce_request(struct stop_request *s)
{
	struct mailbox_state box;
	struct rf_mailbox m = {.from = s->caller, .unix_ns = rf_unix_ns()};
	struct stop_request caller = {.set = s->set, .node = s->caller};
	int rc = stop_request_read_slot(&caller) ?: stop_request_read_slot(s);

	mailbox_read(&s->set, s->node, &box);
	if (rc || !s->slot.incarnation || mailbox_is_fenced(&box, &s->slot))
		return rc;
	/* No daemon acts on this record, because the incarnation is not one of the node's. */
	m.incarnation = caller.slot.incarnation;
	m.order = box.stops ? RF_ORDER_STOP : RF_ORDER_NONE;
	m.seq = box.seq ?: 1;
	m.maintenance = box.maintenance;
	s->is_announced = true;
	return stop_request_check_written(s, mailbox_write(&s->set, s->node, &m));
}

int fence_race_win(struct stop_request_set *all, uint64_t until_ns)
{
	uint64_t turn_ns = 0;
	int rc = 0;

	for (unsigned i = 0; i < all->count && !rc; i++)
		rc = check_caller(&all->area[i], &turn_ns);
	for (unsigned i = 0; i < all->count && !rc; i++)
		rc = all->area[i].caller ? announce_request(&all->area[i]) : 0;
	for (;; tool_sleep_ms(POLL_MS)) {
		uint64_t read_ns = rf_boot_ns();

		for (unsigned i = 0; i < all->count && !rc; i++)
			rc = check_caller(&all->area[i], &turn_ns);
		if (rc || read_ns >= turn_ns)
			return rc;
		if (read_ns >= until_ns)
			return fail(RF_EXIT_TIMED_OUT,
				    "Node %u is NOT stopped. Timed out waiting for the other "
				    "host's attempt. Use a longer --timeout.",
				    all->area[0].node);
		worker_extend_deadline(turn_ns + TURN_NS);
	}
}
