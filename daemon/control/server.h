/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The server of the control socket (ringfence/control.h).
 *
 * One descriptor stands for everything in here: when rf_control_fd() is
 * readable, call rf_control_dispatch(). Timers of its own are in it too. Volumes
 * are known by an index of the owner's choice, below RF_CONTROL_VOLUMES_MAX.
 * No call of the owner is made from inside rf_control_on_role_change(), _event() or
 * _cancel(): they may be used within a step of the core.
 */
#ifndef RF_DAEMON_CONTROL_SERVER_H
#define RF_DAEMON_CONTROL_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/control.h"

#ifndef RF_CONTROL_CLIENTS_MAX /* fewer for a fuzzer, which fills them all */
#define RF_CONTROL_CLIENTS_MAX 320u
/* Clients in WATCH or RUN: one for each volume, and some more. */
#define RF_CONTROL_SUBSCRIBERS_MAX 288u
#endif
#define RF_CONTROL_VOLUMES_MAX 256u

struct rf_control;

/* Rows go out through this; false: the client is gone or does not read. */
typedef bool (*rf_control_row_fn)(void *client, void *row, size_t bytes);
/* Gives row() all there is. */
typedef void rf_control_rows_fn(void *ctx, rf_control_row_fn row, void *client);

struct rf_control_role_info {
	enum rf_role role;
	uint32_t node, cause;                     /* of this host; why it leads, RF_CAUSE_* */
	uint64_t epoch, incarnation, deadline_ns; /* as in BEGIN; 0 unless leading */
};

/* What the next daemon needs to go on with the socket and those who stay connected. */
struct rf_control_checkpoint {
	uint64_t sequence; /* of events */
	int32_t listen;    /* -1 = none, as for each seat */
	struct rf_client_checkpoint {
		uint64_t epoch;
		int32_t fd, volume; /* -1 = all, or none */
		bool is_root, watch, run, begun;
	} client[RF_CONTROL_CLIENTS_MAX];
};

struct rf_control_ops {
	void *ctx;
	/* Index of a volume name, or -ENOENT. */
	int (*find_volume)(void *ctx, const char *volume);
	/* Name of an index. */
	const char *(*volume_name)(void *ctx, uint32_t volume);
	/* What this node is on the volume now. */
	void (*get_role)(void *ctx, uint32_t volume, struct rf_control_role_info *now);
	/* HANDOVER: could this node take the volume now? RESIGN (node 0): could anybody?
	 * Exit code; why not in text. */
	uint32_t (*check_handover_target)(void *ctx, uint32_t volume, uint32_t node,
					  char text[RF_CTL_TEXT_BYTES]);
	/* HANDOVER to node 0: who is the best one? Its name in text; else as above. */
	uint32_t (*pick_handover_target)(void *ctx, uint32_t volume, uint32_t *node,
					 char text[RF_CTL_TEXT_BYTES]);
	/* Give row() all rows of STATUS (volume = -1), of FENCES (RF_CONTROL_FENCES), or the
	 * one of a volume. */
	void (*status)(void *ctx, int volume, rf_control_row_fn row, void *client);
	/* RESIGN, HANDOVER (volume, node): 0, or -errno: refused. PAUSE, RESUME: done; 0,
	 * or -errno: it cannot be remembered. */
	int (*admin)(void *ctx, uint32_t verb, uint32_t volume, uint32_t node);
	/* All RUN clients of this epoch are quiet, after rf_control_cancel(). */
	void (*on_quiet)(void *ctx, uint32_t volume, uint64_t epoch);
	/* STATE_GET, WORK_LIST: give row() what is committed. Exit code; why in text. Or
	 * RF_CONTROL_PENDING, and rf_control_finish_read() follows, not from within. */
	uint32_t (*read_state)(void *ctx, const struct rf_ctl_request *request, uint32_t volume,
			       rf_control_row_fn row, void *client,
			       char text[RF_CTL_TEXT_BYTES]);
	/* STATE_PUT, WORK_BEGIN, WORK_END; data is what stands behind the request. An
	 * exit code and text, or RF_CONTROL_PENDING: rf_control_finish_commit() follows,
	 * perhaps from within. Not called while a change of the volume is pending. */
	uint32_t (*change_state)(void *ctx, const struct rf_ctl_request *request,
				 uint32_t volume, const void *data, size_t bytes,
				 char text[RF_CTL_TEXT_BYTES]);
	/* RELOAD: rf_control_send_reload_row() and rf_control_finish_reload() follow, for all
	 * that wait. 0 or -errno: it cannot be done. */
	int (*reload)(void *ctx);
	/* What is wrong on the quorum disks; the keys of this host, and whose are not
	 * accepted. NULL: there is nothing to say. */
	rf_control_rows_fn *metrics, *damage, *keys;
	/* Give row() the DEVICE rows of a volume. NULL: there are none. */
	void (*devices)(void *ctx, uint32_t volume, rf_control_row_fn row, void *client);
	/* What is in it at the start is taken over; it is kept as things are. May be NULL. */
	struct rf_control_checkpoint *checkpoint;
};

#define RF_CONTROL_PENDING UINT32_MAX
#define RF_CONTROL_FENCES (-2)

/*
 * Creates the socket directory (0755) and the socket (0660, root and gid; gid -1 =
 * the process's). A stale socket is replaced, a live one refused (-EADDRINUSE).
 * 0, or -errno and one line in err. Allocates once.
 */
int rf_control_open(struct rf_control **control, const char *path, gid_t gid,
		    const struct rf_control_ops *ops, char *err, size_t err_bytes);
void rf_control_close(struct rf_control *control);
int rf_control_fd(const struct rf_control *control);
void rf_control_dispatch(struct rf_control *control);

/* This node's role changed: tells WATCH clients, begins RUN clients when ACTIVE
 * (incarnation, deadline_ns: for BEGIN), answers RESIGN. */
struct rf_control_role_change {
	uint32_t volume, node, prev_node, cause;
	enum rf_role role, prev_role;
	uint64_t epoch, prev_epoch, incarnation, deadline_ns;
};
void rf_control_on_role_change(struct rf_control *control,
			       const struct rf_control_role_change *change);
/* HANDOVER is answered when the next one leads. Does a client wait for that, now that this
 * node has left? Then tell who it is, once he is active. */
bool rf_control_awaits_next_leader(const struct rf_control *control, uint32_t volume);
void rf_control_on_next_leader(struct rf_control *control, uint32_t volume, uint32_t node,
			       uint64_t epoch);
/* Any other event for WATCH clients; head, sequence, unix_ns and lost are filled in. */
void rf_control_broadcast_event(struct rf_control *control, struct rf_ctl_event *event);
/* The change that was pending on this volume ended. */
void rf_control_finish_commit(struct rf_control *control, uint32_t volume, uint32_t code,
			      const char *text);
/* What was asked to be read is there: ops.read is called for all who wait for it, and
 * answers them. */
void rf_control_finish_read(struct rf_control *control, uint32_t volume);
/* To whoever waits for a RELOAD: a row, and the end. */
void rf_control_send_reload_row(struct rf_control *control, const struct rf_ctl_change *row);
void rf_control_finish_reload(struct rf_control *control, uint32_t code, const char *text);
/* The gate of this epoch is shut: END to its RUN clients; ops.quiet follows when all
 * of them are quiet (from rf_control_dispatch(), also when there are none). epoch 0 =
 * whatever runs. */
void rf_control_cancel(struct rf_control *control, uint32_t volume, uint64_t epoch);

/* ---- over a restart of the daemon (checkpoint.c) ---- */

bool rf_control_is_idle(const struct rf_control *control); /* nobody waits for an answer */
/* Right before the end: not only those who stay, also those who have yet to ask. */
void rf_control_save_all_clients(struct rf_control *control);
/* Roles are known again: BEGIN to whom the last daemon owed it. */
void rf_control_on_resumed(struct rf_control *control);

#endif
