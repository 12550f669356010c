# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks the example marks, commands, links, limits, paths and terms in the text of all pages."""
import os
import re
import subprocess
import tempfile
from pathlib import Path

import pages
import programs
from facts import Facts, constant, names, sources

NUMBERS = (
    ("README.md", "{} nodes", "RF_NODES_MAX"),
    ("README.md", "{} volumes", "RF_VOLUMES_MAX"),
    ("README.md", "or {} quorum disks", "RF_DISKS_MAX"),
    ("README.md", "{} devices", "RF_DEVICES_MAX"),
    ("man/ringfence.7.md", "UDP {}", "RF_WIRE_PORT_DEFAULT"),
    ("man/ringfence.8.md", "at most {}", "RF_NODES_MAX"),
    ("man/ringfence.8.md", "at most {}", "RF_VOLUMES_MAX"),
    ("man/ringfence.8.md", "{} to", "RF_HISTORY_MIN"),
    ("man/ringfence.8.md", "to {}", "RF_HISTORY_MAX"),
    ("man/ringfence.8.md", "to {}", "RF_BLOB_USER_MAX"),
    ("man/ringfence.8.md", "up to {}", "RF_BLOB_USER_MAX"),
    ("man/ringfence.8.md", "{} work items", "RF_WORK_MAX"),
)
INSTEAD = {
    r"(?:[Tt]he|[Aa]|every) target(?! unit| lacks abort)": "NBD server, array, storage, or target unit",
    r"shut(?:s|ting)? (?:it )?out": "exclude",
    r"enforcement point": "fence",
    r"hand-overs?": "handover",
    r"grace times?": "grace period",
    r"[Ff]ile systems?": "filesystem",
}


def running_text(page: str) -> str:
    return " ".join(pages.plain(page).split())


def marks() -> Facts:
    for example in pages.all_examples():
        if example.kind == "test":
            path, _, name = example.rest.partition(" ")
            test = sources(path)
            yield (bool(test) and (not name or "example" in test and names(test, name)),
                   f"{example.place}: {path} does not exist or does not use this example")
        else:
            yield (example.kind in ("run", "config", "text") or example.kind == "skip" and bool(example.rest),
                   f"{example.place}: an example needs a mark, see tests/system/manual/pages.py")


def commands() -> Facts:
    rules = " ".join(re.findall(r"^([a-z][\w $()-]*):", sources("Makefile", "[dfmt]*/**/*.mk"), re.M)).split()
    for page in pages.all_pages():
        marked = re.findall(r"`([^`]+)`", pages.without_blocks(pages.read(page)))
        for phrase in sorted({" ".join(phrase.split()) for phrase in marked}):
            if found := re.match(r"ringfence ([a-z][a-z-]+)", phrase):
                known = programs.options("ringfence") | programs.options("ringfence", found[1])
                yield (found[1] in programs.commands() and set(re.findall(r"--[a-z-]+", phrase)) <= set(known),
                       f"{page}: unknown command or option in: {phrase}")
            elif found := re.match(r"make ([a-z][a-z-]+)", phrase):
                yield found[1] in rules, f"{page}: unknown make target in: {phrase}"


def references() -> Facts:
    """Check the references to pages and their sections, both in the manual and in the product's messages."""
    known = {Path(page).name.removesuffix(".md"): page for page in pages.all_pages()[1:]}
    links = {f"ringfence-{command}.8": "man/ringfence.8.md" for command in programs.commands()}
    product = sources("daemon/**/*.[cd]*", "fence/**/*.c", "tools/**/*.c", "tools/integration/*/*.*")
    texts = {page: running_text(page) for page in pages.all_pages()} | {"a message": re.sub(r'"\s+"', "", product)}
    for place, text in texts.items():
        found = re.findall(r"(?:\b([A-Z][A-Z ]{5,}) in )?([\w-]*ringfence[\w.-]*)\((\d)\)", text)
        for heading, name, number in sorted(set(found)):
            other = (known | links).get(f"{name}.{number}", "")
            yield (bool(other) and heading in " ".join(re.findall(r"^#.*", pages.plain(other), re.M)).upper(),
                   f"{place}: the page or section does not exist: {name}({number}) {heading}")
    index = pages.read("README.md") + pages.read("man/dev/ringfence-hacking.7.md")
    for page in pages.all_pages()[1:]:
        yield f"{Path(page).name})" in index, f"neither README.md nor ringfence-hacking(7) links to {page}"


def anchors(page: str) -> set[str]:
    """Return the anchors that GitHub derives from the headings of a page."""
    headings = re.findall(r"^#+ (.*)", pages.without_blocks(pages.plain(page)), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links() -> Facts:
    for page in pages.all_pages():
        text = re.sub(r"`[^`]*`", "", pages.without_blocks(pages.read(page)))
        for file, anchor in sorted(set(re.findall(r"\]\((?!\w+://)([^()#\s]*)#?([^()\s]*)\)", text))):
            target = os.path.normpath(Path(page).parent / file) if file else page
            yield ((pages.ROOT / target).exists() and (not anchor or anchor in anchors(target)),
                   f"{page}: broken link to {file}#{anchor}")
        unlinked = re.sub(r"\[(?:[^][]|\[[^][]*\])*\]\([^()]*\)|^# .*", "", text, flags=re.M)
        for reference in re.findall(r"[\w-]*ringfence[\w.-]*\(\d\)", unlinked):
            yield False, f"{page}: {reference} is not a link"


def numbers() -> Facts:
    for page, phrase, name in NUMBERS:
        wanted = phrase.format(constant(name))
        yield names(running_text(page), wanted), f"{page} lacks \"{wanted}\" ({name})"


def figures() -> Facts:
    """Check that the README's outages are the medians of ringfence-performance(7), in the same order."""
    def read_column(page: str, heading: str) -> list[str]:
        table = pages.read(page).partition(heading)[2].partition("\n\n")[0]
        return [row.split("|")[2] for row in table.splitlines()[2:]]

    copied = re.findall(r"[\d.]+ s\b", " ".join(read_column("README.md", "| Event | The client's outage |")))
    medians = [cell.partition("(")[0].strip()
               for cell in read_column("man/ringfence-performance.7.md", "| Event | Outage | Floor |")]
    yield bool(copied) and copied == medians, f"README.md has {copied}, but ringfence-performance(7) has {medians}"


def paths_in(text: str, below: str) -> list[str]:
    found = re.findall(rf"(?<![\w/])/(?:{below})/[\w/.@-]*ringfence[\w/.@-]*", text.replace("\\-", "-"))
    return sorted({path.rstrip("./") for path in found})


def installed_paths(prefix: str) -> Facts:
    with tempfile.TemporaryDirectory() as root:
        subprocess.run([os.environ.get("MAKE", "make"), "-C", str(pages.ROOT), "install", f"DESTDIR={root}",
                        f"PREFIX={prefix}"], check=True, capture_output=True)
        for file in sorted(Path(root).rglob("*")):
            if file.is_file() and b"\0" not in file.read_bytes():
                for path in paths_in(file.read_text(encoding="utf-8"), "usr"):
                    yield (os.path.exists(root + path),
                           f"{file.name} refers to {path}, which is not installed with PREFIX={prefix}")


def paths() -> Facts:
    """Check that each path below /usr is installed, and that a program uses each other path in the pages."""
    yield from installed_paths("/usr")
    yield from installed_paths("/usr/local")
    product = sources("daemon/**/*", "fence/**/*.[ch]", "include/*/*", "tools/**/*")
    product = product.replace("RuntimeDirectory=", "/run/")
    for page in pages.all_pages():
        text = pages.without_blocks(pages.plain(page))
        for path in paths_in(text, "etc|run|var"):
            # Upper case marks a placeholder, and the administrator chooses the names of hooks.
            directory, name = os.path.split(re.sub(r"/[A-Z].*|(?<=/hooks\.d)/.*", "", path))
            name, formatted = re.subn(r"(?<=-)[A-Z].*", "%", name)
            literal = f"/{name}" if formatted else f'{name}"'
            yield (f"{directory}/{name}" in product or directory in product and literal in product,
                   f"{page} refers to {path}, which no program uses")


def terms() -> Facts:
    for page in pages.all_pages():
        wrong = [f"replace \"{found}\" with: {term}" for pattern, term in INSTEAD.items()
                 for found in re.findall(rf"\b(?:{pattern})\b", running_text(page))]
        yield not wrong, f"{page}: {'; '.join(wrong)}"
