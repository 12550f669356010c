/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What ringfenced.service gives to nobody by default, since only some sites' hooks need it:
 * a hook that is refused for it shall not leave its author to guess.
 */
#ifndef RF_HOOKS_WITHHELD_H
#define RF_HOOKS_WITHHELD_H

#include <stdbool.h>
#include <stddef.h>

/* A line of a script says that something was not permitted, and this process lacks such a
 * right: true, and a line that says what to do. */
bool rf_hooks_withheld(const char *line, char *advice, size_t bytes);

#endif
