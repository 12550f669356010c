#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Applies the profiles to Debian's packages in one container, without a cluster. Each configuration test
# must accept valid settings and name the mistakes, and each check must detect a server that hangs.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/profile-tool.sh"

# with LINE PATTERN [ACTION]: append LINE to FILE, and apply ACTION to the service with the keys KEYS.
with() {
	cp "$MACHINE$FILE" "$LAB/original"
	printf '%b\n' "$1" >>"$MACHINE$FILE"
	gives "$2" "${3:-rehearse}" "${KEYS[@]}"
	cat "$LAB/original" >"$MACHINE$FILE"
}

# begin UNIT DATA-DIRECTORY FILE
begin() {
	KEYS=("unit=$1" "mount=$2" address=192.0.2.20/24) FILE=$3
	guard "$1"
	gives "^$2\$" data "${KEYS[@]}"
	with '' '^passed'
	with '# edited' '^[0-9a-f]{8} ' files
	mv "$LAB/out" "$LAB/edited"
	gives . files "${KEYS[@]}"
	expect_exit 1 cmp "$LAB/out" "$LAB/edited"
}

detects_hang() {
	gives '^passed' check "${KEYS[@]}"
	run "systemctl kill -s STOP $1"
	gives '^failed .*within 1.0 s' check "${KEYS[@]}" check-timeout=1s
	run "systemctl kill -s CONT $1"
	gives '^passed' check "${KEYS[@]}"
	run "systemctl stop $1"
	gives '^failed' check "${KEYS[@]}"
	say "$1: passed"
}

postgresql() {
	local version
	version=$(in_machine ls /usr/lib/postgresql | sort -n | tail -n 1)
	run "rm -rf /etc/postgresql/* /var/lib/postgresql/*; pg_createcluster $version main -p 5444 -o ssl=off -- --no-sync
		pg_createcluster $version other --start-conf manual -- --no-sync; systemctl daemon-reload; systemctl restart postgresql"
	guard "postgresql@$version-main"
	begin postgresql "/var/lib/postgresql/$version/main" "/etc/postgresql/$version/main/postgresql.conf"
	gives '/other$' data "unit=postgresql@$version-other"
	with 'max_conections = 300' '^config-test .*"max_conections" .* line'
	with "shared_preload_libraries = 'absent'" '^config-test .*"absent"'
	with "ssl = on\nssl_key_file = '/etc/absent'" '^config-test .*/etc/absent'
	with 'logging_collector = on\nlog_destination = csvlog\nwal_level = logical' '^passed'
	FILE=${FILE%/*}/pg_hba.conf
	with 'host all all 10.0.0.0/8 md6' '^config-test .*pg_hba.conf, line [0-9]+: .*"md6"\.$'
	with 'hostssl all all 10.0.0.0/8 md5' '^passed'
	gives '^passed' check "${KEYS[@]}"
	run "! grep FATAL /var/log/postgresql/postgresql-$version-main.log"
	detects_hang "postgresql@$version-main"
}

mariadb() {
	begin mariadb /var/lib/mysql /etc/mysql/mariadb.conf.d/50-server.cnf
	with 'max_conections = 300' "^config-test .*unknown variable 'max_conections=300'"
	with 'innodb_buffer_pool_size = 3Q' '^config-test .*3Q'
	with '[mysqld' '^config-test .*50-server.cnf at line'
	with 'log_bin = /var/lib/mysql/log/bin\nbind-address = 192.0.2.20' '^passed'
	with 'datadir = /var/lib/mariadb\ninnodb_log_group_home_dir = /srv/log' '^/var/lib/mariadb /srv/log$' data
	with '[client]\nsocket = /run/other' '^passed' check
	with '[client]\ntypo = 1' '^unknown .*typo' check
	with '[client]\nssl-verify-server-cert\nssl-ca = /etc/absent' '^(passed|unknown)' check
	detects_hang mariadb
}

redis() {
	begin redis-server /var/lib/redis /etc/redis/redis.conf
	with 'apendonly yes' '^config-test .*apendonly'
	with 'include /etc/redis/absent' '^config-test'
	with 'dir /var/lib/redis/sub' '^passed'
	say 'DIR "/srv/redis/"' >"$MACHINE/etc/redis/local"
	with 'include /etc/redis/local' '^/srv/redis$' data
	with 'port 6380' '^failed TCP port 6380' check
	run 'redis-cli config set requirepass secret'
	detects_hang redis-server
}

samba() {
	printf '[s]\npath = /srv/share\n' >>"$MACHINE/etc/samba/smb.conf"
	begin smbd /srv/share /etc/samba/smb.conf
	with 'vaild users = a' '^config-test .*"vaild users"'
	with 'read only = jes' '^config-test .*jes'
	with '[a]\npath = /srv/a b\n[u]\npath = /home/%U' '^/srv/a b /srv/share$' data
	detects_hang smbd
}

nginx() {
	begin nginx /var/www/html /etc/nginx/sites-available/default
	with 'server { lisen 81; }' '^config-test .*"lisen" in /etc/nginx/sites-enabled/default'
	with 'server { listen 192.0.2.20:81; }' '^passed'
	with 'server { listen 192.0.2.21:81; }' '^config-test .*192.0.2.21'
	with 'server { listen 192.0.2.20:81; root "/srv/www/"; }' '^/srv/www /var/www/html$' data
	with 'server { listen 81; access_log /var/www/html/log/a; }' '^passed'
	with 'server { listen 81; access_log /var/absent/a; }' '^config-test .*/var/absent'
	with 'server { listen 81 ssl; ssl_certificate /var/www/html/c; ssl_certificate_key /var/www/html/k; }' '^passed'
	gives '^passed' check "${KEYS[@]}"
	run 'test ! -s /var/log/nginx/access.log'
	detects_hang nginx
}

# The server needs a kernel of its own, so tests/system/san/check-chores runs it.
nfs() {
	say '/srv/nfs 192.0.2.0/24(rw,sync,no_subtree_check)' >"$MACHINE/etc/exports"
	begin nfs-server /srv/nfs /etc/exports
	with '/srv/nfs/a *(rw,snyc)' '^config-test .*/etc/exports:2: .*"snyc"'
	with '/srv/nfs/a *(rw,sync' '^config-test .*syntax error'
	with '# /srv/old *(ro)\n"/srv/a b" *(ro)' '^/srv/a b /srv/nfs$' data
	run 'test ! -s /var/lib/nfs/etab'
	say "nfs-server: passed"
}

tool_begin apt-get pg_createcluster
run 'systemctl mask nfs-server proc-fs-nfsd.mount nmbd'
machine_install_packages mariadb-server redis-server samba nginx nfs-kernel-server
run 'systemctl unmask nfs-server proc-fs-nfsd.mount'
for profile in postgresql mariadb redis samba nginx nfs; do $profile; done
