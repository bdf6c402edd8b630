"""A cluster in which every node and every gateway is a process."""

import json
import os
import secrets
import socket
import subprocess
import tarfile
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Self

BINARY = os.environ["PAYCORE"]
# Generous, for a debug build on a machine that has other work.
PATIENCE = 90.0
POLL_INTERVAL = 0.05

TOPOLOGY = """
tls = { plaintext = true }
callbacks = { secret = "callbacks.secret", private = true }
store = { free_bytes_min = 0, free_percent_min = 0 }
"""

RELEASED = Path(__file__).resolve().parents[2] / "crates/paycore/tests/compatibility/released"
# What the stored clusters were created with. `stored/deployment.rs`, beside them, has the same.
RELEASED_SECRETS = {"bank": "b1", "passwords": "a2", "callbacks": "c3"}
RELEASED_BANKS = ["paying", "declining", *(f"offline-{number}" for number in range(1, 5))]


def until[T](what: str, condition: Callable[[], T | None]) -> T:
    """Polls until the condition gives a value."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {PATIENCE:.0f} s until {what}")
        time.sleep(POLL_INTERVAL)
    return value


class Processes:
    """paycore processes in a temporary directory. On exit they are killed, and after an error their logs are shown."""

    def __init__(self) -> None:
        self._directory = tempfile.TemporaryDirectory()
        self.home = Path(self._directory.name)
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "TMPDIR": str(self.home)}

    def start(self, name: str, command: str) -> None:
        with (self.home / f"{name}.log").open("w") as log:
            self._running[name] = subprocess.Popen(
                [BINARY, *command.split()], cwd=self.home, env=self._environment, stdout=log, stderr=log
            )

    def run(self, command: str) -> subprocess.CompletedProcess[str]:
        arguments = [BINARY, *command.split()]
        return subprocess.run(
            arguments, cwd=self.home, env=self._environment, capture_output=True, text=True, timeout=PATIENCE
        )

    def log(self, name: str) -> str:
        return (self.home / f"{name}.log").read_text()

    def kill(self, name: str) -> None:
        process = self._running.pop(name)
        process.kill()
        process.wait()

    def check_alive(self) -> None:
        for name, process in self._running.items():
            if process.poll() is not None:
                raise RuntimeError(f"{name} ended: {self.log(name)}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error: object, *_: object) -> None:
        for name in list(self._running):
            self.kill(name)
            if error:
                print(f"-- the end of {name}'s log\n{self.log(name)[-1500:]}")
        self._directory.cleanup()


class Cluster(Processes):
    """Two shards behind gateways that ask for an API key. `operator_key` has the scope `admin`."""

    def __init__(self, nodes: int, gateways: int) -> None:
        super().__init__()
        self._nodes = range(1, nodes + 1)
        addresses = iter(_free_addresses(nodes + 2 * gateways))
        self._gateways = [(next(addresses), next(addresses)) for _ in range(gateways)]
        self.urls = [f"http://{http}" for _, http in self._gateways]
        self.grpc_urls = [f"http://{grpc}" for grpc, _ in self._gateways]
        topology = [TOPOLOGY, self._prepare()]
        topology += [f'[[nodes]]\nid = {node}\ngrpc = "{next(addresses)}"' for node in self._nodes]
        topology += [f'[[gateways]]\ngrpc = "{grpc}"\nhttp = "{http}"' for grpc, http in self._gateways]
        (self.home / "cluster.toml").write_text("\n".join(topology))
        self.operator_key = self.output("keys new --tenant 0 --scope admin --name root --file keys.toml")
        self._environment["PAYCORE_API_KEY"] = self.operator_key
        self._environment["PAYCORE__CLIENT__ENDPOINT"] = self.grpc_urls[-1]
        self._environment["PAYCORE__CLIENT__TIMEOUT_MS"] = "60000"

    def _prepare(self) -> str:
        """Writes the files that the cluster starts from, and returns its own part of the topology."""
        self._write_secret("callbacks", secrets.token_hex(32))
        return 'name = "sdk"\nshards = 2'

    def _write_secret(self, name: str, secret: str) -> None:
        (self.home / f"{name}.secret").touch(0o600)
        (self.home / f"{name}.secret").write_text(secret)

    def __enter__(self) -> Self:
        with ExitStack() as on_error:
            on_error.push(self)
            for node in self._nodes:
                self.start(f"node-{node}", f"node --topology cluster.toml --id {node} --data n{node}")
            for number in range(1, len(self.urls) + 1):
                self.start(f"gateway-{number}", f"gateway --topology cluster.toml --number {number} --keys keys.toml")
            self._await_service()
            on_error.pop_all()
        return self

    def _await_service(self) -> None:
        until("every gateway reaches every shard", self._is_ready)

    def output(self, command: str) -> str:
        """Runs a CLI command as the operator, through the last gateway. It must succeed."""
        result = self.run(command)
        if result.returncode != 0:
            raise RuntimeError(f"paycore {command}: {result.stdout}{result.stderr}")
        return result.stdout.strip()

    def leaders(self) -> dict[int, int]:
        """The node that leads each shard of accounts."""
        status = json.loads(self.output("cluster status --topology cluster.toml -o json"))
        return {shard["shard"]: shard["leader"] for shard in status["shards"] if not shard["meta"]}

    def get(self, path: str, key: str, gateway: int = -1) -> Any:
        """Reads without an SDK."""
        request = urllib.request.Request(self.urls[gateway] + path, headers={"Authorization": f"Bearer {key}"})
        with urllib.request.urlopen(request, timeout=PATIENCE) as response:
            return json.load(response)

    def accepts(self, key: str) -> bool:
        """Whether every gateway knows the key, and can read from every shard."""
        try:
            return all(self.get("/v1/accounts?limit=1", key, gateway) for gateway in range(len(self.urls)))
        except OSError:
            return False

    def _is_ready(self) -> bool:
        self.check_alive()
        return self.accepts(self.operator_key)


class RaisedCluster(Cluster):
    """The one-node cluster that a release created, raised to the newest level. Its banks do not run."""

    def __init__(self, level: int) -> None:
        self._level = level
        super().__init__(nodes=1, gateways=1)

    def _prepare(self) -> str:
        with tarfile.open(RELEASED / f"cluster-level-{self._level}.tar.gz") as archive:
            archive.extractall(self.home, [member for member in archive if member.name.startswith("n1")])
        for name, digits in RELEASED_SECRETS.items():
            self._write_secret(name, digits * 32)
        addresses = _free_addresses(len(RELEASED_BANKS))
        banks = [
            f'[[banks]]\nname = "{name}"\nnumber = {number}\naddress = "{address}"\nsecret = "bank.secret"'
            for number, (name, address) in enumerate(zip(RELEASED_BANKS, addresses, strict=True), 1)
        ]
        return "\n".join(['name = "dev-1"\nshards = 4\npasswords = { secret = "passwords.secret" }', *banks])

    def _await_service(self) -> None:
        super()._await_service()
        until("the cluster sees the jump of the clock", lambda: "accept-clock" in self._operate("status"))
        self._operate("accept-clock --yes")
        newest = json.loads(self._operate("status -o json"))["nodes"][0]["level_max"]
        self._operate(f"raise-level {newest} --yes")

    def _operate(self, command: str) -> str:
        return self.output(f"cluster {command} --topology cluster.toml")


def _free_addresses(count: int) -> list[str]:
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]
