/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the hosts of a cluster, and asks for confirmation before a command changes them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "daemon/lib/config/last_valid.h"
#include "daemon/lib/format/utf8.h"
#include "hosts.h"

const struct host *hosts_local(void)
{
	static char name[RF_HOST_BYTES + 1];
	static const struct host local = {.name = name, .is_local = true};

	if (!*name && !gethostname(name, sizeof(name) - 1))
		rf_utf8_make_printable(name);
	return &local;
}

char *hosts_read_file(const char *path)
{
	FILE *in = fopen(path, "re");
	size_t capacity = 0;
	char *text = NULL;
	int error;

	if (!in)
		return NULL;
	errno = ENODATA;
	if (getdelim(&text, &capacity, 0, in) < 0 || ferror(in)) {
		free(text);
		text = NULL;
	}
	error = errno;
	fclose(in);
	errno = error;
	return text;
}

static void on_config_warning(void *arg, const char *line)
{
	(void)arg;
	note_verbose("%s", line);
}

int hosts_load_config(struct rf_config *config, const char *path)
{
	char err[512];
	int rc = rf_config_load_in_force(config, path, on_config_warning, NULL, err,
					 sizeof(err));

	return rc ? fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err) : 0;
}

void hosts_list(const struct rf_config *config, struct host_list *list)
{
	list->count = 0;
	for (uint32_t node = 1; node <= config->hosts; node++)
		if (*config->host[node - 1])
			list->host[list->count++] = (struct host){config->host[node - 1], node,
								  node == config->node};
	if (config->node > config->hosts || (config->node && !*config->host[config->node - 1]))
		list->host[list->count++] =
			(struct host){hosts_local()->name, config->node, true};
}
