"""Measures a run from its progress lines, so that it can end before its verdict, which takes up to as long as the load."""
# mypy: allow-untyped-calls

import time
from dataclasses import dataclass, field
from pathlib import Path
from statistics import mean

from . import proc, steady

STOP_SECONDS_MAX = 30


def process_names(bench: int) -> dict[int, str]:
    """The processes of a run, by process id, with the names that its summary gives them."""
    names = {}
    for child in proc.children(bench):
        words = Path(f"/proc/{child}/cmdline").read_text(encoding="utf-8").split("\0")
        other = "bank" if words[1:2] == ["bank-sim"] else "backup" if words[1:3] == ["cluster", "backup"] else "gateway"
        names[child] = f"n{words[words.index('--id') + 1]}" if "--id" in words else other
    return names


def cpu_seconds(names: dict[int, str]) -> dict[str, float]:
    return {name: proc.parse_stat(Path(f"/proc/{pid}/stat").read_text(encoding="utf-8"))[1] for pid, name in names.items()}


def is_running(pid: int) -> bool:
    """A process that has ended and was not waited for has no command line."""
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except (FileNotFoundError, ProcessLookupError):
        return False


def outcome(rates: list[int], cpu_s: list[dict[str, float]]) -> dict[str, object]:
    """The figures of a run, from each second's rate and the CPU that was used up to its end. It has no latencies."""
    if len(rates) < 2 or not any(rates):
        raise RuntimeError("the run reported too little progress to be measured")
    # CPU is first read after one second.
    scale = len(rates) / (len(rates) - 1)
    return {"posted": sum(rates), "seconds": len(rates), "per_s": mean(rates), "latency_us": {}, "checks": None,
            "cpu_s": {name: (used - cpu_s[0][name]) * scale for name, used in cpu_s[-1].items()}}


@dataclass
class Progress:
    """Follows the output of one `paycore bench`, up to the end of its load."""

    bench: int
    seconds: float
    names: dict[int, str] = field(default_factory=dict)
    rates: list[int] = field(default_factory=list)
    cpu_s: list[dict[str, float]] = field(default_factory=list)

    def read(self, line: str) -> None:
        second = steady.parse_second(line)
        if second and second["s"] <= self.seconds:
            self.names = self.names or process_names(self.bench) | {self.bench: "bench"}
            self.rates.append(second["per_s"])
            self.cpu_s.append(cpu_seconds(self.names))

    def outcome(self) -> dict[str, object]:
        nodes = {name: proc.memory(pid)["most"] for pid, name in self.names.items() if name.startswith("n")}
        return outcome(self.rates, self.cpu_s) | {"rss_bytes_max": nodes}

    def until_stopped(self) -> None:
        """Waits for the nodes and the gateway, which end with the bench, so that they do not disturb the next run."""
        deadline = time.monotonic() + STOP_SECONDS_MAX
        while any(is_running(pid) for pid in self.names):
            if time.monotonic() > deadline:
                raise RuntimeError(f"the run's processes did not end within {STOP_SECONDS_MAX} s")
            time.sleep(0.1)
