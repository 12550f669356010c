# SPDX-License-Identifier: GPL-2.0-or-later
# These tests run the command-line tool on real loop devices, without a daemon.

E2E_TESTS += \
	tests/e2e/disk-format.sh \
	tests/e2e/disk-dump.sh \
	tests/e2e/disk-verify.sh \
	tests/e2e/disk-layouts.sh \
	tests/e2e/disk-set-degraded.sh \
	tests/e2e/disk-format-in-use.sh \
	tests/e2e/disk-set-live.sh \
	tests/e2e/disk-history.sh \
	tests/e2e/disk-history-last.sh \
	tests/e2e/disk-large.sh \
	tests/e2e/disk-timeline.sh \
	tests/e2e/disk-wipe.sh \
	tests/e2e/disk-unasked.sh \
	tests/e2e/disk-repair.sh \
	tests/e2e/disk-scrub.sh \
	tests/e2e/disk-truncated.sh \
	tests/e2e/disk-grown.sh \
	tests/e2e/disk-grown-data.sh \
	tests/e2e/doctor-nbd-server.sh \
	tests/e2e/disk-repair-epoch.sh \
	tests/e2e/disk-out-of-range.sh \
	tests/e2e/disk-watch.sh \
	tests/e2e/tutorial.sh \
	tests/e2e/troubleshooting.sh \
	tests/e2e/options.sh \
	tests/e2e/system-calls.sh \
	tests/e2e/rotate-key.sh \
	tests/e2e/run.sh \
	tests/e2e/state.sh \
	tests/e2e/reload.sh \
	tests/e2e/pause.sh \
	tests/e2e/libringfence.sh
