# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the same filesystem, address and systemd unit under ringfence or under Pacemaker."""
import os
import shlex
from typing import Protocol

from faults import wait_until_protected
from lab import A, B, HERE, LAN, NETWORKS, Guest, read_setup_commands, require

# corosync.conf(5), token_retransmit: the token timeout divided by 4.2 must be more than 30 ms, which
# allows 130 ms. Emulated hosts lose their membership at that value, so the comparison measures a longer
# timeout and also prints the ratios for a Pacemaker that needs no time for the detection.
TUNED_MS = int(os.environ.get("TUNED_MS", 1000))
# corosync.conf(5), consensus: with two nodes, any value above the join timeout of 50 ms is safe.
CONSENSUS_MS = 60
# corosync.conf(5) derives the ping interval and ping timeout from the token timeout. A reload could thus
# lower the ping timeout below the age of the last ping. Both keep the values for the default token of 3 s.
LINK = "interface {\nlinknumber: 0\nknet_ping_interval: 750\nknet_ping_timeout: 1500\n}\n"
# `crmadmin --dc_lookup` hangs if it runs before the first election.
B_IS_CONTROLLER = "crm_mon --one-shot | grep 'Current DC: b '"


class Contender(Protocol):
    name: str
    # These patterns match the journal lines that end the detection and the fencing.
    detected: str
    fenced: str

    def create(self) -> None:
        """Create the cluster and the service."""

    def prepare(self) -> None:
        """Add host a after its boot, move the service there, and wait until host b can take over."""

    def set_timeout(self, is_tuned: bool) -> int:
        """Select the timings. Return the failure detection timeout that the cluster reports, in ms."""


class Ringfence:
    name = "ringfence"
    detected = r"ringfenced\S* suspect"
    fenced = r"ringfenced\S* excluded "

    def create(self) -> None:
        for host, command in read_setup_commands():
            if command.startswith("ringfence ") and "--test-failover" not in command:
                host.run(command, typed="y\n")
        self.default_ms = self.read_timeout()

    def prepare(self) -> None:
        wait_until_protected()
        if not A.succeeds("systemctl is-active my"):
            B.run("ringfence move data")
            wait_until_protected()

    def read_timeout(self) -> int:
        return int(B.query("timing")["suspect_ms"])

    def set_timeout(self, is_tuned: bool) -> int:
        suspect = TUNED_MS if is_tuned else self.default_ms
        if suspect != self.read_timeout():
            # `ringfence init` also uses five heartbeats per suspect timeout.
            B.run(f"ringfence change --yes --suspect {suspect}ms --heartbeat {suspect // 5}ms")
            self.prepare()
        return self.read_timeout()

    def remove(self) -> None:
        wait_until_protected()
        B.run("ringfence remove prod --yes")


def write_corosync_conf(host: Guest, is_tuned: bool) -> None:
    timings = f"token: {TUNED_MS}\nconsensus: {CONSENSUS_MS}\n" if is_tuned else ""
    nodes = "".join(f"node {{\nname: {node.name}\nnodeid: {node.number}\n"
                    f"ring0_addr: {NETWORKS[LAN]}.{node.number}\n}}\n" for node in (A, B))
    text = (f"totem {{\nversion: 2\ncluster_name: prod\n{timings}{LINK}}}\nlogging {{\nto_syslog: yes\n}}\n"
            f"quorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\nnodelist {{\n{nodes}}}\n")
    host.run(f"printf %s {shlex.quote(text)} >/etc/corosync/corosync.conf")


class Pacemaker:
    name = "Pacemaker"
    detected = r"A new membership .* left: 1"
    fenced = r"Peer a was terminated"

    def create(self) -> None:
        for host in (A, B):
            # mpathpersist 0.9.4 does not find a key in the section `multipaths`.
            host.run(f"printf 'defaults {{\\n reservation_key 0x{host.number}\\n}}\\n' >>/etc/multipath.conf && "
                     "systemctl restart multipathd")
            write_corosync_conf(host, False)
        B.run("systemctl start pacemaker")
        B.wait_for(B_IS_CONTROLLER)
        B.run(f"cibadmin --replace --scope configuration --xml-text {shlex.quote((HERE / 'cib.xml').read_text())}")
        # Host b runs the service once, as it does during the setup of ringfence.
        B.run("crm_resource --resource data --ban --node a")
        A.run("systemctl start pacemaker")
        B.wait_for("systemctl is-active my")
        B.run("crm_resource --resource data --clear")

    def prepare(self) -> None:
        # A starting host is too busy for the tuned timeout.
        for host in (A, B):
            write_corosync_conf(host, False)
        B.run("corosync-cfgtool -R")
        A.run("systemctl start pacemaker")
        A.wait_for("systemctl is-active my")
        B.run("crm_resource --wait")
        require(B.succeeds(B_IS_CONTROLLER), "Host b is not the designated controller.")

    def set_timeout(self, is_tuned: bool) -> int:
        for host in (A, B):
            write_corosync_conf(host, is_tuned)
        B.run("corosync-cfgtool -R")
        return int(B.run("corosync-cmapctl -g runtime.config.totem.token").split()[-1])
