"""The calls that `bench/breadth` times, and the customers that make them."""

import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from uuid import uuid7

from .protos import Request

PAGE = 50
BATCH = 100
ROWS = 500
PASSWORD = "246810"
NUMBERS = itertools.count()


@dataclass
class Customer:
    """A verified wallet with two cards, a score, a handle and a credit line."""

    wallet: str
    handle: str
    debit_card: str = ""
    credit_card: str = ""

    @property
    def line(self) -> str:
        return f"{self.wallet}/credit-lines/pay-later"


@dataclass
class World:
    folder: Path
    customers: list[Customer] = field(default_factory=list)
    shops: list[str] = field(default_factory=list)
    # The account with the longest statement. Only its oldest line is of the kind `opening`.
    busy: str = ""
    with_password: str = ""
    service: str = ""


@dataclass
class Turn:
    """The parties of one call, and what the calls before it have made."""

    world: World
    number: int
    made: str = ""
    batch: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        customers, shops = self.world.customers, self.world.shops
        self.customer, self.shop = customers[self.number % len(customers)], shops[self.number % len(shops)]
        self.wallet, self.friend = self.customer.wallet, customers[(self.number + 1) % len(customers)].wallet


type Step = tuple[str, Callable[[Turn], Request]]


@dataclass(frozen=True)
class Call:
    label: str
    method: str
    request: Callable[[Turn], Request]
    # The arguments of the command that does the same, if there is one.
    command: Callable[[Turn], str] | None = None
    # Calls that prepare each one, and are not timed. The first makes the turn's object.
    before: tuple[Step, ...] = ()
    # The figures are for each of this many payments.
    items: int = 1
    # It reads so much that it is sent one at a time.
    is_heavy: bool = False

    @property
    def step(self) -> Step:
        return self.method, self.request


def cny(fen: int = 100) -> Request:
    return {"amount": fen, "currency": "CNY"}


def keyed(**fields: object) -> Request:
    return {"idempotency_key": str(uuid7()), **fields}


def leg(debit: str, credit: str) -> Request:
    return {"debit_account": debit, "credit_account": credit, "amount": cny()}


def named(turn: Turn) -> Request:
    return {"name": turn.made}


def own(turn: Turn) -> Request:
    return {"account": turn.wallet}


def listing(what: str, method: str, command: str) -> Call:
    return Call(f"list of {PAGE} {what}", method, lambda _: {"query": {"limit": PAGE}}, lambda _: f"{command} --limit {PAGE}")


def batched(call: Call, label: str, before: tuple[Step, ...] = ()) -> Call:
    """A batch of the call, each by another customer."""
    operation = re.sub(r"(?<=.)([A-Z])", r"_\1", call.method).lower()

    def request(turn: Turn) -> Request:
        turns = (Turn(turn.world, turn.number * BATCH + place, made) for place, made in enumerate(turn.batch or [""] * BATCH))
        return {"requests": [{operation: call.request(it)} for it in turns]}

    return Call(f"{label} in a batch of {BATCH}", "SubmitBatch", request, before=before, items=BATCH)


def this_month() -> Request:
    now = datetime.now(UTC).replace(microsecond=0)
    return {"since_time": (now - timedelta(days=30)).isoformat(), "until_time": (now + timedelta(days=1)).isoformat()}


def import_file(turn: Turn) -> str:
    """Amounts differ, or rows would look like repeats."""
    name = turn.world.folder / f"import-{next(NUMBERS)}"
    wallets = itertools.cycle(it.wallet.removeprefix("accounts/") for it in turn.world.customers)
    rows = (f"R{next(NUMBERS)},{wallet},{fen / 100:.2f}\n" for fen, wallet in zip(range(1, ROWS + 1), wallets))
    name.with_suffix(".csv").write_text("Order,Customer,Amount\n" + "".join(rows), encoding="utf-8")
    name.with_suffix(".toml").write_text(f"""namespace = "breadth"
currency = "CNY"
payment = {{ amount = "Amount", identity = "{{Order}}" }}
payer = {{ account = "{turn.shop.removeprefix("accounts/")}", existing = true }}
payee = {{ account = "{{Customer}}", existing = true }}
""", encoding="utf-8")
    return f"import {name.name}.csv --map {name.name}.toml --allow-repeats"


TRANSFER = Call("transfer", "Transfer", lambda t: keyed(**leg(t.wallet, t.friend)), lambda t: f"transfer {t.wallet} {t.friend} 1 --currency CNY")
HOLD = Call("place a hold", "PlaceHold", lambda t: keyed(**leg(t.wallet, t.shop), ttl_ms=86_400_000),
            lambda t: f"hold place {t.wallet} {t.shop} 1 --currency CNY --for 1d")
CHARGE = Call("create a charge", "CreateCharge", lambda t: keyed(merchant_account=t.shop, amount=cny(), out_trade_no=f"N-{next(NUMBERS)}"),
              lambda t: f"charge create {t.shop} 1 --currency CNY --out-trade-no N-{next(NUMBERS)}")
PAY = Call("pay a charge", "PayCharge", lambda t: keyed(name=t.made, payer_account=t.wallet, amount=cny()),
           lambda t: f"charge pay {t.made} {t.wallet} 1 --currency CNY", (CHARGE.step,))
REFUND = Call("refund a charge", "RefundCharge", lambda t: keyed(name=t.made, units_minor=100), lambda t: f"charge refund {t.made} 1 --currency CNY",
              (CHARGE.step, PAY.step))
TRANSACTION = Call("transaction of three legs", "CreateTransaction",
                   lambda t: keyed(legs=[leg(t.wallet, t.shop), leg(t.friend, t.shop), leg(t.wallet, t.friend)]),
                   lambda t: f"transaction create --currency CNY --leg {t.wallet}:{t.shop}:1 --leg {t.friend}:{t.shop}:1 --leg {t.wallet}:{t.friend}:1")
ENVELOPE = Call("send an envelope", "CreateEnvelope", lambda t: keyed(sender_account=t.wallet, amount=cny(), share_count=3, split="lucky"),
                lambda t: f"envelope send {t.wallet} --total 1 --shares 3 --random")
OFFER = Call("send an offer", "CreateOffer", lambda t: keyed(sender_account=t.wallet, receiver_account=t.friend, amount=cny()),
             lambda t: f"offer send {t.wallet} {t.friend} 1 --currency CNY")
REPAYMENT = Call("repay a card", "CreateRepayment", lambda t: keyed(payer_account=t.wallet, card=t.customer.credit_card, amount=cny()),
                 lambda t: f"repayment send {t.wallet} {t.customer.credit_card} 1 --currency CNY")
PURCHASE = Call("buy with credit", "PayWithCredit", lambda t: keyed(name=t.customer.line, payee=t.shop, amount=cny()),
                lambda t: f"credit pay {t.wallet} {t.shop} 1")
ORDER = Call("create a service order", "CreateServiceOrder",
             lambda t: keyed(service=t.world.service, out_order_no=f"N-{next(NUMBERS)}", risk_fund=cny()),
             lambda t: f"service-order create {t.world.service} N-{next(NUMBERS)} 1")
CONFIRM = Call("confirm a service order", "ConfirmServiceOrder", lambda t: keyed(name=t.made, customer_account=t.wallet),
               lambda t: f"service-order confirm {t.made} {t.wallet}", (ORDER.step,))
TOP_UP = Call("top up", "CreateTopUp", lambda t: keyed(card=t.customer.debit_card, amount=cny()),
              lambda t: f"card top-up {t.wallet} {t.customer.debit_card.rpartition('/')[2]} 1")
CHARGES = batched(CHARGE, "charge")
PAYMENTS = batched(PAY, "payment of a charge", (CHARGES.step,))
NUMBERED: Step = ("CreateCharge", lambda t: CHARGE.request(t) | {"out_trade_no": f"T-{t.number}"})
SPARE: Step = ("OpenAccount", lambda _: keyed(currency_code="CNY"))
FREEZE = Call("freeze an account", "FreezeAccount", lambda t: keyed(name=t.made, scope="debit", authority="risk", reference="R-1"), before=(SPARE,))
CODE = Call("create a payment code", "CreatePaymentCode", lambda t: keyed(account=t.wallet))
TAGGED: Step = ("Transfer", lambda t: keyed(**leg(t.wallet, t.friend), metadata={"order": str(t.number)}))

# These give each list one more row.
LISTED = tuple(call.step for call in (CHARGE, PAY, REFUND, HOLD, ENVELOPE, ORDER, TRANSACTION))

CALLS = [
    TRANSFER,
    Call("transfer with a memo", "Transfer", lambda t: keyed(**leg(t.wallet, t.friend), memo="Rent"),
         lambda t: f"transfer {t.wallet} {t.friend} 1 --currency CNY --memo Rent"),
    batched(TRANSFER, "transfer"),
    batched(REPAYMENT, "repayment"),
    batched(TOP_UP, "top-up"),
    CHARGES,
    PAYMENTS,
    batched(REFUND, "refund", (CHARGES.step, PAYMENTS.step)),
    Call(f"row in an import of {ROWS}", "", own, import_file, items=ROWS, is_heavy=True),
    Call("open an account", "OpenAccount", lambda _: keyed(currency_code="CNY"), lambda _: "account open --currency CNY"),
    Call("transfer with two legs", "MultiTransfer", lambda t: keyed(initiator_account=t.wallet, currency_code="CNY", legs=[
        {"debit_account": t.wallet, "credit_account": payee, "units_minor": 100} for payee in (t.friend, t.shop)]),
         lambda t: f"multi-transfer --currency CNY --leg {t.wallet}:{t.friend}:1 --leg {t.wallet}:{t.shop}:1"),
    TRANSACTION,
    Call("reverse a transfer", "ReverseTransfer", lambda t: keyed(name=t.made, credit_account=t.friend), lambda t: f"reverse {t.made} {t.friend}",
         (TRANSFER.step,)),
    HOLD,
    Call("post a hold", "PostHold", lambda t: keyed(name=t.made), lambda t: f"hold post {t.made}", (HOLD.step,)),
    Call("void a hold", "VoidHold", lambda t: keyed(name=t.made), lambda t: f"hold void {t.made}", (HOLD.step,)),
    CHARGE,
    PAY,
    Call("pay a charge as a customer", "Pay", lambda t: keyed(payer_account=t.wallet, payee=t.made, amount=cny()),
         lambda t: f"pay {t.wallet} {t.made} 1 --currency CNY", (CHARGE.step,)),
    Call("settle a charge", "SettleCharge", lambda t: keyed(name=t.made), lambda t: f"charge settle {t.made}", (CHARGE.step, PAY.step)),
    REFUND,
    ENVELOPE,
    Call("claim a share", "ClaimEnvelope", lambda t: keyed(name=t.made, receiver_account=t.friend), lambda t: f"envelope claim {t.made} {t.friend}",
         (ENVELOPE.step,)),
    OFFER,
    Call("accept an offer", "AcceptOffer", lambda t: keyed(name=t.made, receiver_account=t.friend), lambda t: f"offer accept {t.made} {t.friend}",
         (OFFER.step,)),
    REPAYMENT,
    TOP_UP,
    Call("withdraw", "CreateWithdrawal", lambda t: keyed(card=t.customer.debit_card, amount=cny()),
         lambda t: f"card withdraw {t.wallet} {t.customer.debit_card.rpartition('/')[2]} 1"),
    PURCHASE,
    Call("repay credit", "RepayCredit", lambda t: keyed(name=t.customer.line, amount=cny()), lambda t: f"credit repay {t.wallet} 1", (PURCHASE.step,)),
    ORDER,
    CONFIRM,
    Call("complete a service order", "CompleteServiceOrder", lambda t: keyed(name=t.made, items=[{"name": "Rental", "amount_minor": 100}], total_minor=100),
         lambda t: f"service-order complete {t.made} --item Rental=1", (ORDER.step, CONFIRM.step)),
    Call("create a session", "CreateCustomerSession", lambda t: keyed(account=t.made), lambda t: f"session create {t.made}",
         (("OpenAccount", lambda _: keyed(currency_code="CNY", is_protected=True)),)),
    Call("confirm a merchant key", "ConfirmMerchantKey", lambda t: keyed(name=t.made),
         before=(("CreateMerchantKey", lambda t: keyed(account=t.wallet)),)),
    Call("check a password", "CheckPassword", lambda t: keyed(account=t.world.with_password, password=PASSWORD), is_heavy=True),
    Call("set an account's metadata", "SetAccountMetadata", lambda t: keyed(name=t.made, metadata={"tier": "gold"}), before=(SPARE,)),
    FREEZE,
    Call("unfreeze an account", "UnfreezeAccount", lambda t: keyed(name=t.made, authority="risk", reference="R-1"), before=(SPARE, FREEZE.step)),
    Call("close an account", "CloseAccount", lambda t: keyed(name=t.made), before=(SPARE,)),
    Call("protect a wallet", "ProtectWallet", lambda t: keyed(account=t.made), before=(SPARE,)),
    Call("set a handle", "SetHandle", lambda t: keyed(account=t.made, handle=f"+998{t.number:09}"), before=(SPARE,)),
    Call("name a payee", "SetPayee", lambda t: keyed(account=t.made, display_name="Tea house"), before=(SPARE,)),
    Call("bind a card", "BindCard", lambda t: keyed(account=t.made, bank="sim", number="6200000000000005"), before=(SPARE,)),
    Call("label a card", "LabelCard", lambda t: keyed(name=t.customer.credit_card, label="Travel")),
    Call("set a card's reminder", "SetCardReminder", lambda t: keyed(name=t.customer.credit_card, remind_days=3)),
    CODE,
    Call("check a transaction", "CheckTransaction", lambda t: {"legs": TRANSACTION.request(t)["legs"]}),
    Call("reverse a transaction", "ReverseTransaction", lambda t: keyed(name=t.made), before=(TRANSACTION.step,)),
    Call("close a charge", "CloseCharge", lambda t: keyed(name=t.made), before=(CHARGE.step,)),
    Call("return an offer", "ReturnOffer", lambda t: keyed(name=t.made), before=(OFFER.step,)),
    Call("cancel a service order", "CancelServiceOrder", lambda t: keyed(name=t.made, reason="Not needed"), before=(ORDER.step,)),
    Call("set a credit limit", "SetCreditLimit", lambda t: keyed(name=t.customer.line, limit=cny(500_000), decision_id=f"D-{t.number}")),
    Call("set a score's inputs", "SetScoreInputs",
         lambda t: keyed(account=t.wallet, inputs={"social": 701, "assets": 752, "good_friends": 3, "snapshot_id": f"S-{next(NUMBERS)}"})),
    Call("read an account", "GetAccount", lambda t: {"name": t.wallet}, lambda t: f"account show {t.wallet}"),
    Call("read a balance", "GetBalance", own, lambda t: f"balance {t.wallet}"),
    Call("read a customer", "GetCustomer", own, lambda t: f"customer show {t.wallet}"),
    Call("read a score", "GetScore", own, lambda t: f"score show {t.wallet}"),
    Call("read a credit line", "GetCreditLine", lambda t: {"name": t.customer.line}, lambda t: f"credit show {t.wallet}"),
    Call("find a handle", "FindPayee", lambda t: {"handle": t.customer.handle}, lambda t: f"payee find {t.customer.handle}"),
    Call("read a transfer", "GetTransfer", named, lambda t: f"get-transfer {t.made}", (TRANSFER.step,)),
    Call("read a hold", "GetHold", named, lambda t: f"hold show {t.made}", (HOLD.step,)),
    Call("read a charge", "GetCharge", named, lambda t: f"charge show {t.made}", (CHARGE.step,)),
    Call("read an envelope", "GetEnvelope", named, lambda t: f"envelope show {t.made}", (ENVELOPE.step,)),
    Call("read a repayment", "GetRepayment", named, lambda t: f"repayment show {t.made}", (REPAYMENT.step,)),
    Call("read a service order", "GetServiceOrder", named, lambda t: f"service-order show {t.made}", (ORDER.step,)),
    Call("read a transaction", "GetTransaction", named, before=(TRANSACTION.step,)),
    Call("read an offer", "GetOffer", named, before=(OFFER.step,)),
    Call("read a checkout", "GetCheckout", lambda t: {"charge": t.made}, before=(CHARGE.step,)),
    Call("find a charge by its number", "FindCharge", lambda t: {"merchant_account": t.shop, "out_trade_no": f"T-{t.number}"}, before=(NUMBERED,)),
    Call("read a pending balance", "GetPendingBalance", lambda t: {"account": t.shop}),
    Call("read a merchant's fee", "GetMerchantFee", lambda t: {"account": t.shop}),
    Call("read a service", "GetService", lambda t: {"name": t.world.service}),
    Call("read a card", "GetCard", lambda t: {"name": t.customer.credit_card}),
    Call("quote a card's fee", "GetCardFee", lambda t: {"account": t.wallet, "kind": "withdrawal", "amount_minor": 100}),
    Call("read a customer's debts", "GetCreditDebts", own),
    Call("read a security status", "GetSecurityStatus", own),
    Call("read the risk rules", "GetRiskRules", lambda _: {}, lambda _: "risk rules"),
    Call("publish risk rules", "PublishRiskRules", lambda t: keyed(text=f"rule busy: flag if payments_hour > {t.number + 1000}")),
    Call("set the mode of the risk rules", "SetRiskMode", lambda _: keyed(mode="enforce"), lambda _: "risk mode enforce"),
    Call("ask for a report of fraud", "RequestFraudReport", lambda t: keyed(account=t.wallet, transfer=t.made), before=(TRANSFER.step,)),
    # A report costs about as much. It has no row, because one that stayed would add a read to each payment of a charge.
    Call("withdraw a report of fraud", "WithdrawFraudReport", lambda t: keyed(transfer=t.made),
         before=(TRANSFER.step, ("ReportFraud", lambda t: keyed(transfer=t.made)))),
    Call("list risk findings", "ListRiskFindings", lambda _: {"query": {"limit": PAGE}}, lambda _: "risk findings"),
    Call("count risk findings", "CountRiskFindings", lambda _: {}, lambda _: "risk counts"),
    Call("list reports of fraud", "ListFraudReports", lambda _: {"query": {"limit": PAGE}}, lambda _: "risk reports"),
    Call("read a wallet's protection", "GetProtection", own),
    Call("read a funding order", "GetFundingOrder", own),
    Call("read a customer's household bills", "GetHousehold", own),
    Call("list a wallet's credentials", "ListCredentials", own),
    Call("list a wallet's repayments", "ListRepayments", lambda t: {"parent": t.wallet, "limit": PAGE}),
    Call("list a score's changes", "ListScoreChanges", lambda t: {"account": t.wallet, "limit": PAGE}),
    Call("list a credit line's activities", "ListCreditActivities", lambda t: {"name": t.customer.line, "query": {"limit": PAGE}}),
    Call("list a credit line's bills", "ListCreditBills", lambda t: {"name": t.customer.line, "query": {"limit": PAGE}}),
    Call("look up an outcome", "LookupOutcome", lambda t: {"subject": t.wallet, "operation": "transfer", "idempotency_key": f"key-{t.number}"},
         lambda t: f"lookup {t.wallet} transfer key-{t.number}", (("Transfer", lambda t: TRANSFER.request(t) | {"idempotency_key": f"key-{t.number}"}),)),
    Call("find a transfer by its metadata", "ListTransfers", lambda t: {"metadata": {"order": str(t.number)}},
         lambda t: f"list transfers --metadata order={t.number}", (TAGGED,)),
    Call(f"statement of {PAGE}", "ListPostings", lambda t: {"parent": t.world.busy, "limit": PAGE}, lambda t: f"statement {t.world.busy} --limit {PAGE}"),
    Call("page of a statement, of a rare kind", "ListPostings", lambda t: {"parent": t.world.busy, "limit": PAGE, "kind": "opening"}, is_heavy=True),
    Call(f"{PAGE} events of an account", "ListEvents", lambda t: {"parent": t.world.busy, "limit": PAGE}),
    *(listing(what, f"List{what.title()}", f"list {what}") for what in ("accounts", "transfers", "transactions", "holds", "charges", "refunds", "envelopes")),
    listing("events", "ListTenantEvents", "list events"),
    listing("credit lines", "ListCreditLines", "credit list"),
    listing("service orders", "ListServiceOrders", "service-order list"),
    Call(f"list of {PAGE} audit records", "ListAuditRecords", lambda _: {"query": {"limit": PAGE}}),
    Call("credit portfolio", "GetPortfolio", lambda _: {}, is_heavy=True),
    Call("summary of a month", "GetSummary", lambda t: {"account": t.world.busy, **this_month()},
         lambda t: f"bill month {t.world.busy} {datetime.now(UTC) + timedelta(hours=8):%Y-%m}", is_heavy=True),
    Call("trial balance", "GetTrialBalance", lambda _: {}, lambda _: "trial-balance", is_heavy=True),
    Call("audit", "Audit", lambda _: {}, lambda _: "audit", is_heavy=True),
]
