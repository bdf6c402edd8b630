"""Server-sent events."""

from collections.abc import Iterator
from dataclasses import dataclass


@dataclass(frozen=True)
class Message[T]:
    """A message of a stream. Pass its `id` as `last_event_id` to resume after it."""

    id: str | None
    event: str
    data: T


class Parser:
    """Splits the bytes of one connection into messages."""

    def __init__(self) -> None:
        self._rest = b""
        self._fields: dict[str, str] = {}
        self._data: list[str] = []

    def feed(self, chunk: bytes) -> Iterator[Message[str]]:
        """The messages that this chunk completes. One without data may still carry an id."""
        # Split as bytes: a chunk can end inside a character, and `str.splitlines` also splits at U+2028.
        *lines, self._rest = (self._rest + chunk).split(b"\n")
        for line in lines:
            text = line.removesuffix(b"\r").decode()
            name, _, value = text.partition(":")
            if not text:
                yield Message(self._fields.get("id"), self._fields.get("event", "message"), "\n".join(self._data))
                self._fields, self._data = {}, []
            elif name == "data":
                self._data.append(value.removeprefix(" "))
            else:
                self._fields[name] = value.removeprefix(" ")
