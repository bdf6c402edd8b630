"""The table: for each row ours and each peer, as min / median / max of the runs, and the ratios."""

from collections import Counter
from statistics import median

from . import environment

# A rate can depend on the length of its run, so the table names the runs that differ by more than this.
LENGTH_TOLERANCE = 0.1
# The processes of a run that a deployment's nodes and gateways do not pay for.
NOT_SERVERS = ("bench", "client", "bank", "backup")


def spread(values):
    """Least, middle and greatest; None where nothing is known."""
    known = [value for value in values if value is not None]
    return {"min": min(known), "median": median(known), "max": max(known)} if known else None


def servers_cpu(run: dict) -> float:
    """CPU seconds for each transfer, of the nodes and the gateway, or of a peer's server."""
    return sum(used for name, used in run["cpu_s"].items() if name not in NOT_SERVERS) / run["posted"]


def digest(runs):
    """One side's runs in numbers."""
    processes = sorted({name for run in runs for name in run["cpu_s"]})
    return {
        "runs": len(runs),
        "per_s": spread([run["per_s"] for run in runs]),
        "cpu_us": {
            name: spread([run["cpu_s"].get(name, 0) * 1e6 / run["posted"] for run in runs]) for name in processes
        } | {"all": spread([sum(run["cpu_s"].values()) * 1e6 / run["posted"] for run in runs])},
        "written": spread([None if run["written"] is None else run["written"] / run["posted"] for run in runs]),
        "history": spread([run.get("history") for run in runs]),
        "latency_us": {at: spread([run["latency_us"].get(at) for run in runs]) for at in ("p50", "p99", "p999")},
    }


def summarise(rows):
    """Adds to each row what its runs come to, and the ratios: to each peer, and to the row of ours it is held against."""
    for row in rows:
        row["digest"] = {who: digest(runs) for who, runs in row["runs"].items() if runs}
    ours = {row["name"]: row["runs"].get("ours", []) for row in rows}
    for row in rows:
        mine, figure = ours[row["name"]], row.get("figure", "per_s")
        row["ratios"] = {who: ratio(mine, runs, figure) for who, runs in row["runs"].items() if who != "ours"}
        row["to_base"] = ratio(mine, ours.get(row.get("base"), []), figure)
    return rows


def ratio(mine, others, figure):
    """The ratios of runs from the same round: of the rate or a latency, and of the CPU per transfer. None without a pair."""
    pairs = [(one, other) for one in mine for other in others if one["round"] == other["round"]]
    if not pairs:
        return None

    def each(measure):
        return spread([measure(one) / measure(other) for one, other in pairs if measure(other)])

    return {
        "figure": figure,
        "times": each(lambda run: run[figure] if figure in run else run["latency_us"][figure]),
        "cpu": each(lambda run: sum(run["cpu_s"].values()) / run["posted"]),
        "servers_cpu": each(servers_cpu),
    }


def number(value):
    """Three digits that count, with separators; whole above a hundred."""
    if value is None:
        return "–"
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def three(values, scale=1.0):
    if values is None:
        return "–"
    return " / ".join(number(values[at] * scale) for at in ("min", "median", "max"))


def middle(values, scale=1.0):
    return "–" if values is None else number(values["median"] * scale)


def held_against(held, what=""):
    """A ratio in words: its median and range, then the CPU of each transfer."""
    if not held or not held["times"]:
        return ""
    cpu = "" if held["cpu"] is None else f", CPU {held['cpu']['median']:.2f} ×"
    if held["servers_cpu"] not in (None, held["cpu"]):
        cpu += f", servers' CPU {held['servers_cpu']['median']:.2f} ×"
    figure, times = "" if held["figure"] == "per_s" else f"{held['figure']} ", held["times"]
    return f"{figure}{times['median']:.2f} ×{what} ({times['min']:.2f} to {times['max']:.2f}){cpu}"


def row_lines(row, names):
    """A row of the report for each side."""
    for index, (who, side) in enumerate(row["digest"].items()):
        latency = " / ".join(middle(side["latency_us"][at], 1e-3) for at in ("p50", "p99", "p999"))
        cpu = ", ".join(
            f"{name} {middle(value)}" for name, value in side["cpu_us"].items() if name != "all" and len(side["cpu_us"]) > 2
        )
        times = held_against(row["to_base"], f" {row.get('base')}") if who == "ours" else held_against(row["ratios"].get(who))
        total = middle(side["cpu_us"]["all"])
        size = f"{middle(side['history'])} of history" if side["history"] else middle(side["written"])
        yield (f"| {'' if index else row['title']} | {f'**{names[who]}**' if who == 'ours' else names.get(who, who)} "
               f"| {three(side['per_s'])} | {times} | {total}{f' ({cpu})' if cpu else ''} "
               f"| {size} | {latency} |")


def markdown(result):
    """`table.md`."""
    about = result["environment"]
    lines = [
        f"# {about['started'][:10]}, commit {about['commit']}",
        "",
        f"{environment.words(about)}. Before the run, the cores were {about['busy_percent']}% busy. "
        f"{result['rounds']} rounds of {result['seconds']:g} s each, in turn. Every commit is synced.",
        "",
        "The ratio is ours to the other side's, or to another row of ours, as the median and range of the rounds' ratios: transfers "
        "a second (more is better) or p99 or bytes of history where it says so, and CPU for each (less is better). "
        "Servers' CPU leaves out the load generator, the simulated bank and the backup. CPU is user and system "
        "time of every process, in µs a transfer; bytes are the whole disk's, a transfer; latency is p50 / p99 / p99.9 in ms, "
        "of a request: of a batch where transfers go in batches.",
        "",
    ]
    if about.get("quiet") is False:
        lines += ["**The machine was busy when this began: these figures check the scripts and claim nothing.**", ""]
    lines += [
        "| work | who | transfers/s, min / median / max | ratio | CPU µs | bytes | latency ms |",
        "| --- | --- | ---: | ---: | ---: | ---: | ---: |",
    ]
    for row in result["rows"]:
        lines += row_lines(row, result["names"])
    notes = [f"- {row['name']}: {note}" for row in result["rows"] for note in row["notes"]]
    unwritten = [row["name"] for row in result["rows"] if any(run.get("history_files") == 0 for run in row["runs"].get("ours", []))]
    if unwritten:
        lines += ["", f"**Too short: paycore wrote no history in {', '.join(unwritten)}.** Raise `--seconds`."]
    uneven = [f"{row['name']} ({result['names'].get(who, who)}, {run['seconds']:.1f} s)" for row in result["rows"]
              for who, runs in row["runs"].items() for run in runs
              if "figure" not in row and abs(run["seconds"] / result["seconds"] - 1) > LENGTH_TOLERANCE]
    if uneven:
        lines += ["", f"Runs of another length: {', '.join(uneven)}."]
    fewer = {result["names"].get(who, who): len(runs) for row in result["rows"] for who, runs in row["runs"].items()
             if len(runs) < result["rounds"]}
    if fewer:
        lines += ["", f"Ran in fewer rounds: {', '.join(f'{name} ({count})' for name, count in fewer.items())}."]
    unchecked = Counter(result["names"].get(who, who) for row in result["rows"] for who, runs in row["runs"].items()
                        for run in runs if run["checks"] is None)
    if unchecked:
        counts = ", ".join(f"{name} ({count})" for name, count in unchecked.items())
        lines += ["", f"Runs that ended before their verdict, and give no latency: {counts}."]
    if notes:
        lines += ["", "Not measured:", "", *notes]
    lines += ["", "How each row is made: `bench/run --list`. All runs and their settings: `results.json`.", ""]
    return "\n".join(lines)
