"""Writes the generated files, or checks that they are current."""

import argparse
import json
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from harness.cluster import BINARY, Cluster

from . import python, typescript
from .api import Api
from .catalogue import read_catalogue

SDKS = Path(__file__).resolve().parent.parent
EVENT_TYPES = SDKS.parent / "crates/wire/src/convert/event_types.rs"
CALLS = SDKS.parent / "docs/reference/calls.md"
PAYING_METHODS = SDKS.parent / "crates/wire/proto/paying_methods.txt"


def main() -> int:
    parser = argparse.ArgumentParser(prog="sdks/generate", description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a file is stale")
    check = parser.parse_args().check

    with Cluster(nodes=1, gateways=1) as cluster:
        api = Api(json.load(urllib.request.urlopen(f"{cluster.urls[0]}/openapi.json", timeout=30)))
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run([BINARY, "reference", "--quiet", "--out", directory], check=True, stdout=subprocess.DEVNULL)
        errors = Path(directory, "errors.md").read_text()
    catalogue = read_catalogue(errors, EVENT_TYPES.read_text(), CALLS.read_text(), PAYING_METHODS.read_text())

    files = python.files(api, catalogue) | typescript.files(api, catalogue)
    # A package takes files only from its own folder, and npm skips links.
    files |= dict.fromkeys(["python/LICENSE", "typescript/LICENSE"], (SDKS.parent / "LICENSE").read_text())
    stale = [name for name, text in files.items() if not (SDKS / name).exists() or (SDKS / name).read_text() != text]
    for name in stale:
        if check:
            print(f"sdks/{name} is stale; run sdks/generate", file=sys.stderr)
        else:
            (SDKS / name).write_text(files[name])
            print(f"wrote sdks/{name}")
    return 1 if check and stale else 0


sys.exit(main())
