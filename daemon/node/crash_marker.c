/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the marker file that lets a starting daemon detect that the previous daemon on this
 * host crashed. A clean shutdown removes the file. See crash_marker.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "crash_marker.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/sys/text.h"
#include "daemon/lib/sys/virtualization.h"
#include "ringfence/error.h"
#include "seen_epochs.h"

bool rf_crash_marker_path(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			  const uint8_t area[RF_UUID_BYTES], uint32_t node)
{
	const char *slash = strrchr(socket, '/');
	int dir = slash ? (int)(slash - socket) : 1;
	int n;

	n = snprintf(path, RF_CRASH_MARKER_BYTES, "%.*s/life-%s-%u", dir, slash ? socket : ".",
		     rf_uuid_hex(area), node);
	return n > 0 && n < (int)RF_CRASH_MARKER_BYTES;
}

/*
 * Create the marker file. Returns 0, -EEXIST if it already exists, or another -errno. The
 * directory is created if necessary, because the control socket, which shares it, may not exist
 * yet.
 */
static int create_marker_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	char dir[RF_CRASH_MARKER_BYTES];

	if (fd < 0 && errno == ENOENT) {
		snprintf(dir, sizeof(dir), "%s", path);
		*strrchr(dir, '/') = 0;
		/*
		 * Override the umask, because every user with access to the control socket must
		 * be able to enter its directory.
		 */
		if (mkdir(dir, 0755) == 0 && chmod(dir, 0755) == 0)
			return create_marker_file(path);
	}
	if (fd < 0)
		return -errno;
	close(fd);
	return 0;
}

bool rf_crash_marker_create(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			    const uint8_t area[RF_UUID_BYTES], uint32_t node, char *err,
			    size_t err_len)
{
	int rc;

	err[0] = 0;
	if (!rf_crash_marker_path(path, socket, area, node)) {
		snprintf(err, err_len,
			 "Cannot create the marker file that detects a daemon crash, because "
			 "the control socket path %s is too long",
			 socket);
		path[0] = 0;
		return true;
	}
	rc = create_marker_file(path);
	if (rc == 0 || rc == -EEXIST)
		return rc != 0;
	snprintf(err, err_len, "Failed to create the crash marker %s: %s", path,
		 rf_error_text(-rc));
	path[0] = 0;
	return true;
}

void rf_crash_marker_remove(const char *path)
{
	if (path[0])
		unlink(path);
}

/* Format the path of the persistent marker. Returns false unless this is the main daemon. */
static bool format_persistent_path(char path[RF_CRASH_MARKER_BYTES], const char *socket,
				   const uint8_t area[RF_UUID_BYTES], uint32_t node)
{
	return !strcmp(socket, RF_CTL_PATH) &&
	       rf_crash_marker_path(path, RF_PERSISTENT_DIR "/", area, node);
}

/*
 * Flush a file or directory. Returns true if it will survive a reboot. An overlay does not
 * qualify, because containers and live systems discard its upper layer.
 */
static bool make_durable(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct statfs fs;
	bool is_durable;

	if (fd < 0)
		return false;
	is_durable = fsync(fd) == 0 && fstatfs(fd, &fs) == 0 && fs.f_type != TMPFS_MAGIC &&
		     (uint32_t)fs.f_type != RAMFS_MAGIC && fs.f_type != OVERLAYFS_SUPER_MAGIC;
	close(fd);
	return is_durable;
}

/*
 * Read the SMBIOS system UUID, and return false unless it identifies a machine that cannot run
 * twice (assumption A8). A hypervisor keeps the UUID when it restarts the guest of an isolated
 * host or restores a backup, although the first instance may still run. Some firmware has a
 * placeholder. A container has a boot ID of its own, which is mounted over that of the kernel,
 * and its restart ends no write.
 */
static bool read_machine_id(char *id, size_t bytes)
{
	struct statfs fs;

	return platform_is_certainly_physical(platform_detect(), "/sys") &&
	       !statfs("/proc/sys/kernel/random/boot_id", &fs) &&
	       fs.f_type == PROC_SUPER_MAGIC &&
	       rf_sysfs_read_line(id, bytes, "/sys/class/dmi/id/product_uuid") && *id &&
	       !strstr(id, "-0006-000700080009");
}

/* Replace the identities in the marker. A failure only lengthens the next join. */
static void exchange_identities(const char *path, struct rf_core_config *cfg)
{
	struct {
		uint8_t boot[RF_UUID_BYTES];
		char machine[48];
	} old, own = {{0}, ""};
	int fd = read_machine_id(own.machine, sizeof(own.machine))
			 ? open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC)
			 : -1;

	if (fd < 0)
		return;
	if (read(fd, &old, sizeof(old)) == sizeof(old) &&
	    !strncmp(old.machine, own.machine, sizeof(own.machine)))
		memcpy(cfg->dead_boot_id, old.boot, sizeof(old.boot));
	memcpy(own.boot, cfg->boot_id, sizeof(own.boot));
	(void)!pwrite(fd, &own, sizeof(own), 0);
	close(fd);
}

void rf_persistent_marker_create(const char *socket, bool owns_paths,
				 struct rf_core_config *cfg)
{
	char path[RF_CRASH_MARKER_BYTES];
	int rc;

	memcpy(cfg->dead_boot_id, cfg->boot_id, sizeof(cfg->boot_id));
	if (!format_persistent_path(path, socket, rf_super_origin(&cfg->super), cfg->node))
		return;
	rc = create_marker_file(path);
	if (owns_paths)
		exchange_identities(path, cfg);
	/* A new directory entry needs a flush of the directory as well (fsync(2)). */
	if (make_durable(path) && make_durable(RF_PERSISTENT_DIR) && rc == 0)
		cfg->previous_boot = RF_BOOT_CLEAN;
	if (rc == -EEXIST)
		cfg->previous_boot = RF_BOOT_CRASHED;
}

/* The removal needs no flush, because a marker that reappears only delays the next join. */
void rf_persistent_marker_remove(const char *socket, const uint8_t area[RF_UUID_BYTES],
				 uint32_t node)
{
	char path[RF_CRASH_MARKER_BYTES];

	if (format_persistent_path(path, socket, area, node))
		unlink(path);
}
