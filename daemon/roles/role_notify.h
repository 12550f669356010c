/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * After each event of the core: roles and leaders that changed, and whether this node has
 * joined, told to clients, hooks, metrics and the service manager.
 */
#ifndef RF_CHANGES_H
#define RF_CHANGES_H

#include <stdint.h>

struct member;

void rf_changes_tell(struct member *member, uint32_t volume);

#endif
