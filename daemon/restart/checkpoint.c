/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and accesses the checkpoint, the shared memory that outlives the daemon during a
 * restart.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/locks/locks.h"
#include "daemon/node/fencer_args.h"
#include "checkpoint.h"

/*
 * Returns true for a fencer argument that depends on the quorum area. A restarted daemon
 * ignores these arguments when it checks for changed fence settings, because a running fencer
 * can switch to a new quorum area (RF_FENCE_MOVE).
 */
static bool is_area_argument(const char *arg)
{
	return !strncmp(arg, "disk=", 5) || !strncmp(arg, "grace-ms=", 9);
}

void rf_checkpoint_digest_fence(const struct daemon *d, uint32_t volume,
				struct rf_saved_volume *v)
{
	const char *device = d->config.volume[volume].device;
	crypto_generichash_state state;
	struct rf_fence_args a;

	rf_fencer_list_settings(&a, d, volume);
	crypto_generichash_init(&state, NULL, 0, sizeof(v->fence_digest));
	crypto_generichash_update(&state, (const uint8_t *)device, strlen(device) + 1);
	for (unsigned i = 0; i < a.count; i++)
		if (!is_area_argument(a.argv[i]))
			crypto_generichash_update(&state, (uint8_t *)a.argv[i],
						  strlen(a.argv[i]) + 1);
	crypto_generichash_final(&state, v->fence_digest, sizeof(v->fence_digest));
}

struct rf_saved_luns *rf_checkpoint_luns(const struct rf_daemon_checkpoint *k, size_t bytes,
					 uint32_t area)
{
	return (struct rf_saved_luns *)((char *)k + bytes) - k->areas + area;
}

/*
 * Returns the byte offset at which a quorum area's protocol state is stored in the restart
 * checkpoint. The state is stored twice, followed by the locks of a pool. If `area` is
 * d->areas, returns the end of that data.
 */
static size_t core_checkpoint_offset(const struct daemon *d, uint32_t area)
{
	size_t at = sizeof(struct rf_daemon_checkpoint) +
		    d->config.volumes * sizeof(struct rf_saved_volume);

	for (uint32_t a = 0; a < area; a++)
		at += 2 * rf_core_checkpoint_bytes(d->area_state[a]->area.super.volumes) +
		      rf_locks_saved_bytes(&d->area_state[a]->area.super);
	return at;
}

static size_t get_checkpoint_bytes(const struct daemon *d)
{
	return core_checkpoint_offset(d, d->areas) + d->areas * sizeof(struct rf_saved_luns);
}

void rf_checkpoint_store_luns(const struct rf_restart *r, const struct area_state *p)
{
	const struct daemon *d = p->daemon;
	const struct rf_config_volume *v = rf_config_find_pool(&d->config, p->index);
	struct rf_saved_luns *luns =
		rf_checkpoint_luns(r->checkpoint, get_checkpoint_bytes(d), p->index);

	luns->count = v->devices;
	for (uint32_t i = 0; i < v->devices; i++)
		luns->device[i] = rf_block_device_number(rf_config_device(&d->config, v, i));
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].area_state == p)
			rf_checkpoint_digest_fence(d, i, &r->checkpoint->volume[i]);
}

static void init_checkpoint(struct rf_daemon_checkpoint *k, const struct daemon *d)
{
	k->node = d->config.node;
	k->areas = d->areas;
	k->volumes = d->config.volumes;
	k->hooks = k->control.listen = -1;
	for (uint32_t a = 0; a < k->areas; a++) {
		memcpy(k->area[a].id, d->area_state[a]->area.super.id.area, RF_UUID_BYTES);
		k->area[a].offset = core_checkpoint_offset(d, a);
		k->area[a].volumes = d->area_state[a]->area.super.volumes;
	}
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		k->control.client[i].fd = -1;
	for (uint32_t i = 0; i < k->volumes; i++) {
		k->volume[i] = (struct rf_saved_volume){
			.area = d->volume_state[i].area_state->index,
			.number = d->volume_state[i].number,
			.enforced = rf_fencer_is_needed(&d->config.volume[i]),
			.fencer = {.fd = -1, .pidfd = -1}};
		rf_checkpoint_digest_fence(d, i, &k->volume[i]);
	}
}

/* Returns a descriptor of `bytes` zeroed bytes for a checkpoint, or -1 and sets errno. */
static int create_checkpoint_file(const struct daemon *d, size_t bytes)
{
	const char *path = rf_restart_path(d, "state.new");
	int fd;

	/* The state holder of a daemon that crashed while it started may still map this file.
	 */
	unlink(path);
	fd = d->sessions_fd ? open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
			    : memfd_create("ringfence-life", MFD_CLOEXEC);
	/* Without allocated blocks, a full filesystem would raise SIGBUS at a later store. */
	if (fd < 0 || !(errno = posix_fallocate(fd, 0, (off_t)bytes)))
		return fd;
	close(fd);
	return -1;
}

struct rf_restart *rf_checkpoint_create(const struct daemon *d)
{
	const int protection = PROT_READ | PROT_WRITE;
	struct rf_restart *r =
		mmap(NULL, sizeof(*r), protection, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	size_t bytes = get_checkpoint_bytes(d);

	if (r == MAP_FAILED)
		return NULL;
	r->listen = r->lock = r->watchdog = r->old_holder.fd = -1;
	for (uint32_t i = 0; i < RF_CONFIG_VOLUMES_MAX; i++)
		r->replaced_fencer[i] = -1;
	r->checkpoint_fd = create_checkpoint_file(d, bytes);
	r->checkpoint = r->checkpoint_fd >= 0
				? mmap(NULL, bytes, protection, MAP_SHARED, r->checkpoint_fd, 0)
				: MAP_FAILED;
	if (r->checkpoint == MAP_FAILED) {
		if (r->checkpoint_fd >= 0)
			close(r->checkpoint_fd);
		munmap(r, sizeof(*r));
		return NULL;
	}
	init_checkpoint(r->checkpoint, d);
	for (uint32_t a = 0; a < d->areas; a++)
		if (d->area_state[a]->is_kept)
			rf_checkpoint_store_luns(r, d->area_state[a]);
	for (uint32_t a = 0; a < d->areas; a++)
		for (uint32_t i = 0; i < d->area_state[a]->area.super.disk_count; i++)
			r->disk[a][i] = (struct rf_restart_disk){
				d->area_state[a]->area.fd[i], d->area_state[a]->area.offset[i]};
	return r;
}

static struct rf_core_checkpoint *core_checkpoint_copy(const struct rf_daemon_checkpoint *k,
						       uint32_t area, unsigned copy)
{
	const struct rf_saved_area *a = &k->area[area];

	return (void *)((char *)k + a->offset +
			copy % 2 * rf_core_checkpoint_bytes(a->volumes));
}

struct rf_core_checkpoint *rf_checkpoint_current_core(const struct rf_daemon_checkpoint *k,
						      uint32_t area)
{
	return core_checkpoint_copy(k, area, k->area[area].newest);
}

struct rf_core_checkpoint *rf_checkpoint_next_core(const struct rf_daemon_checkpoint *k,
						   uint32_t area)
{
	return core_checkpoint_copy(k, area, k->area[area].newest + 1);
}

size_t rf_checkpoint_locks_offset(const struct rf_daemon_checkpoint *k, uint32_t area)
{
	return k->area[area].offset + 2 * rf_core_checkpoint_bytes(k->area[area].volumes);
}

struct rf_checkpoint_volume *rf_checkpoint_leadership(const struct rf_daemon_checkpoint *k,
						      uint32_t volume)
{
	return &rf_checkpoint_current_core(k, k->volume[volume].area)
			->volume[k->volume[volume].number];
}

static bool is_volume_taken(const struct rf_handoff_set *taken, int32_t volume)
{
	return !taken || volume < 0 || rf_bit_get(taken->volumes, (uint32_t)volume);
}

void rf_checkpoint_for_each_fd(struct rf_daemon_checkpoint *k,
			       const struct rf_handoff_set *taken,
			       void (*callback)(int32_t *fd, void *arg), void *arg)
{
	if (k->control.listen >= 0)
		callback(&k->control.listen, arg);
	if (k->hooks >= 0 && (!taken || taken->hooks))
		callback(&k->hooks, arg);
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		if (k->control.client[i].fd >= 0 &&
		    is_volume_taken(taken, k->control.client[i].volume))
			callback(&k->control.client[i].fd, arg);
	/*
	 * The next daemon inherits only the fencer processes of volumes that this node can
	 * currently write to. For the other volumes it starts new fencers, which then run the
	 * current ringfence version.
	 */
	for (uint32_t i = 0; i < k->volumes; i++) {
		struct rf_fencer_checkpoint *f = &k->volume[i].fencer;

		if (f->fd < 0 || !is_volume_taken(taken, (int32_t)i) ||
		    !rf_checkpoint_leadership(k, i)->open)
			continue;
		callback(&f->fd, arg);
		if (f->pidfd >= 0)
			callback(&f->pidfd, arg);
	}
}

const char *rf_restart_path(const struct daemon *d, const char *suffix)
{
	static char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.%s", d->socket, suffix);
	return path;
}

bool rf_wait_readable(int fd, uint64_t until_ns)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	for (;;) {
		uint64_t now = rf_boot_ns();
		uint64_t ms = until_ns > now ? (until_ns - now) / RF_MS_NS + 1 : 0;

		rf_holder_show_life();
		if (poll(&p, 1, (int)(ms < RF_HOLDER_CHECK_MS ? ms : RF_HOLDER_CHECK_MS)) > 0)
			return true;
		if (!ms)
			return false;
	}
}
