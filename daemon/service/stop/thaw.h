/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A program that writes to a frozen filesystem can neither save its state nor be killed, so
 * systemd would wait for it several times its stop timeout.
 */
#ifndef RF_DAEMON_SERVICE_STOP_THAW_H
#define RF_DAEMON_SERVICE_STOP_THAW_H

/* Thaws the filesystems of a volume's services in a child process, and does not wait for it. */
void rf_thaw_filesystems(const char *volume);

#endif
