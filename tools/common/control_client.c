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
		rc = rf_ctl_read_reply(fd,
				       (long long)request->timeout_ms + RF_CTL_REPLY_TIMEOUT_MS,
				       row, arg, &done);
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

static int query_quietly(struct rf_ctl_request *request, rf_ctl_row row, void *arg, char *text)
{
	int fd = control_connect(true), rc;

	if (fd < 0)
		return -fd;
	rc = exchange_request(fd, request, NULL, 0, row, arg, true, text);
	close(fd);
	return rc;
}

int control_query_quiet(struct rf_ctl_request *request, rf_ctl_row row, void *arg)
{
	return query_quietly(request, row, arg, NULL);
}

int control_query_text(struct rf_ctl_request *request, rf_ctl_row row, void *arg,
		       char text[RF_CTL_TEXT_BYTES])
{
	snprintf(text, RF_CTL_TEXT_BYTES,
		 "ringfenced does not respond. Run `ringfence status`.");
	return query_quietly(request, row, arg, text);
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

struct volume_reply {
	struct rf_ctl_volume *to;
	unsigned rows;
};

static void on_volume_row(void *arg, const union rf_ctl_packet *row)
{
	struct volume_reply *reply = arg;

	if (row->h.kind != RF_CTL_ROW_VOLUME)
		return;
	*reply->to = row->volume;
	reply->rows++;
}

int control_get_volume(const char *name, struct rf_ctl_volume *row)
{
	struct volume_reply reply = {.to = row};
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_VOLUME, name);

	request.node = RF_CTL_WHOLE_ROWS;
	if (!rc)
		rc = control_query(&request, on_volume_row, &reply);
	if (!rc && !reply.rows)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not configured on this host.",
			    name);
	return rc;
}

int control_get_volume_quiet(const char *name, struct rf_ctl_volume *row)
{
	struct volume_reply reply = {.to = row};
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_VOLUME, name);

	request.node = RF_CTL_WHOLE_ROWS;
	if (!rc)
		rc = control_query_quiet(&request, on_volume_row, &reply);
	return rc || reply.rows ? rc : RF_EXIT_NO_SUCH;
}

void control_note_waiting(const char *name)
{
	struct rf_ctl_volume v;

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

/*
 * Appends a copy of `item` to an array and returns the reallocated array. Exits the program if
 * the allocation fails.
 */
static void *append_array_item(void *array, unsigned *count, size_t bytes, const void *item)
{
	char *grown = check_alloc(reallocarray(array, *count + 1u, bytes));

	memcpy(grown + *count * bytes, item, bytes);
	++*count;
	return grown;
}

static void on_status_row(void *arg, const union rf_ctl_packet *row)
{
	struct control_status *s = arg;

	switch (row->h.kind) {
	case RF_CTL_ROW_DAEMON:
		s->daemon = row->daemon;
		break;
	case RF_CTL_ROW_AREA:
		s->area = append_array_item(s->area, &s->areas, sizeof(*s->area), &row->area);
		break;
	case RF_CTL_ROW_VOLUME:
		s->volume = append_array_item(s->volume, &s->volumes, sizeof(*s->volume),
					      &row->volume);
		break;
	case RF_CTL_ROW_NODE:
		s->node = append_array_item(s->node, &s->nodes, sizeof(*s->node), &row->node);
		break;
	case RF_CTL_ROW_DAMAGE:
		s->damage = append_array_item(s->damage, &s->damages, sizeof(*s->damage),
					      &row->damage);
		break;
	case RF_CTL_ROW_KEY:
		s->key = append_array_item(s->key, &s->keys, sizeof(*s->key), &row->key);
		break;
	case RF_CTL_ROW_VALUE:
		s->value =
			append_array_item(s->value, &s->values, sizeof(*s->value), &row->value);
		break;
	case RF_CTL_ROW_FENCE:
		s->fence =
			append_array_item(s->fence, &s->fences, sizeof(*s->fence), &row->fence);
		break;
	}
}

int control_get_status(struct control_status *s)
{
	struct rf_ctl_request request;
	int rc;

	memset(s, 0, sizeof(*s));
	control_init_request(&request, RF_CTL_STATUS, "");
	request.node = RF_CTL_WHOLE_ROWS;
	request.epoch = RF_CTL_WITH_VALUES;
	rc = control_query(&request, on_status_row, s);
	if (rc)
		return rc;
	control_init_request(&request, RF_CTL_DAMAGE, "");
	control_query_quiet(&request, on_status_row, s);
	control_init_request(&request, RF_CTL_KEYS, "");
	control_query_quiet(&request, on_status_row, s);
	return 0;
}

int control_volume_status(const char *name, struct control_status *s)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_VOLUME, name);

	memset(s, 0, sizeof(*s));
	request.node = RF_CTL_WHOLE_ROWS;
	request.epoch = RF_CTL_WITH_VALUES;
	if (!rc)
		rc = control_query(&request, on_status_row, s);
	if (!rc && !s->volumes)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not configured on this host.",
			    name);
	return rc;
}

bool control_is_pool(const struct control_status *s, const struct rf_ctl_volume *v)
{
	for (unsigned i = 0; i < s->values; i++)
		if (s->value[i].area == v->area && !strcmp(s->value[i].key, "pool"))
			return s->value[i].number;
	return false;
}

/*
 * Returns true if the daemon reports a fault for the volume, other than that the volume has no
 * leader. The daemon describes the fault in v->trouble. In all versions, that text starts with
 * the same fixed words if the volume has no leader.
 */
bool control_volume_has_fault(const struct rf_ctl_volume *v)
{
	return v->trouble[0] && strncmp(v->trouble, "nobody leads", 12) != 0;
}

void control_get_fences(struct control_status *s)
{
	struct rf_ctl_request request;

	control_init_request(&request, RF_CTL_FENCES, "");
	control_query_quiet(&request, on_status_row, s);
}

void control_status_free(struct control_status *s)
{
	free(s->area);
	free(s->volume);
	free(s->node);
	free(s->damage);
	free(s->key);
	free(s->fence);
	free(s->value);
	free(s->standby);
	memset(s, 0, sizeof(*s));
}

const struct rf_ctl_volume *control_find_volume(const struct control_status *s,
						const char *name)
{
	for (const struct rf_ctl_volume *v = s->volume; v < s->volume + s->volumes; v++)
		if (!strcmp(v->name, name))
			return v;
	return NULL;
}

bool control_is_same_group(const struct rf_ctl_volume *v, const struct rf_ctl_volume *w)
{
	return v && w &&
	       (!strcmp(v->name, w->name) || (*v->group && !strcmp(v->group, w->group)));
}
