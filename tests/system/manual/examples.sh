#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Runs the examples of the reference pages exactly as they are written.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/fixture.sh"

plugin=nbdkit-ringfence-plugin.1

cluster_begin haproxy curl gcc
for name in disk/by-id/scsi-{Q,D}; do
	disk 8 $name
done
cluster_install
does san-a "dpkg -i build/deb/{ringfence-agents,libringfence0,libringfence-dev}_*.deb"
example ringfence.8 plan
cluster_start

# ---- those that need nothing but the cluster ----

while read -r -u 4 page name; do
	lead san-a
	example "$page" "$name"
	does san-a "rm -f area.img*"
done 4<"$LAB/examples/unnamed"

# ---- watching ----

example ringfenced.8 journal
expect_output "active volume=vol0"
does san-a "mkdir -p /var/lib/prometheus/node-exporter"
example ringfence.8 textfile
does san-a "grep ^ringfence_epoch /var/lib/prometheus/node-exporter/ringfence.prom"
example ringfence-exporter.8 start
expect_output "^ringfence_epoch"
lead san-a
example ringfence-exporter.8 leads
expect_output "^200$"
text ringfence-exporter.8 prometheus >"$LAB/prometheus.yml"
expect_exit 0 "$LAB_ROOT/tests/system/alerts/promtool" check config "$LAB/prometheus.yml"
saved ringfence-exporter.8 haproxy san-a haproxy.cfg
does san-a "printf 'frontend f\nbind :7000\ndefault_backend leader_of_vol0\n' >>haproxy.cfg; haproxy -c -f haproxy.cfg"
cp "$LAB_ROOT/tests/lib/terminal" "$LAB"
does san-a "TERM=xterm /mnt/lab/terminal 'see san-c' 'key q' -- $(text ringfence.8 watch)"
expect_output "^0"

# ---- programs, hooks, and a leadership that moves ----

does san-a "echo 'ringfence work list vol0 >listed' >/usr/bin/move-segment; chmod +x /usr/bin/move-segment"
saved ringfence.8 work san-a work.sh
does san-a "ringfence run vol0 -- sh -e work.sh; grep move:17 listed; ! ringfence work list vol0 | grep move:17"

saved libringfence.3 program san-a body.c
printf '%s\n' '#include <'{err,poll,stddef,ringfence/ringfence}'.h>' 'int main(void) {' '#include "body.c"' '}' >"$LAB/main.c"
# shellcheck disable=SC2016 # for the host
does san-a 'gcc -Wall -Werror -I. -o program /mnt/lab/main.c $(pkg-config --cflags --libs libringfence)'
on san-a "./program; touch released" &
saved ringfence-hooks.7 hook san-a events
# shellcheck disable=SC2016
does san-a '{ echo "#!/bin/sh"; cat events; echo "echo \$1 >>/run/events; [ \$1 = demote ]"; } >hook
	install hook /etc/ringfence/hooks.d/10-fails'
begun ringfence.8 events san-a
does san-a "[ ! -e released ]"
example ringfence.8 handover
expect "san-b leads" leads san-b
lead san-a
does san-a "ringfence pause; ringfence resign vol0"
expect_exit 1 leads san-a
must 30 "the program has let go" on san-a "[ -e released ]"
must 30 "events" on san-a "grep '\"event\":\"role\"' example.out"
does san-a "grep -x demote /run/events; ! grep -vx -e promote -e demote /run/events"
does san-a "systemctl stop example; rm /etc/ringfence/hooks.d/10-fails; ringfence resume"
example ringfence-hooks.7 rights
does san-a "systemctl show -P CapabilityBoundingSet ringfenced | grep cap_sys_boot"

# ---- stop orders ----

example ringfence.8 stop
does san-c "systemctl restart ringfenced"
does san-a "fence_ringfence -o status -n 3" # on, with or without the next
on_machine 3 machine_power_off
NODES=(san-a san-b)
example ringfence.8 confirm
example fence_ringfence.8 status
expect_output "^0$"
does san-a "systemctl stop ringfenced"
does san-a "ringfence fence 2 --wait /dev/mapper/san"
does san-a "set +e; $(text fence_ringfence.8 status)"
expect_output "^2$"

# ---- with the daemons stopped ----

does each "systemctl stop ringfenced"
does storage "systemctl disable --now ringfence-target"

# ---- the storage host of the plugin's page ----

served() {
	# shellcheck disable=SC2016
	must 20 "$1 serves db" on san-a 'nbdinfo --size "nbd://192.0.2.10/$(ringfence nbd-name db)"'
}
does storage "useradd --system nbd || id nbd"
example $plugin user storage
does san-a "ringfence format --yes --cluster prod --nodes 1 --volume db --profile fast --reserve whole /dev/disk/by-id/scsi-Q
	sed -i 's/vol0/db/; s,^device = .*,area = /dev/disk/by-id/scsi-Q,' /etc/ringfence/ringfence.conf"
saved $plugin defaults storage /etc/default/ringfence-target
example $plugin unit storage
does san-a "systemctl start ringfenced"
served "the unit"
does storage "systemctl stop ringfence-target"
example $plugin by-hand storage
served "nbdkit by hand"
cluster_end
