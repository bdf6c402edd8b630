"""A topology's nodes and its gateway, started from their data directories and ended with SIGKILL."""

import os
import subprocess
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import ours

START_SECONDS_MAX = 300
QUIET = subprocess.DEVNULL


def audit(gateway: str, timeout: str, binary: Path | str = ours.BINARY) -> bool:
    """Whether the cluster answers in time and its books add up."""
    command = [str(binary), "audit", "--cluster", f"http://{gateway}", "--timeout", timeout]
    return subprocess.run(command, check=False, stdout=QUIET, stderr=QUIET).returncode == 0


@contextmanager
def started(topology: Path, data: Path, binary: Path | str = ours.BINARY) -> Iterator[tuple[float, int]]:
    """Starts them all, and waits for an audit to pass. Yields the seconds that took, and node 1's process id.

    Node 1 keeps its data in `data`, and the others beside it.
    """
    cluster = tomllib.loads(topology.read_text(encoding="utf-8"))
    address, begun = cluster["gateways"][0]["grpc"], time.monotonic()
    folders = {1: data} | {it["id"]: data.with_name(f"{data.name}-{it['id']}") for it in cluster["nodes"] if it["id"] != 1}
    nodes = [subprocess.Popen([binary, "node", "--topology", topology, "--id", str(number), "--data", folder], stdout=QUIET, stderr=QUIET)
             for number, folder in folders.items()]
    gateway = subprocess.Popen([binary, "gateway", "--topology", topology], stdout=QUIET, stderr=QUIET)
    try:
        while not audit(address, "500ms", binary):
            if any(node.poll() is not None for node in nodes) or time.monotonic() - begun > START_SECONDS_MAX:
                raise SystemExit("a node has ended or does not answer, or the books do not add up")
            time.sleep(0.1)
        yield time.monotonic() - begun, nodes[0].pid
    finally:
        for process in (*nodes, gateway):
            process.kill()
            process.wait()


def forget(folder: Path) -> None:
    """Evicts a folder's files from the page cache."""
    for path in filter(Path.is_file, folder.rglob("*")):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
