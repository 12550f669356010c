# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture gives the command the files of the services db and web, which no supervisor runs. Source
# it after lab.sh.

write_service_files() {
	local name
	mkdir -p "$LAB/etc/ringfence/services"
	for name in db web; do
		printf '[service %s]\nvolume = %s\nunit = %s.service\n' $name "$LAB_VOLUME" $name >"$LAB/etc/ringfence/services/$name.conf"
	done
}

# ask NODE ARGUMENT...: run stop, start or restart as the user ann, without waiting for a supervisor.
ask() {
	# shellcheck disable=SC2016 # expanded by the inner shell
	SUDO_USER=ann unshare --mount sh -ec 'mount -t overlay -o "lowerdir=$0/etc:/etc" overlay /etc; exec "$@"' "$LAB" \
		"$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" "${@:2}" --no-wait
}

# expect_only_db_stopped NODE: a leader refuses to restart a stopped service.
expect_only_db_stopped() {
	expect_exit 1 ask "$1" restart db
	expect_output 'db was stopped on purpose'
	expect_exit 0 ask "$1" restart web
}

# history_is FILTER: succeed if the jq filter is true for the history of the volume.
history_is() {
	rf --json history "$LAB_AREA" | json_true ".volumes[0] | $1" >/dev/null
}
