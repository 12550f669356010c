# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks the four guarantees of ringfence-pools(7), which the names of the oracles cite as G1 to G4.

No oracle depends on which events are running. They compare the reports of the clients and the keys at the array with
the actual state of each host.
"""
import asyncio
import json
import re
import time
from dataclasses import dataclass

from cluster import HEARTBEAT, LEASE, PROGRESS_TIMEOUT, SUSPECT, TICK, wait_until
from fabric import LUNS, QUORUM
from pool_cluster import PoolHost
from pool_workload import ISOLATION_TIMEOUT, Client, Workload

RENEWAL_TIMEOUT = max(LEASE, 8) + SUSPECT
# A timeout starts at the last heartbeat before a fault, and ends at the first one after the repair.
EARLY_MARGIN = 2 * HEARTBEAT + TICK
PATH_POLL = 2
LATE_MARGIN = 6
NOTIFICATION_TIMEOUT = 12
EVICTOR_TIMEOUT = 90 + 2 * SUSPECT  # Without the network, a failing eviction gives way after this time.
ARRIVAL_MARGIN = 5  # Requests that arrive within this time may be served in any order.
FIRST_WRITE = 3  # A guest writes for the first time within this time after its grant.


@dataclass
class HostRecord:
    """Holds for how many seconds each condition of a host has lasted, and what those conditions permit."""

    silent: float = 0  # A host that reads the quorum disk has had no sign of this host.
    unrenewed: float = 0  # Another host could renew its lease, and this host could not.
    isolated: float = 0  # The host has neither read the quorum disk nor heard all others.
    may_be_evicted: bool = False
    may_stop_jobs: bool = False
    was_dismissed: bool = False
    had_read_errors: bool = False
    has_keys: bool = False
    evicted_at: float = 0
    uninformed_at: float = 0  # The daemon was last unable to read the quorum disk at this time.
    disturbed_at: float = 0  # The waiters of the host could last lose their places at this time.


class Oracles:
    def __init__(self, workload: Workload) -> None:
        self.workload, self.cluster = workload, workload.cluster
        self.report = self.cluster.report
        self.records = {host: HostRecord() for host in self.cluster.hosts}
        self.last_holders: dict[str, Client] = {}
        workload.on_event = self.check_event
        self.cluster.array.luns[LUNS[0]].on_write = self.check_write

    async def watch(self) -> None:
        while True:
            elapsed = await self.cluster.await_tick()
            self.workload.read_events()
            for host in self.cluster.members:
                host.update_start_state()
                self.update_record(host, elapsed)
                self.check_keys(host)
            for client in self.workload.select("held"):
                self.check_exclusion(client)
                self.check_notification(client)

    def update_record(self, host: PoolHost, elapsed: float) -> None:
        record, now = self.records[host], time.monotonic()
        others = [other for other in self.cluster.hosts if other is not host and (other.is_member or other.outages)]
        if host.can_renew:
            record.silent = record.unrenewed = 0
        elif any(other.can_renew for other in others):
            record.unrenewed += elapsed
        if not host.reads_quorum and any(other.reads_quorum and not other.hears(host) for other in others):
            record.silent += elapsed
        is_in_contact = host.reads_quorum or all(host.hears(other) for other in others)
        record.isolated = 0 if is_in_contact else record.isolated + elapsed
        record.had_read_errors |= "loss" in host.paths[QUORUM].faults
        record.was_dismissed |= host.is_dismissed
        host.has_failed |= host.is_dismissed or not host.can_renew
        record.may_be_evicted |= (host.is_dismissed or record.silent > SUSPECT - EARLY_MARGIN or
                                  record.unrenewed > RENEWAL_TIMEOUT - EARLY_MARGIN - PATH_POLL)
        # The library samples the contact four times in each timeout.
        record.may_stop_jobs |= record.isolated > 0.75 * ISOLATION_TIMEOUT - EARLY_MARGIN
        if not host.reads_quorum:
            record.uninformed_at = now
        if not self.is_working(host) or host.has_hung_lun or len(self.cluster.leases) > 1:
            record.disturbed_at = now

    def is_working(self, host: PoolHost) -> bool:
        return host.can_renew and not host.is_dismissed and self.records[host].has_keys

    # ---- G1: a lock protects the data ----

    def check_exclusion(self, client: Client) -> None:
        for other in self.workload.select("held"):
            if client.conflicts_with(other):
                luns = client.host.list_registered_luns() & other.host.list_registered_luns()
                if luns and client.is_holding and other.is_holding:
                    self.report("G1-two-holders", f"{client} and {other} can both write to {min(luns)}")

    def check_write(self, data: bytes, has_landed: bool) -> None:
        if data.startswith(b"client "):
            self.workload.read_events()
            client = self.workload.clients[int(data[:32].rstrip(b"\0").split()[1])]
            if not has_landed:
                host = client.host
                if host.is_member and not (self.records[host].may_be_evicted or host.is_dismissed):
                    self.report("G2-write-rejected", f"the array rejected a write of {client} on a live host")
                return
            client.writes += 1
            holder = self.last_holders.get(client.lock, client)
            if holder is not client:
                self.report("G1-late-write", f"a write of {client} landed after the grant to {holder}")

    def has_lost_lock(self, client: Client) -> bool:
        return client.state == "held" and client.granted_at < self.records[client.host].evicted_at

    def check_notification(self, client: Client) -> None:
        record, now = self.records[client.host], time.monotonic()
        if client.is_suspended or not self.has_lost_lock(client) or not client.is_holding:
            return
        if now - max(record.evicted_at, record.uninformed_at, client.resumed_at) > NOTIFICATION_TIMEOUT:
            self.report("G1-not-notified", f"{client} was not notified of the eviction")
        overdue = max(record.isolated, now - record.evicted_at) - ISOLATION_TIMEOUT
        if client.is_job and overdue > LATE_MARGIN:
            self.report("G1-not-stopped", f"{client} runs on an evicted host after its isolation timeout")

    # ---- G2: a live host keeps its locks ----

    def check_keys(self, host: PoolHost) -> None:
        record, has_keys = self.records[host], host.list_registered_luns().issuperset(LUNS)
        if has_keys != record.has_keys:
            self.cluster.note(f"{host} has {'registered' if has_keys else 'lost a key'}")
        if record.has_keys and not has_keys:
            record.evicted_at = time.monotonic()
            # A host has no locks before it is active, and a change of the quorum area makes it begin its join again.
            if not record.may_be_evicted and b" active volume=" in host.log.read_bytes():
                self.report("G2-evicted", f"{host} lost its key although it was alive")
            elif self.cluster.is_in_maintenance and self.cluster.leases == {LEASE} and not record.was_dismissed:
                self.report("G2-evicted", f"{host} lost its key in maintenance mode")
        record.has_keys = has_keys

    def check_event(self, client: Client, event: str, text: str) -> None:
        record = self.records[client.host]
        if event == "held":
            if LUNS[0] in client.host.list_registered_luns():
                self.last_holders[client.lock] = client
            self.check_exclusion(client)
            self.check_order(client)
        elif event == "failed" and not (record.was_dismissed or client.host.is_dismissed):
            self.report("G4-request-failed", f"{client} failed: {text}")
        elif event == "lost" and not (record.may_be_evicted or client.host.is_dismissed or
                                      (client.is_job and record.may_stop_jobs)):
            self.report("G2-lock-lost", f"{client} lost its lock on a live host: {text}")

    # ---- G3: no lock stays held without a holder that can use it ----

    def may_block(self, other: Client, waiter: Client) -> bool:
        """Returns True if `waiter` may have to wait for `other` as long as the faults last."""
        host = other.host
        if host.is_fenced:
            return False
        # An orderly stop waits at least 90 s for a holder and its writes (ringfence(7)), and renews the lease.
        is_stuck = other.is_suspended or host.has_hung_lun
        if "daemon-shutdown" in host.outages and host.daemon_pid and is_stuck and other.granted_at:
            return True
        # A host that is being fenced keeps its locks until an eviction has removed its keys.
        if host.is_dismissed and other.granted_at and self.records[host].has_keys and waiter.host.has_hung_lun:
            return True
        if not host.can_renew or (host.is_dismissed and other.state != "ended"):
            # The host may have been granted the lock, and only an eviction releases it.
            return host.can_renew or not waiter.host.can_evict(host)
        if not self.records[host].has_keys:
            return not waiter.host.can_evict(host)
        if other.kind == "guest" and other.granted_at and host.has_hung_lun:
            return True
        # A job's release waits if anything wrote to the hung LUN meanwhile (ringfence-pools(7)), as a new guest does.
        if other.kind == "job" and other.granted_at and host.has_hung_lun and any(
                guest.kind == "guest" and guest.host is host and
                other.requested_at - FIRST_WRITE < guest.granted_at < other.granted_at + FIRST_WRITE
                for guest in self.workload.clients):
            return True
        return other.state == "held" and not other.turn_seconds

    def list_unserved(self, since: float) -> list[Client]:
        """Returns the clients that could have their lock, but have not been granted it after `since`."""
        return [waiter for waiter in self.workload.select("idle", "waiting")
                if waiter.granted_at < since and self.is_working(waiter.host) and not waiter.is_suspended and
                not any(other is not waiter and other.lock == waiter.lock and self.may_block(other, waiter)
                        for other in self.workload.clients)]

    async def await_progress(self, phase: str, since: float) -> None:
        """Waits until all waiters that can be served have been, and all holders that can be notified have been."""
        def list_unnotified() -> list[Client]:
            return [client for client in self.workload.clients if self.has_lost_lock(client) and
                    not client.is_suspended and (client.is_job or client.host.reads_quorum)]

        await wait_until(lambda: not (self.list_unserved(since) or list_unnotified()))
        if any(host.has_hung_lun and host is not waiter.host and not host.hears(waiter.host)
               for waiter in self.list_unserved(since) for host in self.cluster.members):
            await wait_until(lambda: not self.list_unserved(since), EVICTOR_TIMEOUT - PROGRESS_TIMEOUT + LATE_MARGIN)
        for waiter in self.list_unserved(since):
            self.report("G3-not-served", f"{waiter} did not get its lock {phase}")

    # ---- G4: waiting is fair ----

    def check_order(self, granted: Client) -> None:
        for waiter in self.workload.select("waiting"):
            queued_at = max(waiter.requested_at, waiter.resumed_at, self.records[waiter.host].disturbed_at,
                            self.cluster.signalled_at)
            lead = granted.requested_at - queued_at
            if not granted.conflicts_with(waiter) or waiter.is_suspended or lead <= ARRIVAL_MARGIN:
                continue
            # A waiter gets a new place when its daemon has restarted, as it does to add a LUN (ringfence-pools(7)).
            if granted.requested_at - waiter.host.find_resume_time() > ARRIVAL_MARGIN:
                self.report("G4-overtaken", f"{granted} overtook {waiter}, which had arrived {lead:.0f} s earlier")

    # ---- the state after the repair ----

    async def check_status(self, host: PoolHost) -> None:
        deadline = time.monotonic() + PROGRESS_TIMEOUT
        while time.monotonic() < deadline:
            _, output = await host.run_tool("--json", "status")
            pool = (json.loads(output).get("volumes") or [{}])[0] if output.startswith("{") else {}
            if pool.get("protected") and pool["role"] == "active" and not pool["locks"]:
                return
            await asyncio.sleep(2)
        self.report("status", f"{host} has {pool.get('locks')} locks and reports: {pool.get('protection_text')}")

    async def check_end_state(self) -> None:
        members = self.cluster.members
        # The key of a retired host on an added LUN is removed after a delay (rule EVICT_AGAIN).
        await wait_until(lambda: not any(h.list_registered_luns() for h in self.cluster.hosts if not h.is_member))
        await asyncio.gather(*map(self.check_status, members))
        status, output = await members[0].administer("verify")
        if status:
            self.report("corruption", f"`ringfence verify` exited with {status}: {output}")
        for host in self.cluster.hosts:
            luns = host.list_registered_luns()
            if luns != (host.possible_luns if host.is_member else set()):
                self.report("keys", f"{host} has keys on {sorted(luns)} at the end")
            # "Unreadable" is correct after a read error, but not after a stall.
            exception = "(?!.*unreadable)" if self.records[host].had_read_errors else ""
            if match := re.search(rf"^.*\bcorrupt\b{exception}.*", host.log.read_text(), re.MULTILINE):
                self.report("corruption", f"{host} logged: {match[0]}")
