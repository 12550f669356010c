/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This library stops a thread just before or after a PERSISTENT RESERVE OUT command, so that a
 * test can inject a fault there. It is preloaded into the unmodified fencer.
 *
 * The thread waits while another process has locked the file before-N or after-N in
 * /run/breakpoints, where N is the service action. The second breakpoint applies only if the
 * array has accepted the command. /proc/locks shows the waiting thread.
 */
#include <errno.h>
#include <fcntl.h>
#include <scsi/sg.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PERSISTENT_RESERVE_OUT 0x5f

static void wait_at_breakpoint(const char *place, const struct sg_io_hdr *io)
{
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "/run/breakpoints/%s-%d", place, io->cmdp[1] & 0x1f);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	TEMP_FAILURE_RETRY(flock(fd, LOCK_SH));
	close(fd);
}

__attribute__((visibility("default"))) int ioctl(int fd, unsigned long request, ...)
{
	struct sg_io_hdr *io;
	va_list arguments;
	bool is_change;
	int result;

	va_start(arguments, request);
	io = va_arg(arguments, void *);
	va_end(arguments);
	is_change = request == SG_IO && io->interface_id == 'S' &&
		    io->cmdp[0] == PERSISTENT_RESERVE_OUT;
	if (is_change)
		wait_at_breakpoint("before", io);
	result = (int)syscall(SYS_ioctl, fd, request, io);
	if (is_change && !result && !io->status && !io->host_status)
		wait_at_breakpoint("after", io);
	return result;
}
