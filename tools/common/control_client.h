/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the functions that command-line tools use to query the daemon. If the daemon does
 * not reply within RF_CTL_REPLY_TIMEOUT_MS, the functions print an error and return exit code
 * 69.
 */
#ifndef RF_TOOLS_COMMON_CONTROL_CLIENT_H
#define RF_TOOLS_COMMON_CONTROL_CLIENT_H

#include <stddef.h>

#include "status.h"
#include "tools/libringfence/client.h"

/*
 * Connects to the control socket. Returns the file descriptor or a negated exit code. Prints
 * the error unless `quiet` is set.
 */
int control_connect(bool quiet);
/*
 * Prints why the daemon is unreachable and returns the matching exit code. `error` is a
 * negative errno value from libringfence/client.h, or 0 for a timeout.
 */
int control_fail_unreachable(int error);

/*
 * Opens a long-lived connection to the daemon. A WATCH request subscribes to events. A RUN
 * request registers a program that runs only while this host is the leader. Returns the file
 * descriptor if the daemon accepts the request, and a negated exit code otherwise.
 */
int control_open(unsigned verb, const char *volume);
/*
 * Sends a request and passes each reply row to `row`. Waits at most request->timeout_ms +
 * RF_CTL_REPLY_TIMEOUT_MS for the final DONE packet, or without a timeout_ms, for each further
 * row. Returns the daemon's exit code. On
 * failure, control_query() prints the daemon's text to stderr and control_query_quiet() prints
 * nothing.
 */
int control_query(struct rf_ctl_request *request, rf_ctl_row row, void *arg);
int control_query_quiet(struct rf_ctl_request *request, rf_ctl_row row, void *arg);
/*
 * Works like control_query_quiet() without rows, and stores the reply text, also after a
 * failure.
 */
int control_query_text(struct rf_ctl_request *request, rf_ctl_row row, void *arg,
		       char text[RF_CTL_TEXT_BYTES]);
/*
 * Works like control_query(), but appends `data` to the request and stores the daemon's reply
 * text in `text`.
 */
int control_query_data(struct rf_ctl_request *request, const void *data, size_t bytes,
		       char text[RF_CTL_TEXT_BYTES]);
/* Does the same, but prints no message. */
int control_query_data_quiet(struct rf_ctl_request *request, const void *data, size_t bytes,
			     char text[RF_CTL_TEXT_BYTES]);

/*
 * Initializes a request. `volume` is "" if the request concerns no volume. Returns 0, or
 * RF_EXIT_BAD_VALUE if the volume name is too long.
 */
int control_init_request(struct rf_ctl_request *request, unsigned verb, const char *volume);
/* Gets the status of one volume, without its `object`. Returns an exit code. */
int control_get_volume(const char *name, struct status_volume *row);
/* Does the same, but prints no message if the query fails. */
int control_get_volume_quiet(const char *name, struct status_volume *row);
/*
 * The next two functions use the same requests as libringfence, which a daemon of the previous
 * release answers too. Commands on which running services depend use them instead of the
 * status.
 *
 * Gets the leadership of a volume. Returns an exit code, and prints an error unless `quiet` is
 * set.
 */
int control_get_lease(const char *name, struct rf_ctl_lease *lease, bool quiet);
/* Also gets this node's identity in the volume's area. Returns an exit code. */
int control_get_membership(const char *name, struct rf_ctl_lease *lease,
			   struct rf_ctl_member *member);
/*
 * Gets this host's lease in the pool of a quorum area. Returns false if the daemon has no such
 * pool, or after it has printed why the query failed.
 */
bool control_find_pool_lease(const uint8_t *area_uuid, struct rf_ctl_lease *lease);

/*
 * Prints why this host is not yet the leader of a volume. Prints nothing if this host is the
 * leader.
 */
void control_note_waiting(const char *name);

/* Gets the complete status. Returns an exit code. After a failure, the status is empty. */
int control_get_status(struct control_status *s);
/* Works like control_get_status(), but prints no message. */
int control_get_status_quiet(struct control_status *s);
/* Gets the status of one volume, which fills only s->volume[0]. Returns an exit code. */
int control_volume_status(const char *name, struct control_status *s);
/*
 * Returns true if the volume has a fault. A missing leader does not count as a fault here,
 * because the status reports it separately in the field `waiting`.
 */
bool control_volume_has_fault(const struct status_volume *v);
/* Returns the row of a volume, or NULL. */
const struct status_volume *control_find_volume(const struct control_status *s,
						const char *name);
/* Returns true if two volumes always have the same leader. Either may be NULL. */
bool control_is_same_group(const struct status_volume *v, const struct status_volume *w);

#endif
