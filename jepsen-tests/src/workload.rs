//! Generates the callers' mix of calls from the seed.
//!
//! An account's name gives its role:
//!
//! | Prefix | Role |
//! | --- | --- |
//! | `a` | Transfers |
//! | `hot` | The one account that all pay |
//! | `h` | Holds |
//! | `f` | Freezes |
//! | `e` | Envelopes |
//! | `o` | Offers |
//! | `p`, `m` | Payers and merchants of charges |
//! | `l`, `s` | Customers with limits, and their shops |
//! | `b`, `u` | Borrowers, and their shops |
//! | `r` | Card repayments |
//! | `c` | Customers with bound cards |
//! | `q`, `t` | Customers with payment codes, and their merchants |
//! | `g` | Customers with passwords |
//! | `k` | Customers with device keys |
//! | `d`, `v`, `w`, `x`, `z` | The traders of [`transactions`] |
//!
//! Money circulates: the hot account pays back, and accounts with holds also receive. Otherwise a
//! long run would end with only rejections.

mod charges;
mod codes;
pub(crate) mod credit;
pub(crate) mod limits;
mod offers;
pub(crate) mod payroll;
mod repayments;
pub(crate) mod transactions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::str::FromStr;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::history::{Call, End, Meta};
use charges::{Charges, Kind as OfCharge, MERCHANTS, PAYERS};
use codes::{Codes, SHOWING, SHOWING_OPENING, TILLS};
use limits::{Kind as OfLimit, Payers};
use offers::{Kind as OfOffer, OFFERING, Offers};
pub(crate) use repayments::card_holders;
use repayments::{Kind as OfRepayment, REPAYERS, REPAYERS_OPENING, Repayments};
use transactions::{Kind as OfTransaction, Transactions};

/// Wallets for transfers.
const BANK: u64 = 12;
/// Wallets that place holds.
const HOLDING: u64 = 4;
/// Wallets that are frozen.
const FREEZING: u64 = 2;
/// Wallets that send and claim envelopes.
const SHARING: u64 = 24;
pub(crate) const OPENING: i64 = 10_000;
/// The largest transfer. It sometimes exceeds the payer's balance.
const AMOUNT_MAX: i64 = 3_000;
/// The number of keys that are retried repeatedly.
const STORM_KEYS: usize = 24;
/// One retry in this many has a changed body.
const CHANGED_ONE_IN: u32 = 10;
/// Holds that may still be posted or voided.
const HOLDS_OPEN: usize = 64;
/// The maximum shares of a usual envelope, which gets about twice as many claims. A few envelopes
/// have a share for every wallet.
const SHARES_MAX: u32 = 6;
/// The maximum mean share.
const SHARE_MAX: i64 = 200;
/// Envelopes that are claimed at the same time.
const RACED_FOR: usize = 3;
/// Maximum envelopes that are not known to be empty. Beyond that, claims replace new envelopes.
const ENVELOPES_OPEN: usize = 64;

/// The minimum and maximum lifetime of a short-lived envelope.
pub(crate) const BRIEF_MS: (u64, u64) = (50, 2_000);
/// Maximum customers with a password, limited because every `read-all` includes them.
const GUARDED_MAX: u64 = 512;

/// The prefix of the customers with a device key, and the pause after each one's turn.
pub(crate) const SIGNER: char = 'k';
pub(crate) const SIGNER_EVERY: Duration = Duration::from_secs(2);

/// A mix of calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Workload {
    /// W1: transfers among wallets of all shards, and `read-all`.
    Bank,
    /// W2: repeated keys on all gateways, some with a changed body.
    Storm,
    /// W3: red envelopes with twice as many claims as shares, some of them repeated.
    Envelopes,
    /// W4: holds that are posted, voided, and expire.
    Holds,
    /// W5: reads of single accounts.
    Reads,
    /// W6: statements.
    Statements,
    /// W8: payments to one hot account.
    Hot,
    /// W9: freezes and leader transfers.
    Admin,
    /// W10: charges with racing payments and refunds.
    Charges,
    /// W11: card repayments at a faulty bank.
    Repayments,
    /// W12: offers that are accepted and returned at the same time.
    Offers,
    /// W13: payments that race for what is left of a few customers' limits.
    Limits,
    /// W14: top-ups, withdrawals and repayments from card to card, at the same bank.
    Cards,
    /// W15: payment codes that several merchants collect at once.
    Codes,
    /// W16: payments that race for one password check, and concurrent wrong guesses.
    Passwords,
    /// W17: payrolls, each sent through both gateways at once.
    Payroll,
    /// W18: purchases that race for the rest of a credit limit.
    Credit,
    /// W19: transactions in two currencies, which race with each other, with freezes and with closes.
    Transactions,
    /// W20: transfers and reads in batches, and in the frames of a session.
    Batches,
    /// W21: envelopes with cached views, and claims after their end.
    Views,
    /// W22: signed payments that race with the revocation of their device key.
    Devices,
    /// W23: consumers of the divided feed, which resume and regroup.
    Feed,
    /// W24: statements and retries that reach into history while it is archived.
    Archive,
    /// W25: payments to merchants, who are settled during the final reads.
    Midnight,
}

/// All workloads by their name on the command line.
pub(crate) const WORKLOADS: &[(&str, Workload)] = &[
    ("w1", Workload::Bank),
    ("w2", Workload::Storm),
    ("w3", Workload::Envelopes),
    ("w4", Workload::Holds),
    ("w5", Workload::Reads),
    ("w6", Workload::Statements),
    ("w8", Workload::Hot),
    ("w9", Workload::Admin),
    ("w10", Workload::Charges),
    ("w11", Workload::Repayments),
    ("w12", Workload::Offers),
    ("w13", Workload::Limits),
    ("w14", Workload::Cards),
    ("w15", Workload::Codes),
    ("w16", Workload::Passwords),
    ("w17", Workload::Payroll),
    ("w18", Workload::Credit),
    ("w19", Workload::Transactions),
    ("w20", Workload::Batches),
    ("w21", Workload::Views),
    ("w22", Workload::Devices),
    ("w23", Workload::Feed),
    ("w24", Workload::Archive),
    ("w25", Workload::Midnight),
];

/// Other names of workloads.
const ALIASES: &[(&str, &str)] = &[
    ("transactions", "w19"),
    ("batches", "w20"),
    ("views", "w21"),
    ("devices", "w22"),
    ("feed", "w23"),
    ("archive", "w24"),
    ("midnight", "w25"),
];

impl FromStr for Workload {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = ALIASES.iter().find(|(alias, _)| *alias == text).map_or(text, |(_, name)| name);
        let found = WORKLOADS.iter().find(|(name, _)| *name == text);
        let known = || WORKLOADS.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        found
            .map(|(_, workload)| *workload)
            .ok_or_else(|| format!("unknown workload; use one of {}", known()))
    }
}

/// One kind of call of a mix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Transfer,
    Copy,
    Hot,
    Hold,
    Post,
    Void,
    Freeze,
    Unfreeze,
    Envelope,
    Grab,
    ReadEnvelope,
    View,
    LateGrab,
    Read,
    ReadHot,
    ReadStale,
    ReadHold,
    Statement,
    Charge(OfCharge),
    Repayment(OfRepayment),
    Offer(OfOffer),
    Limit(OfLimit),
    Buy,
    ReadLine,
    Collect,
    Transaction(OfTransaction),
}

impl Workload {
    pub(crate) fn name(self) -> &'static str {
        WORKLOADS.iter().find(|(_, known)| *known == self).map_or("?", |(name, _)| name)
    }

    pub(crate) const fn has_test_clock(self) -> bool {
        matches!(self, Self::Archive | Self::Midnight)
    }

    pub(crate) const fn has_bank(self) -> bool {
        matches!(self, Self::Repayments | Self::Cards)
    }

    /// Why it cannot be combined with clock faults, if it cannot.
    pub(crate) const fn needs_true_time(self) -> Option<&'static str> {
        if self.has_bank() {
            Some("while log time is ahead of all clocks, no bank is asked again")
        } else if matches!(self, Self::Codes) {
            Some("while log time is ahead of all clocks, every payment code is expired")
        } else if matches!(self, Self::Transactions) {
            Some("while log time is ahead of all clocks, no held transaction expires")
        } else if matches!(self, Self::Devices) {
            Some("while log time is ahead of all clocks, every signature is expired")
        } else if self.has_test_clock() {
            Some("the workload moves the clock itself")
        } else {
            None
        }
    }

    const fn mix(self) -> &'static [(Kind, u32)] {
        match self {
            Self::Bank => &[(Kind::Transfer, 10)],
            Self::Storm => &[(Kind::Copy, 12)],
            Self::Envelopes => &[(Kind::Envelope, 4), (Kind::Grab, 30), (Kind::ReadEnvelope, 4)],
            Self::Holds => {
                &[(Kind::Hold, 10), (Kind::Post, 10), (Kind::Void, 9), (Kind::ReadHold, 5)]
            }
            Self::Reads => &[(Kind::Read, 12), (Kind::ReadStale, 8), (Kind::Transfer, 6)],
            Self::Statements => &[(Kind::Statement, 4), (Kind::Transfer, 6)],
            Self::Hot => &[(Kind::Hot, 10), (Kind::ReadHot, 4)],
            Self::Admin => &[(Kind::Freeze, 8), (Kind::Unfreeze, 9), (Kind::Transfer, 6)],
            Self::Charges => &[
                (Kind::Charge(OfCharge::Charge), 8),
                (Kind::Charge(OfCharge::Pay), 12),
                (Kind::Charge(OfCharge::Close), 6),
                (Kind::Charge(OfCharge::Refund), 8),
                (Kind::Charge(OfCharge::Share), 6),
                (Kind::Charge(OfCharge::ReturnShare), 6),
                (Kind::Charge(OfCharge::Settle), 6),
                (Kind::Charge(OfCharge::Read), 5),
                (Kind::Charge(OfCharge::Supply), 5),
            ],
            Self::Repayments => {
                &[(Kind::Repayment(OfRepayment::Repay), 8), (Kind::Repayment(OfRepayment::Read), 8)]
            }
            Self::Offers => &[
                (Kind::Offer(OfOffer::Offer), 12),
                (Kind::Offer(OfOffer::Accept), 12),
                (Kind::Offer(OfOffer::Return), 10),
                (Kind::Offer(OfOffer::Read), 6),
            ],
            Self::Limits => &[(Kind::Limit(OfLimit::Spend), 16), (Kind::Limit(OfLimit::Read), 4)],
            Self::Cards => {
                &[(Kind::Repayment(OfRepayment::Move), 8), (Kind::Repayment(OfRepayment::Read), 6)]
            }
            Self::Codes | Self::Midnight => &[(Kind::Collect, 16)],
            Self::Views => {
                &[(Kind::Envelope, 4), (Kind::Grab, 16), (Kind::View, 12), (Kind::LateGrab, 8)]
            }
            Self::Archive => &[(Kind::Statement, 4), (Kind::Copy, 6)],
            Self::Credit => &[(Kind::Buy, 16), (Kind::ReadLine, 8)],
            Self::Transactions => &[
                (Kind::Transaction(OfTransaction::Create), 16),
                (Kind::Transaction(OfTransaction::Post), 10),
                (Kind::Transaction(OfTransaction::Void), 10),
                (Kind::Transaction(OfTransaction::Reverse), 8),
            ],
            // Their races are staged separately from the mix.
            Self::Passwords | Self::Payroll | Self::Batches | Self::Devices | Self::Feed => {
                &[(Kind::Transfer, 4)]
            }
        }
    }
}

#[derive(Clone, Debug)]
struct Placed {
    id: String,
    left: i64,
}

pub(crate) struct Generator {
    rng: StdRng,
    mix: Vec<(Kind, u32)>,
    storm: VecDeque<Call>,
    placed: VecDeque<Placed>,
    /// Envelopes that may have shares left, oldest first.
    envelopes: VecDeque<String>,
    /// The envelopes that ended last.
    ended: VecDeque<String>,
    charges: Charges,
    repayments: Repayments,
    offers: Offers,
    payers: Payers,
    borrowers: Payers,
    codes: Codes,
    transactions: Transactions,
    drawn: u64,
}

impl Generator {
    pub(crate) fn new(workloads: &[Workload], seed: u64) -> Self {
        let mix = workloads.iter().flat_map(|workload| workload.mix().iter().copied()).collect();
        let rng = StdRng::seed_from_u64(seed);
        let (storm, placed, envelopes, charges, repayments, offers, payers, codes) =
            Default::default();
        Self {
            rng,
            mix,
            storm,
            placed,
            envelopes,
            charges,
            repayments,
            offers,
            payers,
            codes,
            borrowers: Payers::default(),
            transactions: Transactions::default(),
            ended: VecDeque::new(),
            drawn: 0,
        }
    }

    /// Adds the run's customers and borrowers.
    pub(crate) fn with_payers(mut self, meta: &Meta) -> Self {
        self.payers = Payers::of(&meta.limits);
        self.borrowers = Payers::of(&meta.credit_limits);
        self
    }

    /// Draws a kind of call by its weight.
    fn kind(&mut self) -> Kind {
        let all = self.mix.iter().map(|(_, weight)| *weight).fold(0, u32::saturating_add);
        let mut at = self.rng.random_range(0..all.max(1));
        let mut kind = Kind::Transfer;
        for (known, weight) in &self.mix {
            kind = *known;
            if at < *weight {
                break;
            }
            at = at.saturating_sub(*weight);
        }
        kind
    }

    pub(crate) fn next(&mut self) -> Call {
        match self.kind() {
            Kind::Transfer => self.transfer(),
            Kind::Copy => self.copy(),
            Kind::Hot => self.hot(),
            Kind::Hold => self.hold(),
            Kind::Post => self.post(),
            Kind::Void => self.void(),
            Kind::Freeze => Call::Freeze { id: self.id("k"), account: self.one_of("f", FREEZING) },
            Kind::Unfreeze => {
                Call::Unfreeze { id: self.id("k"), account: self.one_of("f", FREEZING) }
            }
            Kind::Envelope if self.envelopes.len() < ENVELOPES_OPEN => self.envelope(),
            Kind::Envelope | Kind::Grab => self.grab(),
            Kind::ReadEnvelope => match self.any_envelope() {
                Some(env) => Call::ReadEnvelope { env },
                None => self.envelope(),
            },
            Kind::View | Kind::LateGrab if self.ended.is_empty() => self.grab(),
            Kind::View => {
                let open = self.any_envelope().filter(|_| self.rng.random());
                Call::ViewEnvelope { env: open.unwrap_or_else(|| self.ended_envelope()) }
            }
            Kind::LateGrab => Call::Grab {
                id: self.id("g"),
                env: self.ended_envelope(),
                user: self.one_of("e", SHARING),
            },
            Kind::Read => Call::Read { account: self.wallet() },
            Kind::ReadHot => Call::Read { account: "hot".to_owned() },
            Kind::ReadStale => Call::ReadStale { account: self.wallet() },
            Kind::ReadHold => match self.any_hold() {
                Some(Placed { id: hold, .. }) => Call::ReadHold { hold },
                None => self.hold(),
            },
            Kind::Statement => Call::Statement { account: self.wallet() },
            Kind::Charge(kind) => {
                let id = self.id("c");
                self.charges.next(kind, id, &mut self.rng)
            }
            Kind::Repayment(kind) => {
                let id = self.id("r");
                self.repayments.next(kind, id, &mut self.rng)
            }
            Kind::Offer(kind) => {
                let id = self.id("o");
                self.offers.next(kind, id, &mut self.rng)
            }
            Kind::Limit(kind) => {
                let id = self.id("l");
                self.payers.next(kind, id, &mut self.rng)
            }
            Kind::Buy => credit::buy(self.id("b"), &self.borrowers, &mut self.rng),
            Kind::ReadLine => Call::ReadLine { borrower: self.borrowers.racing(&mut self.rng) },
            Kind::Collect => {
                let id = self.id("q");
                self.codes.next(id, &mut self.rng)
            }
            Kind::Transaction(kind) => {
                let id = self.id("x");
                self.transactions.next(kind, id, &mut self.rng)
            }
        }
    }

    /// A random pause between one caller's calls, such that all callers together make `rate` calls
    /// per second.
    pub(crate) fn pause_ms(&mut self, callers: u64, rate: u64) -> u64 {
        let mean = callers.saturating_mul(1_000).checked_div(rate).unwrap_or(0);
        self.rng.random_range(0..=mean.saturating_mul(2))
    }

    /// Records a call's result, on which later calls may build.
    pub(crate) fn learn(&mut self, call: &Call, end: &End) {
        if let (Call::Hold { id, amount, .. }, End::Ok(_)) = (call, end)
            && !self.placed.iter().any(|placed| &placed.id == id)
        {
            self.placed.push_back(Placed { id: id.clone(), left: *amount });
            if self.placed.len() > HOLDS_OPEN {
                self.placed.pop_front();
            }
        }
        if let (Call::Envelope { id, .. }, End::Ok(_)) = (call, end)
            && !self.envelopes.contains(id)
        {
            self.envelopes.push_back(id.clone());
        }
        if let (Call::Grab { env, .. }, End::Fail(..)) = (call, end) {
            if self.envelopes.contains(env) {
                self.ended.push_front(env.clone());
                self.ended.truncate(ENVELOPES_OPEN);
            }
            self.envelopes.retain(|known| known != env);
        }
        self.charges.learn(call, end);
        self.repayments.learn(call, end);
        self.offers.learn(call, end);
        self.payers.learn(call, end);
        self.borrowers.learn(call, end);
        self.transactions.learn(call, end);
    }

    fn transfer(&mut self) -> Call {
        self.transfer_named("t")
    }

    /// A transfer whose key's short name has this prefix.
    pub(crate) fn transfer_named(&mut self, prefix: &str) -> Call {
        let mut from = self.wallet();
        let mut to = self.wallet();
        while to == from {
            to = self.wallet();
        }
        // Accounts with holds receive as often as they pay.
        if self.asks(Kind::Hold) && self.rng.random_ratio(1, 4) {
            let side = if self.rng.random() { &mut from } else { &mut to };
            *side = format!("h{}", self.rng.random_range(0..HOLDING));
        }
        let amount = self.rng.random_range(1..=AMOUNT_MAX);
        Call::Transfer { id: self.id(prefix), from, to, amount }
    }

    /// Repeats a recent key, sometimes with a changed body, or starts a new one.
    pub(crate) fn copy(&mut self) -> Call {
        let is_full = self.storm.len() >= STORM_KEYS;
        if !is_full || self.rng.random_ratio(1, 8) {
            let call = self.transfer();
            self.storm.push_back(call.clone());
            if is_full {
                self.storm.pop_front();
            }
            return call;
        }
        let last = self.storm.len().saturating_sub(1);
        let place = self.rng.random_range(0..=last);
        let Some(call) = self.storm.get(place).cloned() else { return self.transfer() };
        if !self.rng.random_ratio(1, CHANGED_ONE_IN) {
            return call;
        }
        let Call::Transfer { id, from, to, amount } = call else { return self.transfer() };
        if self.rng.random() {
            Call::Transfer { id, from, to, amount: amount.saturating_add(1) }
        } else {
            Call::Transfer { id, from, to: "hot".to_owned(), amount }
        }
    }

    /// Usually a payment to the hot account. One in five is from it and four times as large, so
    /// that it does not collect all the money.
    fn hot(&mut self) -> Call {
        let (wallet, hot) = (self.one_of("a", BANK), "hot".to_owned());
        let is_paid = self.rng.random_ratio(4, 5);
        let most = if is_paid { AMOUNT_MAX / 4 } else { AMOUNT_MAX };
        let (from, to) = if is_paid { (wallet, hot) } else { (hot, wallet) };
        let amount = self.rng.random_range(1..=most);
        Call::Transfer { id: self.id("t"), from, to, amount }
    }

    /// A hold in favour of a transfer wallet, or of another wallet with holds.
    fn hold(&mut self) -> Call {
        let from = self.one_of("h", HOLDING);
        let mut to = self.one_of("h", HOLDING);
        if to == from || self.rng.random() {
            to = self.one_of("a", BANK);
        }
        let amount = self.rng.random_range(1..=AMOUNT_MAX / 8);
        let ttl_ms = self.rng.random_range(500..20_000);
        Call::Hold { id: self.id("h"), from, to, amount, ttl_ms }
    }

    /// Posts part or all of a hold, and sometimes more than is left.
    fn post(&mut self) -> Call {
        let last = self.placed.len().saturating_sub(1);
        let place = self.rng.random_range(0..=last);
        let Some(Placed { id: hold, left }) = self.placed.get(place).cloned() else {
            return self.hold();
        };
        let most = left.saturating_add(left / 10).max(1);
        let amount = self.rng.random_range(1..=most);
        let release = self.rng.random_ratio(1, 3);
        if release || amount >= left {
            self.placed.remove(place);
        } else if let Some(placed) = self.placed.get_mut(place) {
            placed.left = left.saturating_sub(amount);
        }
        Call::Post { id: self.id("p"), hold, amount, release }
    }

    fn void(&mut self) -> Call {
        let Some(Placed { id: hold, .. }) = self.any_hold() else { return self.hold() };
        // Usually the hold is then forgotten. Otherwise later calls on it test the rejection.
        if self.rng.random_ratio(2, 3) {
            self.placed.retain(|placed| placed.id != hold);
        }
        Call::Void { id: self.id("v"), hold }
    }

    fn envelope(&mut self) -> Call {
        let is_for_all = self.rng.random_ratio(1, 40);
        let count = self.rng.random_range(1..=SHARES_MAX);
        let count = if is_for_all { u32::try_from(SHARING).unwrap_or(count) } else { count };
        let each = self.rng.random_range(1..=SHARE_MAX);
        let total = each.saturating_mul(i64::from(count));
        let is_brief = self.rng.random_ratio(1, 4);
        let ttl_ms = is_brief.then(|| self.rng.random_range(BRIEF_MS.0..=BRIEF_MS.1));
        Call::Envelope { id: self.id("env"), from: self.one_of("e", SHARING), total, count, ttl_ms }
    }

    /// A claim by a random user, who may already have a share.
    fn grab(&mut self) -> Call {
        let Some(env) = self.any_envelope() else { return self.envelope() };
        Call::Grab { id: self.id("g"), env, user: self.one_of("e", SHARING) }
    }

    /// One of the oldest envelopes that may have shares left.
    fn any_envelope(&mut self) -> Option<String> {
        let raced_for = self.envelopes.len().clamp(1, RACED_FOR);
        let place = self.rng.random_range(0..raced_for);
        self.envelopes.get(place).cloned()
    }

    fn ended_envelope(&mut self) -> String {
        let place = self.rng.random_range(0..self.ended.len().max(1));
        self.ended.get(place).cloned().unwrap_or_default()
    }

    fn any_hold(&mut self) -> Option<Placed> {
        let last = self.placed.len().saturating_sub(1);
        let place = self.rng.random_range(0..=last);
        self.placed.get(place).cloned()
    }

    /// A transfer wallet, or occasionally one that may be frozen.
    fn wallet(&mut self) -> String {
        if self.rng.random_ratio(1, 12) && self.asks(Kind::Freeze) {
            return self.one_of("f", FREEZING);
        }
        self.one_of("a", BANK)
    }

    fn asks(&self, kind: Kind) -> bool {
        self.mix.iter().any(|(known, _)| *known == kind)
    }

    fn one_of(&mut self, part: &str, many: u64) -> String {
        format!("{part}{}", self.rng.random_range(0..many))
    }

    fn id(&mut self, kind: &str) -> String {
        self.drawn = self.drawn.saturating_add(1);
        format!("{kind}{}", self.drawn)
    }
}

/// The wallets of every run, with their opening balances.
pub(crate) fn wallets() -> BTreeMap<String, i64> {
    let parts = [("a", BANK), ("h", HOLDING), ("f", FREEZING), ("e", SHARING)];
    let parts =
        parts.into_iter().chain([("m", MERCHANTS), ("p", PAYERS), ("o", OFFERING), ("t", TILLS)]);
    let many = parts.flat_map(|(part, many)| (0..many).map(move |n| format!("{part}{n}")));
    let repayers = (0..REPAYERS).map(|n| format!("r{n}")).chain(card_holders());
    let repayers = repayers.map(|name| (name, REPAYERS_OPENING));
    let showing = (0..SHOWING).map(|n| (format!("q{n}"), SHOWING_OPENING));
    many.chain(["hot".to_owned()])
        .map(|name| (name, OPENING))
        .chain(repayers)
        .chain(showing)
        .collect()
}

/// The customers `g…` of a run: one per second, because each password can be locked only once.
/// Empty without the password workload.
pub(crate) fn guarded(workloads: &[Workload], seconds: u64) -> BTreeSet<String> {
    let count = if workloads.contains(&Workload::Passwords) { seconds.min(GUARDED_MAX) } else { 0 };
    (0..count).map(|n| format!("g{n:03}")).collect()
}

/// The customers `k…` of a run: one for each turn, because a key is revoked only once. Empty
/// without the device workload.
pub(crate) fn signers(workloads: &[Workload], seconds: u64) -> BTreeSet<String> {
    let turns = seconds.div_ceil(SIGNER_EVERY.as_secs()).min(GUARDED_MAX);
    let count = if workloads.contains(&Workload::Devices) { turns } else { 0 };
    (0..count).map(|n| format!("{SIGNER}{n:03}")).collect()
}

/// Whether `read-all` runs alongside the mix.
pub(crate) fn has_pictures(workloads: &[Workload]) -> bool {
    workloads.contains(&Workload::Bank) || workloads.contains(&Workload::Transactions)
}

/// The kinds of calls that these workloads make, by their names in the history.
pub(crate) fn kinds(workloads: &[Workload]) -> Vec<&'static str> {
    let mut kinds: Vec<&str> = workloads
        .iter()
        .flat_map(|workload| workload.mix())
        .map(|(kind, _)| match kind {
            Kind::Transfer | Kind::Copy | Kind::Hot | Kind::Charge(OfCharge::Supply) => "transfer",
            Kind::Hold => "hold",
            Kind::Post => "post",
            Kind::Void => "void",
            Kind::Freeze => "freeze",
            Kind::Unfreeze => "unfreeze",
            Kind::Envelope => "envelope",
            Kind::Grab | Kind::LateGrab => "grab",
            Kind::View => "view-envelope",
            Kind::ReadEnvelope => "read-envelope",
            Kind::Read | Kind::ReadHot => "read",
            Kind::ReadStale => "read-stale",
            Kind::ReadHold => "read-hold",
            Kind::Statement => "statement",
            Kind::Repayment(OfRepayment::Repay) => "repay",
            Kind::Repayment(OfRepayment::Move) => "move",
            Kind::Collect => "collect",
            Kind::Transaction(OfTransaction::Create) => "transaction",
            Kind::Transaction(OfTransaction::Post) => "post-transaction",
            Kind::Transaction(OfTransaction::Void) => "void-transaction",
            Kind::Transaction(OfTransaction::Reverse) => "reverse-transaction",
            Kind::Buy => "buy",
            Kind::ReadLine => "read-line",
            Kind::Repayment(OfRepayment::Read) => "read-repayment",
            Kind::Offer(OfOffer::Offer) => "offer",
            Kind::Offer(OfOffer::Accept) => "accept",
            Kind::Offer(OfOffer::Return) => "return-offer",
            Kind::Offer(OfOffer::Read) => "read-offer",
            Kind::Limit(OfLimit::Spend) => "spend",
            Kind::Limit(OfLimit::Read) => "read-customer",
            Kind::Charge(OfCharge::Charge) => "charge",
            Kind::Charge(OfCharge::Pay) => "pay",
            Kind::Charge(OfCharge::Close) => "close",
            Kind::Charge(OfCharge::Refund) => "refund",
            Kind::Charge(OfCharge::Share) => "share",
            Kind::Charge(OfCharge::ReturnShare) => "return-share",
            Kind::Charge(OfCharge::Settle) => "settle",
            Kind::Charge(OfCharge::Read) => "read-charge",
        })
        .collect();
    if has_pictures(workloads) {
        kinds.push("read-all");
    }
    kinds.sort_unstable();
    kinds.dedup();
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Answer, Done, NoEffect};

    #[test]
    fn the_same_seed_gives_the_same_calls() {
        let all: Vec<Workload> = WORKLOADS.iter().map(|(_, workload)| *workload).collect();
        let drawn = |seed| {
            let mut generator = Generator::new(&all, seed);
            let mut calls = Vec::new();
            for _ in 0..2_000 {
                let call = generator.next();
                let done = Done { transfer: "tr_0-0-0".into(), replayed: false };
                let is_late = matches!(call, Call::Grab { .. }) && calls.len() % 8 == 0;
                let late = End::Fail(NoEffect::default(), "envelope_empty".into());
                generator.learn(&call, &if is_late { late } else { End::Ok(Answer::Hold(done)) });
                calls.push(call);
            }
            calls
        };
        let calls = drawn(1);
        assert_eq!(calls, drawn(1));
        assert_ne!(calls, drawn(2));
        for kind in kinds(&all).into_iter().filter(|kind| *kind != "read-all") {
            assert!(calls.iter().any(|call| call.f() == kind), "{kind}");
        }
    }

    #[test]
    fn some_copies_are_changed_and_only_in_amount_or_payee() {
        let mut generator = Generator::new(&[Workload::Storm], 3);
        let mut first: BTreeMap<String, Call> = BTreeMap::new();
        let (mut copies, mut changed) = (0, 0);
        for _ in 0..2_000 {
            let call = generator.next();
            let Some(before) = first.get(call.id().unwrap()) else {
                first.insert(call.id().unwrap().to_owned(), call);
                continue;
            };
            copies += 1;
            changed += u32::from(*before != call);
            let payer = |call: &Call| {
                let Call::Transfer { from, .. } = call else { panic!("{call:?}") };
                from.clone()
            };
            assert_eq!(payer(before), payer(&call));
        }
        assert!((1_500..1_900).contains(&copies) && (100..250).contains(&changed), "{changed}");
    }
}
