"""The generated files of the Python SDK."""

import json
import keyword
import subprocess
import sys
import textwrap

from .api import NOTICE, Api, Method

MODELS = (
    "--input-file-type openapi --output-model-type typing.TypedDict --target-python-version 3.11"
    " --enum-field-as-literal all --no-use-closed-typed-dict --strict-nullable --use-double-quotes --formatters builtin"
)

OPERATIONS = f'''# {NOTICE}
# mypy: disable-error-code="no-any-return"
from collections.abc import Generator, Iterator
from typing import Any, Unpack

from . import models as m
from ._request import Request
from ._sse import Message
from ._transport import Options, StreamOptions, Transport, WriteOptions


class Operations:
    """A method for each operation of the HTTP API."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
'''


def files(api: Api, rejections: list[str]) -> dict[str, str]:
    """The text of each file, by its path below sdks/."""
    codes = textwrap.fill(" ".join(f'"{code}",' for code in rejections), 116)
    methods = "".join(_method(method) for method in api.methods)
    # What the methods do not use must not be imported.
    header = OPERATIONS if "[Any]" in methods else OPERATIONS.replace("Any, ", "")
    return {
        "python/src/paycore/models.py": _models(api),
        "python/src/paycore/_operations.py": header + methods,
        "python/src/paycore/_catalogue.py": (
            f"# {NOTICE}\n\n# The codes that are final for an idempotency key.\n"
            f"REJECTIONS = frozenset({{\n{textwrap.indent(codes, '    ')}\n}})\n"
        ),
    }


def _models(api: Api) -> str:
    command = [sys.executable, "-m", "datamodel_code_generator", *MODELS.split(), "--custom-file-header", f"# {NOTICE}"]
    document = json.dumps(api.types_document())
    return subprocess.run(command, input=document, stdout=subprocess.PIPE, text=True, check=True).stdout.rstrip() + "\n"


def _method(method: Method) -> str:
    ids = [_identifier(name) for name in method.ids]
    parameters = ["self", *(f"{name}: str" for name in ids)]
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
    returned = {
        "json": result,
        "download": "bytes",
        "rows": f"Iterator[{result}]",
        "stream": f"Generator[Message[{result}], None, None]",
    }[method.kind]
    summary = method.summary.replace("\\", "\\\\").replace('"""', "'''")
    return (
        f"\n    def {_identifier(method.name)}({', '.join(parameters)}, **options: Unpack[{options}]) -> {returned}:\n"
        f'        """{summary}."""\n'
        f"        return self._transport.{method.kind}(Request({', '.join(request)}), options{resumes})\n"
    )


def _identifier(name: str) -> str:
    return f"{name}_" if keyword.iskeyword(name) or name in ("body", "query", "options", "close", "m") else name
