/* SPDX-License-Identifier: GPL-2.0-or-later */
/* doctor: gate module, watchdog, memory, scheduling. Read from the kernel's files. */
#include <errno.h>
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
#include "tools/common/tool.h"

#define WATCHDOG_DEFAULT "/dev/watchdog0"

/* ---- the gate in the kernel ---- */

static bool is_module_listed(const char *list, const char *file)
{
	char path[256], line[512];
	bool found = false;
	struct utsname u;
	FILE *f;

	uname(&u);
	snprintf(path, sizeof(path), "/lib/modules/%s/modules.%s", u.release, list);
	f = fopen(path, "re");
	while (f && !found && fgets(line, sizeof(line), f))
		found = strstr(line, file) != NULL;
	if (f)
		fclose(f);
	return found;
}

static void check_gate_module(void)
{
	struct utsname u;
	char text[64];

	uname(&u);
	if (rf_sysfs_read_line(text, sizeof(text), "/sys/module/dm_ringfence/version"))
		doctor_report(strcmp(text, RF_VERSION) ? DOCTOR_WARN : DOCTOR_PASS, "gate",
			      "dm-ringfence", "load the one that was built with this version",
			      "loaded, version %s%s%s", text,
			      strcmp(text, RF_VERSION) ? ", this tool is " : "",
			      strcmp(text, RF_VERSION) ? RF_VERSION : "");
	else if (access("/sys/module/dm_ringfence", F_OK) == 0)
		doctor_report(DOCTOR_PASS, "gate", "dm-ringfence", NULL, "loaded");
	else if (is_module_listed("dep", "dm-ringfence.ko"))
		doctor_report(DOCTOR_WARN, "gate", "dm-ringfence", "modprobe dm-ringfence",
			      "installed for kernel %s, not loaded", u.release);
	else
		doctor_report(DOCTOR_FAIL, "gate", "dm-ringfence", "dkms install ringfence",
			      "not loaded, and not installed for kernel %s", u.release);
}

/* Is its gate one of the stock kernel, as things stand? A module that is installed may be
 * refused, with Secure Boot: whether it was, the gate that is there shows. */
static bool uses_flakey_gate(const struct rf_config_volume *v)
{
	const char *wanted = rf_config_setting(v, "module");
	char lease[RF_NAME_BYTES + 32];

	if (*wanted && strcmp(wanted, "auto"))
		return !strcmp(wanted, RF_GATE_STOCK_TARGET);
	snprintf(lease, sizeof(lease), "/dev/mapper/%s" RF_GATE_STOCK_SUFFIX, v->gate);
	return !access(lease, F_OK) || (access("/sys/module/dm_ringfence", F_OK) &&
					!is_module_listed("dep", "dm-ringfence.ko"));
}

/* False: it needs the module all the same. */
static bool check_flakey_gate(const struct doctor *d, const struct rf_config_volume *v)
{
	bool conflict = !strcmp(rf_config_setting(v, "refuse-as"), "conflict");
	const char *why = NULL;

	if (!d->area[v->area].is_usable)
		return true; /* that is said, and its lease is not known */
	if (access("/sys/module/dm_flakey", F_OK) && !is_module_listed("dep", "dm-flakey.ko") &&
	    !is_module_listed("builtin", "dm-flakey.ko"))
		why = "is not installed for this kernel";
	for (uint32_t i = 0; i < v->devices && !why; i++)
		why = rf_flakey_unsupported_reason(
			rf_config_device(&d->config, v, i),
			d->area[v->area].set.area.super.timing.lease_ms, conflict);
	if (why)
		doctor_report(DOCTOR_FAIL, "gate", v->name, "change that, or use dm-ringfence",
			      "dm-flakey %s", why);
	else
		doctor_report(
			DOCTOR_PASS, "gate", v->name, NULL,
			"dm-flakey of the stock kernel: holds the deadline if the daemon "
			"hangs or dies; reads no claims, and does not count the time that "
			"this host sleeps");
	return !why;
}

/* A4: the boot clock of a paused guest stands still. */
static bool is_virtual_machine(void)
{
	char line[4096];
	bool found = false;
	FILE *f = fopen("/proc/cpuinfo", "re");

	while (f && !found && fgets(line, sizeof(line), f))
		found = !strncmp(line, "flags", 5) && strstr(line, " hypervisor");
	if (f)
		fclose(f);
	return found;
}

static void check_gate_support(const struct doctor *d)
{
	bool any = false, needs_module = false;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];

		if (!rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
			continue;
		any = true;
		needs_module |= !uses_flakey_gate(v) || !check_flakey_gate(d, v);
	}
	if (!any)
		return;
	if (needs_module)
		check_gate_module();
	if (access("/dev/mapper/control", F_OK) != 0)
		doctor_report(DOCTOR_FAIL, "gate", "/dev/mapper/control", "modprobe dm-mod",
			      "there is no device-mapper");
	if (is_virtual_machine())
		doctor_report(DOCTOR_WARN, "gate", NULL, "fence = target",
			      "this host is a virtual machine: paused and resumed it can still "
			      "write through its gate");
}

/* What a memory that was put back does with its promises: ringfenced(8). */
static void check_vm_rollback_support(void)
{
	struct rf_vmgen v;

	if (!is_virtual_machine())
		return;
	rf_vmgen_open(&v, RF_VMGEN_CLOCK);
	doctor_report(v.page ? DOCTOR_PASS : DOCTOR_WARN, "machine", NULL,
		      "stop ringfenced before a snapshot with memory is taken",
		      "virtual; its platform %s when it is put back to an earlier state",
		      v.page ? "says" : "may not say");
	rf_vmgen_close(&v);
}

/* ---- the watchdog: never opened, that would arm it ---- */

static void report_watchdog_state(const char *device, const char *name)
{
	char identity[64] = "?", state[32] = "?", nowayout[8] = "0", seconds[16] = "?";
	bool soft;

	rf_sysfs_read_line(identity, sizeof(identity), "/sys/class/watchdog/%s/identity", name);
	rf_sysfs_read_line(state, sizeof(state), "/sys/class/watchdog/%s/state", name);
	rf_sysfs_read_line(nowayout, sizeof(nowayout), "/sys/class/watchdog/%s/nowayout", name);
	rf_sysfs_read_line(seconds, sizeof(seconds), "/sys/class/watchdog/%s/timeout", name);
	soft = !strncasecmp(identity, "soft", 4);
	doctor_report(soft ? DOCTOR_WARN : DOCTOR_PASS, "watchdog", device,
		      "load the driver of this hardware", "\"%s\", %s, %s s%s%s", identity,
		      state, seconds, strcmp(nowayout, "1") ? "" : ", cannot be disarmed",
		      soft ? ": a timer of the kernel that it is to guard against" : "");
}

static void check_watchdog_device(const struct doctor *d)
{
	const char *device =
		d->config.watchdog_device[0] ? d->config.watchdog_device : WATCHDOG_DEFAULT;
	bool required = d->config.watchdog == RF_WATCHDOG_REQUIRED;
	const char *name = strrchr(device, '/');
	struct stat st;

	if (d->config.watchdog == RF_WATCHDOG_OFF) {
		doctor_report(DOCTOR_WARN, "watchdog", NULL, "[watchdog] mode = automatic",
			      "off: a gate that does not drain, or a kernel that hangs, is not "
			      "reset");
		return;
	}
	if (stat(device, &st) || !S_ISCHR(st.st_mode)) {
		doctor_report(required ? DOCTOR_FAIL : DOCTOR_WARN, "watchdog", device,
			      "load the driver of this hardware", "there is none%s",
			      required ? ", and it is required" : "");
		return;
	}
	report_watchdog_state(device, strcmp(name + 1, "watchdog") ? name + 1 : "watchdog0");
	if (d->has_status && d->status.daemon.watchdog >= RF_CTL_WATCHDOG_NONE)
		doctor_report(DOCTOR_FAIL, "watchdog", device, "see the daemon's log",
			      "the daemon does not pet it: %s", d->status.daemon.watchdog_text);
	if (d->has_status && d->status.daemon.watchdog_last[0])
		doctor_report(DOCTOR_WARN, "watchdog", device, "find out what kept its writes",
			      "reset this host before: %s", d->status.daemon.watchdog_last);
}

/* ---- memory and time ---- */

/* Permission is asked for before the arguments are looked at: these make no ring. */
static int probe_io_uring(void)
{
	long fd = syscall(SYS_io_uring_setup, 0, NULL);

	if (fd >= 0)
		close((int)fd);
	return fd >= 0 || errno == EFAULT || errno == EINVAL ? 0 : -errno;
}

/* A daemon that runs is asked: its container or unit may forbid what this process may do. */
static void check_io_uring(const struct doctor *d)
{
	struct rf_uring_policy host;
	char why[300] = "the daemon's log says why";
	int rc = probe_io_uring();

	rf_uring_probe_policy(&host);
	if (rc)
		rf_uring_explain_error(rc, &host, why, sizeof(why));
	if (d->has_status ? d->status.daemon.threads : rc != 0)
		doctor_report(DOCTOR_PASS, "io_uring", NULL, NULL,
			      "threads reach the disks instead: %s", why);
	else
		doctor_report(DOCTOR_PASS, "io_uring", NULL, NULL, "%s",
			      d->has_status ? "the daemon reaches the disks by it"
					    : "allowed here");
}

static void check_kernel_features(void)
{
	char text[256];

	if (rf_kernel_lacks_syscall(text, sizeof(text)))
		doctor_report(DOCTOR_FAIL, "kernel", NULL, "see ringfence-install(7)", "%s",
			      text);
}

static void check_daemon_scheduling(const struct rf_ctl_daemon *r, uint32_t heartbeat_ms)
{
	doctor_report(r->memory_locked ? DOCTOR_PASS : DOCTOR_WARN, "memory", NULL,
		      "raise LimitMEMLOCK of the service", "%s",
		      r->memory_locked
			      ? "locked"
			      : "not locked: under memory pressure a renewal comes late");
	doctor_report(r->realtime ? DOCTOR_PASS : DOCTOR_WARN, "scheduling", NULL,
		      "raise LimitRTPRIO, or move the daemon out of its cgroup", "%s",
		      r->realtime
			      ? "real time"
			      : "no real-time priority: on a busy host a renewal comes late");
	doctor_report(r->loop_delay_max_us / 1000 < heartbeat_ms ? DOCTOR_PASS : DOCTOR_WARN,
		      "scheduling", NULL, "what else runs here?",
		      "its loop was at most %.1f ms late, heartbeat %u ms",
		      r->loop_delay_max_us / 1000.0, heartbeat_ms);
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
	if (d->has_status)
		check_daemon_scheduling(&d->status.daemon, heartbeat_ms);
	else if (getrlimit(RLIMIT_MEMLOCK, &lock) == 0)
		doctor_report(DOCTOR_SKIP, "memory", NULL, NULL,
			      "the daemon is not running; this shell may lock %s%llu KiB",
			      lock.rlim_cur == RLIM_INFINITY ? "more than " : "",
			      lock.rlim_cur == RLIM_INFINITY
				      ? 0ull
				      : (unsigned long long)lock.rlim_cur / 1024);
}
