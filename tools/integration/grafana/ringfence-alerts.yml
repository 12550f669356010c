# SPDX-License-Identifier: GPL-2.0-or-later
# Prometheus alert rules for ringfence. ringfence-troubleshooting(7) explains each alert.
# The annotation `writable` states whether the affected volumes can currently be written.
# The rules assume a scrape job named "ringfence". Change `job="ringfence"` if yours differs.
#
# Volumes of different clusters can have the same name, so the rules join on
# ringfence_volume_info, which identifies the area and the reporting node. A daemon that waits
# for its quorum disks does not know the area, so its ringfence_protected has only the volume name.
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
            {{ $leaders := "ringfence_is_leader == 1 and ringfence_lease_remaining_seconds > 0 unless ringfence_fence_failing == 1 or ringfence_pool_active == 1 unless ringfence_fence_failing == 1" -}}
            {{ $led := printf "(ringfence_volume_info and on (job, instance, volume) (%s))" $leaders -}}
            {{ with printf "%s unless on (area, volume) %s" $volumes $led | query -}}
            No reachable host can write{{ range sortByLabel "volume" . }} {{ .Labels.volume }}{{ end }} now.
            {{- else }}{{ if query $volumes }}{{ or $labels.volume "Every volume" }} can be written now.{{ else }}It is not known whether the volumes can be written.{{ end }}{{ end }}
          summary: "{{ $labels.instance }}: ringfenced or ringfence-exporter is not responding"
          description: "Check that the host is up. On the host, run `ringfence status` and `systemctl status ringfenced ringfence-exporter`."

      # With the textfile collector, `up` describes the node exporter and stays 1 if ringfenced exits.
      - alert: RingfenceDaemonGone
        expr: >
          (last_over_time(ringfence_watchdog_armed[1d]) unless ringfence_watchdog_armed)
          and on (job, instance) up == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the ringfence metrics have disappeared, so ringfenced is probably down"
          description: "On the host, run `ringfence status` and `systemctl status ringfenced`. If you removed ringfence from the host or changed how it is scraped, this alert clears after one day."

      - alert: RingfenceFiguresOld
        expr: time() - node_textfile_mtime_seconds{file=~".*ringfence.*"} > 300
        for: 2m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the ringfence metrics file has not been updated for five minutes"
          description: "The metrics of this host are stale. Check the timer or cron job that runs `ringfence metrics --textfile`."

      - alert: RingfenceNoLeader
        # Either no node knows of a leader, or the epoch's owner cannot finish a takeover or release.
        expr: >
          max by (area, cluster, volume) (
          ringfence_has_leader * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info) == 0
          or max by (area, cluster, volume) (
          ringfence_waiting{reason=~"disk|exclusion|fence|drain|ending|cannot-fence"}
          * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "volume {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }} has no leader, so no host can write to it"
          description: >-
            {{ with printf "count by (reason) (ringfence_waiting{volume='%s'} == 1 and on (job, instance, volume) ringfence_volume_info{area='%s'})" $labels.volume $labels.area | query -}}
            Waiting for:{{ range . }} {{ .Labels.reason }} ({{ .Value }} hosts){{ end }}. {{ end -}}
            Run `ringfence status` on each host to see the reason and the remedy. To check the quorum disks without a daemon, run `ringfence verify DEVICE`.

      - alert: RingfenceNotProtected
        # The cause is not a label, so a changing cause does not restart the waiting time.
        expr: >
          min by (area, cluster, volume) (
          (ringfence_protected * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info
          or on (job, instance, volume) ringfence_protected)
          unless on (job, instance, volume) ringfence_protection_info{cause="planned-move"}) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "volume {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }} is not protected, so the next fault can cause an outage"
          description: >-
            {{ with printf "count by (cause) (ringfence_protection_info{volume='%s',level!='protected'} and on (job, instance, volume) ringfence_volume_info{area='%s'})" $labels.volume $labels.area | query -}}
            Cause:{{ range sortByLabel "cause" . }} {{ .Labels.cause }}{{ end }}. {{ end -}}
            Run `ringfence status`. Its first lines name the host and the remedy.

      - alert: RingfencePoolHostInactive
        expr: ringfence_pool_active == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} is not active in pool {{ $labels.volume }}, so it cannot acquire locks"
          description: "Run `ringfence status` on {{ $labels.instance }} to see why the host cannot rejoin."

      - alert: RingfencePoolEviction
        expr: increase(ringfence_pool_evictions_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} has evicted a host from pool {{ $labels.volume }}"
          description: "The evicted host has lost its locks. Run `journalctl -u ringfenced | grep host-evicted` on {{ $labels.instance }} to identify it."

      - alert: RingfenceTwoLeaders
        # Count nodes instead of scrape targets, because one node can be scraped twice.
        expr: >
          count by (area, cluster, volume) (max by (area, cluster, volume, node) (
          ringfence_is_leader * on (job, instance, volume) group_left (area, cluster, node) ringfence_volume_info) == 1) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "possible split brain: more than one host reports that it leads {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }}"
          description: "Scrapes can overlap briefly during a handover, but not for a minute. Stop the applications that write to the volume, and save the output of `ringfence dump --record claims DEVICE`. See SPLIT BRAIN in ringfence-troubleshooting(7)."

      - alert: RingfenceLeaderChanges
        # Each leader change increases the epoch. Epoch 0, from a daemon that has just started, is ignored.
        expr: >
          max by (area, cluster, volume) (
          ringfence_epoch * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info)
          - (max by (area, cluster, volume) (
          ringfence_epoch offset 15m * on (job, instance, volume) group_left (area, cluster) ringfence_volume_info offset 15m) > 0) > 4
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "volume {{ $labels.volume }}{{ with $labels.cluster }} of cluster {{ . }}{{ end }} is flapping: its leader changed more than 4 times in 15 minutes"
          description: "Run `ringfence history DEVICE` to see the cause of each change. Check ringfence_lease_renewal_duration_seconds for slow quorum disks."

      - alert: RingfenceLeaseRanOut
        expr: increase(ringfence_lease_renewals_total{result=~"late|expired"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the lease on {{ $labels.volume }} expired before it was renewed"
          description: "The quorum disks are slower than the timings allow, or the host stalled. Run `ringfence timing --explain` to compare the latency with the timings, and `ringfence tune` to get longer timings."

      - alert: RingfenceMarginSmall
        expr: >
          histogram_quantile(0.99, sum by (le, instance, volume)
          (rate(ringfence_lease_renewal_duration_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: more than 1% of the lease renewals of {{ $labels.volume }} take longer than 250 ms"
          description: "Slow renewals can cause a failover. Run `ringfence timing --explain` to compare the latency with the lease."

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
          summary: "{{ $labels.instance }}: I/O operations on quorum disk {{ $labels.disk }}{{ with $labels.device }} ({{ . }}){{ end }} fail: {{ $labels.kind }}"
          description: "Run `ringfence status` on the host to see whether volumes are affected. Check the device and its paths, then run `ringfence verify {{ with $labels.device }}{{ . }}{{ else }}DEVICE{{ end }}`."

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
            {{ $labels.instance }}: only {{ $value }} quorum disks work, which is not a majority, so this host cannot lead{{ with printf "ringfence_trouble{cause='quorum-disk',instance='%s'}" $labels.instance | query }} ({{ . | first | label "device" }}){{ end }}
          description: "If all hosts are affected, no host can write. Run `ringfence status` on {{ $labels.instance }} to see each failed device and its error."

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
            {{ $labels.instance }}: a quorum disk has failed, and another failure may stop all volumes{{ with printf "ringfence_trouble{cause='quorum-disk',instance='%s'}" $labels.instance | query }} ({{ . | first | label "device" }}){{ end }}
          description: "A majority of the quorum disks still works. Run `ringfence status` on {{ $labels.instance }} to identify the device. Restore it, or initialize a new disk with `ringfence repair --replace`."

      - alert: RingfenceDiskDamaged
        expr: max by (area, disk) (ringfence_damaged_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "quorum disk {{ $labels.disk }} has {{ $value }} corrupt or unreadable records"
          description: "Run `ringfence status` to see each record and its remedy."

      - alert: RingfenceHeartbeatStopped
        expr: ringfence_heartbeat_age_seconds > 30
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: ringfenced is running, but its heartbeat does not reach the quorum disks"
          description: "This host cannot lead any volume. Check `ringfence status` and the log for errors of the quorum disks. If the disks work, restart ringfenced."

      - alert: RingfenceNodeSilent
        expr: min by (area, node) (ringfence_peer_last_seen_seconds) > 30
        for: 1m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "node {{ $labels.node }} sends no heartbeat over the network or the quorum disks"
          description: "Volumes can be written while the remaining nodes have a quorum. Check that host, then run `systemctl status ringfenced` there."

      - alert: RingfenceWritesRefused
        expr: increase(ringfence_gate_refused_total{reason=~"stale|superseded|expired"}[10m]) > 0
        labels:
          severity: info
        annotations:
          writable: *writable
          summary: "the fence rejected stale writes to {{ $labels.volume }} ({{ $labels.reason }})"
          description: "The rejected writes did not reach the volume. To identify the writer, run `journalctl -u ringfence-target` on the NBD server, or `dmesg` on a host with a gate."

      - alert: RingfenceFenceFails
        # A series appears with the first such result, which `increase` misses. The second part covers
        # that case, but only for hosts that were scraped 10 minutes ago, so old failures do not fire.
        # The result "stale" is not a failure. It means that the fence knows of a newer epoch.
        expr: >
          increase(ringfence_fence_operations_total{way=~"grant|revoke|evict",result=~"failed|uncertain|busy"}[10m]) > 0
          or (ringfence_fence_operations_total{way=~"grant|revoke|evict",result=~"failed|uncertain|busy"} > 0
          unless ringfence_fence_operations_total offset 10m
          and on (job, instance) ringfence_watchdog_armed offset 10m)
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the fence operation {{ $labels.way }} on {{ $labels.volume }} returned {{ $labels.result }}"
          description: "This host may be unable to take over or release the volume, and the previous leader may not be fenced. Run `ringfence status` to see the leader, and `journalctl -u ringfenced | grep fencer` to see the error."

      - alert: RingfenceFenceSilent
        expr: ringfence_fence_failing == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: >-
            {{ $labels.instance }}: the fence of volume {{ $labels.volume }} cannot be used{{ with printf "ringfence_trouble{cause='fence',instance='%s',volume='%s'}" $labels.instance $labels.volume | query }} ({{ . | first | label "device" }}){{ end }}
          description: "Run `ringfence status` on {{ $labels.instance }} to see the address or device. With `fence = target`, no host can write while the NBD server is down, so run `systemctl status ringfence-target` on the storage host. With a gate or reservations, this host cannot lead."

      - alert: RingfenceMulticastLost
        expr: ringfence_health{reason="no-multicast"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: multicast from this host does not reach all nodes"
          description: "The host has switched to unicast, and `ringfence status` shows whether that works. Check for a firewall, or a switch or bridge that snoops IGMP without a querier. Run `ringfence doctor`."

      - alert: RingfenceMessagesRejected
        expr: sum by (instance, reason) (rate(ringfence_messages_rejected_total{reason=~"key|seal|replay"}[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} is rejecting datagrams ({{ $labels.reason }})"
          description: "Possible causes are an old key on a host, another cluster in the same multicast group, or forged datagrams. Run `ringfence status` to see which host has a different key."

      - alert: RingfenceHookFails
        # A series appears with the first run of a hook, which `increase` misses. Health checks are
        # excluded, because they can fail while a service starts.
        expr: >
          increase(ringfence_hook_runs_total{result!="ok",event!="health"}[15m]) > 0
          or (ringfence_hook_runs_total{result!="ok",event!="health"} > 0 unless ringfence_hook_runs_total offset 15m
          and on (job, instance) ringfence_watchdog_armed offset 15m)
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the {{ $labels.event }} hook of {{ $labels.volume }} did not succeed ({{ $labels.result }})"
          description: "Run `journalctl -u ringfenced | grep hook` to see the output of the hook. If the reconcile hook fails, the host cannot become the leader."

      - alert: RingfenceServiceFails
        expr: ringfence_trouble{cause="service-fails"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} leads {{ $labels.volume }}, but its service check fails"
          description: "The volume can be written. Run `ringfence status` on {{ $labels.instance }} to see why the volume was not handed over. Check the unit that it names, or run the configured leader-command manually."

      - alert: RingfenceServiceDown
        # Every host reports the service, so the alert continues while the service changes hosts.
        expr: >
          max by (area, volume, service) (
          ringfence_service_down * on (job, instance, volume) group_left (area) ringfence_volume_info) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          writable: *writable
          summary: "service {{ $labels.service }} is down"
          description: "Run `ringfence status` on any host. Its first lines name the cause and the remedy."

      - alert: RingfenceServiceRestarts
        expr: increase(ringfence_service_failures_total[1h]) > 2.5
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "service {{ $labels.service }} keeps failing on {{ $labels.instance }}"
          description: "Run `ringfence history` to see the cause of each failure."

      - alert: RingfenceHealthHandover
        expr: increase(ringfence_health_handovers_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }} handed {{ $labels.volume }} over because a health check failed: {{ $labels.reason }}"
          description: "Run `ringfence status` to see the new leader. Run `journalctl -u ringfenced | grep health` on {{ $labels.instance }} to see the output of the check."

      - alert: RingfenceMaintenance
        expr: max by (area) (ringfence_health{reason="maintenance"}) == 1
        labels:
          severity: info
        annotations:
          summary: "area {{ $labels.area }} is in maintenance mode, so failover is disabled"
          description: "Volumes can be written while their current leaders keep running. Run `ringfence maintenance` to see the reason and the end time, or `ringfence maintenance off` to end maintenance mode."

      - alert: RingfenceTrouble
        # Faults without a specific alert. `tests/lint/faults --write` generates the list.
        expr: ringfence_trouble{cause=~"area-overwritten|disk-not-shared|takeover-fails|disk-put-back|stopped|unsafe-fence|leftover|undrained|barred|device-missing|leftover-key|single-path|lun-stalled|path-lost|locks-blocked|local-network|no-network|other-key|timing-misfit|memory-limit|run-full|locks-full|config-invalid|host-renamed|helper-died|array-loses-keys|array-untested|rehearsal-fails|service-at-risk|hook-broken"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: volume {{ $labels.volume }} has a fault: {{ $labels.cause }}{{ with $labels.device }} ({{ . }}){{ end }}"
          description: "Run `ringfence status` on {{ $labels.instance }} to see the details and the remedy. FAULTS in ringfence-troubleshooting(7) lists all causes."

      - alert: RingfenceLoopSlow
        expr: >
          histogram_quantile(0.999, sum by (le, instance)
          (rate(ringfence_loop_delay_seconds_bucket[10m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          writable: *writable
          summary: "{{ $labels.instance }}: the event loop of ringfenced is delayed by more than 100 ms"
          description: "Long delays can cause a failover. Run `ringfence doctor` to check that the daemon has real-time priority and locked memory."
