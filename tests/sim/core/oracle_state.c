/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 4 checks that every later leader reads the state that was acknowledged. State that a
 * leader has loaded also counts as acknowledged, because the leader acts on it.
 */
#include <string.h>

#include "oracle.h"

static struct put_seen *get_put_seen(struct sim *w, const struct host *h, uint32_t volume)
{
	return &w->oracles->put[h->index * w->oracles->volumes + volume];
}

/* Records the payload and version of each state write when it is submitted. */
void oracle_state_submit(struct sim *w, struct host *h, const struct disk_op *op)
{
	uint32_t volume, node, half;
	struct put_seen *p;
	struct rf_state s;

	if (!op->writes ||
	    oracle_stride(w, op->write_stride, &volume, &node, &half) != STRIDE_STATE)
		return;
	if (rf_state_decode(op->data, &w->super.id, volume, node, half, &s) != RF_RECORD_OK) {
		report_violation(w, "state",
				 "n%u writes a state on vol=%u that nobody can read", h->id,
				 volume);
		return;
	}
	p = get_put_seen(w, h, volume);
	p->epoch = s.epoch;
	p->version = s.version;
	p->value = 0;
	if (s.version > oracle_owner(w, volume, s.epoch)->written)
		oracle_owner(w, volume, s.epoch)->written = s.version;
	if (s.length_bytes >= sizeof(p->value))
		memcpy(&p->value, op->data + RF_RECORD_BYTES, sizeof(p->value));
	/* operator_put() repeats the value in the annex, so both must be loaded together. */
	if (w->counters.puts && s.has_annex && memcmp(s.annex, &p->value, sizeof(p->value)))
		report_violation(w, "state", "n%u writes the annex of another state on vol=%u",
				 h->id, volume);
}

static void check_loaded_state(struct sim *w, uint32_t volume, uint64_t early, uint64_t version,
			       uint64_t value, uint64_t late, const struct owner *reader)
{
	bool other = reader->loaded_version == version && value && reader->loaded_value &&
		     value != reader->loaded_value;

	/* State that was lost in a disk rollback is not a violation. */
	if ((reader->loaded_version >= version && !other) || w->rolled_back)
		return;
	report_violation(
		w, "state",
		"vol=%u: epoch %llu acknowledged version %llu (blob %llu), epoch %llu loaded "
		"%llu (blob %llu)",
		volume, (unsigned long long)early, (unsigned long long)version,
		(unsigned long long)value, (unsigned long long)late,
		(unsigned long long)reader->loaded_version,
		(unsigned long long)reader->loaded_value);
}

/* Records a state acknowledged in `epoch` and checks that all later leaders have loaded it. */
static void record_acked_state(struct sim *w, uint32_t volume, uint64_t epoch, uint64_t version,
			       uint64_t value)
{
	struct owner *o = oracle_owner(w, volume, epoch);

	if (version >= o->acked_version) {
		o->acked_version = version;
		o->acked_value = value;
	}
	for (uint32_t e = oracle_epoch_index(w, volume, epoch) + 1;
	     e < w->oracles->epochs[volume]; e++) {
		const struct owner *later = oracle_owner_at(w, volume, e);

		if (later->loaded)
			check_loaded_state(w, volume, epoch, version, value, later->epoch,
					   later);
	}
}

/*
 * Checks that an unacknowledged write of an old leader does not reappear. A leader may load
 * only the state that an earlier leader loaded, or one written since then (commit.c).
 */
static void check_no_unacked_state(struct sim *w, const struct rf_decision *d)
{
	uint32_t e = oracle_epoch_index(w, d->volume, d->epoch);
	uint64_t most = 0, since = 0;

	while (e-- > 0) {
		const struct owner *o = oracle_owner_at(w, d->volume, e);

		most = o->written > most ? o->written : most;
		if (!o->loaded)
			continue;
		most = o->loaded_version > most ? o->loaded_version : most;
		since = o->epoch;
		break;
	}
	if (d->a > most)
		report_violation(
			w, "state",
			"vol=%u: epoch %llu loaded version %llu, %llu is the newest since "
			"epoch %llu loaded",
			d->volume, (unsigned long long)d->epoch, (unsigned long long)d->a,
			(unsigned long long)most, (unsigned long long)since);
}

static void record_loaded_state(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct put_seen *p = get_put_seen(w, h, d->volume);
	struct owner *o = oracle_owner(w, d->volume, d->epoch);

	check_no_unacked_state(w, d);
	o->loaded = true;
	o->loaded_version = d->a;
	o->loaded_value = p->epoch == d->epoch && p->version == d->a ? p->value : 0;
	for (uint32_t e = 0; e < oracle_epoch_index(w, d->volume, d->epoch); e++) {
		const struct owner *early = oracle_owner_at(w, d->volume, e);

		if (early->acked_version)
			check_loaded_state(w, d->volume, early->epoch, early->acked_version,
					   early->acked_value, d->epoch, o);
	}
	if (d->a)
		record_acked_state(w, d->volume, d->epoch, d->a, o->loaded_value);
}

void oracle_state_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (d->volume >= w->super.volumes)
		return;
	switch (d->code) {
	case RF_DECISION_STATE_COMMITTED:
		record_acked_state(w, d->volume, d->epoch, d->a, h->put_value[d->volume]);
		h->put_pending[d->volume] = false;
		break;
	case RF_DECISION_STATE_REFUSED:
		h->put_pending[d->volume] = false;
		break;
	case RF_DECISION_LOADED:
		record_loaded_state(w, h, d);
		break;
	default:
		break;
	}
}
