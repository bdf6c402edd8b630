"""Our side: `paycore bench`, which starts its own nodes and gateway, and judges its own run."""

import json
import os
import re
import resource
import shutil
import subprocess
import time
from pathlib import Path

from . import proc, unchecked

ROOT = Path(__file__).resolve().parents[2]
BINARY = Path(os.environ.get("PAYCORE", ROOT / "target/dist/paycore"))
# An earlier release to compare with, if one is named.
RELEASED = os.environ.get("PAYCORE_RELEASED")
# What it says when the last outcome has come, and what follows is the verdict.
MEASURED = "reading the ledger's record"


class Unable(Exception):
    """This binary cannot do a row yet."""


def parse_flags(help_text):
    """The flags it knows, and the doors it offers."""
    doors = re.search(r"--door .*?Possible values:\n(.*?)(?:\n\n|\Z)", help_text, re.S)
    known = set(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", help_text, re.M))
    return known, set(re.findall(r"^ +- ([a-z]+)", doors[1], re.M)) if doors else set()


def arguments_for(arguments, binary=BINARY):
    """A row's arguments as this binary takes them. Raises Unable if it lacks the row's workload or one of its flags."""
    done = subprocess.run([binary, "bench", "--help"], capture_output=True, text=True, check=True)
    if f"- {arguments[0]}:" not in done.stdout:
        raise Unable(f"this paycore has no workload {arguments[0]}")
    known, doors = parse_flags(done.stdout)
    for name, value in zip(arguments, [*arguments[1:], ""]):
        if name.startswith("--") and name not in known:
            raise Unable(f"this paycore has no {name}")
        if name == "--door" and value not in doors:
            raise Unable(f"this paycore has no --door {value}")
    return arguments


def parse_summary(summary, counts_shares: bool = False):
    """A run of ours in the form that the peers' have too."""
    verdict = summary["verdict"]
    if not verdict["ok"]:
        raise RuntimeError(f"the verdict is not ok: {json.dumps(verdict)[:1000]}")
    if summary["sync"] != "fdatasync":
        raise RuntimeError(f"its nodes sync by {summary['sync']}")
    indexed = summary.get("history_indexed")
    is_rush = summary["workload"] in ("envelope-rush", "spring-festival")
    if indexed is not None and summary["workload"].startswith("transfer-") and indexed != 2 * summary["posted"]:
        raise RuntimeError(f"{summary['posted']} were posted, and {indexed} lines of statements are indexed")
    # Where hardly anybody gets a share, it is the answers that count.
    done = summary["posted"]
    if is_rush and not counts_shares and summary["attempts"] > 2 * done:
        done = summary["attempts"]
    # A run with a fault is compared by the requests that the fault did not delay.
    latency = summary.get("latency_us_calm", summary["latency_us"])
    checked = next((c["facts"] for c in verdict["checks"] if c["claim"].startswith("every acknowledged transfer")), None)
    return {
        "posted": done,
        "seconds": summary["duration_s"],
        "per_s": done / summary["duration_s"],
        "latency_us": {name: latency[name] for name in ("p50", "p99", "p999")},
        "cpu_s": summary["cpu_s"],
        "rss_bytes_max": summary["rss_bytes_max"],
        "stalls": summary.get("stalls"),
        "work": {name: summary.get(name) for name in ("envelopes_timed", "rejected", "views", "node_work", "loopback_bytes")},
        "settings": {name: summary[name] for name in
                     ("nodes", "shards", "batch", "connections", "inflight", "door", "keys", "accounts", "sync", "seed")}
                    | {name: summary.get(name) for name in ("groups", "node_threads", "gateway_threads")},
        "checks": {"claimed": summary["posted"], "rows": checked, "lost": verdict["lost"], "doubled": verdict["doubled"],
                   "imbalance": verdict["imbalance"]},
    }


def run(row, folder, seconds, binary=BINARY, is_checked: bool = True):
    """The row's work for `seconds`. It opens its accounts before the clock starts, and has no other warm-up.

    A run that is not checked ends with its load, before the verdict.
    """
    # Each connection is a file, at both ends.
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 65_536) if hard > 0 else 65_536, hard))
    folder = Path(folder)
    folder.parent.mkdir(parents=True, exist_ok=True)
    command = [str(binary), "bench", *row["ours"], "--duration", f"{seconds:g}s", "--out", str(folder)]
    watch = proc.Watch(folder.parent)
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    try:
        said, ended, history_files = [], None, None
        progress, outcome = unchecked.Progress(process.pid, seconds), None
        for line in process.stdout:
            said.append(line)
            if not is_checked:
                progress.read(line)
            if MEASURED in line:
                ended = time.monotonic()
                history_files = min(len(list(node.glob("*/vol-*"))) for node in folder.glob("data/n[0-9]*"))
                if not is_checked:
                    outcome = progress.outcome()
                    process.kill()
                    progress.until_stopped()
                    break
        process.stdout.close()
        code = process.wait()
        watch.stop()
        if code != 0 and not outcome:
            raise RuntimeError(f"paycore bench ended with {code}:\n{''.join(said[-20:])}")
        profile = json.loads((folder / "env.json").read_text(encoding="utf-8"))["profile"]
        if profile != "release":
            raise RuntimeError(f"{binary} is a {profile} build")
        outcome = outcome or parse_summary(json.loads((folder / "summary.json").read_text(encoding="utf-8")), "counts_shares" in row)
        outcome["written"] = None if ended is None else watch.between(ended - outcome["seconds"], ended)
        outcome["history_files"] = history_files
        outcome["command"] = " ".join(["paycore", "bench", *row["ours"], "--duration", f"{seconds:g}s"])
        return outcome
    finally:
        watch.stop()
        # Its nodes end with it.
        if process.poll() is None:
            process.kill()
            process.wait()
        shutil.rmtree(folder, ignore_errors=True)
