"""One node and its gateway, started from a data directory and ended with SIGKILL."""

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
    """Starts both, and waits for an audit to pass. Yields the seconds that took, and the node's process id."""
    address = tomllib.loads(topology.read_text(encoding="utf-8"))["gateways"][0]["grpc"]
    begun = time.monotonic()
    node = subprocess.Popen([binary, "node", "--topology", topology, "--id", "1", "--data", data], stdout=QUIET, stderr=QUIET)
    gateway = subprocess.Popen([binary, "gateway", "--topology", topology], stdout=QUIET, stderr=QUIET)
    try:
        while not audit(address, "500ms", binary):
            if node.poll() is not None or time.monotonic() - begun > START_SECONDS_MAX:
                raise SystemExit("the node has ended, does not answer, or its books do not add up")
            time.sleep(0.1)
        yield time.monotonic() - begun, node.pid
    finally:
        for process in (node, gateway):
            process.kill()
            process.wait()


def forget(folder: Path) -> None:
    """Evicts a folder's files from the page cache."""
    for path in filter(Path.is_file, folder.rglob("*")):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
