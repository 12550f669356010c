/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads cluster keys, and signs and verifies the export names of NBD connections. See
 * ringfence/key.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/secret.h"
#include "ringfence/error.h"
#include "ringfence/key.h"

#define KEY_FILE_BYTES 65536u
#define MAC_BYTES 16u
#define MAC_HEX (2 * MAC_BYTES)

static_assert(crypto_kdf_KEYBYTES == RF_KEY_BYTES,
	      "a cluster key must have the size of a libsodium key-derivation key");
static_assert(MAC_BYTES >= crypto_generichash_BYTES_MIN,
	      "the MAC must be at least as long as the shortest libsodium hash");

static const char *const kind_names[] = {
	[RF_CONN_DATA] = "data",
	[RF_CONN_SHUT] = "shut",
	[RF_CONN_QUORUM] = "quorum",
	[RF_CONN_STAT] = "stat",
};

struct key_file_parser {
	const char *path;
	unsigned line;
	char *err;
	size_t err_bytes;
};

__attribute__((format(printf, 3, 4))) static int report_key_file_error(
	const struct key_file_parser *t, int error, const char *fmt, ...)
{
	va_list ap;
	int n;

	n = snprintf(t->err, t->err_bytes, "key file %s", t->path);
	if (t->line && n >= 0 && (size_t)n < t->err_bytes)
		n += snprintf(t->err + n, t->err_bytes - n, ":%u", t->line);
	if (n >= 0 && (size_t)n < t->err_bytes)
		n += snprintf(t->err + n, t->err_bytes - n, ": ");
	va_start(ap, fmt);
	if (n >= 0 && (size_t)n < t->err_bytes)
		vsnprintf(t->err + n, t->err_bytes - n, fmt, ap);
	va_end(ap);
	return error;
}

static int check_key_file_access(const struct key_file_parser *t, const struct stat *st)
{
	if (!S_ISREG(st->st_mode))
		return report_key_file_error(
			t, -EINVAL,
			"Not a regular file. Specify the path of the key file itself");
	if (st->st_uid != 0 && st->st_uid != geteuid())
		return report_key_file_error(
			t, -EACCES,
			"The file is owned by uid %u. Change its owner to root or to uid %u",
			(unsigned)st->st_uid, (unsigned)geteuid());
	if (st->st_mode & 077)
		return report_key_file_error(t, -EACCES,
					     "Mode %03o gives other users access to the key. "
					     "Run `chmod 600` on the file",
					     (unsigned)st->st_mode & 0777);
	if (st->st_size == 0)
		return report_key_file_error(t, -ENODATA,
					     "The file is empty. Remove it, then create a key "
					     "with `ringfence keygen`");
	if (st->st_size > KEY_FILE_BYTES)
		return report_key_file_error(
			t, -EINVAL, "The file is larger than %u bytes, so it is not a key file",
			KEY_FILE_BYTES);
	return 0;
}

static bool is_blank_char(char c)
{
	return c == ' ' || c == '\t' || c == '\r';
}

/*
 * Parses a key ID of at most three digits and advances *p. Returns the ID, or -1 if it is
 * missing or above 255.
 */
static int parse_key_id(const char **p)
{
	unsigned id = 0, digits = 0;

	for (; **p >= '0' && **p <= '9' && digits < 4; (*p)++, digits++)
		id = id * 10 + (unsigned)(**p - '0');
	return digits && digits < 4 && id <= 255 ? (int)id : -1;
}

static bool parse_key_hex(const char **p, __u8 bytes[RF_KEY_BYTES])
{
	return strspn(*p, "0123456789abcdefABCDEF") >= 2 * RF_KEY_BYTES &&
	       !sodium_hex2bin(bytes, RF_KEY_BYTES, *p, 2 * RF_KEY_BYTES, NULL, NULL, p);
}

static int add_key(const struct key_file_parser *t, struct rf_keys *keys, const char *p)
{
	struct rf_key *key = &keys->key[keys->count];
	int id = parse_key_id(&p);

	if (id < 0 || !is_blank_char(*p))
		return report_key_file_error(t, -EINVAL,
					     "Invalid line: expected `ID HEX`, a key ID from 0 "
					     "to 255 followed by the key in hex digits");
	while (is_blank_char(*p))
		p++;
	if (keys->count == RF_KEYS_MAX)
		return report_key_file_error(
			t, -EINVAL, "The file has more than %u keys. Remove the oldest key",
			RF_KEYS_MAX);
	if (rf_keys_find(keys, (__u8)id))
		return report_key_file_error(
			t, -EINVAL, "Key ID %d is used twice. Give one of the keys another ID",
			id);
	if (!parse_key_hex(&p, key->bytes))
		return report_key_file_error(
			t, -EINVAL, "Invalid cluster key with ID %d: expected %u hex digits",
			id, 2 * RF_KEY_BYTES);
	while (is_blank_char(*p))
		p++;
	if (*p && *p != '#')
		return report_key_file_error(
			t, -EINVAL, "Unexpected text after the %u hex digits of key %d",
			2 * RF_KEY_BYTES, id);
	if (sodium_is_zero(key->bytes, RF_KEY_BYTES))
		return report_key_file_error(t, -EINVAL,
					     "Invalid key %d: the key is all zeros. Create a "
					     "key with `ringfence keygen`",
					     id);
	key->id = (__u8)id;
	keys->count++;
	return 0;
}

static int parse_key_lines(struct key_file_parser *t, struct rf_keys *keys, char *text)
{
	/* Skip the UTF-8 byte order mark that some Windows editors add. */
	char *next = text + (strncmp(text, "\xef\xbb\xbf", 3) ? 0 : 3);
	int rc = 0;

	while (!rc && next) {
		char *p = next;

		next = strchr(p, '\n');
		if (next)
			*next++ = 0;
		t->line++;
		while (is_blank_char(*p))
			p++;
		if (*p && *p != '#')
			rc = add_key(t, keys, p);
	}
	if (rc)
		return rc;
	t->line = 0;
	if (!keys->count)
		return report_key_file_error(
			t, -EINVAL,
			"The file contains no key. Create a key with `ringfence keygen`");
	return 0;
}

static int read_key_file(const struct key_file_parser *t, int fd, char *text, size_t bytes)
{
	size_t used = 0;
	const char *cr;

	while (used < bytes) {
		ssize_t n = read(fd, text + used, bytes - used);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return report_key_file_error(t, -errno, "Failed to read the file: %s",
						     rf_error_text(errno));
		if (n == 0)
			break;
		used += (size_t)n;
	}
	text[used] = 0;
	if (strlen(text) != used)
		return report_key_file_error(t, -EINVAL,
					     "The file contains a NUL byte. It is not a key "
					     "file, or it was saved as UTF-16");
	cr = strchr(text, '\r');
	/* Without line feeds, the whole file would parse as one line, possibly as a comment. */
	if (cr && cr[1] && !strchr(text, '\n'))
		return report_key_file_error(t, -EINVAL,
					     "The lines end with a carriage return only. Save "
					     "the file with Unix line endings");
	return 0;
}

static int load_keys_from_fd(struct key_file_parser *t, struct rf_keys *keys, int fd)
{
	struct stat st;
	char *text;
	int rc;

	if (fstat(fd, &st))
		return report_key_file_error(t, -errno, "Failed to stat the file: %s",
					     rf_error_text(errno));
	rc = check_key_file_access(t, &st);
	if (rc)
		return rc;
	/* Unlike heap memory, this buffer returns to the kernel when it is freed. */
	text = rf_secret_new(KEY_FILE_BYTES + 1);
	if (!text)
		return report_key_file_error(t, -ENOMEM, "Out of memory");
	rc = read_key_file(t, fd, text, KEY_FILE_BYTES);
	if (!rc)
		rc = parse_key_lines(t, keys, text);
	rf_secret_free(text, KEY_FILE_BYTES + 1);
	return rc;
}

int rf_keys_load(struct rf_keys *keys, const char *path, char *err, size_t err_bytes)
{
	struct key_file_parser t = {.path = path, .err = err, .err_bytes = err_bytes};
	int fd, rc;

	memset(keys, 0, sizeof(*keys));
	if (sodium_init() < 0)
		return report_key_file_error(&t, -EIO, "Failed to initialize libsodium");
	/* O_NONBLOCK prevents open() from blocking if the path is a FIFO. */
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return report_key_file_error(
			&t, -errno,
			errno == ENOENT ? "Failed to open the file: %s. Copy the key file from "
					  "another node, or run `ringfence keygen`"
					: "Failed to open the file: %s",
			rf_error_text(errno));
	rc = load_keys_from_fd(&t, keys, fd);
	close(fd);
	if (rc)
		sodium_memzero(keys, sizeof(*keys));
	return rc;
}

const struct rf_key *rf_keys_find(const struct rf_keys *keys, __u8 id)
{
	unsigned i;

	for (i = 0; i < keys->count && i < RF_KEYS_MAX; i++)
		if (keys->key[i].id == id)
			return &keys->key[i];
	return NULL;
}

void rf_key_print(char text[RF_KEY_PRINT_BYTES], const struct rf_key *key)
{
	/*
	 * The key fingerprint needs only 8 bytes, but libsodium cannot derive a subkey that is
	 * shorter than 16 bytes.
	 */
	uint8_t subkey[16];

	crypto_kdf_derive_from_key(subkey, sizeof(subkey), RF_KEY_KDF_PRINT, "rf-print",
				   key->bytes);
	sodium_bin2hex(text, RF_KEY_PRINT_BYTES, subkey, (RF_KEY_PRINT_BYTES - 1) / 2);
}

static void compute_name_mac(__u8 mac[MAC_BYTES], const char *text, size_t len,
			     const struct rf_key *key)
{
	__u8 subkey[RF_KEY_BYTES];

	crypto_kdf_derive_from_key(subkey, sizeof(subkey), RF_KEY_KDF_NBD, "rf-nbd-1",
				   key->bytes);
	crypto_generichash(mac, MAC_BYTES, (const unsigned char *)text, len, subkey,
			   sizeof(subkey));
	sodium_memzero(subkey, sizeof(subkey));
}

void rf_conn_name(char name[RF_CONN_NAME_BYTES], const struct rf_conn *conn,
		  const struct rf_keys *keys)
{
	const struct rf_key *key = &keys->key[0];
	char area[2 * RF_UUID_BYTES + 1], hex[MAC_HEX + 1];
	__u8 mac[MAC_BYTES];
	int len;

	sodium_bin2hex(area, sizeof(area), conn->area, RF_UUID_BYTES);
	len = snprintf(name, RF_CONN_NAME_BYTES,
		       "rf1.%s.%u.%s.%" PRIu32 ".%" PRIu32 ".%016" PRIx64 ".%" PRIu64,
		       kind_names[conn->kind], key->id, area, conn->volume, conn->node,
		       (uint64_t)conn->incarnation, (uint64_t)conn->epoch);
	compute_name_mac(mac, name, (size_t)len, key);
	sodium_bin2hex(hex, sizeof(hex), mac, sizeof(mac));
	snprintf(name + len, RF_CONN_NAME_BYTES - (size_t)len, ".%s", hex);
}

/*
 * Returns the next dot-separated field of an export name and sets *len, or returns NULL after
 * the last field.
 */
static const char *next_name_field(const char **next, size_t *len)
{
	const char *start = *next;

	if (!start)
		return NULL;
	*len = strcspn(start, ".");
	*next = start[*len] ? start + *len + 1 : NULL;
	return start;
}

/*
 * Parses a decimal field of at most `max`. Leading zeros are rejected, so that each number has
 * only one valid spelling. Returns false if the field is invalid.
 */
static bool parse_decimal_field(const char **next, uint64_t max, uint64_t *out)
{
	size_t len, i;
	const char *p = next_name_field(next, &len);
	uint64_t v = 0;

	if (!p || !len || (len > 1 && *p == '0'))
		return false;
	for (i = 0; i < len; i++) {
		uint64_t digit = (uint64_t)(p[i] - '0');

		if (p[i] < '0' || p[i] > '9' || v > (max - digit) / 10)
			return false;
		v = v * 10 + digit;
	}
	*out = v;
	return v <= max;
}

/*
 * Parses a field of exactly 2 * `bytes` lower-case hex digits. Returns false if the field is
 * invalid.
 */
static bool parse_hex_field(const char **next, __u8 *out, size_t bytes)
{
	size_t len;
	const char *p = next_name_field(next, &len);

	if (!p || len != 2 * bytes || strspn(p, "0123456789abcdef") < len)
		return false;
	return !sodium_hex2bin(out, bytes, p, len, NULL, NULL, NULL);
}

static bool parse_kind_field(const char **next, enum rf_conn_kind *kind)
{
	size_t len;
	const char *p = next_name_field(next, &len);
	unsigned k;

	for (k = RF_CONN_DATA; p && k <= RF_CONN_STAT; k++) {
		if (strlen(kind_names[k]) == len && !memcmp(p, kind_names[k], len)) {
			*kind = (enum rf_conn_kind)k;
			return true;
		}
	}
	return false;
}

static bool parse_name_fields(struct rf_conn *conn, const char **next, uint64_t *key_id)
{
	uint64_t volume, node, epoch;
	__u8 incarnation[8];
	size_t len, i;
	const char *p = next_name_field(next, &len);

	if (!p || len != 3 || memcmp(p, "rf1", 3))
		return false;
	if (!parse_kind_field(next, &conn->kind) || !parse_decimal_field(next, 255, key_id) ||
	    !parse_hex_field(next, conn->area, RF_UUID_BYTES) ||
	    !parse_decimal_field(next, RF_VOLUMES_MAX - 1, &volume) ||
	    !parse_decimal_field(next, RF_NODES_MAX, &node) || node == 0 ||
	    !parse_hex_field(next, incarnation, sizeof(incarnation)) ||
	    !parse_decimal_field(next, UINT64_MAX, &epoch))
		return false;
	conn->volume = (__u32)volume;
	conn->node = (__u32)node;
	conn->epoch = epoch;
	conn->incarnation = 0;
	for (i = 0; i < sizeof(incarnation); i++)
		conn->incarnation = conn->incarnation << 8 | incarnation[i];
	return true;
}

int rf_conn_parse(struct rf_conn *conn, const char *name, const struct rf_keys *keys)
{
	__u8 mac[MAC_BYTES], expected[MAC_BYTES];
	const char *next = name;
	const struct rf_key *key;
	struct rf_conn c;
	uint64_t key_id;
	size_t signed_len;

	if (strnlen(name, RF_CONN_NAME_BYTES) >= RF_CONN_NAME_BYTES)
		return -EINVAL;
	memset(&c, 0, sizeof(c));
	if (!parse_name_fields(&c, &next, &key_id) || !next)
		return -EINVAL;
	signed_len = (size_t)(next - name) - 1;
	if (!parse_hex_field(&next, mac, sizeof(mac)) || next)
		return -EINVAL;
	key = rf_keys_find(keys, (__u8)key_id);
	if (!key)
		return -ENOKEY;
	compute_name_mac(expected, name, signed_len, key);
	if (sodium_memcmp(mac, expected, sizeof(mac)))
		return -EBADMSG;
	*conn = c;
	return 0;
}
