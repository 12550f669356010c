/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the record of failures.h in RF_PR_STATE_DIR, under a hash of the device's name. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "failures.h"
#include "hold_state.h"
#include "ringfence/claim.h"

static int open_record(const char *device, int flags)
{
	char name[RF_PR_STATE_NAME_BYTES];

	snprintf(name, sizeof(name), RF_PR_STATE_DIR "/failures-%08" PRIx32,
		 rf_crc32c(device, strlen(device)));
	return open(name, flags | O_CLOEXEC, 0600);
}

int rf_pr_load_failures(const char *device, struct rf_pr_failures *f)
{
	const int fd = open_record(device, O_RDONLY);
	int rc;

	if (fd < 0)
		return -errno;
	rc = read(fd, f, sizeof(*f)) == (ssize_t)sizeof(*f) ? 0 : -EBADMSG;
	close(fd);
	return rc;
}

void rf_pr_store_failures(const char *device, const struct rf_pr_failures *f)
{
	const int fd = mkdir(RF_PR_STATE_DIR, 0755) && errno != EEXIST
			       ? -1
			       : open_record(device, O_WRONLY | O_CREAT);

	if (fd < 0)
		return;
	(void)!write(fd, f, sizeof(*f));
	close(fd);
}
