"""A cluster in which every node and every gateway is a process."""

import json
import os
import secrets
import socket
import subprocess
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
name = "sdk"
shards = 2
tls = { plaintext = true }
callbacks = { secret = "callbacks.secret", private = true }
store = { free_bytes_min = 0, free_percent_min = 0 }
"""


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
        (self.home / "callbacks.secret").touch(0o600)
        (self.home / "callbacks.secret").write_text(secrets.token_hex(32))
        topology = [TOPOLOGY]
        topology += [f'[[nodes]]\nid = {node}\ngrpc = "{next(addresses)}"' for node in self._nodes]
        topology += [f'[[gateways]]\ngrpc = "{grpc}"\nhttp = "{http}"' for grpc, http in self._gateways]
        (self.home / "cluster.toml").write_text("\n".join(topology))
        self.operator_key = self.output("keys new --tenant 0 --scope admin --name root --file keys.toml")
        self._environment["PAYCORE_API_KEY"] = self.operator_key
        self._environment["PAYCORE__CLIENT__ENDPOINT"] = f"http://{self._gateways[-1][0]}"
        self._environment["PAYCORE__CLIENT__TIMEOUT_MS"] = "60000"

    def __enter__(self) -> Self:
        with ExitStack() as on_error:
            on_error.push(self)
            for node in self._nodes:
                self.start(f"node-{node}", f"node --topology cluster.toml --id {node} --data n{node}")
            for number in range(1, len(self.urls) + 1):
                self.start(f"gateway-{number}", f"gateway --topology cluster.toml --number {number} --keys keys.toml")
            until("every gateway reaches every shard", self._is_ready)
            on_error.pop_all()
        return self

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


def _free_addresses(count: int) -> list[str]:
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]
