# SPDX-License-Identifier: GPL-2.0-or-later
# Unit tests of what moves bytes: real files, sockets and processes.

RF_LOOP := daemon/io/loop.c daemon/io/loop_open.c daemon/io/engine_uring.c daemon/io/engine_threads.c daemon/io/ring_refused.c daemon/common/sysfs.c

$(eval $(call rf_test,loop,tests/unit/test_loop.c $(RF_LOOP),,liburing))
$(eval $(call rf_test,disk,tests/unit/test_disk.c daemon/io/disk.c $(RF_LOOP),,liburing))
$(eval $(call rf_test,net,tests/unit/test_net.c daemon/io/net.c daemon/io/links.c daemon/io/udp.c $(RF_LOOP),,liburing))
$(eval $(call rf_test,seal,tests/unit/test_seal.c daemon/io/seal.c daemon/common/secret.c,librf-key,libsodium))
$(eval $(call rf_test,fencer,\
	tests/unit/test_fencer.c daemon/io/fencer.c $(RF_LOOP),librf-format,liburing))
$(eval $(call rf_test,loop-old,tests/unit/test_loop_old.c $(RF_LOOP),,liburing))
$(B)/tests/loop-old: private LDLIBS += \
	-Wl,--wrap=io_uring_queue_init_params,--wrap=io_uring_register_buf_ring
$(eval $(call rf_test,watchdog,\
	tests/unit/test_watchdog.c daemon/watchdog/device.c daemon/watchdog/verdict.c daemon/common/sysfs.c,,))
$(eval $(call rf_test,watchdog-policy,\
	tests/unit/test_watchdog_policy.c \
	daemon/watchdog/policy.c daemon/watchdog/verdict.c daemon/watchdog/device.c daemon/common/sysfs.c,,))
$(B)/tests/watchdog-policy: private LDLIBS += -Wl,--wrap=unlink
$(eval $(call rf_test,pr-read,tests/unit/test_pr_read.c fence/reservation/arrivals.c daemon/common/uevents.c,librf-pr))
$(eval $(call rf_test,pr,tests/unit/test_pr.c tests/unit/pr_target.c,librf-pr))
$(eval $(call rf_test,gate-status,tests/unit/test_gate_status.c fence/gate/status.c,))
$(eval $(call rf_test,gate-table,tests/unit/test_gate_table.c fence/gate/table.c,librf-nbd librf-format))
$(eval $(call rf_test,flight,tests/unit/test_flight.c fence/gate/flight.c,librf-flight))
$(eval $(call rf_test,pr-doubt,tests/unit/test_pr_doubt.c tests/unit/pr_target.c,librf-pr))
$(eval $(call rf_test,pr-stale,tests/unit/test_pr_stale.c tests/unit/pr_target.c,librf-pr))
$(eval $(call rf_test,pr-host,tests/unit/test_pr_host.c fence/reservation/host.c daemon/common/sysfs.c,))
$(eval $(call rf_test,pr-scsi,tests/unit/test_pr_scsi.c fence/reservation/scsi.c,librf-pr))
$(B)/tests/pr-scsi: private LDLIBS += -Wl,--wrap=ioctl
$(eval $(call rf_test,params,tests/unit/test_params.c fence/params.c,))
$(eval $(call rf_test,chain,tests/unit/test_chain.c fence/chain/chain.c fence/chain/job.c fence/chain/report.c fence/chain/start.c fence/chain/method.c fence/driver.c,))
$(eval $(call rf_test,pr-try,tests/unit/test_pr_try.c tests/unit/pr_target.c,librf-pr))
$(eval $(call rf_test,pr-paths,tests/unit/test_pr_paths.c tests/unit/pr_target.c fence/reservation/device.c fence/reservation/queue_probe.c fence/driver.c fence/worker.c,librf-pr))
$(B)/tests/pr-paths: private LDLIBS += -Wl,--wrap=stat,--wrap=open,--wrap=fstat,--wrap=close
$(eval $(call rf_test,vmgen,tests/unit/test_vmgen.c daemon/io/vmgen.c daemon/common/uevents.c,,))
$(eval $(call rf_test,locate,\
	tests/unit/test_locate.c \
	tools/disk/disk.c tools/disk/changed.c tools/disk/locate.c tools/repair/identity.c tools/out.c tools/tool.c \
	daemon/area/device_id.c daemon/area/device_name.c daemon/area/records.c daemon/area/superblock.c \
	daemon/common/former_area.c \
	daemon/common/route.c daemon/common/site.c daemon/common/store.c daemon/common/sysfs.c,librf-format,json-c smartcols))
$(B)/tests/locate: private LDLIBS += -Wl,--wrap=pread
$(eval $(call rf_test,device-name,tests/unit/test_device_name.c daemon/area/device_name.c,,))
$(eval $(call rf_test,device-stack,tests/unit/test_device_stack.c tools/setup/device_stack.c daemon/common/sysfs.c,,))
$(eval $(call rf_test,multipath,tests/unit/test_multipath.c daemon/area/multipath.c daemon/common/sysfs.c,,))
