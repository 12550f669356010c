/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the JSON that tools/cli/lib/status/status_json.c generates from the key table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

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

static void rows_go_to_their_lists(void **state)
{
	struct rf_ctl_volume volumes[] = {{.volume = 0}, {.volume = 1}};
	struct rf_ctl_fence fence = {.volume = 1, .node = 3, .fenced = RF_FENCED_GATE};
	struct rf_ctl_key keys[] = {{.node = 2, .id = 8}, {.id = 7, .print = "ab"}};
	const struct control_status s = {.volumes = 2,
					 .volume = volumes,
					 .fences = 1,
					 .fence = &fence,
					 .keys = 2,
					 .key = keys};
	struct json_object *doc = json_status(&s), *single = out_doc();

	(void)state;
	assert_json_at(doc, "/volumes/0/fences", "[]");
	assert_json_at(doc, "/volumes/1/fences", "[{\"node\":3,\"fence\":\"gate\"}]");
	assert_json_at(doc, "/keys", "[{\"key\":7,\"fingerprint\":\"ab\"}]");
	assert_json_at(doc, "/refused/0/key", "8");
	json_volume(single, &s, &volumes[1]);
	assert_false(json_object_object_get_ex(single, "fences", NULL));
	json_object_put(single);
	json_object_put(doc);
}

/* A VALUE row applies to one key of one object. Without it, the fixed-size row applies. */
static void named_values_override_fixed_rows(void **state)
{
	struct rf_ctl_area areas[2] = {0};
	struct rf_ctl_node nodes[] = {{.node = 1}, {.node = 2}};
	struct rf_ctl_volume volumes[] = {
		{.volume = 1, .role = RF_ROLE_ACTIVE, .margin_min_ms = 10},
		{.volume = 1, .area = 1, .role = RF_ROLE_ACTIVE, .margin_min_ms = 11},
		{.volume = 2, .role = RF_ROLE_ACTIVE, .margin_min_ms = 12}};
	struct rf_ctl_value values[] = {
		{.row_kind = RF_CTL_ROW_NODE, .index = 1, .key = "margin_min_ms"},
		{.row_kind = RF_CTL_ROW_VOLUME, .index = 1, .key = "of_a_later_release"},
		{.row_kind = RF_CTL_ROW_VOLUME, .index = 2, .key = "margin_min_ms"},
		{{0}, RF_CTL_ROW_VOLUME, 1, 1, true, (uint64_t)-5, "margin_min_ms", ""},
		{{0}, RF_CTL_ROW_AREA, 1, 0, true, 0, "waiting", "for a disk"},
		{{0}, RF_CTL_ROW_NODE, 0, 2, true, 9, "rtt_us", ""}};
	const struct control_status s = {.areas = 2,
					 .area = areas,
					 .nodes = 2,
					 .node = nodes,
					 .volumes = 3,
					 .volume = volumes,
					 .values = 6,
					 .value = values};
	struct json_object *doc = json_status(&s);

	(void)state;
	assert_json_at(doc, "/volumes/0/margin_min_ms", "10");
	assert_json_at(doc, "/volumes/1/margin_min_ms", "-5");
	assert_json_at(doc, "/volumes/2/margin_min_ms", "null");
	assert_json_at(doc, "/areas/0/waiting", "null");
	assert_json_at(doc, "/areas/1/waiting", "\"for a disk\"");
	assert_json_at(doc, "/nodes/0/rtt_us", "null");
	assert_json_at(doc, "/nodes/1/rtt_us", "9");
	assert_null(strstr(json_object_to_json_string(doc), "of_a_later_release"));
	json_object_put(doc);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(event_has_all_keys_in_order),
		cmocka_unit_test(rows_go_to_their_lists),
		cmocka_unit_test(named_values_override_fixed_rows),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
