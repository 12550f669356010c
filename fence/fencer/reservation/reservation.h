/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the reservation driver's internal interface: the takeover (acquire.c), the monitor
 * (monitor.c), the device operations (device.c, or a simulated array in tests) and the parsers
 * for the array's responses (parse.c).
 */
#ifndef RF_FENCE_FENCER_RESERVATION_RESERVATION_H
#define RF_FENCE_FENCER_RESERVATION_RESERVATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/array/array.h"
#include "ringfence/fence.h"
#include "ringfence/reservation.h"

#define RF_PR_PATHS_MAX 32u
/* A read holds more keys than the driver creates, because hosts can register at the same time.
 */
#define RF_PR_KEYS_MAX (RF_ARRAY_REGISTRATIONS_MAX + 2 * RF_PR_PATHS_MAX)
#define RF_PR_SCSI_CONFLICT 0x18
/* SPC numbers the type "write exclusive, registrants only" as 5. */
#define RF_PR_REGISTRANTS_ONLY 5u
/* A pool uses the type "write exclusive, all registrants". */
#define RF_PR_ALL_REGISTRANTS 7u
#define RF_PR_ERROR_BYTES 128u

/* Return true if SPC defines this reservation type. The types 0, 2 and 4 are obsolete. */
static inline bool rf_pr_is_valid_type(unsigned type)
{
	return type == 1 || type == 3 || (type >= 5 && type <= 8);
}

enum rf_pr_verb {
	/*
	 * REGISTER replaces the path's current reservation key `own` (0 = unregistered) with
	 * the new key, which is passed in the argument `other`.
	 */
	RF_PR_REGISTER,
	RF_PR_RESERVE, /* Reserve the device with the key `own`. */
	/*
	 * PREEMPT removes the registrations that have the reservation key `other`, normally a
	 * former leader's key. `own` is this host's registered key.
	 */
	RF_PR_PREEMPT,
	/*
	 * PREEMPT AND ABORT removes the reservation key `other`, and also aborts the
	 * outstanding commands of the host that registered it.
	 */
	RF_PR_PREEMPT_ABORT,
	/* LOGICAL UNIT RESET aborts the commands of all hosts. It changes no registration. */
	RF_PR_RESET,
	RF_PR_CLEAR, /* Remove all keys and the reservation. Only the array test does this. */
};

/* Return true if the array responds to `verb` only after the aborted commands have ended. */
static inline bool rf_pr_is_abort_verb(enum rf_pr_verb verb)
{
	return verb == RF_PR_PREEMPT_ABORT || verb == RF_PR_RESET;
}

enum rf_pr_status {
	RF_PR_OK,
	RF_PR_CONFLICT, /* The array rejected the command with a reservation conflict. */
	/* The command was not executed (unit attention or busy) and can be sent again. */
	RF_PR_ATTENTION,
	RF_PR_UNSUPPORTED, /* The device does not support the command. */
	/* The array returned another error, and may have executed the command. */
	RF_PR_AMBIGUOUS,
	/* The path failed. The array may have executed the command, or may still do so. */
	RF_PR_FAILED,
	/*
	 * The array has not responded yet. To keep waiting for the result, call run_command()
	 * again with the same arguments.
	 */
	RF_PR_PENDING,
};

/*
 * Holds the registrations and the reservation that the array reported. A key that is registered
 * on two paths can appear twice.
 */
struct rf_pr_state {
	unsigned count;
	uint64_t key[RF_PR_KEYS_MAX];
	uint32_t generation;
	bool is_reserved;
	uint64_t holder;
	unsigned type; /* The reservation type uses the SCSI numbering. */
};

/* Return the position of the first registration of `key`, or s->count if there is none. */
static inline unsigned rf_pr_find_key(const struct rf_pr_state *s, uint64_t key)
{
	unsigned i = 0;

	while (i < s->count && s->key[i] != key)
		i++;
	return i;
}

/* Holds the reservation capabilities that the array reports. */
struct rf_pr_caps {
	bool reports_types; /* The array reports which reservation types it supports. */
	/* The array supports the reservation type "write exclusive, registrants only". */
	bool has_required_type;
	bool aptpl;         /* Registrations can persist through a power loss. */
	bool has_pool_type; /* The array supports "write exclusive, all registrants". */
};

/* Holds what the kernel showed about a path when the paths were last listed. */
struct rf_pr_condition {
	/*
	 * This value changes whenever the path may have lost its registration, which means that
	 * its session was down or that a command has failed.
	 */
	uint64_t events;
	bool is_offline; /* The path is down, or is held but may still carry a write. */
	/* The multipath device sends nothing to this path until admit_path() is called. */
	bool is_held;
};

struct rf_pr_ops {
	/*
	 * Store a unique ID for each current path of the device. Return the number of paths, or
	 * -errno with a message in `err`.
	 */
	int (*list_paths)(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes);
	/* Return the description of the array. It is valid after list_paths() has succeeded. */
	const struct rf_array *(*get_array)(void *dev);
	struct rf_pr_condition (*get_condition)(void *dev, uint64_t path);
	/* Let a held path carry data, unless it has been down since the paths were listed. */
	void (*admit_path)(void *dev, uint64_t path);
	enum rf_pr_status (*run_command)(void *dev, uint64_t path, enum rf_pr_verb verb,
					 uint64_t own, uint64_t other);
	/*
	 * Start a command without waiting, if the path is idle. run_command() with the same
	 * arguments collects the result.
	 */
	void (*submit_command)(void *dev, uint64_t path, enum rf_pr_verb verb, uint64_t own,
			       uint64_t other);
	/*
	 * Read the keys and the reservation, and add the number of commands sent to
	 * `*commands`.
	 */
	enum rf_pr_status (*read_state)(void *dev, uint64_t path, struct rf_pr_state *state,
					unsigned *commands);
	enum rf_pr_status (*read_caps)(void *dev, uint64_t path, struct rf_pr_caps *caps);
	uint64_t (*now_ms)(void *dev);
	void (*sleep_ms)(void *dev, unsigned ms);
	/*
	 * Return true if a more urgent request is waiting, so that the caller should stop
	 * waiting.
	 */
	bool (*has_urgent_request)(void *dev);
	/*
	 * Return true if a test read passes through all I/O queues of this host, which shows
	 * that no earlier write is stuck in them. The call may block for seconds.
	 */
	bool (*probe_queues)(void *dev);
	/*
	 * Return true if the kernel counts no write on the device. Otherwise store the reason
	 * in `why`.
	 */
	bool (*is_idle)(void *dev, char *why, size_t why_bytes);
	/* Make the writes of programs to the device fail on this host, or allow them again. */
	void (*set_read_only)(void *dev, bool is_read_only);
	/* Return true if another process of this host waits for a PREEMPT AND ABORT or, in a
	 * pool, for a REGISTER. */
	bool (*has_orphaned_abort)(void *dev);
	/* See rf_pr_find_user(). Only pools need this operation. */
	bool (*find_user)(void *dev, bool is_joining, char *user, size_t user_bytes);
};

struct rf_pr_path {
	uint64_t id;
	/* `key` is the key that this fencer registered on the path, or 0 if none is known. */
	uint64_t key;
	/*
	 * True while a reservation command on this path has no response yet. `verb` is the type
	 * of that command. `from` is the path's current reservation key, and `to` is the key
	 * that the command registers or preempts.
	 */
	bool is_pending;
	enum rf_pr_verb verb;
	uint64_t from, to;
	struct rf_pr_condition condition;
	/*
	 * These are the values of condition.events when the last REGISTER was sent, and when
	 * the last successful one was sent.
	 */
	uint64_t sent_events, confirmed_events;
	bool is_rejected; /* The array has shown that the session no longer has `key`. */
	/*
	 * True if the path must be unregistered and registered again (rules PR_POOL_UNDONE and
	 * PR_RENEW). Linux's target has one "registered" flag for all sessions of an initiator
	 * on a port. Removing the key of an old session clears that flag (DEF_PR_REG_ACTIVE in
	 * __core_scsi3_free_registration()), and only a new registration sets it.
	 */
	bool needs_renewal;
	/*
	 * After the array has answered a REGISTER with an error, the periodic check sends no
	 * other before `retry_ms`. The delay `backoff_ms` doubles with each error.
	 */
	uint64_t retry_ms;
	uint32_t backoff_ms;
	/* This host had this many unsettled keys in a pool when the path was found without one.
	 */
	unsigned flags_elsewhere;
};

/* Holds the progress of removing the keys that one host of a pool registered before an epoch.
 */
struct rf_pr_eviction {
	uint64_t epoch;
	/* The key that was last selected for removal, or 0 if no key has been found. */
	uint64_t victim;
	/* The last command, and whether its response is outstanding. */
	enum rf_pr_verb verb;
	bool is_pending;
	/* True if a PREEMPT AND ABORT of `victim` would not cover all writes of the host. */
	bool has_other_writes;
	bool is_aborted; /* The array has confirmed an abort that covers all writes of the host.
			  */
	bool is_drained; /* The array has no write that a removed key admitted. */
	/* The time of the first read that showed no key to remove, or 0. */
	uint64_t absent_since_ms;
};

/* Holds the state of the pool mode (pool.h). */
struct rf_pr_pool {
	/* The node whose host lease this fencer serves, or 0 if the device belongs to a volume.
	 */
	uint32_t host;
	uint64_t ended_epoch; /* This epoch and all older epochs are never registered again. */
	/* The last epoch whose eviction found the host quiet, and the time at which it did. */
	uint64_t quiet_epoch, quiet_since_ms;
	struct rf_pr_eviction eviction;
};

struct rf_pr {
	const struct rf_pr_ops *ops;
	void *dev;
	uint32_t node;
	uint8_t tag;
	/* A write that has left a host completes or fails within this time (assumption A4). */
	uint32_t grace_ms;
	/*
	 * If the response to a PREEMPT AND ABORT is lost, the array is assumed to finish the
	 * command within this time.
	 */
	uint32_t abort_ms;
	/*
	 * The cached list of reservation keys must be read from the array again when it is
	 * older than this.
	 */
	uint32_t state_max_age_ms;

	struct rf_pr_path path[RF_PR_PATHS_MAX];
	unsigned path_count;
	struct rf_pr_state state;
	uint64_t state_read_ms;
	bool is_state_valid;
	/*
	 * `held_key` is the reservation key with which this node holds the device, as confirmed
	 * by the array. It is 0 if this node does not lead.
	 */
	uint64_t held_key;
	bool is_key_inherited; /* An earlier fencer process has registered `held_key`. */
	/* Until this time, the array may execute a REGISTER whose response was lost. */
	uint64_t uncertain_until_ms;
	/* All writes of this epoch had completed when its leader released it, or it is 0. */
	uint64_t released_epoch;
	/* `unregistered_paths` counts the paths that failed to register at the last check. */
	unsigned unregistered_paths;
	/*
	 * `takeover_key` is the reservation key that this node registers in its current or most
	 * recent attempt to take over the device. The next fields track how long that attempt
	 * must wait for a former leader's writes to finish (the grace period).
	 */
	uint64_t takeover_key;
	/*
	 * True if the takeover must wait for the grace period, because a write of an earlier
	 * leader may still be in flight. The wait starts at the next read of the keys.
	 */
	bool needs_grace;
	/* `grace_reason` is the latest reason for the grace period, for the log. */
	const char *grace_reason;
	uint64_t grace_end_ms; /* The grace period ends at this time. */
	/*
	 * If true, a takeover does not sleep during the grace period. It returns early, and a
	 * later call resumes it.
	 */
	bool is_nonblocking;
	/*
	 * The epoch in which this node leads without having fenced the device, or 0. The
	 * service already runs then, so the device stays read-only until the takeover has
	 * succeeded.
	 */
	uint64_t deferred_epoch;
	/*
	 * The takeover is waiting for the grace period. `grace_generation` is the PR generation
	 * at the start of the wait.
	 */
	bool is_in_grace;
	uint32_t grace_generation;
	bool lacks_abort; /* The array rejected PREEMPT AND ABORT in the last takeover. */
	/*
	 * True if this node has lost the leadership but its reservation key is still registered
	 * on the array. The node unregisters the key once the new leader has finished its
	 * takeover.
	 */
	bool has_stale_key;
	bool has_lost_session; /* A session has lost its registration when it reconnected. */
	bool is_unsupported;   /* The device does not support persistent reservations. */
	bool registration_refused; /* REGISTER failed on every path. */
	/* `commands` counts the commands sent since the last takeover began. */
	unsigned commands;
	/* The last successful takeover needed this many commands. */
	unsigned takeover_commands;
	/* Counts the calls of rf_pr_signal_no_abort() that sent a command since the takeover.
	 */
	unsigned signals;
	/*
	 * The index of the I/O path that answered the last read of the reservation keys. The
	 * next read tries that path first.
	 */
	unsigned preferred_path;

	/* `lost_abort` tracks a PREEMPT AND ABORT of this fencer whose result is unknown. */
	struct {
		/*
		 * `victim` is the key that the unconfirmed PREEMPT AND ABORT was meant to
		 * remove. It is 0 if commands for several different keys are unconfirmed.
		 */
		uint64_t victim;
		/* The array may still be executing the abort until this time. */
		uint64_t until_ms;
	} lost_abort;
	/*
	 * `unsettled_holder` tracks a node that has obtained the reservation but has not yet
	 * finished fencing the previous leader.
	 */
	struct {
		/*
		 * `key` is the holder's reservation key if that key has the "unsettled" bit,
		 * which marks a takeover in progress. Otherwise `key` is 0.
		 */
		uint64_t key;
		/*
		 * The time at which this node first saw that the current reservation holder had
		 * not finished taking over the device, or last counted a signal.
		 */
		uint64_t since_ms;
		/*
		 * `idle_signals` counts how often the reservation holder has signalled that it
		 * has no PREEMPT AND ABORT pending. Each signal is an increment of the PR
		 * generation.
		 */
		unsigned idle_signals;
	} unsettled_holder;
	/*
	 * True if this node has stopped leading, or given up its takeover, and has not started
	 * a new takeover.
	 */
	bool is_released;
	/* This takeover has sent the REGISTER that clears the "unsettled" flag of its key. */
	bool is_settling;
	/*
	 * True if the fencer has set the block device read-only, to block this host's writes
	 * while it takes over the reservation.
	 */
	bool is_read_only;
	/* A failed takeover has left the device read-only until its abort has ended. */
	bool is_unblock_due;
	/*
	 * True if this host has changed its key while holding the reservation, and writes sent
	 * before the change may still be in flight. The array may have tagged those writes with
	 * the old key, so a PREEMPT AND ABORT of the new key could miss them (drain.c).
	 */
	bool may_hide_writes;
	/* `busy_reason` describes why the device was not idle at the last check. */
	char busy_reason[64];
	/* The result of the last abort that completed after the fencer had stopped waiting. */
	enum rf_pr_status late_abort_status;
	struct rf_pr_pool pool;
};

/*
 * Holds the result of a reservation request. The fields have the same meaning as in struct
 * rf_fence_reply.
 */
struct rf_pr_result {
	enum rf_fence_result result;
	int error;
	uint64_t epoch;
	char text[RF_FENCE_TEXT_BYTES];
};

/*
 * Make this host the reservation holder and the only registrant for `epoch`. Store the result
 * in `a`.
 */
void rf_pr_acquire(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/*
 * Read the keys from the array and check that this node's key for `epoch` is still the only
 * registered key. Store the result in `a`.
 */
void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/*
 * End this node's leadership. If this host holds the reservation, its key stays registered (see
 * acquire.c).
 */
void rf_pr_release(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/*
 * Store in `epoch` the highest epoch that is encoded in this volume's reservation keys on the
 * array, or 0 if there is no such key. Return false if the keys have not been read recently.
 */
bool rf_pr_get_visible_epoch(const struct rf_pr *p, uint64_t *epoch);
/*
 * Read the persistent reservation keys from the array. On the leader, also register new paths
 * and preempt the keys of older epochs. Call this periodically. Return true, with the reason in
 * `a`, if this node has lost the reservation.
 */
bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a);

enum rf_pr_finding {
	RF_PR_FINDING_PASS,
	RF_PR_FINDING_WARN,
	RF_PR_FINDING_FAIL,
	RF_PR_FINDING_SKIP
};

struct rf_pr_probe {
	const struct rf_pr_ops *ops;
	void *dev;
	const char *name;
	/*
	 * `key` is the temporary reservation key that the test registers on the first I/O path
	 * of the device. Each further path uses the next higher number (see
	 * rf_pr_key_for_test()).
	 */
	uint64_t key;
	/* If true, the reservation test may register test keys. If false, it only reads. */
	bool may_register;
	/*
	 * If true, test keys are registered even when the device already has other keys. They
	 * are never registered on a reserved device.
	 */
	bool may_be_in_use;
	/* Report one finding. `advice` is the suggested action, or NULL if there is none. */
	void (*report_finding)(enum rf_pr_finding finding, const char *text,
			       const char *advice);
	/*
	 * Report the key of the reservation holder, or 0 if the device is not reserved. This
	 * callback may be NULL.
	 */
	void (*report_holder)(uint64_t key);
	/* Report one registration. This callback may be NULL. */
	void (*report_key)(uint64_t key);
	/* Report a result for the calling program, such as "ABORT". This callback may be NULL.
	 */
	void (*report_fact)(const char *name, unsigned value);
	bool is_pool; /* If true, the device is tested for use in a pool. */
};

/*
 * Test the reservation support of a device and report the findings. The probe registers test
 * keys and removes them again. It reserves nothing and changes no other key.
 */
void rf_pr_probe_device(const struct rf_pr_probe *t);

/* The following parsers check every length in the array's response, and return 0 or -EPROTO. */

int rf_pr_parse_full_status(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_keys(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_holder(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
/*
 * Parse the response to REPORT CAPABILITIES, or the NVMe RESCAP byte. The NVMe parser returns
 * -EOPNOTSUPP if the namespace does not support reservations.
 */
int rf_pr_parse_caps(const uint8_t *data, size_t bytes, struct rf_pr_caps *caps);
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_caps *caps);
/*
 * Parse an NVMe reservation report. `extended` selects the format with 128-bit host
 * identifiers.
 */
int rf_pr_parse_nvme(const uint8_t *data, size_t bytes, bool extended,
		     struct rf_pr_state *state);
/* Classify the result of SG_IO from its host status (DID_*), SCSI status and sense data. */
enum rf_pr_status rf_pr_decode_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
					   size_t bytes);
/* Return true if the status and the sense data of SG_IO describe a condition that passes. */
bool rf_pr_is_temporary_error(unsigned status, const uint8_t *sense, size_t bytes);
/* Classify the result `r` of a linux/pr.h ioctl or an NVMe command. `error` is the errno if `r`
 * is negative. */
enum rf_pr_status rf_pr_decode_nvme_status(int r, int error);
/* Describe a failed SG_IO command by its host status, or by its SCSI status and sense data. */
void rf_pr_describe_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
				size_t sense_bytes, char *text, size_t bytes);
/* Describe the positive result `r` of a linux/pr.h ioctl or an NVMe command. */
void rf_pr_describe_nvme_status(int r, char *text, size_t bytes);

#define RF_PR_ERRORS_UNKNOWN UINT32_MAX

struct rf_pr_blockdev {
	char name[64]; /* The device name is relative to /dev. */
	uint32_t major, minor;
	uint64_t diskseq; /* The kernel assigns a new sequence number when a disk reappears. */
	bool is_nvme;
	/*
	 * The kernel reports the path as down, so a command would block until the session times
	 * out.
	 */
	bool is_offline;
	dev_t map; /* The multipath device to which the path belongs, or 0. */
	/* The number of failed commands, or RF_PR_ERRORS_UNKNOWN. It is 0 with NVMe. */
	uint32_t errors;
	bool is_passive; /* The target port is in an ALUA state that accepts no data. */
};

/*
 * Find the path devices below a block device. Return their number, or -errno with a message in
 * `err`.
 */
int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes);

/*
 * Add the SCSI disks that have this WWID (VPD page 0x83) but are not part of any multipath
 * device yet. Return the new number of paths.
 */
int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count);

/* Return true if a SCSI disk has appeared since the last call. `fd` is from rf_uevents_open().
 * The kernel's event arrives before multipathd can add the disk to a device. */
bool rf_pr_has_new_disk(int fd);
/* Return true if the uevent announces a new SCSI disk. */
bool rf_pr_is_new_disk_event(const char *event, size_t bytes);

struct rf_pr_dev;
extern const struct rf_pr_ops rf_pr_dev_ops;
struct rf_pr_dev *rf_pr_dev_create(const char *path, bool (*urgent)(void));
void rf_pr_dev_free(struct rf_pr_dev *dev);
/* Select the reservation type and the command handling of a pool, before the first command. */
void rf_pr_dev_use_for_pool(struct rf_pr_dev *dev);
void rf_pr_dev_set_drain(struct rf_pr_dev *dev, enum rf_array_drain drain);
/* Use this firmware revision from the next description of the array on. */
void rf_pr_dev_set_revision(struct rf_pr_dev *dev, const char *revision);
/*
 * Keep this host from sending commands that the array does not fence, or that can hang it.
 * Return false if that has failed.
 */
bool rf_pr_dev_restrict_commands(struct rf_pr_dev *dev);
/*
 * Return true if the array has reported that it lacks APTPL or PTPL, or has rejected that flag
 * in a REGISTER.
 */
bool rf_pr_dev_loses_keys(const struct rf_pr_dev *dev);
/*
 * Hold back the paths that may lack the key of this host (path_guard.h). Call this after each
 * check, and before the reply to each request.
 */
void rf_pr_dev_guard_paths(const struct rf_pr *p);
/* Return the disk of a listed path. */
const struct rf_pr_blockdev *rf_pr_dev_get_blockdev(const struct rf_pr_dev *dev, uint64_t path);
/*
 * Make each command wait for its own path even if another path is available. `ringfence doctor`
 * needs the result of every path.
 */
void rf_pr_dev_wait_for_each_path(struct rf_pr_dev *dev);
/*
 * Record that a disk has appeared. For the next minute, a disk with the device's WWID counts as
 * a path even before multipathd has added it.
 */
void rf_pr_dev_expect_new_path(struct rf_pr_dev *dev);
/*
 * Return true if the kernel's I/O statistics (queue/iostats in sysfs) are disabled for the
 * device, so that the fencer cannot see writes in flight. `text` then holds the cause and the
 * remedy.
 */
bool rf_pr_dev_lacks_iostats(const struct rf_pr_dev *dev, char *text, size_t bytes);

#endif
