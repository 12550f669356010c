/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines the parts, the gateways and the progress of a service, about once per second. */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_OBSERVE_H
#define RF_DAEMON_SUPERVISOR_TASKS_OBSERVE_H

#include "task.h"

/* `text` describes the lowest part that does not work. */
void observe_service(const struct task_context *c, const struct task_request *q,
		     struct observation *o, char text[RF_SERVICE_ERROR_BYTES]);

#endif
