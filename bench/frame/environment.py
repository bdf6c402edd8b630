"""On what a run ran. A number without it means nothing."""

import datetime
import os
import platform
import subprocess
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The load average would count the previous run for minutes after it has ended.
SAMPLE_SECONDS = 2
BUSY_PERCENT_MAX = 10


def gather(data):
    data.mkdir(parents=True, exist_ok=True)
    before = Path("/proc/stat").read_text(encoding="utf-8")
    time.sleep(SAMPLE_SECONDS)
    busy = busy_percent(before, Path("/proc/stat").read_text(encoding="utf-8"))
    cores = len(os.sched_getaffinity(0))
    return {
        "started": datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="seconds"),
        "commit": commit(),
        "cpu_model": _field("/proc/cpuinfo", "model name") or platform.machine(),
        "cores": cores,
        "memory_bytes": os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"),
        "kernel": platform.release(),
        "file_system": file_system(Path("/proc/mounts").read_text(encoding="utf-8"), data.resolve()),
        "busy_percent": busy,
        "quiet": busy <= BUSY_PERCENT_MAX,
    }


def busy_percent(before: str, after: str) -> int:
    """The cores' share of time that was not idle between two readings of /proc/stat. Waiting for the disk counts as busy."""
    ticks = [int(new) - int(old) for old, new in zip(before.split()[1:9], after.split()[1:9])]
    return round(100 * (1 - ticks[3] / sum(ticks)))


def words(about):
    """The machine, for the head of a table."""
    return (f"{about['cpu_model']}, {about['cores']} cores, {about['memory_bytes'] / 2**30:.0f} GiB, Linux {about['kernel']}, "
            f"{about['file_system']}")


def commit():
    """Of the work tree; what is changed and not committed is said."""
    def git(*words):
        done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=False)
        return done.stdout.strip() if done.returncode == 0 else ""

    # Earlier results that are not committed yet change nothing of what is measured.
    changed = git("status", "--porcelain", "--", ".", ":!bench/results")
    return (git("rev-parse", "HEAD")[:10] or "unknown") + ("-changed" if changed else "")


def file_system(mounts, folder):
    """The type of what is mounted nearest above `folder`."""
    best = ("", "unknown")
    for line in mounts.splitlines():
        _, point, kind = line.split()[:3]
        if (folder == Path(point) or Path(point) in folder.parents) and len(point) >= len(best[0]):
            best = (point, kind)
    return best[1]


def _field(path, name):
    for line in Path(path).read_text(encoding="utf-8").splitlines():
        if line.startswith(name):
            return line.partition(":")[2].strip()
    return None
