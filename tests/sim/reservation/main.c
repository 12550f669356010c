/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-sim-reservation --seeds A..B [--jobs N] [--trace] [--pool] [--sweep | --point N]
 *                    [--mutant NAME | --mutants]
 *
 * Runs one independent simulation for each seed (see world.h). Prints the first violation of a
 * seed together with the command that reproduces it. Exits with status 1 if any seed had a
 * violation.
 *
 * --sweep repeats each seed with every interruption at every boundary of a command, and --point
 * selects one of these runs.
 *
 * --mutants needs a build with -DRF_MUTANT=rf_mutant and disables each rule of the driver in
 * turn. For each rule, some seed must show the expected failure without the rule, and pass with
 * it.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "world.h"

#ifdef RF_MUTANT
#include "mutants.h"
uint32_t rf_mutant;
#endif

struct options {
	uint64_t first, last;
	unsigned jobs;
	bool mutants, sweeps;
};

static struct sums { /* All jobs share these totals. */
	uint64_t next, seeds, violations;
	struct sim_counters tally;
} *sums;

static void add(uint64_t *sum, uint64_t n)
{
	__atomic_fetch_add(sum, n, __ATOMIC_RELAXED);
}

static void usage(void)
{
	fprintf(stderr, "usage: rf-sim-reservation --seeds A..B [--jobs N] [--trace] [--pool] "
			"[--sweep | --point N]\n"
#ifdef RF_MUTANT
			"                  [--mutant NAME | --mutants]\n"
#endif
	);
	exit(2);
}

static void run_schedule(uint64_t seed)
{
	sweep.points = 0;
	time_begin(seed);
	fault_mix_draw();
	if (traced)
		fault_mix_describe();
	oracle_begin();
	array_begin();
	scsi_begin();
	writers_begin();
	daemons_begin();
	faults_begin();
	run_for(mix.end_us);
	if (!violated)
		(is_pool ? check_pool : check_volume)();
	for_each_host (h)
		fencer_kill(h);
}

static void run_and_report(uint64_t seed)
{
	run_schedule(seed);
	add(&sums->seeds, 1);
	if (!violated)
		return;
	add(&sums->violations, 1);
	fault_mix_describe();
	printf("seed %" PRIu64 ": %s\nagain: rf-sim-reservation --seeds %" PRIu64 "..%" PRIu64
	       " --trace%s",
	       seed, violation, seed, seed, is_pool ? " --pool" : "");
	if (sweep.point)
		printf(" --point %u", sweep.point * INTERRUPTIONS + sweep.kind);
	putchar('\n');
	fflush(stdout);
}

/* A sweep repeats a clean run with each interruption at each boundary of a command. */
static void run_seed(const struct options *o, uint64_t seed)
{
	unsigned points;

	run_and_report(seed);
	if (!o->sweeps || violated)
		return;
	points = sweep.points;
	for (sweep.point = 1; sweep.point <= points; sweep.point++)
		for (sweep.kind = 0; sweep.kind < INTERRUPTIONS; sweep.kind++)
			run_and_report(seed);
	sweep = (struct sweep){0};
}

static void run_job(const struct options *o)
{
	uint64_t seed;

	while ((seed = o->first + __atomic_fetch_add(&sums->next, 1, __ATOMIC_RELAXED)) <=
	       o->last)
		run_seed(o, seed);
	for (unsigned i = 0; i < sizeof(counters) / sizeof(uint64_t); i++)
		add((uint64_t *)&sums->tally + i, ((uint64_t *)&counters)[i]);
}

#ifdef RF_MUTANT
/* Returns words from the violation that a rule prevents. */
static const char *get_expected_failure(uint32_t mutant)
{
	switch (mutant) {
	case RF_MUTANT_PR_KEY:
		return "preempts a newer key";
	case RF_MUTANT_PR_LOST_ABORT:
		return "in time";
	case RF_MUTANT_PR_PENDING:
		return "locks up";
	case RF_MUTANT_PR_TEST_WRITE:
		return "I/O error";
	default:
		return "stale write";
	}
}

/* Returns true if the seed fails with the mutant and passes without it. */
static bool is_killed_by(uint64_t seed, uint32_t mutant, char how[sizeof(violation)])
{
	rf_mutant = mutant;
	run_schedule(seed);
	if (!violated || !strstr(violation, get_expected_failure(mutant)))
		return false;
	memcpy(how, violation, sizeof(violation));
	rf_mutant = RF_MUTANT_NONE;
	run_schedule(seed);
	return !violated;
}

static void try_mutant(const struct options *o, uint32_t mutant, const char *name)
{
	char how[sizeof(violation)];

	for (uint64_t run = 2 * o->first; run <= 2 * o->last + 1; run++) {
		is_pool = run % 2;
		if (is_killed_by(run / 2, mutant, how)) {
			printf("mutant %s killed by %sseed %" PRIu64 ": %s\n", name,
			       is_pool ? "pool " : "", run / 2, how);
			add(&sums->violations, 1);
			return;
		}
	}
	printf("mutant %s SURVIVES: not tested, or not needed\n", name);
}

static const char *const mutants[] = {
#define NAME(name) [RF_MUTANT_##name] = #name,
	RF_MUTANTS(NAME)
#undef NAME
};

static void choose_mutant(const char *name)
{
	for (rf_mutant = 1; rf_mutant < RF_MUTANTS_END; rf_mutant++)
		if (!strcmp(name, mutants[rf_mutant]))
			return;
	usage();
}

static void try_mutants(const struct options *o)
{
	uint32_t mutant;

	while ((mutant = 1 + (uint32_t)__atomic_fetch_add(&sums->next, 1, __ATOMIC_RELAXED)) <
	       RF_MUTANTS_END) {
		try_mutant(o, mutant, mutants[mutant]);
		fflush(stdout);
		add(&sums->seeds, 1);
	}
}
#else
static void choose_mutant(const char *name)
{
	(void)name;
	usage();
}

static void try_mutants(const struct options *o)
{
	(void)o;
	usage();
}
#endif

static int run_jobs(const struct options *o)
{
	int status, bad = 0;

	fflush(stdout);
	if (o->jobs == 1)
		o->mutants ? try_mutants(o) : run_job(o);
	for (unsigned i = 0; o->jobs > 1 && i < o->jobs; i++) {
		pid_t pid = fork();

		if (pid < 0)
			return -errno;
		if (!pid) {
			o->mutants ? try_mutants(o) : run_job(o);
			fflush(stdout);
			_exit(0);
		}
	}
	while (wait(&status) > 0 || errno == EINTR)
		bad |= status;
	return bad;
}

static void select_point(unsigned n)
{
	sweep = (struct sweep){.point = n / INTERRUPTIONS, .kind = n % INTERRUPTIONS};
}

static void parse_options(int argc, char **argv, struct options *o)
{
	for (int i = 1; i < argc; i++) {
		if (!strcmp(argv[i], "--trace"))
			traced = true;
		else if (!strcmp(argv[i], "--pool"))
			is_pool = true;
		else if (!strcmp(argv[i], "--mutants"))
			o->mutants = true;
		else if (!strcmp(argv[i], "--sweep"))
			o->sweeps = true;
		else if (i + 1 == argc)
			usage();
		else if (!strcmp(argv[i], "--point"))
			select_point((unsigned)atoi(argv[++i]));
		else if (!strcmp(argv[i], "--mutant"))
			choose_mutant(argv[++i]);
		else if (!strcmp(argv[i], "--jobs"))
			o->jobs = (unsigned)atoi(argv[++i]);
		else if (strcmp(argv[i], "--seeds") ||
			 sscanf(argv[++i], "%" SCNu64 "..%" SCNu64, &o->first, &o->last) != 2)
			usage();
	}
	if (!o->jobs || o->last < o->first)
		usage();
}

int main(int argc, char **argv)
{
	struct options o = {.first = 1, .last = 1000, .jobs = 1};
	const struct sim_counters *t;

	parse_options(argc, argv, &o);
	sums = mmap(NULL, sizeof(*sums), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		    0);
	if (sums == MAP_FAILED)
		return 1;
	/* Discard stderr, because the driver logs a line for every takeover. */
	if (!traced && !freopen("/dev/null", "w", stderr))
		return 1;
	setvbuf(stderr, NULL, _IOFBF, 1 << 16);
	printf("reserve: first seed %" PRIu64 "\n", o.first);
	if (run_jobs(&o)) {
		printf("reserve: a job died\n");
		return 1;
	}
	if (o.mutants) {
		printf("reserve: mutants killed %" PRIu64 " of %" PRIu64 "\n", sums->violations,
		       sums->seeds);
		return sums->violations != sums->seeds;
	}
	t = &sums->tally;
	printf("reserve: seeds=%" PRIu64 " exclusions=%" PRIu64 " commands=%" PRIu64
	       " holds=%" PRIu64 " interruptions=%" PRIu64 " landed=%" PRIu64
	       " refused=%" PRIu64 " violations=%" PRIu64 "\n",
	       sums->seeds, t->exclusions, t->commands, t->holds, t->interruptions, t->landed,
	       t->refused, sums->violations);
	return sums->violations != 0;
}
