#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Unit tests of the checker, the verdict and the fault schedule."""
import itertools
import unittest
from collections import Counter

from checker import Event, Result, check, parse
from faults import OPENING, Faults, plan_bursts
from fences import BRIEF, FENCES, covered_faults
from pool_checker import check_chains
from verdict import count_faults, explain, find_gaps


def history(text: str) -> list[Event]:
    """Parse "TIME WRITER OPERATION [BLOCK [VALUE]]; ...". The value of a write is its time."""
    lines = []
    for time, writer, operation, *rest in map(str.split, text.split(";")):
        block, value = (*rest, "0", "0")[:2]
        lines.append(f"{time} {writer} direct {operation} {block} {time if operation == 'write' else value}")
    return parse(lines)


class CheckerTest(unittest.TestCase):
    def expect(self, text: str, *kinds: str) -> None:
        self.assertEqual([violation.kind for violation in check(history(text)).violations], list(kinds))

    def test_clean_handover(self) -> None:
        events = history("1 a/1 read 0 0; 2 a/1 write 0; 3 a/1 ack; 4 b/1 read 0 2; 5 b/1 write 0; 6 b/1 ack;"
                         "7 b/2 write 1; 8 b/2 ack; 9 medium read 0 5")
        self.assertEqual(check(events), Result([], acked_writes=3, checked_reads=3, host_changes=1))

    def test_acknowledged_write_is_missing(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 medium read 0 0", "lost write")

    def test_acknowledged_write_is_rolled_back(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 a write 0; 4 a ack; 5 medium read 0 1", "lost write")

    def test_ack_covers_every_pending_write(self) -> None:
        self.expect("1 a write 0; 2 a write 1; 3 a ack; 4 medium read 0 0; 4 medium read 1 2", "lost write")

    def test_ack_does_not_cover_another_writer(self) -> None:
        self.expect("1 a write 0; 2 b write 1; 3 b ack; 4 medium read 0 0")

    def test_ack_does_not_cover_a_failed_write(self) -> None:
        self.expect("1 a write 0; 2 a error; 3 a write 1; 4 a ack; 5 medium read 0 0")

    def test_unacknowledged_write_may_land_or_not(self) -> None:
        for value in 1, 3:
            self.expect(f"1 a write 0; 2 a ack; 3 a write 0; 4 a error; 5 medium read 0 {value}")

    def test_unacknowledged_write_lands_over_a_later_one(self) -> None:
        self.expect("1 a write 0; 2 b write 0; 3 b ack; 4 medium read 0 1", "lost write")

    def test_stale_cache_is_read(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 b write 0; 4 b ack; 5 c read 0 1; 6 c write 0; 7 c ack;"
                    "8 medium read 0 6", "lost write")

    def test_fenced_writer_may_read_anything(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 b write 0; 4 b ack; 5 a read 0 1; 6 a write 0; 7 a error")

    def test_read_before_the_acknowledgement(self) -> None:
        self.expect("1 a write 0; 2 b read 0 0; 3 a ack; 4 b write 1; 5 b ack")

    def test_value_from_another_block(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 medium read 1 1", "corrupt block")

    def test_stale_write_is_acknowledged(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 b write 1; 4 b ack; 5 a write 2; 6 a ack", "stale write")

    def test_stale_write_lands_despite_an_error(self) -> None:
        self.expect("1 a write 0; 2 a ack; 3 b write 0; 4 b ack; 5 a write 0; 6 a error; 7 medium read 0 5",
                    "stale write")

    def test_stale_write_after_a_writer_without_acknowledgement(self) -> None:
        self.expect("1 a write 0; 2 b write 0; 3 c write 0; 4 c ack; 5 a write 0; 6 a ack", "stale write")

    def test_frozen_writer_records_its_acknowledgement_late(self) -> None:
        self.expect("1 a write 0; 2 b read 0 1; 3 b write 0; 4 b ack; 5 a ack; 6 b write 1; 7 b ack;"
                    "8 medium read 0 3")

    def test_unknown_operation(self) -> None:
        self.assertRaises(ValueError, check, history("1 a trim 0"))


class VerdictTest(unittest.TestCase):
    FAULTS = Counter(covered_faults("gate").keys())
    BUSY = Result([], 100, 100, 5)

    def test_busy_run_passes(self) -> None:
        self.assertEqual(find_gaps("gate", {"xfs": self.BUSY}, self.FAULTS), [])

    def test_idle_workload_fails(self) -> None:
        for idle in Result([], 1, 100, 5), Result([], 100, 1, 5), Result([], 100, 100, 0):
            self.assertEqual(len(find_gaps("gate", {"ext4": self.BUSY, "xfs": idle}, self.FAULTS)), 1)

    def test_missing_fault_fails(self) -> None:
        self.assertEqual(find_gaps("gate", {"xfs": self.BUSY}, self.FAULTS - Counter(["change"])),
                         ["the fault change never took effect"])

    def test_only_effective_faults_count(self) -> None:
        timeline = ["1.0 begin change host1", "2.0 no-effect change host1", "3.0 done handover host1"]
        self.assertEqual(count_faults(timeline), {"handover": 1})

    def test_explanation_shows_evidence_and_faults(self) -> None:
        events = history("1 a write 3; 2 b write 3; 3 b ack; 4 medium read 3 1")
        text = explain(check(events).violations[0], events, ["0.000 begin kill-host host1", "99.0 recovered"])
        self.assertEqual(text.count("\n  > "), 3)
        self.assertIn("kill-host", text)
        self.assertNotIn("recovered", text)


class PoolCheckerTest(unittest.TestCase):
    FIRST = "history write 1.1.1 0 empty direct\nhistory ack 1.1.1\n"
    SECOND = "history write 2.1.1 0 1.1.1 dirty\nhistory ack 2.1.1\n"
    RIVAL = "history write 1.1.2 0 1.1.1 fsync\n"

    def test_chain_of_two_hosts(self) -> None:
        self.assertEqual(check_chains(self.FIRST + self.SECOND, {0: "2.1.1", 1: "empty"}),
                         ([], Counter(direct=1, dirty=1), 1))

    def test_unacknowledged_write_may_land_or_not(self) -> None:
        for version in "1.1.1", "1.1.2":
            self.assertEqual(check_chains(self.FIRST + self.RIVAL, {0: version}).failures, [])

    def test_branch_loses_an_update(self) -> None:
        failure, = check_chains(self.FIRST + self.SECOND + self.RIVAL, {0: "1.1.2"}).failures
        self.assertIn("2.1.1 (dirty) replaced 1.1.1, but the medium continues with 1.1.2 (fsync)", failure)

    def test_old_corrupt_and_misplaced_versions(self) -> None:
        for medium in {0: "1.1.1"}, {0: "empty"}, {0: "corrupt"}, {1: "2.1.1"}:
            self.assertEqual(len(check_chains(self.FIRST + self.SECOND, medium).failures), 1)


class ScheduleTest(unittest.TestCase):
    def test_seed_determines_the_schedule(self) -> None:
        first, same, other = (list(itertools.islice(plan_bursts("gate", seed), 20)) for seed in (1, 1, 2))
        self.assertEqual(first, same)
        self.assertNotEqual(first, other)

    def test_first_bursts_contain_every_fault(self) -> None:
        for fence in FENCES:
            kinds = covered_faults(fence)
            skip = sum(kind in kinds for kind in OPENING)
            steps = itertools.islice(itertools.chain.from_iterable(plan_bursts(fence, 1)), skip, skip + len(kinds))
            self.assertCountEqual([step.kind for step in steps], kinds)
            self.assertTrue(all(hasattr(Faults, kind.replace("-", "_")) for kind in kinds))

    def test_writes_are_not_held_beyond_an_assumed_bound(self) -> None:
        for fence in (name for name, fence in FENCES.items() if fence.bounds_flight):
            for kind in "queue-paths", "stall-back-end", "pause-host":
                self.assertLessEqual(covered_faults(fence).get(kind, 0), BRIEF)


if __name__ == "__main__":
    unittest.main()
