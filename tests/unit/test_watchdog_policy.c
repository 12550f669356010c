/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how daemon/watchdog/policy.c reacts when the watchdog cannot be petted. */
#include <errno.h>
#include <linux/watchdog.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/status/findings.h"
#include "daemon/node/daemon.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/pause.h"
#include "daemon/watchdog/policy.h"
#include "ringfence/error.h"

/* ---- a daemon of one area and two volumes, and a watchdog that may break ---- */

static struct area_state part;
static struct volume_state managed[2];
static struct rf_watchdog_policy policy;
static struct daemon d;
static bool paused, disarmed;
static int pet_error, pets;
static char orders[64], said[512];

static int fake_ioctl(int fd, unsigned long request, void *arg)
{
	(void)fd;
	(void)arg;
	assert_true(request == WDIOC_KEEPALIVE);
	pets++;
	return pet_error;
}

static ssize_t fake_write(int fd, const void *data, size_t len)
{
	(void)fd;
	assert_int_equal(len, 1);
	disarmed = *(const char *)data == 'V';
	return 1;
}

static int fake_close(int fd)
{
	(void)fd;
	return 0;
}

static const struct rf_watchdog_ops fake_ops = {
	.ioctl = fake_ioctl, .write = fake_write, .close = fake_close};

/* Not that of the host this runs on. */
int __wrap_unlink(const char *path);
int __wrap_unlink(const char *path)
{
	assert_string_equal(path, RF_WATCHDOG_RESET_FILE);
	return 0;
}

void rf_watchdog_record_in_history(struct daemon *daemon, const char *why, uint64_t unix_ns)
{
	(void)daemon;
	(void)why;
	(void)unix_ns;
	fail();
}

int rf_pause_set(struct daemon *daemon, bool on)
{
	assert_ptr_equal(daemon, &d);
	assert_true(on);
	paused = true;
	strcat(orders, "pause ");
	return 0;
}

void rf_area_dispatch(struct area_state *m, struct rf_event *e)
{
	size_t used = strlen(orders);

	assert_ptr_equal(m, &part);
	assert_int_equal(e->kind, RF_EV_ADMIN);
	snprintf(orders + used, sizeof(orders) - used, "%s%u ",
		 e->admin.verb == RF_ADMIN_RESIGN ? "resign" : "?", e->admin.volume);
}

const struct rf_core *rf_node_core(const struct rf_node *node)
{
	(void)node;
	return NULL;
}

void rf_core_self(const struct rf_core *core, struct rf_core_self *out)
{
	(void)core;
	*out = (struct rf_core_self){.paused = paused};
}

void rf_volume_core_view(const struct volume_state *m, struct rf_core_volume *out)
{
	(void)m;
	memset(out, 0, sizeof(*out));
}

void rf_loop_set_timer(struct rf_loop *loop, struct rf_timer *t, uint64_t at_ns)
{
	(void)loop;
	t->at_ns = at_ns;
}

uint64_t rf_loop_clock_ns(void)
{
	return 1;
}

void rf_log(enum rf_log_level level, const char *format, ...)
{
	va_list ap;

	(void)level;
	va_start(ap, format);
	vsnprintf(said, sizeof(said), format, ap);
	va_end(ap);
}

int rf_log_fatal(int code, const char *text)
{
	rf_log(RF_LOG_ERR, "%s", text);
	return code;
}

static void make(enum rf_config_watchdog mode)
{
	memset(&d, 0, sizeof(d));
	memset(&part, 0, sizeof(part));
	memset(managed, 0, sizeof(managed));
	d.config.watchdog = mode;
	d.config.volumes = 2;
	d.volume_state = managed;
	managed[1].number = 1;
	part.daemon = &d;
	d.areas = 1;
	d.area_state[0] = managed[0].area_state = managed[1].area_state = &part;
	d.watchdog = &policy;
	policy = (struct rf_watchdog_policy){0};
	policy.device = (struct rf_watchdog){.ops = &fake_ops, .fd = 0, .timeout_s = 2};
	policy.interval_ns = 1000;
	paused = disarmed = false;
	pet_error = pets = 0;
	*orders = *said = 0;
	rf_watchdog_attach(&d);
}

static bool shown(uint32_t watchdog, const char *text)
{
	struct rf_watchdog_status row = {0};

	rf_watchdog_fill_status(&d, &row);
	return row.state == watchdog && !strcmp(row.reason, text);
}

static void turn(void)
{
	policy.timer.fire(&policy.timer, 5000);
	assert_int_equal(policy.timer.at_ns, 6000);
}

/* ---- the tests ---- */

static void required_mode_resigns_on_failure(void **state)
{
	(void)state;
	make(RF_WATCHDOG_REQUIRED);
	turn();
	assert_int_equal(pets, 1);
	assert_string_equal(orders, "");
	pet_error = -EIO;
	turn();
	assert_string_equal(orders, "pause resign0 resign1 ");
	assert_non_null(strstr(said, "releases all volumes and pauses"));
	turn(); /* it is paused: nothing to say again */
	assert_string_equal(orders, "pause resign0 resign1 ");
	paused = false; /* somebody resumed before it was good again */
	*orders = 0;
	turn();
	assert_string_equal(orders, "pause resign0 resign1 ");
	pet_error = 0;
	paused = false;
	*orders = 0;
	turn();
	assert_string_equal(orders, "");
}

static void automatic_mode_continues_and_logs_once(void **state)
{
	char failure[RF_WATCHDOG_TEXT_BYTES];

	(void)state;
	snprintf(failure, sizeof(failure), "Failed to pet the watchdog: %s",
		 rf_error_text(ENODEV));
	make(RF_WATCHDOG_AUTOMATIC);
	pet_error = -ENODEV;
	turn();
	assert_non_null(strstr(said, failure));
	assert_true(shown(RF_CTL_WATCHDOG_FIRING, failure));
	*said = 0;
	turn();
	assert_string_equal(said, "");
	assert_string_equal(orders, "");
	assert_int_equal(pets, 2); /* it is tried again */
	pet_error = 0;
	turn();
	assert_string_equal(said, "watchdog: Petting the watchdog works again.");
	assert_true(shown(RF_CTL_WATCHDOG_ARMED, ""));
}

static bool stops_disarmed(bool joined, bool crashed, bool maybe_open, bool target_side)
{
	make(RF_WATCHDOG_AUTOMATIC);
	part.joined = joined;
	part.crashed = crashed;
	policy.gate[1].maybe_open = maybe_open;
	managed[1].fences_at_storage = target_side;
	rf_watchdog_stop(&d);
	assert_int_equal(policy.device.fd, -1);
	return disarmed;
}

static void disarmed_only_when_all_is_drained(void **state)
{
	(void)state;
	assert_true(stops_disarmed(true, false, false, false));
	assert_true(stops_disarmed(true, true, false, false)); /* joining shut its gates */
	assert_false(stops_disarmed(true, false, true, false));
	assert_true(stops_disarmed(true, false, true, true));
	assert_true(stops_disarmed(false, false, false, false)); /* refused: no gate ever */
	assert_false(stops_disarmed(false, true, false, false)); /* whose are open? */
}

static void pool_never_causes_a_reset(void **state)
{
	struct area_state pool = {
		.daemon = &d, .crashed = true, .area.super.incompat = RF_INCOMPAT_POOL};

	(void)state;
	make(RF_WATCHDOG_REQUIRED);
	d.config.volume[1].is_pool = true;
	d.area_state[d.areas++] = managed[1].area_state = &pool;
	rf_watchdog_on_fence_request(&managed[1], RF_FENCE_GRANT, 1);
	rf_watchdog_on_fence_request(&managed[1], RF_FENCE_REVOKE, 1);
	assert_int_equal(policy.gate[1].draining_ns, 0);
	pet_error = -EIO;
	turn();
	assert_string_equal(orders, "pause resign0 ");
	rf_watchdog_stop(&d);
	assert_true(disarmed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(required_mode_resigns_on_failure),
		cmocka_unit_test(automatic_mode_continues_and_logs_once),
		cmocka_unit_test(disarmed_only_when_all_is_drained),
		cmocka_unit_test(pool_never_causes_a_reset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
