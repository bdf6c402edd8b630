//! A payment sink backed by an in-memory ledger, with scripted faults.

#![allow(clippy::arithmetic_side_effects, reason = "a test that overflows has failed")]

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ledger::{
    AccountId, AccountKind, Annotation, Answer, Batch, Books, Command, Currency, Ledger, Request,
    Shards, TenantId, Time, TransferId,
};
use wire::convert::repeats::PastPayment;

use crate::history::{Bookmark, Cursor, History, Outcome, Period, Written};
use crate::sink::{NoOutcome, PaymentSink, Task, TaskKind, Verdict};
use app::context::{Aliases, Meaning};
use app::exit::Failure;

/// The behaviour of one call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mood {
    /// Applies the tasks and responds.
    Answers,
    /// Applies nothing, and reports that.
    Refuses,
    /// Applies the tasks, but reports an unknown outcome.
    Loses,
    /// Applies nothing, and reports an unknown outcome.
    Forgets,
    /// Applies the tasks and never returns.
    Hangs,
    /// Applies nothing and never returns.
    Swallows,
    /// Applies half of the tasks, and leaves outcomes unknown.
    Halves,
}

pub(super) struct Bank {
    ledger: RefCell<Ledger>,
    bookmarks: RefCell<BTreeMap<String, Bookmark>>,
    pub(super) annotations: RefCell<BTreeMap<TransferId, Annotation>>,
    /// Feature level 1 has none.
    pub(super) has_bookmarks: Cell<bool>,
    pub(super) secret: Cell<&'static str>,
    /// Empty pages that come before the postings of the next statement, as if they had only credits.
    pub(super) busy_pages: Cell<usize>,
    calls: Cell<usize>,
    mood: Box<dyn Fn(usize) -> Mood>,
}

impl Bank {
    pub(super) fn new(mood: impl Fn(usize) -> Mood + 'static) -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        Self {
            ledger: RefCell::new(Ledger::new(books)),
            bookmarks: RefCell::default(),
            annotations: RefCell::default(),
            has_bookmarks: Cell::new(true),
            secret: Cell::new(""),
            busy_pages: Cell::new(0),
            calls: Cell::new(0),
            mood: Box::new(mood),
        }
    }

    pub(super) fn reliable() -> Self {
        Self::new(|_| Mood::Answers)
    }

    /// Keeps the ledger, and replaces the fault script.
    pub(super) fn with_faults(self, mood: impl Fn(usize) -> Mood + 'static) -> Self {
        Self { mood: Box::new(mood), calls: Cell::new(0), ..self }
    }

    /// Removes the bookmarks whose names begin so.
    pub(super) fn forget(&self, prefixes: &[&str]) {
        self.bookmarks
            .borrow_mut()
            .retain(|name, _| !prefixes.iter().any(|it| name.starts_with(it)));
    }

    pub(super) fn calls(&self) -> usize {
        self.calls.get()
    }

    pub(super) fn posted(&self, account: AccountId) -> Option<i128> {
        self.ledger.borrow().account(&account).map(|account| account.posted)
    }

    /// Each posting of an account: its amount, and whether it is a credit.
    pub(super) fn lines(&self, account: AccountId) -> Vec<(u64, bool)> {
        let ledger = self.ledger.borrow();
        let postings = ledger.postings(&account, None, usize::MAX);
        postings.iter().map(|posting| (posting.amount, posting.key.is_credit())).collect()
    }

    pub(super) fn accounts(&self) -> usize {
        // Excludes the shard's own opening account.
        self.ledger.borrow().accounts_len().saturating_sub(1)
    }

    pub(super) fn owed(&self, currency: Currency) -> i128 {
        let ledger = self.ledger.borrow();
        ledger.audit().unwrap();
        ledger.totals().get(&(currency, AccountKind::Wallet)).copied().unwrap_or(0)
    }

    fn apply(&self, orders: &[Task]) -> Vec<Verdict> {
        let requests = orders.iter().map(request).collect();
        let mut ledger = self.ledger.borrow_mut();
        let (index, fetched) = (ledger.index() + 1, ledger.begin_fetch());
        let batch = Batch::new(Time(1_771_257_600_000 + index), requests).unwrap();
        let answers = ledger.apply(index, &batch, &fetched).answers;
        for (task, said) in orders.iter().zip(&answers) {
            if let Some(Answer { outcome: Ok(posted), replayed: false }) = said.now() {
                self.annotations.borrow_mut().insert(posted.transfer, task.annotation.clone());
            }
        }
        answers.iter().filter_map(ledger::RequestResult::now).map(verdict).collect()
    }
}

impl PaymentSink for Bank {
    async fn submit(&self, orders: &[Task], _wait: Duration) -> Vec<Verdict> {
        let call = self.calls.replace(self.calls.get() + 1);
        tokio::task::yield_now().await;
        let unheard = |maybe_done| {
            let code = if maybe_done { "OUTCOME_UNKNOWN" } else { "NO_LEADER" };
            Verdict::NoOutcome(NoOutcome {
                code: code.to_owned(),
                message: "injected fault".to_owned(),
                maybe_done,
                retryable: true,
            })
        };
        let all = |verdict: Verdict| vec![verdict; orders.len()];
        match (self.mood)(call) {
            Mood::Answers => self.apply(orders),
            Mood::Refuses => all(unheard(false)),
            Mood::Loses => {
                self.apply(orders);
                all(unheard(true))
            }
            Mood::Forgets => all(unheard(true)),
            Mood::Hangs => {
                self.apply(orders);
                std::future::pending().await
            }
            Mood::Swallows => std::future::pending().await,
            Mood::Halves => {
                let (first, rest) = orders.split_at(orders.len() / 2);
                let mut verdicts = self.apply(first);
                verdicts.extend(rest.iter().map(|_| unheard(true)));
                verdicts
            }
        }
    }
}

impl History for Bank {
    async fn outcome(&self, payer: AccountId, key: &str) -> Result<Outcome, Failure> {
        let (key, operation) = (wire::convert::key(key).unwrap(), ledger::Operation::Transfer);
        let scoped =
            ledger::ScopedKey { key, subject: payer.to_u128(), tenant: TenantId(0), operation };
        Ok(match self.ledger.borrow().outcome(&scoped) {
            Some(Ok(posted)) => Outcome::Paid(posted.transfer, posted.at),
            Some(Err(_)) => Outcome::Rejected,
            // The run then counts as begun at level 1, so it takes the keys of that level and records nothing.
            None if !self.has_bookmarks.get() => Outcome::Rejected,
            None => Outcome::Unused,
        })
    }

    async fn annotation(&self, transfer: TransferId) -> Result<Annotation, Failure> {
        Ok(self.annotations.borrow()[&transfer].clone())
    }

    async fn owned(&self, accounts: &[AccountId]) -> Result<BTreeSet<AccountId>, Failure> {
        Ok(accounts.iter().copied().filter(|id| self.posted(*id).is_some()).collect())
    }

    async fn payments(
        &self,
        account: AccountId,
        side: wire::proto::v1::Side,
        Period { since, until }: Period,
        cursor: &mut Cursor,
    ) -> Result<Vec<PastPayment>, Failure> {
        if self.busy_pages.replace(self.busy_pages.get().saturating_sub(1)) > 0 {
            return Ok(Vec::new());
        }
        cursor.is_at_end = true;
        let mut postings = self.ledger.borrow().postings(&account, None, usize::MAX);
        postings.retain(|it| Some(it.at) >= since && until.is_none_or(|until| it.at < until));
        postings.retain(|it| it.key.is_credit() == (side == wire::proto::v1::Side::Credit));
        let payments = postings.iter().map(|it| PastPayment {
            transfer: String::new(),
            counter: it.counter,
            minor: it.amount,
            at: it.at,
            value_date: None,
            batch: String::new(),
        });
        Ok(payments.collect())
    }

    async fn meaning(&self, aliases: &Aliases, name: &str) -> Result<Meaning, Failure> {
        Ok(aliases.literal_meaning(name).unwrap_or(Ok(None)))
    }

    async fn bookmark(&self, name: &str) -> Result<Option<Bookmark>, Failure> {
        Ok(self.bookmarks.borrow().get(name).cloned())
    }

    async fn write(&self, name: &str, content: &str) -> Result<Written, Failure> {
        if !self.has_bookmarks.get() {
            return Ok(Written::Stored);
        }
        let bookmark = Bookmark { content: content.to_owned(), at: self.ledger.borrow().now() };
        let is_same =
            self.bookmarks.borrow_mut().entry(name.to_owned()).or_insert(bookmark).content
                == content;
        Ok(if is_same { Written::Stored } else { Written::Conflict })
    }

    async fn secret(&self) -> Result<wire::proto::v1::GetImportSecretResponse, Failure> {
        let secret = self.secret.get().to_owned();
        Ok(wire::proto::v1::GetImportSecretResponse {
            is_required: !secret.is_empty(),
            may_have_unrecorded_imports: secret == "from level 1",
            secret,
        })
    }

    async fn tenant(&self) -> Result<u32, Failure> {
        Ok(0)
    }

    async fn now(&self) -> Result<Time, Failure> {
        Ok(self.ledger.borrow().now())
    }
}

fn request(order: &Task) -> Request {
    let command = match order.what {
        TaskKind::Open { account, currency, opening, .. } => {
            Command::Open { account, currency, kind: AccountKind::Wallet, opening }
        }
        TaskKind::Pay { debit, credit, amount, currency, .. } => {
            Command::Transfer { debit, credit, amount, currency }
        }
    };
    // The key is converted as in a gateway.
    let mut request =
        Request { key: wire::convert::key(&order.key).unwrap(), tenant: TenantId(0), command };
    request.attach(|it| it.annotation = order.annotation.clone());
    request
}

fn verdict(answer: Answer) -> Verdict {
    match answer.outcome {
        Ok(_) => Verdict::Posted { replayed: answer.replayed },
        Err(rejection) => Verdict::Rejected {
            code: rejection.code().to_owned(),
            message: rejection.to_string(),
            replayed: answer.replayed,
        },
    }
}
