"""Each SDK as a user has it: installed from its package in `$SDK_HOME`, and run against real processes."""

import json
import os
import re
import subprocess
import unittest
from contextlib import closing
from pathlib import Path
from typing import Any

from harness.cluster import BINARY, PATIENCE, Cluster, Processes, until
from harness.relay import Relay

ROOT = Path(__file__).resolve().parents[2]
HOME = Path(os.environ["SDK_HOME"])

# The shop programs know these too. The balance is odd and above 2^53, so a float cannot hold it.
WEALTH = 10**16 + 1
OPENING, PRICE, REFUND, ORDERS = 100_000, 8_800, 1_000, 3

# These enrol a key, and call the function in each page's section on signed calls.
SIGN_PYTHON = """
import base64
from cryptography.hazmat.primitives import hashes, serialization as forms
from cryptography.hazmat.primitives.asymmetric import ec

secret = ec.generate_private_key(ec.SECP256R1())
public = secret.public_key().public_bytes(forms.Encoding.DER, forms.PublicFormat.SubjectPublicKeyInfo)
wallet, shop = (client.get_account(alias)["name"] for alias in ("acc_mei", "acc_shop"))
public_key = base64.urlsafe_b64encode(public).decode().rstrip("=")
key = client.create_device_key(wallet, {"password": "246810", "public_key": public_key})
before = client.get_account(wallet)["posted"]["amount"]
for _ in range(2):
    pay_signed("2002", wallet, shop, key, lambda message: secret.sign(message, ec.ECDSA(hashes.SHA256())))
print("paid", before - client.get_account(wallet)["posted"]["amount"])
"""
SIGN_TYPESCRIPT = """
const pair = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
const point = btoa(String.fromCharCode(...new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey))));
const [wallet, shop] = [await client.getAccount("acc_mei"), await client.getAccount("acc_shop")];
const public_key = point.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const key = await client.createDeviceKey(wallet.name, { password: "246810", public_key });
for (const _ of [1, 2]) await paySigned("2002", wallet.name, shop.name, key, pair.privateKey);
console.log(`paid ${wallet.posted.amount - (await client.getAccount(wallet.name)).posted.amount}`);
"""


def signing(programs: list[str], driver: str) -> str:
    return "\n".join([programs[0], *(program for program in programs if "DeviceKey" in program), driver])


class Shop:
    """The test that every client passes."""

    shop: tuple[str, ...]

    def run_program(self, command, **environment):
        result = subprocess.run(
            command, cwd=HOME, env=os.environ | environment, capture_output=True, text=True, timeout=2 * PATIENCE
        )
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def test_a_shop_pays_once_across_a_killed_gateway_and_a_killed_leader(self):
        with Cluster(nodes=3, gateways=2) as cluster:
            cluster.output("tenants put 7 --label shop")
            key = cluster.output("keys new --tenant 7 --scope tenant --name shop")
            until("both gateways know the key", lambda: cluster.accepts(key))

            def kill_gateway(_response):
                first.close()
                cluster.kill("gateway-1")

            def kill_leader(response):
                shard = int(re.search(rb'"transfers/tr_(\d+)-', response)[1])
                cluster.kill(f"node-{cluster.leaders()[shard]}")

            first = Relay(cluster.urls[0], b":pay HTTP/", kill_gateway)
            second = Relay(cluster.urls[1], b":refund HTTP/", kill_leader)
            with closing(first), closing(second):
                keys = {"SHOP_KEY": key, "OPERATOR_KEY": cluster.operator_key}
                seen = json.loads(self.run_program([*self.shop, first.url, second.url], **keys))
            self.assertTrue(first.has_struck and second.has_struck)

            # The first payment and the first refund lost their responses, so the SDK got their replays.
            self.assertEqual((seen["payments_replayed"][0], seen["refunds_replayed"][0]), (True, True))
            self.check_books(cluster, key, seen)

    def check_books(self, cluster: Cluster, key: str, seen: dict[str, Any]) -> None:
        charges = seen["charges"]
        self.assertEqual(len(set(charges)), ORDERS)
        self.assertEqual(seen["listed_charges"], charges)
        self.assertEqual(seen["listed_refunds"], [str(REFUND)] * ORDERS)
        events = [f"paycore.charge.paid.v1 {charge} {PRICE}" for charge in charges]
        events += [f"paycore.charge.refunded.v1 {charge} {REFUND}" for charge in charges]
        self.assertCountEqual(seen["webhooks"], events)
        self.assertEqual(seen["wealth"], str(WEALTH))
        self.assertEqual(
            seen["errors"],
            ["RejectedError REFUND_EXCEEDED", "KeyInUseError KEY_REUSED", "RefusedError UNAUTHENTICATED"],
        )

        # The ledger's own account of it, read without an SDK.
        for charge in charges:
            self.assertEqual(cluster.get(f"/v1/{charge}", key)["refunded"]["amount"], REFUND)
        postings = f"/v1/{seen['customer']}/postings"
        until("the refunds arrive", lambda: len(cluster.get(postings, key)["data"]) >= 1 + 2 * ORDERS)
        balance = cluster.get(f"/v1/{seen['customer']}/balance", key)["balance"]["amount"]
        self.assertEqual(balance, OPENING - ORDERS * (PRICE - REFUND))
        listed = [event["id"] for event in cluster.get(f"/v1/{seen['merchant']}/events", key)["data"]]
        self.assertGreater(len(seen["streamed"]), 3 * ORDERS)
        self.assertEqual(seen["streamed"], listed[: len(seen["streamed"])])
        self.assertEqual(seen["fed"][: len(seen["streamed"])], seen["streamed"])
        cluster.output("audit")


class Outside(Shop):
    """The tests that both SDKs pass."""

    page: str
    language: str
    signed: tuple[str, ...]
    exam: tuple[str, ...]

    def test_a_program_passes_the_exam(self) -> None:
        only, count = ([], 21) if os.environ.get("PAYCORE_FULL") == "1" else (["--only", "3,9,13"], 3)
        report = self.run_program([BINARY, "sandbox", "exam", "-o", "json", *only, "--", *self.exam])
        self.assertEqual(json.loads(report)["summary"]["passed"], count)

    def test_the_quick_start_prints_what_its_page_shows(self):
        blocks = re.findall(r"^```(\w+)\n(.*?)^```", (ROOT / self.page).read_text(), re.MULTILINE | re.DOTALL)
        programs = [text for language, text in blocks if language == self.language]
        shown = next(text for language, text in blocks if language == "text")
        with Processes() as demo:
            demo.start("demo", "demo --random-ports")
            until("the demo starts", lambda: demo.check_alive() or "Ctrl-C" in demo.log("demo"))
            url = re.search(r"(http://\S+)/docs", demo.log("demo"))[1]
            command = self.build([program.replace("http://127.0.0.1:7200", url) for program in programs])
            # Its keys are fixed, so a second run pays nothing.
            self.assertEqual([self.run_program(command), self.run_program(command)], [shown, shown])
            # The demo's protected wallet pays nothing without an authorization or a signature.
            self.assertEqual(self.run_program(self.signed), shown + "paid 8800\n")


class Python(Outside, unittest.TestCase):
    page, language, shop = "docs/python-sdk.md", "python", ("venv/bin/python", "shop.py")
    signed = ("venv/bin/python", "signed.py")
    exam = ("venv/bin/python", "exam.py")

    def build(self, programs):
        """Checks the types of all the page's code against the installed wheel. The first block is the quick start."""
        (HOME / "quickstart.py").write_text(programs[0])
        (HOME / "page.py").write_text("\n".join(programs))
        (HOME / "signed.py").write_text(signing(programs, SIGN_PYTHON))
        # The cache of `sdks/check` already has the standard library and the dependencies.
        tools = ROOT / "target/sdk-tools"
        mypy = [tools / "bin/mypy", "--cache-dir", tools / "mypy"]
        self.run_program([*mypy, "--strict", "--python-executable", "venv/bin/python", "page.py"])
        return ["venv/bin/python", "quickstart.py"]


class AsyncPython(Shop, unittest.TestCase):
    shop = ("venv/bin/python", "async_shop.py")


class TypeScript(Outside, unittest.TestCase):
    page, language, shop = "docs/typescript-sdk.md", "ts", ("node", "shop.js")
    signed = ("node", "signed.mjs")
    exam = ("node", "exam.js")

    def build(self, programs):
        """Compiles all the page's code against the installed tarball. The first block is the quick start."""
        (HOME / "quickstart.mts").write_text(programs[0])
        (HOME / "page.mts").write_text("\n".join(programs))
        (HOME / "signed.mts").write_text(signing(programs, SIGN_TYPESCRIPT))
        tsc = ROOT / "sdks/typescript/node_modules/@typescript/native/bin/tsc"
        files = ["quickstart.mts", "page.mts", "signed.mts"]
        self.run_program([tsc, "--ignoreConfig", "--strict", "--skipLibCheck", "--module", "nodenext", *files])
        return ["node", "quickstart.mjs"]
