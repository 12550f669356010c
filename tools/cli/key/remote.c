/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accesses the key file and the daemon of the local host or of a remote host for `ringfence
 * rotate-key`.
 */
#include <limits.h>
#include <signal.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "remote.h"
#include "tools/common/tool.h"

#define POLL_MS 10

/*
 * This shell script atomically replaces a key file with its standard input. It is a printf
 * format that takes the path and the number of keys. The script checks that it has received one
 * line per key, because a broken ssh connection looks like a normal end of input.
 */
#define REPLACE_FILE_SCRIPT                                                         \
	"set -e; umask 077; f=$(readlink -e '%s'); new=$(mktemp \"$f.XXXXXX\"); "   \
	"trap 'rm -f \"$new\"' EXIT; cat >\"$new\"; [ $(wc -l <\"$new\") = %u ]; "  \
	"chown --reference=\"$f\" \"$new\"; sync \"$new\"; mv -f \"$new\" \"$f\"; " \
	"sync \"${f%%/*}/\""

/*
 * Returns a memfd that contains the keys, with the file mode that rf_keys_load() requires. The
 * file is empty if `keys` is NULL.
 */
static int create_key_memfd(const struct rf_keys *keys)
{
	int fd = memfd_create("keys", MFD_CLOEXEC);
	bool good = fd >= 0 && !fchmod(fd, 0600);
	char hex[2 * RF_KEY_BYTES + 1];

	for (unsigned i = 0; good && keys && i < keys->count; i++) {
		sodium_bin2hex(hex, sizeof(hex), keys->key[i].bytes, RF_KEY_BYTES);
		good = dprintf(fd, "%u %s\n", keys->key[i].id, hex) > 0;
	}
	if (!good || lseek(fd, 0, SEEK_SET))
		exit(fail(RF_EXIT_AGAIN,
			  "Failed to create an in-memory file for the keys: %m"));
	return fd;
}

static bool wait_for_success(pid_t pid, uint32_t timeout_ms)
{
	long long until = rf_boot_ms() + timeout_ms;
	int status = -1;

	while (!waitpid(pid, &status, WNOHANG)) {
		if (rf_boot_ms() >= until) {
			kill(pid, SIGKILL);
			fail(RF_EXIT_TIMED_OUT,
			     "The command on a host timed out after %u ms. Check the "
			     "connection, or increase --timeout.",
			     timeout_ms);
			return false;
		}
		tool_sleep_ms(POLL_MS);
	}
	return !status;
}

/*
 * Runs a program and passes the cluster keys in `input` on its standard input. Returns a file
 * descriptor for its captured output, or -1 if the program failed.
 */
static int run_and_capture(char *const *argv, const struct rf_keys *input, uint32_t timeout_ms)
{
	int in = create_key_memfd(input), out = create_key_memfd(NULL);
	pid_t pid = fork();

	if (!pid) {
		if (dup2(in, STDIN_FILENO) >= 0 && dup2(out, STDOUT_FILENO) >= 0)
			execvp(argv[0], argv);
		_exit(fail(127, "Failed to run %s: %m", argv[0]));
	}
	if (pid < 0)
		fail(RF_EXIT_AGAIN, "Failed to start a child process: %m");
	close(in);
	if (pid > 0 && wait_for_success(pid, timeout_ms) && !lseek(out, 0, SEEK_SET))
		return out;
	close(out);
	return -1;
}

static bool close_captured_output(int output)
{
	return output >= 0 && !close(output);
}

bool run_with_keys(char *const *argv, const struct rf_keys *keys, uint32_t timeout_ms)
{
	return close_captured_output(run_and_capture(argv, keys, timeout_ms));
}

/*
 * Runs a shell script on a host. Returns a file descriptor for the script's captured output, or
 * -1 on failure. On the local host, the command `ringfence` in the script refers to this
 * executable instead of the one in PATH.
 */
__attribute__((format(printf, 3, 4))) static int run_on_host(const struct key_host *h,
							     const struct rf_keys *input,
							     const char *format, ...)
{
	static char remote_wrapper[] = "eval \"exec $1\" '\"$2\" \"$3\"'";
	static char local_wrapper[] = "export RINGFENCE_SOCKET=\"$1\"; self=$2; "
				      "ringfence() { \"$self\" \"$@\"; }; eval \"$3\"";
	char script[2048], self[PATH_MAX];
	const char *remote[] = {"sh",   "-c",    remote_wrapper, "sh",
				h->ssh, h->name, script,         NULL};
	const char *local[] = {"sh",        "-c", local_wrapper, "sh",
			       tool.socket, self, script,        NULL};
	va_list ap;

	if (!realpath("/proc/self/exe", self))
		return fail(-1, "Failed to resolve /proc/self/exe: %m");
	va_start(ap, format);
	vsnprintf(script, sizeof(script), format, ap);
	va_end(ap);
	return run_and_capture((char *const *)(h->ssh ? remote : local), input, h->timeout_ms);
}

struct json_object *remote_status_row(const struct key_host *h, const char *list, size_t i)
{
	struct json_object *rows = json_object_object_get(h->status, list);

	return json_object_is_type(rows, json_type_array) ? json_object_array_get_idx(rows, i)
							  : NULL;
}

const char *remote_row_text(struct json_object *row, const char *key)
{
	const char *text = json_object_get_string(json_object_object_get(row, key));

	return text ? text : "";
}

int remote_query_status(struct key_host *h)
{
	int out = run_on_host(h, NULL, "ringfence --json status || [ $? = %d ]",
			      RF_EXIT_NOBODY_LEADS);

	if (out < 0)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to query ringfenced. Start the daemon on that host. If "
			    "the host is a storage host, specify it with --storage.",
			    h->name);
	json_object_put(h->status);
	h->status = json_object_from_fd(out);
	close(out);
	if (remote_status_row(h, "keys", 0))
		return 0;
	return fail(RF_EXIT_CANNOT_TELL,
		    "%s: The daemon does not report its keys for cluster authentication. It is "
		    "still waiting for its quorum disks, or it is an older release that must "
		    "be upgraded.",
		    h->name);
}

static bool daemon_has_keys(const struct key_host *h, const struct rf_keys *keys)
{
	char fingerprint[RF_KEY_PRINT_BYTES];

	for (unsigned i = 0; i < keys->count; i++) {
		rf_key_print(fingerprint, &keys->key[i]);
		if (strcmp(remote_row_text(remote_status_row(h, "keys", i), "fingerprint"),
			   fingerprint))
			return false;
	}
	return !remote_status_row(h, "keys", keys->count);
}

int remote_read_keys(const struct key_host *h, struct rf_keys *keys)
{
	int rc, out = run_on_host(h, NULL, "cat '%s'", h->file);
	char path[32], err[256];

	if (out < 0)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to read the key file %s. Check that the host is "
			    "reachable and that the file is readable.",
			    h->name, h->file);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", out);
	rc = rf_keys_load(keys, path, err, sizeof(err));
	close(out);
	if (!rc)
		return 0;
	return fail(RF_EXIT_CONFIG,
		    "%s: The contents of %s are not a valid key file. Check the file, and "
		    "check that the login scripts on that host print nothing.",
		    h->name, h->file);
}

int remote_install_keys(struct key_host *h, const struct rf_keys *keys)
{
	int rc;

	if (!close_captured_output(
		    run_on_host(h, keys, REPLACE_FILE_SCRIPT, h->file, keys->count)))
		return fail(RF_EXIT_IO,
			    "%s: Failed to replace the key file %s. Check the permissions and "
			    "free space of its directory.",
			    h->name, h->file);
	if (!h->is_node)
		return 0;
	if (!close_captured_output(run_on_host(h, NULL, "ringfence -q reload")))
		return fail(RF_EXIT_CONFIG,
			    "%s: `ringfence reload` failed. Run `ringfenced --check-config` on "
			    "that host.",
			    h->name);
	rc = remote_query_status(h);
	if (rc || daemon_has_keys(h, keys))
		return rc;
	return fail(RF_EXIT_CONFIG,
		    "%s: The daemon did not load the keys from %s. It is probably configured "
		    "with another key file. Specify that file as HOST:FILE.",
		    h->name, h->file);
}
