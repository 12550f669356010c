/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the configuration files into a struct rf_config. The inih library splits the lines, and
 * keys.c defines the type and range of each key.
 */
#include <dirent.h>
#include <errno.h>
#include <ini.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/file_permissions.h"
#include "parse.h"
#include "ringfence/error.h"

/* The size of inih's line buffer, minus the newline and the NUL. */
#define LINE_MAX_BYTES 198

static int report_unknown_key(struct config_parser *p, const char *name)
{
	struct rf_suggestion n = {NULL, UINT_MAX};
	const char *section_name = p->section == SECTION_VOLUME ? rf_config_section(p->volume)
								: rf_section_names[p->section];
	const char *suggested;

	if (p->section == SECTION_CLUSTER &&
	    (!strcasecmp(name, "nodes") || !strcasecmp(name, "quorum")))
		return parse_error(
			p,
			"Unknown key in [cluster]: \"%s\". The quorum disks store "
			"this value, and `ringfence change` sets it. Remove this line.",
			name);
	for (size_t i = 0; i < rf_config_keys_count; i++) {
		if (rf_config_keys[i].section != p->section &&
		    !strcmp(rf_config_keys[i].name, name))
			return parse_error(
				p, "Unknown key in [%s]: \"%s\". Move it to section [%s].",
				section_name, name,
				rf_section_names[rf_config_keys[i].section]);
		if (rf_config_keys[i].section == p->section)
			rf_suggestion_update(&n, name, rf_config_keys[i].name);
	}
	suggested = rf_suggestion_get(&n, name);
	if (suggested)
		return parse_error(p, "Unknown key in [%s]: \"%s\". Did you mean \"%s\"?",
				   section_name, name, suggested);
	return parse_error(
		p, "Unknown key in [%s]: \"%s\". See ringfence.conf(5) for the valid keys.",
		section_name, name);
}

static int parse_key(struct config_parser *p, const char *name, const char *value)
{
	struct rf_config_location *before;
	size_t i = 0;

	if (p->section == SECTION_NONE)
		return parse_error(p, "Key \"%s\" appears before any [section] header.", name);
	while (i < rf_config_keys_count && (rf_config_keys[i].section != p->section ||
					    strcasecmp(rf_config_keys[i].name, name)))
		i++;
	if (i == rf_config_keys_count)
		return report_unknown_key(p, name);
	before = rf_parse_key_location(p, p->volume, i);
	/* A key that takes a list may appear several times. Each line adds to the list. */
	if (before->line && rf_config_keys[i].type != TYPE_LIST)
		return parse_error(p, "Duplicate key %s. It is already set at %s:%u.", name,
				   p->config->file[before->file], before->line);
	*before = p->location;
	if (rf_value_set(p, &rf_config_keys[i], value) < 0)
		return -EINVAL;
	return rf_parse_semicolon_comment(p, &rf_config_keys[i]);
}

uint32_t rf_config_find_volume(const struct rf_config *c, const char *name)
{
	uint32_t i = 0;

	while (i < c->volumes && strcmp(c->volume[i].name, name))
		i++;
	return i;
}

static int begin_volume(struct config_parser *p, const char *name, bool is_pool)
{
	struct rf_config *c = p->config;
	uint32_t i = rf_config_find_volume(c, name);
	struct rf_config_volume *v = &c->volume[i];
	const char *type = is_pool ? "pool" : "volume";

	p->section = SECTION_VOLUME;
	if (!*name)
		return parse_error(p, "Section [%s] needs a name. Write [%s NAME].", type,
				   type);
	if (i < c->volumes && v->is_pool != is_pool)
		return parse_error(p, "%s %s: A %s has the same name. Rename one of them.",
				   type, name, rf_config_section(v));
	if (i < c->volumes) {
		/*
		 * A repeated section, for example in a drop-in file, extends the same volume.
		 */
		p->volume = v;
		return 0;
	}
	if (i == RF_CONFIG_VOLUMES_MAX)
		return parse_error(p, "Too many volumes. The maximum is %u.",
				   RF_CONFIG_VOLUMES_MAX);
	if (rf_value_set_name(p, type, name, v->name, sizeof(v->name)) < 0)
		return -EINVAL;
	v->location = p->location;
	v->priority = 100;
	v->is_pool = is_pool;
	p->volume = v;
	c->volumes++;
	return 0;
}

static int report_unknown_section(struct config_parser *p, const char *name)
{
	struct rf_suggestion n = {NULL, UINT_MAX};
	const char *suggested;

	if (!strcasecmp(name, "timing"))
		return parse_error(
			p,
			"Unknown section [%s]. The quorum disks store the timings, and "
			"`ringfence change` sets them. Remove this section.",
			name);
	for (int i = SECTION_CLUSTER; i < SECTION_COUNT; i++)
		rf_suggestion_update(&n, name, rf_section_names[i]);
	rf_suggestion_update(&n, name, "pool");
	suggested = rf_suggestion_get(&n, name);
	if (suggested)
		return parse_error(p, "Unknown section [%s]. Did you mean [%s]?", name,
				   suggested);
	return parse_error(
		p, "Unknown section [%s]. See ringfence.conf(5) for the valid sections.", name);
}

/*
 * Parses a section header of the form "[section]" or "[volume NAME]". This is not left to inih,
 * which does not report empty sections and truncates long names.
 */
static int begin_section(struct config_parser *p, const char *line)
{
	char header[LINE_MAX_BYTES + 2], *name;
	const char *end = strchr(line, ']');

	p->section = SECTION_NONE;
	if (!end)
		return parse_error(p, "Invalid section header: the closing ']' is missing.");
	if (end[strcspn(end, "=#")] == '=')
		return parse_error(p,
				   "The setting after the section header is not used. Move it "
				   "to a line of its own.");
	line += 1 + strspn(line + 1, " \t");
	while (end > line && (end[-1] == ' ' || end[-1] == '\t'))
		end--;
	snprintf(header, sizeof(header), "%.*s", (int)(end - line), line);
	name = header + strcspn(header, " \t");
	if (*name)
		*name++ = 0;
	name += strspn(name, " \t");
	rf_normalize_unquote(name);
	if (!strcasecmp(header, "pool"))
		return begin_volume(p, name, true);
	for (int i = SECTION_CLUSTER; i < SECTION_COUNT; i++)
		if (!strcasecmp(header, rf_section_names[i]))
			p->section = (enum config_section)i;
	if (p->section == SECTION_NONE)
		return report_unknown_section(p, header);
	if (p->section == SECTION_VOLUME)
		return begin_volume(p, name, false);
	return *name ? parse_error(p, "Section [%s] does not take a name.", header) : 0;
}

static char *read_config_line(char *line, int capacity, void *arg)
{
	struct config_parser *p = arg;
	const char *end = memchr(p->text, '\n', p->text_left);
	size_t line_bytes = end ? (size_t)(end - p->text) + 1 : p->text_left;
	size_t len = end ? line_bytes - 1 : line_bytes;
	const char *from = p->text;

	if (!p->text_left || p->failed)
		return NULL;
	p->location.line++;
	p->text += line_bytes;
	p->text_left -= line_bytes;
	/*
	 * Strip the indentation, because inih would treat an indented line as a continuation.
	 */
	while (len && (*from == ' ' || *from == '\t')) {
		from++;
		len--;
	}
	if (memchr(from, 0, len) || len > LINE_MAX_BYTES || len + 2 > (size_t)capacity) {
		parse_error(p, memchr(from, 0, len)
				       ? "The line contains a NUL byte. The configuration must "
					 "be a text file."
				       : "The line is longer than 198 bytes. You can split a "
					 "long list by repeating its key.");
		return NULL;
	}
	memcpy(line, from, len);
	line[len] = 0;
	rf_normalize_line(line, p->semicolon_comment);
	if (*line == '[')
		begin_section(p, line);
	/* The buffer has space for the newline, because the line length was checked above. */
	strcat(line, "\n");
	return line;
}

/*
 * Returns true if a value in [health] is the path of an executable file and contains a space.
 * The quotes around such a path must be kept, or the shell would split it.
 */
static bool needs_quotes(const struct config_parser *p, const char *text)
{
	return p->section == SECTION_HEALTH && strchr(text, ' ') && access(text, X_OK) == 0;
}

/*
 * Returns true if the configuration key holds a shell command. The parser rejects a
 * semicolon in such a value, because it starts a comment and does not separate commands.
 */
static bool is_command(const struct config_parser *p, const char *name)
{
	return p->section == SECTION_HEALTH &&
	       (!strcasecmp(name, "command") || !strcasecmp(name, "leader-command"));
}

static int on_ini_key(void *arg, const char *section, const char *name, const char *value)
{
	char text[LINE_MAX_BYTES + 2], unquoted[LINE_MAX_BYTES + 2];
	struct config_parser *p = arg;

	(void)section;
	snprintf(text, sizeof(text), "%s", value);
	rf_normalize_unescape(text);
	memcpy(unquoted, text, sizeof(unquoted));
	rf_normalize_unquote(unquoted);
	if (!p->failed && *p->semicolon_comment && !strcmp(text, unquoted) &&
	    is_command(p, name))
		return !parse_error(
			p,
			"%s: The text after the semicolon is a comment and "
			"does not run. Put all commands in one pair of quotes, or begin "
			"the comment with #.",
			name);
	return !p->failed && !parse_key(p, name, needs_quotes(p, unquoted) ? text : unquoted);
}

static int parse_config_text(struct config_parser *p, const char *name, const char *text,
			     size_t len)
{
	struct rf_config *c = p->config;
	const char *why;
	int line;

	if (c->files == RF_CONFIG_FILES_MAX) {
		snprintf(p->err, p->err_bytes,
			 "%s: Too many configuration files. The maximum is %u.", name,
			 RF_CONFIG_FILES_MAX);
		return -E2BIG;
	}
	snprintf(c->file[c->files], sizeof(c->file[0]), "%s", name);
	p->location = (struct rf_config_location){(uint16_t)c->files++, 0};
	p->text = text;
	p->text_left = len;
	p->section = SECTION_NONE;
	why = rf_normalize_check_encoding(text, len);
	if (why)
		return parse_error(p, "%s", why);
	line = ini_parse_stream(read_config_line, p, on_ini_key, p);
	if (!p->failed && line > 0) {
		p->location.line = (uint32_t)line;
		parse_error(p, "Syntax error. Expected [section] or KEY = VALUE.");
	}
	return p->failed ? -EINVAL : line < 0 ? -ENOMEM : 0;
}

#define FILE_MAX_BYTES (1u << 20)

/*
 * Checks the write permissions of a configuration file and its directories, because the
 * commands in it run as root. Returns -EPERM if any user can write there or the check fails,
 * and 0 otherwise. If one other user or group can write, only logs a warning, because that may
 * be intentional.
 */
static int check_config_permissions(struct config_parser *p, const char *path, FILE *f)
{
	char why[RF_CONFIG_PATH_BYTES + 256], line[sizeof(why) + 128];
	struct stat st;

	if (fstat(fileno(f), &st) || !S_ISREG(st.st_mode))
		return 0;
	switch (rf_check_file_writers(path, why, sizeof(why))) {
	case RF_WRITERS_ROOT:
		return 0;
	case RF_WRITERS_NON_ROOT:
		snprintf(line, sizeof(line),
			 "A user other than root can run commands as root by editing the "
			 "configuration: %s",
			 why);
		if (p->warn)
			p->warn(p->warn_arg, line);
		return 0;
	default:
		snprintf(p->err, p->err_bytes,
			 "The configuration has unsafe permissions, which could let another "
			 "user run commands as root: %s",
			 why);
		return -EPERM;
	}
}

static int parse_config_file(struct config_parser *p, const char *path)
{
	FILE *f = fopen(path, "re");
	char *text;
	size_t len;
	int r = -ENOMEM;

	if (!f) {
		r = -errno;
		snprintf(p->err, p->err_bytes, "%s: Failed to read the configuration file: %s",
			 path, rf_error_text(errno));
		return r;
	}
	text = malloc(FILE_MAX_BYTES + 1);
	if (text)
		r = check_config_permissions(p, path, f);
	if (text && !r) {
		len = fread(text, 1, FILE_MAX_BYTES + 1, f);
		r = ferror(f) ? -EIO : len > FILE_MAX_BYTES ? -E2BIG : 0;
		if (r < 0)
			snprintf(p->err, p->err_bytes,
				 "%s: Failed to read the configuration file: %s", path,
				 r == -EIO ? rf_error_text(errno) : "it is larger than 1 MiB");
		else
			r = parse_config_text(p, path, text, len);
	}
	free(text);
	fclose(f);
	return r;
}

static int is_dropin(const struct dirent *e)
{
	size_t n = strlen(e->d_name);

	return e->d_name[0] != '.' && n > 5 && !strcmp(e->d_name + n - 5, ".conf");
}

static int compare_dirent_names(const struct dirent **a, const struct dirent **b)
{
	/* Use strcmp(), so that drop-in files are read in the same order in every locale. */
	return strcmp((*a)->d_name, (*b)->d_name);
}

static int parse_dropins(struct config_parser *p, const char *path)
{
	const char *slash = strrchr(path, '/');
	char dir[RF_CONFIG_PATH_BYTES], file[2 * RF_CONFIG_PATH_BYTES];
	struct dirent **list;
	int n, r = 0;

	snprintf(dir, sizeof(dir), "%.*sconf.d", slash ? (int)(slash - path) + 1 : 0, path);
	n = scandir(dir, &list, is_dropin, compare_dirent_names);
	if (n < 0 && errno == ENOENT)
		return 0;
	if (n < 0) {
		r = -errno;
		snprintf(p->err, p->err_bytes,
			 "%s: Failed to read the configuration directory: %s", dir,
			 rf_error_text(errno));
		return r;
	}
	for (int i = 0; i < n; i++) {
		snprintf(file, sizeof(file), "%s/%s", dir, list[i]->d_name);
		if (!r && strlen(file) >= RF_CONFIG_PATH_BYTES) {
			snprintf(p->err, p->err_bytes,
				 "%s/%s: The path of the configuration file is too long.", dir,
				 list[i]->d_name);
			r = -E2BIG;
		}
		if (!r)
			r = parse_config_file(p, file);
		free(list[i]);
	}
	free(list);
	return r;
}

static void set_config_defaults(struct rf_config *c)
{
	memset(c, 0, sizeof(*c));
	c->net.port = RF_CONFIG_PORT;
	c->net.ttl = 1;
	c->hooks.timeout_ms = 30000;
	c->hooks.kill_ms = 5000;
	c->hooks.stop_ms = 10000;
	c->hooks.health_interval_ms = 10000;
	c->hooks.health_timeout_ms = 5000;
	c->hooks.health_start_ms = 300000;
	c->hooks.health_handovers = 3;
	c->restart.within_ms = c->restart.crash_window_ms = 60000;
	c->log_level = 2; /* This is the index of "info" in log_level_choices. */
	snprintf(c->hooks.dir, sizeof(c->hooks.dir), "/etc/ringfence/hooks.d");
	snprintf(c->key_file, sizeof(c->key_file), "/etc/ringfence/key");
}

static struct config_parser *create_parser(struct rf_config *c, rf_config_warn_fn warn,
					   void *arg, char *err, size_t err_bytes)
{
	struct config_parser *p = calloc(1, sizeof(*p));

	set_config_defaults(c);
	if (!p) {
		snprintf(err, err_bytes,
			 "Failed to load the configuration: Cannot allocate memory");
		return NULL;
	}
	*err = 0;
	p->config = c;
	p->warn = warn;
	p->warn_arg = arg;
	p->err = err;
	p->err_bytes = err_bytes;
	return p;
}

int rf_config_load(struct rf_config *c, const char *path, rf_config_warn_fn warn, void *arg,
		   char *err, size_t err_bytes)
{
	struct config_parser *p = create_parser(c, warn, arg, err, err_bytes);
	int r = p ? 0 : -ENOMEM;

	if (!r && strlen(path) >= RF_CONFIG_PATH_BYTES - 8) {
		snprintf(err, err_bytes, "%s: The path of the configuration file is too long.",
			 path);
		r = -E2BIG;
	}
	if (!r)
		r = parse_config_file(p, path);
	if (!r)
		r = parse_dropins(p, path);
	if (!r)
		r = rf_parse_finish(p);
	free(p);
	return r;
}

int rf_config_parse(struct rf_config *c, const char *name, const char *text, size_t len,
		    rf_config_warn_fn warn, void *arg, char *err, size_t err_bytes)
{
	struct config_parser *p = create_parser(c, warn, arg, err, err_bytes);
	int r = p ? parse_config_text(p, name, text, len) : -ENOMEM;

	if (!r)
		r = rf_parse_finish(p);
	free(p);
	return r;
}
