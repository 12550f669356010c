/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence state`, which reads and writes the application data that a leader
 * stores on the quorum disks for later leaders.
 *
 * `ringfence state put` succeeds only when every later leader is certain to find the data.
 * `ringfence state get` requests the data from the local daemon, which reads the quorum disks
 * if this node is not the leader. With --device, the command reads the disks directly.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/output.h"
#include "tools/common/control_client.h"
#include "tools/cli/lib/disk/committed_state.h"
#include "tools/common/tool.h"

#define WAIT_MS 10000

static uint32_t wait_ms = WAIT_MS;
static uint64_t epoch;
static struct opt_list devices;

static const struct opt opts[] = {
	{"device", "DEVICE",
	 "Read this quorum disk instead of querying the daemon (get only); may be repeated",
	 OPT_LIST, &devices, NULL},
	{"epoch", "EPOCH", "Exit with status 110 unless this host is the leader in EPOCH",
	 OPT_U64, &epoch, NULL},
	{"timeout", "TIME",
	 "With `put`, exit with status 124 if the state is not stored within TIME; default 10s",
	 OPT_SEC, &wait_ms, NULL},
	{0},
};

struct state_buffer {
	uint8_t bytes[RF_BLOB_USER_MAX];
	uint32_t length;
	bool is_invalid;
};

static void on_state_data_row(void *arg, const union rf_ctl_packet *p)
{
	const struct rf_ctl_data *d = &p->data;
	struct state_buffer *g = arg;

	if (p->h.kind != RF_CTL_ROW_DATA)
		return;
	if (d->offset != g->length || d->length > RF_CTL_DATA_BYTES ||
	    d->length > sizeof(g->bytes) - g->length) {
		g->is_invalid = true;
		return;
	}
	memcpy(g->bytes + g->length, d->bytes, d->length);
	g->length += d->length;
}

static int write_state_to_stdout(const void *bytes, size_t length)
{
	if ((length && fwrite(bytes, 1, length, stdout) != length) || fflush(stdout))
		return fail(RF_EXIT_IO, "Failed to write the state to standard output: %m.");
	return 0;
}

static int get_state_from_daemon(const char *volume)
{
	static struct state_buffer state;
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_STATE_GET, volume);

	request.epoch = epoch;
	if (!rc)
		rc = control_query(&request, on_state_data_row, &state);
	if (!rc && state.is_invalid)
		rc = control_fail_unreachable(-EPROTO);
	return rc ? rc : write_state_to_stdout(state.bytes, state.length);
}

static int get_state_from_disk(const char *volume)
{
	struct committed_state k;
	int rc = committed_state_read(&k, &devices, volume);

	if (!rc)
		note("%s: The application state has epoch %" PRIu64 " and version %" PRIu64
		     ", and was written by node %u. It was read directly from the quorum "
		     "disks, so it may come from a write that was never reported to the "
		     "application as successful.",
		     volume, k.newest.epoch, k.newest.version, k.newest.node);
	if (!rc)
		rc = write_state_to_stdout(k.blob.user, k.blob.user_bytes);
	committed_state_free(&k);
	return rc;
}

static int read_state_input(int fd, const char *name, uint8_t *bytes, size_t capacity,
			    size_t *length)
{
	ssize_t n = 1;

	while (n > 0 && *length < capacity) {
		n = read(fd, bytes + *length, capacity - *length);
		if (n < 0 && errno == EINTR)
			n = 1;
		else if (n < 0)
			return fail(RF_EXIT_IO, "%s: Failed to read the new state: %m.", name);
		else
			*length += (size_t)n;
	}
	return *length < capacity ? 0
				  : fail(RF_EXIT_BAD_VALUE,
					 "%s: The state is too large. The limit is %u bytes.",
					 name, RF_BLOB_USER_MAX);
}

static int commit_state_file(const char *volume, const char *file)
{
	static uint8_t bytes[RF_BLOB_USER_MAX + 1];
	bool input = !file || !strcmp(file, "-");
	int fd = input ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC);
	char text[RF_CTL_TEXT_BYTES];
	struct rf_ctl_request request;
	size_t length = 0;
	int rc;

	if (fd < 0)
		return fail(RF_EXIT_IO, "%s: Failed to open the file: %m.", file);
	rc = read_state_input(fd, input ? "standard input" : file, bytes, sizeof(bytes),
			      &length);
	if (!input)
		close(fd);
	if (!rc)
		rc = control_init_request(&request, RF_CTL_STATE_PUT, volume);
	if (rc)
		return rc;
	request.epoch = committed_state_epoch(volume, epoch);
	request.timeout_ms = wait_ms;
	rc = control_query_data(&request, bytes, length, text);
	out_note_change(!rc);
	return rc;
}

static int run_state(int argc, char **argv)
{
	if (!strcmp(argv[0], "get"))
		out_discard_report();
	if (!strcmp(argv[0], "get") && argc == 2)
		return devices.count ? get_state_from_disk(argv[1])
				     : get_state_from_daemon(argv[1]);
	if (!strcmp(argv[0], "put") && !devices.count)
		return commit_state_file(argv[1], argv[2]);
	return fail(RF_EXIT_USAGE,
		    "Invalid arguments. Use `ringfence state get VOLUME [--device DEVICE]` or "
		    "`ringfence state put VOLUME [FILE]`.");
}

const struct command_handler cmd_state = {.opts = opts, .run = run_state, .can_change = true};
