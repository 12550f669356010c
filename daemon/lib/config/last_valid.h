/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a copy of the configuration with which this host's daemon last ran. The copy stays in
 * force while the files contain a mistake, so that a restart or a reboot stops no service. Only
 * the configuration at RF_CONFIG_PATH has a copy. All functions can block on a filesystem.
 */
#ifndef RF_DAEMON_LIB_CONFIG_LAST_VALID_H
#define RF_DAEMON_LIB_CONFIG_LAST_VALID_H

#include "config.h"

/* The main file and its drop-in files, joined into one valid configuration file. */
#define RF_CONFIG_COPY_PATH "/var/lib/ringfence/config-last-valid"
/* Records a mistake that the daemon has found, for other programs and for its next start. */
#define RF_CONFIG_MISTAKE_PATH "/var/lib/ringfence/config-mistake"
#define RF_CONFIG_CAUSE_BYTES 1024u

/* The contents of all configuration files at one time. */
struct rf_config_text {
	char *text; /* Is "" if the main file does not exist. */
	uint32_t checksum;
	bool is_public; /* Every user may read all files. */
};

struct rf_config_mistake {
	uint32_t checksum; /* The checksum of the text that contains the mistake. */
	/* A start has failed with that text, and no daemon has started since. */
	bool has_failed_start;
	char cause[RF_CONFIG_CAUSE_BYTES];
};

/* Reads the files. Returns false without memory. Otherwise the caller frees files->text. */
bool rf_config_read_text(struct rf_config_text *files);
/*
 * Restricts each file that has a command, which may contain a password, unless only a group can
 * read it. Returns 0, or -errno and the path of the first file that is still public.
 */
[[nodiscard]] int rf_config_restrict_files(char failed[RF_CONFIG_PATH_BYTES]);
/* Returns the text of the copy, which the caller frees, or NULL. */
char *rf_config_read_copy(void);
/* Makes `files` the copy and forgets any mistake. Returns 0 or -errno. */
int rf_config_save_copy(const struct rf_config_text *files);
/* Loads the copy under the name RF_CONFIG_PATH. Returns false if there is no valid copy. */
bool rf_config_load_copy(struct rf_config *config);

/* Returns true and fills in `mistake` if one is recorded for exactly these files. */
bool rf_config_find_mistake(const struct rf_config_text *files,
			    struct rf_config_mistake *mistake);
/* Records a mistake in `files`. Returns 0 or -errno. */
int rf_config_record_mistake(const struct rf_config_text *files, const char *cause,
			     bool has_failed_start);

/*
 * Works like rf_config_load(), but loads the copy if the files contain a mistake. It then
 * returns 0, and `err` holds the mistake. After any other success, `err` is "". Use this
 * function unless the caller checks or edits the files.
 */
int rf_config_load_in_force(struct rf_config *config, const char *path, rf_config_warn_fn warn,
			    void *arg, char *err, size_t err_bytes);

#endif
