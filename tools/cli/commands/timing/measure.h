/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Measures disk and network latency for `ringfence tune` without writing to any device. */
#ifndef RF_TOOLS_CLI_COMMANDS_TIMING_MEASURE_H
#define RF_TOOLS_CLI_COMMANDS_TIMING_MEASURE_H

#include "tools/common/control_client.h"
#include "recommend.h"
#include "tools/cli/lib/disk/disk.h"

struct samples {
	uint32_t *us; /* The first SAMPLES_MAX latency samples, in microseconds. */
	uint32_t count, worst_us;
};
#define SAMPLES_MAX 100000u

struct measurement {
	struct samples reads; /* The latencies of this command's own device reads. */
	/* The daemon's latest write and read latencies, sampled at each status poll. */
	struct samples disk;
	/*
	 * The round-trip times of the daemon's heartbeats to its peers, sampled at each status
	 * poll.
	 */
	struct samples rtt;
	struct stall_histograms stalls;
	/*
	 * True if the scheduling delays in stalls.host were measured by the daemon. False if
	 * this command measured its own.
	 */
	bool from_daemon;
};

/*
 * Reads the devices in turn and polls the daemon, if it is running, for `duration_ms`. Shows a
 * progress bar if stderr is a terminal. Prints any error and returns an exit code.
 */
int measure_latencies(struct measurement *m, const struct disk *disk, unsigned disks,
		      uint32_t duration_ms);
void measure_free(struct measurement *m);
/*
 * Sorts the samples and returns the quantile given in thousandths, such as 500 for the median.
 * Returns 0 if there are no samples.
 */
uint32_t samples_quantile(struct samples *s, uint32_t per_mille);

#endif
