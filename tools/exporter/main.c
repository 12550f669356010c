/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence-exporter serves the daemon's metrics and leader state over HTTP, for Prometheus and
 * load balancers. It is a separate process, so that untrusted network input never reaches the
 * daemon. It queries the daemon for each request, and strictly limits threads, connections and
 * request times.
 */
#include <arpa/inet.h>
#include <getopt.h>
#include <microhttpd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_limit.h"
#include "tools/common/prometheus.h"
#include "tools/common/tool.h"

#define DEFAULT_LISTEN_ADDRESS "127.0.0.1:9847"
/*
 * The number of threads that serve HTTP requests. Several are needed, because each request
 * queries ringfenced and waits up to one second if the daemon hangs.
 */
#define HTTP_THREADS 4u
#define IDLE_TIMEOUT_S 5u

struct http_response {
	unsigned status;
	const char *type;
	char *text; /* The response body, allocated with malloc(). */
	size_t bytes;
};

#define CONTENT_TYPE_TEXT "text/plain; charset=utf-8"

static void set_response(struct http_response *a, unsigned status, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vasprintf(&a->text, fmt, ap);
	va_end(ap);
	if (n < 0)
		a->text = NULL;
	a->bytes = n < 0 ? 0 : (size_t)n;
	a->status = status;
	a->type = CONTENT_TYPE_TEXT;
}

static void set_unreachable_response(struct http_response *a, int code)
{
	set_response(a, MHD_HTTP_SERVICE_UNAVAILABLE,
		     code == RF_EXIT_PERMISSION
			     ? "Permission denied: ringfence-exporter cannot open the control "
			       "socket. Add its user to the group of the socket.\n"
			     : "ringfenced is not responding. Run `systemctl status "
			       "ringfenced` on this host.\n");
}

static void handle_metrics_request(struct http_response *a)
{
	struct metric_rows p;
	int rc = prometheus_query(&p, true);
	FILE *f = rc ? NULL : open_memstream(&a->text, &a->bytes);

	if (f) {
		prometheus_print(&p, f);
		fclose(f);
		a->status = MHD_HTTP_OK;
		a->type = "text/plain; version=0.0.4; charset=utf-8";
	} else {
		set_unreachable_response(a, rc);
	}
	prometheus_free(&p);
}

/*
 * Respond with status 200 only if the daemon reports that this node leads the volume and has a
 * valid lease.
 */
static void handle_leader_request(struct http_response *a, const char *name)
{
	struct rf_ctl_lease lease;
	int rc = strlen(name) < RF_NAME_BYTES ? control_get_lease(name, &lease, true)
					      : RF_EXIT_NO_SUCH;

	if (rc == RF_EXIT_NO_SUCH)
		set_response(a, MHD_HTTP_NOT_FOUND,
			     "The volume is not configured on this host.\n");
	else if (rc)
		set_unreachable_response(a, rc);
	else if (lease.role == RF_ROLE_ACTIVE && lease.lease_left_ms > 0)
		set_response(a, MHD_HTTP_OK, "leader epoch=%llu\n",
			     (unsigned long long)lease.epoch);
	else
		set_response(a, MHD_HTTP_SERVICE_UNAVAILABLE,
			     "not leader: node=%u epoch=%llu\n", lease.owner,
			     (unsigned long long)lease.epoch);
}

static void route_http_request(struct http_response *a, const char *method, const char *url)
{
	if (strcmp(method, "GET") && strcmp(method, "HEAD"))
		set_response(a, MHD_HTTP_METHOD_NOT_ALLOWED,
			     "Method not allowed. Use GET or HEAD.\n");
	else if (!strcmp(url, "/metrics"))
		handle_metrics_request(a);
	else if (!strncmp(url, "/leader/", 8) && url[8])
		handle_leader_request(a, url + 8);
	else if (!strcmp(url, "/"))
		set_response(a, MHD_HTTP_OK, "/metrics\n/leader/VOLUME\n");
	else
		set_response(a, MHD_HTTP_NOT_FOUND,
			     "Not found. Use /metrics or /leader/VOLUME.\n");
}

static enum MHD_Result on_http_request(void *arg, struct MHD_Connection *c, const char *url,
				       const char *method, const char *version,
				       const char *upload, size_t *upload_bytes, void **state)
{
	struct MHD_Response *r;
	struct http_response a = {0};
	enum MHD_Result rc;

	(void)arg;
	(void)version;
	(void)upload;
	if (*upload_bytes) { /* Discard any request body. */
		*upload_bytes = 0;
		return MHD_YES;
	}
	/*
	 * libmicrohttpd calls this handler at least twice for each HTTP request. The first call
	 * delivers only the request headers, so the response is queued in a later call.
	 */
	if (!*state) {
		*state = &tool;
		return MHD_YES;
	}
	route_http_request(&a, method, url);
	if (!a.text)
		return MHD_NO;
	r = MHD_create_response_from_buffer(a.bytes, a.text, MHD_RESPMEM_MUST_FREE);
	if (!r) {
		free(a.text);
		return MHD_NO;
	}
	MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE, a.type);
	MHD_add_response_header(r, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	rc = MHD_queue_response(c, a.status, r);
	MHD_destroy_response(r);
	return rc;
}

/*
 * Decode a URL, unless it contains %00. A decoded NUL would truncate the path, whereas the
 * undecoded path matches no resource.
 */
static size_t unescape_url(void *arg, struct MHD_Connection *c, char *text)
{
	(void)arg;
	(void)c;
	return strstr(text, "%00") ? strlen(text) : MHD_http_unescape(text);
}

static void print_exporter_usage(FILE *f)
{
	fputs("Usage: ringfence-exporter [--listen ADDRESS:PORT] [--socket PATH]\n"
	      "Serve the metrics of ringfenced over HTTP. /metrics is for Prometheus.\n"
	      "/leader/VOLUME is for load balancers and returns 200 while this host leads the\n"
	      "volume, otherwise 503.\n"
	      "\n"
	      "  -l, --listen ADDRESS:PORT  Listen on this address, such as [::1]:9847 for\n"
	      "                             IPv6 (default " DEFAULT_LISTEN_ADDRESS ")\n"
	      "  -s, --socket PATH          Connect to this control socket\n"
	      "                             (default " RF_CTL_PATH ")\n"
	      "  -h, --help                 Show this help\n"
	      "  -V, --version              Show the version\n",
	      f);
}

union listen_address {
	struct sockaddr sa;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

static bool parse_port(const char *text, in_port_t *port)
{
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	*port = htons((uint16_t)n);
	return *text >= '0' && *text <= '9' && !*end && n <= 65535;
}

/*
 * Parse ADDRESS:PORT or [ADDRESS]:PORT with a numeric address and port. Returns false if the
 * text is invalid.
 */
static bool parse_listen_address(const char *text, union listen_address *a)
{
	char copy[64], *colon, *host = copy;

	memset(a, 0, sizeof(*a));
	if ((size_t)snprintf(copy, sizeof(copy), "%s", text) >= sizeof(copy))
		return false;
	colon = strrchr(copy, ':');
	if (!colon || colon == copy)
		return false;
	*colon = 0;
	if (*host != '[') {
		a->in.sin_family = AF_INET;
		return inet_pton(AF_INET, host, &a->in.sin_addr) == 1 &&
		       parse_port(colon + 1, &a->in.sin_port);
	}
	host++;
	if (colon[-1] != ']')
		return false;
	colon[-1] = 0;
	a->in6.sin6_family = AF_INET6;
	return inet_pton(AF_INET6, host, &a->in6.sin6_addr) == 1 &&
	       parse_port(colon + 1, &a->in6.sin6_port);
}

static const char *parse_exporter_options(int argc, char **argv)
{
	static const struct option options[] = {
		{"listen", required_argument, NULL, 'l'},
		{"socket", required_argument, NULL, 's'},
		{"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'},
		{NULL, 0, NULL, 0},
	};
	const char *listen = DEFAULT_LISTEN_ADDRESS;
	int c;

	while ((c = getopt_long(argc, argv, "l:s:hV", options, NULL)) != -1) {
		if (c == 'l') {
			listen = optarg;
		} else if (c == 's') {
			tool.socket = optarg;
		} else if (c == 'h') {
			print_exporter_usage(stdout);
			exit(RF_EXIT_YES);
		} else if (c == 'V') {
			puts("ringfence-exporter " RF_VERSION);
			exit(RF_EXIT_YES);
		} else {
			print_exporter_usage(stderr);
			exit(RF_EXIT_USAGE);
		}
	}
	if (optind != argc) {
		print_exporter_usage(stderr);
		exit(RF_EXIT_USAGE);
	}
	return listen;
}

static struct MHD_Daemon *start_http_server(const union listen_address *a)
{
	unsigned flags = MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_EPOLL;

	if (a->sa.sa_family == AF_INET6)
		flags |= MHD_USE_IPv6;
	return MHD_start_daemon(
		flags, 0, NULL, NULL, on_http_request, NULL, MHD_OPTION_SOCK_ADDR, &a->sa,
		MHD_OPTION_THREAD_POOL_SIZE, HTTP_THREADS, MHD_OPTION_CONNECTION_LIMIT,
		HTTP_CLIENTS_SOCKETS, MHD_OPTION_NOTIFY_CONNECTION, client_limit_on_connection,
		NULL, MHD_OPTION_NOTIFY_COMPLETED, client_limit_on_completed, NULL,
		MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S, MHD_OPTION_UNESCAPE_CALLBACK,
		unescape_url, NULL, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)16384,
		MHD_OPTION_END);
}

static unsigned get_listen_port(struct MHD_Daemon *d)
{
	const union MHD_DaemonInfo *i = MHD_get_daemon_info(d, MHD_DAEMON_INFO_BIND_PORT);

	return i ? i->port : 0;
}

int main(int argc, char **argv)
{
	const char *listen = parse_exporter_options(argc, argv);
	struct MHD_Daemon *d;
	union listen_address a;
	sigset_t set;

	tool.program = "ringfence-exporter";
	if (!parse_listen_address(listen, &a))
		return fail(
			RF_EXIT_USAGE,
			"Invalid value for --listen: %s. Use a numeric ADDRESS:PORT, such "
			"as %s. Put an IPv6 address in brackets. The highest port is 65535.",
			listen, DEFAULT_LISTEN_ADDRESS);
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signal(SIGPIPE, SIG_IGN);
	d = start_http_server(&a);
	if (!d)
		return fail(RF_EXIT_AGAIN, "Failed to listen on %s: %m", listen);
	printf("ringfence-exporter: listening on %s, port %u\n", listen, get_listen_port(d));
	fflush(stdout);
	while (sigtimedwait(&set, NULL, &(struct timespec){.tv_sec = 1}) < 0)
		client_limit_expire();
	MHD_stop_daemon(d);
	return RF_EXIT_YES;
}
