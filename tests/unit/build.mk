# SPDX-License-Identifier: GPL-2.0-or-later
# Unit tests. $(call rf_unit_test,PART,test_NAME.c [SUPPORT.c ...]) builds $(B)/tests/NAME
# against the archives of one part of the product. A test can replace a function of the product
# with its own, as long as it needs nothing else from the file of that function.

rf_unit_archives_lib := $(RF_LIB)
rf_unit_archives_core := librf-core librf-format
rf_unit_archives_daemon := librf-daemon librf-core libringfence $(RF_LIB)
rf_unit_archives_fencer := librf-fencer $(RF_LIB)
rf_unit_archives_cli := librf-cli librf-tools librf-steps libringfence $(RF_LIB)
rf_unit_archives_status := librf-cli librf-tools librf-steps librf-daemon librf-core libringfence $(RF_LIB)
rf_unit_archives_library := libringfence
rf_unit_archives_lvm := librf-lvm $(RF_LIB)
rf_unit_archives_supervisor := librf-supervisor-logic

rf_unit_pkgs_lib := libsodium inih
rf_unit_pkgs_daemon := liburing libsodium inih
rf_unit_pkgs_fencer := libsodium
rf_unit_pkgs_cli := $(RF_CLI_PKGS)
rf_unit_pkgs_status := $(RF_CLI_PKGS)

rf_unit_test = $(eval $(call rf_test,$(subst _,-,$(patsubst test_%.c,%,$(firstword $(2)))),\
	$(addprefix tests/unit/,$(2)),$(rf_unit_archives_$(1)),$(rf_unit_pkgs_$(1))))

$(call rf_unit_test,supervisor,test_supervisor.c)
$(call rf_unit_test,lib,test_block.c)
$(B)/tests/block: private LDLIBS += -Wl,--wrap=readdir
$(call rf_unit_test,lib,test_block_dm.c)
$(call rf_unit_test,lib,test_claim.c support.c)
$(call rf_unit_test,lib,test_record_validation.c records.c support.c)
$(call rf_unit_test,lib,test_crc32c.c support.c)
$(call rf_unit_test,lib,test_device_name.c)
$(B)/tests/device-name: private LDLIBS += -Wl,--wrap=fstat,--wrap=rf_block_find
$(call rf_unit_test,lib,test_exclusion.c)
$(call rf_unit_test,lib,test_fence_caps.c support.c)
$(call rf_unit_test,lib,test_geometry.c support.c)
$(call rf_unit_test,cli,test_loops.c)
$(B)/tests/loops: private LDLIBS += -Wl,--wrap=ioctl
$(call rf_unit_test,lib,test_mounts.c)
$(call rf_unit_test,lib,test_multipath.c)
$(call rf_unit_test,lib,test_process.c)
$(call rf_unit_test,lib,test_process_tree.c)
$(call rf_unit_test,lib,test_records.c records.c support.c)
$(call rf_unit_test,lib,test_service_log.c)
$(call rf_unit_test,cli,test_service_events.c)
$(call rf_unit_test,lib,test_service_conversion.c)
$(B)/tests/service-conversion: private LDLIBS += -Wl,--wrap=rename,--wrap=unlink,--wrap=fsync
$(call rf_unit_test,lib,test_service_definition.c)
$(call rf_unit_test,lib,test_service_store.c)
$(call rf_unit_test,lib,test_state_payload.c)
$(call rf_unit_test,lib,test_timing.c support.c)
$(call rf_unit_test,lib,test_utf8.c)
$(call rf_unit_test,lib,test_vmgen.c)
$(call rf_unit_test,lib,test_voters.c)
$(call rf_unit_test,lib,test_wire.c support.c)

$(call rf_unit_test,core,test_core.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_counter_wrap.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_edge_cases.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_evidence.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_numbers.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_retries.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_migrate.c core_harness.c support.c)
$(call rf_unit_test,core,test_core_view.c core_harness.c support.c)

$(call rf_unit_test,daemon,test_config.c)
$(call rf_unit_test,daemon,test_config_volumes.c support.c)
$(call rf_unit_test,daemon,test_control.c control_support.c)
$(call rf_unit_test,daemon,test_control_state.c control_support.c)
$(call rf_unit_test,daemon,test_control_stream.c control_support.c)
$(call rf_unit_test,daemon,test_faults.c support.c)
$(call rf_unit_test,daemon,test_metrics_counters.c support.c)
$(call rf_unit_test,daemon,test_disk.c)
$(call rf_unit_test,daemon,test_fencer_client.c)
$(call rf_unit_test,daemon,test_helper_client.c)
$(call rf_unit_test,daemon,test_hook_permission_hint.c hooks_support.c)
$(call rf_unit_test,daemon,test_hooks.c hooks_support.c)
$(call rf_unit_test,daemon,test_log.c)
$(B)/tests/log: private LDLIBS += -Wl,--wrap=rf_journal_open
$(call rf_unit_test,daemon,test_loop.c)
$(call rf_unit_test,daemon,test_loop_fallback.c)
$(B)/tests/loop-fallback: private LDLIBS += -Wl,--wrap=io_uring_queue_init_params,--wrap=io_uring_register_buf_ring
$(call rf_unit_test,daemon,test_net.c)
$(call rf_unit_test,daemon,test_heartbeat_progress.c)
$(call rf_unit_test,daemon,test_check_results.c)
$(call rf_unit_test,daemon,test_aead.c)
$(call rf_unit_test,daemon,test_client_limit.c control_support.c)
$(call rf_unit_test,daemon,test_seen_epochs.c)
$(call rf_unit_test,daemon,test_status.c)
$(call rf_unit_test,daemon,test_fault_notify.c core_joined.c support.c)
$(call rf_unit_test,daemon,test_leaderless.c core_joined.c support.c)
$(call rf_unit_test,daemon,test_watchdog.c support.c)
$(call rf_unit_test,daemon,test_watchdog_policy.c)
$(B)/tests/watchdog-policy: private LDLIBS += -Wl,--wrap=unlink
$(call rf_unit_test,daemon,test_verdict.c support.c)
$(call rf_unit_test,daemon,test_service_view.c support.c)
$(call rf_unit_test,daemon,test_path_count.c support.c)
$(call rf_unit_test,daemon,test_timing_monitor.c support.c)
$(call rf_unit_test,daemon,test_config_values.c support.c)
$(call rf_unit_test,daemon,test_memory_limit.c)
$(call rf_unit_test,daemon,test_fork_server.c)
$(call rf_unit_test,daemon,test_config_pool.c support.c)
$(call rf_unit_test,daemon,test_store_scan.c)
$(call rf_unit_test,daemon,test_lock_arbiter.c)
$(call rf_unit_test,daemon,test_control_pool.c control_support.c)

$(call rf_unit_test,fencer,test_reservation_gate.c)
$(call rf_unit_test,fencer,test_requests.c)
$(call rf_unit_test,fencer,test_multi_device.c)
$(call rf_unit_test,fencer,test_flakey.c)
$(B)/tests/flakey: private LDLIBS += -Wl,--wrap=clock_gettime,--wrap=open
$(call rf_unit_test,fencer,test_inflight.c)
$(call rf_unit_test,fencer,test_gate_status.c)
$(call rf_unit_test,fencer,test_gate_table.c)
$(call rf_unit_test,fencer,test_params.c)
$(call rf_unit_test,fencer,test_pr.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_pool.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_host.c)
$(call rf_unit_test,fencer,test_pr_paths.c pr_target.c)
$(B)/tests/pr-paths: private LDLIBS += -Wl,--wrap=stat,--wrap=open,--wrap=fstat,--wrap=close
$(B)/tests/pr-paths: private LDLIBS += -Wl,--wrap=rf_array_describe
$(call rf_unit_test,fencer,test_pr_hold.c)
$(call rf_unit_test,fencer,test_pr_multipath.c)
$(call rf_unit_test,fencer,test_pr_caching.c)
$(B)/tests/pr-caching: private LDLIBS += -Wl,--wrap=ioctl,--wrap=rf_block_find
$(call rf_unit_test,fencer,test_pr_parse.c)
$(call rf_unit_test,fencer,test_pr_empty_write.c)
$(B)/tests/pr-empty-write: private LDLIBS += -Wl,--wrap=ioctl
$(call rf_unit_test,fencer,test_pr_scsi.c)
$(B)/tests/pr-scsi: private LDLIBS += -Wl,--wrap=ioctl
$(call rf_unit_test,fencer,test_pr_exclusion.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_admission.c pr_target.c)
$(call rf_unit_test,fencer,test_array.c)
$(call rf_unit_test,fencer,test_pr_array_test.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_inspection.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_probe.c pr_target.c)
$(call rf_unit_test,fencer,test_pr_removal.c pr_target.c)

$(call rf_unit_test,cli,test_cli.c)
$(call rf_unit_test,cli,test_placement.c)
$(call rf_unit_test,status,test_status_json.c)
$(call rf_unit_test,cli,test_device_stack.c)
$(call rf_unit_test,lib,test_attachments.c)
$(call rf_unit_test,cli,test_locate.c area_fixture.c)
$(call rf_unit_test,cli,test_area_open.c area_fixture.c)
$(B)/tests/locate $(B)/tests/area-open: private LDLIBS += -Wl,--wrap=pread,--wrap=fstat,--wrap=ioctl
$(call rf_unit_test,cli,test_cli_errors.c)
$(call rf_unit_test,cli,test_node_stopped.c)
$(call rf_unit_test,cli,test_fence_proof.c)
$(call rf_unit_test,cli,test_array_summary.c)
$(call rf_unit_test,cli,test_cluster_setup.c)
$(call rf_unit_test,cli,test_derive.c)
$(call rf_unit_test,cli,test_host_names.c)
$(call rf_unit_test,cli,test_lock_record.c)
$(B)/tests/lock-record: private LDLIBS += -Wl,--wrap=pread

$(call rf_unit_test,library,test_library.c)
$(call rf_unit_test,library,test_lock_isolation.c)

$(call rf_unit_test,lvm,test_lvm.c)
$(call rf_unit_test,lvm,test_lvmlockd_calls.c)
$(B)/tests/lvmlockd-calls: $(B)/obj/tools/lvm/sanlock_abi.o
$(B)/tests/lvmlockd-calls: private LDLIBS += -Wl,--wrap=lvm_device_find,--wrap=lvm_device_is_in_pool,--wrap=lvm_pv_check
