"""Compares an SDK's declarations, read as JSON from stdin, with those of the last release.

A file of pins has one declaration a line: `name: fact; fact`. Every released name and fact must still be there, and new
ones may be added. A `requires` fact restricts the caller, so it may disappear but not appear.
"""

import json
import os
import re
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import TypedDict

Pins = dict[str, set[str]]

# The last release, and its folder.
RELEASE = "0.5.0"


class Member(TypedDict):
    name: str
    type: str
    required: bool


class Declaration(TypedDict, total=False):
    """A function, class or type. `facts` are its base classes, or the choices of a union."""

    parameters: list[Member]
    returns: str
    fields: list[Member]
    facts: list[str]


def pins_of(declarations: dict[str, Declaration]) -> Pins:
    """A type that callers send may not require more, and one that they receive may not guarantee less."""
    parameters = [member["type"] for one in declarations.values() for member in one.get("parameters", [])]
    sent = _reachable(declarations, parameters)
    results = [one.get("returns", "") for one in declarations.values()]
    received = _reachable(declarations, [*results, *(declarations.keys() - sent)])
    pins = {}
    for name, declaration in declarations.items():
        facts = set(declaration.get("facts", []))
        is_function = "returns" in declaration
        if is_function:
            facts.add(f"returns {declaration['returns']}")
        for member in declaration.get("parameters", []) + declaration.get("fields", []):
            facts.add(f"{member['name']} {member['type']}")
            if member["required"] and (is_function or name in sent):
                facts.add(f"requires {member['name']}")
            if member["required"] and not is_function and name in received:
                facts.add(f"always {member['name']}")
        pins[name] = facts
    return pins


def _reachable(declarations: dict[str, Declaration], types: Iterable[str]) -> set[str]:
    found: set[str] = set()
    pending = list(types)
    while pending:
        for name in (declarations.keys() & re.findall(r"[\w.]+", pending.pop())) - found:
            found.add(name)
            pending += [field["type"] for field in declarations[name].get("fields", [])]
            pending += declarations[name].get("facts", [])
    return found


def breaks(released: Pins, current: Pins) -> list[str]:
    """Every way in which the current interface breaks a released one."""
    found = [f"`{name}` is gone" for name in released.keys() - current.keys()]
    for name in released.keys() & current.keys():
        lost, new = released[name] - current[name], current[name] - released[name]
        found += [f"`{name}` has lost `{fact}`" for fact in lost if not fact.startswith("requires ")]
        found += [f"`{name}` now {fact}" for fact in new if fact.startswith("requires ")]
    return sorted(found)


def read(file: Path) -> Pins:
    lines = (line.partition(": ") for line in file.read_text().splitlines())
    return {name: set(facts.split("; ")) - {""} for name, _, facts in lines}


def write(file: Path, pins: Pins) -> None:
    lines = (f"{name}: {'; '.join(sorted(facts))}" if facts else name for name, facts in sorted(pins.items()))
    file.write_text("\n".join(lines) + "\n")


def main(sdk: str) -> None:
    file, current = Path(__file__).parent / RELEASE / f"{sdk}.txt", pins_of(json.load(sys.stdin))
    if found := breaks(read(file), current):
        sys.exit("\n  ".join([f"{file} is broken (see contributing/pins.md):", *found]))
    if os.environ.get("PAYCORE_RECORD_PINS") == RELEASE:
        write(file, current)


if __name__ == "__main__":
    main(sys.argv[1])
