/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates `ringfence doctor`, which may register and remove test keys on any host at any time
 * (fence/fencer/reservation/probe.c).
 */
#include "fence/fencer/driver.h"
#include "fence/fencer/reservation/reservation.h"
#include "world.h"

static struct fiber doctors[HOSTS_MAX];

static void on_doctor_finding(enum rf_pr_finding finding, const char *text, const char *advice)
{
	(void)finding, (void)advice;
	trace("host %u: doctor: %s", running->host->number + 1, text);
}

static void run_doctor(void *who)
{
	struct rf_pr_probe t = {.ops = &rf_pr_dev_ops,
				.name = "/dev/mapper/data",
				.key = rf_pr_key_for_test(rng_next(&sim_rng)),
				.may_register = true,
				.may_be_in_use = true,
				.report_finding = on_doctor_finding};

	(void)who;
	t.dev = rf_pr_dev_create(t.name, rf_fencer_has_urgent_request);
	rf_pr_probe_device(&t);
	rf_pr_dev_free(t.dev);
}

void doctor_start(struct host *h)
{
	if (!doctors[h->number].alive)
		fiber_start(&doctors[h->number], h, run_doctor, h);
}

void doctors_begin(void)
{
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		fiber_end(&doctors[i]);
}
