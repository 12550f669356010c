/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence-supervisor VERB [PART] NAME`, which the generated units run. */
#ifndef RF_DAEMON_SUPERVISOR_COMMAND_H
#define RF_DAEMON_SUPERVISOR_COMMAND_H

/* Returns an exit code. */
int command_run(int argc, char **argv);

#endif
