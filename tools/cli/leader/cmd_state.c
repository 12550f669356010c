/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence state: the committed blob of a leader. put is acknowledged when every
 * later leader will find it; get asks the daemon, which reads the disks when it does not
 * lead, or reads a disk itself.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/control_client.h"
#include "tools/cli/disk/committed_state.h"
#include "tools/common/tool.h"

#define WAIT_MS 10000

static uint32_t wait_ms = WAIT_MS;
static uint64_t epoch;
static struct opt_list devices;

static const struct opt opts[] = {
	{"device", "DEVICE", "get: read this quorum disk, no daemon needed; may be repeated",
	 OPT_LIST, &devices, NULL},
	{"epoch", "EPOCH", "only while this host leads in this epoch (else exit 110)", OPT_U64,
	 &epoch, NULL},
	{"timeout", "TIME", "put: answer at the latest then (exit 124); default 10s", OPT_SEC,
	 &wait_ms, NULL},
	{OPT_FORMERLY("wait")},
	{0},
};

/* ---- get ---- */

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
		return fail(RF_EXIT_IO, "the state cannot be written: %m");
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
		note("%s: epoch %" PRIu64 ", version %" PRIu64
		     ", written by node %u; its leader "
		     "may not have acknowledged it",
		     volume, k.newest.epoch, k.newest.version, k.newest.node);
	if (!rc)
		rc = write_state_to_stdout(k.blob.user, k.blob.user_bytes);
	committed_state_free(&k);
	return rc;
}

/* ---- put ---- */

static int read_state_input(int fd, const char *name, uint8_t *bytes, size_t capacity,
			    size_t *length)
{
	ssize_t n = 1;

	while (n > 0 && *length < capacity) {
		n = read(fd, bytes + *length, capacity - *length);
		if (n < 0 && errno == EINTR)
			n = 1;
		else if (n < 0)
			return fail(RF_EXIT_IO, "%s: %m", name);
		else
			*length += (size_t)n;
	}
	return *length < capacity ? 0
				  : fail(RF_EXIT_BAD_VALUE, "%s: a state has at most %u bytes",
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
		return fail(RF_EXIT_IO, "%s: %m", file);
	rc = read_state_input(fd, input ? "standard input" : file, bytes, sizeof(bytes),
			      &length);
	if (!input)
		close(fd);
	if (!rc)
		rc = control_init_request(&request, RF_CTL_STATE_PUT, volume);
	if (rc)
		return rc;
	request.epoch = epoch;
	request.timeout_ms = wait_ms;
	return control_query_data(&request, bytes, length, text);
}

static int run_state(int argc, char **argv)
{
	if (!strcmp(argv[0], "get") && argc == 2)
		return devices.count ? get_state_from_disk(argv[1])
				     : get_state_from_daemon(argv[1]);
	if (!strcmp(argv[0], "put") && !devices.count)
		return commit_state_file(argv[1], argv[2]);
	return fail(RF_EXIT_USAGE, "get VOLUME [--device DEVICE], or put VOLUME [FILE]");
}

const struct command_handler cmd_state = {.opts = opts, .run = run_state};
