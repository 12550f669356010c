# SPDX-License-Identifier: GPL-2.0-or-later
# For `promtool test rules`: each alert of tools/integration/grafana/ringfence-alerts.yml fires on
# what it is meant for, with its words, and is quiet before that and without it.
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
              writable: Not known.
              summary: 'a: the ringfence daemon, or its exporter, does not answer'
              description: 'On the host: `ringfence status`, then `systemctl status ringfenced ringfence-exporter`.'

  - name: nobody knows a leader
    interval: 15s
    input_series:
      - {series: 'ringfence_has_leader{volume="vol0",instance="a"}', values: '1x4 0x20'}
      - {series: 'ringfence_has_leader{volume="vol0",instance="b"}', values: '1x4 0x20'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: RingfenceNoLeader}
      - eval_time: 2m
        alertname: RingfenceNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0}
            exp_annotations:
              writable: Not known.
              summary: 'volume vol0 has no leader: nobody can write'
              description: '`ringfence status` on each host says it in words; `ringfence verify DEVICE` reads the disk without a daemon.'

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
              writable: No host that answers can write vol0 now.
              summary: 'volume vol0 of cluster x has no leader: nobody can write'
              description: 'Waiting for: votes (2 hosts). `ringfence status` on each host says it in words; `ringfence verify DEVICE` reads the disk without a daemon.'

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
              writable: No host that answers can write vol0 now.
              summary: 'volume vol0 of cluster x has no leader: nobody can write'
              description: 'Waiting for: fence (1 hosts). `ringfence status` on each host says it in words; `ringfence verify DEVICE` reads the disk without a daemon.'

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
              writable: Not known.
              summary: 'a: there were figures of a ringfence daemon, now there are none'
              description: 'On the host: `ringfence status`, then `systemctl status ringfenced`. Was ringfence taken off this host on purpose, or the way of scraping changed, this ends after a day.'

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
              writable: Not known.
              summary: 'a: the figures of ringfence have not been written for five minutes'
              description: 'What they say is no longer so. Whatever runs `ringfence metrics --textfile` (a timer, cron) has stopped.'

  - name: the NBD server of fence = target is dead
    interval: 15s
    input_series:
      - {series: 'ringfence_fence_operations_total{volume="vol0",instance="a",way="status",result="failed"}', values: '0x20 0+3x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RingfenceFenceSilent}
      - eval_time: 7m
        alertname: RingfenceFenceSilent
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0, instance: a, way: status, result: failed}
            exp_annotations:
              writable: Not known.
              summary: 'a: the fence of volume vol0 cannot be used'
              description: &target 'With `fence = target` nobody can write: its server is down, start it (`systemctl status ringfence-target` there). With a gate or reservations this host cannot lead. `ringfence status` on a names address or device.'

  - name: the same, as a daemon tells it that knows by itself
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
              writable: Not known.
              summary: 'a: the fence of volume vol0 cannot be used (nbd://san)'
              description: *target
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
              writable: Not known.
              summary: 'a: volume vol0: stopped'
              description: '`ringfence status` on a says what it is, who leads and what to do.'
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
              writable: Not known.
              summary: 'a: its multicast does not reach every node any more'
              description: 'Volumes can be written: it goes on by unicast. Look for a switch or bridge that snoops IGMP without a querier, or a firewall: `ringfence doctor`.'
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
              writable: Not known.
              summary: 'a: only 0 quorum disks work, that is too few: this host cannot lead'
              description: "Is it so on every host, nobody can write. `ringfence status` on a names each device that fails, and why."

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
      - {series: 'ringfence_is_leader{volume="vol0",instance="a"}', values: '1x20'}
      - {series: 'ringfence_is_leader{volume="vol0",instance="b"}', values: '0x3 1x20'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: RingfenceTwoLeaders}
      - eval_time: 2m15s
        alertname: RingfenceTwoLeaders
        exp_alerts:
          - exp_labels: {severity: critical, volume: vol0}
            exp_annotations:
              writable: Not known.
              summary: 'two hosts say that they lead vol0'
              description: 'Metrics of different moments can overlap during a handover, but not for a minute. Stop writers, keep `ringfence dump --record claims DEVICE`.'

  - name: five and more leaders in a quarter of an hour
    interval: 15s
    input_series:
      - {series: 'ringfence_epoch{volume="vol0",instance="a"}', values: '1x60 2x4 3x4 4x4 5x4 6x4 7x4 8x4'}
    alert_rule_test:
      - {eval_time: 18m, alertname: RingfenceLeaderChanges}
      - eval_time: 21m
        alertname: RingfenceLeaderChanges
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0}
            exp_annotations:
              writable: Not known.
              summary: 'volume vol0 changes its leader again and again'
              description: '`ringfence events --follow` names the cause of each; slow disks show in ringfence_lease_renewal_duration_seconds.'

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
              writable: Not known.
              summary: 'a: leases of vol0 were renewed too late'
              description: 'The quorum disk is slower than the timings allow: `ringfence timing --explain`, `ringfence tune`.'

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
              writable: Not known.
              summary: 'a: one renewal of vol0 in a hundred takes more than 250 ms'
              description: 'Compare with the lease: `ringfence timing --explain`.'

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
              writable: Not known.
              summary: 'a: operations on quorum disk 1 fail: read'
              description: "`ringfence status` says whether volumes can be written; look at the device and its path there, then `ringfence verify DEVICE`."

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
              writable: Not known.
              summary: 'a: operations on quorum disk 0 (/dev/sdq) fail: io'
              description: "`ringfence status` says whether volumes can be written; look at the device and its path there, then `ringfence verify /dev/sdq`."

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
              writable: Not known.
              summary: 'a: a quorum disk is missing; one more may end every leadership'
              description: "Volumes can be written still. `ringfence status` on a names the device; `ringfence repair --replace` puts a new one in its place."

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
              writable: Not known.
              summary: 'quorum disk 1 has 2 records that cannot be read'
              description: '`ringfence status` names them, and what mends each.'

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
              writable: Not known.
              summary: 'node 2 is neither heard nor seen on the disk by anybody'
              description: 'Volumes can be written while enough others vote. Look at that host, then at `systemctl status ringfenced` there.'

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
              writable: Not known.
              summary: 'stale writes to vol0 were refused (superseded)'
              description: 'The fence did its work. Find out who wrote: the target''s log names node and epoch (`journalctl -u ringfence-target`; of a gate: `dmesg`).'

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
              writable: Not known.
              summary: 'a: the fence of vol0 answers grant with failed'
              description: "This host can begin or end no leadership in order; who led before may write on. `ringfence status` says who leads, `journalctl -u ringfenced | grep fencer` has the driver's own words."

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
              writable: Not known.
              summary: 'a refuses datagrams (key)'
              description: 'Another cluster on this group, an old key on a host, or somebody who forges: `ringfence status` names a host with another key.'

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
              writable: Not known.
              summary: 'a: hook promote of vol0 ended failed'
              description: 'Its output: `journalctl -u ringfenced | grep hook`. Only reconcile keeps a host from leading.'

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
              writable: Not known.
              summary: 'a: the daemon is scheduled more than 100 ms late'
              description: '`ringfence doctor` says whether it has real-time priority and locked memory.'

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
              writable: Not known.
              summary: 'a: the fence of vol0 answers grant with busy'
              description: "This host can begin or end no leadership in order; who led before may write on. `ringfence status` says who leads, `journalctl -u ringfenced | grep fencer` has the driver's own words."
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
              writable: Not known.
              summary: 'a: hook reconcile of vol0 ended killed'
              description: 'Its output: `journalctl -u ringfenced | grep hook`. Only reconcile keeps a host from leading.'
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
              writable: Not known.
              summary: 'a: the daemon runs, but its heartbeat does not reach the quorum disks'
              description: 'It leads nothing. `ringfence status` and the daemon''s log say whether the disks are the reason; if they are not, restart ringfenced.'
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
              summary: 'area x is in maintenance: there is no failover'
              description: 'Volumes can be written while their leaders live. `ringfence maintenance` says why and until when; `ringfence maintenance off` ends it.'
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
              writable: Not known.
              summary: 'a leads vol0, and the check of its service fails'
              description: 'The volume can be written. `ringfence status` on a says why it stays there; run the leader-command of its configuration by hand.'
      - {eval_time: 4m, alertname: RingfenceServiceFails}
      - eval_time: 4m
        alertname: RingfenceHealthHandover
        exp_alerts:
          - exp_labels: {severity: warning, volume: vol0, instance: a, reason: unhealthy}
            exp_annotations:
              writable: Not known.
              summary: 'a has handed vol0 over: unhealthy'
              description: 'The volume can be written on the host that `ringfence status` names. `journalctl -u ringfenced | grep health` on a has what the check said.'
      - {eval_time: 20m, alertname: RingfenceHealthHandover}
