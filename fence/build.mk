# SPDX-License-Identifier: GPL-2.0-or-later
# Fences: cluster keys, the fencer process and its drivers, the target plugin.

$(eval $(call rf_archive,librf-key,fence/key.c,libsodium))

# How long Linux may hold a write: for the gate, and for who looks at a host.
$(eval $(call rf_archive,librf-flight,$(addprefix fence/flight/,stack.c scsi.c nvme.c cgroup.c walk.c host.c text.c)))

# Reservations without a device: what the tests link.
$(eval $(call rf_archive,librf-pr,\
	fence/reservation/take.c fence/reservation/hold.c fence/reservation/steps.c fence/reservation/probe.c fence/reservation/read.c \
	fence/reservation/paths.c fence/reservation/aborts.c fence/reservation/drain.c))

# The plugin without nbdkit: what the tests and fuzzers link.
$(eval $(call rf_archive,librf-nbd,\
	fence/nbd/area.c fence/nbd/claimread.c fence/nbd/durable.c fence/nbd/latch.c \
	fence/nbd/quorum.c fence/nbd/superblock.c daemon/common/former_area.c \
	daemon/common/route.c daemon/common/site.c daemon/common/store.c))

$(eval $(call rf_plugin,nbdkit-ringfence-plugin,\
	fence/nbd/plugin.c fence/nbd/export.c fence/nbd/follow.c fence/nbd/key_file.c fence/nbd/volume.c fence/nbd/data.c \
	fence/nbd/keepalive.c fence/nbd/farewell.c fence/nbd/refuse.c fence/nbd/stat.c fence/nbd/lost.c fence/nbd/memory.c \
	$(addprefix fence/nbd/,cache.c descriptor.c identity.c monitor.c reconnect.c restart.c) \
	daemon/area/device_id.c daemon/area/device_name.c daemon/common/sysfs.c \
	daemon/common/secret.c,\
	librf-nbd librf-key librf-format,nbdkit libsodium))

# nbdkit_* come from the server that loads it.
$(B)/lib/nbdkit-ringfence-plugin.so: private LDLIBS += -Wl,-z,undefs

FENCER_SOURCES := fence/fencer.c fence/worker.c fence/requests.c fence/driver.c fence/devices.c fence/params.c \
	fence/none.c fence/page_cache.c

# The host's page cache of the volume's devices.
FENCER_SOURCES += fence/cache/flusher.c fence/cache/stack.c

# Driver target.
FENCER_SOURCES += $(addprefix fence/target/,driver.c ask.c serves.c names.c dial.c certificates.c nbd_client.c) \
	daemon/common/secret.c

# Driver gate.
FENCER_SOURCES += $(addprefix fence/gate/,driver.c answering.c instance.c move.c by_hand.c dm.c flight.c status.c \
	table.c cache.c choice.c flakey.c openers.c stock.c) daemon/common/sysfs.c

# Driver reservation.
FENCER_SOURCES += $(addprefix fence/reservation/,driver.c arrivals.c device.c host.c queue_probe.c scsi.c nvme.c) daemon/common/uevents.c

# Several fences for one volume.
FENCER_SOURCES += $(addprefix fence/chain/,chain.c job.c report.c start.c method.c)

$(eval $(call rf_program,ringfence-fencer,$(FENCER_SOURCES),\
	librf-pr librf-key librf-nbd librf-flight librf-format,libnbd libsodium devmapper))
