/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence keygen`, which creates a key file with one new random cluster key. */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/lib/hosts/remote.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/common/tool.h"

static uint32_t key_id;

static const struct opt opts[] = {
	{"id", "ID", "Set the key ID, 0 to 255; default 0", OPT_U32, &key_id, NULL},
	{0},
};

static int create_key_file(const char *path, int *fd)
{
	*fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*fd >= 0)
		return 0;
	if (errno == EEXIST)
		return fail(RF_EXIT_UNSAFE,
			    "%s: The file already exists and is not overwritten, because hosts "
			    "may be using its key. To change the cluster key, see "
			    "ringfence-rotate-key(8).",
			    path);
	if (errno == EACCES || errno == EPERM || errno == EROFS)
		return fail(RF_EXIT_PERMISSION, "%s: Failed to create the key file: %m", path);
	return fail(RF_EXIT_IO, "%s: Failed to create the key file: %m", path);
}

static int write_key_file(const char *path, const char *text)
{
	size_t len = strlen(text);
	int fd, rc = create_key_file(path, &fd);

	if (rc)
		return rc;
	if (fchmod(fd, 0600) || write(fd, text, len) != (ssize_t)len || fsync(fd))
		rc = fail(RF_EXIT_IO, "%s: Failed to write the key file: %m", path);
	close(fd);
	if (rc)
		unlink(path);
	out_note_change(!rc);
	return rc;
}

static int run_keygen(int argc, char **argv)
{
	struct rf_keys keys = {1, {{.id = (uint8_t)key_id}}};
	char text[KEYS_TEXT_BYTES];
	int rc = 0;

	(void)argc;
	if (key_id > 255)
		return fail(RF_EXIT_BAD_VALUE,
			    "--id %u: The key ID is out of range. Use 0 to 255.", key_id);
	randombytes_buf(keys.key[0].bytes, RF_KEY_BYTES);
	keys_to_text(&keys, text);
	explicit_bzero(&keys, sizeof(keys));
	if (output_file_is_stdout(argv[0])) {
		out_discard_report();
		rc = output_file_make_private(STDOUT_FILENO, "Standard output");
		if (!rc)
			fputs(text, stdout);
	} else {
		rc = write_key_file(argv[0], text);
	}
	explicit_bzero(text, sizeof(text));
	if (!rc)
		note("%s: Created key %u. Copy the file to every node and storage host, with "
		     "mode 0600.",
		     argv[0], key_id);
	return rc;
}

const struct command_handler cmd_keygen = {.opts = opts, .run = run_keygen, .can_change = true};
