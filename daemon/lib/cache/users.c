/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the users of a stack. See users.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "filesystem.h"
#include "process_users.h"
#include "ringfence/error.h"

static_assert(sizeof(struct rf_user_id) == 24);

struct user_scan {
	const struct rf_user_search *search;
	struct rf_stack_scan stacks;
	struct rf_searched_nodes nodes;
	int result; /* The visitor's last result. */
};

static void report_user(struct user_scan *s, struct rf_user user, const char *prefix)
{
	const struct rf_user_search *q = s->search;

	if (s->result || !(q->kinds & user.id.kind) || (user.is_reader && !q->includes_readers))
		return;
	snprintf(user.text, sizeof(user.text), "%s %s", prefix, user.name);
	s->result = q->visit(&user, q->ctx);
}

static int add_node(struct rf_searched_nodes *nodes, struct rf_searched_node node)
{
	struct rf_searched_node *grown;

	if (rf_searched_nodes_find(nodes, node.type, node.number))
		return 0;
	grown = reallocarray(nodes->node, nodes->count + 1, sizeof(node));
	if (!grown)
		return -ENOMEM;
	nodes->node = grown;
	grown[nodes->count++] = node;
	return 0;
}

/* Adds the character devices that pass commands to a block device. */
static int add_generic_nodes(struct rf_searched_nodes *nodes, const struct rf_stack_device *d)
{
	char nvme[64], text[32];
	const char *const attributes[] = {"device/scsi_generic/*/dev", "device/bsg/*/dev",
					  nvme};
	unsigned major, minor;
	int rc = 0;

	snprintf(nvme, sizeof(nvme), "../ng%.32s/dev",
		 d->name + strcspn(d->name, "0123456789"));
	for (unsigned i = 0; !rc && i < sizeof(attributes) / sizeof(*attributes); i++)
		if (rf_block_read(d->block, attributes[i], text, sizeof(text)) &&
		    sscanf(text, "%u:%u", &major, &minor) == 2)
			rc = add_node(nodes, (struct rf_searched_node){
						     .type = S_IFCHR,
						     .number = makedev(major, minor)});
	return rc;
}

static void report_stacked_device(struct user_scan *s, const struct rf_stack_device *d,
				  const char *name)
{
	const bool is_loop = d->link == RF_STACK_LOOP;

	report_user(
		s,
		(struct rf_user){.id = {.device = d->number,
					.generation = rf_block_read_u64(d->block, "diskseq"),
					.kind = is_loop ? RF_USER_LOOP : RF_USER_DEVICE},
				 .is_reader = is_loop && rf_block_matches(d->block, "ro", "1"),
				 .name = name,
				 .device = d},
		"device");
}

/* Returns true if the device has a filesystem. */
static bool report_filesystem(struct user_scan *s, const struct rf_stack_device *d,
			      const char *name)
{
	const struct rf_mount *m = rf_mounts_find(&s->stacks.mounts, d->number);
	const uint64_t instance = rf_filesystem_get_instance(d);
	char point[RF_USER_TEXT_BYTES];

	if (!m && !instance)
		return false;
	if (!m)
		snprintf(point, sizeof(point), "of %s without a mount point", name);
	else if (m->is_local)
		snprintf(point, sizeof(point), "%s", m->path);
	else
		snprintf(point, sizeof(point), "%.100s of process %d", m->path, (int)m->pid);
	report_user(s,
		    (struct rf_user){.id = {.device = d->number,
					    .generation = instance,
					    .kind = RF_USER_MOUNT},
				     .name = point,
				     .device = d},
		    "the mount");
	return true;
}

static int search_device(const struct rf_stack_device *d, void *scan)
{
	struct user_scan *s = scan;
	struct rf_searched_node node = {
		.type = S_IFBLK, .number = d->number, .stacked = d->holders + d->loops};

	if (s->result || d->block->is_missing ||
	    rf_searched_nodes_find(&s->nodes, S_IFBLK, d->number))
		return 0;
	node.has_count = rf_block_read(d->block, "dm/name", node.name, sizeof(node.name));
	if (!node.has_count)
		snprintf(node.name, sizeof(node.name), "%s", d->name);
	node.has_count &= d->link != RF_STACK_PATH; /* Its holders are not counted. */
	if (d->link == RF_STACK_GIVEN)
		s->nodes.suspects_sockets |= s->search->includes_sockets && !node.has_count;
	if (d->link == RF_STACK_GIVEN || !s->search->is_shallow)
		node.has_named_user = report_filesystem(s, d, node.name);
	if ((d->link == RF_STACK_LOOP || d->link == RF_STACK_HOLDER) &&
	    (!s->search->is_shallow || d->origin->link == RF_STACK_GIVEN))
		report_stacked_device(s, d, node.name);
	if (d->link != RF_STACK_GIVEN && s->search->is_shallow)
		return 0;
	return add_node(&s->nodes, node)
		       ?: s->search->includes_paths ? add_generic_nodes(&s->nodes, d)
						    : 0;
}

static int search_stacks(struct user_scan *s)
{
	const struct rf_user_search *q = s->search;
	const struct rf_stack_walk walk = {.scan = &s->stacks,
					   .is_excluded = q->is_excluded,
					   .visit = search_device,
					   .ctx = s};
	int first = q->scan ? 0 : rf_stack_scan_all(&s->stacks);

	rf_each_path (q->devices, q->devices_bytes, path) {
		const int rc = rf_stack_visit(&walk, path)
				       ?: q->includes_paths ? rf_stack_visit_paths(&walk, path)
							    : 0;

		first = first ?: rc;
	}
	return first;
}

/* A swap file keeps its filesystem mounted, so only the devices in /proc/swaps matter. */
static int search_swap(struct user_scan *s)
{
	FILE *table = fopen("/proc/swaps", "re");
	char path[256], type[16];
	struct stat st;

	if (!table)
		return errno == ENOENT ? 0 : -errno;
	while (fscanf(table, "%255s %15s %*[^\n]", path, type) == 2) {
		struct rf_searched_node *n =
			strcmp(type, "partition") || stat(path, &st)
				? NULL
				: rf_searched_nodes_find(&s->nodes, S_IFBLK, st.st_rdev);

		if (!n)
			continue;
		n->has_named_user = true;
		report_user(s,
			    (struct rf_user){.id = {.device = n->number, .kind = RF_USER_SWAP},
					     .name = n->name},
			    "the swap space on");
	}
	fclose(table);
	return 0;
}

static int report_process(const struct rf_user *user, const char *how, void *scan)
{
	struct user_scan *s = scan;

	report_user(s, *user, how);
	return s->result;
}

/* Only device-mapper reports how often a device is open. */
static int search_hidden_users(struct user_scan *s)
{
	int first = 0;

	rf_each_searched_node (&s->nodes, n) {
		const int count = n->has_count && !n->has_named_user && !s->result
					  ? rf_dm_count_openers(n->number)
					  : 0;

		if (count < 0 && count != -ENXIO)
			first = first ?: count;
		else if (count > 0 &&
			 (unsigned)count > n->stacked + rf_count_readers(&s->nodes, n))
			report_user(s,
				    (struct rf_user){
					    .id = {.device = n->number, .kind = RF_USER_HIDDEN},
					    .name = n->name},
				    "a hidden user of");
	}
	return first;
}

int rf_users_visit(const struct rf_user_search *search)
{
	struct user_scan s = {.search = search,
			      .stacks = search->scan ? *search->scan : (struct rf_stack_scan){},
			      .nodes = {.search = search}};
	int rc = search->devices_bytes ? search_stacks(&s) : 0;

	if (s.nodes.count && !s.result)
		rc = search_swap(&s) ?: rc;
	s.nodes.counts_readers = search->kinds & RF_USER_HIDDEN;
	if (s.nodes.count && !s.result && search->kinds & (RF_USER_PROCESS | RF_USER_HIDDEN))
		rc = rf_search_processes(&s.nodes, report_process, &s) ?: rc;
	if (!rc && search->kinds & RF_USER_HIDDEN)
		rc = search_hidden_users(&s);
	rf_searched_nodes_free(&s.nodes);
	if (!search->scan)
		rf_stack_scan_free(&s.stacks);
	return s.result ?: rc;
}

static int copy_user_text(const struct rf_user *user, void *text)
{
	strcpy(text, user->text);
	return 1;
}

bool rf_users_find_leftover(const char *devices, size_t devices_bytes,
			    char text[RF_USER_TEXT_BYTES])
{
	const int rc =
		rf_users_visit(&(struct rf_user_search){.devices = devices,
							.devices_bytes = devices_bytes,
							.kinds = RF_USER_ANY & ~RF_USER_DEVICE,
							.visit = copy_user_text,
							.ctx = text});

	if (rc < 0)
		snprintf(text, RF_USER_TEXT_BYTES, "an unknown user (%s)", rf_error_text(-rc));
	else if (!rc)
		*text = 0;
	return rc;
}
