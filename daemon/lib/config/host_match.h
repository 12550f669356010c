/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the node that a short or fully qualified host name refers to. */
#ifndef RF_DAEMON_LIB_CONFIG_HOST_MATCH_H
#define RF_DAEMON_LIB_CONFIG_HOST_MATCH_H

#include <stdint.h>
#include <string.h>
#include <strings.h>

enum rf_host_similarity {
	RF_HOST_DIFFERENT,
	RF_HOST_SHORT_FORM, /* One name is the other name without its domain. */
	RF_HOST_EQUIVALENT, /* The names differ only in case or in a final dot. */
	RF_HOST_IDENTICAL,
};

static inline size_t rf_host_name_length(const char *name)
{
	size_t length = strlen(name);

	return length - (length && name[length - 1] == '.');
}

/* Compares two host names. An empty name and names in different domains never match. */
static inline enum rf_host_similarity rf_host_similarity(const char *a, const char *b)
{
	size_t a_length = rf_host_name_length(a), b_length = rf_host_name_length(b);
	size_t shorter = a_length < b_length ? a_length : b_length;

	if (!shorter || strncasecmp(a, b, shorter))
		return RF_HOST_DIFFERENT;
	if (a_length == b_length)
		return strcmp(a, b) ? RF_HOST_EQUIVALENT : RF_HOST_IDENTICAL;
	return strcspn(a, ".") == shorter && strcspn(b, ".") == shorter ? RF_HOST_SHORT_FORM
									: RF_HOST_DIFFERENT;
}

/* A search. Set `wanted`, and pass each candidate to rf_host_match_add(). */
struct rf_host_match {
	const char *wanted;
	uint32_t node;     /* The node with the most similar name, or 0 if no name matches. */
	bool is_ambiguous; /* True if another node matches equally well. */
	enum rf_host_similarity similarity;
};

static inline void rf_host_match_add(struct rf_host_match *m, uint32_t node, const char *host)
{
	enum rf_host_similarity similarity = rf_host_similarity(m->wanted, host);

	if (similarity > m->similarity)
		*m = (struct rf_host_match){m->wanted, node, false, similarity};
	else if (similarity && similarity == m->similarity && node != m->node)
		m->is_ambiguous = true;
}

#endif
