# SPDX-License-Identifier: GPL-2.0-or-later
"""Summarizes a run of tests/lib/run-suites, and stores the report of a release check."""
import itertools
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from suites import Suite

ROW = "{:<26}{:<7}{:<21}{:>7}{:>7}{:>8}{:>9}{:>9}"


def read_attempts(line: str) -> int:
    match = re.search(r" \(attempt (\d+)\)$", line)
    return int(match[1]) if match else 1


class Outcome(NamedTuple):
    lines: list[str]
    seconds: int

    def count(self, word: str) -> int:
        return sum(line.startswith(f"{word} ") for line in self.lines)

    def count_attempts(self) -> int:
        """Return the most attempts that one test has needed."""
        return max(map(read_attempts, self.lines), default=1)

    def describe(self) -> str:
        if self.count("not ok"):
            return "FAILED"
        if self.count_attempts() > 1:
            return "passed on a retry"
        return "passed" if self.count("ok") else "skipped"


def summarize(outcomes: dict[Suite, Outcome], seconds: float) -> str:
    """Return the table, each result that is not a pass at the first attempt, and the totals."""
    lines = [ROW.format("Suite", "Form", "Result", "Passed", "Failed", "Skipped", "Attempts", "Seconds")]
    lines += [ROW.format(suite.name, suite.form, outcome.describe(), *map(outcome.count, ("ok", "not ok", "skip")),
                         outcome.count_attempts(), outcome.seconds) for suite, outcome in outcomes.items()]
    total = Outcome([line for outcome in outcomes.values() for line in outcome.lines],
                    sum(outcome.seconds for outcome in outcomes.values()))
    lines.append(f"The suites took {total.seconds} s, and this run took {seconds:.0f} s.")
    lines.append(f"Tests that needed more than one attempt: {sum(read_attempts(line) > 1 for line in total.lines)}")
    lines += [line for line in total.lines if not line.startswith("ok ") or read_attempts(line) > 1]
    lines.append(f"{total.count('ok')} passed, {total.count('not ok')} failed, {total.count('skip')} skipped")
    return "\n".join(lines)


def describe_commit() -> str:
    """Return the ID of the commit, with the suffix "-dirty" if the tree differs from it."""
    if not Path(".git").exists():
        return "unknown"
    return subprocess.check_output(["git", "describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"],
                                   text=True).strip()


def start_report(directory: Path, details: str) -> Path:
    """Create the report of this run. Earlier reports remain, so that a pass cannot hide a failure of the same tree."""
    commit = describe_commit()
    directory.mkdir(parents=True, exist_ok=True)
    attempt = next(n for n in itertools.count(1) if not (directory / f"{commit}-{n}.txt").exists())
    path = directory / f"{commit}-{attempt}.txt"
    path.write_text(f"Commit: {commit}\nAttempt: {attempt} for this commit in this build directory\n{details}\n\n")
    return path
