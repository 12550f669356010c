/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exports the simulator's model of a logical unit to lun.py, which loads it with ctypes. */
#include <stdlib.h>
#include <string.h>

#include "request.h"
#include "tests/sim/reservation/array/passthrough.h"

enum { INQUIRY = 0x12, MODE_SENSE_6 = 0x1a, MODE_SENSE_10 = 0x5a };
#define NO_SUCH_COMMAND 0x20

EXPORTED struct target *lun_create(bool is_lio, bool aptpl);
EXPORTED struct target *lun_copy(const struct target *t);
EXPORTED int lun_login(struct target *t, unsigned host, unsigned group);
EXPORTED uint64_t lun_get_key(const struct target *t, unsigned nexus);
EXPORTED const char *lun_name_command(struct scsi_request *q);
EXPORTED uint64_t lun_execute(struct target *t, uint64_t now, unsigned nexus,
			      struct scsi_request *q);
EXPORTED void lun_fail_command(struct scsi_request *q, bool is_disconnected);
EXPORTED bool lun_has_failed(const struct scsi_request *q);
EXPORTED const char *lun_get_misuse(const struct target *t);
EXPORTED void lun_clear_attentions(struct target *t, unsigned nexus);
EXPORTED void lun_set_key(struct target *t, unsigned nexus, uint64_t key);
EXPORTED int lun_start_write(struct target *t, unsigned nexus, uint64_t lands_at, bool stalls);
EXPORTED bool lun_end_write(struct target *t, uint64_t now, unsigned write);
EXPORTED void lun_end_aborts(struct target *t, uint64_t now);

struct target *lun_create(bool is_lio, bool aptpl)
{
	struct target *t = malloc(sizeof(*t));

	if (!t)
		abort();
	target_init(t, &(struct target_traits){
			       .is_lio = is_lio, .aptpl = aptpl, .full_status = true});
	return t;
}

struct target *lun_copy(const struct target *t)
{
	return memcpy(lun_create(false, false), t, sizeof(*t));
}

int lun_login(struct target *t, unsigned host, unsigned group)
{
	return target_login(t, host, group);
}

uint64_t lun_get_key(const struct target *t, unsigned nexus)
{
	return t->nexus[nexus].key;
}

/* Returns false if the model does not know the command. */
static bool decode_request(struct scsi_request *q, struct pr_command *o)
{
	q->io.cmdp = q->cdb;
	q->io.sbp = q->sense;
	q->io.dxferp = q->data;
	*o = (struct pr_command){.action = OUT_RESET};
	return q->is_reset || decode_sg_io(&q->io, o);
}

/* Returns the name by which a test selects the command. */
const char *lun_name_command(struct scsi_request *q)
{
	struct pr_command o;

	if (!decode_request(q, &o))
		return "other";
	if (o.in)
		return o.action == IN_READ_KEYS || o.action == IN_READ_FULL_STATUS ? "read-keys"
										   : "read";
	switch (o.action) {
	case OUT_REGISTER:
		if (o.key == o.other)
			return "probe";
		return !o.other ? "unregister" : o.key ? "change-key" : "register";
	case OUT_RESERVE:
		return "reserve";
	case OUT_PREEMPT:
		return "preempt";
	case OUT_PREEMPT_ABORT:
		return "abort";
	case OUT_RESET:
		return "reset";
	case OUT_EMPTY_WRITE:
	case OUT_VERIFY:
		return "test-write";
	default:
		return "forbidden";
	}
}

/* The logical unit has the revision of host.py, and no write cache. */
static void describe_unit(const struct scsi_request *q, struct pr_response *a)
{
	static const uint8_t inquiry[36] = {[2] = 6, 2, 31, [32] = '4', '.', '0', ' '};
	static const uint8_t caching_6[24] = {23, [4] = 8, 18};
	static const uint8_t caching_10[28] = {0, 26, [8] = 8, 18};

	if (q->cdb[0] == INQUIRY && !q->cdb[1])
		memcpy(a->data, inquiry, a->bytes = sizeof(inquiry));
	else if (q->cdb[0] == MODE_SENSE_6)
		memcpy(a->data, caching_6, a->bytes = sizeof(caching_6));
	else if (q->cdb[0] == MODE_SENSE_10)
		memcpy(a->data, caching_10, a->bytes = sizeof(caching_10));
	else
		*a = (struct pr_response){.status = SAM_CHECK,
					  .sense = SENSE_ILLEGAL_REQUEST,
					  .asc = NO_SUCH_COMMAND};
}

/* Stores the response in `q`, and returns by how many microseconds it must be delayed. */
uint64_t lun_execute(struct target *t, uint64_t now, unsigned nexus, struct scsi_request *q)
{
	struct result r = {0};
	struct pr_command o;

	t->misuse = MISUSE_NONE;
	if (decode_request(q, &o))
		target_execute(t, now, nexus, &o, &r.response);
	else
		describe_unit(q, &r.response);
	complete_sg_io(&q->io, &r);
	return r.response.takes_us;
}

/* Ends a command without executing it, with a transport error or a hardware error. */
void lun_fail_command(struct scsi_request *q, bool is_disconnected)
{
	const struct result r = {is_disconnected ? DID_NO_CONNECT : DID_OK,
				 {.status = SAM_CHECK, .sense = SENSE_HARDWARE}};
	struct pr_command o;

	decode_request(q, &o);
	complete_sg_io(&q->io, &r);
}

bool lun_has_failed(const struct scsi_request *q)
{
	return q->io.status || q->io.host_status;
}

/* Returns how the last command has misused the target, or NULL. */
const char *lun_get_misuse(const struct target *t)
{
	return t->misuse ? target_describe_misuse(t->misuse) : NULL;
}

void lun_clear_attentions(struct target *t, unsigned nexus)
{
	t->nexus[nexus].attentions = 0;
}

/* Changes the key of a nexus as another program on its host would. Key 0 unregisters. */
void lun_set_key(struct target *t, unsigned nexus, uint64_t key)
{
	const struct pr_command o = {.action = OUT_REGISTER,
				     .key = t->nexus[nexus].key,
				     .other = key,
				     .aptpl = t->traits.aptpl};
	struct pr_response a;

	lun_clear_attentions(t, nexus);
	target_execute(t, 0, nexus, &o, &a);
}

/* Returns the index of the write, or the negated status. Linux retries a unit attention. */
int lun_start_write(struct target *t, unsigned nexus, uint64_t lands_at, bool stalls)
{
	struct pr_response a;
	int write;

	lun_clear_attentions(t, nexus);
	write = target_start_write(t, nexus, lands_at, stalls, &a);
	return write < 0 ? -a.status : write;
}

bool lun_end_write(struct target *t, uint64_t now, unsigned write)
{
	return target_end_write(t, now, write);
}

/* Completes the aborts that wait for stalled writes, which have ended ahead of their time. */
void lun_end_aborts(struct target *t, uint64_t now)
{
	for (struct target_nexus *x = t->nexus; x < t->nexus + t->count; x++) {
		x->aborts_until = 0;
		x->counts_at = x->counts_at ? now : 0;
	}
}
