# SPDX-License-Identifier: GPL-2.0-or-later
# Unit tests of configuration, log, control socket and hooks: real files,
# sockets and processes.

$(eval $(call rf_test,config,\
	tests/unit/test_config.c \
	daemon/config/config.c daemon/config/check.c daemon/config/complain.c daemon/config/given.c daemon/config/keys.c daemon/config/fence_args.c daemon/reload/difference.c daemon/config/typed.c daemon/config/value.c daemon/config/volumes.c \
	daemon/common/trusted.c daemon/log/journal.c daemon/log/log.c,\
	librf-format,inih))
$(eval $(call rf_test,log,\
	tests/unit/test_log.c daemon/log/journal.c daemon/log/log.c daemon/node/decision_line.c daemon/node/decision.c daemon/node/repeats.c \
	daemon/io/notify.c,librf-format,))
RF_CONTROL_SUPPORT := tests/unit/control_support.c daemon/control/server.c \
	daemon/control/state_requests.c daemon/control/answers.c daemon/control/client.c \
	daemon/control/verbs.c daemon/control/listen.c daemon/control/kept.c daemon/control/seats.c
$(eval $(call rf_test,control,\
	tests/unit/test_control.c $(RF_CONTROL_SUPPORT),,))
$(eval $(call rf_test,seats,\
	tests/unit/test_seats.c $(RF_CONTROL_SUPPORT) tools/lib/client.c,,))
$(eval $(call rf_test,control-state,\
	tests/unit/test_control_state.c $(RF_CONTROL_SUPPORT),,))
$(eval $(call rf_test,state-payload,tests/unit/test_state_payload.c,librf-state-payload librf-format,))
RF_HOOKS_SUPPORT := tests/unit/hooks_support.c \
	daemon/hooks/hooks.c daemon/hooks/event.c daemon/hooks/keeper.c daemon/hooks/leader_unit.c \
	daemon/hooks/runner.c daemon/hooks/runner_state.c daemon/hooks/script.c daemon/hooks/script_events.c \
	daemon/hooks/tend.c daemon/hooks/withheld.c daemon/common/process_tree.c daemon/common/trusted.c daemon/host/descriptors.c
$(eval $(call rf_test,hooks,tests/unit/test_hooks.c $(RF_HOOKS_SUPPORT),librf-format,))
$(eval $(call rf_test,hook-rights,tests/unit/test_hook_rights.c $(RF_HOOKS_SUPPORT),librf-format,))
$(eval $(call rf_test,process-tree,tests/unit/test_process_tree.c daemon/common/process_tree.c,,))
$(eval $(call rf_test,status,tests/unit/test_status.c tests/unit/support.c daemon/control/status.c,librf-core librf-format,))
$(eval $(call rf_test,library,tests/unit/test_library.c,libringfence,))
$(eval $(call rf_test,seen-epochs,tests/unit/test_seen_epochs.c daemon/host/seen_epochs.c,,))
$(eval $(call rf_test,pulse,tests/unit/test_pulse.c daemon/disks/pulse.c,,))
$(eval $(call rf_test,utf8,tests/unit/test_utf8.c,librf-format,))
