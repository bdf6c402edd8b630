//! Freezes and closes accounts. It uses spare accounts, because other workloads need theirs to stay
//! usable.

use futures::future::join;
use ledger::{
    AccountId, AccountKind, Amount, Authority, Command, Currency, FreezeScope, Leg, Request, Slot,
};

use super::{Client, HOLDS_MAX};
use crate::accounts;

/// A spare account's balance and the size of each payment, in minor units. The balance never runs
/// out.
const GIVEN: u64 = 100;
const PAID: u64 = 10;

const AUTHORITIES: [Authority; 3] = [Authority::User, Authority::Risk, Authority::Judicial];

impl Client {
    /// Freezes an account while it pays, and tries more debits. Then unfreezes, empties and closes
    /// it, and tries once more.
    pub(super) async fn freeze(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let number = self.session.number.saturating_mul(HOLDS_MAX).saturating_add(self.asked);
        let slot = self.account().slot();
        let Some((account, other)) = self.open_spare(slot, GIVEN).await else { return };

        let authority = self.session.rng.pick(&AUTHORITIES).expect("there are some");
        let scope =
            if self.session.rng.happens(500) { FreezeScope::All } else { FreezeScope::Debit };
        let freeze = self.request(Command::Freeze { account, scope, authority });
        let pays = leg(account, other, PAID);
        let racing: Vec<Request> = (0..3).map(|_| self.request(accounts::transfer(pays))).collect();
        let mut second = self.session.clone();
        let (raced, _frozen) = join(self.session.ask_all(racing), second.ask(freeze)).await;
        self.ask(accounts::transfer(pays)).await;
        self.ask(accounts::hold(pays, number, 3_600_000)).await;
        self.ask(Command::Unfreeze { account, authority }).await;

        let rest = raced.iter().flatten().fold(GIVEN, |rest, _| rest.saturating_sub(PAID));
        self.ask(accounts::transfer(leg(account, other, rest))).await;
        self.ask(Command::Close { account }).await;
        self.ask(accounts::transfer(leg(other, account, PAID))).await;
        self.ask(accounts::transfer(pays)).await;
    }

    /// Opens a spare account, and funds it with `given` minor units from a regular one. Returns
    /// both, or `None` if the funding failed.
    pub(super) async fn open_spare(
        &mut self,
        slot: Slot,
        given: u64,
    ) -> Option<(AccountId, AccountId)> {
        let number = self.session.number.saturating_mul(HOLDS_MAX).saturating_add(self.asked);
        let (account, other) = (accounts::spare(number, slot), self.account());
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        self.ask(Command::Open { account, currency, kind, opening: None }).await;
        let give = self.request(accounts::transfer(leg(other, account, given)));
        self.session.ask(give).await.ok().map(|_| (account, other))
    }
}

fn leg(debit: AccountId, credit: AccountId, minor: u64) -> Leg {
    Leg { debit, credit, amount: Amount::from_minor(minor).expect("the amount is positive") }
}
