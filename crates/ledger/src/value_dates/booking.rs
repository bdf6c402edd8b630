//! Checks a value date, and records it with the journals that it applies to.

use bincode::{Decode, Encode};

use crate::accounts::account::Account;
use crate::codec;
use crate::cross_shard::dispatch::Dispatch;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::history::children::{Child, ChildScan, Direction};
use crate::history::cold::{ColdName, ColdRecord};
use crate::history::fetched::Fetched;
use crate::history::journal::{BlockMode, BookedJournal, Journal, Posting};
use crate::ledger::Ledger;
use crate::model::account_kind::Side;
use crate::model::event::EventPlace;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::protocol::batch::{Command, Request};
use crate::protocol::child::{Family, Parent, Sequence};
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::payment::{Origin, Payment};
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::TransactionAction;
use crate::value_dates::adjustments::Unindexed;

/// A value date, and the tenant to whose accounts it applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Dated {
    pub(crate) tenant: TenantId,
    pub(crate) date: ValueDate,
}

impl Dated {
    fn parent(transfer: TransferId) -> Parent {
        Parent { family: Family(190), owner: transfer.packed() }
    }

    /// A payment names its tenant in its origin. One that may go to any tenant counts as agreed
    /// at the beginning of time, which every permission covers.
    fn attach_to(self, dispatch: &mut Dispatch) {
        dispatch.value_date = Some(self.date);
        dispatch.origin.get_or_insert(Origin { tenant: self.tenant, agreed_at: Time(0) });
    }
}

/// What may move a leg's postings from the day of their booking to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LegDates {
    /// The value date of its request.
    given: Option<Dated>,
    /// The day on which another shard booked it, unless that is today.
    sent_on: Option<ValueDate>,
}

impl LegDates {
    pub(crate) const NONE: Self = Self { given: None, sent_on: None };

    /// The date of a posting on a tenant's account, if it has one.
    pub(crate) fn of(self, tenant: TenantId) -> Option<Dated> {
        let own = self.given.filter(|given| given.tenant == tenant);
        own.or(self.sent_on.map(|date| Dated { tenant, date }))
    }
}

impl From<Dated> for LegDates {
    fn from(given: Dated) -> Self {
        Self { given: Some(given), sent_on: None }
    }
}

impl Payment {
    pub(crate) fn dated(&self) -> Option<Dated> {
        Some(Dated { date: self.value_date?, tenant: self.origin?.tenant })
    }
}

/// The value dates of some of an account's postings.
#[derive(Clone, Debug, Default)]
pub struct PostingDates(pub Vec<Child>);

impl PostingDates {
    fn parent(account: AccountId) -> Parent {
        Parent { family: Family(191), owner: account.to_u128() }
    }

    /// The scan that finds them for a page of a statement, which is newest first. `None` if the page is empty.
    #[must_use]
    pub fn scan(page: &[Posting]) -> Option<ChildScan> {
        let (newest, oldest) = (page.first()?, page.last()?);
        Some(Self::scan_run(newest.key.account, oldest.sequence(), newest.sequence(), page.len()))
    }

    /// The scan that finds them for `count` consecutive postings of an account.
    #[must_use]
    pub fn scan_run(
        account: AccountId,
        oldest: Sequence,
        newest: Sequence,
        count: usize,
    ) -> ChildScan {
        let limit = u16::try_from(count).unwrap_or(u16::MAX);
        ChildScan {
            after: Sequence { number: oldest.number.saturating_sub(1), ..oldest },
            before: Sequence { number: newest.number.saturating_add(1), ..newest },
            ..ChildScan::new(Self::parent(account), Direction::OldestFirst, limit)
        }
    }

    /// Each date, with the place of its posting's event.
    pub fn by_event(&self) -> impl Iterator<Item = (EventPlace, ValueDate)> {
        self.0.iter().filter_map(|it| Some((it.sequence.into(), codec::get_cold(&it.value).ok()?)))
    }

    /// The date that a posting of the page was given, if any.
    #[must_use]
    pub fn of(&self, posting: &Posting) -> Option<ValueDate> {
        let place =
            self.0.binary_search_by_key(&posting.sequence(), |child| child.sequence).ok()?;
        codec::get_cold(&self.0.get(place)?.value).ok()
    }
}

/// The parent of an account's dated postings. A child's sequence has the day's number as its time.
pub(super) fn by_date(account: AccountId) -> Parent {
    Parent { family: Family(192), owner: account.to_u128() }
}

/// A posting's place in the order of value dates.
pub(super) fn dated_sequence(posting: &Posting, date: ValueDate) -> Sequence {
    Sequence { at: Time(date.days().into()), ..posting.sequence() }
}

/// What a posting adds to the balance of an account that grows on `side`.
pub(super) fn signed_amount(posting: &Posting, side: Side) -> i128 {
    let amount = i128::from(posting.amount);
    if posting.key.is_credit() == (side == Side::Credit) { amount } else { amount.wrapping_neg() }
}

impl Directory {
    /// The last day that a tenant has closed to back-dating.
    #[must_use]
    pub fn closed_through(&self, tenant: TenantId) -> Option<ValueDate> {
        let Record::Date(date) = self.get(&Name::ClosedThrough(tenant))? else { return None };
        Some(*date)
    }
}

impl Ledger {
    /// Runs once per request, on the shard that accepts it. Other shards book the date without
    /// checking it again.
    pub(crate) fn check_value_date(&self, Dated { tenant, date }: Dated) -> Result<(), Rejection> {
        if !self.has(Feature::ValueDates) {
            return Err(Rejection::InvalidCommand);
        }
        let today = ValueDate::at(self.now);
        if date > today {
            return Err(Rejection::ValueDateInFuture { date, today });
        }
        match self.directory.closed_through(tenant) {
            Some(closed_through) if date <= closed_through => {
                Err(Rejection::PeriodClosed { date, closed_through })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Only a day that has ended can be closed, because transfers without a date count today.
    pub(crate) fn check_period_end(&self, record: &Record) -> Result<(), Rejection> {
        let today = ValueDate::at(self.now);
        let (Record::Date(date), true) = (record, self.has(Feature::ValueDates)) else {
            return Err(Rejection::InvalidCommand);
        };
        if *date < today { Ok(()) } else { Err(Rejection::PeriodNotOver { date: *date, today }) }
    }

    /// The value date of the request that is being executed.
    pub(crate) const fn request_date(&self) -> Option<Dated> {
        if let BlockMode::Dated(dated) = self.blocks.mode { Some(dated) } else { None }
    }

    /// Asks for the record that [`Self::check_reversal_date`] needs.
    pub(crate) fn missing_value_date(&self, original: TransferId, ask: &mut impl FnMut(ColdName)) {
        self.missing_newest(Dated::parent(original), ask);
    }

    /// Checks that a dated reversal does not count before its original, which was booked here at
    /// `booked_at`.
    pub(crate) fn check_reversal_date(
        &self,
        original: TransferId,
        booked_at: Time,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let Some(Dated { tenant, date }) = self.request_date() else { return Ok(()) };
        let stored = self.newest_child(Dated::parent(original), fetched);
        let stored = stored.and_then(|bytes| codec::get_cold::<Dated>(bytes).ok());
        let own = stored.filter(|stored| stored.tenant == tenant);
        let original = own.map_or(ValueDate::at(booked_at), |own| own.date);
        if date < original { Err(Rejection::ValueDateTooEarly { date, original }) } else { Ok(()) }
    }

    /// Executes a request that has a value date.
    #[cold]
    pub(crate) fn execute_dated(
        &mut self,
        request: &Request,
        date: ValueDate,
        execute: impl FnOnce(&mut Self) -> Result<Option<Dispatch>, Rejection>,
    ) -> Result<Option<Dispatch>, Rejection> {
        let dated = Dated { tenant: request.tenant, date };
        if !request.command.bare().takes_value_date()
            || request.command.is_dated_post() && !self.has(Feature::DatedPosts)
        {
            return Err(Rejection::InvalidCommand);
        }
        self.check_value_date(dated)?;
        let mut dispatch = self.with_dates(BlockMode::Dated(dated), execute)?;
        if let Some(dispatch) = &mut dispatch {
            dated.attach_to(dispatch);
        }
        Ok(dispatch)
    }

    /// The day that money takes along when it leaves this shard now.
    #[inline]
    pub(crate) fn sending_day(&self) -> Option<ValueDate> {
        self.has(Feature::PaymentDates).then(|| ValueDate::at(self.now))
    }

    /// The dates of money that arrives or returns now. It is stored undated unless it has crossed
    /// midnight: forwards, or backwards if this shard's log time lags behind the sender's.
    #[inline]
    pub(crate) fn leg_dates(&self, given: Option<Dated>, sent_on: Option<ValueDate>) -> LegDates {
        LegDates { given, sent_on: sent_on.filter(|day| *day != ValueDate::at(self.now)) }
    }

    #[inline]
    pub(crate) fn dates_of(&self, payment: &Payment) -> LegDates {
        self.leg_dates(payment.dated(), payment.sent_on)
    }

    /// Writes a journal whose legs all have the same dates.
    #[inline]
    pub(crate) fn write_dated(&mut self, position: u16, journal: &Journal<'_>, dates: LegDates) {
        if dates == LegDates::NONE {
            self.write(position, journal);
        } else {
            let all = BlockMode::DatedLegs(vec![dates; journal.legs.len()]);
            self.write_with(position, journal, all);
        }
    }

    #[cold]
    pub(crate) fn write_with(&mut self, position: u16, journal: &Journal<'_>, dates: BlockMode) {
        self.with_dates(dates, |ledger| ledger.write(position, journal));
    }

    fn with_dates<T>(&mut self, dates: BlockMode, run: impl FnOnce(&mut Self) -> T) -> T {
        if self.blocks.mode == BlockMode::Off {
            return run(self);
        }
        let before = std::mem::replace(&mut self.blocks.mode, dates);
        let result = run(self);
        self.blocks.mode = before;
        result
    }

    /// Records the postings of a journal that was just written. `dates` has one item for each leg.
    pub(crate) fn record_dates(
        &mut self,
        journal: &Journal<'_>,
        booked: &BookedJournal,
        dates: &[LegDates],
    ) {
        let legs = journal.legs.iter().zip(dates);
        let sides = legs.flat_map(|(leg, own)| [(&leg.debit, *own), (&leg.credit, *own)]);
        let mut first = None;
        for ((posting, owner, _), (account, own)) in booked.postings().zip(sides) {
            if let Some(dated) = owner.and_then(|tenant| own.of(tenant)) {
                self.record_posting(&posting, account, dated.date);
                first.get_or_insert((posting.transfer(self.books.shard), dated));
            }
        }
        if let Some((transfer, dated)) =
            first.filter(|_| journal.reverses.is_none() && journal.kind != JournalKind::Return)
        {
            let mut bytes = Vec::new();
            codec::put_cold(&dated, &mut bytes);
            self.add_child(Dated::parent(transfer), &bytes);
        }
    }

    fn record_posting(&mut self, posting: &Posting, account: &Account, date: ValueDate) {
        let mut bytes = Vec::new();
        codec::put_cold(&date, &mut bytes);
        self.put_child(PostingDates::parent(account.id), posting.sequence(), &bytes);
        let mut record = ColdRecord::default();
        record.set_posting(posting);
        self.put_child(by_date(account.id), dated_sequence(posting, date), &record.value);
        let change = signed_amount(posting, account.kind.side());
        self.unindexed.insert(posting.key, Unindexed { date, change, version: account.version });
    }
}

impl Command {
    /// Whether a bare command may have a value date. An order keeps its own time, so a payment to one may not.
    #[must_use]
    pub fn takes_value_date(&self) -> bool {
        if let Self::Transfer { credit, .. } = self {
            return OrderId::of_payee(*credit).is_none();
        }
        if let Self::Transaction { action, .. } = self {
            return !matches!(
                **action,
                TransactionAction::Post(_)
                    | TransactionAction::PostPart(..)
                    | TransactionAction::Void(_)
            );
        }
        matches!(self, Self::MultiTransfer { .. } | Self::Reverse { .. } | Self::Post { .. })
    }

    pub(crate) fn is_dated_post(&self) -> bool {
        matches!(self.bare(), Self::Post { .. }) && self.value_date().is_some()
    }
}
