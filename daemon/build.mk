# SPDX-License-Identifier: GPL-2.0-or-later
# The daemon: format and core, both pure, then what moves bytes for them.

$(eval $(call rf_archive,librf-format,\
	daemon/format/change.c \
	daemon/format/codec_disk.c \
	daemon/format/codec_super.c \
	daemon/format/codec_wire.c \
	daemon/format/crc32c.c \
	daemon/format/data_end.c \
	daemon/format/fenced.c \
	daemon/format/fields.c \
	daemon/format/former_end.c \
	daemon/format/geometry.c \
	daemon/format/names.c \
	daemon/format/timing.c \
	daemon/format/utf8.c \
	daemon/format/votes.c \
))

$(eval $(call rf_archive,librf-core,\
	daemon/core/announce.c \
	daemon/core/ballot.c \
	daemon/core/cache.c \
	daemon/core/heartbeat.c \
	daemon/core/init.c \
	daemon/core/isolation.c \
	daemon/core/maintenance.c \
	daemon/core/campaign.c \
	daemon/core/claim.c \
	daemon/core/commit.c \
	daemon/core/core.c \
	daemon/core/declaration.c \
	daemon/core/earlier_gates.c \
	daemon/core/exclusion.c \
	daemon/core/join.c \
	daemon/core/leadership.c \
	daemon/core/lease.c \
	daemon/core/life.c \
	daemon/core/mend.c \
	daemon/core/disk_ops.c \
	daemon/core/peers.c \
	daemon/core/quorum.c \
	daemon/core/resume.c \
	daemon/core/rollback.c \
	daemon/core/succession.c \
	daemon/core/view.c \
	daemon/core/waits.c \
	daemon/core/wake.c \
	daemon/core/will.c \
))

# The payload of a committed state: the daemon's and the tool's.
$(eval $(call rf_archive,librf-state-payload,daemon/area/state_payload.c daemon/area/newest_state.c))

# All of it: tests/days loads the same objects, under a simulated kernel.
RF_DAEMON_SOURCES := \
	daemon/changes.c \
	daemon/events.c \
	daemon/fencers.c \
	daemon/handover.c \
	daemon/late_storage.c \
	daemon/troubles.c \
	daemon/unhealthy.c \
	daemon/health/last_hour.c \
	daemon/health/restraint.c \
	daemon/main.c \
	daemon/ports.c \
	daemon/refused.c \
	daemon/requests.c \
	daemon/restored.c \
	daemon/service.c \
	daemon/start.c \
	daemon/successor.c \
	daemon/unheard.c \
	daemon/area/device_id.c \
	daemon/area/device_list.c \
	daemon/area/device_name.c \
	daemon/area/devices.c \
	daemon/area/multipath.c \
	daemon/area/open.c \
	daemon/area/records.c \
	daemon/area/superblock.c \
	daemon/area/volumes.c \
	daemon/area/copy.c \
	daemon/area/legacy.c \
	daemon/area/moved.c \
	daemon/change/arrive.c \
	daemon/change/cross.c \
	daemon/change/scout.c \
	daemon/change/watch.c \
	daemon/restart/replace.c \
	daemon/common/route.c \
	daemon/common/site.c \
	daemon/common/store.c \
	daemon/common/former_area.c \
	daemon/common/helper.c \
	daemon/common/kernel.c \
	daemon/common/process_tree.c \
	daemon/common/secret.c \
	daemon/common/sysfs.c \
	daemon/common/trusted.c \
	daemon/common/uevents.c \
	daemon/config/check.c \
	daemon/config/complain.c \
	daemon/config/config.c \
	daemon/config/fence_args.c \
	daemon/config/given.c \
	daemon/config/keys.c \
	daemon/config/typed.c \
	daemon/config/value.c \
	daemon/config/volumes.c \
	daemon/control/answers.c \
	daemon/control/client.c \
	daemon/control/kept.c \
	daemon/control/listen.c \
	daemon/control/seats.c \
	daemon/control/server.c \
	daemon/control/state_requests.c \
	daemon/control/status.c \
	daemon/control/verbs.c \
	daemon/disks/damage.c \
	daemon/disks/heartbeat.c \
	daemon/disks/pulse.c \
	daemon/disks/reopen.c \
	daemon/disks/scrub.c \
	daemon/disks/timing_monitor.c \
	daemon/disks/volume_device.c \
	daemon/hooks/event.c \
	daemon/hooks/hook_events.c \
	daemon/hooks/hooks.c \
	daemon/hooks/keeper.c \
	daemon/hooks/leader_unit.c \
	daemon/hooks/runner.c \
	daemon/hooks/runner_state.c \
	daemon/hooks/script.c \
	daemon/hooks/script_events.c \
	daemon/hooks/tend.c \
	daemon/hooks/withheld.c \
	daemon/host/crash_marker.c \
	daemon/host/descriptors.c \
	daemon/host/seen_epochs.c \
	daemon/io/disk.c \
	daemon/io/fencer.c \
	daemon/io/loop.c \
	daemon/io/loop_open.c \
	daemon/io/engine_threads.c \
	daemon/io/engine_uring.c \
	daemon/io/last_will.c \
	daemon/io/links.c \
	daemon/io/net.c \
	daemon/io/notify.c \
	daemon/io/packets.c \
	daemon/io/ring_refused.c \
	daemon/io/seal.c \
	daemon/io/submitters.c \
	daemon/io/udp.c \
	daemon/io/vmgen.c \
	daemon/log/give_up.c \
	daemon/log/journal.c \
	daemon/log/log.c \
	daemon/metrics/counters.c \
	daemon/metrics/rows.c \
	daemon/node/decision.c \
	daemon/node/decision_line.c \
	daemon/node/account.c \
	daemon/node/waiting.c \
	daemon/node/fencer_args.c \
	daemon/node/group.c \
	daemon/node/member.c daemon/node/mismatch.c daemon/node/unsafe.c \
	daemon/node/node.c \
	daemon/node/pause.c \
	daemon/node/repeats.c \
	daemon/reload/difference.c \
	daemon/reload/reload.c \
	daemon/reload/settings.c \
	daemon/restart/adopt.c \
	daemon/restart/kept.c \
	daemon/restart/restart.c \
	daemon/restart/standin.c \
	daemon/restart/standin_slot.c \
	daemon/restart/wind_up.c \
	daemon/state/follower_state.c \
	daemon/state/leader_state.c \
	daemon/watchdog/device.c \
	daemon/watchdog/policy.c \
	daemon/watchdog/reset_history.c \
	daemon/watchdog/verdict.c

$(eval $(call rf_program,ringfenced,$(RF_DAEMON_SOURCES),\
	librf-core librf-format librf-state-payload librf-key,liburing libsodium inih))
