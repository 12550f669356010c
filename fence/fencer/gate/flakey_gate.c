/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uses dm-flakey and dm-linear to build a gate, which is a dm device that blocks this host's
 * writes unless the host is the leader. See flakey_gate.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/sysfs.h"
#include "ringfence/error.h"
#include "flakey_gate.h"

#define MS_NS 1000000ull
/*
 * The first dm-linear segment of the gate has 64 KiB, a multiple of every logical block size.
 */
#define HEAD_SECTORS 128u
#define CLOSE_MS 2000u

void rf_flakey_gate_init(struct rf_flakey_gate *k, const char *name, bool gate_reads)
{
	k->name = name;
	k->live.gate_reads = gate_reads;
	snprintf(k->lease_name, sizeof(k->lease_name), "%.120s" RF_GATE_STOCK_SUFFIX, name);
}

/*
 * Build the table of the dm-linear device that is stacked on the dm-flakey device. The table
 * has two segments to block ioctls. With a single segment, the kernel would forward ioctls
 * (dm.c, dm_prepare_ioctl), and an SG_IO write could bypass the fence.
 */
static void build_linear_table(struct rf_dm_table *table, const struct rf_dm_status *lease,
			       uint64_t sectors)
{
	memset(table, 0, sizeof(*table));
	rf_dm_table_add(table, HEAD_SECTORS, "linear", "%u:%u 0", lease->major, lease->minor);
	rf_dm_table_add(table, sectors - HEAD_SECTORS, "linear", "%u:%u %u", lease->major,
			lease->minor, HEAD_SECTORS);
}

static bool is_stacked_on_lease(const struct rf_flakey_gate *k,
				const struct rf_dm_status *lease)
{
	struct rf_dm_table live, expected;

	if (rf_dm_get_table(k->name, &live))
		return false;
	build_linear_table(&expected, lease, live.target[0].sectors + live.target[1].sectors);
	return !memcmp(live.target, expected.target, sizeof(expected.target));
}

static void derive_gate_state(const struct rf_flakey_gate *k, struct rf_dm_status *s)
{
	const struct rf_flakey *f = &k->live;
	uint64_t until_ns = k->epoch ? k->until_ns : f->end_s * RF_FLAKEY_NS_PER_S;
	bool changed = !*f->data ||
		       (k->epoch && (f->up_s != k->loaded.up_s || f->end_s != k->loaded.end_s));

	s->epoch = k->epoch;
	if (!f->up_s)
		s->state = f->end_s == RF_FLAKEY_NEVER_OPENED && !k->epoch ? RF_GATE_CLOSED
									   : RF_GATE_SHUT;
	/*
	 * After its deadline, the gate rejects new writes, but earlier writes may still be in
	 * flight. Report it as draining until a dm table swap has waited for those writes.
	 */
	else
		s->state =
			!changed && rf_boot_ns() < until_ns ? RF_GATE_OPEN : RF_GATE_SHUTTING;
	snprintf(s->close_reason, sizeof(s->close_reason), "%s",
		 changed ? "table replaced" : "expired");
}

int rf_flakey_gate_get_status(struct rf_flakey_gate *k, struct rf_dm_status *s, char *err,
			      size_t err_bytes)
{
	struct rf_dm_status lease;
	char counts[64];
	int r = rf_dm_get_status(k->lease_name, &lease, err, err_bytes);

	if (r || !lease.has_gate_uuid)
		return r;
	r = rf_flakey_read_table(k->lease_name, &k->live);
	if (r)
		return rf_errmsg(err, err_bytes, r,
				 "gate %.60s: Failed to read the device-mapper table: %s",
				 k->lease_name, rf_error_text(-r));
	s->is_flakey = true;
	s->is_gate = is_stacked_on_lease(k, &lease);
	derive_gate_state(k, s);
	if (rf_sysfs_read_line(counts, sizeof(counts), "/sys/dev/block/%u:%u/inflight",
			       lease.major, lease.minor))
		sscanf(counts, "%*s %" SCNu64, &s->in_flight);
	return 0;
}

bool rf_flakey_gate_matches(const struct rf_flakey_gate *k, const struct rf_gate_table *t,
			    bool is_open)
{
	return !strcmp(k->live.data, t->data) && (is_open || k->live.sectors == t->sectors);
}

int rf_flakey_gate_remove(const struct rf_flakey_gate *k, const struct rf_dm_status *s,
			  char *err, size_t err_bytes)
{
	int r = s->exists ? rf_dm_remove(k->name, err, err_bytes) : 0;

	return r || !s->is_flakey ? r : rf_dm_remove(k->lease_name, err, err_bytes);
}

static int create_flakey_gate(const struct rf_flakey_gate *k, const struct rf_gate_table *t,
			      char *err, size_t err_bytes)
{
	struct rf_flakey closed = {.sectors = t->sectors, .gate_reads = t->gate_reads};
	char uuid[sizeof(t->uuid) + sizeof(RF_GATE_STOCK_SUFFIX)];
	struct rf_dm_status lease;
	struct rf_dm_table table;
	int r;

	if (t->sectors <= HEAD_SECTORS)
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "%.60s is too small to be fenced with dm-flakey, which needs "
				 "more than 64 KiB. Check that it is the right device",
				 t->device);
	snprintf(closed.data, sizeof(closed.data), "%s", t->data);
	snprintf(uuid, sizeof(uuid), "%s" RF_GATE_STOCK_SUFFIX, t->uuid);
	rf_flakey_build_table(&closed, &table);
	r = rf_dm_load(k->lease_name, uuid, &table, false, err, err_bytes);
	r = r ? r : rf_dm_get_status(k->lease_name, &lease, err, err_bytes);
	if (r)
		return r;
	build_linear_table(&table, &lease, t->sectors);
	return rf_dm_load(k->name, t->uuid, &table, false, err, err_bytes);
}

int rf_flakey_gate_load(struct rf_flakey_gate *k, const struct rf_gate_table *t,
			const struct rf_dm_status *s, char *err, size_t err_bytes)
{
	int r;

	k->epoch = 0;
	if (s->is_flakey && s->is_gate && rf_flakey_gate_matches(k, t, false) &&
	    !rf_flakey_close(k->lease_name, &k->live, RF_FLAKEY_NEVER_OPENED, CLOSE_MS))
		return 0;
	r = rf_flakey_gate_remove(k, s, err, err_bytes);
	return r ? r : create_flakey_gate(k, t, err, err_bytes);
}

/*
 * Make udev probe the gate again, because another host may have created a filesystem since the
 * last probe.
 */
static void trigger_change_uevent(const struct rf_dm_status *s)
{
	char path[64];
	FILE *f;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/uevent", s->major, s->minor);
	f = fopen(path, "we");
	if (!f)
		return;
	fputs("change", f);
	fclose(f);
}

/* Replace the dm-flakey table of an open gate with one that lasts until k->deadline_ns. */
static int reload_open_lease(struct rf_flakey_gate *k, uint64_t sectors, uint32_t limit_ms)
{
	struct rf_flakey next = k->loaded;
	uint64_t until_ns;
	int r;

	next.sectors = sectors;
	r = rf_flakey_open(k->lease_name, &next, k->deadline_ns, limit_ms, &until_ns);
	if (r)
		return r;
	k->loaded = next;
	if (rf_boot_ns() >= k->until_ns)
		/*
		 * The previous lease expired before the dm table with the renewed lease became
		 * active, so writes may already have failed.
		 */
		return -ESHUTDOWN;
	k->until_ns = until_ns;
	return 0;
}

static int renew_flakey_gate(struct rf_flakey_gate *k, uint32_t lease_ms)
{
	uint64_t now = rf_boot_ns();

	if (now >= k->until_ns)
		return -ESHUTDOWN;
	/*
	 * Extend the time for which dm-flakey passes writes only if it grows by at least a
	 * quarter of the lease. Each extension replaces the dm table, which blocks new I/O
	 * until the I/O in flight has completed.
	 */
	if (k->deadline_ns < k->until_ns + lease_ms * MS_NS / 4)
		return 0;
	return reload_open_lease(k, k->loaded.sectors, (uint32_t)((k->until_ns - now) / MS_NS));
}

static int grow_lease_device(struct rf_flakey_gate *k, uint64_t sectors, uint32_t limit_ms)
{
	struct rf_flakey closed = k->live;

	if (k->live.sectors >= sectors)
		return 0;
	if (k->epoch)
		return reload_open_lease(k, sectors, limit_ms);
	closed.sectors = sectors;
	return rf_flakey_close(k->lease_name, &closed, RF_FLAKEY_NEVER_OPENED, limit_ms);
}

static int reload_linear_device(const struct rf_flakey_gate *k, uint64_t sectors,
				uint32_t limit_ms)
{
	char err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_status lease;
	struct rf_dm_table table;
	int r = rf_dm_get_status(k->lease_name, &lease, err, sizeof(err));

	if (r)
		return r;
	build_linear_table(&table, &lease, sectors);
	r = rf_dm_preload(k->name, &table);
	return r ? r : rf_dm_swap_visible_table(k->name, limit_ms);
}

int rf_flakey_gate_grow(struct rf_flakey_gate *k, uint64_t sectors, uint32_t limit_ms)
{
	return grow_lease_device(k, sectors, limit_ms)
		       ?: reload_linear_device(k, sectors, limit_ms);
}

static bool is_write_through(const char *number)
{
	char mode[32];

	return rf_sysfs_read_line(mode, sizeof(mode), "/sys/dev/block/%s/queue/write_cache",
				  number) &&
	       !strcmp(mode, "write through");
}

/*
 * A host may learn of the write cache only when it has registered at the array. A dm device
 * drops all flushes until it gets a new table (dm_table_set_restrictions() in dm-table.c).
 */
static int adopt_write_cache(const struct rf_flakey_gate *k, const struct rf_dm_status *s)
{
	char gate[32], data[sizeof(k->loaded.data)];

	snprintf(gate, sizeof(gate), "%u:%u", s->major, s->minor);
	snprintf(data, sizeof(data), "%.*s", (int)strcspn(k->loaded.data, " "), k->loaded.data);
	return is_write_through(gate) && !is_write_through(data)
		       ? reload_linear_device(k, k->loaded.sectors, CLOSE_MS)
		       : 0;
}

int rf_flakey_gate_grant(struct rf_flakey_gate *k, const struct rf_dm_status *s,
			 const struct rf_fence_request *q, uint32_t lease_ms)
{
	int r;

	if (q->deadline_ns > rf_boot_ns() + lease_ms * MS_NS)
		return -ERANGE;
	k->deadline_ns = q->deadline_ns;
	if (s->is_gate && s->state == RF_GATE_OPEN && k->epoch == q->epoch)
		return renew_flakey_gate(k, lease_ms);
	if (!s->is_gate || s->state != RF_GATE_CLOSED)
		return -ESHUTDOWN;
	k->loaded = k->live;
	r = rf_flakey_open(k->lease_name, &k->loaded, q->deadline_ns, CLOSE_MS, &k->until_ns);
	if (r)
		return r;
	k->epoch = q->epoch;
	trigger_change_uevent(s);
	return adopt_write_cache(k, s);
}

/*
 * Close the gate and wait for its writes by replacing the dm-flakey table. This is done even if
 * the gate is already closed, because an earlier fencer process may be paused just before
 * opening it. That process then finds a changed table and leaves the gate closed.
 */
int rf_flakey_gate_drain(struct rf_flakey_gate *k, uint32_t limit_ms)
{
	int r = k->live.sectors
			? rf_flakey_close(k->lease_name, &k->live, RF_FLAKEY_REVOKED, limit_ms)
			: 0;

	k->until_ns = 0;
	if (!r)
		k->epoch = 0;
	return r;
}
