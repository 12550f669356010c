/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the daemon's protection verdicts. `status` is the document of json_status(). */
#ifndef RF_TOOLS_CLI_COMMANDS_STATUS_VERDICT_LINES_H
#define RF_TOOLS_CLI_COMMANDS_STATUS_VERDICT_LINES_H

struct json_object;

/* The exit codes of monitoring plugins, as Nagios and Icinga expect them. */
enum plugin_state { PLUGIN_OK, PLUGIN_WARNING, PLUGIN_CRITICAL, PLUGIN_UNKNOWN };

/* Print one line for each service, and for each volume that has no service. */
void print_verdict_lines(struct json_object *status);
/* Print the same lines with the worst first, each preceded by the name of its state. */
void print_plugin_lines(struct json_object *status);
/* Return the worst state of all volumes. */
enum plugin_state get_plugin_state(struct json_object *status);

#endif
