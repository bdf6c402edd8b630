//! Checks each shard's trial balance, and that no money is left in its channels.
//!
//! Each shard's books balance on their own: customer balances plus what it owes its peers equal its
//! opening account plus what its peers owe it. Once every request is final, nothing is in transit,
//! so what a shard owes a peer equals what that peer has booked as owed.
//!
//! On an existing cluster, the system accounts are read before and after the run, and only the
//! changes are compared.

use std::collections::BTreeMap;

use anyhow::Context;
use ledger::{AccountId, AccountKind, Currency, Shards};

use super::statements::Reader;
use crate::verify::{Check, Verdict};

/// The balances of the shards' system accounts before the run.
#[derive(Clone, Debug)]
pub(super) struct Before {
    shards: Shards,
    had: BTreeMap<AccountId, i64>,
    /// Money that the run has put on each shard outside the load's accounts.
    beside: BTreeMap<u16, i128>,
}

impl Before {
    /// All balances zero, as in a new cluster.
    pub(super) fn nothing(shards: u16) -> anyhow::Result<Self> {
        let shards = Shards::new(shards).context("1 to 64 shards")?;
        Ok(Self { shards, had: BTreeMap::new(), beside: BTreeMap::new() })
    }

    pub(super) fn beside(self, beside: BTreeMap<u16, i128>) -> Self {
        Self { beside, ..self }
    }

    pub(super) async fn read(reader: &Reader, shards: u16) -> anyhow::Result<Self> {
        let mut before = Self::nothing(shards)?;
        for shard in 0..shards {
            let peers = (0..shards).filter(|peer| *peer != shard);
            let dues =
                peers.flat_map(|peer| [AccountKind::DueTo(peer), AccountKind::DueFrom(peer)]);
            for kind in [AccountKind::Suspense, AccountKind::Opening]
                .into_iter()
                .chain(AccountKind::CONTROLS)
                .chain(AccountKind::CREDIT)
                .chain(dues)
            {
                let id = own(before.shards, kind, shard);
                let had = reader.balance(id).await?;
                before.had.extend(had.map(|had| (id, had)));
            }
        }
        Ok(before)
    }
}

/// The id of one of a shard's system accounts.
fn own(shards: Shards, kind: AccountKind, shard: u16) -> AccountId {
    kind.system_id(Currency::CNY, shards.first_slot(shard))
}

/// Compares the total of each shard's customer accounts with its system accounts.
pub(super) async fn balance(
    reader: &Reader,
    before: &Before,
    totals: &BTreeMap<u16, i128>,
    verdict: &mut Verdict,
) {
    let shards = before.shards;
    let unread = Check::of("every shard's system accounts could be read");
    let mut books = Books { reader, before, unread };
    let mut trial = Check::of("the trial balance of every shard is zero");
    let mut channels = Check::of("no money is left in a channel between two shards");
    for shard in 0..shards.count() {
        let has: i128 = [totals, &before.beside].iter().filter_map(|it| it.get(&shard)).sum();
        let suspense = books.has(AccountKind::Suspense, shard).await;
        let opening = books.has(AccountKind::Opening, shard).await;
        let mut owes = has.saturating_add(suspense);
        for kind in AccountKind::CONTROLS {
            owes = owes.saturating_add(books.has(kind, shard).await);
        }
        let mut owed = opening;
        for kind in AccountKind::CREDIT {
            let sum = if kind.side() == ledger::Side::Debit { &mut owed } else { &mut owes };
            *sum = sum.saturating_add(books.has(kind, shard).await);
        }
        for peer in (0..shards.count()).filter(|peer| *peer != shard) {
            let due_to = books.has(AccountKind::DueTo(peer), shard).await;
            owes = owes.saturating_add(due_to);
            owed = owed.saturating_add(books.has(AccountKind::DueFrom(peer), shard).await);
            let due_from = books.has(AccountKind::DueFrom(shard), peer).await;
            channels.looked_at(1);
            if due_to != due_from {
                channels.broken(|| {
                    format!(
                        "shard {shard} owes {peer} {due_to}, but the peer has booked {due_from}"
                    )
                });
            }
        }
        trial.looked_at(1);
        if owes != owed {
            trial.broken(|| format!("shard {shard} owes {owes}, but is owed {owed}"));
        }
    }
    let all_read = books.unread.violations == 0;
    verdict.add(books.unread, |verdict| &mut verdict.undecided);
    if all_read {
        verdict.add(trial, |verdict| &mut verdict.broken_books);
        verdict.add(channels, |verdict| &mut verdict.broken_books);
    }
}

struct Books<'a> {
    reader: &'a Reader,
    before: &'a Before,
    unread: Check,
}

impl Books<'_> {
    /// The change of a system account during the run. An unused one does not exist, and counts as
    /// zero.
    async fn has(&mut self, kind: AccountKind, shard: u16) -> i128 {
        self.unread.looked_at(1);
        let id = own(self.before.shards, kind, shard);
        let had = self.before.had.get(&id).copied().map_or(0, i128::from);
        match self.reader.balance(id).await {
            Ok(balance) => balance.map_or(0, i128::from).saturating_sub(had),
            Err(why) => {
                self.unread.broken(|| format!("shard {shard}, {kind:?}: {why:#}"));
                0
            }
        }
    }
}
