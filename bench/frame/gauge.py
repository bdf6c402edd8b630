"""How fast the machine's cores are, second by second.

A virtual core shares its hardware with other guests, and the time that this costs is not counted as taken by the host.
So the same megabyte is hashed once a second, and the CPU time of that is noted.
"""

import hashlib
import threading
import time
from statistics import mean

WORK = bytes(1 << 20)


class Gauge:
    """Measures from its creation until the process ends."""

    def __init__(self) -> None:
        self.costs: list[float] = []
        self.measure()
        threading.Thread(target=self.run, daemon=True).start()

    def measure(self) -> None:
        began = time.thread_time()
        hashlib.sha256(WORK).digest()
        self.costs.append(time.thread_time() - began)

    def run(self) -> None:
        while True:
            time.sleep(1)
            self.measure()

    def cost(self, seconds: float) -> float:
        """The mean CPU time of the work over the last `seconds`."""
        return mean(self.costs[-max(1, round(seconds)):])
