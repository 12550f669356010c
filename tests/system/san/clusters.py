# SPDX-License-Identifier: GPL-2.0-or-later
"""Sets up a volume or a pool with the commands of the manual, and runs the service of client.py on it."""
import json
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from arrays import Array
from client import ADDRESS, Client
from lab import LUNS, WORK, A, B, Host, in_parallel, read_medium, read_setup_commands, require, wait_until
from wire import Wire

# `ringfence init` exits with this status if it refuses the storage.
REFUSED = 107
# A cluster that has not recovered from a fault after this time never will.
RECOVERY_S = 150
CANARY_BYTES = 1 << 20
PLAN = WORK / "plan.json"


class Refusal(Exception):
    """`ringfence init` has refused the array. The text is its reason."""


def find_reason(errors: str) -> str:
    """Return the cause in the last message of `ringfence init`, without the device and the advice."""
    message = " ".join(errors.rpartition("ringfence init: ")[2].split())
    return re.sub(r"^(/\S+: )?([^.]*?, because )?", "", message).partition(" Nothing was changed.")[0].rstrip(".")


class Cluster:
    # The setup is the example with this page and name.
    example: tuple[str, str]

    def __init__(self, array: Array, client: Client) -> None:
        self.array, self.client = array, client

    def run_init(self, host: Host, command: str) -> None:
        if not self.array.keeps_keys:
            result = host.attempt(f"{command} --yes")
            require(result.returncode == REFUSED, "`ringfence init` has accepted an array that loses its keys.")
            command += " --accept-key-loss"
        result = host.attempt(f"{command} --yes --json 2>init.errors")
        errors = host.run("cat init.errors")
        print(errors, end="")
        if result.returncode == REFUSED:
            raise Refusal(find_reason(errors))
        require(result.returncode == 0, f"`ringfence init` exited with {result.returncode}.")
        plan = json.loads(result.stdout)["plan"]
        require(not plan["shorter_timeouts_offered"], "The offered timeouts would also apply to the spare LUN.")
        PLAN.write_text(json.dumps(plan, indent=1))

    def set_up(self) -> None:
        """Create the cluster, and start the service on host a."""
        for host, command in read_setup_commands(*self.example):
            for lun in LUNS:
                command = command.replace(f"/dev/mapper/{lun}", self.array.device(lun))
            if re.match("ringfence (init|join|setup) ", command):
                print(f"{host.name}# {command}")
                if command.startswith("ringfence init "):
                    self.run_init(host, command)
                else:
                    output = host.run(command, typed="y\n")
                    require("unknown whether" not in output, f"The fence of the host was not checked:\n{output}")

    def read_promise(self) -> float:
        """Return the seconds for which the plan of `ringfence init` lets a dead host stop the writes."""
        return next(float(row["outage_ms"]) / 1000 for row in json.loads(PLAN.read_text())["outages"]
                    if row["fault"] == "host")

    def wait_until_protected(self) -> Host:
        """Wait until the service writes and either host could fail. Return the host of the service."""
        in_parallel(lambda host: host.wait_for("ringfence status --check", RECOVERY_S), (A, B))
        return self.client.wait_for_write(timeout=RECOVERY_S)

    def read_state(self) -> dict[str, object]:
        """Return the facts that change if a write fails, a service restarts or an epoch ends."""
        return {f"the service on {host.name}": host.run("systemctl show -p InvocationID,ActiveState my").split()
                for host in (A, B)}

    def place_canary(self, host: Host) -> int:
        """Write CANARY_BYTES of random data on the host of the service, and return their offset on the LUN."""
        raise NotImplementedError

    def await_takeover(self, host: Host) -> None:
        """Make the host write the last sector of the LUN and run the service as soon as it may."""
        raise NotImplementedError

    def give_new_key(self, host: Host) -> None:
        """Make the host that does not run the service register a new key and write with it."""
        raise NotImplementedError

    def wait_for_write_of(self, host: Host) -> None:
        self.client.wait_for_write(host, RECOVERY_S)

    def wait_for_failover(self, survivor: Host) -> None:
        """Wait until `survivor` has fenced the other host, which has stopped after give_new_key()."""
        self.client.wait_for_write(survivor, RECOVERY_S)

    def rejoin(self, host: Host) -> None:
        """Return a fenced host to the cluster."""
        host.wait_for("ringfence status --check", RECOVERY_S)


class Volume(Cluster):
    example = ("README.md", "san")

    def read_state(self) -> dict[str, object]:
        return super().read_state() | {"the epoch": A.query("leader vol0")["epoch"]}

    def place_canary(self, host: Host) -> int:
        extents = host.run(f"head -c {CANARY_BYTES} /dev/urandom >data/canary && sync -f data && xfs_bmap data/canary")
        found = re.search(rf"\[0\.\.{CANARY_BYTES // 512 - 1}\]: (\d+)", extents)
        require(found, f"The file is fragmented: {extents}")
        return int(found[1]) * 512 if found else 0

    def await_takeover(self, host: Host) -> None:
        host.run("systemd-run --nice=-20 --service-type=exec /srv/rf-demo-probe vol0 /dev/mapper/vol0")

    def give_new_key(self, host: Host) -> None:
        # A path failover can stall the host's heartbeat for longer than the suspect timeout, and `move` then refuses.
        in_parallel(lambda each: each.wait_for("ringfence status --check; [ $? -le 1 ]", RECOVERY_S), (A, B))
        host.run(f"ringfence move data --to {host.name}")
        self.wait_for_write_of(host)


class Pool(Cluster):
    """A pool that both hosts write through a linear mapping, as they would through an LV.

    The service holds the lock `data`. Host b also writes a counter under the lock `counter`.
    """

    example = ("man/ringfence-pools.7.md", "pool")
    LV = "/dev/mapper/lv"
    FILESYSTEM_MIB, CANARY_MIB, COUNTER_MIB = 512, 600, 700

    def set_up(self) -> None:
        super().set_up()
        in_parallel(self.map_lv, (A, B))
        A.run(f"mkfs.xfs -q -K -d size={self.FILESYSTEM_MIB}m {self.LV}")
        self.await_takeover(A)
        self.start_counter()

    def map_lv(self, host: Host) -> None:
        host.run(f"dmsetup create lv --table '0 {LUNS['data'] // 512} linear {self.array.device('data')} 0'")

    def unmap_lv(self, host: Host) -> None:
        """udev probes the mapping after its writer has closed it, which can outlast the retries of dmsetup."""
        host.run("udevadm settle; dmsetup remove --retry lv || { ps -eo pid,stat,wchan,args; false; }")

    def read_counter(self) -> bytes:
        return read_medium(self.COUNTER_MIB << 20, 8)

    def wait_for_counter(self) -> None:
        before = self.read_counter()
        wait_until("a write of b lands", lambda: self.read_counter() != before, RECOVERY_S, 0.1)

    def start_counter(self) -> None:
        B.run("systemd-run --collect -u counter -p StandardError=truncate:/srv/counter.errors "
              f"ringfence lock --wait vms counter -- rf-demo-pool write {self.LV} {self.COUNTER_MIB << 8}")
        self.wait_for_counter()

    def give_new_key(self, host: Host) -> None:
        host.run("systemctl stop counter")
        self.unmap_lv(host)
        host.run("systemctl stop ringfenced && systemctl start ringfenced")
        host.wait_for("ringfence lock -n vms counter -- true", RECOVERY_S)
        self.map_lv(host)
        self.start_counter()

    def wait_for_write_of(self, host: Host) -> None:
        self.wait_for_counter()

    def wait_for_failover(self, survivor: Host) -> None:
        # After the stall of an earlier case, rule EVICT_OWN_IO can outlast a request that does not wait.
        survivor.run(f"timeout {RECOVERY_S} ringfence lock --wait vms counter -- true")

    def rejoin(self, host: Host) -> None:
        host.wait_for("! systemctl is-active counter", RECOVERY_S)
        self.unmap_lv(host)
        super().rejoin(host)
        self.map_lv(host)
        self.start_counter()

    def wait_until_protected(self) -> Host:
        host = super().wait_until_protected()
        self.wait_for_counter()
        return host

    def read_state(self) -> dict[str, object]:
        locks = sorted((lock["name"], lock["node"], lock["epoch"]) for lock in A.query("locks")["locks"])
        return super().read_state() | {"the locks": locks, "the errors of b": B.run("sort -u counter.errors")}

    def place_canary(self, host: Host) -> int:
        host.run(f"dd if=/dev/urandom of={self.LV} bs=1M seek={self.CANARY_MIB} count=1 iflag=fullblock oflag=direct")
        return self.CANARY_MIB << 20

    def await_takeover(self, host: Host) -> None:
        serve = (f"echo {host.name} | dd of={self.LV} seek={LUNS['data'] // 512 - 1} conv=sync oflag=direct; "
                 f"mkdir -p /srv/data; mount {self.LV} /srv/data; ip address add {ADDRESS[0]}/24 dev eth0; "
                 f"arping -U -c 1 -I eth0 {ADDRESS[0]}; exec /srv/rf-demo-service /srv/data {host.name}")
        host.write_file("/etc/systemd/system/my.service",
                        f"[Service]\nExecStart=ringfence lock --wait vms data -- sh -ec {shlex.quote(serve)}\n")
        host.run("systemctl daemon-reload && systemctl start my")


class Trial(NamedTuple):
    cluster: Cluster
    wire: Wire
    # This host runs the service when the case begins.
    active: Host
    # No I/O has been delayed since this value of time.monotonic().
    calm_since: float

    @property
    def other(self) -> Host:
        return B if self.active is A else A


@contextmanager
def expect_no_disruption(cluster: Cluster) -> Iterator[None]:
    before = cluster.read_state()
    yield
    in_parallel(cluster.array.wait_for_paths, (A, B))
    cluster.wait_until_protected()
    changes = [f"{what} changed from {before[what]} to {value}" for what, value in cluster.read_state().items()
               if value != before[what]]
    require(not changes, f"The service was disrupted: {'; '.join(changes)}.")


@contextmanager
def stop_daemon(host: Host) -> Iterator[None]:
    """A stopped daemon loses its epoch without a drain, and starts no other fencer."""
    daemon = host.run("systemctl service-watchdogs no && systemctl show -P MainPID ringfenced").strip()
    host.run(f"kill -STOP {daemon}")
    try:
        yield
    finally:
        host.run(f"kill -CONT {daemon} && systemctl service-watchdogs yes")
