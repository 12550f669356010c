/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` checks of the host: the gate module, the watchdog, locked
 * memory and scheduling.
 */
#include <errno.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "daemon/lib/sys/kernel_features.h"
#include "doctor.h"
#include "daemon/lib/sys/uring_probe.h"
#include "daemon/lib/sys/vmgen.h"
#include "daemon/lib/inflight/flakey_limits.h"
#include "daemon/lib/sys/sysfs.h"
#include "tools/cli/lib/checks/gate_support.h"
#include "tools/cli/platform.h"

#define WATCHDOG_DEFAULT "/dev/watchdog0"

static void check_gate_module(void)
{
	struct utsname u;
	char text[64];

	uname(&u);
	if (rf_sysfs_read_line(text, sizeof(text), "/sys/module/dm_ringfence/version"))
		doctor_report(strcmp(text, RF_VERSION) ? DOCTOR_WARN : DOCTOR_PASS, "gate",
			      "dm-ringfence",
			      "Load the dm-ringfence module that belongs to this version of "
			      "ringfence.",
			      "The kernel module is loaded and has version %s.%s", text,
			      strcmp(text, RF_VERSION)
				      ? " The module's version differs from that of the "
					"ringfence command, which is " RF_VERSION "."
				      : "");
	else if (access("/sys/module/dm_ringfence", F_OK) == 0)
		doctor_report(DOCTOR_PASS, "gate", "dm-ringfence", NULL,
			      "The kernel module is loaded.");
	else if (gate_is_module_listed("dep", "dm-ringfence.ko"))
		doctor_report(DOCTOR_WARN, "gate", "dm-ringfence",
			      "Run `modprobe dm-ringfence`.",
			      "The module is installed for kernel %s, but it is not loaded.",
			      u.release);
	else
		doctor_report(
			DOCTOR_FAIL, "gate", "dm-ringfence",
			"Install the package ringfence-dkms, or build the module for this "
			"kernel with dkms.",
			"The module is not loaded, and it is not installed for kernel %s.",
			u.release);
}

/*
 * Returns true if the gate device of a volume is, or will be, implemented with the kernel's
 * dm-flakey target instead of the dm-ringfence module. An existing dm-flakey gate counts even
 * if dm-ringfence is installed, because Secure Boot may have prevented that module from
 * loading.
 */
static bool uses_flakey_gate(const struct rf_config_volume *v)
{
	const char *wanted = rf_config_setting(v, "module");
	char lease[RF_NAME_BYTES + 32];

	if (*wanted && strcmp(wanted, "auto"))
		return !strcmp(wanted, RF_GATE_STOCK_TARGET);
	snprintf(lease, sizeof(lease), "/dev/mapper/%s" RF_GATE_STOCK_SUFFIX, v->gate);
	return !access(lease, F_OK) || !gate_has_own_module();
}

/*
 * Checks whether dm-flakey can provide the gate of a volume. Returns false if the volume needs
 * the dm-ringfence module.
 */
static bool check_flakey_gate(const struct doctor *d, const struct rf_config_volume *v)
{
	bool conflict = !strcmp(rf_config_setting(v, "refuse-as"), "conflict");
	const char *why = NULL;

	/*
	 * Whether dm-flakey can block stale writes depends on the lease time, which is stored
	 * in the quorum area. An unusable area has already been reported, so skip this check.
	 */
	if (!d->area[v->area].is_usable)
		return true;
	if (!gate_has_flakey()) {
		doctor_report(DOCTOR_FAIL, "gate", v->name,
			      "Install the dm-flakey module or the dm-ringfence module.",
			      "The dm-flakey module is not installed for the running kernel.");
		return false;
	}
	for (uint32_t i = 0; i < v->devices && !why; i++)
		why = rf_flakey_unsupported_reason(
			rf_config_device(&d->config, v, i),
			d->area[v->area].set.area.super.timing.lease_ms, conflict);
	if (why)
		doctor_report(DOCTOR_FAIL, "gate", v->name,
			      "Fix the problem that prevents the use of dm-flakey, or install "
			      "the dm-ringfence module.",
			      "dm-flakey %s", why);
	else
		doctor_report(DOCTOR_PASS, "gate", v->name, NULL,
			      "The fence's gate device uses dm-flakey from the standard "
			      "kernel. It blocks writes when the leader's lease expires, even "
			      "if ringfenced hangs or crashes. Unlike the dm-ringfence module, "
			      "dm-flakey does not check the leader's epoch against the quorum "
			      "disks, and its lease timer stops while this host is suspended.");
	return !why;
}

static void check_gate_support(const struct doctor *d)
{
	bool any = false, needs_module = false, relies_on_clock = false;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];

		if (!rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
			continue;
		any = true;
		relies_on_clock |= !rf_config_find_fence(v, RF_CAP_ABORTS);
		needs_module |= !uses_flakey_gate(v) || !check_flakey_gate(d, v);
	}
	if (!any)
		return;
	if (needs_module)
		check_gate_module();
	if (access("/dev/mapper/control", F_OK) != 0)
		doctor_report(DOCTOR_FAIL, "gate", "/dev/mapper/control",
			      "Run `modprobe dm-mod`.",
			      "Device-mapper is not available, so the gate device, which "
			      "blocks stale writes, cannot be created.");
	/*
	 * CLOCK_BOOTTIME stops while a guest is paused, so the guest does not notice that its
	 * lease has expired. This breaks assumption A4 in ringfence-protocol(7).
	 */
	if (relies_on_clock && platform_detect() != PLATFORM_BARE_METAL)
		doctor_report(DOCTOR_WARN, "gate", NULL,
			      "Use a fence that rejects stale writes at the storage. Set "
			      "either `fence = target` for an NBD server, or `fence = "
			      "reservation, gate` for a LUN with persistent reservations.",
			      "This host is a virtual machine. If it is paused and resumed, "
			      "fence = gate alone may not stop it from writing to the volume "
			      "after its lease has expired.");
}

/*
 * Checks whether the hypervisor notifies this virtual machine when it is restored from a memory
 * snapshot. A daemon that does not notice the restore has forgotten the Paxos promises that it
 * made after the snapshot, and could break them. See ringfenced(8).
 */
static void check_vm_rollback_support(void)
{
	struct rf_vmgen v;

	if (platform_detect() == PLATFORM_BARE_METAL)
		return;
	rf_vmgen_open(&v, RF_VMGEN_CLOCK);
	doctor_report(v.page ? DOCTOR_PASS : DOCTOR_WARN, "machine", NULL,
		      "Stop ringfenced before you take a snapshot that includes memory.",
		      "This host is a virtual machine. Its hypervisor %s the guest when a "
		      "memory snapshot is restored. Without this notification, ringfenced "
		      "would continue with outdated election state.",
		      v.page ? "notifies" : "may not notify");
	rf_vmgen_close(&v);
}

/* Reports the state of a watchdog from sysfs, because opening the device would arm it. */
static void report_watchdog_state(const char *device, const char *name)
{
	char identity[64] = "?", state[32] = "?", nowayout[8] = "0", seconds[16] = "?";
	char options[16] = "0";
	bool soft;

	rf_sysfs_read_line(identity, sizeof(identity), "/sys/class/watchdog/%s/identity", name);
	rf_sysfs_read_line(state, sizeof(state), "/sys/class/watchdog/%s/state", name);
	rf_sysfs_read_line(nowayout, sizeof(nowayout), "/sys/class/watchdog/%s/nowayout", name);
	rf_sysfs_read_line(seconds, sizeof(seconds), "/sys/class/watchdog/%s/timeout", name);
	rf_sysfs_read_line(options, sizeof(options), "/sys/class/watchdog/%s/options", name);
	if (strtoul(options, NULL, 0) & WDIOF_ALARMONLY) {
		doctor_report(
			DOCTOR_FAIL, "watchdog", device,
			"Set [watchdog] device to another device in /sys/class/watchdog.",
			"The watchdog \"%s\" only raises an alarm and does not reset the host.",
			identity);
		return;
	}
	soft = !strncasecmp(identity, "soft", 4);
	doctor_report(soft ? DOCTOR_WARN : DOCTOR_PASS, "watchdog", device,
		      "Load the driver for the hardware watchdog of this host.",
		      "The watchdog \"%s\" is %s and has a timeout of %s s.%s%s", identity,
		      state, seconds,
		      strcmp(nowayout, "1") ? "" : " It cannot be disarmed (nowayout).",
		      soft ? " It is a software watchdog, so it may fail to reset the host if "
			     "the kernel hangs."
			   : "");
}

static bool is_every_volume_fenced_by_storage(const struct rf_config *c)
{
	for (uint32_t i = 0; i < c->volumes; i++)
		if (!rf_config_find_fence(&c->volume[i], RF_CAP_ABORTS))
			return false;
	return true;
}

static void report_watchdog_off(const struct rf_config *c)
{
	if (is_every_volume_fenced_by_storage(c))
		doctor_report(DOCTOR_PASS, "watchdog", NULL, NULL,
			      "The watchdog is off. It is not needed, because the storage "
			      "fences every volume.");
	else
		doctor_report(
			DOCTOR_WARN, "watchdog", NULL,
			"Set mode = automatic in the [watchdog] section of the configuration.",
			"The watchdog is off. Nothing resets this host if the kernel hangs or "
			"if in-flight writes do not complete after a loss of leadership.");
}

static void check_watchdog_device(const struct doctor *d)
{
	const char *device =
		d->config.watchdog_device[0] ? d->config.watchdog_device : WATCHDOG_DEFAULT;
	bool required = d->config.watchdog == RF_WATCHDOG_REQUIRED;
	const char *name = strrchr(device, '/');
	struct stat st;

	if (d->config.watchdog == RF_WATCHDOG_OFF) {
		report_watchdog_off(&d->config);
		return;
	}
	if (stat(device, &st) || !S_ISCHR(st.st_mode)) {
		doctor_report(required ? DOCTOR_FAIL : DOCTOR_WARN, "watchdog", device,
			      "Load the driver for the hardware watchdog of this host.",
			      required ? "The watchdog device does not exist, but the "
					 "configuration requires a watchdog."
				       : "The watchdog device does not exist.");
		return;
	}
	report_watchdog_state(device, strcmp(name + 1, "watchdog") ? name + 1 : "watchdog0");
	if (d->has_status && d->status.daemon.watchdog >= RF_CTL_WATCHDOG_NONE)
		doctor_report(DOCTOR_FAIL, "watchdog", device,
			      "Check the daemon's log with `journalctl -u ringfenced`.",
			      "ringfenced does not send keepalives to the watchdog: %s",
			      d->status.daemon.watchdog_text);
	if (d->has_status && d->status.daemon.watchdog_last[0])
		doctor_report(DOCTOR_WARN, "watchdog", device,
			      "The watchdog resets a host that cannot stop its writes. Check "
			      "the logs of the previous boot for the cause.",
			      "The watchdog has previously reset this host: %s",
			      d->status.daemon.watchdog_last);
}

/*
 * Returns 0 if this process may use io_uring, or -errno. The test calls io_uring_setup() with
 * invalid arguments, so that no ring is created. The kernel checks permission first, so EFAULT
 * or EINVAL means that io_uring is allowed.
 */
static int probe_io_uring(void)
{
	long fd = syscall(SYS_io_uring_setup, 0, NULL);

	if (fd >= 0)
		close((int)fd);
	return fd >= 0 || errno == EFAULT || errno == EINVAL ? 0 : -errno;
}

/* A daemon that still waits for its disks has not chosen its I/O method or its priority. */
static bool has_daemon_started(const struct doctor *d)
{
	for (unsigned i = 0; d->has_status && i < d->status.areas; i++)
		if (d->status.area[i].health & RF_CTL_HEALTH_NO_STORAGE)
			return false;
	return d->has_status;
}

/*
 * Reports whether the daemon uses io_uring or threads for disk I/O. If the daemon is running,
 * its own status is used instead of a test in this process, because its container or systemd
 * unit may forbid io_uring.
 */
static void check_io_uring(const struct doctor *d)
{
	struct rf_uring_policy host;
	char why[300] = "see the log of ringfenced for the reason";
	int rc = probe_io_uring();

	rf_uring_probe_policy(&host);
	if (rc)
		rf_uring_explain_error(rc, &host, why, sizeof(why));
	if (has_daemon_started(d) ? d->status.daemon.threads : rc != 0)
		doctor_report(DOCTOR_PASS, "io_uring", NULL, NULL,
			      "ringfenced uses threads instead of io_uring for disk I/O: %s",
			      why);
	else
		doctor_report(DOCTOR_PASS, "io_uring", NULL, NULL, "%s",
			      has_daemon_started(d) ? "ringfenced uses io_uring for disk I/O."
						    : "This host allows io_uring.");
}

static void check_kernel_features(void)
{
	char text[256];

	if (rf_kernel_lacks_syscall(text, sizeof(text)))
		doctor_report(DOCTOR_FAIL, "kernel", NULL,
			      "See the supported hosts and kernels in ringfence-install(7).",
			      "%s", text);
}

static void check_daemon_scheduling(const struct status_daemon *r, uint32_t heartbeat_ms)
{
	doctor_report(r->memory_locked ? DOCTOR_PASS : DOCTOR_WARN, "memory", NULL,
		      "Raise LimitMEMLOCK in ringfenced.service.", "%s",
		      r->memory_locked ? "The memory of ringfenced is locked."
				       : "The memory of ringfenced is not locked. Memory "
					 "pressure can delay a lease renewal.");
	doctor_report(r->realtime ? DOCTOR_PASS : DOCTOR_WARN, "scheduling", NULL,
		      "Raise LimitRTPRIO in ringfenced.service, or move the daemon to a cgroup "
		      "that allows real-time scheduling.",
		      "%s",
		      r->realtime ? "ringfenced runs with real-time priority."
				  : "ringfenced has no real-time priority. High CPU load can "
				    "delay a lease renewal.");
	doctor_report(r->loop_delay_max_us / 1000 < heartbeat_ms ? DOCTOR_PASS : DOCTOR_WARN,
		      "scheduling", NULL,
		      "Check for other load on this host that delays ringfenced.",
		      "The longest scheduling delay that ringfenced has measured is %.1f ms. "
		      "It should stay below the heartbeat interval of %u ms.",
		      r->loop_delay_max_us / 1000.0, heartbeat_ms);
}

static void report_memlock_limit(rlim_t bytes)
{
	char limit[32] = "unlimited";

	if (bytes != RLIM_INFINITY)
		snprintf(limit, sizeof(limit), "%llu KiB", (unsigned long long)bytes / 1024);
	doctor_report(DOCTOR_SKIP, "memory", NULL, NULL,
		      "Locked memory was not checked, because ringfenced is not running. "
		      "RLIMIT_MEMLOCK of this shell is %s.",
		      limit);
}

void doctor_check_host(struct doctor *d)
{
	uint32_t heartbeat_ms =
		d->has_status && d->status.areas ? d->status.area[0].heartbeat_ms : 0;
	struct rlimit lock;

	check_gate_support(d);
	check_vm_rollback_support();
	check_watchdog_device(d);
	check_kernel_features();
	check_io_uring(d);
	if (has_daemon_started(d))
		check_daemon_scheduling(&d->status.daemon, heartbeat_ms);
	else if (getrlimit(RLIMIT_MEMLOCK, &lock) == 0)
		report_memlock_limit(lock.rlim_cur);
}
