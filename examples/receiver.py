"""A webhook receiver that verifies, decrypts and deduplicates paycore's events.

Usage: SECRET=whsec_... KEY=... python3 receiver.py [PORT]
Needs: pip install standardwebhooks cryptography
"""

import base64
import json
import os
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from standardwebhooks.exceptions import WebhookVerificationError
from standardwebhooks.webhooks import Webhook

BODY_BYTES_MAX = 64 * 1024

webhook = Webhook(os.environ["SECRET"])
cipher = AESGCM(base64.b64decode(os.environ["KEY"]))
database = sqlite3.connect("events.db", check_same_thread=False)
database.execute("CREATE TABLE IF NOT EXISTS events (id PRIMARY KEY, type, subject, data)")
database_lock = threading.Lock()


def decrypt(event: dict[str, Any]) -> str:
    nonce = base64.b64decode(event["data"]["nonce"])
    ciphertext = base64.b64decode(event["data"]["ciphertext"])
    return cipher.decrypt(nonce, ciphertext, event["type"].encode()).decode()


def process(event: dict[str, Any]) -> bool:
    """Stores an event, and returns whether it is new."""
    row = (event["id"], event["type"], event["subject"], decrypt(event))
    with database_lock, database:
        if database.execute("INSERT OR IGNORE INTO events VALUES (?, ?, ?, ?)", row).rowcount == 0:
            return False
        # Update your own orders here. In the same transaction as the id, that happens exactly once.
    return True


class Receiver(BaseHTTPRequestHandler):
    timeout = 15

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > BODY_BYTES_MAX:
            self.send_error(400)
            return
        body = self.rfile.read(int(length))
        try:
            # Checks the signature of the raw bytes, and that it is at most five minutes off.
            webhook.verify(body, dict(self.headers))
        except (WebhookVerificationError, ValueError):
            self.send_error(401)
            return
        is_new = process(json.loads(body))
        self.send_response(204)
        if not is_new:
            self.send_header("Paycore-Duplicate", "true")
        self.end_headers()


if __name__ == "__main__":
    port = int(sys.argv[1]) if len(sys.argv) > 1 else 8080
    server = ThreadingHTTPServer(("127.0.0.1", port), Receiver)
    print(f"listening on http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()
