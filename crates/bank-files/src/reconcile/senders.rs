//! The customers for whom a sender's account pays.
//!
//! The bookmark `sender/HASH/0` names the first customer for whom a person has confirmed it, and `sender/HASH/1` a second.

use std::collections::{BTreeSet, HashMap};

use app::exit::Failure;
use client::AccountId;

use crate::mirror::{Mirror, each};
use crate::register::{Known, Looks};
use crate::statement::Entry;

#[derive(Default)]
pub(super) struct Senders {
    confirmed: HashMap<u32, Vec<AccountId>>,
    /// The customers who have got a wire of the sender lately.
    paid: HashMap<u32, BTreeSet<AccountId>>,
}

impl Senders {
    pub(super) async fn learn(
        &mut self,
        mirror: &Mirror,
        known: &Known,
        entries: &[&Entry],
        fallbacks: &BTreeSet<AccountId>,
    ) -> Result<(), Failure> {
        let mut senders: BTreeSet<_> =
            entries.iter().filter_map(|it| Looks::sender_of(it)).collect();
        for it in known.items().filter(|it| it.looks.sender.is_some_and(|it| senders.contains(&it)))
        {
            let account = known.account_of(it.id).filter(|it| !fallbacks.contains(it));
            self.paid.entry(it.looks.sender.unwrap_or_default()).or_default().extend(account);
        }
        senders.retain(|it| !self.confirmed.contains_key(it));
        let read = each(senders, async |sender| {
            let mut accounts = Vec::new();
            while let Some(it) = mirror.get::<String>(&name(sender, accounts.len())).await? {
                accounts.push(it);
            }
            Ok((sender, accounts.iter().filter_map(|it| it.parse().ok()).collect()))
        });
        self.confirmed.extend(read.await?);
        Ok(())
    }

    /// The customers for whom the entry's sender is confirmed, and those whom it has paid lately.
    pub(super) fn of(&self, entry: &Entry) -> (Vec<AccountId>, Vec<AccountId>) {
        let Some(sender) = Looks::sender_of(entry) else { return Default::default() };
        // Two show that it is shared.
        let paid = self.paid.get(&sender).into_iter().flatten().take(2).copied();
        (self.confirmed.get(&sender).cloned().unwrap_or_default(), paid.collect())
    }
}

pub(super) async fn confirm(
    mirror: &Mirror,
    sender: u32,
    account: AccountId,
) -> Result<(), Failure> {
    if !mirror.put(&name(sender, 0), &account.to_string()).await? {
        mirror.put(&name(sender, 1), &account.to_string()).await?;
    }
    Ok(())
}

fn name(sender: u32, number: usize) -> String {
    format!("sender/{sender:06X}/{number}")
}
