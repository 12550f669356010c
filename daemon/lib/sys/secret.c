/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Allocates protected memory for cryptographic keys. See secret.h. */
#include <string.h>
#include <sys/mman.h>

#include "secret.h"

void *rf_secret_new(size_t bytes)
{
	void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (p == MAP_FAILED)
		return NULL;
	if (!madvise(p, bytes, MADV_DONTDUMP) && !madvise(p, bytes, MADV_WIPEONFORK))
		return p;
	munmap(p, bytes);
	return NULL;
}

int rf_secret_set_inherited(void *secret, size_t bytes, bool on)
{
	return madvise(secret, bytes, on ? MADV_KEEPONFORK : MADV_WIPEONFORK);
}

void rf_secret_free(void *secret, size_t bytes)
{
	explicit_bzero(secret, bytes);
	munmap(secret, bytes);
}
