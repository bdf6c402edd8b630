"""Prints the public declarations of the Java SDK, for `released.pins`. The argument is the folder of its classes."""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from .pins import Declaration

MODIFIERS = r"(?P<modifiers>(?:(?:public|protected|static|final|abstract|default|synchronized|volatile|transient) )+)"
CLASS = re.compile(rf"^{MODIFIERS}(?P<kind>class|interface) (?P<name>[\w.$]+)(?P<rest>.*)$", re.MULTILINE)
MEMBER = re.compile(
    rf"^  {MODIFIERS}(?P<type>.*?) ?(?P<name>[\w.$]+)(?P<parameters>\(.*\))?(?P<throws> throws .*)?;$"
    r"(?P<details>(?:\n    .*)*)",
    re.MULTILINE,
)


def split_outside_brackets(text: str, separator: str) -> list[str]:
    parts = [""]
    for piece in re.split(f"({separator})", text):
        if re.fullmatch(separator, piece) and parts[-1].count("<") == parts[-1].count(">"):
            parts.append("")
        else:
            parts[-1] += piece
    return parts


def describe_class(header: re.Match[str], listing: str, hidden: set[str]) -> Iterator[tuple[str, list[str]]]:
    name, modifiers = header["name"], header["modifiers"].split()
    members = [one for one in MEMBER.finditer(listing) if one["modifiers"].startswith(("public", "protected"))]
    permitted = re.search(r"^PermittedSubclasses:((?:\n  .*)+)", listing, re.MULTILINE)
    has_constructor = any(member["name"] == name for member in members)
    is_open = not permitted and "final" not in modifiers and (has_constructor or header["kind"] == "interface")

    variables, *supertypes = split_outside_brackets(header["rest"], " extends | implements |, ?")
    facts = [header["kind"] + variables]
    facts += [f"is a {one}" for one in supertypes if one.partition("<")[0] not in {"java.lang.Object", *hidden}]
    if is_open:
        facts.append("extensible")
    if has_constructor and "abstract" not in modifiers:
        facts.append("instantiable")
    if permitted and "abstract" in modifiers:
        # From Java 21 on, a switch over the subclasses needs no default.
        facts += [f"requires a case for {one.replace('/', '.')}" for one in permitted[1].split()]

    for member in members:
        own_name = ("new" if member["name"] == name else member["name"]) + (member["parameters"] or "")
        yield f"{name}.{own_name}", member_facts(member, is_open)
        if is_open and "abstract" in member["modifiers"]:
            facts.append(f"requires {own_name}")
    yield name, facts


def member_facts(member: re.Match[str], is_inherited: bool) -> list[str]:
    modifiers = member["modifiers"].split()
    facts = ["public"] if "public" in modifiers else []
    facts.append("static" if "static" in modifiers else "instance")
    if not member["parameters"]:
        facts.append(f"type {member['type']}")
        facts += [f"value {it}".replace(";", r"\u003b") for it in re.findall("ConstantValue: (.*)", member["details"])]
        return facts if "final" in modifiers else [*facts, "assignable"]
    # One exception more must be caught, and with one less its `catch` no longer compiles.
    facts.append(member["throws"].strip() if member["throws"] else "throws nothing")
    if member["type"]:
        facts.append(f"returns {member['type']}")
        if is_inherited and not {"static", "final"} & set(modifiers):
            facts.append("overridable")
    return facts


def describe(classes: Path) -> dict[str, Declaration]:
    files = sorted(classes.rglob("*.class"))
    # Only the verbose listing has the subclasses of a sealed class.
    output = subprocess.check_output(["javap", "-J-XX:TieredStopAtLevel=1", "-v", "-protected", *files], text=True)
    listings = [(header, listing) for listing in output.split("\nClassfile ") if (header := CLASS.search(listing))]
    hidden = {".".join(file.relative_to(classes).with_suffix("").parts) for file in files}
    hidden -= {header["name"] for header, _ in listings if "public" in header["modifiers"]}
    declarations: dict[str, Declaration] = {}
    for header, listing in listings:
        if not hidden & {header["name"], header["name"].partition("$")[0]}:
            for name, facts in describe_class(header, listing, hidden):
                # A bridge method has the same name and parameters as the method that it leads to.
                declarations.setdefault(name, {"facts": []})["facts"] += facts
    return declarations


if __name__ == "__main__":
    print(json.dumps(describe(Path(sys.argv[1]))))
