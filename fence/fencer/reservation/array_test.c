/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests on an empty LUN whether an array fences a host. The first initiator plays the new
 * leader, and the second the host that fails. The steps alternate between them:
 *
 *   prepare  The first fills a test area with a pattern that contains the key of this test.
 *   reserve  The second registers, reserves the LUN, and finds the commands that work for it.
 *   preempt  The first removes that key, changes its own, and checks and writes each path.
 *   write    The second checks each path, sends each write command, and registers again.
 *   finish   The first finds the commands that changed the area, and removes all traces.
 *
 * Only `prepare` accepts a LUN without the pattern, and it requires an empty area. No step can
 * therefore overwrite data, even if a device name means another LUN on the second host.
 *
 * The step `fenced` is separate. It sends only the empty write, and so suits any LUN.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "array_test.h"
#include "probe.h"
#include "removal.h"
#include "ringfence/error.h"
#include "write_commands.h"

#define SECTOR_BYTES 512u
#define AREA_OFFSET (1u << 20)
#define ATTEMPTS 8u
#define RETRY_MS 250u
#define FORM_LIMIT_MS 20000u
#define IDENTITY_ADVICE "Check that each host has its own initiator name or NVMe host ID"

static const struct rf_pr_write_form forms[] = {
	{RF_ARRAY_WRITE, false, 0x2a, false},      /* WRITE(10) */
	{RF_ARRAY_WRITE, false, 0x8a, false},      /* WRITE(16) */
	{RF_ARRAY_WRITE, false, 0x9c, false},      /* WRITE ATOMIC(16) */
	{RF_ARRAY_WRITE_SAME, false, 0x41, false}, /* WRITE SAME(10) */
	{RF_ARRAY_WRITE_SAME, false, 0x41, true},
	{RF_ARRAY_WRITE_SAME, false, 0x93, false}, /* WRITE SAME(16) */
	{RF_ARRAY_WRITE_SAME, false, 0x93, true},
	{RF_ARRAY_UNMAP, false, 0x42, false},
	{RF_ARRAY_EMPTY_WRITE, false, 0x2a, false},
	{RF_ARRAY_WRITE, true, 0x01, false},
	{RF_ARRAY_WRITE_SAME, true, 0x08, false}, /* Write Zeroes */
	{RF_ARRAY_WRITE_SAME, true, 0x08, true},
	{RF_ARRAY_UNMAP, true, 0x09, false},       /* Dataset Management */
	{RF_ARRAY_EMPTY_WRITE, true, 0x00, false}, /* Flush */
};
#define FORM_COUNT (sizeof(forms) / sizeof(*forms))

/* Each form has its own part of the area. No command changes the last part. */
static alignas(4096) uint8_t area[FORM_COUNT + 1][RF_PR_WRITE_BYTES];
static alignas(4096) uint8_t pattern[RF_PR_WRITE_BYTES];

static uint64_t get_first_key(const struct probe_run *r)
{
	return r->probe->key;
}

static uint64_t get_second_key(const struct probe_run *r)
{
	return r->probe->key + 1;
}

static void fill_pattern(uint8_t *part, uint64_t key)
{
	memset(part, 0, RF_PR_WRITE_BYTES);
	for (unsigned at = 0; at < RF_PR_WRITE_BYTES; at += SECTOR_BYTES)
		snprintf((char *)part + at, SECTOR_BYTES, RF_ARRAY_TEST_MARK "%016" PRIx64,
			 key);
}

static bool transfer_area(const struct probe_run *r, unsigned path, bool is_write)
{
	int rc = rf_pr_transfer(r->probe->dev, r->id[path], is_write, AREA_OFFSET, *area,
				sizeof(area));

	if (rc)
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Check the paths and the kernel log",
				   "Failed to %s the test area through path %u: %s",
				   is_write ? "write" : "read", path + 1, rf_error_text(-rc));
	return !rc;
}

static bool write_pattern(const struct probe_run *r, unsigned path)
{
	for (unsigned i = 0; i <= FORM_COUNT; i++)
		fill_pattern(area[i], get_first_key(r));
	return transfer_area(r, path, true);
}

static bool check_test_lun(const struct probe_run *r)
{
	if (!transfer_area(r, 0, false))
		return false;
	if (!memcmp(area[FORM_COUNT], pattern, sizeof(pattern)))
		return true;
	rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Map the same LUN to all hosts",
			   "The LUN does not contain the pattern that the test has written");
	return false;
}

/*
 * Send CLEAR if the LUN has only test keys. A defective array may not release its reservation
 * when the holder unregisters, as istgt does not.
 */
static void clear_test_keys(struct probe_run *r)
{
	uint64_t own = get_first_key(r);

	if (rf_pr_probe_read(r, 0) != RF_PR_OK ||
	    (r->state.is_reserved && r->state.holder && !rf_pr_key_test(r->state.holder)))
		return;
	for (unsigned i = 0; i < r->state.count; i++)
		if (!rf_pr_key_test(r->state.key[i]))
			return;
	/* This REGISTER fails harmlessly if the path still has the key. */
	rf_pr_probe_send(r, 0, RF_PR_REGISTER, 0, own);
	rf_pr_probe_send(r, 0, RF_PR_CLEAR, own, 0);
}

static bool remove_test_keys(const struct probe_run *r)
{
	struct rf_pr_removal removal = {
		.ops = r->probe->ops, .dev = r->probe->dev, .selects_test_keys = true};
	char err[RF_FENCE_TEXT_BYTES];

	if (rf_pr_remove_keys(&removal, err, sizeof(err)))
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, NULL, "%s", err);
	else if (removal.state.count || removal.state.is_reserved)
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Check it with `sg_persist --in -k`",
				   "The LUN has a reservation or keys of another program");
	else
		return true;
	return false;
}

static bool is_area_empty(void)
{
	static const uint8_t zeros[SECTOR_BYTES];

	for (const uint8_t *at = *area; at < *area + sizeof(area); at += SECTOR_BYTES)
		if (memcmp(at, zeros, sizeof(zeros)) &&
		    memcmp(at, RF_ARRAY_TEST_MARK, strlen(RF_ARRAY_TEST_MARK)))
			return false;
	return true;
}

static void prepare_lun(struct probe_run *r)
{
	if (!transfer_area(r, 0, false))
		return;
	if (!is_area_empty())
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use an empty LUN",
				   "The LUN contains data, so nothing was written");
	else if (remove_test_keys(r))
		write_pattern(r, 0);
}

static enum rf_pr_status send_command(struct probe_run *r, unsigned path, enum rf_pr_verb verb,
				      uint64_t own, uint64_t other)
{
	enum rf_pr_status s = rf_pr_probe_send(r, path, verb, own, other);

	r->is_disturbed |= s != RF_PR_OK && s != RF_PR_CONFLICT && s != RF_PR_UNSUPPORTED;
	return s;
}

/* Paths can share a registration, so a later path may find the key in place. */
static bool register_paths(struct probe_run *r, uint64_t from, uint64_t key)
{
	for (unsigned i = 0; i < r->path_count; i++) {
		enum rf_pr_status s = send_command(r, i, RF_PR_REGISTER, from, key);

		if (s != RF_PR_OK &&
		    send_command(r, i, RF_PR_REGISTER, key, key) == RF_PR_CONFLICT) {
			rf_pr_probe_report(r, RF_PR_FINDING_FAIL, IDENTITY_ADVICE,
					   "REGISTER failed on path %u (%s)", i + 1,
					   rf_pr_describe_status(s));
			return false;
		}
	}
	return true;
}

/* Return true if each path shows `key` as the only key and as the holder of the reservation. */
static bool check_sole_holder(struct probe_run *r, uint64_t key, const char *command)
{
	unsigned type = r->probe->is_pool ? RF_PR_ALL_REGISTRANTS : RF_PR_REGISTRANTS_ONLY;
	const struct rf_pr_state *state = &r->state;

	for (unsigned path = 0; path < r->path_count; path++) {
		enum rf_pr_status s = rf_pr_probe_read(r, path);
		unsigned own = 0;

		if (s != RF_PR_OK) {
			rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Check the paths",
					   "Failed to read the keys through path %u (%s)",
					   path + 1, rf_pr_describe_status(s));
			return false;
		}
		for (unsigned i = 0; i < state->count; i++)
			own += state->key[i] == key;
		if (own && own == state->count && state->is_reserved && state->type == type &&
		    (r->probe->is_pool || state->holder == key))
			continue;
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL,
				   r->is_disturbed ? "A command had failed before, so check "
						     "the paths and the array"
						   : NULL,
				   "After %s, path %u shows %u expected keys, %u unexpected "
				   "keys, and %s (type %u, key %016" PRIx64 ")",
				   command, path + 1, own, state->count - own,
				   state->is_reserved ? "a reservation" : "no reservation",
				   state->is_reserved ? state->type : 0, state->holder);
		rf_pr_probe_report_fact(r, "WRONG-STATE", !r->is_disturbed);
		return false;
	}
	return true;
}

/*
 * Send one form through one path. An error may be temporary, so the command is repeated. A
 * lasting error on a path that still reads is the answer to this command, although storvsc
 * reports it as a failure of the path (storvsc_handle_error() in drivers/scsi/storvsc_drv.c).
 */
static enum rf_pr_status send_form(const struct probe_run *r, unsigned path, unsigned i)
{
	void *dev = r->probe->dev;
	const uint64_t end_ms = r->probe->ops->now_ms(dev) + FORM_LIMIT_MS;

	for (unsigned n = 0;; n++) {
		enum rf_pr_status s =
			rf_pr_try_write(dev, r->id[path], &forms[i],
					AREA_OFFSET + i * RF_PR_WRITE_BYTES, area[i]);

		if (s == RF_PR_OK || s == RF_PR_CONFLICT || s == RF_PR_UNSUPPORTED)
			return s;
		if (n == ATTEMPTS)
			return RF_PR_UNSUPPORTED;
		/* Each attempt can time out, as the empty write does on istgt. */
		if (r->probe->ops->now_ms(dev) >= end_ms)
			n = ATTEMPTS - 1;
		r->probe->ops->sleep_ms(dev, n ? RETRY_MS : 0);
		/* The kernel repeats this read during an outage, so one more attempt follows
		 * it. */
		if (n == ATTEMPTS - 1 && rf_pr_transfer(dev, r->id[path], false, 0,
							area[FORM_COUNT], RF_PR_WRITE_BYTES))
			break;
	}
	rf_pr_probe_report(
		r, RF_PR_FINDING_FAIL, "Check the paths", "Failed to send %s through path %u",
		rf_array_command_name(r->probe->ops->get_array(dev), forms[i].command),
		path + 1);
	return RF_PR_FAILED;
}

static bool is_form_for_array(const struct probe_run *r, unsigned i)
{
	return forms[i].is_nvme == r->probe->ops->get_array(r->probe->dev)->is_nvme;
}

/* Prepare the data of the second initiator. Linux sends WRITE SAME only with zeros. */
static void fill_form_data(const struct probe_run *r, unsigned i)
{
	if (forms[i].command == RF_ARRAY_WRITE)
		fill_pattern(area[i], get_second_key(r));
	else
		memset(area[i], 0, sizeof(area[i]));
}

/* A command that fails after the preempt proves nothing unless it has worked before. */
static void reserve_lun(struct probe_run *r)
{
	if (!check_test_lun(r) || !register_paths(r, 0, get_second_key(r)))
		return;
	send_command(r, 0, RF_PR_RESERVE, get_second_key(r), 0);
	if (!check_sole_holder(r, get_second_key(r), "RESERVE"))
		return;
	for (unsigned i = 0; i < FORM_COUNT; i++) {
		unsigned path = 0;

		fill_form_data(r, i);
		while (is_form_for_array(r, i) && path < r->path_count &&
		       send_form(r, path, i) == RF_PR_OK)
			path++;
		if (path == r->path_count)
			rf_pr_probe_report_fact(r, "WORKS", forms[i].command);
	}
}

/* Return true unless the array accepts a command that names a key which the path lacks. */
static bool check_wrong_key(const struct probe_run *r, uint64_t own)
{
	if (rf_pr_probe_send(r, 0, RF_PR_REGISTER, own + 2, own) != RF_PR_OK)
		return true;
	rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use another fence",
			   "The array replaces a key without checking the old key, so it would "
			   "accept a late command from a stale node");
	return false;
}

static void preempt_second_initiator(struct probe_run *r)
{
	const struct rf_array *array = r->probe->ops->get_array(r->probe->dev);
	/* A leader that takes over from itself replaces its key in place. */
	uint64_t final = get_first_key(r), own = final + 2, victim = get_second_key(r);
	enum rf_pr_status s = RF_PR_UNSUPPORTED;

	if (!check_test_lun(r) || !register_paths(r, 0, own) || !check_wrong_key(r, own))
		return;
	if (!r->probe->is_pool || rf_array_evicts_by_abort(array))
		s = send_command(r, 0, RF_PR_PREEMPT_ABORT, own, victim);
	/* An array that lacks the command returns the same generic error each time. */
	if (s == RF_PR_AMBIGUOUS)
		s = send_command(r, 0, RF_PR_PREEMPT_ABORT, own, victim);
	if (s == RF_PR_FAILED || s == RF_PR_PENDING || s == RF_PR_ATTENTION) {
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Check the paths and the array",
				   "PREEMPT AND ABORT failed (%s)", rf_pr_describe_status(s));
		return;
	}
	if (s != RF_PR_OK)
		send_command(r, 0, RF_PR_PREEMPT, own, victim);
	rf_pr_probe_report_fact(r, "ABORT", s == RF_PR_OK);
	if (!check_sole_holder(r, own, "PREEMPT") || !register_paths(r, own, final) ||
	    !check_sole_holder(r, final, "a change of the key"))
		return;
	for (unsigned path = 0; path < r->path_count; path++)
		if (!write_pattern(r, path))
			return;
}

static void report_answer(const struct probe_run *r, enum rf_array_command command,
			  enum rf_array_answer answer)
{
	rf_pr_probe_report_fact(r, answer == RF_ARRAY_ACCEPTED ? "ACCEPTED" : "REJECTED",
				command);
}

static void report_path(const struct probe_run *r, const char *fact, unsigned path,
			enum rf_array_answer answer)
{
	char name[96];

	snprintf(name, sizeof(name), "%s:%s", fact,
		 rf_pr_get_path_name(r->probe->dev, r->id[path]));
	rf_pr_probe_report_fact(r, name, answer);
}

/* Send one form through each path. A command that the LUN does not support proves nothing. */
static void try_form(const struct probe_run *r, unsigned i)
{
	for (unsigned path = 0; is_form_for_array(r, i) && path < r->path_count; path++) {
		enum rf_pr_status s = send_form(r, path, i);
		enum rf_array_answer answer = RF_ARRAY_UNKNOWN;

		if (s == RF_PR_OK || s == RF_PR_CONFLICT)
			answer = s == RF_PR_OK ? RF_ARRAY_ACCEPTED : RF_ARRAY_REJECTED;
		if (forms[i].command == RF_ARRAY_EMPTY_WRITE)
			report_path(r, "ANSWER", path, answer);
		if (answer)
			report_answer(r, forms[i].command, answer);
	}
}

/*
 * A preempted host must be able to lead again, with a new key. Before version 0.13,
 * libmpathpersist remembers the removed key and rejects any other
 * (do_mpath_persistent_reserve_out()). QEMU reports that as a generic error.
 */
static void check_new_registration(struct probe_run *r)
{
	const uint64_t key = get_first_key(r) + 3;
	enum rf_pr_status s = send_command(r, 0, RF_PR_REGISTER, 0, key);

	if (s != RF_PR_OK && send_command(r, 0, RF_PR_REGISTER, key, key) != RF_PR_OK)
		rf_pr_probe_report(
			r, RF_PR_FINDING_FAIL,
			"A preempted host could never lead again. If it is a guest, upgrade "
			"multipath-tools on its hypervisor to 0.13 or later",
			"REGISTER failed on path 1 (%s)", rf_pr_describe_status(s));
	send_command(r, 0, RF_PR_REGISTER, key, 0);
}

static void write_while_fenced(struct probe_run *r)
{
	if (!check_test_lun(r) || !check_sole_holder(r, get_first_key(r), "PREEMPT"))
		return;
	for (unsigned i = 0; i < FORM_COUNT; i++) {
		fill_form_data(r, i);
		try_form(r, i);
	}
	check_new_registration(r);
}

static void finish_test(struct probe_run *r)
{
	if (!check_test_lun(r))
		return;
	for (unsigned i = 0; i < FORM_COUNT; i++)
		if (memcmp(area[i], pattern, sizeof(pattern)))
			report_answer(r, forms[i].command, RF_ARRAY_ACCEPTED);
	memset(area, 0, sizeof(area));
	clear_test_keys(r);
	if (remove_test_keys(r))
		transfer_area(r, 0, true);
}

static void send_empty_write(struct probe_run *r)
{
	for (unsigned i = 0; i < FORM_COUNT; i++)
		if (forms[i].command == RF_ARRAY_EMPTY_WRITE)
			try_form(r, i);
}

static const struct test_step {
	const char *name;
	void (*run)(struct probe_run *r);
} steps[] = {
	{"prepare", prepare_lun},
	{"reserve", reserve_lun},
	{"preempt", preempt_second_initiator},
	{"write", write_while_fenced},
	{"finish", finish_test},
	{"fenced", send_empty_write},
};

static const struct test_step *find_test_step(const char *name)
{
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++)
		if (!strcmp(steps[i].name, name))
			return &steps[i];
	return NULL;
}

bool rf_pr_is_test_step(const char *name)
{
	return find_test_step(name);
}

/* Keep the paths that can carry data. A port in an ALUA standby state rejects all of it. */
static void select_paths(struct probe_run *r, unsigned only_path)
{
	unsigned usable = 0, kept = 0;

	for (unsigned i = 0; i < r->path_count; i++)
		if (!r->probe->ops->get_condition(r->probe->dev, r->id[i]).is_offline &&
		    !rf_pr_transfer(r->probe->dev, r->id[i], false, 0, *area,
				    RF_PR_WRITE_BYTES) &&
		    (++usable == only_path || !only_path))
			r->id[kept++] = r->id[i];
		else if (!only_path)
			report_path(r, "INACTIVE", i, RF_ARRAY_UNKNOWN);
	r->path_count = kept;
}

void rf_pr_run_test_step(const struct rf_pr_probe *t, const char *name, unsigned only_path)
{
	struct probe_run r = {.probe = t};

	if (!rf_pr_probe_list_paths(&r))
		return;
	select_paths(&r, only_path);
	fill_pattern(pattern, get_first_key(&r));
	if (r.path_count)
		find_test_step(name)->run(&r);
	else
		rf_pr_probe_report(&r, RF_PR_FINDING_FAIL, "Check the paths",
				   only_path > 1 ? "The LUN has no second working path"
						 : "No path can read the LUN");
}
