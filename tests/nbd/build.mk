# SPDX-License-Identifier: GPL-2.0-or-later
# The target plugin and the fencer, against a real nbdkit and libnbd.

$(eval $(call rf_test,nbd-key,tests/nbd/key.c,librf-key,libsodium))
$(eval $(call rf_test,nbd-latch,tests/nbd/latch.c,librf-nbd))
$(eval $(call rf_test,nbd-judge,tests/nbd/judge.c,librf-nbd librf-format,libsodium))
$(eval $(call rf_test,nbd-switch,tests/nbd/switch.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-start,tests/nbd/start.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-user,tests/nbd/user.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-quorum,tests/nbd/quorum.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-fencer,tests/nbd/fencer.c tests/nbd/asked.c tests/nbd/medium.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-away,tests/nbd/away.c tests/nbd/asked.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-daemon,tests/nbd/daemon.c tests/nbd/tcp.c tests/nbd/one_lab.c tests/nbd/lab.c,\
	librf-nbd librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-names,tests/nbd/names.c tests/nbd/asked.c tests/nbd/tcp.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-dial,tests/nbd/dial.c tests/nbd/tcp.c tests/nbd/lab.c \
	$(addprefix fence/target/,certificates.c dial.c names.c nbd_client.c),librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-lost,tests/nbd/lost.c tests/nbd/medium.c tests/nbd/lab.c,\
	librf-format librf-key,libnbd libsodium))
$(eval $(call rf_test,nbd-data-path,$(addprefix tests/nbd/,data_path.c medium.c tcp.c one_lab.c lab.c),\
	librf-format librf-key,libnbd libsodium))

# What the tests start, and the shim that makes a disk slow.
$(B)/tests/nbd-switch $(B)/tests/nbd-quorum $(B)/tests/nbd-fencer $(B)/tests/nbd-away $(B)/tests/nbd-daemon $(B)/tests/nbd-names \
	$(B)/tests/nbd-lost $(B)/tests/nbd-start $(B)/tests/nbd-user $(B)/tests/nbd-data-path: \
	| $(B)/lib/nbdkit-ringfence-plugin.so $(B)/bin/ringfence-fencer $(B)/tests/nbd-slow.so
$(B)/tests/nbd-names: | $(B)/tests/nbd-no-dns.so

$(eval $(call rf_compile,tests/nbd/slow.c))
$(B)/tests/nbd-slow.so: $(B)/obj/tests/nbd/slow.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<

$(eval $(call rf_compile,tests/nbd/no_dns.c))
$(B)/tests/nbd-no-dns.so: $(B)/obj/tests/nbd/no_dns.o
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(LDFLAGS) -shared -o $@ $<
