/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inside the control socket: its clients, and what the files of this room do for them. */
#ifndef RF_DAEMON_CONTROL_CLIENT_H
#define RF_DAEMON_CONTROL_CLIENT_H

#include "server.h"
#include "listen.h"

struct client {
	int fd; /* -1 = free seat */
	bool is_root, watch, run;
	int volume;               /* of WATCH (-1 = all) or RUN */
	uint64_t last_request_ns; /* when it came, or asked last */
	uint32_t lost_events, rows;
	bool is_disconnected; /* a send failed for good */
	bool wants_full_rows; /* knows RF_CTL_WHOLE_ROWS */
	bool wants_values;    /* its last status request had RF_CTL_WITH_VALUES */
	/* RESIGN, HANDOVER: waiting for the role to leave; STATE_PUT, WORK_*: for the
	 * commit, or for what the disks say; RELOAD: for the configuration */
	uint32_t waiting_verb; /* verb, 0 = not */
	uint32_t wait_volume;
	char target_name[RF_HOST_BYTES + 24]; /* HANDOVER to the best node: that one */
	uint32_t handover_target;             /* HANDOVER: who should take it */
	uint64_t released_epoch;   /* HANDOVER: this epoch, and its successor is awaited */
	uint64_t wait_deadline_ns; /* 0 = no limit */
	/* Its next request changes a volume while another change is pending there, or
	 * reads one that is being read: it stays unread in the socket until that is
	 * over. */
	bool is_deferred;
	uint32_t deferred_volume;
	/* RUN */
	bool begun;             /* told BEGIN, not yet quiet */
	bool has_pending_event; /* `pending_event` is still to be sent */
	uint64_t epoch;
	struct rf_ctl_event pending_event;
};

struct rf_control {
	struct rf_control_ops ops;
	int epoll, listen, timer, wake_fd;
	int spare_fd;                    /* closed when no other file may be opened */
	char path[RF_LISTEN_PATH_BYTES]; /* "" = not ours to remove */
	uint64_t sequence;
	struct client client[RF_CONTROL_CLIENTS_MAX];
	struct { /* the request at work */
		struct rf_ctl_request q;
		uint8_t data[RF_BLOB_USER_MAX];
	} request;
	struct {
		bool pending; /* a change is being committed */
		bool reading; /* the disks are, for who asked */
		bool cancelled;
		uint64_t epoch;
	} volume[RF_CONTROL_VOLUMES_MAX];
};

/* ---- client.c ---- */

/* Calls of the owner happen only from rf_control_dispatch(): this makes it readable. */
void rf_control_wake(struct rf_control *control);
/* The timer, for who waits with a limit. */
void rf_control_arm_timer(struct rf_control *c);

/* What cannot be sent now is lost (events), kept (BEGIN, END), or ends the client. */
void rf_client_send_done(struct client *k, uint32_t code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
bool rf_client_send_row(void *client, void *row, size_t bytes);
/* 0, -EAGAIN, or the client is to be closed (gone is set). */
int rf_client_send(struct client *k, const void *packet, size_t bytes);
/* BEGIN and END are never lost: the newest one is owed until it can be sent. */
void rf_client_flush_pending(struct rf_control *c, struct client *k);
/* Volume of a request, or -1 and the client was told. */
int rf_client_find_volume(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q);
/* Waits for the end of what it asked for; timeout_ms 0 = for ever. */
void rf_client_start_wait(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q, int volume);

/* ---- checkpoint.c ---- */

void rf_client_save_checkpoint(struct rf_control *c,
			       const struct client *k); /* after any change of it */
int rf_clients_restore(struct rf_control *c);           /* 0 or -errno */

/* ---- client_limit.c ---- */

void rf_client_close(struct rf_control *c, struct client *k);
/* One more connection that stays open (WATCH, RUN) leaves room for those that ask. */
bool rf_client_can_subscribe(const struct rf_control *c);
/* Takes whoever waits at the listening end, or tells him why not. */
void rf_client_accept(struct rf_control *c);

/* ---- replies.c ---- */

void rf_client_begin_if_leader(struct rf_control *c, struct client *k); /* of RUN */
/* Owns or still uses an epoch: a resignation has something to give up. */
bool rf_role_holds_epoch(enum rf_role role);
void rf_control_report_quiet(struct rf_control *c);

/* ---- state_requests.c: what the leader keeps ---- */

bool rf_verb_uses_state(uint32_t verb);
bool rf_verb_modifies_state(uint32_t verb);
void rf_client_serve_state_request(struct rf_control *c, struct client *k,
				   const struct rf_ctl_request *q, size_t data_bytes);
/* The request that waits in the client's socket must wait there. */
bool rf_client_must_defer(struct rf_control *c, struct client *k);

/* ---- commands.c ---- */

/* What is wrong with a packet, or NULL. */
const char *rf_request_validate(const struct rf_ctl_request *q, ssize_t bytes);
void rf_request_serve(struct rf_control *c, struct client *k, const struct rf_ctl_request *q,
		      size_t data_bytes);

#endif
