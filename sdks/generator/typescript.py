"""The generated files of the TypeScript SDK."""

import json
import re
import subprocess
import textwrap
from pathlib import Path

from .api import NOTICE, Api, Method
from .catalogue import Catalogue

SCHEMAS = Path(__file__).resolve().parent.parent / "typescript" / "generate-schemas.mjs"

OPERATIONS = f"""// {NOTICE}
import type {{ Input }} from "../json.js";
import type {{ Message }} from "../sse.js";
import type {{ Options, StreamOptions, Transport, WriteOptions }} from "../transport.js";
import type {{ Schemas }} from "./schemas.js";

/** A method for each operation of the HTTP API. */
export class Operations {{
  readonly #transport: Transport;

  constructor(transport: Transport) {{
    this.#transport = transport;
  }}
"""


def files(api: Api, catalogue: Catalogue) -> dict[str, str]:
    """The text of each file, by its path below sdks/."""
    document = json.dumps(api.types_document())
    schemas = subprocess.run(["node", SCHEMAS], input=document, stdout=subprocess.PIPE, text=True, check=True).stdout
    codes = textwrap.fill(" ".join(f'"{code}",' for code in catalogue.rejections), 118)
    routes = "".join(f'  "{route}",\n' for route in catalogue.paying_routes)
    errors = [f'  {_comment(text)}\n  {code}: "{code}",\n' for code, text in catalogue.advice.items()]
    events = [f'  {name}: "{value}",\n' for name, value in catalogue.event_types.items()]
    return {
        "typescript/src/generated/schemas.ts": f"// {NOTICE}\n{schemas}",
        "typescript/src/generated/operations.ts": OPERATIONS + "".join(map(_method, api.methods)) + "}\n",
        "typescript/src/generated/catalogue.ts": (
            f"// {NOTICE}\n\n/** The codes that are final for an idempotency key. */\n"
            f"export const REJECTIONS: ReadonlySet<string> = new Set([\n{textwrap.indent(codes, '  ')}\n]);\n"
            "\n/** The routes that move money again under each new key. Every id is written as `{id}`. */\n"
            f"export const PAYING_ROUTES: ReadonlySet<string> = new Set([\n{routes}]);\n"
            + _constants("ErrorCode", "`CallError.code`", errors)
            + _constants("EventType", "an event's `type`", events)
        ),
    }


def _constants(name: str, field: str, members: list[str]) -> str:
    return (
        f"\n/** The values of {field}. A later release may add others. */\n"
        f"export const {name} = {{\n{''.join(members)}}} as const;\n"
        f"export type {name} = (typeof {name})[keyof typeof {name}];\n"
    )


def _comment(text: str) -> str:
    return "/** " + text.replace("*/", "*\\/") + " */"


def _method(method: Method) -> str:
    ids = [_camel_case(name) for name in method.ids]
    parameters = [_camel_case(name) + (' = ""' if method.is_optional(name) else ": string") for name in method.ids]
    request = [f'method: "{method.verb}"', f'route: "{method.route}"', f'safety: "{method.safety}"']
    if ids:
        request.append(f"ids: [{', '.join(ids)}]")
    for argument in method.arguments:
        parameters.append(
            f'{argument.name}: Input<Schemas["{argument.schema}"]>' + ("" if argument.is_required else " = {}")
        )
        request.append(argument.name)

    is_stream = method.kind == "stream"
    options = "StreamOptions" if is_stream else "WriteOptions" if method.safety == "keyed" else "Options"
    parameters.append(f"options?: {options}")
    resumes = f", {json.dumps(method.resumes)}" if is_stream else ""
    result = " | ".join(f'Schemas["{name}"]' for name in method.results) or "unknown"
    returned = {
        "json": f"Promise<{result}>",
        "download": "Promise<Uint8Array>",
        "rows": f"AsyncGenerator<{result}, void>",
        "stream": f"AsyncGenerator<Message<{result}>, void>",
    }[method.kind]
    summary = _comment(f"{method.summary}.")
    if method.kind in ("rows", "stream"):
        summary = re.sub(r"`list_\w+`", lambda name: _camel_case(name[0]), summary)
    return (
        f"\n  {summary}\n"
        f"  {_camel_case(method.name)}({', '.join(parameters)}): {returned} {{\n"
        f"    return this.#transport.{method.kind}({{ {', '.join(request)} }}, options{resumes});\n"
        "  }\n"
    )


def _camel_case(name: str) -> str:
    return re.sub(r"_(\w)", lambda initial: initial[1].upper(), name)
