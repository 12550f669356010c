/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the NBD server in the background on a TCP port (see tcp.h). */
#include "tcp.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

uint16_t lab_port(void)
{
	struct sockaddr_in a = {.sin_family = AF_INET,
				.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(a);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &len), 0);
	close(fd);
	return ntohs(a.sin_port);
}

pid_t lab_background(const struct lab *lab, uint16_t port, const char *options)
{
	const char *dir = getenv("RF_BUILD");
	char command[4096], pid_path[300];
	int pid = 0, n;
	FILE *f;

	snprintf(pid_path, sizeof(pid_path), "%s/pid", lab->dir);
	n = snprintf(command, sizeof(command),
		     "exec nbdkit %s -P %s -i 127.0.0.1 -p %u "
		     "$(realpath %s/lib/nbdkit-ringfence-plugin.so) volume=v0:%s key-file=%s",
		     options, pid_path, port, dir ? dir : "build", lab->data, lab->key);
	for (unsigned i = 0; i < lab->disks; i++)
		n += snprintf(command + n, sizeof(command) - (size_t)n, "%s%s",
			      i ? "," : " area=", lab->area[i]);
	assert_int_equal(system(command), 0);
	LAB_WAIT((f = fopen(pid_path, "re")));
	LAB_WAIT((rewind(f), fscanf(f, "%d", &pid) == 1));
	fclose(f);
	unlink(pid_path);
	return pid;
}
