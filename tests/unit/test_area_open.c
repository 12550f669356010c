/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how a quorum area is opened from several disks, change records and paths. */
#include "area_fixture.h"
#include "daemon/lib/area/volume_table.h"
#include "tools/cli/lib/report/verify.h"
#include "tools/cli/lib/fence/mailbox.h"

/* ---- several disks ---- */

static char set_path[3][sizeof(path) + 2];

static struct rf_super set_superblock(uint8_t index)
{
	struct rf_super s;

	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.disk_count = 3;
	s.disk_index = index;
	return s;
}

static void write_set_disk(unsigned position, const struct rf_super *s)
{
	write_superblock(set_path[position], s, 0);
	write_superblock(set_path[position], s, 1);
}

static int create_set(void **state)
{
	fresh(state);
	for (uint8_t i = 0; i < 3; i++) {
		const struct rf_super s = set_superblock(i);

		snprintf(set_path[i], sizeof(set_path[i]), "%s.%c", path, '0' + i);
		close(open(set_path[i], O_WRONLY | O_CREAT, 0600));
		assert_int_equal(truncate(set_path[i], MIB), 0);
		write_set_disk(i, &s);
	}
	return 0;
}

static int remove_set(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++)
		unlink(set_path[i]);
	return 0;
}

/* Open the first `count` paths. Return one bit for each open disk, or -errno. */
static int open_set(const struct rf_area_options *options, unsigned count)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_area a;
	char text[400];
	int rc, present;

	for (unsigned i = 0; i < count; i++)
		assert_int_equal(rf_area_append_path(&paths, set_path[i], text, sizeof(text)),
				 0);
	rc = rf_area_open(&a, &paths, options, text, sizeof(text));
	present = (int)a.present;
	assert_true(!rc || (!present && text[0]));
	rf_area_close(&a);
	return rc ? rc : present;
}

static void assert_set_opens(int for_node, int for_fence)
{
	assert_int_equal(open_set(&node_options, 3), for_node);
	assert_int_equal(open_set(&fence_options, 3), for_fence);
}

static void majority_is_required(void **state)
{
	(void)state;
	assert_set_opens(0x7, 0x7);
	assert_int_equal(open_set(&node_options, 2), -EINVAL);
	assert_int_equal(open_set(&fence_options, 2), 0x3);
	assert_int_equal(open_set(&fence_options, 1), -EINVAL);
	unlink(set_path[0]);
	assert_set_opens(0x6, 0x6);
	/* The disk that may still appear decides the error, so that the daemon waits for it. */
	assert_int_equal(truncate(set_path[2], 0), 0);
	assert_set_opens(-ENOENT, -ENOENT);
}

static void wrong_disk_never_counts(void **state)
{
	struct rf_super s = set_superblock(2);

	(void)state;
	s.id.area[0] = 9;
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x3);
	s = set_superblock(2);
	s.voters[0] = 3;
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x3);
	s = set_superblock(1);
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, -EMEDIUMTYPE);
}

static void replaced_disk_never_counts(void **state)
{
	char *argv[] = {set_path[0], set_path[1], set_path[2]};
	struct disk_set set;
	struct rf_super s;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		s = set_superblock(i);
		s.seq = 2;
		write_superblock(set_path[i], &s, 1);
	}
	assert_set_opens(0x7, 0x7);
	write_superblock(set_path[2], &s, 0);
	assert_set_opens(0x6, 0x6); /* disk 1 has the new sequence only in its backup */
	assert_int_equal(disk_set_open(&set, 3, argv), 0);
	assert_int_equal(set.count, 3);
	disk_set_drop_nonmembers(&set);
	assert_int_equal(set.count, 2);
	assert_string_equal(set.disk[0].path, set_path[1]);
	disk_set_close(&set);
}

/* Open the first `count` paths as the tool does, and check the members and the majority. */
static void assert_tool_members(struct disk_set *set, unsigned count, uint32_t members,
				bool is_majority)
{
	char *argv[] = {set_path[0], set_path[1], set_path[2]};
	const struct merged_record all_valid = {.valid = members};

	assert_int_equal(disk_set_open(set, (int)count, argv), 0);
	assert_int_equal(set->count, count);
	assert_int_equal(set->area.present, members);
	assert_int_equal(rf_area_has_majority(&set->area), is_majority);
	assert_int_equal(merge_has_majority(set, &all_valid), is_majority);
	assert_false(disk_set_is_complete(set));
}

/* Return the exit code of opening the first `count` paths to write a mailbox. */
static int open_set_mailboxes(unsigned count)
{
	const char *const paths[] = {set_path[0], set_path[1], set_path[2]};
	struct disk_set set;
	int rc = mailbox_open(&set, count, paths);

	assert_int_equal(set.count, disk_set_count_members(&set));
	disk_set_close(&set);
	return rc;
}

static void tool_does_not_count_duplicate(void **state)
{
	struct rf_super s = set_superblock(0);
	struct disk_set set;

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		s.voters[0] = i ? 3 : 7; /* the same settings, then other settings */
		write_set_disk(1, &s);
		assert_tool_members(&set, 2, 0x1, false);
		assert_ptr_equal(disk_set_find_duplicate(&set), &set.disk[1]);
		assert_string_equal(set.disk[1].duplicate_of, set_path[0]);
		disk_set_close(&set);
		assert_int_equal(open_set_mailboxes(3), RF_EXIT_BAD_VALUE);
	}
}

static void tool_does_not_count_replaced_disk(void **state)
{
	struct disk_set set;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		struct rf_super s = set_superblock(i);

		s.seq = 2;
		write_set_disk(i, &s);
	}
	assert_tool_members(&set, 2, 0x2, false);
	assert_int_equal(set.disk[0].role, DISK_REPLACED);
	assert_int_equal(repair_replace_disk(&set, path, true, false), RF_EXIT_BAD_VALUE);
	disk_set_close(&set);
	assert_tool_members(&set, 3, 0x6, true);
	assert_int_equal(repair_replace_disk(&set, path, true, false), RF_EXIT_BAD_VALUE);
	disk_set_close(&set);
	assert_int_equal(open_set_mailboxes(2), RF_EXIT_BAD_VALUE);
	assert_int_equal(open_set_mailboxes(3), 0);
}

static void tool_uses_settings_of_most_disks(void **state)
{
	struct rf_super s = set_superblock(0);
	struct disk_set set;

	(void)state;
	s.voters[0] = 3;
	write_set_disk(0, &s);
	assert_tool_members(&set, 3, 0x6, true);
	assert_int_equal(set.disk[0].role, DISK_DIFFERENT);
	assert_int_equal(set.area.super.voters[0], 7);
	disk_set_close(&set);
	assert_int_equal(open_set_mailboxes(2), RF_EXIT_BAD_VALUE);
	assert_int_equal(open_set_mailboxes(3), 0);
}

static void tool_area_owns_its_descriptors(void **state)
{
	char *argv[] = {set_path[0]};
	struct disk_set set;
	int area_fd, disk_fd;

	(void)state;
	assert_int_equal(disk_set_open(&set, 1, argv), 0);
	assert_int_equal(disk_reopen_writable(&set.disk[0], false), 0);
	area_fd = set.area.fd[0];
	disk_fd = set.disk[0].fd;
	assert_int_equal(fcntl(area_fd, F_GETFL) & O_ACCMODE, O_RDONLY);
	assert_int_equal(fcntl(disk_fd, F_GETFL) & O_ACCMODE, O_RDWR);
	disk_set_close(&set);
	assert_int_equal(fcntl(area_fd, F_GETFL), -1);
	assert_int_equal(fcntl(disk_fd, F_GETFL), -1);
}

static void moved_disk_needs_change_record(void **state)
{
	struct rf_super s;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		s = set_superblock(i);
		s.incompat = RF_INCOMPAT_MOVED;
		write_set_disk(i, &s);
	}
	assert_set_opens(-EBADMSG, -EBADMSG);
}

static void read_only_feature_prevents_writes(void **state)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_super s;
	struct rf_area a;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.ro_compat = 1;
	resize(MIB);
	put(&s);
	assert_int_equal(open_with(&node_options, NULL, text), -EROFS);
	assert_int_equal(rf_area_append_path(&paths, path, text, sizeof(text)), 0);
	assert_int_equal(rf_area_open(&a, &paths, &fence_options, text, sizeof(text)), 0);
	assert_true(a.is_read_only[0]);
	rf_area_close(&a);
}

static struct rf_config_area set_paths(void)
{
	struct rf_config_area paths = {.disks = 3};

	for (unsigned i = 0; i < 3; i++)
		strcpy(paths.disk[i], set_path[i]);
	return paths;
}

/* Record a completed change that has moved the third disk to `third`. */
static void write_changed_set(const char *third)
{
	struct rf_change_record n = {.id = {.area = {7}, .cluster = {1}},
				     .seq = 1,
				     .stage = RF_STAGE_DONE,
				     .from.area = {7},
				     .to.area = {1}};

	for (unsigned i = 0; i < 3; i++) {
		strcpy(n.from.path[i], set_path[i]);
		strcpy(n.to.path[i], i == 2 ? third : set_path[i]);
	}
	for (uint8_t i = 0; i < 3; i++) {
		struct rf_super s = set_superblock(i);
		struct rf_disk_anchor header;
		int fd = open(set_path[i], O_WRONLY);

		s.incompat = RF_INCOMPAT_MOVED;
		n.from.copy_bytes = n.to.copy_bytes = rf_geo_backup_super(&s);
		write_set_disk(i, &s);
		memset(&header, 0, sizeof(header));
		rf_super_encode(&header, &s, 0);
		rf_change_record_encode(&header, &n);
		assert_int_equal(pwrite(fd, &header, sizeof(header), 0), sizeof(header));
		close(fd);
	}
}

static void assert_third_path(const struct rf_config_area *paths,
			      const struct rf_area_options *options, const char *expected)
{
	struct rf_area a;
	char text[400];

	assert_int_equal(rf_area_open(&a, paths, options, text, sizeof(text)), 0);
	assert_int_equal(a.present, 0x3);
	rf_area_close(&a);
	assert_string_equal(a.disks.disk[2], expected);
}

static void missing_new_disk_keeps_its_path(void **state)
{
	const struct rf_area_options plugin_options = {.flags = RF_AREA_ANY_ACCESS |
								RF_AREA_PREFER_RECORD};
	struct rf_config_area paths = set_paths();
	char third[sizeof(path) + 4];

	(void)state;
	snprintf(third, sizeof(third), "%s.new", path);
	write_changed_set(third);
	assert_int_equal(truncate(set_path[2], 0), 0);
	assert_third_path(&paths, &node_options, third);
	assert_third_path(&paths, &plugin_options, third);
	strcat(paths.disk[2], ".local");
	assert_third_path(&paths, &node_options, paths.disk[2]);
	assert_third_path(&paths, &plugin_options, third);
}

static void replaced_disk_keeps_earlier_error(void **state)
{
	const struct rf_config_area paths = set_paths();
	struct rf_super s = set_superblock(0);
	struct rf_area a;
	char text[400];

	(void)state;
	s.seq = 2;
	write_set_disk(0, &s);
	assert_set_opens(-ESTALE, -ESTALE);
	assert_int_equal(truncate(set_path[1], 0), 0);
	assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)),
			 -ENOMEDIUM);
	assert_non_null(strstr(text, "blank"));
	assert_non_null(strstr(text, "it has been replaced"));
}

static void blank_first_disk_is_not_scanned(void **state)
{
	const uint8_t zeros[RF_RECORD_BYTES] = {0};

	(void)state;
	assert_int_equal(truncate(set_path[0], 0), 0);
	assert_int_equal(truncate(set_path[0], 200 * MIB), 0);
	bytes_read = 0;
	assert_set_opens(0x6, 0x6);
	assert_in_range(bytes_read, 1, 32 * MIB);
	/* Only a scan finds the backup superblocks if all primaries are lost. */
	write_record(set_path[1], zeros, 0);
	write_record(set_path[2], zeros, 0);
	assert_int_equal(truncate(set_path[1], MIB + 12288), 0);
	assert_set_opens(0x6, 0x6);
}

static void majority_outvotes_first_disk(void **state)
{
	const struct rf_config_area paths = set_paths();
	struct rf_super s = set_superblock(0);
	struct rf_redirect r;

	(void)state;
	s.voters[0] = 3;
	write_set_disk(0, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x6);
	write_changed_set(set_path[2]);
	s.incompat = RF_INCOMPAT_MOVED;
	write_set_disk(0, &s);
	assert_true(rf_redirect_find_listed(&r, &paths, 0));
	assert_int_equal(r.new_area.present, 0x6);
	rf_redirect_close(&r);
	assert_int_equal(open_set(&fence_options, 3), 0x6);
	s.disk_index = 1;
	s.voters[0] = 5;
	write_set_disk(1, &s);
	assert_int_equal(open_set(&fence_options, 3), -EMEDIUMTYPE);
}

static void bad_padding_does_not_hide_record(void **state)
{
	static struct rf_config config = {.volumes = 1, .volume = {{.name = "v"}}};
	static struct rf_area_volumes volumes;
	const struct rf_volume_desc desc = {.seq = 1, .name = "v"};
	struct rf_config_area paths = {.disks = 1};
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s;
	struct rf_area a;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.id.stride_bytes = 16384;
	resize(8 * MIB);
	write_superblock(path, &s, 0);
	rf_volume_encode(raw, &s.id, 0, &desc);
	write_record(path, raw, rf_geo_volume(&s, 0));
	strcpy(paths.disk[0], path);
	sector_size = 512;
	bad_at = 512;
	assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)), 0);
	bad_at = rf_geo_volume(&s, 0) + 4096;
	assert_int_equal(rf_area_find_volumes(&a, &volumes, &config, 0, text, sizeof(text)), 0);
	rf_area_close(&a);
}

static void scan_skips_unsupported_image(void **state)
{
	const uint64_t size = 9 * MIB + 12288;
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s, newer;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_END, size, 1);
	area(&newer, RF_PLACE_START, 0, 2);
	newer.incompat = 1ull << 40;
	resize(size);
	write_superblock(path, &s, 0);
	rf_super_encode(raw, &newer, 0);
	write_record(path, raw, 3 * MIB + 8192);
	assert_all_find(&s, FOUND_GOOD);
	/* The backup of a real area with unknown features still ends the search. */
	write_superblock(path, &newer, 1);
	assert_int_equal(daemon_finds(NULL, text), -EBADMSG);
}

static void long_paths_are_opened(void **state)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_area_disk disk;
	char name[600], text[400];
	struct rf_area a;

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		memset(name, '/', 500);
		strcpy(name + 500, set_path[i]);
		assert_int_equal(rf_area_append_long_path(&paths, name, text, sizeof(text)), 0);
	}
	for (unsigned is_changed = 0; is_changed < 2; is_changed++) {
		if (is_changed)
			write_changed_set(set_path[2]);
		assert_int_equal(rf_area_open(&a, &paths, &fence_options, text, sizeof(text)),
				 0);
		assert_int_equal(a.present, 0x7);
		assert_int_equal(
			rf_area_probe_disk(&a, 2, 0, &fence_options, &disk, text, sizeof(text)),
			0);
		close(disk.fd);
		rf_area_close(&a);
	}
}

/* ---- the daemon and the tool agree ---- */

static void open_tool_set(struct disk_set *set)
{
	char *argv[] = {set_path[0], set_path[1], set_path[2]};

	assert_int_equal(disk_set_open(set, 3, argv), 0);
}

static void write_descriptor(unsigned disk, const struct rf_volume_desc *desc)
{
	const struct rf_super s = set_superblock(0);
	uint8_t raw[RF_RECORD_BYTES];

	rf_volume_encode(raw, &s.id, 0, desc);
	write_record(set_path[disk], raw, rf_geo_volume(&s, 0));
}

/* Return the sequence number of the descriptor that both readers find, or 0 for none. */
static uint64_t find_descriptor(const char *name, int tool_result)
{
	static struct rf_config config = {.volumes = 1};
	static struct rf_area_volumes volumes;
	const struct rf_config_area paths = set_paths();
	struct rf_volume_desc desc = {.seq = 0};
	struct disk_set set;
	struct rf_area a;
	uint32_t number;
	char text[400];

	strcpy(config.volume[0].name, name);
	volumes.desc[0].seq = 0;
	assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)), 0);
	assert_int_equal(rf_area_find_volumes(&a, &volumes, &config, 0, text, sizeof(text)),
			 tool_result ? -ESRCH : 0);
	rf_area_close(&a);
	open_tool_set(&set);
	assert_int_equal(disk_set_look_up_volume(&set, name, &desc, &number), tool_result);
	disk_set_close(&set);
	assert_int_equal(desc.seq, volumes.desc[0].seq);
	return desc.seq;
}

static void newest_descriptor_counts(void **state)
{
	(void)state;
	assert_int_equal(find_descriptor("v", -ENODATA), 0);
	write_descriptor(0, &(struct rf_volume_desc){.seq = 1, .name = "v"});
	assert_int_equal(find_descriptor("v", 0), 1);
	write_descriptor(2,
			 &(struct rf_volume_desc){.seq = 2, .name = "v", .former_name = "u"});
	assert_int_equal(find_descriptor("v", 0), 2);
	assert_int_equal(find_descriptor("u", 0), 2);
	assert_int_equal(find_descriptor("w", -ESRCH), 0);
}

static void replaced_disk_supplies_no_record(void **state)
{
	const struct rf_super first = set_superblock(0);
	const struct record r = record_locate(&first, RF_KIND_VOLUME, 0, 0, 0);
	struct merged_record m;
	struct merge_reader g;
	struct disk_set set;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		struct rf_super s = set_superblock(i);

		s.seq = 2;
		write_set_disk(i, &s);
	}
	write_descriptor(0, &(struct rf_volume_desc){.seq = 9, .name = "v"});
	open_tool_set(&set);
	merge_init(&g, &set);
	merge_read(&g, &set, &r, &m);
	assert_int_equal(m.seq[0], 9);
	assert_int_equal(m.newest, -1);
	assert_int_equal(m.verdict[m.shown], RF_RECORD_BAD_MAGIC);
	write_descriptor(2, &(struct rf_volume_desc){.seq = 1, .name = "v"});
	merge_read(&g, &set, &r, &m);
	assert_int_equal(m.newest, 2);
	assert_false(merge_has_majority(&set, &m));
	merge_free(&g);
	disk_set_close(&set);
	assert_int_equal(find_descriptor("v", 0), 1);
}

static void error_names_the_outvoted_disk(void **state)
{
	const struct rf_config_area paths = set_paths();
	struct rf_super s = set_superblock(0);
	struct rf_area a;
	char text[400];

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		s = set_superblock(0);
		s.voters[0] = i == 0 ? 3 : 7;
		s.id.area[0] = i == 1 ? 9 : 1;
		s.ro_compat = i == 2;
		write_set_disk(0, &s);
		assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)),
				 -EMEDIUMTYPE);
		assert_memory_equal(text, set_path[0], strlen(set_path[0]));
		assert_int_equal(open_set(&fence_options, 3), 0x6);
	}
}

/* Return the number of findings of `ringfence verify` about the superblocks. */
static uint64_t count_disk_findings(unsigned severity)
{
	struct findings findings;
	struct disk_set set;

	findings_init(&findings);
	open_tool_set(&set);
	verify_disks(&set, &findings);
	disk_set_close(&set);
	free(findings.list);
	return findings.total[severity];
}

static void verify_rejects_what_nodes_reject(void **state)
{
	struct rf_super s = set_superblock(1);

	(void)state;
	s.compat = RF_COMPAT_HELD;
	write_set_disk(1, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x5);
	assert_int_equal(count_disk_findings(SEV_DAMAGE), 1);
	/* An interrupted `repair --replace` has raised all backups, but only one primary. */
	for (uint8_t i = 0; i < 3; i++) {
		s = set_superblock(i);
		write_set_disk(i, &s);
		s.seq = 2;
		write_superblock(set_path[i], &s, 1);
	}
	write_superblock(set_path[2], &s, 0);
	assert_set_opens(0x7, 0x7);
	assert_int_equal(count_disk_findings(SEV_FOREIGN), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(read_only_feature_prevents_writes, fresh),
		cmocka_unit_test_setup_teardown(majority_is_required, create_set, remove_set),
		cmocka_unit_test_setup_teardown(wrong_disk_never_counts, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(replaced_disk_never_counts, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(tool_does_not_count_duplicate, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(tool_does_not_count_replaced_disk, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(tool_uses_settings_of_most_disks, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(tool_area_owns_its_descriptors, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(moved_disk_needs_change_record, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(missing_new_disk_keeps_its_path, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(replaced_disk_keeps_earlier_error, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(blank_first_disk_is_not_scanned, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(majority_outvotes_first_disk, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(bad_padding_does_not_hide_record, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(scan_skips_unsupported_image, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(long_paths_are_opened, create_set, remove_set),
		cmocka_unit_test_setup_teardown(newest_descriptor_counts, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(replaced_disk_supplies_no_record, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(error_names_the_outvoted_disk, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(verify_rejects_what_nodes_reject, create_set,
						remove_set),
	};

	return cmocka_run_group_tests(tests, make, take_away);
}
