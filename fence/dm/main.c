// SPDX-License-Identifier: GPL-2.0-only
/*
 * Registers dm-ringfence, a device-mapper target that rejects stale writes without relying on
 * the daemon. ringfence/gate.h specifies its behaviour.
 */
#include <linux/module.h>

#include "gate.h"

bool rf_root_cgroup __read_mostly = true;
module_param_named(root_cgroup, rf_root_cgroup, bool, 0444);
MODULE_PARM_DESC(root_cgroup, "Exempt admitted writes from the cgroup limits of lower devices");

static int __init rf_init(void)
{
	if (!rf_selftest()) {
		DMERR("Self-test failed, not loading the module");
		return -EINVAL;
	}
	return dm_register_target(&rf_target);
}

static void __exit rf_exit(void)
{
	dm_unregister_target(&rf_target);
}

module_init(rf_init);
module_exit(rf_exit);

MODULE_DESCRIPTION("device-mapper gate that rejects the writes of a former leader");
MODULE_AUTHOR("the ringfence maintainers");
MODULE_VERSION("0.5.0");
MODULE_LICENSE("GPL");
MODULE_ALIAS("dm-" RF_GATE_TARGET);
MODULE_SOFTDEP("pre: crc32c");
