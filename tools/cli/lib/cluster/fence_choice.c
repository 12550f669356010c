/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which fences work for a data device, and chooses the strongest. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "fence_choice.h"
#include "ringfence/flight.h"
#include "ringfence/reservation.h"
#include "tools/cli/lib/checks/gate_support.h"
#include "tools/cli/platform.h"
#include "tools/common/tool.h"

#define NO_GATE_MODULE                                                                       \
	"The gate needs the kernel module dm-flakey or dm-ringfence, and neither is usable " \
	"on this host. Install one of them for the running kernel. See dm-ringfence(7)."

enum { CHOICE_BOTH, CHOICE_RESERVATION, CHOICE_GATE, CHOICE_EXPIRY, CHOICE_COUNT };

static const struct fence_choice fence_choices[CHOICE_COUNT] = {
	{"reservation, gate",
	 "The array and the host's kernel both refuse the writes of a former leader.", true,
	 true},
	{"reservation", "The array refuses the writes of a former leader.", true, false},
	{"gate",
	 "Only the host's kernel refuses the writes of a former leader. A paused virtual "
	 "machine can still corrupt the data.",
	 false, true},
	{"expiry",
	 "NOT ENFORCED: Nothing refuses the writes of a former leader, so a frozen host can "
	 "corrupt the data.",
	 false, false},
};

static bool equals_ignoring_spaces(const char *a, const char *b)
{
	for (;; a++, b++) {
		a += strspn(a, " ");
		b += strspn(b, " ");
		if (!*a || *a != *b)
			return *a == *b;
	}
}

const struct fence_choice *fence_find_choice(const char *list)
{
	for (unsigned i = 0; i < CHOICE_COUNT; i++)
		if (equals_ignoring_spaces(list, fence_choices[i].list))
			return &fence_choices[i];
	return NULL;
}

/* Returns why a fence cannot work with these facts, or NULL if it can. */
static const char *explain_unusable_fence(const struct fence_facts *f,
					  const struct fence_choice *c)
{
	if (f->is_pool && c->has_gate)
		return "A pool cannot use a gate. Omit --fence to use reservations.";
	if (c->has_reservation && !f->has_reservations)
		return "The device did not pass the reservation test. Enable persistent "
		       "reservations for the LUN on the array.";
	if (c->has_reservation && !f->has_quorum_disk)
		return "A reservation lets only the leader write to this LUN, so the "
		       "heartbeats need a LUN of their own. Map an empty LUN of 16 MiB to all "
		       "hosts, and specify it with --quorum-disk.";
	if (c->has_gate && !f->has_gate_module)
		return NO_GATE_MODULE;
	if (c->has_gate && !c->has_reservation && !f->is_inflight_bounded)
		return "A gate alone is unsafe, because the kernel can delay a write to this "
		       "device indefinitely. Use a LUN with persistent reservations. See "
		       "dm-ringfence(7).";
	if (!c->has_gate && !f->has_quorum_disk)
		return "Without a gate, a filesystem on this device would overwrite the quorum "
		       "area. Map an empty LUN of 16 MiB to all hosts, and specify it with "
		       "--quorum-disk.";
	return NULL;
}

const struct fence_choice *fence_choose(const struct fence_facts *f,
					const struct fence_choice *requested,
					const char **refusal)
{
	const struct fence_choice *c = requested;

	if (!c && f->is_pool)
		c = &fence_choices[CHOICE_RESERVATION];
	if (!c && f->has_reservations)
		c = &fence_choices[f->has_gate_module ? CHOICE_BOTH : CHOICE_RESERVATION];
	if (c) {
		*refusal = explain_unusable_fence(f, c);
		return *refusal ? NULL : c;
	}
	*refusal = NULL;
	if (explain_unusable_fence(f, &fence_choices[CHOICE_GATE]))
		*refusal = "No enforced fence works, because the device did not pass the "
			   "reservation test and a gate alone cannot protect it. Enable "
			   "persistent reservations for the LUN on the array. To run without "
			   "protection against stale writes, add --fence expiry.";
	else if (f->is_virtual)
		*refusal = "The device did not pass the reservation test, and a gate alone "
			   "does not protect against a paused or migrated virtual machine. "
			   "Enable persistent reservations for the LUN, or add --fence gate to "
			   "accept this risk.";
	return *refusal ? NULL : &fence_choices[CHOICE_GATE];
}

/* Prints the failures. The plan of `ringfence init` shows the warnings. */
static void print_array_problems(const struct array_probe *t, const char *device)
{
	for (const struct array_finding *f = t->finding; f < t->finding + t->findings; f++)
		if (f->verdict == DOCTOR_FAIL)
			note("%s: Reservation test: %s.", device, f->text);
		else
			note_verbose("%s: Reservation test: %s.", device, f->text);
}

static int refuse_device_with_keys(const char *device)
{
	return fail(
		RF_EXIT_UNSAFE,
		"%s: The LUN has persistent reservation keys, so another cluster may be using "
		"it. Nothing was written. List the keys with `sg_persist --in --read-keys %s`. "
		"If they are obsolete, remove them as ringfence-reservation(7) describes.",
		device, device);
}

/* Runs the probe. Fails if it did not finish. */
static int run_complete_probe(struct array_probe *t, const char *device, bool is_pool)
{
	array_probe_run(t, device, is_pool);
	if (t->is_incomplete || (!t->has_failed && t->holder == ARRAY_HOLDER_UNKNOWN)) {
		print_array_problems(t, device);
		return fail(RF_EXIT_AGAIN,
			    "%s: The reservation test did not finish. Run the command again.",
			    device);
	}
	return 0;
}

int fence_check_no_keys(const char *device)
{
	static struct array_probe t;
	int rc = run_complete_probe(&t, device, false);

	for (unsigned i = 0; !rc && i < t.keys; i++)
		if (!rf_pr_key_test(t.key[i]))
			rc = refuse_device_with_keys(device);
	if (!rc && t.holder && t.holder != ARRAY_HOLDER_UNKNOWN && !rf_pr_key_test(t.holder))
		rc = refuse_device_with_keys(device);
	return rc;
}

int fence_test_array(struct fence_facts *f, const char *device, const char *second)
{
	struct rf_array tested = {.is_pool = f->is_pool};
	int rc;

	array_describe(&tested, device, NULL);
	if (!rf_array_is_same(&tested, &f->array)) {
		snprintf(f->untested_reason, sizeof(f->untested_reason),
			 "The quorum disk comes from a different array (%s)",
			 *tested.name ? tested.name : "unknown");
		return 0;
	}
	rc = array_test_run(&f->array, device, &(struct host){.name = second},
			    f->untested_reason);
	f->has_reservations = !rf_array_find_defect(&f->array);
	return rc;
}

int fence_test_device(struct fence_facts *f, const char *device)
{
	const struct array_probe *t = &f->probe;
	struct rf_flight flight;
	int rc = run_complete_probe(&f->probe, device, f->is_pool);

	if (rc)
		return rc;
	if (t->keys || (t->holder && t->holder != ARRAY_HOLDER_UNKNOWN))
		return refuse_device_with_keys(device);
	print_array_problems(t, device);
	f->array.is_pool = f->is_pool;
	array_describe(&f->array, device, NULL);
	f->has_reservations = !t->has_failed;
	f->has_gate_module = !f->is_pool && gate_is_available(device, UINT32_MAX);
	f->is_virtual = platform_detect() != PLATFORM_BARE_METAL;
	f->is_inflight_bounded = !rf_flight_below_gate(device, true, &flight) &&
				 !rf_flight_is_unbounded(&flight);
	f->inflight_ms = f->is_inflight_bounded ? (uint32_t)flight.ms : 0;
	return 0;
}

static bool has_key_of_node(const struct array_probe *t, uint32_t node)
{
	for (unsigned i = 0; i < t->keys; i++)
		if (rf_pr_key_node(t->key[i]) == node)
			return true;
	return false;
}

/* Fails only if the array is known to accept the writes of this standby. */
static int check_host_is_fenced(const struct rf_array *array, const char *device)
{
	static struct array_probe t;
	int rc = array_probe_check_fenced(&t, array, device);

	return rc == RF_EXIT_CANNOT_TELL ? 0 : rc;
}

/* Checks a host that has no key yet. A reinstalled host can still have its old keys. */
static int check_new_initiator(const struct rf_config_volume *v, const char *device,
			       const struct array_probe *t, const char *results)
{
	struct rf_array array;

	array_describe(&array, device, v);
	if (results)
		rf_array_find_test(&array, results);
	if (v->is_pool &&
	    t->registrations + (array.is_nvme ? 1 : t->paths) > array.target.registrations_max)
		return fail(
			RF_EXIT_UNSAFE,
			"%s: The LUN has %u of at most %u registrations, so this host cannot "
			"register. Use fewer paths, or retire a host.",
			device, t->registrations, array.target.registrations_max);
	return check_host_is_fenced(&array, device);
}

int fence_check_on_joining_host(const struct rf_config_volume *v, const char *device,
				const struct rf_super *area, uint32_t node, const char *results)
{
	struct array_probe t;

	if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE) &&
	    !gate_is_available(device, area->timing.lease_ms))
		return fail(RF_EXIT_UNSAFE, "volume %s: " NO_GATE_MODULE, v->name);
	if (!rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
		return 0;
	array_probe_run(&t, device, v->is_pool);
	print_array_problems(&t, device);
	if (t.has_failed || t.holder == ARRAY_HOLDER_UNKNOWN)
		return fail(RF_EXIT_UNSAFE,
			    "%s: Persistent reservations do not work from this host, so it "
			    "could not fence other hosts. Check the access rights of this host "
			    "on the array.",
			    device);
	if (v->is_pool && !array_probe_has_volume_key(&t, area, 0))
		return fail(RF_EXIT_UNSAFE,
			    "%s: This host does not see the reservation key of any member of "
			    "the pool. Check `ringfence status` on a member. If it shows no "
			    "fault, attach all hosts through array ports that share persistent "
			    "reservations.",
			    device);
	if (!v->is_pool && !t.holder)
		return fail(RF_EXIT_UNSAFE,
			    "%s: This host does not see the reservation of a leader. Wait "
			    "until `ringfence status` on the other host shows a leader. If it "
			    "does, attach all hosts through array ports that share persistent "
			    "reservations.",
			    device);
	return has_key_of_node(&t, node) ? 0 : check_new_initiator(v, device, &t, results);
}
