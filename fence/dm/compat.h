/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Contains all differences between kernel versions. The wrappers have their own names, so that
 * they do not clash with an API that a stable tree has backported.
 */
#ifndef RF_COMPAT_H
#define RF_COMPAT_H

#include <linux/blk_types.h>
#include <linux/device-mapper.h>
#include <linux/hrtimer.h>

/*
 * hrtimer_setup() was added in Linux 6.13, and hrtimer_init() was removed in 6.15. Kbuild
 * checks the headers instead of the version, because stable trees backport such changes.
 */
static inline void rf_hrtimer_setup(struct hrtimer *timer,
				    enum hrtimer_restart (*fn)(struct hrtimer *),
				    clockid_t clock)
{
#ifdef RF_HAVE_HRTIMER_SETUP
	hrtimer_setup(timer, fn, clock, HRTIMER_MODE_ABS);
#else
	hrtimer_init(timer, clock, HRTIMER_MODE_ABS);
	timer->function = fn;
#endif
}

/* Linux 6.4 renamed BLK_STS_NEXUS to BLK_STS_RESV_CONFLICT. */
#ifdef BLK_STS_RESV_CONFLICT
#define RF_STS_CONFLICT BLK_STS_RESV_CONFLICT
#else
#define RF_STS_CONFLICT BLK_STS_NEXUS
#endif

/* Device-mapper supports atomic writes since Linux 6.15. */
#ifdef DM_TARGET_ATOMIC_WRITES
#define RF_TARGET_ATOMIC_WRITES DM_TARGET_ATOMIC_WRITES
#else
#define RF_TARGET_ATOMIC_WRITES 0
#endif

#endif
