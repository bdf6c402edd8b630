//! Executes a call through the SDK, and converts its result for the history.

mod book;
mod charges;
mod credit;
mod customers;
mod feed;
mod frames;
mod limits;
mod offers;
mod payroll;
mod repayments;
mod transactions;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use client::{
    Account, AccountKind, Amount, Client, Currency, Envelope, EnvelopeState, Error, Freshness,
    Hold, HoldState, JournalKind, Money, NewEnvelope, Operation, Piece, Posted, Posting, Request,
    Side, Split, Subject,
};
use futures::TryStreamExt as _;

use crate::history::{
    AccountSeen, Answer, Call, Done, End, EnvelopeSeen, HoldSeen, HoldStage, LARGE_MERCHANT,
    LineKind, NoEffect, ReadAllResult, Share, StatementLine,
};
use crate::workload::SIGNER;

pub(crate) use book::Book;
pub(crate) use credit::open_line;
pub(crate) use customers::{bind_cards, enrol_device, set_password};
pub(crate) use feed::divide_feed;
pub(crate) use frames::Carrier;
pub(crate) use limits::set_limit;
pub(crate) use payroll::pay_batch;
pub(crate) use transactions::open_traders;

/// The timeout of a write, including the SDK's retries. It is about as long as a failover, so that
/// some outcomes stay unknown.
const REQUEST_MAX: Duration = Duration::from_millis(2_500);

/// The timeout of a read. It is as long as a pause fault, so that a paused leader's late response
/// is recorded.
const READ_MAX: Duration = Duration::from_secs(5);

/// The timeout of a `read-all`, which needs a leader on every shard.
const PICTURE_MAX: Duration = Duration::from_secs(10);

const PAGE: u32 = 1_000;

/// Creates and pays an envelope in one call.
async fn send_envelope(
    client: &Client,
    book: &RefCell<Book>,
    id: &str,
    from: &str,
    total: i64,
    count: u32,
    ttl_ms: Option<u64>,
) -> anyhow::Result<Result<Posted, Error>> {
    let new = {
        let mut book = book.borrow_mut();
        NewEnvelope::new(book.account(from)?, money(total)?, Split::Lucky(count))
            .with_key(book.key(id))
    };
    let new = ttl_ms.map(Duration::from_millis).into_iter().fold(new, NewEnvelope::expiring_in);
    let told = client.clone().with_timeout(REQUEST_MAX).send_envelope(&new).await;
    if let Ok(Posted { envelope: Some(envelope), .. }) = &told {
        book.borrow_mut().envelopes.insert(id.to_owned(), *envelope);
    }
    Ok(told)
}

/// A call's result, with the error message if its outcome is unknown.
pub(crate) type Ended = (End, String);

/// Executes a call.
///
/// # Errors
/// When the call refers to an unknown name, which is a bug in the workload.
pub(crate) async fn carry_out(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
    of: &BTreeMap<String, Call>,
) -> anyhow::Result<Ended> {
    if let Some(told) = change(client, book, call).await? {
        return Ok(changed(call, told));
    }
    let client = client.clone().with_timeout(READ_MAX);
    Ok(match read(&client, book, call, of).await? {
        Ok(answer) => (End::Ok(answer), String::new()),
        // A read has no effect, so one without a response counts as failed.
        Err(error) => (failed(&error, matches!(call, Call::Lookup { .. })), String::new()),
    })
}

/// Executes a write. Returns `None` if the call is a read.
async fn change(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
) -> anyhow::Result<Option<Result<Posted, Error>>> {
    if let Call::Envelope { id, from, total, count, ttl_ms } = call {
        return send_envelope(client, book, id, from, *total, *count, *ttl_ms).await.map(Some);
    }
    if let Call::Repay { id, payer, card, amount } = call {
        return repayments::repay(client, book, id, payer, card, *amount).await.map(Some);
    }
    if let Call::Offer { id, from, to, amount } = call {
        return offers::send(client, book, id, from, to, *amount).await.map(Some);
    }
    if let Call::Spend { id, from, to, amount, is_scanned } = call {
        return limits::spend(client, book, id, from, to, *amount, *is_scanned).await.map(Some);
    }
    if let Call::Buy { id, borrower, shop, amount } = call {
        return credit::buy(client, book, (id, borrower, shop, *amount)).await.map(Some);
    }
    if let Some(told) = charges::change(client, book, call).await? {
        return Ok(Some(told));
    }
    if let Some(told) = customers::change(client, book, call).await? {
        return Ok(Some(told));
    }
    if let Some(told) = Box::pin(transactions::change(client, book, call)).await? {
        return Ok(Some(told));
    }
    let request = book.borrow_mut().request(call)?;
    let Some(request) = request else { return Ok(None) };
    let told = client.clone().with_timeout(REQUEST_MAX).send(&request).await;
    if let (Call::Hold { id, .. }, Ok(Posted { hold: Some(hold), .. })) = (call, &told) {
        let mut book = book.borrow_mut();
        book.holds.insert(id.clone(), *hold);
        book.hold_names.insert(*hold, id.clone());
    }
    Ok(Some(told))
}

async fn read(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
    of: &BTreeMap<String, Call>,
) -> anyhow::Result<Result<Answer, Error>> {
    Ok(match call {
        Call::Read { account } => {
            let id = book.borrow().account(account)?;
            let told = client.account(id, Freshness::Linearizable).await;
            told.map(|seen| Answer::Read(account_seen(&book.borrow(), &seen)))
        }
        Call::ReadStale { account } => {
            let id = book.borrow().account(account)?;
            let told = client.account(id, Freshness::StaleOk).await;
            told.map(|seen| Answer::ReadStale(account_seen(&book.borrow(), &seen)))
        }
        Call::ReadHold { hold } => {
            let id = book.borrow().hold(hold)?;
            let told = client.hold(id, Freshness::Linearizable).await;
            told.map(|seen| Answer::ReadHold(hold_seen(&book.borrow(), &seen)))
        }
        Call::ReadEnvelope { env } => {
            let id = book.borrow().envelope(env)?;
            let told = client.envelope(id, Freshness::Linearizable).await;
            told.map(|seen| Answer::ReadEnvelope(envelope_seen(&book.borrow(), env, &seen)))
        }
        Call::ViewEnvelope { env } => {
            let id = book.borrow().envelope(env)?;
            let told = client.envelope(id, Freshness::StaleOk).await;
            told.map(|seen| Answer::ViewEnvelope(envelope_seen(&book.borrow(), env, &seen)))
        }
        Call::ReadFeed { part, .. } => feed::read(client, book, *part).await?,
        Call::ReadCharge { charge } => charges::read(client, book, charge).await?,
        Call::ReadRepayment { repayment } => repayments::read(client, book, repayment).await?,
        Call::ReadOffer { offer } => offers::read(client, book, offer).await?,
        Call::ReadCustomer { account } => limits::read(client, book, account).await?,
        Call::ReadLine { borrower } => credit::read(client, book, borrower).await?,
        Call::ReadBank => anyhow::bail!("the bank's list is not read from the cluster"),
        Call::Statement { account } => statement(client, book, account).await?,
        Call::ReadAll => {
            read_all(&client.clone().with_timeout(PICTURE_MAX), book).await.map(Answer::ReadAll)
        }
        Call::Lookup { id } => {
            let (subject, operation) = subject(&book.borrow(), of.get(id))?;
            let key = book.borrow_mut().key(id);
            client
                .outcome(subject, operation, &key)
                .await
                .map(|posted| Answer::Lookup(done(&posted)))
        }
        _ => anyhow::bail!("the call is not a read"),
    })
}

async fn statement(
    client: &Client,
    book: &RefCell<Book>,
    account: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    let id = book.borrow().account(account)?;
    let told: Result<Vec<Posting>, Error> =
        client.postings(id, PAGE, Freshness::Linearizable).try_collect().await;
    Ok(told.map(|lines| {
        let book = book.borrow();
        Answer::Statement(lines.iter().rev().map(|line| line_seen(&book, line)).collect())
    }))
}

fn changed(call: &Call, told: Result<Posted, Error>) -> Ended {
    let (posted, share) = match told {
        Ok(posted) => (done(&posted), posted.share.map_or(0, Amount::minor)),
        Err(error @ Error::Unknown { .. }) => return (End::Info, error.to_string()),
        Err(error) => return (failed(&error, true), String::new()),
    };
    let answer = match call {
        Call::Hold { .. } => Answer::Hold(posted),
        Call::Post { .. } => Answer::Post(posted),
        Call::Void { .. } => Answer::Void(posted),
        Call::Freeze { .. } => Answer::Freeze(posted),
        Call::Unfreeze { .. } => Answer::Unfreeze(posted),
        Call::Envelope { .. } => Answer::Envelope(posted),
        Call::Grab { .. } => {
            let amount = i64::try_from(share).unwrap_or(i64::MAX);
            Answer::Grab(Share { done: posted, amount })
        }
        Call::Charge { .. } => Answer::Charge(posted),
        Call::Pay { .. } => Answer::Pay(posted),
        Call::Close { .. } => Answer::Close(posted),
        Call::Refund { .. } => Answer::Refund(posted),
        Call::Share { .. } => Answer::Share(posted),
        Call::ReturnShare { .. } => Answer::ReturnShare(posted),
        Call::Settle { .. } => Answer::Settle(posted),
        Call::Repay { .. } => Answer::Repay(posted),
        Call::Offer { .. } => Answer::Offer(posted),
        Call::Accept { .. } => Answer::Accept(posted),
        Call::ReturnOffer { .. } => Answer::ReturnOffer(posted),
        Call::Spend { .. } => Answer::Spend(posted),
        Call::Buy { .. } => Answer::Buy(posted),
        Call::Move { .. } => Answer::Move(posted),
        Call::Collect { .. } => Answer::Collect(posted),
        Call::Guess { .. } => Answer::Guess(posted),
        Call::Transaction { .. } => Answer::Transaction(posted),
        Call::PostTransaction { .. } => Answer::PostTransaction(posted),
        Call::VoidTransaction { .. } => Answer::VoidTransaction(posted),
        Call::ReverseTransaction { .. } => Answer::ReverseTransaction(posted),
        Call::CloseAccount { .. } => Answer::CloseAccount(posted),
        Call::RevokeDevice { .. } => Answer::RevokeDevice(posted),
        _ => Answer::Transfer(posted),
    };
    (End::Ok(answer), String::new())
}

/// Converts an error. For a write, a rejection by the ledger is final.
fn failed(error: &Error, is_change: bool) -> End {
    let code = error.code().map_or_else(|| "no_answer".to_owned(), str::to_lowercase);
    let refusal = match error {
        Error::Rejected { replayed, .. } | Error::KeyInUse { replayed, .. } => {
            NoEffect { rejected: is_change, replayed: *replayed, left: limits::left(error) }
        }
        Error::NotProposed { .. }
        | Error::PartlyPaid { .. }
        | Error::NotConnected { .. }
        | Error::Unknown { .. }
        | Error::Refused { .. }
        | Error::Unreadable(_) => NoEffect::default(),
    };
    End::Fail(refusal, code)
}

fn done(posted: &Posted) -> Done {
    Done { transfer: posted.transfer.to_string(), replayed: posted.replayed }
}

/// The subject and operation under which a request's key is looked up.
fn subject(book: &Book, call: Option<&Call>) -> anyhow::Result<(Subject, Operation)> {
    Ok(match call.context("lookup of an unused key")? {
        Call::Transfer { from, .. } => (Subject::Account(book.account(from)?), Operation::Transfer),
        Call::Hold { from, .. } => (Subject::Account(book.account(from)?), Operation::Hold),
        Call::Post { hold, .. } => (Subject::Hold(book.hold(hold)?), Operation::Post),
        Call::Void { hold, .. } => (Subject::Hold(book.hold(hold)?), Operation::Void),
        Call::Freeze { account, .. } => {
            (Subject::Account(book.account(account)?), Operation::Freeze)
        }
        Call::Unfreeze { account, .. } => {
            (Subject::Account(book.account(account)?), Operation::Unfreeze)
        }
        Call::Grab { env, .. } => (Subject::Envelope(book.envelope(env)?), Operation::Act),
        Call::Pay { payer, .. } | Call::ReturnShare { partner: payer, .. } => {
            (Subject::Account(book.account(payer)?), Operation::Transfer)
        }
        Call::Close { charge, .. }
        | Call::Refund { charge, .. }
        | Call::Share { charge, .. }
        | Call::Settle { charge, .. } => (Subject::Charge(book.charge(charge)?), Operation::Act),
        Call::Accept { offer, .. } | Call::ReturnOffer { offer, .. } => {
            (Subject::Offer(book.offer(offer)?), Operation::Act)
        }
        Call::Envelope { .. } | Call::Repay { .. } | Call::Offer { .. } => {
            anyhow::bail!("a call of two requests cannot be looked up")
        }
        Call::Buy { .. } => anyhow::bail!("a purchase is checked by its credit line"),
        Call::Charge { .. } => anyhow::bail!("a charge's creation cannot be looked up"),
        Call::Spend { .. } | Call::Move { .. } | Call::Collect { .. } => {
            anyhow::bail!("this payment is checked by its payer's statement")
        }
        _ => anyhow::bail!("a read has no key"),
    })
}

async fn read_all(client: &Client, book: &RefCell<Book>) -> Result<ReadAllResult, Error> {
    let pieces: Vec<Piece> = client.read_all(None).await?.try_collect().await?;
    let mut picture = ReadAllResult::default();
    let mut book = book.borrow_mut();
    // Money in transit and system accounts belong to no tenant. So the sums cover the whole cluster,
    // and the opening balances of other tenants are taken out again.
    let tenant = book.tenant;
    let is_ours = |owner| tenant.is_none_or(|tenant| tenant == owner);
    let mut elsewhere =
        BTreeMap::from([(Currency::CNY.code().to_owned(), tenant.map_or(0, |_| book.opened))]);
    for piece in pieces {
        match piece {
            Piece::Accounts(found) => {
                for found in found {
                    let account = found.record;
                    let is_customers =
                        account.kind == AccountKind::Wallet || account.kind.has_limit();
                    if is_customers && is_ours(found.tenant) {
                        let seen = account_seen(&book, &account);
                        if account.currency == Currency::CNY {
                            book.shards.insert(seen.account.clone(), found.shard);
                            picture.accounts.push(seen);
                        } else {
                            picture.traders.push(seen);
                        }
                    } else if account.kind != AccountKind::Opening || tenant.is_some() {
                        let currency = tenant.map_or(Currency::CNY, |_| account.currency);
                        let sum = elsewhere.entry(currency.code().to_owned()).or_default();
                        *sum = sum.saturating_add(money_in(&account));
                    }
                }
            }
            Piece::Holds(found) => {
                let ours = found.iter().filter(|found| is_ours(found.tenant));
                picture.holds.extend(ours.map(|found| hold_seen(&book, &found.record)));
            }
            Piece::Channels(channels) => {
                for channel in channels {
                    let sum = if channel.currency == Currency::CNY {
                        &mut picture.under_way
                    } else {
                        picture
                            .traded_under_way
                            .entry(channel.currency.code().to_owned())
                            .or_default()
                    };
                    *sum = sum.saturating_add(channel.arriving).saturating_add(channel.returning);
                }
            }
            Piece::Summary(summary) => picture.discrepancies = summary.audit.discrepancies,
        }
    }
    picture.suspense = elsewhere.remove(Currency::CNY.code()).unwrap_or(0);
    for (currency, more) in elsewhere {
        let sum = picture.traded_under_way.entry(currency).or_default();
        *sum = sum.saturating_add(more);
    }
    Ok(picture)
}

/// The money that an account has, or the negative of what it has put into the ledger.
const fn money_in(account: &Account) -> i64 {
    match (account.kind, account.kind.side()) {
        (AccountKind::DueTo(_) | AccountKind::DueFrom(_), _) => 0,
        (_, client::Side::Credit) => account.posted,
        (_, client::Side::Debit) => account.posted.saturating_neg(),
    }
}

fn account_seen(book: &Book, account: &Account) -> AccountSeen {
    AccountSeen {
        account: book.name(account.id),
        posted: account.posted,
        held: account.held,
        available: account.available,
        version: account.version,
        at: account.position.index,
    }
}

fn hold_seen(book: &Book, hold: &Hold) -> HoldSeen {
    let name = book.hold_names.get(&hold.id).cloned();
    HoldSeen {
        hold: name.unwrap_or_else(|| hold.id.to_string()),
        from: book.name(hold.debit),
        stage: match hold.state {
            HoldState::Active => HoldStage::Active,
            HoldState::Posted => HoldStage::Posted,
            HoldState::Voided => HoldStage::Voided,
            HoldState::Expired => HoldStage::Expired,
        },
        amount: hold.amount,
        posted: hold.posted,
        remaining: hold.remaining,
    }
}

fn envelope_seen(book: &Book, name: &str, envelope: &Envelope) -> EnvelopeSeen {
    let shares = envelope.shares.iter().map(|share| (book.name(share.receiver), share.amount));
    EnvelopeSeen {
        envelope: name.to_owned(),
        from: book.name(envelope.sender),
        total: envelope.amount,
        count: envelope.share_count,
        remaining: envelope.remaining,
        is_expired: envelope.state == EnvelopeState::Expired,
        shares: shares.collect(),
    }
}

fn line_seen(book: &Book, line: &Posting) -> StatementLine {
    let amount = i64::try_from(line.amount.minor()).unwrap_or(i64::MAX);
    let amount = match line.side {
        Side::Debit => amount.saturating_neg(),
        Side::Credit => amount,
    };
    StatementLine {
        transfer: line.transfer.to_string(),
        leg: line.leg,
        amount,
        balance: line.balance,
        counter: book.name(line.counter),
        kind: match line.kind {
            _ if line.currency != Currency::CNY => LineKind::Transaction,
            JournalKind::Opening => LineKind::Opening,
            JournalKind::Transfer => LineKind::Transfer,
            JournalKind::Post => LineKind::Post,
            JournalKind::Reversal => LineKind::Reversal,
            JournalKind::Return => LineKind::Return,
            JournalKind::Envelope
            | JournalKind::Offer
            | JournalKind::Repayment
            | JournalKind::Charge
            | JournalKind::Refund
            | JournalKind::Unclaimed => LineKind::Order,
        },
        at_ms: line.at.0,
    }
}

/// Opens a wallet, with retries.
pub(crate) async fn open(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
    opening: i64,
) -> anyhow::Result<()> {
    let request = Request::open_account(Currency::CNY).with_opening(money(opening)?.amount);
    let request = request.with_owner(format!("owner of {name}"));
    // The borrowers' shops.
    let request =
        if name.starts_with('u') { request.with_metadata([("merchant", "true")]) } else { request };
    let request = if name == LARGE_MERCHANT { request.with_buckets(8) } else { request };
    let request = if name.starts_with(SIGNER) { request.with_protection(true) } else { request };
    let client = client.clone().with_timeout(Duration::from_secs(30));
    let opened = client.send(&request).await.with_context(|| format!("opening {name}"))?;
    let id = opened.account.context("the opened account has no id")?;
    let mut book = book.borrow_mut();
    book.name_account(name, id);
    book.opened = book.opened.saturating_add(opening);
    Ok(())
}

fn money(amount: i64) -> anyhow::Result<Money> {
    let amount = Amount::from_minor(u64::try_from(amount)?);
    let amount = amount.map_err(|why| anyhow::anyhow!("invalid amount: {why:?}"))?;
    Ok(Money { amount, currency: Currency::CNY })
}
