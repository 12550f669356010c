/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the options of the daemon simulator, runs the clusters in parallel and prints the
 * results.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon_sim.h"

#define CLUSTERS_MAX 64u
#define SHARE_DAYS 5.0 /* Each cluster except the first runs for at most this many days. */

struct run {
	struct options o;
	struct result r;
};

struct plan {
	struct options all;
	uint32_t jobs, runs;
	struct run *run; /* This array is shared with the processes that run the clusters. */
};

[[noreturn]] static void exit_with_usage(void)
{
	fputs("usage: rf-sim-daemon [--days N] [--jobs N] [--seed N] [--every MINUTES]\n"
	      "               [--pool] [--lasting] [--trace] [--keep] [--plant NAME]\n",
	      stderr);
	exit(2);
}

static double parse_number(const char *text)
{
	char *end;
	double n = strtod(text, &end);

	if (end == text || *end || n <= 0)
		exit_with_usage();
	return n;
}

static void parse_options(struct plan *p, int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		const char *name = argv[i], *value = i + 1 < argc ? argv[i + 1] : NULL;

		if (!strcmp(name, "--trace"))
			p->all.trace = true;
		else if (!strcmp(name, "--keep"))
			p->all.keep = true;
		else if (!strcmp(name, "--pool"))
			p->all.is_pool = true;
		else if (!strcmp(name, "--lasting"))
			p->all.keeps_daemons_alive = true;
		else if (!value)
			exit_with_usage();
		else if (i++, !strcmp(name, "--days"))
			p->all.days = parse_number(value);
		else if (!strcmp(name, "--jobs"))
			p->jobs = (uint32_t)parse_number(value);
		else if (!strcmp(name, "--seed"))
			p->all.seed = (uint64_t)parse_number(value);
		else if (!strcmp(name, "--every"))
			p->all.every_ns = (uint64_t)(parse_number(value) * 60 * SECOND_NS);
		else if (!strcmp(name, "--plant"))
			p->all.plant = value;
		else
			exit_with_usage();
	}
}

static void add_cluster_run(struct plan *p, double days, bool keeps_daemons_alive)
{
	struct run *run = &p->run[p->runs];

	if (p->runs == CLUSTERS_MAX)
		exit_with_usage();
	run->o = p->all;
	run->o.seed += p->runs++;
	run->o.days = days;
	run->o.keeps_daemons_alive |= keeps_daemons_alive;
}

/*
 * Divides the days among clusters. Half go to one cluster whose daemons never restart, to
 * detect growth with uptime. The rest go to clusters in which daemons are killed and restarted.
 */
static void split_days(struct plan *p)
{
	double left = p->all.days;

	if (left < 2 || p->jobs < 2) {
		add_cluster_run(p, left, false);
		return;
	}
	add_cluster_run(p, left / 2, true);
	for (left /= 2; left > 0.01; left -= SHARE_DAYS)
		add_cluster_run(p, left < SHARE_DAYS ? left : SHARE_DAYS, false);
}

static void fork_cluster_run(struct run *run)
{
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid < 0) {
		perror("rf-sim-daemon: fork");
		exit(2);
	}
	if (pid)
		return;
	cluster_run(&run->o, &run->r);
	printf("cluster %" PRIu64 ": days=%.3g faults=%" PRIu64 " violations=%" PRIu64 "\n",
	       run->o.seed, (double)run->r.ns / (double)DAY_NS, run->r.faults,
	       run->r.violations);
	fflush(stdout);
	_exit(0);
}

/* Runs all clusters. Returns true if every run completed. */
static bool run_all(struct plan *p)
{
	uint32_t begun = 0, busy = 0;
	bool good = true;
	int status;

	if (p->runs == 1) { /* A single run does not fork, which simplifies debugging. */
		cluster_run(&p->run->o, &p->run->r);
		return true;
	}
	while (begun < p->runs || busy) {
		if (begun < p->runs && busy < p->jobs) {
			fork_cluster_run(&p->run[begun++]);
			busy++;
		} else if (wait(&status) > 0) {
			good &= status == 0;
			busy--;
		}
	}
	return good;
}

static void update_max(uint64_t *most_of, uint64_t one)
{
	if (one > *most_of)
		*most_of = one;
}

static void sum_results(const struct plan *p, struct result *all)
{
	for (uint32_t i = 0; i < p->runs; i++) {
		const struct result *r = &p->run[i].r;

		all->ns += r->ns;
		all->faults += r->faults;
		all->violations += r->violations;
		all->grants += r->grants;
		all->evictions += r->evictions;
		all->log_lines += r->log_lines;
		update_max(&all->memory_kib, r->memory_kib);
		update_max(&all->descriptors, r->descriptors);
		update_max(&all->children, r->children);
		update_max(&all->leaderless_ms, r->leaderless_ms);
	}
}

int main(int argc, char **argv)
{
	struct plan p = {.all = {.seed = 1, .days = 1, .every_ns = HOUR_NS}, .jobs = 1};
	struct result r = {0};
	bool good;

	parse_options(&p, argc, argv);
	p.run = mmap(NULL, CLUSTERS_MAX * sizeof(*p.run), PROT_READ | PROT_WRITE,
		     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (p.run == MAP_FAILED) {
		perror("rf-sim-daemon: mmap");
		return 2;
	}
	split_days(&p);
	good = run_all(&p);
	sum_results(&p, &r);
	if (!good) {
		fputs("rf-sim-daemon: a cluster could not be simulated to its end\n", stderr);
		return 2;
	}
	printf("sim-daemon: days=%.3g faults=%" PRIu64 " violations=%" PRIu64
	       " memory_growth_kib=%" PRIu64 " descriptors_growth=%" PRIu64
	       " helpers_growth=%" PRIu64 " log_lines_a_day=%.0f leaderless_max_ms=%" PRIu64
	       "\n",
	       (double)r.ns / (double)DAY_NS, r.faults, r.violations, r.memory_kib,
	       r.descriptors, r.children, (double)r.log_lines / ((double)r.ns / (double)DAY_NS),
	       r.leaderless_ms);
	if (p.all.is_pool)
		printf("sim-daemon: grants=%" PRIu64 " evictions=%" PRIu64 "\n", r.grants,
		       r.evictions);
	/* A pool without grants or evictions has shown nothing. */
	return r.violations || (p.all.is_pool && (!r.grants || !r.evictions));
}
