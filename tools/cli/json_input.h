/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a JSON document from a file or a pipe that a user has named. */
#ifndef RF_TOOLS_CLI_JSON_INPUT_H
#define RF_TOOLS_CLI_JSON_INPUT_H

#include <json-c/json.h>

/* The largest input is join data, with a service file of 64 KiB for each of 256 volumes. */
#define JSON_INPUT_MIB 32u

/*
 * Reads `fd` to its end. Sets `doc` to the document, or to NULL if the input is not JSON, and
 * returns 0. Reports a read error or an input above the size limit, and returns an exit code.
 * `source` names the input in that message.
 */
int json_input_read(int fd, const char *source, struct json_object **doc);

#endif
