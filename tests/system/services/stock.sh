#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 2400
# stock.sh [postgresql|mariadb|redis|samba|nginx]
#
# Installs a Debian package on both hosts, and writes data on the host that does not lead. The
# command of ringfence-services(7) must then make the service survive a move, a hang and a power
# failure without losing an acknowledged write, and a typo on the standby must be reported. The packages
# are unpacked only in the containers.
if [ $# = 0 ]; then
	for app in postgresql mariadb redis samba nginx; do
		"$0" $app || exit
	done
	exit 0
fi
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"

app=$1
# shellcheck disable=SC2034 # The hosts share a kernel, in which a fenced host may still have the UUID.
EXAMPLE_EDIT='s/--copy/& --mount-options nouuid/'

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

# Run a client program from the files of host 1, which remain while that host is off.
client() {
	on_client timeout 10 chroot "$LAB_DISKS/machine1/all" "$@" </dev/null
}

# Each application defines its packages, its process, the configuration for remote clients, a typo with
# its file, and the functions `put ADDRESS NUMBER` and `list ADDRESS`.
case $app in
postgresql)
	packages=() process=postgres unit=$DB_UNIT
	file=/etc/postgresql/$DB_VERSION/main/postgresql.conf typo='max_conections = 300'
	configure="systemctl enable --now postgresql; su - postgres -c 'psql -c \"create table t (n int)\"'"
	put() { DB_ADDRESS=$1 db_sql "insert into t values ($2)"; }
	list() { DB_ADDRESS=$1 db_sql 'select n from t'; }
	;;
mariadb)
	packages=(mariadb-server) process=mariadbd unit=mariadb
	file=/etc/mysql/mariadb.conf.d/50-server.cnf typo='max_conections = 300'
	configure="sed -i '/^bind-address/c skip-name-resolve' $file
		systemctl restart mariadb
		mariadb -e 'create database d; create table d.t (n int); create user u; grant all on d.* to u'"
	put() { client mariadb -h "$1" -u u -e "insert into d.t values ($2)"; }
	list() { client mariadb -h "$1" -u u -Ne 'select n from d.t'; }
	;;
redis)
	packages=(redis-server) process=redis-server unit=redis-server
	file=/etc/redis/redis.conf typo='apendonly yes'
	configure="printf '%s\n' 'bind *' 'protected-mode no' 'appendonly yes' 'appendfsync always' >>/etc/redis/redis.conf
		systemctl restart redis-server"
	put() { [ "$(client redis-cli -h "$1" sadd t "$2")" = 1 ]; }
	list() { client redis-cli -h "$1" smembers t; }
	;;
samba)
	packages=(samba smbclient) process=smbd unit=smbd
	file=/etc/samba/smb.conf typo='vaild = users'
	configure="install -d -o nobody /srv/share
		printf '%s\n' '[s]' 'path = /srv/share' 'guest ok = yes' 'read only = no' 'sync always = yes' >>/etc/samba/smb.conf
		systemctl restart smbd"
	put() { client smbclient -N --use-kerberos=off "//$1/s" -c "put /etc/hostname $2"; }
	list() { client smbclient -N --use-kerberos=off "//$1/s" -c ls | awk '$3 > 0 { print $1 }'; }
	;;
nginx)
	packages=(nginx curl) process=nginx unit=nginx
	file=/etc/nginx/sites-available/default typo='sevrer {}'
	configure="install -d -o www-data /var/www/html/t
		sed -i 's|^\tserver_name _;|location /t/ { dav_methods PUT; autoindex on; add_header Host \$hostname; }|' $file
		systemctl restart nginx"
	# nginx syncs no upload, so the test does that on the host that has replied.
	put() {
		local host
		host=$(client curl -fsS -m 5 -D - -T /etc/hostname "http://$1/t/$2" | sed -n 's/^Host: machine\(.\).*/\1/p') &&
			[ -n "$host" ] && on "$host" sync "/var/www/html/t/$2" /var/www/html/t
	}
	list() { client curl -fsS "http://$1/t/" | sed -n 's/^<a href="\([0-9]*\)".*/\1/p'; }
	;;
*) lab_fail "unknown application $app" ;;
esac

install_packages() {
	local n
	cp -a /dev/urandom "$LAB_DISKS/machine1/all/dev/" # smbclient needs seconds to start without it.
	for n in 1 2; do
		if [ ${#packages[@]} = 0 ]; then db_fresh $n; else on_machine $n machine_install_packages "${packages[@]}"; fi
		expect_exit 0 on $n sh -ec "$configure"
		expect_exit 0 on $n pidof $process
		hosts_serve_commands $n machine$n
	done
}

# The client uses the host's own address until the service has one.
write_forever() {
	local n=$1
	while sleep 0.05; do
		! put "$(cat "$LAB/address")" $((++n)) >>"$LAB/client.log" 2>&1 || echo $n
	done >>"$LAB/acknowledged"
}

# start_writer NUMBER: a writer can run commands only on the hosts that had booted before its start.
start_writer() {
	[ -z "${WRITER-}" ] || kill "$WRITER"
	write_forever "$1" &
	WRITER=$!
	LAB_PIDS+=("$WRITER")
}

has_written() {
	[ "$(wc -l <"$LAB/acknowledged")" -ge "$1" ]
}

# serves N EVENT: check that host N accepts writes and has all earlier ones.
serves() {
	local missing
	HOST=$1 OTHER=$((3 - $1))
	must 90 "$2: the client writes" has_written $(($(wc -l <"$LAB/acknowledged") + 20))
	expect_exit 0 on "$HOST" pidof $process
	sort "$LAB/acknowledged" >"$LAB/expected"
	expect_exit 0 list "$(cat "$LAB/address")"
	missing=$(sort "$LAB/out" | comm -13 - "$LAB/expected" | xargs)
	expect "$2: acknowledged writes are missing: $missing" [ -z "$missing" ]
	say "$SECONDS s: $app: $2: acknowledged=$(wc -l <"$LAB/expected") missing=0"
}

has_idle_standby() {
	must 60 "the service is protected" on "$HOST" ringfence status --check
	expect_exit 3 on "$OTHER" systemctl is-active "$unit"
	# The configuration test runs the server's program for a moment.
	must 30 "no server runs on the standby" on "$OTHER" sh -c "! pidof $process"
}

broken_standby() {
	on "$OTHER" sh -c "cp $file /tmp/original; echo '$typo' >>$file"
	must 60 "the leader reports the typo" status_says "$HOST" "NOT protected"
	must 30 "the standby names the typo" status_says "$OTHER" "configuration test.*${typo%% *}"
	on "$OTHER" sh -c "{ cat /tmp/original; echo '# edited'; } >$file"
	must 60 "the standby reports the different file" status_says "$OTHER" "differ.*${file:0:8}|${file:0:8}.*differ"
	on "$OTHER" sh -c "cat /tmp/original >$file"
	has_idle_standby
}

has_new_process() {
	local pid
	pid=$(on "$HOST" systemctl show -P MainPID "$unit") && [ "$pid" != 0 ] && [ "$pid" != "$1" ]
}

hang() {
	local pid
	pid=$(on "$HOST" systemctl show -P MainPID "$unit")
	expect_exit 0 on "$HOST" systemctl kill -s STOP "$unit"
	must 120 "the server is restarted" has_new_process "$pid"
	serves "$HOST" hang
	has_idle_standby
	expect_exit 0 on "$OTHER" ringfence history
	expect_output "has not (ended|responded) within"
}

lab_needs mkfs.xfs apt-get pg_createcluster
hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
install_packages
must 30 "a host leads" hosts_led
echo "192.0.2.$OTHER" >"$LAB/address"
: >"$LAB/acknowledged"
start_writer 0
serves "$OTHER" "local disk"

example "$HOST" "$app"
cat "$LAB/out"
example_text "$app" | grep -o '192\.0\.2\.[0-9]*' >"$LAB/address"
serves "$HOST" setup
has_idle_standby

expect_exit 0 on "$HOST" ringfence --json move vol0
expect "the stop was not clean: $(cat "$LAB/out")" grep -q '"clean": *true' "$LAB/out"
serves "$OTHER" move
has_idle_standby

broken_standby
hang

if [ "$app" = mariadb ]; then
	expect_exit 0 on "$HOST" mariadb -e 'show global status like "Aborted_connects_preauth"'
	before=$(cat "$LAB/out")
	lab_hold_fault 15
	expect_exit 0 on "$HOST" mariadb -e 'show global status like "Aborted_connects_preauth"'
	expect "a probe has reached the server: $before, $(cat "$LAB/out")" [ "$before" = "$(cat "$LAB/out")" ]
fi
if [ "$app" = postgresql ]; then
	expect_exit 0 on "$OTHER" sh -c 'chmod -x /usr/lib/postgresql/*/bin/postgres; systemctl daemon-reload'
	must 30 "the standby reports the removed server" status_says "$OTHER" 'no longer pulls in postgresql@|test of postgresql fails'
	expect_exit 0 on "$OTHER" sh -c 'chmod +x /usr/lib/postgresql/*/bin/postgres; systemctl daemon-reload'
	has_idle_standby
fi

example "$OTHER" "$app"
expect "the repetition changed a host: $(cat "$LAB/out")" [ "$(grep -c 'is unchanged' "$LAB/out")" = 2 ]
serves "$HOST" "repeated setup"

host_off "$HOST"
serves "$OTHER" "power failure"
host_on "$OTHER"
start_writer 100000
has_idle_standby

hand_to "$OTHER"
serves "$OTHER" handover
has_idle_standby

# The fence rejects the last writes, and Redis then refuses to exit.
expect_exit 0 on "$OTHER" ringfence fence "$HOST" --wait
serves "$OTHER" "fence request"
expect_exit 0 on "$OTHER" systemctl restart ringfenced
must 90 "the former leader cleans up" status_says "$OTHER" 'service .*: stopped$'
has_idle_standby
