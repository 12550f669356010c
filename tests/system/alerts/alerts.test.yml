# SPDX-License-Identifier: GPL-2.0-or-later
# Input for `promtool test rules`. Checks that each alert of ringfence-alerts.yml fires on its
# condition with the expected annotations, and does not fire earlier or without that condition.
rule_files: [ringfence-alerts.yml]
evaluation_interval: 15s
tests:
  - name: a healthy cluster of three, an hour long, with one handover
    interval: 15s
    input_series:
      - {series: 'up{job="ringfence",instance="a"}', values: '1x240'}
      - {series: 'up{job="ringfence",instance="b"}', values: '1x240'}
      - {series: 'ringfence_volume_info{area="a0",node="1",volume="vol0",cluster="x",instance="a"}', values: '1x240'}
      - {series: 'ringfence_volume_info{area="a0",node="2",volume="vol0",cluster="x",instance="b"}', values: '1x240'}
      - {series: 'ringfence_waiting{volume="vol0",instance="a",reason="none"}', values: '0x119 stale 0x119'}
      - {series: 'ringfence_waiting{volume="vol0",instance="a",reason="exclusion"}', values: '_x120 1 stale'}
      - {series: 'ringfence_epoch{volume="vol0",instance="a"}', values: '7x120 8x120'}
      - {series: 'ringfence_epoch{volume="vol0",instance="b"}', values: '0 7x119 8x120'}
      - {series: 'ringfence_watchdog_armed{instance="a"}', values: '1x100 _x2 1x140'}
      - {series: 'node_textfile_mtime_seconds{instance="a",file="/var/lib/x/ringfence.prom"}', values: '0+15x240'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="a"}', values: '1x120 0 1x120'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="b"}', values: '1x240'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="a"}', values: '1x120 0x120'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="b"}', values: '0x118 1x122'}
      - {series: 'ringfence_leader_changes_seen_total{volume="vol0",instance="a"}', values: '1x120 2x120'}
      - {series: 'ringfence_lease_renewals_total{volume="vol0",instance="a",result="ok"}', values: '0+150x240'}
      - {series: 'ringfence_lease_renewals_total{volume="vol0",instance="a",result="late"}', values: '0x240'}
      - {series: 'ringfence_lease_renewals_total{volume="vol0",instance="a",result="expired"}', values: '0x240'}
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="0.01"}', values: '0+149x240'}
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="0.5"}', values: '0+150x240'}
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="+Inf"}', values: '0+150x240'}
      - {series: 'ringfence_disk_errors_total{area="a0",instance="a",kind="read",disk="0"}', values: '0x240'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="all"}', values: '3x240'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="good"}', values: '3x100 2 3x140'}
      - {series: 'ringfence_damaged_records{area="a0",instance="a",disk="1"}', values: '0x100 1 0x140'}
      - {series: 'ringfence_heartbeat_age_seconds{area="a0",instance="a"}', values: '0.1x100 4 0.1x140'}
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="2",instance="a",source="network"}', values: '0.1x240'}
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="2",instance="c",source="network"}', values: '999x240'}
      - {series: 'ringfence_gate_refused_total{volume="vol0",instance="a",reason="stale"}', values: '3x240'}
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="grant",result="ok"}', values: '0+150x240'}
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="verify",result="uncertain"}', values: '0+1x240'}
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="grant",result="stale"}', values: '_x100 1x140'}
      - {series: 'ringfence_messages_rejected_total{instance="a",reason="key"}', values: '0+1x240'}
      - {series: 'ringfence_hook_runs_total{volume="vol0",instance="a",event="promote",result="ok"}', values: '0x120 1x120'}
      - {series: 'ringfence_loop_delay_seconds_bucket{instance="a",le="0.01"}', values: '0+1500x240'}
      - {series: 'ringfence_loop_delay_seconds_bucket{instance="a",le="+Inf"}', values: '0+1500x240'}
    alert_rule_test:
      - &quiet {eval_time: 31m, alertname: RingfenceDaemonSilent}
      - {<<: *quiet, alertname: RingfenceDaemonGone}
      - {<<: *quiet, alertname: RingfenceFiguresOld}
      - {<<: *quiet, alertname: RingfenceQuorumDisksTooFew}
      - {<<: *quiet, alertname: RingfenceFenceSilent}
      - {<<: *quiet, alertname: RingfenceMulticastLost}
      - {<<: *quiet, alertname: RingfenceTrouble}
      - {<<: *quiet, alertname: RingfenceNoLeader}
      - {<<: *quiet, alertname: RingfenceTwoLeaders}
      - {<<: *quiet, alertname: RingfenceLeaderChanges}
      - {<<: *quiet, alertname: RingfenceLeaseRanOut}
      - {<<: *quiet, alertname: RingfenceMarginSmall}
      - {<<: *quiet, alertname: RingfenceDiskErrors}
      - {<<: *quiet, alertname: RingfenceQuorumDiskLost}
      - {<<: *quiet, alertname: RingfenceDiskDamaged}
      - {<<: *quiet, alertname: RingfenceHeartbeatStopped}
      - {<<: *quiet, alertname: RingfenceNodeSilent}
      - {<<: *quiet, alertname: RingfenceWritesRefused}
      - {<<: *quiet, alertname: RingfenceFenceFails}
      - {<<: *quiet, alertname: RingfenceMessagesRejected}
      - {<<: *quiet, alertname: RingfenceHookFails}
      - {<<: *quiet, alertname: RingfenceLoopSlow}

  - name: the exporter or its daemon is gone for more than a minute
    interval: 15s
    input_series:
      - {series: 'up{job="ringfence",instance="a"}', values: '1x4 0x20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RingfenceDaemonSilent}
      - eval_time: 3m
        alertname: RingfenceDaemonSilent
        exp_alerts:
          - exp_labels: {severity: critical, job: ringfence, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: ringfenced or ringfence-exporter is not responding'
              description: 'Check that the host is up. On the host, run `ringfence status` and `systemctl status ringfenced ringfence-exporter`.'

  - name: two clusters have a volume of one name, and one of them has no leader
    interval: 15s
    input_series:
      - &info1 {series: 'ringfence_volume_info{area="a0",node="1",volume="vol0",cluster="x",instance="a"}', values: '1x100'}
      - &info2 {series: 'ringfence_volume_info{area="a0",node="2",volume="vol0",cluster="x",instance="b"}', values: '1x100'}
      - &info3 {series: 'ringfence_volume_info{area="a9",node="1",volume="vol0",cluster="y",instance="c"}', values: '1x100'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="a"}', values: '1x4 0x20'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="b"}', values: '1x4 0x20'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="c"}', values: '1x24'}
      - {series: 'ringfence_waiting{volume="vol0",instance="a",reason="votes"}', values: '_x4 1x20'}
      - {series: 'ringfence_waiting{volume="vol0",instance="b",reason="votes"}', values: '_x4 1x20'}
      - {series: 'ringfence_waiting{volume="vol0",instance="c",reason="none"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 1m15s, alertname: RingfenceNoLeader}
      - eval_time: 2m
        alertname: RingfenceNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, area: a0, cluster: x}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: 'volume vol0 of cluster x has no leader, so no host can write to it'
              description: 'Waiting for: votes (2 hosts). Run `ringfence status` on each host to see the reason and the remedy. To check the quorum disks without a daemon, run `ringfence verify DEVICE`.'

  - name: the owner of the epoch waits for its fence, the others take it for the leader
    interval: 15s
    input_series:
      - *info1
      - *info2
      - {series: 'ringfence_has_leader{volume="vol0",instance="a"}', values: '1x24'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="b"}', values: '1x24'}
      - {series: 'ringfence_waiting{volume="vol0",instance="a",reason="fence"}', values: '_x4 1x20'}
      - {series: 'ringfence_waiting{volume="vol0",instance="b",reason="none"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 1m15s, alertname: RingfenceNoLeader}
      - eval_time: 2m
        alertname: RingfenceNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, area: a0, cluster: x}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: 'volume vol0 of cluster x has no leader, so no host can write to it'
              description: 'Waiting for: fence (1 hosts). Run `ringfence status` on each host to see the reason and the remedy. To check the quorum disks without a daemon, run `ringfence verify DEVICE`.'

  - name: two clusters, each with a leader of its vol0; and one host that is scraped in two ways
    interval: 15s
    input_series:
      - *info1
      - *info3
      - {series: 'ringfence_volume_info{area="a0",node="1",volume="vol0",cluster="x",instance="a:9100"}', values: '1x100'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="a"}', values: '1x100'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="a:9100"}', values: '1x100'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="c"}', values: '1x100'}
      - {series: 'ringfence_epoch{volume="vol0",instance="a"}', values: '3x100'}
      - {series: 'ringfence_epoch{volume="vol0",instance="c"}', values: '4711x100'}
    alert_rule_test:
      - {eval_time: 20m, alertname: RingfenceTwoLeaders}
      - {eval_time: 20m, alertname: RingfenceLeaderChanges}

  - name: a daemon dies whose figures came in a textfile, which is removed then
    interval: 15s
    input_series:
      - {series: 'up{job="node",instance="a"}', values: '1x300'}
      - {series: 'ringfence_watchdog_armed{job="node",instance="a"}', values: '0x20 stale'}
    alert_rule_test:
      - {eval_time: 7m, alertname: RingfenceDaemonGone}
      - eval_time: 1h
        alertname: RingfenceDaemonGone
        exp_alerts:
          - exp_labels: {severity: critical, job: node, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the ringfence metrics have disappeared, so ringfenced is probably down'
              description: 'On the host, run `ringfence status` and `systemctl status ringfenced`. If you removed ringfence from the host or changed how it is scraped, this alert clears after one day.'

  - name: nobody writes the textfile any more
    interval: 15s
    input_series:
      - {series: 'node_textfile_mtime_seconds{instance="a",file="/x/ringfence.prom"}', values: '0+15x20 300x60'}
    alert_rule_test:
      - {eval_time: 11m, alertname: RingfenceFiguresOld}
      - eval_time: 15m
        alertname: RingfenceFiguresOld
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, file: /x/ringfence.prom}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the ringfence metrics file has not been updated for five minutes'
              description: 'The metrics of this host are stale. Check the timer or cron job that runs `ringfence metrics --textfile`.'

  - name: the NBD server of fence = target is dead
    interval: 5s
    input_series:
      - {series: 'ringfence_fence_failing{volume="vol0",instance="a"}', values: '0x20 1x20 0x20'}
      - {series: 'ringfence_trouble{volume="vol0",instance="a",cause="fence",device="nbd://san"}', values: '_x20 1x20 stale'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: RingfenceFenceSilent}
      - eval_time: 2m15s
        alertname: RingfenceFenceSilent
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the fence of volume vol0 cannot be used (nbd://san)'
              description: &target 'Run `ringfence status` on a to see the address or device. With `fence = target`, no host can write while the NBD server is down, so run `systemctl status ringfence-target` on the storage host. With a gate or reservations, this host cannot lead.'
      - {eval_time: 4m, alertname: RingfenceFenceSilent}

  - name: a host obeyed a stop order, and was started again
    interval: 15s
    input_series:
      - {series: 'ringfence_trouble{volume="vol0",instance="a",cause="stopped",device=""}', values: '0x4 1x20 0x20'}
    alert_rule_test:
      - {eval_time: 1m, alertname: RingfenceTrouble}
      - eval_time: 4m
        alertname: RingfenceTrouble
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, cause: stopped}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: volume vol0 has a fault: stopped'
              description: 'Run `ringfence status` on a to see the details and the remedy. FAULTS in ringfence-troubleshooting(7) lists all causes.'
      - {eval_time: 7m, alertname: RingfenceTrouble}

  - name: multicast dies, and comes back
    interval: 15s
    input_series:
      - {series: 'ringfence_health{area="a0",instance="a",reason="no-multicast"}', values: '0x4 1x20 0x20'}
    alert_rule_test:
      - {eval_time: 1m, alertname: RingfenceMulticastLost}
      - eval_time: 4m
        alertname: RingfenceMulticastLost
        exp_alerts:
          - exp_labels: {severity: warning, area: a0, instance: a, reason: no-multicast}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: multicast from this host does not reach all nodes'
              description: 'The host has switched to unicast, and `ringfence status` shows whether that works. Check for a firewall, or a switch or bridge that snoops IGMP without a querier. Run `ringfence doctor`.'
      - {eval_time: 7m, alertname: RingfenceMulticastLost}

  - name: the only quorum disk is dead
    interval: 15s
    input_series:
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="all"}', values: '1x40'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="good"}', values: '1x4 0x36'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="needed"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 3m, alertname: RingfenceQuorumDiskLost}
      - eval_time: 3m
        alertname: RingfenceQuorumDisksTooFew
        exp_alerts:
          - exp_labels: {severity: critical, area: a0, instance: a, of: disks}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: only 0 quorum disks work, which is not a majority, so this host cannot lead'
              description: "If all hosts are affected, no host can write. Run `ringfence status` on a to see each failed device and its error."

  - name: a new Prometheus hears of failures that are long over
    interval: 15s
    input_series:
      - {series: 'ringfence_watchdog_armed{instance="a"}', values: '_x20 1x20'}
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="grant",result="failed"}', values: '_x20 3x20'}
      - {series: 'ringfence_hook_runs_total{volume="vol0",instance="a",event="promote",result="failed"}', values: '_x20 3x20'}
    alert_rule_test:
      - {eval_time: 6m, alertname: RingfenceFenceFails}
      - {eval_time: 6m, alertname: RingfenceHookFails}

  - name: two hosts claim to lead for more than a minute
    interval: 15s
    input_series:
      - *info1
      - *info2
      - {series: 'ringfence_is_leader{volume="vol0",instance="a"}', values: '1x20'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="b"}', values: '0x3 1x20'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: RingfenceTwoLeaders}
      - eval_time: 2m15s
        alertname: RingfenceTwoLeaders
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, area: a0, cluster: x}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: 'possible split brain: more than one host reports that it leads vol0 of cluster x'
              description: 'Scrapes can overlap briefly during a handover, but not for a minute. Stop the applications that write to the volume, and save the output of `ringfence dump --record claims DEVICE`. See SPLIT BRAIN in ringfence-troubleshooting(7).'

  - name: five and more leaders in a quarter of an hour
    interval: 15s
    input_series:
      - *info1
      - {series: 'ringfence_epoch{volume="vol0",instance="a"}', values: '1x60 2x4 3x4 4x4 5x4 6x4 7x4 8x4'}
    alert_rule_test:
      - {eval_time: 18m, alertname: RingfenceLeaderChanges}
      - eval_time: 21m
        alertname: RingfenceLeaderChanges
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, area: a0, cluster: x}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: 'volume vol0 of cluster x is flapping: its leader changed more than 4 times in 15 minutes'
              description: 'Run `ringfence history DEVICE` to see the cause of each change. Check ringfence_lease_renewal_duration_seconds for slow quorum disks.'

  - name: a renewal came too late
    interval: 15s
    input_series:
      - {series: 'ringfence_lease_renewals_total{volume="vol0",instance="a",result="late"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceLeaseRanOut}
      - eval_time: 6m
        alertname: RingfenceLeaseRanOut
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, result: late}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the lease on vol0 expired before it was renewed'
              description: 'The quorum disks are slower than the timings allow, or the host stalled. Run `ringfence timing --explain` to compare the latency with the timings, and `ringfence tune` to get longer timings.'

  - name: one renewal in fifty is slow, for ten minutes
    interval: 15s
    input_series:
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="0.01"}', values: '0+98x100'}
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="0.5"}', values: '0+100x100'}
      - {series: 'ringfence_lease_renewal_duration_seconds_bucket{volume="vol0",instance="a",le="+Inf"}', values: '0+100x100'}
    alert_rule_test:
      - {eval_time: 10m, alertname: RingfenceMarginSmall}
      - eval_time: 11m
        alertname: RingfenceMarginSmall
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: more than 1% of the lease renewals of vol0 take longer than 250 ms'
              description: 'Slow renewals can cause a failover. Run `ringfence timing --explain` to compare the latency with the lease.'

  - name: operations on a quorum disk fail
    interval: 15s
    input_series:
      - {series: 'ringfence_disk_errors_total{area="a0",instance="a",kind="read",disk="1"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceDiskErrors}
      - eval_time: 5m30s
        alertname: RingfenceDiskErrors
        exp_alerts:
          - exp_labels: {severity: warning, area: a0, instance: a, disk: "1", kind: read}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: I/O operations on quorum disk 1 fail: read'
              description: "Run `ringfence status` on the host to see whether volumes are affected. Check the device and its paths, then run `ringfence verify DEVICE`."

  - name: the same, with a daemon that names the device
    interval: 15s
    input_series:
      - {series: 'ringfence_disk_errors_total{area="a0",instance="a",kind="io",disk="0"}', values: '0x20 1x20'}
      - {series: 'ringfence_quorum_disk_info{area="a0",instance="a",device="/dev/sdq",disk="0"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 5m30s
        alertname: RingfenceDiskErrors
        exp_alerts:
          - exp_labels: {severity: warning, area: a0, instance: a, disk: "0", kind: io, device: /dev/sdq}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: I/O operations on quorum disk 0 (/dev/sdq) fail: io'
              description: "Run `ringfence status` on the host to see whether volumes are affected. Check the device and its paths, then run `ringfence verify /dev/sdq`."

  - name: a quorum disk of three is missing
    interval: 15s
    input_series:
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="all"}', values: '3x40'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="good"}', values: '3x4 2x36'}
      - {series: 'ringfence_quorum{area="a0",instance="a",of="disks",what="needed"}', values: '2x40'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RingfenceQuorumDiskLost}
      - eval_time: 3m
        alertname: RingfenceQuorumDiskLost
        exp_alerts:
          - exp_labels: {severity: critical, area: a0, instance: a, of: disks}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: a quorum disk has failed, and another failure may stop all volumes'
              description: "A majority of the quorum disks still works. Run `ringfence status` on a to identify the device. Restore it, or initialize a new disk with `ringfence repair --replace`."

  - name: a record of a quorum disk is lost, as two nodes see, and nobody writes it again
    interval: 15s
    input_series:
      - {series: 'ringfence_damaged_records{area="a0",instance="a",disk="0"}', values: '0x40'}
      - {series: 'ringfence_damaged_records{area="a0",instance="a",disk="1"}', values: '0x4 1x36'}
      - {series: 'ringfence_damaged_records{area="a0",instance="b",disk="1"}', values: '0x8 2x32'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceDiskDamaged}
      - eval_time: 8m
        alertname: RingfenceDiskDamaged
        exp_alerts:
          - exp_labels: {severity: warning, area: a0, disk: "1"}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'quorum disk 1 has 2 corrupt or unreadable records'
              description: 'Run `ringfence status` to see each record and its remedy.'

  - name: a node is heard by nobody and its slot rests
    interval: 15s
    input_series:
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="2",instance="a",source="network"}', values: '0x4 15+15x30'}
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="2",instance="a",source="disk"}', values: '0x4 15+15x30'}
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="3",instance="a",source="network"}', values: '15+15x40'}
      - {series: 'ringfence_peer_last_seen_seconds{area="a0",node="3",instance="a",source="disk"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RingfenceNodeSilent}
      - eval_time: 4m
        alertname: RingfenceNodeSilent
        exp_alerts:
          - exp_labels: {severity: warning, area: a0, node: "2"}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'node 2 sends no heartbeat over the network or the quorum disks'
              description: 'Volumes can be written while the remaining nodes have a quorum. Check that host, then run `systemctl status ringfenced` there.'

  - name: stale writes were refused
    interval: 15s
    input_series:
      - {series: 'ringfence_gate_refused_total{volume="vol0",instance="a",reason="superseded"}', values: '0x20 7x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceWritesRefused}
      - eval_time: 6m
        alertname: RingfenceWritesRefused
        exp_alerts:
          - exp_labels: {severity: info, volume: vol0, instance: a, reason: superseded}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'the fence rejected stale writes to vol0 (superseded)'
              description: 'The rejected writes did not reach the volume. To identify the writer, run `journalctl -u ringfence-target` on the NBD server, or `dmesg` on a host with a gate.'

  - name: the fence refuses a grant
    interval: 15s
    input_series:
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="grant",result="failed"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceFenceFails}
      - eval_time: 6m
        alertname: RingfenceFenceFails
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, instance: a, way: grant, result: failed}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the fence operation grant on vol0 returned failed'
              description: "This host may be unable to take over or release the volume, and the previous leader may not be fenced. Run `ringfence status` to see the leader, and `journalctl -u ringfenced | grep fencer` to see the error."

  - name: datagrams under a wrong key, for minutes
    interval: 15s
    input_series:
      - {series: 'ringfence_messages_rejected_total{instance="a",reason="key"}', values: '0+60x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: RingfenceMessagesRejected}
      - eval_time: 8m
        alertname: RingfenceMessagesRejected
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: key}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a is rejecting datagrams (key)'
              description: 'Possible causes are an old key on a host, another cluster in the same multicast group, or forged datagrams. Run `ringfence status` to see which host has a different key.'

  - name: a hook failed
    interval: 15s
    input_series:
      - {series: 'ringfence_hook_runs_total{volume="vol0",instance="a",event="promote",result="failed"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceHookFails}
      - eval_time: 6m
        alertname: RingfenceHookFails
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, event: promote, result: failed}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the promote hook of vol0 did not succeed (failed)'
              description: 'Run `journalctl -u ringfenced | grep hook` to see the output of the hook. If the reconcile hook fails, the host cannot become the leader.'

  - name: the daemon is scheduled late, one time in a hundred, for ten minutes
    interval: 15s
    input_series:
      - {series: 'ringfence_loop_delay_seconds_bucket{instance="a",le="0.01"}', values: '0+99x100'}
      - {series: 'ringfence_loop_delay_seconds_bucket{instance="a",le="0.5"}', values: '0+100x100'}
      - {series: 'ringfence_loop_delay_seconds_bucket{instance="a",le="+Inf"}', values: '0+100x100'}
    alert_rule_test:
      - {eval_time: 10m, alertname: RingfenceLoopSlow}
      - eval_time: 11m
        alertname: RingfenceLoopSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the event loop of ringfenced is delayed by more than 100 ms'
              description: 'Long delays can cause a failover. Run `ringfence doctor` to check that the daemon has real-time priority and locked memory.'

  - name: the fence is busy, for the first time
    interval: 15s
    input_series:
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="grant",result="busy"}', values: '_x50 1x100'}
      - {series: 'ringfence_watchdog_armed{instance="a"}', values: '1x200'}
    alert_rule_test:
      - {eval_time: 12m, alertname: RingfenceFenceFails}
      - eval_time: 14m
        alertname: RingfenceFenceFails
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, instance: a, way: grant, result: busy}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the fence operation grant on vol0 returned busy'
              description: "This host may be unable to take over or release the volume, and the previous leader may not be fenced. Run `ringfence status` to see the leader, and `journalctl -u ringfenced | grep fencer` to see the error."
      - {eval_time: 35m, alertname: RingfenceFenceFails}

  - name: the first run of a hook fails
    interval: 15s
    input_series:
      - {series: 'ringfence_hook_runs_total{volume="vol0",instance="a",event="reconcile",result="killed"}', values: '_x70 1x100'}
      - {series: 'ringfence_watchdog_armed{instance="a"}', values: '1x200'}
    alert_rule_test:
      - {eval_time: 17m, alertname: RingfenceHookFails}
      - eval_time: 19m
        alertname: RingfenceHookFails
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, event: reconcile, result: killed}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: the reconcile hook of vol0 did not succeed (killed)'
              description: 'Run `journalctl -u ringfenced | grep hook` to see the output of the hook. If the reconcile hook fails, the host cannot become the leader.'
      - {eval_time: 37m, alertname: RingfenceHookFails}

  - name: the heartbeat of a daemon that answers stands still
    interval: 15s
    input_series:
      - {series: 'ringfence_heartbeat_age_seconds{area="a0",instance="a"}', values: '0.1x20 15 30 45 60 0.1x20'}
    alert_rule_test:
      - {eval_time: 330s, alertname: RingfenceHeartbeatStopped}
      - eval_time: 345s
        alertname: RingfenceHeartbeatStopped
        exp_alerts:
          - exp_labels: {severity: critical, area: a0, instance: a}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a: ringfenced is running, but its heartbeat does not reach the quorum disks'
              description: 'This host cannot lead any volume. Check `ringfence status` and the log for errors of the quorum disks. If the disks work, restart ringfenced.'
      - {eval_time: 400s, alertname: RingfenceHeartbeatStopped}

  - name: a maintenance is told once, and ends
    interval: 1m
    input_series:
      - {series: 'ringfence_health{area="x",instance="a",reason="maintenance"}', values: '0 1 1 0'}
      - {series: 'ringfence_health{area="x",instance="b",reason="maintenance"}', values: '0 1 1 0'}
    alert_rule_test:
      - eval_time: 2m
        alertname: RingfenceMaintenance
        exp_alerts:
          - exp_labels: {severity: info, area: x}
            exp_annotations:
              summary: 'area x is in maintenance mode, so failover is disabled'
              description: 'Volumes can be written while their current leaders keep running. Run `ringfence maintenance` to see the reason and the end time, or `ringfence maintenance off` to end maintenance mode.'
      - {eval_time: 3m, alertname: RingfenceMaintenance}

  - name: a service breaks, and its leader hands over
    interval: 15s
    input_series:
      - {series: 'ringfence_trouble{volume="vol0",instance="a",cause="service-fails"}', values: '0x7 1x4 0x80'}
      - {series: 'ringfence_health_handovers_total{volume="vol0",instance="a",reason="unhealthy"}', values: '0x12 1x80'}
      - {series: 'ringfence_hook_runs_total{volume="vol0",instance="a",event="health",result="failed"}', values: '0x7 1+1x4'}
    alert_rule_test:
      - {eval_time: 3m, alertname: RingfenceHookFails}
      - eval_time: 3m
        alertname: RingfenceServiceFails
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, instance: a, cause: service-fails}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a leads vol0, but its service check fails'
              description: 'The volume can be written. Run `ringfence status` on a to see why the volume was not handed over. Check the unit that it names, or run the configured leader-command manually.'
      - {eval_time: 4m, alertname: RingfenceServiceFails}
      - eval_time: 4m
        alertname: RingfenceHealthHandover
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, reason: unhealthy}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'a handed vol0 over because a health check failed: unhealthy'
              description: 'Run `ringfence status` to see the new leader. Run `journalctl -u ringfenced | grep health` on a to see the output of the check.'
      - {eval_time: 20m, alertname: RingfenceHealthHandover}

  - name: a service that is down on changing hosts is one alert, and a planned move is none
    interval: 1m
    input_series:
      - {series: 'ringfence_volume_info{volume="vol0",instance="a",area="x"}', values: '1x80'}
      - {series: 'ringfence_volume_info{volume="vol0",instance="b",area="x"}', values: '1x80'}
      - {series: 'ringfence_service_down{volume="vol0",service="db",instance="a"}', values: '0 1 0 0x77'}
      - {series: 'ringfence_service_down{volume="vol0",service="db",instance="b"}', values: '0 0 1 0x77'}
      - {series: 'ringfence_service_failures_total{volume="vol0",service="db",instance="a"}', values: '0 1 2 3x77'}
      - {series: 'ringfence_protected{volume="vol0",instance="a"}', values: '0x80'}
      - {series: 'ringfence_protection_info{volume="vol0",instance="a",level="down",cause="planned-move"}', values: '1x80'}
    alert_rule_test:
      - {eval_time: 1m, alertname: RingfenceServiceDown}
      - eval_time: 2m
        alertname: RingfenceServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, area: x, volume: vol0, service: db}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: service db is down
              description: 'Run `ringfence status` on any host. Its first lines name the cause and the remedy.'
      - {eval_time: 3m, alertname: RingfenceServiceDown}
      - eval_time: 4m
        alertname: RingfenceServiceRestarts
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, service: db, instance: a}
            exp_annotations:
              writable: No reachable host can write vol0 now.
              summary: service db keeps failing on a
              description: 'Run `ringfence history` to see the cause of each failure.'
      - {eval_time: 70m, alertname: RingfenceServiceRestarts}
      - {eval_time: 4m, alertname: RingfenceNotProtected}

  - name: an unprotected volume raises one alert, even if the cause changes
    interval: 1m
    input_series:
      - {series: 'ringfence_volume_info{volume="vol0",instance="a",area="x",cluster="prod",node="1"}', values: '1x8'}
      - {series: 'ringfence_volume_info{volume="vol0",instance="b",area="x",cluster="prod",node="2"}', values: '1x8'}
      - {series: 'ringfence_volume_info{volume="vol0",instance="c",area="y",cluster="test",node="1"}', values: '1x8'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="a"}', values: '1x8'}
      - {series: 'ringfence_lease_remaining_seconds{volume="vol0",instance="a"}', values: '9x8'}
      - {series: 'ringfence_protected{volume="vol0",instance="a"}', values: '1 0 0 0 1'}
      - {series: 'ringfence_protected{volume="vol0",instance="b"}', values: '1 0 0 0 1'}
      - {series: 'ringfence_protected{volume="vol0",instance="c"}', values: '1x8'}
      - {series: 'ringfence_protection_info{volume="vol0",instance="a",level="unprotected",cause="joining"}', values: '_ 1 stale'}
      - {series: 'ringfence_protection_info{volume="vol0",instance="a",level="degraded",cause="path-lost"}', values: '_ _ 1 1 stale'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RingfenceNotProtected}
      - eval_time: 3m
        alertname: RingfenceNotProtected
        exp_alerts:
          - exp_labels: {severity: warning, area: x, cluster: prod, volume: vol0}
            exp_annotations:
              writable: vol0 can be written now.
              summary: 'volume vol0 of cluster prod is not protected, so the next fault can cause an outage'
              description: 'Cause: path-lost. Run `ringfence status`. Its first lines name the host and the remedy.'
      - {eval_time: 4m, alertname: RingfenceNotProtected}

  - name: a daemon that waits for its storage raises the alert without knowing its area
    interval: 1m
    input_series:
      - {series: 'ringfence_protected{volume="vol0",instance="a"}', values: '0x4'}
    alert_rule_test:
      - eval_time: 3m
        alertname: RingfenceNotProtected
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0}
            exp_annotations:
              writable: It is not known whether the volumes can be written.
              summary: 'volume vol0 is not protected, so the next fault can cause an outage'
              description: 'Run `ringfence status`. Its first lines name the host and the remedy.'

  - name: a pool host is evicted and does not rejoin
    interval: 1m
    input_series:
      - {series: 'ringfence_volume_info{volume="p",instance="a",area="x",cluster="prod",node="1"}', values: '1x4'}
      - {series: 'ringfence_volume_info{volume="p",instance="b",area="x",cluster="prod",node="2"}', values: '1x4'}
      - {series: 'ringfence_pool_active{volume="p",instance="a"}', values: '1x4'}
      - {series: 'ringfence_pool_active{volume="p",instance="b"}', values: '1 1 0 0 0'}
      - {series: 'ringfence_pool_evictions_total{volume="p",instance="a"}', values: '0 0 1 1 1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: RingfencePoolEviction}
      - {eval_time: 2m, alertname: RingfencePoolHostInactive}
      - eval_time: 3m
        alertname: RingfencePoolHostInactive
        exp_alerts:
          - exp_labels: {severity: critical, instance: b, volume: p}
            exp_annotations:
              writable: p can be written now.
              summary: 'b is not active in pool p, so it cannot acquire locks'
              description: 'Run `ringfence status` on b to see why the host cannot rejoin.'
      - eval_time: 3m
        alertname: RingfencePoolEviction
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, volume: p}
            exp_annotations:
              writable: p can be written now.
              summary: 'a has evicted a host from pool p'
              description: 'The evicted host has lost its locks. Run `journalctl -u ringfenced | grep host-evicted` on a to identify it.'
