/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Internal structures and functions that the source files of the control socket share. */
#ifndef RF_DAEMON_CONTROL_CLIENT_H
#define RF_DAEMON_CONTROL_CLIENT_H

#include "server.h"
#include "listen.h"

struct client {
	int fd; /* The connected socket, or -1 if this entry is unused. */
	bool is_root, watch, run;
	/*
	 * Index of the volume that a WATCH or RUN client subscribed to. -1 means all volumes.
	 */
	int volume;
	/* Boot-clock time of the client's last request, or of its connection. */
	uint64_t last_request_ns;
	uint32_t lost_events, rows;
	bool is_disconnected; /* A send failed permanently, so the connection will be closed. */
	/* The client requested full-size volume rows with RF_CTL_WHOLE_ROWS. */
	bool wants_full_rows;
	/* The client's last status request included RF_CTL_WITH_VALUES. */
	bool wants_values;
	/*
	 * The request whose reply is pending, or 0 if there is none. RESIGN and HANDOVER wait
	 * for the end of the leadership. STATE_* and WORK_* wait for a commit or a disk read.
	 * RELOAD waits until the configuration has been read.
	 */
	uint32_t waiting_verb;
	uint32_t wait_volume;
	/*
	 * Name of the handover target for the reply, if the daemon chose the target. Otherwise
	 * empty.
	 */
	char target_name[RF_HOST_BYTES + 24];
	/* ID of the node that should become leader after a HANDOVER. */
	uint32_t handover_target;
	/*
	 * The epoch that a HANDOVER has released. If it is not 0, the client waits for the next
	 * leader.
	 */
	uint64_t released_epoch;
	/* Boot-clock time at which the pending request times out. 0 means no timeout. */
	uint64_t wait_deadline_ns;
	/*
	 * The client's next request stays unread in the socket until the pending state change
	 * or state read of `deferred_volume` completes.
	 */
	bool is_deferred;
	uint32_t deferred_volume;
	/*
	 * The remaining fields apply only to RUN clients, which run a command while this node
	 * leads.
	 */
	bool begun;             /* The client was sent BEGIN and has not yet reported QUIET. */
	bool has_pending_event; /* `pending_event` has not been sent yet. */
	uint64_t epoch;
	struct rf_ctl_event pending_event;
};

struct rf_control {
	struct rf_control_ops ops;
	int epoll, listen, timer, wake_fd;
	/*
	 * A reserved descriptor. At the open-file limit, the server closes it to accept and
	 * reject a connection.
	 */
	int spare_fd;
	/*
	 * Path of the socket to remove on close. It is empty if this process did not take over
	 * the socket.
	 */
	char path[RF_LISTEN_PATH_BYTES];
	uint64_t sequence;
	struct client client[RF_CONTROL_CLIENTS_MAX];
	struct { /* The request that is being served, with its payload. */
		struct rf_ctl_request q;
		uint8_t data[RF_BLOB_USER_MAX];
	} request;
	struct {
		bool pending; /* A state change is being committed. */
		bool reading; /* The state is being read from the quorum disks for a client. */
		bool cancelled;
		uint64_t epoch;
	} volume[RF_CONTROL_VOLUMES_MAX];
};

/* ---- client.c ---- */

/*
 * Make the control descriptor readable, so that the event loop calls rf_control_dispatch().
 * Callbacks into the daemon are made only from that function.
 */
void rf_control_wake(struct rf_control *control);
/* Set the timer to the earliest deadline of all pending requests. */
void rf_control_arm_timer(struct rf_control *c);

/*
 * Send the final reply to a request, with an exit code and a message. If the reply cannot be
 * sent without blocking, the client is marked as disconnected.
 */
void rf_client_send_done(struct client *k, uint32_t code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
bool rf_client_send_row(void *client, void *row, size_t bytes);
/*
 * Send one packet without blocking. Returns 0, -EAGAIN if the socket is full, or -EPIPE after
 * marking the client as disconnected.
 */
int rf_client_send(struct client *k, const void *packet, size_t bytes);
/*
 * Try to send the client's pending BEGIN or END event. These events are never dropped, so the
 * newest one stays pending until the socket accepts it.
 */
void rf_client_flush_pending(struct rf_control *c, struct client *k);
/*
 * Return the index of the volume that a request names. If the volume does not exist, send an
 * error to the client and return -1.
 */
int rf_client_find_volume(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q);
/* Mark a request as pending and start its timeout. A timeout_ms of 0 means no timeout. */
void rf_client_start_wait(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q, int volume);

/* ---- saved_clients.c ---- */

/* Update the client's entry in the restart checkpoint. Call this after each change to a client.
 */
void rf_client_save_checkpoint(struct rf_control *c, const struct client *k);
/* Restore the clients of the previous daemon from the checkpoint. Returns 0 or -errno. */
int rf_clients_restore(struct rf_control *c);

/* ---- client_limit.c ---- */

void rf_client_close(struct rf_control *c, struct client *k);
/*
 * Return true if another long-lived client (WATCH or RUN) still leaves enough connections for
 * ordinary requests.
 */
bool rf_client_can_subscribe(const struct rf_control *c);
/* Accept one pending connection, or reject it with an error message that gives the reason. */
void rf_client_accept(struct rf_control *c);

/* ---- replies.c ---- */

/* Send the BEGIN event to a RUN client if this node is the active leader of its volume. */
void rf_client_begin_if_leader(struct rf_control *c, struct client *k);
/* Return true if a node in this role owns or still uses an epoch, so that it can resign. */
bool rf_role_holds_epoch(enum rf_role role);
void rf_control_report_quiet(struct rf_control *c);

/* ---- state_requests.c ---- */

bool rf_verb_uses_state(uint32_t verb);
bool rf_verb_modifies_state(uint32_t verb);
void rf_client_serve_state_request(struct rf_control *c, struct client *k,
				   const struct rf_ctl_request *q, size_t data_bytes);
/*
 * Return true if the client's next request must stay unread in its socket, because a state
 * operation on the same volume is in progress.
 */
bool rf_client_must_defer(struct rf_control *c, struct client *k);

/* ---- commands.c ---- */

/* Validate a request packet. Returns NULL if it is valid, otherwise an error message. */
const char *rf_request_validate(const struct rf_ctl_request *q, ssize_t bytes);
void rf_request_serve(struct rf_control *c, struct client *k, const struct rf_ctl_request *q,
		      size_t data_bytes);

#endif
