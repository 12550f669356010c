# SPDX-License-Identifier: GPL-2.0-or-later
"""The cases of `make check-arrays`. Each starts on a protected cluster and returns a remark."""
import os
import re
import time
from collections.abc import Callable
from typing import NamedTuple

from admission_cases import add_late_path, kill_holding_fencer, pause_before_register
from arrays import PORTALS, AluaLio, FibreChannel, Lio, Tgt
from clusters import CANARY_BYTES, RECOVERY_S, Pool, Trial, Volume, expect_no_disruption, stop_daemon
from lab import PATH1, PATH2, A, B, Host, in_parallel, read_medium, require, wait_until
from wire import CHANGES, FCP_CDB, FCP_COMMAND, FCP_EXCHANGE, FCP_RESPONSE, FULL_STATUS, WRITES, drop_frames

IDLE_S = int(os.environ.get("IDLE_SECONDS") or 10)
IQN = "iqn.2026-01.test.ringfence"
MULTIPATHD_POLL_S = 5
RECOVERY_MIN_MS = 8000  # See RECOVERY_MIN_NS.
# A transition lasts longer than the lease of 35 s that the path timeouts alone would need.
TRANSITION_S = 40
# Under emulation, a takeover may exceed the plan by this time.
SLACK_S = 3
# These commands make Linux send WRITE, WRITE SAME and UNMAP, or their NVMe equivalents.
OVERWRITES = ("dd if=/dev/zero of={device} bs=4k seek={offset}B count=1 oflag=direct status=none",
              "blkdiscard -f -z -o {offset} -l {size} {device}",
              "blkdiscard -f -o {offset} -l {size} {device}",
              "fallocate --punch-hole -o {offset} -l {size} {device}")
RESERVATION_COMMAND, PREEMPT_AND_ABORT = f"{FCP_COMMAND} {FCP_CDB} 0x5e00-0x5fff", f"{FCP_COMMAND} {FCP_CDB} 0x5f05"
READ_RESTRICTIONS = "cd /sys/class/scsi_disk && grep . */provisioning_mode */max_write_same_blocks"


def stay_idle(trial: Trial) -> str:
    """No reservation changes while only the service writes, and LIO never gets READ FULL STATUS."""
    with expect_no_disruption(trial.cluster):
        before = trial.wire.counts.copy()
        time.sleep(IDLE_S)
        sent = trial.wire.counts - before
    require(sent[WRITES], "No write was seen on the wire, so the count is invalid.")
    remark = f"{sent[CHANGES]} {CHANGES} and {sent[WRITES]} {WRITES} in {IDLE_S} s"
    require(not sent[CHANGES], f"The hosts sent {remark}.")
    if isinstance(trial.cluster.array, Lio):
        require(not trial.wire.counts[FULL_STATUS], f"LIO has received {FULL_STATUS}.")
    return remark


def repair_paths(trial: Trial) -> str:
    """Each path is cut and repaired. The second cut forces the writes onto the path that has returned."""
    array = trial.cluster.array
    with expect_no_disruption(trial.cluster):
        for path in (PATH1, PATH2):
            array.set_path(trial.active, path, False)
            try:
                array.wait_for_paths(trial.active, per_lun=1)
                trial.cluster.client.wait_for_write(timeout=RECOVERY_S)
            finally:
                array.set_path(trial.active, path, True)
            array.wait_for_paths(trial.active)
    return "no error, same epoch"


def stall_array(trial: Trial) -> str:
    """The array stalls for a time that ends all sessions."""
    with expect_no_disruption(trial.cluster):
        trial.cluster.array.pause()
        time.sleep(trial.cluster.array.stall_s)
        trial.cluster.array.resume()
    return "no error, same epoch"


def reconnect_all_paths(trial: Trial) -> str:
    """All iSCSI sessions of the service's host lose their connection at once, and reconnect."""
    with expect_no_disruption(trial.cluster):
        trial.active.run(f"ss --kill --no-header --tcp dport = {trial.cluster.array.port} | grep .")
        trial.cluster.client.wait_for_write(timeout=RECOVERY_S)
    return "no error, same epoch"


def fail_controller_over(trial: Trial) -> str:
    """Both ALUA port groups are in transition for 40 s, and then the other controller has the LUNs."""
    array, client = trial.cluster.array, trial.cluster.client
    assert isinstance(array, AluaLio)
    start = time.monotonic()
    with expect_no_disruption(trial.cluster):
        array.set_states("transitioning", "transitioning")
        time.sleep(TRANSITION_S)
        array.set_states("standby", "optimized")
        client.wait_for_write(timeout=RECOVERY_S)
        array.set_states("non-optimized", "optimized")
    require(client.find_longest_gap(start) > TRANSITION_S - 2, "The transition did not stop the writes.")
    return "no error, same epoch"


def attack_canary(trial: Trial, owner: Host, fenced: Host) -> str:
    """Try to overwrite data of `owner` from `fenced`, on the LUN and on each path, before and after a rescan."""
    array = trial.cluster.array
    offset = trial.cluster.place_canary(owner)
    canary = read_medium(offset, CANARY_BYTES)
    require(canary.count(0) < CANARY_BYTES // 100, "The canary is not at the expected place on the medium.")
    devices = [array.device("data"), *array.list_path_devices(fenced, "data")]
    commands = [command.format(device=device, offset=offset, size=CANARY_BYTES)
                for device in devices for command in OVERWRITES]
    # A rescan makes the disk driver read the limits of WRITE SAME and UNMAP again.
    rescan = ("for f in /sys/block/sd*/device/rescan /sys/class/nvme/*/rescan_controller; do "
              "[ ! -e $f ] || echo 1 >$f; done; udevadm settle")
    for when in ("", " after a rescan"):
        for command in commands:
            result = fenced.attempt(command)
            require(read_medium(offset, CANARY_BYTES) == canary,
                    f"`{command}` on the fenced host {fenced.name} has changed the medium{when}.")
            require(result.returncode <= 1 and not any(text in result.stdout for text in ("No such", "--help", "busy")),
                    f"`{command}` did not reach the device: {result.stdout}")
        if not when:
            fenced.run(rescan)
    return f"{2 * len(commands)} commands of {fenced.name} changed nothing"


def write_while_fenced(trial: Trial) -> str:
    """The standby, or an evicted host of the pool, writes, zeroes and discards."""
    pool = trial.cluster
    if not isinstance(pool, Pool):
        return attack_canary(trial, trial.active, trial.other)
    pool.array.freeze(B)
    try:
        pool.wait_for_failover(A)
        counter = pool.read_counter()
    finally:
        pool.array.thaw(B)
    # The mapping keeps b from rejoining. A read-only flag would hide what the array does with the commands.
    B.wait_for("! systemctl is-active counter", RECOVERY_S)
    B.run(f"blockdev --setrw {pool.array.device('data')} {' '.join(pool.array.list_path_devices(B, 'data'))}")
    try:
        remark = attack_canary(trial, A, B)
        require(pool.read_counter() == counter, "A write of the evicted host has landed.")
    finally:
        pool.rejoin(B)
    return remark


def restrict_at_boot(trial: Trial) -> str:
    """udev disables WRITE SAME and UNMAP on a new disk while the fencer does not run."""
    host = trial.other
    paths = " ".join(trial.cluster.array.list_path_devices(host, "data"))
    before = host.run(READ_RESTRICTIONS)
    host.run("grep -x 0 /sys/block/$(basename $(realpath /dev/mapper/data))/queue/write_zeroes_max_bytes")
    host.run("pkill -STOP ringfence-fence")
    try:
        host.run(f"for path in {paths}; do cd /sys/block/${{path##*/}}/device/scsi_disk/*; "
                 "echo unmap >provisioning_mode; echo 1024 >max_write_same_blocks; done")
        require(host.run(READ_RESTRICTIONS) != before, "The commands were not enabled.")
        host.run(f"udevadm trigger --settle {paths}")
        require(host.run(READ_RESTRICTIONS) == before, "udev has not disabled the commands.")
    finally:
        host.run("pkill -CONT ringfence-fence")
    return "udev disables both commands"


def repeat_array_test(trial: Trial) -> str:
    """A cluster without results, as after an upgrade, reports that until the test has run on a spare LUN."""
    results, untested = "/var/lib/ringfence/arrays", "ringfence status | head -n 1 | grep UNTESTED"
    command = f"ringfence doctor --test-array {trial.cluster.array.device('spare')}"
    first = A.run(f"cat {results}")
    with expect_no_disruption(trial.cluster):
        in_parallel(lambda host: host.run(f"rm {results}"), (A, B))
        in_parallel(lambda host: host.wait_for(untested, RECOVERY_S), (A, B))
        if isinstance(trial.cluster.array, Tgt):
            # The second path plays the fenced host. Only the transfer of the results fails.
            output = A.attempt(f"{command} --ssh false").stdout
            require(A.attempt(f"cat {results}").stdout == first, f"The test between two paths differs:\n{output}")
        A.run(command)
        require(B.run(f"cat {results}") == first, "The second test has other results than `init`.")
        in_parallel(lambda host: host.wait_for(f"! {untested}", RECOVERY_S), (A, B))
    return first.strip()


def move_service(trial: Trial) -> str:
    """`ringfence move` does not wait for older writes, and the former leader is fenced."""
    cursor = trial.other.run("journalctl -n 0 -q --show-cursor").split()[-1]
    trial.active.run("ringfence move data")
    trial.cluster.client.wait_for_write(trial.other, RECOVERY_S)
    log = trial.other.run(f"journalctl -u ringfenced -o cat --after-cursor '{cursor}'")
    require("excluded " in log, f"The log does not show the takeover:\n{log}")
    require("for older writes" not in log, f"The new leader has waited for older writes:\n{log}")
    return f"no wait; {attack_canary(trial, trial.other, trial.active)}"


def register_foreign_key(trial: Trial) -> str:
    """Another program registers the standby. Both hosts report that, and the service does not move."""
    path = trial.cluster.array.list_path_devices(trial.other, "data")[0]
    register = f"-no --register-ignore --param-aptpl {path} --param-sark"
    with expect_no_disruption(trial.cluster):
        trial.other.run_sg_persist(f"{register}=abc")
        try:
            in_parallel(lambda host: host.wait_for("ringfence status | grep 'foreign key 0x0*abc'", 30), (A, B))
            require(not any(host.succeeds("ringfence status --check") for host in (A, B)), "The status is Protected.")
            move = trial.active.attempt("ringfence move data")
            require(move.returncode and "Nothing was stopped" in move.stdout, f"The move began:\n{move.stdout}")
        finally:
            trial.other.run_sg_persist(f"{register}=0")
    return "reported on both hosts; no error, same epoch"


def share_identity(trial: Trial) -> str:
    """The standby gets a path with the leader's initiator name. A restart of its daemon does not hide that."""
    host, node = trial.other, f"iscsiadm -m node -T {IQN}:array -p {PORTALS[PATH2]} -I twin"
    with expect_no_disruption(trial.cluster):
        # The path does not join the multipath device while udev is stopped.
        host.run("iscsiadm -m iface -I twin -o new && "
                 f"iscsiadm -m iface -I twin -o update -n iface.initiatorname -v {IQN}:{trial.active.name} && "
                 f"{node} -o new && udevadm control --stop-exec-queue")
        try:
            host.run(f"{node} --login")
            host.wait_for("ringfence status | grep 'does not fence this standby'", 60)
            states = host.run("systemctl restart ringfenced; for n in 1 2 3 4 5 6; do ringfence status; done; :")
            require("Protected:" not in states and "does not fence this standby" in states,
                    f"The restart has cleared the fault:\n{states}")
        finally:
            host.run(f"udevadm control --start-exec-queue; udevadm settle; {node} --logout; {node} -o delete; "
                     "iscsiadm -m iface -I twin -o delete")
            # The daemon reports the removed path until its next start.
            host.run("udevadm settle; systemctl restart ringfenced")
    return "reported before and after a restart; no error, same epoch"


def clear_reservation(trial: Trial) -> str:
    """The array loses the reservation. The status names the fence as the cause of the failover."""
    path = trial.cluster.array.list_path_devices(trial.active, "data")[0]
    key = trial.active.run_sg_persist(f"-nk {path}").split()[-1]
    trial.active.run_sg_persist(f"-no --clear --param-rk={key} {path}")
    trial.cluster.client.wait_for_write(trial.other, RECOVERY_S)
    cause = f"{trial.active.name} could not use its fence"
    in_parallel(lambda host: host.wait_for(f"ringfence status | grep 'because {cause}'", 30), (A, B))
    return cause


def return_fabric(trial: Trial, is_removed: bool) -> str:
    """Let a host get a new key without its second fabric, which then returns while the fencer cannot register it."""
    cluster, array, host = trial.cluster, trial.cluster.array, trial.other
    host.run("for port in /sys/class/fc_remote_ports/*; do "
             f"echo {7 if is_removed else 600} >$port/dev_loss_tmo || :; done")
    array.set_path(host, PATH2, False)
    try:
        array.wait_for_paths(host, per_lun=1)
        expected = 1 if is_removed else 2
        wait_until("the devices are removed", lambda: len(array.list_path_devices(host, "data")) == expected)
        cluster.give_new_key(host)
        require(len(array.list_path_devices(host, "data")) == expected, "The devices were not kept.")
        with expect_no_disruption(cluster), drop_frames(f"iifname {host.name}{PATH2} {RESERVATION_COMMAND}"):
            array.set_path(host, PATH2, True)
            host.wait_for("[ $(dmsetup status quorum | grep -oE ':[0-9]+ A ' | wc -l) = 2 ]")
            time.sleep(2 * MULTIPATHD_POLL_S)
            status = host.run("dmsetup status data")
            require(len(re.findall(r":\d+ A ", status)) == 1, f"The unregistered path can carry data: {status}")
    finally:
        array.set_path(host, PATH2, True)
    with expect_no_disruption(cluster):
        array.set_path(host, PATH1, False)
        try:
            array.wait_for_paths(host, per_lun=1)
            cluster.wait_for_write_of(host)
        finally:
            array.set_path(host, PATH1, True)
    return "the path carried data only after its registration; no error, same epoch"


def return_kept_devices(trial: Trial) -> str:
    """A fabric is down during a takeover, and returns under load before dev_loss_tmo."""
    return return_fabric(trial, False)


def return_removed_devices(trial: Trial) -> str:
    """A fabric is down during a takeover, and returns under load after dev_loss_tmo."""
    return return_fabric(trial, True)


def fail_over_with_lost_frame(trial: Trial, rules: str) -> str:
    """libfc detects the loss before the timeout (fc_fcp_rec_resp()), so only the simulator covers a slow abort."""
    start = time.monotonic()
    with drop_frames(f"{rules} limit rate 1/hour burst 1 packets"), stop_daemon(trial.active):
        trial.cluster.wait_for_failover(trial.other)
    outage = trial.cluster.client.find_longest_gap(start)
    require(outage < RECOVERY_S, f"The outage lasted {outage:.0f} s.")
    return f"outage of {outage:.0f} s"


def lose_abort(trial: Trial) -> str:
    """The frame with the PREEMPT AND ABORT of a takeover is lost."""
    return fail_over_with_lost_frame(trial, PREEMPT_AND_ABORT)


def lose_response(trial: Trial) -> str:
    """The array executes the PREEMPT AND ABORT of a takeover, but its response is lost."""
    since = trial.other.run("date +%s").strip()
    remark = fail_over_with_lost_frame(trial, f"{PREEMPT_AND_ABORT} add @exchanges {{ {FCP_EXCHANGE} }}; "
                                       f'oifname "{trial.other.name}*" {FCP_RESPONSE} {FCP_EXCHANGE} @exchanges')
    trial.other.run(f"journalctl -u ringfenced --since @{since} | grep 'PREEMPT AND ABORT failed'")
    return remark


def cut_array_power(trial: Trial) -> str:
    """LIO loses power in an idle cluster, and returns with its LUNs and the reservation."""
    array = trial.cluster.array
    assert isinstance(array, Lio)
    before = array.command("reservation", array.find_number("data"))
    require("Initiator:" in before, f"The LUN is not reserved: {before}")
    # The array has long written back whatever the last event changed.
    array.run("sync")
    time.sleep(3)
    array.power_off()
    array.power_on()
    array.export()
    # No host can have repaired the reservation, because the array does not listen yet.
    after = array.command("reservation", array.find_number("data"))
    array.listen()
    require("Initiator:" in after, f"The array has lost the reservation: {after}")
    in_parallel(array.wait_for_paths, (A, B))
    if isinstance(trial.cluster, Pool):
        trial.cluster.wait_until_protected()
    return "reservation restored"


def cut_host_power(trial: Trial) -> str:
    """The leader, or the host that created the reservation of the pool, loses power. This case is the last."""
    if isinstance(trial.cluster, Pool):
        # Rule EVICT_OWN_IO delays an eviction for up to this long after the storage outage of an earlier case.
        timing = A.query("timing")
        delay = (max(timing["lease_ms"], RECOVERY_MIN_MS) + timing["suspect_ms"]) / 1000
        time.sleep(max(0, trial.calm_since + delay - time.monotonic()))
    promise = trial.cluster.read_promise()
    trial.cluster.await_takeover(trial.other)
    before, start = read_medium(-512, 512), time.monotonic()
    trial.active.power_off()
    wait_until(f"{trial.other.name} writes", lambda: read_medium(-512, 512) != before, promise + RECOVERY_S, 0.05)
    seconds = time.monotonic() - start
    trial.cluster.client.wait_for_write(trial.other, RECOVERY_S)
    remark = f"first write after {seconds:.1f} s, planned {promise:.1f} s"
    require(seconds <= promise + SLACK_S, f"The takeover was late: {remark}.")
    return remark


class Case(NamedTuple):
    run: Callable[[Trial], str]
    # The case applies only to arrays and clusters of these classes.
    array: type = object
    cluster: type = object
    # The case omits the arrays of these classes.
    exceptions: tuple[type, ...] = ()
    # The case does not delay the I/O of a host, and does not freeze one.
    is_calm: bool = False


# Rule EVICT_OWN_IO delays an eviction after a storage outage. The evictions therefore precede the outages, and
# calm cases fill the time before the last one.
CASES = {
    "fenced": Case(write_while_fenced),
    "foreign-key": Case(register_foreign_key, array=Lio, cluster=Volume, is_calm=True),
    "twin": Case(share_identity, array=Lio, cluster=Volume, exceptions=(FibreChannel,)),
    "cleared": Case(clear_reservation, array=Lio, cluster=Volume, exceptions=(AluaLio, FibreChannel)),
    "move": Case(move_service, cluster=Volume),
    "late-path": Case(add_late_path, array=Lio, exceptions=(FibreChannel,)),
    # Within one portal group, LIO accepts the writes of a second path without a REGISTER.
    "killed-hold": Case(kill_holding_fencer, array=AluaLio),
    "late-register": Case(pause_before_register, array=AluaLio),
    "path": Case(repair_paths),
    "stall": Case(stall_array),
    # On tgt, the fencer lets sessions fail after a second, so the host loses its quorum disk and hands the volume over.
    "reconnect": Case(reconnect_all_paths, array=Lio, exceptions=(FibreChannel,)),
    "alua": Case(fail_controller_over, array=AluaLio),
    "fabric-kept": Case(return_kept_devices, array=FibreChannel),
    "fabric-gone": Case(return_removed_devices, array=FibreChannel),
    "lost-frame": Case(lose_abort, array=FibreChannel, cluster=Volume),
    "lost-reply": Case(lose_response, array=FibreChannel, cluster=Volume),
    "array-power": Case(cut_array_power, array=Lio),
    "udev": Case(restrict_at_boot, array=Tgt, is_calm=True),
    "idle": Case(stay_idle, is_calm=True),
    "retest": Case(repeat_array_test, is_calm=True),
    "power": Case(cut_host_power),
}
