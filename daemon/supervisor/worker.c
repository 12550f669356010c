/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts workers and exchanges their packets. See worker.h. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "worker.h"
#include "ringfence/error.h"

/* The process exits when the supervisor does, but not in the middle of a task. */
[[noreturn]] static void serve_tasks(const struct task_context *context)
{
	static struct task_reply reply;
	struct task_request request;
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	fcntl(RF_CHILD_FD, F_SETFD, FD_CLOEXEC);
	unsetenv("NOTIFY_SOCKET");
	while (recv(RF_CHILD_FD, &request, sizeof(request), 0) == sizeof(request))
		send(RF_CHILD_FD, &reply, task_run(context, &request, &reply), MSG_NOSIGNAL);
	_exit(0);
}

static void fail_task(struct worker *w, const char *cause)
{
	w->has_reply = true;
	w->reply.has_died = true;
	w->reply.result = RF_STEP_FAILED;
	snprintf(w->reply.text, sizeof(w->reply.text),
		 "A worker process of ringfence-supervisor has failed: %s.", cause);
	supervisor.has_news = true;
}

static int on_worker_exit(sd_event_source *source, const siginfo_t *info, void *unused)
{
	(void)info;
	(void)unused;
	sd_event_source_unref(source);
	return 0;
}

/* The ID cannot have been reused, because only the source that is added here reaps it. */
static void end_worker_process(struct worker *w)
{
	sd_event_source *reaper;

	if (!w->source)
		return;
	w->source = sd_event_source_disable_unref(w->source);
	kill(w->pid, SIGKILL);
	sd_event_add_child(supervisor.loop, &reaper, w->pid, WEXITED, on_worker_exit, NULL);
}

static int on_worker_packet(sd_event_source *source, int fd, uint32_t events, void *worker)
{
	struct worker *w = worker;

	(void)source;
	(void)events;
	if (w->task && !w->has_reply &&
	    recv(fd, &w->reply, sizeof(w->reply), MSG_DONTWAIT) > 0) {
		supervisor.has_news = w->has_reply = true;
		return 0;
	}
	end_worker_process(w);
	if (w->task && !w->has_reply)
		fail_task(w, "it was killed");
	return 0;
}

bool worker_spawn(struct worker *w, const char *name, const struct task_context *context)
{
	int fds[2];

	if (w->source)
		return true;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds))
		return false;
	w->pid = rf_fork(&(struct rf_child){
		.name = name, .fds = RF_STREAMS_AND(fds[1]), .closes_other_fds = true});
	if (!w->pid)
		serve_tasks(context);
	close(fds[1]);
	if (w->pid < 0) {
		close(fds[0]);
		return false;
	}
	sd_event_add_io(supervisor.loop, &w->source, fds[0], EPOLLIN, on_worker_packet, w);
	sd_event_source_set_io_fd_own(require_memory(w->source), true);
	return true;
}

void worker_submit(struct worker *w, const char *name, const struct task_context *context,
		   const struct task_request *request)
{
	w->task = request->kind;
	w->start_ms = supervisor.now_ms;
	if (worker_spawn(w, name, context) &&
	    send(sd_event_source_get_io_fd(w->source), request, sizeof(*request),
		 MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
		return;
	fail_task(w, rf_error_text(errno));
	end_worker_process(w);
}

enum task_kind worker_collect(struct worker *w)
{
	const enum task_kind task = w->has_reply ? w->task : TASK_NONE;

	if (task) {
		w->task = TASK_NONE;
		w->has_reply = false;
	}
	return task;
}

void worker_kill(struct worker *w)
{
	end_worker_process(w);
	w->task = TASK_NONE;
	w->has_reply = false;
}
