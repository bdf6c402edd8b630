"""The client against a scripted gateway, for what a real cluster does not do on demand."""

import json
import os
import select
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import islice
from urllib.parse import parse_qsl

import paycore

TRANSFER = {"debit_account": "acc_a", "credit_account": "acc_b", "amount": {"amount": 1, "currency": "CNY"}}
SELF_SIGN = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1"


def reply(status, body, content_type="application/json", **headers):
    def answer(handler):
        handler.send_response(status)
        for name, value in {"Content-Type": content_type, **headers}.items():
            handler.send_header(name, value)
        handler.end_headers()
        handler.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

    return answer


def problem(status, code, headers=None, **members):
    document = {"code": code, "detail": "as scripted", "retryable": status in (429, 503, 504), **members}
    return reply(status, document, "application/problem+json", **headers or {})


def events(text):
    return reply(200, text.encode(), "text/event-stream")


def drop(_handler):
    """Closes the connection without a response."""


def hang(handler):
    handler.rfile.read()


def keep_alive(handler):
    """Answers with the client's port, and keeps the connection."""
    body = str(handler.client_address[1]).encode()
    handler.protocol_version = "HTTP/1.1"
    reply(200, body, **{"Content-Length": len(body), "Connection": "keep-alive"})(handler)


def in_child(work):
    """The result of `work` in a forked process."""
    reader, writer = os.pipe()
    if not (child := os.fork()):
        try:
            os.write(writer, json.dumps(work()).encode())
        finally:
            os._exit(0)
    os.close(writer)
    os.waitpid(child, 0)
    with open(reader) as result:
        return json.load(result)


def has_left(handler, within):
    return bool(select.select([handler.connection], [], [], within)[0])


POSTED = reply(201, {"replayed": False})
NO_LEADER = problem(503, "NO_LEADER")
UNKNOWN = problem(504, "OUTCOME_UNKNOWN", outcome="unknown")


class Gateway(ThreadingHTTPServer):
    """Gives the answers in turn, and then repeats the last."""

    request_queue_size = 128

    def __init__(self, answers):
        super().__init__(("127.0.0.1", 0), Handler)
        self.answers, self.requests = answers, []
        self.url = f"http://127.0.0.1:{self.server_port}"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.body, self.time = self.rfile.read(int(self.headers.get("Content-Length", 0))), time.monotonic()
        self.server.requests.append(self)
        self.server.answers[min(len(self.server.requests), len(self.server.answers)) - 1](self)

    do_GET = do_POST

    def log_message(self, *_):
        """Keeps the test's output clean."""


class ClientTest(unittest.TestCase):
    client = paycore.Client

    def gateway(self, *answers, tls=None):
        gateway = Gateway(answers)
        if tls:
            gateway.socket = tls.wrap_socket(gateway.socket, server_side=True)
            gateway.url = gateway.url.replace("http:", "https:")
        threading.Thread(target=gateway.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(gateway.server_close)
        self.addCleanup(gateway.shutdown)
        return gateway

    def script(self, *answers, **options):
        gateway = self.gateway(*answers)
        # By default a client loads all public CAs, which is slow.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        return self.enterContext(self.client(gateway.url, tls=tls, **options)), gateway.requests

    def dead_url(self):
        """A port that is taken, and on which nothing listens."""
        port = self.enterContext(socket.socket())
        port.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{port.getsockname()[1]}"

    def test_a_call_is_signed_once_and_every_attempt_carries_that_signature(self):
        client, requests = self.script(NO_LEADER, UNKNOWN, drop, POSTED)
        messages = []
        device = paycore.Device("accounts/acc_a/device-keys/dk_1", "BA", lambda text: messages.append(text) or b"sig")
        key = 'tea "1"'
        client.pay_from_account("accounts/acc_a", {"payee": "acc_b", "memo": "茶"}, device=device, idempotency_key=key)
        sent = [(one.headers["Paycore-Signature"], one.headers["Idempotency-Key"], one.body) for one in requests]
        header, _, body = sent[0]
        self.assertEqual(sent, [(header, None, body)] * 4)
        fields = dict(parse_qsl(header))
        expire_ms = int(fields.pop("expires"))
        self.assertAlmostEqual(expire_ms / 1000, time.time() + 120, delta=60)
        self.assertEqual(fields, {"key": device.name, "idempotency_key": key, "public_key": "BA", "signature": "c2ln"})
        call = f"POST {requests[0].path}"
        self.assertEqual(messages, [paycore.signature_message(device.name, expire_ms, call, key, body)])

    def test_a_call_that_cannot_be_signed_is_not_sent(self):
        client, requests = self.script(POSTED)
        with self.assertRaisesRegex(TypeError, "device.sign: returned NoneType"):
            client.transfer(TRANSFER, device=paycore.Device("k", "BA", lambda _: None))
        with self.assertRaisesRegex(ValueError, "device: /v1/clock:advance"):
            client.advance_clock(device=paycore.Device("k", "BA", lambda _: b"sig"))
        self.assertEqual(requests, [])

    def test_every_attempt_has_the_same_key_and_every_call_a_new_one(self):
        client, requests = self.script(NO_LEADER, UNKNOWN, drop, reply(502, b"<html>", "text/html"), POSTED)
        client.transfer(TRANSFER)
        client.transfer(TRANSFER)
        sent = [(request.headers["Idempotency-Key"], request.body) for request in requests]
        self.assertEqual(sent[:5], [sent[0]] * 5)
        self.assertNotEqual(sent[5], sent[0])
        key = uuid.UUID(sent[0][0].strip('"'))
        self.assertEqual(key.version, 7)
        self.assertAlmostEqual((key.int >> 80) / 1000, time.time(), delta=60)

    def test_one_string_can_list_several_gateways(self) -> None:
        working = self.gateway(POSTED)
        with self.client(f"{self.dead_url()}, {working.url}") as client:
            client.transfer(TRANSFER)
        self.assertEqual(len(working.requests), 1)

    def test_a_split_that_is_paid_in_part_has_its_own_error(self):
        def error(code="RETURNED", **metadata):
            client, _ = self.script(UNKNOWN, problem(422, code, metadata=metadata))
            with self.assertRaises(paycore.CallError) as caught:
                client.transfer(TRANSFER)
            return caught.exception

        name = "transfers/tr_0-9-0"
        partly = error(returned_legs="1,2", returned_reasons="ACCOUNT_CLOSED,", paid_legs="0", transfer=name)
        self.assertIsInstance(partly, paycore.PartlyPaidError)
        self.assertEqual(partly.returned_legs, {1: "ACCOUNT_CLOSED", 2: None})
        self.assertEqual((partly.paid_legs, partly.transfer), ([0], name))
        self.assertNotIsInstance(partly, paycore.RejectedError)
        self.assertIsInstance(error("PARTLY_PAID", returned_legs="1"), paycore.PartlyPaidError)
        for unpaid in [error(returned_legs="0,1", paid_legs=""), error(legs="1")]:
            self.assertIs(type(unpaid), paycore.RejectedError)

    def test_a_key_in_use_has_its_own_error_and_is_final(self):
        for code in ["KEY_REUSED", "KEY_TOO_OLD"]:
            client, _ = self.script(UNKNOWN, problem(401, "UNAUTHENTICATED"), problem(422, code), POSTED)
            with self.assertRaises(paycore.OutcomeUnknownError) as unknown:
                client.transfer(TRANSFER)
            with self.assertRaises(paycore.KeyInUseError) as caught:
                client.transfer(TRANSFER, idempotency_key=unknown.exception.idempotency_key)
            self.assertEqual(caught.exception.code, code)
            self.assertNotIsInstance(caught.exception, paycore.RejectedError)
            client.transfer(TRANSFER)

    def test_a_payment_with_an_unknown_outcome_is_not_made_again_without_a_key(self):
        client, requests = self.script(UNKNOWN, problem(401, "UNAUTHENTICATED"), POSTED)
        with self.assertRaises(paycore.OutcomeUnknownError) as unknown:
            client.transfer(TRANSFER)
        with self.assertRaises(paycore.RefusedError) as refused:
            client.transfer(dict(reversed(TRANSFER.items())))
        self.assertEqual((refused.exception.earlier_key, len(requests)), (unknown.exception.idempotency_key, 2))
        client.transfer({**TRANSFER, "memo": "another"})
        client.transfer(TRANSFER, idempotency_key="second")
        client.transfer(TRANSFER, idempotency_key=refused.exception.earlier_key)
        client.transfer(TRANSFER)

    def test_the_failed_items_of_a_batch_are_resent(self):
        def outcomes(*items):
            return reply(200, {"outcomes": items})

        def failed(code, retryable=True):
            unknown = code == "OUTCOME_UNKNOWN"
            return {"failed": {"code": code, "message": "", "retryable": retryable, "outcome_unknown": unknown}}

        posted, batch = {"posted": {}}, {"requests": [{"idempotency_key": key, "transfer": TRANSFER} for key in "abc"]}
        first = outcomes(posted, failed("NO_LEADER"), failed("OUTCOME_UNKNOWN"))
        client, requests = self.script(first, outcomes(posted, failed("PERMISSION_DENIED", retryable=False)))
        *paid, last = client.submit_batch(batch)["outcomes"]
        self.assertEqual((paid, last["failed"]["outcome_unknown"]), ([posted, posted], True))
        self.assertEqual(json.loads(requests[1].body)["requests"], batch["requests"][1:])

        client, _ = self.script(first, problem(404, "ACCOUNT_NOT_FOUND"))
        with self.assertRaises(paycore.OutcomeUnknownError) as caught:
            client.submit_payroll({"rows": []})
        self.assertEqual(caught.exception.outcomes[0], posted)

    def test_a_key_leaves_the_machine_only_with_tls(self):
        """These clients are never called."""
        for url in ["http://gateway.invalid", "http://127.0.0.1:1,http://192.0.2.1:1", "http://localhost.invalid"]:
            with self.assertRaisesRegex(ValueError, "without TLS"):
                self.client(url, api_key="pk_1")
            self.client(url, api_key="pk_1", plaintext=True)
            self.client(url)
        self.client("http://localhost:1,http://[::1]:1,https://gateway.invalid", api_key="pk_1")

    def test_an_error_that_is_not_retryable_is_sent_once(self):
        for answer, kind in [
            (problem(422, "INSUFFICIENT"), paycore.RejectedError),
            (problem(422, "RISK_CHALLENGED"), paycore.RefusedError),
            (problem(422, "FROM_A_LATER_RELEASE"), paycore.RefusedError),
            (problem(503, "FROM_A_LATER_RELEASE", retryable=False), paycore.RefusedError),
        ]:
            client, requests = self.script(answer, POSTED)
            with self.assertRaises(kind) as caught:
                client.transfer(TRANSFER, idempotency_key="rent")
            self.assertEqual((len(requests), caught.exception.idempotency_key), (1, "rent"))

    def test_only_a_rejection_settles_an_unknown_attempt(self):
        slow_down = problem(503, "DISK_FULL", {"Retry-After": "3600"})
        for first in [UNKNOWN, drop, reply(502, b"", "text/html"), reply(201, b'{"replayed"')]:
            for second, kind in [
                (slow_down, paycore.OutcomeUnknownError),
                (problem(401, "UNAUTHENTICATED"), paycore.OutcomeUnknownError),
                (problem(422, "INSUFFICIENT"), paycore.RejectedError),
            ]:
                client, requests = self.script(first, second)
                with self.assertRaises(kind) as caught:
                    client.transfer(TRANSFER)
                self.assertEqual(f'"{caught.exception.idempotency_key}"', requests[0].headers["Idempotency-Key"])

    def test_a_write_without_a_key_is_not_resent_after_it_may_have_applied(self):
        client, requests = self.script(NO_LEADER, drop, POSTED)
        with self.assertRaises(paycore.OutcomeUnknownError):
            client.create_payment_code("acc_a")
        self.assertEqual(len(requests), 2)
        client, requests = self.script(drop, reply(200, {"outcomes": [{"posted": {}}]}))
        client.submit_batch({"requests": [{"idempotency_key": "rent", "transfer": TRANSFER}]})
        self.assertEqual(len(requests), 2)

    def test_the_client_moves_to_a_working_gateway_and_stays(self):
        draining, working = self.gateway(problem(503, "DRAINING")), self.gateway(problem(429, "RATE_LIMITED"), POSTED)
        with self.client([self.dead_url(), draining.url, working.url]) as client:
            client.transfer(TRANSFER)
            client.transfer(TRANSFER)
        self.assertEqual((len(draining.requests), len(working.requests)), (1, 3))

    def test_a_call_that_never_connects_applied_nothing(self):
        with self.client(self.dead_url(), timeout=0.3) as client, self.assertRaises(paycore.UnavailableError):
            client.transfer(TRANSFER)

    def test_an_untrusted_certificate_is_tried_once_on_each_gateway(self):
        pem = self.enterContext(tempfile.NamedTemporaryFile()).name
        subprocess.run([*SELF_SIGN.split(), "-keyout", pem, "-out", pem], check=True, capture_output=True)
        tls, handshakes = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
        tls.load_cert_chain(pem)
        tls.sni_callback = lambda *_: handshakes.append(1)
        urls = [self.gateway(POSTED, tls=tls).url for _ in range(2)]
        with self.client(urls) as client, self.assertRaises(paycore.UnavailableError) as caught:
            client.transfer(TRANSFER)
        self.assertEqual(len(handshakes), 2)
        self.assertRegex(str(caught.exception), "CERTIFICATE_VERIFY_FAILED.*`tls`")
        with self.client([*urls, self.gateway(NO_LEADER, POSTED).url]) as client:
            self.assertEqual(client.transfer(TRANSFER), {"replayed": False})
        with self.client(urls, tls=ssl.create_default_context(cafile=pem)) as client:
            self.assertEqual(client.transfer(TRANSFER), {"replayed": False})

    def test_retry_after_is_honoured(self):
        client, requests = self.script(problem(429, "RATE_LIMITED", {"Retry-After": "1"}), POSTED)
        client.transfer(TRANSFER)
        self.assertGreaterEqual(requests[1].time - requests[0].time, 1)

    def test_every_wait_is_bounded(self):
        def trickle(handler):
            reply(200, b"")(handler)
            while not has_left(handler, within=0.05):
                handler.wfile.write(b" ")

        client, requests = self.script(hang, trickle, POSTED, attempt_timeout=0.5)
        self.assertEqual(client.transfer(TRANSFER), {"replayed": False})
        self.assertLessEqual(int(requests[0].headers["Grpc-Timeout"].removesuffix("m")), 450)
        client, _ = self.script(hang, attempt_timeout=600)
        with self.assertRaises(paycore.OutcomeUnknownError):
            client.transfer(TRANSFER, timeout=0.5)
        with self.assertRaises(paycore.UnavailableError):
            client.get_charge("chg_1", timeout=0.5)

    def test_an_iterator_goes_past_an_empty_page_and_stops_at_the_last(self):
        pages = [([1], True, "a"), ([], True, "b"), ([2], False, "c")]
        answers = [reply(200, {"data": data, "has_more": more, "next_cursor": cursor}) for data, more, cursor in pages]
        client, requests = self.script(*answers)
        self.assertEqual(list(islice(client.iter_charges({"state": "paid"}), 5)), [1, 2])
        self.assertEqual(
            [request.path for request in requests],
            ["/v1/charges?state=paid", "/v1/charges?state=paid&cursor=a", "/v1/charges?state=paid&cursor=b"],
        )

    def test_a_stream_resumes_after_its_last_complete_message(self):
        client, requests = self.script(
            events(':\n\nid: 1\nevent: paid\ndata: "a\u2028b"\n\nid: 2\n\nid: 3\ndata: "cut'),
            NO_LEADER,
            events("id: 3\r\ndata: [9007199254740993,\r\ndata: 1]\r\n\r\n"),
        )
        messages = list(islice(client.stream_events("acc_a", last_event_id="0"), 2))
        expected = [paycore.Message("1", "paid", "a\u2028b"), paycore.Message("3", "message", [2**53 + 1, 1])]
        self.assertEqual(messages, expected)
        self.assertEqual([request.headers["Last-Event-ID"] for request in requests], ["0", "2", "2"])

    def test_a_quiet_stream_outlives_the_attempt_timeout(self):
        def quiet(handler):
            events(":\n\n")(handler)
            if not has_left(handler, within=1):
                handler.wfile.write(b'data: "late"\n\n')

        client, _ = self.script(quiet, events('data: "reconnected"\n\n'), attempt_timeout=0.5)
        self.assertEqual(next(client.stream_events("acc_a")).data, "late")

    def test_a_forked_process_neither_uses_nor_closes_its_parents_connection(self):
        client, _ = self.script(keep_alive)
        port = client.transfer(TRANSFER)
        first, second = in_child(lambda: [client.transfer(TRANSFER), client.transfer(TRANSFER)])
        self.assertNotEqual(first, port)
        self.assertEqual(second, first)
        in_child(client.close)
        self.assertEqual(client.transfer(TRANSFER), port)

    def test_a_forked_process_resumes_a_stream_on_its_own_connection(self):
        client, requests = self.script(events('id: 1\ndata: 1\n\ndata: "parent"\n\n'), events('data: "child"\n\n'))
        stream = client.stream_events("acc_a")
        next(stream)
        self.assertEqual([in_child(lambda: next(stream).data), next(stream).data], ["child", "parent"])
        self.assertEqual(requests[1].headers["Last-Event-ID"], "1")

    def test_a_filter_without_a_value_is_refused(self) -> None:
        client, requests = self.script(reply(200, {"data": [], "has_more": False}))
        for name in ["account", "state", "metadata"]:
            for value in [None, "", [], {}, [None], {"customer": None}]:
                with self.assertRaisesRegex(ValueError, f"^{name}"):
                    client.list_transfers({name: value})
        with self.assertRaisesRegex(ValueError, "^account: None"):
            list(client.iter_transfers({"account": None}))
        client.list_transfers({"cursor": None, "since": None, "oldest_first": False, "metadata": {"note": ""}})
        self.assertEqual([sent.path for sent in requests], ["/v1/transfers?oldest_first=false&metadata%5Bnote%5D="])

    def test_an_id_cannot_change_the_route(self):
        client, requests = self.script(reply(200, {}))
        for name in ["charges/chg_1", "holds/hold_1", "chg_1:pay?a#b"]:
            client.get_charge(name)
        self.assertEqual(
            [request.path for request in requests],
            ["/v1/charges/chg_1", "/v1/charges/holds%2Fhold_1", "/v1/charges/chg_1%3Apay%3Fa%23b"],
        )

    def test_a_nested_name_supplies_all_its_ids(self):
        client, requests = self.script(reply(200, {}))
        line, card = "accounts/acc_a/credit-lines/pay-later", "accounts/acc_a/cards/card_1"
        for method, name, suffix in [
            (client.get_credit_line, line, ""),
            (client.list_credit_bills, line, "/bills"),
            (client.get_credit_plan, f"{line}/plans/1", ""),
            (client.get_credit_activity, f"{line}/activities/7", ""),
            (client.unbind_card, card, ":unbind"),
            (client.revoke_authorization, "accounts/acc_a/authorizations/auth_1", ":revoke"),
            (client.review_appeal, "accounts/acc_a/score/incidents/1", ":review"),
            (client.get_score, "accounts/acc_a/score", ""),
            (lambda name: client.get_credit_plan(name, plan="1"), line, "/plans/1"),
            (lambda name: client.draw_credit(name, name, {}), line, ":draw"),
            (lambda name: client.draw_credit("acc_a", name, {}), line, ":draw"),
        ]:
            method(name)
            self.assertEqual(requests[-1].path, f"/v1/{name}{suffix}")
        client.close_account(card)
        self.assertEqual(requests[-1].path, "/v1/accounts/accounts%2Facc_a%2Fcards%2Fcard_1:close")
        for name in ["acc_a", card, "accounts/../credit-lines/pay-later"]:
            self.assertRaisesRegex(ValueError, "is not an id", client.get_credit_line, name)

    def test_a_bad_argument_fails_before_anything_is_sent(self):
        client, requests = self.script(POSTED)
        for field, call in [
            ("id", lambda: client.get_charge("")),
            ("id", lambda: client.get_charge("charges/..")),
            ("idempotency_key", lambda: client.transfer(TRANSFER, idempotency_key="")),
            ("idempotency_key", lambda: client.transfer(TRANSFER, headers={"idempotency-key": "rent"})),
            ("Paycore-Proof", lambda: client.transfer(TRANSFER, headers={"Paycore-Proof": "a\nb"})),
            ("timeout", lambda: client.transfer(TRANSFER, timeout=0)),
            ("urls", lambda: self.client("localhost:7200")),
        ]:
            self.assertRaisesRegex(ValueError, field, call)
        self.assertEqual(requests, [])
