# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds the pool of a lab, and describes the state of each of its hosts."""
import asyncio
import json
import re
import time
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from cluster import HEARTBEAT, LEASE, SUSPECT, Cluster, Failure, Host, wait_until
from devices import Keeper
from fabric import ADDED_LUN, LUNS, QUORUM, REMOVED_LUN, Array
from lun import Judge, Lun

if TYPE_CHECKING:
    from pool_workload import Workload

MEMBERS = 3  # The pool has one more node ID, for a host that joins.
CLOCK_STEP = 3600  # See tests/lib/clockshift.c.


class PoolHost(Host):
    cluster: "PoolCluster"

    def __init__(self, cluster: "PoolCluster", node: int) -> None:
        super().__init__(cluster, node)
        self.is_starting = False
        self.is_fenced = False
        self.is_retired = False
        self.has_failed = False  # The host has been unable to renew its lease, or has been dismissed.
        # The list of LUNs that the host has declared lies between these two sets.
        self.certain_luns = self.paths.keys() - {QUORUM, ADDED_LUN}
        self.possible_luns = set(self.certain_luns)

    def configure(self) -> None:
        directory = self.cluster.directory
        self.config.write_text("\n".join([
            "[cluster]", "name = lab", f"node-id = {self.node}",
            "[network]", f"interface = eth{self.node}", "multicast = 239.255.74.11",
            "[auth]", f"key-file = {directory}/key",
            "[restart]", "after-crash = yes",
            "[pool pool0]", *(f"device = {directory}/{lun}" for lun in sorted(self.certain_luns)),
            f"area = {directory}/{QUORUM}", "fence = reservation", ""]))

    async def log_state(self) -> None:
        await asyncio.gather(super().log_state(), self.administer("locks"))

    def update_start_state(self) -> None:
        """Detects a new daemon that waits for its quorum disk, and therefore does not use the network yet."""
        self.is_starting = False
        if not self.paths[QUORUM].is_up:
            log = self.log.read_bytes()[self.log_offset:]
            # A new list of LUNs restarts the daemon, which logs that only when its last I/O has ended.
            restart = max(log.rfind(b" restarting node="), log.rfind(b" reload: [pool pool0] device"))
            self.is_starting = restart >= max(log.rfind(b" resumed "), log.rfind(b" joined "))

    def find_resume_time(self) -> float:
        """Returns when the daemon last began to serve requests, or the current time if it is still starting."""
        log = self.log.read_bytes()[self.log_offset:]
        events = re.findall(rb"([-0-9T:.]{23}Z) info (restarting|resumed|joined) node=", log)
        if not events or events[-1][1] == b"restarting":
            return time.monotonic()
        age = time.time() - datetime.fromisoformat(events[-1][0].decode()).timestamp()
        return time.monotonic() - age % CLOCK_STEP

    def list_registered_luns(self) -> set[str]:
        """Omits the LUN that is to be removed, because the keys on it stay."""
        return {lun for lun, path in self.paths.items() if lun not in (QUORUM, REMOVED_LUN) and
                path.lun.get_key(path.nexus)}

    def can_evict(self, other: "PoolHost") -> bool:
        """Returns True if nothing that the manual names prevents this host from evicting a failed one."""
        return (not self.has_hung_lun and not self.cluster.may_be_in_maintenance and
                other.possible_luns <= self.certain_luns and len(self.possible_luns - other.certain_luns) <= 1)

    @property
    def can_renew(self) -> bool:
        return self.reads_quorum and not any("loss" in self.paths[lun].faults for lun in LUNS)

    @property
    def has_hung_lun(self) -> bool:
        return any("stall" in self.paths[lun].faults for lun in LUNS)

    def hears(self, other: "PoolHost") -> bool:
        return (self.cluster.switch.links[other.node, self.node].is_up and
                not any(host.outages or host.is_starting for host in (self, other)))


class PoolCluster(Cluster):
    hosts: list[PoolHost]
    workload: "Workload"
    disk_groups = {"quorum": (QUORUM,), "lun": LUNS[:1], "luns": LUNS}

    def __init__(self, directory: Path, host_count: int, extra_luns: list[str], keeper: Keeper) -> None:
        super().__init__(directory, host_count, LEASE)
        self.array = Array(directory, [Lun(disk, Judge(True, self.report), self.note)
                                       for disk in (QUORUM, *LUNS, *extra_luns)], keeper)
        self.hosts = [PoolHost(self, node) for node in self.switch.ports]
        self.may_be_in_maintenance = False
        self.is_in_maintenance = False  # All hosts have applied the mode, and none had failed before.
        self.mailbox_lock = asyncio.Lock()  # `ringfence fence` and `ringfence maintenance` must not overlap.
        self.lock_records_offset = 0

    @property
    def members(self) -> list[PoolHost]:
        return [host for host in self.hosts if host.is_member]

    async def start(self) -> None:
        for host in self.hosts:
            await host.attach_disks()
            await asyncio.to_thread(host.boot)
            host.configure()
        await self.hosts[0].run_tool("-q", "keygen", f"{self.directory}/key")
        status, output = await self.hosts[0].run_tool(
            *f"--json -q format --yes --cluster lab --pool pool0 --nodes {MEMBERS + 1} --reserve whole --history 8 "
             f"--profile fast --heartbeat {HEARTBEAT}s --suspect {SUSPECT}s --lease {LEASE}s --in-flight {LEASE}s "
             f"--isolation {2 * SUSPECT}s --slot-timeout {LEASE + 1}s".split(), f"{self.directory}/{QUORUM}")
        if status:
            raise Failure("setup", output)
        layout = json.loads(output[output.index("{"):])["layout"]
        self.lock_records_offset = next(part["offset_bytes"] for part in layout if part["part"] == "lock records")
        for host in self.hosts[:MEMBERS]:
            self.start_task(host.supervise_daemon())
        if not await wait_until(lambda: all(host.list_registered_luns() for host in self.hosts[:MEMBERS])):
            raise Failure("setup", "the hosts did not join the pool")
