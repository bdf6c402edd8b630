"""A bank adapter with a durable table of payments. To connect a real bank, replace the class `Bank`.

Usage: python3 adapter.py SECRET_FILE --create    # once
       python3 adapter.py SECRET_FILE [PORT] [--files-at-once]
"""

import argparse
import hmac
import json
import sqlite3
import threading
import time
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

type Json = dict[str, Any]
type Reply = tuple[int, Json | str]

BODY_BYTES_MAX = 4096
CLOCK_SKEW_S_MAX = 300
# The topology's `day_offset`.
BUSINESS_ZONE = timezone(timedelta(hours=8))
FENCED: Reply = (409, {"status": "FENCED"})
UNAUTHORIZED: Reply = (401, "the signature is missing, wrong or expired\n")

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("secret", type=Path)
parser.add_argument("port", type=int, nargs="?", default=7300)
parser.add_argument("--files-at-once", action="store_true", help="serve a day's file before 10:00 on the next day")
parser.add_argument("--create", action="store_true", help="create an empty table, and exit")
parser.add_argument("--window-s", type=int, default=86_400, help="with --create: the bank's `window_s` in the topology (the longest, 86400)")
options = parser.parse_args()
secret: bytes = options.secret.read_bytes().strip()

# An empty table in place of a lost one would take every repeat for a new payment.
if not options.create and not Path("adapter.db").exists():
    raise SystemExit("adapter.db is missing; put it back, or pass --create before the first start")
database = sqlite3.connect("adapter.db", check_same_thread=False)
database.row_factory = sqlite3.Row
database.execute("PRAGMA synchronous = FULL")
# It makes the fence and the insert of a payment one step.
database_lock = threading.Lock()


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def mac(*parts: str | bytes) -> str:
    lines = (part.encode() if isinstance(part, str) else part for part in parts)
    return hmac.digest(secret, b"".join(line + b"\n" for line in lines), "sha256").hex()


def is_mac(shown: str, *parts: str | bytes) -> bool:
    return hmac.compare_digest(shown.encode(), mac(*parts).encode())


class Bank:
    """Stands in for a card network. Like a real one, it knows a payment by a short number, and pays as often as it is asked."""

    # It takes half a minute to pay this test card.
    SLOW_CARD = "4000000000000010"

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.books = sqlite3.connect("bank.db", check_same_thread=False, autocommit=True)
        self.books.execute("CREATE TABLE IF NOT EXISTS paid (number, card, amount_minor, currency, is_debit, at_ms)")

    def select(self, query: str, *values: object) -> list[Any]:
        with self.lock:
            return self.books.execute(query, values).fetchall()

    def token(self, card_number: str) -> str:
        return "tok_" + mac("token", card_number)[:24]

    def pay(self, number: int, payment: Json) -> bool | None:
        """Returns whether it has paid, or None if it has not decided. An exception leaves that unknown too."""
        delay_ms = 30_000 if payment["card"] == self.token(self.SLOW_CARD) else 0
        with self.lock:
            at_ms = now_ms() + delay_ms
            if at_ms >= payment["valid_until_ms"]:
                return False
            row = (number, payment["card"], payment["amount_minor"], payment["currency"], payment["is_debit"], at_ms)
            self.books.execute("INSERT INTO paid VALUES (?, ?, ?, ?, ?, ?)", row)
            return None if delay_ms else True

    def has_paid(self, number: int) -> bool:
        return bool(self.select("SELECT 1 FROM paid WHERE number = ? AND at_ms <= ?", number, now_ms()))

    def owed(self, card: str) -> int:
        [(repaid,)] = self.select("SELECT total(amount_minor) FROM paid WHERE card = ? AND NOT is_debit", card)
        return max(60_000 - int(repaid), 0)

    def statement(self, since_ms: int, until_ms: int) -> list[tuple[int, int, str]]:
        return self.select("SELECT number, amount_minor, currency FROM paid WHERE at_ms >= ? AND at_ms <= ?", since_ms, until_ms)


bank = Bank()

if options.create:
    # A bank that has paid already had an earlier table, whose payments this one lacks.
    complete_since_ms = now_ms() if bank.statement(0, now_ms()) else 0
    # A request that is valid until then may repeat one of those.
    doubtful_until_ms = complete_since_ms and complete_since_ms + (options.window_s + CLOCK_SKEW_S_MAX) * 1_000
    database.executescript(f"""
        CREATE TABLE payments (id INTEGER PRIMARY KEY AUTOINCREMENT, reference UNIQUE, card, amount_minor, currency, is_debit,
                               valid_until_ms, cluster, epoch, note, status);
        CREATE TABLE restores (cluster, restore, epoch, fences_unnamed, PRIMARY KEY (cluster, restore));
        CREATE TABLE complete AS SELECT {complete_since_ms} AS since_ms, {doubtful_until_ms} AS doubtful_until_ms;
        -- The bank must not get an earlier table's numbers again.
        INSERT INTO sqlite_sequence VALUES ('payments', {complete_since_ms});
    """)
    raise SystemExit


def select(query: str, *values: object) -> list[sqlite3.Row]:
    with database_lock:
        return database.execute(query, values).fetchall()


def end(number: int, is_paid: bool) -> str:
    status = "PAID" if is_paid else "DECLINED"
    with database_lock, database:
        database.execute("UPDATE payments SET status = ? WHERE id = ?", (status, number))
    return status


def status_of(row: sqlite3.Row) -> str:
    """Asks the bank about a payment whose answer was lost, as in a crash."""
    if row["status"] != "PROCESSING":
        return str(row["status"])
    # The clock is read first, so that the bank cannot pay after it has answered.
    is_over = now_ms() >= row["valid_until_ms"]
    is_paid = bank.has_paid(row["id"])
    return end(row["id"], is_paid) if is_paid or is_over else "PROCESSING"


def highest_epoch(cluster: str) -> int:
    return int(database.execute("SELECT coalesce(max(epoch), 0) FROM restores WHERE cluster = ?", (cluster,)).fetchone()[0])


def is_fenced(cluster: str | None, epoch: int) -> bool:
    if cluster is None:
        return database.execute("SELECT 1 FROM restores WHERE fences_unnamed").fetchone() is not None
    return epoch < highest_epoch(cluster)


def pay(payment: Json, origin: Json) -> Reply:
    payment = {"is_debit": False} | payment | origin
    with database_lock, database:
        if is_fenced(origin["cluster"], origin["epoch"]):
            return FENCED
        if database.execute("SELECT 1 FROM complete WHERE doubtful_until_ms >= ?", (payment["valid_until_ms"],)).fetchone():
            return 503, "a lost table may have had this payment, so its outcome is unknown\n"
        stored = database.execute("""INSERT OR IGNORE INTO payments VALUES (NULL, :reference, :card, :amount_minor, :currency,
            :is_debit, :valid_until_ms, :cluster, :epoch, :note, 'PROCESSING') RETURNING id""", payment).fetchall()
    # Only the request that has stored the row calls the bank.
    for (number,) in stored:
        if (is_paid := bank.pay(number, payment)) is not None:
            end(number, is_paid)
    return inquire(payment["reference"])


def inquire(reference: str) -> Reply:
    rows = select("SELECT * FROM payments WHERE reference = ?", reference)
    return 200, {"reference": reference, "status": status_of(rows[0]) if rows else "NOT_FOUND"}


def listed(row: sqlite3.Row) -> Json:
    payment = {name: row[name] for name in ("reference", "card", "amount_minor", "currency", "note") if row[name] is not None}
    return payment | {"is_debit": bool(row["is_debit"]), "status": status_of(row)}


def recover(asked: Json) -> Reply:
    cluster, limit = asked["cluster"], min(asked["limit"], 500)
    with database_lock, database:
        fence = (cluster, asked["restore"], max(highest_epoch(cluster), asked["known_epoch"]) + 1, asked["unnamed"])
        database.execute("INSERT OR IGNORE INTO restores VALUES (?, ?, ?, ?)", fence)
        [epoch] = database.execute("SELECT epoch FROM restores WHERE cluster = ? AND restore = ?", fence[:2]).fetchone()
        if epoch < highest_epoch(cluster):
            return FENCED
    rows = select(
        """SELECT * FROM payments WHERE id > ? AND (cluster = ? OR cluster IS NULL AND ?) AND (valid_until_ms > ? OR epoch > ?)
        ORDER BY id LIMIT ?""",
        int(asked.get("after", 0)), cluster, asked["unnamed"], asked["since_ms"], asked["known_epoch"], limit)
    [(since_ms,)] = select("SELECT since_ms FROM complete")
    page: Json = {"epoch": epoch, "complete_since_ms": since_ms, "payments": [listed(row) for row in rows]}
    return 200, page | ({"next": str(rows[-1]["id"])} if len(rows) == limit else {})


def daily_file(date: str) -> Reply:
    start_ms = int(datetime.strptime(date, "%Y-%m-%d").replace(tzinfo=BUSINESS_ZONE).timestamp()) * 1_000
    end_ms, hour_ms = start_ms + 86_400_000, 3_600_000
    if now_ms() < (start_ms if options.files_at_once else end_ms + 10 * hour_ms):
        return 404, "the file is not ready\n"
    through_ms = min(end_ms, now_ms())
    lines = []
    for number, amount_minor, currency in bank.statement(start_ms, min(end_ms - 1, through_ms)):
        rows = select("SELECT reference FROM payments WHERE id = ?", number)
        if not rows:
            return 500, "the table lacks a payment of that day, so the file would be incomplete\n"
        lines.append(f"{rows[0]['reference']},{amount_minor},{currency}\n")
    return 200, f"{''.join(lines)}end,{through_ms},{len(lines)}\n"


def bill(card: str) -> Reply:
    owed, due = bank.owed(card), datetime.now(BUSINESS_ZONE).date() + timedelta(days=20)
    return 200, {"card": card, "full_minor": owed, "minimum_minor": owed // 10, "currency": "CNY", "due_date": due.isoformat()}


def read_origin(header: str | None, nonce: str) -> Json | None:
    if header is None:
        return {"cluster": None, "epoch": 0, "note": None}
    cluster, epoch, note, shown = header.split(" ")
    if not is_mac(shown, "origin", nonce, cluster, epoch, note):
        return None
    return {"cluster": cluster, "epoch": int(epoch), "note": None if note == "-" else note}


class Adapter(BaseHTTPRequestHandler):
    timeout = 10

    def nonce(self, body: bytes) -> str | None:
        """The nonce of a request whose signature holds."""
        match self.headers.get("Authorization", "").removeprefix("PAYCORE-HMAC-SHA256 ").split("."):
            case [sent, nonce, shown] if is_mac(shown, self.command, self.path, sent, nonce, body):
                return nonce if abs(time.time() - int(sent)) <= CLOCK_SKEW_S_MAX else None
        return None

    def route(self, body: bytes, nonce: str) -> Reply:
        match self.command, self.path.split("/")[1:]:
            case "POST", ["payments"]:
                origin = read_origin(self.headers.get("Paycore-Origin"), nonce)
                return pay(json.loads(body), origin) if origin else UNAUTHORIZED
            case "GET", ["payments", reference]:
                return inquire(reference)
            case "POST", ["recoveries"]:
                return recover(json.loads(body))
            case "POST", ["cards"]:
                return 200, {"card": bank.token(json.loads(body)["number"])}
            case "GET", ["bills", card]:
                return bill(card)
            case "GET", ["files", date]:
                return daily_file(date)
        return 404, "not found\n"

    def serve(self) -> None:
        nonce = None
        try:
            body = self.rfile.read(max(0, min(int(self.headers.get("Content-Length", 0)), BODY_BYTES_MAX)))
            nonce = self.nonce(body)
            status, content = self.route(body, nonce) if nonce else UNAUTHORIZED
        except (KeyError, ValueError):
            status, content = 400, "the request is malformed\n"
        answer = (content if isinstance(content, str) else json.dumps(content)).encode()
        self.send_response(status)
        if nonce:
            self.send_header("Paycore-Signature", mac(nonce, str(status), answer))
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST = serve


class Server(ThreadingHTTPServer):
    # Each shard's leader may connect at the same moment.
    request_queue_size = 256


with Server(("127.0.0.1", options.port), Adapter) as server:
    print(f"listening on http://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()
