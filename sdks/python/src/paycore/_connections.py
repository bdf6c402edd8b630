"""A pool of connections for each process.

A forked process inherits its parent's sockets. If both used one, each could read the answer to the other's payment.
"""

import os
import ssl

import httpx

_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_count_fork)


def this_process() -> tuple[int, int]:
    """A process id can be an ended ancestor's, and servers that fork in C do not run the hook, so both count."""
    return os.getpid(), _forks


class Connections:
    """Inherited pools are never touched: another thread may have held their locks during the fork."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls or httpx.create_ssl_context()
        self._pools = {this_process(): httpx.Client(verify=self._tls)}

    def pool(self) -> httpx.Client:
        """The pool of this process."""
        process = this_process()
        return self._pools.get(process) or self._pools.setdefault(process, httpx.Client(verify=self._tls))
