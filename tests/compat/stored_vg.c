/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-stored-vg write|dump PV: write or print the records of a shared VG with the calls of
 * lvmlockd. PV is an image whose first extents are the lvmlock LV, so no LV must be active.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/lvm/lockspace.h"

#define MIB (1ull << 20)
#define LVMLOCK_START MIB
#define GEOMETRY 0x110u /* 512-byte sectors, and an alignment of 1 MiB. */
#define VG_UUID "Stored-vgvg-vgvg-vgvg-vgvg-vgvg-vgvgvg"
#define LV_UUID "Stored-lvlv-lvlv-lvlv-lvlv-lvlv-lvlvlv"
#define VALUE_BYTES 16

/* lvmlockd puts these resources into consecutive slots; see lm_init_vg_sanlock(). */
#define FIRST_SLOT 65
static const char *const resources[] = {"GLLK", "VGLK", LV_UUID};
#define RESOURCES (sizeof(resources) / sizeof(*resources))

int __wrap_lvm_binding_find(const char *path, struct lvm_binding *binding);
int __wrap_lvm_binding_find(const char *path, struct lvm_binding *binding)
{
	(void)path;
	*binding = (struct lvm_binding){.pool = "vms"};
	memcpy(binding->pool_uuid, "0123456789abcdef", sizeof(binding->pool_uuid));
	return 0;
}

static void require_success(const char *call, int rc)
{
	if (rc) {
		fprintf(stderr, "rf-stored-vg: %s returned %d\n", call, rc);
		exit(1);
	}
}

#define CALL(function, ...) require_success(#function, function(__VA_ARGS__))

static struct sl_resource locate_resource(const struct sl_lockspace *space, size_t index)
{
	struct sl_resource resource = {.locations = 1, .location = space->location};

	resource.location.offset += (FIRST_SLOT + index) * MIB;
	return resource;
}

static void write_vg(struct sl_lockspace *space)
{
	strcpy(space->name, "lvm_vg");
	space->flags = GEOMETRY;
	CALL(sanlock_write_lockspace, space, 0, 0, 10);
	for (size_t i = 0; i < RESOURCES; i++) {
		struct sl_resource resource = locate_resource(space, i);
		const char value[VALUE_BYTES] = {1, 1, [4] = (char)(7 + i)};

		snprintf(resource.name, sizeof(resource.name), "%s", resources[i]);
		CALL(sanlock_write_resource, &resource, 0, 0, 0);
		CALL(sanlock_set_lvb, 0, &resource, value, sizeof(value));
	}
}

static void dump_vg(struct sl_lockspace *space)
{
	char device[1][256];
	const struct ringfence_pool_info pool = {.devices = 1, .device = device};
	struct lvm_pv_proof proof;
	struct lvm_id vg;
	uint32_t io_timeout;

	snprintf(device[0], sizeof(device[0]), "%.255s", space->location.path);
	lvm_id_parse(VG_UUID, &vg);
	CALL(lvm_pv_check, &pool, "vg", &vg, &proof);
	printf("metadata offset=%llu\n", (unsigned long long)proof.offset);
	CALL(sanlock_read_lockspace, space, 0, &io_timeout);
	printf("lockspace %.48s geometry=%#x\n", space->name, space->flags);
	for (size_t i = 0; i < RESOURCES; i++) {
		struct sl_resource resource = locate_resource(space, i);
		char value[VALUE_BYTES];

		CALL(sanlock_read_resource, &resource, 0);
		CALL(sanlock_get_lvb, 0, &resource, value, sizeof(value));
		printf("resource %.48s value=", resource.name);
		for (size_t k = 0; k < sizeof(value); k++)
			printf("%02hhx", value[k]);
		putchar('\n');
	}
}

int main(int argc, char **argv)
{
	struct sl_lockspace space = {.location.offset = LVMLOCK_START};

	if (argc != 3 || (strcmp(argv[1], "write") && strcmp(argv[1], "dump"))) {
		fputs("usage: rf-stored-vg write|dump PV\n", stderr);
		return 64;
	}
	openlog("rf-stored-vg", LOG_PERROR, LOG_USER);
	snprintf(space.location.path, sizeof(space.location.path), "%s", argv[2]);
	if (!strcmp(argv[1], "write"))
		write_vg(&space);
	else
		dump_vg(&space);
	return 0;
}
