/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Translates released values of the JSON output into the terms of the manual. Programs keep
 * their values, and text for people uses one term for each concept.
 */
#ifndef RF_DAEMON_LIB_STATUS_TERMS_H
#define RF_DAEMON_LIB_STATUS_TERMS_H

#include <stddef.h>

/*
 * Returns the term for the value of a JSON key, which may be a list between commas, or a label
 * before a colon. The result
 * is `value` itself or points into `buffer`.
 */
const char *rf_get_term(const char *key, const char *value, char *buffer, size_t bytes);

/* The result lasts until the end of the caller's block. */
#define rf_term(key, value) rf_get_term(key, value, (char[64]){0}, 64)

#endif
