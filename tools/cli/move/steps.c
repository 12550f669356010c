/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the steps of a move on the old and on the new leader. See steps.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "hold.h"
#include "steps.h"
#include "stop.h"
#include "tools/cli/hosts/operation.h"
#include "tools/cli/service/await.h"

static struct stop_request last_stop;

struct service_wait {
	const char *volume;
	long long until_ms;
	int rc;
};

static void await_volume_service(const struct service *s, void *ctx)
{
	struct service_wait *w = ctx;

	if (!w->rc && !strcmp(s->volume, w->volume))
		w->rc = service_await_running(s, w->until_ms);
}

int move_await_services(const char *volume, uint32_t timeout_ms)
{
	struct service_wait w = {volume, rf_boot_ms() + timeout_ms, 0};
	struct rf_ctl_volume row;

	w.rc = service_await_leader(volume, w.until_ms, &row);
	if (!w.rc && row.role != RF_ROLE_ACTIVE)
		return fail(RF_EXIT_NO,
			    "Volume %s is now led by %s instead of this host. Run `ringfence "
			    "status` and `ringfence history` on this host to find the cause.",
			    volume, row.owner_host);
	service_for_each(await_volume_service, &w);
	return w.rc;
}

/* Stops the units of all volumes that a handover of `volume` moves. NULL starts them instead.
 */
static int control_group_units(const char *volume, struct stop_request *stop)
{
	const struct rf_ctl_volume *moved;
	struct control_status s = {0};
	int rc;

	if (!systemd_is_running())
		return 0;
	rc = control_get_status(&s);
	moved = control_find_volume(&s, volume);
	for (unsigned i = 0; !rc && i < s.volumes; i++)
		if (moved != &s.volume[i] && control_is_same_group(moved, &s.volume[i]))
			rc = stop ? stop_volume_units(&s.volume[i], stop)
				  : start_volume_units(s.volume[i].name);
	if (stop && !rc)
		rc = moved ? stop_volume_units(moved, stop)
			   : fail(RF_EXIT_NO_SUCH, "This host has no volume '%s'.", volume);
	control_status_free(&s);
	return stop ? rc : start_volume_units(volume) ?: rc;
}

int move_stop_services(const char *volume, uint32_t timeout_ms)
{
	struct stop_request stop = {.timeout_ms = timeout_ms};
	int rc = control_group_units(volume, &stop);

	return !rc && stop.is_unclean ? RF_EXIT_NO : rc;
}

int move_start_services(const char *volume)
{
	hold_end();
	return control_group_units(volume, NULL)
		       ?: move_await_services(volume, SERVICE_START_MS);
}

bool move_was_stop_clean(void)
{
	return !last_stop.is_unclean;
}

static int stop_and_hand_over(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	struct rf_ctl_request request;
	char devices[PATH_MAX];
	int rc;

	last_stop = (struct stop_request){.timeout_ms = timeout_ms, .may_cut_off = true};
	rc = control_init_request(&request, RF_CTL_HANDOVER, volume)
		     ?: control_group_units(volume, &last_stop);
	if (rc)
		return rc;
	snprintf(devices, sizeof(devices), "/dev/ringfence/%s", volume);
	/* The services cannot restart on this host while their stop hangs, so hand over. */
	if (operation_is_cancelled() && access(devices, F_OK))
		return fail(RF_EXIT_NO, "The move was interrupted before the handover.");
	request.node = node;
	request.timeout_ms = timeout_ms ?: SERVICE_START_MS;
	return control_query(&request, NULL, NULL);
}

static int release_or_restart(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	struct rf_ctl_volume row;
	int rc = stop_and_hand_over(volume, node, timeout_ms);

	hold_end();
	if (!rc)
		return 0;
	/* If the role is unknown, try the start. The units refuse to start on a standby. */
	if (!control_get_volume(volume, &row) && row.role != RF_ROLE_ACTIVE)
		return fail(rc,
			    "This host has released %s, and the next leader starts the "
			    "services. Run `ringfence status`.",
			    volume);
	if (move_start_services(volume))
		return fail(rc,
			    "Volume %s was not moved, and its services failed to restart. Run "
			    "`ringfence status`.",
			    volume);
	return fail(rc, "Volume %s was not moved. Its services run on this host again.",
		    volume);
}

int move_release_volume(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	char path[PATH_MAX];
	int lock, rc;

	snprintf(path, sizeof(path), "%s.move-%s", tool.socket, volume);
	lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (lock < 0)
		return fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
			    "%s: Failed to create the lock file: %m. Run the command as root.",
			    path);
	/* The daemon reports the volume as moving while this lock is held. */
	if (fcntl(lock, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}))
		rc = fail(RF_EXIT_AGAIN,
			  "Another command is already moving %s. Wait until it has finished.",
			  volume);
	else
		rc = release_or_restart(volume, node, timeout_ms);
	close(lock);
	return rc;
}
