#!/usr/bin/env python3
"""Trains a small LightGBM model on a backtest's features, and prints it as a rule file.

    pip install lightgbm
    paycore risk backtest books --wallets wallets.csv --reports frauds.csv --features features.csv
    examples/train_risk_rules.py features.csv > model.rules

Publishing replaces all of a tenant's rules, so append the output to those of `paycore risk rules`.
The path to a leaf is a conjunction of comparisons, so each leaf becomes a rule. Its points are its log-odds in hundredths.
"""

import argparse
import csv
import math
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import lightgbm  # type: ignore[import-not-found, unused-ignore]
import numpy  # type: ignore[import-not-found, unused-ignore]

# `payments_before` is left out. It grows with the length of the export, so a model would learn the date from it.
FEATURES = [
    "amount_minor", "usual_minor", "percent_of_usual", "recent_percent_of_usual", "payments_day", "spent_day_minor",
    "payee_reporters", "payee_first_fraud_hours", "payee_last_fraud_hours", "payee_least_fraud_minor", "payee_sole_reporters",
]
# Whether a greater value may only raise the risk (1) or only lower it (-1). A few frauds would otherwise teach the trees accidents.
DIRECTIONS = {
    "amount_minor": 1, "percent_of_usual": 1, "recent_percent_of_usual": 1, "payee_reporters": 1, "payee_sole_reporters": 1, "payee_last_fraud_hours": -1,
}
# Frauds are rare, so a leaf of a few would get huge log-odds without the last two.
PARAMETERS = {"objective": "binary", "num_leaves": 8, "learning_rate": 0.2, "max_delta_step": 2, "lambda_l2": 1}
REPRODUCIBLE = {"deterministic": True, "force_row_wise": True, "num_threads": 1, "verbose": -1}
POINTS_PER_LOG_ODDS = 100
# More would not fit into a rule file.
TREES_MAX = 60
# With fewer of either kind, a tree has nothing to split.
EXAMPLES_MIN = 20


class Leaf(NamedTuple):
    # The tightest bound for each feature and sign.
    bounds: dict[tuple[str, str], int]
    log_odds: float
    payments: int


def read(path: Path, currency: str) -> Any:
    """Each payment's label and features. No rule may stop a return, so those teach nothing."""
    with path.open(encoding="utf-8-sig", newline="") as file:
        rows = (row for row in csv.DictReader(file) if row["currency"] == currency and row["kind"] != "return")
        cells = (int(row[name]) for row in rows for name in ("is_fraud", *FEATURES))
        return numpy.fromiter(cells, float).reshape(-1, 1 + len(FEATURES))


def leaves(node: dict[str, Any], bounds: dict[tuple[str, str], int]) -> Iterator[Leaf]:
    if "leaf_value" in node:
        yield Leaf(bounds, node["leaf_value"], node.get("leaf_count", 0))
        return
    # Features are whole numbers.
    feature, threshold = FEATURES[node["split_feature"]], math.floor(node["threshold"])
    yield from leaves(node["left_child"], bounds | {(feature, "<="): threshold})
    yield from leaves(node["right_child"], bounds | {(feature, ">"): threshold})


def rule_file(trees: list[list[Leaf]], options: argparse.Namespace) -> Iterator[str]:
    """Each tree's fullest leaf counts as 0 and needs no rule, so a usual payment matches few rules."""
    usual = [max(tree, key=lambda leaf: leaf.payments).log_odds for tree in trees]
    least = 0
    for verdict, chance in ("flag", options.flag), ("challenge", options.challenge):
        least = max(least + 1, round(POINTS_PER_LOG_ODDS * (math.log(chance / (1 - chance)) - sum(usual))))
        yield f"{verdict} at {least}  # a chance of fraud of {chance:.0%}"
    for tree, base in zip(trees, usual):
        yield ""
        for leaf in tree:
            if points := round(POINTS_PER_LOG_ODDS * (leaf.log_odds - base)):
                conditions = " and ".join(f"{feature} {sign} {bound}" for (feature, sign), bound in leaf.bounds.items())
                yield f"{'shadow' if options.shadow else 'rule'} model: {points} if {conditions} and currency = {options.currency}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("features", type=Path, help="the file of `paycore risk backtest --features`")
    parser.add_argument("--currency", default="CNY", help="the currency of the payments to learn from and to score (CNY)")
    parser.add_argument("--trees", type=int, default=30, help=f"how many trees, up to {TREES_MAX} (30)")
    parser.add_argument("--flag", type=float, default=0.1, metavar="CHANCE", help="flag from this chance of fraud (0.1)")
    parser.add_argument("--challenge", type=float, default=0.5, metavar="CHANCE", help="challenge from this chance of fraud (0.5)")
    parser.add_argument("--shadow", action="store_true", help="write shadow rules, which affect no payment")
    options = parser.parse_args()
    if not 0 < options.flag < options.challenge < 1 or not 1 <= options.trees <= TREES_MAX:
        parser.error(f"choose 0 < --flag < --challenge < 1, and 1 to {TREES_MAX} trees")
    try:
        table = read(options.features, options.currency)
    except (OSError, KeyError, TypeError, ValueError, csv.Error) as why:
        sys.exit(f"{options.features} is not a file as `paycore risk backtest --features` writes it: {type(why).__name__}: {why}")
    frauds = int(table[:, 0].sum())
    counts = f"{frauds} frauds and {len(table) - frauds} honest payments in {options.currency}"
    if min(frauds, len(table) - frauds) < EXAMPLES_MIN:
        sys.exit(f"{options.features} has {counts}; training needs {EXAMPLES_MIN} of each")

    monotone = {"monotone_constraints": [DIRECTIONS.get(name, 0) for name in FEATURES]}
    model = lightgbm.train(PARAMETERS | monotone | REPRODUCIBLE, lightgbm.Dataset(table[:, 1:], table[:, 0]), options.trees)
    trees = [list(leaves(tree["tree_structure"], {})) for tree in model.dump_model()["tree_info"]]
    print(f"# {len(trees)} trees, trained on {counts}. Append them to `paycore risk rules` before you publish.", *rule_file(trees, options), sep="\n")


if __name__ == "__main__":
    main()
