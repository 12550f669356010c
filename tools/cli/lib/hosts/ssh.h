/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses how to log in on another host, and builds the command line that becomes root there.
 * Only the files of this directory use this header.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_SSH_H
#define RF_TOOLS_CLI_LIB_HOSTS_SSH_H

#include <stdio.h>

#include "hosts.h"

/* The remote side prints these lines after the login, and just before the command as root. */
#define SSH_LOGIN_LINE "ringfence-login\n"
#define SSH_START_LINE "ringfence-start\n"
/* The remote side prints this line and exits if its output is a terminal. */
#define SSH_TERMINAL_LINE                                                               \
	"A terminal would corrupt the data. Remove -t from --ssh, and RequestTTY from " \
	"ssh_config."
/* OpenSSH prints this text if ssh_config has a RemoteCommand (main() in its ssh.c). */
#define SSH_REMOTE_COMMAND_TEXT "Cannot execute command-line and remote command"
/* The remote side exits with this status instead of running a release before 0.4.0. */
#define SSH_EXIT_OUTDATED 128
/*
 * This line follows a password, and the remote side discards its input up to it. Spaces pad it
 * to SSH_PASSWORD_BYTES, because sudo-rs up to 0.2.6 reads the password through a buffer of 8
 * KiB.
 */
#define SSH_INPUT_MARK "ringfence-input"
#define SSH_PASSWORD_BYTES 9000
/* These directories are appended to PATH for every step on another host. */
#define SSH_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* One way to reach a host. A host keeps the first way that has worked. */
struct ssh_route {
	const char *host;
	/*
	 * The local user that runs ssh. Under sudo, root first tries its own keys without a
	 * prompt. The invoking user of sudo is next, because many sites allow only that
	 * account to log in.
	 */
	enum ssh_user { LOGIN_ROOT_QUIETLY, LOGIN_SUDO_USER, LOGIN_SELF } user;
	bool is_plain; /* Use ssh instead of the stored command. */
	/* Override the settings for interactive logins, RequestTTY and RemoteCommand. */
	bool overrides_session;
	enum { SUDO_WITHOUT_PASSWORD, SUDO_WITH_PASSWORD, SUDO_OMITTED } sudo;
	char password[256]; /* The password for sudo, with a newline, or "". */
};

struct ssh_route *ssh_find_route(const char *host);
/* Advances to the next way to log in. Returns false and starts over if there is none. */
bool ssh_try_next_login(struct ssh_route *route);
/* Advances to the next way to become root, which may ask for a password. */
bool ssh_try_next_sudo(struct ssh_route *route, bool needs_root);
/* Prints the command and the local user of a route, for a message. */
void ssh_describe_route(const struct ssh_route *route, FILE *out);
/* Returns the ssh command of a route, which the caller passes to ssh_exec() after a fork. */
const char *ssh_prepare(const struct ssh_route *route);
void ssh_exec(const struct ssh_route *route, const char *ssh, const char *const *argv);
/* Returns true if ssh can ask the user a question. */
bool ssh_can_prompt(void);
/* Works like host_run() without the relay. `output` must not be NULL. */
int host_run_process(const struct host *host, const struct host_command *command,
		     struct host_output *output);
/* systemd kills all processes of a login session or a unit that ends. A failure is harmless. */
void process_enter_own_scope(void);

#endif
