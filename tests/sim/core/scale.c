/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Measures fault-free clusters of 3 to 128 nodes and 1 to 1,000 volumes. Reports the disk
 * operations, bytes and datagrams per node and second, and the time to fail over all volumes of
 * a dead leader. An area holds at most 256 volumes, so 1,000 volumes are four areas of 250 that
 * share only the daemon. One of these areas is simulated, and its rates are multiplied by four.
 */
#include "sim.h"

#define SECOND_NS 1000000000ull

static struct host *leader_of_all(struct sim *w)
{
	struct host *h = host_leader(w, 0);

	for (uint32_t v = 1; v < w->super.volumes && h; v++)
		if (!host_leader(w, v))
			h = NULL;
	return h;
}

static bool wait_for_leaders(struct sim *w, uint64_t limit)
{
	while (!leader_of_all(w) && w->now < limit && !w->violated)
		sim_run_until(w, w->now + RF_MS_NS);
	return leader_of_all(w) && !w->violated;
}

static void measure_cluster_size(struct sim *w, uint32_t nodes, uint32_t volumes,
				 uint32_t areas)
{
	const uint64_t seconds = 5;
	double per = (double)areas / (double)(nodes * seconds);
	uint64_t began;
	struct sim_counters was;
	struct fault_mix a;
	bool again;

	fault_mix_calm(&a, nodes, 1, volumes);
	a.faults_ns = 3600 * SECOND_NS;
	sim_reset(w, nodes * 1000 + volumes, &a);
	wait_for_leaders(w, 60 * SECOND_NS);
	sim_run_until(w, w->now + 2 * SECOND_NS);
	was = w->counters;
	sim_run_until(w, w->now + seconds * SECOND_NS);
	printf("%6u %8u %12.1f %12.1f %12.1f", nodes, areas * volumes,
	       (double)(w->counters.disk_ops - was.disk_ops) * per,
	       (double)(w->counters.disk_bytes - was.disk_bytes) / 1024 * per,
	       (double)(w->counters.datagrams - was.datagrams) * per);
	a.absent = 1;
	host_leader(w, 0)->absent = true;
	host_kill(w, host_leader(w, 0));
	began = w->now;
	again = wait_for_leaders(w, w->now + 60 * SECOND_NS);
	printf(" %12.0f%s\n", (double)(w->now - began) / 1e6, again ? "" : " (not led again)");
	fflush(stdout);
}

int scale_run(void)
{
	static const uint32_t nodes[] = {3, 8, 16, 32, 64, 128};
	static const uint32_t volumes[] = {1, 4, 16, 64, 256};
	struct sim *w = sim_new();

	printf("%6s %8s %12s %12s %12s %12s\n", "nodes", "volumes", "disk ops/s", "disk KiB/s",
	       "datagrams/s", "failover ms");
	for (uint32_t i = 0; i < sizeof(nodes) / sizeof(nodes[0]); i++)
		measure_cluster_size(w, nodes[i], 1, 1);
	for (uint32_t i = 1; i < sizeof(volumes) / sizeof(volumes[0]); i++)
		measure_cluster_size(w, 3, volumes[i], 1);
	measure_cluster_size(w, 3, 250, 4);
	sim_free(w);
	return 0;
}
