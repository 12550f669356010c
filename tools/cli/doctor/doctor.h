/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `ringfence doctor` looks at. Everything is read; nothing is written, armed or
 * sent. Only with reservations a target's word is not enough: on a device that nobody
 * uses, keys are registered for a moment.
 */
#ifndef RF_TOOLS_CLI_DOCTOR_DOCTOR_H
#define RF_TOOLS_CLI_DOCTOR_DOCTOR_H

#include "daemon/lib/config/config.h"
#include "tools/common/control_client.h"
#include "tools/cli/disk/disk.h"

enum doctor_verdict {
	DOCTOR_PASS,
	DOCTOR_WARN, /* works, but worse than it should */
	DOCTOR_FAIL, /* will not work, or does not protect */
	DOCTOR_SKIP, /* cannot be told here; why is in the text */
	DOCTOR_VERDICTS,
};

/* One finding. `advice`: what to do, NULL for none. */
void doctor_report(enum doctor_verdict verdict, const char *check, const char *subject,
		   const char *advice, const char *fmt, ...)
	__attribute__((format(printf, 5, 6)));
/* Says how many there were of each verdict. Exit code: is one a DOCTOR_FAIL? */
int doctor_print_summary(void);

struct doctor {
	struct rf_config config;
	struct control_status status;
	bool has_status; /* status is filled */
	bool in_use;     /* reservations are tried also where keys are registered */
	struct {
		bool is_usable; /* set and super may be used */
		struct disk_set set;
	} area[RF_AREAS_MAX];
};

/* disk.c: quorum disks, volumes, latencies */
void doctor_check_disks(struct doctor *d);
void doctor_check_volumes(struct doctor *d);
/* fence.c: whether others may count with the fence of this host */
void doctor_check_fences(struct doctor *d);
/* reservation.c: what reservations the device of a volume really has */
void doctor_check_reservations(struct doctor *d);
/* net.c: interfaces, who hears whom */
void doctor_check_network(struct doctor *d);
/* firewall.c: what this host drops of what the others send */
void doctor_check_firewall(const struct doctor *d);
/* host.c: gate module, watchdog, memory, scheduling */
void doctor_check_host(struct doctor *d);

#endif
