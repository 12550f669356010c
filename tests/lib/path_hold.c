/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls the fencer's functions for holds and flushes on real disks, for path-hold.sh. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "fence/fencer/reservation/caching.h"
#include "fence/fencer/reservation/hold.h"

#define KEY 0x5277030000000009ull

static dev_t get_number(const char *node)
{
	struct stat st;

	return stat(node, &st) ? 0 : st.st_rdev;
}

static int print_holds(const struct rf_pr_blockdev *path, int count)
{
	for (int i = 0; i < count; i++) {
		uint64_t key = 0;
		const int rc = rf_pr_read_hold(&rf_pr_kernel_holds, &path[i], &key);

		printf("%s:%s\n", path[i].name, rc > 0 && key == KEY ? "held" : "withdrawn");
	}
	return count < 0 ? count : 0;
}

static int release_all(const struct rf_pr_blockdev *path, int count)
{
	int rc = count < 0 ? count : 0;

	for (int i = 0; !rc && i < count; i++)
		rc = rf_pr_release_hold(&rf_pr_kernel_holds, &path[i]);
	return rc;
}

static int run(const char *verb, dev_t map, char **node, int count)
{
	struct rf_pr_blockdev path[2 * RF_PR_PATHS_MAX];
	const struct rf_pr_blockdev *set[RF_PR_PATHS_MAX];
	char err[RF_PR_ERROR_BYTES];

	for (int i = 0; i < count; i++) {
		const dev_t number = get_number(node[i]);
		const int rc = rf_pr_find_blockdevs("/sys", major(number), minor(number),
						    &path[i], err, sizeof(err));

		if (rc < 0)
			return rc;
		path[i].map = map;
		set[i] = &path[i];
	}
	if (!strcmp(verb, "hold"))
		return rf_pr_hold_paths(&rf_pr_kernel_holds, set, (unsigned)count, KEY);
	if (!strcmp(verb, "release"))
		return release_all(path, count);
	if (!strcmp(verb, "list"))
		return print_holds(path, rf_pr_find_withdrawn(map, "", path, 0));
	if (!strcmp(verb, "list-lost"))
		return print_holds(path, rf_pr_find_lost_holds(map, "", path));
	if (!strcmp(verb, "release-lost"))
		return release_all(path, rf_pr_find_lost_holds(map, "", path));
	if (!strcmp(verb, "adopt-cache") && count == 1)
		return rf_pr_adopt_write_cache(open(*node, O_RDONLY), path);
	return 2;
}

int main(int argc, char **argv)
{
	int rc;

	if (argc < 3 || argc > 3 + (int)RF_PR_PATHS_MAX) {
		fputs("Usage: rf-path-hold VERB MAP [PATH...]\n", stderr);
		return 2;
	}
	rc = run(argv[1], get_number(argv[2]), argv + 3, argc - 3);
	if (rc < 0)
		fprintf(stderr, "%s\n", strerror(-rc));
	return rc < 0 ? 1 : rc;
}
