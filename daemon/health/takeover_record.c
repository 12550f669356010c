/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records what this host has observed about its own takeovers. See takeover_record.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "takeover_record.h"

/* For each volume, records that no rehearsal has followed its last failed takeover. */
static bool is_failure_new[RF_CONFIG_VOLUMES_MAX];

/* Keep the first finding of a round. Return false for the later ones. */
static bool store_finding(struct rf_rehearsal_finding *f, const struct rf_observer_report *r)
{
	if (f->round_ns == r->round_ns)
		return false;
	f->round_ns = r->round_ns;
	snprintf(f->text, sizeof(f->text), "%s", r->text);
	rf_utf8_make_printable(f->text);
	for (char *quote = f->text; (quote = strchr(quote, '"'));)
		*quote = '\''; /* A double quote would terminate msg="..." in the log. */
	return true;
}

static void complete_rehearsal(struct rf_takeover_record *t, uint32_t volume,
			       const struct rf_observer_report *r)
{
	if (t->warning.round_ns != r->round_ns)
		*t->warning.text = 0;
	if (t->error.round_ns != r->round_ns)
		t->rehearsal = RF_OBSTACLE_NONE;
	/*
	 * If the first rehearsal after a failed takeover fails too, it has found the cause. Its
	 * obstacle replaces the failure, so that a repair needs no further command.
	 */
	if (t->rehearsal && is_failure_new[volume])
		t->failure = RF_OBSTACLE_NONE;
	is_failure_new[volume] = false;
	t->valid_until_ns = rf_loop_clock_ns() + strtoull(r->text, NULL, 10) * RF_MS_NS;
}

void rf_takeover_on_rehearsal(struct daemon *d, const struct rf_observer_report *r)
{
	const uint32_t volume = rf_config_find_volume(&d->config, r->volume);

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct rf_takeover_record *t = &d->volume_state[i].takeover;

		if (*r->volume && volume != i)
			continue;
		if (r->finding == RF_REHEARSAL_COMPLETE)
			complete_rehearsal(t, i, r);
		else if (r->finding == RF_REHEARSAL_OTHER_HOOK)
			store_finding(&t->warning, r);
		else if (store_finding(&t->error, r))
			t->rehearsal = RF_OBSTACLE_BROKEN_HOOK;
	}
}

void rf_takeover_on_result(struct volume_state *m, enum rf_obstacle step, bool has_failed)
{
	struct rf_takeover_record *t = &m->takeover;

	if (has_failed && !t->rehearsal) {
		t->failure = step;
		is_failure_new[m - m->area_state->daemon->volume_state] = true;
	} else if (!has_failed && t->failure == step) {
		t->failure = RF_OBSTACLE_NONE;
	}
}
