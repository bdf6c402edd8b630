"""Measures what one node keeps on disk after a load. The node is killed before the verdict, and audited after a restart."""
# mypy: allow-untyped-calls

import math
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

from . import ours, proc, unchecked
from .node import started


def load(binary: Path | str, arguments: list[str], folder: Path) -> tuple[int, unchecked.Progress]:
    """Runs the load to its end, and returns the node's peak memory in bytes and the progress."""
    command = [binary, "bench", *ours.arguments_for(arguments, binary), "--out", folder]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as bench:
        said, progress = "", unchecked.Progress(bench.pid, math.inf)
        try:
            for said in bench.stdout or ():
                progress.read(said)
                if ours.MEASURED in said:
                    names = unchecked.process_names(bench.pid)
                    peak = max(int(proc.memory(pid)["most"]) for pid, name in names.items() if name.startswith("n"))
                    bench.kill()
                    unchecked.Progress(bench.pid, 0, names).until_stopped()
                    return peak, progress
        finally:
            # Its node is killed with it.
            bench.kill()
    raise SystemExit(f"the load did not finish: {said.strip()}")


def settled_bytes(binary: Path | str, folder: Path, seconds: int) -> int:
    """What the node keeps once its history is written out."""
    topology, data = folder / "cluster.toml", folder / "data/n1"
    text = topology.read_text(encoding="utf-8")
    topology.write_text(text.replace("[store]\n", "[store]\ncheckpoint_behind_bytes = 1\n"), encoding="utf-8")
    with started(topology, data, binary):
        time.sleep(seconds)
        return int(proc.bytes_under(data))


def run(words: list[str], folder: Path, seconds: int, binary: Path | str) -> dict[str, Any]:
    """Runs a row with --count. `history` is the bytes of history files for each request, `seconds` after the restart."""
    try:
        _, progress = load(binary, words, folder)
        settled_bytes(binary, folder, seconds)
        history = sum(file.stat().st_size for file in folder.glob("data/n1/*/vol-*"))
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return unchecked.outcome(progress.rates, progress.cpu_s) | {"written": None, "history": history / int(words[words.index("--count") + 1])}
