/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What commands ask the daemon. One that does not answer within RF_CTL_REPLY_TIMEOUT_MS is
 * unreachable: commands say so and exit 69.
 */
#ifndef RF_TOOLS_COMMON_CONTROL_CLIENT_H
#define RF_TOOLS_COMMON_CONTROL_CLIENT_H

#include <stdbool.h>
#include <stddef.h>

#include "tools/libringfence/client.h"

/* A descriptor, or minus an exit code; says why unless quiet. */
int control_connect(bool quiet);
/* Says what is wrong with the daemon: an error of client.h, 0 = no answer in time. Exit code.
 */
int control_fail_unreachable(int error);

/* A connection on which the daemon agreed to WATCH or RUN; or minus an exit code. */
int control_open(unsigned verb, const char *volume);
/*
 * Asks, and takes rows until DONE, which may come as late as request->timeout_ms +
 * RF_CTL_REPLY_TIMEOUT_MS. The exit code of the daemon; its text goes to stderr when that is
 * not 0 (unless quiet).
 */
int control_query(struct rf_ctl_request *request, rf_ctl_row row, void *arg);
int control_query_quiet(struct rf_ctl_request *request, rf_ctl_row row, void *arg);
/* The same, with data behind the request, and the daemon's text when it is done. */
int control_query_data(struct rf_ctl_request *request, const void *data, size_t bytes,
		       char text[RF_CTL_TEXT_BYTES]);

/* verb about a volume ("" = none). 0 or RF_EXIT_BAD_VALUE: the name is too long. */
int control_init_request(struct rf_ctl_request *request, unsigned verb, const char *volume);
/* The one row of a volume. Exit code. */
int control_get_volume(const char *name, struct rf_ctl_volume *row);

/* Notes, once, why this host does not lead it yet; nothing when it does. */
void control_note_waiting(const char *name);

/* All that STATUS says. Free with control_status_free(). */
struct control_status {
	struct rf_ctl_daemon daemon;
	unsigned areas, volumes, nodes, damages, fences, keys, values;
	struct rf_ctl_area *area;
	struct rf_ctl_volume *volume;
	struct rf_ctl_node *node;
	struct rf_ctl_damage *damage; /* none of a daemon that does not know the question */
	struct rf_ctl_key *key;       /* the same */
	struct rf_ctl_fence *fence;   /* by control_get_fences(); none from an older daemon */
	struct rf_ctl_value *value;   /* none from an older daemon */
	unsigned
		services; /* not of the daemon: who wants them asks service_collect_reports() */
	struct service_report *service;
};
int control_get_status(struct control_status *s);
/* Get only s->volume[0] and its values. Returns an exit code. */
int control_volume_status(const char *name, struct control_status *s);
/* It has a trouble that is not said already by `waiting`. */
bool control_volume_has_fault(const struct rf_ctl_volume *v);
/* Adds what the writes of each node pass, if the daemon can say it. */
void control_get_fences(struct control_status *s);
void control_status_free(struct control_status *s);

#endif
