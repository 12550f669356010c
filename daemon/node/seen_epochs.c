/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stores the highest known epochs outside the quorum disks. See seen_epochs.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/text.h"
#include "ringfence/control.h"
#include "ringfence/error.h"
#include "ringfence/reservation.h"
#include "seen_epochs.h"

/*
 * The file has one fixed-length line "VOLUME EPOCH" per volume, so that a single write updates
 * one volume.
 */
#define LINE_BYTES 25u
#define LINE_FORMAT "%03" PRIu32 " %020" PRIu64 "\n"

static void read_epochs(struct rf_seen_epochs *s, int fd)
{
	char line[LINE_BYTES + 1];

	for (uint32_t v = 0; v < s->volumes; v++) {
		uint32_t volume;
		uint64_t epoch;

		if (pread(fd, line, LINE_BYTES, (off_t)v * LINE_BYTES) != (ssize_t)LINE_BYTES)
			return;
		line[LINE_BYTES] = 0;
		/* Ignore a line that is invalid because of a torn write or a manual edit. */
		if (sscanf(line, "%" SCNu32 " %" SCNu64, &volume, &epoch) == 2 && volume == v &&
		    epoch <= RF_PR_EPOCH_MAX && epoch > s->epoch[v])
			s->epoch[v] = epoch;
	}
}

static int write_epoch(int fd, uint32_t volume, uint64_t epoch)
{
	char line[LINE_BYTES + 1];

	snprintf(line, sizeof(line), LINE_FORMAT, volume, epoch);
	if (pwrite(fd, line, LINE_BYTES, (off_t)volume * LINE_BYTES) == (ssize_t)LINE_BYTES)
		return 0;
	return errno ? -errno : -EIO;
}

static void format_epochs_path(char path[RF_SEEN_PATH_BYTES], const char *dir, int dir_length,
			       const uint8_t area[RF_UUID_BYTES], uint32_t node)
{
	if (snprintf(path, RF_SEEN_PATH_BYTES, "%.*s/epochs-%s-%u", dir_length, dir,
		     rf_uuid_hex(area), node) >= (int)RF_SEEN_PATH_BYTES)
		path[0] = 0;
}

void rf_seen_epochs_open(struct rf_seen_epochs *s, const char *socket,
			 const uint8_t area[RF_UUID_BYTES], uint32_t node, uint32_t volumes,
			 char *err, size_t err_bytes)
{
	const char *slash = strrchr(socket, '/');
	int fd;

	*s = (struct rf_seen_epochs){.volumes = volumes};
	err[0] = 0;
	if (!strcmp(socket, RF_CTL_PATH))
		format_epochs_path(s->persistent_path, RF_PERSISTENT_DIR,
				   (int)strlen(RF_PERSISTENT_DIR), area, node);
	fd = s->persistent_path[0] ? open(s->persistent_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
				   : -1;
	if (fd >= 0) {
		read_epochs(s, fd);
		close(fd);
	}
	format_epochs_path(s->runtime_path, slash ? socket : ".",
			   slash ? (int)(slash - socket) : 1, area, node);
	s->fd = open(s->runtime_path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (s->fd >= 0)
		read_epochs(s, s->fd);
	else
		snprintf(err, err_bytes, "%s: %s", s->runtime_path, rf_error_text(errno));
}

void rf_seen_epochs_update(struct rf_seen_epochs *s, uint32_t volume, uint64_t epoch)
{
	if (volume >= s->volumes || epoch <= s->epoch[volume])
		return;
	/*
	 * Ignore an epoch above the valid maximum, because it can only come from a corrupt
	 * record. If it were stored, the lower epoch that `ringfence repair` writes would be
	 * mistaken for a rollback of the quorum disk.
	 */
	if (epoch > RF_PR_EPOCH_MAX)
		return;
	s->epoch[volume] = epoch;
	s->is_file_current &= s->fd >= 0 && write_epoch(s->fd, volume, epoch) == 0;
}

void rf_seen_epochs_retry(struct rf_seen_epochs *s)
{
	if (s->is_file_current || s->fd < 0)
		return;
	for (uint32_t v = 0; v < s->volumes; v++)
		if (write_epoch(s->fd, v, s->epoch[v]) != 0)
			return;
	s->is_file_current = true;
}

uint32_t rf_seen_epochs_find_other_node(const char *socket, const uint8_t area[RF_UUID_BYTES],
					uint32_t node)
{
	char path[RF_SEEN_PATH_BYTES];
	uint32_t other = 0;

	if (strcmp(socket, RF_CTL_PATH) != 0)
		return 0;
	for (uint32_t n = 1; n <= RF_NODES_MAX; n++) {
		format_epochs_path(path, RF_PERSISTENT_DIR, (int)strlen(RF_PERSISTENT_DIR),
				   area, n);
		if (access(path, F_OK) != 0)
			continue;
		if (n == node)
			return 0;
		other = n;
	}
	return other;
}

/*
 * Atomically replace the file in /var/lib/ringfence that stores the highest epoch seen for each
 * volume. Returns 0 or -errno. The daemon and its helper process use different suffixes for the
 * temporary file, so that they can save concurrently.
 */
static int write_persistent_file(const struct rf_seen_epochs *s, const char *suffix)
{
	char path[RF_SEEN_PATH_BYTES + 8];
	int fd, rc = 0;

	if (!s->persistent_path[0])
		return 0;
	snprintf(path, sizeof(path), "%s%s", s->persistent_path, suffix);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	for (uint32_t v = 0; v < s->volumes && !rc; v++)
		rc = write_epoch(fd, v, s->epoch[v]);
	if (!rc && fsync(fd))
		rc = -errno;
	close(fd);
	if (!rc && rename(path, s->persistent_path))
		rc = -errno;
	return rc;
}

int rf_seen_epochs_save(const struct rf_seen_epochs *s)
{
	return write_persistent_file(s, ".new");
}

void rf_seen_epochs_sync(struct rf_seen_epochs *s)
{
	struct rf_seen_epochs current = *s;
	int fd = s->persistent_path[0]
			 ? open(s->runtime_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
			 : -1;

	if (fd < 0)
		return;
	read_epochs(&current, fd);
	close(fd);
	/* A restarted helper has inherited epochs that may not have been saved yet. */
	current.has_synced = true;
	if ((!s->has_synced || memcmp(current.epoch, s->epoch, sizeof(current.epoch)) != 0) &&
	    !write_persistent_file(&current, ".next"))
		*s = current;
}
