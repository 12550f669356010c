/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lines as people, editors and Windows write them, made into what a clean file says. What
 * cannot be known is left as it is, and refused by whoever reads the value.
 */
#ifndef RF_CONFIG_TYPED_H
#define RF_CONFIG_TYPED_H

#include <stdbool.h>
#include <stddef.h>

/* Why a text is none that can be read line by line, or NULL. */
const char *rf_typed_refuse(const char *text, size_t len);

/* In place: blanks of other alphabets, typographic quotes, a carriage return at the end, and
 * a comment behind a value (a blank, then ; or #, outside of quotes). True: words
 * behind a ; were cut off. */
bool rf_typed_clean(char *line);

/* In place, after inih: what was hidden from it. */
void rf_typed_show(char *value);

/* In place: without quotes round the whole. */
void rf_typed_unquote(char *value);

#endif
