/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The service of the SAN demonstration. For each UDP request, it appends the request and the
 * host name to a file, syncs the file, and then replies with the same line.
 */
#include <err.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT 7000

static void serve_request(int sock, int file, const char *host)
{
	struct sockaddr_in client;
	socklen_t size = sizeof(client);
	char request[32], line[128];
	ssize_t n = recvfrom(sock, request, sizeof(request), 0, (void *)&client, &size);

	if (n < 0)
		err(1, "Failed to receive a request");
	/* The leading newline separates this line from a line that a power failure cut off. */
	n = snprintf(line, sizeof(line), "\n%.*s %.64s\n", (int)n, request, host);
	if (write(file, line, (size_t)n) != n || fsync(file))
		err(1, "Failed to append a line");
	if (sendto(sock, line, (size_t)n, 0, (void *)&client, size) < 0)
		warn("Failed to send a reply");
}

int main(int argc, char **argv)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
	int sock = socket(AF_INET, SOCK_DGRAM, 0), directory, file;

	if (argc != 3 && argc != 4)
		errx(64, "usage: rf-demo-service DIRECTORY HOST [PORT]");
	if (argc == 4)
		address.sin_port = htons((uint16_t)atoi(argv[3]));
	directory = open(argv[1], O_RDONLY | O_DIRECTORY);
	if (directory < 0)
		err(1, "%s: Failed to open the directory", argv[1]);
	file = openat(directory, "lines", O_WRONLY | O_CREAT | O_APPEND, 0644);
	if (file < 0 || fsync(directory))
		err(1, "%s/lines: Failed to create the file", argv[1]);
	if (sock < 0 || bind(sock, (void *)&address, sizeof(address)))
		err(1, "Failed to listen on UDP port %d", ntohs(address.sin_port));
	for (;;)
		serve_request(sock, file, argv[2]);
}
