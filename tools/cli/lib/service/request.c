/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends RF_CTL_SERVICE until a leader has committed the request. See request.h. */
#include "request.h"

#include <pwd.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/clock.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define POLL_MS 10
#define NOTE_MS 1000
#define REPLY_MS 10000
/* A request outlasts a failover with the default timings. */
#define LEADER_MS 30000

int service_request_check_reason(const char *reason)
{
	char printable[RF_SERVICE_REASON_BYTES];

	if (!reason)
		return 0;
	if (strlen(reason) >= sizeof(printable))
		return fail(RF_EXIT_BAD_VALUE,
			    "--reason: The text is too long. The maximum is %zu bytes.",
			    sizeof(printable) - 1);
	if (strcmp(rf_utf8_make_printable(strcpy(printable, reason)), reason))
		return fail(RF_EXIT_BAD_VALUE, "--reason: Invalid text. Use one line of UTF-8 "
					       "without control characters.");
	return 0;
}

/*
 * Names the person behind root. sudo(8) sets SUDO_USER, and getlogin(3) reads the audit login
 * ID, which su, doas and `sudo -i` leave unchanged.
 */
static void get_requesting_user(char user[RF_SERVICE_USER_BYTES])
{
	const char *name = getenv("SUDO_USER");

	if (!name || !*name || !strcmp(name, "root"))
		name = getlogin();
	if (!name) {
		const struct passwd *account = getpwuid(getuid());

		name = account ? account->pw_name : "unknown";
	}
	rf_utf8_abbreviate(user, RF_SERVICE_USER_BYTES, name);
}

static struct rf_service_request make_service_request(const char *service,
						      enum rf_service_action action,
						      const char *reason)
{
	struct rf_service_request r = {.action = (uint8_t)action};
	uint64_t id;

	randombytes_buf(&id, sizeof(id));
	r.id = id | 1;
	snprintf(r.service, sizeof(r.service), "%s", service);
	rf_utf8_abbreviate(r.reason, sizeof(r.reason), reason ? reason : "");
	get_requesting_user(r.user);
	return r;
}

/* Asks the owner of the current epoch once. Returns the result of RF_CTL_SERVICE. */
static int send_service_request(const char *volume, const struct rf_service_request *r,
				uint64_t *epoch, char text[RF_CTL_TEXT_BYTES])
{
	struct rf_ctl_request request;
	struct rf_ctl_lease lease = {0};

	/* If this query fails, the next one fails too, and returns the cause. */
	control_get_lease(volume, &lease, true);
	control_init_request(&request, RF_CTL_SERVICE, volume);
	*epoch = request.epoch = lease.epoch;
	return control_query_data_quiet(&request, r, sizeof(*r), text);
}

static bool is_request_pending(int code)
{
	return code == RF_EXIT_TIMED_OUT || code == RF_EXIT_LEASE_LOST ||
	       code == RF_EXIT_UNREACHABLE;
}

static int fail_unconfirmed(const char *volume, int code, const char *text, bool was_sent)
{
	const char *result = was_sent ? "The request may or may not have been recorded"
				      : "Nothing was changed";

	if (code == RF_EXIT_LEASE_LOST)
		return fail(RF_EXIT_NOBODY_LEADS,
			    "Volume %s has no leader that could record the request. %s. Run "
			    "`ringfence status` to see why.",
			    volume, result);
	if (code == RF_EXIT_UNREACHABLE)
		return fail(code, "%s %s.", text, result);
	if (*text)
		return fail(RF_EXIT_IO,
			    "The leader of %s has failed to write to the quorum disks. %s. Run "
			    "`ringfence status`.",
			    volume, result);
	return fail(
		RF_EXIT_UNREACHABLE,
		"The leader of %s does not reply. %s. If the heartbeat network is down, run "
		"the command on the leader. If the leader runs an earlier release, upgrade it.",
		volume, result);
}

int service_request_record(const char *volume, const char *service,
			   enum rf_service_action action, const char *reason,
			   struct service_receipt *receipt)
{
	const struct rf_service_request r = make_service_request(service, action, reason);
	struct progress progress = progress_begin(0);
	long long leaderless_ms = 0;
	char text[RF_CTL_TEXT_BYTES];
	bool was_sent = false;
	int code;

	while (is_request_pending(
		code = send_service_request(volume, &r, &receipt->epoch, text))) {
		const long long waited_ms =
			progress_note(&progress, "the leader of %s", volume);

		was_sent |= code == RF_EXIT_TIMED_OUT;
		if (code == RF_EXIT_LEASE_LOST)
			leaderless_ms = waited_ms;
		if (leaderless_ms > LEADER_MS || waited_ms - leaderless_ms > REPLY_MS)
			return fail_unconfirmed(volume, code, text, was_sent);
		tool_sleep_ms(POLL_MS);
	}
	if (code)
		return fail(code, "%s", text);
	receipt->serial = strtoull(text, NULL, 10);
	receipt->has_changed = !strstr(text, " unchanged");
	return 0;
}

void service_request_note(const char *volume, enum rf_service_action action, const char *reason)
{
	const struct rf_service_request r = make_service_request("", action, reason);
	const long long until_ms = rf_boot_ms() + NOTE_MS;
	char text[RF_CTL_TEXT_BYTES];
	uint64_t epoch;

	while (send_service_request(volume, &r, &epoch, text) == RF_EXIT_TIMED_OUT &&
	       rf_boot_ms() < until_ms)
		tool_sleep_ms(POLL_MS);
}
