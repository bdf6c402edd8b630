//! Runs one script of over 200 calls through gRPC and through HTTP, on separate clusters, and
//! compares the responses. It covers successes, rejections, refusals, reused keys, replays,
//! look-ups, statements and node failures.

mod apis;

use std::collections::BTreeSet;

use crate::support::http::Http;
use crate::support::{Cluster, Fault, transfer, yuan};
use apis::{Api, Ask, Clients};
use serde_json::Value;
use wire::Failure;
use wire::proto::v1;
use wire::proto::v1::JournalKind;
use wire::proto::v1::request::Command;

/// One API of a cluster, and the responses so far.
struct Run {
    cluster: Cluster,
    api: Api,
    heard: Vec<(String, Value)>,
}

impl Run {
    async fn ask(&mut self, ask: Ask) -> Value {
        let answer = self.api.ask(ask.clone()).await;
        self.heard.push((format!("{ask:?}"), answer.clone()));
        answer
    }

    async fn act(&mut self, command: Command) -> Value {
        self.ask(Ask::Do(command)).await
    }

    async fn pay(&mut self, key: &str, from: &str, to: &str, units_minor: i64) -> Value {
        self.act(Command::Transfer(transfer(key, from, to, units_minor))).await
    }

    async fn open(&mut self, key: &str, currency: &str, opening: i64) -> String {
        let balance = v1::Money { currency_code: currency.into(), units_minor: opening };
        let request = v1::OpenAccountRequest {
            idempotency_key: key.into(),
            currency_code: currency.into(),
            owner: "one household".into(),
            opening_balance: (opening > 0).then_some(balance),
            ..Default::default()
        };
        let answer = self.act(Command::OpenAccount(request)).await;
        answer["posted"]["resource"].as_str().unwrap().to_owned()
    }

    async fn show(&mut self, name: &str) -> Value {
        let stale_ok = self.heard.len().is_multiple_of(2);
        self.ask(Ask::Account(v1::GetAccountRequest { name: name.into(), stale_ok })).await
    }

    async fn look_up(&mut self, subject: &str, operation: v1::Operation, key: &str) -> Value {
        let asked = v1::LookupOutcomeRequest {
            subject: subject.into(),
            operation: operation.into(),
            idempotency_key: key.into(),
        };
        self.ask(Ask::Outcome(asked)).await
    }

    /// Reads a statement to its end, or up to 12 pages.
    async fn read(&mut self, parent: &str, page_size: i32, kind: JournalKind) {
        let mut page_token = String::new();
        for _ in 0..12 {
            let asked = v1::ListPostingsRequest {
                parent: parent.into(),
                page_size,
                page_token,
                kind: kind.into(),
                ..Default::default()
            };
            let page = self.ask(Ask::Postings(asked)).await;
            let Some(next) = page["next_cursor"].as_str() else { return };
            page_token = next.to_owned();
        }
    }
}

fn hold(key: &str, debit: &str, credit: &str, units_minor: i64) -> v1::PlaceHoldRequest {
    v1::PlaceHoldRequest {
        idempotency_key: key.into(),
        hold: String::new(),
        debit_account: debit.into(),
        credit_account: credit.into(),
        amount: Some(yuan(units_minor)),
        ttl: Some(prost_types::Duration { seconds: 3_600, nanos: 0 }),
        ..Default::default()
    }
}

fn post(key: &str, name: &str, units_minor: Option<i64>, release_rest: bool) -> Command {
    let (idempotency_key, name) = (key.to_owned(), name.to_owned());
    Command::PostHold(v1::PostHoldRequest {
        idempotency_key,
        name,
        units_minor,
        release_rest,
        ..Default::default()
    })
}

fn void(key: &str, name: &str) -> Command {
    Command::VoidHold(v1::VoidHoldRequest { idempotency_key: key.into(), name: name.into() })
}

fn close(key: &str, name: &str) -> Command {
    Command::CloseAccount(v1::CloseAccountRequest {
        idempotency_key: key.into(),
        name: name.into(),
    })
}

fn freeze(key: &str, name: &str, scope: i32, authority: i32) -> Command {
    let (idempotency_key, name) = (key.to_owned(), name.to_owned());
    Command::FreezeAccount(v1::FreezeAccountRequest {
        idempotency_key,
        name,
        scope,
        authority,
        reference: String::new(),
    })
}

fn unfreeze(key: &str, name: &str, authority: i32) -> Command {
    let (idempotency_key, name) = (key.to_owned(), name.to_owned());
    Command::UnfreezeAccount(v1::UnfreezeAccountRequest {
        idempotency_key,
        name,
        authority,
        reference: String::new(),
    })
}

fn reverse(key: &str, name: &str, credit_account: &str) -> Command {
    Command::ReverseTransfer(v1::ReverseTransferRequest {
        idempotency_key: key.into(),
        name: name.into(),
        credit_account: credit_account.into(),
        ..Default::default()
    })
}

fn multi(key: &str, initiator: &str, legs: Vec<v1::TransferLeg>) -> Command {
    Command::MultiTransfer(v1::MultiTransferRequest {
        idempotency_key: key.into(),
        initiator_account: initiator.into(),
        currency_code: "CNY".into(),
        legs,
        ..Default::default()
    })
}

fn leg(debit: &str, credit: &str, units_minor: i64) -> v1::TransferLeg {
    let (debit_account, credit_account) = (debit.to_owned(), credit.to_owned());
    v1::TransferLeg { debit_account, credit_account, units_minor }
}

const NOBODY: &str = "accounts/acc_01900000000070008000000000000abc";
const NO_HOLD: &str = "holds/hold_01900000000070008000000000000abc";
const UUID: &str = "019b8f2e-7c00-7a51-9d3e-4b5c6d7e8f90";

async fn money(run: &mut Run, lin: &str, wang: &str, euro: &str) {
    for n in 0..20 {
        run.pay(&format!("pay {n}"), lin, wang, 10 + n).await;
    }
    for n in 0..5 {
        run.pay(&format!("pay {n}"), lin, wang, 10 + n).await;
        run.pay(&format!("pay {n}"), lin, wang, 11 + n).await;
    }
    for key in [
        UUID,
        &UUID.replace('-', ""),
        &UUID.to_uppercase(),
        "红包 \"1\" \\",
        "a/b?c=d&e",
        &"k".repeat(255),
    ] {
        run.pay(key, lin, wang, 1).await;
        run.pay(key, lin, wang, 1).await;
    }
    run.pay("poor", wang, lin, 900_000).await;
    run.pay("poor", wang, lin, 900_000).await;
    run.pay("same", lin, lin, 1).await;
    run.pay("nobody pays", NOBODY, lin, 1).await;
    run.pay("nobody is paid", lin, NOBODY, 1).await;
    run.pay("other currency", lin, euro, 1).await;
    run.pay(
        "bare ids",
        lin.strip_prefix("accounts/").unwrap(),
        wang.strip_prefix("accounts/").unwrap(),
        1,
    )
    .await;

    let legs = vec![leg(lin, wang, 5), leg(lin, wang, 6), leg(wang, lin, 1)];
    let done = run.act(multi("legs", lin, legs.clone())).await;
    run.act(multi("legs", lin, legs.clone())).await;
    run.act(multi("legs", lin, legs[..2].to_vec())).await;
    run.act(multi("legs of another", euro, legs.clone())).await;
    run.act(multi("too dear", lin, vec![leg(lin, wang, 1), leg(lin, wang, 900_000_000)])).await;
    let many = done["posted"]["transfer"].as_str().unwrap();
    run.act(reverse("undo many", many, wang)).await;

    let paid = run.pay("a mistake", lin, wang, 77).await;
    let paid = paid["posted"]["transfer"].as_str().unwrap();
    run.act(reverse("undo", paid, euro)).await;
    let undone = run.act(reverse("undo it", paid, wang)).await;
    run.act(reverse("undo it", paid, wang)).await;
    run.act(reverse("undo again", paid, wang)).await;
    let undone = undone["posted"]["transfer"].as_str().unwrap();
    run.act(reverse("undo the undoing", undone, lin)).await;
    run.act(reverse("undo nothing", "transfers/tr_0-999999-0", wang)).await;
    run.act(reverse("undo nonsense", "tr_x", wang)).await;
}

async fn holds(run: &mut Run, lin: &str, wang: &str, euro: &str) {
    let placed = run.act(Command::PlaceHold(hold("hold", lin, wang, 400))).await;
    run.act(Command::PlaceHold(hold("hold", lin, wang, 400))).await;
    run.act(Command::PlaceHold(hold("hold", lin, wang, 401))).await;
    let name = placed["posted"]["resource"].as_str().unwrap().to_owned();
    let show = |stale_ok| Ask::Hold(v1::GetHoldRequest { name: name.clone(), stale_ok });
    run.ask(show(false)).await;
    run.act(post("post some", &name, Some(150), false)).await;
    run.act(post("post some", &name, Some(150), false)).await;
    run.act(post("post too much", &name, Some(251), false)).await;
    run.ask(show(true)).await;
    run.show(lin).await;
    run.act(post("post the rest", &name, None, false)).await;
    run.act(post("post more", &name, Some(1), true)).await;
    run.act(void("void what is over", &name)).await;
    run.ask(show(false)).await;
    let placed = run.act(Command::PlaceHold(hold("another", lin, wang, 9))).await;
    let another = placed["posted"]["resource"].as_str().unwrap().to_owned();
    let named = v1::PlaceHoldRequest { hold: another.clone(), ..hold("named", lin, wang, 9) };
    run.act(Command::PlaceHold(named)).await;
    run.act(void("void", &another)).await;
    run.act(void("void", &another)).await;
    run.act(void("void again", &another)).await;
    run.act(post("no such hold", NO_HOLD, None, false)).await;
    run.act(void("no such hold", NO_HOLD)).await;
    run.ask(Ask::Hold(v1::GetHoldRequest { name: NO_HOLD.into(), stale_ok: false })).await;
    run.act(Command::PlaceHold(hold("hold too much", lin, wang, 900_000_000))).await;
    run.act(Command::PlaceHold(hold("hold for euros", lin, euro, 1))).await;
    run.act(Command::PlaceHold(hold("hold of nobody", NOBODY, wang, 1))).await;
    let strange = v1::PlaceHoldRequest { hold: NO_HOLD.into(), ..hold("far", lin, wang, 9) };
    run.act(Command::PlaceHold(strange)).await;
    for (n, (seconds, nanos)) in
        [(0, 0), (-1, 0), (34_560_001, 0), (i64::MAX / 1_000, 0)].into_iter().enumerate()
    {
        let ttl = Some(prost_types::Duration { seconds, nanos });
        let request = v1::PlaceHoldRequest { ttl, ..hold(&format!("ttl {n}"), lin, wang, 9) };
        run.act(Command::PlaceHold(request)).await;
    }
    run.act(Command::PlaceHold(v1::PlaceHoldRequest { ttl: None, ..hold("no ttl", lin, wang, 9) }))
        .await;
}

fn envelope(
    key: &str,
    sender: &str,
    units_minor: i64,
    share_count: u32,
) -> v1::CreateEnvelopeRequest {
    v1::CreateEnvelopeRequest {
        idempotency_key: key.into(),
        sender_account: sender.into(),
        amount: Some(yuan(units_minor)),
        share_count,
        split: v1::EnvelopeSplit::Even.into(),
        receivers: Vec::new(),
        from_card: String::new(),
        is_within_limits: false,
        ttl: None,
        ..Default::default()
    }
}

fn claim(key: &str, name: &str, receiver: &str) -> Command {
    Command::ClaimEnvelope(v1::ClaimEnvelopeRequest {
        idempotency_key: key.into(),
        name: name.into(),
        receiver_account: receiver.into(),
    })
}

async fn offers(run: &mut Run, lin: &str, wang: &str) {
    let offer = |key: &str, receiver: &str, units_minor| {
        Ask::Offer(v1::CreateOfferRequest {
            idempotency_key: key.into(),
            sender_account: lin.into(),
            receiver_account: receiver.into(),
            amount: Some(yuan(units_minor)),
            is_within_limits: false,
        })
    };
    let accept = |key: &str, name: &str, receiver: &str| {
        Command::AcceptOffer(v1::AcceptOfferRequest {
            idempotency_key: key.into(),
            name: name.into(),
            receiver_account: receiver.into(),
        })
    };
    let give_back = |key: &str, name: &str| {
        Command::ReturnOffer(v1::ReturnOfferRequest {
            idempotency_key: key.into(),
            name: name.into(),
        })
    };
    let sent = run.ask(offer("for you", wang, 70)).await;
    let name = sent["posted"]["resource"].as_str().unwrap().to_owned();
    run.ask(offer("for you", wang, 70)).await;
    run.ask(offer("for you", wang, 71)).await;
    let show = |stale_ok| Ask::Offered(v1::GetOfferRequest { name: name.clone(), stale_ok });
    assert_eq!(run.ask(show(false)).await["state"], "open");
    let refused = run.act(accept("not mine", &name, lin)).await;
    assert_eq!(refused["refused"], "OFFER_FOR_ANOTHER");
    run.act(accept("mine", &name, wang)).await;
    run.act(accept("mine", &name, wang)).await;
    run.act(accept("mine again", &name, wang)).await;
    let refused = run.act(give_back("too late", &name)).await;
    assert_eq!(refused["refused"], "OFFER_ENDED");
    run.look_up(&name, v1::Operation::AnswerOffer, "mine").await;
    assert_eq!(run.ask(show(true)).await["state"], "accepted");

    let sent = run.ask(offer("no, thanks", wang, 70)).await;
    let name = sent["posted"]["resource"].as_str().unwrap().to_owned();
    run.act(give_back("back", &name)).await;
    run.ask(Ask::Offered(v1::GetOfferRequest { name: name.clone(), stale_ok: false })).await;
    run.ask(offer("to myself", lin, 70)).await;
    run.ask(offer("nonsense", "x", 0)).await;
    let both = [accept("of two", &name, wang), give_back("of two, the other", &name)];
    let both = both.map(|command| v1::Request { command: Some(command) });
    run.ask(Ask::All(both.to_vec())).await;
}

async fn repayments(run: &mut Run, lin: &str, wang: &str) {
    let repay = |key: &str, payer: &str, card: &str, units_minor| {
        Ask::Repay(v1::CreateRepaymentRequest {
            idempotency_key: key.into(),
            payer_account: payer.into(),
            card: card.into(),
            amount: Some(yuan(units_minor)),
            from_card: String::new(),
            portion: 0,
            no_wait: false,
        })
    };
    let sent = run.ask(repay("card", lin, "banks/sim/cards/tok_1", 60)).await;
    let name = sent["posted"]["resource"].as_str().unwrap().to_owned();
    run.ask(repay("card", lin, "sim/tok_1", 60)).await;
    run.ask(repay("card", lin, "sim/tok_1", 61)).await;
    let show = |stale_ok| Ask::Repaid(v1::GetRepaymentRequest { name: name.clone(), stale_ok });
    assert_eq!(run.ask(show(false)).await["state"], "under_way");
    assert_eq!(run.ask(show(true)).await["card"], "banks/sim/cards/tok_1");
    run.ask(repay("poor", wang, "sim/tok_1", 4_000_000)).await;
    let refused = run.ask(repay("too much", lin, "sim/tok_1", 5_000_001)).await;
    assert_eq!(refused["refused"], "LIMIT_EXCEEDED");
    for (n, card) in ["", "sim", "other/tok_1", "sim/4111111111111111"].into_iter().enumerate() {
        let refused = run.ask(repay(&format!("bad card {n}"), lin, card, 60)).await;
        assert_eq!(refused["refused"], "INVALID_FIELD");
    }
    run.ask(repay("nonsense", "x", "", 0)).await;
    for name in ["repayments/rep_01900000000070008000000000000abc", "rep_", lin] {
        run.ask(Ask::Repaid(v1::GetRepaymentRequest { name: name.into(), stale_ok: false })).await;
    }
}

async fn charges(run: &mut Run, lin: &str, wang: &str) {
    let create = |key: &str, merchant: &str, units_minor, is_shared| {
        Ask::Charge(v1::CreateChargeRequest {
            idempotency_key: key.into(),
            merchant_account: merchant.into(),
            amount: Some(yuan(units_minor)),
            is_shared,
            out_trade_no: String::new(),
            ..Default::default()
        })
    };
    let pay = |key: &str, name: &str, payer: &str, units_minor| {
        Ask::Pay(v1::PayChargeRequest {
            idempotency_key: key.into(),
            name: name.into(),
            payer_account: payer.into(),
            amount: Some(yuan(units_minor)),
        })
    };
    let refund = |key: &str, name: &str, units_minor| {
        let (idempotency_key, name) = (key.into(), name.into());
        Ask::Refund(v1::RefundChargeRequest {
            idempotency_key,
            name,
            units_minor,
            ..Default::default()
        })
    };
    let share = |key: &str, name: &str, account: &str, units_minor| {
        let shares = vec![v1::ChargeShare { account: account.into(), units_minor }];
        let (idempotency_key, name) = (key.into(), name.into());
        Ask::Share(v1::ShareChargeRequest { idempotency_key, name, shares })
    };
    let give_back = |key: &str, name: &str, account: &str, units_minor| {
        Ask::ReturnShare(v1::ReturnShareRequest {
            idempotency_key: key.into(),
            name: name.into(),
            account: account.into(),
            amount: Some(yuan(units_minor)),
        })
    };
    let close = |key: &str, name: &str| {
        Ask::Close(v1::CloseChargeRequest { idempotency_key: key.into(), name: name.into() })
    };
    let settle = |key: &str, name: &str| {
        Ask::Settle(v1::SettleChargeRequest { idempotency_key: key.into(), name: name.into() })
    };
    let show =
        |name: &str| Ask::Charged(v1::GetChargeRequest { name: name.into(), stale_ok: false });
    let made = run.ask(create("order 1", wang, 10_000, true)).await;
    let name = made["posted"]["resource"].as_str().unwrap().to_owned();
    run.ask(create("order 1", wang, 10_000, true)).await;
    run.ask(create("order 1", wang, 10_001, true)).await;
    assert_eq!(run.ask(show(&name)).await["state"], "unpaid");
    assert_eq!(run.ask(refund("early", &name, 1)).await["refused"], "CHARGE_UNPAID");
    assert_eq!(run.ask(pay("wrong", &name, lin, 9_999)).await["refused"], "ORDER_NOT_PAYABLE");
    run.ask(pay("right", &name, lin, 10_000)).await;
    run.ask(pay("right", &name, lin, 10_000)).await;
    assert_eq!(run.ask(pay("twice", &name, lin, 10_000)).await["refused"], "ORDER_NOT_PAYABLE");
    assert_eq!(run.ask(close("too late", &name)).await["refused"], "CHARGE_PAID");
    run.ask(share("a third", &name, lin, 3_000)).await;
    assert_eq!(run.ask(share("more", &name, lin, 1)).await["refused"], "SHARE_CAP_EXCEEDED");
    run.ask(give_back("back", &name, lin, 1_000)).await;
    run.ask(give_back("back", &name, lin, 1_000)).await;
    let too_much = run.ask(give_back("all of it", &name, lin, 2_001)).await;
    assert_eq!(too_much["refused"], "ORDER_NOT_PAYABLE");
    assert_eq!(run.ask(show(&name)).await["shared"]["amount"], 2_000);
    run.ask(refund("refund", &name, 2_000)).await;
    run.ask(refund("refund", &name, 2_000)).await;
    assert_eq!(run.ask(refund("too much", &name, 8_001)).await["refused"], "REFUND_EXCEEDED");
    run.look_up(&name, v1::Operation::ChangeCharge, "refund").await;
    run.ask(settle("settle", &name)).await;
    assert_eq!(run.ask(settle("again", &name)).await["refused"], "SHARING_FINISHED");
    assert_eq!(run.ask(show(&name)).await["state"], "settled");
    run.ask(give_back("afterwards", &name, lin, 500)).await;
    run.ask(refund("afterwards", &name, 1_000)).await;
    run.ask(show(&name)).await;

    let made = run.ask(create("order 2", wang, 10, false)).await;
    let name = made["posted"]["resource"].as_str().unwrap().to_owned();
    run.ask(close("close", &name)).await;
    run.ask(close("close again", &name)).await;
    run.ask(pay("closed", &name, lin, 10)).await;
    assert_eq!(run.ask(show(&name)).await["state"], "closed");
    run.ask(create("nonsense", "x", 0, false)).await;
    run.ask(pay("nonsense", &name, "x", 0)).await;
    run.ask(refund("nonsense", &name, 0)).await;
    run.ask(share("nonsense", &name, "x", 0)).await;
    run.ask(give_back("nonsense", &name, "x", 0)).await;
    for name in ["charges/chg_01900000000070008000000000000abc", "chg_", lin] {
        run.ask(close("bad charge", name)).await;
        run.ask(show(name)).await;
    }
}

async fn envelopes(run: &mut Run, lin: &str, wang: &str) {
    let sent = run.ask(Ask::Send(envelope("red", lin, 1_000, 2))).await;
    run.ask(Ask::Send(envelope("red", lin, 1_000, 2))).await;
    run.ask(Ask::Send(envelope("red", lin, 1_001, 2))).await;
    for (seconds, said) in [(60, "KEY_REUSED"), (86_401, "INVALID_FIELD")] {
        let ttl = Some(prost_types::Duration { seconds, nanos: 0 });
        let asked = v1::CreateEnvelopeRequest { ttl, ..envelope("red", lin, 1_000, 2) };
        assert_eq!(run.ask(Ask::Send(asked)).await["refused"], said);
    }
    let name = sent["posted"]["resource"].as_str().unwrap().to_owned();
    let show = |stale_ok| Ask::Envelope(v1::GetEnvelopeRequest { name: name.clone(), stale_ok });
    let claimed = run.act(claim("claim", &name, wang)).await;
    assert_eq!(claimed["posted"]["share_minor"], 500);
    run.act(claim("claim", &name, wang)).await;
    run.act(claim("claim", &name, lin)).await;
    let again = run.act(claim("claim again", &name, wang)).await;
    assert_eq!(again["posted"]["share_minor"], 500);
    run.look_up(&name, v1::Operation::ClaimEnvelope, "claim").await;
    run.ask(show(false)).await;
    assert_eq!(run.act(claim("nobody's", &name, NOBODY)).await["refused"], "ACCOUNT_NOT_FOUND");
    run.act(claim("the sender's", &name, lin)).await;
    let empty = run.act(claim("too late", &name, "acc_01900000000070008000000000000abd")).await;
    assert_eq!(empty["refused"], "ENVELOPE_EMPTY");
    let shown = run.ask(show(true)).await;
    assert_eq!((&shown["state"], &shown["remaining"]["amount"]), (&"empty".into(), &0.into()));

    let named =
        |account: &str, units_minor| v1::DirectedShare { account: account.into(), units_minor };
    let directed = |key, receivers| v1::CreateEnvelopeRequest {
        split: v1::EnvelopeSplit::Directed.into(),
        receivers,
        ..envelope(key, lin, 30, 0)
    };
    let sent = run.ask(Ask::Send(directed("for wang", vec![named(wang, 30)]))).await;
    let name = sent["posted"]["resource"].as_str().unwrap().to_owned();
    run.act(claim("not for lin", &name, lin)).await;
    run.act(claim("for wang", &name, wang)).await;
    run.ask(Ask::Send(directed("not all", vec![named(wang, 29)]))).await;
    run.ask(Ask::Send(directed("nonsense", vec![named("x", 0)]))).await;
    let receivers = vec![named(wang, 30)];
    run.ask(Ask::Send(v1::CreateEnvelopeRequest { receivers, ..envelope("even", lin, 30, 1) }))
        .await;
    for (n, (units, shares, split)) in [
        (1_000, 0, 1),
        (1_000, 101, 1),
        (1, 2, 1),
        (40_001, 2, 1),
        (0, 1, 1),
        (10, 1, 0),
        (10, 1, 9),
    ]
    .into_iter()
    .enumerate()
    {
        let wanted = envelope(&format!("bad envelope {n}"), lin, units, shares);
        run.ask(Ask::Send(v1::CreateEnvelopeRequest { split, ..wanted })).await;
    }
    run.ask(Ask::Send(envelope("poor", wang, 2_000_000, 100))).await;
    run.ask(Ask::Send(envelope("no sender", NOBODY, 100, 1))).await;
    for name in ["envelopes/env_01900000000070008000000000000abc", "env_", lin] {
        run.act(claim("bad envelope", name, wang)).await;
        run.ask(Ask::Envelope(v1::GetEnvelopeRequest { name: name.into(), stale_ok: false })).await;
    }
    run.read(lin, 5, JournalKind::Unspecified).await;
}

async fn accounts(run: &mut Run, lin: &str, wang: &str) {
    let gone = run.open("open to close", "CNY", 0).await;
    let again = v1::OpenAccountRequest {
        idempotency_key: "the same account".into(),
        account: gone.clone(),
        currency_code: "CNY".into(),
        ..Default::default()
    };
    run.act(Command::OpenAccount(again)).await;
    run.act(close("close", &gone)).await;
    run.act(close("close", &gone)).await;
    run.act(close("close again", &gone)).await;
    run.act(close("close a full one", lin)).await;
    run.act(close("close nobody", NOBODY)).await;
    run.pay("to one closed", lin, &gone, 1).await;
    run.show(&gone).await;
    run.show(NOBODY).await;
    for (scope, authority) in [(1, 1), (2, 2), (1, 3)] {
        run.act(freeze(&format!("freeze {authority}"), wang, scope, authority)).await;
        run.show(wang).await;
        run.pay(&format!("from one frozen {authority}"), wang, lin, 1).await;
        run.pay(&format!("to one frozen {authority}"), lin, wang, 1).await;
        run.act(unfreeze(&format!("unfreeze {authority}"), wang, authority)).await;
        run.act(unfreeze(&format!("unfreeze again {authority}"), wang, authority)).await;
    }
    run.act(freeze("freeze nobody", NOBODY, 1, 1)).await;
    for (scope, authority) in [(0, 1), (1, 0), (0, 0), (9, 1), (1, 9)] {
        run.act(freeze(&format!("bad freeze {scope} {authority}"), wang, scope, authority)).await;
        run.act(unfreeze(
            &format!("bad unfreeze {scope}"),
            wang,
            if authority == 1 { 0 } else { authority },
        ))
        .await;
    }
}

async fn bad_fields(run: &mut Run, lin: &str, wang: &str) {
    run.pay("", lin, wang, 1).await;
    run.pay(&"k".repeat(256), lin, wang, 1).await;
    for (n, amount) in [0, -1, i64::MIN, 1_000_000_000_000_001, i64::MAX].into_iter().enumerate() {
        run.pay(&format!("bad amount {n}"), lin, wang, amount).await;
    }
    for (n, name) in ["", "lin", "acc_", "acc_xyz", "holds/hold_01900000000070008000000000000abc"]
        .iter()
        .enumerate()
    {
        run.pay(&format!("bad payer {n}"), name, wang, 1).await;
        run.pay(&format!("bad payee {n}"), lin, name, 1).await;
        if !name.is_empty() {
            run.act(close(&format!("bad name {n}"), name)).await;
            run.show(name).await;
        }
    }
    for (n, code) in ["", "cny", "XXX", "RMB", "人民币"].iter().enumerate() {
        let amount = Some(v1::Money { currency_code: (*code).into(), units_minor: 1 });
        let request = transfer(&format!("bad currency {n}"), lin, wang, 1);
        run.act(Command::Transfer(v1::TransferRequest { amount, ..request })).await;
        let open = v1::OpenAccountRequest {
            idempotency_key: format!("open bad {n}"),
            currency_code: (*code).into(),
            ..Default::default()
        };
        run.act(Command::OpenAccount(open)).await;
    }
    let request = transfer("no amount", lin, wang, 1);
    run.act(Command::Transfer(v1::TransferRequest { amount: None, ..request })).await;
    let nothing = v1::TransferRequest { idempotency_key: "nothing".into(), ..Default::default() };
    run.act(Command::Transfer(nothing)).await;
    run.act(multi("no legs", lin, Vec::new())).await;
    run.act(multi("too many legs", lin, vec![leg(lin, wang, 1); 65])).await;
    run.act(multi("bad legs", lin, vec![leg("x", wang, 0), leg(lin, "", -1)])).await;
    run.act(post("post nothing", NO_HOLD, Some(0), false)).await;
    for kind in [1, 2, 3, 4, 5, 77] {
        let open = v1::OpenAccountRequest {
            idempotency_key: format!("open kind {kind}"),
            currency_code: "CNY".into(),
            kind,
            ..Default::default()
        };
        run.act(Command::OpenAccount(open)).await;
    }
    let open = v1::OpenAccountRequest {
        idempotency_key: "open too much".into(),
        currency_code: "CNY".into(),
        account: NOBODY.into(),
        owner: "both".into(),
        opening_balance: Some(v1::Money { currency_code: "EUR".into(), units_minor: 0 }),
        ..Default::default()
    };
    run.act(Command::OpenAccount(open)).await;
}

async fn look_ups(run: &mut Run, lin: &str, wang: &str) {
    run.look_up(lin, v1::Operation::Transfer, "pay 1").await;
    run.look_up(wang, v1::Operation::Transfer, "poor").await;
    run.look_up(lin, v1::Operation::Transfer, UUID).await;
    run.look_up(lin, v1::Operation::OpenAccount, "open lin").await;
    run.look_up(lin, v1::Operation::PlaceHold, "hold").await;
    run.look_up(lin, v1::Operation::Transfer, "never sent").await;
    run.look_up(wang, v1::Operation::Transfer, "pay 1").await;
    run.look_up(lin, v1::Operation::PostHold, "hold").await;
    run.look_up(lin, v1::Operation::Unspecified, "pay 1").await;
    run.look_up("nonsense", v1::Operation::Transfer, "pay 1").await;
    run.look_up(lin, v1::Operation::Transfer, "").await;
    run.read(lin, 7, JournalKind::Unspecified).await;
    run.read(wang, 0, JournalKind::Unspecified).await;
    run.read(lin, 3, JournalKind::Opening).await;
    run.read(wang, 3, JournalKind::Transfer).await;
    run.read(wang, 1_000_000, JournalKind::Unspecified).await;
    run.read(NOBODY, 1, JournalKind::Unspecified).await;
    run.read("nonsense", 1, JournalKind::Unspecified).await;
    run.read(lin, -1, JournalKind::Unspecified).await;
    for page_token in ["00", "nonsense", "7"] {
        let page_token = page_token.to_owned();
        let asked =
            v1::ListPostingsRequest { parent: lin.into(), page_token, ..Default::default() };
        run.ask(Ask::Postings(asked)).await;
    }
    let at = |time: &str| Some(time.parse::<prost_types::Timestamp>().unwrap());
    let (old, new) = (at("2026-01-01T00:00:00Z"), at("2126-01-01T00:00:00Z"));
    for (since_time, until_time) in [(old, new), (new, None), (None, old), (new, old)] {
        let parent = lin.to_owned();
        let asked =
            v1::ListPostingsRequest { parent, since_time, until_time, ..Default::default() };
        run.ask(Ask::Postings(asked)).await;
    }
}

async fn batches(run: &mut Run, lin: &str, wang: &str) {
    let wanted = |command| v1::Request { command: Some(command) };
    let pay = |key: &str, units| wanted(Command::Transfer(transfer(key, lin, wang, units)));
    run.ask(Ask::All(vec![
        pay("batch 1", 3),
        v1::Request::default(),
        pay("batch 1", 3),
        pay("batch 1", 4),
        pay("", 3),
        pay("batch poor", 900_000_000),
        pay("batch bad", 0),
        wanted(multi("batch legs", lin, vec![leg(lin, "x", 1), leg(lin, wang, 0)])),
        wanted(Command::PlaceHold(hold("batch hold", lin, wang, 1))),
        wanted(void("batch void", "")),
        wanted(void("batch void", NO_HOLD)),
        wanted(post("batch post", NO_HOLD, Some(-5), true)),
        wanted(close("batch close", NOBODY)),
        wanted(freeze("batch freeze", wang, 1, 2)),
        wanted(unfreeze("batch unfreeze", wang, 2)),
        wanted(reverse("batch reverse", "transfers/tr_0-1-0", wang)),
    ]))
    .await;
    run.ask(Ask::All(Vec::new())).await;
    run.ask(Ask::All(vec![pay("once", 1); 8_193])).await;
    run.ask(Ask::All((0..100).map(|n| pay(&format!("many {n}"), 1)).collect())).await;
}

async fn failures(run: &mut Run, lin: &str, wang: &str) {
    for failure in [
        Failure::DiskFull,
        Failure::KeyFromFuture,
        Failure::Diverged,
        Failure::PeerBehind,
        Failure::InvalidRecord,
    ] {
        run.cluster.inject([Fault::Fail(failure)]);
        run.pay(failure.code(), lin, wang, 1).await;
    }
    run.cluster.inject([Fault::CutAfter]);
    run.pay("carried through", lin, wang, 1).await;
    // No deadline is set, because a client would enforce it itself instead of waiting for the
    // gateway's reply.
    run.cluster.inject([Fault::Swallow]);
    run.pay("swallowed", lin, wang, 1).await;
    run.cluster.inject([Fault::Fail(Failure::Overloaded); 200]);
    run.pay("too busy", lin, wang, 1).await;
    run.cluster.elect(0);
    let name = lin.to_owned();
    run.ask(Ask::Account(v1::GetAccountRequest { name, stale_ok: false })).await;
}

async fn script(mut run: Run) -> Vec<(String, Value)> {
    let lin = run.open("open lin", "CNY", 1_000_000).await;
    let wang = run.open("open wang", "CNY", 0).await;
    let euro = run.open("open euro", "EUR", 500).await;
    assert_eq!(run.open("open lin", "CNY", 1_000_000).await, lin);
    money(&mut run, &lin, &wang, &euro).await;
    holds(&mut run, &lin, &wang, &euro).await;
    envelopes(&mut run, &lin, &wang).await;
    offers(&mut run, &lin, &wang).await;
    repayments(&mut run, &lin, &wang).await;
    charges(&mut run, &lin, &wang).await;
    accounts(&mut run, &lin, &wang).await;
    bad_fields(&mut run, &lin, &wang).await;
    look_ups(&mut run, &lin, &wang).await;
    batches(&mut run, &lin, &wang).await;
    for name in [&lin, &wang, &euro] {
        run.show(name).await;
    }
    failures(&mut run, &lin, &wang).await;
    run.heard
}

/// The gRPC side writes the released fields by hand, as an independent check of the derived JSON. A resource may have more.
fn is_within(grpc: &Value, http: &Value) -> bool {
    match (grpc, http) {
        (Value::Object(grpc), Value::Object(http)) => {
            (grpc.contains_key("name") || grpc.len() == http.len())
                && grpc
                    .iter()
                    .all(|(name, value)| http.get(name).is_some_and(|sent| is_within(value, sent)))
        }
        (Value::Array(grpc), Value::Array(http)) => {
            grpc.len() == http.len()
                && grpc.iter().zip(http).all(|(grpc, http)| is_within(grpc, http))
        }
        _ => grpc == http,
    }
}

#[tokio::test]
async fn every_call_is_answered_the_same_by_both_apis() {
    let grpc = Cluster::start().await;
    let api = Api::Grpc(Box::new(Clients {
        client: grpc.client.clone(),
        envelopes: grpc.envelopes.clone(),
        offers: grpc.offers.clone(),
        repayments: grpc.repayments.clone(),
        charges: grpc.charges.clone(),
    }));
    let by_grpc = script(Run { cluster: grpc, api, heard: Vec::new() });
    let http = Cluster::start().await;
    let api = Api::Http(Http::connect(&http.http).await);
    let by_http = script(Run { cluster: http, api, heard: Vec::new() });
    let (by_grpc, by_http) = tokio::join!(by_grpc, by_http);

    for ((asked, grpc), (asked_too, http)) in by_grpc.iter().zip(&by_http) {
        assert_eq!(asked, asked_too);
        assert!(is_within(grpc, http), "{asked}\n{grpc}\n{http}");
    }
    assert_eq!(by_grpc.len(), by_http.len());
    assert!(by_grpc.len() >= 200, "{} calls", by_grpc.len());

    // Check that the script still provokes every code that it is meant to.
    let mut codes = BTreeSet::new();
    for (_, answer) in &by_grpc {
        codes.insert(answer["refused"].as_str().unwrap_or("done").to_owned());
    }
    for code in [
        "done",
        "ACCOUNT_NOT_FOUND",
        "ACCOUNT_EXISTS",
        "ACCOUNT_CLOSED",
        "ACCOUNT_FROZEN",
        "SAME_ACCOUNT",
        "CURRENCY_MISMATCH",
        "INSUFFICIENT",
        "HOLD_NOT_FOUND",
        "HOLD_EXISTS",
        "HOLD_ENDED",
        "HOLD_EXCEEDED",
        "TRANSFER_NOT_FOUND",
        "ALREADY_REVERSED",
        "NOT_REVERSIBLE",
        "KEY_REUSED",
        "ACCOUNT_IN_USE",
        "NOT_FROZEN",
        "NO_LEADER",
        "OVERLOADED",
        "DISK_FULL",
        "KEY_FROM_FUTURE",
        "PEER_BEHIND",
        "DIVERGED",
        "OUTCOME_UNKNOWN",
        "INVALID_FIELD",
        "MISSING_KEY",
        "BATCH_TOO_LARGE",
        "PAGE_TOKEN_INVALID",
        "OUTCOME_NOT_FOUND",
        "INVALID_RECORD",
    ] {
        assert!(codes.contains(code), "nothing provoked {code}: {codes:?}");
    }
}
