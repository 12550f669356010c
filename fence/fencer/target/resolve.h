/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names of servers, without waiting for whoever resolves them: the last answer is kept, and
 * asked for anew in the background. A failover does not depend on DNS.
 *
 * libnbd resolves by itself, with getaddrinfo(3), while a connection begins; it needs the name
 * to check the server's certificate, so an address in its place would not do. The fencer
 * therefore has a getaddrinfo of its own, which libnbd finds first (ld.so(8): the program
 * itself comes before its libraries), and which gives it one known address at a time.
 */
#ifndef RF_FENCE_FENCER_TARGET_RESOLVE_H
#define RF_FENCE_FENCER_TARGET_RESOLVE_H

#include <stdbool.h>

/* The address, of those below, that the next connection takes. */
void rf_resolve_select_address(unsigned address_index);
/* How many are known; 0: none, or no name was asked for. */
unsigned rf_resolve_count_addresses(void);
/* A name was asked for, and is not known yet. */
bool rf_resolve_is_pending(void);
/* Readable when an answer has come. */
int rf_resolve_event_fd(void);
/* This one answered: it is the first from now on. */
void rf_resolve_prefer_address(unsigned address_index);

#endif
