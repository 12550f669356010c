/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The running daemon's part in a restart, see restart.h. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <sys/eventfd.h>

#include "daemon/control/listen.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/client.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "checkpoint.h"
#include "ringfence/error.h"

#define QUIET_LOOK_NS RF_MS_NS
#define QUIET_LIMIT_NS (2000 * RF_MS_NS)
#define IN_PLACE_LIMIT_NS (10 * RF_MS_NS) /* no lease is renewed meanwhile */
#define DATAGRAMS_A_STEP (1u << 16) /* more than are sealed behind the count that is kept */

static struct {
	void (*resumed)(struct daemon *d);
	struct rf_helper_client last_holder;
	struct rf_handoff heard;
	struct rf_timer aside;
	uint64_t aside_until_ns, quiet_limit_ns, successor;
	bool is_requested;        /* SIGUSR2 was received */
	bool expects_stop_signal; /* and no stop signal has followed yet */
} on_loop;

/* ---- the start ---- */

/* Only by who has the control socket: that is one daemon. */
static void open_door(struct daemon *d)
{
	struct rf_restart *r = d->restart;
	char err[512];

	if (r->listen >= 0 || (!d->config.restart.within_ms && !r->in_place))
		return;
	unlink(rf_kept_path(d, "restart"));
	r->listen = rf_listen(rf_kept_path(d, "restart"), getegid(), err, sizeof(err));
	if (r->listen < 0) {
		rf_log(RF_LOG_WARNING, "%s: a restart of this daemon costs a failover", err);
		return;
	}
	chmod(rf_kept_path(d, "restart"), 0600);
	r->lock = open(rf_kept_path(d, "lock"), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
		       0600);
	if (r->lock >= 0)
		flock(r->lock, LOCK_SH);
}

static bool restarted_after_crash(const struct daemon *d)
{
	uint8_t wish = d->config.restart.after_crash;

	return d->restart->listen >= 0 &&
	       (wish == RF_AFTER_CRASH_AUTO ? rf_notify_wanted() : wish == RF_AFTER_CRASH_YES);
}

/* What only a new incarnation mends. */
static const char *spent(const struct daemon *d)
{
	if (d->helper_died || d->heartbeat_lost || d->restored)
		return "it had asked for a new start";
	if (d->restart->left_behind)
		return "a volume of an earlier configuration is not closed yet";
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->managed[i].fencer_hangs)
			return "a fencer does not answer";
	return NULL;
}

static void note_daemon(struct daemon *d)
{
	struct rf_kept *k = d->restart->kept;

	d->restart->spent = spent(d);
	k->hooks = rf_hooks_live(d->hooks) ? rf_hooks_fd(d->hooks) : -1;
	k->hooks_pending = rf_hooks_pending(d->hooks);
	k->hooks_version = rf_hooks_version();
}

static int cannot(const char *what, int error)
{
	char text[160];

	snprintf(text, sizeof(text), "%s: %s", what, rf_error_text(error));
	return rf_give_up(RF_EXIT_AGAIN, text);
}

int rf_restart_begin(struct daemon *d)
{
	struct rf_restart *r = d->restart = rf_kept_open(d);
	int code;

	if (!r || pipe2(r->completed, O_CLOEXEC) != 0 ||
	    (r->replaced = eventfd(0, EFD_CLOEXEC)) < 0)
		return cannot("nothing can be kept for a restart", errno);
	code = rf_adopt(d);
	if (code || d->leaving)
		return code;
	note_daemon(d);
	r->expected = r->kept->until_ns != 0; /* should this start fail, there is the next */
	r->standin = rf_standin_start(d);
	if (r->standin < 0)
		return cannot("the helper ringfence-will cannot be started", -r->standin);
	if (r->expected)
		open_door(d);
	return RF_EXIT_YES;
}

int rf_restart_decline(struct daemon *d)
{
	return rf_adopt(d);
}

void rf_restart_member(struct member *p, struct rf_core_config *cfg)
{
	struct daemon *d = p->daemon;
	const struct rf_life *life;

	if (!d->restart)
		return;
	cfg->restart_ms = d->config.restart.within_ms;
	life = rf_kept_life(d->restart->kept, p->index);
	if (!life->incarnation)
		return;
	p->resuming = true;
	cfg->life = life;
	cfg->incarnation = life->incarnation;
	rf_seal_resume(d->seal, p->index, life->incarnation,
		       d->restart->kept->datagrams + DATAGRAMS_A_STEP);
}

struct rf_fencer_kept *rf_restart_fencer(const struct daemon *d, uint32_t volume)
{
	return d->restart ? &d->restart->kept->volume[volume].fencer : NULL;
}

struct rf_control_kept *rf_restart_control(const struct daemon *d)
{
	return d->restart ? &d->restart->kept->control : NULL;
}

bool rf_restart_was_open(const struct daemon *d, uint32_t volume)
{
	return d->restart && rf_kept_leadership(d->restart->kept, volume)->open;
}

/* ---- volumes that were left to the last stand-in ---- */

bool rf_restart_left_behind(const struct member *p, uint32_t number)
{
	return p->daemon->restart && rf_bit_get(p->daemon->restart->left[p->index], number);
}

static void answer_revoke(struct member *p, uint32_t number, enum rf_fence_result result)
{
	struct rf_restart *r = p->daemon->restart;
	struct rf_event e = {
		.kind = RF_EV_FENCE,
		.fence = {.volume = number, .verb = RF_FENCE_REVOKE, .result = result}};

	if (!rf_restart_left_behind(p, number))
		return;
	e.fence.epoch = rf_kept_life(r->kept, p->index)->volume[number].epoch;
	if (result == RF_FENCE_OK) {
		rf_bit_set(r->left[p->index], number, false);
		r->left_behind--;
	}
	rf_member_event(p, &e);
}

static void last_said(void *daemon, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct daemon *d = daemon;
	uint32_t index = on_loop.heard.index;
	uint32_t area = d->restart->area_was[index / RF_VOLUMES_MAX % RF_AREAS_MAX];

	(void)q;
	(void)fd;
	if (on_loop.heard.word == RF_HANDOFF_CLOSED && area < d->members)
		answer_revoke(d->member[area], index % RF_VOLUMES_MAX, RF_FENCE_OK);
}

static void last_ended(void *daemon, bool had_pending)
{
	struct daemon *d = daemon;

	(void)had_pending;
	for (uint32_t a = 0; a < d->members; a++)
		for (uint32_t i = 0; i < d->member[a]->area.super.volumes; i++)
			answer_revoke(d->member[a], i, RF_FENCE_FAILED);
}

/* ---- resuming ---- */

/* Nothing is closed or told: the stand-in has it all. */
__attribute__((noreturn)) static void exit_as_it_is(struct daemon *d, int code)
{
	for (uint32_t a = 0; a < d->members; a++)
		if (d->member[a]->resuming && d->member[a]->halted)
			rf_kept_life(d->restart->kept, a)->resumable = false;
	rf_log_async(NULL, NULL);
	_exit(code);
}

static void when_all_resumed(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = last_said, .on_exit = last_ended};

	for (uint32_t a = 0; a < d->members; a++)
		if (d->member[a]->resuming)
			return;
	d->restart->kept->until_ns = 0;
	d->restart->expected = restarted_after_crash(d);
	/* the next daemon waits at that door; a watchdog is there to end this very case */
	d->restart->winds_up = d->restart->listen >= 0 && d->restart->watchdog < 0;
	on_loop.last_holder = (struct rf_helper_client){.ops = &ops,
							.ctx = d,
							.reply = &on_loop.heard,
							.reply_bytes = sizeof(on_loop.heard)};
	rf_helper_client_adopt(&on_loop.last_holder, d->restart->last.fd);
	rf_helper_client_attach(&on_loop.last_holder, d->loop);
	d->restart->last.fd = -1;
	rf_control_resumed(d->control);
	on_loop.resumed(d);
}

static void look_resuming(struct member *p)
{
	struct daemon *d = p->daemon;
	struct rf_core_self self;
	struct rf_core_volume v;

	rf_core_self(rf_node_core(p->node), &self);
	if (self.halted)
		exit_as_it_is(d, RF_EXIT_AGAIN);
	if (!self.joined)
		return;
	p->resuming = false;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		if (d->managed[i].member != p)
			continue;
		rf_volume_now(&d->managed[i], &v);
		d->managed[i].epoch = v.epoch;
		if (v.role == RF_ROLE_ACTIVE)
			rf_leader_state_load(d, i, v.epoch);
	}
	when_all_resumed(d);
}

void rf_restart_attach(struct daemon *d, void (*resumed)(struct daemon *d))
{
	struct rf_restart *r = d->restart;

	if (!r) {
		resumed(d);
		return;
	}
	on_loop.resumed = resumed;
	r->watchdog = d->policy->dog.fd;
	r->unproven = rf_loop_hold(d->loop, r->completed[1]) != 0;
	open_door(d);
	when_all_resumed(d);
}

/* ---- keeping ---- */

void rf_restart_keep(struct member *p)
{
	struct rf_restart *r = p->daemon->restart;

	if (!r || !rf_core_life(rf_node_core(p->node), rf_kept_next_life(r->kept, p->index)))
		return;
	r->kept->datagrams = rf_seal_count(p->daemon->seal);
	r->kept->area[p->index].newest++;
	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		struct rf_restart_disk *disk = &r->disk[p->index][i];

		disk->fd = rf_disks_device(p->disks, i, &disk->offset);
	}
}

void rf_restart_stepped(struct member *p)
{
	struct daemon *d = p->daemon;

	if (!d->restart)
		return;
	if (p->resuming)
		look_resuming(p);
	note_daemon(d);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		d->restart->kept->volume[i].leader = d->managed[i].leader;
		d->restart->kept->volume[i].sequence = d->managed[i].sequence;
	}
}

/* ---- the end ---- */

/* No hook runs, no client waits for an answer, no leadership begins or ends. */
static bool settled(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->managed[i].role > RF_ROLE_CANDIDATE &&
		    d->managed[i].role != RF_ROLE_ACTIVE)
			return false;
	return !rf_hooks_pending(d->hooks) && rf_control_idle(d->control);
}

/* Whatever is not waited for is taken up as after a crash. */
static void step_aside(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool at_rest = rf_log_idle();

	for (uint32_t a = 0; a < d->members; a++) {
		rf_restart_keep(d->member[a]);
		rf_restart_stepped(d->member[a]);
		at_rest &= rf_life_at_rest(rf_kept_life(d->restart->kept, a), false);
	}
	if (d->leaving)
		return;
	if (now_ns < on_loop.aside_until_ns + on_loop.quiet_limit_ns &&
	    !(at_rest && (settled(d) || now_ns >= on_loop.aside_until_ns))) {
		rf_loop_timer(d->loop, t, now_ns + QUIET_LOOK_NS);
		return;
	}
	rf_control_keep_all(d->control);
	d->restart->planned = d->restart->expected = true;
	if (d->restart->in_place)
		rf_replace_exec(d->restart, on_loop.successor);
	exit_as_it_is(d, RF_EXIT_YES);
}

static void when_quiet(struct daemon *d, uint64_t limit_ns)
{
	on_loop.aside.fire = step_aside;
	on_loop.aside.owner = d;
	on_loop.quiet_limit_ns = limit_ns;
	on_loop.aside_until_ns = rf_loop_clock_ns() + limit_ns;
	rf_loop_timer(d->loop, &on_loop.aside, rf_loop_clock_ns());
}

const char *rf_restart_impossible(struct daemon *d)
{
	struct rf_restart *r = d->restart;

	if (!r->standin || waitpid(r->standin, NULL, WNOHANG) != 0) {
		r->standin = 0;
		return "the helper ringfence-will has died";
	}
	for (uint32_t a = 0; a < d->members; a++)
		if (!rf_kept_life(r->kept, a)->resumable)
			return "this node has not joined, or has to join anew";
	return spent(d);
}

bool rf_restart_absorb_stop_signal(void)
{
	bool was_expected = on_loop.expects_stop_signal;

	on_loop.expects_stop_signal = false;
	return was_expected;
}

bool rf_restart_step_aside(struct daemon *d)
{
	const char *why;

	if (d->leaving || on_loop.is_requested)
		return true;
	on_loop.is_requested = on_loop.expects_stop_signal = true;
	why = !d->restart || d->restart->listen < 0 ? "nothing is kept, see [restart] within"
						    : rf_restart_impossible(d);
	if (why) {
		rf_log(RF_LOG_WARNING, "restart: leaving instead: %s", why);
		return false;
	}
	d->restart->in_place = false; /* who asked starts the next one */
	when_quiet(d, QUIET_LIMIT_NS);
	return true;
}

void rf_restart_in_place(struct daemon *d, uint64_t successor)
{
	if (on_loop.aside.fire)
		return;
	d->restart->in_place = true;
	on_loop.successor = successor;
	open_door(d);
	if (!d->loop)
		rf_replace_exec(d->restart, successor);
	when_quiet(d, IN_PLACE_LIMIT_NS);
}

void rf_restart_end(struct daemon *d)
{
	struct rf_restart *r = d->restart;
	bool left = true;

	if (!r)
		return;
	r->expected = r->winds_up = false;
	unlink(rf_kept_path(d, "restart"));
	unlink(rf_kept_path(d, "lock"));
	for (uint32_t a = 0; a < d->members; a++)
		left &= d->member[a]->left;
	if (left && r->standin > 0) { /* it has nothing to say, and would hold the disks open */
		kill(r->standin, SIGKILL);
		waitpid(r->standin, NULL, 0);
	}
}
