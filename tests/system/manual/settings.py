# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the configuration keys with ringfence.conf(5). Each key is identified as `[section] key`."""
import re

import pages
import programs
from facts import Facts, constant, entries, names, normal, same, sources

KEYS = "daemon/lib/config/keys.c"
PAGE = "man/ringfence.conf.5.md"
# The values that the daemon prints for these keys come from the test file or from other keys.
NO_FIXED_DEFAULT = {"[cluster] name", "[cluster] node-id", "[volume] device", "[volume] area", "[volume] gate",
                    "[volume] fence", "[health] window"}


def known() -> dict[str, list[str]]:
    """Map each key to the fields of its row in keys.c, starting with the type."""
    return {f"[{section.lower()}] {key}": re.split(r",\s+", fields)
            for section, key, fields in re.findall(r'\{SECTION_(\w+), "(.*?)",\s+([^}]*)', sources(KEYS))}


def written() -> dict[str, str]:
    found = {}
    for title, text in pages.sections(PAGE).items():
        section = re.match(r"\[\w+", title)
        if section:
            for tag, entry in entries(text):
                for key in tag.partition(" =")[0].split(", "):
                    found[f"{section[0]}] {key}"] = entry
    return found


def keys() -> Facts:
    yield from same(PAGE, known(), written())


def defaults() -> Facts:
    for section, name, value in re.findall(r"^(\[\w+).*?\] (\S+) = (.*)", programs.check_config("").stdout, re.M):
        key = f"{section}] {name}"
        if key not in NO_FIXED_DEFAULT and value != "none":
            value = re.sub(r":\d+$", "", value)  # The multicast port has its own key.
            yield names(written().get(key, ""), normal(f"default {value}")), f"{PAGE}: {key} lacks its default {value}"


def limits() -> Facts:
    for key, (kind, *_, least, most, _, words) in known().items():
        wanted = []
        if kind in ("TYPE_NUMBER", "TYPE_DURATION"):
            unit = "ms" if kind == "TYPE_DURATION" else ""
            wanted = [f"{constant(least)}{unit} to {constant(most)}{unit}"]
        elif words != "NULL":
            wanted = re.findall(r'"(.*?)"', re.findall(rf"\b{words}\[\] = [^;]*", sources(KEYS))[0])
        for phrase in wanted:
            yield names(written().get(key, ""), phrase), f"{PAGE}: {key} lacks its valid values: {phrase}"


def examples() -> Facts:
    for example in pages.all_examples():
        if example.kind == "config":
            result = programs.check_config(example.text)
            yield result.returncode == 0, f"{example.place}: {result.stderr.strip()}"
