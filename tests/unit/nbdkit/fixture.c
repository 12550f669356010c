/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "fixture.h"

struct lab lab;

int setup(void **state)
{
	(void)state;
	lab_make(&lab, 1);
	return 0;
}

int setup_three(void **state)
{
	(void)state;
	lab_make(&lab, 3);
	return 0;
}

int teardown(void **state)
{
	(void)state;
	lab_remove(&lab);
	return 0;
}

struct nbd_handle *require_connection(struct nbd_handle *h)
{
	if (!h)
		fail_msg("refused: %s", nbd_get_error());
	return h;
}
