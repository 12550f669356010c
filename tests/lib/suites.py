# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the table tests/suites."""
import re
from pathlib import Path
from typing import NamedTuple

# Each selection has a column in the table, in this order.
SELECTIONS = ("check", "ci", "release")
FORMS = ("full", "quick")


class Row(NamedTuple):
    name: str
    # Holds the form in which each selection runs the suite. A selection that omits the suite is absent.
    forms: dict[str, str]
    idle_forms: tuple[str, ...]
    minutes: float
    description: str


class Suite(NamedTuple):
    """One form of a row."""
    name: str
    form: str
    is_idle: bool
    minutes: float


def read_table() -> dict[str, Row]:
    """Return the rows of the source tree in the working directory, by name. Raise ValueError for an invalid row."""
    rows = {}
    for line, description in re.findall(r"^([a-z].*)(?:\n\t(.*))?", Path("tests/suites").read_text(), re.M):
        if not description or not re.fullmatch(r"\S+( +(full|quick|-)){3} +(yes|quick|-) +[\d.]+ +\S+", line):
            raise ValueError(f"tests/suites: The row of {line.split()[0]} is invalid. See the header of the file.")
        name, *forms, idle, minutes, _ = line.split()
        rows[name] = Row(name, {selection: form for selection, form in zip(SELECTIONS, forms) if form != "-"},
                         FORMS if idle == "yes" else (idle,), float(minutes), description)
    return rows


def select_suites(names: list[str], is_quick: bool) -> list[Suite]:
    """Return the suites that these selections and suite names stand for. Raise ValueError for an unknown name."""
    rows = read_table()
    forms: dict[str, str] = {}
    for name in names:
        if name in SELECTIONS:
            forms |= {row.name: row.forms[name] for row in rows.values() if name in row.forms}
        elif name in rows:
            forms[name] = "full"
        else:
            raise ValueError(f"{name}: No such suite. Run `make list-suites`.")
    if is_quick:
        forms = dict.fromkeys(forms, "quick")
    return [Suite(name, form, form in rows[name].idle_forms, rows[name].minutes) for name, form in forms.items()]
