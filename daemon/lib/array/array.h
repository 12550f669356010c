/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Describes how the array behind a LUN handles persistent reservations. The description has
 * three sources: the results of the array test, a table of defects that no test can show, and
 * the way in which this host is attached. The reservation driver and the commands take all
 * their knowledge of an array from it.
 */
#ifndef RF_DAEMON_LIB_ARRAY_ARRAY_H
#define RF_DAEMON_LIB_ARRAY_ARRAY_H

#include <stdint.h>
#include <sys/types.h>
#include <unistd.h>

#define RF_ARRAY_NAME_BYTES 96u
#define RF_ARRAY_NAMES_MAX 9u
#define RF_ARRAY_REVISION_BYTES 9u
/* ringfence creates at most this many registrations on one LUN. */
#define RF_ARRAY_REGISTRATIONS_MAX 256u
/*
 * An array is assumed to finish an abort within this time if its response cannot be observed.
 * This is Linux's default timeout for a SCSI or NVMe command.
 */
#define RF_ARRAY_ABORT_MS 30000u
/* Each 512-byte sector that the array test writes starts with this text. */
#define RF_ARRAY_TEST_MARK "ringfence array test "

/* The commands with which Linux changes the medium, by their SCSI names. */
enum rf_array_command {
	RF_ARRAY_WRITE,
	RF_ARRAY_WRITE_SAME, /* The NVMe equivalent is Write Zeroes. */
	RF_ARRAY_UNMAP,      /* The NVMe equivalent is Dataset Management. */
	/*
	 * This command changes nothing, so `ringfence join` can send it to a LUN with data. It
	 * is a WRITE of zero blocks, or an NVMe Flush.
	 */
	RF_ARRAY_EMPTY_WRITE,
	RF_ARRAY_COMMANDS
};

/* The answer to a fenced host. If several variants of a command differ, the highest counts. */
enum rf_array_answer {
	RF_ARRAY_UNKNOWN, /* The tested LUN does not support the command. */
	RF_ARRAY_REJECTED,
	RF_ARRAY_ACCEPTED,
};

/* Holds the results of the array test. All members are 0 if the array has not been tested. */
struct rf_array_test {
	bool is_done;
	bool can_preempt; /* All paths showed the right keys and reservation after a takeover.
			   */
	bool has_abort;   /* The array executed PREEMPT AND ABORT. */
	enum rf_array_answer answer[RF_ARRAY_COMMANDS];
};

/* The values of the setting reservation-drain, which selects how old writes are ended. */
enum rf_array_drain {
	RF_ARRAY_DRAIN_AUTO,
	RF_ARRAY_DRAIN_ABORT,
	RF_ARRAY_DRAIN_RESET,
};
#define RF_ARRAY_DRAIN_NAMES "auto", "abort", "reset"

/* Holds what is known about one implementation from its source. See known_targets.c. */
struct rf_array_target {
	const char *software; /* The name for messages, or NULL if the array is not listed. */
	/* Why the target cannot protect a volume or a pool, or NULL if it can. */
	const char *volume_defect, *pool_defect;
	unsigned registrations_max;
	/* An abort selects the commands by the key of the reservation holder. */
	bool aborts_by_holder;
	bool has_unsafe_full_status; /* READ FULL STATUS can crash the target. */
	/* The paths of a host share one registered state, so they cannot fence each other. */
	bool has_host_registrations;
	/* A session keeps or loses its registration when it reconnects. Both may be false. */
	bool keeps_sessions, forgets_sessions;
	/* A test with a stalled write has shown that an abort waits for that write. */
	bool has_complete_abort;
	bool may_abort_locally;  /* An abort is known to miss the other controller. */
	bool has_lun_as_product; /* Results of version 0.3.0 omit the product from the name. */
};

struct rf_array {
	/*
	 * The names identify the results of the test. The first consists of the vendor, the
	 * product and the revision. The others have the address of a target port in place of
	 * the product, because some arrays report a different product for each LUN. Unused
	 * names are empty.
	 */
	union {
		char name[RF_ARRAY_NAME_BYTES];
		char names[RF_ARRAY_NAMES_MAX][RF_ARRAY_NAME_BYTES];
	};
	/* The result of rf_array_read_revision(), or "" to use the one in sysfs. */
	char revision[RF_ARRAY_REVISION_BYTES];
	char wwid[512]; /* The WWID of the LUN as sysfs shows it, or "". */
	struct rf_array_target target;
	struct rf_array_test test;
	bool is_pool; /* The description is for the reservation type of a pool. */
	enum rf_array_drain drain;
	bool is_nvme, is_iscsi;
	bool can_reset; /* A logical unit reset is usable on all paths of this host. */
	/* The largest iSCSI write that needs no Data-Out PDU, or 0 on another transport. */
	unsigned immediate_kb;
};

/* The file with the test results. Only tests change this variable. */
extern const char *rf_array_results_path;

/*
 * Describes the array behind the block device `device`. The caller sets is_pool, drain and
 * revision, and the function fills in all other members. It reads files but sends no command.
 * Returns 0, or -errno if the array cannot be identified. The description is unchanged then.
 */
int rf_array_describe(struct rf_array *array, const char *sysfs, dev_t device);
/*
 * Asks the array for its firmware revision, through an open disk or multipath device. Linux
 * reads it only when the disk appears (scsi_add_lun()), so sysfs misses an online update. The
 * call can block for seconds. A failure leaves `revision` unchanged.
 */
void rf_array_read_revision(int fd, char revision[RF_ARRAY_REVISION_BYTES]);
/* Returns true if two LUNs have a name in common, so that a test of one covers the other. */
bool rf_array_is_same(const struct rf_array *a, const struct rf_array *b);
/* Returns the entry of the table of known targets. An unlisted array gets the defaults. */
struct rf_array_target rf_array_find_target(const char *vendor, const char *product,
					    const char *wwid, bool is_nvme);
/* Returns the drain method with this name, or RF_ARRAY_DRAIN_AUTO for any other text. */
enum rf_array_drain rf_array_parse_drain(const char *name);

/* Sets array->test if the text of a results file has a valid entry for the array. */
void rf_array_find_test(struct rf_array *array, const char *results);
/* Fills in array->test from the results file. A missing or invalid entry means untested. */
void rf_array_load_test(struct rf_array *array);
/*
 * Returns the contents of the results file `old` with array->test in place of any earlier
 * result for this array. `old` may be NULL. The caller frees the text. Returns NULL without
 * memory.
 */
char *rf_array_update_results(const struct rf_array *array, const char *old);

/* Returns the name of a command for messages. */
const char *rf_array_command_name(const struct rf_array *array, enum rf_array_command command);
/*
 * Returns why the array cannot enforce the fence, as a clause without a period. Returns NULL if
 * no such defect is known.
 */
const char *rf_array_find_defect(const struct rf_array *array);

/*
 * Returns true if the hosts must not send WRITE SAME or UNMAP. A tested LUN that lacks a
 * command proves nothing about it, because the data LUN may be thinly provisioned. Linux cannot
 * disable NVMe's Write Zeroes, and an NVMe command that passes the test is a defect.
 */
static inline bool rf_array_must_avoid(const struct rf_array *array,
				       enum rf_array_command command)
{
	if (!array->test.is_done)
		return !array->is_nvme || command == RF_ARRAY_UNMAP;
	return !array->is_nvme && array->test.answer[command] != RF_ARRAY_REJECTED;
}

/*
 * Returns true if a successful PREEMPT AND ABORT proves that the preempted host's writes have
 * ended. The array test cannot show this, because a host cannot stall a write in the array.
 */
static inline bool rf_array_trusts_abort(const struct rf_array *array)
{
	return array->drain == RF_ARRAY_DRAIN_ABORT || array->target.has_complete_abort;
}

/* Returns true if an eviction from a pool tries PREEMPT AND ABORT (rule PR_RESET). */
static inline bool rf_array_evicts_by_abort(const struct rf_array *array)
{
	if (array->drain == RF_ARRAY_DRAIN_RESET && !array->is_nvme)
		return false;
	return array->drain == RF_ARRAY_DRAIN_ABORT || !array->target.aborts_by_holder;
}

/*
 * Returns the largest write that a host may send, or 0 if there is no limit. Another host's
 * reset can hang the target during a write that does not fit in immediate data
 * (add_attachment()). Linux accepts no limit below the page size.
 */
static inline unsigned rf_array_get_write_limit_kb(const struct rf_array *array)
{
	bool is_needed = array->is_pool && !rf_array_evicts_by_abort(array);

	return is_needed && array->immediate_kb * 1024l >= sysconf(_SC_PAGESIZE)
		       ? array->immediate_kb
		       : 0;
}

/*
 * Returns true if an eviction from a pool sends a logical unit reset (rule PR_RESET). The
 * setting overrides the doubt about a virtual adapter, but not the size limit of iSCSI.
 */
static inline bool rf_array_evicts_by_reset(const struct rf_array *array)
{
	if (rf_array_evicts_by_abort(array))
		return false;
	return array->can_reset || (array->drain == RF_ARRAY_DRAIN_RESET && !array->is_iscsi);
}

#endif
