//! Adds accounts and postings up to the lines of a trial balance. Credit balances are positive.

use std::collections::{BTreeMap, HashMap};

use ledger::days::Date;
use ledger::{
    AccountId, AccountKind, Currency, OrderId, OrderKind, Sequence, Slot, Time, ValueDate,
};
use wire::convert::{Refusal, money, timestamp};
use wire::proto::v1;
use wire::trial_balance::{AccountRow, PostingRow};

use super::carried::Carried;

/// Their ids take about 450 MB.
const ACCOUNTS_MAX: usize = 5_000_000;

/// With these two limits, a response stays under 2 MiB.
const GROUPS_MAX: usize = 5_000;
const GROUP_BYTES_MAX: usize = 1 << 20;

const IN_TRANSIT: &str = "in_transit";
const BROUGHT_FORWARD: &str = "brought_forward";

/// What a line sums, in the order of the report.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Heading {
    Group(String),
    Accounts(AccountKind),
    Counterpart(&'static str),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Figures {
    accounts: u32,
    debits: i128,
    credits: i128,
    closing: i128,
}

impl Figures {
    const fn add_balance(&mut self, amount: i128) {
        self.closing = self.closing.saturating_add(amount);
    }

    const fn add_turnover(&mut self, amount: i128) {
        let side = if amount < 0 { &mut self.debits } else { &mut self.credits };
        *side = side.saturating_add(amount.saturating_abs());
    }

    const fn change(&self) -> i128 {
        self.credits.saturating_sub(self.debits)
    }

    fn netted(self) -> Self {
        let mut netted = Self { debits: 0, credits: 0, ..self };
        netted.add_turnover(self.change());
        netted
    }
}

#[derive(Clone, Copy)]
struct Member {
    line: usize,
    /// The step at which the account's balance was read.
    read_at: u64,
}

pub(crate) struct Worksheet {
    pub(super) from: ValueDate,
    /// Where the postings begin, if the earlier ones cannot be read.
    pub(super) start: Option<Sequence>,
    to: ValueDate,
    cut_time: Time,
    /// A table for each slot, because growing one large table would stall the gateway's thread.
    members: HashMap<Slot, HashMap<AccountId, Member>>,
    /// Indexes into `figures`.
    lines: BTreeMap<(Currency, Heading), usize>,
    figures: Vec<Figures>,
    accounts: usize,
    groups: usize,
    group_bytes: usize,
}

impl Worksheet {
    pub(crate) fn new(from: ValueDate, to: ValueDate, cut_time: Time) -> Self {
        let (members, lines, figures) = Default::default();
        let (start, accounts, groups, group_bytes) = Default::default();
        Self { from, start, to, cut_time, members, lines, figures, accounts, groups, group_bytes }
    }

    /// A sheet that takes no posting booked before its first day. One line stands for all of those.
    pub(crate) fn without_earlier_days(from: ValueDate, to: ValueDate, cut_time: Time) -> Self {
        let start = Sequence::start_of(Date(from.days().into()).start());
        Self { start: Some(start), ..Self::new(from, to, cut_time) }
    }

    /// What the earlier postings paid into the accounts is what the later ones do not explain.
    fn add_earlier_days(&mut self) {
        let mut sums = BTreeMap::<Currency, i128>::new();
        for ((currency, _), line) in &self.lines {
            let sum = sums.entry(*currency).or_default();
            *sum = sum.saturating_add(self.figures.get(*line).map_or(0, |it| it.closing));
        }
        for (currency, sum) in sums {
            let line = self.line(currency, Heading::Counterpart(BROUGHT_FORWARD));
            self.figures(line).add_balance(sum.saturating_neg());
        }
    }

    pub(super) fn add_account(&mut self, account: AccountRow, read_at: u64) -> Result<(), Refusal> {
        let heading = account.group.map_or(Heading::Accounts(account.kind), Heading::Group);
        let (line, was_open) =
            (self.line(account.currency, heading), account.opened_at <= self.cut_time);
        let figures = self.figures(line);
        figures.add_balance(account.balance);
        figures.accounts = figures.accounts.saturating_add(was_open.into());
        self.members
            .entry(account.id.slot())
            .or_default()
            .insert(account.id, Member { line, read_at });
        self.accounts = self.accounts.saturating_add(1);
        self.check_size()
    }

    fn check_size(&self) -> Result<(), Refusal> {
        if self.accounts > ACCOUNTS_MAX {
            let why = format!("has over {ACCOUNTS_MAX} accounts; use `paycore export` instead");
            return Err(Refusal::field("tenant", why));
        }
        if self.groups > GROUPS_MAX || self.group_bytes > GROUP_BYTES_MAX {
            let why = format!(
                "gives over {GROUPS_MAX} groups or {GROUP_BYTES_MAX} bytes of values; choose a key with fewer values"
            );
            return Err(Refusal::field("group_by", why));
        }
        Ok(())
    }

    pub(super) fn add_posting(&mut self, posting: &PostingRow, is_in_cut: bool) {
        let (member, inverse) = (self.member(posting.account), posting.amount.saturating_neg());
        if !is_in_cut || posting.date > self.to {
            if let Some(member) = member.filter(|it| posting.sequence.index <= it.read_at) {
                self.figures(member.line).add_balance(inverse);
            }
            return;
        }
        let other =
            self.line(posting.currency, Heading::Counterpart(self.counterpart(posting.counter)));
        self.figures(other).add_balance(inverse);
        if let Some(member) = member.filter(|_| posting.date >= self.from) {
            self.figures(member.line).add_turnover(posting.amount);
            self.figures(other).add_turnover(inverse);
        }
    }

    pub(super) fn bring_forward(&mut self, carried: &Carried) {
        for (&(currency, counterpart), &balance) in &carried.balances {
            let line = self.line(currency, Heading::Counterpart(counterpart));
            self.figures(line).add_balance(balance);
        }
    }

    /// The kind of line for the other side of a posting.
    pub(super) fn counterpart(&self, other: AccountId) -> &'static str {
        if self.member(other).is_some() {
            return IN_TRANSIT;
        }
        match OrderId::credited_by(other).and_then(OrderId::product).map(OrderKind::control) {
            // Top-ups and withdrawals are orders of this kind too.
            Some(AccountKind::Repayment) => "bank",
            Some(control) => control.name(),
            None if AccountKind::Opening.has_system_id(other) => "opening",
            None if AccountKind::reserves(other) => "operator",
            None => "other_tenants",
        }
    }

    fn member(&self, id: AccountId) -> Option<Member> {
        self.members.get(&id.slot())?.get(&id).copied()
    }

    fn line(&mut self, currency: Currency, heading: Heading) -> usize {
        let next = self.figures.len();
        *self.lines.entry((currency, heading)).or_insert_with_key(|(_, heading)| {
            if let Heading::Group(value) = heading {
                self.groups = self.groups.saturating_add(1);
                self.group_bytes = self.group_bytes.saturating_add(value.len());
            }
            self.figures.push(Figures::default());
            next
        })
    }

    fn figures(&mut self, line: usize) -> &mut Figures {
        self.figures.get_mut(line).expect("every line has its figures")
    }

    pub(crate) fn finish(mut self) -> Result<v1::TrialBalance, Refusal> {
        if self.start.is_some() {
            self.add_earlier_days();
        }
        let mut sections = BTreeMap::<Currency, Vec<_>>::new();
        for ((currency, heading), line) in std::mem::take(&mut self.lines) {
            let mut figures = *self.figures(line);
            // Otherwise a payment between own accounts would count twice in the total turnover.
            if heading == Heading::Counterpart(IN_TRANSIT) {
                figures = figures.netted();
            }
            if figures != Figures::default() {
                sections.entry(currency).or_default().push((heading, figures));
            }
        }
        let sections = sections.iter().map(|(currency, lines)| section(*currency, lines));
        let mut currencies = sections.collect::<Result<Vec<_>, _>>()?;
        currencies.sort_by(|one, other| one.currency_code.cmp(&other.currency_code));
        let (from, to) = (self.from.to_string(), self.to.to_string());
        Ok(v1::TrialBalance { from, to, cut_time: Some(timestamp(self.cut_time)), currencies })
    }
}

fn section(
    currency: Currency,
    lines: &[(Heading, Figures)],
) -> Result<v1::CurrencyTrialBalance, Refusal> {
    let money = |minor| money(currency, minor).map(Some);
    let total = |of: fn(&Figures) -> i128| money(lines.iter().map(|(_, it)| of(it)).sum());
    let line = |(heading, figures): &(Heading, Figures)| {
        let (kind, group) = match heading {
            Heading::Group(value) => ("group", Some(value.clone())),
            Heading::Accounts(kind) => (kind.name(), None),
            Heading::Counterpart(name) => (*name, None),
        };
        Ok(v1::TrialBalanceLine {
            kind: kind.to_owned(),
            group,
            accounts: figures.accounts,
            opening_balance: money(figures.closing.saturating_sub(figures.change()))?,
            debits: money(figures.debits)?,
            credits: money(figures.credits)?,
            closing_balance: money(figures.closing)?,
        })
    };
    let debit_balances = total(|it| it.closing.saturating_neg().max(0))?;
    let credit_balances = total(|it| it.closing.max(0))?;
    let is_checked = lines.iter().all(|(it, _)| *it != Heading::Counterpart(BROUGHT_FORWARD));
    Ok(v1::CurrencyTrialBalance {
        currency_code: currency.code().to_owned(),
        lines: lines.iter().map(line).collect::<Result<_, Refusal>>()?,
        debits: total(|it| it.debits)?,
        credits: total(|it| it.credits)?,
        is_balanced: is_checked && debit_balances == credit_balances,
        debit_balances,
        credit_balances,
    })
}

#[cfg(test)]
mod tests {
    use ledger::Sequence;

    use super::*;

    const DAY: ValueDate = ValueDate::MAX;
    const ID: AccountId = AccountId::from_u128(1);

    fn account(balance: i128, group: Option<String>) -> AccountRow {
        let (kind, currency) = (AccountKind::Wallet, Currency::CNY);
        AccountRow { id: ID, kind, currency, opened_at: Time(0), balance, group }
    }

    #[test]
    fn only_the_balance_that_the_journal_explains_is_balanced() {
        let is_balanced = |stored| {
            let mut sheet = Worksheet::new(DAY, DAY, Time(0));
            sheet.add_account(account(stored, None), 2).unwrap();
            // In the cut, between the cut and the account's page, and after the page.
            for (index, amount) in [(1, 100), (2, 20), (3, 3)] {
                let sequence = Sequence { index, ..Sequence::MIN };
                let (counter, currency) = (AccountId::from_u128(2), Currency::CNY);
                let posting =
                    PostingRow { sequence, account: ID, counter, currency, amount, date: DAY };
                sheet.add_posting(&posting, index == 1);
            }
            sheet.finish().unwrap().currencies[0].is_balanced
        };
        assert_eq!([100, 120, 121, 123].map(is_balanced), [false, true, false, false]);
    }

    #[test]
    fn groups_are_limited_in_number_and_size() {
        for (width, most) in [(4, GROUPS_MAX), (1_024, 1_024)] {
            let mut sheet = Worksheet::new(DAY, DAY, Time(0));
            let mut add = |n: usize| sheet.add_account(account(0, Some(format!("{n:width$}"))), 0);
            assert_eq!((0..=most).find(|n| add(*n).is_err()), Some(most));
        }
    }
}
