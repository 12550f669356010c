/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the core orders: the ports of node.h, for a member. */
#ifndef RF_PORTS_H
#define RF_PORTS_H

struct member;
struct rf_ports;

void rf_ports_get(struct member *member, struct rf_ports *ports);

#endif
