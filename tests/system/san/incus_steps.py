# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the steps of `make check-incus`. Between steps, the container `writer` runs on one of the hosts."""
import itertools
import json
import os
import statistics
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import lab
from arrays import boot_lab
from incus_lab import HOSTS, Records, form_cluster, query
from lab import LAN, WORK, Host, require
from pool_checks import expect_failure, list_locks, show
from pool_packages import run_example

A, B, C = HOSTS
LV = "/dev/vg/containers_writer"
ROUNDS = int(os.environ.get("ROUNDS", 1))
FIGURES = WORK / "figures.json"
STEPS: dict[str, Callable[[], None]] = {}
get_records = cache(Records)


def step(function: Callable[[], None]) -> None:
    STEPS[function.__name__.replace("_", "-")] = function


def choose_roles() -> tuple[Host, Host]:
    """Return the host of the container and another host."""
    location = query(A, "/1.0/instances/writer")["location"]
    return lab.HOSTS[location], next(host for host in HOSTS if host.name != location)


def enable_healing(host: Host) -> None:
    """Apply the thresholds of the manual, with which Incus restarts the instances of a silent member."""
    host.run(next(command for _, command in lab.read_setup_commands("man/ringfence-pools.7.md", "incus")
                  if "healing_threshold" in command))


def disable_healing(host: Host) -> None:
    """A busy emulated host misses heartbeats. With the manual's thresholds, Incus would treat it as offline."""
    host.run("incus config set cluster.offline_threshold=180 cluster.healing_threshold=0")


def launch_writer() -> None:
    # Incus would not move a container whose network it does not manage.
    show(A, "incus launch --quiet writer writer --device root,size=256MiB --config cluster.evacuate=migrate --target b")
    get_records().wait_for_write()


def wait_for_incus(host: Host) -> None:
    host.wait_for("systemctl is-active incus && incus storage info shared && lvmlockctl --info | grep '^LS '", 900)
    # lvmlockd already lists a lockspace while sanlock joins it, which takes minutes after a power loss.
    host.wait_for("! sanlock client gets | grep -w ADD && ! incus storage list -f csv | grep UNAVAILABLE", 900)


def restore(host: Host, other: Host) -> None:
    """Return a host that has restarted to the cluster. Incus moves the container back to it."""
    def read_heartbeat() -> str:
        return other.run(f"incus admin sql global \"SELECT heartbeat FROM nodes WHERE name = '{host.name}'\"")

    wait_for_incus(host)
    # The status of the member stays EVACUATED, but Incus treats it as offline until its next heartbeat.
    before = read_heartbeat()
    lab.wait_until(f"Incus has a heartbeat of {host.name}", lambda: read_heartbeat() != before, interval=3)
    # A member forwards no request until it receives the events of the target (Incus 6.0.4, EventListenerWait()).
    for source, target in itertools.permutations(HOSTS, 2):
        if host in (source, target):
            source.wait_for(f"incus query '/1.0?target={target.name}'")
    disable_healing(other)
    show(other, f"incus cluster restore --force {host.name}")
    get_records().wait_for_write()
    get_records().verify(other)


def reboot(host: Host) -> None:
    boot_id = host.run("cat /proc/sys/kernel/random/boot_id").strip()
    host.attempt("systemctl reboot")
    host.disconnect()
    host.wait_for(f"! grep -q {boot_id} /proc/sys/kernel/random/boot_id", 900)


@step
def boot() -> None:
    """Boot three hosts with multipath and an iSCSI array, and form an Incus cluster."""
    FIGURES.unlink(missing_ok=True)
    boot_lab()
    form_cluster()
    show(A, "incus version && incus cluster list -f csv")


@step
def setup() -> None:
    """Create a pool, a shared VG and a storage pool, and start a container."""
    A.run("ringfence init prod --pool vms --hosts a,b,c --data /dev/mapper/data --quorum-disk /dev/mapper/quorum --yes")
    lab.in_parallel(lambda host: host.run("ringfence join a"), (B, C))
    run_example("incus")
    disable_healing(A)
    A.run("incus image import writer.tar --alias writer && "
          "incus profile device add default root disk path=/ pool=shared && "
          "incus profile device add default eth0 nic nictype=macvlan parent=eth1 name=eth0")
    launch_writer()
    require("incus" not in A.attempt("ringfence doctor").stdout, "`ringfence doctor` reports a problem with Incus.")


@step
def snapshot() -> None:
    """Create a snapshot of the running container, restore it, and delete it."""
    host, other = choose_roles()
    records = get_records()
    records.wait_for_write()
    show(other, "incus snapshot create writer before")
    records.wait_for_write()
    expect_failure(other, f"lvm lvchange -asy -K {LV}", "locked by other host")
    records.verify(other)
    show(other, "incus stop writer && incus snapshot restore writer before")
    kept = set(other.run("incus file pull writer/records -").split())
    require(records.reports[0].record in kept and records.reports[-1].record not in kept,
            "The restored file is not that of the snapshot.")
    records.reports.clear()
    show(other, "incus snapshot delete writer before && incus start writer")
    records.wait_for_write()


@step
def move() -> None:
    """Move the container. A second activation of its LV fails, and does not fence a member that is online."""
    host, other = choose_roles()
    show(other, f"incus stop writer && incus move writer --target {other.name} && incus start writer")
    get_records().wait_for_write()
    expect_failure(host, f"/usr/libexec/incus/lvchange --activate sy --ignoreactivationskip {LV}",
                   "locked by other host")
    get_records().wait_for_write()
    get_records().verify(host)


@step
def migration() -> None:
    """The LV of a virtual machine becomes active on a second member only during its live migration."""
    # The emulated hosts cannot run a virtual machine, so the LV gets the name of the container.
    host, other = choose_roles()
    machine = "/dev/vg/virtual-machines_writer.block"
    activate = f"/usr/libexec/incus/lvchange --activate sy --ignoreactivationskip {machine}"
    host.run(f"lvcreate -an -Zn -L 4M -n {machine} && {activate}")
    expect_failure(other, activate, "locked by other host")
    # Incus only looks for criu before it waits for the target. No target connects, so the migration fails.
    host.run("ln -sf /bin/false /usr/bin/criu")
    offer = """incus query -X POST -d '{"migration": true, "live": true}' /1.0/instances/writer >/dev/null"""
    other.wait_for(f"{offer} && {activate}")
    show(host, activate)
    require(sum(lock["mode"] == "shared" and "started" not in lock["name"] for lock in list_locks(host)) == 2,
            "The LV of a virtual machine is not shared between both hosts.")
    other.run(f"lvchange -an {machine}")
    host.run(f"rm /usr/bin/criu && lvremove -y {machine}")
    host.wait_for("! incus operation list -f csv | grep -E 'WEBSOCKET.*(PENDING|RUNNING)'")


@step
def evacuate() -> None:
    """Evacuate the member that runs the container, and restore it."""
    host, other = choose_roles()
    old = get_records().wait_for_write()
    show(other, f"incus cluster evacuate --force {host.name}")
    get_records().wait_for_write(unlike=old.copy)
    require(choose_roles()[0] != host, "The container has not moved.")
    # An evacuated member that still has an LV is healthy, so it is not fenced.
    volume = "/dev/vg/custom_default_files"
    host.run(f"lvcreate -aey -Zn -L 4M -n {volume}")
    expect_failure(other, f"/usr/libexec/incus/lvchange --activate sy {volume}", f"locked by other host {host.name}")
    host.run(f"lvremove -y {volume}")
    restore(host, other)


def await_start(host: Host) -> float:
    """Return the time at which Incus next begins to start an instance."""
    host.run("grep -q 'Starting instance' <(incus monitor --type=operation --format=json 2>/dev/null)")
    return time.monotonic()


def describe_samples(seconds: Sequence[float]) -> str:
    return f"{statistics.median(seconds):.1f} s ({min(seconds):.1f} to {max(seconds):.1f})"


def measure_power_loss(name: str) -> None:
    figures = json.loads(FIGURES.read_text()) if FIGURES.exists() else {}
    for _ in range(ROUNDS):
        host, other = choose_roles()
        enable_healing(other)
        with ThreadPoolExecutor() as threads:
            start = threads.submit(await_start, other)
            other.wait_for("pgrep -f '^incus monitor'")
            old = get_records().wait_for_write()
            failure = time.monotonic()
            host.power_off()
            write = get_records().wait_for_write(unlike=old.copy).time
        figures.setdefault(name, []).append((write - failure, write - start.result()))
        FIGURES.write_text(json.dumps(figures))
        get_records().verify(other)
        host.power_on()
        restore(host, other)
    for label, samples in figures.items():
        totals, starts = zip(*samples)
        print(f"{label}, {len(samples)} samples: The first write came {describe_samples(totals)} after the power loss, "
              f"and {describe_samples(starts)} after Incus began to start the container.")


@step
def power() -> None:
    """The member that runs the container loses power."""
    measure_power_loss("ringfence")


def expect_single_writer(interrupt: Callable[[Host], object], resume: Callable[[Host], object]) -> Host:
    """Let Incus start a second copy while the first one still exists. Return the host of the first copy."""
    host, other = choose_roles()
    records = get_records()
    enable_healing(other)
    old = records.wait_for_write()
    interrupt(host)
    new = records.wait_for_write(unlike=old.copy)
    resume(host)
    host.disconnect()
    records.wait_for_failure(old.copy)
    show(host, "ringfence status || :")
    require(not records.count_late_writes(old, new), "The old copy has written after the new one.")
    print("The old copy still runs, and its writes fail.")
    records.verify(other)
    reboot(host)
    restore(host, other)
    return host


@step
def freeze() -> None:
    """The member freezes, and wakes up after Incus has restarted its container."""
    expect_single_writer(lambda host: host.control("stop"), lambda host: host.control("cont"))


@step
def network() -> None:
    """The member loses only its network, so it keeps its locks and its container keeps writing."""
    isolated = expect_single_writer(lambda host: host.cut(LAN), lambda host: host.connect(LAN))
    log = "".join(host.run("journalctl -b -o cat -t ringfence-lvm") for host in HOSTS)
    require(f"Incus reports {isolated.name} as offline" in log, "No member has fenced the isolated member.")


@step
def delete() -> None:
    """Check the filesystem, and delete the container and the storage pool."""
    show(A, "incus stop writer")
    show(A, f"lvchange -aey -K {LV} && e2fsck -fn {LV} && lvchange -an {LV}")
    show(A, "incus delete writer && incus profile device remove default root && incus storage delete shared")
    require(not list_locks(A), "The deleted storage pool still has locks.")
    require(not A.succeeds("vgs --readonly --shared vg"), "The VG still exists.")


@step
def sanlock() -> None:
    """Replace ringfence with sanlock, and repeat the power loss."""
    def switch(host: Host) -> None:
        host.write_file("/etc/lvm/lvmlocal.conf", f"local {{ host_id = {host.number} }}\n")
        # The machines have no watchdog.
        host.run("dpkg -r ringfence-lvm && apt-get install -y sanlock && systemctl mask --now wdmd; "
                 "echo 'sanlock_opts=\"-w 0\"' >/etc/default/sanlock && blockdev --setrw /dev/mapper/data && "
                 "systemctl restart sanlock lvmlockd")

    A.run("ringfence remove prod --yes")
    lab.in_parallel(switch, HOSTS)
    A.run("vgcreate --shared vg /dev/mapper/data")
    lab.in_parallel(lambda host: host.run("vgchange --lockstart vg"), HOSTS)
    for host, command in lab.read_setup_commands("man/ringfence-pools.7.md", "incus"):
        if command.startswith("incus storage"):
            host.run(command)
    A.run("incus profile device add default root disk path=/ pool=shared")
    get_records().reports.clear()
    launch_writer()
    measure_power_loss("sanlock")


@step
def sanlock_network() -> None:
    """Show that the test can detect the fault. With sanlock, the loss of the network lets two copies write."""
    records = get_records()
    enable_healing(A)
    old = records.wait_for_write()
    choose_roles()[0].cut(LAN)
    new = records.wait_for_write(unlike=old.copy)
    lab.wait_until("both copies write", lambda: records.count_late_writes(old, new) > 10)
    print("With sanlock, both copies write to the same filesystem.")
