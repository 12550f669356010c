# SPDX-License-Identifier: GPL-2.0-or-later
"""README and manual pages as plain text, and the examples in them.

The line before each example says what is done with it, in a page as `.\\" example: MARK`, in the README
as `<!-- example: MARK -->`:

    run               run on the leader of the cluster that the README sets up
    run NAME          a script of tests/system/manual prepares what it needs, runs it and looks at the result
    config            lines of ringfence.conf, given to `ringfenced --check-config`
    test PATH NAME    the test PATH takes it out of the page with tests/system/manual/example
    test PATH         the test PATH does the same in its own words
    text              nothing to run: output, a picture
    skip WHY          left out
"""
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# groff_char(7); changes of font and other escapes without width give nothing.
GLYPHS = {"-": "-", "e": "\\", "\\": "\\", "(rs": "\\", "(aq": "'", "(dq": '"', "(lq": '"', "(rq": '"', "(ga": "`",
          "(ti": "~", "(ha": "^", " ": " ", "~": " "}


@dataclass(frozen=True)
class Example:
    page: str
    line: int
    kind: str  # first word of its mark; empty without one
    rest: str
    text: str

    @property
    def place(self) -> str:
        return f"{self.page}:{self.line}"

    @property
    def name(self) -> str:
        """What a test asks for it by; its line if the mark has no name."""
        names = {"run": self.rest, "test": self.rest.partition(" ")[2]}
        return names.get(self.kind) or str(self.line)


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@cache
def all_pages() -> list[str]:
    return ["README.md"] + sorted(f"man/{page.name}" for page in ROOT.glob("man/*.[1-8]"))


def unescaped(roff: str) -> str:
    return re.sub(r"\\(f.|\(..|.)", lambda escape: GLYPHS.get(escape[1], ""), roff)


def plain_line(line: str) -> str:
    """Text of a line; requests other than those for fonts stay as they are."""
    font = re.match(r"\.([BIR]{1,2}) (.*)", line)
    if font:
        words = [quoted.replace('""', '"') or bare
                 for quoted, bare in re.findall(r'"((?:[^"]|"")*)"?|((?:\\ |\S)+)', font[2])]
        line = (" " if len(font[1]) == 1 else "").join(words)
    return unescaped(line)


@cache
def plain(page: str) -> str:
    if page.endswith(".md"):
        return read(page)
    return "".join(plain_line(line) + "\n" for line in read(page).splitlines() if not line.startswith('.\\"'))


def sections(page: str) -> dict[str, str]:
    return dict(re.findall(r'^\.SH "?(.*?)"?\n((?:(?!\.SH ).*\n)*)', plain(page), re.M))


def examples(page: str) -> Iterator[Example]:
    source = read(page)
    markdown = page.endswith(".md")
    if markdown:
        block = r"^(?: *<!-- example: (.*) -->\n)? *```.*\n((?:.*\n)*?) *```$"
    else:
        block = r'^(?:\.\\" example: (.*)\n)?\.EX\n((?:.*\n)*?)\.EE$'
    for found in re.finditer(block, source, re.M):
        kind, _, rest = (found[1] or "").partition(" ")
        text = textwrap.dedent(found[2]) if markdown else "\n".join(map(plain_line, found[2].split("\n")))
        yield Example(page, source.count("\n", 0, found.start(2)), kind, rest, text)


def all_examples() -> list[Example]:
    return [example for page in all_pages() for example in examples(page)]
