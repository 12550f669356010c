/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs one step of an operation on a host, through ssh or the relay, and explains a failure. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "relay.h"
#include "ssh.h"
#include "tools/cli/output.h"

int host_run(const struct host *host, const struct host_command *command,
	     struct host_output *output)
{
	struct host_output own;
	int status = !host->is_local && context_get(CONTEXT_SESSION)
			     ? relay_run(host, command, &own)
			     : host_run_process(host, command, &own);

	own.json = json_tokener_parse(own.text);
	out_note_change(json_row_flag(own.json, "changed") &&
			!json_row_flag(own.json, "dry_run"));
	if (output)
		*output = own;
	else
		host_output_free(&own);
	return status;
}

int host_replace_file(const struct host *host, const struct host_file *file,
		      uint32_t timeout_ms)
{
	/*
	 * This is no step of ringfence, because an NBD server need not have that program. The
	 * arguments are the path, the size and the mode. A broken connection looks like the end
	 * of the input, so the script checks the size. Without `ringfence --sys`, it uses the
	 * one form for which GNU's and uutils' sync(1) call fdatasync(2).
	 */
	static const char script[] =
		"flush='ringfence --sys fsync'; "
		"ringfence --sys limit 1min true 2>/dev/null || flush='sync -d'; "
		"mkdir -p \"$(dirname \"$1\")\"; "
		"f=$(readlink -f \"$1\"); "
		"new=$(mktemp \"$f.XXXXXX\"); "
		"trap 'rm -f \"$new\"' EXIT; "
		"cat >\"$new\"; "
		"[ $(wc -c <\"$new\") = $2 ]; "
		"chmod $3 \"$new\"; "
		"[ ! -e \"$f\" ] || chown $(stat -c %u:%g \"$f\") \"$new\"; "
		"[ \"$(sha256sum <\"$new\")\" = \"$(sha256sum 2>/dev/null <\"$f\")\" ] || "
		"c=true; "
		"$flush \"$new\"; "
		"mv -f \"$new\" \"$f\"; "
		"$flush \"${f%/*}/\"; "
		"echo \"{\\\"changed\\\": ${c:-false}}\"";
	char bytes[24];
	const struct host_command command = {
		.argv = HOST_ARGV("sh", "-ec", script, "sh", file->path, bytes, file->mode),
		.input = file->text,
		.input_bytes = strlen(file->text),
		.timeout_ms = timeout_ms,
		.may_lack_root = true};

	snprintf(bytes, sizeof(bytes), "%zu", command.input_bytes);
	return host_run(host, &command, NULL);
}

void host_output_free(struct host_output *output)
{
	if (output->text)
		explicit_bzero(output->text, output->bytes);
	free(output->text);
	free(output->errors);
	json_object_put(output->json);
	*output = (struct host_output){0};
}

int host_run_json(const struct host *host, const struct host_command *command,
		  struct json_object **document)
{
	struct host_output output;
	int status = host_run(host, command, &output);

	*document = json_object_get(output.json);
	host_output_free(&output);
	return status;
}

int host_run_step(const struct host *host, const char *action, const char *const *argv)
{
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_STEP_MS};
	int status = host_run(host, &command, NULL);

	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because %s was not found. Install that program.",
			    host->name, action, argv[0]);
	return status ? host_report_failure(host, status, action) : 0;
}

int host_report_failure(const struct host *host, int status, const char *action)
{
	if (status == HOST_TIMED_OUT)
		return fail(
			RF_EXIT_TIMED_OUT,
			"%s: Failed to %s, because the command timed out. Check that the host "
			"and its storage respond, and try again.",
			host->name, action);
	if (status == HOST_UNREACHABLE && context_get(CONTEXT_SESSION))
		return fail(
			RF_EXIT_UNREACHABLE,
			"%s: Failed to %s, because the relay has not reached that host. Check "
			"that it runs and is in the inventory.",
			host->name, action);
	if ((status == HOST_UNREACHABLE && !host->is_local) || status == HOST_LOGIN_TIMED_OUT)
		return fail(status == HOST_UNREACHABLE ? RF_EXIT_UNREACHABLE
						       : RF_EXIT_TIMED_OUT,
			    "%s: Failed to %s, because %s. Check that `%s %s true` works%s, or "
			    "specify the port and the account with --ssh, as in --ssh 'ssh -p "
			    "2222 -l admin'. Without ssh, use --relay of ringfence(8).",
			    host->name, action,
			    status == HOST_UNREACHABLE ? "ssh could not connect or log in"
						       : "the ssh login timed out",
			    hosts_get_ssh_command(), host->name,
			    ssh_can_prompt() ? "" : " without asking a question");
	if (status == HOST_OUTDATED)
		return fail(
			RF_EXIT_UNREACHABLE,
			"%s: Failed to %s, because that host has a release of ringfence before "
			"0.4.0. Upgrade it as ringfence-upgrade(7) describes.",
			host->name, action);
	if (status == HOST_NOT_ROOT)
		return fail(RF_EXIT_PERMISSION,
			    "%s: Failed to %s, because the account is not root and sudo "
			    "refused it. Allow the account to use sudo%s. If sudo demands a "
			    "tty, set `!requiretty` for the account in sudoers.",
			    host->name, action,
			    ssh_can_prompt()
				    ? ""
				    : " without a password, or run this command on a terminal");
	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because a program was not found. Install the "
			    "missing program, and try again.",
			    host->name, action);
	return fail(RF_EXIT_IO, "%s: Failed to %s. The command exited with status %d.",
		    host->name, action, status);
}
