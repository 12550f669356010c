/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps programs away from the local files in a mount point once the data is on a volume. */
#ifndef RF_TOOLS_CLI_COMMANDS_SERVICE_ORIGINALS_H
#define RF_TOOLS_CLI_COMMANDS_SERVICE_ORIGINALS_H

#include "setup.h"

/* Moves the copied files into a subdirectory of each mount point. A failure is only noted. */
void originals_set_aside(const struct setup *s);
/*
 * Records that the local files in each new directory are still the current data. A unit that
 * leaves the service may then use them again (rf_service_sync_units()). Returns an exit code.
 */
int originals_mark_current(const struct setup *s);
/* Returns true if a directory of the installed service has that mark, as after an interruption.
 */
bool originals_are_marked(const struct setup *s);
/*
 * Returns true if --copy has marked a directory and has not copied it yet. The supervisor
 * mounts no filesystem on such a directory.
 */
bool originals_await_copy(const char *directory);
/* Returns true if that holds for a mount of the installed service. */
bool originals_await_any_copy(const struct setup *s);
/* Removes the marks of a service, but not those of the service `except`, which may be NULL. */
void originals_forget_marks(const struct rf_service *service, const struct rf_service *except);

#endif
