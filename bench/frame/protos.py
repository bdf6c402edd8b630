"""The public API as its proto files describe it, so that one request can be sent over HTTP and over gRPC.

A request is a dict with the names and values of HTTP's JSON, and with its key in `idempotency_key`.
"""

import json
import re
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

type Request = dict[str, Any]

FOLDER = Path(__file__).resolve().parents[2] / "crates/wire/proto/paycore/v1"
SOURCE = re.sub(r"^\s*//.*\n", "", "".join(path.read_text(encoding="utf-8") for path in sorted(FOLDER.glob("*.proto"))), flags=re.MULTILINE)
TIME, DURATION = "google.protobuf.Timestamp", "google.protobuf.Duration"


@dataclass(frozen=True)
class Method:
    service: str
    request: str
    # `get` or `post`, and the path. Both are empty if HTTP has no route.
    verb: str
    route: str


def blocks(keyword: str) -> dict[str, str]:
    return dict(re.findall(rf"^{keyword} (\w+) \{{(\}}|.*?^\}})", SOURCE, re.MULTILINE | re.DOTALL))


def read_methods() -> dict[str, Method]:
    methods = {}
    for service, body in blocks("service").items():
        for name, request, options in re.findall(r"rpc (\w+)\((?:stream )?(\w+)\)(.*?)(?=rpc |\Z)", body, re.DOTALL):
            route = re.search(r'\b(get|post)(?::| =) "(/v1/.*?)"', options)
            methods[name] = Method(service, request, route[1] if route else "", route[2] if route else "")
    return methods


def read_fields(body: str) -> dict[str, tuple[int, str]]:
    """Each field's number and type, by its JSON name."""
    fields = {}
    for kind, name, number, options in re.findall(r"(map<.*?>|[\w.]+) (\w+) = (\d+)( \[.*?\])?;$", body, re.MULTILINE | re.DOTALL):
        renamed = re.search(r'\bname(?::| =) "(\w+)"', options)
        usual = f"{name}_ms" if kind == DURATION else "limit" if name == "page_size" else name
        fields[renamed[1] if renamed else usual] = int(number), kind
    return fields


METHODS = read_methods()
MESSAGES = {name: read_fields(body) for name, body in blocks("message").items()}
ENUMS = {name: dict(re.findall(r"(\w+) = (\d+)", body)) for name, body in blocks("enum").items()}


def varint(number: int) -> bytes:
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*encoded, number])


def field(number: int, value: int | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def encode_values(kind: str, value: Any) -> list[int | bytes]:
    """What a field's value is on the wire. A list or a map has several."""
    if isinstance(value, list):
        return [it for item in value for it in encode_values(kind, item)]
    if kind.startswith("map<"):
        return [field(1, key.encode()) + field(2, text.encode()) for key, text in value.items()]
    if kind in (TIME, DURATION):
        ms = int(datetime.fromisoformat(value).timestamp() * 1000) if kind == TIME else value
        return [field(1, ms // 1000) + field(2, ms % 1000 * 1_000_000)]
    if kind in ENUMS:
        prefix = re.sub(r"(?<=.)([A-Z])", r"_\1", kind)
        return [int(ENUMS[kind][f"{prefix}_{value}".upper()])]
    if kind in MESSAGES:
        return [encode(kind, value)]
    return [value.encode() if isinstance(value, str) else int(value)]


def batched_call(operation: str, request: Request) -> bytes:
    """A batch carries the calls that have no field of their own by their methods' paths."""
    path, message = grpc(operation.title().replace("_", ""), request)
    return field(MESSAGES["Request"]["call"][0], field(1, path.encode()) + field(2, message))


def encode(message: str, request: Request) -> bytes:
    fields = MESSAGES[message]
    if message == "Request" and request.keys().isdisjoint(fields):
        return batched_call(*next(iter(request.items())))
    return b"".join(field(fields[name][0], it) for name, value in request.items() for it in encode_values(fields[name][1], value))


def grpc(name: str, request: Request) -> tuple[str, bytes]:
    """A call's path and message."""
    method = METHODS[name]
    return f"/paycore.v1.{method.service}/{name}", encode(method.request, request)


def parameters(request: Request) -> dict[str, str]:
    """A request as a query."""
    query: dict[str, str] = {}
    for name, value in request.items():
        if name == "query":
            query |= parameters(value)
        elif isinstance(value, dict):
            query |= {f"{name}[{key}]": text for key, text in value.items()}
        else:
            query[name.removesuffix("_time")] = value if isinstance(value, str) else json.dumps(value)
    return query


def batch_item(operation: str, fields: Request) -> Request:
    """Over HTTP, a batch has each key and each name beside its request."""
    return {beside: fields.pop(beside) for beside in ("idempotency_key", "name") if beside in fields} | {operation: fields}


def http(name: str, request: Request, headers: str = "") -> str:
    """A call as an HTTP request. Each of the further headers ends with its line break."""
    method, rest = METHODS[name], dict(request)
    path = re.sub(r"\{(\w+).*?\}", lambda part: rest.pop(part[1]), method.route)
    if method.verb == "get":
        return f"GET {path}{'?' if rest else ''}{urlencode(parameters(rest))} HTTP/1.1\r\nHost: 127.0.0.1\r\n{headers}\r\n"
    if key := rest.pop("idempotency_key", None):
        headers += f"Idempotency-Key: {key}\r\n"
    if name == "SubmitBatch":
        rest["requests"] = [batch_item(operation, dict(fields)) for item in rest["requests"] for operation, fields in item.items()]
    body = json.dumps(rest)
    return f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{headers}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"
