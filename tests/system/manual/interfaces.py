# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the commands, metrics, hook variables and library functions with their pages."""
import re
import shlex
from collections.abc import Iterator
from functools import cache

import pages
import programs
from facts import Facts, constant, entries, names, normal, same, sources

REFERENCE = "man/ringfence.8.md"


@cache
def commands_by_source() -> dict[str, list[str]]:
    """Map the text of each tools/cli/commands/*/cmd_*.c to the commands that it implements."""
    texts = [path.read_text(encoding="utf-8") for path in sorted(pages.ROOT.glob("tools/cli/commands/*/cmd_*.c"))]
    return {text: [name.replace("_", "-") for name in re.findall(r"struct command_handler cmd_(\w+) =", text)]
            for text in texts}


def tags(text: str) -> str:
    return "\n".join(tag for tag, _ in entries(text))


def documented_programs() -> Iterator[tuple[str, dict[str, str], str]]:
    """Yield the name, the options from --help and the documentation of each program and command."""
    yield "ringfence", programs.options("ringfence"), pages.sections(REFERENCE)["GLOBAL OPTIONS"]
    for program in "ringfenced", "ringfence-exporter":
        yield program, programs.options(program), pages.sections(f"man/{program}.8.md")["OPTIONS"]
    sections = pages.subsections(pages.plain(REFERENCE))
    for command in programs.commands():
        yield command, programs.options("ringfence", command), sections.get(command, "")


def options() -> Facts:
    """Each option must be mentioned, and each option in a synopsis or a list must exist."""
    for name, helps, text in documented_programs():
        synopsis = "".join(re.findall(rf"^ringfence {name}\b(?:.+\n)*", pages.without_blocks(text), re.M)[:1])
        listed = set(re.findall(r"--[a-z-]+", synopsis + tags(text)))
        yield from same(f"the section {name}", helps, listed | {option for option in helps if names(text, option)})


def commands() -> Facts:
    yield from same("ringfence --help", [name for listed in commands_by_source().values() for name in listed],
                    programs.commands())
    yield from same(REFERENCE, programs.commands(), filter(str.islower, pages.subsections(pages.plain(REFERENCE))))


def help_examples() -> Facts:
    """The tool must accept the options of each example in --help. A final --help keeps the command from running."""
    for command in programs.commands():
        help_text = programs.run("ringfence", command, "--help").stdout
        example = re.findall(rf"^  ringfence ({command}\b.*)", help_text, re.M)
        words = shlex.split(re.split(" -- | && ", "".join(example))[0])
        result = programs.run("ringfence", *words, "--help")
        yield len(example) == 1 and result.returncode == 0, f"{command}: bad example in --help: {result.stderr}"


def option_values() -> Facts:
    common = dict(entries(pages.sections(REFERENCE)["COMMON OPTIONS"]))
    for name, helps, text in documented_programs():
        for option, help_text in helps.items():
            written = normal(text) + " ".join(entry for tag, entry in common.items() if names(tag, option))
            for value in re.findall(r"default [^ ,;)]+(?=$|[;)])|\d\w* to \d\w*|at most \d+", normal(help_text)):
                yield names(written, value), f"the section {name} lacks \"{value}\" from the help of {option}"


def codes_in(source: str) -> set[str]:
    """Return the exit codes that the source uses, except those that it only compares with."""
    return {str(constant(name)) for name in re.findall(r"(?<![=!]= )(?<!case )\bRF_EXIT_[A-Z_]+", source)}


def exit_codes() -> Facts:
    def section(page: str) -> str:
        return pages.sections(page).get("EXIT STATUS", "")

    yield from same(REFERENCE, codes_in(sources("include/ringfence/control.h")),
                    re.findall(r"^\| (\d+) ", section(REFERENCE), re.M))
    ends = sources("daemon/main.c", "daemon/start.c")
    ends += " ".join(re.findall(r"rf_log_fatal\(\s*\w+", sources("daemon/**/*.c")))
    yield from same("man/ringfenced.8.md", codes_in(ends), tags(section("man/ringfenced.8.md")).split())


def json_keys() -> Facts:
    """Compare ringfence-json(7) with the code. tests/lint/keys generates the keys of `status`."""
    known = sources("tools/**/*.[ch]", "daemon/lib/**/*.[ch]", "daemon/lib/**/*.def")
    documented = pages.subsections(pages.split_sections(pages.read("man/ringfence-json.7.md"))["COMMANDS"])
    for source, listed in commands_by_source().items():
        section = "".join(documented.get(command, "") for command in listed)
        if not section or "status" in listed or section == documented["status"]:
            continue
        written = set(re.findall(r"`([a-z][a-z0-9_]*)`", section))
        printed = set(re.findall(r'\bout_\w+\(\w+, "(\w+)"', source))
        by_helpers = {key for key in written if names(known, key.removesuffix("_str"))}
        yield from same(f"the JSON of {listed[0]}", printed | by_helpers, written)


def metrics() -> Facts:
    page = "man/ringfence-exporter.8.md"
    known = {name: labels for name, *labels in re.findall(
        r'X\(\w+, "(\w+)", \w, \w,[\s\\]+"(\w*)",[\s\\]+"(\w*)"', sources("include/ringfence/metrics.h"))}
    written = dict(re.findall(r"(\w+)(\{.*?\})?", tags(pages.sections(page)["METRICS"])))
    yield from same(page, known, written)
    for name, labels in known.items():
        for label in " ".join(labels).split():
            yield names(written.get(name, ""), label), f"{page}: {name} lacks its label {label}"


def alerts() -> Facts:
    page = "man/ringfence-troubleshooting.7.md"
    yield from same(page, re.findall(r"alert: (\w+)", sources("tools/integration/grafana/*.yml")),
                    re.findall(r"Ringfence\w+", pages.plain(page)))


def variables() -> Facts:
    yield from same("man/ringfence-hooks.7.md", re.findall(r'\bset_env_\w+\("(\w+)"', sources("daemon/hooks/*.c")),
                    re.findall(r"RINGFENCE_(\w+)", tags(pages.sections("man/ringfence-hooks.7.md")["ENVIRONMENT"])))
    environment = pages.sections("man/ringfence-hooks.7.md")["ENVIRONMENT"]
    for variable in re.findall(r'"(RINGFENCE_\w+)"', sources("tools/cli/commands/leader/cmd_run.c")):
        yield names(environment, variable), f"ringfence-hooks(7) lacks {variable}"


def library() -> Facts:
    def declarations(text: str) -> list[str]:
        text = re.sub(r"/\*.*?\*/", "", text, flags=re.S)
        found = re.findall(r"(?:const )?\w+ \*?ringfence_\w+\(.*?\);|#define RINGFENCE_\w+_MAX \w+", text, re.S)
        return [re.sub(r" ?\w+(?=[,)])", "", " ".join(one.split())) for one in found]  # Drop the parameter names.

    page = "man/dev/libringfence.3.md"
    yield from same(page, declarations(sources("include/ringfence/ringfence.h")),
                    declarations(pages.sections(page)["SYNOPSIS"] +
                                 pages.sections("man/dev/libringfence-pools.3.md")["SYNOPSIS"]))
    for error in sorted(set(re.findall(r"rfl_fail\(\s*\w+,\s+(-E\w+)", sources("tools/libringfence/*.c")))):
        yield names(pages.sections(page)["RETURN VALUE"], error), f"{page}: RETURN VALUE lacks {error}"


def parameters() -> Facts:
    for page, pattern, source in (
            ("man/nbdkit-ringfence-plugin.1.md", r'strcmp\(key, "(.*?)"', "fence/nbdkit/plugin.c"),
            ("man/ocf_ringfence_volume.7.md", r'<parameter name="(.*?)"', "tools/integration/agents/ocf/*")):
        yield from same(page, re.findall(pattern, sources(source)),
                        re.findall(r"^[\w-]+", tags(pages.sections(page)["PARAMETERS"]), re.M))
