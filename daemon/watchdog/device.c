/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens, configures, pets and closes a Linux watchdog device. */
#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/sysfs.h"
#include "device.h"
#include "ringfence/error.h"

#define LONGEST_MINIMUM_S 600u

static int kernel_open(const char *device)
{
	int fd = open(device, O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	return fd;
}

static int kernel_ioctl(int fd, unsigned long request, void *arg)
{
	return ioctl(fd, request, arg) < 0 ? -errno : 0;
}

static ssize_t kernel_write(int fd, const void *data, size_t len)
{
	ssize_t n = write(fd, data, len);

	return n < 0 ? -errno : n;
}

/*
 * Reads a sysfs attribute of the watchdog, and returns false if it does not exist. The legacy
 * device /dev/watchdog has no sysfs directory. For that device, the function tries watchdog0
 * and then the module parameters of ipmi_watchdog.
 */
static bool kernel_read_attribute(const char *device, const char *name, char *out, size_t bytes)
{
	struct stat st;

	if (stat(device, &st) != 0 || !S_ISCHR(st.st_mode))
		return false;
	if (st.st_rdev == makedev(10, 130))
		return rf_sysfs_read_line(out, bytes, "/sys/class/watchdog/watchdog0/%s",
					  name) ||
		       rf_sysfs_read_line(out, bytes, "/sys/module/ipmi_watchdog/parameters/%s",
					  name);
	return rf_sysfs_read_line(out, bytes, "/sys/dev/char/%u:%u/%s", major(st.st_rdev),
				  minor(st.st_rdev), name);
}

const struct rf_watchdog_ops rf_watchdog_kernel = {.open = kernel_open,
						   .ioctl = kernel_ioctl,
						   .write = kernel_write,
						   .close = close,
						   .read_attribute = kernel_read_attribute};

struct error_buffer {
	const char *device;
	char *text;
	size_t bytes;
};

#define watchdog_error(m, rc, format, ...) \
	rf_errmsg((m)->text, (m)->bytes, rc, "%s: " format, (m)->device, ##__VA_ARGS__)

static bool is_software_watchdog(const char *identity)
{
	return !strncasecmp(identity, "soft", 4);
}

static int reject_software_watchdog(const struct rf_watchdog *w, const struct error_buffer *m)
{
	return watchdog_error(
		m, -ENOTSUP,
		"\"%s\" is a software watchdog and cannot reset a host whose kernel hangs",
		w->identity);
}

static int reject_alarm_only(const struct rf_watchdog *w, const struct error_buffer *m)
{
	return watchdog_error(m, -ENOTSUP,
			      "\"%s\" only raises an alarm and does not reset the host",
			      w->identity);
}

/*
 * Reads the watchdog's state from sysfs, because opening the device would arm it. Returns 0, or
 * -ENOTSUP if it only raises an alarm, or if it is a software watchdog and `needs_hardware` is
 * set.
 *
 * A watchdog without a sysfs entry, such as ipmi_watchdog, is assumed to be stopped. The kernel
 * does not pet such a device while it is closed, so a running one would already have reset the
 * host. With this assumption, the daemon disarms the device again if its setup fails.
 */
static int read_watchdog_sysfs(struct rf_watchdog *w, const struct error_buffer *m,
			       bool needs_hardware)
{
	char text[64];

	if (w->ops->read_attribute(m->device, "state", text, sizeof(text)))
		w->was_active = strcmp(text, "inactive") != 0;
	if (w->ops->read_attribute(m->device, "nowayout", text, sizeof(text)))
		w->cannot_disarm = !strcmp(text, "1") || !strcmp(text, "Y");
	if (!w->ops->read_attribute(m->device, "identity", text, sizeof(text)))
		return 0;
	snprintf(w->identity, sizeof(w->identity), "%.32s", text);
	w->is_software = is_software_watchdog(text);
	if (w->ops->read_attribute(m->device, "options", text, sizeof(text)) &&
	    strtoul(text, NULL, 0) & WDIOF_ALARMONLY)
		return reject_alarm_only(w, m);
	return needs_hardware && w->is_software ? reject_software_watchdog(w, m) : 0;
}

/*
 * Reads the watchdog's identity and options, and returns 0 or -errno. A device is not rejected
 * for missing option flags, since ipmi_watchdog reports no options but supports every ioctl
 * that the daemon uses.
 */
static int query_watchdog_support(struct rf_watchdog *w, const struct error_buffer *m,
				  bool needs_hardware)
{
	struct watchdog_info info = {0};
	int rc = w->ops->ioctl(w->fd, WDIOC_GETSUPPORT, &info);

	if (rc)
		return watchdog_error(m, rc,
				      "Failed to query the watchdog (WDIOC_GETSUPPORT): %s",
				      rf_error_text(-rc));
	snprintf(w->identity, sizeof(w->identity), "%.32s", (const char *)info.identity);
	w->is_software = is_software_watchdog(w->identity);
	w->cannot_disarm |= info.options && !(info.options & WDIOF_MAGICCLOSE);
	if (info.options & WDIOF_ALARMONLY)
		return reject_alarm_only(w, m);
	return needs_hardware && w->is_software ? reject_software_watchdog(w, m) : 0;
}

/*
 * Sets the shortest timeout of at least want_s that the device accepts, and returns 0 or
 * -errno. The kernel does not round up to a driver's minimum, but fails with EINVAL. iTCO_wdt
 * needs up to 5 s, and diag288_wdt needs 15 s (drivers/watchdog).
 */
static int request_shortest_timeout(const struct rf_watchdog *w, uint32_t want_s)
{
	int rc;

	do
		rc = w->ops->ioctl(w->fd, WDIOC_SETTIMEOUT, &(int){(int)want_s});
	while (rc == -EINVAL && want_s++ < LONGEST_MINIMUM_S);
	return rc;
}

static int set_watchdog_timeout(struct rf_watchdog *w, const struct error_buffer *m,
				uint32_t want_s)
{
	int s = 0, rc = request_shortest_timeout(w, want_s);

	if (!rc)
		rc = w->ops->ioctl(w->fd, WDIOC_GETTIMEOUT, &s);
	if (rc == -ENOTTY || rc == -EOPNOTSUPP)
		return watchdog_error(m, -ENOTSUP,
				      "\"%s\" does not support setting its timeout",
				      w->identity);
	if (rc || s <= 0)
		return watchdog_error(m, rc ? rc : -EINVAL,
				      "Failed to set the timeout of \"%s\" to %u s: %s",
				      w->identity, want_s,
				      rc ? rf_error_text(-rc) : "the device reports 0 s");
	w->timeout_s = (uint32_t)s;
	rc = rf_watchdog_pet(w);
	return rc ? watchdog_error(m, rc, "Failed to pet the watchdog: %s", rf_error_text(-rc))
		  : 0;
}

int rf_watchdog_open(struct rf_watchdog *w, const struct rf_watchdog_ops *ops,
		     const char *device, uint32_t timeout_s, bool needs_hardware, char *err,
		     size_t err_bytes)
{
	const struct error_buffer m = {device, err, err_bytes};
	int rc;

	*w = (struct rf_watchdog){.ops = ops, .fd = -1};
	rc = read_watchdog_sysfs(w, &m, needs_hardware);
	if (rc)
		return rc;
	w->fd = ops->open(device);
	if (w->fd < 0) {
		rc = w->fd;
		w->fd = -1;
		return watchdog_error(&m, rc, "Failed to open the watchdog: %s%s",
				      rf_error_text(-rc),
				      rc == -EBUSY ? " (in use by watchdogd or systemd's "
						     "RuntimeWatchdogSec?)"
						   : "");
	}
	rc = query_watchdog_support(w, &m, needs_hardware);
	if (!rc)
		rc = set_watchdog_timeout(w, &m, timeout_s);
	/*
	 * If the setup failed, close the watchdog. Leave it armed if it was already running
	 * before the daemon opened it (tests/CASES, case 16).
	 */
	if (rc)
		rf_watchdog_close(w, !w->was_active);
	return rc;
}

int rf_watchdog_pet(struct rf_watchdog *w)
{
	return w->fd < 0 ? 0 : w->ops->ioctl(w->fd, WDIOC_KEEPALIVE, NULL);
}

void rf_watchdog_close(struct rf_watchdog *w, bool disarm)
{
	if (w->fd < 0)
		return;
	if (disarm)
		(void)w->ops->write(w->fd, "V", 1);
	w->ops->close(w->fd);
	w->fd = -1;
}
