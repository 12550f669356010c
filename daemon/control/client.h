/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Internal structures and functions that the source files of the control socket share. */
#ifndef RF_DAEMON_CONTROL_CLIENT_H
#define RF_DAEMON_CONTROL_CLIENT_H

#include "server.h"
#include "listen.h"

/* Size of the send buffer of a client socket. It holds any reply that is not streamed. */
#define RF_CLIENT_BUFFER_BYTES (4 << 20)

/* Orders the clients that keep a connection for long. A client can displace a lower rank. */
enum rf_client_rank {
	RF_RANK_WAITER = 1, /* A LOCK request that waits in the queue of its lock. */
	RF_RANK_RETRY,   /* A repeated attempt of a program that has no place in that queue. */
	RF_RANK_REQUEST, /* Any other request that waits for the quorum disks of a pool. */
	RF_RANK_HOLDER,  /* A release, a session or another subscriber. */
};

struct client {
	int fd; /* The connected socket, or -1 if this entry is unused. */
	bool is_root, watch, run;
	struct client_slot *slot; /* NULL unless the client is in the checkpoint. */
	/*
	 * Index of the volume that the client subscribed to with a WATCH request (`ringfence
	 * events`) or a RUN request (`ringfence run`). -1 means all volumes.
	 */
	int volume;
	/* Boot-clock time of the client's last request, or of its connection. */
	uint64_t last_request_ns;
	uint32_t lost_events, rows;
	bool is_disconnected; /* A send failed permanently, so the connection will be closed. */
	/* The producer of the reply that is being streamed, or NULL, and its next step. */
	rf_control_step_fn *stream;
	uint32_t step;
	bool is_writable; /* The socket has room for that step, which awaits its turn. */
	/*
	 * The type of the client's request that has not been answered yet, or 0 if there is
	 * none.
	 * - RESIGN and HANDOVER wait until this node's leadership has ended.
	 * - STATE_* and WORK_* wait for a commit to the quorum disks, or for a read from them.
	 * - RELOAD waits until the configuration file has been read.
	 * - Requests for a pool wait for the lock service.
	 */
	uint32_t waiting_verb;
	uint32_t wait_volume;
	enum rf_client_rank rank; /* The rank of the last pool request; 0 = none. */
	/* True after a request for which libringfence uses a connection only once. */
	bool is_single_use;
	/*
	 * The text " to NAME" for the reply to a HANDOVER request, where NAME is the node that
	 * the daemon chose as the next leader. It is empty if the client chose the node.
	 */
	char target_name[RF_HOST_BYTES + 24];
	/* ID of the node that should become leader after a HANDOVER. */
	uint32_t handover_target;
	/*
	 * While a `ringfence handover` client waits for the next leader to become active, this
	 * is the epoch in which this node was the leader. Otherwise it is 0.
	 */
	uint64_t released_epoch;
	/* Boot-clock time at which the pending request times out. 0 means no timeout. */
	uint64_t wait_deadline_ns;
	/* The timeout of a pending RESIGN or HANDOVER once the gate closes; 0 = unchanged. */
	uint32_t closing_timeout_ms;
	/*
	 * True while the server postpones reading the client's next request. The request must
	 * wait for another read or change of the committed state of the volume
	 * `deferred_volume`.
	 */
	bool is_deferred;
	uint32_t deferred_volume;
	/*
	 * The remaining fields apply only to `ringfence run` clients, which run a command while
	 * this node is the leader (RUN request). Programs that do so through libringfence also
	 * count as `ringfence run` clients.
	 */
	/*
	 * True if the daemon has asked the client to start its command (BEGIN), and the client
	 * has not yet confirmed that the command has stopped (QUIET).
	 */
	bool begun;
	bool is_guard; /* The client has registered with RF_CTL_RUN_GUARD. */
	/* True if the event in `slot->pending_event` has not been sent to the client yet. */
	bool has_pending_event;
	uint64_t epoch;
};

struct client_slot {
	struct client *client; /* NULL if the slot is unused. */
	struct rf_ctl_event pending_event;
};

struct rf_control {
	struct rf_control_ops ops;
	int epoll, listen, timer, wake_fd;
	/*
	 * A spare file descriptor. When the process reaches its open-file limit, the server
	 * closes this descriptor, so that it can accept a new connection and send it an error.
	 */
	int spare_fd;
	/*
	 * Path of the socket file to remove when the server closes. It is empty until this
	 * process owns the socket.
	 */
	char path[RF_LISTEN_PATH_BYTES];
	uint64_t sequence;
	uint32_t last_streamed; /* Index of the client that got the last step of a reply. */
	struct client client[RF_CONTROL_CLIENTS_MAX];
	uint32_t end;      /* All entries from this index on are unused. */
	uint32_t capacity; /* The number of entries that the limit of open files allows. */
	struct client_slot slot[RF_CONTROL_SLOTS];
	int request_fd; /* The descriptor that came with `request`, or -1. */
	struct {        /* The request that is being served, with its payload. */
		struct rf_ctl_request q;
		uint8_t data[RF_BLOB_USER_MAX + 1]; /* The last byte reveals a longer packet. */
	} request;
	struct {
		/* A change of the volume's state is being written to the quorum disks. */
		bool pending;
		bool reading; /* The state is being read from the quorum disks for a client. */
		bool is_mapping; /* The fencer has not answered a MAP request yet. */
		bool cancelled;
		bool spares_guards; /* The cancellation is that of an orderly stop. */
		uint64_t epoch;
	} volume[RF_CONTROL_VOLUMES_MAX];
};

static inline uint32_t rf_client_get_slot(const struct rf_control *c, const struct client *k)
{
	return (uint32_t)(k->slot - c->slot);
}

/* ---- client.c ---- */

bool rf_verb_uses_state(uint32_t verb);
bool rf_verb_modifies_state(uint32_t verb);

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
 * Try to send the pending event that asks a `ringfence run` client to start (BEGIN) or stop
 * (END) its command. The newest such event is never dropped. It stays pending until the socket
 * accepts it.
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

/* Select the epoll events that the server awaits in the client's current state. */
void rf_client_update_events(struct rf_control *c, struct client *k);

/* ---- stream.c ---- */

/* Begin a streamed reply. The server reads no further request until the reply has ended. */
void rf_client_start_stream(struct rf_control *c, struct client *k, rf_control_step_fn *stream);
/* Send a step, or the end of the reply, to the next writable client. Returns false if there is
 * none. */
bool rf_control_continue_stream(struct rf_control *c);

/* ---- saved_clients.c ---- */

/* Initialize an unused entry with a socket. Returns NULL if all entries are in use. */
struct client *rf_client_create(struct rf_control *c, int fd);
/* Give the client a slot. Returns false if none is free for a client of its kind. */
bool rf_client_take_slot(struct rf_control *c, struct client *k, bool is_session);
void rf_client_release_slot(struct rf_control *c, struct client *k);
/*
 * Save a client in the checkpoint from which a restarted daemon restores its connections. Call
 * this after each change to a client.
 */
void rf_client_save_checkpoint(struct rf_control *c, const struct client *k);
/* Restore the clients of the previous daemon from the checkpoint. Returns 0 or -errno. */
int rf_clients_restore(struct rf_control *c);
/* Replace the connection of `to` with that of `from`. Returns false on failure. */
bool rf_client_move_connection(struct rf_control *c, struct client *from, struct client *to);

/* ---- client_limit.c ---- */

void rf_client_close(struct rf_control *c, struct client *k);
/* Return the number of connections that leave half of the open files to the daemon. */
uint32_t rf_clients_get_capacity(void);
/*
 * Admit the current request, which will keep its connection for a long time. If too few
 * connections would remain for short requests, displace a pool request of a lower rank.
 * Returns false after sending an error.
 */
bool rf_client_admit(struct rf_control *c, struct client *k);
/* Accept one pending connection, or reject it with an error message that gives the reason. */
void rf_client_accept(struct rf_control *c);

/* ---- replies.c ---- */

/*
 * Send a `ringfence run` client the event that starts its command (BEGIN), if this node is the
 * active leader of the client's volume.
 */
void rf_client_begin_if_leader(struct rf_control *c, struct client *k);
/*
 * Return true if a node in this role can resign or hand over, because it has won the election
 * for the volume and has not finished releasing the volume.
 */
bool rf_role_holds_epoch(enum rf_role role);
/* Start the timeouts that apply after the orderly stop of a volume. */
void rf_control_on_closing(struct rf_control *c, uint32_t volume);
void rf_control_report_quiet(struct rf_control *c);

/* ---- state_requests.c ---- */

void rf_client_serve_state_request(struct rf_control *c, struct client *k,
				   const struct rf_ctl_request *q, size_t data_bytes);
/*
 * Return true if the client's next request must stay unread in its socket for now. That is the
 * case if the request reads or commits a volume's state (application data on the quorum disks)
 * while another request of the same kind is in progress for that volume.
 */
bool rf_client_must_defer(struct rf_control *c, struct client *k);

/* ---- pool_requests.c ---- */

bool rf_verb_uses_pool(uint32_t verb);
bool rf_verb_has_lock_arg(uint32_t verb);
/* Open a session on the client's volume. Returns false after sending an error. */
bool rf_client_open_session(struct rf_control *c, struct client *k, uint64_t id);
/* Serve RF_CTL_SESSION_REATTACH, which gives the connection to the session's old entry. */
void rf_client_reattach_session(struct rf_control *c, struct client *k,
				const struct rf_ctl_request *q);
void rf_client_serve_pool_request(struct rf_control *c, struct client *k,
				  const struct rf_ctl_request *q, size_t data_bytes);
/* Cancel the client's pool request, if it has one. */
void rf_client_leave_pool(struct rf_control *c, const struct client *k);

/* ---- commands.c ---- */

/* Validate a request packet. Returns NULL if it is valid, otherwise an error message. */
const char *rf_request_validate(const struct rf_ctl_request *q, ssize_t bytes);
void rf_request_serve(struct rf_control *c, struct client *k, const struct rf_ctl_request *q,
		      size_t data_bytes);

#endif
