/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates the listening socket for control clients. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "listen.h"
#include "ringfence/error.h"

static int format_socket_error(char *err, size_t bytes, int error, const char *path,
			       const char *what)
{
	snprintf(err, bytes, "control socket %s: %s: %s", path, what, rf_error_text(error));
	return -error;
}

/*
 * Remove a socket file that no process listens on. Returns 0 if the path is free afterwards, or
 * -errno if the socket is in use or the path is not a socket.
 */
static int remove_stale_socket(const struct sockaddr_un *to, char *err, size_t bytes)
{
	struct stat st;
	int fd, r;

	if (lstat(to->sun_path, &st) < 0)
		return errno == ENOENT ? 0
				       : format_socket_error(err, bytes, errno, to->sun_path,
							     "Failed to stat the path");
	if (!S_ISSOCK(st.st_mode))
		return format_socket_error(err, bytes, EEXIST, to->sun_path,
					   "The path is in use by a file that is not a socket");
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return format_socket_error(err, bytes, errno, to->sun_path,
					   "Failed to create a socket");
	r = connect(fd, (const struct sockaddr *)to, sizeof(*to)) < 0 ? errno : 0;
	close(fd);
	if (r != ECONNREFUSED)
		return format_socket_error(
			err, bytes, EADDRINUSE, to->sun_path,
			"Another ringfenced is already listening on this socket");
	if (unlink(to->sun_path) < 0)
		return format_socket_error(err, bytes, errno, to->sun_path,
					   "Failed to remove the stale socket");
	return 0;
}

int rf_control_make_directory(const char *path, char *err, size_t bytes)
{
	char dir[sizeof(((struct sockaddr_un *)0)->sun_path)];
	char *slash;

	snprintf(dir, sizeof(dir), "%s", path);
	slash = strrchr(dir, '/');
	if (!slash || slash == dir)
		return 0;
	*slash = 0;
	/*
	 * Override the umask, because every user with access to the socket must be able to
	 * enter its directory.
	 */
	if (mkdir(dir, 0755) == 0 ? chmod(dir, 0755) < 0 : errno != EEXIST)
		return format_socket_error(err, bytes, errno, dir,
					   "Failed to create the directory");
	return 0;
}

int rf_control_listen(const char *path, gid_t gid, char *err, size_t bytes)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	int r, fd;

	if (strlen(path) >= sizeof(to.sun_path))
		return format_socket_error(err, bytes, ENAMETOOLONG, path,
					   "Invalid socket path");
	strcpy(to.sun_path, path);
	r = rf_control_make_directory(path, err, bytes);
	if (!r)
		r = remove_stale_socket(&to, err, bytes);
	if (r < 0)
		return r;
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return format_socket_error(err, bytes, errno, path,
					   "Failed to create a socket");
	/*
	 * Setting the owner and mode after bind() is safe, because no client can connect before
	 * listen().
	 */
	if (bind(fd, (struct sockaddr *)&to, sizeof(to)) < 0 ||
	    chown(path, (uid_t)-1, gid) < 0 || chmod(path, 0660) < 0 ||
	    listen(fd, SOMAXCONN) < 0) {
		r = format_socket_error(
			err, bytes, errno, path,
			"Failed to bind the socket, set its permissions or listen on it");
		close(fd);
		return r;
	}
	return fd;
}
