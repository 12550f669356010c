/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Logs in on other hosts in the way that works for the administrator. See ssh.h. */
#include <dirent.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/sysfs.h"
#include "ssh.h"
#include "tools/cli/output.h"

#define ANCESTORS_MAX 8
/* The command line takes precedence over ssh_config(5), and a later -T over -t. */
#define SESSION_OPTIONS " -T -o RemoteCommand=none"
#define QUOTE_TOKEN(token) #token
#define QUOTE(macro) QUOTE_TOKEN(macro)
/*
 * The login shell may be csh or fish, so it only starts a POSIX shell. The second script
 * ignores the loss of the connection, so that a step that has begun is completed.
 */
#define LOGIN_SCRIPT                                             \
	"[ -t 1 ] && echo " SSH_TERMINAL_LINE " && exit 1; "     \
	"PATH=$PATH:/usr/bin:/bin; echo; echo ringfence-login; " \
	"[ \"$(id -u)\" = 0 ] || set -- %s \"$@\"; exec \"$@\""
#define SKIP_SCRIPT "until [ \"$l\" = " SSH_INPUT_MARK " ]; do read -r l || break; done; "
#define START_SCRIPT                                                            \
	"export PATH=$PATH:" SSH_PATH "; cd /; umask 022; trap \"\" HUP PIPE; " \
	"echo ringfence-start; %s exec env \"$@\""
/*
 * A release before 0.4.0 would ignore the context, and so run a step for a host that is no
 * member. The test is part of the step, because each further login may need a password.
 */
#define RELEASE_SCRIPT                                                                         \
	"case $(ringfence --version 2>&1 </dev/null) in \"ringfence 0.\"[123].*) exit " QUOTE( \
		SSH_EXIT_OUTDATED) ";; "                                                       \
				   "esac;"

const char *hosts_ssh_option;
static char control_directory[2][sizeof("/tmp/ringfence-ssh.XXXXXX")];

char *hosts_quote_for_shell(const char *text)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789_-./:,@";
	char *quoted, *end;

	if (*text && !text[strspn(text, plain)])
		return check_alloc(strdup(text));
	end = quoted = check_alloc(malloc(4 * strlen(text) + 3));
	*end++ = '\'';
	/* Between single quotes, csh expands an exclamation mark and fish a backslash. */
	for (; *text; text++)
		if (strchr("'!\\", *text))
			end += sprintf(end, "'\\%c'", *text);
		else
			*end++ = *text;
	stpcpy(end, "'");
	return quoted;
}

bool ssh_can_prompt(void)
{
	static int result = -1; /* The result must survive operation_detach(). */

	if (result < 0)
		result = isatty(STDERR_FILENO) || (isatty(STDIN_FILENO) && !tool.json);
	return result;
}

const char *hosts_get_ssh_command(void)
{
	static char stored[1024];

	if (hosts_ssh_option || context_get(CONTEXT_SSH))
		return hosts_ssh_option ?: context_get(CONTEXT_SSH);
	return rf_sysfs_read_line(stored, sizeof(stored), HOSTS_SSH_FILE) && *stored ? stored
										     : "ssh";
}

static const struct passwd *find_sudo_user(void)
{
	const char *name = geteuid() ? NULL : getenv("SUDO_USER");
	const struct passwd *user = name ? getpwnam(name) : NULL;

	return user && user->pw_uid ? user : NULL;
}

static enum ssh_user get_first_user(void)
{
	return find_sudo_user() ? LOGIN_ROOT_QUIETLY : LOGIN_SELF;
}

struct ssh_route *ssh_find_route(const char *host)
{
	static struct ssh_route routes[2 * RF_NODES_MAX];
	struct ssh_route *r = routes;

	while (r < routes + 2 * RF_NODES_MAX - 1 && r->host && strcmp(r->host, host))
		r++;
	if (!r->host || strcmp(r->host, host))
		*r = (struct ssh_route){.host = check_alloc(strdup(host)),
					.user = get_first_user()};
	return r;
}

/*
 * A stored command may depend on the host that it was given on, so plain ssh is tried after it.
 */
bool ssh_try_next_login(struct ssh_route *r)
{
	const bool has_fallback = !hosts_ssh_option && strcmp(hosts_get_ssh_command(), "ssh");

	r->overrides_session = false;
	if (r->user == LOGIN_ROOT_QUIETLY || (r->user == LOGIN_SUDO_USER && ssh_can_prompt())) {
		r->user++;
		return true;
	}
	r->user = get_first_user();
	r->is_plain = has_fallback && !r->is_plain;
	return r->is_plain;
}

bool ssh_try_next_sudo(struct ssh_route *r, bool needs_root)
{
	char prompt[RF_CONFIG_PATH_BYTES], *password;

	snprintf(prompt, sizeof(prompt), "Password for sudo on %s: ", r->host);
	if (r->sudo == SUDO_WITHOUT_PASSWORD && ssh_can_prompt() &&
	    (password = getpass(prompt)) && *password) {
		snprintf(r->password, sizeof(r->password), "%s\n", password);
		explicit_bzero(password, strlen(password));
		r->sudo = SUDO_WITH_PASSWORD;
		return true;
	}
	explicit_bzero(r->password, sizeof(r->password));
	r->sudo = needs_root || r->sudo == SUDO_OMITTED ? SUDO_WITHOUT_PASSWORD : SUDO_OMITTED;
	return r->sudo == SUDO_OMITTED;
}

void ssh_describe_route(const struct ssh_route *r, FILE *out)
{
	const struct passwd *user = r->user == LOGIN_SUDO_USER ? find_sudo_user() : NULL;

	fprintf(out, "`%s%s %s`", r->is_plain ? "ssh" : hosts_get_ssh_command(),
		r->overrides_session ? SESSION_OPTIONS : "", r->host);
	if (user)
		fprintf(out, " as the local user %s", user->pw_name);
}

static void remove_control_directories(void)
{
	for (unsigned i = 0; i < 2; i++) {
		DIR *directory = opendir(control_directory[i]);
		const struct dirent *entry;

		if (!directory)
			continue;
		while ((entry = readdir(directory)))
			unlinkat(dirfd(directory), entry->d_name, 0);
		closedir(directory);
		rmdir(control_directory[i]);
	}
}

/*
 * On a terminal, all commands for one host share a connection, so that the user types a
 * password only once (ControlMaster in ssh_config(5)).
 */
const char *ssh_prepare(const struct ssh_route *r)
{
	const struct passwd *user = r->user == LOGIN_SUDO_USER ? find_sudo_user() : NULL;
	const char *ssh = r->is_plain ? "ssh" : hosts_get_ssh_command();
	char *directory = control_directory[user != NULL];
	static char shared[1280];

	if (strcmp(ssh, "ssh") || !ssh_can_prompt())
		return ssh;
	if (!*directory) {
		if (!mkdtemp(strcpy(directory, "/tmp/ringfence-ssh.XXXXXX")) ||
		    (user && chown(directory, user->pw_uid, user->pw_gid)))
			exit(fail(RF_EXIT_IO, "%s: Failed to create the directory: %m",
				  directory));
		atexit(remove_control_directories);
	}
	snprintf(shared, sizeof(shared),
		 "ssh -o ConnectTimeout=30 -o ControlMaster=auto -o ControlPersist=60 "
		 "-o ControlPath=%s/%%C",
		 directory);
	return shared;
}

/*
 * sudo removes SSH_AUTH_SOCK from the environment, but its own process still has the variable.
 */
static void restore_agent_variable(void)
{
	char path[64], line[512], *entry = NULL;
	size_t capacity = 0;
	int pid = getppid();

	for (int i = 0; i < ANCESTORS_MAX && pid > 1 && !getenv("SSH_AUTH_SOCK"); i++) {
		FILE *in;

		snprintf(path, sizeof(path), "/proc/%d/environ", pid);
		for (in = fopen(path, "re"); in && getdelim(&entry, &capacity, 0, in) > 0;)
			if (!strncmp(entry, "SSH_AUTH_SOCK=", 14))
				setenv("SSH_AUTH_SOCK", entry + 14, 1);
		if (in)
			fclose(in);
		if (!rf_sysfs_read_line(line, sizeof(line), "/proc/%d/stat", pid) ||
		    sscanf(strrchr(line, ')') ?: "", ") %*c %d", &pid) != 1)
			break;
	}
	free(entry);
}

static bool become_sudo_user(void)
{
	const struct passwd *user = find_sudo_user();

	restore_agent_variable();
	return user && !setenv("HOME", user->pw_dir, 1) && !setenv("USER", user->pw_name, 1) &&
	       !setenv("LOGNAME", user->pw_name, 1) &&
	       !initgroups(user->pw_name, user->pw_gid) && !setgid(user->pw_gid) &&
	       !setuid(user->pw_uid);
}

/* Appends `text` as one word, or as the value of a variable unless `variable` is "". */
static void append_word(FILE *line, const char *variable, const char *text)
{
	char *word = hosts_quote_for_shell(text);

	fprintf(line, " %s%s%s", variable, *variable ? "=" : "", word);
	free(word);
}

static void append_context(FILE *line)
{
	struct json_object *context = context_for_remote_step();

	context_set_remote(CONTEXT_SSH, hosts_ssh_option);
	append_word(line, CONTEXT_VARIABLE, json_object_to_json_string(context));
}

void ssh_exec(const struct ssh_route *r, const char *ssh, const char *const *argv)
{
	static const char *const sudo[] = {"sudo -n", "sudo -k -S -p \"\"", ""};
	const size_t length = strlen(r->host);
	const char *host;
	char *line = NULL;
	size_t bytes;
	FILE *stream = check_alloc(open_memstream(&line, &bytes));

	fprintf(stream, "/bin/sh -c '" LOGIN_SCRIPT "' sh /bin/sh -c '%s" START_SCRIPT "' sh",
		sudo[r->sudo], *r->password ? SKIP_SCRIPT : "",
		strcmp(argv[0], "ringfence") ? "" : RELEASE_SCRIPT);
	append_context(stream);
	for (size_t i = 0; argv[i]; i++)
		append_word(stream, "", argv[i]);
	fclose(stream);
	/*
	 * Without a controlling terminal, ssh fails instead of asking a question on /dev/tty.
	 */
	if (!ssh_can_prompt() || r->user == LOGIN_ROOT_QUIETLY)
		setsid();
	if (r->user == LOGIN_SUDO_USER && !become_sudo_user())
		return;
	/* ssh does not accept the brackets around an IPv6 address. */
	host = *r->host == '[' && r->host[length - 1] == ']' ? strndup(r->host + 1, length - 2)
							     : r->host;
	rf_exec("sh", (char *const *)HOST_ARGV("sh", "-c", "eval \"exec $1$4\" '\"$2\" \"$3\"'",
					       "sh", ssh, host, line,
					       r->overrides_session ? SESSION_OPTIONS : ""));
}
