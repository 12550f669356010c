/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reverses tools/cli/lib/service/units.c. See service_definition.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ringfence/claim.h"
#include "service_definition.h"

#define STEP "ExecStart=" STEPS_DIR

/* Decodes a quoted argument of a unit file in place. */
static char *unquote_argument(char *text)
{
	char *to = text;
	unsigned byte;

	for (const char *c = text; *c && *c != '"'; c += 1 + (*c == '%' || *c == '$')) {
		*to++ = *c;
		if (sscanf(c, "\\x%2x", &byte) == 1) {
			to[-1] = (char)byte;
			c += 3;
		}
	}
	*to = 0;
	return text;
}

static void visit_mount(char *line, service_option_fn *visit, void *ctx)
{
	char device[300], directory[300], value[610], *options = strchr(line, '"');
	const char *source;

	if (sscanf(line, STEP "/filesystem start /dev/%299s %299s", device, directory) != 2)
		return;
	source = strrchr(device, '/');
	snprintf(value, sizeof(value), "%s%s%s", source ? source + 1 : "", source ? ":" : "",
		 directory);
	visit(ctx, "mount", value, true);
	if (options)
		visit(ctx, "mount-options", unquote_argument(options + 1), true);
}

static void visit_line(const char *path, char *line, service_option_fn *visit, void *ctx)
{
	const char *type = strrchr(path, '.') ?: "";
	char value[UNIT_NAME_BYTES];
	unsigned seconds;

	if (sscanf(line, STEP "/volume-group start %*s %255s", value) == 1)
		visit(ctx, "vg", value, true);
	if (!strcmp(type, ".target") && sscanf(line, "Wants=%255s", value) == 1)
		visit(ctx, "unit", value, !strcmp(strrchr(value, '.') ?: "", ".service"));
	if (sscanf(line, "Environment=INTERFACE=%255s", value) == 1)
		visit(ctx, "interface", value, false);
	if (!strcmp(type, ".conf") && sscanf(line, "TimeoutStopSec=%255s", value) == 1)
		visit(ctx, "stop-timeout", value, false);
	/* If units follow the number, they have their own stop timeouts. */
	if (sscanf(line, "ExecStop=" STEPS_DIR "/device await %*s %u %1s", &seconds, value) ==
		    1 &&
	    seconds > UNMOUNT_SECONDS) {
		snprintf(value, sizeof(value), "%us", seconds - UNMOUNT_SECONDS);
		visit(ctx, "stop-timeout", value, false);
	}
	visit_mount(line, visit, ctx);
	if (!strstr(path, "-address.service") || strncmp(line, "Environment=\"ADDRESSES=", 23))
		return;
	for (char *list = line + 23, *address; (address = strsep(&list, " \"\n"));)
		if (*address)
			visit(ctx, "address", address, true);
}

void service_for_each_option(const struct service *s, service_option_fn *visit, void *ctx)
{
	size_t capacity = 0;
	char *line = NULL, id[SERVICE_ID_TEXT_BYTES];

	visit(ctx, "volume", s->volume, false); /* The volume may have an alias on this host. */
	visit(ctx, "failover", service_failover_name(s->failover), false);
	if (s->gateways == 1 && s->gateway->address[0])
		visit(ctx, "gateway", s->gateway->address, false);
	for (unsigned i = 0; i < s->ids; i++)
		visit(ctx, "id", service_id_format(&s->id[i], id), false);
	for (const struct service_file *f = s->file; f < s->file + s->files; f++) {
		FILE *in = strncmp(f->path, UNITS_DIR, strlen(UNITS_DIR))
				   ? NULL
				   : fopen(f->path, "re");

		while (in && getline(&line, &capacity, in) > 0)
			visit_line(f->path, line, visit, ctx);
		if (in)
			fclose(in);
	}
	free(line);
}

/* The sum does not depend on the order of the options. */
static void add_option_checksum(void *sum, const char *name, const char *value,
				bool is_essential)
{
	if (is_essential)
		*(uint32_t *)sum +=
			rf_crc32c(value, strlen(value)) * (rf_crc32c(name, strlen(name)) | 1);
}

uint32_t service_get_checksums(const struct service *s)
{
	const uint32_t name = rf_crc32c(s->name, strlen(s->name));
	uint32_t sum = name;

	service_for_each_option(s, add_option_checksum, &sum);
	return name << 16 | ((sum ^ sum >> 16) & 0xffff);
}
