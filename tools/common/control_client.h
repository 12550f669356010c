/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the functions that command-line tools use to query the daemon. If the daemon does
 * not reply within RF_CTL_REPLY_TIMEOUT_MS, the functions print an error and return exit code
 * 69.
 */
#ifndef RF_TOOLS_COMMON_CONTROL_CLIENT_H
#define RF_TOOLS_COMMON_CONTROL_CLIENT_H

#include <stdbool.h>
#include <stddef.h>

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
 * RF_CTL_REPLY_TIMEOUT_MS for the final DONE packet. Returns the daemon's exit code. On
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

/*
 * Initializes a request. `volume` is "" if the request concerns no volume. Returns 0, or
 * RF_EXIT_BAD_VALUE if the volume name is too long.
 */
int control_init_request(struct rf_ctl_request *request, unsigned verb, const char *volume);
/* Gets the status row of one volume from the daemon. Returns an exit code. */
int control_get_volume(const char *name, struct rf_ctl_volume *row);
/* Does the same, but prints no message if the query fails. */
int control_get_volume_quiet(const char *name, struct rf_ctl_volume *row);

/*
 * Prints why this host is not yet the leader of a volume. Prints nothing if this host is the
 * leader.
 */
void control_note_waiting(const char *name);

/* Holds the complete status of the daemon. Free it with control_status_free(). */
struct control_status {
	struct rf_ctl_daemon daemon;
	unsigned areas, volumes, nodes, damages, fences, keys, values;
	struct rf_ctl_area *area;
	struct rf_ctl_volume *volume;
	struct rf_ctl_node *node;
	/*
	 * Lists the corrupt records on the quorum disks. The list is empty if the daemon is too
	 * old to report them.
	 */
	struct rf_ctl_damage *damage;
	/*
	 * Lists the daemon's information about cluster keys. The list is empty if the daemon is
	 * too old to report it.
	 */
	struct rf_ctl_key *key;
	/*
	 * Lists which type of fence each node uses for each volume. The list is filled by
	 * control_get_fences(), and stays empty if the daemon is too old to report fences.
	 */
	struct rf_ctl_fence *fence;
	/*
	 * Lists additional status values as pairs of name and value. The list is empty if the
	 * daemon is too old to report them.
	 */
	struct rf_ctl_value *value;
	/*
	 * Lists the state of the systemd services on this host. The daemon does not report
	 * them, so the caller gets the list from service_collect_reports().
	 */
	unsigned services;
	struct service_report *service;
	/* `ringfence status` adds one element for each standby of each service. */
	unsigned standbys;
	struct standby_report {
		const char *service, *host;
		int64_t last_run_ms; /* A Unix time; 0 = this host has seen no run. */
	} * standby;
};
int control_get_status(struct control_status *s);
/*
 * Gets the status of a single volume from the daemon. Only s->volume[0] and that volume's
 * entries in s->value are filled. Returns an exit code.
 */
int control_volume_status(const char *name, struct control_status *s);
/*
 * Returns true if the volume has a fault. A missing leader does not count as a fault here,
 * because the status reports it separately in the field `waiting`.
 */
bool control_volume_has_fault(const struct rf_ctl_volume *v);
/* Returns true if a volume row of the status describes a pool. */
bool control_is_pool(const struct control_status *s, const struct rf_ctl_volume *v);
/*
 * Asks the daemon which type of fence each node uses for each volume, and stores the answer in
 * s->fence. Does nothing if the daemon is too old for this query.
 */
void control_get_fences(struct control_status *s);
void control_status_free(struct control_status *s);
/* Returns the row of a volume, or NULL. */
const struct rf_ctl_volume *control_find_volume(const struct control_status *s,
						const char *name);
/* Returns true if two volumes always have the same leader. Either may be NULL. */
bool control_is_same_group(const struct rf_ctl_volume *v, const struct rf_ctl_volume *w);

#endif
