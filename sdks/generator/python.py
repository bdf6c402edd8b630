"""The generated files of the Python SDK."""

import json
import keyword
import subprocess
import sys
import textwrap

from .api import NOTICE, Api, Method
from .catalogue import Catalogue

# A later target makes each alias a `type` statement, which breaks callers that list its values with `typing.get_args`.
MODELS = (
    "--input-file-type openapi --output-model-type typing.TypedDict --target-python-version 3.11"
    " --enum-field-as-literal all --no-use-closed-typed-dict --strict-nullable --use-double-quotes --formatters builtin"
    " --use-schema-description --use-field-description --use-single-line-docstring"
)

OPERATIONS = '''# {notice}
# mypy: disable-error-code="no-any-return"
from collections.abc import {prefix}Generator, {prefix}Iterator
from typing import Any, Unpack

from . import models as m
from ._call import Options, StreamOptions, WriteOptions
from ._request import Request
from ._sse import Message
from .{transport} import {prefix}Transport


class {prefix}Operations:
    """A method for each operation of the HTTP API."""

    def __init__(self, transport: {prefix}Transport) -> None:
        self._transport = transport
'''

CATALOGUE = '''# {notice}
from enum import StrEnum


class ErrorCode(StrEnum):
    """The values of `CallError.code`. A later release may add others."""

{codes}

class EventType(StrEnum):
    """The values of an event's `type`. A later release may add others."""

{types}

# The codes that are final for an idempotency key.
REJECTIONS = frozenset({{
{rejections}
}})

# The routes that move money again under each new key. Every id is written as `{{id}}`.
PAYING_ROUTES = frozenset({{
{paying_routes}}})
'''


def files(api: Api, catalogue: Catalogue) -> dict[str, str]:
    """The text of each file, by its path below sdks/."""
    return {
        "python/src/paycore/models.py": _models(api),
        "python/src/paycore/_operations.py": _operations(api, is_async=False),
        "python/src/paycore/_async_operations.py": _operations(api, is_async=True),
        "python/src/paycore/_catalogue.py": _catalogue(catalogue),
    }


def _catalogue(catalogue: Catalogue) -> str:
    rejections = textwrap.fill(" ".join(f'"{code}",' for code in catalogue.rejections), 116)
    return CATALOGUE.format(
        notice=NOTICE,
        codes="".join(f'    {code} = "{code}"\n    {_docstring(text)}\n' for code, text in catalogue.advice.items()),
        types="".join(f'    {name} = "{value}"\n' for name, value in catalogue.event_types.items()),
        paying_routes="".join(f'    "{route}",\n' for route in catalogue.paying_routes),
        rejections=textwrap.indent(rejections, "    "),
    )


def _operations(api: Api, is_async: bool) -> str:
    prefix, transport = ("Async", "_async_transport") if is_async else ("", "_transport")
    header = OPERATIONS.format(notice=NOTICE, prefix=prefix, transport=transport)
    methods = "".join(_method(method, is_async) for method in api.methods)
    # What the methods do not use must not be imported.
    return (header if "[Any]" in methods else header.replace("Any, ", "")) + methods


def _models(api: Api) -> str:
    command = [sys.executable, "-m", "datamodel_code_generator", *MODELS.split(), "--custom-file-header", f"# {NOTICE}"]
    document = json.dumps(api.types_document())
    return subprocess.run(command, input=document, stdout=subprocess.PIPE, text=True, check=True).stdout.rstrip() + "\n"


def _method(method: Method, is_async: bool) -> str:
    ids = [_identifier(name) for name in method.ids]
    parameters = ["self", *(f"{name}: str" + (' = ""' if method.is_optional(name) else "") for name in ids)]
    request = [f'"{method.verb}"', f'"{method.route}"', f'"{method.safety}"']
    if ids:
        request.append(f"[{', '.join(ids)}]")
    for argument in method.arguments:
        name = argument.name
        parameters.append(f"{name}: m.{argument.schema}" + ("" if argument.is_required else " | None = None"))
        request.append(f"{name}={name}" + (" or {}" if name == "body" and not argument.is_required else ""))

    is_stream = method.kind == "stream"
    options = "StreamOptions" if is_stream else "WriteOptions" if method.safety == "keyed" else "Options"
    resumes = f", resumes={method.resumes}" if is_stream else ""
    result = " | ".join(f"m.{name}" for name in method.results) or "Any"
    message = f"Message[{result}]"
    returned = {
        "json": result,
        "download": "bytes",
        "rows": f"AsyncIterator[{result}]" if is_async else f"Iterator[{result}]",
        "stream": f"AsyncGenerator[{message}, None]" if is_async else f"Generator[{message}, None, None]",
    }[method.kind]
    define, wait = ("async def", "await ") if is_async and method.kind in ("json", "download") else ("def", "")
    parameters.append(f"**options: Unpack[{options}]")
    signature = f"{define} {_identifier(method.name)}({', '.join(parameters)}) -> {returned}:"
    return (
        f"\n    {signature}\n"
        f"        {_docstring(method.summary + '.')}\n"
        f"        return {wait}self._transport.{method.kind}(Request({', '.join(request)}), options{resumes})\n"
    )


def _docstring(text: str) -> str:
    return f'""{json.dumps(text, ensure_ascii=False)}""'


def _identifier(name: str) -> str:
    return f"{name}_" if keyword.iskeyword(name) or name in ("body", "query", "options", "close", "m") else name
