/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves the name of the NBD server in the background and caches the addresses, so that a
 * failover does not depend on DNS.
 *
 * libnbd calls getaddrinfo(3) itself when it connects. It cannot be given an address instead,
 * because it needs the name to verify the server's certificate. The fencer therefore defines
 * its own getaddrinfo, which takes precedence over that of libc (ld.so(8)) and returns one
 * cached address at a time.
 */
#ifndef RF_FENCE_FENCER_TARGET_RESOLVE_H
#define RF_FENCE_FENCER_TARGET_RESOLVE_H

/* Select the cached address that the next connection uses. */
void rf_resolve_select_address(unsigned address_index);
/* Return the number of cached addresses, or 0 if no name has been resolved. */
unsigned rf_resolve_count_addresses(void);
/* Return true while the fencer is waiting for DNS and has no address for the NBD server yet. */
bool rf_resolve_is_pending(void);
/* Return a descriptor that becomes readable when a DNS lookup has completed. */
int rf_resolve_event_fd(void);
/* Move an address that has responded to the front of the cached list. */
void rf_resolve_prefer_address(unsigned address_index);

#endif
