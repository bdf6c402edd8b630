//! The ledger: a plain value with one function that changes it, [`Ledger::apply`].

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::accounts::account::Account;
use crate::accounts::active_holds::Holds;
use crate::accounts::hold::Hold;
use crate::accounts::protection::DebitId;
use crate::accounts::system_rows::SystemRows;
use crate::accounts::total_changes::TotalChanges;
use crate::collections::table::{Record, Table};
use crate::cross_shard::channels::Channels;
use crate::directory::{Directory, LevelUnknown};
use crate::entry_output::EntryOutput;
use crate::feature::Feature;
use crate::hash;
use crate::history::cold::{ColdName, ColdValue};
use crate::history::days::Chain;
use crate::history::early_keys::EarlyKeys;
use crate::history::fetched::Fetched;
use crate::history::journal::{BlockWriter, Journal, LinePlace, Links, Row};
use crate::history::recent::Recent;
use crate::history::retention::Retention;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::posting::PostingKey;
use crate::model::slots::Shards;
use crate::orders::dormancy::Deadlines;
use crate::orders::mailbox::Mailbox;
use crate::orders::open_orders::Orders;
use crate::orders::product::{NoProducts, Products};
use crate::orders::sent::Sent;
use crate::privacy::keys::Keys;
use crate::protocol::archive::Original;
use crate::protocol::child::Parent;
use crate::protocol::child::Sequence;
use crate::protocol::rejection::Rejection;
use crate::query::lists::{AccountIndex, LiveIndex};
use crate::raise::backfill::Backfill;
use crate::raise::migration::Migration;
use crate::snapshot::cut_image::CutImage;
use crate::snapshot::cuts::{Cut, Cuts};
use crate::snapshot::image::Image;
use crate::transactions::open::Transactions;
use crate::treasury::lending::Lending;
use crate::treasury::overdraft::Limits;
use crate::value_dates::adjustments::Unindexed;

/// Sums in minor units by currency and kind of account, each on its normal side.
pub type Totals = BTreeMap<(Currency, AccountKind), i128>;

/// A shard's identity: its number, and the cluster's shard count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Books {
    pub shard: u16,
    pub shards: Shards,
}

/// An account with the location of its newest line and its cached digest contribution, so that a
/// change need not rehash the old state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StoredAccount {
    pub(crate) account: Account,
    pub(crate) last_line: LinePlace,
    pub(crate) part: u64,
}

impl Record for StoredAccount {
    type Id = AccountId;

    fn id(&self) -> AccountId {
        self.account.id
    }
}

/// One shard's state: accounts, holds, orders, history and outcomes, as of a log index and log
/// time.
#[derive(Debug)]
pub struct Ledger {
    pub(crate) books: Books,
    pub(crate) index: u64,
    pub(crate) now: Time,
    pub(crate) retention: Retention,
    pub(crate) early_keys: EarlyKeys,
    pub(crate) accounts: Table<StoredAccount>,
    pub(crate) system_rows: SystemRows,
    pub(crate) holds: Holds,
    pub(crate) limits: Limits,
    pub(crate) lending: Lending,
    pub(crate) keys: Keys,
    pub(crate) account_index: AccountIndex,
    pub(crate) live_index: LiveIndex,
    pub(crate) migration: Migration,
    pub(crate) orders: Orders,
    /// How many orders are dormant, and when they are due.
    pub(crate) dormant_orders: u64,
    pub(crate) deadlines: Deadlines,
    pub(crate) mailbox: Mailbox,
    pub(crate) products: &'static dyn Products,
    pub(crate) sent: Sent,
    /// The frozen merchants of other shards that have a bucket here.
    pub(crate) bucket_freezes: Arc<BTreeMap<(AccountId, TenantId), FreezeScope>>,
    pub(crate) recent: Recent,
    pub(crate) blocks: BlockWriter,
    /// The dated postings of the last step.
    pub(crate) unindexed: BTreeMap<PostingKey, Unindexed>,
    pub(crate) backfill: Option<Backfill>,
    pub(crate) totals: Totals,
    pub(crate) total_changes: TotalChanges,
    /// The receivables of the dormant orders. The audit ties them to the accounts, so the digest leaves them out.
    pub(crate) dormant_debt: Totals,
    /// The digest contribution of the accounts and active holds, less [`Self::unhashed_digest`].
    pub(crate) accounts_digest: u128,
    pub(crate) sealed: u128,
    pub(crate) evictions: u64,
    pub(crate) channels: Channels,
    pub(crate) transactions: Transactions,
    pub(crate) cuts: Cuts,
    pub(crate) chain: Chain,
    /// Shared with images until it changes, which is rare.
    pub(crate) directory: Arc<Directory>,
    /// The level that stopped apply, because this release does not know it. Not part of the state.
    pub(crate) unknown_level: Option<LevelUnknown>,
    /// Not replicated state, so in neither the digest nor an image.
    pub(crate) cut_image: Option<Arc<CutImage>>,
    /// See [`Self::cut_place`]. Not replicated state.
    pub(crate) cut_places: BTreeMap<u64, Sequence>,
    /// The image of the last state cut, until it is taken. Not replicated state.
    pub(crate) state_image: Option<(u64, Image)>,
    pub(crate) output: EntryOutput,
    /// See [`Self::without_plain_legs`]. Not part of the state.
    pub(crate) is_general_only: bool,
    /// A metric, and not part of the state.
    pub(crate) failed_steps: u64,
}

impl Ledger {
    #[must_use]
    pub fn new(books: Books) -> Self {
        Self {
            books,
            index: 0,
            now: Time(0),
            retention: Retention::default(),
            early_keys: EarlyKeys::new(),
            accounts: Table::new(),
            system_rows: SystemRows::default(),
            holds: Holds::new(),
            limits: Limits::default(),
            lending: Lending::default(),
            keys: Keys::new(),
            account_index: AccountIndex::default(),
            live_index: LiveIndex::new(),
            migration: Migration::default(),
            orders: Orders::new(),
            dormant_orders: 0,
            deadlines: Deadlines::default(),
            mailbox: Mailbox::default(),
            products: &NoProducts,
            sent: Sent::new(),
            bucket_freezes: Arc::default(),
            recent: Recent::new(),
            blocks: BlockWriter::default(),
            unindexed: BTreeMap::new(),
            backfill: None,
            totals: BTreeMap::new(),
            total_changes: TotalChanges::default(),
            dormant_debt: Totals::new(),
            accounts_digest: 0,
            sealed: 0,
            evictions: 0,
            channels: Channels::default(),
            transactions: Transactions::default(),
            cuts: Cuts::default(),
            chain: Chain::default(),
            directory: Arc::default(),
            unknown_level: None,
            cut_image: None,
            cut_places: BTreeMap::new(),
            state_image: None,
            output: EntryOutput::default(),
            is_general_only: false,
            failed_steps: 0,
        }
    }

    #[must_use]
    pub const fn books(&self) -> Books {
        self.books
    }

    /// Log time: the greatest timestamp applied.
    #[must_use]
    pub const fn now(&self) -> Time {
        self.now
    }

    /// The digest contribution of the records that have left memory.
    #[must_use]
    pub const fn sealed(&self) -> u128 {
        self.sealed
    }

    /// The *step* number of the last batch applied. Transfer and event ids contain it. In a group
    /// of epoch 0, steps are the log indexes.
    #[must_use]
    pub const fn index(&self) -> u64 {
        self.index
    }

    /// Advances the step number to at least `step`.
    pub fn skip_to(&mut self, step: u64) {
        self.index = self.index.max(step);
    }

    /// The number of accounts, including system accounts.
    #[must_use]
    pub fn accounts_len(&self) -> usize {
        self.accounts.len()
    }

    /// This shard's part of a cut, if it is still retained.
    #[must_use]
    pub fn cut_of(&self, number: u64) -> Option<&Cut> {
        self.cuts.get(number)
    }

    /// This shard's accounts and holds at a whole cut, if they are still retained. A ledger that
    /// was restored from a later image does not have them.
    #[must_use]
    pub fn cut_image(&self, number: u64) -> Option<Arc<CutImage>> {
        self.cut_image.clone().filter(|kept| kept.number() == number)
    }

    /// Takes the number and the image of the last state cut. Only the first call after the cut gets
    /// them. The image shares its pages with the ledger.
    pub fn take_state_image(&mut self) -> Option<(u64, Image)> {
        self.state_image.take()
    }

    /// The retention cut-off. Zero if nothing has been forgotten.
    #[must_use]
    pub const fn cut_off(&self) -> Time {
        self.retention.cut_off()
    }

    /// The number of statement lines that this instance has written to customers' accounts. All of
    /// them are readable.
    #[must_use]
    pub const fn statement_lines(&self) -> u64 {
        self.recent.lines()
    }

    /// The sum of all balances of a kind, per currency, each on its normal side.
    #[must_use]
    pub const fn totals(&self) -> &BTreeMap<(Currency, AccountKind), i128> {
        &self.totals
    }

    #[must_use]
    pub fn next_timer(&self) -> Option<Time> {
        let timers = self
            .holds
            .next_deadline()
            .into_iter()
            .chain(self.transactions.next_deadline().map(|(at, _)| at))
            .chain(self.next_migration())
            .chain(self.orders.next_deadline())
            .chain(self.next_dormancy_timer())
            .chain(self.has_messages().then_some(self.now))
            .chain(self.lending.report_at)
            .chain(self.next_heartbeat());
        timers.min()
    }

    /// The digest of everything that can affect an answer, in memory or in volumes. Replicas have
    /// equal digests at equal indexes.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.accounts_digest.wrapping_add(self.unhashed_digest()).wrapping_add(self.rest_digest())
    }

    /// The digest of everything but accounts and active holds.
    pub(crate) fn rest_digest(&self) -> u128 {
        let facts = hash::part(&(self.now, &self.retention)).wrapping_add(self.chain.digest());
        let facts = facts.wrapping_add(self.backfill.as_ref().map_or(0, hash::part));
        let facts = self.unindexed.iter().map(|it| hash::part(&it)).fold(facts, u128::wrapping_add);
        let facts = facts.wrapping_add(self.lending.digest()).wrapping_add(self.keys.digest());
        let facts = facts.wrapping_add(self.early_keys.digest());
        let (channels, cuts) = (self.channels.digest(), self.cuts.digest());
        let dormant = self.deadlines.digest().wrapping_add(self.dormant_orders.into());
        let (recent, orders) = (self.recent.digest(), self.orders.digest().wrapping_add(dormant));
        let channels =
            channels.wrapping_add(self.mailbox.digest()).wrapping_add(self.transactions.digest());
        let rest =
            [recent, orders, self.sent.digest(), channels, cuts, self.directory.digest(), facts];
        let freezes = self.bucket_freezes.iter().map(|freeze| hash::part(&freeze));
        let lists = [self.live_index.digest(), self.migration.digest(), self.limits.digest()];
        rest.into_iter().chain(lists).chain(freezes).fold(self.sealed, u128::wrapping_add)
    }

    /// An empty [`Fetched`] for the records that [`Self::missing`] lists. It is valid until the
    /// next eviction.
    #[must_use]
    pub fn begin_fetch(&self) -> Fetched {
        Fetched::new(self.evictions)
    }

    /// Writes a journal: every account it names, its rows of history, and the totals.
    pub(crate) fn write(&mut self, position: u16, journal: &Journal<'_>) {
        debug_assert!(self.is_unused(position), "a transfer id names one journal");
        let has_references = self.writes_references(Feature::DerivedPostings);
        for (leg, posted) in journal.legs.iter().enumerate() {
            let number = self.recent.next_row();
            let debit_before = self.write_account(posted.debit, Some(LinePlace::debit(number)));
            let credit_before = self.write_account(posted.credit, Some(LinePlace::credit(number)));
            let row = Row {
                debit: posted.debit.id,
                credit: posted.credit.id,
                debit_balance: posted.debit.posted,
                credit_balance: posted.credit.posted,
                amount: posted.amount,
                at: self.now,
                index: self.index,
                debit_before,
                credit_before,
                remote: None,
                position,
                leg: u8::try_from(leg).expect("a journal has at most 64 legs"),
                kind: journal.kind,
            };
            let links = Links { reverses: journal.reverses, remote: posted.remote };
            self.recent.keep_row(row, links, has_references);
            self.count_totals(posted);
            self.note_posting(posted.debit.id, posted.debit.tenant);
            self.note_posting(posted.credit.id, posted.credit.tenant);
        }
        if journal.legs.iter().any(|leg| leg.debit.payments.or(leg.credit.payments).is_some()) {
            self.meter_journal(journal);
        }
        self.output.numbering.pass(position);
        self.keep_legs(position, journal);
        self.append_to_block(position, journal);
    }

    /// Whether the step has no journal at this position or a later one.
    pub(crate) fn is_unused(&self, position: u16) -> bool {
        self.recent
            .last_row()
            .is_none_or(|(it, _)| (it.index, it.position) < (self.index, position))
    }

    /// Writes an account, and returns the location of its previous newest line. `line`, if given,
    /// becomes the newest.
    pub(crate) fn write_account(&mut self, account: Account, line: Option<LinePlace>) -> LinePlace {
        let Self { accounts, accounts_digest, system_rows, .. } = self;
        let mut line_before = LinePlace::NOWHERE;
        let near = account.kind.is_system().then(|| system_rows.get(account.kind));
        let row = accounts.change_near(near, account.id, |before| {
            if let Some(before) = before {
                line_before = before.last_line;
                *accounts_digest = accounts_digest.wrapping_sub(before.part.into());
            }
            let part = hash::word(&account);
            *accounts_digest = accounts_digest.wrapping_add(part.into());
            StoredAccount { account, last_line: line.unwrap_or(line_before), part }
        });
        if near.is_some_and(|near| near != row) {
            system_rows.set(account.kind, row);
        }
        line_before
    }

    pub(crate) fn write_hold(&mut self, hold: Hold) {
        self.list_hold(&hold);
        if let Some(before) = self.holds.get(&hold.id) {
            self.accounts_digest = self.accounts_digest.wrapping_sub(hash::part(before));
        }
        self.accounts_digest = self.accounts_digest.wrapping_add(hash::part(&hold));
        self.holds.put(hold);
    }

    /// Moves an ended hold into history.
    pub(crate) fn end_hold(&mut self, before: &Hold, ended: Hold) {
        self.list_hold(&ended);
        self.accounts_digest = self.accounts_digest.wrapping_sub(hash::part(before));
        self.holds.remove(before);
        let released = ended.amount.minor().saturating_sub(ended.posted);
        self.release_debit(ended.debit, DebitId::Hold(ended.id), released);
        self.recent.keep_hold(self.now, ended);
    }

    /// An account of this tenant. Another tenant's account is reported as not found.
    pub(crate) fn owned(&self, id: &AccountId, tenant: TenantId) -> Result<Account, Rejection> {
        self.payee(id).and_then(|account| {
            if account.tenant == tenant { Ok(account) } else { Err(Rejection::AccountNotFound) }
        })
    }

    /// An account of any tenant. A system account is reported as not found.
    pub(crate) fn payee(&self, id: &AccountId) -> Result<Account, Rejection> {
        let stored = self.accounts.get(id).ok_or(Rejection::AccountNotFound)?;
        if stored.account.kind.is_system() {
            return Err(Rejection::AccountNotFound);
        }
        Ok(stored.account)
    }

    pub(crate) fn is_here(&self, id: &AccountId) -> bool {
        self.books.shards.shard(id.slot()) == self.books.shard
    }

    fn count_totals(&mut self, leg: &crate::history::journal::PostedLeg) {
        let key = |account: &Account| (account.currency, account.kind);
        if key(&leg.debit) == key(&leg.credit) {
            return;
        }
        let minor = i128::from(leg.amount.minor());
        for (account, grows_by) in [
            (&leg.debit, crate::model::account_kind::Side::Debit),
            (&leg.credit, crate::model::account_kind::Side::Credit),
        ] {
            let change = if account.kind.side() == grows_by { minor } else { minor.wrapping_neg() };
            self.total_changes.add(key(account), change, &mut self.totals);
        }
    }

    fn keep_legs(&mut self, position: u16, journal: &Journal<'_>) {
        if journal.legs.len() < 2 {
            return;
        }
        let legs = journal.legs.iter().map(|leg| crate::protocol::batch::Leg {
            debit: leg.debit.id,
            credit: leg.credit.id,
            amount: leg.amount,
        });
        let name = ColdName::Legs(self.transfer_at(position));
        let value = ColdValue::Legs(legs.collect(), self.now, journal.kind);
        self.recent.keep_legs(self.now, name, value);
    }

    pub(crate) const fn transfer_at(&self, position: u16) -> TransferId {
        TransferId { shard: self.books.shard, index: self.index, position }
    }

    /// Calls `ask` for the records that a reversal needs and memory lacks.
    pub(crate) fn missing_transfer(
        &self,
        credit: AccountId,
        transfer: TransferId,
        ask: &mut impl FnMut(ColdName),
    ) {
        let is_local = transfer.shard == self.books.shard;
        if is_local && self.retention.forgets_index(transfer.index) {
            return;
        }
        if self.has(Feature::Transactions) {
            self.missing_newest(Parent::reversals_of(transfer), ask);
        }
        if self.recent.reversal(&transfer).is_none() {
            ask(ColdName::Reversal(transfer));
        }
        if self.recent_original(transfer).is_none() {
            Original::names(self.books.shard, credit, transfer).into_iter().for_each(ask);
        }
    }
}

/// Bounds the timer work that one batch does in addition to its requests.
pub const TIMERS_PER_BATCH_MAX: usize = 256;
