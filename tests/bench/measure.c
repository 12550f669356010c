/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-measure MS COMMAND...: repeat a command until MS milliseconds have passed or it fails.
 *
 * The program discards the command's standard output. It prints the last exit status, the
 * medians of the duration and the CPU time in milliseconds and of the MiB that were read from
 * storage, and the peak memory of the largest process in MiB.
 */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "samples.h"

#define TIMEOUT_S 120

static double to_ms(struct timeval t)
{
	return (double)t.tv_sec * 1e3 + (double)t.tv_usec / 1e3;
}

static int run_command(char **argv, struct rusage *usage)
{
	const pid_t pid = fork();
	int status;

	if (!pid) {
		dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
		alarm(TIMEOUT_S);
		execvp(argv[0], argv);
		err(127, "%s: Failed to start the program", argv[0]);
	}
	if (pid < 0 || wait4(pid, &status, 0, usage) < 0)
		err(1, "%s: Failed to run the program", argv[0]);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int main(int argc, char **argv)
{
	const double start = read_clock_ms(CLOCK_MONOTONIC);
	double wall[SAMPLES_MAX], cpu[SAMPLES_MAX], read[SAMPLES_MAX], peak = 0;
	int status, runs = 0;

	if (argc < 3)
		errx(2, "Usage: rf-measure MS COMMAND...");
	do {
		const double begin = read_clock_ms(CLOCK_MONOTONIC);
		struct rusage usage;

		status = run_command(argv + 2, &usage);
		wall[runs] = read_clock_ms(CLOCK_MONOTONIC) - begin;
		cpu[runs] = to_ms(usage.ru_utime) + to_ms(usage.ru_stime);
		read[runs] = (double)usage.ru_inblock / 2048;
		peak = MAX(peak, (double)usage.ru_maxrss / 1024);
	} while (++runs < SAMPLES_MAX && !status &&
		 read_clock_ms(CLOCK_MONOTONIC) - start < atoi(argv[1]));
	printf("%d %.1f %.1f %.1f %.1f\n", status, sort_for_median(wall, runs),
	       sort_for_median(cpu, runs), sort_for_median(read, runs), peak);
	return 0;
}
