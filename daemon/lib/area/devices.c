/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The devices that the data of a volume lie on; see volumes.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "device_id.h"
#include "ringfence/error.h"
#include "volumes.h"

/* By another link, or another path to the same LUN. The other one is not opened: it may be a
 * quorum disk that hangs. */
static bool same_device(int fd, const char *path)
{
	char id[RF_DEVICE_ID_BYTES] = "", other_id[RF_DEVICE_ID_BYTES] = "";
	int other = open(path, O_PATH | O_CLOEXEC);
	struct stat a, b;
	bool same;

	if (other < 0)
		return false;
	same = !fstat(fd, &a) && !fstat(other, &b) && S_ISBLK(a.st_mode) &&
	       S_ISBLK(b.st_mode) && a.st_rdev == b.st_rdev;
	rf_device_id(id, fd);
	rf_device_id(other_id, other);
	close(other);
	return same || (*id && *other_id && rf_device_is(fd, id, other_id));
}

/* The name under which device i is in use already, or NULL. */
static const char *used_as(const struct rf_config *c, const struct rf_config_volume *v,
			   uint32_t i, int fd)
{
	for (uint32_t k = 0; k < i; k++)
		if (same_device(fd, rf_config_device(c, v, k)))
			return rf_config_device(c, v, k);
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t k = 0; k < c->area[a].disks; k++)
			if (same_device(fd, c->area[a].disk[k]))
				return c->area[a].disk[k];
	return NULL;
}

static int judge_first(const struct rf_config_volume *v, const struct rf_volume_desc *desc,
		       int fd, char *err, size_t err_bytes)
{
	char id[RF_DEVICE_ID_BYTES] = "";

	rf_device_id(id, fd);
	if (rf_device_is(fd, id, desc->device_id))
		return 0;
	return rf_because(
		err, err_bytes, -EMEDIUMTYPE,
		"volume %s: %s is device '%s', the volume was made on '%s': a snapshot, "
		"a clone or a wrong LUN. If it has taken the place of that one: `ringfence "
		"repair --accept-identity`",
		v->name, v->device, id, desc->device_id);
}

int rf_area_volume_devices(const struct rf_config *c, const struct rf_config_volume *v,
			   const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	int rc = 0;

	for (uint32_t i = 0; i < v->devices && !rc; i++) {
		const char *path = rf_config_device(c, v, i), *other;
		int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

		if (fd < 0)
			return rf_because(err, err_bytes, -errno,
					  "volume %s: %s: cannot be opened: %s", v->name, path,
					  rf_error_text(errno));
		if (!i)
			rc = judge_first(v, desc, fd, err, err_bytes);
		else if ((other = used_as(c, v, i, fd)))
			rc = rf_because(err, err_bytes, -EMEDIUMTYPE,
					"volume %s: %s is the same device as %s: take it out "
					"of the list",
					v->name, path, other);
		close(fd);
	}
	return rc;
}

const char *rf_area_reserved(const struct rf_config *c, int fd)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0;
		     i < v->devices && rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE); i++)
			if (same_device(fd, rf_config_device(c, v, i)))
				return v->name;
	return NULL;
}
