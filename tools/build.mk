# SPDX-License-Identifier: GPL-2.0-or-later
# The tool: disk commands need no daemon, cluster commands talk to one.

RF_TOOL := \
	$(addprefix tools/,opt.c out.c ringfence.c timing_text.c tool.c words.c) \
	$(addprefix tools/cluster/,cmd_devices.c cmd_events.c cmd_leader.c cmd_metrics.c cmd_nbd_name.c \
		cmd_nodes.c cmd_rebalance.c cmd_reload.c cmd_resign.c cmd_run.c cmd_state.c cmd_status.c \
		cmd_wait.c cmd_work.c control_client.c job.c prometheus.c status_json.c \
		supervisor.c) \
	$(addprefix tools/change/,cmd_change.c consent.c notice.c place.c show.c steps.c successor.c wish.c) \
	tools/lib/client.c tools/lib/ringfence.c \
	$(addprefix tools/disk/,changed.c cmd_dump.c cmd_probe.c cmd_slots.c cmd_watch.c \
		committed_state.c disk.c field.c locate.c merge.c watch_screen.c \
		watch_view.c worker.c) \
	$(addprefix tools/fencing/,cmd_fence.c cmd_maintenance.c mailbox.c node_alive.c \
		node_stopped.c proof.c proof_read.c proofs.c scene.c scenes.c) \
	$(addprefix tools/history/,cmd_history.c cmd_timeline.c history.c timeline.c \
		timeline_svg.c) \
	$(addprefix tools/keys/,cmd_rotate_key.c host.c) \
	$(addprefix tools/repair/,absurd.c cmd_image.c cmd_repair.c cmd_verify.c epoch.c \
		finding.c history_entry.c identity.c later_epoch.c plan.c refill.c repair.c replace.c \
		verify_disk.c verify_volume.c) \
	$(addprefix tools/service/,cmd_setup.c files.c recipe.c report.c systemctl.c units.c) \
	$(addprefix tools/setup/,cmd_attach.c cmd_doctor.c cmd_format.c cmd_keygen.c \
		cmd_timing.c cmd_tune.c cmd_wipe.c device_stack.c doctor_disk.c doctor_fence.c doctor_finding.c doctor_firewall.c \
		doctor_host.c doctor_net.c doctor_reservation.c flight_note.c format_default.c \
		format_plan.c format_refuse.c format_write.c measure.c needless.c nft_packet.c proposal.c) \
	$(addprefix daemon/area/,copy.c device_id.c device_name.c devices.c legacy.c moved.c multipath.c open.c records.c superblock.c volumes.c) \
	$(addprefix daemon/common/,former_area.c helper.c kernel.c process_tree.c route.c site.c store.c sysfs.c trusted.c uevents.c) \
	$(addprefix daemon/config/,check.c complain.c config.c fence_args.c given.c keys.c typed.c value.c volumes.c) \
	$(addprefix daemon/io/,ring_refused.c vmgen.c) \
	$(addprefix daemon/log/,journal.c log.c)

$(eval $(call rf_program,ringfence,$(RF_TOOL),librf-format librf-state-payload librf-key librf-flight,json-c smartcols blkid libsodium inih))

# The scripts that `ringfence setup` writes out are part of the program.
$(B)/obj/tools/service/units.o: $(addprefix tools/service/steps/,address common device filesystem hook volume-group)

$(eval $(call rf_program,ringfence-exporter,\
	tools/cluster/control_client.c \
	tools/lib/client.c \
	tools/cluster/exporter.c \
	tools/cluster/http_clients.c \
	tools/cluster/prometheus.c \
	tools/tool.c \
,librf-format,libmicrohttpd))

$(eval $(call rf_test,cli,\
	tests/unit/test_cli.c \
	tools/cluster/control_client.c \
	tools/lib/client.c \
	tools/timing_text.c \
	tools/opt.c \
	tools/setup/needless.c \
	tools/setup/proposal.c \
	daemon/area/records.c \
,librf-format,))

$(eval $(call rf_test,messages,tests/unit/test_messages.c tools/tool.c,,))
$(eval $(call rf_test,nft-packet,tests/unit/test_nft_packet.c tools/setup/nft_packet.c,,json-c))

$(eval $(call rf_test,node-stopped,\
	tests/unit/test_node_stopped.c \
	tools/fencing/node_stopped.c \
,librf-format,))

$(eval $(call rf_test,proof,\
	tests/unit/test_proof.c \
	tools/fencing/proof.c \
,librf-format,))
