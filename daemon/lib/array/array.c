/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Identifies an array and this host's attachment to it through sysfs. See array.h. */
#include <ctype.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "array.h"
#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/sysfs.h"

#define FIELD_BYTES 41u   /* The longest identification is the model number of NVMe. */
#define COMMAND_MS 30000u /* A shorter timeout than that of data could start a reset. */
#define INQUIRY 0x12
#define INQUIRY_BYTES 36u
#define NVME_IDENTIFY 0x06
#define NVME_CONTROLLER 1

struct path_walk {
	struct rf_array array;
	const char *sysfs;
	unsigned paths;
	uint64_t device_kb; /* The largest request of the described device, or 0 if unknown. */
	char vendor[FIELD_BYTES], revision[FIELD_BYTES];
};

/* Removes the padding of an identification, and makes it printable. */
static void clean_identification(char *text)
{
	size_t length = strlen(text);

	while (length && text[length - 1] == ' ')
		length--;
	text[length] = 0;
	for (; *text; text++)
		if (!isprint((unsigned char)*text))
			*text = '?';
}

/* A missing attribute reads as "". */
static void read_identification(const struct rf_block *disk, const char *attribute,
				char text[FIELD_BYTES])
{
	if (!rf_block_read(disk, attribute, text, FIELD_BYTES))
		*text = 0;
	clean_identification(text);
}

/* The revision is at byte 32 of the INQUIRY data, and at byte 64 of Identify Controller. */
void rf_array_read_revision(int fd, char revision[RF_ARRAY_REVISION_BYTES])
{
	unsigned char cdb[6] = {INQUIRY, [4] = INQUIRY_BYTES};
	char data[4096] = "";
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = SG_DXFER_FROM_DEV,
			       .cmd_len = sizeof(cdb),
			       .dxfer_len = INQUIRY_BYTES,
			       .dxferp = data,
			       .cmdp = cdb,
			       .timeout = COMMAND_MS};
	struct nvme_admin_cmd identify = {.opcode = NVME_IDENTIFY,
					  .addr = (uintptr_t)data,
					  .data_len = sizeof(data),
					  .cdw10 = NVME_CONTROLLER};

	if (!ioctl(fd, SG_IO, &io)) {
		if (!io.status && !io.host_status && data[32])
			snprintf(revision, RF_ARRAY_REVISION_BYTES, "%.4s", data + 32);
	} else if (errno == ENOTTY && !ioctl(fd, NVME_IOCTL_ADMIN_CMD, &identify)) {
		snprintf(revision, RF_ARRAY_REVISION_BYTES, "%.8s", data + 64);
	}
	clean_identification(revision);
}

static int identify_array(struct path_walk *walk, const struct rf_block *disk)
{
	struct rf_array *array = &walk->array;
	char product[FIELD_BYTES];

	array->is_nvme = !strncmp(rf_block_name(disk), "nvme", 4);
	if (!array->is_nvme)
		read_identification(disk, "device/vendor", walk->vendor);
	read_identification(disk, "device/model", product);
	strcpy(walk->revision, array->revision);
	if (!*walk->revision)
		read_identification(disk, array->is_nvme ? "device/firmware_rev" : "device/rev",
				    walk->revision);
	if (!rf_block_read(disk, "device/wwid", array->wwid, sizeof(array->wwid)))
		*array->wwid = 0;
	if (!*product && !*walk->revision)
		return -ENODATA;
	array->target =
		rf_array_find_target(walk->vendor, product, array->wwid, array->is_nvme);
	/* The precisions are the field sizes of INQUIRY and of Identify Controller. */
	if (array->target.has_lun_as_product)
		snprintf(array->name, sizeof(array->name), "%.8s %.8s", walk->vendor,
			 walk->revision);
	else
		snprintf(array->name, sizeof(array->name), "%.8s %.40s %.8s", walk->vendor,
			 product, walk->revision);
	return 0;
}

/*
 * Adds the name for the target port of a path. The attributes are those of the iSCSI, Fibre
 * Channel and SAS transport classes. A virtual adapter shows no port of the array.
 */
static void add_port_name(struct path_walk *walk, const struct rf_block *disk)
{
	static const char *const attributes[] = {
		"device/../../connection*/iscsi_connection/connection*/persistent_address",
		"device/../fc_transport/target*/port_name", "device/sas_address"};
	char address[FIELD_BYTES] = "", name[RF_ARRAY_NAME_BYTES];
	unsigned n = 1;

	for (size_t i = 0; !*address && i < sizeof(attributes) / sizeof(*attributes); i++)
		read_identification(disk, attributes[i], address);
	snprintf(name, sizeof(name), "%.8s at %s %.8s", walk->vendor, address, walk->revision);
	while (n < RF_ARRAY_NAMES_MAX && *walk->array.names[n] &&
	       strcmp(walk->array.names[n], name))
		n++;
	if (*address && n < RF_ARRAY_NAMES_MAX)
		strcpy(walk->array.names[n], name);
}

/* Returns a number from sysfs, or 0 if it cannot be read. */
static unsigned long read_iscsi_number(const char *sysfs, const char *object, unsigned session,
				       const char *attribute)
{
	char text[32];

	return rf_sysfs_read_line(text, sizeof(text), "%s/class/iscsi_%s/%s%u%s", sysfs, object,
				  object, session, attribute)
		       ? strtoul(text, NULL, 10)
		       : 0;
}

/* Returns the size of the largest write that an iSCSI session sends with its command. */
static unsigned get_immediate_kb(const char *sysfs, unsigned session)
{
	unsigned long burst = read_iscsi_number(sysfs, "session", session, "/first_burst_len"),
		      segment = read_iscsi_number(sysfs, "connection", session,
						  ":0/max_xmit_dlength");

	if (!read_iscsi_number(sysfs, "session", session, "/immediate_data"))
		return 0;
	return (unsigned)(MIN(burst, segment) / 1024);
}

/*
 * A reset is usable only on a known transport, because a hypervisor's adapter may report
 * success without forwarding it.
 *
 * With iSCSI, all writes must also fit in immediate data. If a reset aborts a write that waits
 * for Data-Out PDUs, the target of Linux 6.12.95 never completes the write or the reset
 * (__iscsit_check_dataout_hdr() in drivers/target/iscsi/iscsi_target.c).
 */
static void add_attachment(struct path_walk *walk, const struct rf_block *disk)
{
	struct rf_array *array = &walk->array;
	const char *parent = strstr(disk->dir, "/session");
	unsigned session;

	if (parent && sscanf(parent, "/session%u", &session) == 1) {
		uint64_t write_kb = rf_block_read_u64(disk, "queue/max_sectors_kb");
		unsigned immediate_kb = get_immediate_kb(walk->sysfs, session);

		write_kb = MIN(write_kb, walk->device_kb ?: write_kb);
		array->can_reset &= write_kb && write_kb <= immediate_kb;
		array->immediate_kb =
			array->is_iscsi ? MIN(array->immediate_kb, immediate_kb) : immediate_kb;
		array->is_iscsi = true;
	} else if (!strstr(disk->dir, "/rport-") && !strstr(disk->dir, "/end_device-")) {
		array->can_reset = false;
	}
}

static int visit_paths(struct path_walk *walk, const struct rf_block *block)
{
	struct rf_block_iter slaves;
	int rc = 0, list_rc;

	if (block->is_missing)
		return 0;
	if (!rf_block_has(block, "dm/uuid")) {
		add_attachment(walk, block);
		rc = walk->paths++ ? 0 : identify_array(walk, block);
		add_port_name(walk, block);
		return rc;
	}
	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	while (!rc && rf_block_iter_next(&slaves))
		rc = visit_paths(walk, &slaves.block);
	list_rc = rf_block_iter_end(&slaves);
	return rc ?: list_rc;
}

int rf_array_describe(struct rf_array *array, const char *sysfs, dev_t device)
{
	struct path_walk walk = {
		.array = {.is_pool = array->is_pool, .drain = array->drain, .can_reset = true},
		.sysfs = sysfs,
		.vendor = "NVMe"};
	struct rf_block block;
	int rc;

	strcpy(walk.array.revision, array->revision);
	rc = rf_block_find(&block, sysfs, device);
	if (rc)
		return rc;
	walk.device_kb = rf_block_read_u64(&block, "queue/max_sectors_kb");
	rc = visit_paths(&walk, &block);
	if (rc || !walk.paths)
		return rc ?: -ENODEV;
	rf_array_load_test(&walk.array);
	*array = walk.array;
	return 0;
}

enum rf_array_drain rf_array_parse_drain(const char *name)
{
	static const char *const names[] = {RF_ARRAY_DRAIN_NAMES};

	for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (!strcmp(name, names[i]))
			return i;
	return RF_ARRAY_DRAIN_AUTO;
}

const char *rf_array_command_name(const struct rf_array *array, enum rf_array_command command)
{
	static const char *const names[RF_ARRAY_COMMANDS][2] = {
		[RF_ARRAY_WRITE] = {"WRITE", "Write"},
		[RF_ARRAY_WRITE_SAME] = {"WRITE SAME", "Write Zeroes"},
		[RF_ARRAY_UNMAP] = {"UNMAP", "Dataset Management"},
		[RF_ARRAY_EMPTY_WRITE] = {"an empty WRITE", "Flush"},
	};

	return names[command][array->is_nvme];
}

const char *rf_array_find_defect(const struct rf_array *array)
{
	const struct rf_array_test *test = &array->test;
	const char *known =
		array->is_pool ? array->target.pool_defect : array->target.volume_defect;

	if (known || !test->is_done)
		return known;
	if (!test->can_preempt)
		return "its keys or its reservation were wrong after the commands of a "
		       "takeover";
	if (test->answer[RF_ARRAY_WRITE] != RF_ARRAY_REJECTED)
		return "the array accepts WRITE from a fenced host";
	/* The NVMe driver has no setting that disables these commands. */
	if (array->is_nvme && test->answer[RF_ARRAY_WRITE_SAME] == RF_ARRAY_ACCEPTED)
		return "the array accepts Write Zeroes from a fenced host";
	if (array->is_nvme && test->answer[RF_ARRAY_UNMAP] == RF_ARRAY_ACCEPTED)
		return "the array accepts Dataset Management (discard) from a fenced host";
	return NULL;
}
