/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the daemon's metrics (ringfence/metrics.h) to the Prometheus text format. */
#include <inttypes.h>
#include <stdlib.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/text.h"
#include "prometheus.h"
#include "tool.h"

/*
 * Limits the number of metric rows that are accepted from the daemon. Even the maximum number
 * of areas and volumes produces fewer rows.
 */
#define ROWS_MAX 262144u

struct metric_family {
	const char *name;
	char kind, scope;
	const char *label, *label2, *help;
};

static const struct metric_family metric_families[RF_METRIC_COUNT] = {
#define KIND_c 'c'
#define KIND_g 'g'
#define KIND_t 't'
#define KIND_h 'h'
#define OF_d 'd'
#define OF_a 'a'
#define OF_p 'p'
#define OF_v 'v'
#define OF_n 'n'
#define OF_k 'k'
#define OF_s 's'
#define FAMILY(id, name, kind, of, label, label2, help) \
	[RF_METRIC_##id] = {name, KIND_##kind, OF_##of, label, label2, help},
	RF_METRICS(FAMILY)
#undef FAMILY
};

static void on_metric_row(void *arg, const union rf_ctl_packet *packet)
{
	struct metric_rows *p = arg;

	if (packet->h.kind != RF_CTL_ROW_METRIC || packet->metric.metric >= RF_METRIC_COUNT ||
	    p->count == ROWS_MAX)
		return;
	if (p->count == p->capacity) {
		p->capacity = p->capacity ? 2 * p->capacity : 256;
		p->row = check_alloc(reallocarray(p->row, p->capacity, sizeof(*p->row)));
	}
	p->row[p->count++] = packet->metric;
}

int prometheus_query(struct metric_rows *p, bool quiet)
{
	struct rf_ctl_request request = {.verb = RF_CTL_METRICS};

	*p = (struct metric_rows){0};
	return quiet ? control_query_quiet(&request, on_metric_row, p)
		     : control_query(&request, on_metric_row, p);
}

void prometheus_free(struct metric_rows *p)
{
	free(p->row);
	*p = (struct metric_rows){0};
}

static void print_label(FILE *out, bool *first, const char *name, const char *bytes)
{
	char text[RF_NAME_BYTES + RF_METRIC_LABEL_BYTES];
	const char *value = text;

	if (!*name)
		return;
	snprintf(text, sizeof(text), "%.*s", (int)sizeof(text) - 1, bytes);
	rf_utf8_sanitize(text);
	fprintf(out, "%s%s=\"", *first ? "{" : ",", name);
	*first = false;
	for (; *value; value++) {
		if (*value == '\n')
			fputs("\\n", out);
		else if (*value == '"' || *value == '\\')
			fprintf(out, "\\%c", *value);
		else
			fputc(*value, out);
	}
	fputc('"', out);
}

/*
 * Prints the opening brace and the labels of a sample, but not the closing brace. Returns true
 * if the sample has no labels and nothing was printed.
 */
static bool print_labels(FILE *out, const struct metric_family *f,
			 const struct rf_ctl_metric *r)
{
	char text[12];
	bool first = true;

	if (f->scope != 'd' && f->scope != 'v' && f->scope != 's')
		print_label(out, &first, "area", rf_uuid_hex(r->area));
	if (f->scope == 'p' || f->scope == 'n') {
		snprintf(text, sizeof(text), "%u", r->node);
		print_label(out, &first, "node", text);
	}
	if (f->scope == 'v' || f->scope == 'n' || f->scope == 's')
		print_label(out, &first, "volume", r->volume);
	if (f->scope == 's')
		print_label(out, &first, "service", (const char *)r->bucket);
	if (f->scope == 'k')
		print_label(out, &first, "device", r->volume);
	print_label(out, &first, f->label, r->label);
	print_label(out, &first, f->label2, r->label2);
	return first;
}

static void print_seconds(FILE *out, int64_t ns)
{
	uint64_t size = ns < 0 ? -(uint64_t)ns : (uint64_t)ns;

	fprintf(out, "%s%" PRIu64 ".%09" PRIu64 "\n", ns < 0 ? "-" : "", size / 1000000000,
		size % 1000000000);
}

static void print_bucket(FILE *out, const struct metric_family *f,
			 const struct rf_ctl_metric *r, const char *bound, uint64_t count)
{
	bool first;

	fprintf(out, "ringfence_%s_bucket", f->name);
	first = print_labels(out, f, r);
	print_label(out, &first, "le", bound);
	fprintf(out, "} %" PRIu64 "\n", count);
}

static void print_histogram(FILE *out, const struct metric_family *f,
			    const struct rf_ctl_metric *r)
{
	static const uint64_t bounds_us[] = {RF_METRIC_BOUNDS_US};
	uint64_t count = 0;
	char bound[24];

	for (unsigned i = 0; i < RF_METRIC_BOUNDS; i++) {
		count += r->bucket[i];
		snprintf(bound, sizeof(bound), "%g", (double)bounds_us[i] / 1e6);
		print_bucket(out, f, r, bound, count);
	}
	count += r->bucket[RF_METRIC_BOUNDS];
	print_bucket(out, f, r, "+Inf", count);
	fprintf(out, "ringfence_%s_sum", f->name);
	fputs(print_labels(out, f, r) ? " " : "} ", out);
	print_seconds(out, (int64_t)r->sum_ns);
	fprintf(out, "ringfence_%s_count", f->name);
	fputs(print_labels(out, f, r) ? " " : "} ", out);
	fprintf(out, "%" PRIu64 "\n", count);
}

static void print_sample(FILE *out, const struct metric_family *f,
			 const struct rf_ctl_metric *r)
{
	if (f->kind == 'h') {
		print_histogram(out, f, r);
		return;
	}
	fprintf(out, "ringfence_%s", f->name);
	fputs(print_labels(out, f, r) ? " " : "} ", out);
	if (f->kind == 't')
		print_seconds(out, r->value);
	else
		fprintf(out, "%" PRIu64 "\n", (uint64_t)r->value);
}

static void print_metric_family(FILE *out, const struct metric_rows *p, unsigned metric)
{
	const struct metric_family *f = &metric_families[metric];
	bool has_header = false;

	for (unsigned i = 0; i < p->count; i++) {
		if (p->row[i].metric != metric)
			continue;
		if (!has_header)
			fprintf(out, "# HELP ringfence_%s %s\n# TYPE ringfence_%s %s\n",
				f->name, f->help, f->name,
				f->kind == 'h'   ? "histogram"
				: f->kind == 'c' ? "counter"
						 : "gauge");
		has_header = true;
		print_sample(out, f, &p->row[i]);
	}
}

void prometheus_print(const struct metric_rows *p, FILE *out)
{
	for (unsigned m = 0; m < RF_METRIC_COUNT; m++)
		print_metric_family(out, p, m);
}
