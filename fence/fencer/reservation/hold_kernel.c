/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the operations of hold.h for the real kernel.
 *
 * A withdrawn path is in no multipath device, so a record in RF_PR_STATE_DIR links it to its
 * LUN. The record exists from before the path leaves the device until after it has returned.
 *
 * The fencer reloads the table itself. multipathd's `del path` removes one path at a time,
 * activates the other failed paths, resets the queueing, and removes an unused device with its
 * last path (ev_remove_path() in multipathd/main.c).
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "hold.h"
#include "hold_claim.h"
#include "multipath.h"
#include "hold_state.h"

#define ID_BYTES 256u
#define SETTLE_POLLS 25u
#define SETTLE_POLL_US 20000u

/*
 * The file contains each member on one line, but the first has `disk` and `queues`. The daemon
 * reads the name of the disk and `map_uuid` (withdrawn_paths.c).
 */
struct withdrawal {
	struct rf_pr_blockdev disk;
	char wwid[ID_BYTES], map_uuid[ID_BYTES]; /* Either can be "". */
	/* These describe the device before the first of its paths was withdrawn. */
	int queues;                    /* It was configured to queue I/O without paths. */
	char table[RF_PR_TABLE_BYTES]; /* This is "" if the device did not exist. */
};

/* Selects the records of a LUN. */
struct lun_identity {
	char wwid[ID_BYTES], map_uuid[ID_BYTES];
	dev_t map; /* The multipath device, or 0 if it does not exist. */
};

static dev_t get_number(const struct rf_pr_blockdev *path)
{
	return makedev(path->major, path->minor);
}

static bool read_line(FILE *file, char *text, int bytes)
{
	if (!fgets(text, bytes, file))
		return false;
	text[strcspn(text, "\n")] = 0;
	return true;
}

static int read_record(const char *name, struct withdrawal *w)
{
	FILE *file = fopen(name, "re");
	char disk[ID_BYTES];
	bool is_valid;

	if (!file)
		return -errno;
	w->disk = (struct rf_pr_blockdev){0};
	is_valid = read_line(file, disk, sizeof(disk)) &&
		   sscanf(disk, "%63s %u:%u %" SCNu64 " %d", w->disk.name, &w->disk.major,
			  &w->disk.minor, &w->disk.diskseq, &w->queues) == 5 &&
		   read_line(file, w->wwid, sizeof(w->wwid)) &&
		   read_line(file, w->map_uuid, sizeof(w->map_uuid)) &&
		   read_line(file, w->table, sizeof(w->table));
	fclose(file);
	return is_valid ? 0 : -EBADMSG;
}

static int write_record(const struct rf_pr_blockdev *path, const struct lun_identity *lun,
			const struct withdrawal *first)
{
	char name[RF_PR_STATE_NAME_BYTES], draft[RF_PR_STATE_NAME_BYTES];
	FILE *file;

	rf_pr_format_record_name(name, path);
	rf_pr_format_state_name(draft, "draft", get_number(path), path->diskseq);
	if (mkdir(RF_PR_STATE_DIR, 0755) && errno != EEXIST)
		return -errno;
	file = fopen(draft, "we");
	if (!file)
		return -errno;
	fprintf(file, "%s %u:%u %" PRIu64 " %d\n%s\n%s\n%s\n", path->name, path->major,
		path->minor, path->diskseq, first->queues, lun->wwid, lun->map_uuid,
		first->table);
	return fclose(file) || rename(draft, name) ? -errno : 0;
}

bool rf_pr_is_withdrawn(const struct rf_pr_blockdev *path)
{
	char name[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_record_name(name, path);
	return !access(name, F_OK) || errno != ENOENT;
}

static bool is_of_lun(const struct withdrawal *w, const struct lun_identity *lun)
{
	if (*w->wwid && *lun->wwid)
		return !strcmp(w->wwid, lun->wwid);
	return *w->map_uuid && !strcmp(w->map_uuid, lun->map_uuid);
}

/* Call `visit` for each record of a LUN, until it returns something other than 0. */
static int visit_records(const struct lun_identity *lun,
			 int (*visit)(const struct withdrawal *w, void *ctx), void *ctx)
{
	struct withdrawal w;
	glob_t names;
	int rc = access(RF_PR_STATE_DIR, F_OK) && errno == ENOENT
			 ? GLOB_NOMATCH
			 : glob(RF_PR_STATE_DIR "/withdrawn-*", GLOB_ERR, NULL, &names);

	if (rc)
		return rc == GLOB_NOMATCH ? 0 : -EIO;
	for (size_t i = 0; !rc && i < names.gl_pathc; i++) {
		rc = read_record(names.gl_pathv[i], &w);
		if (rc == -ENOENT)
			rc = 0;
		else if (!rc && is_of_lun(&w, lun))
			rc = visit(&w, ctx);
	}
	globfree(&names);
	return rc;
}

/* Find the multipath device that is `block`, or is below it. */
static void find_map(const struct rf_block *block, struct lun_identity *lun)
{
	struct rf_block_iter slaves;

	if (rf_block_is_multipath(block) &&
	    rf_block_read(block, "dm/uuid", lun->map_uuid, sizeof(lun->map_uuid))) {
		lun->map = rf_block_number(block);
		return;
	}
	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	while (!lun->map && rf_block_iter_next(&slaves))
		find_map(&slaves.block, lun);
	rf_block_iter_end(&slaves);
}

static struct lun_identity identify_lun(dev_t device, const char *wwid)
{
	struct lun_identity lun = {0};
	struct rf_block block;

	snprintf(lun.wwid, sizeof(lun.wwid), "%s", wwid);
	if (device && !rf_block_find(&block, "/sys", device))
		find_map(&block, &lun);
	return lun;
}

static struct lun_identity identify_lun_of_path(dev_t map, const struct rf_pr_blockdev *path)
{
	char wwid[ID_BYTES];
	struct rf_block disk;

	if (rf_block_find(&disk, "/sys", get_number(path)) ||
	    !rf_block_read(&disk, "device/wwid", wwid, sizeof(wwid)))
		*wwid = 0;
	return identify_lun(map, wwid);
}

/* Return 1 if the disk of a record still exists, 0 if it has been deleted, or -errno. */
static int is_present(const struct rf_pr_blockdev *path)
{
	struct rf_block disk;
	char text[32];
	uint64_t diskseq;
	const int rc = rf_block_find(&disk, "/sys", get_number(path));

	if (rc)
		return rc == -ENOENT ? 0 : rc;
	if (!rf_block_read(&disk, "diskseq", text, sizeof(text)))
		return errno == ENOENT || errno == ENODEV ? !path->diskseq : -errno;
	return sscanf(text, "%" SCNu64, &diskseq) == 1 && diskseq == path->diskseq;
}

static bool has_queueing(const char *table)
{
	return strstr(table, " queue_if_no_path ");
}

static bool does_guard_queue(dev_t map)
{
	char name[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_state_name(name, RF_PR_QUEUEING_MARKER, map, 0);
	return !access(name, F_OK);
}

static int is_other_record(const struct withdrawal *w, void *disk)
{
	const struct rf_pr_blockdev *own = disk;

	return get_number(&w->disk) != get_number(own) || w->disk.diskseq != own->diskseq;
}

/* The last record of a device ends the queueing that withdraw_paths() may have enabled. */
static int remove_record(const struct withdrawal *w, const struct lun_identity *lun)
{
	struct rf_pr_blockdev disk = w->disk;
	char name[RF_PR_STATE_NAME_BYTES];
	int rc = 0;

	if (lun->map && *w->table && !w->queues && !does_guard_queue(lun->map) &&
	    !visit_records(lun, is_other_record, &disk))
		rc = rf_pr_multipath_set_queueing(lun->map, false);
	rf_pr_format_record_name(name, &disk);
	return rc ?: unlink(name) && errno != ENOENT ? -errno : 0;
}

/* ---- Withdrawing ---- */

struct path_set {
	dev_t map;
	const struct rf_pr_blockdev *const *path;
	unsigned count;
};

/* A table cannot be loaded while it lists a deleted disk. */
static bool stays_in_table(dev_t number, const void *ctx)
{
	const struct path_set *leaving = ctx;
	struct rf_block disk;

	for (unsigned i = 0; i < leaving->count; i++)
		if (get_number(leaving->path[i]) == number)
			return false;
	return rf_block_find(&disk, "/sys", number) != -ENOENT;
}

static bool stays_active(dev_t number, const void *ctx)
{
	const struct rf_pr_blockdev path = {.major = major(number),
					    .minor = minor(number),
					    .map = ((const struct path_set *)ctx)->map};

	return stays_in_table(number, ctx) && !rf_pr_multipath_is_failed(&path);
}

static int remove_from_map(const struct path_set *leaving, char table[RF_PR_TABLE_BYTES])
{
	char rest[RF_PR_TABLE_BYTES];
	int rc = rf_pr_filter_table(table, stays_active, leaving, rest);

	if (!rc)
		rc = rf_pr_multipath_set_queueing(leaving->map, true)
			     ?: rf_pr_multipath_read_table(leaving->map, table);
	if (rc >= 0)
		rc = rf_pr_filter_table(table, stays_in_table, leaving, rest);
	if (rc < 0 || (rc = rf_pr_multipath_load_table(leaving->map, rest)))
		return rc;
	rf_pr_multipathd_forget(leaving->map, leaving->path, leaving->count);
	return 0;
}

static int copy_first_record(const struct withdrawal *w, void *first)
{
	if (*w->table)
		*(struct withdrawal *)first = *w;
	return !!*w->table;
}

static int withdraw_paths(void *host, const struct rf_pr_blockdev *const path[], unsigned count)
{
	bool is_multipath = false, is_listed = false;
	char table[RF_PR_TABLE_BYTES] = "";
	struct withdrawal first;
	struct lun_identity lun;
	dev_t map = 0;
	int rc;

	(void)host;
	for (unsigned i = 0; i < count; i++) {
		map = map ?: path[i]->map;
		is_multipath |= map || rf_pr_is_withdrawn(path[i]);
	}
	if (!is_multipath)
		return count ? -EOPNOTSUPP : 0;
	lun = identify_lun_of_path(map, path[0]);
	rc = lun.map ? rf_pr_multipath_read_table(lun.map, table) : 0;
	strcpy(first.table, table);
	first.queues = has_queueing(table) && !does_guard_queue(lun.map);
	if (rc || (rc = visit_records(&lun, copy_first_record, &first)) < 0)
		return rc;
	for (unsigned i = 0; i < count; i++) {
		if (!rf_pr_is_withdrawn(path[i]) && (rc = write_record(path[i], &lun, &first)))
			return rc;
		is_listed |= rf_pr_table_has_path(table, get_number(path[i]));
	}
	return is_listed ? remove_from_map(&(struct path_set){lun.map, path, count}, table) : 0;
}

/* ---- Restoring ---- */

struct restoration {
	dev_t map, path;
	char table[RF_PR_TABLE_BYTES]; /* The current table. */
};

/* multipathd adds all paths that it knows at once, and fails if one of them is claimed. */
static int forget_withdrawn_path(const struct withdrawal *w, void *ctx)
{
	const struct restoration *r = ctx;

	if (get_number(&w->disk) != r->path && is_present(&w->disk) > 0 &&
	    !rf_pr_table_has_path(r->table, get_number(&w->disk)))
		return rf_pr_multipathd_forget(r->map,
					       &(const struct rf_pr_blockdev *){&w->disk}, 1);
	return 0;
}

static bool returns_to_table(dev_t number, const void *ctx)
{
	const struct restoration *r = ctx;

	return number == r->path || rf_pr_table_has_path(r->table, number);
}

static bool is_missing_from(dev_t number, const void *table)
{
	return !rf_pr_table_has_path(table, number);
}

/* Put a path back where it was, because multipathd has not added it. */
static int restore_by_reload(const struct withdrawal *w, const struct restoration *r)
{
	char table[RF_PR_TABLE_BYTES];
	int rc;

	if (rf_pr_table_has_path(r->table, r->path) || !rf_pr_table_has_path(w->table, r->path))
		return 0;
	/* Another program has added paths, which the recorded table would remove. */
	if (rf_pr_filter_table(r->table, is_missing_from, w->table, table))
		return -ESTALE;
	rc = rf_pr_filter_table(w->table, returns_to_table, r, table);
	if (rc < 0 || (rc = rf_pr_multipath_load_table(r->map, table)))
		return rc;
	return rf_pr_multipath_set_queueing(r->map, w->queues || has_queueing(r->table));
}

/*
 * Before Linux 6.11, a table without paths has no write cache (dm_table_set_restrictions()), so
 * the kernel has dropped the flushes and FUA flags of that time. Flush the writes that were
 * queued. Without a key, the flush fails harmlessly.
 */
static void make_up_for_flushes(dev_t map)
{
	struct rf_block block;
	char node[NAME_MAX + 8];
	int fd;

	if (rf_block_find(&block, "/sys", map))
		return;
	for (unsigned n = 0; n < SETTLE_POLLS; n++) {
		usleep(SETTLE_POLL_US);
		if (rf_block_matches(&block, "inflight", "* 0"))
			break;
	}
	snprintf(node, sizeof(node), "/dev/%s", rf_block_name(&block));
	fd = open(node, O_RDONLY | O_CLOEXEC);
	if (fd >= 0) {
		fdatasync(fd);
		close(fd);
	}
}

static bool sends_flushes(dev_t map)
{
	struct rf_block block;

	return map && !rf_block_find(&block, "/sys", map) &&
	       rf_block_matches(&block, "queue/write_cache", "write back");
}

static int return_to_map(const struct withdrawal *w, const struct lun_identity *lun)
{
	struct restoration r = {.map = lun->map, .path = get_number(&w->disk)};
	const bool had_flushes = sends_flushes(r.map);
	int add_rc, rc = r.map ? rf_pr_multipath_read_table(r.map, r.table) : 0;

	if (rc || rf_pr_table_has_path(r.table, r.path))
		return rc;
	add_rc =
		visit_records(lun, forget_withdrawn_path, &r) ?: rf_pr_multipathd_add(&w->disk);
	if (!r.map)
		return add_rc;
	/*
	 * All I/O may be waiting for the path, so it also returns if multipathd hangs.
	 * multipathd adopts the paths that it finds in a table (update_pathvec_from_dm() in
	 * structs_vec.c).
	 */
	rc = rf_pr_multipath_read_table(r.map, r.table) ?: restore_by_reload(w, &r);
	if (!had_flushes && sends_flushes(r.map))
		make_up_for_flushes(r.map);
	return rc ?: rf_pr_table_has_path(w->table, r.path) ? 0 : add_rc;
}

static int restore_path(void *host, const struct rf_pr_blockdev *path)
{
	struct lun_identity lun;
	char name[RF_PR_STATE_NAME_BYTES];
	struct withdrawal w;
	int rc;

	(void)host;
	rf_pr_format_record_name(name, path);
	rc = read_record(name, &w);
	if (rc)
		return rc == -ENOENT ? 0 : rc;
	lun = identify_lun(path->map, w.wwid);
	rc = is_present(path);
	if (rc > 0)
		rc = return_to_map(&w, &lun);
	return rc ?: remove_record(&w, &lun);
}

/* ---- Claims ---- */

static int claim_path(void *host, const struct rf_pr_blockdev *path, uint64_t key)
{
	(void)host;
	return rf_pr_claim_disk(path, key);
}

/* The record saves a search of all loop devices for each path that is in use. */
static int find_path_claim(void *host, const struct rf_pr_blockdev *path, uint64_t *key)
{
	unsigned loop;

	(void)host;
	return rf_pr_is_withdrawn(path) ? rf_pr_find_claim(path, key, &loop) : 0;
}

static int unclaim_path(void *host, const struct rf_pr_blockdev *path)
{
	(void)host;
	return rf_pr_unclaim_disk(path);
}

struct found_hold {
	struct withdrawal record;
	uint64_t key;
};

static int find_any_hold(const struct withdrawal *w, void *ctx)
{
	struct found_hold *hold = ctx;

	hold->record = *w;
	return find_path_claim(NULL, &w->disk, &hold->key);
}

/*
 * multipathd ignores a disk until udev has processed it, even at a reconfigure
 * (path_discovery() in libmultipath/discovery.c).
 */
int rf_pr_hold_new_path(const struct rf_pr_blockdev *path)
{
	struct lun_identity lun = identify_lun_of_path(0, path);
	struct found_hold hold;
	struct rf_block disk;
	int rc = find_path_claim(NULL, path, &hold.key);

	if (rc || (rc = rf_block_find(&disk, "/sys", get_number(path))))
		return rc;
	/* `udevadm trigger` repeats the event for paths that are in use. */
	if (rf_block_matches(&disk, "holders/dm-*/dm/uuid", RF_MULTIPATH_UUID_PREFIX "*"))
		return 0;
	rc = visit_records(&lun, find_any_hold, &hold);
	if (rc <= 0)
		return rc;
	strcpy(lun.map_uuid, hold.record.map_uuid);
	rc = rf_pr_is_withdrawn(path) ? 0 : write_record(path, &lun, &hold.record);
	return rc ?: rf_pr_claim_disk(path, hold.key) ?: 1;
}

static const struct rf_pr_hold_ops kernel_ops = {.withdraw = withdraw_paths,
						 .restore = restore_path,
						 .claim = claim_path,
						 .find_claim = find_path_claim,
						 .unclaim = unclaim_path};
const struct rf_pr_holds rf_pr_kernel_holds = {.ops = &kernel_ops};

/* ---- Listing ---- */

struct path_list {
	const struct lun_identity *lun;
	struct rf_pr_blockdev *path;
	int count;
};

static int append_present_path(const struct withdrawal *w, void *ctx)
{
	struct rf_pr_blockdev found[RF_PR_PATHS_MAX];
	struct path_list *list = ctx;
	char err[RF_PR_ERROR_BYTES];
	int rc = is_present(&w->disk);

	for (int i = 0; i < list->count; i++)
		if (get_number(&list->path[i]) == get_number(&w->disk))
			return 0;
	if (rc > 0)
		rc = rf_pr_find_blockdevs("/sys", w->disk.major, w->disk.minor, found, err,
					  sizeof(err));
	if (rc <= 0)
		return rc;
	if (list->count == (int)RF_PR_PATHS_MAX)
		return -E2BIG;
	found->map = list->lun->map;
	list->path[list->count++] = *found;
	return 0;
}

int rf_pr_find_withdrawn(dev_t device, const char *wwid, struct rf_pr_blockdev *path, int count)
{
	const struct lun_identity lun = identify_lun(device, wwid);
	struct path_list list = {&lun, path, count};

	return visit_records(&lun, append_present_path, &list) ?: list.count;
}

static int append_lost_hold(const struct withdrawal *w, void *ctx)
{
	struct path_list *list = ctx;
	uint64_t key;
	int rc = is_present(&w->disk);

	if (rc)
		return rc < 0 ? rc : 0;
	rc = find_path_claim(NULL, &w->disk, &key);
	if (rc <= 0)
		return rc ?: remove_record(w, list->lun);
	if (list->count < (int)RF_PR_PATHS_MAX)
		list->path[list->count++] = w->disk;
	return 0;
}

int rf_pr_find_lost_holds(dev_t device, const char *wwid, struct rf_pr_blockdev *path)
{
	const struct lun_identity lun = identify_lun(device, wwid);
	struct path_list list = {&lun, path, 0};

	return visit_records(&lun, append_lost_hold, &list) ?: list.count;
}
