/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks whether this host can provide a gate. The functions print nothing. */
#ifndef RF_TOOLS_CLI_LIB_CHECKS_GATE_SUPPORT_H
#define RF_TOOLS_CLI_LIB_CHECKS_GATE_SUPPORT_H

#include <stdint.h>

/* Returns true if modules.LIST of the running kernel names `file`. */
bool gate_is_module_listed(const char *list, const char *file);
bool gate_has_flakey(void);
bool gate_has_own_module(void);
/* Returns true if dm-ringfence or dm-flakey can provide a gate for `device`. */
bool gate_is_available(const char *device, uint32_t lease_ms);

#endif
