/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-takeover FENCER LUNS ROUNDS
 *
 * Compares a takeover by the fencer with the same commands sent one after another. The LUNs
 * are /dev/host1/N and /dev/host2/N, as seen by two initiators. They take the reservations from
 * each other in turn: host 1 with bare commands, and host 2 with an EVICT request to a fencer.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <scsi/sg.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "ringfence/fence.h"
#include "ringfence/reservation.h"

#define ROUNDS_MAX 100u
#define REPEAT_US 2000u /* The daemon first repeats a waiting eviction after this time. */

enum { PR_IN = 0x5e, READ_KEYS = 0, READ_RESERVATION = 1 };
enum { PR_OUT = 0x5f, REGISTER = 0, RESERVE = 1, CLEAR = 3, PREEMPT_ABORT = 5 };

static int lun_fd[RF_DEVICES_MAX], fencer_fd;
static unsigned luns;
static pid_t fencer;
static alignas(4096) uint8_t data[8192];

static double get_clock_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

/* Send a reservation command, and repeat it after a unit attention. */
static void send_command(int fd, uint8_t opcode, uint8_t action, uint64_t own, uint64_t other)
{
	bool is_out = opcode == PR_OUT;
	uint64_t list[3] = {htobe64(own), htobe64(other),
			    htobe64(action == REGISTER ? 1 << 24 : 0)};
	unsigned bytes = is_out ? sizeof(list) : sizeof(data);
	uint8_t sense[64], cdb[10] = {opcode, action, is_out ? 5 : 0,
				      [7] = (uint8_t)(bytes >> 8), (uint8_t)bytes};
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = is_out ? SG_DXFER_TO_DEV : SG_DXFER_FROM_DEV,
			       .cmd_len = sizeof(cdb),
			       .mx_sb_len = sizeof(sense),
			       .dxfer_len = bytes,
			       .dxferp = is_out ? (void *)list : data,
			       .cmdp = cdb,
			       .sbp = sense,
			       .timeout = 30000};

	for (unsigned attempt = 0; attempt < 5; attempt++)
		if (!ioctl(fd, SG_IO, &io) && !io.status && !io.host_status)
			return;
	errx(1, "Command %#x/%u failed with status %#x", opcode, action, io.status);
}

/* Node 1 leads in odd epochs, and node 2 in even epochs. */
static uint64_t get_epoch_key(uint64_t epoch)
{
	return rf_pr_key(rf_pr_tag((uint8_t[RF_UUID_BYTES]){0}, 0), epoch % 2 ? 1 : 2, epoch);
}

static double time_bare_commands(uint64_t epoch)
{
	uint64_t key = get_epoch_key(epoch), older = 0;
	double start_ms;

	/* A follower's periodic check also consumes unit attentions before the takeover. */
	for (unsigned i = 0; i < luns; i++)
		send_command(lun_fd[i], PR_IN, READ_KEYS, 0, 0);
	/* The keys of two fencers can differ in a flag, so preempt the key that is listed. */
	if (epoch > 1)
		memcpy(&older, data + 8, sizeof(older));
	start_ms = get_clock_ms();
	for (unsigned i = 0; i < luns; i++) {
		if (pread(lun_fd[i], data, 4096, 0) != 4096)
			err(1, "Failed to read LUN %u", i + 1);
		send_command(lun_fd[i], PR_OUT, REGISTER, 0, key);
		send_command(lun_fd[i], PR_OUT, epoch > 1 ? PREEMPT_ABORT : RESERVE, key,
			     be64toh(older));
		send_command(lun_fd[i], PR_IN, READ_KEYS, 0, 0);
		send_command(lun_fd[i], PR_IN, READ_RESERVATION, 0, 0);
	}
	return get_clock_ms() - start_ms;
}

static struct rf_fence_reply call_fencer(uint32_t verb, uint64_t epoch)
{
	struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC, .verb = verb, .epoch = epoch, .node = 2};
	struct rf_fence_reply r;

	q.evidence = verb == RF_FENCE_EVICT ? RF_FENCE_FIRST | RF_FENCE_FOLLOWS : 0;
	for (;; usleep(REPEAT_US)) {
		send(fencer_fd, &q, sizeof(q), 0);
		do {
			if (recv(fencer_fd, &r, sizeof(r), 0) != sizeof(r))
				errx(1, "The fencer exited");
		} while (r.verb != verb);
		if (verb != RF_FENCE_EVICT || !rf_fence_is_waiting(r.error))
			break;
		q.evidence &= ~(uint64_t)RF_FENCE_FIRST;
	}
	if (r.result != RF_FENCE_OK && verb != RF_FENCE_STATUS)
		errx(1, "Request %u failed: %s", verb, r.text);
	return r;
}

/* The fencer is stopped between its turns, so that its checks do not slow the bare commands. */
static double time_fencer(uint64_t epoch)
{
	double start_ms, duration_ms;

	kill(fencer, SIGCONT);
	while (call_fencer(RF_FENCE_STATUS, 0).epoch != epoch - 1)
		usleep(300000);
	/* This request does nothing, but waits for the work that follows a STATUS request. */
	call_fencer(RF_FENCE_PREPARE, 0);
	start_ms = get_clock_ms();
	call_fencer(RF_FENCE_EVICT, epoch);
	duration_ms = get_clock_ms() - start_ms;
	call_fencer(RF_FENCE_REVOKE, epoch);
	kill(fencer, SIGSTOP);
	return duration_ms;
}

static void open_hosts(char *program)
{
	char *argv[RF_DEVICES_MAX + 6] = {program, "reservation", "volume=0", "node=2",
					  "area=00000000000000000000000000000000"};
	char path[64];
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		err(1, "socketpair");
	for (unsigned i = 0; i < luns; i++) {
		snprintf(path, sizeof(path), "/dev/host1/%u", i + 1);
		lun_fd[i] = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
		if (lun_fd[i] < 0 || asprintf(&argv[5 + i], "device=/dev/host2/%u", i + 1) < 0)
			err(1, "%s", path);
	}
	fencer = fork();
	if (!fencer && !prctl(PR_SET_PDEATHSIG, SIGKILL) && dup2(pair[1], RF_FENCE_FD) >= 0)
		execvp(argv[0], argv);
	if (fencer <= 0)
		err(1, "Failed to start the fencer");
	close(pair[1]);
	fencer_fd = pair[0];
}

static int compare_times(const void *a, const void *b)
{
	return (*(const double *)a > *(const double *)b) -
	       (*(const double *)a < *(const double *)b);
}

int main(int argc, char **argv)
{
	unsigned rounds = argc == 4 ? (unsigned)strtoul(argv[3], NULL, 10) : 0;
	double bare[ROUNDS_MAX], fenced[ROUNDS_MAX];
	struct stat tasks;
	uint64_t epoch = 1;
	char path[64];

	luns = rounds ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
	if (!luns || luns > RF_DEVICES_MAX || rounds > ROUNDS_MAX)
		errx(2, "usage: rf-takeover FENCER LUNS ROUNDS");
	open_hosts(argv[1]);
	time_bare_commands(epoch);
	for (unsigned i = 0; i < rounds; i++) {
		fenced[i] = time_fencer(++epoch);
		bare[i] = time_bare_commands(++epoch);
	}
	snprintf(path, sizeof(path), "/proc/%d/task", fencer);
	if (stat(path, &tasks))
		err(1, "%s", path);
	kill(fencer, SIGKILL);
	waitpid(fencer, NULL, 0);
	for (unsigned i = 0; i < luns; i++)
		send_command(lun_fd[i], PR_OUT, CLEAR, get_epoch_key(epoch), 0);
	qsort(bare, rounds, sizeof(*bare), compare_times);
	qsort(fenced, rounds, sizeof(*fenced), compare_times);
	printf("takeover %.1f ms, commands in sequence %.1f ms, ratio %.2f, %u threads\n",
	       fenced[rounds / 2], bare[rounds / 2], fenced[rounds / 2] / bare[rounds / 2],
	       (unsigned)tasks.st_nlink - 2);
	return 0;
}
