/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes the place of ringfence-supervisor in the tests of the daemon, which have no systemd.
 *
 *   rf-mock-supervisor SOCKET VOLUME DIRECTORY
 *
 * Each file in DIRECTORY is a service that follows its orders at once. Words in the file change
 * its report. The values are numbers of ringfence/supervision.h.
 *
 *   state=N problem=N  the state while this host leads and the service should run
 *   overdue=1          that state has exceeded its bound
 *   standby=N          the state while this host does not lead
 *   flags=N finding=N definition=N digest=N
 *
 * The program prints the name of a service and the flags of its orders when those change.
 */
#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ringfence/supervision.h"
#include "tools/libringfence/client.h"

#define ROUND_MS 50
#define SERVICES_MAX 64

static struct rf_service_orders last_orders[SERVICES_MAX];

static struct rf_service_orders *find_orders(const char *name)
{
	struct rf_service_orders *o = last_orders;

	while (o < last_orders + SERVICES_MAX - 1 && *o->name && strcmp(o->name, name))
		o++;
	return o;
}

static uint32_t get_word(const char *words, const char *key, uint32_t fallback)
{
	const char *at = strstr(words, key);

	return at ? (uint32_t)strtoul(at + strlen(key), NULL, 0) : fallback;
}

static void build_report(struct rf_service_report *r, const char *name, const char *words)
{
	const struct rf_service_orders *o = find_orders(name);

	*r = (struct rf_service_report){
		.epoch = o->epoch,
		.serial = o->serial,
		.since_ns = 1,
		.deadline_ns = get_word(words, "overdue=", 0) ?: UINT64_MAX / 2,
		.definition = get_word(words, "definition=", 1),
		.flags = get_word(words, "flags=", 0),
		.finding = (uint8_t)get_word(words, "finding=", 0),
		.finding_text = "The \"finding\".\033",
		.gateway_text = "The gateway is silent.",
		.files = 1,
		.file = {{get_word(words, "digest=", 1), "/etc/app.conf"}}};
	snprintf(r->name, sizeof(r->name), "%.63s", name);
	if (!o->epoch) {
		r->state = (uint8_t)get_word(words, "standby=", RF_RUN_STANDBY);
	} else if (o->wanted > RF_WANTED_RUNNING) {
		r->state = RF_RUN_STOPPED;
	} else {
		r->state = (uint8_t)get_word(words, "state=", RF_RUN_RUNNING);
		r->problem = (uint8_t)get_word(words, "problem=", 0);
	}
	if (r->problem)
		strcpy(r->text, "The cause.");
}

/* Sends a report, or ends the round if `r` is NULL. Returns false if the daemon has gone. */
static bool exchange(int fd, const char *volume, const struct rf_service_report *r)
{
	struct rf_ctl_request q = {.verb = RF_CTL_SUPERVISE};
	union rf_ctl_packet p;
	struct rf_service_orders new, *old;

	snprintf(q.volume, sizeof(q.volume), "%s", volume);
	if (rf_ctl_send(fd, &q, r, r ? sizeof(*r) : 0))
		return false;
	while (rf_ctl_receive(fd, &p, -1) > 0) {
		if (p.h.kind == RF_CTL_DONE)
			return true;
		memcpy(&new, &p, sizeof(new));
		old = find_orders(new.name);
		if (old->flags != new.flags)
			printf("%s orders=%#x\n", new.name, new.flags);
		*old = new;
	}
	return false;
}

static bool run_round(int fd, const char *volume)
{
	DIR *directory = opendir(".");
	bool is_connected = true;

	for (const struct dirent *e; is_connected && (e = readdir(directory));) {
		FILE *in = *e->d_name == '.' ? NULL : fopen(e->d_name, "re");
		struct rf_service_report r;
		char words[256] = "";

		if (!in)
			continue;
		if (!fgets(words, sizeof(words), in))
			*words = 0;
		fclose(in);
		build_report(&r, e->d_name, words);
		is_connected = exchange(fd, volume, &r);
	}
	closedir(directory);
	return is_connected && exchange(fd, "", NULL);
}

int main(int argc, char **argv)
{
	if (argc != 4 || chdir(argv[3]))
		return 2;
	setlinebuf(stdout);
	for (;; poll(NULL, 0, ROUND_MS)) {
		const int fd = rf_ctl_connect(argv[1]);

		while (fd >= 0 && run_round(fd, argv[2]))
			poll(NULL, 0, ROUND_MS);
		if (fd >= 0)
			close(fd);
	}
}
