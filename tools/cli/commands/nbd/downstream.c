/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exchanges NBD messages with a local client. See downstream.h. */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "tools/common/tool.h"
#include "downstream.h"

#define GREETING_MAGIC 0x4e42444d41474943u
#define OPTION_MAGIC 0x49484156454f5054u
#define OPTION_REPLY_MAGIC 0x3e889045565a9u
#define REQUEST_MAGIC 0x25609513u
#define REPLY_MAGIC 0x67446698u

enum { FIXED_NEWSTYLE = 1, NO_ZEROES = 2 };
enum { OPTION_EXPORT_NAME = 1, OPTION_ABORT = 2, OPTION_INFO = 6, OPTION_GO = 7 };
enum { REPLY_ACK = 1, REPLY_INFO = 3 };
#define REPLY_UNSUPPORTED 0x80000001u

/* The transmission flags HAS_FLAGS, SEND_FLUSH, SEND_FUA, SEND_TRIM, SEND_WRITE_ZEROES and
 * SEND_FAST_ZERO. */
#define WRITABLE_FLAGS (1u << 0 | 1u << 2 | 1u << 3 | 1u << 5 | 1u << 6 | 1u << 11)
/* The transmission flags HAS_FLAGS and READ_ONLY. */
#define READ_ONLY_FLAGS (1u << 0 | 1u << 1)

#define OPTION_BYTES_MAX 16384u
/* This is the largest request that libnbd sends and that nbdkit accepts. */
#define DATA_BYTES_MAX (64u << 20)
#define KEPT_BUFFER_BYTES (2u << 20)

#define PACKED __attribute__((packed))

/* Holds the body of NBD_INFO_EXPORT. The reply to NBD_OPT_EXPORT_NAME omits the type. */
struct PACKED export_info {
	uint16_t type;
	uint64_t bytes;
	uint16_t flags;
};

/* Transfers all bytes. The process has no signal handlers, but SIGSTOP can shorten a transfer.
 */
static bool transfer(int fd, char *data, size_t bytes, bool is_send)
{
	while (bytes) {
		ssize_t n = is_send ? send(fd, data, bytes, MSG_NOSIGNAL)
				    : recv(fd, data, bytes, MSG_WAITALL);

		if (n <= 0)
			return false;
		data += n;
		bytes -= (size_t)n;
	}
	return true;
}

static bool send_all(int fd, void *data, size_t bytes)
{
	return transfer(fd, data, bytes, true);
}

static bool receive_all(int fd, void *data, size_t bytes)
{
	return transfer(fd, data, bytes, false);
}

static bool send_option_reply(int fd, uint32_t option, uint32_t type, struct export_info *info)
{
	struct PACKED {
		uint64_t magic;
		uint32_t option, type, bytes;
	} head = {htobe64(OPTION_REPLY_MAGIC), htobe32(option), htobe32(type),
		  htobe32(info ? sizeof(*info) : 0)};

	return send_all(fd, &head, sizeof(head)) &&
	       (!info || send_all(fd, info, sizeof(*info)));
}

/* Receives an option and discards its data, because every name selects the same export. */
static bool receive_option(int fd, uint32_t *option)
{
	char data[OPTION_BYTES_MAX];
	struct PACKED {
		uint64_t magic;
		uint32_t option, bytes;
	} head;

	if (!receive_all(fd, &head, sizeof(head)) || be64toh(head.magic) != OPTION_MAGIC)
		return false;
	*option = be32toh(head.option);
	return be32toh(head.bytes) <= sizeof(data) &&
	       receive_all(fd, data, be32toh(head.bytes));
}

bool downstream_negotiate(int fd, uint64_t bytes, bool is_read_only)
{
	struct PACKED {
		uint64_t magic, option_magic;
		uint16_t flags;
	} greeting = {htobe64(GREETING_MAGIC), htobe64(OPTION_MAGIC),
		      htobe16(FIXED_NEWSTYLE | NO_ZEROES)};
	struct export_info info = {
		.bytes = htobe64(bytes),
		.flags = htobe16(is_read_only ? READ_ONLY_FLAGS : WRITABLE_FLAGS)};
	uint32_t client_flags, option;
	char zeroes[124] = "";
	bool ok = send_all(fd, &greeting, sizeof(greeting)) &&
		  receive_all(fd, &client_flags, sizeof(client_flags));

	while (ok && receive_option(fd, &option)) {
		switch (option) {
		case OPTION_EXPORT_NAME:
			return send_all(fd, (char *)&info + sizeof(info.type),
					sizeof(info) - sizeof(info.type)) &&
			       (be32toh(client_flags) & NO_ZEROES ||
				send_all(fd, zeroes, sizeof(zeroes)));
		case OPTION_ABORT:
			send_option_reply(fd, option, REPLY_ACK, NULL);
			return false;
		case OPTION_INFO:
		case OPTION_GO:
			ok = send_option_reply(fd, option, REPLY_INFO, &info) &&
			     send_option_reply(fd, option, REPLY_ACK, NULL);
			if (option == OPTION_GO)
				return ok;
			break;
		default:
			ok = send_option_reply(fd, option, REPLY_UNSUPPORTED, NULL);
		}
	}
	return false;
}

static void resize_buffer(struct request *r, size_t bytes)
{
	free(r->data);
	r->data = bytes ? check_alloc(malloc(bytes)) : NULL;
	r->capacity = bytes;
}

bool downstream_receive(int fd, struct request *r)
{
	struct PACKED {
		uint32_t magic;
		uint16_t flags, type;
		uint64_t cookie, offset;
		uint32_t bytes;
	} head;

	if (!receive_all(fd, &head, sizeof(head)) || be32toh(head.magic) != REQUEST_MAGIC)
		return false;
	r->type = be16toh(head.type);
	r->flags = be16toh(head.flags);
	r->cookie = head.cookie;
	r->offset = be64toh(head.offset);
	r->bytes = be32toh(head.bytes);
	if (r->type != REQUEST_READ && r->type != REQUEST_WRITE)
		return true;
	if (r->bytes > DATA_BYTES_MAX)
		return false;
	if (r->bytes > r->capacity)
		resize_buffer(r, r->bytes);
	return r->type == REQUEST_READ || receive_all(fd, r->data, r->bytes);
}

/* Returns the protocol's number for an errno, which is the value that Linux has on x86. */
static uint32_t encode_error(int error)
{
	switch (error) {
	case 0:
	case EPERM:
	case ENOMEM:
	case EINVAL:
	case ENOSPC:
		return (uint32_t)error;
	case EOVERFLOW:
		return 75;
	case ENOTSUP:
		return 95;
	case ESHUTDOWN:
		return 108;
	}
	return EIO;
}

bool downstream_reply(int fd, struct request *r, int error)
{
	struct PACKED {
		uint32_t magic, error;
		uint64_t cookie;
	} head = {htobe32(REPLY_MAGIC), htobe32(encode_error(error)), r->cookie};
	bool ok = send_all(fd, &head, sizeof(head)) &&
		  (error || r->type != REQUEST_READ || send_all(fd, r->data, r->bytes));

	if (r->capacity > KEPT_BUFFER_BYTES)
		resize_buffer(r, 0);
	return ok;
}
