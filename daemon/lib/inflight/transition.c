/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the ALUA or ANA transition time of an array. See transition.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "transition.h"

#define COMMAND_MS 10000u
/* The first commands on a path can fail with UNIT ATTENTION. */
#define ALUA_ATTEMPTS 3u
#define ALUA_FAILOVER_TIMEOUT_S 60u
#define ALUA_REPLY_BYTES 512u
#define ALUA_FORMAT_MASK 0x70u
#define ALUA_FORMAT_EXTENDED 0x10u
#define ALUA_GROUP_BYTES 8u
#define ALUA_PORT_BYTES 4u

#define NVME_IDENTIFY 0x06u
#define NVME_IDENTIFY_CONTROLLER 1u
#define NVME_CMIC_OFFSET 76u
#define NVME_CMIC_ANA 0x08u
#define NVME_ANATT_OFFSET 342u

/*
 * Linux waits for the implicit transition time of the extended header, or for 60 s if that time
 * is 0 (drivers/scsi/device_handler/scsi_dh_alua.c, alua_rtpg).
 *
 * A LUN with one port group has no other controller to move to, so the default does not apply.
 * Linux's SCSI target reports such a group for every LUN (drivers/target/target_core_alua.c,
 * default_tg_pt_gp).
 */
struct rf_transition rf_transition_parse_alua(const uint8_t *reply, size_t bytes)
{
	bool is_extended = bytes >= 8 && (reply[4] & ALUA_FORMAT_MASK) == ALUA_FORMAT_EXTENDED;
	size_t group = is_extended ? 8 : 4;
	struct rf_transition t = {
		ALUA_FAILOVER_TIMEOUT_S * 1000,
		"Linux's ALUA default of 60 s, because the array reports no time"};
	uint32_t length;

	if (is_extended && reply[5]) {
		t.ms = reply[5] * 1000u;
		snprintf(t.source, sizeof(t.source), "ALUA transition time %u s", reply[5]);
		return t;
	}
	if (bytes < group + ALUA_GROUP_BYTES)
		return t;
	/* The length excludes its own four bytes, and includes groups that were cut off. */
	length = (uint32_t)reply[0] << 24 | reply[1] << 16 | reply[2] << 8 | reply[3];
	if (length <= group - 4 + ALUA_GROUP_BYTES + reply[group + 7] * ALUA_PORT_BYTES)
		return (struct rf_transition){0};
	return t;
}

/* Linux waits for twice ANATT (drivers/nvme/host/multipath.c, nvme_read_ana_log). */
struct rf_transition rf_transition_parse_ana(const uint8_t id[RF_NVME_IDENTIFY_BYTES])
{
	struct rf_transition t = {0};

	if (id[NVME_CMIC_OFFSET] & NVME_CMIC_ANA) {
		t.ms = 2000u * id[NVME_ANATT_OFFSET];
		snprintf(t.source, sizeof(t.source), "2 * NVMe ANATT %u s",
			 id[NVME_ANATT_OFFSET]);
	}
	return t;
}

/* Send REPORT TARGET PORT GROUPS. Return the length of the reply, or -errno. */
static int report_port_groups(int fd, bool is_extended, uint8_t reply[ALUA_REPLY_BYTES])
{
	uint8_t cdb[12] = {0xa3, is_extended ? 0x2a : 0x0a, [8] = ALUA_REPLY_BYTES >> 8};
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = SG_DXFER_FROM_DEV,
			       .cmd_len = sizeof(cdb),
			       .cmdp = cdb,
			       .dxfer_len = ALUA_REPLY_BYTES,
			       .dxferp = reply,
			       .timeout = COMMAND_MS};

	if (ioctl(fd, SG_IO, &io))
		return -errno;
	if (io.host_status)
		return -ENOLINK;
	if (io.status || io.resid < 0 || io.resid > (int)ALUA_REPLY_BYTES)
		return -EAGAIN;
	return (int)ALUA_REPLY_BYTES - io.resid;
}

/* Some arrays reject the request for an extended header, so the last attempt omits it. */
static struct rf_transition query_alua(int fd)
{
	uint8_t reply[ALUA_REPLY_BYTES] = {0};
	int rc = -EAGAIN;

	for (unsigned i = 0; rc == -EAGAIN && i <= ALUA_ATTEMPTS; i++)
		rc = report_port_groups(fd, i < ALUA_ATTEMPTS, reply);
	/* A failed path gives no information about the array. */
	if (rc == -EPERM || rc == -ENOLINK || rc == -ENODEV)
		return (struct rf_transition){0};
	return rf_transition_parse_alua(reply, rc < 0 ? 0 : (size_t)rc);
}

static struct rf_transition query_ana(int fd)
{
	uint8_t id[RF_NVME_IDENTIFY_BYTES] = {0};
	struct nvme_admin_cmd command = {.opcode = NVME_IDENTIFY,
					 .addr = (uintptr_t)id,
					 .data_len = sizeof(id),
					 .cdw10 = NVME_IDENTIFY_CONTROLLER,
					 .timeout_ms = COMMAND_MS};

	if (ioctl(fd, NVME_IOCTL_ADMIN_CMD, &command))
		return (struct rf_transition){0};
	return rf_transition_parse_ana(id);
}

struct rf_transition rf_transition_query(const char *name)
{
	struct rf_transition t = {0};
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "/dev/%s", name);
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return t;
	t = strncmp(name, "nvme", 4) ? query_alua(fd) : query_ana(fd);
	close(fd);
	return t;
}
