//! Reads the ledger back through the public API: every statement line of every account of the run.
//!
//! One call returns the newest pages of many accounts (see [`batches`]), and most statements end
//! there. Longer ones are read concurrently, page by page, back to their opening balances. Pages
//! are streamed to the checkers, and only what the run's files need is kept.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use futures::StreamExt;
use futures::stream;
use ledger::AccountId;
use prost::Message;
use wire::convert::{EnvelopeId, account_id, envelope_name};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;
use wire::status::DecodedStatus;

use super::accounts::BATCH_PATH;
use super::answers::read_transfer;
use super::batches;
use super::gate::GatewayAddress;
use super::grpc::{CallError, MethodHead, encoded};
use super::history::Books;
use super::intents::{Intents, OPENING};
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::LIVENESS;
use super::reads::{AccountAnswer, BATCH_READS_MAX, BatchResults, MinorAnswer};
use super::trial::{self, Before};
use crate::verify::{
    Balances, Chain, Check, Kept, Legs, Line, Once, Requests, StatementWriter, TransferIndex,
    TransferNumber, Verdict, report_shared,
};
use app::exit::Failure;
use app::output::Screen;

pub(super) const ENVELOPE_PATH: &str = "/paycore.v1.Envelopes/GetEnvelope";

const CONNECTIONS: usize = 4;

/// Accounts read concurrently: enough to keep the gateway and the leader busy.
pub(super) const CONCURRENT: usize = 64;

/// Maximum accounts whose balance is also read with `GetAccount`. A larger set is sampled evenly.
/// All statements are read.
const BALANCES_MAX: u32 = 100_000;

const PROGRESS_EVERY: Duration = Duration::from_secs(10);

/// A subset of `BatchListPostingsResponse`.
#[derive(Clone, PartialEq, Message)]
struct BatchAnswer {
    #[prost(message, repeated, tag = "1")]
    statements: Vec<StatementAnswer>,
}

/// A subset of `AccountPostings`.
#[derive(Clone, PartialEq, Message)]
struct StatementAnswer {
    #[prost(message, optional, tag = "1")]
    page: Option<PageAnswer>,
}

/// A subset of `ListPostingsResponse`.
#[derive(Clone, PartialEq, Message)]
struct PageAnswer {
    #[prost(message, repeated, tag = "1")]
    postings: Vec<PostingAnswer>,
    #[prost(string, tag = "2")]
    next_page_token: String,
}

/// A subset of `Posting`.
#[derive(Clone, PartialEq, Message)]
struct PostingAnswer {
    #[prost(string, tag = "1")]
    transfer: String,
    #[prost(int32, tag = "3")]
    side: i32,
    #[prost(message, optional, tag = "4")]
    amount: Option<MinorAnswer>,
    #[prost(message, optional, tag = "5")]
    balance: Option<MinorAnswer>,
    #[prost(string, tag = "6")]
    counter_account: String,
    #[prost(int32, tag = "8")]
    kind: i32,
}

/// Where the statements are stored.
pub(super) enum Keep {
    /// In memory, for the history.
    Books(Books),
    /// In a separate file.
    File(StatementWriter),
}

#[derive(Clone, Copy)]
pub(super) struct LedgerAccess<'a> {
    pub(super) reader: &'a Reader,
    /// The balances of the shards' system accounts before the run. `None` if the cluster may have
    /// other traffic.
    pub(super) before: Option<&'a Before>,
}

/// Reads all statements, and adds the findings to the verdict. Returns the filled `keep`.
pub(super) async fn check(
    LedgerAccess { reader, before }: LedgerAccess<'_>,
    kept: &Kept,
    keep: Keep,
    screen: Screen,
    verdict: &mut Verdict,
) -> anyhow::Result<Keep> {
    let intents = kept.intents();
    let openings = vec![i64::try_from(OPENING)?; usize::try_from(intents.accounts)?];
    let legs = Legs::of(kept);
    let findings = RefCell::new(Findings {
        intents,
        index: TransferIndex::of(kept),
        legs: &legs,
        once: Once::new(&legs),
        balances: Balances::new(openings, false),
        chains: Check::of(
            "every statement is unbroken from its newest line to the opening balance",
        ),
        named: Check::of("each account's balance equals the last balance of its statement"),
        totals: BTreeMap::new(),
        keep,
        error: None,
    });
    let batches = batches::of(intents, legs.count());
    // With few accounts per shard, batches are small, so more of them run at once.
    let longest = batches.iter().map(Vec::len).max().unwrap_or(1);
    let at_once = CONCURRENT.div_ceil(longest).max(batches::CONCURRENT);
    // A reader never fails. Accounts that it could not read are counted.
    let reading = stream::iter(batches)
        .for_each_concurrent(at_once, |batch| read_batch(reader, &findings, batch));
    tokio::select! {
        () = reading => {}
        () = tell_progress(&findings, screen) => unreachable!("runs until it is dropped"),
    }

    let findings = findings.into_inner();
    let totals = findings.totals;
    let unread = findings.balances.unread();
    report_shared(&findings.index, kept.count(), verdict);
    findings.once.finish().report(unread == 0, verdict);
    verdict.add(findings.chains, |verdict| &mut verdict.broken_books);
    verdict.add(findings.named, |verdict| &mut verdict.broken_books);
    findings.balances.report(verdict);
    if let (0, Some(before)) = (unread, before) {
        trial::balance(reader, before, &totals, verdict).await;
    }
    if let Some(error) = findings.error {
        bail!("cannot store the statements: {error:#}");
    }
    Ok(findings.keep)
}

struct Findings<'a> {
    intents: Intents,
    index: TransferIndex,
    legs: &'a Legs<'a>,
    once: Once<'a, Legs<'a>>,
    balances: Balances,
    chains: Check,
    named: Check,
    /// The total balance of each shard's accounts.
    totals: BTreeMap<u16, i128>,
    keep: Keep,
    error: Option<anyhow::Error>,
}

async fn tell_progress(findings: &RefCell<Findings<'_>>, screen: Screen) {
    loop {
        tokio::time::sleep(PROGRESS_EVERY).await;
        let findings = findings.borrow();
        let (all, lines) = (findings.intents.accounts, findings.chains.facts);
        let read = u64::from(all).saturating_sub(findings.balances.unread());
        screen.say(format_args!("read {read} of {all} statements, {lines} lines …"));
    }
}

/// Reads a batch of accounts. An unreadable account gets no balance, and so counts as undecided.
async fn read_batch(reader: &Reader, findings: &RefCell<Findings<'_>>, batch: Vec<u32>) {
    let intents = findings.borrow().intents;
    let mut left = batch.as_slice();
    while !left.is_empty() {
        let ids = left.iter().map(|account| intents.account(*account));
        let Ok(pages) = reader.newest_pages(ids).await else { return };
        // A tenant's rate limit may admit only the first accounts.
        let Some((answered, rest)) = left.split_at_checked(pages.len()) else { return };
        left = rest;
        stream::iter(answered.iter().zip(pages))
            .for_each_concurrent(CONCURRENT / batches::CONCURRENT, |(account, newest)| {
                read_account(reader, findings, *account, newest.page)
            })
            .await;
    }
}

/// Reads the rest of one statement. `page` is its newest page, or `None` if the account does not
/// exist.
async fn read_account(
    reader: &Reader,
    findings: &RefCell<Findings<'_>>,
    account: u32,
    mut page: Option<PageAnswer>,
) {
    let intents = findings.borrow().intents;
    let id = intents.account(account);
    let chain = Chain::new(intents.is_marketplace);
    let mut statement = Statement { account, chain, lines: Vec::new(), opened: false };
    loop {
        let Some(PageAnswer { postings, next_page_token }) = page else {
            let why = || format!("account {account} was opened but is missing");
            findings.borrow_mut().chains.broken(why);
            return;
        };
        let taken = findings.borrow_mut().take(&mut statement, &postings);
        if let Err(why) = taken {
            findings.borrow_mut().chains.broken(|| format!("{why:#}"));
            return;
        }
        if next_page_token.is_empty() {
            break;
        }
        // Boxed, because most accounts need no further call, and its future would inflate all of
        // theirs.
        let Ok(next) = Box::pin(reader.page(id, next_page_token)).await else { return };
        page = next;
    }
    let ask_balance = account.is_multiple_of(intents.accounts.div_ceil(BALANCES_MAX).max(1));
    let named = if ask_balance { Box::pin(reader.balance(id)).await } else { Ok(None) };
    if let Ok(named) = named {
        findings.borrow_mut().end(&statement, named);
    }
}

/// A statement that is being read, from the newest line to the oldest.
struct Statement {
    account: u32,
    chain: Chain,
    lines: Vec<(TransferNumber, Line)>,
    opened: bool,
}

impl Findings<'_> {
    fn take(
        &mut self,
        statement: &mut Statement,
        postings: &[PostingAnswer],
    ) -> anyhow::Result<()> {
        for posting in postings {
            ensure!(
                !statement.opened,
                "account {}: a line before its opening balance",
                statement.account
            );
            let transfer = read_transfer(&posting.transfer).context("invalid transfer name")?;
            let minor = |money: Option<MinorAnswer>| money.map(|money| money.units_minor);
            let amount = minor(posting.amount).and_then(|amount| u64::try_from(amount).ok());
            let balance = minor(posting.balance).context("a line without its balance")?;
            let side = v1::Side::try_from(posting.side).context("a line without its side")?;
            let is_opening = posting.kind == i32::from(v1::JournalKind::Opening);
            let counter = self.counter(&posting.counter_account)?;
            let line = Line {
                account: statement.account,
                counter: counter.unwrap_or(u32::MAX),
                amount: amount.context("a line without its amount")?,
                is_debit: side == v1::Side::Debit,
            };
            self.chains.looked_at(1);
            if let Err(why) = statement.chain.line(transfer, &line, i128::from(balance)) {
                self.chains.broken(|| why);
            }
            if is_opening || counter.is_none() {
                ensure!(
                    is_opening && line.amount == OPENING && !line.is_debit,
                    "account {}: money from outside the run: {line:?}",
                    statement.account
                );
                statement.opened = true;
                continue;
            }
            self.move_money(statement, transfer, line);
        }
        Ok(())
    }

    /// The counterparty's account number. `None` for a system account.
    fn counter(&self, name: &str) -> anyhow::Result<Option<u32>> {
        Ok(self.intents.number(account_id("counter_account", name)?))
    }

    fn move_money(&mut self, statement: &mut Statement, transfer: TransferNumber, line: Line) {
        self.balances.moved(&line);
        self.legs.take(&mut self.once, self.index.owner(transfer), transfer, &line);
        match &mut self.keep {
            Keep::Books(books) if line.is_debit => books.journal.push((transfer, line.transfer())),
            Keep::Books(_) => {}
            Keep::File(_) => statement.lines.push((transfer, line)),
        }
    }

    fn end(&mut self, statement: &Statement, named: Option<i64>) {
        let account = statement.account;
        let balance = match statement.chain.finish(account) {
            Ok(balance) => balance,
            Err(why) => {
                self.chains.broken(|| why);
                return;
            }
        };
        if let Some(named) = named {
            self.named.looked_at(1);
            if i128::from(named) != balance {
                self.named.broken(|| {
                    format!("account {account}: {named} by name, {balance} by statement")
                });
            }
        }
        self.balances.stands(account, balance);
        let total = self.totals.entry(self.intents.shard(account)).or_default();
        *total = total.saturating_add(balance);
        let kept = match &mut self.keep {
            Keep::Books(books) => {
                books.balances.push((account, balance));
                Ok(())
            }
            Keep::File(writer) => i64::try_from(balance)
                .map_err(anyhow::Error::from)
                .and_then(|balance| writer.put(account, balance, &statement.lines)),
        };
        if let Err(error) = kept {
            self.error.get_or_insert(error);
        }
    }
}

/// Polls all balances until they equal `expected` or the timeout expires, because a cross-shard
/// credit arrives shortly after the debit. An unreadable balance is `None`.
pub(super) async fn balances(
    reader: &Reader,
    intents: Intents,
    expected: &[i64],
) -> Vec<Option<i64>> {
    let ids: Vec<_> = (0..).take(expected.len()).map(|account| intents.account(account)).collect();
    // What a batch does not confirm is read again alone.
    let batches = ids.chunks(BATCH_READS_MAX).map(|ids| async move {
        let mut found = reader.balances(ids).await.unwrap_or_default();
        found.resize(ids.len(), None);
        found
    });
    let first = stream::iter(batches).buffered(batches::CONCURRENT).concat().await;
    let began = Instant::now();
    let reading = ids.iter().zip(first).zip(expected).map(|((&id, first), expected)| async move {
        if first == Some(*expected) {
            return first;
        }
        loop {
            let balance = reader.balance(id).await;
            let is_there = balance.as_ref().is_ok_and(|has| has.as_ref() == Some(expected));
            if is_there || balance.is_err() || began.elapsed() > LIVENESS {
                return balance.ok().flatten();
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    });
    stream::iter(reading).buffered(CONCURRENT).collect().await
}

/// A read-only client with retries. Its getters return `None` if the object does not exist.
pub(super) struct Reader {
    lanes: Vec<Rc<Lane>>,
    next: Cell<usize>,
    /// How long a read is retried. After one read has timed out, the others get only one attempt.
    patience: Cell<Duration>,
    postings: MethodHead,
    batch: MethodHead,
    account: MethodHead,
    reads: MethodHead,
    audit: MethodHead,
    envelope: MethodHead,
    charge: MethodHead,
    offer: MethodHead,
    repayment: MethodHead,
    events: MethodHead,
}

impl Reader {
    pub(super) fn to(gate: &GatewayAddress) -> anyhow::Result<Self> {
        Ok(Self {
            lanes: (0..CONNECTIONS).map(|_| Lane::to(gate)).collect(),
            next: Cell::new(0),
            patience: Cell::new(LIVENESS),
            postings: MethodHead::new(gate, "/paycore.v1.Payments/ListPostings")?,
            batch: MethodHead::new(gate, "/paycore.v1.Payments/BatchListPostings")?,
            account: MethodHead::new(gate, "/paycore.v1.Payments/GetAccount")?,
            reads: MethodHead::new(gate, BATCH_PATH)?,
            audit: MethodHead::new(gate, "/paycore.v1.Admin/Audit")?,
            envelope: MethodHead::new(gate, ENVELOPE_PATH)?,
            charge: MethodHead::new(gate, "/paycore.v1.Charges/GetCharge")?,
            offer: MethodHead::new(gate, "/paycore.v1.Offers/GetOffer")?,
            repayment: MethodHead::new(gate, "/paycore.v1.Repayments/GetRepayment")?,
            events: MethodHead::new(gate, "/paycore.v1.Events/ListEvents")?,
        })
    }

    /// The newest page of each account. It may cover only a prefix of the accounts, but at least
    /// one.
    async fn newest_pages(
        &self,
        ids: impl Iterator<Item = AccountId>,
    ) -> anyhow::Result<Vec<StatementAnswer>> {
        let question = v1::BatchListPostingsRequest {
            parents: ids.map(|id| id.to_string()).collect(),
            page_size: i32::try_from(PAGE_SIZE_MAX)?,
            stale_ok: false,
        };
        let answer: Option<BatchAnswer> = self.ask(&self.batch, &question).await?;
        let pages = answer.map(|answer| answer.statements);
        pages.filter(|pages| !pages.is_empty()).context("an answer without a statement")
    }

    async fn page(&self, id: AccountId, page_token: String) -> anyhow::Result<Option<PageAnswer>> {
        let question = v1::ListPostingsRequest {
            parent: id.to_string(),
            page_size: i32::try_from(PAGE_SIZE_MAX)?,
            page_token,
            stale_ok: false,
            ..v1::ListPostingsRequest::default()
        };
        self.ask(&self.postings, &question).await
    }

    pub(super) async fn balance(&self, id: AccountId) -> anyhow::Result<Option<i64>> {
        let question = v1::GetAccountRequest { name: id.to_string(), stale_ok: false };
        let answer: Option<AccountAnswer> = self.ask(&self.account, &question).await?;
        Ok(answer.map(|answer| answer.posted.units_minor))
    }

    /// Reads balances in one batch. One that could not be read is `None`.
    pub(super) async fn balances(&self, ids: &[AccountId]) -> anyhow::Result<Vec<Option<i64>>> {
        let reads = ids.iter().map(|id| {
            let question = v1::GetAccountRequest { name: id.to_string(), stale_ok: false };
            v1::Read { query: Some(v1::read::Query::GetAccount(question)) }
        });
        let batch = v1::SubmitBatchRequest { reads: reads.collect(), requests: Vec::new() };
        let BatchResults { results } = self.ask(&self.reads, &batch).await?.unwrap_or_default();
        ensure!(results.len() == ids.len(), "wrong number of results");
        Ok(results.into_iter().map(|result| Some(result.account?.posted.units_minor)).collect())
    }

    pub(super) async fn envelope(&self, id: EnvelopeId) -> anyhow::Result<Option<v1::Envelope>> {
        let question = v1::GetEnvelopeRequest { name: envelope_name(id), stale_ok: false };
        self.ask(&self.envelope, &question).await
    }

    /// Reads envelopes in one batch. One that could not be read is `None`.
    pub(super) async fn envelopes(
        &self,
        ids: &[EnvelopeId],
    ) -> anyhow::Result<Vec<Option<v1::Envelope>>> {
        let reads = ids.iter().map(|id| {
            let question = v1::GetEnvelopeRequest { name: envelope_name(*id), stale_ok: false };
            v1::Read { query: Some(v1::read::Query::GetEnvelope(question)) }
        });
        let batch = v1::SubmitBatchRequest { reads: reads.collect(), requests: Vec::new() };
        let answer: v1::SubmitBatchResponse =
            self.ask(&self.reads, &batch).await?.unwrap_or_default();
        ensure!(answer.results.len() == ids.len(), "wrong number of results");
        let envelope = |read: v1::ReadResult| match read.result? {
            v1::read_result::Result::Envelope(envelope) => Some(envelope),
            _ => None,
        };
        Ok(answer.results.into_iter().map(envelope).collect())
    }

    pub(super) async fn charge(&self, name: &str) -> anyhow::Result<Option<v1::Charge>> {
        let question = v1::GetChargeRequest { name: name.to_owned(), stale_ok: false };
        self.ask(&self.charge, &question).await
    }

    pub(super) async fn offer(&self, name: &str) -> anyhow::Result<Option<v1::Offer>> {
        let question = v1::GetOfferRequest { name: name.to_owned(), stale_ok: false };
        self.ask(&self.offer, &question).await
    }

    pub(super) async fn repayment(&self, name: &str) -> anyhow::Result<Option<v1::Repayment>> {
        let question = v1::GetRepaymentRequest { name: name.to_owned(), stale_ok: false };
        self.ask(&self.repayment, &question).await
    }

    /// A page of an account's events after the event `after`, or from the first if it is empty.
    pub(super) async fn events(
        &self,
        id: AccountId,
        after: String,
    ) -> anyhow::Result<Vec<v1::Event>> {
        let (parent, page_size) = (id.to_string(), i32::try_from(PAGE_SIZE_MAX)?);
        let question = v1::ListEventsRequest {
            parent,
            after,
            page_size,
            stale_ok: false,
            without_postings: false,
        };
        let answer: Option<v1::ListEventsResponse> = self.ask(&self.events, &question).await?;
        Ok(answer.context("there is no such account")?.events)
    }

    /// Runs the live audit of the whole cluster.
    pub(super) async fn audit(&self) -> anyhow::Result<v1::AuditResponse> {
        let answer = self.ask(&self.audit, &v1::AuditRequest {}).await?;
        answer.context("there is no audit")
    }

    /// Retries a read until it succeeds, is refused, or times out.
    async fn ask<A: Message + Default>(
        &self,
        method: &MethodHead,
        question: &impl Message,
    ) -> anyhow::Result<Option<A>> {
        let message = encoded(question);
        let began = Instant::now();
        loop {
            let turn = self.next.get();
            self.next.set(turn.wrapping_add(1));
            let lane = turn.checked_rem(self.lanes.len()).and_then(|at| self.lanes.get(at));
            let lane = lane.context("a connection")?;
            let why = match lane.call(method, message.clone()).await {
                Ok(answer) => return Ok(Some(A::decode(answer)?)),
                Err(CallError::Status(status)) if status.code() == tonic::Code::NotFound => {
                    return Ok(None);
                }
                Err(CallError::Status(status)) if is_refusal(status.code()) => {
                    return Err(refused(&status).into());
                }
                Err(why) => why,
            };
            if began.elapsed() > self.patience.get() {
                self.patience.set(Duration::ZERO);
                bail!("no response: {why}");
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    }
}

/// Converts a refusal into a failure with the catalogue's code.
fn refused(status: &tonic::Status) -> Failure {
    match DecodedStatus::read(status) {
        DecodedStatus::Coded { entry, message, .. } => Failure::coded(entry.code, message),
        DecodedStatus::NotConnected { message } | DecodedStatus::Foreign { message } => {
            Failure::internal(message)
        }
    }
}

/// Whether a retry would fail in the same way.
pub(super) fn is_refusal(code: tonic::Code) -> bool {
    matches!(
        code,
        tonic::Code::InvalidArgument
            | tonic::Code::FailedPrecondition
            | tonic::Code::PermissionDenied
            | tonic::Code::Unauthenticated
            | tonic::Code::Unimplemented
    )
}
