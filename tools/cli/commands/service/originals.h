/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps programs away from the local files in a mount point after the data has moved to a
 * volume. Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_SERVICE_ORIGINALS_H
#define RF_TOOLS_CLI_COMMANDS_SERVICE_ORIGINALS_H

#include "tools/cli/lib/service/files.h"
#include "tools/cli/lib/service/spec.h"

/* Moves the copied files into a subdirectory of each mount point. A failure is only noted. */
void originals_set_aside(const struct service_spec *r);
/*
 * Lets a unit that leaves a service start only while the directories of the service are mount
 * points. Call this before any file of `installed` is removed.
 */
int originals_guard_unit(const struct service *installed, const char *unit);
/* Removes that condition from a unit that belongs to a service again. */
int originals_release_unit(const char *unit);
/* Forgets any interrupted copy into the mounts of a service. */
void originals_forget_copies(const struct service *s);

#endif
