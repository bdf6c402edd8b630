"""A TCP relay before a gateway, which places a fault at the worst moment of a call."""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import urlsplit


class Relay:
    """Passes bytes on, but loses the first successful response to a request that contains `marker`.

    `fault` is given that response, and runs before the connection is closed. So the money has moved, the fault has
    happened, and the client knows of neither.
    """

    def __init__(self, gateway: str, marker: bytes, fault: Callable[[bytes], None]) -> None:
        self._gateway = ("127.0.0.1", urlsplit(gateway).port or 80)
        self._marker = marker
        self._fault = fault
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self.has_struck = False
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        """Refuses further connections."""
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                threading.Thread(target=self._serve, args=[client], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        is_marked = threading.Event()
        with suppress(OSError), client, socket.create_connection(self._gateway) as gateway:
            threading.Thread(target=self._forward, args=[client, gateway, is_marked], daemon=True).start()
            try:
                while response := gateway.recv(65536):
                    if is_marked.is_set() and not self.has_struck and response.startswith(b"HTTP/1.1 2"):
                        self._fault(response)
                        self.has_struck = True
                        return
                    is_marked.clear()
                    client.sendall(response)
            finally:
                client.shutdown(socket.SHUT_RDWR)

    def _forward(self, client: socket.socket, gateway: socket.socket, is_marked: threading.Event) -> None:
        with suppress(OSError):
            while request := client.recv(65536):
                if self._marker in request:
                    is_marked.set()
                gateway.sendall(request)
            gateway.shutdown(socket.SHUT_RDWR)
