# SPDX-License-Identifier: GPL-2.0-or-later
"""The fences under test, and the faults that the guarantee of each one covers."""
from typing import NamedTuple


class Fence(NamedTuple):
    setting: str  # value of "fence =" in the configuration
    needs_vm: bool  # for device-mapper or SCSI
    bounds_flight: bool  # the guarantee assumes that a write lands or fails within the grace period
    is_supervised: bool = False  # the hosts have systemd, and ringfence-supervisor runs the application


FENCES = {
    "target": Fence("target", needs_vm=False, bounds_flight=False),
    "reservation": Fence("reservation", needs_vm=True, bounds_flight=False),
    "gate": Fence("gate", needs_vm=True, bounds_flight=True),
    "reservation-gate": Fence("reservation, gate", needs_vm=True, bounds_flight=False),
    "expiry": Fence("expiry", needs_vm=False, bounds_flight=True),
    "service": Fence("target", needs_vm=False, bounds_flight=False, is_supervised=True),
}

# Timings of the area in milliseconds. They leave room for five labs on two processors.
TIMINGS_MS = {"heartbeat": 500, "suspect": 2000, "lease": 4000, "grace": 4000, "hold": 2000,
              "isolation": 3000, "slot-timeout": 3000, "in-flight": 8000}
# For the fences at the storage. A reservation may wait for the grace period within one lease.
SHORT_GRACE_MS = 1000

# The longest duration of a fault in seconds. LONG outlasts a failover. BRIEF is well within the
# grace period. NEVER marks a fault that the guarantee excludes or that the setup does not have.
LONG, BRIEF, NEVER = 14.0, 1.0, 0.0

# "gate" and "expiry" assume a bounded in-flight time, so nothing may hold a write for long. They
# also assume that no machine is paused. A gate is in the kernel and still covers a host whose
# processes are all frozen. "expiry" does not, because it relies on `ringfence run` and the fencer.
COVERAGE = {
    #                   target reservation gate  res.-gate expiry
    "kill-daemon":      (LONG,  LONG,      LONG,  LONG,    LONG),
    "restart-daemon":   (BRIEF, BRIEF,     BRIEF, BRIEF,   BRIEF),
    "kill-fencer":      (LONG,  LONG,      LONG,  LONG,    LONG),
    "kill-application": (BRIEF, BRIEF,     BRIEF, BRIEF,   BRIEF),
    "kill-host":        (LONG,  LONG,      LONG,  LONG,    LONG),
    "freeze-daemon":    (LONG,  LONG,      LONG,  LONG,    LONG),
    "freeze-fencer":    (LONG,  LONG,      LONG,  LONG,    NEVER),
    "freeze-processes": (LONG,  LONG,      LONG,  LONG,    NEVER),
    "pause-host":       (LONG,  LONG,      NEVER, LONG,    NEVER),
    "cut-network":      (LONG,  LONG,      LONG,  LONG,    LONG),
    "cut-one-path":     (NEVER, LONG,      NEVER, LONG,    NEVER),
    "cut-paths":        (LONG,  LONG,      LONG,  LONG,    LONG),
    "queue-paths":      (LONG,  LONG,      BRIEF, LONG,    BRIEF),
    "stall-back-end":   (LONG,  LONG,      BRIEF, LONG,    BRIEF),
    "restart-server":   (LONG,  NEVER,     NEVER, NEVER,   NEVER),
    "reset-server":     (LONG,  NEVER,     NEVER, NEVER,   NEVER),
    "reconnect-client": (LONG,  NEVER,     NEVER, NEVER,   NEVER),
    "handover":         (BRIEF, BRIEF,     BRIEF, BRIEF,   BRIEF),
    "failback":         (BRIEF, BRIEF,     BRIEF, BRIEF,   BRIEF),
    "change":           (BRIEF, BRIEF,     BRIEF, BRIEF,   BRIEF),
    "maintenance":      (LONG,  LONG,      LONG,  LONG,    LONG),
    "standby-reader":   (LONG,  LONG,      LONG,  LONG,    LONG),
}

# The lab "service" has the faults of "target", with these changes. It omits the slow faults that concern only the
# NBD server and the quorum area, so that it ends with the lab "expiry".
SUPERVISED = {"kill-supervisor": BRIEF, "freeze-supervisor": LONG, "unmount": BRIEF,
              **dict.fromkeys(("reconnect-client", "standby-reader", "change", "maintenance"), NEVER)}

# Faults that are covered only while no other fault is active. With "expiry" the fencer writes
# dirty pages back at the deadline, and a daemon that hangs does not replace a fencer that died.
ALONE = {"expiry": {"kill-fencer"}}


def covered_faults(fence: str) -> dict[str, float]:
    """Return the longest duration of each kind of fault that is injected for a fence."""
    is_supervised = FENCES[fence].is_supervised
    column = list(FENCES).index(FENCES[fence].setting if is_supervised else fence)
    longest = {kind: row[column] for kind, row in COVERAGE.items()} | (SUPERVISED if is_supervised else {})
    return {kind: seconds for kind, seconds in longest.items() if seconds != NEVER}
