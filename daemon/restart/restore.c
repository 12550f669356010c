/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes over the checkpoint and the descriptors from the previous daemon's state holder process
 * at startup. Without them, it takes over the pools that the state file has kept.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/client.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/locks/locks.h"
#include "daemon/stop/daemon_side.h"
#include "checkpoint.h"

/* Time to wait for a previous daemon that was signalled but has not exited yet. */
#define EXIT_WAIT_NS (300 * RF_MS_NS)
#define TICK_NS (RF_HOLDER_CHECK_MS * RF_MS_NS)
#define NO_INDEX UINT32_MAX

struct restore_context {
	struct daemon *daemon;
	struct rf_helper holder;
	/* A private copy of the previous daemon's checkpoint. */
	struct rf_daemon_checkpoint *old;
	size_t old_bytes;
	struct rf_handoff_set taken;
	/*
	 * These arrays map the previous daemon's area and volume indexes to this daemon's, or
	 * to NO_INDEX.
	 */
	uint32_t area[RF_AREAS_MAX], volume[RF_CONFIG_VOLUMES_MAX];
	/*
	 * True if a file descriptor of the previous daemon was not received during the restart,
	 * although the saved state lists it.
	 */
	bool broken;
	bool is_from_file; /* The checkpoint is from the state file, and has no descriptors. */
	bool is_restored;
	/* A kept pool whose configuration has none of its saved LUNs, or NULL. */
	const struct rf_config_volume *changed_pool;
};

/*
 * Returns true if the daemon that created the restart socket is still running. SO_PEERCRED
 * identifies that daemon, because it called listen(2) (see unix(7)).
 */
static bool is_old_daemon_alive(int fd)
{
	struct ucred credentials = {0};
	socklen_t bytes = sizeof(credentials);
	bool is_alive;
	int daemon;

	getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &bytes);
	if (credentials.uid != geteuid())
		return true; /* Never take over the state of another user's daemon. */
	/* After execve(2), the previous daemon had the PID of this process (reexec.c). */
	daemon = credentials.pid == getpid() ? -1 : pidfd_open(credentials.pid, 0);
	if (daemon < 0)
		return false;
	is_alive = !rf_wait_readable(daemon, rf_boot_ns() + EXIT_WAIT_NS);
	close(daemon);
	return is_alive;
}

/*
 * Connects to the previous daemon's state holder process and returns the socket, or -1 if none
 * is waiting. If the previous daemon is still running, that is detected later, when the control
 * socket is opened.
 */
static int connect_to_holder(const struct daemon *d)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	const char *path = rf_restart_path(d, "restart");
	int fd;

	if (strlen(path) >= sizeof(to.sun_path))
		return -1;
	strcpy(to.sun_path, path);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 ||
	    (connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 && !is_old_daemon_alive(fd)))
		return fd;
	close(fd);
	return -1;
}

/*
 * Receives the next message from the state holder process and returns its type. Returns 0 if
 * that process has exited or this daemon was asked to stop. Every wait in the state holder has
 * a time limit, and a state holder that does not run is killed.
 */
static uint32_t receive_handoff(struct restore_context *a, struct rf_handoff *m, int *fd)
{
	static const char status_text[] =
		"waiting for ringfence-will, a helper process of the previous daemon, to stop "
		"this node's writes to the volumes that the previous daemon led";
	struct signalfd_siginfo info;

	*fd = -1;
	for (unsigned ticks = 0; !rf_wait_readable(a->holder.fd, rf_boot_ns() + TICK_NS);
	     ticks++) {
		if (!ticks)
			rf_log(RF_LOG_INFO, "restart: %s", status_text);
		rf_sd_notify_status("%s", status_text);
		rf_sd_notify_extend_timeout(10000);
		rf_holder_check(a->holder.fd);
		while (read(a->daemon->signal_fd, &info, sizeof(info)) > 0)
			a->daemon->leaving |= info.ssi_signo != SIGHUP;
		if (a->daemon->leaving)
			return 0;
	}
	return rf_packet_try_receive(a->holder.fd, m, sizeof(*m), fd, 1) == sizeof(*m) ? m->type
										       : 0;
}

static bool is_checkpoint_valid(const struct rf_daemon_checkpoint *k, size_t bytes)
{
	bool good = k->areas <= RF_AREAS_MAX && k->volumes <= RF_CONFIG_VOLUMES_MAX &&
		    sizeof(*k) + k->volumes * sizeof(*k->volume) <= bytes;

	for (uint32_t i = 0; good && i < k->areas; i++)
		good = k->area[i].volumes <= RF_VOLUMES_MAX && k->area[i].offset < bytes &&
		       k->area[i].offset + 2 * rf_core_checkpoint_bytes(k->area[i].volumes) <=
			       bytes;
	for (uint32_t i = 0; good && i < k->volumes; i++)
		good = k->volume[i].area < k->areas &&
		       k->volume[i].number < k->area[k->volume[i].area].volumes;
	for (uint32_t i = 0; good && i < RF_CONTROL_SLOTS; i++)
		good = k->control.client[i].fd < 0 ||
		       k->control.client[i].volume < (int32_t)k->volumes;
	return good;
}

static bool read_checkpoint(struct restore_context *a, int file)
{
	struct stat st;

	if (fstat(file, &st) != 0 || (size_t)st.st_size < sizeof(*a->old))
		return false;
	a->old_bytes = (size_t)st.st_size;
	a->old = malloc(a->old_bytes);
	return a->old && pread(file, a->old, (size_t)st.st_size, 0) == st.st_size &&
	       is_checkpoint_valid(a->old, (size_t)st.st_size);
}

static bool is_new_area_of(const struct area_state *p, const struct rf_saved_area *saved)
{
	return p->area.is_migrating && rf_uuid_equal(p->area.super.predecessor, saved->id) &&
	       saved->volumes <= p->area.super.volumes;
}

static bool has_same_fence(const struct rf_saved_volume *a, const struct rf_saved_volume *b)
{
	return !memcmp(a->fence_digest, b->fence_digest, sizeof(a->fence_digest));
}

static bool is_saved_lun(const struct rf_saved_luns *saved, const char *path)
{
	const dev_t device = rf_block_device_number(path);

	for (uint32_t i = 0; device && i < saved->count && i < RF_DEVICES_MAX; i++)
		if (saved->device[i] == device)
			return true;
	return false;
}

/*
 * Limits the running configuration of the pool `p` to the LUNs on which this host has its key.
 * A reload adds the others after the resume (rule ADD_DEVICES). Returns false if no LUN
 * remains, because this daemon could then free locks under which the host still writes.
 */
static bool keep_saved_luns(const struct restore_context *a, uint32_t old_index,
			    const struct area_state *p)
{
	const struct rf_saved_luns *saved = rf_checkpoint_luns(a->old, a->old_bytes, old_index);
	struct daemon *d = p->daemon;
	const uint32_t lease = p->config_index[rf_host_lease_of(d->config.node)];
	struct rf_config_volume *v = &d->config.volume[lease];
	uint32_t kept = 0;

	for (uint32_t i = 0; i < a->old->volumes; i++)
		if (a->old->volume[i].area == old_index &&
		    has_same_fence(&a->old->volume[i], &d->restart->checkpoint->volume[lease]))
			return true;
	for (uint32_t i = 0; i < v->devices; i++)
		if (is_saved_lun(saved, rf_config_device(&d->config, v, i)))
			memmove((char *)rf_config_device(&d->config, v, kept++),
				rf_config_device(&d->config, v, i), RF_CONFIG_PATH_BYTES);
	if (!kept)
		return false;
	d->restart->has_deferred_luns |= kept < v->devices;
	v->devices = kept;
	rf_checkpoint_store_luns(d->restart, p);
	return true;
}

/* Returns true if this daemon may continue a saved area in its area `p`. */
static bool may_take_area(struct restore_context *a, uint32_t old_index,
			  const struct area_state *p)
{
	const struct rf_core_checkpoint *saved = rf_checkpoint_current_core(a->old, old_index);
	struct rf_area_id id = p->area.super.id;
	struct rf_slot slot;

	if (!rf_checkpoint_is_kept(saved))
		return !a->is_from_file;
	/* During `ringfence change`, the saved slot belongs to the preceding area. */
	memcpy(id.area, a->old->area[old_index].id, RF_UUID_BYTES);
	/* The holders of the locks do not survive a reboot, but the file might. */
	if (!p->is_kept ||
	    rf_slot_decode(saved->slot, &id, p->daemon->config.node, &slot) != RF_RECORD_OK ||
	    !rf_uuid_equal(slot.boot_id, p->daemon->boot_id))
		return false;
	if (keep_saved_luns(a, old_index, p))
		return true;
	a->changed_pool = rf_config_find_pool(&p->daemon->config, p->index);
	return false;
}

static void match_areas(struct restore_context *a, const struct rf_daemon_checkpoint *current)
{
	for (uint32_t i = 0; i < a->old->areas; i++) {
		const struct rf_saved_area *saved = &a->old->area[i];

		a->area[i] = NO_INDEX;
		for (uint32_t k = 0; k < current->areas; k++)
			if ((rf_uuid_equal(saved->id, current->area[k].id) &&
			     saved->volumes == current->area[k].volumes) ||
			    is_new_area_of(a->daemon->area_state[k], saved))
				a->area[i] = may_take_area(a, i, a->daemon->area_state[k])
						     ? k
						     : NO_INDEX;
		a->taken.areas |= (uint32_t)(a->area[i] != NO_INDEX) << i;
	}
}

/*
 * Maps each volume in the previous daemon's saved state to its index in the current
 * configuration. A volume is not taken over if this node can currently write to it and its
 * fence settings have changed, unless it is a kept host lease. Returns true if every volume has
 * the same configuration index as before the restart.
 */
static bool match_volumes(struct restore_context *a, const struct rf_daemon_checkpoint *current)
{
	bool same = true;

	for (uint32_t i = 0; i < a->old->volumes; i++) {
		const struct rf_saved_volume *saved = &a->old->volume[i];
		uint32_t area = a->area[saved->area];
		uint32_t k = area == NO_INDEX
				     ? NO_INDEX
				     : a->daemon->area_state[area]->config_index[saved->number];

		if (k != NO_INDEX && rf_checkpoint_leadership(a->old, i)->open &&
		    !has_same_fence(saved, &current->volume[k]) &&
		    !rf_checkpoint_is_kept(rf_checkpoint_current_core(a->old, saved->area)))
			k = NO_INDEX;
		a->volume[i] = k;
		rf_bit_set(a->taken.volumes, i, k != NO_INDEX);
		same &= k == i;
	}
	return same;
}

/*
 * Returns true if the saved state has a part that this daemon would misread: a fencer that
 * cannot flush the page cache, or lock writes in flight without their disks.
 */
static bool is_too_old(const struct restore_context *a)
{
	for (uint32_t i = 0; !a->is_from_file && i < a->old->volumes; i++)
		if (rf_checkpoint_leadership(a->old, i)->open &&
		    !rf_fencer_can_resume(&a->old->volume[i].fencer))
			return true;
	for (uint32_t i = 0; i < a->old->areas; i++) {
		const struct rf_core_checkpoint *core = rf_checkpoint_current_core(a->old, i);

		if (core->other_in_flight & RF_LOCK_WRITE_IN_FLIGHT && !core->locks_in_flight)
			return true;
	}
	return false;
}

/*
 * Selects which quorum areas and volumes to take over from the previous daemon's saved state.
 * Returns NULL on success, or the reason why none of the state can be used.
 *
 * The previous daemon's process for running hook scripts is kept only if hooks are still
 * running. Otherwise it is replaced, so that the new daemon's executable and privileges apply.
 */
static const char *select_restorable_state(struct restore_context *a, uint32_t version,
					   int file)
{
	const struct rf_restart *r = a->daemon->restart;
	bool same;

	if (!r)
		return "the quorum disks cannot be opened yet";
	if (version != RF_CHECKPOINT_VERSION)
		return "this version of ringfenced does not support the format of the saved "
		       "state";
	if (!read_checkpoint(a, file))
		return "the saved state is unreadable or invalid";
	if (is_too_old(a))
		return "that daemon or one of its fencers is older than version 0.3.0";
	if (a->old->node != r->checkpoint->node)
		return "the node-id has changed";
	match_areas(a, r->checkpoint);
	same = match_volumes(a, r->checkpoint);
	a->taken.hooks = a->old->hooks_pending && !a->is_from_file;
	if (a->taken.hooks && (!same || a->old->hooks_version != rf_hooks_version()))
		return "the volumes, their fence settings or the ringfence version have "
		       "changed "
		       "while hook scripts of the previous daemon are still running";
	return a->taken.areas ? NULL
			      : "every quorum area that the previous daemon used was removed "
				"from the configuration or was reconfigured without this node";
}

static void receive_handoff_fd(int32_t *fd, void *ctx)
{
	struct restore_context *a = ctx;
	uint32_t holder_fd = (uint32_t)*fd;
	struct rf_handoff m;

	*fd = -1;
	a->broken = a->broken || receive_handoff(a, &m, fd) != RF_HANDOFF_FD ||
		    m.index != holder_fd || *fd < 0;
}

static void restore_volume(struct restore_context *a, uint32_t i)
{
	const struct rf_saved_volume *saved = &a->old->volume[i];
	const struct rf_checkpoint_volume *l = rf_checkpoint_leadership(a->old, i);
	struct rf_saved_volume *restored =
		&a->daemon->restart->checkpoint->volume[a->volume[i]];
	struct volume_state *m = &a->daemon->volume_state[a->volume[i]];

	if (l->open && saved->fencer.fd >= 0 && has_same_fence(saved, restored)) {
		restored->fencer = saved->fencer;
	} else if (l->open && saved->fencer.fd >= 0) {
		/* The new fencer of a pool checks that each configured LUN has the key. */
		close(saved->fencer.fd);
		close(saved->fencer.pidfd);
	}
	m->sequence = restored->sequence = saved->sequence;
	if (!rf_checkpoint_current_core(a->old, saved->area)->incarnation)
		return;
	/*
	 * Restore the last reported leader and role, so that the restart does not send
	 * duplicate notifications.
	 */
	m->leader = restored->leader = saved->leader;
	m->role = l->active ? RF_ROLE_ACTIVE : RF_ROLE_FOLLOWER;
	m->is_service_down = l->active && saved->is_service_down;
	m->is_moving = saved->is_service_down > 1;
	m->is_service_starting = l->active && saved->is_service_starting;
	if (saved->takeover_failure < RF_OBSTACLE_COUNT)
		m->takeover.failure = saved->takeover_failure;
}

/*
 * Handles a volume that the previous daemon led and that this daemon cannot resume. A helper
 * process of the previous daemon (the state holder) blocks writes to the volume. This daemon
 * waits for confirmation from that process instead of from the fencer, and gives up the
 * leadership without running hooks.
 */
static void leave_volume_to_holder(struct restore_context *a, uint32_t i)
{
	struct rf_restart *r = a->daemon->restart;
	uint32_t area = a->area[a->old->volume[i].area], number = a->old->volume[i].number;
	struct rf_checkpoint_volume *l;

	if (area == NO_INDEX || !rf_checkpoint_leadership(a->old, i)->open)
		return;
	if (a->daemon->area_state[area]->config_index[number] != NO_INDEX)
		rf_stop_set_foreign(a->daemon,
				    a->daemon->area_state[area]->config_index[number], true);
	l = &rf_checkpoint_current_core(r->checkpoint, area)->volume[number];
	l->active = l->work_started = false;
	rf_bit_set(r->holder_volumes[area], number, true);
	r->holder_volume_count++;
}

/* Copies the locks of a pool. If they are missing, the core gives up this host's lease. */
static void restore_locks(const struct restore_context *a, uint32_t i,
			  const struct area_state *p)
{
	struct rf_daemon_checkpoint *k = a->daemon->restart->checkpoint;
	size_t from = rf_checkpoint_locks_offset(a->old, i);
	size_t bytes = rf_locks_saved_bytes(&p->area.super);

	if (from + bytes <= a->old_bytes)
		memcpy((char *)k + rf_checkpoint_locks_offset(k, p->index),
		       (char *)a->old + from, bytes);
}

static void restore_area_checkpoint(struct restore_context *a, uint32_t i)
{
	struct rf_core_checkpoint *core_checkpoint =
		rf_checkpoint_current_core(a->daemon->restart->checkpoint, a->area[i]);
	struct area_state *p = a->daemon->area_state[a->area[i]];

	memcpy(core_checkpoint, rf_checkpoint_current_core(a->old, i),
	       rf_core_checkpoint_bytes(a->old->area[i].volumes));
	restore_locks(a, i, p);
	p->is_switching = core_checkpoint->incarnation && is_new_area_of(p, &a->old->area[i]);
	/*
	 * While this node is switching to a new quorum area, its saved state still describes
	 * the old area, so a restarted daemon must not resume from it.
	 */
	core_checkpoint->resumable &= !p->is_switching;
}

static void restore_checkpoint(struct restore_context *a)
{
	struct rf_restart *r = a->daemon->restart;
	const struct rf_daemon_checkpoint *old = a->old;
	struct rf_daemon_checkpoint *k = r->checkpoint;

	k->crashed_ns = old->crashed_ns;
	k->restart_deadline_ns = old->restart_deadline_ns;
	k->datagrams = old->datagrams;
	k->control = old->control;
	for (uint32_t i = 0; i < old->areas; i++) {
		r->area_by_old_index[i] = a->area[i];
		if (a->area[i] != NO_INDEX)
			restore_area_checkpoint(a, i);
	}
	for (uint32_t i = 0; i < old->volumes; i++)
		(a->volume[i] == NO_INDEX ? leave_volume_to_holder : restore_volume)(a, i);
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++) {
		struct rf_client_checkpoint *s = &k->control.client[i];

		if (s->fd >= 0 && s->volume >= 0 && a->volume[s->volume] == NO_INDEX)
			s->fd = -1;
		else if (s->fd >= 0 && s->volume >= 0)
			s->volume = (int32_t)a->volume[s->volume];
	}
	if (a->taken.hooks)
		rf_hooks_adopt(a->daemon->hooks, old->hooks, old->hooks_pending);
	a->is_restored = true;
}

static bool has_pool(const struct rf_config *c)
{
	for (uint32_t i = 0; i < c->volumes; i++)
		if (c->volume[i].is_pool)
			return true;
	return false;
}

static int reply_to_offer(struct restore_context *a, const char *refusal)
{
	struct rf_handoff m = {.type = RF_HANDOFF_TAKE};
	int none;

	if (!refusal)
		m.taken = a->taken;
	else
		m.index = a->old && !a->taken.areas;
	rf_packet_try_send(a->holder.fd, &m, sizeof(m));
	if (refusal) {
		rf_log(RF_LOG_WARNING,
		       "restart: Cannot resume the previous daemon's state because %s. This "
		       "node releases its volumes and rejoins the cluster.%s",
		       refusal,
		       m.index || !has_pool(&a->daemon->config) ? "" : RF_POOLS_KEPT_TEXT);
		/*
		 * Wait for the previous daemon's helper process (the state holder) to exit,
		 * because until then it may write this node's heartbeat record on the quorum
		 * disks.
		 */
		receive_handoff(a, &m, &none);
		return RF_EXIT_YES;
	}
	rf_checkpoint_for_each_fd(a->old, &a->taken, receive_handoff_fd, a);
	if (a->broken || receive_handoff(a, &m, &none) != RF_HANDOFF_COMPLETE)
		return rf_log_fatal(RF_EXIT_AGAIN,
				    "restart: Failed to receive the previous daemon's state "
				    "from ringfence-will in time. The daemon exits and rejoins "
				    "the cluster at its next start.");
	restore_checkpoint(a);
	a->daemon->restart->old_holder = a->holder;
	a->holder.fd = -1;
	return RF_EXIT_YES;
}

static void forget_fd(int32_t *fd, void *unused)
{
	(void)unused;
	*fd = -1;
}

/* Returns RF_EXIT_YES or an exit code. */
static int restore_from_file(struct daemon *d)
{
	struct restore_context a = {.daemon = d, .is_from_file = true};
	int file = open(rf_restart_path(d, "state"), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

	if (file < 0)
		return RF_EXIT_YES;
	if (!select_restorable_state(&a, RF_CHECKPOINT_VERSION, file)) {
		rf_checkpoint_for_each_fd(a.old, NULL, forget_fd, NULL);
		a.old->crashed_ns = a.old->restart_deadline_ns = 0;
		restore_checkpoint(&a);
	}
	close(file);
	free(a.old);
	if (!a.changed_pool)
		return RF_EXIT_YES;
	rf_log(RF_LOG_ERR,
	       "pool %s: Cannot start, because the list of LUNs has changed completely and "
	       "this host may "
	       "still write to the previous LUNs. Restore the list, start and stop ringfenced, "
	       "and then change the list. If those LUNs no longer exist, delete %s.",
	       a.changed_pool->name, rf_restart_path(d, "state"));
	return RF_EXIT_CONFIG;
}

int rf_restore_checkpoint(struct daemon *d)
{
	struct restore_context a = {.daemon = d, .holder.fd = connect_to_holder(d)};
	int code = RF_EXIT_YES, file = -1;
	struct rf_handoff m;

	if (a.holder.fd >= 0)
		rf_holder_open_life_file(d->socket);
	if (a.holder.fd >= 0 && receive_handoff(&a, &m, &file) == RF_HANDOFF_OFFER)
		code = reply_to_offer(&a, select_restorable_state(&a, m.index, file));
	if (file >= 0)
		close(file);
	if (a.holder.fd >= 0)
		close(a.holder.fd);
	free(a.old);
	if (!a.is_restored && !code && !d->leaving && d->sessions_fd)
		code = restore_from_file(d);
	return code;
}
