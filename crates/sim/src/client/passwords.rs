//! Payment passwords. They are set on spare accounts, because other workloads pay without one.

use ledger::{Command, OrderId, Outcome, Rejection, TenantId};
use products::customer::{self, Action, Proof};
use wire::convert::customer_of;

use super::Client;
use super::identities::pay;
use crate::work::Work;

const RIGHT: Proof = Proof([0xff; 32]);
const NEXT: Proof = Proof([0xfe; 32]);

/// The number of wrong guesses that locks a password. It is deliberately not imported, so that a
/// wrong value in `products` is caught.
const LOCKS: u8 = 5;

/// The account's balance and the size of each payment, in minor units. The balance never runs out.
const GIVEN: u64 = 100;
const PAID: u64 = 10;

impl Client {
    /// Sets a password, enters it once, and pays three times at once. Then sends concurrent wrong
    /// guesses.
    pub(super) async fn password(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let slot = self.account().slot();
        let Some((account, other)) = self.open_spare(slot, GIVEN).await else { return };
        let record = customer_of(TenantId(0), account);
        self.make(record, customer::Terms { account }.encode()).await;
        self.ask_customer(account, Action::Password { old: None, new: Some(RIGHT) }).await;

        self.ask_customer(account, Action::Prove(RIGHT)).await;
        let raced = self.ask_twice_each(record, vec![pay(other, PAID); 3]).await;
        let needed = raced.iter().filter(|told| **told == Err(Rejection::PasswordNeeded)).count();
        self.expect(needed == 2 && raced.iter().any(Result::is_ok), || {
            format!("password: {account:?} entered it once, and got {raced:?}")
        });
        self.oracle().ended(Work::Password, "paid");

        let is_locked = self.guess(record).await;
        let mut told = self.ask_twice_each(record, vec![Action::Prove(RIGHT)]).await;
        told.extend(self.ask_twice_each(record, vec![pay(other, PAID)]).await);
        let fits = |told: &Outcome| if is_locked { says_locked(told) } else { told.is_ok() };
        self.expect(told.iter().all(fits), || {
            format!("password: {account:?} (locked: {is_locked}) entered it, and paid: {told:?}")
        });
        if is_locked {
            self.ask_customer(account, Action::Password { old: None, new: Some(NEXT) }).await;
            let told = self.ask_twice_each(record, vec![Action::Prove(NEXT)]).await;
            self.expect(told.iter().all(Result::is_ok), || {
                format!("password: an operator reset it for {account:?}: {told:?}")
            });
        }
        self.oracle().ended(Work::Password, if is_locked { "locked" } else { "spared" });
    }

    /// Checks that each wrong guess counts once, and that those after the fifth are not evaluated.
    /// Returns whether the password is locked.
    async fn guess(&mut self, record: OrderId) -> bool {
        let count = u8::try_from(self.session.rng.between(3, 8)).expect("a few");
        let guesses = (0..count).map(|guess| Action::Prove(Proof([guess; 32])));
        let told = self.ask_twice_each(record, guesses.collect()).await;
        let wrong = 1..=count.min(LOCKS.saturating_sub(1));
        let mut left = wrong.clone().map(|nth| LOCKS.saturating_sub(nth).into());
        let is_each_told = left.all(|left| told.contains(&Err(Rejection::PasswordWrong { left })));
        let locked = told.iter().filter(|told| says_locked(told)).count();
        self.expect(is_each_told && locked.saturating_add(wrong.len()) == told.len(), || {
            format!("password: {count} wrong guesses at {record} got {told:?}")
        });
        count >= LOCKS
    }

    /// Sends all actions at once, each on two streams under one key.
    async fn ask_twice_each(&mut self, order: OrderId, actions: Vec<Action>) -> Vec<Outcome> {
        let act = |action: Action| Command::Act { order, action: action.encode() };
        let requests = actions.into_iter().map(|action| self.request(act(action)));
        let twice = requests.flat_map(|request| [request.clone(), request]).collect();
        self.all_at_once(twice).await.into_iter().step_by(2).collect()
    }
}

const fn says_locked(told: &Outcome) -> bool {
    matches!(told, Err(Rejection::PasswordLocked { .. }))
}
