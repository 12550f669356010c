/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Maintains the list of problems that `ringfence verify` has found. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/tool.h"
#include "verify.h"

void findings_init(struct findings *f)
{
	memset(f, 0, sizeof(*f));
	f->list = check_alloc(calloc(FINDINGS_MAX, sizeof(*f->list)));
}

void finding_add(struct findings *out, const struct disk_set *set, enum severity severity,
		 int disk, const struct record *r, const char *advice, const char *fmt, ...)
{
	struct finding *f;
	va_list ap;

	out->total[severity]++;
	if (out->count == FINDINGS_MAX)
		return;
	f = &out->list[out->count++];
	*f = (struct finding){.severity = severity,
			      .disk = disk,
			      .offset_bytes = UINT64_MAX,
			      .advice = advice};
	if (disk >= 0)
		f->path = set->disk[disk].path;
	if (r) {
		record_name(f->record, r);
		f->offset_bytes = set->disk[disk < 0 ? 0 : disk].base_bytes + r->offset_bytes;
	}
	va_start(ap, fmt);
	vsnprintf(f->problem, sizeof(f->problem), fmt, ap);
	va_end(ap);
}

static bool is_same_finding(const struct finding *a, const struct finding *b)
{
	return a->disk == b->disk && a->offset_bytes == b->offset_bytes &&
	       !strcmp(a->problem, b->problem);
}

void findings_keep_common(struct findings *now, const struct findings *before)
{
	unsigned i, j, kept = 0;

	if (now->count == FINDINGS_MAX)
		return;
	for (i = 0; i < now->count; i++) {
		for (j = 0;
		     j < before->count && !is_same_finding(&now->list[i], &before->list[j]);
		     j++)
			;
		if (j < before->count)
			now->list[kept++] = now->list[i];
		else
			now->total[now->list[i].severity]--;
	}
	now->count = kept;
}

void findings_append(struct findings *to, const struct findings *from)
{
	for (unsigned i = 0; i < from->count && to->count < FINDINGS_MAX; i++) {
		to->list[to->count++] = from->list[i];
		to->total[from->list[i].severity]++;
	}
}
