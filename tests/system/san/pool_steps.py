# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the steps of `make demo-pool`. Between steps, each host has the LV with its own name active."""
import json
import os
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pool_lab
from arrays import ARRAY
from floor import summarize
from lab import LAN, WORK, read_setup_commands, require, wait_until
from pool_checks import (Writer, expect_failure, expect_locked, expect_no_disruption, freeze_and_evict, list_holders,
                         list_locks, read_field, read_key, show, wait_until_started)
from pool_lab import A, B, DATA, LOG, QUORUM, Machine, on_both

SUSPECT_S = 3.5  # The suspect timeout of the profile `san`.
ROUNDS = int(os.environ.get("ROUNDS", 1))  # The steps `takeover` and `sanlock` power a host off this often.
STALL_S = 120
MANY_LVS = 2000
UNSETTLED = 1 << 39  # See RF_PR_UNSETTLED.
FIRST_PATH = f"/dev/$(ls /sys/dev/block/$(dmsetup info -c --noheadings -o major,minor {DATA})/slaves | head -n 1)"
FIGURES = WORK / "figures.json"
STEPS: dict[str, Callable[[], None]] = {}


def step(function: Callable[[], None]) -> None:
    STEPS[function.__name__.replace("_", "-")] = function


def show_log(host: Machine, pattern: str) -> None:
    wait_until(f"{host.name} logs `{pattern}`", lambda: host.succeeds(f"grep -q '{pattern}' {LOG}"), timeout=30)
    print(f"   Log of {host.name}:", host.run(f"grep '{pattern}' {LOG} | tail -n 1").partition(": ")[2])


def start_vg(host: Machine) -> None:
    host.run(f"vgchange --lockstart vg && lvchange -aey vg/{host.name}")


def stop_vg(host: Machine) -> None:
    host.run("vgchange -an vg && vgchange --lockstop vg")


def measure_lock_ms(host: Machine) -> float:
    output = host.run(f"rf-demo-pool lock vg {read_field(host, 'spare', 'uuid,lv_lockargs')} 51")
    return statistics.median(map(float, output.split()))


def measure_takeover_s() -> tuple[float, int]:
    """Power b off, and return the time and the number of commands until a has activated its LV."""
    Writer(B, "b")
    start, attempts = time.monotonic(), 1
    B.power_off()
    while not A.succeeds("lvchange -aey vg/b"):
        require(time.monotonic() < start + 600, "The LV of the dead host is still locked after 600 s.")
        attempts += 1
        time.sleep(1)
    elapsed = time.monotonic() - start
    Writer(A, "b").stop()
    A.run("lvchange -an vg/b")
    B.boot()
    return elapsed, attempts


def recreate_lock_lv() -> None:
    """Run the example of the guide."""
    for host, command in read_setup_commands("man/ringfence-pools.7.md", "recreate"):
        show(A if host.name == A.name else B, command)
    on_both(lambda host: host.run("! vgs 2>&1 | grep -i 'global lock'"))
    on_both(start_vg)


def clear_reservation() -> None:
    """Clear the reservation and read-only flags of a stopped pool, as `ringfence remove` does on a full system."""
    A.run_sg_persist(f"--out --register-ignore -S 1 {FIRST_PATH}")
    A.run_sg_persist(f"--out --clear -K 1 {FIRST_PATH}")
    on_both(lambda host: host.run(f"blockdev --setrw {DATA}"))


def make_vg_local() -> None:
    show(A, "vgchange -an vg && vgchange -y --locktype none vg")


@step
def boot() -> None:
    """Boot two hosts with multipath and an iSCSI array."""
    FIGURES.unlink(missing_ok=True)
    pool_lab.start()
    for host in (A, B):
        show(host, "lvmlockd --version")


@step
def setup() -> None:
    """Create a pool and a shared volume group."""
    A.run(f"ringfence format --cluster prod --pool pool0 --profile san --yes {QUORUM}")
    on_both(Machine.start_ringfence)
    show(A, f"vgcreate --shared --metadatasize 8M vg {DATA}")
    show(B, "vgchange --lockstart vg")
    for host in (A, B):
        show(host, f"lvcreate -y -L 64M -n {host.name} vg")
    A.run("lvcreate -an -Zn -L 4M -n spare vg")
    show(A, "ringfence locks")


@step
def conflict() -> None:
    """A conflicting request fails, and the holder is named."""
    for host, holder in ((A, B), (B, A)):
        uuid = read_field(host, holder.name, "uuid")
        start = time.monotonic()
        expect_locked(host, holder.name)
        elapsed = time.monotonic() - start
        print(f"The command failed after {elapsed:.2f} s.")
        show_log(host, f"{uuid}.*Node {holder.number}")
        show(host, f"ringfence locks --name lvm/vg/{uuid} | grep -E ' {holder.number} +{holder.name} '")
    for host in (A, B):
        show(host, "lvchange -asy vg/spare")
    expect_locked(A, "spare")
    B.run("lvchange -an vg/spare")
    show(A, "lvchange -aey vg/spare")
    expect_failure(B, "lvchange -asy vg/spare", "locked by other host")
    A.run("lvchange -an vg/spare")


@step
def restart() -> None:
    """ringfenced and lvmlockd are killed or replaced, and no lock is lost."""
    def restart_daemons(host: Machine) -> None:
        for signal in ("KILL", "USR2"):
            host.kill("ringfenced", signal)
            host.spawn("ringfenced", "ringfenced")
            host.run("ringfence-lvm wait")
        host.kill("lvmlockd")

    with expect_no_disruption(A, B):
        for host, other in ((A, B), (B, A)):
            restart_daemons(host)
            expect_locked(other, host.name)
            host.resume_lvmlockd()
            host.run(f"lvchange --addtag restarted vg/{host.name}")
    # lvmlockd does not know the active LV, so it allows a stop, which the monitor undoes.
    A.run("vgchange --lockstop vg")
    show_log(A, "stopped with active LVs")
    A.wait_for("lvchange --addtag started vg/a")
    expect_locked(B, "a")
    # A lock of the previous lvmlockd is released when its LV is deactivated.
    for lv_of_a, lv_of_b in (("b", "a"), ("a", "b")):
        on_both(lambda host: host.run("vgchange -an vg"))
        A.wait_for(f"lvchange -aey vg/{lv_of_a}")
        B.wait_for(f"lvchange -aey vg/{lv_of_b}")


@step
def freeze() -> None:
    """A frozen host is evicted, lands no write after waking up, and rejoins without a reboot."""
    freeze_and_evict(B, A)
    show_log(B, "The LV is still open")


@contextmanager
def use_kill_command(host: Machine, script: str) -> Iterator[None]:
    host.write_file("/tmp/kill-users", f"#!/bin/sh\n{script}\n")
    host.run("chmod +x /tmp/kill-users")
    host.write_file("/etc/lvm/lvmlocal.conf", 'global { lvmlockctl_kill_command = "/tmp/kill-users" }\n')
    yield
    host.run("rm /etc/lvm/lvmlocal.conf")


def evict_while_frozen(victim: Machine, survivor: Machine, writer: Writer) -> int:
    """Move the LV of a frozen host, and wake that host. Return the last counter that it wrote."""
    victim.control("stop")
    show(survivor, f"lvchange -aey vg/{victim.name}")
    counter = writer.read_counter()
    victim.control("cont")
    return counter


@step
def kill_command() -> None:
    """With lvmlockctl_kill_command, an evicted host stops the user of its LV and rejoins unattended."""
    for victim, survivor in ((A, B), (B, A)):
        writer = Writer(victim, victim.name)
        with use_kill_command(victim, f'[ "$1" = vg ] && kill {writer.pid}'):
            counter = evict_while_frozen(victim, survivor, writer)
            victim.wait_for(f"[ ! -e /proc/{writer.pid} ]")
            wait_until_started(victim)
        expect_locked(victim, victim.name)
        require(writer.read_counter() == counter, "A write of the evicted host has landed.")
        survivor.run(f"lvchange -an vg/{victim.name}")
        show(victim, f"lvchange -aey vg/{victim.name}")


@step
def kill_failure() -> None:
    """If the kill command fails or hangs, the open LV of an evicted host is still disconnected."""
    for victim, survivor, script in ((A, B, "exit 1"), (B, A, "exec sleep 3600")):
        writer = Writer(victim, victim.name)
        with use_kill_command(victim, f"echo $$ >/tmp/kill.pid; {script}"):
            counter = evict_while_frozen(victim, survivor, writer)
            victim.wait_for(f"dmsetup table vg-{victim.name} | grep -w error")
            victim.wait_for("[ ! -e /proc/$(cat /tmp/kill.pid) ]")
        writer.stop()
        wait_until_started(victim)
        require(writer.read_counter() == counter, "A write of the evicted host has landed.")
        survivor.run(f"lvchange -an vg/{victim.name}")
        show(victim, f"lvchange -aey vg/{victim.name}")


@step
def forced_stop() -> None:
    """At shutdown, an open LV is disconnected even if the kill command succeeds without stopping its user."""
    for host in (A, B):
        writer = Writer(host, host.name)
        with use_kill_command(host, "touch /tmp/killed"):
            show(host, "ringfence-lvm stop >/dev/null 2>&1")
        host.run(f"rm /tmp/killed && dmsetup table vg-{host.name} | grep -w error")
        writer.stop()
        host.wait_for(f"! dmsetup info vg-{host.name}")
        start_vg(host)


@step
def idle() -> None:
    """A host without active LVs loses its lease, and can use the VG again after it has rejoined."""
    show(B, "lvchange -an vg/b && ringfence resign pool0")
    wait_until_started(B)
    show(B, "lvchange -aey vg/b")


@step
def crash() -> None:
    """ringfenced crashes three times, once without its state holder process. The host keeps its locks."""
    with expect_no_disruption(A, B):
        for has_holder in (True, True, False):
            if not has_holder:
                B.run("for pid in $(cat /proc/$(cat /tmp/ringfenced.pid)/task/*/children); do "
                      "[ $(cat /proc/$pid/comm) != ringfence-will ] || kill -KILL $pid; done")
            B.kill("ringfenced")
            B.spawn("ringfenced", "ringfenced")
            B.run("ringfence-lvm wait")
            expect_locked(A, "b")
        show(B, "lvchange -aey vg/spare && lvchange -an vg/spare")


@step
def network() -> None:
    """A host loses only the cluster network and keeps its locks."""
    with expect_no_disruption(A, B):
        B.cut(LAN)
        end = time.monotonic() + 30
        while time.monotonic() < end:
            time.sleep(10)
            expect_locked(A, "b")
            expect_locked(B, "a")
        show(B, "lvchange -aey vg/spare && lvchange -an vg/spare")
        B.connect(LAN)


@step
def stall() -> None:
    """The array stalls for 120 s. No host is evicted, and writes wait and continue."""
    with expect_no_disruption(A, B):
        ARRAY.pause()
        A.run("setsid sh -c 'lvchange -aey vg/b; echo $? >/tmp/status' >/dev/null 2>&1 &")
        time.sleep(STALL_S)
        ARRAY.resume()
        on_both(ARRAY.wait_for_paths)
        A.wait_for("[ -s /tmp/status ]")
        require(A.run("cat /tmp/status; rm /tmp/status") != "0", "A request during the stall obtained the lock of b.")
        expect_locked(B, "a")


@step
def corrupt() -> None:
    """A corrupt lock record does not count as free. `verify` finds it, and `repair` fixes it."""
    name = f"lvm/vg/{read_field(B, 'b', 'uuid')}"
    bucket = next(lock["bucket"] for lock in list_locks(A) if lock["name"] == name)
    records = json.loads(A.run(f"ringfence dump --json --record locks {QUORUM}"))["records"]
    offset = next(r["offset_bytes"] for r in records if (r["volume"], r["index"]) == (bucket, B.number))

    def corrupt_record() -> None:
        with open(WORK / "quorum.lun", "r+b") as medium:
            os.pwrite(medium.fileno(), bytes(512), offset)

    with expect_no_disruption(A, B):
        corrupt_record()
        expect_locked(A, "b")
        corrupt_record()
        expect_failure(A, f"ringfence verify {QUORUM}", f"bucket {bucket}")
        show(B, f"ringfence repair --yes {QUORUM}")
        A.run(f"ringfence verify {QUORUM}")
        expect_locked(A, "b")


@step
def refusals() -> None:
    """Disks outside the pool are refused, and so is the renaming of a VG that another host has started."""
    expect_failure(A, "vgcreate --shared outside /dev/vdb", "init failed")
    show_log(A, "not on the LUNs of a pool")
    show(A, "vgextend vg /dev/vdb")
    expect_failure(A, "lvchange -aey vg/spare", "lock failed")
    show_log(A, "is not a LUN of pool")
    show(A, "vgreduce vg /dev/vdb && lvchange -aey vg/spare")
    on_both(lambda host: host.run("vgchange -an vg"))
    expect_failure(A, "vgrename vg other; vgs other", "not stopped on other hosts")
    on_both(start_vg)


@step
def recreate() -> None:
    """A VG with a corrupt lvmlock LV does not start until that LV is recreated."""
    stop_vg(B)
    A.run("echo corrupt | dd of=/dev/mapper/vg-lvmlock bs=1 seek=20 conv=notrunc,fsync")
    stop_vg(A)
    expect_failure(A, "vgchange --lockstart vg", "start failed")
    show_log(A, "offset 0 is corrupt")
    recreate_lock_lv()


@step
def wrong_pool() -> None:
    """LVM refuses a pool without reservations, and a pool that did not create the VG."""
    def replace_pool(edit: str) -> None:
        on_both(lambda host: host.kill("ringfenced", "TERM"))
        clear_reservation()
        A.run(f"ringfence format --cluster prod --pool pool0 --profile san --force --yes {QUORUM}")
        for host in (A, B):
            host.wait_for("! dmsetup info vg-lvmlock || dmsetup remove vg-lvmlock")
            host.run(f"rm -f /run/ringfence-lvm/*; sed -i {edit} /etc/ringfence/ringfence.conf")
            host.spawn("ringfenced", "ringfenced")
        on_both(lambda host: host.run("ringfence-lvm wait"))
        expect_failure(A, "vgchange --lockstart vg", "start failed")

    replace_pool("s/reservation/expiry/")
    show_log(A, "cannot stop the writes")
    replace_pool("s/expiry/reservation/")
    show_log(A, "was not created in pool")
    recreate_lock_lv()


@step
def layers() -> None:
    """A thin pool keeps its lock while lvmlockd restarts, and is deactivated when the lease ends."""
    show(A, "lvcreate -y -T -L 16M --poolmetadataspare n vg/thin && lvcreate -y -V 8M -n top vg/thin")
    A.kill("lvmlockd")
    A.resume_lvmlockd()
    A.run("lvchange --addtag tested vg/thin && lvextend -L +4M vg/a")
    expect_locked(B, "top")
    expect_locked(B, "a")
    A.run("lvchange -asy vg/a")
    show(B, "lvchange -asy vg/a && lvchange -an vg/a")
    A.spawn("opener", "sleep 1000 </dev/mapper/vg-top")
    A.kill("lvmlockd")
    show(A, "ringfence resign pool0")
    A.wait_for("! dmsetup info vg-thin_tdata && ! dmsetup info vg-a && ringfence status | grep 'open LV vg-top'")
    A.kill("opener")
    A.resume_lvmlockd()
    show(B, "lvchange -aey vg/top && lvremove -y vg/thin")
    start_vg(A)


@step
def takeover() -> None:
    """A host dies, and the survivor activates its LV."""
    lock_ms = measure_lock_ms(A)
    samples = []
    for _ in range(ROUNDS):
        seconds, attempts = measure_takeover_s()
        samples.append(seconds)
        B.start_ringfence()
        start_vg(B)
        require(attempts == 1, "The first lvchange failed.")
    FIGURES.write_text(json.dumps([samples, lock_ms]))
    print(f"Takeover: {summarize(samples)} with a suspect timeout of {SUSPECT_S} s.")
    print(f"Uncontended lock: {lock_ms:.1f} ms.")


@step
def unsettled() -> None:
    """A host of release 0.4.0 that dies while it changes its key keeps its locks until its power-off is confirmed."""
    marked = read_key(B, FIRST_PATH) | UNSETTLED
    B.run("kill -STOP $(pidof ringfence-fencer)")
    B.run_sg_persist(f"--out --register-ignore -S {marked:x} {FIRST_PATH}")
    B.power_off()
    expect_failure(A, "lvchange -aey vg/b", "lock failed")
    show(A, "ringfence doctor | grep 'has not completed'")
    show(A, f"ringfence confirm-fenced --force {B.number}")
    show(A, "lvchange -aey vg/b && lvchange -an vg/b")
    B.boot()
    B.start_ringfence()
    start_vg(B)


@step
def to_sanlock() -> None:
    """The real sanlock cannot start the VG until it is converted."""
    def switch_to_sanlock(host: Machine) -> None:
        for name in ("monitor", "lvmlockd", "ringfenced"):
            host.kill(name, "TERM")
        host.start_sanlock()

    stop_vg(B)
    switch_to_sanlock(B)
    expect_failure(B, "vgchange --lockstart vg", "start failed")
    show_log(B, "error -223")
    B.run("dmsetup remove vg-lvmlock")
    make_vg_local()
    switch_to_sanlock(A)
    clear_reservation()
    show(A, "vgchange -y --locktype sanlock --lockopt skipgl vg")
    on_both(start_vg)


@step
def sanlock() -> None:
    """Repeat the measurements of `takeover` with sanlock, between `to-sanlock` and `from-sanlock`."""
    require(FIGURES.exists() and A.succeeds("sanlock status"), "Run the steps `takeover` and `to-sanlock` first.")
    own_samples, own_lock_ms = json.loads(FIGURES.read_text())
    lock_ms = measure_lock_ms(A)
    samples = []
    for index in range(ROUNDS):
        if index:
            start_vg(B)
        samples.append(measure_takeover_s()[0])
        B.start_sanlock()
    print(f"Takeover: sanlock {summarize(samples)}, ringfence {summarize(own_samples)}, "
          f"ratio {statistics.median(samples) / statistics.median(own_samples):.1f}.")
    print(f"Uncontended lock: sanlock {lock_ms:.1f} ms, ringfence {own_lock_ms:.1f} ms.")


@step
def from_sanlock() -> None:
    """Convert a VG from sanlock to ringfence, keeping its data."""
    def switch_to_ringfence(host: Machine) -> None:
        for name in ("lvmlockd", "sanlock"):
            host.kill(name, "TERM")
        host.start_ringfence()

    digest = A.run("head -c 1048576 /dev/vg/a | md5sum")
    if B.succeeds("dmsetup info vg-lvmlock"):
        stop_vg(B)
    A.wait_for("! sanlock gets -h 1 | grep -q '^h 2 .*LIVE'")
    make_vg_local()
    on_both(switch_to_ringfence)
    show(A, "vgchange -y --locktype sanlock --lockopt skipgl vg")
    on_both(start_vg)
    require(A.run("head -c 1048576 /dev/vg/a | md5sum") == digest, "The conversion has changed the data.")
    expect_locked(A, "b")


def measure_idle_cost(host: Machine) -> tuple[float, float]:
    """Return the requests to both LUNs and the CPU milliseconds of the daemons and their helpers, per second."""
    # Threads and helpers can exit at any time, but the daemons must not. The fields 14 to 17 of proc_pid_stat(5)
    # keep the time of exited threads and children, in units of 10 ms.
    output = host.run(
        "sample() { cut -d' ' -f1 /proc/uptime; awk '{ n += $1 + $5 } END { print n }' /sys/block/dm-[01]/stat; "
        "cat $files 2>/dev/null | sed 's/(.*)/name/' | awk '{ n += $14 + $15 + $16 + $17 } END { print n * 10 }'; }; "
        "list() { for p; do echo /proc/$p/stat; list $(cat /proc/$p/task/*/children 2>/dev/null); done; }; "
        "daemons=$(cat /tmp/ringfenced.pid /tmp/lvmlockd.pid /tmp/monitor.pid); files=$(list $daemons); "
        "sample; sleep 20; sample; for p in $daemons; do kill -0 $p; done")
    values = output.split()
    require(len(values) == 6, f"{host.name}: The measurement of the idle cost has failed:\n{output}")
    before, after = values[:3], values[3:]
    seconds, requests, cpu_ms = (float(new) - float(old) for old, new in zip(before, after))
    require(requests > 0 and cpu_ms > 0, f"{host.name}: The counters of the idle cost have not advanced.")
    return requests / seconds, cpu_ms / seconds


def add_many_lvs(host: Machine) -> None:
    """Add LVs to the local VG with one metadata update, because each lvcreate rewrites all metadata."""
    host.write_file("/tmp/add.awk", r"""
        { print }
        /logical_volumes [{]/ {
            for (i = 0; i < count; i++)
                printf "m%d { id = \"%032d\" status = [\"READ\", \"WRITE\", \"VISIBLE\"] tags = [\"many\"] " \
                    "segment_count = 1 segment1 { start_extent = 0 extent_count = 1 type = \"striped\" " \
                    "stripe_count = 1 stripes = [\"pv0\", %d] } }\n", i, i, 2000 + i
        }""")
    host.run(f"vgcfgbackup -f /tmp/old vg && awk -v count={MANY_LVS - 1} -f /tmp/add.awk /tmp/old >/tmp/new && "
             "vgcfgrestore --nolocking -f /tmp/new vg")


@step
def scale() -> None:
    """A host with 2,000 active LVs has the idle cost of a host with one. This step must be the last."""
    def report(label: str) -> tuple[float, float]:
        requests, cpu_ms = measure_idle_cost(B)
        print(f"{label}: {requests:.1f} requests/s and {cpu_ms:.1f} ms/s of CPU time while idle. "
              f"Uncontended lock: {measure_lock_ms(B):.1f} ms on b, {measure_lock_ms(A):.1f} ms on a.")
        return requests, cpu_ms

    one = report("1 LV")
    stop_vg(A)
    B.run("vgchange -an vg && vgchange -y --locktype none vg")
    B.wait_for("ringfence locks 2>&1 | grep 'No lock is held'")
    add_many_lvs(B)
    show(B, "vgchange -y --locktype sanlock --lockopt skipgl vg")
    on_both(start_vg)
    count_faults = "grep -c 'degraded .*cause=fence' /var/log/ringfenced || [ $? = 1 ]"
    faults = B.run(count_faults)
    fencers = set(B.run("pidof ringfence-fencer").split())
    show(B, "lvchange -aey @many")
    held = sum(mode == "exclusive" and node == B.number for _, mode, node, _ in list_holders(A))
    require(held == MANY_LVS, f"b holds {held} locks instead of {MANY_LVS}.")
    many = report(f"{held} LVs")
    expect_locked(A, "m1000")
    require(fencers <= set(B.run("pidof ringfence-fencer").split()), "A fencer of b has exited.")
    require(B.run(count_faults) == faults, "The active LVs have delayed the replies of the fencer.")
    require(many[0] <= 1.2 * one[0], "The idle requests have grown with the locks.")
