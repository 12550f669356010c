#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Two Pacemaker nodes lose their LAN and fence each other with fence_ringfence alone. Exactly one must
# survive and run the resource, also after the LAN has returned. DELAY sets pcmk_delay_base, as in
# DELAY='pm1:0s;pm2:10s'.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/pacemaker.sh"

pm_cib() {
	cat <<-END
		<cib validate-with="pacemaker-3.8" epoch="1" num_updates="0" admin_epoch="1">
		<configuration>
		<crm_config><cluster_property_set id="p">
			<nvpair id="p-u" name="startup-fencing" value="false"/>
			<nvpair id="p-d" name="dc-deadtime" value="3s"/>
		</cluster_property_set></crm_config>
		<nodes><node id="1" uname="pm1"/><node id="2" uname="pm2"/></nodes>
		<resources>
		<clone id="vol0-clone">
			<meta_attributes id="c">
				<nvpair id="c-p" name="promotable" value="true"/>
				<nvpair id="c-n" name="notify" value="true"/>
			</meta_attributes>
			<primitive id="vol0" class="ocf" provider="ringfence" type="volume">
				<instance_attributes id="i">
					<nvpair id="i-v" name="volume" value="$LAB_VOLUME"/>
					<nvpair id="i-n" name="node_map" value="pm1:1 pm2:2"/>
				</instance_attributes>
				<operations>
					<op id="o-m" name="monitor" interval="2s" role="Promoted"/>
					<op id="o-u" name="monitor" interval="3s" role="Unpromoted"/>
				</operations>
			</primitive>
		</clone>
		<primitive id="fence" class="stonith" type="fence_ringfence">
			<meta_attributes id="f"><nvpair id="f-p" name="provides" value="unfencing"/></meta_attributes>
			<instance_attributes id="f-i">
				<nvpair id="f-m" name="pcmk_host_map" value="pm1:1;pm2:2"/>
				<nvpair id="f-d" name="pcmk_delay_base" value="${DELAY:-0s}"/>
			</instance_attributes>
		</primitive>
		</resources>
		<constraints/>
		</configuration>
		<status/>
		</cib>
	END
}

is_promoted() { [[ $(pm_promoted "$1" vol0) =~ ^pm$2$ ]]; }
has_stopped() { grep -q ' stop-ordered ' "$LAB/pm$1/ringfenced.log"; }
was_refused() { grep -rq 'has itself been fenced' "$LAB/pm$1/var/log"; }
find_loser() {
	for loser in 1 2; do
		has_stopped $loser && return 0
	done
	return 1
}
has_two_members() { in_pm "$1" corosync-quorumtool -s | grep -Eq '^Nodes: +2'; }

lab_require_programs corosync pacemakerd crm_mon crm_resource
pm_begin 2 --quorum survivors
pm_node 1
pm_node 2
must 60 "two nodes are online" pm_online 1 "pm1 pm2"
must 60 "vol0 is promoted" is_promoted 1 '[12]'

# Both hosts keep their storage, which uses TCP.
for i in 1 2; do
	lab_filter $i 'chain in { type filter hook input priority 0; iifname eth0 meta l4proto udp drop; }'
done
must 60 "a node is fenced" find_loser
winner=$((3 - loser))
must 60 "the fenced node fails to fence the other" was_refused "$loser"
must 60 "the survivor is promoted" is_promoted $winner $winner

lab_heal 1
lab_heal 2
must 30 "Corosync has merged the partitions" has_two_members $winner
# Pacemaker passes a request that the fenced node cannot serve to the target itself. The fenced node's own
# request does this only if the LAN returns at the right moment, so the test makes another one (rule LAST_SURVIVOR).
in_pm $winner stonith_admin --fence pm$winner --timeout 10 >"$LAB/out" 2>&1 && lab_fail "the survivor fenced itself"
must 30 "the survivor refuses to fence itself" grep -rq 'all other nodes are fenced' "$LAB/pm$winner/var/log"
never "${WATCH_SECONDS:-5}" "the survivor was fenced" has_stopped $winner
must 30 "the survivor is still promoted" is_promoted $winner $winner
expect "the survivor does not lead" in_pm $winner ringfence -q is-leader "$LAB_VOLUME"
say "node $winner survived"
