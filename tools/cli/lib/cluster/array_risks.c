/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Refuses an array that is untested or loses its keys. See array_risks.h. */
#include "array_risks.h"
#include "tools/common/tool.h"

#define ADVICE(accepted, name)                                                                 \
	((accepted)->are_from_config ? "set " name " = yes in the pool's section on all hosts" \
				     : "add --" name)

int array_check_risks(const struct fence_facts *f, const char *device,
		      const struct accepted_risks *accepted)
{
	int rc = 0;

	if (f->probe.lacks_aptpl && !accepted->key_loss)
		rc = fail(
			RF_EXIT_UNSAFE,
			"%s: The array loses its reservation keys when it restarts, so a "
			"fenced "
			"host could then overwrite the data. Nothing was changed. Enable APTPL "
			"or PTPL on the array. To accept this risk, %s.",
			device, ADVICE(accepted, ACCEPT_KEY_LOSS));
	if (!f->array.test.is_done && !accepted->untested_array)
		rc = fail(RF_EXIT_UNSAFE,
			  "%s: The array is untested, so it may accept the writes of a fenced "
			  "host. %s%sNothing was changed. The test needs an empty LUN of this "
			  "array, and ssh or --relay to a second host that has ringfence and "
			  "that "
			  "LUN. To accept this risk, %s.",
			  device, f->untested_reason, *f->untested_reason ? ". " : "",
			  ADVICE(accepted, ACCEPT_UNTESTED_ARRAY));
	return rc;
}
