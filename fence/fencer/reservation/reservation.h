/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Persistent reservations: taking a device over (acquire.c) and keeping it (monitor.c),
 * what is below (device.c, or a simulated target in the tests), and reading what a target
 * reports (parse.c).
 */
#ifndef RF_FENCE_FENCER_RESERVATION_RESERVATION_H
#define RF_FENCE_FENCER_RESERVATION_RESERVATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/fence.h"
#include "ringfence/reservation.h"

#define RF_PR_PATHS_MAX 32u
#define RF_PR_KEYS_MAX 256u
#define RF_PR_SCSI_CONFLICT 0x18
#define RF_PR_REGISTRANTS_ONLY 5u /* SCSI: write exclusive, registrants only */

enum rf_pr_verb {
	RF_PR_REGISTER,      /* own: what stands there, 0 = nothing; other: the new key */
	RF_PR_RESERVE,       /* own */
	RF_PR_PREEMPT,       /* own: registered by us; other: the victim */
	RF_PR_PREEMPT_ABORT, /* the same, and the victim's commands are aborted */
};

enum rf_pr_status {
	RF_PR_OK,
	RF_PR_CONFLICT,    /* refused: keys are not as the command says */
	RF_PR_ATTENTION,   /* unit attention and the like: not done, send it again */
	RF_PR_UNSUPPORTED, /* not done: the device has no such command */
	RF_PR_AMBIGUOUS,   /* another error: may have happened */
	RF_PR_FAILED,      /* path trouble: may have happened, or happen yet */
	RF_PR_PENDING,     /* no answer yet, and no more patience: the same again hears it */
};

/* What the target says. Registrations, so a key of two paths stands here twice. */
struct rf_pr_state {
	unsigned count;
	uint64_t key[RF_PR_KEYS_MAX];
	bool is_per_path; /* one entry a path; else one a key */
	uint32_t generation;
	bool is_reserved;
	uint64_t holder;
	unsigned type; /* SCSI numbering */
};

/* What the target says that it can do. */
struct rf_pr_caps {
	bool reports_types;     /* it says which types it has, */
	bool has_required_type; /* and the one that we need is among them */
	bool aptpl;             /* registrations can outlive a power loss */
};

struct rf_pr_ops {
	/* Paths that exist now, by an id that no other path will have: count or -errno
	 * and a line. */
	int (*list_paths)(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes);
	enum rf_pr_status (*run_command)(void *dev, uint64_t path, enum rf_pr_verb verb,
					 uint64_t own, uint64_t other);
	/* Only sent, if the path is free: the same as a command hears its answer. */
	void (*submit_command)(void *dev, uint64_t path, enum rf_pr_verb verb, uint64_t own,
			       uint64_t other);
	/* *commands grows by how many were sent. */
	enum rf_pr_status (*read_state)(void *dev, uint64_t path, struct rf_pr_state *state,
					unsigned *commands);
	enum rf_pr_status (*read_caps)(void *dev, uint64_t path, struct rf_pr_caps *caps);
	uint64_t (*now_ms)(void *dev);
	void (*sleep_ms)(void *dev, unsigned ms);
	/* Something more urgent waits: give up what may be given up. */
	bool (*has_urgent_request)(void *dev);
	/* Return true if a request that is submitted now passes all queues of this host, so
	 * that the queues hold back no earlier write either. May wait for seconds. */
	bool (*probe_queues)(void *dev);
	/* Return true if the kernel counts no write on the device. Otherwise fill in `why`. */
	bool (*is_idle)(void *dev, char *why, size_t why_bytes);
	/* Make the writes of programs to the device fail on this host, or allow them again. */
	void (*set_read_only)(void *dev, bool is_read_only);
	/* Return true if another process of this host waits for a PREEMPT AND ABORT. */
	bool (*has_orphaned_abort)(void *dev);
};

struct rf_pr_path {
	uint64_t id;
	uint64_t key;    /* registered there by us; 0 = nothing that we know of */
	bool is_pending; /* the following registration or abort has no response yet */
	enum rf_pr_verb verb;
	uint64_t from, to;
};

struct rf_pr {
	const struct rf_pr_ops *ops;
	void *dev;
	uint32_t node;
	uint8_t tag;
	uint32_t grace_ms; /* within which a write that left a host lands or dies (A4) */
	uint32_t abort_ms; /* assumed limit for an abort whose response cannot be awaited */
	uint32_t state_max_age_ms; /* an older look is not relied on */

	struct rf_pr_path path[RF_PR_PATHS_MAX];
	unsigned path_count;
	struct rf_pr_state state;
	uint64_t state_read_ms;
	bool is_state_valid;
	uint64_t held_key; /* our key, verified as the only one; 0 = not leading here */
	unsigned unregistered_paths; /* paths that did not take it at the last look */
	uint64_t takeover_key;       /* the key of the last takeover, of which is remembered: */
	bool needs_grace; /* somebody may not be aborted: the grace from the next look on */
	const char *grace_reason; /* the last doubt */
	uint64_t grace_end_ms;    /* when the grace is over */
	bool is_nonblocking; /* a takeover returns where it would wait it; the next one goes on
			      */
	bool is_in_grace;    /* it is being waited, with the target's generation */
	uint32_t grace_generation;
	bool lacks_abort;    /* the target refused it in the last takeover */
	bool has_stale_key;  /* a stale key of ours stands until the newer leader is granted */
	bool is_unsupported; /* the device does not know reservations at all */
	bool registration_refused;   /* no path accepted the registration */
	unsigned commands;           /* sent since the last take began, */
	unsigned takeover_commands;  /* and by the last that succeeded */
	unsigned next_session_check; /* whose session is tried at the next look */
	unsigned preferred_path;     /* the path that answered the last look is asked first */

	/* An abort of this fencer that ended without a result. */
	struct {
		uint64_t victim;   /* its victim; 0 = there were several */
		uint64_t until_ms; /* the array may be working on it until then */
	} lost_abort;
	/* An unsettled key that holds the reservation. */
	struct {
		uint64_t key;          /* 0 = none */
		uint64_t since_ms;     /* when it was first read */
		unsigned idle_signals; /* how often its owner has signalled that no abort is
					  pending */
	} unsettled_holder;
	bool is_released;     /* the last takeover or leadership has ended */
	bool is_settling;     /* this takeover has sent a command to settle the key */
	bool is_read_only;    /* this takeover has set the read-only flag of the device */
	bool may_hide_writes; /* the device has not been idle since the holder's key changed */
	char busy_reason[64]; /* why the device was not idle at the last check */
};

/* An answer: as in rf_fence_reply. */
struct rf_pr_result {
	enum rf_fence_result result;
	int error;
	uint64_t epoch;
	char text[RF_FENCE_TEXT_BYTES];
};

/* Become the only registrant and the holder for this epoch, or say why not. */
void rf_pr_acquire(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/* Is this epoch's key still the only one? Asks the target. */
void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/* No more leading. The holder keeps its registration (see acquire.c). */
void rf_pr_release(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/* Store the newest epoch among this volume's keys, or 0 if there is none. Return false if the
 * keys have not been read recently. */
bool rf_pr_get_visible_epoch(const struct rf_pr *p, uint64_t *epoch);
/* From time to time: reads; as the holder registers paths that came (back) and drops
 * older keys. true: the device is no longer ours, a says why. */
bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a);

/* ---- probe.c: what a device really does ---- */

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
	uint64_t key;       /* rf_pr_key_for_test: ours for path 0, the next for 1, … */
	bool may_register;  /* register; false: only look */
	bool may_be_in_use; /* register beside other keys, too, if nobody holds a reservation */
	/* advice: what to do, NULL = nothing */
	void (*report_finding)(enum rf_pr_finding finding, const char *text,
			       const char *advice);
	/* Optional. Called with the holder's key, or with 0 if the device is not reserved. */
	void (*report_holder)(uint64_t key);
};

/* Looks, and registers test keys for a moment: reserves nothing, touches no key but
 * those, takes them back. Says what it finds. */
void rf_pr_probe_device(const struct rf_pr_probe *t);

/* ---- parse.c: bounds-checked parsers of what a target sent; 0 or -EPROTO ---- */

int rf_pr_parse_full_status(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_keys(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_holder(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
/* REPORT CAPABILITIES; of NVMe the byte RESCAP (-EOPNOTSUPP: no reservations). */
int rf_pr_parse_caps(const uint8_t *data, size_t bytes, struct rf_pr_caps *caps);
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_caps *caps);
/* extended: the form with host identifiers of 128 bits. */
int rf_pr_parse_nvme(const uint8_t *data, size_t bytes, bool extended,
		     struct rf_pr_state *state);
/* What SG_IO says of a command: DID_ code, SCSI status, sense data. */
enum rf_pr_status rf_pr_decode_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
					   size_t bytes);
/* What an ioctl of reservation.h, or an NVMe command, returned; error: errno if negative. */
enum rf_pr_status rf_pr_decode_nvme_status(int r, int error);

/* ---- paths.c: whole devices below a device, through sysfs ---- */

struct rf_pr_blockdev {
	char name[64]; /* below /dev */
	uint32_t major, minor;
	uint64_t diskseq; /* diskseq: a device that comes back has another */
	bool is_nvme;
	bool is_offline; /* by its own word: a command would wait until its session is given up
			  */
	bool is_multipath; /* below such a device */
};

/* count, or -errno and a line. */
int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes);

/* Adds SCSI disks that are paths to the same unit as the first of `count`, but not below the
 * device (yet): the new count. */
int rf_pr_find_same_wwid(const char *sysfs, struct rf_pr_blockdev node[RF_PR_PATHS_MAX],
			 int count);

/* Return true if a SCSI disk has appeared since the last call. `fd` is from rf_uevents_open().
 * The kernel's event arrives before multipathd can add the disk to a device. */
bool rf_pr_has_new_disk(int fd);
/* Return true if the uevent announces a new SCSI disk. */
bool rf_pr_is_new_disk_event(const char *event, size_t bytes);

/* ---- device.c: the real thing ---- */

struct rf_pr_dev;
extern const struct rf_pr_ops rf_pr_dev_ops;
struct rf_pr_dev *rf_pr_dev_create(const char *path, bool (*urgent)(void));
void rf_pr_dev_free(struct rf_pr_dev *dev);
/* For who wants to know what each path does, not to get on with another one. */
void rf_pr_dev_wait_for_each_path(struct rf_pr_dev *dev);
/* A disk has appeared, which may be a path of a multipath device soon: until it is, or a
 * minute has passed, it counts as one. */
void rf_pr_dev_expect_new_path(struct rf_pr_dev *dev);
/* Return true, with cause and remedy in `text`, if the kernel does not count the writes. */
bool rf_pr_dev_lacks_iostats(const struct rf_pr_dev *dev, char *text, size_t bytes);

#endif
