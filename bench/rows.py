"""The rows: what we do, and what the peers do beside it.

`ours` are the arguments of `paycore bench`. Rows of one `group` take turns with each other too; `base` is the row of ours
that a row is held against. A row runs by its own name or its group's. Its ratios compare rates, or what `figure` names:
a latency, or the bytes of `history`. `counts_shares` counts only the claims that paid. `released` replaces `ours` for the earlier
release, if that cannot do the same.
"""

ACCOUNTS = 10_000


def _postgres(**row):
    return {"accounts": ACCOUNTS, **row}


def _redis(**row):
    return {"accounts": ACCOUNTS, **row}


def _tigerbeetle(**row):
    return {"accounts": ACCOUNTS, "replicas": 3, "clients": 4, **row}


SPAWN = ["--spawn", "3"]
# As many transfers under way as one of TigerBeetle's batches has: with more, they would only wait for one another.
FULL = ["--connections", "2", "--batch", "4096"]
# One replica has nobody to wait for: it takes more to keep it busy.
ALONE = ["--spawn", "1", "--connections", "4", "--batch", "8192"]
SHARDED = ["--shards", "16", "--groups", "1"]
ONE_CALL = ["transfer-single", *SPAWN]

CLAIMS = ["envelope-rush", *SPAWN, "--connections", "50", "--batch", "64", "--views", "0"]

# Many transfers in one request: PostgreSQL's best are sets of 80 in one transaction, Redis's are pipelines.
MANY = {"postgres": _postgres(bulk=80, clients=4), "redis": _redis(connections=50, pipeline=64)}
# One transfer a request.
ONE = {"postgres": _postgres(clients=32), "redis": _redis(connections=256)}
# Its client joins concurrent callers into one request. At best that has all 256 of them, and costs the callers nothing.
ONE_TIGERBEETLE = _tigerbeetle(clients=1, batch=256)
PAID_CLAIMS = {"redis": _redis(connections=50, pipeline=64, claims="paid")}

ROWS = [
    {"name": "sharded-full", "group": "sharded", "title": "16 shards in one group, full batches",
     "ours": ["transfer-uniform", *SPAWN, *SHARDED], "peers": {"tigerbeetle": _tigerbeetle()}},
    {"name": "sharded-3-groups", "group": "sharded", "title": "16 shards in three groups, single gRPC calls",
     "ours": [*ONE_CALL, "--shards", "16", "--groups", "3", "--connections", "4", "--inflight", "64"],
     "peers": {"postgres": ONE["postgres"], "tigerbeetle": ONE_TIGERBEETLE}},
    {"name": "sharded-http", "group": "sharded", "title": "16 shards in one group, single HTTP calls",
     "ours": [*ONE_CALL, *SHARDED, "--connections", "256", "--door", "http"], "peers": {"redis": ONE["redis"]}},
    {"name": "sharded-checkout", "group": "sharded", "title": "16 shards in one group, checkouts",
     "ours": ["checkout", *SPAWN, *SHARDED], "peers": {}},
    {"name": "sharded-single", "group": "sharded", "title": "16 shards in one group, single calls, random payees",
     "ours": [*ONE_CALL, *SHARDED, "--connections", "4", "--inflight", "64"],
     "peers": {**ONE, "tigerbeetle": ONE_TIGERBEETLE}},
    {"name": "sharded-marketplace", "group": "sharded", "title": "16 shards in one group, transactions of three legs",
     "ours": ["marketplace", *SPAWN, *SHARDED, "--connections", "4", "--inflight", "64"], "base": "sharded-single", "peers": {}},
    {"name": "sharded-16-groups", "group": "sharded", "title": "16 shards in 16 groups, single gRPC calls",
     "ours": [*ONE_CALL, "--shards", "16", "--groups", "16", "--connections", "4", "--inflight", "64"], "peers": {}},
    {"name": "sharded-one-at-a-time", "group": "sharded", "title": "16 shards in one group, one transfer at a time",
     "ours": [*ONE_CALL, *SHARDED, "--door", "session", "--connections", "1", "--inflight", "1"], "peers": {}},
    {"name": "sharded-envelopes", "group": "sharded", "title": "16 shards in one group, claims of red envelopes that all pay",
     "ours": [*CLAIMS, "--claims", "1", *SHARDED], "peers": PAID_CLAIMS},
    {"name": "full-uniform", "group": "full", "title": "full batches, uniform", "ours": ["transfer-uniform", *SPAWN, *FULL],
     "peers": {"tigerbeetle": _tigerbeetle(), **MANY}},
    {"name": "full-hot", "group": "full", "title": "full batches, 80 % to one merchant", "ours": ["transfer-hot", *SPAWN, *FULL],
     "base": "full-uniform",
     "peers": {"tigerbeetle": _tigerbeetle(hot=80), "postgres": _postgres(bulk=80, clients=4, hot=80),
               "redis": _redis(connections=50, pipeline=64, hot=80)}},
    {"name": "full-one-replica", "group": "full", "title": "full batches, one replica", "ours": ["transfer-uniform", *ALONE],
     "base": "full-uniform", "peers": {"tigerbeetle": _tigerbeetle(replicas=1), **MANY}},
    {"name": "full-random-keys", "group": "full", "title": "full batches, random keys, one replica",
     "ours": ["transfer-uniform", *ALONE, "--keys", "random"], "base": "full-one-replica",
     "peers": {"tigerbeetle": _tigerbeetle(replicas=1, keys="random"),
               "postgres": _postgres(bulk=80, clients=4, keys="random"), "redis": MANY["redis"]}},
    {"name": "single-unary-4", "group": "unary", "title": "single calls, 256 callers on 4 connections, gRPC",
     "ours": [*ONE_CALL, "--connections", "4", "--inflight", "64"],
     "peers": {"postgres": ONE["postgres"], "redis": ONE["redis"], "etcd": {"accounts": ACCOUNTS},
               "tigerbeetle": ONE_TIGERBEETLE}},
    {"name": "single-grpc-256", "title": "single calls, 256 connections, gRPC", "ours": [*ONE_CALL, "--connections", "256"],
     "peers": ONE},
    {"name": "single-http-256", "title": "single calls, 256 connections, HTTP/1.1 JSON",
     "ours": [*ONE_CALL, "--connections", "256", "--door", "http"], "peers": ONE},
    {"name": "session-1024", "title": "session streams, 4 connections, 1,024 in flight",
     "ours": [*ONE_CALL, "--door", "session", "--connections", "4", "--inflight", "1024"],
     "peers": {"postgres": ONE["postgres"], "redis": MANY["redis"]}},
    {"name": "single-merchant", "group": "unary", "title": "single calls, all to one merchant",
     "ours": ["transfer-hot", *SPAWN, "--hot", "100%", "--door", "unary", "--connections", "4", "--inflight", "64"],
     "base": "single-unary-4",
     "peers": {"postgres": _postgres(clients=32, hot=100), "redis": _redis(connections=256, hot=100)}},
    {"name": "one-at-a-time", "title": "one session, one transfer at a time",
     "ours": [*ONE_CALL, "--door", "session", "--connections", "1", "--inflight", "1"],
     "peers": {"tigerbeetle": _tigerbeetle(clients=1, batch=1), "postgres": _postgres(clients=1),
               "redis": _redis(connections=1)}},
    {"name": "bulk-50", "title": "bulk of 50, 4 connections, 16 in flight",
     "ours": ["transfer-uniform", *SPAWN, "--batch", "50", "--connections", "4", "--inflight", "16"],
     "peers": {"postgres": _postgres(bulk=50, clients=4), "redis": _redis(connections=64, pipeline=50)}},
    {"name": "envelope-paid", "group": "envelopes", "title": "claims of red envelopes that all pay",
     "ours": [*CLAIMS, "--claims", "1"], "peers": PAID_CLAIMS},
    {"name": "envelope-late", "group": "envelopes", "title": "claims of red envelopes that are empty",
     "ours": [*CLAIMS, "--shares", "1", "--claims", "9000"], "counts_attempts": True,
     "peers": {"redis": _redis(connections=50, pipeline=64, claims="late")}},
    # Nobody else has money that moves between shards: held against the same without.
    {"name": "cross-0", "group": "cross", "title": "2 shards, none across",
     "ours": ["transfer-uniform", *SPAWN, "--shards", "2", "--cross", "0%"], "peers": {}},
    *({"name": f"cross-{share}", "group": "cross", "title": f"2 shards, {share} % across", "base": "cross-0",
       "ours": ["transfer-uniform", *SPAWN, "--shards", "2", "--cross", f"{share}%"], "peers": {}} for share in (10, 50)),
    {"name": "cross-100", "group": "cross", "title": "2 shards, all across", "base": "cross-0",
     "ours": ["transfer-uniform", *SPAWN, "--shards", "2", "--cross", "100%"], "peers": {}},
    {"name": "cross4-0", "group": "cross4", "title": "full batches, 4 shards, none across",
     "ours": ["transfer-uniform", *SPAWN, "--shards", "4", "--cross", "0%"], "peers": {}},
    {"name": "cross4-100", "group": "cross4", "title": "full batches, 4 shards, all across", "base": "cross4-0",
     "ours": ["transfer-uniform", *SPAWN, "--shards", "4", "--cross", "100%"], "peers": {}},
    {"name": "checkout", "title": "checkouts", "ours": ["checkout", *SPAWN], "peers": {}},
    {"name": "spring-festival", "title": "New Year's Eve, peak of 12,000 claims a second; latency outside the fault",
     "ours": ["spring-festival", *SPAWN, "--rate", "12000"], "figure": "p99", "peers": {}},
]


def _by_calls_and_session(name: str, flags: list[str], peers: dict) -> list[dict]:
    """Both rows have the same callers, so that only the session differs. Release 0.5.0 can only make single calls."""
    calls = [name, *SPAWN, *SHARDED, "--connections", "4", "--inflight", "64", *flags]
    row = {"group": f"{name}s", "peers": peers}
    return [row | {"name": f"{name}-calls", "title": f"{name}s of 256 callers, single calls", "ours": calls},
            row | {"name": f"{name}-session", "title": f"{name}s of 256 callers, in sessions; an earlier release makes single calls",
                   "ours": [*calls, "--door", "session"], "released": calls, "base": f"{name}-calls"}]


def _groups(groups: int, callers: int) -> dict:
    """`callers` is the load for each group. Equal totals would leave each of many groups with few requests for an entry."""
    row = {"name": f"groups-{groups}x{callers}", "group": "groups", "peers": {},
           "title": f"16 shards in {'one group' if groups == 1 else f'{groups} groups'}, {callers} single callers for each group",
           "ours": [*ONE_CALL, "--shards", "16", "--groups", str(groups), "--connections", str(4 * groups), "--inflight", str(callers // 4)]}
    return row | ({"base": f"groups-1x{callers}"} if groups > 1 else {})


ROWS += [
    *_by_calls_and_session("checkout", [], {"postgres": _postgres(work="checkout", clients=32)}),
    *_by_calls_and_session("repayment", ["--bank-errors", "0%"], {}),
    *(_groups(groups, callers) for callers in (16, 256) for groups in (1, 16)),
    {"name": "new-years-eve", "title": "shares of the New Year's Eve preset", "counts_shares": True,
     "ours": ["envelope-rush", *SPAWN, "--preset", "new-years-eve"], "peers": {}},
]


def _festival(name: str, title: str, flags: str, **more: object) -> dict:
    return {"name": f"festival-{name}", "group": "festival-envelopes", "title": title, "counts_shares": True,
            "ours": ["envelope-rush", *SPAWN, "--shards", "16", *flags.split()], "peers": {}, **more}


# Both sides of the festival mix have this window. It is the 16 KiB that Redis reads from a connection between two syncs.
WINDOW = {"connections": 50, "pipeline": 180}
OUR_WINDOW = "--connections {connections} --batch {pipeline}".format(**WINDOW)

ROWS += [
    _festival("preset", "shares of the festival preset", f"--preset festival {OUR_WINDOW}",
              peers={"redis": _redis(driver="redis_festival", accounts=1_000_000, **WINDOW)}),
    _festival("sessions", "3 shares, 20 claims and 10 views for each, views in sessions",
              f"--groups 1 --shares 3 --view-api session {OUR_WINDOW}",
              peers={"redis": _redis(driver="redis_festival", shares=3, **WINDOW)}),
    _festival("calls", "3 shares, 20 claims and 10 views for each, views as single calls", "--groups 1 --shares 3"),
    _festival("3", "3 shares, paying claims only", "--groups 1 --shares 3 --claims 1 --views 0"),
    _festival("100", "100 shares, paying claims only", "--groups 1 --claims 1 --views 0"),
    _festival("16-groups", "100 shares, paying claims only, 16 groups", "--groups 16 --claims 1 --views 0", base="festival-100"),
    *({"name": f"disk-{name}", "group": "disk", "title": f"disk for a {name}, one replica", "figure": "history", "peers": {},
       "ours": [*words.split(), "--spawn", "1", *SHARDED, "--count", "2000000"]}
      for name, words in (("claim", "envelope-rush --claims 1 --views 0"), ("transfer", "transfer-uniform"))),
]


def _series(group, title, values, arguments, base):
    for value, words in values:
        name = f"{group}-{words}"
        one = value == 1 and title.endswith("{} " + group)
        words_of_title = title.format(words).removesuffix("s" if one else "")
        row = {"name": name, "group": group, "x": value, "title": words_of_title, "ours": arguments(str(value)),
               "peers": {}}
        ROWS.append(row | ({"base": f"{group}-{base}"} if words != base else {}))


_series("shards", "full batches, {} shards", [(n, str(n)) for n in (1, 2, 4, 8)],
        lambda n: ["transfer-uniform", *SPAWN, "--shards", n, "--cross", "0%"], "1")
_series("threads", "full batches, one node with two groups, {} threads", [(n, str(n)) for n in (1, 2)],
        lambda n: ["transfer-uniform", "--spawn", "1", "--shards", "16", "--groups", "2", "--node-threads", n], "1")
# What checkpoints are written with.
ROWS += [
    {"name": "store-sled", "group": "store", "title": "full batches, sled",
     "ours": ["transfer-uniform", *SPAWN, *FULL, "--store", "sled"], "peers": {}},
    {"name": "store-redb", "group": "store", "title": "full batches, redb", "base": "store-sled",
     "ours": ["transfer-uniform", *SPAWN, *FULL, "--store", "redb"], "peers": {}},
]
_series("accounts", "full batches, {} accounts",
        [(1_000, "1k"), (10_000, "10k"), (100_000, "100k"), (1_000_000, "1m"), (10_000_000, "10m")],
        lambda n: ["transfer-uniform", *SPAWN, "--accounts", n], "1k")
_series("connections", "single calls, {} connections", [(n, str(n)) for n in (1, 16, 64, 256, 1024)],
        lambda n: [*ONE_CALL, "--connections", n], "256")
_series("batch", "batches of {}, 4 connections", [(n, str(n)) for n in (1, 10, 100, 1_000, 8_192)],
        lambda n: ["transfer-uniform", *SPAWN, "--batch", n], "8192")

BY_NAME = {row["name"]: row for row in ROWS}
assert len(BY_NAME) == len(ROWS) and all(row.get("base", row["name"]) in BY_NAME for row in ROWS)

# The rows that have a speed target. `bench/run targets` selects them.
TARGETS = ["full-uniform", "sharded-full", "sharded-envelopes", "sharded-3-groups", "sharded-http", "sharded-checkout"]
SETS = {"targets": TARGETS,
        "festival": ["festival-envelopes", "disk", "sharded-full", "sharded-single", "sharded-16-groups", "sharded-one-at-a-time"]}


def chosen(names):
    """The rows of these names and groups, in the order of the list."""
    names = [each for name in names for each in SETS.get(name, [name])]
    unknown = [name for name in names if not any(name in (row["name"], row.get("group")) for row in ROWS)]
    if unknown:
        raise SystemExit(f"no row is named {', '.join(unknown)}; bench/run --list names all")
    return [row for row in ROWS if not names or row["name"] in names or row.get("group") in names]
