# SPDX-License-Identifier: GPL-2.0-or-later
# The target plugin and the fencer, against a real nbdkit and libnbd.

$(eval $(call rf_test,nbd-key,tests/unit/nbdkit/key.c,$(RF_LIB),libsodium))
$(eval $(call rf_test,nbd-latch,tests/unit/nbdkit/latch.c,librf-nbdkit $(RF_LIB)))
$(eval $(call rf_test,nbd-judge,tests/unit/nbdkit/judge.c,librf-nbdkit $(RF_LIB),libsodium))
$(eval $(call rf_test,nbd-switch,tests/unit/nbdkit/switch.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-start,tests/unit/nbdkit/start.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-user,tests/unit/nbdkit/user.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-quorum,tests/unit/nbdkit/quorum.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-fencer,tests/unit/nbdkit/fencer.c tests/unit/nbdkit/asked.c tests/unit/nbdkit/medium.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-away,tests/unit/nbdkit/away.c tests/unit/nbdkit/asked.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-daemon,tests/unit/nbdkit/daemon.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	librf-nbdkit $(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-names,tests/unit/nbdkit/names.c tests/unit/nbdkit/asked.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-dial,tests/unit/nbdkit/dial.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/lab.c,librf-fencer $(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-lost,tests/unit/nbdkit/lost.c tests/unit/nbdkit/medium.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-data-path,tests/unit/nbdkit/data_path.c tests/unit/nbdkit/medium.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/one_lab.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))

# What the tests start, and the shim that makes a disk slow.
$(B)/tests/nbd-switch $(B)/tests/nbd-quorum $(B)/tests/nbd-fencer $(B)/tests/nbd-away $(B)/tests/nbd-daemon $(B)/tests/nbd-names \
	$(B)/tests/nbd-lost $(B)/tests/nbd-start $(B)/tests/nbd-user $(B)/tests/nbd-data-path: \
	| $(B)/lib/nbdkit-ringfence-plugin.so $(B)/bin/ringfence-fencer $(B)/tests/nbd-slow.so
$(B)/tests/nbd-names: | $(B)/tests/nbd-no-dns.so

$(eval $(call rf_compile,tests/unit/nbdkit/slow.c))
$(B)/tests/nbd-slow.so: $(B)/obj/tests/unit/nbdkit/slow.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<

$(eval $(call rf_compile,tests/unit/nbdkit/no_dns.c))
$(B)/tests/nbd-no-dns.so: $(B)/obj/tests/unit/nbdkit/no_dns.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<
