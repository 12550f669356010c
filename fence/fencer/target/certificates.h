/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Does anybody check the certificate of a server? */
#ifndef RF_FENCE_TARGET_CERTIFICATES_H
#define RF_FENCE_TARGET_CERTIFICATES_H

#include <stdbool.h>

/*
 * libnbd checks the server of nbds://HOST against a certificate authority that it finds. Where
 * it finds none it takes any server, and that one could confirm an eviction that never was.
 */
bool rf_certificates_checked(const char *uri);

#endif
