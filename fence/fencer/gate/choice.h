/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which kind of gate a new instance is: the module's, or one of the stock kernel. */
#ifndef RF_FENCE_GATE_CHOICE_H
#define RF_FENCE_GATE_CHOICE_H

#include "table.h"

enum rf_gate_module { RF_MODULE_AUTO, RF_MODULE_RINGFENCE, RF_MODULE_FLAKEY };

/* stock: the last choice, and this one. 0, or -errno and one line: none will do. */
int rf_gate_choose(enum rf_gate_module wanted, const struct rf_gate_table *t, bool *stock,
		   char *err, size_t err_bytes);

#endif
