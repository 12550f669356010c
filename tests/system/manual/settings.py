# SPDX-License-Identifier: GPL-2.0-or-later
"""The configuration against ringfence.conf(5). Keys are called `[section] key` here."""
import re

import pages
import programs
from facts import Facts, constant, entries, names, normal, same, sources

KEYS = "daemon/lib/config/keys.c"
PAGE = "man/ringfence.conf.5.md"
# What the daemon shows of these was given, or follows from other keys.
NO_FIXED_DEFAULT = {"[cluster] name", "[cluster] node-id", "[volume] device", "[volume] area", "[volume] gate",
                    "[volume] fence", "[health] window"}


def known() -> dict[str, list[str]]:
    """Fields of each struct key, from its kind on."""
    return {f"[{section.lower()}] {key}": re.split(r",\s+", fields)
            for section, key, fields in re.findall(r'\{SECTION_(\w+), "(.*?)",\s+([^}]*)', sources(KEYS))}


def written() -> dict[str, str]:
    found = {}
    for title, text in pages.sections(PAGE).items():
        section = re.match(r"\[\w+", title)
        if section:
            for tag, entry in entries(text):
                found[f"{section[0]}] {tag.split()[0]}"] = entry
    return found


def keys() -> Facts:
    yield from same(PAGE, known(), written())


def defaults() -> Facts:
    for section, name, value in re.findall(r"^(\[\w+).*?\] (\S+) = (.*)", programs.check_config("").stdout, re.M):
        key = f"{section}] {name}"
        if key not in NO_FIXED_DEFAULT and value not in ("none", "as on the disk"):
            value = re.sub(r":\d+$", "", value)  # the port of a group is a key of its own
            yield names(written().get(key, ""), normal(f"default {value}")), f"{PAGE}: {key}: the default is {value}"


def limits() -> Facts:
    for key, (kind, *_, least, most, _, words) in known().items():
        wanted = []
        if kind in ("TYPE_NUMBER", "TYPE_DURATION"):
            unit = "ms" if kind == "TYPE_DURATION" else ""
            wanted = [f"{constant(least)}{unit} to {constant(most)}{unit}"]
        elif words != "NULL":
            wanted = re.findall(r'"(.*?)"', re.findall(rf"\b{words}\[\] = [^;]*", sources(KEYS))[0])
        for phrase in wanted:
            yield names(written().get(key, ""), phrase), f"{PAGE}: {key} takes {phrase}"


def examples() -> Facts:
    for example in pages.all_examples():
        if example.kind == "config":
            result = programs.check_config(example.text)
            yield result.returncode == 0, f"{example.place}: {result.stderr.strip()}"
