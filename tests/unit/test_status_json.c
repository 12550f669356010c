/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the way of the status from the daemon's facts to typed values and JSON. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/control/status.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"

static void assert_json_at(struct json_object *doc, const char *pointer, const char *expected)
{
	struct json_object *value;

	if (json_pointer_get(doc, pointer, &value))
		fail_msg("%s is missing", pointer);
	assert_string_equal(json_object_to_json_string_ext(value, JSON_C_TO_STRING_PLAIN),
			    expected);
}

static void event_has_all_keys_in_order(void **state)
{
	const struct rf_ctl_event event = {.event = RF_CTL_EV_BEGIN,
					   .sequence = UINT64_MAX,
					   .unix_ns = 5000000,
					   .incarnation = 0xab,
					   .node = 2,
					   .volume = "vol0"};
	struct json_object *doc = out_doc();

	(void)state;
	json_event(doc, &event);
	assert_json_at(doc, "",
		       "{\"schema\":1,\"event\":\"begin\",\"sequence\":18446744073709551615,"
		       "\"sequence_str\":\"18446744073709551615\",\"unix_ms\":5,\"lost\":0,"
		       "\"volume\":\"vol0\",\"node\":2,\"prev_node\":null,\"epoch\":0,"
		       "\"epoch_str\":\"0\",\"prev_epoch\":0,\"prev_epoch_str\":\"0\","
		       "\"role\":\"joining\",\"prev_role\":\"joining\",\"cause\":\"none\","
		       "\"incarnation\":171,\"incarnation_str\":\"171\","
		       "\"incarnation_hex\":\"00000000000000ab\",\"deadline_boot_ns\":null,"
		       "\"deadline_boot_ns_str\":null,\"text\":null}");
	json_object_put(doc);
}

static bool receive_values(void *status, void *row, size_t bytes)
{
	const struct rf_ctl_values *values = row;

	assert_int_equal(bytes, offsetof(struct rf_ctl_values, entries) + values->length);
	status_add_values(status, values);
	return true;
}

static const struct rf_volume_facts leader = {.has_started = true,
					      .now_ns = 9000000,
					      .name = "vol1",
					      .group = "",
					      .owner_host = "a",
					      .number = 1,
					      .core = {.role = RF_ROLE_ACTIVE,
						       .has_leader = true,
						       .owner = 2,
						       .epoch = UINT64_MAX,
						       .can = RF_FENCE_CAN_DRAIN,
						       .lease_ns = 4000000,
						       .margin_min_ns = -7000000}};

static void objects_go_to_their_lists(void **state)
{
	const struct rf_volume_facts joining = {.name = "vol0", .group = "", .owner_host = ""};
	struct json_object *doc, *single = out_doc();
	struct control_status s = {0};
	struct rf_value_writer w;

	(void)state;
	rf_values_init(&w, receive_values, &s);
	rf_status_send_daemon(&w, &(struct rf_daemon_facts){.pid = 5, .rejected = {1, 2}});
	rf_status_send_key(&w, &(struct rf_key_status){.id = 7, .print = "ab"});
	rf_status_send_refused(&w, &(struct rf_refused_node){.node = 2, .id = 8});
	rf_status_send_damage(&w, &(struct rf_damage){.disk = RF_NO_DISK, .text = "bad"});
	rf_status_send_volume(&w, &joining);
	rf_status_send_volume(&w, &leader);
	rf_status_send_fence(&w, &(struct rf_fence_facts){3, RF_FENCED_GATE});
	rf_values_flush(&w);
	assert_true(status_decode(&s));
	doc = json_status(&s);
	assert_json_at(doc, "/daemon/datagrams_rejected", "3");
	assert_json_at(doc, "/daemon/rejected_by_reason/magic", "2");
	assert_json_at(doc, "/daemon/watchdog", "null");
	assert_json_at(doc, "/volumes/0/fences", "[]");
	assert_json_at(doc, "/volumes/0/epoch", "null");
	assert_json_at(doc, "/volumes/0/margin_min_ms", "null");
	assert_json_at(doc, "/volumes/1/fences", "[{\"node\":3,\"fence\":\"gate\"}]");
	assert_json_at(doc, "/volumes/1/role", "\"active\"");
	assert_json_at(doc, "/volumes/1/margin_min_ms", "-7");
	assert_json_at(doc, "/keys", "[{\"key\":7,\"fingerprint\":\"ab\"}]");
	assert_json_at(doc, "/refused/0/key", "8");
	assert_json_at(doc, "/damage/0/disk", "null");
	assert_null(strstr(json_object_to_json_string(doc), "fence_capabilities"));
	assert_int_equal(s.damage[0].disk, RF_NO_DISK);
	assert_int_equal(s.key[1].node, 2);
	json_volume(single, &s, &s.volume[1]);
	assert_false(json_object_object_get_ex(single, "fences", NULL));
	json_object_put(single);
	json_object_put(doc);
	control_status_free(&s);
}

static void objects_continue_in_the_next_packet(void **state)
{
	struct control_status s = {0};
	struct rf_value_writer w;

	(void)state;
	rf_values_init(&w, receive_values, &s);
	for (unsigned i = 0; i < RF_VOLUMES_MAX; i++)
		rf_status_send_volume(&w, &leader);
	rf_values_flush(&w);
	assert_true(status_decode(&s));
	assert_true(s.packets > 1);
	assert_int_equal(s.volumes, RF_VOLUMES_MAX);
	for (const struct status_volume *v = s.volume; v < s.volume + s.volumes; v++) {
		assert_string_equal(v->name, "vol1");
		assert_int_equal(v->role, RF_ROLE_ACTIVE);
		assert_int_equal(v->epoch, UINT64_MAX);
		assert_int_equal(v->lease_left_ms, -5);
		assert_int_equal(v->can, RF_FENCE_CAN_DRAIN);
	}
	control_status_free(&s);
}

static void unknown_names_are_ignored(void **state)
{
	static const struct rf_ctl_values later = {.length = 17,
						   .entries = "later\0\xff\xffvolume\0\0"};
	struct control_status s = {0};
	struct rf_value_writer w;
	struct json_object *doc;

	(void)state;
	rf_values_init(&w, receive_values, &s);
	rf_status_send_volume(&w, &leader);
	rf_values_add(&w, RF_STATUS_TYPE_INT, RF_STATUS_VALUE("later", INT, 1, true));
	rf_values_flush(&w);
	status_add_values(&s, &later);
	assert_true(status_decode(&s));
	doc = json_status(&s);
	assert_json_at(doc, "/volumes/0/volume", "\"vol1\"");
	assert_null(strstr(json_object_to_json_string(doc), "later"));
	json_object_put(doc);
	control_status_free(&s);
}

static void truncated_entries_are_rejected(void **state)
{
	struct rf_value_writer w;
	uint32_t whole, object;

	(void)state;
	rf_values_init(&w, NULL, NULL);
	rf_values_begin_object(&w, RF_STATUS_NODES);
	object = w.packet.length;
	rf_values_add(&w, RF_STATUS_TYPE_INT, RF_STATUS_VALUE("node", INT, 1, true));
	whole = w.packet.length;
	for (w.packet.length = 1; w.packet.length <= whole; w.packet.length++) {
		struct control_status s = {0};

		status_add_values(&s, &w.packet);
		assert_int_equal(status_decode(&s),
				 w.packet.length == object || w.packet.length == whole);
		control_status_free(&s);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(event_has_all_keys_in_order),
		cmocka_unit_test(objects_go_to_their_lists),
		cmocka_unit_test(objects_continue_in_the_next_packet),
		cmocka_unit_test(unknown_names_are_ignored),
		cmocka_unit_test(truncated_entries_are_rejected),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
