//! The calls, made through the Rust SDK.

use std::time::Duration;

use app::exit::{self, Failure};
use client::{
    AccountId, Client, Currency, Error, Freshness, HoldId, JournalKind, ListFilter, ListQuery,
    Money, Operation, Posted, Request, Side, Subject, Time, ValuePosting,
};
use futures::{StreamExt, TryStreamExt};

use super::calls::{Cluster, Command, Hold, Outcome, Posting, Text};
use crate::day::Day;

/// The longest that the ledger allows: only the bank's answer should end the hold.
const HOLD_TIME: Duration = Duration::from_hours(400 * 24);
/// Bounds a run's memory.
const POSTINGS_MAX: usize = 2_000_000;

pub(crate) struct Sdk {
    pub(crate) client: Client,
    pub(crate) mirror: AccountId,
    pub(crate) currency: Currency,
}

#[async_trait::async_trait(?Send)]
impl Cluster for Sdk {
    async fn bookmark(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.client.bookmark(name).await?.content)
    }

    async fn create_bookmark(&self, name: &str, content: &str) -> Result<bool, Failure> {
        match self.client.create_bookmark(name, content).await {
            Ok(_) => Ok(true),
            Err(why) if why.code() == Some("KEY_REUSED") => Ok(false),
            Err(why) => Err(why.into()),
        }
    }

    async fn send(&self, key: &str, command: Command) -> Result<Outcome, Failure> {
        let (request, subject, operation) = self.request(&command)?;
        let result = self.client.send(&request.with_key(key)).await;
        if result.as_ref().is_err_and(|why| why.code() == Some("KEY_REUSED")) {
            return self.outcome(self.client.outcome(subject, operation, key).await, true);
        }
        self.outcome(result, false)
    }

    async fn hold(&self, id: &str) -> Result<Hold, Failure> {
        let hold = self.client.annotated_hold(hold_id(id)?, Freshness::Linearizable).await?;
        Ok(Hold {
            state: hold.state,
            posted: hold.posted.into(),
            remaining: hold.remaining.into(),
            text: Text { memo: hold.memo, metadata: hold.metadata },
        })
    }

    async fn postings(&self, from: Day) -> Result<(i128, Vec<Posting>), Failure> {
        let lines = self.client.value_postings(self.mirror, Some(from.into()), None);
        let mut postings: Vec<_> =
            Box::pin(lines).take(POSTINGS_MAX + 1).map_ok(posting).try_collect().await?;
        if postings.len() > POSTINGS_MAX {
            let cause = format!("the mirror has more than {POSTINGS_MAX} postings since {from}");
            return Err(Failure::usage(cause).with_hint("leave out the oldest files"));
        }
        postings.reverse();
        let before = self.client.day_balances(self.mirror, from.plus(-1).into()).await?.value;
        Ok((-i128::from(before), postings))
    }

    async fn accounts_opened_at(&self, time: Time) -> Result<Vec<AccountId>, Failure> {
        let mut query = ListQuery::default().since(time).until(time.plus_ms(1)).limit(1_000);
        let mut ids = Vec::new();
        loop {
            let page = self.client.list_accounts(&ListFilter::accounts(), &query).await?;
            let own = page.items.iter().filter(|it| it.currency == self.currency);
            ids.extend(own.filter(|it| it.wire_reference().is_some()).map(|it| it.id));
            let Some(cursor) = page.next_cursor else { return Ok(ids) };
            query = query.cursor(cursor);
        }
    }

    async fn check_account(&self, id: AccountId) -> Result<(), Failure> {
        if id == self.mirror
            || self.client.account(id, Freshness::Linearizable).await?.currency != self.currency
        {
            let cause =
                format!("{id} must be an account in {} other than the mirror", self.currency);
            return Err(Failure::coded("INVALID_FIELD", cause));
        }
        Ok(())
    }
}

impl Sdk {
    /// The request, and the scope of its key.
    fn request(&self, command: &Command) -> Result<(Request, Subject, Operation), Failure> {
        let labelled = |request: Request, text: &Text| {
            request.with_memo(&text.memo).with_metadata(text.metadata.clone())
        };
        let dated = |request: Request, date: &Option<Day>| match *date {
            Some(date) => request.with_value_date(date.into()),
            None => request,
        };
        Ok(match command {
            Command::Transfer { account, amount, date, text } => {
                let (debit, credit) =
                    if *amount > 0 { (self.mirror, *account) } else { (*account, self.mirror) };
                let request = Request::transfer(debit, credit, self.money(*amount)?);
                (dated(labelled(request, text), date), Subject::Account(debit), Operation::Transfer)
            }
            Command::Hold { payer, amount, text } => {
                let request =
                    Request::place_hold(*payer, self.mirror, self.money(*amount)?, HOLD_TIME);
                (labelled(request, text), Subject::Account(*payer), Operation::Hold)
            }
            Command::Post { hold, date } => {
                let id = hold_id(hold)?;
                (
                    dated(Request::post_hold(id, None, false), date),
                    Subject::Hold(id),
                    Operation::Post,
                )
            }
            Command::Void { hold } => {
                let id = hold_id(hold)?;
                (Request::void_hold(id), Subject::Hold(id), Operation::Void)
            }
        })
    }

    fn money(&self, amount: i128) -> Result<Money, Failure> {
        let minor = u64::try_from(amount.abs()).ok();
        let money = minor.and_then(|it| Money::minor(it, self.currency).ok());
        money.ok_or_else(|| Failure::new(exit::INTERNAL, format!("{amount} is not an amount")))
    }

    /// An error that does not concern this one payment ends the run.
    fn outcome(&self, result: Result<Posted, Error>, is_old: bool) -> Result<Outcome, Failure> {
        let explain = |error: &Error| {
            let failure = Failure::from(error.clone()).in_currency(self.currency);
            format!("{}: {}", failure.code().unwrap_or_default(), failure.message())
        };
        match result {
            Ok(posted) => Ok(Outcome::Posted {
                id: posted.hold.map_or_else(|| posted.transfer.to_string(), |it| it.to_string()),
                is_replayed: is_old || posted.replayed,
            }),
            Err(
                ref error @ (Error::Rejected { replayed, .. } | Error::KeyInUse { replayed, .. }),
            ) => Ok(Outcome::Rejected { why: explain(error), is_replayed: is_old || replayed }),
            Err(error @ Error::Refused { .. }) => Ok(Outcome::Refused { why: explain(&error) }),
            Err(error) => Err(error.into()),
        }
    }
}

fn hold_id(id: &str) -> Result<HoldId, Failure> {
    id.parse().map_err(|_| Failure::new(exit::INTERNAL, format!("`{id}` is not a hold")))
}

fn posting(ValuePosting { posting, date, .. }: ValuePosting) -> Posting {
    let is_return = posting.kind == JournalKind::Return;
    let undoes = if is_return { Some(posting.transfer) } else { posting.reverses };
    Posting {
        transfer: posting.transfer.to_string(),
        leg: posting.leg,
        date: date.into(),
        amount: i128::from(posting.amount.minor())
            * if posting.side == Side::Debit { 1 } else { -1 },
        account: posting.counter,
        undoes: undoes.map(|it| it.to_string()),
        text: Text { memo: posting.memo, metadata: posting.metadata },
    }
}
