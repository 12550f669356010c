/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the requests of command-line tools to the daemon, and prints an error if a request
 * fails.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control_client.h"
#include "tool.h"

static int socket_error_to_exit_code(int error)
{
	return error == -EACCES || error == -EPERM ? RF_EXIT_PERMISSION
	       : error == -ENAMETOOLONG            ? RF_EXIT_BAD_VALUE
						   : RF_EXIT_UNREACHABLE;
}

int control_fail_unreachable(int error)
{
	char text[512];

	rf_ctl_format_error(text, sizeof(text), tool.socket, error ? error : -ETIMEDOUT);
	return fail(socket_error_to_exit_code(error), "%s", text);
}

int control_connect(bool quiet)
{
	int fd = rf_ctl_connect(tool.socket);

	return fd >= 0 ? fd
	       : quiet ? -socket_error_to_exit_code(fd)
		       : -control_fail_unreachable(fd);
}

int control_init_request(struct rf_ctl_request *request, unsigned verb, const char *volume)
{
	*request = (struct rf_ctl_request){.verb = (__u16)verb};
	if (strlen(volume) >= sizeof(request->volume))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: Invalid volume name. A volume name has at most %u characters.",
			    volume, RF_NAME_BYTES - 1);
	memcpy(request->volume, volume, strlen(volume) + 1);
	return 0;
}

struct row_counter {
	rf_ctl_row row;
	void *arg;
	unsigned rows;
};

static void count_reply_row(void *arg, const union rf_ctl_packet *p)
{
	struct row_counter *counter = arg;

	counter->rows++;
	if (counter->row)
		counter->row(counter->arg, p);
}

/* Reads a reply, which may take any time as long as its rows keep arriving. Returns 0 or
 * -errno. */
static int read_reply(int fd, uint32_t timeout_ms, rf_ctl_row row, void *arg,
		      struct rf_ctl_done *done)
{
	for (;;) {
		struct row_counter counter = {row, arg, 0};
		const int rc =
			rf_ctl_read_reply(fd, (long long)timeout_ms + RF_CTL_REPLY_TIMEOUT_MS,
					  count_reply_row, &counter, done);

		if (rc != -ETIMEDOUT || !counter.rows || timeout_ms)
			return rc;
	}
}

/*
 * Sends a request and reads the reply. The daemon's reply text is copied to `text` unless
 * `text` is NULL. Returns an exit code.
 */
static int exchange_request(int fd, struct rf_ctl_request *request, const void *data,
			    size_t bytes, rf_ctl_row row, void *arg, bool quiet, char *text)
{
	struct rf_ctl_done done;
	int rc = rf_ctl_send(fd, request, data, bytes);

	if (!rc)
		rc = read_reply(fd, request->timeout_ms, row, arg, &done);
	if (rc)
		return quiet ? RF_EXIT_UNREACHABLE : control_fail_unreachable(rc);
	if (text)
		memcpy(text, done.text, sizeof(done.text));
	if (done.code && !quiet)
		fail((int)done.code, "%s",
		     done.text[0] ? done.text
				  : "The daemon rejected the request without giving a reason.");
	else if (!done.code && done.text[0])
		note_verbose("%s", done.text);
	return (int)done.code;
}

int control_open(unsigned verb, const char *volume)
{
	struct rf_ctl_request request;
	int fd, rc = control_init_request(&request, verb, volume);

	if (rc)
		return -rc;
	fd = control_connect(false);
	if (fd < 0)
		return fd;
	rc = exchange_request(fd, &request, NULL, 0, NULL, NULL, false, NULL);
	if (!rc)
		return fd;
	close(fd);
	return -rc;
}

static int query_quietly(struct rf_ctl_request *request, const void *data, size_t bytes,
			 rf_ctl_row row, void *arg, char *text)
{
	int fd = control_connect(true), rc;

	if (text)
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "ringfenced does not respond. Run `ringfence status`.");
	if (fd < 0)
		return -fd;
	rc = exchange_request(fd, request, data, bytes, row, arg, true, text);
	close(fd);
	return rc;
}

int control_query_quiet(struct rf_ctl_request *request, rf_ctl_row row, void *arg)
{
	return query_quietly(request, NULL, 0, row, arg, NULL);
}

int control_query_text(struct rf_ctl_request *request, rf_ctl_row row, void *arg,
		       char text[RF_CTL_TEXT_BYTES])
{
	return query_quietly(request, NULL, 0, row, arg, text);
}

int control_query_data_quiet(struct rf_ctl_request *request, const void *data, size_t bytes,
			     char text[RF_CTL_TEXT_BYTES])
{
	return query_quietly(request, data, bytes, NULL, NULL, text);
}

/*
 * Sends a quick query to check that the daemon responds, and returns an exit code. Callers do
 * this before a request with a long timeout, so that they detect a hung daemon early.
 */
static int check_daemon_responds(const struct rf_ctl_request *request)
{
	struct rf_ctl_request q = {.verb = RF_CTL_VOLUME};
	int rc;

	memcpy(q.volume, request->volume, sizeof(q.volume));
	rc = request->timeout_ms ? control_query_quiet(&q, NULL, NULL) : 0;
	return rc == RF_EXIT_UNREACHABLE ? control_fail_unreachable(0) : 0;
}

static int connect_and_query(struct rf_ctl_request *request, const void *data, size_t bytes,
			     rf_ctl_row row, void *arg, char *text)
{
	int fd, rc;

	fd = control_connect(false);
	if (fd < 0)
		return -fd;
	rc = check_daemon_responds(request);
	if (!rc)
		rc = exchange_request(fd, request, data, bytes, row, arg, false, text);
	close(fd);
	return rc;
}

int control_query(struct rf_ctl_request *request, rf_ctl_row row, void *arg)
{
	return connect_and_query(request, NULL, 0, row, arg, NULL);
}

int control_query_data(struct rf_ctl_request *request, const void *data, size_t bytes,
		       char text[RF_CTL_TEXT_BYTES])
{
	return connect_and_query(request, data, bytes, NULL, NULL, text);
}

static int query_rows(unsigned verb, const char *volume, rf_ctl_row row, void *arg, bool quiet)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, verb, volume);

	if (rc)
		return rc;
	return quiet ? control_query_quiet(&request, row, arg)
		     : control_query(&request, row, arg);
}

static int fail_unknown_volume(const char *name, bool quiet)
{
	return quiet ? RF_EXIT_NO_SUCH
		     : fail(RF_EXIT_NO_SUCH,
			    "Volume \"%s\" is not configured on this host. Run `ringfence "
			    "status` to "
			    "list the volumes.",
			    name);
}

struct lease_reply {
	const char *name; /* Selects the volume. If it is NULL, `area_uuid` does. */
	const uint8_t *area_uuid;
	struct rf_ctl_lease *lease;
	bool is_found;
	unsigned areas;
	struct rf_ctl_member area[RF_AREAS_MAX];
};

static bool is_wanted_lease(const struct lease_reply *reply, const struct rf_ctl_lease *lease)
{
	if (reply->name)
		return !strcmp(lease->name, reply->name);
	return lease->area < reply->areas &&
	       !memcmp(reply->area[lease->area].area_uuid, reply->area_uuid, RF_UUID_BYTES);
}

static void on_lease_row(void *arg, const union rf_ctl_packet *p)
{
	struct lease_reply *reply = arg;

	if (p->h.kind == RF_CTL_ROW_AREA && reply->areas < RF_AREAS_MAX)
		reply->area[reply->areas++] = p->area;
	if (p->h.kind == RF_CTL_ROW_VOLUME && is_wanted_lease(reply, &p->volume)) {
		*reply->lease = p->volume;
		reply->is_found = true;
	}
}

int control_get_lease(const char *name, struct rf_ctl_lease *lease, bool quiet)
{
	struct lease_reply reply = {.name = name, .lease = lease};
	int rc = query_rows(RF_CTL_VOLUME, name, on_lease_row, &reply, quiet);

	return rc || reply.is_found ? rc : fail_unknown_volume(name, quiet);
}

int control_get_membership(const char *name, struct rf_ctl_lease *lease,
			   struct rf_ctl_member *member)
{
	struct lease_reply reply = {.name = name, .lease = lease};
	int rc = query_rows(RF_CTL_CLUSTER, "", on_lease_row, &reply, false);

	if (rc)
		return rc;
	if (!reply.is_found || lease->area >= reply.areas)
		return fail_unknown_volume(name, false);
	*member = reply.area[lease->area];
	return 0;
}

bool control_find_pool_lease(const uint8_t *area_uuid, struct rf_ctl_lease *lease)
{
	struct lease_reply reply = {.area_uuid = area_uuid, .lease = lease};

	return !query_rows(RF_CTL_CLUSTER, "", on_lease_row, &reply, false) && reply.is_found;
}

static void on_status_row(void *status, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_VALUES)
		status_add_values(status, &p->values);
}

/* Gets the status of the volume `name`, or the complete status if that is NULL. */
static int query_status(const char *name, struct control_status *s, bool quiet)
{
	int rc;

	memset(s, 0, sizeof(*s));
	if (name && !*name)
		return fail_unknown_volume(name, quiet);
	rc = query_rows(RF_CTL_STATUS, name ?: "", on_status_row, s, quiet);
	if (!rc && (!status_decode(s) || (name && s->volumes != 1)))
		rc = quiet ? RF_EXIT_UNREACHABLE : control_fail_unreachable(-EPROTO);
	if (rc)
		control_status_free(s);
	return rc;
}

int control_get_status(struct control_status *s)
{
	return query_status(NULL, s, false);
}

int control_get_status_quiet(struct control_status *s)
{
	return query_status(NULL, s, true);
}

int control_volume_status(const char *name, struct control_status *s)
{
	return query_status(name, s, false);
}

static int query_volume(const char *name, struct status_volume *row, bool quiet)
{
	struct control_status s;
	int rc = query_status(name, &s, quiet);

	if (rc)
		return rc;
	*row = s.volume[0];
	row->object = NULL;
	control_status_free(&s);
	return 0;
}

int control_get_volume(const char *name, struct status_volume *row)
{
	return query_volume(name, row, false);
}

int control_get_volume_quiet(const char *name, struct status_volume *row)
{
	return query_volume(name, row, true);
}

void control_note_waiting(const char *name)
{
	struct status_volume v;

	if (control_get_volume_quiet(name, &v) || v.role == RF_ROLE_ACTIVE)
		return;
	if (v.role > RF_ROLE_CLAIMING && v.role < RF_ROLE_ACTIVE)
		note("%s: Waiting for this host to finish taking over the volume.", name);
	else if (v.has_leader)
		note("%s: Waiting for this host to become the leader. The current leader is "
		     "node %u%s%s%s.",
		     name, v.owner, v.owner_host[0] ? " (" : "", v.owner_host,
		     v.owner_host[0] ? ")" : "");
	else
		note("%s: Waiting for this host to become the leader. The volume has no "
		     "leader%s%s",
		     name, v.waiting[0] ? ": " : ".", v.waiting);
}

bool control_volume_has_fault(const struct status_volume *v)
{
	return v->trouble[0] &&
	       strncmp(v->trouble, RF_LEADERLESS_PREFIX, strlen(RF_LEADERLESS_PREFIX)) != 0;
}

const struct status_volume *control_find_volume(const struct control_status *s,
						const char *name)
{
	for (const struct status_volume *v = s->volume; v < s->volume + s->volumes; v++)
		if (!strcmp(v->name, name))
			return v;
	return NULL;
}

bool control_is_same_group(const struct status_volume *v, const struct status_volume *w)
{
	return v && w &&
	       (!strcmp(v->name, w->name) || (*v->group && !strcmp(v->group, w->group)));
}
