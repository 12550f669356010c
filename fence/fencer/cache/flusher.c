/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes back and drops this host's page cache of a volume's devices. See flusher.h. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/linear_map.h"
#include "fence/fencer/driver.h"
#include "daemon/lib/cache/filesystem.h"
#include "daemon/lib/cache/page_cache.h"
#include "daemon/lib/cache/watch.h"
#include "flusher.h"
#include "ringfence/error.h"
#include "ringfence/gate.h"

#define CACHE_PARAM "cache="
#define MS_NS 1000000ull
#define RECHECK_MIN_NS (100 * MS_NS)
#define RECHECK_MAX_NS (2000 * MS_NS)
#define PASSES_PER_GRACE 8u

/*
 * Holds the pending requests for the flusher thread, which writes back and drops the page cache
 * of the volume's devices. The fencer's main thread adds the requests. Times use
 * CLOCK_BOOTTIME.
 */
struct flush_work {
	/*
	 * `request` is the daemon's FLUSH request that the flusher thread has yet to serve. Its
	 * request type (`verb`) is 0 if there is no such request.
	 */
	struct rf_fence_request request;
	/*
	 * If true, the flusher thread must write back and drop the page cache once. The daemon
	 * expects no reply for this.
	 */
	bool write_back;
	bool stop;
	/* These fields hold the deadline and the grace period of this node's current lease. */
	uint64_t deadline_ns, grace_ns;
	/* The next page cache writeback is due at this time. It is 0 if none is scheduled. */
	uint64_t next_pass_ns;
};

static struct flusher_state {
	const char *device[RF_DEVICES_MAX];
	unsigned device_count;
	pthread_t thread;
	int wake_fd, timer_fd;
	pthread_mutex_t lock; /* This lock protects `work`. */
	struct flush_work work;
	/*
	 * After reporting a mounted filesystem to the daemon, the flusher checks repeatedly
	 * whether it has been unmounted. These fields hold the time of the next check and the
	 * interval.
	 */
	uint64_t recheck_ns, recheck_interval_ns;
	/* Holds the loop devices and this namespace's mounts while the thread works. */
	struct rf_stack_scan scan;
	int scan_error;
} flusher = {.lock = PTHREAD_MUTEX_INITIALIZER};

/*
 * Store a cache error in `reply` and return it. Return 0 on success, and also if the device has
 * been removed, because a removed device has no cache.
 */
static int report_cache_error(const struct rf_stack_device *device, int rc,
			      struct rf_fence_reply *reply)
{
	if (!rc || rc == -ENOENT || rc == -ENXIO || rc == -ENODEV || rc == -ENOMEDIUM)
		return 0;
	rf_reply_set_text(reply, "Failed to drop the page cache of %.60s: %s", device->path,
			  rf_error_text(-rc));
	return rc;
}

static int write_back_device(const struct rf_stack_device *device, void *reply)
{
	return report_cache_error(device, rf_page_cache_write_back(device->path), reply);
}

static int drop_device(const struct rf_stack_device *device, void *reply)
{
	return report_cache_error(device, rf_page_cache_drop(device->path), reply);
}

/*
 * Force a device's remaining pages out of the page cache. rf_page_cache_drop() has already run,
 * but it skips pages that are mapped or in use.
 *
 * If the kernel cannot count the cached pages, the device is invalidated as a precaution,
 * unless it has partitions. Invalidating opens the disk for writing, so udev would reread the
 * partition table (src/udev/udev-watch.c in systemd). The partitions would then disappear
 * briefly while the service starts.
 */
static int invalidate_device(const struct rf_stack_device *device, void *reply)
{
	struct rf_page_counts counts;
	long long pages =
		rf_page_cache_count(device->path, &counts) ?: (long long)counts.cached;
	int rc;

	if (!pages || (pages < 0 && device->has_partitions) ||
	    rf_filesystem_exists(&flusher.scan.mounts, device))
		return 0;
	rc = rf_page_cache_invalidate(device->path);
	if (pages < 0 && (rc == -EPERM || rc == -EROFS || rc == -EACCES))
		/* Ignore a read-only device, such as a snapshot that is stacked on the LUN. */
		return 0;
	return report_cache_error(device, rc, reply);
}

static int check_unmounted(const struct rf_stack_device *device, void *reply)
{
	if (!rf_filesystem_exists(&flusher.scan.mounts, device))
		return 0;
	rf_reply_set_text(reply,
			  "%.40s is mounted while this node is not leader, so its cache can "
			  "become stale. Unmount it, and mount it only on the leader",
			  device->path);
	return -EBUSY;
}

/*
 * A file has one cache for all of its users. Gates and the maps of services are replaced for
 * each epoch, and opening them here could make the replacement fail.
 */
static bool needs_no_flush(const struct rf_stack_device *device)
{
	return !device->number ||
	       (device->link == RF_STACK_HOLDER &&
		(rf_block_matches(device->block, "dm/uuid", RF_GATE_UUID_PREFIX "*") ||
		 rf_block_matches(device->block, "dm/uuid", RF_MAP_UUID_PREFIX "*")));
}

static int visit_all_stacks(rf_stack_visitor *visit, struct rf_fence_reply *reply)
{
	const struct rf_stack_walk walk = {.scan = &flusher.scan,
					   .access = RF_STACK_NODE,
					   .is_excluded = needs_no_flush,
					   .visit = visit,
					   .ctx = reply};
	int first = 0;

	for (unsigned i = 0; i < flusher.device_count; i++) {
		int rc = rf_stack_visit(&walk, flusher.device[i]) ?: flusher.scan_error;

		if (rc && !*reply->text)
			rf_reply_set_text(reply, "Failed to list the devices on %.60s: %s",
					  flusher.device[i], rf_error_text(-rc));
		first = first ? first : rc;
	}
	return first;
}

static struct rf_fence_reply make_flush_reply(const struct rf_fence_request *request)
{
	return (struct rf_fence_reply){.magic = RF_FENCE_MAGIC,
				       .verb = RF_FENCE_FLUSH,
				       .id = request->id,
				       .epoch = request->epoch};
}

/*
 * Send a reply from the flusher thread. A packet is sent atomically, so it cannot be mixed with
 * a reply of the main thread.
 */
static void send_flush_reply(const struct rf_fence_reply *reply)
{
	while (send(RF_FENCE_FD, reply, sizeof(*reply), MSG_NOSIGNAL) < 0 && errno == EINTR)
		;
}

/*
 * Check whether a filesystem on the volume is still mounted, because flushing the device cannot
 * empty that filesystem's cache. If so, set the result of the FLUSH reply for the daemon to
 * BUSY, and schedule another check.
 */
static void check_mounts(struct rf_fence_reply *reply)
{
	uint64_t *interval = &flusher.recheck_interval_ns;

	flusher.recheck_ns = 0;
	if (!visit_all_stacks(check_unmounted, reply))
		return;
	reply->result = RF_FENCE_BUSY;
	reply->error = EBUSY;
	flusher.recheck_ns = rf_boot_ns() + *interval;
	*interval = 2 * *interval < RECHECK_MAX_NS ? 2 * *interval : RECHECK_MAX_NS;
}

static void serve_flush(const struct rf_fence_request *request)
{
	struct rf_fence_reply reply = make_flush_reply(request);
	int rc = visit_all_stacks(drop_device, &reply);

	if (!rc && request->flags & RF_FENCE_FLUSH_INVALIDATE) {
		rc = visit_all_stacks(invalidate_device, &reply);
		/* The new epoch must not inherit the writes that the fence has rejected. */
		for (unsigned i = 0; i < flusher.device_count; i++)
			rf_stack_discard_errors(&flusher.scan, flusher.device[i]);
	}
	if (rc) {
		reply.result = RF_FENCE_FAILED;
		reply.error = -rc;
	} else {
		flusher.recheck_interval_ns = RECHECK_MIN_NS;
		check_mounts(&reply);
	}
	send_flush_reply(&reply);
}

/*
 * Remove the pending work from the shared state and return it for the flusher thread. In the
 * result, next_pass_ns is nonzero only if a writeback is due now.
 *
 * Writebacks repeat until one has started after the end of the lease and the grace period. A
 * host that was paused for that whole time therefore still runs a final writeback.
 */
static struct flush_work take_flush_work(uint64_t now_ns)
{
	struct flush_work *shared = &flusher.work, taken;

	pthread_mutex_lock(&flusher.lock);
	taken = *shared;
	shared->request.verb = 0;
	shared->write_back = false;
	if (now_ns < shared->next_pass_ns)
		taken.next_pass_ns = 0;
	else if (now_ns >= shared->deadline_ns + shared->grace_ns)
		shared->next_pass_ns = 0;
	else if (shared->next_pass_ns)
		shared->next_pass_ns = now_ns + shared->grace_ns / PASSES_PER_GRACE;
	pthread_mutex_unlock(&flusher.lock);
	return taken;
}

/* Sleep until there may be work. Returns false if the thread is to exit. */
static bool wait_for_work(void)
{
	struct pollfd fds[] = {{.fd = flusher.wake_fd, .events = POLLIN},
			       {.fd = flusher.timer_fd, .events = POLLIN}};
	struct itimerspec timer = {0};
	uint64_t at_ns;
	eventfd_t count;
	bool is_done;

	pthread_mutex_lock(&flusher.lock);
	at_ns = flusher.work.next_pass_ns;
	is_done = flusher.work.stop && !at_ns;
	pthread_mutex_unlock(&flusher.lock);
	if (is_done)
		return false;
	if (flusher.recheck_ns && (!at_ns || flusher.recheck_ns < at_ns))
		at_ns = flusher.recheck_ns;
	timer.it_value.tv_sec = (time_t)(at_ns / (1000 * MS_NS));
	timer.it_value.tv_nsec = (long)(at_ns % (1000 * MS_NS));
	timerfd_settime(flusher.timer_fd, TFD_TIMER_ABSTIME, &timer, NULL);
	poll(fds, 2, -1);
	eventfd_read(flusher.wake_fd, &count);
	return true;
}

static void *run_flusher_thread(void *unused)
{
	(void)unused;
	while (wait_for_work()) {
		uint64_t now_ns = rf_boot_ns();
		struct flush_work work = take_flush_work(now_ns);
		struct rf_fence_reply unsolicited =
			make_flush_reply(&(struct rf_fence_request){0});
		const bool is_recheck_due = flusher.recheck_ns && now_ns >= flusher.recheck_ns;

		/* Each renewal of the lease wakes this thread. */
		if (!work.next_pass_ns && !work.write_back && !work.request.verb &&
		    !is_recheck_due)
			continue;
		flusher.scan_error =
			rf_stack_scan_devices(&flusher.scan)
				?: rf_mounts_load_process(&flusher.scan.mounts, getpid());
		/*
		 * While the lease is valid, only write back dirty pages, because this node may
		 * remain the leader. After the lease deadline, also drop the cache.
		 */
		if (work.next_pass_ns && now_ns < work.deadline_ns)
			visit_all_stacks(write_back_device, &unsolicited);
		else if (work.next_pass_ns || work.write_back)
			visit_all_stacks(drop_device, &unsolicited);
		if (work.request.verb) {
			serve_flush(&work.request);
		} else if (is_recheck_due) {
			check_mounts(&unsolicited);
			send_flush_reply(&unsolicited);
		}
		rf_stack_scan_free(&flusher.scan);
	}
	return NULL;
}

/*
 * Schedule a page cache writeback halfway to the lease deadline, so that few dirty pages remain
 * if the lease expires. A timely lease renewal postpones the writeback.
 */
static void schedule_lease_writeback(struct flush_work *work,
				     const struct rf_fence_request *request)
{
	uint64_t now_ns = rf_boot_ns(), deadline_ns = request->deadline_ns;

	work->deadline_ns = deadline_ns;
	work->grace_ns = request->grace_ns;
	work->next_pass_ns = now_ns + (deadline_ns > now_ns ? (deadline_ns - now_ns) / 2 : 0);
}

bool rf_flusher_handle_request(const struct rf_fence_request *request)
{
	bool is_flush = request->verb == RF_FENCE_FLUSH;
	bool is_join = request->verb == RF_FENCE_REVOKE && !request->epoch;

	if (!flusher.device_count && is_flush && !request->deadline_ns) {
		struct rf_fence_reply reply = make_flush_reply(request);

		send_flush_reply(&reply);
	}
	if (!flusher.device_count || !(is_flush || is_join))
		return is_flush;
	pthread_mutex_lock(&flusher.lock);
	/* An earlier run of the daemon on this node may have left dirty pages in the cache. */
	if (is_join) {
		flusher.work.write_back = true;
	} else if (request->deadline_ns) {
		schedule_lease_writeback(&flusher.work, request);
	} else {
		/*
		 * The new FLUSH request replaces any queued request, because the daemon has
		 * stopped waiting for the older one.
		 */
		flusher.work.request = *request;
		if (!(request->flags & RF_FENCE_FLUSH_INVALIDATE))
			flusher.work.next_pass_ns = 0;
	}
	pthread_mutex_unlock(&flusher.lock);
	eventfd_write(flusher.wake_fd, 1);
	return is_flush;
}

int rf_flusher_start(char **params)
{
	char **remaining = params;

	for (; *params; params++) {
		if (strncmp(*params, CACHE_PARAM, strlen(CACHE_PARAM)))
			*remaining++ = *params;
		else if (flusher.device_count < RF_DEVICES_MAX)
			flusher.device[flusher.device_count++] = *params + strlen(CACHE_PARAM);
		else
			return -E2BIG;
	}
	*remaining = NULL;
	if (!flusher.device_count)
		return 0;
	flusher.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	flusher.timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	if (flusher.wake_fd < 0 || flusher.timer_fd < 0)
		return -errno;
	return -pthread_create(&flusher.thread, NULL, run_flusher_thread, NULL);
}

/*
 * Stop the flusher thread. If a writeback is still scheduled for the current lease, wait for
 * the thread to finish. Otherwise return at once, because the thread may be blocked on a hung
 * device.
 */
void rf_flusher_stop(void)
{
	bool has_lease;

	pthread_mutex_lock(&flusher.lock);
	flusher.work.stop = true;
	has_lease = flusher.work.next_pass_ns;
	pthread_mutex_unlock(&flusher.lock);
	if (!has_lease)
		return;
	eventfd_write(flusher.wake_fd, 1);
	pthread_join(flusher.thread, NULL);
}
