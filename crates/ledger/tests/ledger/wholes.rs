//! Checks repeatedly that the images of whole cuts stay unchanged while the ledgers advance.

#![allow(clippy::arithmetic_side_effects, reason = "a panic is a test failure")]

use std::collections::{BTreeMap, BTreeSet};

use ledger::{
    Account, AccountId, AccountKind, Currency, Cut, CutImage, Hold, HoldState, Recount, Side,
};

use crate::world::World;

/// Small enough that every read takes several pages.
const PAGE: usize = 3;

/// An image's content, read page by page.
#[derive(Debug, PartialEq)]
pub(crate) struct Kept {
    pub(crate) accounts: Vec<Account>,
    pub(crate) holds: Vec<Hold>,
}

impl Kept {
    pub(crate) fn read(image: &CutImage) -> Self {
        let accounts = pages(|last: Option<&Account>| {
            image.accounts_after(last.map(|account| account.id), PAGE)
        });
        let holds = pages(|last: Option<&Hold>| image.holds_after(last.map(|hold| hold.id), PAGE));
        assert!(accounts.is_sorted_by(|a, b| a.id < b.id), "in order, and each once");
        assert!(holds.is_sorted_by(|a, b| a.id < b.id), "in order, and each once");
        Self { accounts, holds }
    }
}

fn pages<T>(read: impl Fn(Option<&T>) -> Vec<T>) -> Vec<T> {
    let mut all = Vec::new();
    loop {
        let page = read(all.last());
        let is_last = page.len() < PAGE;
        all.extend(page);
        if is_last {
            return all;
        }
    }
}

#[derive(Default)]
pub(crate) struct Wholes {
    begun: Vec<u64>,
    /// Each image's content when it was first read, by cut and shard.
    seen: BTreeMap<(u64, u16), Kept>,
    added_up: BTreeSet<u64>,
    /// The situations that the verified cuts covered.
    pub(crate) met: BTreeSet<&'static str>,
}

impl Wholes {
    /// Registers a cut that was alone in its batch, so its image must equal the ledger.
    pub(crate) fn begun(&mut self, cut: u64, world: &World) {
        self.begun.push(cut);
        let image = world.ledger.cut_image(cut).expect("it is the latest");
        let kept = Kept::read(&image);
        assert_eq!(kept.accounts.len(), world.ledger.accounts_len());
        for account in &kept.accounts {
            assert_eq!(Some(*account), world.ledger.account(&account.id));
        }
        for hold in &kept.holds {
            assert_eq!(Some(*hold), world.ledger.hold(&hold.id));
            assert_eq!(hold.state, HoldState::Active);
        }
        self.seen.insert((cut, world.ledger.books().shard), kept);
    }

    /// Checks that no retained image has changed.
    pub(crate) fn look(&mut self, shards: &[World]) {
        for world in shards {
            let shard = world.ledger.books().shard;
            for cut in &self.begun {
                let Some(image) = world.ledger.cut_image(*cut) else { continue };
                let now = Kept::read(&image);
                let seen = self.seen.entry((*cut, shard)).or_insert_with(|| Kept::read(&image));
                assert_eq!(*seen, now, "cut {cut} on shard {shard}");
            }
        }
    }

    /// Checks that a finished cut's accounts and channels together hold exactly the opening money.
    pub(crate) fn add_up(&mut self, cut: u64, parts: &BTreeMap<u16, Cut>, opened: i128) {
        let kept = parts
            .iter()
            .filter_map(|(shard, part)| Some((*shard, part, self.seen.get(&(cut, *shard))?)));
        let kept: Vec<_> = kept.collect();
        if kept.len() < parts.len() {
            // This is not a whole cut, or a later cut replaced one of its images.
            return;
        }
        let mut money = 0;
        for (shard, part, Kept { accounts, holds }) in kept {
            let mut recount = Recount::default();
            accounts.iter().for_each(|account| recount.account(account));
            holds.iter().for_each(|hold| recount.hold(hold));
            assert_eq!(recount.compare(shard, part), [], "cut {cut}");
            money += accounts.iter().map(customers).sum::<i128>();
            money += part.arriving.values().chain(part.returning.values()).sum::<i128>();
            check_holds(accounts, holds);
            self.met.extend((!part.arriving.is_empty()).then_some("money that had not arrived"));
            self.met.extend((!part.returning.is_empty()).then_some("money on its way back"));
            self.met.extend((!holds.is_empty()).then_some("a hold"));
        }
        assert_eq!(money, opened, "cut {cut}");
        self.added_up.insert(cut);
    }

    /// The final checks. The latest cut was verified, unless later cuts evicted its totals. A
    /// replica that never restarted has the same image, although it is read only now.
    pub(crate) fn check(&self, plain: &[World], kept: &[u64]) {
        let Some(latest) = self.begun.last() else { return };
        assert!(!kept.contains(latest) || self.added_up.contains(latest), "cut {latest}");
        for world in plain {
            let image = world.ledger.cut_image(*latest).expect("there is no later one");
            let seen = self.seen.get(&(*latest, world.ledger.books().shard));
            assert_eq!(Some(&Kept::read(&image)), seen);
        }
    }
}

/// The money that belongs to customers, including what orders hold for them.
fn customers(account: &Account) -> i128 {
    match account.kind {
        AccountKind::Wallet
        | AccountKind::Suspense
        | AccountKind::Envelope
        | AccountKind::Unclaimed
        | AccountKind::Offer
        | AccountKind::Repayment
        | AccountKind::Charge => account.posted,
        AccountKind::Opening
        | AccountKind::DueTo(_)
        | AccountKind::DueFrom(_)
        | AccountKind::BankOut(_)
        | AccountKind::Late
        | AccountKind::Fees
        | AccountKind::Customer
        | AccountKind::BankIn(_)
        | AccountKind::Reserve(_)
        | AccountKind::CreditLine
        | AccountKind::ServiceOrder
        | AccountKind::PrincipalReceivable
        | AccountKind::InterestReceivable
        | AccountKind::FeeReceivable
        | AccountKind::InterestIncome
        | AccountKind::PenaltyIncome
        | AccountKind::Expense
        | AccountKind::LenderFunding
        | AccountKind::OwnFunds
        | AccountKind::CreditClearing
        | AccountKind::Overdraft
        | AccountKind::External
        | AccountKind::Overdrawn
        | AccountKind::DistributedIncome
        | AccountKind::IncomePayable
        | AccountKind::IncomePaid
        | AccountKind::FundingReserve
        | AccountKind::Endpoint => 0,
    }
}

/// I2 and I4, account by account.
fn check_holds(accounts: &[Account], holds: &[Hold]) {
    let mut held: BTreeMap<AccountId, (u64, u32)> = BTreeMap::new();
    for hold in holds {
        let (minor, count) = held.entry(hold.debit).or_default();
        (*minor, *count) = (*minor + hold.remaining, *count + 1);
    }
    let mut books: BTreeMap<Currency, i128> = BTreeMap::new();
    for account in accounts {
        let says = held.remove(&account.id).unwrap_or_default();
        assert_eq!((account.held, account.holds), says, "{}", account.id);
        assert!(!account.kind.is_bounded() || account.posted >= i128::from(account.held));
        let signed = match account.kind.side() {
            Side::Debit => account.posted,
            Side::Credit => -account.posted,
        };
        *books.entry(account.currency).or_default() += signed;
    }
    assert!(held.is_empty(), "holds without an account: {held:?}");
    assert!(books.values().all(|balance| *balance == 0), "{books:?}");
}
