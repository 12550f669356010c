/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the main loop and the command line of ringfence-fencer(8).
 *
 * The daemon starts one fencer for each volume and exchanges the messages of fence.h with it on
 * descriptor 3. The fencer serves requests in order. Later requests wait in a short queue, so
 * that a busy driver can detect a pending REVOKE.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/sys/fork_server.h"
#include "fence/fencer/cache/flusher.h"
#include "fence/fencer/reservation/hold_command.h"
#include "fence/fencer/reservation/removal.h"
#include "driver.h"
#include "requests.h"
#include "ringfence/control.h"
#include "ringfence/error.h"

/* An idle fencer checks the capabilities of its device at this interval. */
#define CAPS_RECHECK_MS 60000

static const struct rf_driver *const drivers[] = {
#define DRIVER(name, ...) &rf_driver_##name,
	RF_DRIVERS(DRIVER)};

#define CAPS_NOT_SENT UINT32_MAX

/* `sent_caps` holds the capability bits that were last sent to the daemon. */
static uint32_t sent_caps;
/*
 * `sent_identity` holds the ID of the fence's device or NBD server, as last sent to the daemon.
 */
static uint64_t sent_identity;

static struct rf_fence_reply make_driver_reply(const struct rf_driver *d)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC, .can = d->can};

	snprintf(r.driver, sizeof(r.driver), "%s", d->name);
	return r;
}

static void send_hello(const struct rf_driver *d, uint32_t can, enum rf_fence_result result,
		       int error, const char *text)
{
	struct rf_fence_reply r = make_driver_reply(d);

	sent_caps = can;
	r.id = RF_FENCE_HELLO_ID;
	r.can = can;
	r.identity = sent_identity;
	r.features = RF_FENCE_HAS_MAPS;
	r.result = result;
	r.error = -error;
	rf_reply_set_text(&r, "%s", text);
	rf_requests_send_reply(&r);
}

/*
 * Notify the daemon if the driver's fence has closed by itself or its capabilities have
 * changed.
 */
static void forward_driver_event(const struct rf_driver *d, void *state)
{
	struct rf_fence_reply r = make_driver_reply(d);

	r.id = RF_FENCE_SHUT_ID;
	if (!d->read_event(state, &r))
		return;
	if (r.id == RF_FENCE_HELLO_ID && d->get_identity)
		r.identity = sent_identity = d->get_identity(state);
	if (r.id == RF_FENCE_HELLO_ID)
		r.features = RF_FENCE_HAS_MAPS;
	rf_requests_send_reply(&r);
}

/*
 * Send the daemon a capability message (HELLO) if the driver's capabilities or identity have
 * changed. The capabilities depend on the device, which may not support everything that the
 * driver does.
 */
static void send_hello_if_changed(const struct rf_driver *d, void *state)
{
	char text[RF_FENCE_TEXT_BYTES] = "";
	uint32_t can = d->get_caps ? d->get_caps(state, text, sizeof(text)) : sent_caps;
	uint64_t identity = d->get_identity ? d->get_identity(state) : 0;

	if (can == sent_caps && identity == sent_identity)
		return;
	sent_identity = identity;
	send_hello(d, can, can ? RF_FENCE_OK : RF_FENCE_FAILED, can ? 0 : -EOPNOTSUPP, text);
}

static void wait_for_input(const struct rf_driver *d, void *state, int limit_ms)
{
	struct pollfd p[2] = {{.fd = RF_FENCE_FD, .events = POLLIN},
			      {.fd = d->event_fd ? d->event_fd(state) : -1, .events = POLLIN}};
	int n = poll(p, 2, limit_ms);

	if (n > 0 && p[1].revents)
		forward_driver_event(d, state);
	if (!n && limit_ms)
		send_hello_if_changed(d, state);
}

static bool wait_for_request(const struct rf_driver *d, void *state, struct rf_fence_request *r)
{
	while (!rf_requests_dequeue(r)) {
		if (rf_requests_at_eof())
			return false;
		wait_for_input(d, state, CAPS_RECHECK_MS);
	}
	return true;
}

static void serve_request(const struct rf_driver *d, void *state,
			  const struct rf_fence_request *request)
{
	struct rf_fence_reply r = make_driver_reply(d);

	if (request->verb == RF_FENCE_FLUSH && request->deadline_ns && d->set_deadline)
		d->set_deadline(state, request);
	if (rf_flusher_handle_request(request))
		return;
	if (request->verb == RF_FENCE_EXPECT) {
		if (d->expect)
			d->expect(state, request);
		return;
	}
	if (request->verb == RF_FENCE_CONFIRM) {
		if (d->confirm)
			d->confirm(state, request);
		return;
	}
	r.verb = request->verb;
	r.id = request->id;
	r.epoch = request->epoch;
	r.result = RF_FENCE_FAILED;
	d->serve(state, request, &r);
	/*
	 * If a different device or NBD server now enforces the fence, notify the daemon before
	 * sending the reply. Otherwise the daemon would attribute the reply to the old one.
	 */
	if (d->get_identity && d->get_identity(state) != sent_identity)
		send_hello_if_changed(d, state);
	rf_requests_send_reply(&r);
}

static int run_driver(const struct rf_driver *d, char *const *params)
{
	struct rf_fence_request request;
	char err[RF_FENCE_TEXT_BYTES] = "";
	void *state = NULL;
	int rc = d->start(&state, params, err, sizeof(err));

	send_hello(d, d->can,
		   rc         ? RF_FENCE_FAILED
		   : d->begin ? RF_FENCE_BUSY
			      : RF_FENCE_OK,
		   rc, err);
	if (rc) {
		fprintf(stderr, "ringfence-fencer: %s\n", err);
		return 1;
	}
	if (d->begin) {
		sent_caps = CAPS_NOT_SENT;
		d->begin(state);
	}
	send_hello_if_changed(d, state);
	while (wait_for_request(d, state, &request)) {
		serve_request(d, state, &request);
		if (request.verb != RF_FENCE_STATUS)
			continue;
		if (d->maintain)
			d->maintain(state);
		/*
		 * Use the daemon's STATUS requests as an occasion to check whether the driver's
		 * capabilities have changed. At that point, the check delays no urgent request.
		 */
		send_hello_if_changed(d, state);
		wait_for_input(d, state, 0);
	}
	d->stop(state);
	return 0;
}

static void print_fencer_usage(FILE *f)
{
	unsigned i;

	fprintf(f,
		"usage: ringfence-fencer [OPTION] DRIVER "
		"[KEY=VALUE]...\n\nOperate the fence of one volume. ringfenced starts this "
		"program for each volume.\nWithout an option, file descriptor %d must be a "
		"socket to ringfenced.\n\ndrivers:\n",
		RF_FENCE_FD);
	for (i = 0; i < sizeof(drivers) / sizeof(*drivers); i++)
		fputs(drivers[i]->help, f);
	fputs("\nwith any driver:\n"
	      "    cache=PATH         Flush the page cache of this device between epochs\n",
	      f);
	fputs("\noptions:\n"
	      "  --attach             Create the volume's gate device and exit\n"
	      "  --detach             Remove the gate device given by name= and exit\n"
	      "  --examine            Test the fence and exit (for driver reservation, give\n"
	      "                       device=PATH and try=no|STEP)\n"
	      "  --hold-new           Hold the new path device= if its LUN has a held path\n"
	      "  --release            Remove the volume's reservation and keys, and exit\n"
	      "  --help               Show this help\n"
	      "  --version            Show the version\n",
	      f);
}

static const struct rf_driver *find_driver(const char *name)
{
	unsigned i;

	for (i = 0; i < sizeof(drivers) / sizeof(*drivers); i++)
		if (!strcmp(drivers[i]->name, name))
			return drivers[i];
	return NULL;
}

static bool has_daemon_socket(void)
{
	int type = 0;
	socklen_t len = sizeof(type);

	return !getsockopt(RF_FENCE_FD, SOL_SOCKET, SO_TYPE, &type, &len) &&
	       type == SOCK_SEQPACKET;
}

/*
 * Ignore termination signals, so that the fencer exits only when descriptor 3 is closed. A
 * signal to the whole process group, from Ctrl-C or a service manager, must not kill the fencer
 * while the daemon still has an epoch to revoke.
 */
static void ignore_signals(void)
{
	struct sigaction ignored = {.sa_handler = SIG_IGN};

	sigaction(SIGTERM, &ignored, NULL);
	sigaction(SIGINT, &ignored, NULL);
	sigaction(SIGHUP, &ignored, NULL);
	sigaction(SIGPIPE, &ignored, NULL);
}

static int errno_to_exit_code(int r)
{
	switch (-r) {
	case 0:
		return RF_EXIT_YES;
	case EBUSY:
		return RF_EXIT_NO;
	case EACCES:
	case EPERM:
		return RF_EXIT_PERMISSION;
	case EEXIST:
		return RF_EXIT_UNSAFE;
	case EINVAL:
		return RF_EXIT_CONFIG;
	default:
		return RF_EXIT_IO;
	}
}

typedef int (*command_fn)(char *const *params, struct rf_fence_reply *reply);

static command_fn get_attach_command(const struct rf_driver *d)
{
	return d->attach;
}

static command_fn get_detach_command(const struct rf_driver *d)
{
	return d->detach;
}

static command_fn get_examine_command(const struct rf_driver *d)
{
	return d->examine;
}

static command_fn get_release_command(const struct rf_driver *d)
{
	return d == &rf_driver_reservation ? rf_pr_release_command : NULL;
}

static command_fn get_hold_new_command(const struct rf_driver *d)
{
	return d == &rf_driver_reservation ? rf_pr_hold_new_command : NULL;
}

static const struct manual_command {
	const char *option;
	command_fn (*get_handler)(const struct rf_driver *d);
	const char *unsupported_text;
} manual_commands[] = {
	{"--attach", get_attach_command,
	 "This fence driver does not create a device, so --attach is not supported"},
	{"--detach", get_detach_command,
	 "This fence driver does not create a device, so --detach is not supported"},
	{"--examine", get_examine_command, "This fence driver does not support --examine"},
	{"--hold-new", get_hold_new_command, "This fence driver does not support --hold-new"},
	{"--release", get_release_command, "This fence driver does not support --release"},
};

static const struct manual_command *find_manual_command(int argc, char **argv)
{
	for (unsigned i = 0; argc > 2 && i < sizeof(manual_commands) / sizeof(*manual_commands);
	     i++)
		if (!strcmp(argv[1], manual_commands[i].option))
			return &manual_commands[i];
	return NULL;
}

static int run_manual_command(const struct rf_driver *d, const struct manual_command *command,
			      char *const *params)
{
	struct rf_fence_reply r = make_driver_reply(d);
	int rc;

	if (!command->get_handler(d)) {
		fprintf(stderr, "ringfence-fencer: driver %s: %s\n", d->name,
			command->unsupported_text);
		return RF_EXIT_CONFIG;
	}
	/*
	 * Do not let a signal interrupt the command, because an administrator would have to
	 * undo the partial change by hand.
	 */
	ignore_signals();
	rc = command->get_handler(d)(params, &r);
	if (*r.text)
		fprintf(rc ? stderr : stdout, "%s\n", r.text);
	return errno_to_exit_code(rc);
}

static int run_fencer(int argc, char **argv)
{
	const struct manual_command *command = find_manual_command(argc, argv);
	const struct rf_driver *d;
	int rc;

	if (argc == 2 && !strcmp(argv[1], "--help")) {
		print_fencer_usage(stdout);
		return 0;
	}
	if (argc == 2 && !strcmp(argv[1], "--version")) {
		puts("ringfence-fencer " RF_VERSION);
		return 0;
	}
	argv += command != NULL;
	argc -= command != NULL;
	d = argc >= 2 ? find_driver(argv[1]) : NULL;
	if (!d) {
		print_fencer_usage(stderr);
		return 2;
	}
	if (command)
		return run_manual_command(d, command, argv + 2);
	if (!has_daemon_socket()) {
		fprintf(stderr,
			"ringfence-fencer: Descriptor %d is not a SOCK_SEQPACKET socket. Only "
			"ringfenced should start this program. See ringfence-fencer(8).\n",
			RF_FENCE_FD);
		return 2;
	}
	ignore_signals();
	/*
	 * A takeover waits for the fencer, so it must not queue behind udev or applications.
	 * Threads inherit the value. Without CAP_SYS_NICE, the priority stays unchanged.
	 */
	(void)setpriority(PRIO_PROCESS, 0, PRIO_MIN);
	rc = rf_flusher_start(argv + 2);
	if (rc) {
		fprintf(stderr,
			"ringfence-fencer: Failed to start the thread that flushes the page "
			"cache: %s\n",
			rf_error_text(-rc));
		return 1;
	}
	rc = run_driver(d, argv + 2);
	rf_flusher_stop();
	return rc;
}

int main(int argc, char **argv)
{
	rf_fork_server_run(&argc, &argv);
	return run_fencer(argc, argv);
}
