# SPDX-License-Identifier: GPL-2.0-or-later
"""Counts the commands that the hosts send to the array, on the switch ports of the storage networks.

The count does not depend on the target or on ringfence. It finds command headers by their fixed fields, so it does
not have to follow a connection from its start. A retransmitted command counts again. The file wire.log
lists the time, the switch port and the header of each reservation command that was counted.
"""
import itertools
import re
import select
import socket
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from lab import HOSTS, PATH1, PATH2, WORK, require, run

CHANGES, FULL_STATUS, WRITES = "reservation changes", "READ FULL STATUS", "writes"
TABLE_NUMBERS = itertools.count()
ETH_P_ALL = 3
SO_RCVBUFFORCE = 33
# RFC 7143, section 11.3: the header of a SCSI command, with the first two bytes of its CDB.
# The records on the quorum disk resemble such a header, but have neither its flags nor its transfer length.
ISCSI_COMMAND = re.compile(rb"[\x01\x41][\x20\x21\x80\x81\xa0\xa1\xc0\xc1]\0\0\0...\0.\0{6}.{4}\0.{11}(.)(.)", re.S)
SCSI_OPCODES = {0x5f: CHANGES, 0x2a: WRITES, 0x8a: WRITES}
READ_FULL_STATUS = (0x5e, 3)
# NVMe over TCP: the header of a command capsule without digests, with its opcode.
NVME_COMMAND = re.compile(rb"\x04\0\x48[\0\x48]..\0\0(.)\x40", re.S)
NVME_OPCODES = {0x0d: CHANGES, 0x11: CHANGES, 0x15: CHANGES, 0x01: WRITES}
# FC-BB-5 and FCP-4: an FCoE frame with the routing control value 6 is a command, and has its CDB at byte 64.
FCOE_COMMAND = re.compile(rb".{12}\x89\x06.{14}\x06.{35}(.)(.)", re.S)
# These expressions of nft(8) match the R_CTL field of FCP_CMND and FCP_RSP, and name the OX_ID and two CDB bytes.
FCP_COMMAND, FCP_RESPONSE = "ether type 0x8906 @nh,112,8 6", "ether type 0x8906 @nh,112,8 7"
FCP_EXCHANGE, FCP_CDB = "@nh,240,16", "@nh,400,16"


def classify_scsi(found: re.Match[bytes]) -> Iterator[tuple[str, bytes]]:
    opcode, action = ord(found[1]), ord(found[2]) & 0x1f
    if (opcode, action) == READ_FULL_STATUS:
        yield FULL_STATUS, found[0]
    elif opcode in SCSI_OPCODES:
        yield SCSI_OPCODES[opcode], found[0]


def find_commands(frame: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield the class and the header of each command of interest in an Ethernet frame."""
    if command := FCOE_COMMAND.match(frame):
        yield from classify_scsi(command)
    if len(frame) < 54 or frame[12:15] != b"\x08\x00\x45" or frame[23] != socket.IPPROTO_TCP:
        return
    port, payload = int.from_bytes(frame[36:38], "big"), frame[34 + (frame[46] >> 4) * 4:]
    if port == 3260:
        for found in ISCSI_COMMAND.finditer(payload):
            yield from classify_scsi(found)
    elif port == 4420:
        for found in NVME_COMMAND.finditer(payload):
            if ord(found[1]) in NVME_OPCODES:
                yield NVME_OPCODES[ord(found[1])], found[0]


@contextmanager
def drop_frames(rules: str, is_required: bool = True) -> Iterator[None]:
    """Drop the frames that match the last of the nft(8) rules. An earlier rule can fill the set @exchanges."""
    table = f"table bridge loss{next(TABLE_NUMBERS)}"
    run("nft", f"{table} {{ set exchanges {{ typeof {FCP_EXCHANGE}; flags dynamic; }}; "
        f"chain loss {{ type filter hook forward priority 0; {rules} counter drop; }}; }}")
    try:
        yield
        require(not is_required or "packets 0 " not in subprocess.check_output(["nft", "list", table], text=True),
                "No frame was dropped.")
    finally:
        run("nft", "delete", table)


class Wire:
    def __init__(self) -> None:
        self.reset()
        self.log = open(WORK / "wire.log", "a", buffering=1)
        self.ports = []
        for name in (f"{host}{path}" for host in HOSTS for path in (PATH1, PATH2)):
            port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
            port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
            port.bind((name, ETH_P_ALL))
            self.ports.append(port)
        threading.Thread(target=self.count, daemon=True).start()

    def reset(self) -> None:
        self.counts = Counter({CHANGES: 0, FULL_STATUS: 0, WRITES: 0})

    def count(self) -> None:
        while True:
            for port in select.select(self.ports, [], [])[0]:
                for name, header in find_commands(port.recv(1 << 17)):
                    self.counts[name] += 1
                    if name != WRITES:
                        print(time.strftime("%T"), port.getsockname()[0], header.hex(" ", -8), file=self.log)
