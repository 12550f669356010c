# SPDX-License-Identifier: GPL-2.0-or-later
"""Extracts the comments and messages of the product's C sources."""
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STRING = r'"((?:[^"\\\n]|\\.)*)"'
# Adjacent literals form one message, also if a format macro of <inttypes.h> separates them.
TOKEN = re.compile(rf"/\*(?P<comment>.*?)\*/|'(?:[^'\\]|\\.)'|(?P<message>{STRING}(?:[\s\\]*(?:PRI\w+|{STRING}))*)",
                   re.S)


@dataclass(frozen=True)
class Text:
    kind: str  # Either "comment" or "message".
    place: str
    text: str


def read_texts(path: Path) -> Iterator[Text]:
    source = path.read_text(encoding="utf-8")
    for token in TOKEN.finditer(source):
        line = source.count("\n", 0, token.start()) + 1
        place = f"{path.relative_to(ROOT)}:{line}"
        if token["comment"] and "SPDX" not in token["comment"]:
            yield Text("comment", place, " ".join(re.sub(r"(?m)^\s*\*", "", token["comment"]).split()))
        elif token["message"]:
            text = "".join(literal or conversion for literal, conversion
                           in re.findall(rf"{STRING}|PRI(\w)", token["message"]))
            if " " in text.strip():
                yield Text("message", place, text)


def all_texts() -> list[Text]:
    return [text for directory in ("daemon", "fence", "include", "tools")
            for path in sorted((ROOT / directory).rglob("*")) if path.suffix in (".c", ".h", ".def")
            for text in read_texts(path)]
