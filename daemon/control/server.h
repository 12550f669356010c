/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The server for the daemon's control socket. ringfence/control.h defines the protocol.
 *
 * One epoll descriptor, rf_control_fd(), covers all sockets and timers of the server. Call
 * rf_control_dispatch() when it is readable. Volumes are identified by an index below
 * RF_CONTROL_VOLUMES_MAX.
 *
 * rf_control_on_role_change(), rf_control_broadcast_event() and rf_control_cancel() never
 * change the daemon's state through a callback. They are therefore safe to call while the
 * protocol core is processing an event.
 */
#ifndef RF_DAEMON_CONTROL_SERVER_H
#define RF_DAEMON_CONTROL_SERVER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/annex.h"
#include "ringfence/fence.h"
#include "ringfence/supervision.h"

/*
 * The fuzz test overrides these connection limits with lower values, so that it can reach them.
 */
#ifndef RF_CONTROL_CLIENTS_MAX
#define RF_CONTROL_CLIENTS_MAX 2048u
/*
 * The number of slots, which are the entries of the checkpoint. Only a subscriber needs one:
 * `ringfence events`, `ringfence run` or a session of a pool.
 */
#define RF_CONTROL_SLOTS 320u
/* Sessions leave the remaining slots to volumes. */
#define RF_CONTROL_SESSIONS_MAX 288u
#endif
#define RF_CONTROL_VOLUMES_MAX 256u

struct rf_control;

/* Send one row of a reply. Returns false if the client has disconnected or does not read. */
typedef bool (*rf_control_row_fn)(void *client, void *row, size_t bytes);
/*
 * Produce the rows of step `step` of a streamed reply. The steps count from 0, and the event
 * loop runs between them. A step sends at most about 200 small rows. Returns false, without
 * sending rows, after the last step.
 */
typedef bool rf_control_step_fn(void *ctx, uint32_t step, rf_control_row_fn row, void *client);
/* Produce the rows of a short reply about one volume. */
typedef void rf_control_volume_fn(void *ctx, uint32_t volume, rf_control_row_fn row,
				  void *client);

struct rf_control_role_info {
	enum rf_role role;
	/* The ID of this node, and the reason why it became leader (RF_CAUSE_*). */
	uint32_t node, cause;
	/*
	 * The leader's epoch, the ID of this daemon run (incarnation) and the lease deadline. A
	 * `ringfence run` client receives them when it may start its command. They are 0 unless
	 * this node is the leader.
	 */
	uint64_t epoch, incarnation, deadline_ns;
	uint64_t prev_epoch; /* The epoch before this leadership; 0 = none. */
	uint32_t prev_node;  /* The owner of that epoch. */
	bool is_stopping;    /* The orderly stop has begun, so no client may start its work. */
};

/*
 * The state that a restarted daemon needs to take over the listening socket and the connected
 * clients.
 */
struct rf_control_checkpoint {
	uint64_t sequence; /* Sequence number of the last event that was sent to clients. */
	int32_t listen;    /* The listening socket, or -1 if there is none. */
	struct rf_client_checkpoint {
		uint64_t epoch;
		/*
		 * The client's socket (-1 if this entry is unused), and the index of the volume
		 * that the client subscribed to (-1 for all volumes or no subscription).
		 */
		int32_t fd, volume;
		bool is_root, watch, run, begun, is_guard;
	} client[RF_CONTROL_SLOTS];
};

struct rf_control_ops {
	void *ctx;
	/* Return the index of the volume with this name, or -ENOENT. */
	int (*find_volume)(void *ctx, const char *volume);
	/* Returns true if the index belongs to a pool. The callback is optional. */
	bool (*is_pool)(void *ctx, uint32_t volume);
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
	/* Return a bit for each obstacle of `node`, or of all standbys if that is 0. */
	uint64_t (*get_obstacles)(void *ctx, uint32_t volume, uint32_t node);
	/*
	 * Return RF_EXIT_IO, with the cause in `text`, if the orderly stop of `epoch` has
	 * failed. The callback is optional.
	 */
	uint32_t (*get_stop_result)(void *ctx, uint32_t volume, uint64_t epoch,
				    char text[RF_CTL_TEXT_BYTES]);
	/* Answer RF_CTL_MOVE. The callback is NULL while the daemon waits for its storage. */
	uint32_t (*move)(void *ctx, uint32_t volume, const struct rf_ctl_request *request,
			 char text[RF_CTL_TEXT_BYTES]);
	/* Answer RF_CTL_SERVICE. The callback is NULL whenever `move` is. */
	uint32_t (*request_service)(void *ctx, uint32_t volume, uint64_t epoch,
				    const struct rf_service_request *request,
				    char text[RF_CTL_TEXT_BYTES]);
	/* Answer RF_CTL_SUPERVISE with a report, and without one. Both are NULL if `move` is.
	 */
	uint32_t (*supervise)(void *ctx, uint32_t volume,
			      const struct rf_service_report *report,
			      struct rf_service_orders *orders, char text[RF_CTL_TEXT_BYTES]);
	void (*end_round)(void *ctx);
	/*
	 * Start RF_CTL_MAP. Returns an exit code with a message in `text`, or
	 * RF_CONTROL_PENDING if rf_control_finish_map() follows later. The callback is NULL if
	 * `move` is.
	 */
	uint32_t (*request_map)(void *ctx, uint32_t volume, uint64_t epoch,
				const struct rf_fence_map *map, char text[RF_CTL_TEXT_BYTES]);
	/* Answer RF_CTL_LEAVE with an exit code. The callback is optional. */
	uint32_t (*leave)(void *ctx);
	/* Answer RF_CTL_STATUS for the whole daemon, RF_CTL_CLUSTER and RF_CTL_METRICS. */
	rf_control_step_fn *status, *cluster, *metrics;
	/*
	 * Answer RF_CTL_STATUS for one volume, RF_CTL_VOLUME and RF_CTL_DEVICES. A NULL
	 * callback produces an empty reply.
	 */
	rf_control_volume_fn *volume_status, *lease, *devices;
	/*
	 * Execute an administrative request. Returns 0 or -errno. For RESIGN and HANDOVER, an
	 * error means that the request was refused. PAUSE and RESUME always take effect. For
	 * them, an error means that the new state was not saved and will not survive a daemon
	 * restart. The exception is -EBUSY, with which a drained node refuses to resume.
	 */
	int (*admin)(void *ctx, uint32_t verb, uint32_t volume, uint32_t node);
	/*
	 * Called after rf_control_cancel(), once every `ringfence run` client has stopped the
	 * command that it started in this epoch.
	 */
	void (*on_quiet)(void *ctx, uint32_t volume, uint64_t epoch);
	/*
	 * Answer a request to read the volume's committed state (STATE_GET) or its unfinished
	 * work (WORK_LIST). Returns an exit code with a message in `text`, or
	 * RF_CONTROL_PENDING if the quorum disks must be read first. The daemon then calls
	 * rf_control_finish_read() after this callback has returned.
	 */
	uint32_t (*read_state)(void *ctx, const struct rf_ctl_request *request, uint32_t volume,
			       rf_control_row_fn row, void *client,
			       char text[RF_CTL_TEXT_BYTES]);
	/*
	 * Start a change of the volume's committed state (STATE_PUT) or work list (WORK_BEGIN,
	 * WORK_END). `data` is the payload of the request. The server starts only one change
	 * per volume at a time.
	 *
	 * Returns an exit code with a message in `text`, or RF_CONTROL_PENDING. For a pending
	 * change, the daemon calls rf_control_finish_commit(), possibly before this callback
	 * returns.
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
	 * The next six callbacks serve pools, and are NULL while the daemon waits for its
	 * storage. They identify a session by its slot, and the connection of a request by an
	 * index below RF_CONTROL_CLIENTS_MAX.
	 *
	 * Open a session. Returns false if the volume or the ID is invalid.
	 */
	bool (*open_session)(void *ctx, uint32_t slot, uint32_t volume, uint64_t id,
			     uint32_t pid);
	/* Return the slot of a session that can reconnect, or -1. */
	int (*find_session)(void *ctx, uint32_t volume, uint64_t id);
	/*
	 * Return false to keep a disconnected session of the volume, and thus its locks. The
	 * server repeats the call after rf_control_wake().
	 */
	bool (*may_close_session)(void *ctx, uint32_t slot, uint32_t volume);
	void (*close_session)(void *ctx, uint32_t slot, uint32_t volume);
	/* Start a request. The daemon calls rf_control_finish_request() at once or later. */
	void (*serve_pool_request)(void *ctx, uint32_t client,
				   const struct rf_ctl_request *request,
				   const struct rf_ctl_lock_arg *lock);
	/* Discard the pending request after a disconnect or a timeout. */
	void (*drop_pool_client)(void *ctx, uint32_t client);
	/*
	 * The list of clients that is preserved across a daemon restart, or NULL.
	 * rf_control_open() restores the clients of the control socket from this list, and the
	 * control server then keeps the list up to date.
	 */
	struct rf_control_checkpoint *checkpoint;
};

#define RF_CONTROL_PENDING UINT32_MAX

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
 * Wake the event loop, so that it calls rf_control_dispatch(). The control server calls back
 * into the daemon only from that function.
 */
void rf_control_wake(struct rf_control *control);

/*
 * Describes a change of this node's role for a volume, or a change of the volume's leader. With
 * this information, rf_control_on_role_change() does the following:
 * - It notifies the clients that subscribed to events.
 * - It answers pending requests to resign.
 * - If this node became the active leader, it lets `ringfence run` clients start their
 *   commands.
 */
struct rf_control_role_change {
	uint32_t volume, node, prev_node, cause;
	enum rf_role role, prev_role;
	/* The highest known epoch of the volume after and before the change. */
	uint64_t epoch, prev_epoch;
	uint64_t own_epoch; /* The last epoch that this node won, or 0. */
};
void rf_control_on_role_change(struct rf_control *control,
			       const struct rf_control_role_change *change);
/*
 * Return true if this node has given up the leadership of the volume and a `ringfence handover`
 * client is still waiting for the next leader. The daemon must then call
 * rf_control_on_next_leader() once that leader is active.
 */
bool rf_control_awaits_next_leader(const struct rf_control *control, uint32_t volume);
void rf_control_on_next_leader(struct rf_control *control, uint32_t volume, uint32_t node,
			       uint64_t epoch);
/*
 * Send an event to all clients that subscribed to events. This function fills in the header and
 * the fields sequence, unix_ns and lost.
 */
void rf_control_broadcast_event(struct rf_control *control, struct rf_ctl_event *event);
/*
 * Report the result of a commit of the volume's state (application data on the quorum disks) to
 * the client that requested the commit.
 */
void rf_control_finish_commit(struct rf_control *control, uint32_t volume, uint32_t code,
			      const char *text);
/*
 * Notify the control server that the volume's committed state has been read from the quorum
 * disks. The server then answers each waiting client through the callback ops.read_state.
 */
void rf_control_finish_read(struct rf_control *control, uint32_t volume);
/* Send the fencer's result to the client that waits for a map of the volume. */
void rf_control_finish_map(struct rf_control *control, uint32_t volume, uint32_t code,
			   const char *text);
/* Send one result row, or the final reply, to all clients that wait for a RELOAD. */
void rf_control_send_reload_row(struct rf_control *control, const struct rf_ctl_change *row);
void rf_control_finish_reload(struct rf_control *control, uint32_t code, const char *text);
/*
 * Ask the volume's `ringfence run` clients to stop their commands, because this node's
 * leadership in `epoch` is ending. An epoch of 0 means any epoch. Once no command is running,
 * rf_control_dispatch() notifies the daemon through the callback ops.on_quiet. It also does so
 * if the volume had no such clients.
 */
void rf_control_cancel(struct rf_control *control, uint32_t volume, uint64_t epoch);
/*
 * Work like rf_control_cancel() with the epoch 0, but notify the clients that the gate stays
 * open until `deadline_ns`.
 */
void rf_control_request_stop(struct rf_control *control, uint32_t volume, uint64_t deadline_ns);
/*
 * Send SIGKILL to the process of each such client that has not stopped. The sessions of a pool
 * are spared, because a program such as lvmlockd may serve other pools too.
 */
void rf_control_kill_clients(struct rf_control *control, uint32_t volume);

/* ---- pools (pool_requests.c) ---- */

/* Send one row, or the final reply, to a client that has a pending pool request. */
void rf_control_send_row(struct rf_control *control, uint32_t client, void *row, size_t bytes);
void rf_control_finish_request(struct rf_control *control, uint32_t client, uint32_t code,
			       const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Return true if the client has not read all rows that were sent to it. */
bool rf_control_has_unread_rows(const struct rf_control *control, uint32_t client);
/* Send a row together with a descriptor, which stays open. */
void rf_control_send_fd(struct rf_control *control, uint32_t client, void *row, size_t bytes,
			int fd);
/* Return the descriptor of the request that is being served, or -1. The caller closes it. */
int rf_control_take_fd(struct rf_control *control);
/* Return the process that has opened the connection, or 0 if it is not visible. */
uint32_t rf_control_get_pid(const struct rf_control *control, uint32_t client);
/* Return true if the slot has a client that has registered with RUN or SESSION. */
bool rf_control_is_run_client(const struct rf_control *control, uint32_t slot);
/* Return true if that client has begun its work, and has not confirmed its stop. */
bool rf_control_has_begun(const struct rf_control *control, uint32_t slot);
/* Return true if the server would refuse a further session. */
bool rf_control_is_full(struct rf_control *control);
/* Give an unused slot to the disconnected client of a session that has begun in `epoch`. */
void rf_control_restore_session(struct rf_control *control, uint32_t slot, uint32_t volume,
				uint64_t epoch);

/* ---- daemon restart (saved_clients.c) ---- */

/* Return true if no client is waiting for a reply. A client that reads slowly does not count.
 */
bool rf_control_is_idle(const struct rf_control *control);
/*
 * Save the clients immediately before the daemon exits for a restart. Besides subscribers, this
 * includes clients that have connected but not yet sent a request.
 */
void rf_control_save_all_clients(struct rf_control *control);
/*
 * After a daemon restart, send the BEGIN events that the previous daemon had not yet delivered.
 * A BEGIN event makes a `ringfence run` client start its command. Call this once the node's
 * roles have been restored.
 */
void rf_control_on_resumed(struct rf_control *control);

#endif
