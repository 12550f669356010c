/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the descriptions of the services on this host. See service_list.h. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "service_list.h"

static const char *const failover_names[] = {"none", "unit", "network", "all"};

const char *service_failover_name(unsigned failover)
{
	return failover_names[failover];
}

bool service_failover_parse(const char *name, unsigned *failover)
{
	for (unsigned i = 0; i < sizeof(failover_names) / sizeof(*failover_names); i++)
		if (!strcmp(name, failover_names[i])) {
			*failover = i;
			return true;
		}
	return false;
}

static bool is_service_name(const char *name)
{
	for (const char *c = name; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr("._-", *c))
			return false;
	return *name && strlen(name) < RF_NAME_BYTES;
}

bool service_file_unit(const struct service_file *f, char unit[UNIT_NAME_BYTES])
{
	const char *name = f->path + strlen(UNITS_DIR "/"), *end, *type;

	if (strncmp(f->path, UNITS_DIR "/", strlen(UNITS_DIR "/")))
		return false;
	end = strstr(name, ".d/") ?: strchr(name, 0);
	snprintf(unit, UNIT_NAME_BYTES, "%.*s", (int)(end - name), name);
	type = strrchr(unit, '.');
	return type && !strcmp(type, ".service");
}

char *service_id_format(const struct service_id *id, char text[SERVICE_ID_TEXT_BYTES])
{
	snprintf(text, SERVICE_ID_TEXT_BYTES, "%s:%s:%u", id->is_group ? "group" : "user",
		 id->name, id->id);
	return text;
}

/* Parses a line "owner USER UID" or "group GROUP GID". */
static void load_service_id(struct service *s, const char *line)
{
	struct service_id id = {.is_group = line[0] == 'g'};

	if (s->ids < SERVICE_IDS_MAX && sscanf(line, "%*s %63s %u", id.name, &id.id) == 2)
		s->id[s->ids++] = id;
}

int service_load(struct service *s, const char *name)
{
	char line[sizeof(s->file[0].path)];
	FILE *in;
	int rc;

	memset(s, 0, sizeof(*s));
	snprintf(s->name, sizeof(s->name), "%.*s", (int)sizeof(s->name) - 1, name);
	snprintf(line, sizeof(line), SERVICES_DIR "/%s", s->name);
	in = fopen(line, "re");
	if (!in)
		return -errno;
	while (s->files < SERVICE_FILES_MAX && fgets(line, sizeof(line), in)) {
		line[strcspn(line, "\r\n")] = 0;
		if (line[0] == '/')
			strcpy(s->file[s->files++].path, line);
		else if (!strncmp(line, "volume ", 7) && is_service_name(line + 7))
			strcpy(s->volume, line + 7);
		else if (!strncmp(line, "failover ", 9))
			service_failover_parse(line + 9, &s->failover);
		else if (!strncmp(line, "owner ", 6) || !strncmp(line, "group ", 6))
			load_service_id(s, line);
		else if (s->gateways < SERVICE_GATEWAYS_MAX)
			s->gateways += sscanf(line, "network %15s %45s",
					      s->gateway[s->gateways].interface,
					      s->gateway[s->gateways].address) > 0;
	}
	rc = ferror(in) ? -errno : 0;
	fclose(in);
	return rc;
}

void service_for_each(void (*visit)(const struct service *s, void *arg), void *arg)
{
	struct dirent **entry = NULL;
	int n = scandir(SERVICES_DIR, &entry, NULL, alphasort);
	struct service s;

	for (int i = 0; i < n; i++) {
		if (is_service_name(entry[i]->d_name) && !service_load(&s, entry[i]->d_name))
			visit(&s, arg);
		free(entry[i]);
	}
	free(entry);
}
