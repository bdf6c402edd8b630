//! Tests a bank that declines a payment and later reports it as made. However late and however
//! often the report comes, the payment is booked once.

use std::sync::atomic::Ordering;

use client::{Client, Money, Request};
use ledger::{AccountId, AccountKind, Amount, Command, Currency, OrderId, TenantId};
use products::bank::Word;
use products::repayment::{Action, Bank, BankCard, Kind, LATE_MS, Terms};
use serde_json::json;
use wire::convert::RepaymentId;

use crate::support::Cluster;
use crate::support::http::Http;

struct Run {
    cluster: Cluster,
    client: Client,
    account: AccountId,
    order: OrderId,
}

impl Run {
    /// One card repays another 5.00 for a fee of 0.10, and the banks give these results.
    async fn new(said: &[(Bank, Word)]) -> Self {
        let cluster = Cluster::start().await;
        let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
        let currency = Currency::CNY;
        let account = client.send(&Request::open_account(currency)).await.unwrap().account.unwrap();
        let card = |card: &str| Some(BankCard { bank: 1, card: card.into(), window_ms: 60_000 });
        let (kind, amount) = (Kind::Repayment, Amount::from_minor(500).unwrap());
        let (from, to) = (card("tok_1"), card("tok_2"));
        let terms = Terms { kind, account, amount, fee: 10, from, to, payee: None, counted: None };
        let order = OrderId::new(AccountKind::Repayment, 1 << 16, account.slot());
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        let hear =
            |&(side, word)| Command::Act { order, action: Action::Hear(side, word).encode() };
        for (number, command) in std::iter::once(make).chain(said.iter().map(hear)).enumerate() {
            let key = wire::convert::key(&number.to_string()).unwrap();
            cluster.shared.apply(&[ledger::Request { key, tenant: TenantId(0), command }]);
        }
        Self { cluster, client, account, order }
    }

    /// Reports both payments as made, twice each.
    async fn report(&self) {
        for is_funding in [true, false, true, false] {
            self.client.resolve_repayment((self.order.into(), is_funding), true).await.unwrap();
        }
    }

    /// Returns whether the outcome was a replay, or the error code.
    async fn clear(&self, name: &str, whose: (AccountId, bool), key: &str) -> Result<bool, String> {
        let cleared = self.client.clear_suspense(("sim", name), whose, key).await;
        cleared.map(|posted| posted.replayed).map_err(|why| why.code().unwrap().to_owned())
    }

    /// Returns the order that booked the difference, or the error code.
    async fn correct(&self, is_funding: bool, listed: u64) -> Result<String, String> {
        let made = self.client.correct_repayment("sim", (self.order.into(), is_funding), listed);
        let made = made.await.map_err(|why| why.code().unwrap().to_owned())?;
        Ok(made.repayment.unwrap().to_string())
    }

    fn total(&self, kind: AccountKind) -> i128 {
        let ledger = self.cluster.shared.ledger.lock().unwrap();
        ledger.audit().unwrap();
        ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0)
    }
}

#[tokio::test]
async fn a_late_payment_is_booked_once() {
    let kinds =
        [AccountKind::Wallet, AccountKind::BankIn(1), AccountKind::BankOut(1), AccountKind::Late];
    for (said, expected) in [
        (vec![(Bank::Payers, Word::Declined)], [510, 510, 0, 0]),
        (vec![(Bank::Payers, Word::Paid), (Bank::Cards, Word::Declined)], [510, 510, 500, 500]),
    ] {
        for first_after_ms in [0, LATE_MS] {
            let run = Run::new(&said).await;
            for ms in [first_after_ms, LATE_MS] {
                run.cluster.shared.pass(ms);
                run.report().await;
                assert_eq!(kinds.map(|kind| run.total(kind)), expected, "{said:?} after {ms} ms");
            }
        }
    }
}

#[tokio::test]
async fn a_silent_banks_repayment_needs_a_person_from_the_third_day_until_it_ends() {
    let run = Run::new(&[(Bank::Payers, Word::Paid)]).await;
    let id = RepaymentId::from(run.order);
    let read = || run.client.repayment(id, client::Freshness::Linearizable);
    assert_eq!(read().await.unwrap().manual_since, None);

    run.cluster.shared.pass(3 * 86_400_000);
    let found = read().await.unwrap();
    let &(_, asked_at) = found.progress.last().unwrap();
    let third_day = products::BusinessDate::at(asked_at).plus_days(3).start();
    assert_eq!(found.manual_since, Some(third_day));
    assert_eq!(run.total(AccountKind::Repayment), 510);
    let mut http = Http::connect(&run.cluster.http).await;
    let shown = http.get(&format!("/v1/repayments/{id}"), &[]).await.json();
    assert!(shown["state"] == "under_way" && shown["manual_time"].is_string(), "{shown}");

    run.report().await;
    let found = read().await.unwrap();
    assert_eq!((found.state, found.manual_since), (client::RepaymentState::Done, None));
    assert_eq!(run.total(AccountKind::Repayment), 0);
}

#[tokio::test]
async fn what_a_repayment_books_cannot_be_written_down_too() {
    let run = Run::new(&[(Bank::Payers, Word::Declined)]).await;
    let money = Money { amount: Amount::from_minor(510).unwrap(), currency: Currency::CNY };
    let id = RepaymentId::from(run.order);
    for reference in [id.to_string(), format!("from_{id}")] {
        let written = run.client.write_down_payment(("sim", &reference), money, true).await;
        assert_eq!(written.unwrap_err().code(), Some("INVALID_FIELD"));
        let other = run.client.clone().for_tenant(TenantId(7));
        let is_funding = reference.starts_with("from_");
        let written = other.write_down_payment(("sim", &reference), money, is_funding).await;
        assert_eq!(written.unwrap_err().code(), Some("INVALID_FIELD"), "another tenant has it");
    }
    run.client.write_down_payment(("sim", "from_nobody"), money, true).await.unwrap();
    assert_eq!(run.total(AccountKind::BankIn(1)), 510);
}

#[tokio::test]
async fn each_side_of_a_lost_repayment_is_booked_and_cleared_once() {
    for sides in [[true, false], [false, true]] {
        let run = Run::new(&[]).await;
        let money = Money { amount: Amount::from_minor(70).unwrap(), currency: Currency::CNY };
        let id = RepaymentId::from(OrderId::new(AccountKind::Repayment, 2 << 16, run.order.slot()));
        let name = |is_funding| if is_funding { format!("from_{id}") } else { id.to_string() };
        for expected in [None, Some("ORDER_EXISTS")] {
            for is_funding in sides {
                let reference = name(is_funding);
                let written = run.client.write_down_payment(("sim", &reference), money, is_funding);
                assert_eq!(written.await.err().as_ref().and_then(client::Error::code), expected);
            }
        }
        let kinds = [AccountKind::Suspense, AccountKind::Late];
        assert_eq!(kinds.map(|kind| run.total(kind)), [70, 70]);
        for is_funding in [true, false] {
            let (name, whose) = (name(is_funding), (run.account, !is_funding));
            assert_eq!(run.clear(&name, whose, &name).await, Ok(false));
            assert_eq!(run.clear(&name, whose, "again").await.unwrap_err(), "ORDER_NOT_PAYABLE");
        }
        assert_eq!(kinds.map(|kind| run.total(kind)), [0, 0]);
    }
}

#[tokio::test]
async fn a_retry_does_not_pay_a_lost_repayment_that_is_in_suspense() {
    let mut run = Run::new(&[]).await;
    let payer = run.cluster.wallet("open lin", 70).await;
    let (key, account) = (wire::convert::key("lost"), wire::convert::account_id("name", &payer));
    let lost = wire::convert::derived_repayment(TenantId(0), key.unwrap(), account.unwrap());
    let (reference, money) = (
        RepaymentId::from(lost).to_string(),
        Money { amount: Amount::from_minor(70).unwrap(), currency: Currency::CNY },
    );
    run.client.write_down_payment(("sim", &reference), money, false).await.unwrap();

    let amount = json!({ "amount": 70, "currency": "CNY" });
    let asked = json!({ "payer_account": payer, "card": "sim/tok_2", "amount": amount });
    let mut http = Http::connect(&run.cluster.http).await;
    let retried = http.post("/v1/repayments", "lost", &asked).await.json();
    assert_eq!(retried["code"], "ORDER_EXISTS", "{retried}");
    assert_eq!([AccountKind::Wallet, AccountKind::Late].map(|kind| run.total(kind)), [70, 70]);
}

#[tokio::test]
async fn a_late_debit_for_a_closed_account_is_unclaimed() {
    let run = Run::new(&[(Bank::Payers, Word::Declined)]).await;
    run.cluster.shared.pass(LATE_MS);
    run.client.send(&Request::close_account(run.account)).await.unwrap();
    run.report().await;
    assert_eq!(run.total(AccountKind::Unclaimed), 510);
}

#[tokio::test]
async fn what_was_paid_late_is_collected_once() {
    for after_ms in [0, LATE_MS] {
        let run = Run::new(&[(Bank::Payers, Word::Paid), (Bank::Cards, Word::Declined)]).await;
        let (name, pays) = (RepaymentId::from(run.order).to_string(), (run.account, true));
        run.cluster.shared.pass(after_ms);
        assert_eq!(run.clear(&name, pays, "early").await.unwrap_err(), "ORDER_NOT_FOUND");
        run.report().await;
        let paid = run.clear(&name, (run.account, false), "paid").await;
        assert_eq!(paid.unwrap_err(), "ORDER_NOT_FOUND", "it is owed to no account");
        let poor = run.client.send(&Request::open_account(Currency::CNY)).await.unwrap();
        let poor = run.clear(&name, (poor.account.unwrap(), true), "poor").await;
        assert!(poor.unwrap_err().starts_with("INSUFFICIENT"));
        run.cluster.shared.pass(LATE_MS);
        assert_eq!(run.clear(&name, pays, "one").await, Ok(false));
        assert_eq!(run.clear(&name, pays, "one").await, Ok(true));
        assert_eq!(run.clear(&name, pays, "two").await.unwrap_err(), "ORDER_NOT_PAYABLE");
        let kinds = [AccountKind::Wallet, AccountKind::Late, AccountKind::Repayment];
        assert_eq!(kinds.map(|kind| run.total(kind)), [10, 0, 0]);
    }
}

#[tokio::test]
async fn what_was_taken_in_unasked_is_paid_out_once() {
    let run = Run::new(&[(Bank::Payers, Word::Declined)]).await;
    let money = Money { amount: Amount::from_minor(70).unwrap(), currency: Currency::CNY };
    let written = run.client.write_down_payment(("sim", "from_x"), money, true).await.unwrap();
    let (nobody, paid) = ((AccountId::from_u128(1 << 20), false), (run.account, false));
    assert_eq!(run.clear("from_x", nobody, "nobody").await.unwrap_err(), "ACCOUNT_NOT_FOUND");
    assert_eq!(run.clear("from_x", paid, "one").await, Ok(false));
    assert_eq!(run.clear("from_x", paid, "one").await, Ok(true));
    for name in ["from_x".to_owned(), written.repayment.unwrap().to_string()] {
        assert_eq!(run.clear(&name, paid, &name).await.unwrap_err(), "ORDER_NOT_PAYABLE");
    }
    assert_eq!([AccountKind::Wallet, AccountKind::Suspense].map(|kind| run.total(kind)), [70, 0]);

    // A late debit went to its card's account, and was never in suspense.
    run.cluster.shared.pass(LATE_MS);
    run.report().await;
    let late = RepaymentId::from(wire::convert::late_id(run.order, Bank::Payers)).to_string();
    assert_eq!(run.clear(&late, paid, "late").await.unwrap_err(), "ORDER_NOT_FOUND");
}

#[tokio::test]
async fn a_statement_asks_no_other_shard_about_what_came_out_of_suspense() {
    let mut run = Run::new(&[]).await;
    let money = Money { amount: Amount::from_minor(70).unwrap(), currency: Currency::CNY };
    let written = run.client.write_down_payment(("sim", "from_x"), money, true).await.unwrap();
    let name = run.cluster.wallet("open lin", 0).await;
    let lin = wire::convert::account_id("name", &name).unwrap();
    assert_ne!(lin.slot(), written.repayment.unwrap().order().slot());
    assert_eq!(run.clear("from_x", (lin, false), "one").await, Ok(false));

    run.cluster.shared.orders_read.store(0, Ordering::SeqCst);
    let mut http = Http::connect(&run.cluster.http).await;
    let page = http.get(&format!("/v1/{name}/postings"), &[]).await.json();
    assert_eq!(page["data"][0]["repayment_kind"], "clearing", "{page}");
    assert_eq!(run.cluster.shared.orders_read.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_difference_is_booked_and_cleared_once() {
    let run = Run::new(&[(Bank::Payers, Word::Paid)]).await;
    assert_eq!(
        run.correct(false, 0).await.unwrap_err(),
        "ORDER_NOT_FOUND",
        "the repayment has not ended"
    );
    run.report().await;
    assert_eq!(run.correct(true, 510).await.unwrap_err(), "ORDER_EXISTS", "nothing differs");
    let (short, long) =
        (run.correct(true, 400).await.unwrap(), run.correct(false, 0).await.unwrap());
    let kinds = [
        AccountKind::BankIn(1),
        AccountKind::BankOut(1),
        AccountKind::Late,
        AccountKind::Suspense,
        AccountKind::Wallet,
    ];
    assert_eq!(kinds.map(|kind| run.total(kind)), [400, 0, 110, 500, 0]);
    for (name, is_collected) in [(&long, false), (&short, true)] {
        let wrong = run.clear(name, (run.account, !is_collected), "wrong way").await;
        assert_eq!(wrong.unwrap_err(), "ORDER_NOT_FOUND");
        assert_eq!(run.clear(name, (run.account, is_collected), "one").await, Ok(false));
        let again = run.clear(name, (run.account, is_collected), "two").await;
        assert_eq!(again.unwrap_err(), "ORDER_NOT_PAYABLE");
    }
    assert_eq!(run.correct(false, 0).await.unwrap_err(), "ORDER_EXISTS");
    // The bank lists it after all.
    run.correct(false, 500).await.unwrap();
    for (is_funding, listed) in [(true, 400), (true, 0), (false, 0), (false, 500)] {
        assert_eq!(run.correct(is_funding, listed).await.unwrap_err(), "ORDER_EXISTS");
    }
    assert_eq!(kinds.map(|kind| run.total(kind)), [400, 500, 500, 0, 390]);
    let reports = (client::EventFilter::WithoutPostings, 100);
    let events = run.client.events_of(run.account, None, reports).await.unwrap();
    let kinds: Vec<_> = events.iter().map(|event| event.kind.as_str()).collect();
    assert!(kinds.ends_with(&["paycore.suspense.released.v1", "paycore.suspense.collected.v1"]));
}

#[tokio::test]
async fn suspense_is_filled_listed_and_cleared_over_http() {
    let run = Run::new(&[(Bank::Payers, Word::Paid), (Bank::Cards, Word::Declined)]).await;
    let mut http = Http::connect(&run.cluster.http).await;
    let late = RepaymentId::from(run.order).to_string();
    let resolve = format!("/v1/repayments/{late}:resolve");
    let heard = http.post(&resolve, "r", &json!({ "verdict": "paid" })).await;
    assert_eq!(heard.status, 200, "{}", heard.text());
    run.cluster.shared.pass(LATE_MS);
    let money = Money { amount: Amount::from_minor(70).unwrap(), currency: Currency::CNY };
    run.client.write_down_payment(("sim", "from_x"), money, true).await.unwrap();

    let mut cursor = json!("");
    for (reference, amount, is_collected) in [(late.as_str(), 500, true), ("from_x", 70, false)] {
        let after = cursor.as_str().unwrap();
        let target = format!("/v1/suspense?currency_code=CNY&limit=1&cursor={after}");
        let page = http.get(&target, &[]).await.json();
        let [case] = &page["data"].as_array().unwrap()[..] else { panic!("{page}") };
        assert_eq!(case["reference"], reference);
        assert_eq!(case["amount"]["amount"], amount);
        assert_eq!(case["is_collected"], is_collected);
        cursor = page["next_cursor"].clone();
    }
    assert!(cursor.is_null(), "{cursor}");
    for case in run.client.suspense(Currency::CNY).await.unwrap() {
        let clear = json!({
            "bank": case.bank,
            "reference": case.reference,
            "account": run.account.to_string(),
            "is_collected": case.is_collected,
        });
        for replayed in [false, true] {
            let cleared = http.post("/v1/suspense:clear", &case.reference, &clear).await;
            assert_eq!(cleared.status, 201, "{}", cleared.text());
            assert_eq!(cleared.json()["replayed"], replayed);
        }
    }
    assert!(run.client.suspense(Currency::CNY).await.unwrap().is_empty());
    assert_eq!(run.total(AccountKind::Wallet), 510 - 500 + 70);
}

#[tokio::test]
async fn a_banks_file_is_booked_over_http() {
    let run = Run::new(&[(Bank::Payers, Word::Paid), (Bank::Cards, Word::Paid)]).await;
    let mut http = Http::connect(&run.cluster.http).await;
    let correct = format!("/v1/repayments/{}:correct", RepaymentId::from(run.order));
    let forgotten = http.post(&correct, "f", &json!({ "bank": "sim" })).await;
    assert_eq!(forgotten.places(), ["/listed_minor"]);

    let now = run.cluster.shared.ledger.lock().unwrap().now();
    let date = products::BusinessDate::at(ledger::Time(now.0 - 2 * 86_400_000)).to_string();
    let amount = json!({ "amount": 70, "currency": "CNY" });
    let unasked = json!({ "bank": "sim", "reference": "x", "amount": amount, "is_funding": true });
    let day = json!({ "bank": "sim", "date": date, "amount": amount, "is_funding": true });
    for (target, body) in [
        ("/v1/suspense:write-down", unasked),
        (correct.as_str(), json!({ "bank": "sim", "listed_minor": 520 })),
        ("/v1/bank-settlements", day),
    ] {
        let booked = http.post(target, "once", &body).await;
        assert_eq!(booked.status, 201, "{target}: {}", booked.text());
    }
    let kinds = [AccountKind::Suspense, AccountKind::Late, AccountKind::Reserve(1)];
    assert_eq!(kinds.map(|kind| run.total(kind)), [70, 20, 70]);
}
