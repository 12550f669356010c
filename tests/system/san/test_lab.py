#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests how the lab runs sg_persist, with a guest that returns prepared results."""
import subprocess
import unittest

from lab import UNIT_ATTENTION, UNIT_ATTENTIONS_MAX, Failure, Guest

RESERVATION_CONFLICT = 24  # See sg3_utils(8).


class PreparedGuest(Guest):
    def __init__(self, statuses: list[int], output: str = "done") -> None:
        super().__init__("a", 1)
        self.statuses, self.output = statuses, output
        self.commands: list[str] = []

    def attempt(self, command: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        self.commands.append(command)
        return subprocess.CompletedProcess(command, self.statuses.pop(0), self.output)


class SgPersistTest(unittest.TestCase):
    def test_repeats_after_each_unit_attention(self) -> None:
        guest = PreparedGuest([UNIT_ATTENTION, UNIT_ATTENTION, 0, 0])
        self.assertEqual(guest.run_sg_persist("-k /dev/sda"), "done")
        self.assertEqual(guest.commands, ["sg_persist -k /dev/sda"] * 3)

    def test_does_not_repeat_after_another_error(self) -> None:
        guest = PreparedGuest([UNIT_ATTENTION, RESERVATION_CONFLICT, 0])
        self.assertRaisesRegex(Failure, "exited with 24", guest.run_sg_persist, "-k /dev/sda")
        self.assertEqual(len(guest.commands), 2)

    def test_fails_after_too_many_unit_attentions(self) -> None:
        guest = PreparedGuest([UNIT_ATTENTION] * (UNIT_ATTENTIONS_MAX + 1) + [0])
        self.assertRaisesRegex(Failure, "exited with 6", guest.run_sg_persist, "-k /dev/sda")

    def test_counts_keys(self) -> None:
        for text, count in (("there are NO registered reservation keys", 0),
                            ("1 registered reservation key follows:", 1),
                            ("11 registered reservation keys follow:", 11)):
            self.assertEqual(PreparedGuest([0], f"  PR generation=0x3, {text}").count_keys("/dev/sda"), count)
        self.assertRaisesRegex(Failure, "no number of keys", PreparedGuest([0], "").count_keys, "/dev/sda")


if __name__ == "__main__":
    unittest.main()
