/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Looks at a change for its daemon, and tries what the next one will do; see migrate.h. */
#include "migrate.h"
#include "switch.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/restart/checkpoint.h"
#include "daemon/lib/area/volumes.h"

#include <poll.h>
#include <string.h>

#define QUICK_MS 10
#define SLOW_MS 500
#define LEFT_NS (30000 * RF_MS_NS) /* a command that lives writes its notice far more often */
#define LEASE_SHARE 8u             /* for reading; writing and starting take some more */

#define NO(report, answer, ...) \
	(enum rf_consent) rf_because((report)->why, sizeof((report)->why), answer, __VA_ARGS__)

const char *rf_scout_config;

/* d: this process's copy, with the file read again. Other volumes or fences would cost
 * leaderships, as in any restart. */
static bool runs_as_configured(const struct daemon *d, const struct rf_config *was)
{
	bool same = d->config.node == was->node && d->config.volumes == was->volumes &&
		    d->config.areas == was->areas;
	struct rf_kept_volume now;

	for (uint32_t i = 0; i < was->volumes && same; i++) {
		rf_kept_digest_fence(d, i, &now);
		same = !strcmp(d->config.volume[i].name, was->volume[i].name) &&
		       !memcmp(now.fence, d->restart->kept->volume[i].fence, sizeof(now.fence));
	}
	return same;
}

static enum rf_consent try_start(struct daemon *d, struct rf_scouted *s)
{
	static struct rf_area_volumes volumes;
	struct rf_area area = {0};
	static struct rf_keys keys;
	bool opened = false;
	int rc =
		rf_config_load(&d->config, rf_scout_config, NULL, NULL, s->why, sizeof(s->why));

	rc = rc ? rc : rf_keys_load(&keys, d->config.key_file, s->why, sizeof(s->why));
	explicit_bzero(&keys, sizeof(keys));
	for (uint32_t i = 0; !rc && i < d->config.areas; i++) {
		rc = rf_area_open_configured(&area, &volumes, &d->config, i,
					     rf_uuid_short(s->successor), s->why,
					     sizeof(s->why));
		if (rc)
			break;
		opened |= rf_uuid_same(area.super.id.area, s->successor);
		rf_area_close(&area);
	}
	if (rc)
		return RF_CONSENT_NO_CONFIG;
	return opened ? RF_CONSENT_YES
		      : NO(s, RF_CONSENT_NO_CONFIG, "%s names no disk that leads to this area",
			   rf_scout_config);
}

static enum rf_consent rehearse(struct daemon *d, const struct rf_config *running,
				struct rf_route *r, struct rf_scouted *s)
{
	uint64_t began = rf_boot_ns(), took_ms;
	uint32_t lease_ms = r->from.store.super.timing.lease_ms;

	for (uint32_t i = 0; i < RF_DISKS_MAX; i++)
		if (r->notice.to.path[i][0] && !(r->to.present >> i & 1))
			return NO(s, RF_CONSENT_NO_DISKS,
				  "%s is not the new quorum disk on this host: attach it, or "
				  "link it in " RF_DISK_LINKS,
				  r->notice.to.path[i]);
	if (!r->from.present || !rf_cross_readable(&r->from.store, RF_ALL_DISKS, s->successor))
		return NO(s, RF_CONSENT_NO_DISKS, "the present quorum disks cannot be read");
	if (try_start(d, s) != RF_CONSENT_YES)
		return RF_CONSENT_NO_CONFIG;
	rf_each_disk (&r->to.store, r->to.present, i)
		if (rf_area_reserved(running, r->to.fd[i]))
			return NO(s, RF_CONSENT_NO_CONFIG,
				  "%s is reserved for the leader of volume %s",
				  r->to.where.path[i], rf_area_reserved(running, r->to.fd[i]));
	if (!runs_as_configured(d, running))
		return NO(s, RF_CONSENT_NO_CONFIG,
			  "volumes or fences in %s are not those that run: restart ringfenced "
			  "first",
			  rf_scout_config);
	took_ms = (rf_boot_ns() - began) / RF_MS_NS;
	if (took_ms > lease_ms / LEASE_SHARE)
		return NO(s, RF_CONSENT_NO_TIME,
			  "reading the area takes more than %u ms, of a lease of %u ms",
			  lease_ms / LEASE_SHARE, lease_ms);
	return RF_CONSENT_YES;
}

static void judge(const struct member *p, struct rf_route *r, struct rf_scouted *s)
{
	const struct rf_notice *n = &r->notice;
	const uint8_t *mine = p->area.super.id.area;

	if (!rf_uuid_same(s->successor, n->to.area))
		s->answer = RF_CONSENT_NONE;
	memcpy(s->successor, n->to.area, RF_UUID_BYTES);
	if (!n->seq || rf_uuid_same(n->to.area, mine))
		s->found = RF_SCOUT_NOTHING;
	else if (r->progress != RF_PROGRESS_COPY || !rf_uuid_same(n->from.area, mine))
		s->found = rf_told_to_stop(&rf_route_site(r, 0)->store, p->daemon->config.node,
					   p->incarnation)
				   ? RF_SCOUT_FENCED
				   : RF_SCOUT_FOUNDED;
	else if (n->stage != RF_STAGE_DECIDED)
		s->found = RF_SCOUT_PROPOSED;
	else if (r->from.present && rf_store_most(&r->to.store, r->to.present) &&
		 rf_cross_readable(&r->from.store, rf_legacy_sealed(&r->from.store, n->to.area),
				   n->to.area))
		s->found = RF_SCOUT_SEALED;
	else
		s->found = RF_SCOUT_DECIDED;
}

void rf_scout(void *member, int socket)
{
	static struct rf_route r;
	struct member *p = member;
	const struct rf_config running =
		p->daemon->config; /* static, the daemon would lock it */
	struct rf_scouted s = {.answer = RF_CONSENT_NONE};
	uint64_t seq = 0, moved_ns = 0;

	rf_log_forget();
	rf_log_async(NULL, NULL);
	rf_log_open("", RF_LOG_ERR);
	do {
		rf_route_find_listed(&r, &p->area.disks, 0);
		judge(p, &r, &s);
		if (r.notice.seq != seq) {
			seq = r.notice.seq;
			moved_ns = rf_boot_ns();
			if (r.notice.stage == RF_STAGE_PROPOSED && s.answer != RF_CONSENT_YES)
				s.answer = rehearse(p->daemon, &running, &r, &s);
		}
		rf_route_close(&r);
		if (rf_packet_send(socket, &s, sizeof(s), NULL, 0) != 0)
			return;
		poll(NULL, 0, rf_boot_ns() - moved_ns < LEFT_NS ? QUICK_MS : SLOW_MS);
	} while (s.found != RF_SCOUT_NOTHING);
}

void rf_change_catch_up(struct daemon *d)
{
	static struct rf_route r;

	for (uint32_t i = 0; i < d->members && d->restart && !d->leaving; i++) {
		struct rf_scouted s = {.answer = RF_CONSENT_NONE};
		const struct member *p = d->member[i];

		if (p->reason != RF_CAUSE_STOLEN ||
		    !rf_route_find_listed(&r, &p->area.disks, 0))
			continue;
		judge(p, &r, &s);
		rf_route_close(&r);
		if (s.found != RF_SCOUT_FOUNDED ||
		    !rf_uuid_same(r.notice.id.area, rf_super_origin(&p->area.super)))
			continue;
		rf_log(RF_LOG_WARNING, "change: the area was not formatted, but changed "
				       "without this node: it joins anew");
		rf_replace_exec(d->restart, 0);
	}
}
