"""The message and the header of a device signature. `sdks/check` puts the shared vectors beside this file."""

import base64
import json
import unittest
from pathlib import Path
from urllib.parse import parse_qsl

import paycore

VECTORS = json.loads(Path(__file__).with_name("signature-vectors.json").read_bytes())


class SignatureTest(unittest.TestCase):
    def test_the_shared_vectors(self):
        self.assertGreater(len(VECTORS), 3)
        for vector in VECTORS:
            with self.subTest(vector["name"]):
                lines = [vector[name] for name in ("key", "expire_ms", "call", "idempotency_key")]
                message = paycore.signature_message(*lines, base64.b64decode(vector["body_base64"]))
                self.assertEqual(message, base64.b64decode(vector["message_base64"]))
                challenge = base64.urlsafe_b64decode(vector["challenge_base64url"] + "=")
                self.assertEqual(paycore.signature_challenge(message), challenge)

    def test_the_header_of_a_passkey(self):
        assertion = paycore.Assertion(b"\xfb\xff", b"a", b"{}")
        header = paycore.signature_header("a/b", 5, "新 &+=", "BA", assertion)
        self.assertTrue(header.isascii())
        expected = {"key": "a/b", "expires": "5", "idempotency_key": "新 &+=", "public_key": "BA", "signature": "-_8"}
        self.assertEqual(dict(parse_qsl(header)), expected | {"authenticator_data": "YQ", "client_data": "e30"})

    def test_a_line_break_cannot_move_a_line_into_the_body(self):
        with self.assertRaisesRegex(ValueError, "idempotency_key: .* line break"):
            paycore.signature_message("k", 5, "POST /v1/transfers", "a\nb", b"")
