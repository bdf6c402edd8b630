"""Webhooks that must be refused. The shop receives real ones."""

import hmac
import json
import os
import time
import unittest
from base64 import b64encode

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

import paycore

SECRET, KEY, OTHER = (os.urandom(32) for _ in range(3))
TYPE = "paycore.account.credited.v1"
DATA = {"balance": {"amount": 2**53 + 1, "currency": "CNY"}}


def text(raw):
    return b64encode(raw).decode()


def signed(body, secret=SECRET, age=0):
    timestamp = int(time.time()) - age
    signature = hmac.digest(secret, f"evt_1.{timestamp}.".encode() + body, "sha256")
    headers = {"Webhook-Id": "evt_1", "Webhook-Timestamp": str(timestamp), "Webhook-Signature": f"v1,{text(signature)}"}
    return body, headers


def encrypted(key=KEY, event_type=TYPE):
    nonce = os.urandom(12)
    ciphertext = AESGCM(key).encrypt(nonce, json.dumps(DATA).encode(), TYPE.encode())
    data = {"algorithm": "AEAD_AES_256_GCM", "nonce": text(nonce), "associated_data": TYPE}
    return json.dumps({"id": "evt_1", "type": event_type, "data": data | {"ciphertext": text(ciphertext)}}).encode()


class WebhookTest(unittest.TestCase):
    def test_any_of_the_keys_may_match(self):
        webhook = paycore.Webhook([f"whsec_{text(OTHER)}", f"whsec_{text(SECRET)}"], [text(OTHER), text(KEY)])
        self.assertEqual(webhook.verify(*signed(encrypted())), {"id": "evt_1", "type": TYPE, "data": DATA})

    def test_a_forged_stale_or_unreadable_webhook_is_refused(self):
        webhook = paycore.Webhook(f"whsec_{text(SECRET)}", text(KEY))
        body, headers = signed(encrypted())
        for reason, delivery in [
            ("signature", (body + b" ", headers)),
            ("signature", (body, {})),
            ("signature", signed(body, secret=OTHER)),
            ("too old", signed(body, age=600)),
            ("no encryption key", signed(encrypted(key=OTHER))),
            ("no encryption key", signed(encrypted(event_type="paycore.charge.paid.v1"))),
            ("not an encrypted event", signed(b"[]")),
            ("not an encrypted event", signed(b"{")),
        ]:
            self.assertRaisesRegex(paycore.WebhookError, reason, webhook.verify, *delivery)
