/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits for the leader of a volume and for its services. See await.h. */
#include <string.h>

#include "await.h"
#include "daemon/lib/sys/clock.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define POLL_MS 250
#define SERVICE_POLL_MS 50
/* The supervisor may need this time to notice a change that repairs a failed service. */
#define FAILURE_SETTLE_MS 3000
/* The limit applies if the cause persists, for example because another service is stopped. */
#define VERDICT_TIMEOUT_MS 5000

int service_await_leader(const char *volume, long long until_ms, struct status_volume *row)
{
	struct progress progress = progress_begin(0);
	int rc;

	while (!(rc = control_get_volume(volume, row))) {
		if (row->role == RF_ROLE_ACTIVE ||
		    (row->has_leader && row->role == RF_ROLE_FOLLOWER))
			break;
		if (rf_boot_ms() >= until_ms)
			return fail(RF_EXIT_NOBODY_LEADS,
				    "Timed out while waiting for a leader of volume %s. Run "
				    "`ringfence status` to find the cause.",
				    volume);
		progress_note(&progress, "a leader of volume %s", volume);
		tool_sleep_ms(POLL_MS);
	}
	return rc;
}

struct service_wait {
	char host[RF_HOST_BYTES]; /* The first leader that has reported the service, or "". */
	char cause[RF_SUPERVISE_TEXT_BYTES];
	long long start_ms;
	uint32_t stable_ms;   /* How long the service must have run. */
	long long running_ms; /* Since when it has run in each reply, or 0. */
};

/* Returns an exit code, or -1 if the wait must continue. */
static int judge_service_start(struct service_wait *w, const struct status_service *s)
{
	w->running_ms = s && s->state == RF_RUN_RUNNING ? w->running_ms ?: rf_boot_ms() : 0;
	if (!s || !s->state)
		return -1;
	if (*w->host && *s->host && strcmp(w->host, s->host))
		return fail(RF_EXIT_NO,
			    "Service %s did not start on %s, and %s now leads volume %s. %s",
			    s->name, w->host, s->host, s->volume,
			    *w->cause ? w->cause
				      : "Run `ringfence history` to find the cause.");
	if (*s->host)
		strcpy(w->host, s->host);
	if (s->problem)
		strcpy(w->cause, s->detail);
	if (s->state == RF_RUN_FAILED && rf_boot_ms() - w->start_ms >= FAILURE_SETTLE_MS)
		return fail(RF_EXIT_NO, "%s",
			    status_find_value(s->object, "protection_text")->text);
	if (w->running_ms)
		return rf_boot_ms() - w->running_ms >= w->stable_ms ? 0 : -1;
	return s->state == RF_RUN_STOPPED ? 0 : -1;
}

int service_await_running(const char *name, long long until_ms, uint32_t stable_ms)
{
	struct service_wait w = {.start_ms = rf_boot_ms(), .stable_ms = stable_ms};
	struct progress progress = progress_begin(0);

	for (;; tool_sleep_ms(SERVICE_POLL_MS)) {
		struct control_status s = {0};
		const int rc =
			control_get_status(&s)
				?: judge_service_start(&w, control_find_service(&s, name));

		control_status_free(&s);
		if (rc >= 0)
			return rc;
		if (rf_boot_ms() >= until_ms)
			return fail(RF_EXIT_TIMED_OUT,
				    "Timed out while waiting for service %s to start. Run "
				    "`ringfence status` to follow its progress.",
				    name);
		progress_note(&progress, "service %s to start", name);
	}
}

int service_await_volume(const char *volume, uint32_t timeout_ms)
{
	const long long until_ms = rf_boot_ms() + timeout_ms;
	struct control_status s = {0};
	struct status_volume row;
	int rc = service_await_leader(volume, until_ms, &row);

	if (!rc && row.role != RF_ROLE_ACTIVE)
		return fail(RF_EXIT_NO,
			    "Volume %s is now led by %s instead of this host. Run `ringfence "
			    "status` and `ringfence history` on this host to find the cause.",
			    volume, row.owner_host);
	rc = rc ?: control_volume_status(volume, &s);
	for (unsigned i = 0; !rc && i < s.services; i++)
		rc = service_await_running(s.service[i].name, until_ms, 0);
	control_status_free(&s);
	return rc;
}

/* Returns true if the volume is unprotected for a cause that a setup or a move has removed. */
static bool is_verdict_outdated(const struct control_status *s)
{
	const char *cause = status_find_value(s->volume->object, "protection_cause")->text;

	return !strcmp(cause, "service-down") || !strcmp(cause, "no-service") ||
	       !strcmp(cause, "other-service") || !strcmp(cause, "leader-change") ||
	       !strcmp(cause, "no-leader") || !strcmp(cause, "no-rehearsal") ||
	       !strcmp(cause, "still-stopping");
}

void service_await_verdict(const char *volume)
{
	long long until_ms = rf_boot_ms() + VERDICT_TIMEOUT_MS;

	while (rf_boot_ms() < until_ms) {
		struct control_status s;
		bool is_outdated =
			!control_volume_status(volume, &s) && is_verdict_outdated(&s);

		control_status_free(&s);
		if (!is_outdated)
			break;
		tool_sleep_ms(POLL_MS);
	}
}
