# SPDX-License-Identifier: GPL-2.0-or-later
"""Decide whether a run of pool-lab passed.

Each block has its own lock. An update reads the block and writes a new version, so the versions of
a block form a chain. The hosts have no common clock, and the check needs none. They print:

  history write ID BLOCK PARENT MODE   the host has read the version PARENT and is about to write ID
  history ack ID                       the write is durable, or its lock was released without an error
  history read BLOCK ID ID             a buffered and a direct read under a shared lock have agreed

Every acknowledged version must be an ancestor of the version on the medium. Two holders, a stale
cached page and a late write each create a branch, and the versions on that branch are lost.
"""
import re
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from verdict import read_complete_lines

MODES = ("direct", "fsync", "dirty")
# An idle machine achieves several times as much in the shortest run.
MIN_ACKED_WRITES_PER_MODE, MIN_READS, MIN_HOST_CHANGES, MIN_EVICTIONS = 3, 3, 6, 2


class Version(NamedTuple):
    block: int
    parent: str
    mode: str


class Chains(NamedTuple):
    failures: list[str]
    acked: Counter[str]  # by mode
    host_changes: int  # between a version on the medium's chain and its parent


def check_chains(history: str, medium: dict[int, str]) -> Chains:
    """Follow each block from its version on the medium back to the empty block."""
    versions = {name: Version(int(block), parent, mode)
                for name, block, parent, mode in re.findall(r"history write (\S+) (\d+) (\S+) (\w+)\n", history)}
    acked = re.findall(r"history ack (\S+)\n", history)
    failures, host_changes = [], 0
    for block, last in medium.items():
        chain, name = {"empty"}, last
        while name not in chain and name in versions and versions[name].block == block:
            chain.add(name)
            parent = versions[name].parent
            host_changes += parent != "empty" and parent.partition(".")[0] != name.partition(".")[0]
            name = parent
        lost = [name for name in acked if versions[name].block == block and name not in chain]
        if name != "empty":
            failures.append(f"block {block}: its history contains the version '{name}', which was never written there")
        elif lost:
            first = next((name for name in lost if versions[name].parent in chain), lost[0])
            rivals = [f"{name} ({versions[name].mode})" for name in chain - {"empty"}
                      if versions[name].parent == versions[first].parent]
            failures.append(f"block {block}: {len(lost)} acknowledged updates are lost. The version {first} "
                            f"({versions[first].mode}) replaced {versions[first].parent}, but the medium continues "
                            f"with {''.join(rivals) or 'nothing'}. A version is named HOST.PHASE.COUNT.")
    return Chains(failures, Counter(versions[name].mode for name in acked), host_changes)


def judge_pool(directory: Path) -> tuple[list[str], str]:
    """Return the failures of a run, and a summary of what happened in it."""
    timeline = read_complete_lines(directory / "timeline.log")
    events = [line.split()[1:] for line in timeline if line[:1].isdigit()]
    counts = Counter(words[0] for words in events)
    history = "".join(path.read_text(errors="replace") for path in sorted(directory.glob("host?.log")))
    chains = check_chains(history, {int(words[1]): words[2] for words in events if words[0] == "medium"})
    reads = history.count("history read ")
    failures = [" ".join(words[1:]) for words in events if words[0] == "failure:"] + chains.failures
    if counts["finished"]:
        minimums = [(chains.acked[mode], MIN_ACKED_WRITES_PER_MODE, f"acknowledged writes ({mode})") for mode in MODES]
        minimums += [(reads, MIN_READS, "checked reads"), (chains.host_changes, MIN_HOST_CHANGES, "changes of host"),
                     (counts["evicted"], MIN_EVICTIONS, "evictions")]
        failures += [f"only {count} {what}; at least {least} are required" for count, least, what in minimums
                     if count < least]
    else:
        failures.append("\n  ".join(["the run did not finish; the end of its timeline:", *timeline[-20:]]))
    return failures, (f"{counts['done']} faults, {counts['evicted']} evictions, {chains.host_changes} changes of host, "
                      f"{sum(chains.acked.values())} acknowledged writes, {reads} checked reads")
