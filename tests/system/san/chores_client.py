#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""chores_client.py db|nfs ADDRESS: write numbers forever. check-chores runs this program on its client.

Each line of the output is a number that the server has acknowledged, followed by the time. An error of NFS ends the
program, because a hard mount must hide every failover. The kernel also reports a lost lock as an error of a write.
"""
import fcntl
import importlib
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Iterator

INTERVAL_S = 0.5


def write_rows(address: str) -> Iterator[int]:
    driver = importlib.import_module("pymysql")
    numbers = itertools.count(1)
    while True:
        try:
            with driver.connect(host=address, user="u", autocommit=True, connect_timeout=5, read_timeout=15) as server:
                for number in numbers:
                    server.cursor().execute("INSERT INTO d.t VALUES (%s)", number)
                    yield number
        except driver.Error:
            time.sleep(INTERVAL_S)


def write_lines(address: str) -> Iterator[int]:
    subprocess.run(["mount", "-t", "nfs4", "-o", "hard,timeo=100", f"{address}:/srv/nfs", "/mnt"], check=True)
    file = os.open("/mnt/lines", os.O_WRONLY | os.O_CREAT | os.O_SYNC)
    fcntl.lockf(file, fcntl.LOCK_EX)
    for number in itertools.count(1):
        os.write(file, b"%d\n" % number)
        yield number


if __name__ == "__main__":
    for acknowledged in {"db": write_rows, "nfs": write_lines}[sys.argv[1]](sys.argv[2]):
        print(acknowledged, time.monotonic(), flush=True)
        time.sleep(INTERVAL_S)
