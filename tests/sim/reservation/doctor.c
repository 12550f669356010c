/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence doctor` on any host at any time: test keys that come and go
 * (fence/fencer/reservation/probe.c). */
#include "fence/fencer/driver.h"
#include "fence/fencer/reservation/reservation.h"
#include "world.h"

static struct fiber doctors[HOSTS_MAX];

static void hear(enum rf_pr_finding finding, const char *text, const char *advice)
{
	(void)finding, (void)advice;
	trace("host %u: doctor: %s", running->host->number + 1, text);
}

static void examine(void *who)
{
	struct rf_pr_try t = {.ops = &rf_pr_dev_ops,
			      .name = "/dev/mapper/data",
			      .key = rf_pr_key_for_test(rng_next(&chance)),
			      .active = true,
			      .in_use = true,
			      .say = hear};

	(void)who;
	t.dev = rf_pr_dev_make(t.name, rf_fencer_urgent);
	rf_pr_try(&t);
	rf_pr_dev_free(t.dev);
}

void doctor_comes(struct host *h)
{
	if (!doctors[h->number].alive)
		fiber_start(&doctors[h->number], h, examine, h);
}

void doctors_begin(void)
{
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		fiber_end(&doctors[i]);
}
