/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who leads after a handover. "Released" is not enough for whoever asked for it: his next line
 * takes success to mean that the volume can be used there.
 */
#ifndef RF_SUCCESSOR_H
#define RF_SUCCESSOR_H

#include <stdint.h>

struct daemon;

/* 0 or -ENOMEM */
int rf_successor_open(struct daemon *daemon);
/* This node left the volume: if a client waits for who comes next, look until he leads. */
void rf_successor_look(struct daemon *daemon, uint32_t volume);

#endif
