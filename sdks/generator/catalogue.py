"""The error codes and event types, which the OpenAPI document has only as strings."""

import re
from dataclasses import dataclass

ERROR_ROW = re.compile(r"^\| `([A-Z][A-Z0-9_]+)` \|.*\| (.+) \|$", re.MULTILINE)
POST_ROW = re.compile(r"^\| `(\w+)` \| `POST (\S+)`", re.MULTILINE)


@dataclass(frozen=True)
class Catalogue:
    """`advice` says what to do about each error code. `rejections` are the codes that are final for a key."""

    advice: dict[str, str]
    rejections: list[str]
    event_types: dict[str, str]
    paying_routes: list[str]


def read_catalogue(error_reference: str, event_source: str, call_reference: str, paying_methods: str) -> Catalogue:
    section = error_reference.partition("\n## Rejections\n")[2].partition("\n## ")[0]
    rejections = sorted(code for code, _ in ERROR_ROW.findall(section))
    if not rejections:
        raise ValueError('errors.md has no table under "## Rejections"; adapt read_catalogue to its layout')
    routes = dict(POST_ROW.findall(call_reference))
    paying = sorted(routes[method] for method in paying_methods.splitlines() if not method.startswith("#"))
    return Catalogue(dict(sorted(ERROR_ROW.findall(error_reference))), rejections, _event_types(event_source), paying)


def _event_types(source: str) -> dict[str, str]:
    """Each type by its constant's name. A test compares the source's table with the stored events."""
    table = source.partition("const TYPES:")[2].partition("];")[0]
    cells = [re.findall(r"\w+", text) for text in re.findall(r'"([^"]*)"', table)]
    if not cells:
        raise ValueError("event_types.rs has no table TYPES; adapt _event_types to its layout")
    rows = zip(cells[::2], cells[1::2], strict=True)
    pairs = sorted((subject, change) for subjects, changes in rows for subject in subjects for change in changes)
    types = {f"{subject}_{change}".upper(): f"paycore.{subject}.{change}.v1" for subject, change in pairs}
    if len(types) != len(pairs):
        raise ValueError("two event types would get the same constant; name them apart in _event_types")
    return types
