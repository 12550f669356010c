# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the README and the manual pages as plain text, and extracts their examples.

The line before each fenced block has the form `<!-- example: MARK -->`. MARK states how it is tested:

    run               The example runs on the leader of the cluster that ringfence-nbd(7) sets up.
    run NAME          A script in tests/system/manual prepares the example, runs it and checks the result.
    config            The lines are checked with `ringfenced --check-config`.
    test PATH NAME    The test PATH extracts the example with tests/system/manual/example.
    test PATH         The test PATH runs equivalent commands.
    text              The block is output or a diagram.
    skip REASON       The example is not tested.
"""
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FENCED_BLOCK = r"^ *```.*\n(?:.*\n)*? *```$"


@dataclass(frozen=True)
class Example:
    page: str
    line: int
    kind: str  # The first word of the mark, or empty if there is no mark.
    rest: str
    text: str

    @property
    def place(self) -> str:
        return f"{self.page}:{self.line}"

    @property
    def name(self) -> str:
        """Return the name by which a test requests the example, or its line number if it has no name."""
        names = {"run": self.rest, "test": self.rest.partition(" ")[2]}
        return names.get(self.kind) or str(self.line)


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@cache
def all_pages() -> list[str]:
    return ["README.md"] + sorted(str(page.relative_to(ROOT)) for page in ROOT.glob("man/**/*.[1-8].md"))


def strip_markup(markdown: str) -> str:
    """Remove links, emphasis and code marks from running text."""
    text = re.sub(r"\[((?:[^][]|\[[^][]*\])*)\]\([^()\s]*\)", r"\1", markdown)
    return re.sub(r"`([^`]*)`|\\(.)|\*", lambda found: found[1] or found[2] or "", text)


@cache
def plain(page: str) -> str:
    """Return a page without inline markup and comments. Headings, list marks and fenced blocks remain."""
    parts = re.split(f"({FENCED_BLOCK})", re.sub(r"^ *<!--.*-->\n", "", read(page), flags=re.M), flags=re.M)
    return "".join(part if index % 2 else strip_markup(part) for index, part in enumerate(parts))


def without_blocks(text: str) -> str:
    return re.sub(FENCED_BLOCK, "", text, flags=re.M)


def split_sections(text: str) -> dict[str, str]:
    return dict(re.findall(r"^## (.*)\n((?:(?!## ).*\n)*)", text, re.M))


def subsections(text: str) -> dict[str, str]:
    """Map each name in a third-level heading, such as "init, join", to the text below the heading."""
    return {name: body for names, body in re.findall(r"^### (.*)\n((?:(?!###? ).*\n)*)", text, re.M)
            for name in names.split(", ")}


def sections(page: str) -> dict[str, str]:
    return split_sections(plain(page))


def examples(page: str) -> Iterator[Example]:
    source = read(page)
    for found in re.finditer(r"^(?: *<!-- example: (.*) -->\n)? *```.*\n((?:.*\n)*?) *```$", source, re.M):
        kind, _, rest = (found[1] or "").partition(" ")
        yield Example(page, source.count("\n", 0, found.start(2)), kind, rest, textwrap.dedent(found[2]))


def all_examples() -> list[Example]:
    return [example for page in all_pages() for example in examples(page)]
