/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes the device lists of running volumes. See devices.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "added_devices.h"
#include "daemon/lib/area/configured.h"
#include "daemon/lib/area/device_id.h"
#include "daemon/lib/config/fence_args.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/restart/checkpoint.h"
#include "devices.h"
#include "ringfence/error.h"

#define DIGEST_BYTES sizeof(((struct rf_saved_volume *)0)->fence_digest)

struct prepared_list {
	bool has_added;
	bool is_led;         /* This node led the volume when the reload began. */
	bool has_renumbered; /* A LUN gets another number. */
	uint64_t epoch;      /* The epoch in which the added devices were fenced, or 0. */
	uint8_t fence_digest[DIGEST_BYTES]; /* The digest of the new fence settings. */
};

struct rf_device_change {
	char blocker[160]; /* Why a restart would cause a failover, or "". */
	struct prepared_list volume[];
};

/* The lists of the scheduled switch. A later reload overwrites struct rf_device_change. */
static struct prepared_list committed[RF_CONFIG_VOLUMES_MAX];

struct change_counts {
	unsigned devices, needs_restart;
};

static size_t get_device_change_bytes(const struct daemon *d)
{
	return offsetof(struct rf_device_change, volume[d->config.volumes]);
}

struct rf_device_change *rf_device_change_create(const struct daemon *d)
{
	void *change = mmap(NULL, get_device_change_bytes(d), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	/* cppcheck-suppress memleak ; MAP_FAILED is not a mapping. */
	return change == MAP_FAILED ? NULL : change;
}

void rf_device_change_free(struct rf_device_change *change, const struct daemon *d)
{
	munmap(change, get_device_change_bytes(d));
}

static const char *find_switch_blocker(struct daemon *d)
{
	return !d->restart || d->leaving ? "the daemon is stopping" : rf_restart_blocker(d);
}

void rf_device_change_begin(struct rf_device_change *change, struct daemon *d)
{
	snprintf(change->blocker, sizeof(change->blocker), "%s", find_switch_blocker(d) ?: "");
	for (uint32_t i = 0; i < d->config.volumes; i++)
		change->volume[i].is_led = d->volume_state[i].role == RF_ROLE_ACTIVE;
}

static void count_key_change(void *arg, const struct rf_config_key_change *c)
{
	struct change_counts *counts = arg;

	counts->devices += c->is_device_change;
	counts->needs_restart += !c->is_device_change && !c->is_reloadable;
}

/* The new daemon reads the whole file, so no other setting may be waiting for a restart. */
static bool is_switch_wanted(const struct rf_config *running, const struct rf_config *loaded)
{
	struct change_counts counts = {0};

	rf_config_diff(running, loaded, count_key_change, &counts);
	for (uint32_t i = 0; i < running->volumes; i++)
		counts.needs_restart +=
			rf_config_find_volume(loaded, running->volume[i].name) != i;
	return counts.devices && !counts.needs_restart;
}

/* Start a fencer, pass it to the daemon, and wait for the outcome. Return true on success. */
static bool run_temporary_fencer(char *const *argv, const struct rf_fencer_handover *to,
				 uint32_t volume, uint32_t wait_ms, struct rf_fence_reply *r)
{
	int fencer[2] = {-1, -1}, outcome[2] = {-1, -1};
	pid_t pid;
	bool is_ok = !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fencer) &&
		     !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, outcome) &&
		     !rf_spawn(argv, fencer[1], &pid);

	close(fencer[1]);
	strcpy(r->text, is_ok ? "The fencer exited or did not respond"
			      : "Failed to start a fencer process");
	if (is_ok)
		to->send(to->ctx, volume, dup(fencer[0]), dup(outcome[1]));
	close(outcome[1]);
	is_ok = is_ok && rf_wait_readable(outcome[0], rf_boot_ns() + wait_ms * RF_MS_NS) &&
		rf_packet_receive(outcome[0], r, sizeof(*r)) && r->result == RF_FENCE_OK;
	/* After a timeout, this also ends the daemon's connection to the fencer. */
	shutdown(fencer[0], SHUT_RDWR);
	close(fencer[0]);
	close(outcome[0]);
	/* Reap earlier fencers without waiting, because a fencer may be blocked on a device. */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		;
	return is_ok;
}

static int fence_added_devices(struct rf_device_change *change, const struct daemon *d,
			       const struct rf_config *loaded, uint32_t volume,
			       const struct rf_fencer_handover *to, char *err, size_t err_bytes)
{
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_super *super = &m->area_state->area.super;
	const struct rf_config_volume *v = &loaded->volume[volume];
	const struct rf_driver_facts *driver = rf_driver_facts(v->fence_name[0]);
	struct rf_fence_args args = {.count = 0};
	struct rf_fence_reply reply;

	rf_fence_args_add(&args, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_args_add(&args, "%s", driver->name);
	rf_fence_args_add_driver(&args, loaded, &(struct rf_config_volume){.area = v->area},
				 driver, super, m->number);
	for (uint32_t i = 0; i < v->devices; i++) {
		const char *path = rf_config_device(loaded, v, i);

		if (rf_config_lists_device(&d->config, &d->config.volume[volume], path))
			continue;
		if (access(path, F_OK))
			return rf_errmsg(err, err_bytes, -errno,
					 "%s %s: Failed to add the device %s: %s. Attach the "
					 "device to this host, and reload again",
					 rf_config_section(v), v->name, path,
					 rf_error_text(errno));
		rf_fence_args_add(&args, "device=%s", path);
		rf_fence_args_add(&args, "cache=%s", path);
		change->volume[volume].has_added = true;
	}
	if (!change->volume[volume].has_added)
		return 0;
	if (run_temporary_fencer(args.argv, to, volume,
				 RF_ADDED_DEVICES_WAIT_MS + super->timing.grace_ms, &reply)) {
		change->volume[volume].epoch = reply.epoch;
		return 0;
	}
	return rf_errmsg(err, err_bytes, -EIO, "%s %s: Failed to fence the added devices: %s",
			 rf_config_section(v), v->name, reply.text);
}

/* Run the checks that would otherwise stop the new daemon after the old one has exited. */
static int check_areas_open(const struct rf_config *loaded, char *err, size_t err_bytes)
{
	struct rf_area_volumes volumes;
	int rc = 0;

	for (uint32_t i = 0; !rc && i < loaded->areas; i++) {
		struct rf_area area = {0};

		rc = rf_area_open_configured(&area, &volumes, loaded, i, 0, 0, err, err_bytes);
		if (!rc)
			rf_area_close(&area);
	}
	return rc;
}

/* A standby may correct its order, but a leader must keep it (rule DEVICE_NUMBERS). */
static int check_numbers_kept(struct prepared_list *list, const struct volume_state *m,
			      const struct rf_config *loaded, char *err, size_t err_bytes)
{
	const uint32_t index = rf_config_find_volume(loaded, rf_config_of(m)->name);
	const struct rf_config_volume *v = &loaded->volume[index];
	struct rf_device_numbers numbers = {0};
	struct rf_number_conflict c;
	char id[RF_DEVICE_ID_BYTES];

	list->has_renumbered = false;
	if (index == loaded->volumes || v->is_pool || v->numbering != m->numbers.numbering)
		return 0;
	numbers.numbering = v->numbering;
	for (uint32_t i = 0; i < v->devices; i++) {
		rf_device_id_of_path(id, rf_config_device(loaded, v, i));
		rf_device_numbers_set(&numbers, i, id);
	}
	list->has_renumbered = rf_device_numbers_conflict(&numbers, &m->numbers, &c);
	if (!list->has_renumbered || !list->is_led)
		return 0;
	return rf_errmsg(
		err, err_bytes, -EINVAL,
		"volume %s: %s would become device %u, but programs use it as device %u. "
		"Restore the list, and use `ringfence change --device-add` or "
		"`--device-remove`",
		v->name, rf_config_device(loaded, v, c.own_number - 1), c.own_number,
		c.valid_number);
}

int rf_device_change_prepare(struct rf_device_change *change, const struct daemon *d,
			     const struct rf_config *loaded,
			     const struct rf_fencer_handover *to, char *err, size_t err_bytes)
{
	struct daemon *next;
	int rc = 0;

	for (uint32_t i = 0; !rc && i < d->config.volumes; i++)
		rc = check_numbers_kept(&change->volume[i], &d->volume_state[i], loaded, err,
					err_bytes);
	if (rc || !is_switch_wanted(&d->config, loaded))
		return rc;
	if (*change->blocker)
		return rf_errmsg(err, err_bytes, -EAGAIN,
				 "The device lists cannot change now because %s. Repeat the "
				 "command later, or after a restart of ringfenced",
				 change->blocker);
	next = malloc(sizeof(*next));
	if (!next)
		return rf_errmsg(err, err_bytes, -ENOMEM, "Out of memory");
	*next = *d;
	next->config = *loaded;
	rc = check_areas_open(loaded, err, err_bytes);
	for (uint32_t i = 0; !rc && i < loaded->volumes; i++) {
		struct rf_saved_volume before, after;

		change->volume[i].has_added = false;
		rf_checkpoint_digest_fence(d, i, &before);
		rf_checkpoint_digest_fence(next, i, &after);
		memcpy(change->volume[i].fence_digest, after.fence_digest, DIGEST_BYTES);
		if (!memcmp(before.fence_digest, after.fence_digest, DIGEST_BYTES))
			continue;
		rc = rf_area_check_volume_devices(
			loaded, &loaded->volume[i],
			&d->volume_state[i].area_state->volumes.desc[i], err, err_bytes);
		if (!rc)
			rc = fence_added_devices(change, d, loaded, i, to, err, err_bytes);
	}
	free(next);
	return rc ? rc : 1;
}

/*
 * Returns true if this node leads in an epoch that cannot continue with the prepared list,
 * because it has not fenced the added devices or uses other numbers.
 */
static bool is_epoch_unprepared(const struct prepared_list *lists, const struct daemon *d,
				uint32_t volume)
{
	const struct rf_checkpoint_volume *l =
		rf_checkpoint_leadership(d->restart->checkpoint, volume);

	return l->active && (lists[volume].has_renumbered ||
			     (lists[volume].has_added && l->epoch != lists[volume].epoch));
}

/*
 * Lets the next daemon keep each leadership if it reads the prepared list. A takeover can end
 * after the commit, so this runs after the last event (rule ADD_DEVICES). With the old digest,
 * the next daemon gives up that volume, or adds the LUNs of that pool again (restore.c).
 */
static void save_prepared_lists(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct rf_saved_volume *saved = &d->restart->checkpoint->volume[i];
		const struct area_state *p = d->volume_state[i].area_state;
		const uint32_t led = d->config.volume[i].is_pool
					     ? p->config_index[rf_host_lease_of(d->config.node)]
					     : i;

		if (!rf_config_has_only_reservation(&d->config.volume[i]) ||
		    !memcmp(saved->fence_digest, committed[i].fence_digest, DIGEST_BYTES) ||
		    is_epoch_unprepared(committed, d, led))
			continue;
		/* The fencer is not inherited. Its exit leaves the reservations in place. */
		rf_fencer_set_checkpoint(d->volume_state[i].fencer, NULL);
		if (!p->is_kept && rf_checkpoint_leadership(d->restart->checkpoint, i)->open)
			d->restart->replaced_fencer[i] = saved->fencer.fd;
		saved->fencer.fd = saved->fencer.pidfd = -1;
		memcpy(saved->fence_digest, committed[i].fence_digest, DIGEST_BYTES);
	}
}

const char *rf_device_change_commit(const struct rf_device_change *change, struct daemon *d)
{
	const char *blocker = find_switch_blocker(d);

	if (blocker)
		return blocker;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (is_epoch_unprepared(change->volume, d, i))
			return "the leadership changed during the reload";
	memcpy(committed, change->volume, d->config.volumes * sizeof(*committed));
	rf_restart_before_exit(save_prepared_lists);
	rf_restart_in_place(d, 0);
	return NULL;
}
