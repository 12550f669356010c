#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# Tests the checks, the profile format, the rehearsal and the probe of a service, without a cluster.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/profile-tool.sh"

own_check() {
	gives '^passed' check
	gives '^ *$' describe
	gives '^failed .* status 3\.' check 'check=exit 3'
	gives '^failed The check has failed\. no good\.$' check 'check=echo ignored; printf "no\n  good\n" >/dev/stderr; false'
	gives '^busy .*recovering' check 'check=echo recovering; exit 75'
	gives '^unknown .*not found' check check=no-such-program
	# shellcheck disable=SC2016 # The check expands the variable.
	gives '^failed .* /bin/sh [/a-z0-9]*\.$' check 'check=TOKEN=secret xargs -0 </proc/$$/cmdline; false'
	gives '^failed .*within 0.5 s' check check=yes check-timeout=500ms
	gives '^passed' check 'check=sleep 4711 & :'
	expect "a child of the check has survived" wait_until 5 in_machine sh -c '! pgrep -fx "sleep 4711"'
	# shellcheck disable=SC2016 # The check expands the variables.
	gives ' test vol0 192.0.2.20 fd99::20 /srv/a\.$' check address=192.0.2.20/24,fd99::20/64 mount=/srv/a \
		'check=echo $RINGFENCE_SERVICE $RINGFENCE_VOLUME $RINGFENCE_ADDRESSES $RINGFENCE_MOUNTS; false'
	gives '^passed' check check-port=7002
	gives '^failed TCP port 9 refuses' check check=no-such-program check-port=9
}

profile() {
	printf '%b' "$2" >"$MACHINE/etc/ringfence/profiles/$1.conf"
}

profile_format() {
	# shellcheck disable=SC2016 # The check expands the variables.
	profile app '\xef\xbb\xbf# comment\r\n[profile]\r\nmatch-unit = app*.service\r\ninstance = echo @SERVICE@\r\nports = echo 7 8 7\r
check =\r\n\t# comment\r\n  echo "a ; #b" $RINGFENCE_UNIT $RINGFENCE_INSTANCE\r\n\r\ncheck = echo $RINGFENCE_PORTS; false'
	gives 'app has failed\. a ; #b app.service test 7 8\.$' check unit=app
	gives 'other.service' check unit=other profile=app
	gives '^passed' check unit=app profile=none
	gives '^passed' check unit=app check=none
	gives '^passed' check unit=app check=true
	profile app 'match-unit = app.service\nmatch-file = /no/such/package\ncheck = false'
	gives '^passed' check unit=app
	gives '^failed' check unit=app profile=app
	profile app 'match-unit = app.service\nports = echo http\ncheck = true'
	gives '^unknown .*invalid port http' check unit=app
	profile app 'match-unit = app.service\n\nchek = false'
	gives '^bad-file .*app.conf:3: Unknown key "chek". Did you mean "check"' rehearse unit=app
	rm "$MACHINE/etc/ringfence/profiles/app.conf"
	gives '^bad-file The profile app does not exist' rehearse unit=app profile=app
	profile nginx 'match-unit = nginx.service\ncheck = echo replaced; false'
	gives replaced check unit=nginx
}

manual_profile() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-services.7.md" profile >"$MACHINE/etc/ringfence/profiles/wiki.conf"
	run 'mkdir /etc/wiki; printf "store = /srv/wiki\nport = 8080\n" >/etc/wiki/wiki.conf'
	gives '^/srv/wiki$' data unit=wiki
	gives '^failed TCP port 8080 refuses' check unit=wiki
}

rehearsal() {
	gives '^passed' rehearse unit=app
	gives '^cannot-start missing.service: .*not-found' rehearse unit=missing
	gives '^cannot-start unguarded.service: .*without the volume' rehearse unit=unguarded
	gives '^ids The user daemon has the ID 1 instead of 77' rehearse unit=app id=user:daemon:77
	gives '^bad-file The check cannot run.*/opt/none' rehearse unit=app mount=/srv/a 'check=/opt/none -q'
	gives '^passed' rehearse unit=app mount=/srv/a 'check=/srv/a/none -q'
	gives '^config-test .*typo' rehearse unit=app 'config-test=echo typo; false'
	run 'mkdir -p /srv/a; mount -t tmpfs volume /srv/a; touch /srv/a/data'
	gives '^passed' rehearse unit=app mount=/srv/a 'config-test=! test -e /srv/a/data && touch /srv/a/litter'
	run 'test -e /srv/a/data; umount /srv/a; rmdir /srv/a'
}

# digest_after same|different SCRIPT
digest_after() {
	local before=$DIGEST
	run "cd /etc/app; $2"
	gives '^[0-9a-f]{8} /etc/ap\*$' files unit=app mount=/srv/a 'same-files=/etc/ap* !/etc/app/own !/etc/ap[!p]* !/etc/app?*'
	DIGEST=$(cat "$LAB/out")
	[ "$1" = "$([ "$before" = "$DIGEST" ] && echo same || echo different)" ] || lab_fail "the digest is not $1 after: $2"
}

same_files() {
	DIGEST=
	run 'mkdir -p /etc/app/sub /srv/a'
	digest_after different 'echo 1 >a; echo 2 >sub/b'
	digest_after same 'touch a; cp a a~; cp a a.dpkg-old; cp a .a.swp; mkdir own; echo host >own/id; mkfifo pipe'
	digest_after same 'echo data >/srv/a/file; ln -s /srv/a volume'
	digest_after different 'echo 3 >sub/b'
	digest_after different 'mv sub/b sub/c'
	digest_after different 'touch empty'
	digest_after different 'ln -s . cycle'
}

# probed PATTERN KEY=VALUE...: probe host 1 from host 2.
probed() {
	expect_exit 0 in_node 2 env "LINKS=$LINKS" "$LAB_BIN/rf-profile" probe "${@:2}"
	expect_output "$1"
}

probe() {
	local address=address=$1
	probed "^failed The address ${1%/*} does not reply on eth0" "$address"
	lab_add_address "$LAB_TAG-n1" eth0 "$1"
	probed '^passed' "$address"
	probed '^passed' "$address" check-port=7000
	gives '^passed' check "$address" check-port=7000
	probed '^failed TCP port 7001 .* refuses' "$address" check-port=7001
	gives '^passed' check "$address" check-port=7001
	lab_filter 1 'chain in { type filter hook input priority 0; tcp dport 7000 drop; }'
	probed '^failed TCP port 7000 .* does not reply' "$address" check-port=7000
	lab_heal 1
	expect_exit 3 in_machine systemctl is-active listener.service

	lab_add_address "$LAB_TAG-n3" eth0 "$1"
	probed '^failed The device 02:00:00:00:00:03, which is not leader' "$address"
	ip -n "$LAB_TAG-n1" address del "$1" dev eth0
	probed '^failed The device 02:00:00:00:00:03' "$address"
	ip -n "$LAB_TAG-n3" address del "$1" dev eth0
}

# Neither a second interface of the leader nor a router with proxy ARP is another owner.
probe_other_replies() {
	lab_add_address "$LAB_TAG-n1" eth0 10.99.0.20/24
	lab_connect_host 1 eth1 br0 q1 10.99.0.11/24
	in_node 1 sysctl -qw net.ipv4.conf.{all,eth1}.rp_filter=0
	LINKS=$(in_node 1 "$LAB_BIN/rf-profile" links)
	probed '^passed' address=10.99.0.20/24
	in_node 3 sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.eth0.proxy_arp_pvlan=1 net.ipv4.neigh.eth0.proxy_delay=0
	probed '^passed' address=10.99.0.20/24
}

tool_begin nft
printf '[Service]\nExecStart=sleep infinity\n' | tee "$MACHINE"/etc/systemd/system/{app,unguarded}.service \
	>"$MACHINE/etc/systemd/system/listener.service"
printf '[Socket]\nListenStream=7000\nListenStream=127.0.0.1:7001\nListenStream=10.99.0.1:7002\n' >"$MACHINE/etc/systemd/system/listener.socket"
guard app
run 'systemctl start listener.socket'
own_check
profile_format
manual_profile
rehearsal
same_files

for n in 1 3; do ip -n "$LAB_TAG-n$n" link set eth0 address "02:00:00:00:00:0$n"; done
LINKS=$(in_node 1 "$LAB_BIN/rf-profile" links)
probe 10.99.0.20/24
probe fd99::20/64
probe_other_replies
