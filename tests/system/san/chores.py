# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides the steps of check-chores. Each step begins and ends with both services protected and written to."""
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import lab
from arrays import Tgt
from lab import TOP, A, B, Host, in_parallel, require, wait_until

PREPARE = """apt-get install -y --no-install-recommends mariadb-server nfs-kernel-server python3-pymysql
apt-get install -y --no-install-recommends ./ringfence_*.deb xfsprogs
apt-get install -y --reinstall --download-only -o Dir::Cache::archives=/srv/packages mariadb-server nfs-kernel-server
sed -i '/^bind-address/c skip-name-resolve' /etc/mysql/mariadb.conf.d/50-server.cnf
install -d -m 777 /srv/nfs
echo '/srv/nfs 192.0.2.0/24(rw,sync,no_subtree_check)' >/etc/exports"""
ARRAY = Tgt()
ADDRESSES = {"db": "192.0.2.20", "nfs": "192.0.2.21"}
UNITS = {"db": "mariadb", "nfs": "nfs-server"}
TYPOS = (("db", "/etc/mysql/mariadb.conf.d/50-server.cnf", "max_conections = 300", "max_conections"),
         ("nfs", "/etc/exports", "/srv/nfs/old *(rw,snyc)", "snyc"))
RECOVERY_S = 400


class ClientHost(Host):
    def customize(self, root: Path) -> None:
        super().customize(root)
        for unit in ("mariadb", "nfs-server", "multipathd", "open-iscsi", "ringfenced"):
            (root / f"etc/systemd/system/{unit}.service").symlink_to("/dev/null")


C = ClientHost("c", 3)


def other(host: Host) -> Host:
    return B if host is A else A


def read_service(host: Host, name: str) -> dict[str, Any]:
    return next(dict(row) for row in host.query("status")["services"] if row["service"] == name)


def find_host(name: str, asked: Host = A) -> Host:
    return lab.HOSTS[read_service(asked, name)["host"]]


def wait_for_status(host: Host, pattern: str) -> str:
    """Wait until the status matches, and return the match."""
    found: list[str] = []

    def matches() -> bool:
        found.extend(re.findall(pattern, host.attempt("ringfence status").stdout))
        return bool(found)

    wait_until(f"the status of {host.name} matches {pattern}", matches, RECOVERY_S, 3)
    return found[0]


def read_acknowledged(name: str) -> dict[int, float]:
    lines = C.run(f"cat {name}.acks").split("\n")[:-1]
    return {int(number): float(at) for number, at in map(str.split, lines)}


def check_writes(name: str, asked: Host = A) -> None:
    """Wait for a new write, and require that the leader has every acknowledged one."""
    before = len(read_acknowledged(name))

    def has_written() -> bool:
        C.run(f"systemctl -q is-active {name} || ! cat {name}.errors")
        return len(read_acknowledged(name)) > before + 1

    wait_until(f"{name} acknowledges a write", has_written, RECOVERY_S, 2)
    wait_for_status(asked, f"{name}[^.\n]* runs? on")
    acknowledged = set(read_acknowledged(name))
    read = {"db": "mariadb -Ne 'SELECT n FROM d.t'", "nfs": "dd if=/srv/nfs/lines bs=1M iflag=direct status=none"}
    lost = acknowledged - set(map(int, find_host(name, asked).run(read[name]).split()))
    require(not lost, f"{name} has lost the acknowledged writes {sorted(lost)}.")


def settle() -> None:
    in_parallel(lambda host: host.wait_for("ringfence status --check", RECOVERY_S), (A, B))
    in_parallel(check_writes, ADDRESSES)


def chore(action: Callable[[], None]) -> Callable[[], None]:
    """Let a step end with settle(), and print the longest interruption of each client."""
    def run() -> None:
        first = {name: len(read_acknowledged(name)) - 1 for name in ADDRESSES}
        action()
        settle()
        for name in ADDRESSES:
            times = list(read_acknowledged(name).values())
            gap = max(later - earlier for earlier, later in zip(times[first[name]:], times[first[name] + 1:]))
            print(f"{name}: longest gap {gap:.1f} s, {len(times)} writes acknowledged, 0 lost")

    run.__name__, run.__doc__ = action.__name__, action.__doc__
    return run


def read_invocation(host: Host, name: str) -> str:
    return host.run(f"systemctl show -P InvocationID {UNITS[name]}")


@contextmanager
def undisturbed(name: str) -> Iterator[None]:
    host = find_host(name)
    before = read_invocation(host, name)
    yield
    require(find_host(name) is host and read_invocation(host, name) == before, f"{name} was restarted or moved.")


def require_history(pattern: str) -> None:
    history = A.run("ringfence history")
    require(re.search(pattern, history), f"The history does not match {pattern}:\n{history}")


def reboot(host: Host) -> None:
    boot_id = host.run("cat /proc/sys/kernel/random/boot_id").strip()
    host.attempt("systemctl poweroff")
    wait_until(f"{host.name} is off", lambda: not host.find_process(), RECOVERY_S)
    host.disconnect()
    host.power_on()
    host.wait_for(f"! grep {boot_id} /proc/sys/kernel/random/boot_id && systemctl -q is-active ringfenced", RECOVERY_S)


def gather() -> Host:
    """Put both services on the host of the database, and return it."""
    host = find_host("db")
    if find_host("nfs") is not host:
        host.run(f"ringfence move nfs --to {host.name}")
        settle()
    return host


def run_example(host: Host, name: str, options: str = "") -> None:
    example = [str(TOP / "tests/system/manual/example"), "man/ringfence-services.7.md", name]
    print(host.run(f"{subprocess.check_output(example, text=True).strip()} {options}"))


def boot() -> None:
    """Boot two hosts with MariaDB and NFS, a client, and an iSCSI array."""
    ARRAY.create()
    lab.boot_new((A, B, C))
    in_parallel(lambda host: host.run("apt-get update"), (A, B))
    in_parallel(ARRAY.attach, (A, B))


def setup() -> None:
    """Create two volumes on one quorum disk, and set up each service with one command."""
    options = "--accept-key-loss --yes"
    A.run(f"ringfence init prod --hosts a,b --data /dev/mapper/data --quorum-disk /dev/mapper/quorum {options}")
    B.run("ringfence join a")
    A.wait_for("mariadb -e 'CREATE DATABASE d; CREATE TABLE d.t (n INT); CREATE USER u; GRANT ALL ON d.* TO u'")
    run_example(A, "mariadb")
    C.run("systemd-run -u db -p StandardOutput=file:/srv/db.acks -p StandardError=file:/srv/db.errors "
          f"python3 /srv/chores_client.py db {ADDRESSES['db']}")
    with undisturbed("db"):
        for host, command in lab.read_setup_commands("man/ringfence-guide.7.md", "second-volume"):
            host.run(f"{command} {options}")
        run_example(A, "nfs", "--volume files")
    C.run("systemd-run -u nfs -p StandardOutput=file:/srv/nfs.acks -p StandardError=file:/srv/nfs.errors "
          f"python3 /srv/chores_client.py nfs {ADDRESSES['nfs']}")
    settle()
    for host in (A, B):
        host.run("ringfence verify && sync")


@chore
def spread() -> None:
    """`rebalance` separates the services."""
    gather()
    B.run("ringfence service set nfs apart=db && ringfence rebalance")
    settle()
    require(find_host("db") is not find_host("nfs"), "Both services run on one host.")


@chore
def move() -> None:
    """NFS moves, and its client keeps its lock."""
    with undisturbed("db"):
        old = find_host("nfs")
        old.run("ringfence move nfs")
        require(find_host("nfs") is other(old), "NFS has not moved.")
        require(old.run("cat /proc/fs/nfsd/threads").strip() == "0", "The old leader still runs nfsd.")


@chore
def typo() -> None:
    """A typo on a standby is reported before it matters, and a move does not end on that host."""
    for name, file, line, word in TYPOS:
        leader = find_host(name)
        other(leader).run(f"echo '{line}' >>{file}")
        wait_for_status(other(leader), f"configuration test.*{word}")
        wait_for_status(leader, f"{name}.*NOT protected")
        require(not leader.succeeds(f"ringfence move {name}"), f"{name} has moved to a host with a typo.")
        check_writes(name)
        require(find_host(name) is leader, f"{name} has left its host.")
        other(leader).run(f"sed -i '$d' {file}")
        settle()


@chore
def halt() -> None:
    """Somebody stops MariaDB with systemctl, and the remedy in the status starts it."""
    host = find_host("db")
    with undisturbed("nfs"):
        # The client would otherwise start the server again through the socket.
        host.run("systemctl stop mariadb.socket mariadb")
        other(host).run(wait_for_status(other(host), "db is DOWN.*?Run `([^`]*)`"))


@chore
def upgrade() -> None:
    """The package is upgraded and the unit restarted on both hosts, which restarts only the leader's server."""
    leader = find_host("db")
    reinstall = "DEBIAN_FRONTEND=noninteractive apt-get install -y --reinstall mariadb-server"
    for command in (reinstall, "systemctl restart mariadb"):
        before = read_invocation(leader, "db")
        in_parallel(lambda host: host.run(command), (A, B))
        settle()
        require(find_host("db") is leader and read_invocation(leader, "db") != before,
                "The server was not restarted in place.")
        require(not other(leader).succeeds("systemctl -q is-active mariadb"), "MariaDB runs on the standby.")


@chore
def hang() -> None:
    """A hung database and an NFS server without threads are restarted, each without disturbing the other."""
    host = gather()
    for name, spared, fault in (("db", "nfs", "systemctl kill -s STOP mariadb"), ("nfs", "db", "rpc.nfsd 0")):
        with undisturbed(spared):
            host.run(fault)
            check_writes(name)
        settle()
    require_history("check of mariadb has not ended")
    require_history("port 2049")


@chore
def address() -> None:
    """A second address is added without an outage, and the other settings remain."""
    with undisturbed("db"):
        other(find_host("db")).run("ringfence service set db address+=192.0.2.30/24")
        C.wait_for("mariadb -h 192.0.2.30 -u u -e 'SELECT 1'", RECOVERY_S)
    require(all(text in B.run("ringfence service show db") for text in ("192.0.2.20", "192.0.2.30", "/var/lib/mysql")),
            "A setting is lost.")


@chore
def backup() -> None:
    """A backup job runs only on the leader, and not because of a move."""
    for host in (A, B):
        host.write_file("/etc/systemd/system/dump.service",
                        "[Service]\nType=oneshot\nExecStart=sh -c 'mariadb-dump d && echo %H >>/srv/dumps'\n")
        host.write_file("/etc/systemd/system/dump.timer", "[Timer]\nOnCalendar=yearly\nPersistent=yes\n")
        host.run("systemctl daemon-reload")
    A.run("ringfence service set db job+=dump.timer")
    A.run("ringfence move db")
    settle()
    leader = find_host("db")
    leader.wait_for("systemctl -q is-active dump.timer")
    require(not any(host.succeeds("[ -e dumps ]") for host in (A, B)), "The job has run although it was not due.")
    for host in (A, B):
        host.write_file("/etc/systemd/system/dump.timer", "[Timer]\nOnCalendar=*:*:0/20\nAccuracySec=1\n")
        host.run("systemctl daemon-reload && systemctl restart dump.timer")
    leader.wait_for("[ $(wc -l <dumps) -ge 2 ]")
    require(not other(leader).succeeds("[ -e dumps ]"), "The job has run on the standby.")
    A.run("ringfence service set db job-=dump.timer")


@chore
def restore() -> None:
    """A stopped service raises no alarm, and stays stopped while its host reboots."""
    host = find_host("db")
    other(host).run("ringfence stop db --reason 'restore of table t'")
    A.wait_for("ringfence status --check", RECOVERY_S)
    reboot(host)
    in_parallel(lambda each: each.wait_for("ringfence status --check", RECOVERY_S), (A, B))
    require(not any(each.succeeds("systemctl -q is-active mariadb") for each in (A, B)), "The stopped service runs.")
    wait_for_status(host, "restore of table t")
    host.run("ringfence start db")
    require_history("root.*restore of table t|restore of table t.*root")


@chore
def drain() -> None:
    """A drained host stays out after a reboot, until it is admitted."""
    host = find_host("db")
    other(host).run(f"ringfence drain {host.name} --reason firmware")
    reboot(host)
    wait_for_status(other(host), "drained")
    require(not other(host).succeeds(f"ringfence move db --to {host.name}"), "A service has moved to a drained host.")
    require(all(find_host(name) is other(host) for name in ADDRESSES), "A service runs on the drained host.")
    other(host).run(f"ringfence admit {host.name}")


@chore
def full() -> None:
    """A full filesystem is reported, and moves nothing."""
    host = find_host("db")
    host.attempt("cd /var/lib/mysql; fallocate -l $(($(df -k --output=avail . | tail -n 1) - 4096))K ballast; "
                 "cat /dev/zero >>ballast")
    wait_for_status(host, "full")
    # Without the sync, the file would return if the next step freezes this host.
    host.run("rm /var/lib/mysql/ballast && sync -f /var/lib/mysql")
    settle()
    require(find_host("db") is host, "The full filesystem has moved the database.")


@chore
def freeze() -> None:
    """The leader of both services freezes, and returns as a standby."""
    host = gather()
    ARRAY.freeze(host)
    for name in ADDRESSES:
        check_writes(name, other(host))
    ARRAY.thaw(host)


@chore
def power() -> None:
    """The leader of both services loses power, and rejoins unaided."""
    host = gather()
    host.run("sync -f /")
    host.power_off()
    for name in ADDRESSES:
        check_writes(name, other(host))
    require("unsafe-fence" not in other(host).run("journalctl -b -u ringfenced"), "A false alarm was raised.")
    host.power_on()


@chore
def drill() -> None:
    """The failover test passes, and the history shows it as a test."""
    print(A.run("ringfence doctor --test-failover --yes"))
    require_history("failover test")


STEPS = {step.__name__: step for step in (boot, setup, spread, move, typo, halt, upgrade, hang, address, backup,
                                          restore, drain, full, freeze, power, drill)}
