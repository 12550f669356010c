/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses and prints each type of value in a service's file. */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "definition_line.h"

/* LVM allows these characters besides letters and digits. See VALID NAMES in lvm(8). */
#define LVM_PUNCTUATION "+_.-"
/* These characters are not wildcards, and /proc/PID/mountinfo does not escape them. */
#define PATH_PUNCTUATION "/._-+@,="
/* systemd.unit(5) lists the characters of a unit name. */
#define UNIT_PUNCTUATION ":_.-@\\"
#define UNIT_NAME_MAX 240u

#define invalid(k, text, advice, ...) \
	rf_syntax_error(error, "Invalid %s \"%s\". " advice, (k)->name, text, ##__VA_ARGS__)

static int check_word(const char *what, const char *word, const char *punctuation,
		      size_t max_length, char *error)
{
	bool is_valid = *word && *word != '-' && strlen(word) <= max_length;

	for (const unsigned char *c = (const void *)word; is_valid && *c; c++)
		is_valid = (isascii(*c) && isalnum(*c)) || strchr(punctuation, *c);
	if (is_valid)
		return 0;
	return rf_syntax_error(error,
			       "Invalid %s \"%.280s\". Use 1 to %zu letters, digits and the "
			       "characters %s (no dash at the start).",
			       what, word, max_length, punctuation);
}

static int parse_text(const struct service_key *k, const char *text, void *field, char *error)
{
	if (!*text)
		return rf_syntax_error(error, "The value of %s is empty.", k->name);
	if (strlen(text) >= k->bytes)
		return rf_syntax_error(error, "The value of %s is longer than %zu bytes.",
				       k->name, k->bytes - 1);
	if (!service_value_find_quote(text))
		return rf_syntax_error(
			error,
			"The value of %s cannot be stored in one line, because of its quotes "
			"or special characters. Put a complex command into a script.",
			k->name);
	strcpy(memset(field, 0, k->bytes), text);
	return 0;
}

static void format_text(const void *field, char text[SERVICE_VALUE_BYTES])
{
	snprintf(text, SERVICE_VALUE_BYTES, "%s", (const char *)field);
}

static int parse_name(const struct service_key *k, const char *text, void *field, char *error)
{
	return rf_syntax_name(k->name, text, error) ?: parse_text(k, text, field, error);
}

static int parse_lvm_name(const struct service_key *k, const char *text, void *field,
			  char *error)
{
	return check_word(k->name, text, LVM_PUNCTUATION, k->bytes - 1, error)
		       ?: parse_text(k, text, field, error);
}

static int parse_interface(const struct service_key *k, const char *text, void *field,
			   char *error)
{
	return check_word(k->name, text, "_.-", k->bytes - 1, error)
		       ?: parse_text(k, text, field, error);
}

static int parse_options(const struct service_key *k, const char *text, void *field,
			 char *error)
{
	if (strpbrk(text, " \t") && !strchr(text, '"'))
		return invalid(k, text,
			       "Separate the options with commas and without spaces, as in "
			       "/etc/fstab.");
	return parse_text(k, text, field, error);
}

static int parse_pattern(const struct service_key *k, const char *text, void *field,
			 char *error)
{
	if (text[*text == '!'] != '/')
		return invalid(k, text, "The value must be an absolute path.");
	return parse_text(k, text, field, error);
}

static int parse_number(const struct service_key *k, const char *text, void *field, char *error)
{
	return rf_syntax_number(k->name, text, k->min, k->max, field, error);
}

static void format_number(const void *field, char text[SERVICE_VALUE_BYTES])
{
	sprintf(text, "%u", *(const uint32_t *)field);
}

static int parse_duration(const struct service_key *k, const char *text, void *field,
			  char *error)
{
	return rf_syntax_duration(k->name, text, k->min, k->max, field, error);
}

static void format_duration(const void *field, char text[SERVICE_VALUE_BYTES])
{
	const uint32_t ms = *(const uint32_t *)field;

	if (ms % 1000)
		sprintf(text, "%u ms", ms);
	else if (ms % 60000)
		sprintf(text, "%u s", ms / 1000);
	else
		sprintf(text, "%u min", ms / 60000);
}

static int parse_switch(const struct service_key *k, const char *text, void *field, char *error)
{
	static const char *const words[] = {"no", "yes", "off", "on", "false", "true"};

	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
		if (!strcasecmp(text, words[i])) {
			*(bool *)field = i % 2;
			return 0;
		}
	return invalid(k, text, "Use yes or no.");
}

static void format_switch(const void *field, char text[SERVICE_VALUE_BYTES])
{
	strcpy(text, *(const bool *)field ? "yes" : "no");
}

/* The index holds RF_SERVICE_FAILOVER_* bits. */
static const char *const failover_names[] = {"none", "unit", "network", "all"};

static int parse_failover(const struct service_key *k, const char *text, void *field,
			  char *error)
{
	for (uint32_t i = 0; i < sizeof(failover_names) / sizeof(*failover_names); i++)
		if (!strcasecmp(text, failover_names[i])) {
			*(uint32_t *)field = i;
			return 0;
		}
	return invalid(k, text, "Use all, unit, network or none.");
}

static void format_failover(const void *field, char text[SERVICE_VALUE_BYTES])
{
	strcpy(text, failover_names[*(const uint32_t *)field]);
}

bool rf_path_is_within(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return !strncmp(directory, path, n) && (!path[n] || path[n] == '/');
}

/* Removes "." and redundant slashes. Returns false if the path contains "..". */
static bool normalize_path(const char *path, char *to)
{
	const bool is_absolute = *path == '/';

	*to = 0;
	while (*(path += strspn(path, "/"))) {
		size_t n = strcspn(path, "/");

		if (n == 2 && !strncmp(path, "..", 2))
			return false;
		if (n != 1 || *path != '.')
			strncat(strcat(to, *to || is_absolute ? "/" : ""), path, n);
		path += n;
	}
	return true;
}

bool rf_path_hides_system(const char *directory)
{
	static const char *const needed[] = {"/bin",
					     "/boot",
					     "/dev/disk",
					     "/dev/mapper",
					     "/dev/ringfence",
					     "/etc/ringfence/hooks.d",
					     RF_SERVICES_DIR,
					     "/etc/systemd/system",
					     "/lib",
					     "/lib64",
					     "/run/ringfence",
					     "/run/ringfence-devices",
					     RF_SERVICES_RUN_DIR,
					     "/run/systemd",
					     "/sbin",
					     "/usr/bin",
					     "/usr/lib/systemd",
					     "/usr/lib64",
					     "/usr/libexec",
					     "/usr/local/bin",
					     "/usr/local/sbin",
					     "/usr/sbin",
					     "/usr/share/ringfence",
					     RF_SERVICES_VALID_DIR};

	for (size_t i = 0; i < sizeof(needed) / sizeof(*needed); i++)
		if (rf_path_is_within(needed[i], directory))
			return true;
	return !strcmp(directory, "/") || rf_path_is_within(directory, "/proc") ||
	       rf_path_is_within(directory, "/sys");
}

static int parse_mount_point(const struct service_key *k, const char *path, char *to,
			     char *error)
{
	if (strchr(path, ':'))
		return invalid(k, path,
			       "A mount point cannot contain a colon. Use PATH, NUMBER:PATH or "
			       "LV:PATH.");
	if (check_word(k->name, path, PATH_PUNCTUATION, RF_SERVICE_PATH_BYTES - 1, error))
		return -EINVAL;
	if (*path != '/' || !normalize_path(path, to))
		return invalid(k, path, "Use an absolute path without '..', such as /srv/pg.");
	if (rf_path_hides_system(to))
		return rf_syntax_error(error,
				       "%s %s would hide system files. Use the absolute path "
				       "of a dedicated directory, such as /srv/pg.",
				       k->name, path);
	return 0;
}

/* Stores the source in `lv`. The validation turns it into a number if there is no group. */
static int parse_mount(const struct service_key *k, const char *text, void *field, char *error)
{
	const char *colon = *text == '/' ? NULL : strchr(text, ':');
	struct rf_service_mount *m = field;

	if (colon && colon > text) {
		const char *source = strndupa(text, (size_t)(colon - text));

		if (check_word("device number or logical volume", source, LVM_PUNCTUATION,
			       sizeof(m->lv) - 1, error))
			return -EINVAL;
		strcpy(m->lv, source);
	}
	return parse_mount_point(k, colon ? colon + 1 : text, m->path, error);
}

static void format_mount(const void *field, char text[SERVICE_VALUE_BYTES])
{
	const struct rf_service_mount *m = field;

	if (m->device > 1)
		sprintf(text, "%u:%s", m->device, m->path);
	else
		sprintf(text, "%s%s%s", m->lv, *m->lv ? ":" : "", m->path);
}

/* The validation makes a relative source absolute. */
static int parse_bind(const struct service_key *k, const char *text, void *field, char *error)
{
	const char *colon = strchr(text, ':'), *source;
	struct rf_service_bind *b = field;

	if (!colon)
		return invalid(k, text, "Use SUBPATH:PATH, such as state:/var/lib/nfs.");
	source = strndupa(text, (size_t)(colon - text));
	if (check_word("source of bind", source, PATH_PUNCTUATION,
		       *source == '/' ? sizeof(b->source) - 1 : RF_SERVICE_PATH_BYTES - 1,
		       error))
		return -EINVAL;
	if (!normalize_path(source, b->source) || !*b->source)
		return invalid(k, text,
			       "The source must be a directory of the service's filesystem, "
			       "without '..'.");
	return parse_mount_point(k, colon + 1, b->path, error);
}

static void format_bind(const void *field, char text[SERVICE_VALUE_BYTES])
{
	const struct rf_service_bind *b = field;

	sprintf(text, "%s:%s", b->source, b->path);
}

/* Returns why a host cannot use an address (RFC 1122, 3.2.1.3; RFC 4291), or NULL. */
static const char *find_address_defect(const struct rf_service_address *a)
{
	uint32_t ip = ntohl(a->ip.s6_addr32[0]), host_mask;
	bool is_ipv4 = a->family == AF_INET;

	if (is_ipv4 ? ip >> 24 == 0 : IN6_IS_ADDR_UNSPECIFIED(&a->ip))
		return "an unspecified address";
	if (is_ipv4 ? ip >> 24 == IN_LOOPBACKNET : IN6_IS_ADDR_LOOPBACK(&a->ip))
		return "a loopback address";
	if (is_ipv4 ? IN_MULTICAST(ip) : IN6_IS_ADDR_MULTICAST(&a->ip))
		return "a multicast address";
	if (!is_ipv4)
		return IN6_IS_ADDR_V4MAPPED(&a->ip) ? "an IPv4-mapped address" : NULL;
	/* Networks with one or two addresses reserve none of them (RFC 3021). */
	host_mask = a->prefix < 31 ? UINT32_MAX >> a->prefix : UINT32_MAX;
	if ((ip & host_mask) == host_mask)
		return "a broadcast address";
	return (ip & host_mask) ? NULL : "the address of the network";
}

static bool parse_ip(const char *text, struct rf_service_address *a)
{
	a->family = strchr(text, ':') ? AF_INET6 : AF_INET;
	return inet_pton(a->family, text, &a->ip) == 1 &&
	       inet_ntop(a->family, &a->ip, a->text, sizeof(a->text));
}

static int parse_address(const struct service_key *k, const char *text, void *field,
			 char *error)
{
	const char *slash = strchrnul(text, '/'), *defect;
	struct rf_service_address *a = field;

	if (strchr(text, '%'))
		return invalid(k, text,
			       "A zone is not allowed. Select the interface with `interface`.");
	/* ip(8) reads a prefix length with a leading zero as an octal number. */
	if (!*slash || slash[1] == '0' ||
	    !parse_ip(strndupa(text, (size_t)(slash - text)), a) ||
	    rf_syntax_number(k->name, slash + 1, 1, a->family == AF_INET ? 32 : 128, &a->prefix,
			     error))
		return invalid(k, text,
			       "Specify an IP address with its prefix length and without "
			       "leading zeros, such as 192.0.2.20/24 or 2001:db8::20/64.");
	defect = find_address_defect(a);
	if (defect)
		return rf_syntax_error(error, "%s %s is %s. Specify an unused host address.",
				       k->name, text, defect);
	strcat(a->text, slash);
	return 0;
}

static int parse_gateway(const struct service_key *k, const char *text, void *field,
			 char *error)
{
	if (!parse_ip(text, field))
		return invalid(
			k, text,
			"Specify an IP address without a prefix length, such as 192.0.2.1.");
	return 0;
}

static void format_address(const void *field, char text[SERVICE_VALUE_BYTES])
{
	strcpy(text, ((const struct rf_service_address *)field)->text);
}

bool rf_unit_is_activator(const char *unit)
{
	return !fnmatch("*.@(socket|timer|path)", unit, FNM_EXTMATCH);
}

bool rf_unit_is_infrastructure(const char *unit)
{
	static const char *const patterns[] = {
		"ringfenced.service",
		"ringfence-@(gates|supervisor|is-leader@*|is-not-leader@*).service",
		"ringfence-*-@(cutoff|device|vg-*|mount*([0-9])|address|announce).service",
		"@(multipathd|iscsi|iscsid|iscsi-shutdown|open-iscsi|nbd).service",
		"@(blk-availability|dbus|networking|NetworkManager|systemd-networkd).service",
	};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++)
		if (!fnmatch(patterns[i], unit, FNM_EXTMATCH))
			return true;
	return false;
}

static int parse_unit_name(const struct service_key *k, const char *text, const char *suffix,
			   char *unit, char *error)
{
	if (!fnmatch("*.@(target|mount|automount|device|scope|slice|swap)", text, FNM_EXTMATCH))
		return invalid(k, text,
			       "This unit type is not supported. Specify the .service units "
			       "that `systemctl list-dependencies %s` shows.",
			       text);
	if (check_word(k->name, text, UNIT_PUNCTUATION, UNIT_NAME_MAX, error))
		return -EINVAL;
	if (rf_unit_is_activator(text) || !fnmatch("*.service", text, 0))
		suffix = "";
	snprintf(unit, RF_SERVICE_UNIT_BYTES, "%s%s", text, suffix);
	if (strstr(unit, "@."))
		return rf_syntax_error(error,
				       "%s %s is a template unit. Specify an instance, such as "
				       "NAME@INSTANCE%s.",
				       k->name, text, strrchr(unit, '.'));
	if (rf_unit_is_infrastructure(unit))
		return invalid(k, text,
			       "ringfence depends on this unit, so it cannot be part of a "
			       "service. Specify the unit of your application.");
	return 0;
}

static int parse_unit(const struct service_key *k, const char *text, void *field, char *error)
{
	return parse_unit_name(k, text, ".service", field, error);
}

static int parse_job(const struct service_key *k, const char *text, void *field, char *error)
{
	if (parse_unit_name(k, text, ".timer", field, error))
		return -EINVAL;
	return fnmatch("*.timer", field, 0)
		       ? invalid(k, text, "Specify the .timer unit that starts the job.")
		       : 0;
}

static int parse_id(const struct service_key *k, const char *text, void *field, char *error)
{
	struct rf_service_id *id = field;
	char kind[8];
	int end = 0;

	if (sscanf(text, "%7[a-z]:%63[^:\"'#]:%n", kind, id->name, &end) != 2 || !end ||
	    (strcmp(kind, "user") && strcmp(kind, "group")) ||
	    rf_syntax_number(k->name, text + end, 0, UINT32_MAX - 1, &id->id, error))
		return invalid(k, text,
			       "Use user:NAME:ID or group:NAME:ID, with a numeric ID.");
	id->is_group = *kind == 'g';
	return 0;
}

static void format_id(const void *field, char text[SERVICE_VALUE_BYTES])
{
	const struct rf_service_id *id = field;

	sprintf(text, "%s:%s:%u", id->is_group ? "group" : "user", id->name, id->id);
}

const struct service_type service_type_name = {parse_name, format_text, false};
const struct service_type service_type_lvm_name = {parse_lvm_name, format_text, false};
const struct service_type service_type_interface = {parse_interface, format_text, false};
const struct service_type service_type_options = {parse_options, format_text, false};
const struct service_type service_type_command = {parse_text, format_text, false};
const struct service_type service_type_number = {parse_number, format_number, false};
const struct service_type service_type_duration = {parse_duration, format_duration, false};
const struct service_type service_type_switch = {parse_switch, format_switch, false};
const struct service_type service_type_failover = {parse_failover, format_failover, false};
const struct service_type service_type_mount = {parse_mount, format_mount, true};
const struct service_type service_type_bind = {parse_bind, format_bind, true};
const struct service_type service_type_pattern = {parse_pattern, format_text, true};
const struct service_type service_type_address = {parse_address, format_address, false};
const struct service_type service_type_gateway = {parse_gateway, format_address, false};
const struct service_type service_type_unit = {parse_unit, format_text, false};
const struct service_type service_type_job = {parse_job, format_text, false};
const struct service_type service_type_id = {parse_id, format_id, false};
