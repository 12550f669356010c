/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is wrong with a volume (faults/faults.h) is told once to log, events and hooks, and
 * taken back when it is over.
 */
#ifndef RF_TROUBLES_H
#define RF_TROUBLES_H

struct daemon;

void rf_troubles_attach(struct daemon *daemon);

#endif
