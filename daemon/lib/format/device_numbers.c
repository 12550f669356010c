/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the numbers of data devices. See device_numbers.h. */
#include "device_numbers.h"

#include <string.h>

static bool is_same_tag(const uint8_t a[RF_DEVICE_TAG_BYTES], const uint8_t *b)
{
	return !memcmp(a, b, RF_DEVICE_TAG_BYTES);
}

bool rf_device_numbers_conflict(const struct rf_device_numbers *own,
				const struct rf_device_numbers *valid,
				struct rf_number_conflict *conflict)
{
	static const uint8_t unknown[RF_DEVICE_TAG_BYTES];

	*conflict = (struct rf_number_conflict){.numbering = valid->numbering};
	if (own->numbering != valid->numbering)
		return own->numbering < valid->numbering;
	if (!(own->tag_types & valid->tag_types))
		return false;
	/* Two LUNs can have one tag, so a number on which both lists agree is never a match. */
	for (uint32_t i = 0; i < RF_DEVICES_MAX; i++) {
		if (is_same_tag(own->tag[i], unknown) ||
		    is_same_tag(own->tag[i], valid->tag[i]))
			continue;
		for (uint32_t k = 0; k < RF_DEVICES_MAX; k++)
			if (is_same_tag(own->tag[i], valid->tag[k]) &&
			    !is_same_tag(own->tag[k], valid->tag[k])) {
				conflict->own_number = i + 1;
				conflict->valid_number = k + 1;
				return true;
			}
	}
	return false;
}

bool rf_device_numbers_equal(const struct rf_device_numbers *a,
			     const struct rf_device_numbers *b)
{
	return a->numbering == b->numbering && a->tag_types == b->tag_types &&
	       !memcmp(a->tag, b->tag, sizeof(a->tag));
}
