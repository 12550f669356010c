# SPDX-License-Identifier: GPL-2.0-or-later
# Unit tests of volumes on several devices, and of the gate of the stock kernel.

$(eval $(call rf_test,devices,tests/unit/test_devices.c fence/devices.c fence/driver.c,,))
$(eval $(call rf_test,config-volumes,tests/unit/test_config_volumes.c $(wildcard daemon/config/*.c) \
	daemon/reload/difference.c daemon/common/trusted.c daemon/log/journal.c daemon/log/log.c $(RF_UNIT_SUPPORT),librf-format,inih))
$(eval $(call rf_test,flakey,tests/unit/test_flakey.c fence/gate/flakey.c fence/gate/status.c,,))
$(B)/tests/flakey: private LDLIBS += -Wl,--wrap=clock_gettime,--wrap=open
