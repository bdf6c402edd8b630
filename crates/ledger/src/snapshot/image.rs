//! An image of the ledger at one log index. It is quick to take, and is written in the background.
//!
//! It has two parts. The *generation* is the mutable state, in pages: accounts, active holds, open
//! orders and a header. The [`History`] is the immutable records that are not in a volume yet. An
//! image shares its pages with the ledger, which keeps later writes in separate patches.

use std::collections::BTreeMap;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::accounts::hold::Hold;
use crate::collections::table::{Page, Table};
use crate::cross_shard::channels::{Channel, Cursors, Pending};
use crate::directory::{Directory, Head, Row};
use crate::history::cold::Corrupt;
use crate::history::days::Chain;
use crate::history::early_keys::Minute;
use crate::history::frozen::History;
use crate::history::journal::LinePlace;
use crate::history::retention::Retention;
use crate::ledger::{Books, Ledger, StoredAccount, Totals};
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::posting::PostingKey;
use crate::model::slots::Shards;
use crate::orders::dormancy::Deadlines;
use crate::orders::mailbox::Mailbox;
use crate::orders::open_orders::StoredOrder;
use crate::orders::order::Order;
use crate::orders::sent::SentOrder;
use crate::privacy::keys::KeysImage;
use crate::protocol::message::{Message, OrderMessage};
use crate::query::lists::LiveEntry;
use crate::raise::backfill::Backfill;
use crate::raise::migration::Migration;
use crate::snapshot::cuts::Cuts;
use crate::transactions::open::Transactions;
use crate::treasury::overdraft::Limits;
use crate::value_dates::adjustments::Unindexed;
use crate::{codec, hash};

mod accounts;
mod lists;

/// The ledger's scalar state and totals.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
struct ImageHeader {
    shard: u16,
    shards: u16,
    index: u64,
    now: Time,
    retention: Retention,
    totals: Vec<(Currency, AccountKind, i128)>,
    accounts: u64,
    holds: u64,
    sealed: u128,
    next_chunk: u64,
    digest: u128,
}

const HEADER: &[u8] = b"f";

/// Table pages of accounts per image page: about 40 KiB, and at most 200 KiB. Smaller pages cost
/// sled 50 % more.
const PAGE_ACCOUNT_PAGES: usize = 16;

/// Table pages of early keys' minutes per image page: about 40 KiB.
const PAGE_MINUTE_PAGES: usize = 64;

const PAGE_MESSAGES: usize = 128;

/// Overdraft limits in one page: about 24 KiB.
const PAGE_LIMITS: usize = 1_024;

/// The state of the lending caps is one value, cut into pages of this size.
const PAGE_LENDING_BYTES: usize = 256 << 10;

/// Orders in one page: at most 768 KiB.
const PAGE_ORDERS: usize = 32;

/// Directory rows in one page: at most about 200 KiB.
const PAGE_ROWS: usize = 64;

/// Caps the preallocation for accounts, because their stored count is not yet verified.
const ROOM_MAX: u64 = 1 << 26;

/// The ledger at one log index.
#[derive(Debug)]
pub struct Image {
    facts: ImageHeader,
    accounts: Vec<Arc<Page<StoredAccount>>>,
    holds: Vec<Arc<Page<Hold>>>,
    early_minutes: Vec<Arc<Page<Minute>>>,
    live_index: Vec<Arc<Page<LiveEntry>>>,
    migration: Migration,
    limits: Limits,
    lending: Vec<u8>,
    keys: KeysImage,
    orders: Vec<Arc<Page<StoredOrder>>>,
    dormant_orders: u64,
    deadlines: Deadlines,
    mailbox: Mailbox,
    sent: Vec<Arc<Page<SentOrder>>>,
    bucket_freezes: Arc<BTreeMap<(AccountId, TenantId), FreezeScope>>,
    channels: Vec<(u16, Channel)>,
    pending: Vec<(TransferId, Pending)>,
    transactions: Transactions,
    cuts: Cuts,
    chain: Chain,
    dormant_debt: Totals,
    unindexed: Vec<(PostingKey, Unindexed)>,
    backfill: Option<Backfill>,
    directory: Arc<Directory>,
    history: History,
}

impl Ledger {
    /// Takes an image. Later history goes into a new chunk.
    pub fn freeze(&mut self) -> Image {
        let digest = self.digest();
        let history = self.freeze_history();
        let totals = self.totals.iter().map(|((currency, kind), sum)| (*currency, *kind, *sum));
        let count = |len: usize| u64::try_from(len).expect("a length fits");
        let facts = ImageHeader {
            shard: self.books.shard,
            shards: self.books.shards.count(),
            index: self.index,
            now: self.now,
            retention: self.retention.clone(),
            totals: totals.collect(),
            accounts: count(self.accounts.len()),
            holds: count(self.holds.len()),
            sealed: self.sealed.wrapping_add(history.digest()),
            next_chunk: self.recent.open_number(),
            digest,
        };
        Image {
            facts,
            accounts: self.accounts.image(),
            holds: self.holds.image(),
            early_minutes: self.early_keys.image(),
            live_index: self.live_index.image(),
            migration: self.migration.clone(),
            limits: self.limits.clone(),
            lending: self.lending.stored(),
            keys: self.keys.image(),
            orders: self.orders.image(),
            dormant_orders: self.dormant_orders,
            deadlines: self.deadlines.clone(),
            mailbox: self.mailbox.clone(),
            sent: self.sent.image(),
            bucket_freezes: Arc::clone(&self.bucket_freezes),
            channels: self
                .channels
                .peers()
                .map(|(peer, channel)| (peer, channel.clone()))
                .collect(),
            pending: self.channels.all_pending(),
            transactions: self.transactions.clone(),
            cuts: self.cuts.clone(),
            chain: self.chain.clone(),
            dormant_debt: self.dormant_debt.clone(),
            unindexed: self.unindexed.clone().into_iter().collect(),
            backfill: self.backfill.clone(),
            directory: Arc::clone(&self.directory),
            history,
        }
    }
}

impl Image {
    /// The log index at which it was taken.
    #[must_use]
    pub const fn index(&self) -> u64 {
        self.facts.index
    }

    /// The records for its volume.
    #[must_use]
    pub const fn history(&self) -> &History {
        &self.history
    }

    /// Moves the history out of the image. Afterwards only the image's pages are usable.
    pub fn take_history(&mut self) -> History {
        self.history.take()
    }

    /// The number of records in the generation.
    #[must_use]
    pub const fn records(&self) -> u64 {
        self.facts.accounts.saturating_add(self.facts.holds).saturating_add(1)
    }

    /// The feature level at which it was taken. A release that does not know that level must not
    /// read its pages.
    #[must_use]
    pub fn level(&self) -> u32 {
        self.directory.level()
    }

    /// The digest of the whole ledger, including the records in volumes.
    #[must_use]
    pub const fn digest(&self) -> u128 {
        self.facts.digest
    }

    #[must_use]
    pub const fn cut_off(&self) -> Time {
        self.facts.retention.cut_off()
    }

    /// The digest of the records in earlier volumes, which are in neither its generation nor its
    /// history.
    #[must_use]
    pub fn sealed_before(&self) -> u128 {
        self.facts.sealed.wrapping_sub(self.history.digest())
    }

    #[must_use]
    pub const fn now(&self) -> Time {
        self.facts.now
    }

    /// The pages of the generation, in key order.
    pub fn pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        account_pages(self.accounts.clone()).chain(self.other_pages())
    }

    /// Like [`Self::pages`], but releases the account pages as they are read, so that the ledger
    /// can write to them directly again. The pages cannot be read a second time.
    pub fn take_pages(&mut self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        account_pages(std::mem::take(&mut self.accounts)).chain(self.other_pages())
    }

    fn other_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let holds = (0_u32..).zip(&self.holds).map(|(number, page)| {
            let rows: Vec<Hold> = page.iter().flatten().copied().collect();
            (page_name(b'h', number), page_bytes(&rows))
        });
        let facts = std::iter::once_with(|| (HEADER.to_vec(), page_bytes(&self.facts)));
        let waiting = (0_u32..)
            .zip(self.pending.chunks(PAGE_MESSAGES))
            .map(|(number, waiting)| (page_name(b'w', number), page_bytes(&waiting.to_vec())));
        let unindexed = (0_u32..)
            .zip(self.unindexed.chunks(PAGE_MESSAGES))
            .map(|(number, postings)| (page_name(b'u', number), page_bytes(&postings)));
        let lending = (0_u32..)
            .zip(self.lending.chunks(PAGE_LENDING_BYTES))
            .map(|(number, bytes)| (page_name(b'g', number), page_bytes(&bytes)));
        let cuts = Some(&self.cuts).filter(|cuts| !cuts.is_empty());
        let cuts = cuts.map(|cuts| (page_name(b'k', 0), page_bytes(cuts)));
        let debt = Some(&self.dormant_debt).filter(|debt| !debt.is_empty());
        self.channel_pages()
            .chain(self.directory_pages())
            .chain((!self.chain.is_empty()).then(|| (page_name(b'e', 0), page_bytes(&self.chain))))
            .chain(facts)
            .chain(lending)
            .chain(holds)
            .chain(self.early_key_pages())
            .chain(self.backfill.iter().map(|backfill| (page_name(b'j', 0), page_bytes(backfill))))
            .chain(cuts)
            .chain(self.list_pages())
            .chain(self.freeze_pages())
            .chain(self.order_pages())
            .chain(self.key_pages())
            .chain(self.mailbox_pages())
            .chain(self.sent_pages())
            .chain(unindexed)
            .chain(self.limit_pages())
            .chain(self.transaction_pages())
            .chain(waiting)
            .chain(debt.map(|debt| (page_name(b'x', 0), page_bytes(debt))))
            .chain(self.dormancy_pages())
    }

    /// The number of dormant orders, then their deadlines.
    fn dormancy_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let count = Some(self.dormant_orders).filter(|count| *count > 0);
        let mut periods = self.deadlines.periods();
        let deadlines = (0_u32..).map_while(move |number| {
            let page: Vec<_> = periods.by_ref().take(PAGE_ROWS).collect();
            (!page.is_empty()).then(|| (page_name(b'z', number), page_bytes(&page)))
        });
        count.map(|count| (page_name(b'y', 0), page_bytes(&count))).into_iter().chain(deadlines)
    }

    fn early_key_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        (0_u32..).zip(self.early_minutes.chunks(PAGE_MINUTE_PAGES)).map(|(number, pages)| {
            let minutes: Vec<&Minute> = pages.iter().flat_map(|it| it.iter().flatten()).collect();
            (page_name(b'i', number), page_bytes(&minutes))
        })
    }

    fn key_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let pages = (0_u32..).zip(self.keys.pages());
        pages.map(|(number, page)| (page_name(b'p', number), page_bytes(&page)))
    }

    fn transaction_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let pages = (0_u32..).zip(self.transactions.pages());
        pages.map(|(number, page)| (page_name(b't', number), page_bytes(&page)))
    }

    fn mailbox_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let mut messages = self.mailbox.0.iter();
        (0_u32..).map_while(move |number| {
            let page: Vec<_> = messages.by_ref().take(PAGE_MESSAGES).collect();
            (!page.is_empty()).then(|| (page_name(b'q', number), page_bytes(&page)))
        })
    }

    fn limit_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let mut limits = self.limits.iter();
        (0_u32..).map_while(move |number| {
            let page: Vec<_> = limits.by_ref().take(PAGE_LIMITS).collect();
            (!page.is_empty()).then(|| (page_name(b'v', number), page_bytes(&page)))
        })
    }

    fn freeze_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let mut freezes = self.bucket_freezes.iter();
        (0_u32..).map_while(move |number| {
            let page: Vec<_> = freezes.by_ref().take(PAGE_MESSAGES).collect();
            (!page.is_empty()).then(|| (page_name(b'm', number), page_bytes(&page)))
        })
    }

    /// Orders can have long bodies, so their pages have fewer rows.
    fn order_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let orders = self.orders.iter().flat_map(|page| page.iter().flatten());
        let mut orders = orders.map(|kept| &kept.order);
        let pages = std::iter::from_fn(move || {
            let page: Vec<&Order> = orders.by_ref().take(PAGE_ORDERS).collect();
            (!page.is_empty()).then(|| page_bytes(&page))
        });
        (0_u32..).zip(pages).map(|(number, page)| (page_name(b'o', number), page))
    }

    fn sent_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        (0_u32..).zip(&self.sent).filter_map(|(number, page)| {
            let rows: Vec<SentOrder> = page.iter().flatten().copied().collect();
            (!rows.is_empty()).then(|| (page_name(b's', number), page_bytes(&rows)))
        })
    }

    /// The head and then the rows. An empty directory has no pages.
    fn directory_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let known = Some(&self.directory).filter(|directory| !directory.is_empty());
        known.into_iter().flat_map(|directory| {
            let head = (page_name(b'd', 0), page_bytes(directory.head()));
            let rows: Vec<Row> = directory.rows().collect();
            let pages: Vec<_> = (1_u32..)
                .zip(rows.chunks(PAGE_ROWS))
                .map(|(number, rows)| (page_name(b'd', number), page_bytes(&rows.to_vec())))
                .collect();
            std::iter::once(head).chain(pages)
        })
    }

    /// For each channel, its cursors and then its messages.
    fn channel_pages(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        self.channels.iter().flat_map(|(peer, channel)| {
            let cursors = (channel_name(*peer, 0), page_bytes(&channel.cursors()));
            let messages: Vec<&Message> = channel.kept().iter().collect();
            let pages: Vec<_> = (1_u32..)
                .zip(messages.chunks(PAGE_MESSAGES))
                .map(|(number, messages)| (channel_name(*peer, number), page_bytes(&messages)))
                .collect();
            std::iter::once(cursors).chain(pages)
        })
    }
}

fn account_pages(pages: Vec<Arc<Page<StoredAccount>>>) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    let mut pages = pages.into_iter();
    let written = std::iter::from_fn(move || {
        let some: Vec<_> = pages.by_ref().take(PAGE_ACCOUNT_PAGES).collect();
        let stored = some.iter().flat_map(|page| page.iter().flatten());
        (!some.is_empty()).then(|| accounts::write(stored.map(|stored| &stored.account)))
    });
    (0_u32..).zip(written).map(|(number, page)| (page_name(b'a', number), page))
}

fn page_name(kind: u8, number: u32) -> Vec<u8> {
    let mut name = vec![kind];
    name.extend_from_slice(&number.to_be_bytes());
    name
}

fn channel_name(peer: u16, number: u32) -> Vec<u8> {
    let mut name = vec![b'c'];
    name.extend_from_slice(&peer.to_be_bytes());
    name.extend_from_slice(&number.to_be_bytes());
    name
}

/// Each page is stored separately, so it starts with a version byte.
fn page_bytes(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(16 << 10);
    bytes.push(codec::FORMAT);
    codec::put_cold(content, &mut bytes);
    bytes
}

fn read_page<T: Decode<()>>(value: &[u8]) -> Result<T, Corrupt> {
    let (version, content) =
        value.split_first().ok_or_else(|| Corrupt::new("page", "it is empty"))?;
    if *version != codec::FORMAT {
        return Err(Corrupt::new("page", format!("it is of format {version}")));
    }
    codec::get_cold(content).map_err(|error| Corrupt::new("page", error.to_string()))
}

/// A decoded page of an image. Decoding does not need the ledger that is being restored.
#[derive(Debug)]
pub struct ImagePage(Content);

#[derive(Debug)]
enum Content {
    /// Nearly all of a large image.
    Accounts(Vec<StoredAccount>),
    Other {
        name: Vec<u8>,
        value: Vec<u8>,
    },
}

impl ImagePage {
    /// The cluster's shard count, if this is the page that records it.
    #[must_use]
    pub fn shard_count(name: &[u8], value: &[u8]) -> Option<u16> {
        (name == HEADER).then(|| read_page::<ImageHeader>(value).ok())?.map(|facts| facts.shards)
    }

    pub fn read(name: &[u8], value: &[u8]) -> Result<Self, Corrupt> {
        if name.first() != Some(&b'a') {
            return Ok(Self(Content::Other { name: name.to_vec(), value: value.to_vec() }));
        }
        let stored = accounts::read(value)?.into_iter().map(|account| {
            let part = hash::word(&account);
            StoredAccount { account, last_line: LinePlace::NOWHERE, part }
        });
        Ok(Self(Content::Accounts(stored.collect())))
    }
}

/// Rebuilds a ledger from a generation's pages.
#[derive(Debug)]
pub struct Restore {
    ledger: Ledger,
    facts: Option<ImageHeader>,
    cursors: BTreeMap<u16, Cursors>,
    messages: BTreeMap<(u16, u32), Vec<Message>>,
    /// By page key.
    mailbox: BTreeMap<Vec<u8>, Vec<OrderMessage>>,
    directory_head: Head,
    lending: Vec<u8>,
}

impl Restore {
    #[must_use]
    pub fn new(books: Books) -> Self {
        Self {
            ledger: Ledger::new(books),
            facts: None,
            cursors: BTreeMap::new(),
            messages: BTreeMap::new(),
            mailbox: BTreeMap::new(),
            directory_head: Head::default(),
            lending: Vec::new(),
        }
    }

    /// Preallocates the account index for [`Image::records`]. Growing it instead would double the
    /// time and the memory.
    #[must_use]
    pub fn with_room(books: Books, records: u64) -> Self {
        let mut restore = Self::new(books);
        let records = usize::try_from(records.min(ROOM_MAX)).unwrap_or_default();
        restore.ledger.accounts = Table::with_room(records);
        restore
    }

    /// Decodes a page and adds it.
    pub fn page(&mut self, name: &[u8], value: &[u8]) -> Result<(), Corrupt> {
        self.take(ImagePage::read(name, value)?)
    }

    /// Adds a decoded page. Pages must come in the order in which they were written.
    pub fn take(&mut self, page: ImagePage) -> Result<(), Corrupt> {
        match page.0 {
            // The final digest check detects a duplicate account.
            Content::Accounts(accounts) => {
                let parts = accounts.iter().map(|stored| u128::from(stored.part));
                self.ledger.accounts_digest =
                    parts.fold(self.ledger.accounts_digest, u128::wrapping_add);
                let first =
                    u32::try_from(self.ledger.accounts.len()).expect("a table has fewer rows");
                self.ledger
                    .account_index
                    .extend(first, accounts.iter().map(|stored| &stored.account));
                self.ledger.accounts.append(accounts);
                Ok(())
            }
            Content::Other { name, value } => self.other_page(&name, &value),
        }
    }

    fn other_page(&mut self, name: &[u8], value: &[u8]) -> Result<(), Corrupt> {
        match name.first() {
            Some(b'h') => {
                for hold in read_page::<Vec<Hold>>(value)? {
                    if hold.state != crate::accounts::hold::HoldState::Active {
                        return Err(Corrupt::new("hold", "it has ended"));
                    }
                    self.ledger.accounts_digest =
                        self.ledger.accounts_digest.wrapping_add(hash::part(&hold));
                    self.ledger.holds.put(hold);
                }
            }
            Some(b'o') => {
                for order in read_page::<Vec<Order>>(value)? {
                    if order.ended_at.is_some() {
                        return Err(Corrupt::new("order", "it has ended"));
                    }
                    self.ledger.orders.put(order);
                }
            }
            Some(b's') => {
                for sent_order in read_page::<Vec<SentOrder>>(value)? {
                    self.ledger.sent.put(sent_order);
                }
            }
            Some(b'm') => {
                let freezes: Vec<((AccountId, TenantId), FreezeScope)> = read_page(value)?;
                Arc::make_mut(&mut self.ledger.bucket_freezes).extend(freezes);
            }
            Some(b'v') => {
                for (account, limit) in read_page::<Vec<_>>(value)? {
                    self.ledger.limits.put(account, limit);
                }
            }
            Some(b'i') => {
                for minute in read_page::<Vec<Minute>>(value)? {
                    self.ledger.early_keys.add_minute(minute);
                }
            }
            Some(b'g') => self.lending.extend(read_page::<Vec<u8>>(value)?),
            Some(b'u') => self.ledger.unindexed.extend(read_page::<Vec<(PostingKey, _)>>(value)?),
            Some(b'p') => self.ledger.keys.restore(read_page(value)?),
            Some(b't') => self.ledger.transactions.restore(read_page(value)?),
            Some(b'y') => self.ledger.dormant_orders = read_page(value)?,
            Some(b'z') => {
                for (start, stack) in read_page::<Vec<_>>(value)? {
                    self.ledger.deadlines.put(start, stack);
                }
            }
            Some(b'x') => self.ledger.dormant_debt = read_page(value)?,
            Some(b'q') => {
                self.mailbox.insert(name.to_vec(), read_page(value)?);
            }
            Some(b'c') => self.channel_page(name, value)?,
            Some(b'w') => {
                for (transfer, pending) in read_page::<Vec<(TransferId, Pending)>>(value)? {
                    if !self.ledger.channels.all_wait_before(&transfer) {
                        return Err(Corrupt::new("waiting requests", "they are out of order"));
                    }
                    self.ledger.keep_pending(transfer, pending);
                }
            }
            Some(b'd') => self.directory_page(name, value)?,
            Some(b'j') => self.ledger.backfill = Some(read_page(value)?),
            Some(b'l') => self.list_page(value)?,
            Some(b'e') => self.ledger.chain = read_page(value)?,
            Some(b'k') => self.ledger.cuts = read_page(value)?,
            Some(b'f') => self.facts = Some(read_page(value)?),
            Some(_) | None => return Err(Corrupt::new("page", "its key is of an unknown kind")),
        }
        Ok(())
    }

    fn directory_page(&mut self, name: &[u8], value: &[u8]) -> Result<(), Corrupt> {
        if name == page_name(b'd', 0) {
            self.directory_head = read_page(value)?;
            return Ok(());
        }
        let directory = Arc::make_mut(&mut self.ledger.directory);
        for (name, version, record) in read_page::<Vec<Row>>(value)? {
            directory.take(name, version, record);
        }
        Ok(())
    }

    fn channel_page(&mut self, name: &[u8], value: &[u8]) -> Result<(), Corrupt> {
        let corrupt = || Corrupt::new("page", "its key is not a channel key");
        let (peer, number) = name
            .get(1..)
            .and_then(|rest| rest.split_first_chunk::<2>())
            .and_then(|(peer, number)| Some((*peer, <[u8; 4]>::try_from(number).ok()?)))
            .ok_or_else(corrupt)?;
        let (peer, number) = (u16::from_be_bytes(peer), u32::from_be_bytes(number));
        if number == 0 {
            self.cursors.insert(peer, read_page(value)?);
        } else {
            self.messages.insert((peer, number), read_page(value)?);
        }
        Ok(())
    }

    /// Returns the ledger after all pages were added.
    ///
    /// # Errors
    /// If pages are missing, belong to another shard, or do not match the stored digest.
    pub fn finish(self) -> Result<Ledger, Corrupt> {
        let Self { mut ledger, facts, cursors, messages, mailbox, directory_head, lending } = self;
        if !lending.is_empty() {
            ledger.lending = codec::get_cold(&lending)
                .map_err(|error| Corrupt::new("lending caps", error.to_string()))?;
        }
        ledger.mailbox = Mailbox(mailbox.into_values().flatten().collect());
        Arc::make_mut(&mut ledger.directory).restore_head(directory_head);
        for (peer, cursors) in cursors {
            let pages = messages.range((peer, 0)..=(peer, u32::MAX));
            let sent = pages.flat_map(|(_, page)| page.iter().cloned()).collect();
            ledger.channels.put(peer, Channel::restored(cursors, sent));
        }
        let facts =
            facts.ok_or_else(|| Corrupt::new("generation", "the header page is missing"))?;
        let shards = Shards::new(facts.shards).ok_or_else(|| Corrupt::new("facts", "no shards"))?;
        if ledger.books != (Books { shard: facts.shard, shards }) {
            return Err(Corrupt::new("generation", "it belongs to another shard"));
        }
        let count = |len: usize| u64::try_from(len).expect("a length fits");
        if count(ledger.accounts.len()) != facts.accounts
            || count(ledger.holds.len()) != facts.holds
        {
            return Err(Corrupt::new("generation", "records are missing, or there are too many"));
        }
        ledger.index = facts.index;
        ledger.now = facts.now;
        ledger.retention = facts.retention;
        ledger.sealed = facts.sealed;
        ledger.recent.begin_at(facts.next_chunk);
        for (currency, kind, sum) in facts.totals {
            ledger.totals.insert((currency, kind), sum);
        }
        if ledger.digest() != facts.digest {
            return Err(Corrupt::new("generation", "its records do not add up to its digest"));
        }
        ledger.audit().map_err(|violation| Corrupt::new("generation", violation.to_string()))?;
        Ok(ledger)
    }
}
