/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Refuses an array that is untested or loses its keys, unless the user has accepted that risk.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_ARRAY_RISKS_H
#define RF_TOOLS_CLI_LIB_CLUSTER_ARRAY_RISKS_H

#include "fence_choice.h"

/* Each name is an option of `ringfence init` and a key of ringfence.conf. */
#define ACCEPT_UNTESTED_ARRAY "accept-untested-array"
#define ACCEPT_KEY_LOSS "accept-key-loss"

struct accepted_risks {
	bool untested_array, key_loss;
	bool are_from_config; /* True if the advice must name the keys instead of the options.
			       */
};

/* Returns 0, or prints each risk that is not accepted and returns RF_EXIT_UNSAFE. */
int array_check_risks(const struct fence_facts *facts, const char *device,
		      const struct accepted_risks *accepted);

#endif
