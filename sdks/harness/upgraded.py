"""Runs a program for the exam on an upgraded cluster, and checks what it paid. The arguments are its command."""

import json
import os
import subprocess
import sys

from .cluster import PATIENCE, RaisedCluster, until

# The stored cluster of 0.4.0, the last release before the Go and Java SDKs.
LEVEL = 4
# The payer can afford the price twice, so a second payment would show.
OPENING, PRICE = 100_000, 8_800


def main(command: list[str]) -> None:
    with RaisedCluster(LEVEL) as cluster:
        key = cluster.output("keys new --tenant 7 --scope tenant --name shop")
        until("the gateway knows the key", lambda: cluster.accepts(key))
        opening = f"account open --tenant 7 --currency CNY --opening {OPENING / 100:.2f} -o json"
        payer, payee = (json.loads(cluster.output(opening))["account"] for _ in range(2))
        orders = f"first {payer} {payee} {PRICE} CNY\nsecond {payer} {payee} {2 * OPENING} CNY\n"
        environment = os.environ | {"PAYCORE_EXAM_GRPC": cluster.grpc_urls[0], "PAYCORE_API_KEY": key}
        # The second run sends the same keys, so it pays nothing.
        for _ in range(2):
            report = subprocess.check_output(command, input=orders, env=environment, text=True, timeout=PATIENCE)
            if sorted(report.splitlines()) != ["first paid", "second rejected"]:
                sys.exit(f"the program should pay the first order and report the second as rejected:\n{report}")

        def balances() -> list[int]:
            return [cluster.get(f"/v1/accounts/{one}/balance", key)["balance"]["amount"] for one in (payer, payee)]

        until("the first order is paid once", lambda: balances() == [OPENING - PRICE, OPENING + PRICE])


if __name__ == "__main__":
    main(sys.argv[1:])
