/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON of status and events, as daemon/lib/status/status_keys.def defines it. */
#ifndef RF_TOOLS_CLI_LIB_STATUS_STATUS_JSON_H
#define RF_TOOLS_CLI_LIB_STATUS_STATUS_JSON_H

#include "tools/common/control_client.h"
#include "daemon/lib/format/codec.h"

struct json_object;

/* Return the timings of an area's status row as a struct rf_timing. */
struct rf_timing timing_from_area_row(const struct status_area *a);
/*
 * Add the status of one volume or node to the JSON object `o`. `s` is the daemon's complete
 * status reply. json_volume() omits the volume's list of fences.
 */
void json_volume(struct json_object *o, const struct control_status *s,
		 const struct status_volume *v);
void json_node(struct json_object *o, const struct control_status *s,
	       const struct status_node *n);
/*
 * Print the fingerprint of each cluster key on this host. Also print one line for each node
 * that uses a different key.
 */
void print_key_notes(const struct control_status *s);
/*
 * The buffer size for format_key_sender(). That function describes a node whose datagrams are
 * rejected because it uses a different cluster key, as in "node 3 (san-c) at 192.0.2.3".
 */
#define KEY_SENDER_BYTES (RF_HOST_BYTES + 80)
void format_key_sender(char text[KEY_SENDER_BYTES], const struct status_key *k);
/* Return the JSON document of `ringfence status`. out_print() frees it. */
struct json_object *json_status(const struct control_status *s);
void json_lock_processes(struct json_object *array, const struct control_status *s);
void json_event(struct json_object *o, const struct rf_ctl_event *e);

#endif
