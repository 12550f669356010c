/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Generates the systemd units of a service. The units start in this order, and each has
 * BindsTo= on the preceding unit: device, volume group, mounts, IP address, and the
 * administrator's units. The IP address does not wait for the volume group and the mounts, so
 * that the clients learn its new location meanwhile.
 *
 * Before a voluntary end, the daemon stops these units itself (daemon/service/stop/units.h).
 *
 * When the leadership has ended, a hook stops ringfence-leader@.target, and the next leader
 * waits for that hook. Stopping the target waits for every unit that has After= on it. The
 * units above therefore have no such dependency, so that a service that hangs while stopping
 * cannot delay the next leader.
 *
 * Two additional units do have After= on the target. When they stop, one makes all I/O on the
 * device fail and the other removes the IP address.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/service/stop/units.h"
#include "spec.h"

/*
 * Embeds the script tools/cli/lib/service/steps/`file` in the program as the NUL-terminated
 * string `name`.
 */
#define EMBED(name, file)                                                              \
	__asm__(".pushsection .rodata\n.global " #name "\n.hidden " #name              \
		"\n.balign 8\n" #name ":\n.incbin \"tools/cli/lib/service/steps/" file \
		"\"\n.byte 0\n.popsection");                                           \
	extern const char name[]

EMBED(step_address, "address");
EMBED(step_common, "common");
EMBED(step_device, "device");
EMBED(step_filesystem, "filesystem");
EMBED(step_hook, "hook");
EMBED(step_local_data, "local-data");
EMBED(step_volume_group, "volume-group");

struct unit_chain {
	const struct service_spec *spec;
	struct service *service;
	/*
	 * Names the systemd unit that begin_unit_after() generated last. The next unit gets a
	 * BindsTo= dependency on it, so the units of a service form a chain.
	 */
	char last[UNIT_NAME_BYTES];
	/* Names the last unit that provides storage, once the address unit follows it. */
	char storage[UNIT_NAME_BYTES];
};

/*
 * Writes `text` as one quoted argument of a unit's command line, with all special characters
 * escaped. See systemd.service(5) and systemd.syntax(7).
 */
static void write_quoted_argument(FILE *f, const char *text)
{
	fputs(" \"", f);
	for (const char *c = text; *c; c++) {
		if (*c == '%' || *c == '$')
			fprintf(f, "%c%c", *c, *c);
		else if (*c == '"' || *c == '\\' || !isprint((unsigned char)*c))
			fprintf(f, "\\x%02x", (unsigned char)*c);
		else
			fputc(*c, f);
	}
	fputc('"', f);
}

/* Ends a command line with the service units among the members. */
static void write_member_arguments(FILE *f, const struct service_spec *r)
{
	for (unsigned i = 0; i < r->members; i++)
		if (!is_activator_unit(r->member[i]))
			write_quoted_argument(f, r->member[i]);
	fputc('\n', f);
}

/*
 * Begins the systemd unit file ringfence-OWNER-STEP.service for one step in starting a service.
 * `owner` is the name of the volume or service, and `step` names the step, such as "device".
 * The unit gets a BindsTo= dependency on the unit of the previous step, if there is one, and
 * starts after the unit `after`. Returns the stream for the rest of the file.
 */
static FILE *begin_unit_after(struct unit_chain *c, const char *after, const char *owner,
			      const char *step, const char *comment)
{
	FILE *f = service_file_begin(c->service, UNITS_DIR "/ringfence-%s-%s.service", owner,
				     step);

	fprintf(f,
		"%s[Unit]\nDocumentation=man:ringfence-services(7)\nIgnoreOnIsolate=yes\n"
		"StartLimitIntervalSec=0\n",
		comment);
	if (c->last[0])
		fprintf(f, "BindsTo=%s\nAfter=%s\n", c->last, after);
	snprintf(c->last, sizeof(c->last), "ringfence-%s-%s.service", owner, step);
	return f;
}

static FILE *begin_step_unit(struct unit_chain *c, const char *owner, const char *step,
			     const char *comment)
{
	return begin_unit_after(c, c->last, owner, step, comment);
}

/* The weight gives a step precedence over udev, ssh and a system shutdown. */
#define ONESHOT \
	"\n[Service]\nType=oneshot\nRemainAfterExit=yes\nNotifyAccess=all\nCPUWeight=1000\n"
#define NO_STOP_TIMEOUT                                                         \
	"# The stop script retries until it succeeds, and reports what blocks " \
	"it.\nTimeoutStopSec=infinity\n"

static void write_cutoff_unit(const struct service_spec *r, struct service *s)
{
	struct unit_chain alone = {.spec = r, .service = s};
	FILE *f = begin_step_unit(
		&alone, r->volume, "cutoff",
		"# When this host loses the leadership, this unit makes all I/O to the "
		"volume's devices\n# fail, so that the next leader does not have to wait for "
		"the services on this host.\n# If the unit is stopped while this host is still "
		"the leader, as during a reboot, the\n# host remains the leader until the "
		"services have stopped cleanly.\n");

	fprintf(f,
		"Description=I/O cutoff for ringfence volume "
		"%1$s\nRequisite=ringfence-leader@%1$s.target\n"
		"PartOf=ringfence-leader@%1$s.target\n"
		"After=ringfence-leader@%1$s.target\n" ONESHOT "ExecStopPost=" STEPS_DIR
		"/device cut %1$s\n"
		"# Each service adds an ExecStop= line with its own time limit.\n"
		"TimeoutStopSec=infinity\n",
		r->volume);
	service_file_end(s, f);

	f = service_file_begin(s, UNITS_DIR "/%s.d/ringfence-%s.conf", alone.last, r->name);
	fprintf(f,
		"# The number is the time in seconds that service %s has for a clean "
		"stop.\n"
		"[Service]\nExecStop=" STEPS_DIR "/device await %s %u",
		r->name, r->volume, r->stop_ms / 1000 + UNMOUNT_SECONDS);
	if (r->members && !r->has_stop_timeout) {
		write_member_arguments(f, r);
		fprintf(f,
			"# The units have their own stop timeouts only while they can write.\n"
			"ExecStopPost=-" STEPS_DIR "/device abandon %s %u",
			r->volume, r->stop_ms / 1000);
		write_member_arguments(f, r);
	} else {
		fputc('\n', f);
	}
	service_file_end(s, f);
}

/*
 * Writes the arguments "start VOLUME CONFIG" for the script steps/device, which a generated
 * systemd unit runs to make the volume's block devices available. The script gets the device
 * paths from the daemon. It needs the configuration file only to find the cluster key, which
 * authenticates this host to an NBD server.
 */
static void write_device_arguments(FILE *f, const struct service_spec *r)
{
	char *config = realpath(r->config_path, NULL);

	fprintf(f, "start %s", r->volume);
	write_quoted_argument(f, config && r->config_path[0] != '/' ? config : r->config_path);
	free(config);
}

static void write_device_unit(struct unit_chain *c)
{
	FILE *f = begin_step_unit(c, c->spec->volume, "device",
				  "# This unit provides the fenced devices of the volume. It "
				  "starts only on the leader.\n");

	fprintf(f,
		"Description=Devices of ringfence volume %1$s in /dev/ringfence/%1$s\n"
		"Requires=ringfence-is-leader@%1$s.service\n"
		"After=ringfence-is-leader@%1$s.service\n"
		"# This unit is not ordered after ringfence-%1$s-cutoff.service, so that both\n"
		"# units stop in parallel.\n"
		"BindsTo=ringfence-%1$s-cutoff.service\n" ONESHOT
		"OOMScoreAdjust=-1000\nTimeoutStartSec=60\nExecStart=" STEPS_DIR "/device ",
		c->spec->volume);
	write_device_arguments(f, c->spec);
	fprintf(f,
		"\nExecReload=" STEPS_DIR "/device refresh %1$s\nExecStop=" STEPS_DIR
		"/device stop %1$s\n# ExecStopPost= also cleans up after a failed start.\n"
		"ExecStopPost=" STEPS_DIR
		"/device stop %1$s\nKillSignal=SIGKILL\n" NO_STOP_TIMEOUT,
		c->spec->volume);
	service_file_end(c->service, f);
}

static void write_volume_group_unit(struct unit_chain *c)
{
	char step[140];
	FILE *f;

	snprintf(step, sizeof(step), "vg-%s", c->spec->group);
	for (char *plus; (plus = strchr(step, '+'));)
		*plus = '_'; /* LVM allows "+" in names, but systemd does not. */
	f = begin_step_unit(c, c->spec->volume, step,
			    "# This unit activates the volume group on the leader only. Its "
			    "first start disables\n"
			    "# LVM autoactivation for the group.\n");
	fprintf(f,
		"Description=LVM volume group %2$s on ringfence volume %1$s\n" ONESHOT
		"RuntimeDirectory=%%N\n"
		"ExecStart=" STEPS_DIR "/volume-group start %1$s %2$s\n"
		"ExecStopPost=" STEPS_DIR "/volume-group stop %1$s %2$s\n" NO_STOP_TIMEOUT,
		c->spec->volume, c->spec->group);
	service_file_end(c->service, f);
}

/*
 * Finishes a generated unit file. `last` is true for the last generated unit in the start
 * order, which stops directly after the administrator's application units. That unit runs
 * `systemctl reset-failed` on them, because they are expected to fail when the fence rejects
 * their writes.
 */
static void end_step_unit(const struct unit_chain *c, FILE *f, bool last)
{
	if (last && c->spec->units.count) {
		fprintf(f,
			"# The application's units are expected to fail when the fence rejects "
			"their writes,\n"
			"# so their failed state is cleared. An orderly stop reads that state "
			"first.\n"
			"ExecStop=-sh -c 'test -e $$0 || exec systemctl reset-failed "
			"\"$$@\"' " RF_UNITS_HOLD_PREFIX "%s",
			c->spec->volume);
		write_member_arguments(f, c->spec);
	}
	service_file_end(c->service, f);
}

static void write_mount_unit(struct unit_chain *c, unsigned i)
{
	const struct service_spec *r = c->spec;
	char step[16] = "mount";
	FILE *f;

	if (i)
		snprintf(step, sizeof(step), "mount%u", i + 1);
	f = begin_step_unit(
		c, r->name, step,
		"# This unit checks and mounts the filesystem. When it stops, it kills the "
		"processes\n"
		"# that keep the filesystem busy, which a .mount unit does not do.\n");
	fprintf(f,
		"Description=Filesystem %3$s of ringfence service %1$s\n"
		"PartOf=ringfence-%1$s.target\n" ONESHOT
		"RuntimeDirectory=%%N\nExecStart=" STEPS_DIR "/filesystem start %2$s %3$s",
		r->name, r->mount[i].device, r->mount[i].directory);
	if (r->mount_options)
		write_quoted_argument(f, r->mount_options);
	fputs("\nExecStopPost=" STEPS_DIR "/filesystem stop\n" NO_STOP_TIMEOUT, f);
	end_step_unit(c, f, i + 1 == r->mounts.count && !r->addresses.count);
}

static void write_address_commands(FILE *f, const struct service_spec *r, const char *start,
				   const char *stop)
{
	fputs("Environment=\"ADDRESSES=", f);
	for (unsigned i = 0; i < r->addresses.count; i++)
		fprintf(f, "%s%s", i ? " " : "", r->addresses.item[i]);
	fprintf(f,
		"\"\nExecStart=" STEPS_DIR "/address %s $ADDRESSES\n"
		"ExecStopPost=" STEPS_DIR "/address %s $ADDRESSES\n",
		start, stop);
}

static void write_address_units(struct unit_chain *c)
{
	const struct service_spec *r = c->spec;
	char device[UNIT_NAME_BYTES];
	struct unit_chain branch;
	FILE *f;

	strcpy(c->storage, c->last);
	snprintf(device, sizeof(device), "ringfence-%s-device.service", r->volume);
	f = begin_unit_after(
		c, device, r->name, "address",
		"# This unit adds the IP addresses at which clients reach the service.\n");
	branch = *c;
	fprintf(f,
		"Description=IP addresses of ringfence service "
		"%1$s\nPartOf=ringfence-%1$s.target\n"
		"Wants=ringfence-%1$s-announce.service\n" ONESHOT,
		r->name);
	if (r->interface)
		fprintf(f, "Environment=INTERFACE=%s\n", r->interface);
	write_address_commands(f, r, "start", "stop");
	end_step_unit(c, f, true);

	f = begin_step_unit(
		&branch, r->name, "announce",
		"# This unit announces the service IP addresses to the network "
		"while the service starts.\n# If this host no longer leads, stopping "
		"this unit removes the addresses immediately,\n# so that the next "
		"leader can use them even if the service hangs on this host.\n");
	fprintf(f,
		"Description=IP address announcements for ringfence service %s\n"
		"After=ringfence-leader@%s.target\n\n[Service]\nRemainAfterExit=yes\n"
		"CPUWeight=1000\n",
		r->name, r->volume);
	fprintf(f, "Environment=VOLUME=%s\n", r->volume);
	write_address_commands(f, r, "announce", "abandon");
	fprintf(f,
		"# ringfenced reloads this unit when an address has disappeared.\n"
		"ExecReload=env%s%s " STEPS_DIR "/address restore $ADDRESSES\n",
		r->interface ? " INTERFACE=" : "", r->interface ?: "");
	service_file_end(c->service, f);
}

/* Makes a unit wait for the storage, because the address unit starts in parallel with it. */
static void write_storage_dependency(const struct unit_chain *c, FILE *f)
{
	if (c->storage[0])
		fprintf(f, "Requires=%1$s\nAfter=%1$s\n", c->storage);
}

static void write_unit_drop_in(const struct unit_chain *c, const char *unit)
{
	FILE *f = service_file_begin(c->service, UNITS_DIR "/%s.d/ringfence-%s.conf", unit,
				     c->spec->name);

	fprintf(f,
		"# This unit runs only on the leader of volume %s, even if it is started "
		"manually.\n"
		"# See ringfence-services(7).\n"
		"[Unit]\nBindsTo=%s\nAfter=%s\nPartOf=ringfence-%s.target\n"
		"IgnoreOnIsolate=yes\n",
		c->spec->volume, c->last, c->last, c->spec->name);
	write_storage_dependency(c, f);
	fprintf(f,
		"# This path exists during an orderly stop, while the storage is still "
		"active.\n"
		"AssertPathExists=!" RF_UNITS_HOLD_PREFIX "%s\n",
		c->spec->volume);
	if (is_activator_unit(unit)) {
		fputs("# By default, this unit would have to start before basic.target.\n"
		      "DefaultDependencies=no\n",
		      f);
	} else {
		fputs("\n[Service]\n# Processes that remain after the stop timeout are "
		      "killed.\n",
		      f);
		if (c->spec->has_stop_timeout)
			fprintf(f, "TimeoutStopSec=%ums\n", c->spec->stop_ms);
		fputs("TimeoutStopFailureMode=kill\nSendSIGKILL=yes\n", f);
	}
	service_file_end(c->service, f);
}

static void write_target_unit(const struct unit_chain *c)
{
	const struct service_spec *r = c->spec;
	FILE *f = service_file_begin(c->service, UNITS_DIR "/ringfence-%s.target", r->name);

	fprintf(f,
		"# This target starts and stops the whole service without changing the "
		"leadership.\n"
		"[Unit]\nDescription=Service %1$s on ringfence volume %2$s\n"
		"Documentation=man:ringfence-services(7)\n"
		"# Default dependencies would order ringfence-leader@.target after this "
		"target.\n"
		"DefaultDependencies=no\nIgnoreOnIsolate=yes\nStartLimitIntervalSec=0\n"
		"BindsTo=%3$s\nAfter=%3$s\n",
		r->name, r->volume, c->last);
	write_storage_dependency(c, f);
	for (unsigned i = 0; i < r->units.count; i++)
		if (!is_activator_unit(r->unit[i]))
			fprintf(f, "Wants=%s\n", r->unit[i]);
	for (unsigned i = 0; i < r->members; i++)
		fprintf(f, "%s=%s\n", is_activator_unit(r->member[i]) ? "Wants" : "After",
			r->member[i]);
	service_file_end(c->service, f);

	f = service_file_begin(c->service,
			       UNITS_DIR "/ringfence-leader@%s.target.d/ringfence-%s.conf",
			       r->volume, r->name);
	fprintf(f,
		"# The service starts each time this host becomes the leader.\n"
		"[Unit]\nWants=ringfence-%s.target\n",
		r->name);
	service_file_end(c->service, f);

	/* See "Unit Garbage Collection" in systemd.unit(5). */
	f = service_file_begin(c->service, UNITS_DIR "/shutdown.target.d/ringfence-%s.conf",
			       r->name);
	fprintf(f,
		"# This order exists anyway. The reference keeps the units of the service "
		"loaded on\n# a standby, so that a failover does not have to read them.\n"
		"[Unit]\nAfter=ringfence-leader@%s.target\n",
		r->volume);
	service_file_end(c->service, f);
}

/*
 * A standby does not know the type of the filesystem, so it loads both modules.
 * modprobe@.service honours a blacklist and ignores every failure.
 */
static void write_module_drop_in(const struct service_spec *r, struct service *s)
{
	FILE *f = service_file_begin(s, UNITS_DIR "/multi-user.target.d/ringfence-%s.conf",
				     r->name);

	fputs("# The filesystem modules are loaded at boot, so that a failover does not wait "
	      "for them.\n[Unit]\nWants=" EXT4_MODULE_UNIT " " XFS_MODULE_UNIT "\n",
	      f);
	service_file_end(s, f);
}

static void write_step_script(struct service *s, const char *dir, const char *name,
			      const char *text)
{
	FILE *f = service_file_begin(s, "%s/%s", dir, name);

	fputs(text, f);
	service_file_end(s, f);
}

void spec_generate_files(const struct service_spec *r, struct service *s)
{
	struct unit_chain c = {.spec = r, .service = s};

	snprintf(s->volume, sizeof(s->volume), "%s", r->volume);
	write_cutoff_unit(r, s);
	write_device_unit(&c);
	if (r->group)
		write_volume_group_unit(&c);
	for (unsigned i = 0; i < r->mounts.count; i++)
		write_mount_unit(&c, i);
	if (r->addresses.count)
		write_address_units(&c);
	for (unsigned i = 0; i < r->members; i++)
		write_unit_drop_in(&c, r->member[i]);
	write_target_unit(&c);
	if (r->mounts.count)
		write_module_drop_in(r, s);

	write_step_script(s, r->config.hooks.dir, "40-services", step_hook);
	write_step_script(s, STEPS_DIR, "common", step_common);
	write_step_script(s, STEPS_DIR, "device", step_device);
	if (r->group)
		write_step_script(s, STEPS_DIR, "volume-group", step_volume_group);
	if (r->mounts.count)
		write_step_script(s, STEPS_DIR, "filesystem", step_filesystem);
	if (r->addresses.count)
		write_step_script(s, STEPS_DIR, "address", step_address);
}
