/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What commands ask the daemon, and what they say when it does not answer. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control_client.h"
#include "tool.h"

static int exit_of(int error)
{
	return error == -EACCES || error == -EPERM ? RF_EXIT_PERMISSION
	       : error == -ENAMETOOLONG            ? RF_EXIT_BAD_VALUE
						   : RF_EXIT_UNREACHABLE;
}

int control_lost(int error)
{
	char text[512];

	rf_ctl_explain(text, sizeof(text), tool.socket, error ? error : -ETIMEDOUT);
	return fail(exit_of(error), "%s", text);
}

int control_connect(bool quiet)
{
	int fd = rf_ctl_connect(tool.socket);

	return fd >= 0 ? fd : quiet ? -exit_of(fd) : -control_lost(fd);
}

/* ---- questions ---- */

int control_request(struct rf_ctl_request *request, unsigned verb, const char *volume)
{
	*request = (struct rf_ctl_request){.verb = (__u16)verb};
	if (strlen(volume) >= sizeof(request->volume))
		return fail(RF_EXIT_BAD_VALUE, "%s: a volume name has at most %u characters",
			    volume, RF_NAME_BYTES - 1);
	memcpy(request->volume, volume, strlen(volume) + 1);
	return 0;
}

/* text: NULL, or where the daemon's text goes. */
static int ask_with(int fd, struct rf_ctl_request *request, const void *data, size_t bytes,
		    rf_ctl_row row, void *arg, bool quiet, char *text)
{
	struct rf_ctl_done done;
	int rc = rf_ctl_send(fd, request, data, bytes);

	if (!rc)
		rc = rf_ctl_hear(fd, (long long)request->timeout_ms + RF_CTL_ANSWER_MS, row,
				 arg, &done);
	if (rc)
		return quiet ? RF_EXIT_UNREACHABLE : control_lost(rc);
	if (text)
		memcpy(text, done.text, sizeof(done.text));
	if (done.code && !quiet)
		fail((int)done.code, "%s", done.text[0] ? done.text : "refused");
	else if (!done.code && done.text[0])
		chat("%s", done.text);
	return (int)done.code;
}

int control_open(unsigned verb, const char *volume)
{
	struct rf_ctl_request request;
	int fd, rc = control_request(&request, verb, volume);

	if (rc)
		return -rc;
	fd = control_connect(false);
	if (fd < 0)
		return fd;
	rc = ask_with(fd, &request, NULL, 0, NULL, NULL, false, NULL);
	if (!rc)
		return fd;
	close(fd);
	return -rc;
}

int control_ask_quiet(struct rf_ctl_request *request, rf_ctl_row row, void *arg)
{
	int fd = control_connect(true), rc;

	if (fd < 0)
		return -fd;
	rc = ask_with(fd, request, NULL, 0, row, arg, true, NULL);
	close(fd);
	return rc;
}

/* A request that may take its time: a daemon that hangs is found out before. */
static int check_alive(const struct rf_ctl_request *request)
{
	struct rf_ctl_request q = {.verb = RF_CTL_VOLUME};
	int rc;

	memcpy(q.volume, request->volume, sizeof(q.volume));
	rc = request->timeout_ms ? control_ask_quiet(&q, NULL, NULL) : 0;
	return rc == RF_EXIT_UNREACHABLE ? control_lost(0) : 0;
}

static int ask(struct rf_ctl_request *request, const void *data, size_t bytes, rf_ctl_row row,
	       void *arg, char *text)
{
	int fd, rc;

	fd = control_connect(false);
	if (fd < 0)
		return -fd;
	rc = check_alive(request);
	if (!rc)
		rc = ask_with(fd, request, data, bytes, row, arg, false, text);
	close(fd);
	return rc;
}

int control_ask(struct rf_ctl_request *request, rf_ctl_row row, void *arg)
{
	return ask(request, NULL, 0, row, arg, NULL);
}

int control_ask_data(struct rf_ctl_request *request, const void *data, size_t bytes,
		     char text[RF_CTL_TEXT_BYTES])
{
	return ask(request, data, bytes, NULL, NULL, text);
}

/* ---- one volume ---- */

struct one {
	struct rf_ctl_volume *to;
	unsigned rows;
};

static void one_row(void *arg, const union rf_ctl_packet *row)
{
	struct one *one = arg;

	if (row->h.kind != RF_CTL_ROW_VOLUME)
		return;
	*one->to = row->volume;
	one->rows++;
}

int control_volume(const char *name, struct rf_ctl_volume *row)
{
	struct one one = {.to = row};
	struct rf_ctl_request request;
	int rc = control_request(&request, RF_CTL_VOLUME, name);

	request.node = RF_CTL_WHOLE_ROWS;
	if (!rc)
		rc = control_ask(&request, one_row, &one);
	if (!rc && !one.rows)
		return fail(RF_EXIT_NO_SUCH, "no volume '%s' on this host", name);
	return rc;
}

void control_note_waiting(const char *name)
{
	struct rf_ctl_volume v = {.role = RF_ROLE_ACTIVE};
	struct one one = {.to = &v};
	struct rf_ctl_request request;

	if (control_request(&request, RF_CTL_VOLUME, name))
		return;
	request.node = RF_CTL_WHOLE_ROWS;
	if (control_ask_quiet(&request, one_row, &one) || v.role == RF_ROLE_ACTIVE)
		return;
	if (v.role > RF_ROLE_CLAIMING && v.role < RF_ROLE_ACTIVE)
		note("%s: waiting: this host is taking it over", name);
	else if (v.has_leader)
		note("%s: waiting until this host leads: node %u%s%s%s does now", name, v.owner,
		     v.owner_host[0] ? " (" : "", v.owner_host, v.owner_host[0] ? ")" : "");
	else
		note("%s: waiting until this host leads: nobody does%s%s", name,
		     v.waiting[0] ? ": " : "", v.waiting);
}

/* ---- everything ---- */

/* Grows by one. The program ends when memory does. */
static void *append(void *array, unsigned *count, size_t bytes, const void *item)
{
	char *grown = reallocarray(array, *count + 1u, bytes);

	if (!grown)
		exit(fail(RF_EXIT_AGAIN, "out of memory"));
	memcpy(grown + *count * bytes, item, bytes);
	++*count;
	return grown;
}

static void status_row(void *arg, const union rf_ctl_packet *row)
{
	struct control_status *s = arg;

	switch (row->h.kind) {
	case RF_CTL_ROW_DAEMON:
		s->daemon = row->daemon;
		break;
	case RF_CTL_ROW_AREA:
		s->area = append(s->area, &s->areas, sizeof(*s->area), &row->area);
		break;
	case RF_CTL_ROW_VOLUME:
		s->volume = append(s->volume, &s->volumes, sizeof(*s->volume), &row->volume);
		break;
	case RF_CTL_ROW_NODE:
		s->node = append(s->node, &s->nodes, sizeof(*s->node), &row->node);
		break;
	case RF_CTL_ROW_DAMAGE:
		s->damage = append(s->damage, &s->damages, sizeof(*s->damage), &row->damage);
		break;
	case RF_CTL_ROW_KEY:
		s->key = append(s->key, &s->keys, sizeof(*s->key), &row->key);
		break;
	case RF_CTL_ROW_VALUE:
		s->value = append(s->value, &s->values, sizeof(*s->value), &row->value);
		break;
	case RF_CTL_ROW_FENCE:
		s->fence = append(s->fence, &s->fences, sizeof(*s->fence), &row->fence);
		break;
	}
}

int control_status(struct control_status *s)
{
	struct rf_ctl_request request;
	int rc;

	memset(s, 0, sizeof(*s));
	control_request(&request, RF_CTL_STATUS, "");
	request.node = RF_CTL_WHOLE_ROWS;
	request.epoch = RF_CTL_WITH_VALUES;
	rc = control_ask(&request, status_row, s);
	if (rc)
		return rc;
	control_request(&request, RF_CTL_DAMAGE, "");
	control_ask_quiet(&request, status_row, s);
	control_request(&request, RF_CTL_KEYS, "");
	control_ask_quiet(&request, status_row, s);
	return 0;
}

int control_volume_status(const char *name, struct control_status *s)
{
	struct rf_ctl_request request;
	int rc = control_request(&request, RF_CTL_VOLUME, name);

	memset(s, 0, sizeof(*s));
	request.node = RF_CTL_WHOLE_ROWS;
	request.epoch = RF_CTL_WITH_VALUES;
	if (!rc)
		rc = control_ask(&request, status_row, s);
	if (!rc && !s->volumes)
		return fail(RF_EXIT_NO_SUCH, "no volume '%s' on this host", name);
	return rc;
}

bool control_trouble(const struct rf_ctl_volume *v)
{
	return v->trouble[0] && strncmp(v->trouble, "nobody leads", 12) != 0;
}

void control_fences(struct control_status *s)
{
	struct rf_ctl_request request;

	control_request(&request, RF_CTL_FENCES, "");
	control_ask_quiet(&request, status_row, s);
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
	memset(s, 0, sizeof(*s));
}
