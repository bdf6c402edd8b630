//! Which account the user's rules name for an entry.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use app::exit::Failure;
use client::AccountId;

use super::report::{Doubt, Kind};
use crate::mirror::{Mirror, each};
use crate::profile::{Profile, Resolve, Rule};
use crate::statement::{Entry, Nature};
use crate::wording::Presence;

pub(super) struct Rules<'a> {
    profile: &'a Profile,
    /// The account that each name in the rules means.
    accounts: BTreeMap<&'a str, AccountId>,
    /// The accounts that rules with a condition name, each with whether that is for credits.
    customers: HashSet<(AccountId, bool)>,
}

/// What the rules say about one entry.
#[derive(Clone, Debug)]
pub(super) enum Ruling {
    /// A rule with a condition names this account, and none may name another.
    Named(AccountId),
    Fallback(AccountId),
    Unclear(Doubt),
    Silent,
}

impl<'a> Rules<'a> {
    pub(super) async fn resolve(
        mirror: &Mirror,
        profile: &'a Profile,
        resolve: Resolve<'_>,
    ) -> Result<Self, Failure> {
        let names: BTreeSet<_> = profile.rules.iter().map(|rule| rule.account.as_str()).collect();
        let accounts = names.into_iter().map(|name| Ok((name, resolve(name)?)));
        let accounts = accounts.collect::<Result<BTreeMap<_, _>, Failure>>()?;
        each(accounts.values(), async |id| mirror.cluster.check_account(*id).await).await?;
        let customers = [1, -1].into_iter().flat_map(|sign| {
            let rules = profile.rules_in(sign).filter(|it| !it.is_fallback());
            rules.map(move |it| (it.account.as_str(), sign > 0))
        });
        let customers =
            customers.filter_map(|(name, is_in)| Some((*accounts.get(name)?, is_in))).collect();
        Ok(Self { profile, accounts, customers })
    }

    /// Whether a rule with a condition names the account for amounts of this sign.
    pub(super) fn recognise(&self, account: AccountId, amount: i128) -> bool {
        self.customers.contains(&(account, amount > 0))
    }

    pub(super) fn ruling(&self, entry: &Entry) -> Ruling {
        let found = self.profile.rules_for(entry);
        if found.is_empty() {
            return self.fallback(entry.amount, entry.nature == Nature::Batch);
        }
        let is_certain = found.iter().any(|(_, presence)| *presence == Presence::Certain);
        match self.named(found.into_iter().map(|(rule, _)| rule))[..] {
            [(account, _)] if is_certain => Ruling::Named(account),
            [(_, name)] => unclear("the bank may have cut a longer word where a rule fits", [name]),
            ref all => unclear("rules name several accounts", all.iter().map(|it| it.1)),
        }
    }

    /// A batch whose payments are not listed goes to the fallback only if each of them would.
    pub(super) fn fallback(&self, amount: i128, is_batch: bool) -> Ruling {
        let (fallbacks, others): (Vec<_>, Vec<_>) =
            self.profile.rules_in(amount).partition(|it| it.is_fallback());
        match self.named(fallbacks)[..] {
            _ if is_batch && !others.is_empty() => Ruling::Unclear(Doubt::new(
                Kind::OnlyAtBank,
                "no file lists these payments of a batch; run the one that does with this one",
            )),
            [] => Ruling::Silent,
            [(account, _)] => Ruling::Fallback(account),
            ref all => unclear("rules name several accounts", all.iter().map(|it| it.1)),
        }
    }

    /// For the charges that a bank has itemised in a payout's debit.
    pub(super) fn ruling_for_charges(&self, amount: i128) -> Ruling {
        let mut entry = Entry { amount, ..Entry::default() };
        entry.wording.add(["Charges"]);
        self.ruling(&entry)
    }

    fn named(&self, rules: impl IntoIterator<Item = &'a Rule>) -> Vec<(AccountId, &'a str)> {
        let names = rules.into_iter().map(|rule| rule.account.as_str());
        let accounts: BTreeMap<_, _> =
            names.filter_map(|name| Some((*self.accounts.get(name)?, name))).collect();
        accounts.into_iter().collect()
    }
}

impl Ruling {
    pub(super) const fn account(&self) -> Option<AccountId> {
        match self {
            Self::Named(account) | Self::Fallback(account) => Some(*account),
            Self::Unclear(_) | Self::Silent => None,
        }
    }
}

fn unclear<'a>(why: &str, names: impl IntoIterator<Item = &'a str>) -> Ruling {
    Ruling::Unclear(Doubt::new(Kind::Ambiguous, why).among(names))
}
