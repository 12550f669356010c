/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps the lockspace of a VG onto a session of a pool. A resource becomes the persistent lock
 * lvm/VG/RESOURCE. Each host that has started the VG also shares the lock lvm/VG/started.
 *
 * lvmlockd uses each lockspace from a single thread. Functions that return int return 0 or a
 * negative errno, and log the cause of an error.
 */
#ifndef RF_TOOLS_LVM_LOCKSPACE_H
#define RF_TOOLS_LVM_LOCKSPACE_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "devices.h"

/* Describes the pool that contains a VG. */
struct lvm_binding {
	char pool[64];
	uint8_t pool_uuid[16];
	struct lvm_id vg;
	char vg_name[LVM_NAME_BYTES]; /* The name of a lockspace can have only a part of it. */
};

/*
 * An LV lock of a previous lvmlockd. The running lvmlockd does not know it, so the library
 * holds it until the LV is deactivated. `lvmlockd --adopt 1` is no substitute, because it
 * misses thin pools, takes a second for each lock in 2.03.16, and hangs in 2.03.31.
 */
struct lvm_inherited_lock {
	char resource[SL_NAME_BYTES + 1];
	struct lvm_id lv;
	enum ringfence_mode mode;
	bool was_active;   /* If false, a running command may still be about to activate the LV.
			    */
	bool is_requested; /* The running lvmlockd also holds the lock now. */
};

struct lvm_lockspace {
	LIST_ENTRY(lvm_lockspace) link;
	char name[SL_NAME_BYTES + 1]; /* "lvm_" and the name of the VG. */
	const char *vg_name;
	char prefix[SL_NAME_BYTES + sizeof("lvm//")]; /* The start of each lock's name. */
	uint64_t host_id; /* LVM's host ID. The pool identifies hosts by node ID instead. */
	struct lvm_binding binding;
	struct lvm_pv_proof proof;
	struct ringfence_pool *session;
	struct ringfence_holder conflict; /* The holder that caused the last -EAGAIN. */
	int lock_lv; /* Keeps the lvmlock LV active, by which the monitor finds the VG. */
	pthread_mutex_t mutex; /* Protects the inherited locks. */
	struct lvm_inherited_lock *inherited;
	atomic_int inherited_count;
	pthread_t sweeper; /* Releases inherited locks, and exits when none is left. */
	atomic_bool is_stopping;
};

/* Works like ringfence_pool_list(). */
int lvm_list_pools(struct ringfence_pool_info **pools);
/* Finds the pool below the lvmlock LV at `path`, and checks that LVM can use that pool now. */
int lvm_binding_find(const char *path, struct lvm_binding *binding);

int lvm_lockspace_start(const struct sl_lockspace *space, const struct lvm_binding *binding);
void lvm_lockspace_stop(struct lvm_lockspace *ls);
/* Returns the lockspace, or NULL if this process has not started it. */
struct lvm_lockspace *lvm_lockspace_find(const char *name);
/* Returns true if no other host has started the VG. Failed hosts are evicted first. */
bool lvm_lockspace_is_sole_member(struct lvm_lockspace *ls);

/* Checks that an LV can be activated safely. The check passes for any other resource. */
int lvm_lockspace_check_lv(struct lvm_lockspace *ls, const char *resource);
/* Acquires, converts or releases a lock. Returns -EAGAIN if another host holds it. */
int lvm_lockspace_set_mode(struct lvm_lockspace *ls, const char *resource,
			   enum ringfence_mode mode);

/* Each VG that the monitor must start has an empty file named POOL@VG in this directory. */
#define LVM_PENDING_DIRECTORY "/run/ringfence-lvm"
bool lvm_pending_add(const char *pool, const char *vg);

#endif
