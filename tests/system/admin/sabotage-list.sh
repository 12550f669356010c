# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Defines an application, and the mistakes that an administrator can make on one of its hosts. The
# service `data` must run the unit `app`, with an address and with ext4 on /srv/data.

# install_app_in ROOT
install_app_in() {
	grep -q ^app: "$1/etc/passwd" || useradd --prefix "$1" --uid 4711 --no-log-init app
	mkdir -p "$1/opt/app/work" "$1/opt/app/log"
	printf '#!/bin/sh -e\ndate >/srv/data/app/started\necho started\nsleep infinity &\n' >"$1/opt/app/run"
	chmod 755 "$1/opt/app/run"
	touch "$1/opt/app/environment" "$1/opt/app/licence"
	printf '[Service]\nType=oneshot\nExecStart=true\n' >"$1/lib/systemd/system/app-base.service"
	cat >"$1/lib/systemd/system/app.service" <<-'END'
		[Unit]
		Requires=app-base.service
		After=app-base.service
		ConditionPathExists=/opt/app/licence
		[Service]
		Type=forking
		User=app
		EnvironmentFile=/opt/app/environment
		StandardOutput=append:/opt/app/log/output
		WorkingDirectory=/opt/app/work
		ExecStartPre=test ! -e /opt/app/disabled
		ExecStartPre=+sh -c 'test -d /srv/data/app || install -d -o app /srv/data/app'
		ExecStart=/opt/app/run
	END
}

# For each mistake, these arrays hold the command, its repair, and a pattern for the status of that
# host. The pattern is empty if the status has nothing to report.
declare -A MISTAKE REPAIR DIAGNOSIS
# A mistake is harmful if it would make a takeover fail.
# shellcheck disable=SC2034 # The scripts read the lists.
HARMFUL=() HARMLESS=()

# define_mistake LIST NAME PATTERN COMMAND REPAIR
# shellcheck disable=SC2034 # The scripts read the arrays.
define_mistake() {
	local -n list=$1
	list+=("$2")
	DIAGNOSIS[$2]=$3 MISTAKE[$2]=$4 REPAIR[$2]=$5
}

# define_deletion NAME PATTERN PATH [COMMAND]: COMMAND follows both the deletion and the repair.
define_deletion() {
	define_mistake HARMFUL "$1" "$2" "mv $3 /var/deleted-$1; ${4-}" "mv /var/deleted-$1 $3; ${4-}"
}

# define_hook LIST NAME PATTERN MODE TEXT
define_hook() {
	local path=/etc/ringfence/hooks.d/90-$2
	define_mistake "$1" "$2" "$3" "printf '$5' >$path; chmod $4 $path" "rm $path"
}

define_mistakes() {
	local hooks=/etc/ringfence/hooks.d reload='systemctl daemon-reload' events='# ringfence-events: leader-change'
	local setting drop_in=/etc/systemd/system/app.service.d/override.conf
	define_hook HARMFUL hook-mode '90-hook-mode is group-writable' 775 '#!/bin/sh\n'
	define_hook HARMFUL hook-crlf '90-hook-crlf has Windows line endings' 755 '#!/bin/sh\r\ntrue\r\n'
	define_hook HARMFUL hook-bom '90-hook-bom does not begin with a #! line' 755 '\357\273\277#!/bin/sh\n'
	define_hook HARMFUL hook-interpreter 'python1 cannot be executed' 755 '#!/usr/bin/env python1\n'
	define_hook HARMFUL hook-syntax '90-hook-syntax.*Syntax error' 755 '#!/bin/sh\nif true; then\n'
	define_mistake HARMFUL hook-directory 'hooks.d is world-writable' "chmod 777 $hooks" "chmod 755 $hooks"
	define_mistake HARMFUL masked 'systemctl unmask app.service' 'systemctl mask app' 'systemctl unmask app'
	define_mistake HARMFUL requirement 'unmask app-base' 'systemctl mask app-base' 'systemctl unmask app-base'
	define_deletion unit 'app.service: .*not-found' /lib/systemd/system/app.service "$reload"
	define_deletion program '/opt/app/run cannot be executed: No such' /opt/app/run
	define_deletion environment 'EnvironmentFile=/opt/app/environment' /opt/app/environment
	define_deletion directory 'WorkingDirectory=/opt/app/work' /opt/app/work
	define_deletion log 'log directory /opt/app/log' /opt/app/log
	for setting in LoadCredential=key: BindReadOnlyPaths=; do
		define_mistake HARMFUL "${setting%=*}" "${setting%=*}=/opt/gone" \
			"printf '[Service]\\n$setting/opt/gone\\n' >$drop_in; $reload" "rm $drop_in; $reload"
	done
	define_deletion condition 'ConditionPathExists=/opt/app/licence is not met' /opt/app/licence
	define_mistake HARMFUL host-name 'ConditionHost=old is not met' \
		"printf '[Unit]\\nConditionHost=old\\n' >$drop_in; $reload" "rm $drop_in; $reload"
	define_deletion e2fsck 'e2fsck is missing' /usr/sbin/e2fsck
	define_mistake HARMFUL program-mode '/opt/app/run.*Permission denied' 'chmod 700 /opt/app/run' 'chmod 755 /opt/app/run'
	define_mistake HARMFUL unit-test 'test of /opt/app/disabled fails' 'touch /opt/app/disabled' 'rm /opt/app/disabled'
	define_mistake HARMFUL user 'user app is unknown' 'usermod -l former app' 'usermod -l app former'
	define_mistake HARMFUL user-id 'ID 4712 instead of 4711' 'usermod -u 4712 app' 'usermod -u 4711 app'
	define_mistake HARMFUL mount-point '/srv/data is not a directory' 'chattr -f -i /srv/data; rm -df /srv/data; ln -s /gone /srv/data' 'rm /srv/data'

	define_hook HARMLESS notify-mode '90-notify-mode is group-writable' 775 "#!/bin/sh\\n$events\\n"
	define_hook HARMLESS notify-crlf '90-notify-crlf has Windows line endings' 755 "#!/bin/sh\\r\\n$events\\r\\n"
	define_hook HARMLESS notify-first-line '90-notify-first-line does not begin' 755 "$events\\n"
	define_hook HARMLESS notify-commas '' 755 "#!/bin/sh\\n$events, fenced\\nexit 1\\n"
	define_hook HARMLESS notify-typo '90-notify-typo lists an unknown event' 755 "#!/bin/sh\\n$events fence\\n"
	define_hook HARMLESS backup~ '' 777 'exit 1\n'
	define_mistake HARMLESS notify-directory 'vol0 is group-writable' \
		"install -d -m 775 $hooks/vol0; printf '#!/bin/sh\\n$events\\n' >$hooks/vol0/a; chmod 755 $hooks/vol0/a" "rm -r $hooks/vol0"
	define_mistake HARMLESS hook-disabled '' "chmod -x $hooks/50-systemd" "chmod +x $hooks/50-systemd"
	define_mistake HARMLESS no-mount-point '' 'chattr -f -i /srv/data; rm -df /srv/data' true
}
define_mistakes
