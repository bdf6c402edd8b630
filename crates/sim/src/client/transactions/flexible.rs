//! Posts in part, `up_to` legs and forced reversals.
//!
//! An outcome does not say what a flexible leg took. So its payer is a new wallet with only one rival transfer, and the model
//! derives the amount from the outcomes of the two.

use ledger::{
    AccountId, AccountKind, Command, Portion, Posted, Reversal, TransactionAction, TransactionLeg,
    TransactionMode,
};

use super::{LONG, leg};
use crate::client::Client;
use crate::{accounts, traders};

/// What the new wallet gets, in cents.
const GIVEN: u64 = 20;

impl Client {
    pub(in crate::client) async fn transact_flexibly(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        if self.session.rng.happens(300) {
            self.post_parts().await;
        } else {
            self.take_what_there_is().await;
        }
    }

    /// Two posts of different parts race. A void then ends the transaction if neither has.
    async fn post_parts(&mut self) {
        let legs = self.legs();
        let Ok(held) = self.outcome_of(self.create(legs.clone(), LONG)).await else { return };
        let mut posts = Vec::new();
        for left_out in [0, usize::from(legs.len() > 1)] {
            let amounts = (0..=u8::MAX).zip(&legs).skip(left_out);
            let amounts = amounts.map(|(n, leg)| (n, self.amount(leg.amount.minor()))).collect();
            posts.push(
                self.command(TransactionAction::PostPart(held.transfer, Portion::Legs(amounts))),
            );
        }
        self.race(posts).await;
        self.ask(self.command(TransactionAction::Void(held.transfer))).await;
    }

    /// A wallet spends its money while an `up_to` leg or two forced reversals take it.
    async fn take_what_there_is(&mut self) {
        let (number, slot) = (self.fresh_number(), self.account().slot());
        let (account, currency) = (accounts::spare(number, slot), traders::dollars());
        self.must(Command::Open { account, currency, kind: AccountKind::Wallet, opening: None })
            .await;
        let [source, other, debt] =
            [AccountKind::External, AccountKind::Wallet, AccountKind::Overdraft]
                .map(|kind| self.dollar_trader(kind));
        // The source's shard coordinates, so the wallet is often on another.
        let legs = vec![leg(source, account, GIVEN, currency), leg(source, other, 1, currency)];
        let paid = self.outcome_of(self.create(legs.clone(), TransactionMode::Post)).await;
        let Ok(Posted { transfer: original, at: posted_at }) = paid else { return };

        let (amount, all) = (self.amount(GIVEN), leg(account, other, GIVEN, currency));
        let mut rivals =
            vec![Command::Transfer { debit: account, credit: other, amount, currency }];
        if self.session.rng.happens(500) {
            let sweep = TransactionLeg { amount: self.amount(2 * GIVEN), ..all };
            let legs = vec![leg(source, other, 1, currency), sweep];
            rivals.push(self.command(TransactionAction::create(legs, TransactionMode::Post, 0b10)));
        } else {
            let portion = Portion::Legs(vec![(0, all.amount)]);
            let reversal = Reversal { original, posted_at, legs, returned: 0, portion };
            let force = self.command(TransactionAction::Force(reversal, debt));
            rivals.extend([force.clone(), force]);
        }
        self.race(rivals).await;
    }

    fn dollar_trader(&mut self, kind: AccountKind) -> AccountId {
        let mut all = traders::all(self.session.cluster.plan.shards);
        all.retain(|it| it.kind == kind && it.currency == traders::dollars());
        self.session.rng.pick(&all).expect("dollars have traders of each kind").id
    }
}
