/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which kind of gate a new instance is; see choice.h. */
#include <errno.h>
#include <unistd.h>

#include "choice.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/inflight/flakey_limits.h"
#include "dm.h"

/* To ask the kernel runs modprobe: not again in every failover. Where it knows neither target,
 * or cannot be asked, loading the module's table tells. */
static bool lacks_module(bool lacked)
{
	if (lacked)
		return access("/sys/module/dm_ringfence", F_OK) != 0;
	return !rf_dm_has_target(RF_GATE_TARGET) && rf_dm_has_target(RF_GATE_STOCK_TARGET);
}

int rf_gate_choose(enum rf_gate_module wanted, const struct rf_gate_table *t, bool *stock,
		   char *err, size_t err_bytes)
{
	const char *why;

	*stock = wanted == RF_MODULE_AUTO ? lacks_module(*stock) : wanted == RF_MODULE_FLAKEY;
	why = *stock ? rf_stock_gate_unfit(t->device, t->lease_ms, t->conflict) : NULL;
	if (!why)
		return 0;
	*stock = false;
	return rf_because(err, err_bytes, -EOPNOTSUPP, "gate: dm-flakey %s: %s " RF_GATE_MODULE,
			  why,
			  wanted == RF_MODULE_AUTO ? "install the module"
						   : "take gate-module out and use");
}
