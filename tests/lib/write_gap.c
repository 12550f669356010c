/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-gap reads the logs of the writers to measure how long no node could write.
 *
 *   rf-gap --after NS LOG...     Print "epoch=E node=N ms=X" for the first accepted write of
 *                                a newer epoch after the CLOCK_BOOTTIME value NS. Exit with 1
 *                                if there is none yet.
 *   rf-gap --newer EPOCH LOG...  Print the first epoch after EPOCH that wrote, without "ms".
 *                                Use this option if the writers have different clocks.
 *   rf-gap --newest LOG...       Print the newest epoch that wrote, or 0 if there is none.
 *   rf-gap --changes LOG...      Print one line for each epoch that wrote after another one.
 *   rf-gap --last LOG...         Print the CLOCK_BOOTTIME at which the last accepted write
 *                                ended.
 *   rf-gap --pause LOG...        Print the longest time between two accepted writes of one
 *                                epoch, in milliseconds.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "stamp.h"

/* A span holds the completion times of the first and last accepted write of one epoch. */
struct span {
	uint64_t epoch, first_ns, last_ns;
	uint32_t node;
};

static struct span *span;
static size_t spans;
static uint64_t after_ns, pause_ns;
/* This is the newest epoch that had written by the time after_ns. */
static uint64_t before_epoch;

static struct span *get_epoch_span(uint64_t epoch)
{
	for (size_t i = spans; i-- > 0;)
		if (span[i].epoch == epoch)
			return &span[i];
	span = realloc(span, (spans + 1) * sizeof(*span));
	if (!span)
		exit(2);
	span[spans] = (struct span){.epoch = epoch};
	return &span[spans++];
}

static int by_epoch(const void *a, const void *b)
{
	uint64_t x = ((const struct span *)a)->epoch, y = ((const struct span *)b)->epoch;

	return (x > y) - (x < y);
}

static void add_log_entry(const struct entry *e)
{
	struct span *s;

	if (e->outcome != WROTE)
		return;
	s = get_epoch_span(e->epoch);
	if (!s->first_ns || e->ended_ns < s->first_ns)
		s->first_ns = e->ended_ns;
	if (s->last_ns && e->ended_ns > s->last_ns + pause_ns)
		pause_ns = e->ended_ns - s->last_ns;
	if (e->ended_ns > s->last_ns)
		s->last_ns = e->ended_ns;
	s->node = e->node;
	if (after_ns && e->ended_ns <= after_ns && e->epoch > before_epoch)
		before_epoch = e->epoch;
}

static void load_writer_log(const char *path)
{
	struct entry e;
	FILE *f = fopen(path, "re");

	if (!f && errno == ENOENT)
		return; /* A writer that never wrote has no log. */
	if (!f) {
		fprintf(stderr, "rf-gap: %s: %s\n", path, strerror(errno));
		exit(2);
	}
	while (fread(&e, sizeof(e), 1, f) == 1)
		add_log_entry(&e);
	fclose(f);
}

static int print_after(void)
{
	for (size_t i = 0; i < spans; i++) {
		if (span[i].epoch <= before_epoch)
			continue;
		printf("epoch=%" PRIu64 " node=%u", span[i].epoch, span[i].node);
		if (after_ns)
			printf(" ms=%.1f", (double)(span[i].first_ns - after_ns) / 1e6);
		puts("");
		return 0;
	}
	return 1;
}

static int print_changes(void)
{
	for (size_t i = 1; i < spans; i++) {
		const struct span *now = &span[i], *prev = now - 1;

		printf("epoch=%" PRIu64 " node=%u prev_epoch=%" PRIu64
		       " prev_node=%u ms=%.1f\n",
		       now->epoch, now->node, prev->epoch, prev->node,
		       ((double)now->first_ns - (double)prev->last_ns) / 1e6);
	}
	return 0;
}

static int print_last(void)
{
	uint64_t last = 0;

	for (size_t i = 0; i < spans; i++)
		if (span[i].last_ns > last)
			last = span[i].last_ns;
	printf("%" PRIu64 "\n", last);
	return last == 0;
}

static int print_newest(void)
{
	printf("%" PRIu64 "\n", spans ? span[spans - 1].epoch : 0);
	return 0;
}

int main(int argc, char **argv)
{
	const char *verb = argc > 1 ? argv[1] : "";
	bool after = argc > 3 && !strcmp(verb, "--after");
	bool newer = argc > 3 && !strcmp(verb, "--newer");
	int first = after || newer ? 3 : 2;

	if (after)
		after_ns = strtoull(argv[2], NULL, 10);
	if (newer)
		before_epoch = strtoull(argv[2], NULL, 10);
	for (int i = first; i < argc; i++)
		load_writer_log(argv[i]);
	if (spans)
		qsort(span, spans, sizeof(*span), by_epoch);
	if (after || newer)
		return print_after();
	if (argc > 2 && !strcmp(verb, "--newest"))
		return print_newest();
	if (argc > 2 && !strcmp(verb, "--changes"))
		return print_changes();
	if (argc > 2 && !strcmp(verb, "--last"))
		return print_last();
	if (argc > 2 && !strcmp(verb, "--pause"))
		return printf("%.1f\n", (double)pause_ns / 1e6) < 0;
	fprintf(stderr, "usage: rf-gap --after NS | --newer EPOCH | --newest | --changes | "
			"--last | --pause LOG...\n");
	return 64;
}
