/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Matches a pattern against a logged decision. A pattern consists of words in any order, and
 * every word must match:
 *
 * - "n2" selects the node that logged the decision.
 * - "excluded" is the name of the decision.
 * - "epoch=3" requires a field to have this value.
 * - "took_ms<=5" and "took_ms>=5" set a limit for a field.
 * - "ways~closed" requires a field to contain this text.
 */
#include <stdlib.h>
#include <string.h>

#include "scenario.h"

struct field {
	const char *name, *value;
	size_t length;
	char relation; /* The relation is one of the characters =, <, > and ~. */
};

static const struct {
	const char *name, *a, *b;
} decisions[] = {
#define RF_DECISION(code, name, level, a, b, text) {#name, #a, #b},
#include "daemon/core/decision.def"
#undef RF_DECISION
};

static bool parse_field(const char *word, struct field *f)
{
	size_t n = strcspn(word, "=<>~");

	if (!word[n] || !n)
		return false;
	f->name = word;
	f->length = n;
	f->relation = word[n];
	f->value = word + n + 1 + ((word[n] == '<' || word[n] == '>') && word[n + 1] == '=');
	return true;
}

static bool is_node(const char *word)
{
	return word[0] == 'n' && word[1] >= '0' && word[1] <= '9';
}

static bool field_has_name(const struct field *f, const char *name)
{
	return strlen(name) == f->length && !memcmp(f->name, name, f->length);
}

static bool has_field(uint32_t decision, const struct field *f)
{
	return field_has_name(f, "volume") || field_has_name(f, "node") ||
	       field_has_name(f, "epoch") || field_has_name(f, decisions[decision].a) ||
	       field_has_name(f, decisions[decision].b);
}

static int decision_named(const char *word)
{
	for (uint32_t i = 0; i < sizeof(decisions) / sizeof(*decisions); i++)
		if (!strcmp(decisions[i].name, word))
			return (int)i;
	return -1;
}

/*
 * Returns true if the pattern names only known decisions and fields. Otherwise a misspelt
 * pattern would always satisfy "expect-none".
 */
bool pattern_valid(struct script *s, uint32_t first)
{
	int decision = -1;
	struct field f;

	for (uint32_t i = first; i < s->words; i++) {
		if (s->used[i] || is_node(s->word[i]) || parse_field(s->word[i], &f))
			continue;
		if (decision >= 0 || (decision = decision_named(s->word[i])) < 0)
			fail(s, "no such decision: %s", s->word[i]);
	}
	if (decision < 0)
		fail(s, "a pattern names a decision");
	for (uint32_t i = first; i < s->words && decision >= 0; i++)
		if (!s->used[i] && parse_field(s->word[i], &f) &&
		    !has_field((uint32_t)decision, &f))
			fail(s, "%s has no such field: %s", decisions[decision].name,
			     s->word[i]);
	return !s->failed;
}

static bool value_holds(const struct field *f, const char *value, size_t n)
{
	double have, want;
	char text[128];

	if (f->relation == '=')
		return strlen(f->value) == n && !memcmp(f->value, value, n);
	snprintf(text, sizeof(text), "%.*s", (int)n, value);
	if (f->relation == '~')
		return strstr(text, f->value) != NULL;
	have = strtod(text, NULL);
	want = strtod(f->value, NULL);
	return f->relation == '<' ? have <= want : have >= want;
}

/* Returns the value of a field in text of the form " name=value name=value", or NULL. */
static const char *find_field_value(const char *text, const struct field *f, size_t *n)
{
	for (const char *at = strchr(text, ' '); at; at = strchr(at + 1, ' ')) {
		if (strncmp(at + 1, f->name, f->length) || at[1 + f->length] != '=')
			continue;
		at += f->length + 2;
		*n = strcspn(at, " ");
		return at;
	}
	return NULL;
}

static bool token_is(const char *text, uint32_t index, const char *word)
{
	while (index--) {
		text = strchr(text, ' ');
		if (!text)
			return false;
		text++;
	}
	return strcspn(text, " ") == strlen(word) && !strncmp(text, word, strlen(word));
}

bool pattern_matches(struct script *s, uint32_t first, const char *text)
{
	struct field f;

	for (uint32_t i = first; i < s->words; i++) {
		const char *word = s->word[i], *value;
		size_t n;

		if (s->used[i])
			continue;
		if (parse_field(word, &f)) {
			value = find_field_value(text, &f, &n);
			if (!value || !value_holds(&f, value, n))
				return false;
		} else if (!token_is(text, is_node(word) ? 0 : 1, word)) {
			return false;
		}
	}
	return true;
}

/* Fails the script unless each unused word is a condition that a field of `text` meets. */
void pattern_fields(struct script *s, const char *what, const char *text)
{
	struct field f;

	for (uint32_t i = 1; i < s->words; i++) {
		const char *value;
		size_t n;

		if (s->used[i])
			continue;
		s->used[i] = true;
		value = parse_field(s->word[i], &f) ? find_field_value(text, &f, &n) : NULL;
		if (!value)
			fail(s, "%s has no such field: %s", what, s->word[i]);
		else if (!value_holds(&f, value, n))
			fail(s, "%s is not %s:%s", what, s->word[i], text);
	}
}
