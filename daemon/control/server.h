/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The server for the control socket. ringfence/control.h defines the protocol.
 *
 * All sockets and timers of the server are behind one descriptor. When rf_control_fd() is
 * readable, call rf_control_dispatch(). The daemon identifies volumes by an index below
 * RF_CONTROL_VOLUMES_MAX.
 *
 * rf_control_on_role_change(), rf_control_broadcast_event() and rf_control_cancel() make no
 * callback that changes the daemon's state, so they can be called during a step of the core.
 */
#ifndef RF_DAEMON_CONTROL_SERVER_H
#define RF_DAEMON_CONTROL_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/control.h"

/* The fuzzer defines lower limits so that it can reach them. */
#ifndef RF_CONTROL_CLIENTS_MAX
#define RF_CONTROL_CLIENTS_MAX 320u
/* The limit for WATCH and RUN clients allows one client per volume, plus a reserve. */
#define RF_CONTROL_SUBSCRIBERS_MAX 288u
#endif
#define RF_CONTROL_VOLUMES_MAX 256u

struct rf_control;

/* Send one row of a reply. Returns false if the client has disconnected or does not read. */
typedef bool (*rf_control_row_fn)(void *client, void *row, size_t bytes);
/* Produce all rows of a reply by calling `row` once for each. */
typedef void rf_control_rows_fn(void *ctx, rf_control_row_fn row, void *client);

struct rf_control_role_info {
	enum rf_role role;
	/* The ID of this node, and the reason why it became leader (RF_CAUSE_*). */
	uint32_t node, cause;
	/* The values for the BEGIN event. They are 0 unless this node leads. */
	uint64_t epoch, incarnation, deadline_ns;
};

/*
 * The state that a restarted daemon needs to take over the listening socket and the connected
 * clients.
 */
struct rf_control_checkpoint {
	uint64_t sequence; /* Sequence number of the last event. */
	int32_t listen;    /* The listening socket, or -1 if there is none. */
	struct rf_client_checkpoint {
		uint64_t epoch;
		/*
		 * An fd of -1 marks an unused entry. A volume of -1 means all volumes, or no
		 * subscription.
		 */
		int32_t fd, volume;
		bool is_root, watch, run, begun;
	} client[RF_CONTROL_CLIENTS_MAX];
};

struct rf_control_ops {
	void *ctx;
	/* Return the index of the volume with this name, or -ENOENT. */
	int (*find_volume)(void *ctx, const char *volume);
	/* Return the name of the volume with this index. */
	const char *(*volume_name)(void *ctx, uint32_t volume);
	/* Get the current role of this node for a volume. */
	void (*get_role)(void *ctx, uint32_t volume, struct rf_control_role_info *now);
	/*
	 * Check whether `node` could take over the volume now. For RESIGN, `node` is 0, which
	 * means any node. Returns an exit code. If it is not 0, `text` contains the reason.
	 */
	uint32_t (*check_handover_target)(void *ctx, uint32_t volume, uint32_t node,
					  char text[RF_CTL_TEXT_BYTES]);
	/*
	 * Choose the best node for a handover that names no target. Returns 0 with the node's
	 * name in `text`, or another exit code with the reason in `text`.
	 */
	uint32_t (*pick_handover_target)(void *ctx, uint32_t volume, uint32_t *node,
					 char text[RF_CTL_TEXT_BYTES]);
	/*
	 * Send the status rows. `volume` is -1 for the complete status, RF_CONTROL_FENCES for
	 * the fence rows, or the index of a single volume.
	 */
	void (*status)(void *ctx, int volume, rf_control_row_fn row, void *client);
	/*
	 * Execute an administrative request. Returns 0 or -errno. For RESIGN and HANDOVER, an
	 * error means that the request was refused. PAUSE and RESUME always take effect, and an
	 * error means that the change could not be saved for a restart.
	 */
	int (*admin)(void *ctx, uint32_t verb, uint32_t volume, uint32_t node);
	/*
	 * Called after rf_control_cancel(), once all RUN clients of the epoch have stopped
	 * their commands.
	 */
	void (*on_quiet)(void *ctx, uint32_t volume, uint64_t epoch);
	/*
	 * Serve STATE_GET or WORK_LIST by sending the committed data as rows. Returns an exit
	 * code with a message in `text`, or RF_CONTROL_PENDING. In the latter case, the daemon
	 * calls rf_control_finish_read() after this callback has returned.
	 */
	uint32_t (*read_state)(void *ctx, const struct rf_ctl_request *request, uint32_t volume,
			       rf_control_row_fn row, void *client,
			       char text[RF_CTL_TEXT_BYTES]);
	/*
	 * Serve STATE_PUT, WORK_BEGIN or WORK_END. `data` is the payload of the request.
	 * Returns an exit code with a message in `text`, or RF_CONTROL_PENDING. In the latter
	 * case, the daemon calls rf_control_finish_commit(), possibly before this callback
	 * returns. The server starts only one change per volume at a time.
	 */
	uint32_t (*change_state)(void *ctx, const struct rf_ctl_request *request,
				 uint32_t volume, const void *data, size_t bytes,
				 char text[RF_CTL_TEXT_BYTES]);
	/*
	 * Start a configuration reload. Returns 0, or -errno if it cannot start. The daemon
	 * reports the result with rf_control_send_reload_row() and rf_control_finish_reload().
	 */
	int (*reload)(void *ctx);
	/*
	 * These callbacks send the metrics, the corrupt records on the quorum disks, and the
	 * cluster keys with any key mismatches. A NULL callback produces an empty reply.
	 */
	rf_control_rows_fn *metrics, *damage, *keys;
	/* Send the DEVICE rows of a volume. A NULL callback produces an empty reply. */
	void (*devices)(void *ctx, uint32_t volume, rf_control_row_fn row, void *client);
	/*
	 * The restart checkpoint, or NULL. The server restores its clients from the checkpoint
	 * when it opens, and then keeps the checkpoint up to date.
	 */
	struct rf_control_checkpoint *checkpoint;
};

#define RF_CONTROL_PENDING UINT32_MAX
#define RF_CONTROL_FENCES (-2)

/*
 * Create the control socket (mode 0660, group `gid`) and its directory (mode 0755). A `gid` of
 * -1 keeps the group of the process. A stale socket is replaced. Returns 0, or -errno with a
 * message in `err`. The error is -EADDRINUSE if the socket is in use. The server allocates no
 * memory after this call.
 */
int rf_control_open(struct rf_control **control, const char *path, gid_t gid,
		    const struct rf_control_ops *ops, char *err, size_t err_bytes);
void rf_control_close(struct rf_control *control);
int rf_control_fd(const struct rf_control *control);
void rf_control_dispatch(struct rf_control *control);

/*
 * A change of role or leader. rf_control_on_role_change() notifies WATCH clients, answers
 * pending RESIGN requests, and sends BEGIN to RUN clients if the new role is ACTIVE.
 * `incarnation` and `deadline_ns` are used only for BEGIN.
 */
struct rf_control_role_change {
	uint32_t volume, node, prev_node, cause;
	enum rf_role role, prev_role;
	uint64_t epoch, prev_epoch, incarnation, deadline_ns;
};
void rf_control_on_role_change(struct rf_control *control,
			       const struct rf_control_role_change *change);
/*
 * Return true if this node has released the volume and a HANDOVER client still waits for the
 * next leader. The daemon must then call rf_control_on_next_leader() once that leader is
 * active.
 */
bool rf_control_awaits_next_leader(const struct rf_control *control, uint32_t volume);
void rf_control_on_next_leader(struct rf_control *control, uint32_t volume, uint32_t node,
			       uint64_t epoch);
/*
 * Send an event to all WATCH clients. This function fills in the header and the fields
 * sequence, unix_ns and lost.
 */
void rf_control_broadcast_event(struct rf_control *control, struct rf_ctl_event *event);
/* Report the result of the volume's pending state change to the client that requested it. */
void rf_control_finish_commit(struct rf_control *control, uint32_t volume, uint32_t code,
			      const char *text);
/*
 * Report that the volume's state has been read from disk. The server calls ops.read_state again
 * to answer each waiting client.
 */
void rf_control_finish_read(struct rf_control *control, uint32_t volume);
/* Send one result row, or the final reply, to all clients that wait for a RELOAD. */
void rf_control_send_reload_row(struct rf_control *control, const struct rf_ctl_change *row);
void rf_control_finish_reload(struct rf_control *control, uint32_t code, const char *text);
/*
 * Send END to the volume's RUN clients, because the gate of this epoch is closed. An epoch of 0
 * means any epoch. rf_control_dispatch() calls ops.on_quiet once all of these clients have
 * stopped their commands, also if there are none.
 */
void rf_control_cancel(struct rf_control *control, uint32_t volume, uint64_t epoch);

/* ---- daemon restart (saved_clients.c) ---- */

/* Return true if no client is waiting for a reply. */
bool rf_control_is_idle(const struct rf_control *control);
/*
 * Save the clients immediately before the daemon exits for a restart. Besides subscribers, this
 * includes clients that have connected but not yet sent a request.
 */
void rf_control_save_all_clients(struct rf_control *control);
/*
 * Send any BEGIN events that the previous daemon did not deliver. Call this once the roles have
 * been restored.
 */
void rf_control_on_resumed(struct rf_control *control);

#endif
