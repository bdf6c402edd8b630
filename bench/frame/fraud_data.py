"""The payments of bench/fraud: those of the Fraud Detection Handbook, or a few generated ones."""

import csv
import pickle
import random
from collections.abc import Iterable
from datetime import date, datetime, time, timedelta, timezone
from pathlib import Path
from typing import Any, NamedTuple

import numpy  # type: ignore[import-not-found, unused-ignore]

HOUR, DAY, WEEK = 3_600, 86_400, 7
DELAY = WEEK * DAY
FIRST_DAY = date(2018, 4, 1)


class Payment(NamedTuple):
    second: int
    customer: int
    terminal: int
    minor: int
    is_fraud: bool

    @property
    def day(self) -> int:
        return self.second // DAY


def moment(second: int) -> datetime:
    """The data has no time zone, so it gets a cluster's default."""
    return datetime.combine(FIRST_DAY, time(), timezone(timedelta(hours=8))) + timedelta(seconds=second)


def write_table(path: Path, header: str, rows: Iterable[Iterable[object]]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows([header.split(), *rows])


class Inert:
    """Stands for each class of pandas, and only keeps what the file gives it."""

    def __init__(self, *arguments: Any) -> None:
        self.arguments = arguments

    def __setstate__(self, state: Any) -> None:
        self.state = state


class ArraysOnly(pickle.Unpickler):
    """A pickle can name any function to call. This reader builds arrays, and refuses the rest."""

    def find_class(self, module: str, name: str) -> Any:
        if module.startswith("pandas."):
            return Inert
        allowed = {
            "numpy.core.multiarray._reconstruct": lambda *_: numpy.empty(0), "numpy.ndarray": Inert, "numpy.dtype": numpy.dtype, "builtins.slice": slice,
        }
        if f"{module}.{name}" not in allowed:
            raise pickle.UnpicklingError(f"it asks for {module}.{name}")
        return allowed[f"{module}.{name}"]


def load(folder: Path, days: range) -> list[Payment]:
    """A few amounts are zero, which no ledger posts. They become the smallest amount."""
    payments = []
    for day in days:
        path = folder / f"{FIRST_DAY + timedelta(day)}.pkl"
        try:
            with path.open("rb") as file:
                frame = ArraysOnly(file).load().state["_data"].state[3]["0.14.1"]
        except (OSError, EOFError, pickle.UnpicklingError, AttributeError, LookupError) as why:
            raise SystemExit(f"{path} is not a day of the handbook's data: {why}") from why
        names = frame["axes"][0].arguments[1]["data"]
        columns = {name: values.tolist() for block in frame["blocks"] for name, values in zip(names[block["mgr_locs"]], block["values"])}
        rows = zip(*(columns[name] for name in ("TX_TIME_SECONDS", "CUSTOMER_ID", "TERMINAL_ID", "TX_AMOUNT", "TX_FRAUD")))
        payments += [Payment(int(second), int(customer), int(terminal), max(1, round(100 * amount)), fraud == 1) for second, customer, terminal, amount, fraud in rows]
    return sorted(payments, key=lambda it: it.second)


def generate(days: range, customers: int = 150, terminals: int = 40) -> list[Payment]:
    """Each customer has a habit. A thief now and then spends ten times that, and every week another terminal cheats for three weeks.

    Everything is paid within one hour of the day, so that a replay has few steps.
    """
    rng, payments = random.Random(1), []
    habits = [rng.randrange(1_000, 8_000) for _ in range(customers)]
    for day in days:
        for customer, habit in enumerate(habits):
            terminal, is_stolen = rng.randrange(terminals), rng.random() < 0.01
            minor = round(habit * rng.uniform(0.5, 1.5) * (10 if is_stolen else 1))
            is_cheated = (day // WEEK - terminal) % terminals < 3
            payments.append(Payment(day * DAY + 12 * HOUR + rng.randrange(HOUR), customer, terminal, minor, is_stolen or is_cheated))
    return sorted(payments, key=lambda it: it.second)
