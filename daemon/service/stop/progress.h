/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lets a step of an orderly stop report what it waits for. */
#ifndef RF_DAEMON_SERVICE_STOP_PROGRESS_H
#define RF_DAEMON_SERVICE_STOP_PROGRESS_H

#define RF_STOP_TEXT_BYTES 200u

/* Is called several times a second. `awaited` completes the sentence "Waiting for ...". */
typedef void rf_stop_progress_fn(void *ctx, const char *awaited);

#endif
