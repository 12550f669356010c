/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Converts errno values to text for messages.
 *
 * The block layer reuses errno values whose standard text is misleading for storage. For
 * example, it reports a bad sector as ENODATA, "No data available" (see blk_errors[] in the
 * kernel's block/blk-core.c). A gate uses ESTALE, ESHUTDOWN and ETIME in a similar way (see
 * gate.h). For these values, an explanation follows the standard text, which people search for.
 */
#ifndef RINGFENCE_ERROR_H
#define RINGFENCE_ERROR_H

#include <errno.h>
#include <string.h>

/*
 * Returns the standard text of the positive errno value `error`. If that text is misleading for
 * storage, the result is a string constant with glibc's wording and an explanation in
 * parentheses. Otherwise the result comes from strerror() and is valid until the next call.
 */
static inline const char *rf_error_text(int error)
{
	switch (error) {
	case ENODATA:
		return "No data available (bad sector)";
	case EILSEQ:
		return "Invalid or incomplete multibyte or wide character (corrupt data)";
	case ENOLINK:
		return "Link has been severed (storage path failed)";
	case EREMOTEIO:
		return "Remote I/O error (device rejected the command)";
	case EBADE:
		return "Invalid exchange (reservation conflict)";
	case ENODEV:
		return "No such device (removed or offline)";
	case ENOTTY:
		return "Inappropriate ioctl for device (not supported)";
	case ETIMEDOUT:
		return "Connection timed out (no response)";
	case ETIME:
		return "Timer expired (deadline passed)";
	case ESTALE:
		return "Stale file handle (superseded by newer cluster state)";
	case ESHUTDOWN:
		return "Cannot send after transport endpoint shutdown (closed)";
	}
	return strerror(error);
}

#endif
