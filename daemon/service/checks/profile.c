/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds and parses profiles. See profile.h. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/config/syntax.h"
#include "daemon/lib/sys/errmsg.h"
#include "profile.h"
#include "ringfence/error.h"

#define PROFILE_FILE_BYTES 32768u
#define INSTALLED_PROFILES "/share/ringfence/profiles"
#define SERVICE_PLACEHOLDER "@SERVICE@"
#define PROFILE_KEY(name, field) {name, offsetof(struct rf_server_profile, field)}
#define reject_profile(error, ...) \
	rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EINVAL, __VA_ARGS__)

static const struct {
	const char *name;
	size_t offset;
} profile_keys[] = {
	PROFILE_KEY("match-unit", match_unit),
	PROFILE_KEY("match-command", match_command),
	PROFILE_KEY("match-file", match_file),
	PROFILE_KEY("data-directory", data_directory),
	PROFILE_KEY("mount", mount),
	PROFILE_KEY("add-bind", add_bind),
	PROFILE_KEY("add-unit", add_unit),
	PROFILE_KEY("note", note),
	PROFILE_KEY("unit-setting", unit_setting),
	PROFILE_KEY("instance", instance),
	PROFILE_KEY("ports", ports),
	PROFILE_KEY("check", check),
	PROFILE_KEY("check-connection", check_connection),
	PROFILE_KEY("check-description", check_description),
	PROFILE_KEY("config-test", config_test),
	PROFILE_KEY("same-files", same_files),
};

/* Returns the field of a key, or NULL and a message. */
static char *find_profile_field(struct rf_server_profile *p, const char *key, char *why)
{
	struct rf_suggestion nearest = {NULL, UINT_MAX};

	for (size_t i = 0; i < sizeof(profile_keys) / sizeof(*profile_keys); i++) {
		if (!strcasecmp(key, profile_keys[i].name))
			return (char *)p + profile_keys[i].offset;
		rf_suggestion_update(&nearest, key, profile_keys[i].name);
	}
	if (rf_suggestion_get(&nearest, key))
		rf_syntax_error(why, "Unknown key \"%.60s\". Did you mean \"%s\"?", key,
				nearest.name);
	else
		rf_syntax_error(why, "Unknown key \"%.60s\". See ringfence-services(7).", key);
	return NULL;
}

static char *trim_blanks(char *text)
{
	char *end = strchr(text, 0);

	while (end > text && strchr(" \t\r", end[-1]))
		*--end = 0;
	return text + strspn(text, " \t");
}

/*
 * Parses one line. `*field` is the field of the last key, which an indented line continues. The
 * values are shell code, so inih, which removes comments within a line, is not suitable.
 */
static int parse_profile_line(struct rf_server_profile *p, char *line, char **field, char *why)
{
	const bool is_indented = *line == ' ' || *line == '\t';
	char *value = trim_blanks(line);
	size_t used;

	if (!*value || *value == '#' || !strcasecmp(value, "[profile]"))
		return 0;
	if (!is_indented || !*field) {
		char *key = strsep(&value, "=");

		if (!value)
			return rf_syntax_error(why,
					       "Syntax error. Expected KEY = VALUE. Indent "
					       "a line that continues a value.");
		*field = find_profile_field(p, trim_blanks(key), why);
		if (!*field)
			return -EINVAL;
		value = trim_blanks(value);
	}
	used = strlen(*field);
	if (used + strlen(value) + 2 > RF_PROFILE_TEXT_BYTES)
		return rf_syntax_error(
			why, "The value is longer than %u bytes. Move it to a script.",
			RF_PROFILE_TEXT_BYTES - 2);
	sprintf(*field + used, "%s%s", used && *value ? "\n" : "", value);
	return 0;
}

int rf_profile_parse(struct rf_server_profile *p, const char *text, size_t bytes,
		     const char *origin, char error[RF_SERVICE_ERROR_BYTES])
{
	const char *defect = rf_normalize_check_encoding(text, bytes);
	char copy[PROFILE_FILE_BYTES], why[RF_SYNTAX_ERROR_BYTES], *rest = copy, *field = NULL;

	memset(p, 0, sizeof(*p));
	if (defect || memchr(text, 0, bytes) || bytes >= sizeof(copy))
		return reject_profile(
			error, "%.200s: %s", origin,
			defect ?: "A profile must be a text file of less than 32 KiB.");
	*(char *)mempcpy(copy, text, bytes) = 0;
	if (!strncmp(rest, "\xef\xbb\xbf", 3))
		rest += 3;
	for (unsigned line = 1; rest; line++)
		if (parse_profile_line(p, strsep(&rest, "\n"), &field, why))
			return reject_profile(error, "%.200s:%u: %.280s", origin, line, why);
	p->checks_connections = !strcmp(p->check_connection, "yes");
	if (!p->checks_connections && *p->check_connection && strcmp(p->check_connection, "no"))
		return reject_profile(error, "%.200s: check-connection must be yes or no.",
				      origin);
	return 0;
}

static int read_profile(struct rf_server_profile *p, const char *path, char *error)
{
	const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char text[PROFILE_FILE_BYTES];
	const ssize_t bytes = fd < 0 ? -1 : read(fd, text, sizeof(text));
	const int cause = errno;
	int rc;

	if (fd >= 0)
		close(fd);
	if (bytes < 0)
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -cause,
				 "%.200s: Failed to read the profile: %s.", path,
				 rf_error_text(cause));
	rc = rf_profile_parse(p, text, (size_t)bytes, path, error);
	snprintf(p->name, sizeof(p->name), "%.*s",
		 (int)(strlen(basename(path)) - strlen(".conf")), basename(path));
	return rc;
}

/* Lists the administrator's profiles, and then those below the prefix of this program. */
static void list_profiles(glob_t *files)
{
	char program[PATH_MAX] = "", pattern[PATH_MAX + 64];

	snprintf(pattern, sizeof(pattern), "%s" RF_PROFILES_DIR "/*.conf", rf_service_root);
	glob(pattern, 0, NULL, files);
	(void)!readlink("/proc/self/exe", program, sizeof(program) - 1);
	for (char *slash; (slash = strrchr(program, '/'));) {
		*slash = 0;
		snprintf(pattern, sizeof(pattern), "%s" INSTALLED_PROFILES "/*.conf", program);
		if (!glob(pattern, GLOB_APPEND, NULL, files))
			return;
	}
}

static bool is_replaced(const glob_t *files, size_t index)
{
	for (size_t i = 0; i < index; i++)
		if (!strcmp(basename(files->gl_pathv[i]), basename(files->gl_pathv[index])))
			return true;
	return false;
}

static bool matches_any(const char *patterns, const char *separators, const char *text)
{
	char copy[RF_PROFILE_TEXT_BYTES], *rest = strcpy(copy, patterns);

	for (const char *pattern; (pattern = strsep(&rest, separators));)
		if (*pattern && !fnmatch(pattern, text, FNM_EXTMATCH))
			return true;
	return false;
}

/* Another distribution, or a unit written by hand, can use the same name for another layout. */
static bool is_package_installed(const struct rf_server_profile *p)
{
	char path[PATH_MAX + RF_PROFILE_TEXT_BYTES];

	snprintf(path, sizeof(path), "%s%s", rf_service_root, p->match_file);
	return !*p->match_file || !access(path, F_OK);
}

static void substitute_service(char text[RF_PROFILE_TEXT_BYTES], const char *name)
{
	char tail[RF_PROFILE_TEXT_BYTES];

	for (char *at; (at = strstr(text, SERVICE_PLACEHOLDER));) {
		strcpy(tail, at + strlen(SERVICE_PLACEHOLDER));
		snprintf(at, RF_PROFILE_TEXT_BYTES - (size_t)(at - text), "%s%s", name, tail);
	}
}

static bool has_profile_for(const struct rf_profiles *set, const char *unit)
{
	for (unsigned i = 0; i < set->count; i++)
		if (!strcmp(set->profile[i].unit, unit))
			return true;
	return false;
}

static int add_profile(struct rf_profiles *set, const struct rf_server_profile *p,
		       const struct rf_service *s, const char *unit, char *error)
{
	struct rf_server_profile *added = &set->profile[set->count];

	if (set->count == RF_PROFILES_MAX)
		return reject_profile(error,
				      "More than %u units of service %s have a profile. Split "
				      "the service, or set `profile = none`.",
				      RF_PROFILES_MAX, s->name);
	set->count++;
	*added = *p;
	snprintf(added->unit, sizeof(added->unit), "%s", unit);
	for (size_t i = 0; i < sizeof(profile_keys) / sizeof(*profile_keys); i++)
		substitute_service((char *)added + profile_keys[i].offset, s->name);
	return 0;
}

/* Applies the key `profile`, unless a unit has selected the same profile. */
static int add_named_profile(struct rf_profiles *set, const struct rf_server_profile *named,
			     const struct rf_service *s, char *error)
{
	const char *unit = "";

	for (unsigned i = 0; i < set->count; i++)
		if (!strcmp(set->profile[i].name, s->profile))
			return 0;
	if (!*named->name)
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -ENOENT,
				 "The profile %s does not exist. Correct the key `profile`, or "
				 "create " RF_PROFILES_DIR "/%s.conf.",
				 s->profile, s->profile);
	for (unsigned i = s->units; i--;)
		if (strstr(s->unit[i], ".service") && !has_profile_for(set, s->unit[i]))
			unit = s->unit[i];
	return add_profile(set, named, s, unit, error);
}

int rf_profiles_load(struct rf_profiles *set, const struct rf_service *s,
		     char error[RF_SERVICE_ERROR_BYTES])
{
	struct rf_server_profile p, named = {0};
	glob_t files = {0};
	int rc = 0;

	set->count = 0;
	if (!strcmp(s->profile, RF_SERVICE_NONE))
		return 0;
	list_profiles(&files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		if (is_replaced(&files, i))
			continue;
		/* An invalid profile might be meant for any unit, so every service reports it.
		 */
		if (read_profile(&p, files.gl_pathv[i], error)) {
			rc = -EINVAL;
			continue;
		}
		if (!strcmp(p.name, s->profile))
			named = p;
		for (unsigned u = 0; u < s->units; u++)
			if (matches_any(p.match_unit, " \t\n", s->unit[u]) &&
			    (is_package_installed(&p) || !strcmp(p.name, s->profile)) &&
			    !has_profile_for(set, s->unit[u]))
				rc = add_profile(set, &p, s, s->unit[u], error) ?: rc;
	}
	globfree(&files);
	if (*s->profile && (*named.name || !rc))
		rc = add_named_profile(set, &named, s, error) ?: rc;
	return rc;
}

bool rf_profile_match_command(const char *command, char name[RF_NAME_BYTES])
{
	char error[RF_SERVICE_ERROR_BYTES];
	bool is_found = false;
	struct rf_server_profile p;
	glob_t files = {0};

	list_profiles(&files);
	for (size_t i = 0; !is_found && i < files.gl_pathc; i++)
		is_found = !is_replaced(&files, i) &&
			   !read_profile(&p, files.gl_pathv[i], error) &&
			   matches_any(p.match_command, "\n", command) &&
			   is_package_installed(&p);
	globfree(&files);
	if (is_found)
		strcpy(name, p.name);
	return is_found;
}
