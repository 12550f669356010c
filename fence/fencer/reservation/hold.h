/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A hold makes the kernel keep data off a path. Device-mapper claims each disk of a table
 * exclusively (open_table_device() in drivers/md/dm.c), so no table can contain a disk that
 * another owner has claimed. The claim of a hold belongs to a loop device, and therefore
 * outlasts every process.
 *
 * A claim does not prevent other opens. Reservation commands and test writes reach a held path
 * through its ordinary descriptor.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_HOLD_H
#define RF_FENCE_FENCER_RESERVATION_HOLD_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct rf_pr_blockdev;

/*
 * These are the kernel's operations, which tests replace. Each returns -errno on failure, and a
 * process can be killed between any two of them. `host` is NULL for the real kernel.
 */
struct rf_pr_hold_ops {
	/*
	 * Remove the paths from their multipath device in one reload, and record that they must
	 * return. The device queues I/O if no active path remains. This does not keep a path
	 * out.
	 */
	int (*withdraw)(void *host, const struct rf_pr_blockdev *const path[], unsigned count);
	/*
	 * Let a withdrawn path return to its multipath device, and ignore any other path. The
	 * device has its configured queueing again once no path is withdrawn.
	 */
	int (*restore)(void *host, const struct rf_pr_blockdev *path);
	/*
	 * Open a path with O_EXCL, and pass the descriptor to a loop device that records `key`.
	 * Return -EBUSY if a table or anything else has claimed the path, and -ENXIO if the
	 * path is offline.
	 */
	int (*claim)(void *host, const struct rf_pr_blockdev *path, uint64_t key);
	/* Return 1 and store the key if a loop device has the claim of the path, or return 0.
	 */
	int (*find_claim)(void *host, const struct rf_pr_blockdev *path, uint64_t *key);
	/* Detach that loop device. The claim has ended when this returns 0. */
	int (*unclaim)(void *host, const struct rf_pr_blockdev *path);
};

struct rf_pr_holds {
	const struct rf_pr_hold_ops *ops;
	void *host;
};

extern const struct rf_pr_holds rf_pr_kernel_holds;

/*
 * Hold all listed paths, which may be all paths of the device. Return 0 if each is held, and
 * has completed the requests of the multipath device. A path that was held before keeps its
 * recorded key. After a failure, some paths may be held or withdrawn until the next call or
 * their release.
 *
 * A path that is offline is only withdrawn, because neither a hold nor a table can open it. It
 * counts as a new path when it returns, so call this function again then.
 *
 * -EOPNOTSUPP means that no path has a `map`. The LUN is used without dm-multipath, so only a
 * new epoch can register the path. Any other error may pass. The call blocks while the device
 * has a request in flight.
 */
int rf_pr_hold_paths(const struct rf_pr_holds *h, const struct rf_pr_blockdev *const path[],
		     unsigned count, uint64_t key);
/*
 * Return 1 and store the recorded key if this or an earlier process holds the path. Return 0 if
 * the path is not held, or -errno if that is unknown. The call does not wait for the array.
 */
int rf_pr_read_hold(const struct rf_pr_holds *h, const struct rf_pr_blockdev *path,
		    uint64_t *key);
/*
 * End the hold of a path, if it has one, and let it return to the multipath device. Return 0,
 * or -errno if the call must be repeated, as while a command is marked on the hold (marks.h).
 * It blocks like rf_pr_hold_paths().
 */
int rf_pr_release_hold(const struct rf_pr_holds *h, const struct rf_pr_blockdev *path);

/* Holds hashes of the names of a path's two ends. 0 means unknown, as always with NVMe. */
struct rf_pr_nexus {
	uint64_t initiator; /* The iSCSI name, without the ISID, or the name of the port. */
	uint64_t target_port;
};

/*
 * Return true if a registration on one path may let the other path write. Linux's target has
 * one flag for all sessions of an initiator on a portal group (DEF_PR_REG_ACTIVE in
 * drivers/target/target_core_pr.c), and NVMe registers the whole host.
 */
static inline bool rf_pr_may_share_registration(struct rf_pr_nexus a, struct rf_pr_nexus b)
{
	return (!a.initiator || !b.initiator || a.initiator == b.initiator) &&
	       (!a.target_port || !b.target_port || a.target_port == b.target_port);
}

/* Read the nexus of a path from sysfs. It does not change while the disk exists. */
struct rf_pr_nexus rf_pr_read_nexus(const char *sysfs, const struct rf_pr_blockdev *path);

/*
 * Append the withdrawn paths of a LUN, held or not, to the `count` paths in `path`. Their
 * member `map` is the multipath device that they have left. One of `device` (0 if it is
 * missing) and `wwid` ("" if it is unknown) identifies the LUN. Return the new number of paths,
 * or -errno.
 */
int rf_pr_find_withdrawn(dev_t device, const char *wwid, struct rf_pr_blockdev *path,
			 int count);
/*
 * Store the held paths whose disks have been deleted, and return their number or -errno. The
 * registration can outlast the disk, so such a hold remains until rf_pr_release_hold().
 */
int rf_pr_find_lost_holds(dev_t device, const char *wwid, struct rf_pr_blockdev *path);
/*
 * Hold a disk that is in no multipath device if its LUN has a hold, because the registration of
 * that hold may admit it. Return 1 if the disk is held, 0 if it needs no hold, or -errno. udev
 * calls this before multipathd can see the disk, so it works while the fencer is paused or
 * dead.
 */
int rf_pr_hold_new_path(const struct rf_pr_blockdev *path);
/* Return true if a path must be passed to rf_pr_release_hold() before it can carry data. */
bool rf_pr_is_withdrawn(const struct rf_pr_blockdev *path);

#endif
