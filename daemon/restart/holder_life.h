/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects a state holder that hangs after its daemon has exited. */
#ifndef RF_DAEMON_RESTART_HOLDER_LIFE_H
#define RF_DAEMON_RESTART_HOLDER_LIFE_H

#include <sys/types.h>

/* Both rf_holder_show_life() and rf_holder_check() are called at this interval. */
#define RF_HOLDER_CHECK_MS 500u

/* Opens SOCKET.holder once. Returns the address of its descriptor, which is -1 after a failure.
 */
int *rf_holder_open_life_file(const char *socket);
/* The state holder calls this function when it starts. */
void rf_holder_announce(pid_t daemon);
/* Does nothing in any other process than a state holder. */
void rf_holder_show_life(void);
/* Kills the previous daemon's state holder, at the other end of `connection`, if it hangs. */
void rf_holder_check(int connection);

#endif
