# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the table tests/suites, and computes a digest of the files that each suite depends on."""
import hashlib
import re
import subprocess
from functools import cache
from pathlib import Path
from typing import NamedTuple

# Each entry point runs the suites that have one of these values in the second column.
ENTRY_POINTS = {"check-fast": {"fast"}, "check": {"fast", "check"}, "check-system": {"system"}, "check-long": {"long"},
                "check-release": {"fast", "check", "system", "long"}}
RUNNER_FILES = ("run-suites", "suites.py", "suite_results.py")
TESTED_EXAMPLE = re.compile(rb"<!-- example: test .*?```.*?```", re.S)


class Suite(NamedTuple):
    name: str
    entry: str
    is_idle: bool
    is_subset: bool
    minutes: float
    inputs: list[str]
    description: str


def read_suites() -> dict[str, Suite]:
    """Return the suites of the source tree in the working directory, by name."""
    suites = {}
    for row, description in re.findall(r"^([a-z].*)\n\t(.*)", Path("tests/suites").read_text(), re.M):
        name, entry, flags, minutes, _, inputs = row.split()
        suites[name] = Suite(name, entry, "idle" in flags, "subset" in flags, float(minutes), inputs.split(","),
                             description)
    return suites


def select_suites(entry_point: str) -> list[Suite]:
    return [suite for suite in read_suites().values() if suite.entry in ENTRY_POINTS[entry_point] and
            not (entry_point == "check-release" and suite.is_subset)]


@cache
def list_sources() -> list[Path]:
    """Return the files of the source tree, which has no git repository if it comes from an archive."""
    listing = subprocess.run("git ls-files -z --cached --others --exclude-standard --error-unmatch . 2>/dev/null || "
                             "find . -path ./build -prune -o -name .git -prune -o -name __pycache__ -prune -o -print0",
                             shell=True, check=True, text=True, stdout=subprocess.PIPE).stdout
    return sorted(filter(Path.is_file, set(map(Path, listing.split("\0")))))


def read_relevant_part(suite: Suite, path: Path) -> bytes:
    """Return the part of a file that can change the result of the suite."""
    if "all" not in suite.inputs:
        if path.suffix == ".md" and "pages" not in suite.inputs:
            return b"".join(TESTED_EXAMPLE.findall(path.read_bytes()))
        # The fragments of all suites define one build, and RUNNER_FILES only schedule the suites.
        if path.parts[0] == "tests" and path.suffix != ".mk":
            directory = path.parts[2 if path.parts[1] == "system" else 1]
            if directory not in (*suite.inputs, "lib") or path.name in RUNNER_FILES:
                return b""
    return b"%o\0" % (path.stat().st_mode & 0o100) + path.read_bytes()


def compute_digest(suite: Suite, results_file: Path) -> str:
    """Return a digest of the files that the suite depends on. `results_file` may be in the source tree."""
    digest = hashlib.sha256()
    root = Path.cwd()
    for path in list_sources():
        if root / path != results_file and (content := read_relevant_part(suite, path)):
            digest.update(b"%s\0%d\0%s" % (bytes(path), len(content), content))
    return digest.hexdigest()[:16]
