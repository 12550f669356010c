/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The target plugin, inside. One file per noun:
 *
 *   plugin.c       nbdkit's callbacks, parameters, start
 *   export.c       opening and closing exports: who may have which connection
 *   volume.c       a volume's devices, its floor at the start, its shut memory
 *   descriptor.c   which volume of the area a parameter names, and its device's identity
 *   restart.c      whether an epoch continues after a restart
 *   cache.c        when the page cache is dropped
 *   reconnect.c    late writes of a connection that was replaced
 *   monitor.c      ending an epoch that the claim region shows to be over
 *   data.c         reads, writes, zeroes, trims, flushes of a volume
 *   sync.c         syncs, and that one of them failed
 *   write_loss.c   what is said and remembered of that
 *   state_dir.c    the files of state-dir
 *   identity.c     the identity that distinguishes this server from others
 *   epoch_lock.c   which epoch may write; the lock that proves a switch
 *   claim_read.c   what the disks say about an epoch
 *   quorum_export.c  which write to the quorum area may pass
 *   served_area.c  the quorum area that the threads share
 *   migrate.c      an area that is changed meanwhile
 *   connection.c   TCP keepalive, and closing connections at shutdown
 *   reject_log.c   counters of refusals and their log lines
 *   stat.c         the text of the stat export
 */
#ifndef RF_FENCE_NBDKIT_PLUGIN_H
#define RF_FENCE_NBDKIT_PLUGIN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/format/codec.h"
#include "ringfence/key.h"

#include "served_area.h"
#include "claim_read.h"
#include "sync.h"
#include "epoch_lock.h"
#include "write_loss.h"
#include "quorum_export.h"

/* Why something was refused: index of the counters, name in log and stat. */
enum rf_refusal {
	RF_REFUSE_NONE = 0,
	RF_REFUSE_NAME,       /* not a connection name */
	RF_REFUSE_KEY,        /* signed under a key that is not accepted */
	RF_REFUSE_MAC,        /* signature wrong */
	RF_REFUSE_AREA,       /* another area's name */
	RF_REFUSE_VOLUME,     /* volume (quorum: disk) is not served here */
	RF_REFUSE_NODE,       /* node id beyond the area's, or epoch 0 */
	RF_REFUSE_STALE,      /* a newer epoch rules */
	RF_REFUSE_OTHER,      /* the epoch belongs to another node or incarnation */
	RF_REFUSE_ENDED,      /* that epoch was shut here */
	RF_REFUSE_SUPERSEDED, /* the disk says a later epoch exists */
	RF_REFUSE_RELEASED,   /* the disk says its owner has left */
	RF_REFUSE_NOT_OWNER,  /* the disk does not say that it owns the epoch */
	RF_REFUSE_CLOSED,     /* its slot does not show an open gate */
	RF_REFUSE_UNREADABLE, /* the claim region could not be read */
	RF_REFUSE_SYNC,       /* the device lost writes, or what must be remembered is not */
	RF_REFUSE_WRITE,      /* a write of a connection that may not (any more) */
	RF_REFUSE_ZERO,
	RF_REFUSE_TRIM,
	RF_REFUSE_FLUSH,
	RF_REFUSE_READ,
	RF_REFUSE_QUORUM_SHAPE, /* quorum area: enum rf_quorum_verdict */
	RF_REFUSE_QUORUM_READONLY,
	RF_REFUSE_QUORUM_NOT_OWN,
	RF_REFUSE_QUORUM_INVALID,
	RF_REFUSE_QUORUM_ROLLBACK,
	RF_REFUSE_DISK_ROLLBACK, /* stale, and the quorum disk is: it knows no newer epoch */
	RF_REFUSE_REPLACED,      /* a write on a connection that a newer one has replaced */
	RF_REFUSE_COUNT
};

struct rf_reject_counters {
	atomic_ullong count[RF_REFUSE_COUNT];
	atomic_llong logged_ns[RF_REFUSE_COUNT];
};

struct rf_device {
	char *path;
	int fd;
	uint64_t offset_bytes, bytes;
	struct rf_sync sync;
	atomic_ullong newest_writer; /* highest serial of a connection that wrote; 0 = none */
};

struct rf_cache {
	atomic_ullong epoch; /* for which the page cache is valid; 0 = none */
	pthread_mutex_t update_lock;
	pthread_rwlock_t read_lock; /* shared during reads, exclusive while pages are dropped */
};

/* The position of a data connection among the writers of its device. */
struct rf_writer {
	uint64_t serial; /* connections are numbered from 1 in the order of opening */
	atomic_ullong checked_serial; /* newest_writer at the last check; 0 = never checked */
	atomic_bool is_replaced;      /* all further writes are refused */
	pthread_mutex_t lock;
};

/* All its devices stand behind one latch. */
struct rf_volume {
	const char *name, *path; /* parameter; path: one, or several with commas */
	uint32_t number, devices;
	struct rf_device *device;
	uint64_t identity; /* of this server as the volume's enforcement point; never 0 */
	/* Epochs up to here may have been served, and ended, before this start.
	 * UINT64_MAX: not known yet, as long as the disks cannot be read in full. */
	atomic_ullong pre_start_epoch;
	atomic_ullong recorded_epoch; /* in state-dir, as served */
	pthread_mutex_t record_lock;
	bool has_served_record; /* state-dir had a `.served` file at the start */
	uint64_t synced_epoch;  /* the epoch that the previous server left synced; 0 = none */
	bool is_wrong_device;   /* the identity differs, but the area is not strict */
	struct rf_cache cache;
	struct rf_epoch_lock epoch_lock;
	struct rf_sync *sync; /* of the first device */
	struct rf_write_loss write_loss;
	atomic_ullong admitted, switches, closes, last_switch_us;
	atomic_uint connections;
	struct rf_reject_counters refused;
};

struct rf_target {
	struct rf_config_area area_paths;        /* from area= */
	struct rf_served_area initial;           /* the area as it was at the start */
	struct rf_served_area *_Atomic new_area; /* the newest since; NULL = none */
	const char *key_path, *state_dir;
	bool reads_refused;      /* reads of a stale connection */
	bool disks_unresponsive; /* at the start no majority of the disks answered */
	bool is_single_writer;   /* writers=one */
	const char *accepted_device[RF_VOLUMES_MAX]; /* identities from accept-device= */
	unsigned accepted_devices;
	unsigned volumes;
	struct rf_volume *volume;
	struct rf_reject_counters refused; /* before a volume was known, and quorum */
};

/* Return true if the area requires that unsafe setups are refused. */
static inline bool rf_target_is_strict(const struct rf_target *t)
{
	return t->initial.area.super.compat & RF_COMPAT_STRICT;
}

/* An open export. */
struct rf_export {
	struct rf_target *target;
	struct rf_conn conn;
	struct rf_owner owner;
	struct rf_volume *volume;   /* data, shut, stat */
	struct rf_device *device;   /* of that */
	const struct rf_area *area; /* quorum */
	uint32_t disk;              /* quorum: the index of the disk */
	struct rf_writer writer;    /* data */
};

/* export.c. NULL: refused, counted and logged. */
struct rf_export *rf_export_open(struct rf_target *t, const char *name);
void rf_export_close(struct rf_export *e);

/* migrate.c. The area of now; good for ever. Looks for a founded successor and takes it. Is the
 * one with this rf_uuid_short() that of now, or could it be? */
struct rf_served_area *rf_migrate_current_area(struct rf_target *t);
void rf_migrate_refresh_area(struct rf_target *t);
bool rf_migrate_can_reach(struct rf_target *t, uint64_t area);
/* rf_claim_read() there; o NULL: rf_claim_read_facts(). */
void rf_migrate_read_claim(struct rf_target *t, uint32_t volume, const struct rf_owner *o,
			   bool need_open, struct rf_claim_read *out);

/* key_file.c. Before nbdkit changes its user: 0 or -errno with a line in err. After that: 0, or
 * -1 when the file is another user's. Then rf_conn_parse() with the keys that are in it now. */
int rf_key_file_open(const struct rf_target *t, char *err, size_t err_bytes);
int rf_key_file_after_fork(const struct rf_target *t);
void rf_key_file_close(void);
int rf_key_file_verify_name(const struct rf_target *t, const char *name, struct rf_conn *conn);

/* identity.c. Return this server's identity for a volume. The result is never 0. */
uint64_t rf_identity_load(const struct rf_target *t, const struct rf_volume *v);

/* descriptor.c. Find the descriptor of a volume and set v->number. Returns 0, -ENOENT if the
 * area has no such volume, or -EIO if the volume may be among unreadable descriptors. */
int rf_descriptor_find(struct rf_target *t, struct rf_volume *v, struct rf_volume_desc *out);
/* Store the identity of the device in `id`. Returns false if it contradicts the descriptor. */
bool rf_descriptor_matches_device(const struct rf_target *t, const struct rf_volume_desc *desc,
				  int fd, char id[RF_DEVICE_ID_BYTES]);

/* restart.c. Record the epoch before its first write. Returns false if it must not write. */
bool rf_restart_mark_unsynced(const struct rf_target *t, struct rf_volume *v,
			      const struct rf_owner *o);
/* Return false if the epoch may have lost acknowledged writes before this start. */
bool rf_restart_allows_epoch(const struct rf_target *t, const struct rf_volume *v,
			     uint64_t epoch);
/* At a clean shutdown, sync the volume and record that its epoch may continue. */
void rf_restart_prepare(const struct rf_target *t, struct rf_volume *v);

/* cache.c */
void rf_cache_init(struct rf_cache *cache);
/* Drop the page cache if it may be stale for this epoch. Call this before each request. */
void rf_cache_validate(struct rf_volume *v, uint64_t epoch);

/* reconnect.c */
void rf_writer_init(struct rf_writer *w);
/* Return true if a write or a flush needs no rf_writer_check(). Call this inside the latch. */
bool rf_writer_is_checked(const struct rf_export *e, bool is_write);
/* Order the connection among the other writers. Returns false if it was replaced. This may
 * block, so call it outside the latch, in the thread of the request. */
bool rf_writer_check(struct rf_export *e);

/* monitor.c. rf_monitor_start() returns 0, or -1 after logging an error. */
int rf_monitor_start(struct rf_target *t);
void rf_monitor_stop(void);

/* volume.c. Open all volumes. Returns 0, or -1 after logging an error. */
int rf_volumes_start(struct rf_target *t);
void rf_volume_stop(struct rf_volume *v);
/* Drain, sync and end an epoch. Returns false if the sync failed. */
bool rf_volume_end_epoch(const struct rf_target *t, struct rf_volume *v,
			 const struct rf_owner *o);
/* The latch's, where a serving epoch is over once its writes were lost. */
struct rf_epoch_lock_view rf_volume_get_view(struct rf_volume *v);
/* What the disks say of an epoch that asks to be let in. One that could have been served here
 * before this start needs an open slot, too. */
void rf_volume_check_claim(struct rf_target *t, struct rf_volume *v, const struct rf_owner *o,
			   struct rf_claim_read *r);
/* Which epochs those are, as far as a read tells. */
void rf_volume_update_bound(struct rf_volume *v, const struct rf_claim_read *r);

/* data.c: 0 or -errno; -ESHUTDOWN = fenced. offset is within the device of the export. */
int rf_data_read(struct rf_export *e, void *buf, uint32_t count, uint64_t offset);
int rf_data_write(struct rf_export *e, const void *buf, uint32_t count, uint64_t offset,
		  bool fua);
int rf_data_zero(struct rf_export *e, uint32_t count, uint64_t offset, bool may_trim, bool fua);
int rf_data_trim(struct rf_export *e, uint32_t count, uint64_t offset, bool fua);
int rf_data_flush(struct rf_export *e);

/* connection.c. Of the server's sockets, and of all connections that they accept. */
void rf_keepalive_init(void);
void rf_keepalive_on_open(void);
bool rf_is_tcp(int fd);
void rf_for_each_descriptor(void (*call)(int fd));

/* connection.c: once the server serves; before the plugin is unloaded. */
void rf_shutdown_start_thread(void);
void rf_shutdown_stop_thread(void);

/* reject_log.c */
const char *rf_refusal_name(enum rf_refusal why);
/* Count, and log at most once a second per reason. current: the epoch that rules. */
void rf_reject_log(struct rf_reject_counters *t, enum rf_refusal why, const char *volume,
		   const struct rf_conn *conn, uint64_t current);
unsigned long long rf_reject_log_total(const struct rf_reject_counters *t);

/* stat.c: text padded with newlines to RF_STAT_BYTES. asks: epoch 0, or whose epoch the
 * disk is to be asked about. */
#define RF_STAT_BYTES 4096u
/* Returns its length; empty lines fill the rest. */
size_t rf_stat_format(struct rf_target *t, struct rf_volume *v,
		      const struct rf_owner *requester, char text[RF_STAT_BYTES]);

#endif
