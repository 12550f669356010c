# SPDX-License-Identifier: GPL-2.0-or-later
# Fuzzers: libFuzzer with ASan and UBSan, over the product's own sources.
#
#   make fuzz SECONDS=600          every fuzzer for that long
#   make check-fuzz                a short run of each, part of `make check`

FUZZ_DIR := build/fuzz
FUZZERS := fuzz_config fuzz_control fuzz_core fuzz_datagram fuzz_message fuzz_name \
	fuzz_plugin fuzz_record fuzz_rows
FUZZ_CFLAGS := -std=gnu11 -O1 -g -Iinclude -I. -D_GNU_SOURCE \
	-fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all
# A fuzzer's sources and libraries, by its name.
FUZZ_CODEC := daemon/format/change.c daemon/format/codec_disk.c daemon/format/codec_super.c daemon/format/codec_wire.c daemon/format/utf8.c \
	daemon/format/fields.c daemon/format/crc32c.c daemon/format/data_end.c daemon/format/fenced.c daemon/format/former_end.c \
	daemon/format/geometry.c daemon/format/timing.c
FUZZ_SRC_fuzz_config := $(addprefix daemon/config/,check.c complain.c config.c given.c keys.c typed.c value.c volumes.c) daemon/common/trusted.c $(FUZZ_CODEC)
FUZZ_LIB_fuzz_config := -linih
FUZZ_SRC_fuzz_control := daemon/control/server.c daemon/control/state_requests.c \
	daemon/control/answers.c daemon/control/client.c daemon/control/verbs.c \
	daemon/control/listen.c daemon/control/kept.c daemon/control/seats.c
FUZZ_LIB_fuzz_control := -DRF_CONTROL_CLIENTS_MAX=32u -DRF_CONTROL_STAY_MAX=32u
FUZZ_SRC_fuzz_core := $(wildcard daemon/core/*.c) $(FUZZ_CODEC)
FUZZ_SRC_fuzz_datagram := daemon/io/seal.c daemon/common/secret.c
FUZZ_LIB_fuzz_datagram := -lsodium
FUZZ_SRC_fuzz_message := $(FUZZ_CODEC)
FUZZ_SRC_fuzz_name := fence/key.c
FUZZ_LIB_fuzz_name := -lsodium
FUZZ_SRC_fuzz_plugin := fence/nbd/area.c fence/nbd/claimread.c fence/nbd/durable.c \
	fence/nbd/latch.c fence/nbd/quorum.c fence/nbd/superblock.c daemon/common/former_area.c \
	daemon/common/route.c daemon/common/site.c daemon/common/store.c $(FUZZ_CODEC)
FUZZ_LIB_fuzz_plugin := -Wl,--wrap=pthread_create
FUZZ_SRC_fuzz_record := $(FUZZ_CODEC)
FUZZ_SRC_fuzz_rows := daemon/area/state_payload.c daemon/format/utf8.c tools/lib/client.c
SECONDS ?= 60

define rf_fuzzer
$$(FUZZ_DIR)/$(1): tests/fuzz/$(1).c tests/fuzz/fuzz.h $$(FUZZ_SRC_$(1)) \
		$$(wildcard daemon/*.h daemon/*/*.h daemon/*/*.def \
			fence/nbd/*.h include/ringfence/*.h)
	$$(call say,FUZZ,$$@)
	@mkdir -p $$(@D)
	@clang $$(FUZZ_CFLAGS) -o $$@ $$(filter %.c,$$^) $$(FUZZ_LIB_$(1))
endef
$(foreach f,$(FUZZERS),$(eval $(call rf_fuzzer,$(f))))

$(FUZZ_DIR)/seeds: tests/fuzz/seeds $(wildcard tests/unit/golden/*.hex) man/ringfence.conf.5
	$(call say,SEEDS,$@)
	@rm -rf $@
	@tests/fuzz/seeds $@
	@touch $@

.PHONY: fuzz check-fuzz
fuzz: $(addprefix $(FUZZ_DIR)/,$(FUZZERS)) | $(FUZZ_DIR)/seeds
	@tests/fuzz/run $(SECONDS) $^

check-fuzz: $(addprefix $(FUZZ_DIR)/,$(FUZZERS)) | $(FUZZ_DIR)/seeds
	@tests/fuzz/run 5 $^

CHECK_BUILDS += $(addprefix $(FUZZ_DIR)/,$(FUZZERS))
CHECK_LEVELS += check-fuzz
