"""Server-sent events."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Generic, TypeVar

T = TypeVar("T")


@dataclass(frozen=True)
class Message(Generic[T]):
    """A message of a stream. Pass its `id` as `last_event_id` to resume after it."""

    id: str | None
    event: str
    data: T


def read_messages(chunks: Iterable[bytes]) -> Iterator[Message[str]]:
    """The complete messages of a stream. One without data may still carry an id."""
    rest = b""
    fields: dict[str, str] = {}
    data: list[str] = []
    for chunk in chunks:
        # Split as bytes: a chunk can end inside a character, and `str.splitlines` also splits at U+2028.
        *lines, rest = (rest + chunk).split(b"\n")
        for line in lines:
            text = line.removesuffix(b"\r").decode()
            name, _, value = text.partition(":")
            if not text:
                yield Message(fields.get("id"), fields.get("event", "message"), "\n".join(data))
                fields, data = {}, []
            elif name == "data":
                data.append(value.removeprefix(" "))
            else:
                fields[name] = value.removeprefix(" ")
