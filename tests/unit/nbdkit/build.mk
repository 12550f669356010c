# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the nbdkit plugin and the fencer with a real nbdkit and libnbd.

$(eval $(call rf_test,nbd-key,tests/unit/nbdkit/key.c,$(RF_LIB),libsodium))
$(eval $(call rf_test,nbd-epoch-lock,tests/unit/nbdkit/epoch_lock.c,librf-nbdkit $(RF_LIB)))
$(eval $(call rf_test,nbd-quorum-write-check,tests/unit/nbdkit/quorum_write_check.c,librf-nbdkit $(RF_LIB),libsodium))
$(eval $(call rf_test,nbd-epoch-switch,tests/unit/nbdkit/epoch_switch.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-startup,tests/unit/nbdkit/startup.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-run-as-user,tests/unit/nbdkit/run_as_user.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-quorum,tests/unit/nbdkit/quorum.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-fencer,tests/unit/nbdkit/fencer.c tests/unit/nbdkit/fencer_harness.c tests/unit/nbdkit/lossy_medium.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-server-unavailable,tests/unit/nbdkit/server_unavailable.c tests/unit/nbdkit/fencer_harness.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-background-server,tests/unit/nbdkit/background_server.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	librf-nbdkit $(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-resolve,tests/unit/nbdkit/resolve.c tests/unit/nbdkit/fencer_harness.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-connect,tests/unit/nbdkit/connect.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/lab.c,librf-fencer $(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-write-loss,tests/unit/nbdkit/write_loss.c tests/unit/nbdkit/lossy_medium.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))
$(eval $(call rf_test,nbd-data-path,tests/unit/nbdkit/data_path.c tests/unit/nbdkit/lossy_medium.c tests/unit/nbdkit/tcp.c tests/unit/nbdkit/fixture.c tests/unit/nbdkit/lab.c,\
	$(RF_LIB),libnbd libsodium))

# These tests need the programs that they start, and the library that makes a disk slow.
$(B)/tests/nbd-epoch-switch $(B)/tests/nbd-quorum $(B)/tests/nbd-fencer $(B)/tests/nbd-server-unavailable $(B)/tests/nbd-background-server $(B)/tests/nbd-resolve \
	$(B)/tests/nbd-write-loss $(B)/tests/nbd-startup $(B)/tests/nbd-run-as-user $(B)/tests/nbd-data-path: \
	| $(B)/lib/nbdkit-ringfence-plugin.so $(B)/bin/ringfence-fencer $(B)/tests/nbd-slow.so
$(B)/tests/nbd-resolve: | $(B)/tests/nbd-no-dns.so

$(eval $(call rf_compile,tests/unit/nbdkit/slow_disk.c))
$(B)/tests/nbd-slow.so: $(B)/obj/tests/unit/nbdkit/slow_disk.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<

$(eval $(call rf_compile,tests/unit/nbdkit/no_dns.c))
$(B)/tests/nbd-no-dns.so: $(B)/obj/tests/unit/nbdkit/no_dns.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<
