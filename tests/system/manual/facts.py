# SPDX-License-Identifier: GPL-2.0-or-later
"""Helper functions for the comparisons of the manual with the sources."""
import re
from collections.abc import Iterable, Iterator
from functools import cache

import pages

Facts = Iterator[tuple[bool, str]]  # Each item is the result of one check and the message for its failure.
UNIT_MS = {"ms": 1, "s": 1000, "min": 60000, "h": 3600000}


def same(page: str, known: Iterable[str], written: Iterable[str]) -> Facts:
    """Check that the page documents exactly the names that the source defines."""
    known, written = set(known), set(written)
    for name in sorted(known | written):
        if name in known:
            yield name in written, f"{page} lacks {name}"
        else:
            yield False, f"{page} documents {name}, which is not in the source"


def names(text: str, word: str) -> bool:
    """Return whether the text contains `word` other than as part of a longer name."""
    return bool(re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-]|\.\w)", text))


def normal(text: str) -> str:
    """Return the text as one line, with durations in milliseconds and each default written as `default X`."""
    text = re.sub(r"\b(\d+) ?(ms|s|min|h)\b", lambda time: f"{int(time[1]) * UNIT_MS[time[2]]}ms",
                  " ".join(text.split()))
    return re.sub(r"[Dd]efault:?", "default", re.sub(r"(\S+) \(default\)", r"\1, default \1", text))


def entries(text: str) -> Iterator[tuple[str, str]]:
    """Yield the term and the whole text of each tagged list item, including its nested lists."""
    for entry in re.finditer(r"^- (.*(?:\n  .+)*)\n\n((?:(?:  .*)?\n)+)", text, re.M):
        yield " ".join(entry[1].split()), normal(f"{entry[1]} {entry[2]}")


@cache
def sources(*patterns: str) -> str:
    return "".join(path.read_text(encoding="utf-8") for pattern in patterns for path in pages.ROOT.glob(pattern)
                   if path.is_file())


def constant(expression: str) -> int:
    """Evaluate a C expression that is a product of numbers and macros."""
    value = 1
    for factor in re.findall(r"\w+", expression):
        if factor[0].isdigit():
            value *= int(factor.rstrip("u"))
        else:
            text = sources("include/ringfence/*.h", "daemon/**/*.h", "daemon/lib/config/keys.c")
            value *= constant(re.findall(rf"#define {factor} ([^/\n]+)", text)[0])
    return value
