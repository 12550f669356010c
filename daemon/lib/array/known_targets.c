/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the properties of storage targets that the array test cannot show, because they need a
 * race, a second controller or a lost session, or because the attempt could crash the target.
 * Each property names the source from which it is known.
 */
#include <fnmatch.h>
#include <string.h>

#include "array.h"

#define LIO_VENDOR "LIO-ORG"

/* Linux 6.12, drivers/target/target_core_pr.c unless another file is named. */
static const struct rf_array_target linux_scsi_target = {
	.software = "Linux's SCSI target (LIO)",
	/* target_scsi3_pr_reservation_check() tags each command with the holder's key. */
	.aborts_by_holder = true,
	/* core_scsi3_pri_read_full_status() can overrun its buffer and use freed memory. */
	.has_unsafe_full_status = true,
	/* core_scsi3_pr_seq_non_holder() tests DEF_PR_REG_ACTIVE of the initiator's ACL. */
	.has_host_registrations = true,
	/* __core_scsi3_locate_pr_reg() compares the ACL and the ISID, not the session. */
	.keeps_sessions = true,
	/* With emulate_model_alias, the product is the backstore (target_core_configfs.c). */
	.has_lun_as_product = true,
};

/* tgt 1.0.97. */
static const struct rf_array_target tgt = {
	.software = "tgt",
	/*
	 * With an all-registrants reservation, spc_pr_preempt() in usr/spc.c frees the
	 * registration to which pr_holder still points.
	 */
	.pool_defect = "tgt corrupts its reservation when the host that created it is evicted",
	/* lookup_registration_by_nexus() in usr/spc.c compares the session's creation time. */
	.forgets_sessions = true,
};

/* scsi_pr_get_registrant() in SPDK's lib/scsi/scsi_pr.c compares the address of a freed port.
 */
#define SPDK_ISCSI_DEFECT "SPDK's iSCSI target can pass a registration to another host"
static const struct rf_array_target spdk_iscsi = {
	.software = "SPDK's iSCSI target",
	.volume_defect = SPDK_ISCSI_DEFECT,
	.pool_defect = SPDK_ISCSI_DEFECT,
	.forgets_sessions = true,
};

static const struct rf_array_target spdk_nvme = {
	.software = "SPDK's NVMe target",
	.registrations_max = 16, /* SPDK_NVMF_MAX_NUM_REGISTRANTS */
};

/*
 * scst_pr_abort_reg() in scst_pres.c skips a registrant that has no session on this controller.
 * A host cannot see whether the array has a second controller.
 */
static const struct rf_array_target scst = {.software = "SCST", .may_abort_locally = true};

/* An entry applies if all its fnmatch(3) patterns match. */
static const struct known_target {
	bool is_nvme;
	const char *vendor, *product, *wwid;
	const struct rf_array_target *target;
} known_targets[] = {
	{false, LIO_VENDOR, "*", "*", &linux_scsi_target},
	/* Appliances change the vendor, but often keep the IEEE company ID 001405. */
	{false, "*", "*", "naa.6001405*", &linux_scsi_target},
	{false, "IET", "VIRTUAL-DISK", "*", &tgt},
	/* update_vpd_83() in usr/spc.c derives this prefix from the default SCSI ID. */
	{false, "*", "*", "naa.60000000000000000e*", &tgt},
	/* bdev_scsi_inquiry() reports the kind of block device, such as "Malloc disk". */
	{false, "INTEL", "* [Dd]isk", "*", &spdk_iscsi},
	{false, "INTEL", "Logical Volume", "*", &spdk_iscsi},
	{false, "SCST_*", "*", "*", &scst},
	{false, "TrueNAS", "*", "*", &scst},
	{true, "*", "SPDK*", "*", &spdk_nvme},
};

struct rf_array_target rf_array_find_target(const char *vendor, const char *product,
					    const char *wwid, bool is_nvme)
{
	struct rf_array_target found = {0};

	for (size_t i = 0; i < sizeof(known_targets) / sizeof(*known_targets); i++) {
		const struct known_target *k = &known_targets[i];

		if (k->is_nvme == is_nvme && !fnmatch(k->vendor, vendor, 0) &&
		    !fnmatch(k->product, product, 0) && !fnmatch(k->wwid, wwid, 0)) {
			found = *k->target;
			break;
		}
	}
	/*
	 * core_tmr_drain_state_list() in target_core_tmr.c waits for each aborted command, and
	 * tests/vm/stale-reservation.sh confirms it. An appliance with another vendor may have
	 * added a second controller to that code.
	 */
	found.has_complete_abort = !is_nvme && !strcmp(vendor, LIO_VENDOR);
	if (!found.registrations_max)
		found.registrations_max = RF_ARRAY_REGISTRATIONS_MAX;
	return found;
}
