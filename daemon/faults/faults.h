/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The one account of what is wrong with a volume and with this node's part in its area. Status,
 * log, events, hooks, figures and service manager all read it, so that none of them knows what
 * the others do not.
 */
#ifndef RF_ACCOUNT_H
#define RF_ACCOUNT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/core/core.h"

struct daemon;
struct member;
struct managed;

/* Worst first. One cause is one trouble, whatever follows from it. */
enum rf_trouble {
	RF_TROUBLE_LEADERLESS, /* and none of the others is the reason */
	RF_TROUBLE_FENCE,
	RF_TROUBLE_DISK,
	RF_TROUBLE_WENT_BACK,
	RF_TROUBLE_STOPPED,
	RF_TROUBLE_UNSAFE,
	RF_TROUBLE_UNDRAINED,
	RF_TROUBLE_SERVICE,
	RF_TROUBLE_BARRED,
	RF_TROUBLE_DAMAGED,
	RF_TROUBLE_SILENT,
	RF_TROUBLE_SINGLE_PATH,
	RF_TROUBLE_UNHEARD,
	RF_TROUBLE_KEY,
	RF_TROUBLE_MISFIT,
	RF_TROUBLE_HELPER,
	RF_TROUBLE_MAINTENANCE,
	RF_TROUBLES
};

struct rf_account {
	const char *cause;                /* one word: their set only grows */
	char device[RF_CTL_DEVICE_BYTES]; /* or address; of a longer one the end. "" = none */
	char text[RF_CTL_TROUBLE_BYTES];  /* what is wrong, and what to do */
};

/* The suspect time; but where that is short, people are not told of every hiccup. */
uint32_t rf_tell_within_ms(const struct member *member);
uint32_t rf_health_of(const struct member *member); /* RF_HEALTH_*, RF_CTL_HEALTH_* */
/* Bits 1 << enum rf_trouble. */
uint32_t rf_troubles(const struct daemon *daemon, uint32_t volume);
/* The same in two steps, for who asks about all volumes. */
uint32_t rf_area_troubles(const struct member *p);
uint32_t rf_volume_troubles(const struct managed *m, uint32_t of_area);
const char *rf_trouble_word(enum rf_trouble trouble); /* its cause, as a rule */
/* In words; one of those that rf_troubles() says. */
void rf_account(struct rf_account *account, const struct daemon *daemon, uint32_t volume,
		enum rf_trouble trouble);
/* Why nobody leads it, and the same in words (leaderless.h). */
void rf_why_leaderless(struct rf_core_wait *why, const struct daemon *daemon, uint32_t volume);
void rf_leaderless_text(char *text, size_t bytes, const struct daemon *daemon, uint32_t volume,
			bool lasting);

#endif
