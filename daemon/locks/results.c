/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the holders of locks and the results of lock requests, for clients and the log. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/log/log.h"
#include "service.h"

static const struct lock_error {
	int error;
	uint32_t exit_code;
	bool names_host; /* The text follows the words "Node N (HOST)". */
	const char *text;
} lock_errors[] = {
	{0, RF_EXIT_YES, false, ""},
	{EAGAIN, RF_EXIT_NO, true, "holds the lock"},
	{EHOSTDOWN, RF_EXIT_AGAIN, true,
	 "holds the lock, does not respond, and could not be fenced. Check the fence and "
	 "maintenance mode with `ringfence status`. After a storage stall, retry."},
	{EBADMSG, RF_EXIT_BAD_DATA, true,
	 "has a corrupt lock record on the quorum disks. Run `ringfence repair`."},
	{ESTALE, RF_EXIT_LEASE_LOST, false,
	 "This host's lease has ended, so all its locks are lost. Run `ringfence status` to "
	 "see why."},
	{ENOLCK, RF_EXIT_AGAIN, false,
	 "This host has too many locks in the pool. Release other locks first."},
	{EBUSY, RF_EXIT_AGAIN, false,
	 "The program was passed over, because it was suspended or was waiting for a LUN."},
	{ENOENT, RF_EXIT_NO, false, "This host has no orphaned lock with this name."},
	{EUCLEAN, RF_EXIT_NO, false,
	 "The orphaned lock has a different mode. Adopt it in that mode."},
	{EXDEV, RF_EXIT_AGAIN, false,
	 "Another host serves this pool from other quorum disks, so this host grants no locks. "
	 "Run `ringfence status` for the hosts and the disks."},
	{EIO, RF_EXIT_IO, false,
	 "The quorum disks failed or timed out. Check the disks and their paths."},
};

void rf_locks_get_host_name(const struct rf_locks *l, uint32_t node, char name[RF_HOST_BYTES])
{
	const struct daemon *d = l->area->daemon;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(l->area->node), node, &peer);
	snprintf(name, RF_HOST_BYTES, "%s", node == d->config.node ? d->host : peer.host);
	rf_utf8_make_printable(name);
}

struct rf_ctl_holder rf_locks_describe_host(const struct rf_locks *l, uint32_t node,
					    const char *name, uint32_t mode)
{
	struct rf_ctl_holder h = {.h.kind = RF_CTL_ROW_HOLDER,
				  .node = node,
				  .mode = mode,
				  .epoch = rf_locks_get_lease(l, node).epoch};

	snprintf(h.name, sizeof(h.name), "%s", name);
	rf_locks_get_host_name(l, node, h.host);
	return h;
}

uint32_t rf_locks_get_session_pid(const struct rf_locks *l, const struct rf_lock_session *s)
{
	const struct rf_guard *g = &l->guards.guard[s - l->arbiter.owners->session];

	return g->is_closing && g->job_pid ? g->job_pid : s->pid;
}

struct rf_ctl_holder rf_locks_describe_owner(const struct rf_locks *l,
					     const struct rf_lock_owner *o)
{
	const struct rf_lock_owners *t = l->arbiter.owners;
	const struct rf_lock_session *session = rf_owners_find_session(t, o->session);
	struct rf_ctl_holder h = rf_locks_describe_host(l, l->area->daemon->config.node,
							t->name[o - t->owner], o->mode);

	h.flags = (o->is_persistent ? RF_CTL_LOCK_PERSISTENT : 0) |
		  (session ? 0 : RF_CTL_LOCK_ORPHAN);
	h.pid = session ? rf_locks_get_session_pid(l, session) : 0;
	return h;
}

/* Store the message for a result in `text`, and return its exit code. */
static uint32_t describe_result(char text[RF_CTL_TEXT_BYTES], int error,
				const struct rf_ctl_holder *h)
{
	const struct lock_error *e = lock_errors;
	char owner[48] = "";
	size_t n = 0;

	while (e->error != error && e->error != EIO)
		e++;
	if (e->names_host)
		n = (size_t)snprintf(text, RF_CTL_TEXT_BYTES, "Node %u (%s) ", h->node,
				     *h->host ? h->host : "unknown host");
	if (error != EAGAIN) {
		snprintf(text + n, RF_CTL_TEXT_BYTES - n, "%s", e->text);
		return e->exit_code;
	}
	if (h->pid)
		snprintf(owner, sizeof(owner), " for process %u", h->pid);
	snprintf(text + n, RF_CTL_TEXT_BYTES - n, "%s in %s mode%s.",
		 h->flags & RF_CTL_LOCK_WAIT ? "has an earlier request that waits for the lock"
					     : e->text,
		 rf_lock_mode_name(h->mode),
		 h->flags & RF_CTL_LOCK_ORPHAN ? " as an orphan of a program that has exited"
					       : owner);
	return e->exit_code;
}

void rf_locks_send_result(const struct rf_locks *l, uint32_t client, int error, uint32_t cursor,
			  const struct rf_ctl_holder *holder)
{
	struct rf_ctl_result row = {
		.h.kind = RF_CTL_ROW_RESULT, .error = (uint32_t)error, .cursor = cursor};
	char text[RF_CTL_TEXT_BYTES];
	uint32_t code = describe_result(text, error, holder);

	rf_control_send_row(l->area->daemon->control, client, &row, sizeof(row));
	rf_control_finish_request(l->area->daemon->control, client, code, "%s", text);
}

/* Escape the bytes that would end the value of a log key. `out` needs 4 bytes for each byte. */
static const char *escape_log_value(char *out, const char *value)
{
	char *at = out;

	for (; *value; value++)
		if (strchr(" \"\\", *value))
			at += snprintf(at, 5, "\\x%02x", (unsigned char)*value);
		else
			*at++ = *value;
	*at = 0;
	return rf_utf8_make_printable(out);
}

void rf_locks_report_outcome(void *locks, uint32_t client, const struct rf_ctl_lock_arg *lock,
			     const struct rf_lock_outcome *o)
{
	char name[4 * RF_LOCK_NAME_BYTES], host[4 * RF_HOST_BYTES], text[RF_CTL_TEXT_BYTES];
	struct rf_ctl_holder holder = {0};
	struct rf_locks *l = locks;

	if (o->owner)
		holder = rf_locks_describe_owner(l, o->owner);
	else if (o->node || o->is_waiter)
		holder = rf_locks_describe_host(l, o->node ?: l->area->daemon->config.node,
						lock->name, o->mode);
	holder.flags |= o->is_waiter ? RF_CTL_LOCK_WAIT : 0;
	if (holder.node && !o->is_interim)
		rf_control_send_row(l->area->daemon->control, client, &holder, sizeof(holder));
	if (!o->is_interim)
		rf_locks_send_result(l, client, o->error, 0, &holder);
	if (o->error == ENOLCK || (!o->error && lock->mode == RF_MODE_NONE))
		l->area->is_lock_table_full = o->error;
	if (lock->mode == RF_MODE_NONE || lock->flags & RF_CTL_LOCK_ORPHAN ||
	    ((o->error == EAGAIN || o->error == EBUSY) && lock->flags & RF_CTL_LOCK_WAIT))
		return;
	l->counters.acquired += !o->error;
	l->counters.conflicts += o->error == EAGAIN;
	l->counters.failures += o->error && o->error != EAGAIN;
	if (!o->error)
		return;
	describe_result(text, o->error, &holder);
	rf_log(o->error == EAGAIN ? RF_LOG_INFO : RF_LOG_WARNING,
	       "%s pool=%s lock=%s requested=%s node=%u host=%s msg=\"Failed to acquire the "
	       "lock. %s\"",
	       o->error == EAGAIN ? "lock-conflict" : "lock-failed", l->name,
	       escape_log_value(name, lock->name), rf_lock_mode_name(lock->mode), holder.node,
	       escape_log_value(host, *holder.host ? holder.host : "-"), text);
}
