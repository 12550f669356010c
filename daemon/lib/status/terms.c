/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Translates released values into terms. See terms.h. ringfence-json(7) lists the pairs. */
#include <stdio.h>
#include <string.h>

#include "terms.h"

static const struct term {
	const char *key, *value, *term;
} terms[] = {
	{"role", "follower", "standby"},
	{"role", "excluding", "fencing"},
	{"quorum", "survivors", "running-voters"},
	{"ended", "no-word", "failed"},
	/* An array that cannot abort a command rejects it instead. */
	{"excluded_by", "aborted", "storage"},
	{"proof", "next-life", "restarted"},
	{"weakest", "storage and host gate", "fenced by the array and this host"},
};

static const char *find_term(const char *key, const char *word, size_t length)
{
	for (const struct term *t = terms; t < terms + sizeof(terms) / sizeof(*terms); t++)
		if (!strcmp(t->key, key) && strlen(t->value) == length &&
		    !memcmp(t->value, word, length))
			return t->term;
	return NULL;
}

const char *rf_get_term(const char *key, const char *value, char *buffer, size_t bytes)
{
	bool has_term = false;

	*buffer = 0;
	for (const char *word = value; *word;) {
		const size_t length = strcspn(word, ",:"), used = strlen(buffer);
		const char *term = find_term(key, word, length);

		has_term |= term != NULL;
		snprintf(buffer + used, bytes - used, "%.*s%.1s",
			 (int)(term ? strlen(term) : length), term ?: word, word + length);
		word += length + (word[length] != 0);
	}
	return has_term ? buffer : value;
}
