/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An outlet is the destination of the test writer: an export of the NBD server (outlet-nbd.c)
 * or a kernel gate (outlet-gate.c). Each program links one of the two implementations.
 */
#ifndef RF_TESTS_LIB_OUTLET_H
#define RF_TESTS_LIB_OUTLET_H

#include <stdint.h>

#include "ringfence/key.h"
#include "stamp.h"

/* This structure identifies a leadership and the destination of its writes. */
struct outlet_spec {
	const char *to;       /* This is the URI of the NBD server or the path of the gate. */
	const char *key_file; /* This file holds the cluster key. A gate needs no key. */
	struct rf_conn conn;  /* The writes belong to this volume, node and epoch. */
};

struct outlet;

/*
 * This is true if a process may reopen the outlet after it has lost its leadership. It is false
 * for a gate, which does not distinguish between processes and would treat the writes as those
 * of the current leadership.
 */
extern const bool outlet_allows_reopen;

/* Opens the outlet. Returns NULL and prints the reason to stderr on failure. */
struct outlet *outlet_open(const struct outlet_spec *spec);
/* Writes one block. Returns REFUSED only if the block is certainly not on the disk. */
enum outcome outlet_write(struct outlet *o, const void *block, uint64_t offset);
void outlet_close(struct outlet *o);

#endif
