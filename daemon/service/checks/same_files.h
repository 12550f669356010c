/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes digests of the files that must be the same on all hosts. */
#ifndef RF_DAEMON_SERVICE_CHECKS_SAME_FILES_H
#define RF_DAEMON_SERVICE_CHECKS_SAME_FILES_H

#include "daemon/service/service_paths.h"
#include "profile.h"
#include "ringfence/supervision.h"

/*
 * Stores one digest for each entry of `same-files` in the service and its profiles, and returns
 * their number. A digest covers the names and contents of the files, including those in
 * subdirectories. Late paths are skipped.
 */
unsigned rf_same_files_digest(const struct rf_service *s, const struct rf_profiles *profiles,
			      const struct late_paths *late,
			      struct rf_service_file_digest digest[RF_SUPERVISE_FILES_MAX]);

#endif
