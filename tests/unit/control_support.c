/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a real control socket, a mock daemon with two volumes, and test clients. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "control_support.h"

char control_dir[64], control_path[96], control_err[256];
struct rf_control *control;
struct control_fixture test_env;
union control_packet got;

static int mock_find_volume(void *w, const char *volume)
{
	(void)w;
	return !strcmp(volume, "a") ? 0 : !strcmp(volume, "b") ? 1 : -ENOENT;
}

static const char *mock_volume_name(void *w, uint32_t volume)
{
	(void)w;
	return volume ? "b" : "a";
}

static void mock_role_info(void *w, uint32_t volume, struct rf_control_role_info *out)
{
	(void)w;
	*out = (struct rf_control_role_info){.role = test_env.role[volume],
					     .epoch = test_env.epoch[volume],
					     .incarnation = 0xabc,
					     .deadline_ns = 123};
}

static uint32_t handover_target(void *w, uint32_t volume, uint32_t n,
				char text[RF_CTL_TEXT_BYTES])
{
	(void)w;
	(void)volume;
	strcpy(text, "not that one");
	return n == 2 || !n ? RF_EXIT_YES : n == 3 ? RF_EXIT_AGAIN : RF_EXIT_NO_SUCH;
}

static uint32_t handover_best(void *w, uint32_t volume, uint32_t *n,
			      char text[RF_CTL_TEXT_BYTES])
{
	(void)w;
	(void)volume;
	*n = test_env.best;
	strcpy(text, test_env.best ? "node 2 (b)" : "nobody can");
	return test_env.best ? RF_EXIT_YES : RF_EXIT_AGAIN;
}

static uint64_t mock_obstacles(void *w, uint32_t volume, uint32_t n)
{
	(void)w;
	(void)volume;
	return 1ull << (40 + n);
}

static void mock_lease(void *w, uint32_t volume, rf_control_row_fn row, void *client)
{
	struct rf_ctl_lease v = {.h.kind = RF_CTL_ROW_VOLUME, .volume = volume};

	(void)w;
	row(client, &v, sizeof(v));
}

static bool mock_status(void *w, uint32_t step, rf_control_row_fn row, void *client)
{
	test_env.steps++;
	if (step < test_env.rows)
		mock_lease(w, step, row, client);
	return step < test_env.rows;
}

static int mock_admin(void *w, uint32_t verb, uint32_t volume, uint32_t n)
{
	(void)w;
	test_env.verb = verb;
	test_env.verb_volume = volume;
	test_env.verb_node = n;
	return test_env.refuse;
}

static void mock_quiet(void *w, uint32_t volume, uint64_t epoch)
{
	(void)w;
	test_env.quiet++;
	test_env.quiet_volume = volume;
	test_env.quiet_epoch = epoch;
}

static uint32_t mock_read_state(void *w, const struct rf_ctl_request *q, uint32_t volume,
				rf_control_row_fn row, void *client,
				char text[RF_CTL_TEXT_BYTES])
{
	struct rf_ctl_data d = {.h.kind = RF_CTL_ROW_DATA, .length = 3, .bytes = "abc"};

	(void)w;
	test_env.reads++;
	if (test_env.read_is_pending)
		return RF_CONTROL_PENDING;
	if (q->verb == RF_CTL_STATE_GET && volume == 0) {
		row(client, &d, sizeof(d));
		return RF_EXIT_YES;
	}
	strcpy(text, "elsewhere");
	return RF_EXIT_LEASE_LOST;
}

static uint32_t mock_change_state(void *w, const struct rf_ctl_request *q, uint32_t volume,
				  const void *data, size_t bytes, char text[RF_CTL_TEXT_BYTES])
{
	(void)w;
	(void)volume;
	test_env.changes++;
	test_env.verb = q->verb;
	test_env.change_bytes = bytes;
	test_env.change_first = bytes ? *(const uint8_t *)data : 0;
	strcpy(text, "said at once");
	return test_env.change_result;
}

static int mock_reload(void *w)
{
	(void)w;
	return test_env.refuse;
}

static bool mock_metrics(void *w, uint32_t step, rf_control_row_fn row, void *client)
{
	struct rf_ctl_metric m = {.h.kind = RF_CTL_ROW_METRIC, .metric = RF_METRIC_EPOCH};

	(void)w;
	for (m.value = 7; !step && m.value < 9; m.value++)
		row(client, &m, sizeof(m));
	return !step;
}

const struct rf_control_ops control_ops = {.find_volume = mock_find_volume,
					   .volume_name = mock_volume_name,
					   .get_role = mock_role_info,
					   .check_handover_target = handover_target,
					   .pick_handover_target = handover_best,
					   .get_obstacles = mock_obstacles,
					   .status = mock_status,
					   .cluster = mock_status,
					   .lease = mock_lease,
					   .admin = mock_admin,
					   .on_quiet = mock_quiet,
					   .read_state = mock_read_state,
					   .change_state = mock_change_state,
					   .reload = mock_reload,
					   .metrics = mock_metrics};

int control_setup(void **state)
{
	(void)state;
	memset(&test_env, 0, sizeof(test_env));
	test_env.role[0] = test_env.role[1] = RF_ROLE_FOLLOWER;
	snprintf(control_dir, sizeof(control_dir), "/tmp/rf-control-XXXXXX");
	if (!mkdtemp(control_dir))
		return -1;
	snprintf(control_path, sizeof(control_path), "%s/run/sock", control_dir);
	return rf_control_open(&control, control_path, (gid_t)-1, &control_ops, control_err,
			       sizeof(control_err));
}

int control_teardown(void **state)
{
	char run[96];

	(void)state;
	rf_control_close(control);
	control = NULL;
	snprintf(run, sizeof(run), "%s/run", control_dir);
	return rmdir(run) || rmdir(control_dir);
}

int control_open_client(void)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);

	strcpy(to.sun_path, control_path);
	assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

/* Runs the server until `fd` is readable. Returns false on timeout. */
static bool serve_until_readable(int fd)
{
	for (int waited = 0; waited < LIMIT_MS; waited += 20) {
		struct pollfd p[2] = {{.fd = fd, .events = POLLIN},
				      {.fd = rf_control_fd(control), .events = POLLIN}};

		poll(p, 2, 20);
		if (p[1].revents)
			rf_control_dispatch(control);
		if (p[0].revents)
			return true;
	}
	return false;
}

unsigned control_next(int fd)
{
	ssize_t n;

	assert_true(serve_until_readable(fd));
	n = recv(fd, &got, sizeof(got), 0);
	if (n <= 0)
		return 0;
	assert_int_equal(got.h.magic, RF_CTL_MAGIC);
	assert_int_equal(got.h.version, RF_CTL_VERSION);
	return got.h.kind;
}

struct rf_ctl_request control_init_request(uint32_t verb, const char *volume)
{
	struct rf_ctl_request q = {
		.magic = RF_CTL_MAGIC, .version = RF_CTL_VERSION, .verb = (uint16_t)verb};

	strcpy(q.volume, volume);
	return q;
}

void control_query(int fd, const struct rf_ctl_request *q)
{
	assert_int_equal(send(fd, q, sizeof(*q), 0), sizeof(*q));
}

unsigned control_code_of(int fd, uint32_t verb, const char *volume)
{
	struct rf_ctl_request q = control_init_request(verb, volume);

	control_query(fd, &q);
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	return got.done.code;
}

void control_expect_nothing(int fd)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	while (poll(&(struct pollfd){.fd = rf_control_fd(control), .events = POLLIN}, 1, 0) > 0)
		rf_control_dispatch(control);
	assert_int_equal(poll(&p, 1, 0), 0);
}
