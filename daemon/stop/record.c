/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the record of a volume's last epoch in the symbolic link SOCKET.guards/VOLUME.epoch,
 * for the state holder and the next daemon. A short link needs no block of /run (mm/shmem.c),
 * and rename(2) replaces it atomically.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "state.h"

#define RECORD_BYTES (RF_CTL_TEXT_BYTES + 80)

enum record_flag : unsigned {
	WATCHED = 1,
	DEMOTED = 2,
	CLEAN = 4,
	FAILED = 8,
	COMPLETE = 16,
	LEFTOVER = 32,
};

struct record_name {
	char text[RF_NAME_BYTES + 16];
};

static struct record_name name_record(const struct rf_volume_stop *s, const char *suffix)
{
	struct record_name name;

	snprintf(name.text, sizeof(name.text), "%s.%s", rf_config_of(rf_stop_volume(s))->name,
		 suffix);
	return name;
}

void rf_epoch_record_load(struct rf_volume_stop *s)
{
	const int directory = rf_job_open_directory(s->daemon->socket);
	struct rf_epoch_record *r = &s->record;
	char text[RECORD_BYTES] = "";
	unsigned flags;
	int used = 0;

	*r = (struct rf_epoch_record){.is_demoted = true, .is_clean = true};
	if (directory < 0)
		return;
	if (readlinkat(directory, name_record(s, "epoch").text, text, sizeof(text) - 1) < 0) {
		r->is_clean = errno == ENOENT;
	} else if (sscanf(text, "%" SCNu64 " %" SCNu32 " %x %" SCNu64 ":%n", &r->epoch,
			  &r->cause, &flags, &r->stopped_epoch, &used) == 4 &&
		   used) {
		r->is_watched = flags & WATCHED;
		r->is_demoted = flags & DEMOTED;
		r->has_leftover = flags & LEFTOVER;
		r->is_clean = flags & CLEAN;
		r->has_failed = flags & FAILED;
		r->is_stop_complete = flags & COMPLETE;
		snprintf(r->outcome, sizeof(r->outcome), "%.*s", (int)sizeof(r->outcome) - 1,
			 text + used);
	} else {
		*r = (struct rf_epoch_record){.is_demoted = true};
	}
	close(directory);
}

/* If the text does not fit into a full /run, the record is saved with its beginning. */
void rf_epoch_record_save(const struct rf_volume_stop *s)
{
	constexpr size_t short_link_bytes = 128;
	const int directory = rf_job_open_directory(s->daemon->socket);
	const struct record_name next = name_record(s, "new");
	const struct rf_epoch_record *r = &s->record;
	char text[RECORD_BYTES];
	int rc;

	if (directory < 0)
		return;
	snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu32 " %x %" PRIu64 ":%s", r->epoch,
		 r->cause,
		 r->is_watched * WATCHED | r->is_demoted * DEMOTED | r->is_clean * CLEAN |
			 r->has_failed * FAILED | r->is_stop_complete * COMPLETE |
			 r->has_leftover * LEFTOVER,
		 r->stopped_epoch, r->outcome);
	unlinkat(directory, next.text, 0);
	rc = symlinkat(text, directory, next.text);
	text[short_link_bytes - 1] = 0;
	if (!rc || !symlinkat(text, directory, next.text))
		renameat(directory, next.text, directory, name_record(s, "epoch").text);
	close(directory);
}
