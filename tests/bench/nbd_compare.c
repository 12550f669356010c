/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-nbd-compare ROUNDS URI BASELINE-URI [LOAD...]: compare the throughput of two NBD servers.
 *
 * The program overwrites both exports. In each round, it runs the same requests against each
 * server for a short time, so that other activity on the machine affects both alike. It prints
 * the median ratio of the rounds and its 95 % confidence interval. It also prints the median
 * CPU time of each server for one request, so the servers must listen on Unix sockets. If
 * CONNECTIONS is set in the environment, the requests in flight to the baseline are spread over
 * that many connections.
 */
#include <err.h>
#include <libnbd.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "samples.h"

#define SMALL 4096u
#define LARGE (1u << 20)
#define WARM_UP_MS 3
#define MEASURE_MS 20
#define ROUNDS_MIN 6
#define ROUNDS_MAX 10000
#define CONNECTIONS_MAX 16

enum operation { READ, WRITE, WRITE_FUA, WRITE_FLUSH, ZERO, TRIM };

/* The loads that deallocate blocks come last, so that the others run on allocated blocks. */
static const struct load {
	const char *name;
	enum operation operation;
	uint32_t bytes;
	int depth; /* The number of requests in flight. */
} loads[] = {
	{"read-4k-qd1", READ, SMALL, 1},         {"read-4k-qd32", READ, SMALL, 32},
	{"read-1m-qd8", READ, LARGE, 8},         {"write-4k-qd1", WRITE, SMALL, 1},
	{"write-4k-qd32", WRITE, SMALL, 32},     {"write-1m-qd8", WRITE, LARGE, 8},
	{"flush-4k-qd1", WRITE_FLUSH, SMALL, 1}, {"fua-4k-qd1", WRITE_FUA, SMALL, 1},
	{"fua-4k-qd32", WRITE_FUA, SMALL, 32},   {"zero-1m-qd8", ZERO, LARGE, 8},
	{"trim-1m-qd8", TRIM, LARGE, 8},
};

static char buffer[LARGE];
static int baseline_connections = 1;

/* Returns the result of a libnbd call, or exits if the call has failed. */
static int64_t require_success(int64_t result)
{
	if (result < 0)
		errx(1, "%s", nbd_get_error());
	return result;
}

static int retire_request(void *unused, int *error)
{
	(void)unused;
	if (*error)
		errx(1, "An NBD request failed: %s", strerror(*error));
	return 1;
}

static int64_t submit_request(struct nbd_handle *nbd, const struct load *load, uint64_t offset)
{
	const nbd_completion_callback done = {.callback = retire_request};

	switch (load->operation) {
	case READ:
		return nbd_aio_pread(nbd, buffer, load->bytes, offset, done, 0);
	case WRITE_FLUSH:
		require_success(nbd_pwrite(nbd, buffer, load->bytes, offset, 0));
		return nbd_aio_flush(nbd, done, 0);
	case ZERO:
		return nbd_aio_zero(nbd, load->bytes, offset, done, 0);
	case TRIM:
		return nbd_aio_trim(nbd, load->bytes, offset, done, 0);
	default:
		return nbd_aio_pwrite(nbd, buffer, load->bytes, offset, done,
				      load->operation == WRITE_FUA ? LIBNBD_CMD_FLAG_FUA : 0);
	}
}

/* Runs a load at random offsets and returns the number of requests. */
static unsigned run_load(struct nbd_handle *nbd, const struct load *load, double ms)
{
	uint64_t blocks = (uint64_t)require_success(nbd_get_size(nbd)) / load->bytes;
	double start = read_clock_ms(CLOCK_MONOTONIC);
	unsigned requests = 0;

	if (!blocks)
		errx(1, "The export is too small for the load %s", load->name);
	do {
		require_success(
			submit_request(nbd, load, (uint64_t)random() % blocks * load->bytes));
		requests++;
		while (nbd_aio_in_flight(nbd) >= load->depth)
			require_success(nbd_poll(nbd, -1));
	} while (read_clock_ms(CLOCK_MONOTONIC) - start < ms);
	while (nbd_aio_in_flight(nbd) > 0)
		require_success(nbd_poll(nbd, -1));
	return requests;
}

struct client {
	pthread_t thread;
	struct nbd_handle *nbd;
	struct load load;
	unsigned requests;
};

static void *run_client(void *data)
{
	struct client *c = data;

	c->requests = run_load(c->nbd, &c->load, MEASURE_MS);
	return NULL;
}

static double read_server_cpu_ms(struct nbd_handle *nbd)
{
	struct ucred peer;
	socklen_t bytes = sizeof(peer);
	clockid_t clock;

	if (getsockopt(nbd_aio_get_fd(nbd), SOL_SOCKET, SO_PEERCRED, &peer, &bytes) ||
	    !peer.pid || clock_getcpuclockid(peer.pid, &clock))
		errx(1, "Failed to find the process of the server. Use a Unix socket");
	return read_clock_ms(clock);
}

/*
 * Returns the requests per second of one server. Each call uses new connections, so that the
 * placement of the server's threads and buffers does not favour one server for a whole run.
 */
static double measure_server(const char *uri, const struct load *load, int connections,
			     double *cpu_us)
{
	const int count = connections < load->depth ? connections : load->depth;
	struct client clients[CONNECTIONS_MAX], *c;
	unsigned requests = 0;
	double start, rate, cpu_ms;

	for (c = clients; c < clients + count; c++) {
		*c = (struct client){.nbd = nbd_create(), .load = *load};
		c->load.depth /= count;
		require_success(c->nbd ? nbd_connect_uri(c->nbd, uri) : -1);
		run_load(c->nbd, &c->load, WARM_UP_MS);
	}
	cpu_ms = read_server_cpu_ms(clients->nbd);
	start = read_clock_ms(CLOCK_MONOTONIC);
	for (c = clients; c < clients + count; c++)
		if (pthread_create(&c->thread, NULL, run_client, c))
			errx(1, "Failed to start a thread");
	for (c = clients; c < clients + count; c++) {
		pthread_join(c->thread, NULL);
		requests += c->requests;
	}
	rate = 1e3 * requests / (read_clock_ms(CLOCK_MONOTONIC) - start);
	*cpu_us = 1e3 * (read_server_cpu_ms(clients->nbd) - cpu_ms) / requests;
	for (c = clients; c < clients + count; c++) {
		require_success(nbd_shutdown(c->nbd, 0));
		nbd_close(c->nbd);
	}
	return rate;
}

/* Prints the result of one load and returns the median ratio. */
static double compare_servers(char *const uri[2], const struct load *load, int rounds)
{
	const int connections[2] = {1, baseline_connections};
	static double rates[2][ROUNDS_MAX], cpu_us[2][ROUNDS_MAX], ratios[ROUNDS_MAX];
	int margin = 0;
	double ratio;

	for (int round = 0; round < rounds; round++) {
		int first = round % 2;

		rates[first][round] = measure_server(uri[first], load, connections[first],
						     &cpu_us[first][round]);
		rates[!first][round] = measure_server(uri[!first], load, connections[!first],
						      &cpu_us[!first][round]);
		ratios[round] = rates[0][round] / rates[1][round];
	}
	ratio = sort_for_median(ratios, rounds);
	/* The rank of the true median is binomial, with a standard deviation of sqrt(rounds)
	 * / 2. */
	while (margin * margin < rounds)
		margin++;
	printf("load=%s iops=%.0f baseline_iops=%.0f ratio=%.2f low=%.2f high=%.2f cpu_us=%.1f "
	       "baseline_cpu_us=%.1f\n",
	       load->name, sort_for_median(rates[0], rounds), sort_for_median(rates[1], rounds),
	       ratio, ratios[rounds / 2 - margin], ratios[(rounds - 1) / 2 + margin],
	       sort_for_median(cpu_us[0], rounds), sort_for_median(cpu_us[1], rounds));
	fflush(stdout);
	return ratio;
}

static const struct load *find_load(const char *name)
{
	for (size_t i = 0; i < sizeof(loads) / sizeof(*loads); i++)
		if (!strcmp(loads[i].name, name))
			return &loads[i];
	errx(2, "%s: Unknown load. See the table in tests/bench/nbd_compare.c", name);
}

int main(int argc, char **argv)
{
	bool has_names = argc > 4;
	int count = has_names ? argc - 4 : (int)(sizeof(loads) / sizeof(*loads));
	int rounds = argc >= 4 ? atoi(argv[1]) : 0;
	double worst = 0;

	if (rounds < ROUNDS_MIN || rounds > ROUNDS_MAX)
		errx(2,
		     "Usage: rf-nbd-compare ROUNDS URI BASELINE-URI [LOAD...], with %d to %d "
		     "rounds",
		     ROUNDS_MIN, ROUNDS_MAX);
	if (getenv("CONNECTIONS"))
		baseline_connections = atoi(getenv("CONNECTIONS"));
	if (baseline_connections < 1 || baseline_connections > CONNECTIONS_MAX)
		errx(2, "CONNECTIONS: Invalid value. Use 1 to %d", CONNECTIONS_MAX);
	memset(buffer, 1, sizeof(buffer));
	for (int i = 0; i < count; i++) {
		double ratio = compare_servers(
			argv + 2, has_names ? find_load(argv[4 + i]) : &loads[i], rounds);

		if (!i || ratio < worst)
			worst = ratio;
	}
	printf("worst_ratio=%.2f\n", worst);
	return 0;
}
