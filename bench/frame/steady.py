"""What a long run must hold, judged from its seconds and from what its nodes took meanwhile."""

import re
from statistics import mean, median

SECOND = re.compile(r" *(\d+) s +posted +(\d+)/s .* p50 +([\d.]+) ms +p99 +([\d.]+) ms")

LAST_TO_FIRST_MIN = 0.95
# Filters and indexes of volumes stay in memory, some bytes a transfer: nothing else may grow.
MEMORY_GROWTH_MAX = 1.25
DISK_BYTES_MAX = 300
MAX_TO_P99_MAX = 10


def parse_second(line):
    """A line that `paycore bench` prints each second; None for any other."""
    found = SECOND.match(line)
    return found and {"s": int(found[1]), "per_s": int(found[2]), "p50_ms": float(found[3]), "p99_ms": float(found[4])}


def minutes(seconds):
    """Whole minutes in numbers. Each second has `rss_bytes` and `disk_bytes` too, of the node that had most."""
    posted, result = 0, []
    for first in range(0, len(seconds) - 59, 60):
        some = seconds[first:first + 60]
        posted += sum(second["per_s"] for second in some)
        result.append({
            "per_s": mean(second["per_s"] for second in some),
            "p99_ms": median(second["p99_ms"] for second in some),
            "p99_ms_max": max(second["p99_ms"] for second in some),
            "rss_bytes": max(second["rss_bytes"] for second in some),
            "disk_per_transfer": some[-1]["disk_bytes"] / posted,
        })
    return result


def checks(each, summary):
    """What must hold, what was seen, and whether that is enough."""
    half, latency = len(each) // 2, summary["latency_us"]
    held = each[-1]["per_s"] / each[0]["per_s"]
    grown = max(minute["rss_bytes"] for minute in each[half:]) / max(minute["rss_bytes"] for minute in each[:half])
    disk = max(summary["disk_bytes"].values()) / summary["posted"]
    tail = latency["max"] / latency["p99"]
    return [
        (f"the last minute has {LAST_TO_FIRST_MIN:.0%} of the first", f"{held:.1%}", held >= LAST_TO_FIRST_MIN),
        (f"the second half takes {MEMORY_GROWTH_MAX} × the memory of the first at the most", f"{grown:.2f} ×",
         grown <= MEMORY_GROWTH_MAX),
        (f"{DISK_BYTES_MAX} bytes on the disk a transfer and replica at the most", f"{disk:.0f}", disk <= DISK_BYTES_MAX),
        (f"nobody waits more than {MAX_TO_P99_MAX} × p99",
         f"{tail:.1f} × ({latency['max'] / 1e3:,.0f} and {latency['p99'] / 1e3:,.0f} ms)", tail <= MAX_TO_P99_MAX),
    ]


def markdown(each, judged):
    """Both as tables."""
    lines = ["| minute | transfers/s | p99 of a second in ms, median | worst | memory in MB | disk in bytes a transfer |",
             "| ---: | ---: | ---: | ---: | ---: | ---: |"]
    lines += [f"| {number} | {minute['per_s']:,.0f} | {minute['p99_ms']:,.0f} | {minute['p99_ms_max']:,.0f} "
              f"| {minute['rss_bytes'] / 1e6:,.0f} | {minute['disk_per_transfer']:,.0f} |" for number, minute in enumerate(each, 1)]
    lines += ["", "| what must hold | seen | |", "| --- | ---: | --- |"]
    lines += [f"| {claim} | {seen} | {'holds' if holds else '**missed**'} |" for claim, seen, holds in judged]
    return "\n".join(lines) + "\n"
