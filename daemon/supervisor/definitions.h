/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the list of services equal to their files, and applies each change by its difference.
 */
#ifndef RF_DAEMON_SUPERVISOR_DEFINITIONS_H
#define RF_DAEMON_SUPERVISOR_DEFINITIONS_H

/* Notices changed files, and replaces or frees the services that are ready for it. */
void definitions_maintain(void);
/* Makes the next pass read the files. */
void definitions_invalidate(void);
/* Returns true if the list of services reflects every change that has been noticed. */
bool definitions_are_current(void);

#endif
