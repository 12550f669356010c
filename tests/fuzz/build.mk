# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the fuzzers from the product's sources, with libFuzzer, ASan and UBSan.
#
#   make fuzz SECONDS=600          Run each fuzzer for that long.
#   make check-fuzz                Run each fuzzer for 30 s, or for 2 s with QUICK=1.

FUZZ_DIR := build/fuzz
FUZZERS := fuzz_config fuzz_control fuzz_core fuzz_datagram fuzz_message fuzz_name \
	fuzz_lock_record fuzz_lvm fuzz_plugin fuzz_record fuzz_rows fuzz_service_log
FUZZ_CFLAGS := -std=gnu23 -O1 -g -Iinclude -I. -D_GNU_SOURCE \
	-fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all
# These variables list the sources and libraries of each fuzzer. They end in the fuzzer's name.
FUZZ_CODEC := $(patsubst %.c,$(FUZZ_DIR)/%.o,$(call rf_sources,daemon/lib/format))
FUZZ_SRC_fuzz_config := $(filter-out %/fence_args.c %/net_check.c,$(call rf_sources,daemon/lib/config)) \
	daemon/lib/sys/file_permissions.c $(FUZZ_CODEC)
FUZZ_LIB_fuzz_config := -linih
FUZZ_SRC_fuzz_control := daemon/control/server.c daemon/control/state_requests.c \
	daemon/control/replies.c daemon/control/client.c daemon/control/commands.c \
	daemon/control/listen.c daemon/control/saved_clients.c daemon/control/client_limit.c \
	daemon/control/pool_requests.c daemon/control/stream.c \
	daemon/lib/sys/helper.c daemon/lib/sys/process.c $(FUZZ_CODEC)
FUZZ_LIB_fuzz_control := -DRF_CONTROL_CLIENTS_MAX=32u -DRF_CONTROL_SLOTS=24u -DRF_CONTROL_SESSIONS_MAX=16u
FUZZ_SRC_fuzz_core := $(wildcard daemon/core/*.c) $(FUZZ_CODEC)
FUZZ_SRC_fuzz_datagram := daemon/net/aead.c daemon/lib/sys/secret.c
FUZZ_LIB_fuzz_datagram := -lsodium
FUZZ_SRC_fuzz_lock_record := $(FUZZ_CODEC)
FUZZ_SRC_fuzz_service_log := daemon/lib/area/service_log.c daemon/lib/format/utf8.c
FUZZ_SRC_fuzz_lvm := $(addprefix tools/lvm/,devices.c pv_check.c record.c) daemon/lib/format/crc32c.c \
	$(addprefix daemon/lib/,area/blockdev.c area/multipath.c sys/block.c sys/block_dm.c sys/sysfs.c)
FUZZ_LIB_fuzz_lvm := -ldevmapper -Wl,--wrap=lvm_read_direct,--wrap=syslog
FUZZ_SRC_fuzz_message := $(FUZZ_CODEC)
FUZZ_SRC_fuzz_name := daemon/lib/cluster_key.c daemon/lib/sys/secret.c
FUZZ_LIB_fuzz_name := -lsodium
FUZZ_SRC_fuzz_plugin := $(addprefix fence/nbdkit/,claim_read.c epoch_lock.c quorum_export.c served_area.c sync.c) \
	$(addprefix daemon/lib/area/,area.c blockdev.c grown_device.c locate.c members.c open.c redirect.c store.c) $(FUZZ_CODEC)
FUZZ_LIB_fuzz_plugin := -Wl,--wrap=pthread_create
FUZZ_SRC_fuzz_record := $(FUZZ_CODEC)
FUZZ_SRC_fuzz_rows := daemon/lib/area/state_payload.c daemon/lib/format/utf8.c tools/libringfence/client.c
SECONDS ?= 60

$(FUZZ_CODEC): $(FUZZ_DIR)/%.o: %.c
	@mkdir -p $(@D)
	@clang-22 $(FUZZ_CFLAGS) -MMD -MP -c -o $@ $<
-include $(FUZZ_CODEC:.o=.d)

define rf_fuzzer
$$(FUZZ_DIR)/$(1): tests/fuzz/$(1).c tests/fuzz/fuzz.h $$(FUZZ_SRC_$(1)) \
		$$(wildcard daemon/*.h daemon/*/*.h daemon/lib/*/*.h daemon/*/*.def \
			fence/nbdkit/*.h tools/lvm/*.h include/ringfence/*.h)
	$$(call say,FUZZ,$$@)
	@mkdir -p $$(@D)
	@clang-22 $$(FUZZ_CFLAGS) -o $$@ $$(filter %.c %.o,$$^) $$(FUZZ_LIB_$(1))
endef
$(foreach f,$(FUZZERS),$(eval $(call rf_fuzzer,$(f))))

$(FUZZ_DIR)/seeds: tests/fuzz/seeds $(wildcard tests/unit/golden/*.hex) man/ringfence.conf.5.md
	$(call say,SEEDS,$@)
	@rm -rf $@
	@tests/fuzz/seeds $@
	@touch $@

.PHONY: fuzz check-fuzz
fuzz: $(addprefix $(FUZZ_DIR)/,$(FUZZERS)) | $(FUZZ_DIR)/seeds
	@tests/fuzz/run $(SECONDS) $^

check-fuzz: $(addprefix $(FUZZ_DIR)/,$(FUZZERS)) | $(FUZZ_DIR)/seeds
	@tests/fuzz/run $(if $(rf_quick),2,30) $^

CHECK_BUILDS += $(addprefix $(FUZZ_DIR)/,$(FUZZERS))
