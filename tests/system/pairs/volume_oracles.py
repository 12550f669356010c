# SPDX-License-Identifier: GPL-2.0-or-later
"""Judges a volume from the outside. The names of the oracles cite these points as V1 to V4:

1. No write of an ended epoch lands, even when the same host leads again.
2. Nothing that was written is lost, synced or not, unless the host died, hung or lost the data device. A failed
   writeback is always reported.
3. Each command ends, and its exit status is true.
4. If the status says "Protected", a standby takes over from a dead leader in the stated time.

No oracle depends on which events are running.
"""
import asyncio
import errno
import time

from cluster import HEARTBEAT, PROGRESS_TIMEOUT, SUSPECT, read_process_state, wait_until
from lun import Write
from volume_cluster import DATA_LUN, VolumeCluster, VolumeHost
from volume_ledger import Epoch, list_records, read_filesystem

EXIT_WRITEBACK_FAILED = 74
# ringfence-timing(7) states S + HB + C + one preempt, and C includes a back-off of one heartbeat.
TAKEOVER_TIME = SUSPECT + 2 * HEARTBEAT
START_MARGIN = 6  # The user of the volume starts and syncs its first write within this time.


def find_excuse(host: VolumeHost) -> str:
    """Returns the reason why the host cannot write its cache back now, or ""."""
    if not any(path.is_up for path in host.maps[DATA_LUN].paths):
        return "the host lost the data device"
    if host.daemon_pid and read_process_state(host.daemon_pid) == "T":
        return "the daemon hung, which its peer cannot distinguish from a hung host"
    is_heard = host.cluster.switch.links[host.node, host.peer.node].is_up
    if not host.has_quorum and not is_heard and host.peer.reads_quorum:
        return "the host was silent on both the disks and the network, like a dead one"
    return ""


async def kill_leader(cluster: VolumeCluster, is_protected: bool) -> None:
    """Cuts the power of the leader. If the status has said "Protected", the standby must then take over."""
    leader, since = cluster.leader, time.monotonic()
    leader.cut_power()
    if is_protected and not await wait_until(lambda: cluster.leader is not leader and cluster.ledger.has_synced(since),
                                             TAKEOVER_TIME + START_MARGIN):
        text = f'the status said "Protected", but {leader.peer} did not serve the volume in time after {leader} died'
        cluster.note(f"REMARK V4-no-takeover: {text}")
        cluster.remarks.setdefault("V4-no-takeover", text)
        await leader.peer.log_state()


class VolumeOracles:
    def __init__(self, cluster: VolumeCluster) -> None:
        self.cluster, self.ledger, self.report = cluster, cluster.ledger, cluster.report
        cluster.data.on_result = self.check_write
        cluster.data.needs_space = lambda write: bool(list_records(write.data))  # Each record has a new block.

    async def watch(self) -> None:
        while True:
            await self.cluster.await_tick()
            for host in self.cluster.members:
                if reason := find_excuse(host):
                    self.cluster.excuse_host(host, reason)

    def check_write(self, write: Write, error: int) -> None:
        """The judge of the array orders the writes by their keys, so each record must have the epoch of its key."""
        for block, number in list_records(write.data):
            if error == errno.ENOSPC:
                self.ledger.epochs[number].had_write_errors = True
            elif not error and number != write.epoch:
                self.report("V1-stale-write", f"block {block} of {self.ledger.epochs[number]} landed in epoch "
                                              f"{write.epoch}")

    def check_epoch(self, epoch: Epoch, stored: set[int]) -> None:
        lost = epoch.unsynced - stored
        summary = f"{len(lost)} of {len(epoch.unsynced)} unsynced writes of {epoch}"
        self.cluster.note(f"{summary} are lost, and it has {len(epoch.synced)} synced writes")
        if missing := epoch.synced - stored:
            self.report("V2-synced-lost", f"{len(missing)} synced writes of {epoch} are lost, first {min(missing)}")
        if not lost or epoch.excuse:
            return
        log = self.cluster.hosts[epoch.node - 1].log.read_bytes()
        later = [other.log_offset for other in self.ledger.epochs.values()
                 if other.node == epoch.node and other.number > epoch.number]
        if not epoch.had_write_errors:
            self.report("V2-lost", f"{summary} are lost, although the host and its data device worked")
        elif b"writeback-failed" not in log[epoch.log_offset:min(later, default=len(log))]:
            self.report("V2-not-reported", f"{summary} are lost on a full LUN, and no failed writeback is logged")

    def check_move(self, epoch: Epoch, status: int, output: str, stored: set[int]) -> None:
        lost = epoch.unsynced - stored
        if not status and lost and (epoch is not self.ledger.newest or not epoch.excuse):
            self.report("V3-false-success", f"a command ended {epoch} with status 0, but {len(lost)} writes are lost")
        elif status == EXIT_WRITEBACK_FAILED and not (lost or epoch.excuse or epoch.had_write_errors or
                                                      epoch.lost_guard):
            self.report("V3-false-failure", f"{epoch} lost nothing, but a command exited with {status}: {output}")

    async def check_medium(self) -> None:
        """Compares the medium with the ledger. Each epoch must have ended, or must have an excuse."""
        self.ledger.close()
        data = self.cluster.data.medium[:]
        if self.cluster.leader.has_filesystem:
            data, damage = await asyncio.to_thread(read_filesystem, self.cluster.data)
            if damage:
                self.report("V1-corrupt", f"the filesystem is damaged: {damage[:300]}")
        stored = {block for block, _ in list_records(data)}
        for epoch in self.ledger.epochs.values():
            self.check_epoch(epoch, stored)
        for epoch, status, output in self.cluster.moves:
            self.check_move(epoch, status, output, stored)

    async def await_recovery(self, phase: str) -> bool:
        """Waits until the volume is served and protected, if necessary with an administrator's help."""
        if not await self.cluster.await_protection(2 * SUSPECT):
            return True
        await self.cluster.apply_remedies()
        if obstacle := await self.cluster.await_protection(PROGRESS_TIMEOUT):
            self.report("no-recovery", f"the volume is not served and protected {phase}: {obstacle}")
        return not obstacle
