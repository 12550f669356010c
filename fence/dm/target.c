// SPDX-License-Identifier: GPL-2.0-only
/* Implements the device-mapper callbacks for table arguments, bios, status and messages. */
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/uuid.h>

#include "gate.h"

static int reject_table(struct dm_target *ti, char *why)
{
	ti->error = why;
	return -EINVAL;
}

static int parse_number(struct dm_arg_set *as, u64 min, u64 max, u64 *out)
{
	const char *arg = dm_shift_arg(as);

	return !arg || kstrtou64(arg, 10, out) || *out < min || *out > max ? -EINVAL : 0;
}

/*
 * Describes a numeric table argument, with its valid range and the error message for an invalid
 * value.
 */
struct rf_number_arg {
	u32 *out, min, max;
	char *error;
};

static int parse_number_args(struct dm_target *ti, struct dm_arg_set *as,
			     const struct rf_number_arg *w, unsigned int count)
{
	u64 v;

	for (; count--; w++) {
		if (parse_number(as, w->min, w->max, &v))
			return reject_table(ti, w->error);
		*w->out = v;
	}
	return 0;
}

static int parse_uuid(struct dm_arg_set *as, u8 *out)
{
	const char *arg = dm_shift_arg(as);
	uuid_t uuid;

	if (!arg || strlen(arg) != UUID_STRING_LEN || uuid_parse(arg, &uuid))
		return -EINVAL;
	export_uuid(out, &uuid);
	return 0;
}

/*
 * Parse the arguments DEVICE OFFSET_SECTORS, and check that the device has `sectors` sectors
 * after the offset.
 */
static int parse_device(struct dm_target *ti, struct dm_arg_set *as, sector_t sectors,
			struct dm_dev **dev, sector_t *offset)
{
	const char *path = dm_shift_arg(as);
	u64 at;
	int r;

	if (parse_number(as, 0, U64_MAX >> SECTOR_SHIFT, &at))
		return reject_table(ti, "Invalid offset: expected a number of sectors");
	r = dm_get_device(ti, path, dm_table_get_mode(ti->table), dev);
	if (r) {
		ti->error = "Device lookup failed";
		return r;
	}
	if (at > bdev_nr_sectors((*dev)->bdev) || sectors > bdev_nr_sectors((*dev)->bdev) - at)
		return reject_table(ti, "Device is too small for offset and length");
	if (at << SECTOR_SHIFT & (bdev_logical_block_size((*dev)->bdev) - 1))
		return reject_table(ti, "Offset is not a multiple of the logical block size");
	*offset = at;
	return 0;
}

static int parse_identity(struct dm_target *ti, struct dm_arg_set *as, struct rf_gate *g)
{
	const struct rf_number_arg args[] = {
		{&g->node, 1, RF_NODES_MAX, "Node must be 1 to 128"},
		{&g->volume, 0, RF_VOLUMES_MAX - 1, "Volume must be below 256"},
		{&g->id.nodes, 1, RF_NODES_MAX, "Number of nodes must be 1 to 128"},
		{&g->id.stride_bytes, RF_STRIDE_MIN, RF_STRIDE_MAX,
		 "Stride must be a power of two from 4096 to 65536"},
	};

	if (parse_number_args(ti, as, args, ARRAY_SIZE(args)))
		return -EINVAL;
	if (g->node > g->id.nodes)
		return reject_table(ti, "Node ID exceeds the number of nodes");
	if (!is_power_of_2(g->id.stride_bytes))
		return reject_table(ti, args[3].error);
	if (parse_uuid(as, g->id.cluster))
		return reject_table(ti, "Invalid cluster UUID");
	if (parse_uuid(as, g->id.area))
		return reject_table(ti, "Invalid quorum area UUID");
	return 0;
}

static int parse_times(struct dm_target *ti, struct dm_arg_set *as, struct rf_gate *g)
{
	u32 lease_ms, check_ms, hold_ms;
	const struct rf_number_arg args[] = {
		{&lease_ms, RF_GATE_LEASE_MS_MIN, RF_GATE_LEASE_MS_MAX,
		 "Lease must be 100 to 600000 ms"},
		{&check_ms, RF_GATE_CHECK_MS_MIN, RF_GATE_LEASE_MS_MAX,
		 "Check interval must be between 10 ms and the lease"},
		{&hold_ms, 0, RF_GATE_HOLD_MS_MAX, "Hold time must be at most 600000 ms"},
	};

	if (parse_number_args(ti, as, args, ARRAY_SIZE(args)))
		return -EINVAL;
	if (check_ms > lease_ms)
		return reject_table(ti, args[1].error);
	g->lease_ns = (u64)lease_ms * NSEC_PER_MSEC;
	g->interval_ns = (u64)check_ms * NSEC_PER_MSEC;
	g->hold_ns = (u64)hold_ms * NSEC_PER_MSEC;
	return 0;
}

static int parse_regions(struct dm_target *ti, struct dm_arg_set *as, struct rf_gate *g)
{
	sector_t sectors = rf_claim_region_bytes(&g->id) >> SECTOR_SHIFT;
	u32 i, k, present = 0;
	u64 disks;
	int r;

	if (parse_number(as, 1, RF_DISKS_MAX, &disks) || !(disks & 1))
		return reject_table(ti, "Number of claim regions must be 1, 3 or 5");
	if (as->argc < 2 * disks)
		return reject_table(ti, "Missing device or offset for a claim region");
	for (i = 0; i < disks; i++) {
		struct rf_disk *d = &g->disks[i];

		g->disk_count = i + 1;
		if (!strcmp(as->argv[0], RF_GATE_ABSENT)) {
			dm_consume_args(as, 2);
			continue;
		}
		r = parse_device(ti, as, sectors, &d->dev, &d->sector);
		if (r)
			return r;
		if (g->id.stride_bytes & (bdev_logical_block_size(d->dev->bdev) - 1))
			return reject_table(ti, "Stride is below the logical block size");
		if (d->dev->bdev == g->bdev && d->sector < g->offset + ti->len &&
		    g->offset < d->sector + sectors)
			return reject_table(ti, "A claim region overlaps the data");
		for (k = 0; k < i; k++)
			if (g->disks[k].dev && g->disks[k].dev->bdev == d->dev->bdev)
				return reject_table(ti,
						    "Two claim regions are on the same device");
		r = rf_disk_init(g, d);
		if (r)
			return r;
		present++;
	}
	return present > disks / 2
		       ? 0
		       : reject_table(ti, "A majority of the claim regions must be present");
}

static int parse_features(struct dm_target *ti, struct dm_arg_set *as, struct rf_gate *g)
{
	u64 count = 0;

	g->refusal_status = BLK_STS_OFFLINE;
	if (as->argc && parse_number(as, 0, as->argc - 1, &count))
		return reject_table(ti, "Invalid number of feature arguments");
	if (as->argc != count)
		return reject_table(ti, "Too many arguments");
	while (count--) {
		const char *arg = dm_shift_arg(as);

		if (!strcmp(arg, RF_GATE_FEATURE_READS))
			g->gate_reads = true;
		else if (!strcmp(arg, RF_GATE_FEATURE_CONFLICT))
			g->refusal_status = RF_STS_CONFLICT;
		else
			return reject_table(ti,
					    "Unknown feature: expected gate_reads or conflict");
	}
	return 0;
}

static void free_gate(struct dm_target *ti, struct rf_gate *g)
{
	unsigned int i;

	for (i = 0; i < g->disk_count; i++) {
		rf_disk_exit(&g->disks[i]);
		if (g->disks[i].dev)
			dm_put_device(ti, g->disks[i].dev);
	}
	if (g->dev)
		dm_put_device(ti, g->dev);
	kfree(g);
}

static int target_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dm_arg_set as = {.argc = argc, .argv = argv};
	struct rf_gate *g;
	int r;

	if (argc < RF_GATE_WORDS_MIN)
		return reject_table(ti, "Too few arguments");
	/*
	 * Preset the error text for failed allocations. Every other failure below replaces it
	 * with its own text.
	 */
	ti->error = "Cannot allocate memory for the gate";
	g = kzalloc(sizeof(*g), GFP_KERNEL);
	if (!g)
		return -ENOMEM;
	g->ti = ti;
	g->begin = ti->begin;
	r = parse_device(ti, &as, ti->len, &g->dev, &g->offset);
	if (!r) {
		g->bdev = g->dev->bdev;
		r = parse_identity(ti, &as, g);
	}
	r = r ?: parse_times(ti, &as, g);
	r = r ?: parse_regions(ti, &as, g);
	r = r ?: parse_features(ti, &as, g);
	r = r ?: rf_gate_init(g);
	if (r) {
		free_gate(ti, g);
		return r;
	}
	/*
	 * Request flushes even if the device has no write cache, because fsync must fail when
	 * writes would fail.
	 */
	ti->flush_supported = true;
	ti->num_flush_bios = 1;
	ti->num_discard_bios = 1;
	ti->num_secure_erase_bios = 1;
	ti->num_write_zeroes_bios = 1;
	ti->per_io_data_size = sizeof(struct rf_io);
	ti->private = g;
	rf_gate_register(g);
	return 0;
}

static void target_dtr(struct dm_target *ti)
{
	struct rf_gate *g = ti->private;

	rf_gate_unregister(g);
	rf_gate_exit(g);
	free_gate(ti, g);
}

/* Map a bio. Every operation except a plain read requires an open gate. */
static int target_map(struct dm_target *ti, struct bio *bio)
{
	struct rf_io *io = dm_per_bio_data(bio, sizeof(*io));
	struct rf_gate *g = ti->private;

	io->counted = false;
	if (bio_op(bio) == REQ_OP_READ && !g->gate_reads) {
		rf_gate_remap(g, bio);
		return DM_MAPIO_REMAPPED;
	}
	if (likely(rf_gate_enter(g))) {
		io->counted = true;
		rf_gate_remap(g, bio);
		rf_gate_submit(bio);
	} else {
		rf_gate_map_slow(g, bio);
	}
	return DM_MAPIO_SUBMITTED;
}

static int target_end_io(struct dm_target *ti, struct bio *bio, blk_status_t *error)
{
	struct rf_io *io = dm_per_bio_data(bio, sizeof(*io));
	struct rf_gate *g = ti->private;

	if (!io->counted)
		return DM_ENDIO_DONE;
	io->counted = false;
	/*
	 * Report a bio as failed if it completes after this node's lease has expired (rule
	 * DEADLINE).
	 */
	if (unlikely(rf_gate_leave(g)) && !*error) {
		*error = g->refusal_status;
		this_cpu_inc(g->counters->late);
	}
	return DM_ENDIO_DONE;
}

static void status_info(struct rf_gate *g, char *result, unsigned int maxlen)
{
	struct rf_counters c;
	u64 now = ktime_get_boottime_ns(), end;
	unsigned int sz = 0;

	rf_gate_sum_counters(g, &c);
	spin_lock_irq(&g->lock);
	end = g->state == RF_GATE_HOLDING ? g->hold_end_ns : g->deadline_ns;
	DMEMIT("state=%s why=%s epoch=%llu left_ms=%llu seen=%llu",
	       rf_gate_state_names[g->state], rf_gate_reason_names[g->why], g->epoch,
	       end > now ? (end - now) / NSEC_PER_MSEC : 0, g->highest_epoch);
	DMEMIT(" in_flight=%llu held=%u admitted=%llu", c.admitted - c.finished,
	       g->deferred_count, c.admitted);
	DMEMIT(" refused_closed=%llu refused_expired=%llu", c.refused[RF_REFUSED_CLOSED],
	       c.refused[RF_REFUSED_EXPIRED]);
	DMEMIT(" refused_superseded=%llu refused_revoked=%llu",
	       c.refused[RF_REFUSED_SUPERSEDED], c.refused[RF_REFUSED_REVOKED]);
	DMEMIT(" late=%llu drain_us=%llu checks=%llu check_errors=%llu inherited=%u", c.late,
	       DIV_ROUND_UP_ULL(g->drain_ns, NSEC_PER_USEC), g->checks, g->check_errors,
	       g->has_old_openers);
	spin_unlock_irq(&g->lock);
}

/* Emit the table line with exactly the arguments of the constructor. */
static void status_table(struct rf_gate *g, char *result, unsigned int maxlen)
{
	bool conflict = g->refusal_status == RF_STS_CONFLICT;
	unsigned int i, sz = 0;

	DMEMIT("%s %llu %u %u %u %u %pUb %pUb %llu %llu %llu %u", g->dev->name,
	       (unsigned long long)g->offset, g->node, g->volume, g->id.nodes,
	       g->id.stride_bytes, g->id.cluster, g->id.area, g->lease_ns / NSEC_PER_MSEC,
	       g->interval_ns / NSEC_PER_MSEC, g->hold_ns / NSEC_PER_MSEC, g->disk_count);
	for (i = 0; i < g->disk_count; i++)
		DMEMIT(" %s %llu", g->disks[i].dev ? g->disks[i].dev->name : RF_GATE_ABSENT,
		       (unsigned long long)g->disks[i].sector);
	if (g->gate_reads || conflict)
		DMEMIT(" %u%s%s", g->gate_reads + conflict,
		       g->gate_reads ? " " RF_GATE_FEATURE_READS : "",
		       conflict ? " " RF_GATE_FEATURE_CONFLICT : "");
}

static void target_status(struct dm_target *ti, status_type_t type, unsigned int flags,
			  char *result, unsigned int maxlen)
{
	struct rf_gate *g = ti->private;
	unsigned int sz = 0;

	switch (type) {
	case STATUSTYPE_INFO:
		status_info(g, result, maxlen);
		break;
	case STATUSTYPE_TABLE:
		status_table(g, result, maxlen);
		break;
	case STATUSTYPE_IMA:
		/*
		 * For IMA measurement, report only values that are constant while the table is
		 * loaded.
		 */
		DMEMIT_TARGET_NAME_VERSION(ti->type);
		DMEMIT(",device_name=%s,offset=%llu,node=%u,volume=%u;", g->dev->name,
		       (unsigned long long)g->offset, g->node, g->volume);
		break;
	}
}

static int message_grant(struct rf_gate *g, unsigned int argc, char **argv)
{
	u64 v[3];
	unsigned int i;

	if (argc != 4)
		return -EINVAL;
	for (i = 0; i < 3; i++)
		if (kstrtou64(argv[i + 1], 10, &v[i]) || !v[i])
			return -EINVAL;
	return rf_gate_grant(g, v[0], v[1], v[2]);
}

static int message_revoke(struct rf_gate *g, unsigned int argc, char **argv, char *result,
			  unsigned int maxlen)
{
	unsigned int wait_ms = RF_GATE_REVOKE_WAIT_MS, sz = 0;
	struct rf_counters c;

	if (argc > 2 || (argc == 2 && kstrtouint(argv[1], 10, &wait_ms)))
		return -EINVAL;
	if (rf_gate_revoke(g, min(wait_ms, RF_GATE_REVOKE_WAIT_MS_MAX)))
		return DMEMIT(RF_GATE_DRAINED), 1;
	rf_gate_sum_counters(g, &c);
	return DMEMIT(RF_GATE_DRAINING " %llu", c.admitted - c.finished), 1;
}

static int target_message(struct dm_target *ti, unsigned int argc, char **argv, char *result,
			  unsigned int maxlen)
{
	struct rf_gate *g = ti->private;

	if (argc && !strcasecmp(argv[0], RF_GATE_GRANT))
		return message_grant(g, argc, argv);
	if (argc && !strcasecmp(argv[0], RF_GATE_REVOKE))
		return message_revoke(g, argc, argv, result, maxlen);
	if (argc == 1 && !strcasecmp(argv[0], RF_GATE_CHECK)) {
		rf_gate_request_check(g);
		return 0;
	}
	if (argc == 1 && !strcasecmp(argv[0], RF_GATE_MOVABLE))
		return 0;
	if (argc == 1 && !strcasecmp(argv[0], RF_GATE_GROWABLE))
		return 0;
	DMWARN("Unknown message: expected grant, revoke, check, movable or growable");
	return -EINVAL;
}

static int target_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn,
				  void *data)
{
	struct rf_gate *g = ti->private;

	return fn(ti, g->dev, g->offset, ti->len, data);
}

/*
 * The target omits prepare_ioctl to block passthrough commands, and omits DAX because DAX
 * stores would bypass map().
 */
struct target_type rf_target = {
	.name = RF_GATE_TARGET,
	.version = {RF_GATE_VERSION_MAJOR, RF_GATE_VERSION_MINOR, RF_GATE_VERSION_PATCH},
	.features = DM_TARGET_SINGLETON | DM_TARGET_NOWAIT | DM_TARGET_PASSES_INTEGRITY |
		    DM_TARGET_PASSES_CRYPTO | RF_TARGET_ATOMIC_WRITES,
	.module = THIS_MODULE,
	.ctr = target_ctr,
	.dtr = target_dtr,
	.map = target_map,
	.end_io = target_end_io,
	.presuspend = rf_gate_presuspend,
	.presuspend_undo = rf_gate_resume,
	.postsuspend = rf_gate_postsuspend,
	.resume = rf_gate_resume,
	.status = target_status,
	.message = target_message,
	.iterate_devices = target_iterate_devices,
};
