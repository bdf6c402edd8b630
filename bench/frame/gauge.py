"""How fast the machine's memory is, second by second.

A virtual machine shares caches and memory with other guests, and the time that this costs is not counted as taken by the host.
The ledger mostly waits for memory, so its peak follows that speed. Once a second, this times reads that miss every cache.
"""

import threading
import time
from statistics import mean

MEMORY_BYTES = 128 << 20
READS = 4_000


class Gauge:
    """Measures from its creation until the process ends."""

    def __init__(self) -> None:
        self.costs: list[float] = []
        self.memory, self.place = bytearray(b"\1") * MEMORY_BYTES, 0
        self.measure()
        threading.Thread(target=self.run, daemon=True).start()

    def measure(self) -> None:
        memory, place, began = self.memory, self.place, time.thread_time()
        for _ in range(READS):
            # A linear congruential walk: it visits every byte, and each step needs the byte before.
            place = (place * 5 + memory[place]) % MEMORY_BYTES
        self.costs.append(time.thread_time() - began)
        self.place = place

    def run(self) -> None:
        while True:
            time.sleep(1)
            self.measure()

    def cost(self, seconds: float) -> float:
        """The mean CPU time of the reads over the last `seconds`."""
        return mean(self.costs[-max(1, round(seconds)):])
