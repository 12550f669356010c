/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the devices of a volume. See writeback.h. */
#include <argz.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "nbd_clients.h"
#include "writeback.h"

#define LINKS_DIRECTORY "/dev/ringfence"

static_assert(RF_STOP_TEXT_BYTES == RF_WRITEBACK_TEXT_BYTES);

struct client_search {
	const struct rf_volume_storage *storage;
	struct rf_volume_devices *list;
	size_t local_clients;
	int error;
};

static bool is_quorum_disk(const struct rf_volume_storage *v, const char *path)
{
	struct stat client, st;

	if (stat(path, &client))
		return false;
	rf_each_path (v->quorum_disks, v->quorum_disks_bytes, disk)
		if (!stat(disk, &st) && S_ISBLK(st.st_mode) && st.st_rdev == client.st_rdev)
			return true;
	return false;
}

static void add_nbd_client(void *search, const char *path, bool is_local)
{
	struct client_search *s = search;
	struct rf_volume_devices *l = s->list;

	if (s->error || is_quorum_disk(s->storage, path))
		return;
	s->local_clients += is_local;
	s->error = -argz_insert(&l->paths, &l->bytes, is_local ? l->paths : NULL, path);
}

/* A client is taken to belong to the volume if it is the only one in this namespace. */
static int add_nbd_clients(const struct rf_volume_storage *v, struct rf_volume_devices *l)
{
	[[gnu::cleanup(rf_stack_scan_free)]] struct rf_stack_scan scan = {};
	struct client_search s = {.storage = v, .list = l};
	const int rc = rf_stack_scan_all(&scan);

	rf_list_nbd_clients(&scan.mounts, &scan.loops, add_nbd_client, &s);
	l->doubtful = argz_count(l->paths, l->bytes) - (s.local_clients == 1 && l->bytes);
	return rc ?: s.error;
}

bool rf_writeback_has_service(const char *volume)
{
	char links[PATH_MAX];

	snprintf(links, sizeof(links), LINKS_DIRECTORY "/%s", volume);
	return !access(links, F_OK);
}

int rf_volume_list_devices(const struct rf_volume_storage *v, struct rf_volume_devices *l)
{
	char pattern[PATH_MAX];
	glob_t links;
	int rc = 0;

	*l = (struct rf_volume_devices){};
	snprintf(pattern, sizeof(pattern), LINKS_DIRECTORY "/%s/*", v->volume);
	if (!glob(pattern, 0, NULL, &links))
		rc = -argz_create(links.gl_pathv, &l->paths, &l->bytes);
	globfree(&links);
	if (!rc && v->devices_bytes)
		rc = -argz_append(&l->paths, &l->bytes, v->devices, v->devices_bytes);
	return rc || l->bytes || !v->uses_server ? rc : add_nbd_clients(v, l);
}

bool rf_volume_write_back(const struct rf_volume_storage *storage, struct rf_writeback request,
			  char text[RF_STOP_TEXT_BYTES])
{
	struct rf_volume_devices list;
	const int rc = rf_volume_list_devices(storage, &list);
	bool is_written;

	request.devices = list.paths;
	request.devices_bytes = list.bytes;
	request.doubtful_devices = list.doubtful;
	is_written = rf_writeback_run(&request, text);
	rf_sync_note_error(text, storage->volume, rc);
	free(list.paths);
	return is_written && !rc;
}
