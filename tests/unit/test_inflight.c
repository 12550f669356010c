/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the calculation of the maximum in-flight time of a write for various device stacks,
 * using a fake sysfs tree.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/inflight/transport.h"
#include "fence/fencer/gate/inflight.h"
#include "ringfence/flight.h"

/* With the defaults of Linux: 6 attempts of 30 s, each followed by 70 s of error handling. */
#define SCSI_MS 600000

static char sysfs[64];

/* The path of a file or link, its directories made. */
static const char *place(const char *name)
{
	static char path[512];
	char *p;

	snprintf(path, sizeof(path), "%s/%s", sysfs, name);
	for (p = path + strlen(sysfs) + 1; (p = strchr(p, '/')); *p++ = '/') {
		*p = 0;
		mkdir(path, 0755);
	}
	return path;
}

static void file(const char *name, const char *text)
{
	FILE *f = fopen(place(name), "w");

	assert_non_null(f);
	fprintf(f, "%s\n", text);
	fclose(f);
}

/* to: from the top of sysfs. */
static void points(const char *name, const char *to)
{
	char target[512];

	snprintf(target, sizeof(target), "%s/%s", sysfs, to);
	assert_return_code(symlink(target, place(name)), errno);
}

static int make(void **state)
{
	(void)state;
	snprintf(sysfs, sizeof(sysfs), "/tmp/rf-flight-XXXXXX");
	return mkdtemp(sysfs) ? 0 : -1;
}

static int drop(void **state)
{
	char command[96];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", sysfs);
	return system(command);
}

/* ---- parts of a stack ---- */

/* A SCSI disk behind devices/HOST[/TRANSPORT], with Linux's defaults. */
static void scsi_disk(const char *name, const char *number, const char *above, const char *host)
{
	char path[256], device[128], to[160];

	snprintf(device, sizeof(device), "devices/%s/target/0:0:0:%s", above, number);
	snprintf(path, sizeof(path), "%s/timeout", device);
	file(path, "30");
	snprintf(path, sizeof(path), "%s/eh_timeout", device);
	file(path, "10");
	snprintf(path, sizeof(path), "%s/scsi_disk/0:0:0:%s/max_retries", device, number);
	file(path, "5");
	snprintf(path, sizeof(path), "devices/%s/scsi_host/%s/eh_deadline", host, host);
	file(path, "off");
	snprintf(path, sizeof(path), "%s/block/%s/dev", device, name);
	file(path, number);
	snprintf(path, sizeof(path), "%s/block/%s/device", device, name);
	points(path, device);
	snprintf(to, sizeof(to), "%s/block/%s", device, name);
	snprintf(path, sizeof(path), "dev/block/8:%s", number);
	points(path, to);
}

static const char *table_line;                   /* of the device 253:0 */
static const char *volume_targets = "linear \n"; /* of the device 253:1 */

static int table(__u32 major, __u32 minor, char *params, size_t bytes)
{
	assert_int_equal(major, 253);
	if (minor == 1)
		return snprintf(params, bytes, "%s", volume_targets) < 0;
	if (!table_line)
		return -EACCES;
	snprintf(params, bytes, "%s", table_line);
	return 0;
}

static struct rf_flight find(unsigned major, unsigned minor)
{
	struct rf_flight f;

	assert_int_equal(rf_flight_find(sysfs, major, minor, table, &f), 0);
	return f;
}

static struct rf_transport find_transport(unsigned major, unsigned minor)
{
	struct rf_transport t;

	assert_int_equal(rf_transport_find(sysfs, major, minor, table, &t), 0);
	return t;
}

static void dm(const char *name, const char *minor, const char *uuid)
{
	char path[128], to[64];

	snprintf(path, sizeof(path), "block/%s/dev", name);
	snprintf(to, sizeof(to), "253:%s", minor);
	file(path, to);
	snprintf(path, sizeof(path), "block/%s/dm/uuid", name);
	file(path, uuid);
	snprintf(path, sizeof(path), "block/%s/dm/name", name);
	file(path, uuid + 6);
	snprintf(path, sizeof(path), "dev/block/253:%s", minor);
	snprintf(to, sizeof(to), "block/%s", name);
	points(path, to);
	snprintf(path, sizeof(path), "block/%s/slaves/none", name);
	place(path);
}

/* Return what a gate reports to the daemon, with a grace period of 2 s. */
static uint32_t report(const struct rf_flight *f, unsigned mode, char text[RF_FENCE_TEXT_BYTES])
{
	struct rf_gate_inflight g = {.mode = mode};

	rf_gate_inflight_assess(&g, f, 2000);
	memcpy(text, g.text, sizeof(g.text));
	return rf_gate_inflight_apply(&g, RF_FENCE_AT_GATE);
}

/*
 * The gate must announce the finite time `held_s`, so that an existing cluster keeps leading.
 */
static void assert_unsafe(struct rf_flight f, enum rf_flight_unbounded why, uint32_t held_s,
			  const char *words)
{
	const uint32_t can = RF_FENCE_AT_GATE | held_s << RF_FENCE_HOLDS_SHIFT;
	char text[RF_FENCE_TEXT_BYTES];

	assert_int_equal(f.unbounded, why);
	assert_int_equal(report(&f, RF_INFLIGHT_WAIT, text), can | RF_FENCE_UNSAFE);
	assert_non_null(strstr(text, words));
	assert_non_null(strstr(text, "fence = "));
	assert_int_equal(report(&f, RF_INFLIGHT_WARN, text), can | RF_FENCE_HOLDS_ACCEPTED);
	assert_int_equal(report(&f, RF_INFLIGHT_REFUSE, text), 0);
}

/* ---- SCSI ---- */

static void an_ordinary_disk(void **state)
{
	struct rf_flight f;
	char text[256];

	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	f = find(8, 0);
	assert_int_equal(f.part[RF_FLIGHT_COMMAND].ms, 180000);
	assert_int_equal(f.part[RF_FLIGHT_COMMAND].tries, 6);
	assert_int_equal(f.part[RF_FLIGHT_RECOVERY].ms, 420000);
	assert_int_equal(f.ms, SCSI_MS);
	assert_false(rf_flight_is_unbounded(&f));
	assert_string_equal(f.unbounded_device, "");
	assert_int_equal(rf_flight_longest(&f), RF_FLIGHT_RECOVERY);
	assert_string_equal(f.part[RF_FLIGHT_COMMAND].setting, "block/sda/device/timeout");
	rf_flight_describe_cause(&f, RF_FLIGHT_COMMAND, text, sizeof(text));
	assert_non_null(strstr(text, "for 180 s (6 attempts)"));
	rf_flight_advise(&f, RF_FLIGHT_COMMAND, text, sizeof(text));
	assert_non_null(strstr(text, "echo SECONDS > /sys/block/sda/device/timeout"));
}

static void without_retries_file_and_with_a_deadline(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	assert_int_equal(
		unlink(place("devices/host0/target/0:0:0:0/scsi_disk/0:0:0:0/max_retries")), 0);
	file("devices/host0/target/0:0:0:0/timeout", "1");
	file("devices/host0/scsi_host/host0/eh_deadline", "3");
	assert_int_equal(find(8, 0).ms, 6 * (1000 + 3000 + 2 * 10000 + 10000));
}

static void unlimited_retries(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	file("devices/host0/target/0:0:0:0/scsi_disk/0:0:0:0/max_retries", "-1");
	assert_true(find(8, 0).ms == RF_FLIGHT_EVER);
	assert_unsafe(find(8, 0), RF_FLIGHT_BOUNDED, RF_FENCE_HOLDS_EVER,
		      "sda is switched off");
}

static void discard_and_write_zeroes_have_fixed_timeouts(void **state)
{
	char text[RF_FENCE_TEXT_BYTES];
	struct rf_flight f;

	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	file("devices/host0/target/0:0:0:0/timeout", "1");
	file("devices/host0/target/0:0:0:0/block/sda/queue/discard_max_bytes", "0");
	assert_int_equal(find(8, 0).ms, 6000 + 420000);
	file("devices/host0/target/0:0:0:0/block/sda/queue/discard_max_bytes", "1048576");
	assert_int_equal(find(8, 0).ms, 180000 + 420000);
	file("devices/host0/target/0:0:0:0/block/sda/queue/write_zeroes_max_bytes", "1048576");
	f = find(8, 0);
	assert_int_equal(report(&f, RF_INFLIGHT_WAIT, text),
			 RF_FENCE_AT_GATE | (720u + 420u) << RF_FENCE_HOLDS_SHIFT);
	rf_flight_advise(&f, rf_flight_longest(&f), text, sizeof(text));
	assert_non_null(strstr(text, "echo 0 > /sys/class/scsi_disk/0:0:0:0/max_write_same"));
}

static void paravirtual_hosts_ignore_the_timeout(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	file("devices/host0/scsi_host/host0/proc_name", "qla2xxx");
	assert_int_equal(find(8, 0).unbounded, RF_FLIGHT_BOUNDED);
	file("devices/host0/scsi_host/host0/proc_name", "virtio_scsi");
	assert_unsafe(find(8, 0), RF_UNBOUNDED_HYPERVISOR, 600, "virtio_scsi driver of sda");
	file("devices/host0/scsi_host/host0/proc_name", "storvsc_host");
	assert_unsafe(find(8, 0), RF_UNBOUNDED_HYPERVISOR, 600, "reservation, gate");
}

static void a_partition(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	file("devices/host0/target/0:0:0:0/block/sda/sda1/partition", "1");
	points("dev/block/8:1", "devices/host0/target/0:0:0:0/block/sda/sda1");
	assert_int_equal(find(8, 1).ms, SCSI_MS);
}

/* ---- transports ---- */

static void an_iscsi_session(void **state)
{
	struct rf_flight f;

	(void)state;
	scsi_disk("sda", "0", "host3/session1", "host3");
	file("devices/host3/session1/iscsi_session/session1/recovery_tmo", "120");
	f = find(8, 0);
	assert_int_equal(f.part[RF_FLIGHT_LINK].ms, 120000);
	assert_string_equal(f.part[RF_FLIGHT_LINK].setting,
			    "class/iscsi_session/session1/recovery_tmo");
	assert_int_equal(f.ms, SCSI_MS + 120000);
	file("devices/host3/session1/iscsi_session/session1/recovery_tmo", "-1");
	f = find(8, 0);
	assert_true(f.ms == RF_FLIGHT_EVER);
	assert_int_equal(rf_flight_longest(&f), RF_FLIGHT_LINK);
}

static void a_remote_port(void **state)
{
	struct rf_flight f;

	(void)state;
	scsi_disk("sda", "0", "host1/rport-1:0-2", "host1");
	file("devices/host1/rport-1:0-2/fc_remote_ports/rport-1:0-2/dev_loss_tmo", "60");
	file("devices/host1/rport-1:0-2/fc_remote_ports/rport-1:0-2/fast_io_fail_tmo", "off");
	f = find(8, 0);
	assert_int_equal(f.part[RF_FLIGHT_LINK].ms, 60000);
	assert_int_equal(find_transport(8, 0).link_failure_ms, 60000);
	assert_non_null(strstr(f.part[RF_FLIGHT_LINK].setting, "dev_loss_tmo"));
	file("devices/host1/rport-1:0-2/fc_remote_ports/rport-1:0-2/fast_io_fail_tmo", "5");
	f = find(8, 0);
	assert_int_equal(f.part[RF_FLIGHT_LINK].ms, 5000);
	assert_int_equal(find_transport(8, 0).link_failure_ms, 5000);
	assert_int_equal(f.ms, SCSI_MS + 5000);
}

static void an_srp_port_is_a_sibling_of_the_target(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host2", "host2");
	file("devices/host2/port-2:1/srp_remote_ports/port-2:1/fast_io_fail_tmo", "15");
	file("devices/host2/port-2:1/srp_remote_ports/port-2:1/dev_loss_tmo", "off");
	assert_int_equal(find(8, 0).ms, SCSI_MS + 15000);
	file("devices/host2/port-2:1/srp_remote_ports/port-2:1/fast_io_fail_tmo", "off");
	assert_unsafe(find(8, 0), RF_UNBOUNDED_LINK, 600, "SRP");
}

/* ---- what lies on top ---- */

static void two_paths(void)
{
	scsi_disk("sda", "0", "host0", "host0");
	scsi_disk("sdb", "16", "host1", "host1");
	dm("dm-0", "0", "mpath-data");
	points("block/dm-0/slaves/sda", "devices/host0/target/0:0:0:0/block/sda");
	points("block/dm-0/slaves/sdb", "devices/host1/target/0:0:0:16/block/sdb");
}

/* One path after the other; without any, as the map's table says. */
static void a_multipath_device(void **state)
{
	struct rf_flight f;
	char text[256];

	(void)state;
	two_paths();
	table_line = "multipath 0 0 1 1 service-time 0 2 2 8:0 1 1 8:16 1 1";
	assert_int_equal(find(253, 0).ms, 2 * SCSI_MS);
	assert_unsafe(find(253, 0), RF_UNBOUNDED_MULTIPATH, 1200, "multipath device data");
	table_line = "multipath 1 queue_if_no_path 0 1 1 service-time 0 2 2 8:0 1 1 8:16 1 1";
	f = find(253, 0);
	assert_true(f.ms == RF_FLIGHT_EVER);
	assert_int_equal(rf_flight_longest(&f), RF_FLIGHT_QUEUE);
	rf_flight_advise(&f, RF_FLIGHT_QUEUE, text, sizeof(text));
	assert_non_null(strstr(text, "dmsetup message data 0 fail_if_no_path"));
	/* the kernel's own limit of it */
	file("module/dm_multipath/parameters/queue_if_no_path_timeout_secs", "20");
	assert_int_equal(find(253, 0).ms, 2 * SCSI_MS + 20000);
	file("module/dm_multipath/parameters/queue_if_no_path_timeout_secs", "0");
	assert_true(find(253, 0).ms == RF_FLIGHT_EVER);
	/* who may not read the table cannot tell */
	table_line = NULL;
	f = find(253, 0);
	assert_string_equal(f.unbounded_device, "data");
	assert_int_equal(f.ms, 2 * SCSI_MS);
}

/* A volume across two disks writes to both at the same time. */
static void a_volume_on_two_disks(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	scsi_disk("sdb", "16", "host1", "host1");
	file("devices/host1/target/0:0:0:16/timeout", "60");
	dm("dm-1", "1", "LVM---vg-data");
	points("block/dm-1/slaves/sda", "devices/host0/target/0:0:0:0/block/sda");
	points("block/dm-1/slaves/sdb", "devices/host1/target/0:0:0:16/block/sdb");
	assert_int_equal(find(253, 1).ms, SCSI_MS + 180000);
}

static void a_volume_on_a_multipath_device(void **state)
{
	(void)state;
	two_paths();
	dm("dm-1", "1", "LVM---vg-data");
	points("block/dm-1/slaves/dm-0", "block/dm-0");
	table_line = "multipath 1 queue_if_no_path 0 1 1 service-time 0 2 2 8:0 1 1 8:16 1 1";
	assert_true(find(253, 1).ms == RF_FLIGHT_EVER);
}

static void one_path_is_bounded_unless_the_map_queues(void **state)
{
	(void)state;
	two_paths();
	assert_return_code(unlink(place("block/dm-0/slaves/sdb")), errno);
	table_line = "multipath 0 0 1 1 service-time 0 1 2 8:0 1 1";
	assert_int_equal(find(253, 0).unbounded, RF_FLIGHT_BOUNDED);
	table_line = NULL;
	assert_unsafe(find(253, 0), RF_UNBOUNDED_UNREADABLE, 600, "data cannot be read");
	table_line = "multipath 1 queue_if_no_path 0 1 1 service-time 0 1 2 8:0 1 1";
	file("module/dm_multipath/parameters/queue_if_no_path_timeout_secs", "20");
	assert_unsafe(find(253, 0), RF_UNBOUNDED_MULTIPATH, 620, "multipath device data");
}

/* The volume 253:1 on the RAM disk 1:0. */
static void volume_in_memory(void)
{
	file("block/ram0/dev", "1:0");
	dm("dm-1", "1", "LVM---vg-data");
	points("block/dm-1/slaves/ram0", "block/ram0");
	volume_targets = "linear \nstriped \n";
}

static void only_known_layers_are_bounded(void **state)
{
	char text[RF_FENCE_TEXT_BYTES];
	struct rf_flight f;

	(void)state;
	volume_in_memory();
	f = find(253, 1);
	assert_int_equal(report(&f, RF_INFLIGHT_REFUSE, text), RF_FENCE_AT_GATE);
	volume_targets = "linear \nthin \n";
	assert_unsafe(find(253, 1), RF_UNBOUNDED_STACKED, 0, "vg-data (dm-thin)");
	volume_targets = "linear \n";
	points("block/md0/slaves/ram0", "block/ram0");
	points("dev/block/9:0", "block/md0");
	assert_unsafe(find(9, 0), RF_UNBOUNDED_STACKED, 0, "md0");
	/* nbd has a request timeout, but its handler restarts the timer by default. */
	file("block/nbd0/queue/io_timeout", "30000");
	points("block/dm-1/slaves/nbd0", "block/nbd0");
	assert_unsafe(find(253, 1), RF_UNBOUNDED_DRIVER, 0, "nbd0");
}

static struct rf_flight find_throttled(bool root_only)
{
	struct rf_flight f = find(253, 1);

	rf_flight_find_throttle(sysfs, 253, 1, root_only, &f);
	return f;
}

static void cgroup_limits_of_lower_devices(void **state)
{
	const char *limit = "fs/cgroup/system.slice/db.service/io.max";

	(void)state;
	volume_in_memory();
	file("fs/cgroup/io.cost.qos", "1:0 enable=0 ctrl=auto");
	file("fs/cgroup/system.slice/io.max", "1:1 rbps=max wbps=1 riops=max wiops=max");
	file(limit, "1:0 rbps=4096 wbps=max riops=max wiops=max");
	assert_int_equal(find_throttled(false).unbounded, RF_FLIGHT_BOUNDED);
	file(limit, "1:0 rbps=max wbps=max riops=max wiops=10");
	assert_unsafe(find_throttled(false), RF_UNBOUNDED_CGROUP, 0, "ram0 (io.max)");
	assert_int_equal(find_throttled(true).unbounded, RF_FLIGHT_BOUNDED);
	file(limit, "");
	file("fs/cgroup/system.slice/io.latency", "253:1 target=10000");
	assert_unsafe(find_throttled(false), RF_UNBOUNDED_CGROUP, 0, "dm-1 (io.latency)");
	file("fs/cgroup/io.cost.qos", "1:0 enable=1 ctrl=auto");
	assert_unsafe(find_throttled(false), RF_UNBOUNDED_CGROUP, 0, "ram0 (io.cost.qos)");
	file("fs/cgroup/blkio/blkio.throttle.write_bps_device", "1:0 4096");
	assert_unsafe(find_throttled(true), RF_UNBOUNDED_CGROUP, 0, "write_bps_device");
}

static void stacked_in_a_circle(void **state)
{
	(void)state;
	dm("dm-0", "0", "LVM---a");
	dm("dm-1", "1", "LVM---b");
	points("block/dm-0/slaves/dm-1", "block/dm-1");
	points("block/dm-1/slaves/dm-0", "block/dm-0");
	assert_string_not_equal(find(253, 0).unbounded_device, "");
}

/* ---- NVMe ---- */

static void a_controller_in_this_host(void **state)
{
	(void)state;
	file("devices/pci/nvme0/nvme0n1/queue/io_timeout", "30000");
	points("devices/pci/nvme0/nvme0n1/device", "devices/pci/nvme0");
	points("dev/block/259:0", "devices/pci/nvme0/nvme0n1");
	file("module/nvme_core/parameters/max_retries", "0");
	assert_int_equal(find(259, 0).ms, 60000);
	assert_int_equal(find(259, 0).unbounded, RF_FLIGHT_BOUNDED);
	/* The value with which images for Amazon EC2 boot. */
	file("devices/pci/nvme0/nvme0n1/queue/io_timeout", "4294967295");
	assert_unsafe(find(259, 0), RF_UNBOUNDED_TOO_LONG, 65534, "18 hours");
	assert_true(find_transport(259, 0).has_unknown_timeout);
	assert_int_equal(find_transport(259, 0).command_ms, 0);
}

/* Two controllers of one subsystem; the namespace itself has no limits. */
static void a_shared_namespace(void **state)
{
	struct rf_transport t;
	struct rf_flight f;

	(void)state;
	file("module/nvme_core/parameters/max_retries", "1");
	for (int c = 1; c <= 2; c++) {
		char path[128], to[64];

		snprintf(path, sizeof(path),
			 "devices/fabrics/nvme%d/nvme0c%dn1/queue/io_timeout", c, c);
		file(path, "10000");
		snprintf(path, sizeof(path),
			 "devices/fabrics/nvme%d/nvme0c%dn2/queue/io_timeout", c, c);
		file(path, "999000"); /* another namespace */
		snprintf(path, sizeof(path), "devices/fabrics/nvme%d/ctrl_loss_tmo", c);
		file(path, "600");
		snprintf(path, sizeof(path), "devices/fabrics/nvme%d/fast_io_fail_tmo", c);
		file(path, "off");
		snprintf(path, sizeof(path), "devices/subsys/nvme-subsys0/nvme%d", c);
		snprintf(to, sizeof(to), "devices/fabrics/nvme%d", c);
		points(path, to);
	}
	file("devices/subsys/nvme-subsys0/nvme0n1/dev", "259:1");
	points("devices/subsys/nvme-subsys0/nvme0n1/device", "devices/subsys/nvme-subsys0");
	points("dev/block/259:1", "devices/subsys/nvme-subsys0/nvme0n1");
	f = find(259, 1);
	assert_int_equal(f.part[RF_FLIGHT_COMMAND].ms, 20000);
	assert_int_equal(f.part[RF_FLIGHT_LINK].ms, 600000);
	assert_int_equal(f.ms, 1240000);
	assert_unsafe(f, RF_UNBOUNDED_NVME_MULTIPATH, 1240, "nvme0n1");
	assert_true(find_transport(259, 1).has_unknown_timeout);
	file("devices/fabrics/nvme1/kato", "5");
	file("devices/fabrics/nvme2/kato", "8");
	file("devices/fabrics/nvme2/address", "traddr=192.0.2.9,trsvcid=4420,host_iface=eth2");
	file("devices/fabrics/nvme1/state", "connecting");
	file("devices/fabrics/nvme2/state", "live");
	t = find_transport(259, 1);
	assert_int_equal(t.endpoints, 1);
	assert_string_equal(t.endpoint[0], "nvme2");
	assert_true(t.is_multipath && !t.has_unknown_timeout);
	assert_int_equal(t.link_failure_ms, 16000);
	assert_int_equal(t.queue_ms, 600000);
	assert_string_equal(t.portal[0].address, "192.0.2.9");
	assert_string_equal(t.portal[0].interface, "eth2");
	file("devices/fabrics/nvme2/fast_io_fail_tmo", "5");
	file("devices/subsys/nvme-subsys0/nvme0n1/delayed_removal_secs", "7");
	assert_int_equal(find(259, 1).ms, 652000);
	file("devices/fabrics/nvme1/ctrl_loss_tmo", "off");
	assert_true(find(259, 1).ms == RF_FLIGHT_EVER);
}

/* ---- what cannot be told ---- */

static void a_disk_of_another_kind(void **state)
{
	struct rf_flight f;

	(void)state;
	file("devices/virtio0/block/vda/dev", "254:0");
	points("devices/virtio0/block/vda/device", "devices/virtio0");
	points("dev/block/254:0", "devices/virtio0/block/vda");
	f = find(254, 0);
	assert_int_equal(f.ms, 0);
	assert_unsafe(f, RF_UNBOUNDED_DRIVER, 0,
		      "vda has no known I/O timeout. Use fence = target");
	assert_int_equal(rf_flight_find(sysfs, 1, 2, table, &f), -ENOENT);
	assert_int_equal(rf_flight_of("/", &f), -ENOTBLK);
}

/* Numbers that make no sense never end as a short time. */
static void extreme_values(void **state)
{
	(void)state;
	scsi_disk("sda", "0", "host0", "host0");
	file("devices/host0/target/0:0:0:0/timeout", "9223372036854775807");
	assert_true(find(8, 0).ms == RF_FLIGHT_EVER);
	file("devices/host0/target/0:0:0:0/timeout", "99999999999999999999");
	assert_true(find(8, 0).ms == RF_FLIGHT_EVER);
	file("devices/host0/target/0:0:0:0/timeout", "soon");
	assert_true(find(8, 0).ms == RF_FLIGHT_EVER);
	/* the largest that 32 bits of seconds hold, six times */
	file("devices/host0/target/0:0:0:0/timeout", "4294967295");
	assert_int_equal(find(8, 0).ms, 4294967295ull * 6000 + 420000);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, make, drop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(an_ordinary_disk),
		CASE(without_retries_file_and_with_a_deadline),
		CASE(unlimited_retries),
		CASE(discard_and_write_zeroes_have_fixed_timeouts),
		CASE(paravirtual_hosts_ignore_the_timeout),
		CASE(a_partition),
		CASE(an_srp_port_is_a_sibling_of_the_target),
		CASE(one_path_is_bounded_unless_the_map_queues),
		CASE(only_known_layers_are_bounded),
		CASE(cgroup_limits_of_lower_devices),
		CASE(an_iscsi_session),
		CASE(a_remote_port),
		CASE(a_multipath_device),
		CASE(a_volume_on_two_disks),
		CASE(a_volume_on_a_multipath_device),
		CASE(stacked_in_a_circle),
		CASE(a_controller_in_this_host),
		CASE(a_shared_namespace),
		CASE(a_disk_of_another_kind),
		CASE(extreme_values),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
