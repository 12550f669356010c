# SPDX-License-Identifier: GPL-2.0-or-later
"""What the built programs say of themselves."""
import os
import re
import subprocess
import tempfile
from functools import cache
from pathlib import Path

import pages

BUILD = Path(os.environ.get("RF_BUILD", pages.ROOT / "build"))


def run(program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(BUILD / "bin" / program), *arguments], capture_output=True, text=True, check=False)


@cache
def commands() -> list[str]:
    return re.findall(r"^  ([a-z][a-z-]*) ", run("ringfence", "--help").stdout, re.M)


@cache
def options(*words: str) -> dict[str, str]:
    """Help for each option of a program, or for each one that a command has of its own."""
    text = run(*words, "--help").stdout
    if len(words) > 1:
        text = text.partition("Global options:")[0]
    return dict(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)(.*(?:\n {12,}.*)*)", text, re.M))


def check_config(lines: str) -> subprocess.CompletedProcess[str]:
    """`ringfenced --check-config` of these lines and what every file needs. No device of this host is named."""
    with tempfile.TemporaryDirectory() as directory:
        run("ringfence", "keygen", f"{directory}/key")
        needed = {"node-id": "[cluster]\nname = prod\nnode-id = 1\n",
                  "key-file": "[auth]\nkey-file = /etc/ringfence/key\n",
                  "[volume": "[volume vol0]\ndevice = /dev/mapper/san\nfence = gate\n"}
        text = "".join(part for word, part in needed.items() if word not in lines) + lines
        path = Path(directory, "ringfence.conf")
        path.write_text(text.replace("/dev/", f"{directory}/dev/").replace("/etc/ringfence/key", f"{directory}/key"))
        result = run("ringfenced", "--check-config", "--config", str(path))
        result.stdout = result.stdout.replace(f"{directory}/key", "/etc/ringfence/key")
        return result
