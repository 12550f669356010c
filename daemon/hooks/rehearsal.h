/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rehearsal, a child of the hook runner. It repeats the steps of a takeover that change
 * nothing, and sends each failure to the daemon as a finding (monitor.h). It is separate from
 * the service monitor, because a name service or a network filesystem can block it.
 */
#ifndef RF_DAEMON_HOOKS_REHEARSAL_H
#define RF_DAEMON_HOOKS_REHEARSAL_H

/* Runs the process. It uses the hook settings that were current when it was forked. */
[[noreturn]] void rf_rehearsal_main(void);

#endif
