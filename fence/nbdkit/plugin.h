/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the internal interfaces of the nbdkit plugin. The files have these jobs:
 *
 *   plugin.c         implements the nbdkit callbacks, the parameters and the startup
 *   export.c         decides whether a client may open an export
 *   volume.c         opens the devices of a volume and restores its epoch at startup
 *   descriptor.c     matches a volume= parameter with a volume of the quorum area
 *   restart.c        decides whether an epoch continues after a restart
 *   cache.c          drops the page cache when it may be stale
 *   reconnect.c      refuses late writes from a connection that was replaced
 *   monitor.c        ends an epoch that is superseded or released on disk
 *   data.c           handles read, write, zero, trim and flush requests
 *   sync.c           syncs the devices and keeps the first sync error
 *   write_loss.c     logs and records that a device has lost writes
 *   state_dir.c      reads and writes the files in state-dir
 *   identity.c       computes the identity that distinguishes this server from others
 *   key_file.c       loads and reloads the cluster keys
 *   epoch_lock.c     determines and enforces which epoch may write
 *   claim_read.c     reads the owner of an epoch from the quorum disks
 *   quorum_export.c  validates client writes to the quorum area
 *   served_area.c    shares the open quorum area between threads
 *   migrate.c        switches to the new area after `ringfence change`
 *   connection.c     enables TCP keepalive and closes connections at shutdown
 *   reject_log.c     counts and logs refused connections and requests
 *   stat.c           formats the text of the stat export
 */
#ifndef RF_FENCE_NBDKIT_PLUGIN_H
#define RF_FENCE_NBDKIT_PLUGIN_H

#include <stdatomic.h>
#include <stdint.h>

#include "daemon/lib/format/codec.h"
#include "ringfence/key.h"

#include "served_area.h"
#include "claim_read.h"
#include "sync.h"
#include "epoch_lock.h"
#include "write_loss.h"
#include "quorum_export.h"

/*
 * Lists the reasons for refusing a connection or a request. Each reason has a counter and a
 * name, which appear in the log and in the stat export.
 */
enum rf_refusal {
	RF_REFUSE_NONE = 0,
	RF_REFUSE_NAME, /* The export name is malformed. */
	/*
	 * The client signed the NBD export name with a cluster key that is not in this server's
	 * key file.
	 */
	RF_REFUSE_KEY,
	RF_REFUSE_MAC,  /* The signature of the export name is invalid. */
	RF_REFUSE_AREA, /* The export name belongs to another quorum area. */
	/* This server does not serve the requested volume or quorum disk. */
	RF_REFUSE_VOLUME,
	RF_REFUSE_NODE,  /* The node ID is too large for the area, or the epoch is 0. */
	RF_REFUSE_STALE, /* The server has already switched to a newer epoch. */
	/* The epoch belongs to another node, or to another run of the daemon (incarnation). */
	RF_REFUSE_OTHER,
	/*
	 * The NBD server has already ended the client's epoch and accepts no more writes for
	 * it.
	 */
	RF_REFUSE_ENDED,
	RF_REFUSE_SUPERSEDED, /* The quorum disks show that a later epoch exists. */
	/* The quorum disks show that the leader has given up (released) the epoch. */
	RF_REFUSE_RELEASED,
	/* The quorum disks do not show the client as the owner of the epoch. */
	RF_REFUSE_NOT_OWNER,
	/*
	 * The client owns the epoch, but its heartbeat record (slot) on the quorum disks does
	 * not show that it currently allows writes to the volume.
	 */
	RF_REFUSE_CLOSED,
	/* The volume's election records could not be read from the quorum disks. */
	RF_REFUSE_UNREADABLE,
	/*
	 * The server refuses the client because it failed to store something durably: either
	 * the volume's data, or a file in the server's state directory.
	 */
	RF_REFUSE_SYNC,
	/* A write request arrived on a connection whose epoch has ended. */
	RF_REFUSE_WRITE,
	RF_REFUSE_ZERO,
	RF_REFUSE_TRIM,
	RF_REFUSE_FLUSH,
	RF_REFUSE_READ,
	/* The RF_REFUSE_QUORUM_* reasons correspond to the values of enum rf_quorum_verdict. */
	RF_REFUSE_QUORUM_SHAPE,
	RF_REFUSE_QUORUM_READONLY,
	RF_REFUSE_QUORUM_NOT_OWN,
	RF_REFUSE_QUORUM_INVALID,
	RF_REFUSE_QUORUM_ROLLBACK,
	/*
	 * This server has seen a newer epoch, but the quorum disks show the client's epoch as
	 * current. The disks must have been rolled back, for example to a snapshot.
	 */
	RF_REFUSE_DISK_ROLLBACK,
	/* A write arrived on a connection that a newer connection has replaced. */
	RF_REFUSE_REPLACED,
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
	/*
	 * The highest serial number of a connection that has written to the device. Connections
	 * with lower numbers cannot write.
	 */
	atomic_ullong newest_writer;
};

struct rf_cache {
	/* The epoch for which the page cache is valid, or 0 if there is none. */
	atomic_ullong epoch;
	pthread_mutex_t update_lock;
	/* Reads hold this lock shared. Dropping the page cache holds it exclusively. */
	pthread_rwlock_t read_lock;
};

/*
 * Holds the state that detects whether a client has reconnected. Once a newer connection has
 * replaced this one, late writes from this connection are refused.
 */
struct rf_writer {
	/* Orders the connections by the age of their clients, and then by their own age. */
	uint64_t serial;
	/* True once the connection has waited for the writes of older connections. */
	atomic_bool is_registered;
	/*
	 * True if a newer connection has replaced this connection, so all its writes are
	 * refused.
	 */
	atomic_bool is_replaced;
	pthread_mutex_t lock;
};

/* Holds the state of a served volume. One epoch lock covers all devices of the volume. */
struct rf_volume {
	/* The name and the comma-separated device paths from the volume= parameter. */
	const char *name, *path;
	uint32_t number, devices;
	struct rf_device *device;
	/*
	 * The identity that nodes use to distinguish this server from other NBD servers. It is
	 * never 0.
	 */
	uint64_t identity;
	/*
	 * An upper bound for the epochs that this server may have served before it was
	 * restarted. The bound is read from the quorum disks. It is UINT64_MAX until the
	 * volume's election records have been read completely.
	 */
	atomic_ullong pre_start_epoch;
	/*
	 * The highest epoch for which this NBD server has accepted clients, according to the
	 * files in its state directory.
	 */
	atomic_ullong recorded_epoch;
	pthread_mutex_t record_lock;
	/*
	 * The epoch whose writes the previous nbdkit process synced when it shut down cleanly,
	 * or 0 if there is none. No data of that epoch was lost, so its leader may keep writing
	 * after the restart.
	 */
	uint64_t synced_epoch;
	struct rf_cache cache;
	struct rf_epoch_lock epoch_lock;
	/*
	 * Points to the fdatasync() state of the volume's first device. A failed flush of any
	 * device of the volume is recorded there.
	 */
	struct rf_sync *sync;
	struct rf_write_loss write_loss;
	atomic_ullong admitted, switches, closes, last_switch_us;
	atomic_uint connections;
	/* The serial number of the first connection of the newest client. */
	atomic_ullong newest_client;
	struct rf_reject_counters refused;
};

struct rf_target {
	/* The quorum disk paths from the area= parameter. */
	struct rf_config_area area_paths;
	/* The quorum area that was opened at startup. */
	struct rf_served_area initial;
	/*
	 * The current quorum area after a `ringfence change`, or NULL if the area has not
	 * changed since startup.
	 */
	struct rf_served_area *_Atomic new_area;
	const char *key_path, *state_dir;
	/* True with reads=refuse, which refuses reads on a connection whose epoch has ended. */
	bool reads_refused;
	/* True if no majority of the quorum disks responded at startup. */
	bool disks_unresponsive;
	/* The device identities from the accept-device= parameters. */
	const char *accepted_device[RF_VOLUMES_MAX];
	unsigned accepted_devices;
	unsigned volumes;
	struct rf_volume *volume;
	/*
	 * Counts refusals that belong to no volume, including refused writes to the quorum
	 * area.
	 */
	struct rf_reject_counters refused;
};

/* Holds the state of one client connection to an export. */
struct rf_export {
	struct rf_target *target;
	struct rf_conn conn;
	struct rf_owner owner;
	/*
	 * The volume that the client connected to. It is NULL if the client connected to a
	 * quorum disk instead.
	 */
	struct rf_volume *volume;
	struct rf_device *device; /* The device of the volume that the export name selects. */
	/*
	 * If the client connected to a quorum disk, this is the quorum area that the disk
	 * belongs to.
	 */
	const struct rf_area *area;
	/* If the client connected to a quorum disk, this is the index of that disk. */
	uint32_t disk;
	/*
	 * Used to refuse late writes on this connection after the client has reconnected. Only
	 * connections to a volume's data use it.
	 */
	struct rf_writer writer;
};

/*
 * Opens the export with this signed name. Returns NULL after counting and logging the refusal
 * if the client may not open it.
 */
struct rf_export *rf_export_open(struct rf_target *t, const char *name);
void rf_export_close(struct rf_export *e);

/* Returns the current quorum area. The pointer stays valid until the server exits. */
struct rf_served_area *rf_migrate_current_area(struct rf_target *t);
/* Switches to the new quorum area if `ringfence change` has created and populated one. */
void rf_migrate_refresh_area(struct rf_target *t);
/*
 * Returns true if this server can use the quorum area whose ID has the rf_uuid_short() value
 * `area`. That must be either the current area, or a new area from `ringfence change` whose
 * disks the server can all open.
 */
bool rf_migrate_can_reach(struct rf_target *t, uint64_t area);
/*
 * Reads from the quorum disks whether `o` owns its epoch (rf_claim_read()). If `o` is NULL,
 * reads only the highest epochs (rf_claim_read_facts()). If the read shows that the quorum area
 * has moved, it is repeated on the new area.
 */
void rf_migrate_read_claim(struct rf_target *t, uint32_t volume, const struct rf_owner *o,
			   bool need_open, struct rf_claim_read *out);

/*
 * Loads the cluster keys before nbdkit changes its user. Returns 0, or -errno with a message in
 * `err`.
 */
int rf_key_file_open(const struct rf_target *t, char *err, size_t err_bytes);
/*
 * Checks the key file after nbdkit has changed its user. Returns 0, or -1 after logging an
 * error, for example if the file belongs to another user.
 */
int rf_key_file_after_fork(const struct rf_target *t);
void rf_key_file_close(void);
/*
 * Verifies an export name with the current keys of the key file. Returns the result of
 * rf_conn_parse().
 */
int rf_key_file_verify_name(const struct rf_target *t, const char *name, struct rf_conn *conn);

/* Returns this server's identity for a volume. The result is never 0. */
uint64_t rf_identity_load(const struct rf_target *t, const struct rf_volume *v);

/*
 * Finds the descriptor of a volume and sets v->number. Returns 0, -ENOENT if the area has no
 * such volume, or -EIO if the volume may be among unreadable descriptors.
 */
int rf_descriptor_find(struct rf_target *t, struct rf_volume *v, struct rf_volume_desc *out);
/*
 * Stores the identity of the device in `id`. Returns false if the volume descriptor records a
 * different device.
 */
bool rf_descriptor_matches_device(const struct rf_target *t, const struct rf_volume_desc *desc,
				  int fd, char id[RF_DEVICE_ID_BYTES]);

/*
 * Records in state-dir that the epoch may have unsynced writes, so that a crash of the server
 * is detected at the next start. Call this before the first write. Returns false if the record
 * is needed but could not be written. The write must then be refused.
 */
bool rf_restart_mark_unsynced(const struct rf_target *t, struct rf_volume *v,
			      const struct rf_owner *o);
/*
 * Returns true if the leader of `epoch` may keep writing after a restart of the NBD server.
 * Returns false if the previous server process may have lost writes that it had acknowledged to
 * that leader. The epoch must then end.
 */
bool rf_restart_allows_epoch(const struct rf_volume *v, uint64_t epoch);
/*
 * Prepares for a clean shutdown of the NBD server. Syncs the volume and records that no data
 * was lost, so that the current leader may keep writing after the server restarts.
 */
void rf_restart_prepare(const struct rf_target *t, struct rf_volume *v);

void rf_cache_init(struct rf_cache *cache);
/* Drop the page cache if it may be stale for this epoch. Call this before each request. */
void rf_cache_validate(struct rf_volume *v, uint64_t epoch);

/*
 * Numbers the following clients after `newest_client`, or after a random number if that is 0.
 * No earlier client can write until the caller restores the writer of a device.
 */
void rf_writer_start_order(struct rf_volume *v, uint64_t newest_client);
/*
 * Numbers a connection. `serial` is the number that a reconnecting client requests, or 0 for a
 * new client. Returns false if the number belongs to no client of the volume.
 */
bool rf_writer_init(struct rf_export *e, uint64_t serial);
/*
 * Returns true if the connection is already known not to have been replaced by a reconnect. The
 * write or flush can then skip the slower rf_writer_check(). The caller must hold the epoch
 * lock.
 */
bool rf_writer_is_checked(const struct rf_export *e, bool is_write);
/*
 * Makes this connection the writer of the device. Returns false if a newer connection has
 * replaced it. The call can block, so make it without the epoch lock.
 */
bool rf_writer_check(struct rf_export *e);

/* Starts the thread that ends superseded epochs. Returns 0, or -1 after logging an error. */
int rf_monitor_start(struct rf_target *t);
void rf_monitor_stop(void);

/* Opens all volumes. Returns 0, or -1 after logging an error. */
int rf_volumes_start(struct rf_target *t);
void rf_volume_stop(struct rf_volume *v);
/* Drain, sync and end an epoch. Returns false if the sync failed. */
bool rf_volume_end_epoch(const struct rf_target *t, struct rf_volume *v,
			 const struct rf_owner *o);
/*
 * Returns the volume's current epoch, the node that owns it, and whether that node may write.
 * If acknowledged writes failed to reach the device, the epoch is reported as ended.
 */
struct rf_epoch_lock_view rf_volume_get_view(struct rf_volume *v);
/*
 * Checks on the quorum disks whether the client `o` (a node and its requested epoch) owns that
 * epoch.
 *
 * If the epoch began before this NBD server started, a previous server process may already have
 * ended it. In that case, the node's heartbeat record (slot) must also show that the node still
 * allows writes.
 */
void rf_volume_check_claim(struct rf_target *t, struct rf_volume *v, const struct rf_owner *o,
			   struct rf_claim_read *r);
/*
 * Sets v->pre_start_epoch to the highest epoch that could have existed when this NBD server
 * started. The value is derived from `r`, the result of reading the quorum disks. Does nothing
 * if the value is already set.
 */
void rf_volume_update_bound(struct rf_volume *v, const struct rf_claim_read *r);

/*
 * The rf_data_*() functions perform a request at an offset within the exported device. They
 * return 0 or -errno. -ESHUTDOWN means that the connection is fenced.
 */
int rf_data_read(struct rf_export *e, void *buf, uint32_t count, uint64_t offset);
int rf_data_write(struct rf_export *e, const void *buf, uint32_t count, uint64_t offset,
		  bool fua);
int rf_data_zero(struct rf_export *e, uint32_t count, uint64_t offset, bool may_trim, bool fua);
int rf_data_trim(struct rf_export *e, uint32_t count, uint64_t offset, bool fua);
int rf_data_flush(struct rf_export *e);

/*
 * Enables TCP keepalive on the listening sockets, and thereby on all connections that they
 * accept.
 */
void rf_keepalive_init(void);
void rf_keepalive_on_open(void);

/*
 * Starts the thread that closes client connections at shutdown. Stop the thread before the
 * plugin is unloaded.
 */
void rf_shutdown_start_thread(void);
void rf_shutdown_stop_thread(void);

const char *rf_refusal_name(enum rf_refusal why);
/*
 * Counts a client connection or request that the NBD server has refused, and logs it at most
 * once per second for each reason. `current` is the current epoch of the volume.
 */
void rf_reject_log(struct rf_reject_counters *t, enum rf_refusal why, const char *volume,
		   const struct rf_conn *conn, uint64_t current);
unsigned long long rf_reject_log_total(const struct rf_reject_counters *t);

/*
 * The size in bytes of the "stat" export, a read-only NBD export that contains a volume's
 * status as text.
 */
#define RF_STAT_BYTES 4096u
/*
 * Formats the volume's statistics, which clients read from the stat export, and pads the text
 * with newlines. If requester->epoch is not 0, the text also reports what the quorum disks show
 * for that epoch. Returns the length without the padding.
 */
size_t rf_stat_format(struct rf_target *t, struct rf_volume *v,
		      const struct rf_owner *requester, char text[RF_STAT_BYTES]);

#endif
