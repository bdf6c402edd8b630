//! The verifier's own bookkeeping for one shard: opening balances plus postings.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use ledger::{AccountId, AccountKind};

use crate::format::{Balance, Posting, Side};
use crate::text::Text;

/// A currency and a system account, or no account for all customers together.
type Key = (String, Option<AccountId>);

#[derive(Debug, Default)]
pub(crate) struct Balances {
    totals: BTreeMap<Key, Balance>,
    /// The balance of each customer account that has had a posting.
    customers: HashMap<AccountId, i128>,
    /// The combined balance of all other customer accounts, by currency. `None` for a currency
    /// whose accounts may go below zero, where the sum gives no bound.
    others: BTreeMap<String, Option<i128>>,
    /// The customer accounts whose opening balance had no such bound.
    unchecked: u64,
}

impl Balances {
    /// Starts with the shard's first trial balance of the export.
    pub(crate) fn new(opening: &[Balance]) -> Result<Self, String> {
        let mut others = BTreeMap::new();
        for line in opening.iter().filter(|line| line.account.is_none()) {
            let bound = others.entry(line.currency.clone()).or_insert(Some(line.balance.0));
            *bound = bound.filter(|_| !has_limit(line));
        }
        Ok(Self { totals: trial_balance(opening)?, others, ..Self::default() })
    }

    pub(crate) const fn unchecked(&self) -> u64 {
        self.unchecked
    }

    /// Compares a later trial balance with the result of the postings so far.
    pub(crate) fn reconcile(&mut self, stated: &[Balance]) -> Result<(), String> {
        let stated = trial_balance(stated)?;
        for (key, Balance { name, currency, .. }) in self.totals.iter().chain(&stated) {
            let [computed, stated] =
                [&self.totals, &stated].map(|it| it.get(key).map_or(0, |line| line.balance.0));
            if computed != stated {
                return Err(mismatch(format_args!("{name} in {currency}"), stated, computed));
            }
        }
        self.totals = stated;
        Ok(())
    }

    /// Books a posting, and compares the account's new balance with the one that the ledger stored.
    pub(crate) fn post(
        &mut self,
        currency: &str,
        side: Side,
        posting: Posting,
    ) -> Result<(), String> {
        let Posting { account: Text(account), amount: Text(amount), balance: Text(stated), .. } =
            posting;
        let system = AccountKind::reserves(account).then_some(account);
        let total = self.totals.get_mut(&(currency.to_owned(), system));
        let total = total.ok_or_else(|| format!("{account} is not in the opening balances"))?;
        let change = signed(amount.into(), side == total.side)?;
        total.balance.0 = add(total.balance.0, change)?;
        let computed = if system.is_some() {
            total.balance.0
        } else if let Some(before) = self.customers.insert(account, stated) {
            add(before, change)?
        } else {
            return self.open_customer(currency, account, add(stated, signed(change, false)?)?);
        };
        if computed == stated { Ok(()) } else { Err(mismatch(account, stated, computed)) }
    }

    /// A customer's first posting implies an opening balance, which must be part of the opening total.
    fn open_customer(&mut self, currency: &str, id: AccountId, had: i128) -> Result<(), String> {
        let Some(others) = self.others.entry(currency.to_owned()).or_insert(Some(0)) else {
            self.unchecked = self.unchecked.saturating_add(1);
            return Ok(());
        };
        if !(0..=*others).contains(&had) {
            return Err(format!(
                "{id} had {had} before this posting, but the opening balances allow 0 to {others}"
            ));
        }
        *others = others.saturating_sub(had);
        Ok(())
    }
}

/// Indexes a trial balance, whose debits must equal its credits in each currency.
fn trial_balance(lines: &[Balance]) -> Result<BTreeMap<Key, Balance>, String> {
    let (mut indexed, mut sums) = (BTreeMap::<Key, Balance>::new(), BTreeMap::new());
    let mut listed = BTreeSet::new();
    for line in lines {
        let sum = sums.entry(&line.currency).or_insert(0);
        *sum = add(*sum, signed(line.balance.0, line.side == Side::Debit)?)?;
        let key = (line.currency.clone(), line.account.map(|account| account.0));
        if !listed.insert((key.clone(), has_limit(line).then_some(&line.name))) {
            return Err(format!("the balances list {} twice", line.name));
        }
        // A posting does not record its account's kind, so all customer accounts form one sum.
        let sum =
            indexed.entry(key).or_insert_with(|| Balance { balance: Text(0), ..line.clone() });
        sum.balance.0 = add(sum.balance.0, signed(line.balance.0, line.side == sum.side)?)?;
    }
    match sums.into_iter().find(|(_, sum)| *sum != 0) {
        Some((currency, sum)) => Err(format!("the trial balance in {currency} is off by {sum}")),
        None => Ok(indexed),
    }
}

/// Whether a line is the sum of a kind of customer account that may go below zero.
fn has_limit(line: &Balance) -> bool {
    let kinds = [AccountKind::Overdraft, AccountKind::External];
    line.account.is_none() && kinds.iter().any(|kind| kind.name() == line.name)
}

fn mismatch(what: impl std::fmt::Display, stated: i128, computed: i128) -> String {
    format!("the balance of {what} is {stated}, but opening balance plus postings is {computed}")
}

const OUT_OF_RANGE: &str = "a balance is out of range";

fn add(one: i128, other: i128) -> Result<i128, &'static str> {
    one.checked_add(other).ok_or(OUT_OF_RANGE)
}

fn signed(amount: i128, is_positive: bool) -> Result<i128, &'static str> {
    if is_positive { Ok(amount) } else { amount.checked_neg().ok_or(OUT_OF_RANGE) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_opening_balance_without_a_bound_is_counted() {
        let others = BTreeMap::from([("CNY".to_owned(), None), ("USD".to_owned(), Some(5))]);
        let mut balances = Balances { others, ..Balances::default() };
        balances.open_customer("USD", AccountId::from_u128(1), 5).unwrap();
        assert_eq!(balances.unchecked(), 0);
        balances.open_customer("CNY", AccountId::from_u128(2), 5).unwrap();
        assert_eq!(balances.unchecked(), 1);
    }
}
