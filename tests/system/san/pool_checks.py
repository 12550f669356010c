# SPDX-License-Identifier: GPL-2.0-or-later
"""Observes the locks of the pool and the writes that reach the medium."""
import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from lab import Guest, read_medium, require, wait_until


def show(host: Guest, command: str) -> str:
    print(f"{host.name}# {command}")
    output = host.run(command)
    for line in output.splitlines():
        if "NOT backed up" not in line:
            print(f"   {line.strip()}")
    return output


def expect_failure(host: Guest, command: str, text: str) -> None:
    result = host.attempt(command)
    require(result.returncode != 0 and text in result.stdout,
            f"{host.name}: `{command}` should fail with '{text}', but returned {result.returncode}:\n{result.stdout}")
    line = next(line for line in result.stdout.splitlines() if text in line)
    print(f"{host.name}# {command}\n   {line.strip()}")


def read_field(host: Guest, lv: str, field: str) -> str:
    return host.run(f"lvs --nolocking --noheadings -o {field} vg/{lv} 2>/dev/null").strip()


def list_locks(host: Guest) -> list[dict[str, Any]]:
    """Return the locks on the quorum disk, except those that a command holds only while it runs."""
    locks = json.loads(host.run("ringfence locks --json"))["locks"]
    return [lock for lock in locks if not lock["name"].endswith(("/VGLK", "/GLLK"))]


def list_holders(host: Guest) -> set[tuple[str, str, int, int]]:
    return {(lock["name"], lock["mode"], lock["node"], lock["epoch"]) for lock in list_locks(host)}


def wait_until_started(host: Guest) -> None:
    host.wait_for("lvmlockctl --info | grep -q 'LS sanlock lvm_vg' && [ -z \"$(ls /run/ringfence-lvm 2>/dev/null)\" ]")


class Writer:
    """Writes a counter to an LV. The array's backing file shows which writes have landed."""

    def __init__(self, host: Guest, lv: str) -> None:
        self.host = host
        sector = int(host.run(f"dmsetup table vg-{lv}").split()[4])
        self.offset = sector * 512 + host.number * 4096
        self.pid = int(host.run(f"setsid rf-demo-pool write /dev/mapper/vg-{lv} {host.number} "
                                "</dev/null >/tmp/write-errors 2>&1 & echo $!"))
        self.wait_for_write()

    def read_counter(self) -> int:
        return int.from_bytes(read_medium(self.offset, 8), "little")

    def wait_for_write(self) -> None:
        before = self.read_counter()
        wait_until(f"a write of {self.host.name} lands", lambda: self.read_counter() != before, interval=0.1)

    def list_errors(self) -> list[str]:
        return self.host.run("cat /tmp/write-errors").splitlines()

    def expect_no_errors(self) -> None:
        """Check that writes still land, and that none has failed."""
        self.wait_for_write()
        errors = set(self.list_errors())
        require(not errors, f"Writes failed on {self.host.name}: {errors}")

    def wait_for_errors(self) -> None:
        before = len(self.list_errors())
        wait_until(f"the writes of {self.host.name} fail", lambda: len(self.list_errors()) > before + 2)

    def stop(self) -> None:
        self.host.run(f"kill {self.pid}; while [ -e /proc/{self.pid} ]; do sleep 0.1; done")


@contextmanager
def expect_no_disruption(*hosts: Guest) -> Iterator[list[Writer]]:
    """Write to the LV of each host, and check that the enclosed fault costs no write, lock or epoch."""
    before = list_holders(hosts[0])
    writers = [Writer(host, host.name) for host in hosts]
    try:
        yield writers
        for writer in writers:
            writer.expect_no_errors()
    finally:
        for writer in writers:
            writer.stop()
    changed = before ^ list_holders(hosts[0])
    require(not changed, f"These locks have changed: {changed}")
    print(f"No write failed, and all {len(before)} locks have the same holder and epoch.")


def expect_locked(host: Guest, lv: str) -> None:
    expect_failure(host, f"lvchange -aey vg/{lv}", "locked by other host")


@contextmanager
def map_without_lock(host: Guest, lv: str) -> Iterator[None]:
    """Map an open LV of an evicted host onto the LUN again, so that only the array stops its writes.

    The monitor would disconnect the LV within a second, so it is paused. It must do so afterwards.
    """
    host.wait_for("! dmsetup info vg-lvmlock")
    host.run("kill -STOP $(pidof ringfence-lvm)")
    show(host, f"lvchange --refresh vg/{lv} && dmsetup table vg-{lv} | grep linear")
    yield
    host.run("kill -CONT $(pidof ringfence-lvm)")
    host.wait_for(f"! dmsetup table vg-{lv} | grep linear")


def read_key(host: Guest, device: str) -> int:
    """Return the key that the host has registered on a LUN of the pool."""
    lines = host.run_sg_persist(f"-k {device}").splitlines()
    keys = (int(line, 16) for line in lines if line.lstrip().startswith("0x"))
    return next(key for key in keys if key >> 40 & 0xff == host.number)


def freeze_and_evict(victim: Guest, survivor: Guest) -> None:
    """Take the LV of a paused host, which then continues to write and has to rejoin the pool."""
    lv = victim.name
    writer = Writer(victim, lv)
    victim.control("stop")
    show(survivor, f"lvchange -aey vg/{lv}")
    counter = writer.read_counter()
    victim.control("cont")
    victim.disconnect()
    writer.wait_for_errors()
    victim.wait_for(f"dmsetup table vg-{lv} | grep -q error")
    victim.wait_for(f"ringfence status | grep -q 'open LV vg-{lv}'")
    show(victim, "ringfence status || :")
    with map_without_lock(victim, lv):
        writer.wait_for_errors()
    require(writer.read_counter() == counter, "A write of the evicted host has landed.")
    print(f"After the eviction, {len(writer.list_errors())} writes failed and none landed.")
    writer.stop()
    wait_until_started(victim)
    print(f"{victim.name} has rejoined, because the LV is closed.")
    expect_locked(victim, lv)
    require(writer.read_counter() == counter, "A write of the evicted host has landed after it rejoined.")
    survivor.run(f"lvchange -an vg/{lv}")
    show(victim, f"lvchange -aey vg/{lv}")
    Writer(victim, lv).stop()
