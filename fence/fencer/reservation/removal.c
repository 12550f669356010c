/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes the keys of a volume without CLEAR, which would also remove foreign keys.
 *
 * A registration belongs to one path of one host. This host unregisters its own paths. For the
 * keys of other hosts and of failed paths, it registers a temporary key, preempts them, and
 * unregisters again. The array releases the reservation when its holder unregisters. The
 * temporary key has the volume's tag, so a repeated run removes it after an interruption.
 */
#include <errno.h>
#include <inttypes.h>

#include "daemon/lib/sys/errmsg.h"
#include "fence/fencer/multi_device.h"
#include "fence/fencer/params.h"
#include "removal.h"
#include "restrict.h"

#define ROUNDS 3u
/* A path reports each queued unit attention once, instead of executing a command. */
#define ATTEMPTS 8u

static bool send_removal_command(struct rf_pr_removal *r, unsigned path, enum rf_pr_verb verb,
				 uint64_t own, uint64_t other)
{
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned n = 0; n < ATTEMPTS && (s == RF_PR_ATTENTION || s == RF_PR_PENDING); n++)
		s = r->ops->run_command(r->dev, r->path[path], verb, own, other);
	return s == RF_PR_OK;
}

/* Read the paths and the keys. A device that does not support reservations has no keys. */
static int read_remaining_keys(struct rf_pr_removal *r, char *err, size_t err_bytes)
{
	int count = r->ops->list_paths(r->dev, r->path, err, err_bytes);
	unsigned commands = 0, unsupported = 0;

	if (count < 0)
		return count;
	r->path_count = (unsigned)count;
	for (unsigned i = 0; i < r->path_count; i++) {
		enum rf_pr_status s = RF_PR_ATTENTION;

		for (unsigned n = 0; n < ATTEMPTS && s == RF_PR_ATTENTION; n++)
			s = r->ops->read_state(r->dev, r->path[i], &r->state, &commands);
		if (s == RF_PR_OK)
			return 0;
		unsupported += s == RF_PR_UNSUPPORTED;
	}
	r->state = (struct rf_pr_state){0};
	if (unsupported && unsupported == r->path_count)
		return 0;
	return rf_errmsg(err, err_bytes, -EIO,
			 "Failed to read the reservation keys. Check the paths to the array");
}

static bool is_selected_key(const struct rf_pr_removal *r, uint64_t key)
{
	return r->selects_test_keys ? rf_pr_key_test(key) : rf_pr_key_ours(key, r->tag);
}

static bool is_distinct_volume_key(const struct rf_pr_removal *r, unsigned i)
{
	return is_selected_key(r, r->state.key[i]) &&
	       rf_pr_find_key(&r->state, r->state.key[i]) == i;
}

/* Return a selected key that is registered or holds the reservation, or 0. */
static uint64_t find_selected_key(const struct rf_pr_removal *r)
{
	const struct rf_pr_state *s = &r->state;

	for (unsigned i = 0; i < s->count; i++)
		if (is_selected_key(r, s->key[i]))
			return s->key[i];
	return s->is_reserved && is_selected_key(r, s->holder) ? s->holder : 0;
}

/* Try each key on each path. The array rejects the command if the path has another key. */
static void unregister_own_paths(struct rf_pr_removal *r)
{
	for (unsigned path = 0; path < r->path_count; path++)
		for (unsigned i = 0; i < r->state.count; i++)
			if (is_distinct_volume_key(r, i))
				send_removal_command(r, path, RF_PR_REGISTER, r->state.key[i],
						     0);
}

static void preempt_remaining_keys(struct rf_pr_removal *r, unsigned first_path)
{
	uint64_t own = r->selects_test_keys ? rf_pr_key_for_test(0)
					    : rf_pr_key(r->tag, 1, 1) | RF_PR_UNSETTLED;

	while (rf_pr_find_key(&r->state, own) < r->state.count)
		own++;
	for (unsigned n = 0; n < r->path_count; n++) {
		unsigned path = (first_path + n) % r->path_count;

		if (!send_removal_command(r, path, RF_PR_REGISTER, 0, own))
			continue;
		for (unsigned i = 0; i < r->state.count; i++)
			if (is_distinct_volume_key(r, i))
				send_removal_command(r, path, RF_PR_PREEMPT, own,
						     r->state.key[i]);
		send_removal_command(r, path, RF_PR_REGISTER, own, 0);
		return;
	}
}

int rf_pr_remove_keys(struct rf_pr_removal *r, char *err, size_t err_bytes)
{
	for (unsigned step = 0;; step++) {
		int rc = read_remaining_keys(r, err, err_bytes);
		uint64_t key = rc ? 0 : find_selected_key(r);

		if (!key)
			return rc;
		if (step > 2 * ROUNDS)
			return rf_errmsg(err, err_bytes, -EIO,
					 "Failed to remove the reservation key 0x%016" PRIx64
					 ". Check the paths, or try on another host",
					 key);
		if (step % 2)
			preempt_remaining_keys(r, step / 2);
		else
			unregister_own_paths(r);
	}
}

/* Fail if the device has a key of any ringfence volume. This changes nothing. */
static int check_no_ringfence_keys(struct rf_pr_removal *r, char *err, size_t err_bytes)
{
	int rc = read_remaining_keys(r, err, err_bytes);

	for (unsigned tag = 0; !rc && tag <= UINT8_MAX; tag++) {
		r->tag = (uint8_t)tag;
		if (find_selected_key(r))
			rc = rf_errmsg(
				err, err_bytes, -EEXIST,
				"A key remains whose quorum area is unknown. Remove it as "
				"shown in ringfence-reservation(7)");
	}
	return rc;
}

/* Undo the read-only flag and the holds that a fencer may have left. */
static int reopen_device(struct rf_pr_removal *r, char *err, size_t err_bytes)
{
	r->ops->set_read_only(r->dev, false);
	if (!rf_pr_dev_release_all(r->dev))
		return 0;
	return rf_errmsg(err, err_bytes, -EIO,
			 "Failed to release a held path. Check `multipath -ll`, and try again");
}

static bool is_never_urgent(void)
{
	return false;
}

static int release_device(char *const *params, struct rf_fence_reply *reply)
{
	struct rf_pr_removal r = {.ops = &rf_pr_dev_ops};
	uint8_t area[RF_UUID_BYTES] = {0};
	char err[RF_FENCE_TEXT_BYTES];
	const char *device = NULL;
	uint32_t volume = 0;
	bool is_pool;
	struct rf_param table[] = {
		{.key = "area", .uuid = area},
		{.key = "volume", .number = &volume, .max = RF_VOLUMES_MAX - 1},
		{.key = "pool"},
		{.key = "device", .path = &device, .required = true},
		/* Accept the other parameters that the driver normally receives. */
		{.key = "position"},
		{.key = "missing-devices"},
		{.key = "node"},
		{.key = "grace-ms"},
		{.key = "drain"},
		{.key = NULL},
	};
	int rc = rf_params_parse("reservation", table, NULL, params, reply->text,
				 sizeof(reply->text));

	if (rc)
		return rc;
	is_pool = table[2].given;
	r.tag = rf_pr_tag(area, is_pool ? 0 : volume);
	r.dev = rf_pr_dev_create(device, is_never_urgent);
	if (!r.dev)
		return -ENOMEM;
	rf_pr_dev_wait_for_each_path(r.dev);
	if (is_pool)
		rf_pr_dev_use_for_pool(r.dev);
	rc = table[0].given ? rf_pr_remove_keys(&r, err, sizeof(err))
			    : check_no_ringfence_keys(&r, err, sizeof(err));
	if (table[0].given && !rc)
		rc = reopen_device(&r, err, sizeof(err));
	for (unsigned i = 0; !rc && i < r.path_count; i++)
		rf_pr_forget_restriction("/sys", rf_pr_dev_get_blockdev(r.dev, r.path[i]));
	rf_pr_dev_free(r.dev);
	if (rc)
		rf_reply_set_text(reply, "%.64s: %s.", device, err);
	else if (r.state.count || r.state.is_reserved)
		rf_reply_set_text(reply,
				  "%.64s has no keys of this cluster. Foreign keys%s remain.",
				  device, r.state.is_reserved ? " and their reservation" : "");
	else
		rf_reply_set_text(reply, "%.64s has no reservation and no keys.", device);
	return rc;
}

int rf_pr_release_command(char *const *params, struct rf_fence_reply *reply)
{
	return rf_multi_device_run_command(release_device, params, reply);
}
