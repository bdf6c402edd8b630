"""Checks every parser and the table maker against what programs printed once, kept in bench/samples.

TigerBeetle's sample is written after its source: no binary was at hand.
"""

import json
import socket
import unittest
import xml.etree.ElementTree
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rows
from frame import environment, fit, ours, plot, proc, steady, table, unchecked
from peers import common, etcd, postgres, redis, redis_festival, tigerbeetle

SAMPLES = Path(__file__).resolve().parents[1] / "samples"


def sample(name):
    return (SAMPLES / name).read_text(encoding="utf-8")


def made_up(per_s, cpu_s=1.0, p50=1000):
    """A run that never was."""
    return {"posted": 1_000_000, "seconds": 10.0, "per_s": per_s, "cpu_s": {"a": cpu_s, "b": cpu_s},
            "written": 250_000_000, "latency_us": {"p50": p50, "p99": 2000, "p999": None}, "settings": {}, "checks": {}}


def in_rounds(runs):
    return [run | {"round": turn} for turn, run in enumerate(runs)]


class Parsers(unittest.TestCase):
    """What programs print."""

    def test_pgbench(self):
        posted, seconds, failed = postgres.parse_pgbench(sample("pgbench.txt"))
        self.assertEqual((posted, failed), (3877, 0))
        self.assertTrue(0.5 < seconds < 1.5)

    def test_pgbench_log_in_rising_order_without_what_failed(self):
        self.assertEqual(postgres.parse_log(sample("pgbench.log").splitlines()), [2210, 3951, 4120])

    def test_pgbench_scripts(self):
        single = postgres.script("pipeline", 0, "ordered", 1)
        self.assertEqual(single.count(";"), 3)
        self.assertIn("\\startpipeline\nINSERT", single)
        self.assertIn("\\set credit0 :accounts\n", postgres.script("function", 100, "random", 1))
        bulk = postgres.script("function", 0, "ordered", postgres.BULK_MAX)
        self.assertEqual(bulk.count("\\set debit"), postgres.BULK_MAX)
        parameters = bulk.splitlines()[-1].replace("::", "").count(":")
        self.assertLess(parameters, 256)

    def test_redis_benchmark(self):
        count, seconds, latency = redis.parse_benchmark(sample("redis-benchmark.txt"))
        self.assertGreater(count, 1000)
        self.assertGreater(seconds, 0)
        self.assertTrue(0 < latency["p50"] < latency["p99"] <= latency["p999"])

    def test_tigerbeetle(self):
        seconds, latency, validated = tigerbeetle.parse_benchmark(sample("tigerbeetle.txt"), 400_000)
        self.assertAlmostEqual(seconds, 3.02, places=2)
        self.assertEqual((latency, validated), ({"p50": 61_000, "p99": 126_000, "p999": None}, 400_000))
        with self.assertRaises(RuntimeError):
            tigerbeetle.parse_benchmark(sample("tigerbeetle.txt"), 400_001)

    def test_tigerbeetle_runs_as_long_as_we_do(self):
        def measure(count):
            return {"posted": count, "seconds": 6 * (count / 2e6) ** 1.35}

        for seconds in (3, 10, 60):
            runs = [measure(2_000_000)]
            self.assertAlmostEqual(tigerbeetle.lasting(seconds, runs, measure)["seconds"] / seconds, 1, delta=0.05)
            tried = len(runs)
            tigerbeetle.lasting(seconds, runs, measure)
            self.assertEqual(len(runs), tried + 1, "the next round needs one run")

    def test_etcd_speaks_and_hears_its_wire_format(self):
        message = etcd.transaction(b"t1", 1, 2, 300)
        self.assertIn(b"t1", message)
        whole, rest = etcd.frames(etcd.frame(etcd.DATA, etcd.END_STREAM, 7, message) + b"\0\0")
        self.assertEqual(whole, [(etcd.DATA, etcd.END_STREAM, 7, message)])
        self.assertEqual(rest, 9 + len(message))
        header = etcd.field(1, etcd.field(2, 300))
        self.assertTrue(etcd.succeeded(b"\0\0\0\0\0" + header + etcd.field(2, 1)))
        self.assertFalse(etcd.succeeded(b"\0\0\0\0\0" + header))
        self.assertEqual(etcd.count_of(b"\0\0\0\0\0" + header + etcd.field(4, 70_000)), 70_000)

    def test_our_summary(self):
        summary = json.loads(sample("summary.json"))
        run = ours.parse_summary(summary)
        self.assertEqual(run["posted"], summary["posted"])
        self.assertAlmostEqual(run["per_s"], summary["posted_per_s"], delta=20)
        self.assertEqual(set(run["cpu_s"]), {"bench", "gateway", "n1", "n2", "n3"})
        for broken in ({"verdict": summary["verdict"] | {"ok": False}}, {"history_indexed": 1}, {"sync": None}):
            with self.assertRaises(RuntimeError):
                ours.parse_summary(summary | broken)

    def test_a_run_with_a_fault_is_compared_outside_it(self):
        calm = {"workload": "spring-festival", "history_indexed": 1, "latency_us_calm": {"p50": 1, "p99": 2, "p999": 3}}
        self.assertEqual(ours.parse_summary(json.loads(sample("summary.json")) | calm)["latency_us"]["p99"], 2)

    def test_our_flags(self):
        flags, doors = ours.parse_flags(sample("help.txt"))
        self.assertLessEqual({"--spawn", "--keys", "--cross", "--inflight", "--out"}, flags)
        self.assertEqual(doors, {"session", "unary", "http"})

    def test_processes_and_disk(self):
        parent, cpu_s = proc.parse_stat("7 (a) b) c) S 3 7 7 0 -1 4194560 1 2 0 0 100 50 10 5 20 0 1")
        self.assertEqual((parent, cpu_s), (3, 165 / proc.TICKS))
        self.assertEqual(proc.parse_disk("1 2 3 4 5 6 700 8 9 10 11\n"), 700 * 512)
        self.assertEqual([proc.written_at([(1, 100), (2, 300)], at) for at in (0, 1.5, 2, 9)], [100, 200, 300, 300])
        self.assertEqual(proc.difference(None, 1), None)

    def test_percentiles(self):
        thousand = list(range(1, 1001))
        self.assertEqual([common.percentile(thousand, share) for share in (0.5, 0.99, 0.999, 1)], [500, 990, 999, 1000])
        self.assertEqual(common.percentile([7], 0.5), 7)
        self.assertIsNone(common.percentile([], 0.5))

    def test_the_nearest_mount_counts(self):
        mounts = "a / ext4 rw 0 0\nb /proc proc rw 0 0\nc /procession tmpfs rw 0 0\n"
        self.assertEqual(environment.file_system(mounts, Path("/proc/1")), "proc")
        self.assertEqual(environment.file_system(mounts, Path("/home")), "ext4")


class Tables(unittest.TestCase):
    """What is made of the runs."""

    def setUp(self):
        first = {"name": "one", "title": "first", "peers": {}, "notes": ["etcd: not there"], "ours": [],
                 "runs": {"ours": [made_up(300), made_up(100), made_up(200)], "redis": [made_up(50, 2.0, None)] * 3}}
        others = [{"name": f"n-{x}", "group": "n", "x": x, "title": f"n {x}", "base": "one", "peers": {}, "notes": [],
                   "ours": [], "runs": {"ours": [made_up(100 * x)] * 3}} for x in (10, 1000)]
        alone = {"name": "two", "title": "theirs alone", "peers": {}, "notes": [], "ours": [],
                 "runs": {"redis": [made_up(50)], "etcd": [made_up(20)]}}
        for row in (first, *others, alone):
            row["runs"] = {who: in_rounds(runs) for who, runs in row["runs"].items()}
        self.rows = table.summarise([first, *others, alone])
        self.names = {"ours": "paycore", "redis": "Redis"}

    def test_digests_and_ratios(self):
        first, ten = self.rows[0], self.rows[1]
        self.assertEqual(first["digest"]["ours"]["per_s"], {"min": 100, "median": 200, "max": 300})
        self.assertEqual(first["ratios"]["redis"]["times"], {"min": 2.0, "median": 4.0, "max": 6.0})
        self.assertEqual(ten["to_base"]["times"]["median"], 5.0)
        self.assertEqual(first["digest"]["ours"]["cpu_us"]["all"]["median"], 2.0)
        self.assertEqual(first["digest"]["ours"]["written"]["median"], 250)

    def test_ratios_pair_runs_of_the_same_round(self):
        mine = in_rounds([made_up(100), made_up(200, p50=500), made_up(900, p50=250)])
        # The other side's first round failed.
        others = in_rounds([made_up(1), made_up(100), made_up(300)])[1:]
        self.assertEqual(table.held_against(table.ratio(mine, others, "per_s")), "2.50 × (2.00 to 3.00), CPU 1.00 ×")
        self.assertEqual(table.held_against(table.ratio(mine, others, "p50")), "p50 0.38 × (0.25 to 0.50), CPU 1.00 ×")
        self.assertIsNone(table.ratio(mine[:1], others, "per_s"))

    def test_the_table(self):
        about = {"started": "2026-01-02T03:04:05", "commit": "0123456789", "cpu_model": "Some CPU", "cores": 2,
                 "memory_bytes": 2**34, "kernel": "6.1", "file_system": "ext4", "busy_percent": 50, "quiet": False}
        result = {"environment": about, "rounds": 3, "seconds": 10.0, "names": self.names, "rows": self.rows}
        text = table.markdown(result)
        self.assertIn("| first | **paycore** | 100 / 200 / 300 |  | 2 (a 1, b 1) | 250 | 1 / 2 / – |", text)
        self.assertIn("|  | Redis | 50 / 50 / 50 | 4.00 × (2.00 to 6.00), CPU 0.50 × | 4 (a 2, b 2) | 250 | – / 2 / – |", text)
        self.assertIn("5.00 × one (3.33 to 10.00), CPU 1.00 ×", text)
        self.assertEqual(text.count("theirs alone"), 1)
        self.assertIn("- one: etcd: not there", text)
        self.assertIn("The machine was busy", text)

    def test_a_run_without_a_verdict_has_a_rate_and_is_marked(self):
        run = unchecked.outcome([100, 300, 200], [{"n1": 5.0}, {"n1": 6.0}, {"n1": 7.0}]) | {"written": None, "round": 3}
        self.assertEqual((run["posted"], run["per_s"], run["cpu_s"]), (600, 200, {"n1": 3.0}))
        self.rows[0]["runs"]["ours"].append(run)
        about = dict.fromkeys(("started", "commit", "cpu_model", "cores", "kernel", "file_system", "busy_percent"), "") | {"memory_bytes": 0}
        text = table.markdown({"environment": about, "rounds": 3, "seconds": 3, "names": self.names, "rows": table.summarise(self.rows)})
        self.assertIn("give no latency: paycore (1).", text)
        with self.assertRaises(RuntimeError):
            unchecked.outcome([0, 0], [{}, {}])

    def test_plots_are_sound_xml(self):
        plots = plot.all_plots(self.rows, self.names)
        self.assertEqual(set(plots), {"one.svg", "n.svg", "n-cpu.svg"})
        for drawing in plots.values():
            self.assertEqual(xml.etree.ElementTree.fromstring(drawing).tag, "{http://www.w3.org/2000/svg}svg")

    def test_axes_end_in_round_numbers(self):
        self.assertEqual([plot.round_up(value) for value in (0.7, 1, 10.1, 343_490, 0)], [0.8, 1, 20, 400_000, 1])

    def test_rows_are_found_by_name_and_group(self):
        self.assertEqual([row["name"] for row in rows.chosen(["cross", "full-hot"])], ["full-hot", "cross-0", "cross-10", "cross-50", "cross-100"])
        targets = [row["name"] for row in rows.chosen(["targets"])]
        self.assertEqual((targets[:2], len(targets)), (["sharded-full", "sharded-3-groups"], 6))
        self.assertEqual(len(rows.chosen([])), len(rows.ROWS))
        with self.assertRaises(SystemExit):
            rows.chosen(["nothing"])

    def test_our_flags_are_known(self):
        flags, _ = ours.parse_flags(sample("help.txt"))
        for row in rows.ROWS:
            self.assertLessEqual({word for word in row["ours"] if word.startswith("--")}, flags, row["name"])

    def test_sessions_are_compared_with_the_same_callers_making_single_calls(self):
        for calls, session in (rows.chosen([group]) for group in ("checkouts", "repayments")):
            self.assertEqual((session["released"], session["ours"]), (calls["ours"], [*calls["ours"], "--door", "session"]))


class LongRuns(unittest.TestCase):
    """What `bench/steady` makes of a run."""

    @staticmethod
    def holding(last_per_s=100, last_rss=10, disk=200, p99=500_000, last_p99=1.0, stall="sync", workload="transfer-uniform"):
        """Which checks hold of three minutes."""
        first = {"per_s": 100, "p99_ms": 1.0, "rss_bytes": 10, "disk_bytes": 1}
        seconds = [first] * 120 + [first | {"per_s": last_per_s, "p99_ms": last_p99, "rss_bytes": last_rss}] * 61
        seconds = [second | {"ticks": (0, number), "slowness": 1} for number, second in enumerate(seconds)]
        summary = {"workload": workload, "posted": 10, "disk_bytes": {"n1": 1, "n2": disk * 10}, "latency_us": {"p99": p99},
                   "stalls": [{"name": stall, "count": 1, "p99_within_us": None}]}
        return [holds for _, _, holds in steady.checks(steady.minutes(seconds), summary)]

    def test_each_check_fails_by_itself(self):
        self.assertEqual(self.holding(), [True] * 6)
        faults = [{"last_per_s": 94}, {"last_p99": 1.6}, {"last_rss": 13}, {"disk": 301}, {"p99": 500_001}, {"stall": "spill"}]
        for place, broken in enumerate(faults):
            self.assertEqual(self.holding(**broken), [other != place for other in range(6)])

    def test_claims_are_not_held_to_the_disk_bound_of_transfers(self):
        self.assertEqual(self.holding(disk=301, workload="envelope-rush"), [True] * 5)

    def test_each_minute_shows_what_the_host_took(self):
        second = {"per_s": 100, "p99_ms": 1.0, "rss_bytes": 10, "disk_bytes": 1, "slowness": 1.25}
        stats = [f"cpu  {n * 180} 0 {n * 10} 0 0 0 0 {n * 10} {n} 0\ncpu0 1 2 3" for n in range(60)]
        each = steady.minutes([second | {"ticks": proc.parse_stolen(stat)} for stat in stats])
        self.assertIn("| 0 | 5.0% | 80% |", steady.markdown(each, []))

    def test_only_recent_work_makes_the_machine_busy(self):
        self.assertEqual(environment.busy_percent("cpu  9000 0 900 100 0 0 0 0 0 0", "cpu  9010 0 905 280 5 0 0 0 7 0"), 10)

    def test_a_second_is_read(self):
        line = "  61 s  posted    99012/s  attempts    99012/s  rejected      0/s  failed      0/s  p50     12.5 ms  p99     40.1 ms  open 7"
        self.assertEqual(steady.parse_second(line), {"s": 61, "per_s": 99_012, "p50_ms": 12.5, "p99_ms": 40.1})
        self.assertIsNone(steady.parse_second("opening 10000 accounts …"))


class Festival(unittest.TestCase):
    def test_redis_gets_the_mix(self) -> None:
        sent = list(redis_festival.requests(redis_festival.PRESET, 100, "send", "claim"))
        self.assertEqual([sum(kind in words for words in sent) for kind in ("send", "claim", "HGETALL")], [100, 5_200, 2_600])

    def test_redis_gets_one_window_at_a_time(self) -> None:
        def exchange(answer: bytes) -> tuple[list[float], list[int]]:
            def serve() -> None:
                while window := theirs.recv(1 << 16):
                    sizes.append(window.count(b"GET"))
                    theirs.sendall(answer + redis_festival.LAST_ANSWER)

            (mine, theirs), sizes = socket.socketpair(), list[int]()
            with theirs, ThreadPoolExecutor(1) as pool, mine:
                pool.submit(serve)
                return redis_festival.exchange([(mine, redis_festival.windows(iter([("GET", "a")] * 7), 3))]), sizes

        latencies, sizes = exchange(b":-1\r\n")
        self.assertEqual((len(latencies), sizes), (3, [3, 3, 1]))
        self.assertRaisesRegex(RuntimeError, "NOSCRIPT", exchange, b"-NOSCRIPT\r\n")

    def test_ratios_are_for_a_share_and_without_the_generator(self) -> None:
        def runs(posted: int, bench: int) -> list[dict]:
            counts = {"workload": "envelope-rush", "posted": posted, "attempts": 1_000, "cpu_s": {"n1": 1, "bank": bench / 2, "bench": bench / 2}}
            return in_rounds([ours.parse_summary(json.loads(sample("summary.json")) | counts, counts_shares=True)])

        text = table.held_against(table.ratio(runs(50, 3), runs(10, 1), "per_s"))
        self.assertEqual(text, "5.00 × (5.00 to 5.00), CPU 0.40 ×, servers' CPU 0.20 ×")

    def test_costs_are_fitted_apart_and_never_negative(self) -> None:
        counts = [{"share": share, "entry": entry} for share, entry in ((1e6, 1e3), (2e5, 9e3), (5e5, 5e3))]

        def fitted(entry: float, runs: list[fit.Counts]) -> fit.Counts:
            return fit.fit([(run, 20 * run["share"] + entry * run["entry"]) for run in runs], ("share", "entry"))

        self.assertEqual([round(cost, 3) for cost in fitted(300, counts).values()], [20, 300])
        self.assertEqual(fitted(-10, counts)["entry"], 0)
        with self.assertRaises(ValueError):
            fitted(300, counts[:1] * 3)


def main():
    suite = unittest.TestSuite(unittest.defaultTestLoader.loadTestsFromTestCase(case) for case in (Parsers, Tables, LongRuns, Festival))
    result = unittest.TextTestRunner(verbosity=1).run(suite)
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed} passed, {failed} failed")
    return 0 if result.wasSuccessful() else 1
