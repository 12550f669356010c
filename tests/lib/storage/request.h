/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the form in which preload.c passes an ioctl to the array of a lab, through FUSE. */
#ifndef RF_TESTS_LIB_STORAGE_REQUEST_H
#define RF_TESTS_LIB_STORAGE_REQUEST_H

#include <scsi/sg.h>
#include <stdint.h>
#include <sys/ioctl.h>

#define EXPORTED __attribute__((visibility("default")))

struct scsi_request {
	struct sg_io_hdr io; /* The receiver replaces the pointers. */
	uint8_t is_reset;    /* The ioctl is SG_SCSI_RESET instead of SG_IO. */
	uint8_t cdb[16], sense[32];
	uint8_t data[2048]; /* Holds the start of the data. */
};

struct dm_request {
	uint64_t command;
	uint8_t buffer[4096]; /* Holds a struct dm_ioctl and the start of its data. */
};

#define SCSI_REQUEST _IOWR('R', 1, struct scsi_request)
#define DM_REQUEST _IOWR('R', 2, struct dm_request)

#endif
