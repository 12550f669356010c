# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the commands that an administrator runs on a volume, and checks what their exit statuses claim."""
import asyncio
import signal
import time

from cluster import PROGRESS_TIMEOUT, SUSPECT, Failure, wait_until
from events import Event, Operation
from fabric import ADDED_LUN
from volume_cluster import DATA_LUN, VOLUME, VolumeCluster, VolumeHost

WRITER_STOP = 1  # A writer needs this time to stop. See writer.c.


class VolumeEvent(Event):
    cluster: VolumeCluster
    victim: VolumeHost
    bystander: VolumeHost


class StopEvent(VolumeEvent):
    """Ends a leadership in order. The following event begins in the middle of that stop."""

    async def await_turn(self, following: Event, task: asyncio.Task[None]) -> None:
        epoch, deadline = self.cluster.ledger.newest, time.monotonic() + 3
        while not epoch.stopping_at and not task.done() and time.monotonic() < deadline:
            await asyncio.sleep(0.02)
        # A late event meets the writeback or the release. A daemon that shuts down would be gone by then.
        is_late = following.is_brief and not self.victim.is_dismissed and self.rng.random() < 0.5
        await asyncio.sleep(WRITER_STOP * (self.rng.uniform(0.85, 1.02) if is_late else self.rng.uniform(0, 0.6)))


class VolumeOperation(VolumeEvent, Operation):
    async def finish(self) -> None:
        if "operation" in self.cluster.violations:  # A command that has hung would hang again.
            raise Failure("operation", self.cluster.violations["operation"])
        if not self.is_done:
            await asyncio.sleep(1)
            self.is_done = await self.attempt()
        if not self.is_done:
            await self.cluster.apply_remedies()
        await super().finish()


class Move(StopEvent, VolumeOperation):
    """Moves the volume to the other host. The command runs on either host."""

    async def vacate(self, source: VolumeHost, host: VolumeHost, *arguments: str) -> bool:
        """Runs a command whose success means that `source` has handed the volume over."""
        epoch = self.cluster.ledger.newest
        was_served = epoch.node == source.node and not epoch.excuse and not epoch.stopping_at
        is_done = await self.administer(host, *arguments)
        if was_served:
            self.cluster.moves.append((epoch, self.status, self.error))
        # The command can return when the other host has won the election, just before that host registers its key.
        if is_done and was_served and not await wait_until(lambda: not source.peer.is_member or any(
                other.node != source.node and other.number > epoch.number
                for other in self.cluster.ledger.epochs.values()), SUSPECT):
            self.cluster.report("V3-false-success", f"`ringfence {arguments[0]}` exited with 0, but {source} leads")
        return is_done

    async def attempt(self) -> bool:
        source = self.cluster.leader
        return await self.vacate(source, self.rng.choice(self.cluster.hosts), "move", VOLUME, "--to", str(source.peer))


class Drain(Move):
    """Keeps the victim drained until the other faults have been repaired."""

    drained_after = 0  # The victim must not lead in an epoch after this one.

    async def attempt(self) -> bool:
        if not self.victim.is_member or self.victim.is_dismissed:
            self.error = f"{self.victim} is down"
            return False
        if is_done := await self.vacate(self.victim, self.victim, "drain"):
            self.drained_after = self.cluster.ledger.newest.number
        return is_done

    async def finish(self) -> None:
        await super().finish()
        for epoch in self.cluster.ledger.epochs.values():
            if epoch.node == self.victim.node and epoch.number > self.drained_after and epoch.synced:
                self.cluster.report("V3-false-success", f"{epoch} began after a successful `ringfence drain`")
        for _ in range(PROGRESS_TIMEOUT):
            if self.victim.is_member and not (await self.victim.administer("admit"))[0]:
                return
            await asyncio.sleep(1)
        raise Failure("operation", f"`ringfence admit` fails on {self.victim} after the repair")


class Reload(VolumeOperation):
    is_brief = True

    async def attempt(self) -> bool:
        for host in self.cluster.hosts:
            host.config.write_text(host.config.read_text().replace("kill-after = 1s", "kill-after = 2s"))
        return await self.administer(self.victim, "reload")


class DeviceOperation(VolumeOperation):
    extra_luns: tuple[str, ...] = (ADDED_LUN,)

    async def check_devices(self, is_listed: bool) -> None:
        """Waits until the daemons of both hosts use the new list."""
        for host in self.cluster.hosts:
            for _ in range(PROGRESS_TIMEOUT):
                status, output = await host.run_tool("--json", "devices", VOLUME)
                if not status and (ADDED_LUN in output) == is_listed:
                    break
                await asyncio.sleep(1)
            else:
                raise Failure("V3-false-success", f"{self.name}: {host} does not use the new list: {output}")


class DeviceEdit(StopEvent, DeviceOperation):
    """Appends a LUN to the list of each host and restarts its daemon, the leader's last."""

    is_brief = True

    async def begin(self) -> None:
        self.pending = [self.cluster.leader.peer, self.cluster.leader]
        await super().begin()

    async def attempt(self) -> bool:
        for host in list(self.pending):
            text, line = host.config.read_text(), f"device = /run/{DATA_LUN}"
            if ADDED_LUN not in text:
                host.config.write_text(text.replace(line, f"{line}, /run/{ADDED_LUN}"))
            if host.daemon_pid and not host.outages:
                pid = host.signal_daemon(signal.SIGUSR2)
                await wait_until(lambda: host.daemon_pid not in (0, pid), 3)
                self.pending.remove(host)
        self.error = "a host has no daemon"
        return not self.pending

    async def finish(self) -> None:
        await super().finish()
        await self.check_devices(True)


class DeviceChange(DeviceOperation):
    """Adds or removes a LUN on all hosts."""

    option = "--device-add"

    async def attempt(self) -> bool:
        return await self.administer(self.bystander, "change", "--yes", self.option, f"/run/{ADDED_LUN}")

    async def prepare(self) -> None:
        if self.rng.random() < 0.5 and self.victim.can_remove_lun:
            if not await self.attempt() or await self.cluster.await_protection(PROGRESS_TIMEOUT):
                raise Failure("operation", f"{self.name} fails without a fault: {self.error}")
            self.option, self.cluster.luns[ADDED_LUN].may_release = "--device-remove", True

    async def finish(self) -> None:
        await super().finish()
        await self.check_devices(self.option == "--device-add")
