# SPDX-License-Identifier: GPL-2.0-or-later
"""Stores the last passed run of each suite and build variant in one text file."""
import fcntl
import os
import re
from pathlib import Path
from typing import NamedTuple

HEADER = """# SPDX-License-Identifier: GPL-2.0-or-later
# tests/lib/run-suites writes this file. See tests/README.md.
# The columns are the suite, the digest of its files, the passed tests, the seconds and the build settings.
"""
ROW = re.compile(r"(\S+)\s+([0-9a-f]{16})\s+([1-9]\d*)\s+(\d+)\s+(.+)")


class Result(NamedTuple):
    digest: str
    tests: int
    seconds: int


def read_results(path: Path) -> dict[tuple[str, str], Result]:
    """Return the results by suite and build settings. Raise ValueError if the file has other content."""
    if path.exists() and not path.is_file():
        raise ValueError("Not a regular file")
    results = {}
    text = path.read_text(errors="replace") if path.exists() else ""
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        if row := ROW.fullmatch(line):
            results[row[1], row[5]] = Result(row[2], int(row[3]), int(row[4]))
        elif line and not line.startswith("#"):
            raise ValueError(f"Line {number} is not the result of a suite")
    return results


def store_result(path: Path, key: tuple[str, str], result: Result | None) -> None:
    """Replace one result, or remove it if `result` is None. Other threads and processes may use the file."""
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)
        results = {**read_results(path), key: result}
        partial = path.with_name(f"{path.name}.partial")
        with open(partial, "w") as file:
            file.write(HEADER)
            file.writelines(f"{name:<27} {r.digest} {r.tests:>5} {r.seconds:>6} {settings}\n"
                            for (name, settings), r in sorted(results.items()) if r)
            file.flush()
            os.fsync(file)
        partial.rename(path)
    finally:
        os.close(directory)
