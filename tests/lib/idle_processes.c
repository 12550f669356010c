/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-crowd N FILE
 *
 * Starts N idle processes that exit with this process, and creates FILE when all have started.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	int n = argc == 3 ? atoi(argv[1]) : 0;

	if (n < 1) {
		fprintf(stderr, "usage: rf-crowd N FILE\n");
		return 64;
	}
	for (int i = 0; i < n; i++) {
		pid_t pid = fork();

		if (pid < 0) {
			perror("rf-crowd: fork");
			return 71;
		}
		if (pid == 0) {
			prctl(PR_SET_PDEATHSIG, SIGKILL);
			for (;;)
				pause();
		}
	}
	close(open(argv[2], O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
	pause();
	return 0;
}
