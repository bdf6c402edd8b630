"""What a long run must hold, judged from its seconds and from what its nodes took meanwhile."""

import re
from statistics import mean, median

SECOND = re.compile(r" *(\d+) s +posted +(\d+)/s .* p50 +([\d.]+) ms +p99 +([\d.]+) ms")

# The last minute is compared with the second, because memory still fills in the first.
RATE_KEPT_MIN = 0.95
P99_GROWTH_MAX = 1.5
# The filters of keys and the volumes' cache grow to their bounds: nothing else may grow.
MEMORY_GROWTH_MAX = 1.25
DISK_BYTES_MAX = 300
WAIT_US_MAX = 500_000
# The causes of a stall that lie with the disk or the operating system.
OUTSIDE_CAUSES = ("sync", "scheduler")


def parse_second(line):
    """A line that `paycore bench` prints each second; None for any other."""
    found = SECOND.match(line)
    return found and {"s": int(found[1]), "per_s": int(found[2]), "p50_ms": float(found[3]), "p99_ms": float(found[4])}


def minutes(seconds):
    """Whole minutes in numbers.

    Each second has `rss_bytes` and `disk_bytes` too, of the node that had most, and the machine's `ticks` and `slowness`.
    """
    posted, result = 0, []
    for first in range(0, len(seconds) - 59, 60):
        some = seconds[first:first + 60]
        posted += sum(second["per_s"] for second in some)
        stolen, ticks = (last - first for first, last in zip(some[0]["ticks"], some[-1]["ticks"], strict=True))
        result.append({
            "stolen": stolen / ticks,
            "speed": 1 / mean(second["slowness"] for second in some),
            "speed_min": 1 / max(mean(second["slowness"] for second in some[at:at + 10]) for at in range(0, 60, 10)),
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
    held, slower = (each[-1][figure] / each[1][figure] for figure in ("per_s", "p99_ms"))
    grown = max(minute["rss_bytes"] for minute in each[half:]) / max(minute["rss_bytes"] for minute in each[:half])
    disk = max(summary["disk_bytes"].values()) / summary["posted"]
    own = [stall["name"] for stall in summary.get("stalls", [])
           if stall["name"] not in OUTSIDE_CAUSES and (stall["p99_within_us"] or float("inf")) > WAIT_US_MAX]
    # A claim also stores an event, so the bound on disk is only for transfers.
    bounded = [(f"{DISK_BYTES_MAX} bytes on the disk a transfer and replica at the most", f"{disk:.0f}", disk <= DISK_BYTES_MAX)]
    return [
        (f"the last minute has {RATE_KEPT_MIN:.0%} of the second's rate", f"{held:.1%}", held >= RATE_KEPT_MIN),
        (f"the last minute has at most {P99_GROWTH_MAX} × the second's p99", f"{slower:.2f} ×", slower <= P99_GROWTH_MAX),
        (f"the second half takes {MEMORY_GROWTH_MAX} × the memory of the first at the most", f"{grown:.2f} ×",
         grown <= MEMORY_GROWTH_MAX),
        *(bounded if summary["workload"].startswith("transfer-") else []),
        (f"p99 is at most {WAIT_US_MAX // 1000} ms", f"{latency['p99'] / 1e3:,.0f} ms", latency["p99"] <= WAIT_US_MAX),
        (f"no node stalls itself for more than {WAIT_US_MAX // 1000} ms", ", ".join(own) or "none", not own),
    ]


def markdown(each, judged):
    """Both as tables."""
    lines = ["| minute | transfers/s | p99 of a second in ms, median | worst | memory in MB | disk in bytes a transfer | CPU taken by the host "
             "| speed of memory | in its slowest 10 s |",
             "| ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |"]
    lines += [f"| {number} | {minute['per_s']:,.0f} | {minute['p99_ms']:,.0f} | {minute['p99_ms_max']:,.0f} "
              f"| {minute['rss_bytes'] / 1e6:,.0f} | {minute['disk_per_transfer']:,.0f} | {minute['stolen']:.1%} | {minute['speed']:.0%} "
              f"| {minute['speed_min']:.0%} |"
              for number, minute in enumerate(each, 1)]
    lines += ["", "| what must hold | seen | |", "| --- | ---: | --- |"]
    lines += [f"| {claim} | {seen} | {'holds' if holds else '**missed**'} |" for claim, seen, holds in judged]
    return "\n".join(lines) + "\n"
