//! Directed envelopes, which have named receivers. Only the sender's client claims them.

use std::collections::BTreeMap;

use ledger::{AccountId, AccountKind, Amount};
use products::envelope::{Share, Split, Terms};

use super::Client;
use crate::accounts::OPENING;

/// The maximum number of receivers: fewer than there are accounts.
const NAMED_MAX: u64 = 5;

impl Client {
    /// Sends a directed envelope. Its receivers claim at once, some of them twice, and so does an
    /// account that is not named.
    pub(super) async fn directed_envelope(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (sender, slot) = (self.account(), self.account().slot());
        let mut named: BTreeMap<AccountId, Amount> = BTreeMap::new();
        for _ in 0..self.session.rng.between(1, NAMED_MAX) {
            named.insert(self.account(), self.amount(OPENING / 50));
        }
        let minor: u64 = named.values().map(|amount| amount.minor()).sum();
        let total = Amount::from_minor(minor).expect("at least one for each");
        let shares = u16::try_from(named.len()).expect("a few");
        let each = named.iter().map(|(&receiver, &amount)| Share { receiver, amount }).collect();
        let terms = Terms { sender, total, shares, split: Split::Directed(each) }.encode();
        let order = self.order(AccountKind::Envelope, slot);
        if !self.make_and_pay(order, terms, sender, total).await {
            return;
        }
        let one_stays_away = self.session.rng.happens(500);
        let mut claims = Vec::new();
        for receiver in named.keys().skip(usize::from(one_stays_away)) {
            for _ in 0..self.session.rng.between(1, 2) {
                claims.push(self.claim_for(order, *receiver));
            }
        }
        let strangers: Vec<AccountId> =
            self.accounts.iter().copied().filter(|account| !named.contains_key(account)).collect();
        let stranger = self.session.rng.pick(&strangers).expect("some account is not named");
        claims.push(self.claim_for(order, stranger));
        self.all_at_once(claims).await;
    }
}
