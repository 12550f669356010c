# SPDX-License-Identifier: GPL-2.0-or-later
"""Queries the built programs for their commands, options and configuration."""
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
    return re.findall(r"^  ([a-z][a-z-]*) ", run("ringfence", "--help", "--verbose").stdout, re.M)


@cache
def options(*words: str) -> dict[str, str]:
    """Map each option to its help text. For a command, the global options are left out."""
    text = run(*words, "--help").stdout
    if len(words) > 1:
        text = text.partition("Global options:")[0]
    return dict(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)(.*(?:\n {12,}.*)*)", text, re.M))


def check_config(lines: str) -> subprocess.CompletedProcess[str]:
    """Run `ringfenced --check-config` on the lines, after adding the required keys that they lack.

    Device paths are moved to a temporary directory, so that no device of this host is opened.
    """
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
