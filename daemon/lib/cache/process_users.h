/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches /proc for the processes that have a device open. Only users.c uses this header. */
#ifndef RF_DAEMON_LIB_CACHE_PROCESS_USERS_H
#define RF_DAEMON_LIB_CACHE_PROCESS_USERS_H

#include "users.h"

struct rf_searched_nodes {
	const struct rf_user_search *search;
	struct rf_searched_node {
		mode_t type; /* S_IFBLK or S_IFCHR. */
		dev_t number;
		char name[128];
		unsigned stacked;    /* Counts the devices that have this one open. */
		bool has_count;      /* The kernel counts the openers. */
		bool has_named_user; /* A filesystem, swap space or writer has been found. */
		pid_t last_writer, last_reader; /* The processes that were reported last. */
	} *node;
	size_t count;
	bool suspects_sockets; /* See `includes_sockets` in struct rf_user_search. */
	bool counts_readers;   /* The search prepares rf_count_readers(). */
	/* One descriptor for each read-only open file of a device with `has_count`. */
	struct rf_descriptor_list {
		struct rf_task_descriptor {
			pid_t process, task;
			int fd;
			dev_t number; /* A searched device that the process has open, or 0. */
		} *descriptor;
		size_t count;
	} readers;
};

#define rf_each_searched_node(list, n) \
	for (struct rf_searched_node *n = (list)->node; n < (list)->node + (list)->count; n++)

/* Returns the entry of a device, or NULL. */
struct rf_searched_node *rf_searched_nodes_find(const struct rf_searched_nodes *nodes,
						mode_t type, dev_t number);
void rf_searched_nodes_free(struct rf_searched_nodes *nodes);

/* The text of the user consists of `how` and its name. A result other than 0 ends the search.
 */
typedef int rf_process_visitor(const struct rf_user *user, const char *how, void *ctx);
/*
 * Searches all descriptors, shared mappings and io_uring instances. Returns 0, or -errno if a
 * process that the caller may inspect could not be read.
 */
[[nodiscard]] int rf_search_processes(struct rf_searched_nodes *nodes,
				      rf_process_visitor *visit, void *ctx);
/* Returns the number of read-only opens of a device that were found and that still exist. */
unsigned rf_count_readers(const struct rf_searched_nodes *nodes,
			  const struct rf_searched_node *node);

#endif
