/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the hosts of a cluster, and runs the steps of an operation. A step is one command on
 * one host. It reaches another host through ssh (ssh.h) or the relay (relay.h).
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_HOSTS_H
#define RF_TOOLS_CLI_LIB_HOSTS_HOSTS_H

#include <json-c/json.h>

#include "context.h"
#include "daemon/lib/config/config.h"
#include "tools/common/tool.h"

struct host {
	const char *name;
	uint32_t node; /* The node ID, or 0 if it is unknown. */
	bool is_local;
};

struct host_list {
	uint32_t count;
	struct host host[RF_NODES_MAX + 1];
};

/* Returns the contents of a text file, which the caller frees, or NULL with errno set. */
char *hosts_read_file(const char *path);
/* Loads a configuration file, and prints any error. Returns an exit code. */
int hosts_load_config(struct rf_config *config, const char *path);
/*
 * Lists the entries of `[cluster] hosts` in the order of their node IDs, without retired IDs.
 * The list always contains this host, and contains no other host if the key is not set. The
 * names point into `config`.
 */
void hosts_list(const struct rf_config *config, struct host_list *list);
/* Returns this host, with its host name and without a node ID. */
const struct host *hosts_local(void);

/* This file stores the value of --ssh for later commands. */
#define HOSTS_SSH_FILE "/etc/ringfence/ssh-command"

extern const char *hosts_ssh_option; /* The value of --ssh, or NULL. */
#define HOSTS_OPT_SSH                                                                   \
	.name = "ssh", .arg = "COMMAND", .kind = OPT_TEXT, .target = &hosts_ssh_option, \
	.help = "Run remote commands with COMMAND, and store it on all hosts; default ssh"
/*
 * Returns the shell command that connects to a host. It receives the host name and a command
 * line.
 */
const char *hosts_get_ssh_command(void);
extern bool hosts_has_logged_in; /* A command has started on another host. */

struct host_command {
	/*
	 * The program and its arguments, terminated by NULL. Each argument arrives unchanged.
	 * On this host, the program "ringfence" is this executable with the same --socket.
	 */
	const char *const *argv;
	/* The data for standard input, or NULL. Pass secrets here and never in `argv`. */
	const void *input;
	size_t input_bytes;
	/* The time limit. On a terminal, a remote command gets extra time for a password. */
	uint32_t timeout_ms;
	/* If true, standard error is captured. Otherwise the user sees it. */
	bool captures_errors;
	bool may_lack_root; /* If sudo refuses, the remote account runs the command. */
	/* Completes "Waiting for". NULL names the command, and "" announces no wait. */
	const char *activity;
};
#define HOST_NO_TIMEOUT UINT32_MAX
#define HOST_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The output of a command. After host_run(), both strings are valid and may be empty. */
struct host_output {
	char *text, *errors;
	size_t bytes;             /* The length of `text`. */
	struct json_object *json; /* `text` as JSON, or NULL. */
};

#define HOST_TIMED_OUT (-1)
#define HOST_LOGIN_TIMED_OUT (-2)
#define HOST_NOT_ROOT (-3)   /* The login has worked, but sudo has not. */
#define HOST_OUTDATED (-4)   /* The host has a release of ringfence before 0.4.0. */
#define HOST_NOT_RUN 129     /* The login has succeeded without running the command. */
#define HOST_NOT_FOUND 127   /* The exit status if the program is not installed. */
#define HOST_UNREACHABLE 255 /* The exit status if ssh itself has failed (ssh(1)). */

/*
 * Runs a command and returns its exit status, 128 plus the number of a fatal signal, or
 * a negative HOST_* value. A remote command runs as root, through sudo if necessary, and its
 * output contains nothing from login scripts. A long wait is announced. After a timeout, a
 * remote command may still be running. Standard output is discarded if `output` is NULL. ssh
 * can ask for a password or a host key only on a terminal. If the command prints a JSON object,
 * its key `changed` counts for this command too.
 */
int host_run(const struct host *host, const struct host_command *command,
	     struct host_output *output);
struct host_file {
	const char *path, *text;
	const char *mode; /* An octal mode for chmod(1). The file keeps its owner. */
};
/* Replaces a file atomically and durably. Returns the result of host_run(). */
int host_replace_file(const struct host *host, const struct host_file *file,
		      uint32_t timeout_ms);
/* Erases and frees the strings in `output`. */
void host_output_free(struct host_output *output);
#define HOST_STEP_MS 900000u
/*
 * Runs a command for at most HOST_STEP_MS, reports a failure of `action`, and returns an exit
 * code.
 */
int host_run_step(const struct host *host, const char *action, const char *const *argv);
/* Runs a command like host_run(), and sets *document to its JSON output or to NULL. */
int host_run_json(const struct host *host, const struct host_command *command,
		  struct json_object **document);
/*
 * Prints "HOST: Failed to ACTION" with the cause and the advice for a nonzero result of
 * host_run(). Returns the exit code for the calling command.
 */
int host_report_failure(const struct host *host, int status, const char *action);

/* Returns a descriptor of an in-memory file with mode 0600 that contains `data`. */
int hosts_create_memory_file(const void *data, size_t bytes);
/* Returns `text` as one word for a POSIX shell. The caller frees the result. */
char *hosts_quote_for_shell(const char *text);

#endif
