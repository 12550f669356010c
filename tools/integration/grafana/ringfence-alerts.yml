# SPDX-License-Identifier: GPL-2.0-or-later
# Alert rules for Prometheus. Each says what happened and where to look first; its annotation
# `writable` says whether the volumes that it is about can be written now.
# `job="ringfence"`: name the scrape job so, or change it here.
#
# Volumes of two clusters may have one name: ringfence_volume_info says in which area each lies, and
# which node speaks. Daemons that do not have it yet are taken by the name of the volume alone.
groups:
  - name: ringfence
    rules:
      - alert: RingfenceDaemonSilent
        expr: up{job="ringfence"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: &writable >-
            {{ $of := "" }}{{ range $name, $value := $labels }}{{ if match "^(instance|area|volume)$" $name }}{{ $of = printf "%s%s=%q," $of $name $value }}{{ end }}{{ end -}}
            {{ $volumes := printf "max by (area, volume) (last_over_time(ringfence_volume_info{%s}[1d]))" $of -}}
            {{ $leaders := "ringfence_is_leader == 1 and ringfence_lease_remaining_seconds > 0 unless ringfence_fence_failing == 1" -}}
            {{ $led := printf "(ringfence_volume_info and on (job, instance, volume) (%s))" $leaders -}}
            {{ with printf "%s unless on (area, volume) %s" $volumes $led | query -}}
            No host that answers can write{{ range sortByLabel "volume" . }} {{ .Labels.volume }}{{ end }} now.
            {{- else }}{{ if query $volumes }}{{ or $labels.volume "Every volume" }} can be written now.{{ else }}Not known.{{ end }}{{ end }}
          summary: "{{ $labels.instance }}: the ringfence daemon, or its exporter, does not answer"
          description: "On the host: `ringfence status`, then `systemctl status ringfenced ringfence-exporter`."

      # With the node exporter's textfiles `up` is that of the node exporter.
      - alert: RingfenceDaemonGone
        expr: >
          (last_over_time(ringfence_watchdog_armed[1d]) unless ringfence_watchdog_armed)
          and on (job, instance) up == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: there were figures of a ringfence daemon, now there are none"
          description: "On the host: `ringfence status`, then `systemctl status ringfenced`. Was ringfence taken off this host on purpose, or the way of scraping changed, this ends after a day."

      - alert: RingfenceFiguresOld
        expr: time() - node_textfile_mtime_seconds{file=~".*ringfence.*"} > 300
        for: 2m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the figures of ringfence have not been written for five minutes"
          description: "What they say is no longer so. Whatever runs `ringfence metrics --textfile` (a timer, cron) has stopped."

      - alert: RingfenceNoLeader
        # Nobody is known to lead, or the one who owns the epoch cannot begin or end.
        expr: >
          max by (area, cluster, volume) (
          ringfence_has_leader * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info
          or on (job, instance, volume) ringfence_has_leader) == 0
          or max by (area, cluster, volume) (
          ringfence_waiting{reason=~"disk|exclusion|fence|drain|ending|cannot-fence"}
          * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "volume {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }} has no leader: nobody can write"
          description: >-
            {{ with printf "count by (reason) (ringfence_waiting{volume='%s'} == 1 and on (job, instance, volume) ringfence_volume_info{area='%s'})" $labels.volume $labels.area | query -}}
            Waiting for:{{ range . }} {{ .Labels.reason }} ({{ .Value }} hosts){{ end }}. {{ end -}}
            `ringfence status` on each host says it in words; `ringfence verify DEVICE` reads the disk without a daemon.

      - alert: RingfenceTwoLeaders
        # Two nodes: one that is scraped in two ways is one.
        expr: >
          count by (area, cluster, volume) (max by (area, cluster, volume, node) (
          ringfence_is_leader * on (job, instance, volume) group_left (area, cluster, node) ringfence_volume_info
          or on (job, instance, volume) label_replace(ringfence_is_leader, "node", "$1", "instance", "(.*)")) == 1) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "two hosts say that they lead {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }}"
          description: "Metrics of different moments can overlap during a handover, but not for a minute. Stop writers, keep `ringfence dump --record claims DEVICE`."

      - alert: RingfenceLeaderChanges
        # Each leadership has an epoch of its own. 0: a daemon that has just begun.
        expr: >
          max by (area, cluster, volume) (
          ringfence_epoch * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info
          or on (job, instance, volume) ringfence_epoch)
          - (max by (area, cluster, volume) (
          ringfence_epoch offset 15m * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info offset 15m
          or on (job, instance, volume) ringfence_epoch offset 15m) > 0) > 4
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "volume {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }} changes its leader again and again"
          description: "`ringfence events --follow` names the cause of each; slow disks show in ringfence_lease_renewal_duration_seconds."

      - alert: RingfenceLeaseRanOut
        expr: increase(ringfence_lease_renewals_total{result=~"late|expired"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: leases of {{ $labels.volume }} were renewed too late"
          description: "The quorum disk is slower than the timings allow: `ringfence timing --explain`, `ringfence tune`."

      - alert: RingfenceMarginSmall
        expr: >
          histogram_quantile(0.99, sum by (le, instance, volume)
          (rate(ringfence_lease_renewal_duration_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: one renewal of {{ $labels.volume }} in a hundred takes more than 250 ms"
          description: "Compare with the lease: `ringfence timing --explain`."

      - alert: RingfenceDiskErrors
        expr: >
          sum by (instance, area, disk, kind, device) (
          increase(ringfence_disk_errors_total[5m]) * on (job, instance, area, disk) group_left (device) ringfence_quorum_disk_info
          or increase(ringfence_disk_errors_total[5m])
          unless on (job, instance, area, disk) ringfence_quorum_disk_info) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: operations on quorum disk {{ $labels.disk }}{{ with $labels.device }} ({{ . }}){{ end }} fail: {{ $labels.kind }}"
          description: "`ringfence status` says whether volumes can be written; look at the device and its path there, then `ringfence verify {{ with $labels.device }}{{ . }}{{ else }}DEVICE{{ end }}`."

      - alert: RingfenceQuorumDisksTooFew
        expr: >
          ringfence_quorum{of="disks",what="good"} < ignoring (what)
          ringfence_quorum{of="disks",what="needed"}
        for: 30s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: >-
            {{ $labels.instance }}: only {{ $value }} quorum disks work, that is too few: this host cannot lead{{ with printf "ringfence_trouble{cause='quorum-disk',instance='%s'}" $labels.instance | query }} ({{ . | first | label "device" }}){{ end }}
          description: "Is it so on every host, nobody can write. `ringfence status` on {{ $labels.instance }} names each device that fails, and why."

      - alert: RingfenceQuorumDiskLost
        expr: >
          ringfence_quorum{of="disks",what="good"} < ignoring (what)
          ringfence_quorum{of="disks",what="all"}
          unless ringfence_quorum{of="disks",what="good"} < ignoring (what)
          ringfence_quorum{of="disks",what="needed"}
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: >-
            {{ $labels.instance }}: a quorum disk is missing; one more may end every leadership{{ with printf "ringfence_trouble{cause='quorum-disk',instance='%s'}" $labels.instance | query }} ({{ . | first | label "device" }}){{ end }}
          description: "Volumes can be written still. `ringfence status` on {{ $labels.instance }} names the device; `ringfence repair --replace` puts a new one in its place."

      - alert: RingfenceDiskDamaged
        expr: max by (area, disk) (ringfence_damaged_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "quorum disk {{ $labels.disk }} has {{ $value }} records that cannot be read"
          description: "`ringfence status` names them, and what mends each."

      - alert: RingfenceHeartbeatStopped
        expr: ringfence_heartbeat_age_seconds > 30
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the daemon runs, but its heartbeat does not reach the quorum disks"
          description: "It leads nothing. `ringfence status` and the daemon's log say whether the disks are the reason; if they are not, restart ringfenced."

      - alert: RingfenceNodeSilent
        expr: min by (area, node) (ringfence_peer_last_seen_seconds) > 30
        for: 1m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "node {{ $labels.node }} is neither heard nor seen on the disk by anybody"
          description: "Volumes can be written while enough others vote. Look at that host, then at `systemctl status ringfenced` there."

      - alert: RingfenceWritesRefused
        expr: increase(ringfence_gate_refused_total{reason=~"stale|superseded|expired"}[10m]) > 0
        labels:
          severity: info
        annotations:
          writable: *writable
          summary: "stale writes to {{ $labels.volume }} were refused ({{ $labels.reason }})"
          description: "The fence did its work. Find out who wrote: the target's log names node and epoch (`journalctl -u ringfence-target`; of a gate: `dmesg`)."

      - alert: RingfenceFenceFails
        # A result is not there before it first happened: `increase` does not see that. Not for
        # a host that was not asked then: what it tells may be long over.
        # "stale" is no failure: a newer epoch rules, and the fence says so.
        expr: >
          increase(ringfence_fence_operations_total{way=~"grant|revoke|evict",result=~"failed|uncertain|busy"}[10m]) > 0
          or (ringfence_fence_operations_total{way=~"grant|revoke|evict",result=~"failed|uncertain|busy"} > 0
          unless ringfence_fence_operations_total offset 10m
          and on (job, instance) ringfence_watchdog_armed offset 10m)
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the fence of {{ $labels.volume }} answers {{ $labels.way }} with {{ $labels.result }}"
          description: "This host can begin or end no leadership in order; who led before may write on. `ringfence status` says who leads, `journalctl -u ringfenced | grep fencer` has the driver's own words."

      - alert: RingfenceFenceSilent
        # Daemons that do not tell it yet ask every five seconds where a volume has a leader.
        expr: >
          ringfence_fence_failing == 1
          or (increase(ringfence_fence_operations_total{way="status",result=~"failed|uncertain|busy"}[1m]) > 3
          unless on (job, instance, volume) ringfence_fence_failing)
        for: 15s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: >-
            {{ $labels.instance }}: the fence of volume {{ $labels.volume }} cannot be used{{ with printf "ringfence_trouble{cause='fence',instance='%s',volume='%s'}" $labels.instance $labels.volume | query }} ({{ . | first | label "device" }}){{ end }}
          description: "With `fence = target` nobody can write: its server is down, start it (`systemctl status ringfence-target` there). With a gate or reservations this host cannot lead. `ringfence status` on {{ $labels.instance }} names address or device."

      - alert: RingfenceMulticastLost
        expr: ringfence_health{reason="no-multicast"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: its multicast does not reach every node any more"
          description: "Volumes can be written: it goes on by unicast. Look for a switch or bridge that snoops IGMP without a querier, or a firewall: `ringfence doctor`."

      - alert: RingfenceMessagesRejected
        expr: sum by (instance, reason) (rate(ringfence_messages_rejected_total{reason=~"key|seal|replay"}[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} refuses datagrams ({{ $labels.reason }})"
          description: "Another cluster on this group, an old key on a host, or somebody who forges: `ringfence status` names a host with another key."

      - alert: RingfenceHookFails
        # An event is not there before its first run. A health check may fail while a service starts.
        expr: >
          increase(ringfence_hook_runs_total{result!="ok",event!="health"}[15m]) > 0
          or (ringfence_hook_runs_total{result!="ok",event!="health"} > 0 unless ringfence_hook_runs_total offset 15m
          and on (job, instance) ringfence_watchdog_armed offset 15m)
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: hook {{ $labels.event }} of {{ $labels.volume }} ended {{ $labels.result }}"
          description: "Its output: `journalctl -u ringfenced | grep hook`. Only reconcile keeps a host from leading."

      - alert: RingfenceServiceFails
        expr: ringfence_trouble{cause="service-fails"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} leads {{ $labels.volume }}, and the check of its service fails"
          description: "The volume can be written. `ringfence status` on {{ $labels.instance }} says why it stays there; run the leader-command of its configuration by hand."

      - alert: RingfenceHealthHandover
        expr: increase(ringfence_health_handovers_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} has handed {{ $labels.volume }} over: {{ $labels.reason }}"
          description: "The volume can be written on the host that `ringfence status` names. `journalctl -u ringfenced | grep health` on {{ $labels.instance }} has what the check said."

      - alert: RingfenceMaintenance
        expr: max by (area) (ringfence_health{reason="maintenance"}) == 1
        labels:
          severity: info
        annotations:
          summary: "area {{ $labels.area }} is in maintenance: there is no failover"
          description: "Volumes can be written while their leaders live. `ringfence maintenance` says why and until when; `ringfence maintenance off` ends it."

      - alert: RingfenceTrouble
        # Faults without a specific alert. `tests/lint/faults --write` generates the list.
        expr: ringfence_trouble{cause=~"disk-put-back|stopped|unsafe-fence|undrained|barred|single-path|other-key|timing-misfit|helper-died"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: volume {{ $labels.volume }}: {{ $labels.cause }}{{ with $labels.device }} ({{ . }}){{ end }}"
          description: "`ringfence status` on {{ $labels.instance }} says what it is, who leads and what to do."

      - alert: RingfenceLoopSlow
        expr: >
          histogram_quantile(0.999, sum by (le, instance)
          (rate(ringfence_loop_delay_seconds_bucket[10m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the daemon is scheduled more than 100 ms late"
          description: "`ringfence doctor` says whether it has real-time priority and locked memory."
