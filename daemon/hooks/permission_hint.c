/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "permission_hint.h"

#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

bool rf_hooks_withheld(const char *line, char *advice, size_t bytes)
{
	static const struct {
		int capability;
		const char *file;
	} rights[] = {
		{CAP_SYS_CHROOT, " hooks-chroot.conf"},
		{CAP_SYS_MODULE, " hooks-modules.conf"},
		{CAP_SYS_BOOT, " hooks-reboot.conf"},
	};
	char files[80] = "";

	if (!strstr(line, "Operation not permitted"))
		return false;
	for (size_t i = 0; i < sizeof(rights) / sizeof(rights[0]); i++)
		if (prctl(PR_CAPBSET_READ, rights[i].capability, 0, 0, 0) == 0)
			strcat(files, rights[i].file);
	snprintf(advice, bytes,
		 "for chroot, modprobe or reboot in a hook see RIGHTS OF HOOKS in "
		 "ringfenced(8), files%s",
		 files);
	return *files;
}
