"""Fits the unit costs of several kinds of work to the totals of measured runs."""

from itertools import combinations

Counts = dict[str, float]


def predict(costs: Counts, counts: Counts) -> float:
    return sum(cost * counts[kind] for kind, cost in costs.items())


def least_squares(runs: list[Counts], kinds: tuple[str, ...]) -> Counts | None:
    """The costs that bring each run closest to 1. None if the runs cannot tell the kinds apart."""
    rows = [[*(sum(run[one] * run[other] for run in runs) for other in kinds), sum(run[one] for run in runs)] for one in kinds]
    for at, scale in enumerate([row[at] for at, row in enumerate(rows)]):
        if rows[at][at] <= scale * 1e-9:
            return None
        pivot = [value / rows[at][at] for value in rows[at]]
        rows = [[value - row[at] * part for value, part in zip(row, pivot)] for row in rows]
        rows[at] = pivot
    return {kind: row[-1] for kind, row in zip(kinds, rows)}


def fit(runs: list[tuple[Counts, float]], kinds: tuple[str, ...]) -> Counts:
    """The costs with the least squared relative error. None is negative: with so few kinds, every subset can be tried."""
    scaled = [{kind: counts[kind] / total for kind in kinds} for counts, total in runs if total]
    if scaled and least_squares(scaled, kinds) is None:
        raise ValueError(f"the runs do not vary enough to tell {', '.join(kinds)} apart")
    fits = (least_squares(scaled, some) for size in range(len(kinds) + 1) for some in combinations(kinds, size))
    allowed = (costs for costs in fits if costs is not None and all(cost >= 0 for cost in costs.values()))
    return dict.fromkeys(kinds, 0.0) | min(allowed, key=lambda costs: sum((predict(costs, run) - 1) ** 2 for run in scaled))
