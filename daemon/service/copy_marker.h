/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the file with which `ringfence setup --copy` marks a mount point on its own host. */
#ifndef RF_DAEMON_SERVICE_COPY_MARKER_H
#define RF_DAEMON_SERVICE_COPY_MARKER_H

enum rf_copy_state {
	RF_COPY_NONE,
	RF_COPY_MARKED,  /* The file is empty. The local files have not been copied. */
	RF_COPY_PENDING, /* In addition, the filesystem on the volume must not be used. */
};

enum rf_copy_state rf_copy_get_state(const char *directory);

#endif
