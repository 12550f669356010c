# SPDX-License-Identifier: GPL-2.0-or-later
# Unit tests of the daemon, by who keeps them: what moves bytes, what serves people.

-include tests/unit/fences.mk
-include tests/unit/io.mk
-include tests/unit/host.mk
$(eval $(call rf_test,core-ends,tests/unit/test_core_ends.c tests/unit/core_world.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,core-succession,tests/unit/test_core_succession.c tests/unit/core_world.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,core-retries,tests/unit/test_core_retries.c tests/unit/core_world.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,core-view,tests/unit/test_core_view.c tests/unit/core_world.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,waiting,tests/unit/test_waiting.c tests/unit/core_joined.c daemon/node/waiting.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,restraint,tests/unit/test_restraint.c daemon/health/restraint.c,,))
$(eval $(call rf_test,troubles,tests/unit/test_troubles.c tests/unit/core_joined.c daemon/troubles.c daemon/node/account.c daemon/node/unsafe.c daemon/node/waiting.c $(RF_UNIT_SUPPORT),librf-core librf-format,))
$(eval $(call rf_test,votes,tests/unit/test_votes.c,librf-format,))
$(eval $(call rf_test,counters,tests/unit/test_counters.c daemon/metrics/counters.c $(RF_UNIT_SUPPORT),librf-format,))

$(eval $(call rf_test,exclusion,tests/unit/test_exclusion.c daemon/area/device_list.c daemon/area/device_id.c \
	daemon/area/device_name.c daemon/common/sysfs.c,librf-format,))
