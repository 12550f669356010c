/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The memory that outlives a daemon, see checkpoint.h. */
#include <limits.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/fencer_args.h"
#include "checkpoint.h"

/* A fencer follows its area by itself (RF_FENCE_MOVE). */
static bool of_area(const char *arg)
{
	return !strncmp(arg, "disk=", 5) || !strncmp(arg, "grace-ms=", 9) ||
	       !strncmp(arg, "evict-ms=", 9) || !strncmp(arg, "grant-ms=", 9);
}

void rf_kept_digest_fence(const struct daemon *d, uint32_t volume, struct rf_kept_volume *v)
{
	const char *device = d->config.volume[volume].device;
	crypto_generichash_state state;
	struct rf_fence_args a;

	rf_fencer_args(&a, d, volume, false);
	crypto_generichash_init(&state, NULL, 0, sizeof(v->fence));
	crypto_generichash_update(&state, (const uint8_t *)device, strlen(device) + 1);
	for (unsigned i = 1; i < a.n; i++) /* wherever the program lies */
		if (!of_area(a.argv[i]))
			crypto_generichash_update(&state, (uint8_t *)a.argv[i],
						  strlen(a.argv[i]) + 1);
	crypto_generichash_final(&state, v->fence, sizeof(v->fence));
}

/* Where the lives of an area begin; behind the last one: the size of all. */
static size_t lives_at(const struct daemon *d, uint32_t area)
{
	size_t at = sizeof(struct rf_kept) + d->config.volumes * sizeof(struct rf_kept_volume);

	for (uint32_t a = 0; a < area; a++)
		at += 2 * rf_life_bytes(d->member[a]->area.super.volumes);
	return at;
}

static void describe(struct rf_kept *k, const struct daemon *d)
{
	k->node = d->config.node;
	k->areas = d->members;
	k->volumes = d->config.volumes;
	k->hooks = k->control.listen = -1;
	for (uint32_t a = 0; a < k->areas; a++) {
		memcpy(k->area[a].id, d->member[a]->area.super.id.area, RF_UUID_BYTES);
		k->area[a].at = lives_at(d, a);
		k->area[a].volumes = d->member[a]->area.super.volumes;
	}
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		k->control.seat[i].fd = -1;
	for (uint32_t i = 0; i < k->volumes; i++) {
		k->volume[i] = (struct rf_kept_volume){
			.area = d->managed[i].member->index,
			.number = d->managed[i].number,
			.enforced = rf_fencer_needed(&d->config.volume[i]),
			.fencer = {.fd = -1, .pidfd = -1}};
		rf_kept_digest_fence(d, i, &k->volume[i]);
	}
}

struct rf_restart *rf_kept_open(const struct daemon *d)
{
	const int use = PROT_READ | PROT_WRITE;
	struct rf_restart *r = mmap(NULL, sizeof(*r), use, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	size_t bytes = lives_at(d, d->members);

	if (r == MAP_FAILED)
		return NULL;
	r->listen = r->lock = r->watchdog = r->last.fd = -1;
	r->file = memfd_create("ringfence-life", MFD_CLOEXEC);
	r->kept = r->file >= 0 && ftruncate(r->file, (off_t)bytes) == 0
			  ? mmap(NULL, bytes, use, MAP_SHARED, r->file, 0)
			  : MAP_FAILED;
	if (r->kept == MAP_FAILED) {
		if (r->file >= 0)
			close(r->file);
		munmap(r, sizeof(*r));
		return NULL;
	}
	describe(r->kept, d);
	for (uint32_t a = 0; a < d->members; a++)
		for (uint32_t i = 0; i < d->member[a]->area.super.disk_count; i++)
			r->disk[a][i] = (struct rf_restart_disk){d->member[a]->area.fd[i],
								 d->member[a]->area.offset[i]};
	return r;
}

static struct rf_life *copy_of(const struct rf_kept *k, uint32_t area, unsigned copy)
{
	const struct rf_kept_area *a = &k->area[area];

	return (void *)((char *)k + a->at + copy % 2 * rf_life_bytes(a->volumes));
}

struct rf_life *rf_kept_life(const struct rf_kept *k, uint32_t area)
{
	return copy_of(k, area, k->area[area].newest);
}

struct rf_life *rf_kept_next_life(const struct rf_kept *k, uint32_t area)
{
	return copy_of(k, area, k->area[area].newest + 1);
}

struct rf_life_volume *rf_kept_leadership(const struct rf_kept *k, uint32_t volume)
{
	return &rf_kept_life(k, k->volume[volume].area)->volume[k->volume[volume].number];
}

static bool goes(const struct rf_taken *taken, int32_t volume)
{
	return !taken || volume < 0 || rf_bit_get(taken->volumes, (uint32_t)volume);
}

void rf_kept_each_fd(struct rf_kept *k, const struct rf_taken *taken,
		     void (*each)(int32_t *fd, void *arg), void *arg)
{
	if (k->control.listen >= 0)
		each(&k->control.listen, arg);
	if (k->hooks >= 0 && (!taken || taken->hooks))
		each(&k->hooks, arg);
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (k->control.seat[i].fd >= 0 && goes(taken, k->control.seat[i].volume))
			each(&k->control.seat[i].fd, arg);
	/* where no gate is open the next daemon starts a fencer of its own release */
	for (uint32_t i = 0; i < k->volumes; i++) {
		struct rf_fencer_kept *f = &k->volume[i].fencer;

		if (f->fd < 0 || !goes(taken, (int32_t)i) || !rf_kept_leadership(k, i)->open)
			continue;
		each(&f->fd, arg);
		if (f->pidfd >= 0)
			each(&f->pidfd, arg);
	}
}

const char *rf_kept_path(const struct daemon *d, const char *suffix)
{
	static char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.%s", d->socket, suffix);
	return path;
}

bool rf_readable_by(int fd, uint64_t until_ns)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	for (;;) {
		uint64_t now = rf_boot_ns();
		uint64_t ms = until_ns > now ? (until_ns - now) / RF_MS_NS + 1 : 0;

		if (poll(&p, 1, ms < INT_MAX ? (int)ms : INT_MAX) > 0)
			return true;
		if (!ms)
			return false;
	}
}
