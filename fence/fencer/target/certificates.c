/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where libnbd looks for the authority, see certificates.h and nbd_set_tls_certificates(3). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "certificates.h"

static bool is_in(const char *above, const char *directory)
{
	char path[512];

	return above &&
	       snprintf(path, sizeof(path), "%s%s/ca-cert.pem", above, directory) <
		       (int)sizeof(path) &&
	       !access(path, R_OK);
}

bool rf_certificates_checked(const char *uri)
{
	const char *home = getenv("HOME");

	if (strncasecmp(uri, "nbds://", 7) != 0) /* in clear, or a socket of this host */
		return true;
	if (strstr(uri, "tls-certificates=") || strstr(uri, "tls-psk-file="))
		return true;
	if (!geteuid())
		return is_in("", "/etc/pki/libnbd");
	return is_in(home, "/.pki/libnbd") || is_in(home, "/.config/pki/libnbd");
}
