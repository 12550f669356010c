/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-sim --seeds A..B [--jobs N] [--profile NAME] [--trace] [--nodes N] [--mutant NAME]
 *
 * Runs one independent simulation for each seed. Prints the first violation of a seed together
 * with the command that reproduces it. Exits with status 1 if any seed had a violation.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "oracle.h"
#include "sim.h"

#ifdef RF_MUTANT
#include "mutants.h"
uint32_t rf_mutant;
#endif

#define JOBS_MAX 64u

struct options {
	uint64_t first, last;
	uint32_t jobs, nodes, disks, volumes;
	const char *profile, *mutant;
	bool trace, stop, scale, profiles, mutants, outcomes;
};

struct totals { /* All jobs share these totals. */
	bool interrupted;
	uint64_t seeds, ns, violations, events, landed, refused, leaderships, kills, next;
	uint64_t changes, carried;
	uint64_t schedules, faults, grants, conflicts, evictions;
};

static struct totals *totals;

/* Lets an interrupted run print the totals of the seeds that it has completed. */
static void on_interrupt(int signal)
{
	(void)signal;
	totals->interrupted = true;
}

static void exit_with_usage(void)
{
	fprintf(stderr,
		"usage: rf-sim --seeds A..B [--jobs N] [--profile NAME] [--trace]\n"
		"              [--nodes N] [--disks N] [--volumes N] [--stop] [--outcomes]\n"
		"       rf-sim --scale | --profiles\n"
#ifdef RF_MUTANT
		"              [--mutant NAME | --mutants]\n"
#endif
	);
	exit(2);
}

static void print_fault_mix(const struct sim *w)
{
	const struct fault_mix *a = &w->mix;
	const struct rf_timing *t = &a->timing;

	printf("seed=%" PRIu64 " profile=%s nodes=%u disks=%u volumes=%u quorum=%s", w->seed,
	       a->profile, a->nodes, a->disks, a->volumes,
	       a->quorum == RF_QUORUM_MAJORITY ? "majority" : "survivors");
	printf(" hb=%u suspect=%u lease=%u grace=%u hold=%u inflight=%u absent=%u%s\n",
	       t->heartbeat_ms, t->suspect_ms, t->lease_ms, t->grace_ms, t->hold_ms,
	       t->inflight_ms, a->absent, a->drift_beyond ? " drift-beyond" : "");
	if (a->pool)
		printf("fence=%s locks=%u buckets=%u restarts=%u\n",
		       a->pool == DIRECT_EXPIRY ? "expiry" : "reservation", a->locks,
		       a->lock_buckets, a->has_restarts);
	printf("faults:");
	for (uint32_t f = 0; f < F_COUNT; f++)
		if (a->weight[f])
			printf(" %s=%u", fault_name((enum fault)f), a->weight[f]);
	printf(" slow=%u error=%u lost=%u ghost=%u torn=%u loss=%u\n", a->io_slow_ppm,
	       a->io_error_ppm, a->io_lost_ppm, a->delayed_write_ppm, a->torn_ppm, a->loss_ppm);
}

static void add_to_total(uint64_t *sum, uint64_t n)
{
	__atomic_fetch_add(sum, n, __ATOMIC_RELAXED);
}

static void add_seed_totals(const struct sim *w)
{
	add_to_total(&totals->seeds, 1);
	add_to_total(&totals->ns, w->now);
	add_to_total(&totals->events, w->counters.events);
	add_to_total(&totals->landed, w->counters.landed);
	add_to_total(&totals->refused, w->counters.refused);
	add_to_total(&totals->leaderships, w->counters.leaderships);
	add_to_total(&totals->kills, w->counters.kills);
	add_to_total(&totals->changes, w->counters.changes);
	add_to_total(&totals->carried, w->counters.carried);
	add_to_total(&totals->schedules, w->counters.schedules);
	add_to_total(&totals->faults, w->counters.faults);
	add_to_total(&totals->grants, w->counters.grants);
	add_to_total(&totals->conflicts, w->counters.conflicts);
	add_to_total(&totals->evictions, w->counters.evictions);
	add_to_total(&totals->violations, w->violated);
}

static void run_seed(struct sim *w, const struct options *o, uint64_t seed)
{
	struct fault_mix a;

	if (fault_mix_draw(&a, seed, o->profile) < 0) {
		fprintf(stderr, "rf-sim: no such profile: %s\n", o->profile);
		exit(2);
	}
	a.nodes = o->nodes ? o->nodes : a.nodes;
	a.disks = o->disks ? o->disks : a.disks;
	if (o->volumes > a.volumes)
		a.weight[F_VM_PAUSE] = 0; /* The added volumes use gates, which do not protect
					     against a VM pause (A4). */
	a.volumes = o->volumes ? o->volumes : a.volumes;
	if (a.pool)
		fault_mix_set_pool(&a, a.pool);
	if (o->trace)
		w->trace = stdout;
	w->outcomes = o->outcomes;
	sim_reset(w, seed, &a);
	if (o->trace)
		print_fault_mix(w);
	sim_run(w);
	add_seed_totals(w);
	if (!w->violated)
		return;
	if (!o->mutant) {
		print_fault_mix(w);
		printf("violation: %s\nagain: rf-sim --seeds %" PRIu64 "..%" PRIu64
		       " --trace%s%s%s\n",
		       w->violation, seed, seed, o->profile ? " --profile " : "",
		       o->profile ? o->profile : "", o->outcomes ? " --outcomes" : "");
	} else {
		printf("mutant %s killed by seed %" PRIu64 " (%s): %s\n", o->mutant, seed,
		       a.profile, w->violation);
	}
	fflush(stdout);
}

static void run_job(const struct options *o)
{
	struct sim *w = sim_new();
	uint64_t seed;

	for (;;) {
		seed = o->first + __atomic_fetch_add(&totals->next, 1, __ATOMIC_RELAXED);
		if (seed > o->last || totals->interrupted)
			break;
		if (o->stop && __atomic_load_n(&totals->violations, __ATOMIC_RELAXED))
			break;
		run_seed(w, o, seed);
	}
	sim_free(w);
}

static int run_jobs(const struct options *o)
{
	int status, bad = 0;

	if (o->jobs <= 1) {
		run_job(o);
		return 0;
	}
	fflush(stdout);
	for (uint32_t i = 0; i < o->jobs; i++) {
		pid_t pid = fork();

		if (pid < 0)
			return -errno;
		if (pid == 0) {
			run_job(o);
			fflush(stdout);
			_exit(0);
		}
	}
	while (wait(&status) > 0 || errno == EINTR)
		bad |= status;
	return bad ? -EIO : 0;
}

static uint64_t parse_number(const char *text, char **end)
{
	char *stop;
	uint64_t n = strtoull(text, &stop, 10);

	if (stop == text || (!end && *stop))
		exit_with_usage();
	if (end)
		*end = stop;
	return n;
}

static void parse_seed_range(struct options *o, const char *text)
{
	char *end;

	o->first = parse_number(text, &end);
	o->last = *end ? parse_number(end + (end[0] == '.') + (end[1] == '.'), NULL) : o->first;
	if (o->last < o->first)
		exit_with_usage();
}

static int parse_options(struct options *o, int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		const char *name = argv[i], *value = i + 1 < argc ? argv[i + 1] : NULL;

		if (!strcmp(name, "--trace"))
			o->trace = true;
		else if (!strcmp(name, "--scale"))
			o->scale = true;
		else if (!strcmp(name, "--profiles"))
			o->profiles = true;
		else if (!strcmp(name, "--outcomes"))
			o->outcomes = true;
		else if (!strcmp(name, "--mutants"))
			o->mutants = true;
		else if (!strcmp(name, "--stop"))
			o->stop = true;
		else if (!value)
			return -EINVAL;
		else if (i++, !strcmp(name, "--seeds"))
			parse_seed_range(o, value);
		else if (!strcmp(name, "--jobs"))
			o->jobs = (uint32_t)parse_number(value, NULL);
		else if (!strcmp(name, "--nodes"))
			o->nodes = (uint32_t)parse_number(value, NULL);
		else if (!strcmp(name, "--disks"))
			o->disks = (uint32_t)parse_number(value, NULL);
		else if (!strcmp(name, "--volumes"))
			o->volumes = (uint32_t)parse_number(value, NULL);
		else if (!strcmp(name, "--profile"))
			o->profile = value;
		else if (!strcmp(name, "--mutant"))
			o->mutant = value;
		else
			return -EINVAL;
	}
	return o->jobs > JOBS_MAX ? -EINVAL : 0;
}

#ifdef RF_MUTANT
static const char *const mutants[] = {
#define RF_MUTANT_NAME(n) [RF_MUTANT_##n] = #n,
	RF_MUTANTS(RF_MUTANT_NAME)};

#define MUTANTS (sizeof(mutants) / sizeof(mutants[0]))

static int list_mutants(void)
{
	for (uint32_t i = 1; i < MUTANTS; i++)
		puts(mutants[i]);
	return 0;
}

static void choose_mutant(const char *name)
{
	for (uint32_t i = 1; i < MUTANTS; i++)
		if (!strcmp(mutants[i], name))
			rf_mutant = i;
	if (!rf_mutant) {
		fprintf(stderr, "rf-sim: no such mutant: %s\n", name);
		exit(2);
	}
}
#else
static int list_mutants(void)
{
	fprintf(stderr, "rf-sim: this build has no mutants\n");
	return 2;
}

static void choose_mutant(const char *name)
{
	fprintf(stderr, "rf-sim: this build has no mutants (%s)\n", name);
	exit(2);
}
#endif

/*
 * Prints the totals of the pools. Returns false if several seeds have together missed a part of
 * the protocol, because the absence of violations then proves little.
 */
static bool report_pool_totals(void)
{
	printf("schedules=%" PRIu64 " faults=%" PRIu64 " grants=%" PRIu64 " conflicts=%" PRIu64
	       " evictions=%" PRIu64 "\n",
	       totals->schedules, totals->faults, totals->grants, totals->conflicts,
	       totals->evictions);
	if (totals->seeds == 1 ||
	    (totals->grants && totals->conflicts && totals->evictions && totals->landed))
		return true;
	fprintf(stderr, "rf-sim: the run lacks a grant, a conflict, an eviction or a write\n");
	return false;
}

int main(int argc, char **argv)
{
	struct options o = {.first = 1, .last = 0, .jobs = 1};
	bool has_coverage = true;

	if (parse_options(&o, argc, argv) < 0 ||
	    (!o.scale && !o.profiles && !o.mutants && o.last < o.first))
		exit_with_usage();
	if (o.mutants)
		return list_mutants();
	if (o.profiles) {
		fault_mix_print_profiles();
		return 0;
	}
	if (o.scale)
		return scale_run();
	if (o.mutant)
		choose_mutant(o.mutant);
	totals = mmap(NULL, sizeof(*totals), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		      -1, 0);
	if (totals == MAP_FAILED) {
		perror("rf-sim: mmap");
		return 2;
	}
	signal(SIGINT, on_interrupt);
	signal(SIGTERM, on_interrupt);
	if (!o.mutant)
		printf("seeds %" PRIu64 "..%" PRIu64 "\n", o.first, o.last);
	if (run_jobs(&o) < 0) {
		fprintf(stderr, "rf-sim: a job died\n");
		return 2;
	}
	if (!o.mutant) {
		printf("events=%" PRIu64 " writes=%" PRIu64 " refused=%" PRIu64
		       " leaderships=%" PRIu64 " deaths=%" PRIu64 "\n",
		       totals->events, totals->landed, totals->refused, totals->leaderships,
		       totals->kills);
		if (totals->changes)
			printf("changes=%" PRIu64 " leaderships_carried=%" PRIu64 "\n",
			       totals->changes, totals->carried);
		if (o.profile && !strcmp(o.profile, "pool"))
			has_coverage = report_pool_totals();
		printf("sim: seeds=%" PRIu64 " sim_hours=%" PRIu64 " violations=%" PRIu64 "\n",
		       totals->seeds, (uint64_t)(totals->ns / 3600000000000ull),
		       totals->violations);
	}
	return totals->violations || !has_coverage ? 1 : 0;
}
