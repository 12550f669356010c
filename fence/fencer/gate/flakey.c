/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Enforces a write deadline with the kernel's dm-flakey target. See flakey.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "flakey.h"

/*
 * The time for which dm-flakey passes writes starts when its table is loaded. That time is
 * shortened by this allowance for the load, so that writes stop before the lease expires.
 */
#define LOAD_NS 100000000ull
/* dm-flakey measures time in jiffies, so the deadline gets a margin of two ticks at HZ=100. */
#define TICKS_NS 20000000ull
#define LOAD_ATTEMPTS 3u

/*
 * Build the dm-flakey table. When the gate is closed, the feature error_writes fails only
 * writes, and an empty feature list fails both reads and writes. The empty list must be written
 * as "0", because some kernels fail no I/O at all if it is omitted (dm-flakey.c,
 * parse_features).
 */
void rf_flakey_build_table(const struct rf_flakey *f, struct rf_dm_table *table)
{
	*table = (struct rf_dm_table){.hidden = true};
	if (*f->data)
		rf_dm_table_add(table, f->sectors, RF_GATE_STOCK_TARGET, "%s %u %u %s", f->data,
				f->up_s, UINT32_MAX - f->end_s - f->up_s,
				f->gate_reads ? "0" : "1 error_writes");
	else
		rf_dm_table_add(table, f->sectors, "error", "%s", "");
}

/*
 * Return true if the feature list of a dm-flakey table makes writes fail. An empty list ("0")
 * fails all I/O. Newer kernels print that list as error_reads and error_writes.
 */
static bool fails_writes(const char *features)
{
	return !strcmp(features, "0") || !strcmp(features, "0 ") ||
	       strstr(features, "error_writes");
}

int rf_flakey_read_table(const char *name, struct rf_flakey *f)
{
	struct rf_dm_table table;
	const struct rf_dm_target *t = table.target;
	int data = 0, features = 0, r = rf_dm_get_table(name, &table);
	uint32_t up, down;

	*f = (struct rf_flakey){.sectors = t->sectors,
				.up_s = UINT32_MAX,
				.end_s = UINT32_MAX,
				.gate_reads = f->gate_reads};
	if (r || table.target_count > 1)
		return r == -E2BIG ? 0 : r;
	if (!table.target_count || !strcmp(t->type, "error")) {
		f->up_s = 0;
		f->end_s = RF_FLAKEY_REVOKED;
	} else if (!strcmp(t->type, RF_GATE_STOCK_TARGET) &&
		   sscanf(t->params, "%*s %*s%n %" SCNu32 " %" SCNu32 " %n", &data, &up, &down,
			  &features) == 2 &&
		   fails_writes(t->params + features)) {
		snprintf(f->data, sizeof(f->data), "%.*s", data, t->params);
		f->up_s = up;
		f->end_s = UINT32_MAX - up - down;
	}
	return 0;
}

static int check_live_table(const char *name, const struct rf_flakey *f)
{
	struct rf_flakey live = {0};
	int r = rf_flakey_read_table(name, &live);

	if (r)
		return r;
	return live.up_s == f->up_s && live.end_s == f->end_s && !strcmp(live.data, f->data)
		       ? 0
		       : -ESHUTDOWN;
}

/*
 * Lock the gate's dm-flakey device with flock(), and check that its live table still equals
 * `f`. Returns the locked descriptor or -errno.
 *
 * The lock guards against an old fencer process that was paused during a lease renewal. When
 * that process resumes, it could otherwise reopen a gate that a newer fencer has closed.
 */
static int lock_flakey_device(const char *name, const struct rf_flakey *f)
{
	char path[160];
	int fd, r;

	snprintf(path, sizeof(path), "/dev/mapper/%s", name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	r = flock(fd, LOCK_EX | LOCK_NB) ? -errno : check_live_table(name, f);
	if (r)
		close(fd);
	return r ? r : fd;
}

static int preload_flakey_table(const char *name, const struct rf_flakey *f)
{
	struct rf_dm_table table;

	rf_flakey_build_table(f, &table);
	return rf_dm_preload(name, &table);
}

/*
 * Make the preloaded dm table live, and then verify the live table. The check is needed because
 * the kernel also reports success if another process has discarded the preloaded table.
 */
static int swap_flakey_table(const char *name, struct rf_flakey *f,
			     const struct rf_flakey *next, uint32_t limit_ms)
{
	int r = rf_dm_swap_table(name, limit_ms);

	r = r ? r : check_live_table(name, next);
	if (!r)
		*f = *next;
	return r;
}

/*
 * Preload a dm-flakey table that admits writes until `deadline_ns` at the latest. Returns 0 or
 * -errno.
 *
 * The table holds a duration, which starts when the table is loaded. If this process were
 * paused just before the load, writes would be admitted past the deadline. The function
 * therefore checks the clock again after the load, before the table becomes live. A pause after
 * that check is harmless, because the duration is already running.
 */
static int preload_until(const char *name, struct rf_flakey *f, uint64_t deadline_ns,
			 uint64_t *until_ns)
{
	f->end_s = (uint32_t)(deadline_ns / RF_FLAKEY_NS_PER_S + 1);
	for (unsigned i = 0; i < LOAD_ATTEMPTS; i++) {
		uint64_t before = rf_boot_ns(),
			 margin_ns = LOAD_NS + i * RF_FLAKEY_NS_PER_S / 2, up_ns;
		int r;

		if (deadline_ns < before + margin_ns + RF_FLAKEY_NS_PER_S)
			break;
		f->up_s = (uint32_t)((deadline_ns - before - margin_ns) / RF_FLAKEY_NS_PER_S);
		up_ns = f->up_s * RF_FLAKEY_NS_PER_S;
		*until_ns = before + up_ns - TICKS_NS;
		r = preload_flakey_table(name, f);
		if (r || rf_boot_ns() + up_ns + TICKS_NS <= deadline_ns)
			return r;
		rf_dm_clear_inactive_table(name);
	}
	return -ETIME;
}

int rf_flakey_open(const char *name, struct rf_flakey *f, uint64_t deadline_ns,
		   uint32_t limit_ms, uint64_t *until_ns)
{
	struct rf_flakey next = *f;
	int r, lock = lock_flakey_device(name, f);

	if (lock < 0)
		return lock;
	r = preload_until(name, &next, deadline_ns, until_ns);
	r = r ? r : swap_flakey_table(name, f, &next, limit_ms);
	close(lock);
	return r;
}

int rf_flakey_close(const char *name, struct rf_flakey *f, uint32_t end_s, uint32_t limit_ms)
{
	struct rf_flakey next = *f;
	int r, lock = lock_flakey_device(name, f);

	if (lock < 0)
		return lock;
	next.up_s = 0;
	next.end_s = end_s;
	r = preload_flakey_table(name, &next);
	/*
	 * Loading the dm-flakey table fails if the LUN has been removed. Close the gate with a
	 * dm-error table in that case.
	 */
	if (r && end_s == RF_FLAKEY_REVOKED) {
		*next.data = 0;
		r = preload_flakey_table(name, &next);
	}
	r = r ? r : swap_flakey_table(name, f, &next, limit_ms);
	close(lock);
	return r;
}
