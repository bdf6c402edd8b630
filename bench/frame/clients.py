"""Connections to a gateway on loopback, with one call at a time on each."""

import asyncio
import json
from typing import Any

ATTEMPTS_MAX = 60

# HTTP/2's frame types and flags, and the bounds that every server accepts.
DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM = ACK = 1
END_HEADERS = 4
FRAME_BYTES_MAX = 16_384
WINDOW = 1 << 30


class Refused(Exception):
    """A call has failed for good."""


class Connection:
    """Reconnects when the gateway asks for that."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    def close(self) -> None:
        if self.streams:
            self.streams[1].close()
        self.streams = None


class Http(Connection):
    async def exchange(self, request: str) -> tuple[int, bytes]:
        reader, writer = self.streams = self.streams or await asyncio.open_connection("127.0.0.1", self.port)
        writer.write(request.encode())
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        body = await reader.readexactly(int(head.split(b"content-length:")[1].split()[0]))
        if b"connection: close" in head:
            self.close()
        return int(head.split()[1]), body

    async def call(self, request: str) -> Any:
        """Returns the answer's JSON. Retries what may be retried."""
        for _ in range(ATTEMPTS_MAX):
            status, body = await self.exchange(request)
            answer = json.loads(body)
            if status < 300:
                return answer
            if not answer.get("retryable"):
                break
            await asyncio.sleep(1)
        raise Refused(f"{request.split()[1]}: {answer}")


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


class Grpc(Connection):
    """As much of HTTP/2 as a unary call needs, because Python has none. It decodes no header: an error is an answer without a message."""

    stream = 1

    async def connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        stream_window = (4).to_bytes(2) + WINDOW.to_bytes(4)
        writer.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, stream_window) + frame(WINDOW_UPDATE, 0, 0, WINDOW.to_bytes(4)))
        self.stream, self.path = 1, ""
        return reader, writer

    def headers(self, path: str) -> bytes:
        """Like a usual client, it names the fields of its last call by their indexes in the server's table."""
        fields = {":method": "POST", ":scheme": "http", ":authority": "127.0.0.1", ":path": path, "content-type": "application/grpc", "te": "trailers"}
        if path == self.path:
            return bytes(0x80 | 62 + age for age in reversed(range(len(fields))))
        self.path = path
        return b"".join(b"\x40" + b"".join(bytes([len(text)]) + text.encode() for text in pair) for pair in fields.items())

    async def call(self, path: str, message: bytes) -> bytes:
        """Returns the answer's message. The request must fit the first window of 64 KiB, and all answers together `WINDOW`."""
        reader, writer = self.streams = self.streams or await self.connect()
        stream, self.stream = self.stream, self.stream + 2
        body = b"\0" + len(message).to_bytes(4) + message
        frames = (frame(DATA, END_STREAM * (at + FRAME_BYTES_MAX >= len(body)), stream, body[at:at + FRAME_BYTES_MAX])
                  for at in range(0, len(body), FRAME_BYTES_MAX))
        writer.write(frame(HEADERS, END_HEADERS, stream, self.headers(path)) + b"".join(frames))
        answer = b""
        while True:
            head = await reader.readexactly(9)
            kind, flags, payload = head[3], head[4], await reader.readexactly(int.from_bytes(head[:3]))
            if kind in (SETTINGS, PING) and not flags & ACK:
                writer.write(frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind == GO_AWAY:
                self.close()
                break
            elif int.from_bytes(head[5:]) == stream:
                answer += payload if kind == DATA else b""
                if kind == RESET or kind in (DATA, HEADERS) and flags & END_STREAM:
                    break
        if not answer:
            raise Refused(f"{path} has failed")
        return answer[5:]
