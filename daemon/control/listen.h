/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates the listening socket for control clients. */
#ifndef RF_DAEMON_CONTROL_LISTEN_H
#define RF_DAEMON_CONTROL_LISTEN_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/un.h>

#define RF_LISTEN_PATH_BYTES (sizeof(((struct sockaddr_un *)0)->sun_path))

/*
 * Create a listening SOCK_SEQPACKET socket at `path` with mode 0660 and group `gid`. The parent
 * directory is created if it is missing. A stale socket is replaced. Returns the descriptor, or
 * -errno with a message in `err`. The error is -EADDRINUSE if the socket is in use, and -EEXIST
 * if the path is not a socket.
 */
int rf_control_listen(const char *path, gid_t gid, char *err, size_t err_bytes);
/* Create the directory of the socket `path`. Returns 0, or -errno with a message in `err`. */
int rf_control_make_directory(const char *path, char *err, size_t err_bytes);

#endif
