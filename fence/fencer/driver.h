/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the interface between the fencer and a fence driver. The fencer owns the socket to
 * the daemon (fence.h) and serves one request at a time. A driver may block, but only for a
 * limited time.
 */
#ifndef RF_FENCE_FENCER_DRIVER_H
#define RF_FENCE_FENCER_DRIVER_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/drivers.h"
#include "ringfence/fence.h"

enum rf_device_presence {
	RF_DEVICE_PRESENT,
	RF_DEVICE_UNREACHABLE, /* No path of the device responds. */
	RF_DEVICE_DEFERRED,    /* This node leads, but has not fenced the device yet. */
};

struct rf_driver {
	const char *name;
	const char *help; /* This help text lists the driver's parameters, one on each line. */
	uint32_t can;     /* `can` holds the driver's RF_FENCE_CAN_* capability bits. */
	/*
	 * Create the driver's state without opening anything that can block. `params` is a
	 * NULL-terminated list of KEY=VALUE strings that outlive the driver. An unknown key is
	 * an error. Returns 0 and sets `*state`, or returns -errno with a message in `err`.
	 */
	int (*start)(void **state, char *const *params, char *err, size_t err_bytes);
	/*
	 * Do the part of the driver's initialization that may block. This optional callback
	 * runs once, before the first request. Before the call, the fencer reports to the
	 * daemon that the driver is still starting (HELLO with the result BUSY). A second HELLO
	 * later reports whether the driver is usable, as `get_caps` or `read_event` indicates.
	 */
	void (*begin)(void *state);
	/* Do background work. This optional callback runs after each reply to a STATUS request.
	 */
	void (*maintain)(void *state);
	/*
	 * Return the RF_FENCE_CAN_* bits that the driver supports with the actual device. If
	 * the device restricts the driver, store the reason in `text`. This optional callback
	 * runs after `begin` and after each STATUS request. The fencer reports any change to
	 * the daemon.
	 */
	uint32_t (*get_caps)(void *state, char *text, size_t bytes);
	/*
	 * Return an ID of the device or server that enforces the fence, or 0 if it is unknown.
	 * This optional callback runs after each call of `get_caps` and must not block.
	 */
	uint64_t (*get_identity)(void *state);
	/* True if callbacks for different devices of a volume may run at the same time. */
	bool is_concurrent;
	/*
	 * A driver that accepts the parameter missing-devices= implements these two callbacks
	 * for one device (multi_device.h). `defer` makes the driver fence the device for
	 * `epoch` as soon as the device responds. Epoch 0 cancels that.
	 */
	enum rf_device_presence (*get_presence)(void *state);
	void (*defer)(void *state, uint64_t epoch);
	/*
	 * Prepare for an EVICT request (fence the previous leader) that is likely to arrive
	 * soon. Drivers with RF_FENCE_CAN_EXPECT must implement this callback.
	 */
	void (*expect)(void *state, const struct rf_fence_request *request);
	/*
	 * Record a confirmation of the epoch (RF_FENCE_CONFIRM) without blocking. Drivers with
	 * RF_FENCE_CAN_CONFIRM must implement this callback.
	 */
	void (*confirm)(void *state, const struct rf_fence_request *request);
	/* Record the lease deadline of a FLUSH request. This optional callback must not block.
	 */
	void (*set_deadline)(void *state, const struct rf_fence_request *request);
	/*
	 * Execute a request of the daemon and store the outcome in `reply`. On entry, `reply`
	 * has the result FAILED and the epoch of the request.
	 */
	void (*serve)(void *state, const struct rf_fence_request *request,
		      struct rf_fence_reply *reply);
	/*
	 * These two optional callbacks report events, such as a fence that closes by itself.
	 * `event_fd` returns a descriptor that becomes readable when an event may have
	 * occurred. `read_event` then returns true if it has filled in `reply` for the daemon:
	 * - If the fence has closed, it sets the epoch and the text (SHUT in fence.h).
	 * - If the capabilities have changed, it sets the ID, the result and the capabilities
	 *   (HELLO in fence.h).
	 */
	int (*event_fd)(void *state);
	bool (*read_event)(void *state, struct rf_fence_reply *reply);
	/*
	 * End this node's write access for the current epoch within a few seconds, and free the
	 * driver's state. This callback runs after the daemon has exited.
	 */
	void (*stop)(void *state);
	/*
	 * Create or remove the volume's device without a daemon. These optional callbacks
	 * return 0 or -errno, with a message in reply->text. -EBUSY means that the device is in
	 * use.
	 */
	int (*attach)(char *const *params, struct rf_fence_reply *reply);
	int (*detach)(char *const *params, struct rf_fence_reply *reply);
	/*
	 * Test the device for `ringfence doctor`. This optional callback prints one line for
	 * each finding, with three tab-separated fields: PASS, WARN, FAIL or SKIP, the text,
	 * and the advice. Returns 0, or -errno with a message in reply->text.
	 */
	int (*examine)(char *const *params, struct rf_fence_reply *reply);
};

/* Declare each driver that ringfence/drivers.h lists, and a constant with its capabilities. */
#define RF_DRIVER_DECLARE(driver, word, can, ...)         \
	extern const struct rf_driver rf_driver_##driver; \
	enum { rf_can_##driver = (can) };
RF_DRIVERS(RF_DRIVER_DECLARE)

/*
 * Return true if a REVOKE is queued behind the current request, or if the daemon has exited. A
 * driver that waits should also poll RF_FENCE_FD, and abandon a GRANT or VERIFY when this
 * returns true.
 */
bool rf_fencer_has_urgent_request(void);
/* Return true if a request other than CONFIRM is queued, which interrupts background work. */
bool rf_fencer_has_request(void);

/* Return the monotonic clock in milliseconds, for timeouts. */
uint64_t rf_fencer_now_ms(void);

/* Format the text of a reply, and truncate it if it does not fit. */
void rf_reply_set_text(struct rf_fence_reply *reply, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

#endif
