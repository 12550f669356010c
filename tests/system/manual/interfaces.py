# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands, metrics, hooks and the library against their pages."""
import re
from functools import cache

import pages
import programs
from facts import Facts, constant, entries, names, normal, same, sources

PROGRAMS = ("ringfence", "ringfenced", "ringfence-exporter")


@cache
def commands_by_page() -> dict[str, list[str]]:
    """A page of section 8 is for the commands in its NAME."""
    found = {page: [command for command in programs.commands()
                    if names(pages.sections(page)["NAME"], f"ringfence-{command}")]
             for page in pages.all_pages() if page.endswith(".8")}
    return {page: commands for page, commands in found.items() if commands}


def helps_by_page() -> dict[str, list[tuple[str, str]]]:
    helps = {f"man/{program}.8": list(programs.options(program).items()) for program in PROGRAMS}
    for page, commands in commands_by_page().items():
        helps[page] = [item for command in commands for item in programs.options("ringfence", command).items()]
    return helps


def source_of(command: str) -> str:
    texts = (sources(str(path.relative_to(pages.ROOT))) for path in pages.ROOT.glob("tools/cli/*/cmd_*.c"))
    return next(text for text in texts if f"struct handler cmd_{command.replace('-', '_')} =" in text)


def tags(text: str) -> str:
    return "\n".join(tag for tag, _ in entries(text))


def options() -> Facts:
    for page, helps in helps_by_page().items():
        yield from same(page, dict(helps), re.findall(r"--[a-z-]+", tags(pages.plain(page))))


def commands() -> Facts:
    for command in programs.commands():
        has_page = any(command in listed for listed in commands_by_page().values())
        yield (has_page and names(tags(pages.plain("man/ringfence.8")), command),
               f"{command} belongs into man/ringfence.8 and into the NAME of a page")


def option_values() -> Facts:
    for page, helps in helps_by_page().items():
        for option, help_text in helps:
            written = " ".join(text for tag, text in entries(pages.plain(page)) if names(tag, option))
            for value in re.findall(r"default [^ ,;)]+(?=$|[;)])|\d\w* to \d\w*|at most \d+", normal(help_text)):
                yield names(written, value), f"{page}: {option}: --help says \"{value}\""


def codes_in(source: str) -> set[str]:
    """Those that it ends with, not those that it compares with."""
    return {str(constant(name)) for name in re.findall(r"(?<![=!]= )(?<!case )\bRF_EXIT_[A-Z_]+", source)}


def exit_codes() -> Facts:
    def section(page: str) -> str:
        return pages.sections(page).get("EXIT STATUS", "")

    yield from same("man/ringfence.8", codes_in(sources("include/ringfence/control.h")),
                    tags(section("man/ringfence.8")).split())
    ends = sources("daemon/main.c", "daemon/start.c")
    ends += " ".join(re.findall(r"rf_log_fatal\(\s*\w+", sources("daemon/**/*.c")))
    yield from same("man/ringfenced.8", codes_in(ends), tags(section("man/ringfenced.8")).split())
    for page, commands in commands_by_page().items():
        # Any command can end with wrong usage, a bad value, or no memory: ringfence(8).
        for code in sorted(codes_in("".join(map(source_of, commands))) - {"0", "2", "64", "75"}):
            yield names(section(page), code), f"{page}: EXIT STATUS lacks {code}"


def json_keys() -> Facts:
    """Keys in the sections JSON; those of `status` are generated (tests/lint/keys)."""
    for page, commands in commands_by_page().items():
        section = re.search(r"^\.SH JSON\n(.*?)^\.SH", pages.read(page), re.M | re.S)
        if not section or "status" in commands:
            continue
        written = set(re.findall(r'(?<= )[a-z][a-z0-9_]*(?= |$)',
                                 re.sub(r'".*?"', "", " ".join(re.findall(r"^\.BR? .*", section[1], re.M)))))
        printed = set(re.findall(r'\bout_\w+\(\w+, "(\w+)"', "".join(map(source_of, commands))))
        by_helpers = {key for key in written if f'"{key}"' in sources("tools/**/*.c")}
        yield from same(page, (printed | by_helpers) - set(commands), written - set(commands))


def metrics() -> Facts:
    page = "man/ringfence-metrics.8"
    known = {name: labels for name, *labels in re.findall(
        r'X\(\w+, "(\w+)", \w, \w,[\s\\]+"(\w*)",[\s\\]+"(\w*)"', sources("include/ringfence/metrics.h"))}
    written = dict(re.findall(r"(\w+)(\{.*?\})?", tags(pages.sections(page)["METRICS"])))
    yield from same(page, known, written)
    for name, labels in known.items():
        for label in " ".join(labels).split():
            yield names(written.get(name, ""), label), f"{page}: {name} lacks its label {label}"


def alerts() -> Facts:
    page = "man/ringfence-troubleshooting.7"
    yield from same(page, re.findall(r"alert: (\w+)", sources("tools/integration/grafana/*.yml")),
                    re.findall(r"Ringfence\w+", tags(pages.plain(page))))


def variables() -> Facts:
    yield from same("man/ringfenced.8", re.findall(r'\bset_env_\w+\("(\w+)"', sources("daemon/hooks/*.c")),
                    re.findall(r"(?:RINGFENCE| )_(\w+)", tags(pages.sections("man/ringfenced.8")["HOOKS"])))
    yield from same("man/ringfence-run.8", re.findall(r'"(RINGFENCE_\w+)"', sources("tools/cli/leader/*.c")),
                    re.findall(r"RINGFENCE_\w+", pages.sections("man/ringfence-run.8")["ENVIRONMENT"]))


def library() -> Facts:
    def declarations(text: str) -> list[str]:
        text = re.sub(r"/\*.*?\*/", "", text, flags=re.S)
        found = re.findall(r"(?:const )?\w+ \*?ringfence_\w+\(.*?\);|#define RINGFENCE_\w+_MAX \w+", text, re.S)
        return [re.sub(r" ?\w+(?=[,)])", "", " ".join(one.split())) for one in found]  # without names of parameters

    page = "man/libringfence.3"
    yield from same(page, declarations(sources("include/ringfence/ringfence.h")),
                    declarations(pages.sections(page)["SYNOPSIS"]))
    for error in sorted(set(re.findall(r"rfl_fail\(\s*\w+,\s+(-E\w+)", sources("tools/libringfence/*.c")))):
        yield names(pages.sections(page)["RETURN VALUE"], error), f"{page}: RETURN VALUE lacks {error}"


def parameters() -> Facts:
    for page, pattern, source in (("man/nbdkit-ringfence-plugin.1", r'strcmp\(key, "(.*?)"', "fence/nbdkit/plugin.c"),
                                  ("man/ocf_ringfence_volume.7", r'<parameter name="(.*?)"',
                                   "tools/integration/agents/ocf/*")):
        yield from same(page, re.findall(pattern, sources(source)),
                        re.findall(r"^[\w-]+", tags(pages.sections(page)["PARAMETERS"]), re.M))
