"""A request, and how its path and query are written."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal, Self
from urllib.parse import quote, urlencode

# How a second copy of a request is made harmless. A `read` changes nothing, a `keyed` request carries an
# `Idempotency-Key`, and a `batch` has a key in each item. Nothing protects an `unkeyed` one.
Safety = Literal["read", "keyed", "batch", "unkeyed"]

# The parameters that may be `None`. Any other may be a filter, whose loss would show a customer everybody's rows.
MAY_BE_NONE = frozenset({"at", "cursor", "from", "limit", "oldest_first", "since", "stale_ok", "to", "until"})


@dataclass(frozen=True)
class Request:
    """An operation with its arguments. `ids` fill the `{parameters}` of `route`, in order."""

    method: str
    route: str
    safety: Safety
    ids: Sequence[str] = ()
    query: Mapping[str, object] | None = None
    # It may hold a password, and error trackers record the `repr` of a traceback's variables.
    body: object = field(default=None, repr=False)

    def target(self) -> str:
        """The path and the query string."""
        path = _path(self.route, self.ids)
        query = urlencode(list(_pairs(self.query or {})))
        return f"{path}?{query}" if query else path

    def after(self, page: Mapping[str, Any]) -> Self | None:
        """The request for the next page, if there is one. A page can be empty although more follow."""
        if not (page["has_more"] and page["next_cursor"]):
            return None
        return replace(self, query={**(self.query or {}), "cursor": page["next_cursor"]})


def _path(route: str, ids: Sequence[str]) -> str:
    """Responses give resource names, such as `charges/chg_…`, so those are accepted in place of ids."""
    path = route
    named: dict[str, str] = {}
    for (collection, parameter), value in zip(re.findall(r"([^/]*)/(\{\w+\})", route), ids, strict=True):
        if value != "":
            named = _ids_in_name(route, value)
        *parents, last = value.split("/")
        identifier = named.get(parameter, last if parents[-1:] == [collection] else value)
        # These would turn the path into that of another route.
        if identifier in ("", ".", ".."):
            raise ValueError(f"{parameter[1:-1]}: {value!r} is not an id; pass an id or a resource name")
        path = path.replace(parameter, quote(identifier, safe=""), 1)
    return path


def _ids_in_name(route: str, name: str) -> dict[str, str]:
    """The ids by `{parameter}`, if the route starts with the name. A card's name thus cannot close its account."""
    steps, parts = route.partition(":")[0].split("/")[2:], name.split("/")
    pairs = list(zip(steps, parts, strict=False))
    fits = len(parts) <= len(steps) and all(step == part or step.startswith("{") for step, part in pairs)
    return dict(pairs) if fits else {}


def _pairs(query: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    for name, value in query.items():
        # An empty string is a value like any other in a metadata pair.
        if value in (None, {}, [], ()) or (value == "" and "[" not in name):
            if name not in MAY_BE_NONE:
                raise ValueError(f"{name}: {value!r} would be ignored; pass a value, or leave the parameter out")
        elif isinstance(value, Mapping):
            yield from _pairs({f"{name}[{key}]": item for key, item in value.items()})
        elif isinstance(value, list | tuple):
            for item in value:
                yield from _pairs({name: item})
        elif isinstance(value, bool):
            yield name, str(value).lower()
        else:
            yield name, str(value)
