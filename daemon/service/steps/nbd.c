/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Uses the kernel's NBD client, or else nbdfuse(1) and a loop device. See nbd.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/sysfs.h"
#include "nbd.h"

#define DISCONNECT_MS 5000u

/*
 * Returns a pidfd of the process in a record, or -1 if it has exited. The PID may have been
 * reused, but only the right process has the volume's directory among its arguments.
 */
static int open_recorded_process(const char *volume, const char *record)
{
	const char *directory = step_volume_record(volume, "");
	char pid[16], arguments[2 * PATH_MAX];
	ssize_t bytes;
	int fd;

	if (!rf_sysfs_read_line(pid, sizeof(pid), "%s", record))
		return -1;
	fd = pidfd_open(atoi(pid), 0);
	if (fd < 0)
		return -1;
	bytes = rf_sysfs_read(rf_record_path("/proc/%s/cmdline", pid), arguments,
			      sizeof(arguments));
	if (bytes > 0 && memmem(arguments, (size_t)bytes, directory, strlen(directory)))
		return fd;
	close(fd);
	return -1;
}

static bool has_recorded_process(const char *volume, const char *record)
{
	const int fd = open_recorded_process(volume, record);

	return fd >= 0 && !close(fd);
}

static void kill_recorded_process(const char *volume, const char *record)
{
	const int fd = open_recorded_process(volume, record);

	if (fd < 0)
		return;
	pidfd_send_signal(fd, SIGKILL, NULL, 0);
	close(fd);
}

/* Starts a program, and waits until it has created the file `ready`. */
static enum rf_step_result start_nbd_process(const char *volume, const char *const *argv,
					     const char *record, const char *ready, char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	const int rc = step_start_detached(argv, record);
	char pid[16] = "";

	if (rc)
		return step_fail(text, "%s: Failed to run %s: %s.", volume, argv[0],
				 rf_error_text(-rc));
	/* The command line may still be empty here, because the kernel sets it up last. */
	rf_sysfs_read_line(pid, sizeof(pid), "%s", record);
	while (!step_exists(ready)) {
		if (access(rf_record_path("/proc/%s/cwd", pid), F_OK))
			return step_fail(text,
					 "%s: Failed to connect to the NBD server. See the "
					 "preceding message in the journal.",
					 volume);
		if (!step_pause(until_ms))
			return step_fail(
				text,
				"%s: Timed out while connecting to the NBD server. Run "
				"`ringfence doctor`.",
				volume);
	}
	return RF_STEP_OK;
}

static void hold_until_killed(void *unused)
{
	(void)unused;
	for (;;)
		pause();
}

enum rf_step_result step_nbd_pin(const char *volume, unsigned n, const char *node,
				 char text[RF_STEP_TEXT_BYTES])
{
	const struct step_keeper keeper = {.name = "ringfence-pin",
					   .lock = step_device_record(volume, n, "pin"),
					   .fd = open(node, O_RDONLY | O_CLOEXEC),
					   .serve = hold_until_killed};
	enum rf_step_result result;

	if (keeper.fd < 0)
		return step_fail(text, "%s: Failed to open %s: %s.", volume, node,
				 rf_error_text(errno));
	result = step_start_keeper(&keeper, text);
	close(keeper.fd);
	return result;
}

static bool has_nbd_client(void)
{
	return !step_need_programs(STEP_ARGV("nbd-client"), (char[RF_STEP_TEXT_BYTES]){0});
}

bool step_nbd_load_client(void)
{
	struct step_output out;

	return has_nbd_client() && (step_exists("/sys/module/nbd") ||
				    !step_run(STEP_ARGV("modprobe", "-q", "nbd"), 0, &out));
}

static enum rf_step_result connect_kernel_client(const char *volume, unsigned n,
						 char node[STEP_NODE_BYTES], char *text)
{
	struct step_output out;
	const char *name;
	int rc;

	if (step_run(STEP_ARGV("nbd-client", "-name", volume, "-unix",
			       step_device_record(volume, n, "socket"), "-block-size", "512"),
		     0, &out))
		return step_fail(text, "%s: Failed to connect to the NBD server: %s", volume,
				 out.errors);
	name = strstr(out.output, "/dev/nbd") ?: strstr(out.errors, "/dev/nbd");
	if (!name)
		return step_fail(
			text,
			"%s: Failed to find a device name in the output of nbd-client: %s",
			volume, out.output);
	snprintf(node, STEP_NODE_BYTES, "/dev/nbd%d", atoi(name + strlen("/dev/nbd")));
	rc = rf_record_write(step_device_record(volume, n, "nbd"), "%s\n", node);
	return step_check_record(rc, volume, text) ?: step_nbd_pin(volume, n, node, text);
}

/* Returns a descriptor of a loop device that ends with its last close, or -errno (loop(4)). */
static int attach_loop_device(int control, int file, char node[STEP_NODE_BYTES])
{
	const struct loop_config config = {.fd = (uint32_t)file,
					   .block_size = 512,
					   .info.lo_flags =
						   LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	int rc;

	/* Another process can take the free device first. */
	do {
		const int number = ioctl(control, LOOP_CTL_GET_FREE);
		int fd;

		if (number < 0)
			return -errno;
		snprintf(node, STEP_NODE_BYTES, "/dev/loop%d", number);
		fd = open(node, O_RDWR | O_CLOEXEC);
		if (fd >= 0 && !ioctl(fd, LOOP_CONFIGURE, &config))
			return fd;
		rc = -errno;
		if (fd >= 0)
			close(fd);
	} while ((rc == -EBUSY || rc == -ENXIO) && step_pause(until_ms));
	return rc;
}

static enum rf_step_result create_loop_device(const char *volume, unsigned n,
					      char node[STEP_NODE_BYTES], char *text)
{
	const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	const int file = control < 0 ? -1
				     : open(step_device_record(volume, n, "file"),
					    O_RDWR | O_DIRECT | O_CLOEXEC);
	const int loop = file < 0 ? -errno : attach_loop_device(control, file, node);
	const enum rf_step_result result =
		loop < 0 ? step_fail(text, "%s: Failed to attach a loop device: %s.", volume,
				     rf_error_text(-loop))
			 : step_nbd_pin(volume, n, node, text);

	if (loop >= 0)
		close(loop);
	if (file >= 0)
		close(file);
	if (control >= 0)
		close(control);
	return result;
}

static enum rf_step_result need_nbdfuse(const char *volume, char *text)
{
	if (!step_need_programs(STEP_ARGV("nbdfuse"), text))
		return RF_STEP_OK;
	return step_fail(
		text,
		"%s: The kernel NBD client is unavailable. Install the package nbdfuse, "
		"or libnbd-bin on Debian.",
		volume);
}

/*
 * nbdfuse 1.14 counts a command only after it has sent it, and aborts if it receives the reply
 * first (wait_for_completion() in fuse/operations.c). It receives replies only while the count
 * is positive, so that cannot happen with the single FUSE thread that -s selects.
 */
static enum rf_step_result connect_fuse_client(const char *volume, unsigned n,
					       char node[STEP_NODE_BYTES], char *text)
{
	const char *file = step_device_record(volume, n, "file");
	const char *ready = step_device_record(volume, n, "ready");
	const char *const *argv = STEP_ARGV("nbdfuse", "-s", "-C", "1", "-P", ready, file,
					    "--unix", step_device_record(volume, n, "socket"));

	if (need_nbdfuse(volume, text) ||
	    step_check_record(rf_record_write(file, "%s", ""), volume, text) ||
	    start_nbd_process(volume, argv, step_device_record(volume, n, "client"), ready,
			      text))
		return RF_STEP_FAILED;
	return create_loop_device(volume, n, node, text);
}

/*
 * The proxy keeps the export name off all command lines. With --take-over, the server refuses
 * the late writes of a previous client in this epoch before the filesystem reads anything.
 */
enum rf_step_result step_nbd_connect(const char *volume, unsigned n, char node[STEP_NODE_BYTES],
				     char text[RF_STEP_TEXT_BYTES])
{
	const char *socket = step_device_record(volume, n, "socket");
	const char *const *argv =
		STEP_ARGV("ringfence", "nbd-proxy", "--take-over", "--config", rf_step_config,
			  "--device", rf_record_path("%u", n), "--", volume, socket);

	/* An earlier attempt may have failed halfway. */
	step_nbd_cut(volume, n);
	step_nbd_release(volume, n);
	if (start_nbd_process(volume, argv, step_device_record(volume, n, "proxy"), socket,
			      text))
		return RF_STEP_FAILED;
	return step_nbd_load_client() ? connect_kernel_client(volume, n, node, text)
				      : connect_fuse_client(volume, n, node, text);
}

void step_nbd_cut(const char *volume, unsigned n)
{
	const char *record = step_device_record(volume, n, "nbd");
	char node[STEP_NODE_BYTES];
	struct step_output out;

	kill_recorded_process(volume, step_device_record(volume, n, "proxy"));
	kill_recorded_process(volume, step_device_record(volume, n, "client"));
	/* Only the process that removes the record disconnects the device. */
	if (rf_sysfs_read_line(node, sizeof(node), "%s", record) && !unlink(record))
		step_run(STEP_ARGV("nbd-client", "-d", node), DISCONNECT_MS, &out);
}

void step_nbd_release(const char *volume, unsigned n)
{
	rf_keeper_stop(step_device_record(volume, n, "pin"));
	umount2(step_device_record(volume, n, "file"), MNT_DETACH | UMOUNT_NOFOLLOW);
	unlink(step_device_record(volume, n, "client"));
	unlink(step_device_record(volume, n, "socket"));
	unlink(step_device_record(volume, n, "ready"));
}

const char *step_nbd_find_lost_process(const char *volume, unsigned n)
{
	const char *client = step_device_record(volume, n, "client");
	const char *proxy = step_device_record(volume, n, "proxy");

	if (step_exists(client) && !has_recorded_process(volume, client))
		return "nbdfuse";
	return step_exists(proxy) && !has_recorded_process(volume, proxy) ? "nbd-proxy" : NULL;
}

/*
 * Unlike the export of the data, the export `stat` has a name on a standby. It needs the same
 * configuration and key.
 */
enum rf_step_result step_nbd_rehearse(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	struct step_output out;

	if (step_run(STEP_ARGV("ringfence", "nbd-name", "--kind", "stat", "--config",
			       rf_step_config, "--", volume),
		     STEP_SOON_MS, &out))
		return step_fail(text, "%s", out.errors);
	if (has_nbd_client() && (step_exists("/sys/module/nbd") || step_can_load_module("nbd")))
		return RF_STEP_OK;
	return need_nbdfuse(volume, text);
}
