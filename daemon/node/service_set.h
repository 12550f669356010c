/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Summarizes the services that a host has, and those that it should have. */
#ifndef RF_DAEMON_NODE_SERVICE_SET_H
#define RF_DAEMON_NODE_SERVICE_SET_H

#include <stdint.h>

/* struct rf_wire_services describes the checksums. */
struct rf_service_set {
	uint8_t count;
	uint16_t names, definitions;
	uint8_t filesystems; /* The mounted types, as RF_WIRE_USES_* flags. */
};

struct rf_expected_services {
	struct rf_service_set of_leader; /* The last report of an active leader. */
	/* A peer already had services for the volume when it first sent a status report. */
	bool has_equipped_peer;
};

#endif
