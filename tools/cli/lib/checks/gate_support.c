/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the kernel modules that can provide a gate. See gate_support.h. */
#include "gate_support.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "daemon/lib/inflight/flakey_limits.h"

bool gate_is_module_listed(const char *list, const char *file)
{
	char path[256], line[512];
	bool found = false;
	struct utsname u;
	FILE *f;

	uname(&u);
	snprintf(path, sizeof(path), "/lib/modules/%s/modules.%s", u.release, list);
	f = fopen(path, "re");
	while (f && !found && fgets(line, sizeof(line), f))
		found = strstr(line, file) != NULL;
	if (f)
		fclose(f);
	return found;
}

bool gate_has_flakey(void)
{
	return !access("/sys/module/dm_flakey", F_OK) ||
	       gate_is_module_listed("dep", "dm-flakey.ko") ||
	       gate_is_module_listed("builtin", "dm-flakey.ko");
}

bool gate_has_own_module(void)
{
	return !access("/sys/module/dm_ringfence", F_OK) ||
	       gate_is_module_listed("dep", "dm-ringfence.ko");
}

bool gate_is_available(const char *device, uint32_t lease_ms)
{
	return gate_has_own_module() ||
	       (gate_has_flakey() && !rf_flakey_unsupported_reason(device, lease_ms, false));
}
