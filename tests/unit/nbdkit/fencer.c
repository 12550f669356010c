/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the real fencer process and its drivers through the protocol that the daemon uses
 * (fence.h).
 */
#include "fencer_harness.h"
#include "fixture.h"
#include "lossy_medium.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static char block[4096];

/* ---- tests ---- */

static void test_driver_none(void **state)
{
	const char *argv[] = {"ringfence-fencer", "none", NULL};
	const char *bad[] = {"ringfence-fencer", "none", "x=1", NULL};
	struct rf_fence_reply r;
	struct fencer f = spawn_fencer(argv, &r);

	(void)state;
	assert_int_equal(r.can, 0);
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(call_fencer(&f, RF_FENCE_EVICT, 1, A, 1).result, RF_FENCE_UNSUPPORTED);
	assert_int_equal(send(f.fd, "rubbish", 7, 0), 7); /* ignored */
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(stop_fencer(&f), 0);
	f = spawn_fencer(bad, &r);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "x=1"));
	assert_int_not_equal(stop_fencer(&f), 0);
}

static void test_parameters(void **state)
{
	const char *argv[] = {"ringfence-fencer", "target", "uri=nbd://h", "area=12", NULL};
	const char *less[] = {"ringfence-fencer", "target", "uri=nbd://h", NULL};
	struct rf_fence_reply r;
	struct fencer f = spawn_fencer(argv, &r);

	(void)state;
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "area=12"));
	stop_fencer(&f);
	f = spawn_fencer(less, &r);
	assert_non_null(strstr(r.text, "key-file="));
	stop_fencer(&f);
}

/* Known only when the device is looked at: a second HELLO. Nothing is granted then. */
static void assert_device_unusable(const char *device, const char *why)
{
	const char *argv[] = {"ringfence-fencer", "reservation", device, AREA,
			      "volume=0",         "node=1",      NULL};
	struct rf_fence_reply r;
	struct fencer f = spawn_fencer(argv, &r);

	assert_int_equal(r.result, RF_FENCE_BUSY);
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_int_equal(r.can, 0);
	assert_non_null(strstr(r.text, why));
	assert_int_not_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	assert_int_not_equal(call_fencer(&f, RF_FENCE_EVICT, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(stop_fencer(&f), 0);
}

static void test_unusable_device(void **state)
{
	(void)state;
	assert_device_unusable("device=/dev/null",
			       "/dev/null: Block device required. Use another device");
}

static void test_evict(void **state)
{
	struct fencer one, two;
	struct rf_fence_reply r;
	struct nbd_handle *w;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	one = start_target(&lab, 1, "10000");
	two = start_target(&lab, 2, "10000");
	r = call_fencer(&one, RF_FENCE_GRANT, 1, A, 1);
	assert_int_equal(r.result, RF_FENCE_FAILED); /* not on disk */
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&one, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(call_fencer(&one, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	LAB_WAIT(lab_stat(&lab, "connections") == 0); /* none is kept */
	assert_int_equal(call_fencer(&one, RF_FENCE_VERIFY, 1, A, 1).result, RF_FENCE_OK);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	assert_non_null(w);
	lab_epoch(&lab, -1, 2, 2, B, RF_EPOCH_CLAIMED);
	r = call_fencer(&two, RF_FENCE_EVICT, 2, B, 2);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), -1);
	r = call_fencer(&one, RF_FENCE_VERIFY, 1, A, 1);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 2);
	r = call_fencer(&one, RF_FENCE_EVICT, 1, B,
			1); /* another incarnation: not the kept one */
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 2);
	assert_int_equal(call_fencer(&one, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);
	r = call_fencer(&two, RF_FENCE_STATUS, 2, B, 2);
	assert_true(r.refused >= 2);
	/* wrongly addressed */
	assert_int_equal(call_fencer(&two, RF_FENCE_GRANT, 3, B, 2).result, RF_FENCE_FAILED);
	nbd_close(w);
	stop_fencer(&one);
	stop_fencer(&two);
}

static unsigned count_descriptors(pid_t pid)
{
	char path[64];
	unsigned n = 0;
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	d = opendir(path);
	assert_non_null(d);
	while (readdir(d))
		n++;
	closedir(d);
	return n;
}

static void connect_ahead(struct fencer *f, uint64_t epoch)
{
	unsigned idle;

	assert_int_equal(call_fencer(f, RF_FENCE_STATUS, 1, A, 0).result, RF_FENCE_OK);
	idle = count_descriptors(f->pid);
	send_fencer_request(f, RF_FENCE_EXPECT, 1, A, epoch);
	LAB_WAIT(count_descriptors(f->pid) > idle);
	/* answered when the hint is through, and without a connection */
	assert_int_equal(call_fencer(f, RF_FENCE_STATUS, 3, A, 0).error, EINVAL);
}

/* Nobody can connect any more. Not so when this machine has outlasted the connection. */
static bool evicts_on_that_connection(struct fencer *f)
{
	char away[320];
	bool evicted;

	snprintf(away, sizeof(away), "%s.away", lab.sock);
	connect_ahead(f, 1);
	assert_int_equal(rename(lab.sock, away), 0);
	evicted = call_fencer(f, RF_FENCE_EVICT, 1, A, 1).result == RF_FENCE_OK;
	assert_int_equal(rename(away, lab.sock), 0);
	return evicted;
}

static void test_expect_connects_early(void **state)
{
	struct fencer f;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	f = start_target(&lab, 1, "10000");
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	connect_ahead(&f, 1);
	assert_true(lab_stat_is(&lab, "state", "idle")); /* the hint changes nothing there */
	LAB_WAIT(evicts_on_that_connection(&f));
	/* its server is gone: another connection */
	connect_ahead(&f, 2);
	lab_stop(&lab);
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 2, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_EVICT, 1, A, 2).result, RF_FENCE_OK);
	assert_int_equal(lab_stat(&lab, "epoch"), 2);
	assert_int_equal(stop_fencer(&f), 0);
}

static void test_revoke(void **state)
{
	struct fencer f;
	struct nbd_handle *w;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	f = start_target(&lab, 1, "10000");
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), 0);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), -1);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_FAILED);
	assert_int_equal(call_fencer(&f, RF_FENCE_VERIFY, 1, A, 1).result, RF_FENCE_FAILED);
	nbd_close(w);
	stop_fencer(&f);
}

/* At join the fencer does not know the earlier incarnation; the target does. */
static void test_revoke_all(void **state)
{
	struct fencer f;
	struct rf_fence_reply r;
	struct nbd_handle *w;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 4, 1, A, RF_EPOCH_CLAIMED);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 4);
	f = start_target(&lab, 2, "10000");
	r = call_fencer(&f, RF_FENCE_REVOKE, 2, 0, 0); /* not this node's: left alone */
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), 0);
	stop_fencer(&f);
	f = start_target(&lab, 1, "10000");
	r = call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.epoch, 4);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), -1);
	nbd_close(w);
	/* a target that has just started serves nothing, but could serve it again */
	lab_stop(&lab);
	lab_slot(&lab, -1, 1, A, true);
	assert_true(lab_serve(&lab, NULL, false));
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0).result, RF_FENCE_OK);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 4));
	stop_fencer(&f);
}

/* The daemon dies: its fencer shuts what it had opened, then ends. */
static void test_daemon_gone(void **state)
{
	struct fencer f;
	struct nbd_handle *w;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	f = start_target(&lab, 1, "10000");
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	assert_int_equal(stop_fencer(&f), 0);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), -1);
	assert_true(lab_stat_is(&lab, "state", "ended"));
	nbd_close(w);
}

/* A kept connection that broke is made again by the next renewal. */
static void test_target_restart(void **state)
{
	struct fencer f;
	uint64_t refused;

	(void)state;
	assert_true(lab_resume(&lab, 0));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	f = start_target(&lab, 1, "10000");
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	assert_null(lab_open(&lab, RF_CONN_DATA, 2, B, 1));
	assert_null(lab_open(&lab, RF_CONN_DATA, 2, B, 2));
	refused = call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).refused;
	assert_int_equal(refused, 2);
	lab_stop(&lab);
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_FAILED);
	lab_slot(&lab, -1, 1, A, true);
	assert_true(lab_resume(&lab, 1));
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	assert_true(lab_stat_is(&lab, "state", "serving"));
	/* its counters begin anew, those told to the daemon go on */
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).refused, refused);
	assert_null(lab_open(&lab, RF_CONN_DATA, 2, B, 2));
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).refused, refused + 1);
	stop_fencer(&f);
}

/* A switch that a stuck write holds up is not reported as done, nor for ever. */
static void test_stuck_write_delays_evict(void **state)
{
	struct fencer f;
	struct rf_fence_reply r;
	struct nbd_handle *w;
	int done = 0;

	(void)state;
	assert_true(lab_serve(&lab, NULL, true));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	lab_hold(&lab);
	assert_true(nbd_aio_pwrite(w, block, 512, 0, NBD_NULL_COMPLETION, 0) >= 0);
	lab_wait_held(&lab);
	lab_epoch(&lab, -1, 2, 2, B, RF_EPOCH_CLAIMED);
	f = start_target(&lab, 2, "200");
	r = call_fencer(&f, RF_FENCE_EVICT, 2, B, 2);
	assert_int_equal(r.result, RF_FENCE_UNCERTAIN);
	assert_int_equal(r.error, ETIMEDOUT);
	lab_release(&lab);
	LAB_WAIT(call_fencer(&f, RF_FENCE_VERIFY, 2, B, 2).result == RF_FENCE_OK);
	assert_int_equal(call_fencer(&f, RF_FENCE_EVICT, 2, B, 2).result, RF_FENCE_OK);
	while (!done)
		done = nbd_aio_in_flight(w) == 0 || nbd_poll(w, 100) < 0;
	nbd_close(w);
	stop_fencer(&f);
}

/* A revoke does not wait for a grant that gets no answer. */
static void test_revoke_overtakes(void **state)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	struct rf_fence_reply r;
	struct fencer f;
	int silent = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)state;
	snprintf(a.sun_path, sizeof(a.sun_path), "%.107s", lab.sock);
	assert_int_equal(bind(silent, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(listen(silent, 8), 0); /* accepts, and says nothing */
	f = start_target(&lab, 1, "1500");
	send_fencer_request(&f, RF_FENCE_GRANT, 1, A, 1);
	send_fencer_request(&f, RF_FENCE_REVOKE, 1, A, 1);
	r = receive_fencer_reply(&f);
	assert_int_equal(r.verb, RF_FENCE_GRANT);
	assert_int_equal(r.error, EINTR); /* and not ETIMEDOUT */
	r = receive_fencer_reply(&f);
	assert_int_equal(r.verb, RF_FENCE_REVOKE);
	assert_int_equal(r.result, RF_FENCE_OK); /* the grant was not passed on yet */
	r = call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0);
	assert_int_equal(r.result, RF_FENCE_FAILED); /* no proof, no OK */
	close(silent);
	stop_fencer(&f);
}

/* ---- a quorum disk that went back ---- */

static uint8_t *copy_disk(size_t *bytes)
{
	uint8_t *copy;

	*bytes = lab.super.area_strides * 4096;
	copy = malloc(*bytes);
	assert_non_null(copy);
	assert_int_equal(pread(lab.area_fd[0], copy, *bytes, 0), *bytes);
	return copy;
}

static void assert_disk_rollback(const struct rf_fence_reply *r, uint64_t rules,
				 const char *disk)
{
	assert_int_equal(r->result, RF_FENCE_STALE);
	assert_int_equal(r->error, ESTALE);
	assert_int_equal(r->epoch, rules);
	assert_non_null(strstr(r->text, "epoch 100"));
	assert_non_null(strstr(r->text, disk));
	assert_non_null(
		strstr(r->text, "The disk was rolled back or holds another quorum area"));
}

/* An array snapshot, put back under a running target: the next claim comes from it. */
static void test_disk_rollback(void **state)
{
	struct fencer one, two;
	struct rf_fence_reply r;
	struct nbd_handle *w;
	uint8_t *old;
	size_t bytes;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 60, 2, B, RF_EPOCH_CLAIMED);
	old = copy_disk(&bytes);
	lab_epoch(&lab, -1, 100, 1, A, RF_EPOCH_CLAIMED);
	one = start_target(&lab, 1, "10000");
	two = start_target(&lab, 2, "10000");
	assert_int_equal(call_fencer(&one, RF_FENCE_GRANT, 1, A, 100).result, RF_FENCE_OK);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 100);
	assert_non_null(w);
	/* before: an ordinary latecomer is told so, and nothing of a disk */
	r = call_fencer(&two, RF_FENCE_EVICT, 2, B, 60);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 100);
	assert_null(strstr(r.text, "disk"));

	assert_int_equal(pwrite(lab.area_fd[0], old, bytes, 0), bytes);
	free(old);
	lab_epoch(&lab, -1, 61, 2, B, RF_EPOCH_CLAIMED);
	r = call_fencer(&two, RF_FENCE_EVICT, 2, B, 61);
	assert_disk_rollback(&r, 100, "disk has epoch 61");
	r = call_fencer(&two, RF_FENCE_GRANT, 2, B, 61);
	assert_disk_rollback(&r, 100, "disk has epoch 61");
	r = call_fencer(&two, RF_FENCE_VERIFY, 2, B, 61);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 100);
	assert_int_equal(call_fencer(&two, RF_FENCE_STATUS, 2, B, 61).epoch, 100);
	assert_int_equal(call_fencer(&two, RF_FENCE_REVOKE, 2, B, 61).result, RF_FENCE_OK);
	assert_int_equal(lab_stat(&lab, "refused_disk_behind"), 2);
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), 0); /* the target did not follow */

	/* it went back to right before: two owners of one epoch */
	lab_epoch(&lab, -1, 100, 2, B, RF_EPOCH_CLAIMED);
	r = call_fencer(&two, RF_FENCE_EVICT, 2, B, 100);
	assert_disk_rollback(&r, 100, "disk has epoch 100");
	assert_int_equal(nbd_pwrite(w, block, 512, 0, 0), 0);

	lab_epoch(&lab, -1, 101, 2, B, RF_EPOCH_CLAIMED); /* repaired above */
	assert_int_equal(call_fencer(&two, RF_FENCE_EVICT, 2, B, 101).result, RF_FENCE_OK);
	nbd_close(w);
	stop_fencer(&one);
	stop_fencer(&two);
}

/* A later claim that the target has not heard of yet rules all the same. */
static void test_superseded_on_disk(void **state)
{
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 5, 1, A, RF_EPOCH_CLAIMED);
	f = start_target(&lab, 1, "10000");
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 5).result, RF_FENCE_OK);
	lab_epoch(&lab, -1, 6, 2, B, RF_EPOCH_CLAIMED);
	lab_ballot(&lab, -1, 3, 7, 1u << RF_BALLOT_NODE_BITS | 3);
	r = call_fencer(&f, RF_FENCE_EVICT, 1, A, 6);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 6);  /* 7 is not decided: nobody must wait for it */
	lab_ballot(&lab, -1, 3, 8, 0); /* now it is */
	r = call_fencer(&f, RF_FENCE_EVICT, 1, A, 6);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 7);
	stop_fencer(&f);
}

/* One damaged ballot: no newer epoch is taken up, the one that runs goes on, and the
 * refusal is over as soon as its owner has written it again. */
static void test_corrupt_ballot(void **state)
{
	uint8_t zero[RF_RECORD_BYTES] = {0};
	struct fencer one, two;
	struct rf_fence_reply r;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	one = start_target(&lab, 1, "10000");
	assert_int_equal(call_fencer(&one, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	lab_put(&lab, -1, rf_geo_ballot(&lab.super, 0, 4), zero);
	stop_fencer(&one); /* shuts epoch 1 */
	lab_epoch(&lab, -1, 2, 2, B, RF_EPOCH_CLAIMED);
	two = start_target(&lab, 2, "10000");
	r = call_fencer(&two, RF_FENCE_EVICT, 2, B, 2);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.error, EAGAIN);
	assert_non_null(strstr(r.text, "election records"));
	lab_ballot(&lab, -1, 4, 0, 0);
	assert_int_equal(call_fencer(&two, RF_FENCE_EVICT, 2, B, 2).result, RF_FENCE_OK);
	stop_fencer(&two);
}

/* What the target could take up again stands on a disk that it cannot read. */
static void test_revoke_all_unreadable(void **state)
{
	uint8_t zero[RF_RECORD_BYTES] = {0};
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	lab_epoch(&lab, -1, 4, 1, A, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 1, A, true);
	lab_put(&lab, -1, rf_geo_region(&lab.super, 0), zero);
	assert_true(lab_serve(&lab, NULL, false));
	f = start_target(&lab, 1, "10000");
	r = call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	lab_epoch(&lab, -1, 4, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0).result, RF_FENCE_OK);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 4));
	stop_fencer(&f);
}

/* The daemon hears that its leadership cannot write any more, and why. */
static void test_lost_writes(void **state)
{
	struct medium m;
	struct rf_fence_reply r;
	struct nbd_handle *w;
	struct fencer f;

	(void)state;
	if (!medium_can_run())
		skip();
	medium_make(&m, lab.dir, LAB_DATA_BYTES, 64 << 10);
	lab.device = m.device;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	f = start_target(&lab, 1, "10000");
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 1).result, RF_FENCE_OK);
	w = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	for (uint64_t at = 0; at < LAB_DATA_BYTES; at += sizeof(block))
		assert_int_equal(nbd_pwrite(w, block, sizeof(block), at, 0), 0);
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).result, RF_FENCE_OK);
	assert_int_equal(nbd_flush(w, 0), -1);
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 1).result, RF_FENCE_OK);
	r = wait_for_fencer_event(&f, RF_FENCE_SHUT_ID, RF_FENCE_OK);
	assert_int_equal(r.epoch, 1);
	assert_non_null(strstr(r.text, "lost writes (Input/output error)"));
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_int_equal(r.can, 0);
	assert_non_null(strstr(r.text, "lost writes (Input/output error)"));
	r = call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1); /* nothing can vouch for them */
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.error, EIO);
	nbd_close(w);
	/* another one claims: it is over */
	lab_epoch(&lab, -1, 2, 2, B, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_STALE);
	lab_stop(&lab); /* no state-dir: the restart clears it */
	assert_true(lab_serve(&lab, NULL, false));
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	assert_int_equal(r.can, RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN | RF_FENCE_CAN_EXPECT |
					RF_FENCE_AT_TARGET);
	stop_fencer(&f);
	lab_stop(&lab);
	medium_remove(&m);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_driver_none),
		cmocka_unit_test(test_parameters),
		cmocka_unit_test(test_unusable_device),
		T(test_evict),
		T(test_expect_connects_early),
		T(test_revoke),
		T(test_revoke_all),
		T(test_daemon_gone),
		T(test_target_restart),
		T(test_stuck_write_delays_evict),
		T(test_revoke_overtakes),
		T(test_disk_rollback),
		T(test_superseded_on_disk),
		T(test_corrupt_ballot),
		T(test_revoke_all_unreadable),
		T(test_lost_writes),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
