//! Models money between customers' accounts and their cards. A client learns only that an order was
//! created, so its result comes from the bank's records.

use ledger::{AccountId, AccountKind, Command, Posted, Time, codec};
use products::customer::{Action, Count, Part, Wanted};
use products::repayment::Kind;

use super::fees::card_fee;
use super::{Effects, NOWHERE};
use crate::accounts::is_spare;
use crate::bank::bills::AUTOPAID;
use crate::bank::{Bank, Flow};
use crate::work::Work;

/// The free monthly quota for card repayments, in minor units. It ended on 1 August 2018, China
/// time.
const QUOTA: u64 = 500_000;
const QUOTA_ENDS: Time = Time(1_533_052_800_000);

impl Effects {
    /// Models one card order. It is funded from the account, or from a card if the bank debited it.
    /// Money that no card receives goes to the account, including the fee.
    pub(super) fn move_with_card(
        &mut self,
        account: AccountId,
        posted: Posted,
        wanted: &Wanted,
        bank: &Bank,
    ) {
        let order = posted.made(AccountKind::Repayment, account.slot());
        let (work, amount) = (work_of(wanted), wanted.amount.minor());
        let taken = bank.made(order, Flow::FromCard);
        let fee = if work == Work::CardRepayment {
            self.repayment_fee(account, posted.at, amount, taken)
        } else if work == Work::Withdrawal {
            card_fee(amount)
        } else {
            0
        };
        let whole = amount.saturating_add(fee);
        let is_from_card = matches!(work, Work::TopUp | Work::CardRepayment);
        let is_funded = !is_from_card || taken.is_some();
        let goes_to_card = is_funded && work != Work::TopUp;
        self.ordered.insert((order, Flow::FromCard), is_from_card.then_some(whole));
        self.ordered.insert((order, Flow::ToCard), goes_to_card.then_some(amount));
        if !is_funded {
            return self.ended(work, "not-funded");
        }
        self.moves(if is_from_card { NOWHERE } else { account }, order.payee(), whole);
        if bank.made(order, Flow::ToCard).is_none() {
            self.moves(order.payee(), account, whole);
            return self.ended(work, if goes_to_card { "back" } else { "done" });
        }
        self.moves(order.payee(), NOWHERE, amount);
        self.earn(order, fee);
        self.count(account, &[Count::Out, Count::Moved], amount);
        if is_from_card {
            self.count(account, &[Count::ByCard], amount);
        }
        self.ended(work, if is_from_card && fee == 0 { "free" } else { "done" });
    }

    /// Models the autopays. No client sees these orders, so the card tokens identify their
    /// accounts.
    pub(super) fn repay_by_themselves(&mut self, done: &[(Posted, &Command)], bank: &Bank) {
        for (_, command) in done {
            if let Command::Act { order, action } = command
                && order.kind() == Some(AccountKind::Customer)
                && let Ok(Action::Autopay(_, Some(schedule))) = codec::get_hot(action)
                && let Some(account) = self.account_of(*order).filter(|one| is_spare(*one))
            {
                let asked = if schedule.part == Part::Full { AUTOPAID.0 } else { AUTOPAID.1 };
                self.by_bill.insert(account, (asked, 0));
            }
        }
        for (order, payer, taken) in bank.funded_by_itself() {
            self.moves(NOWHERE, payer, taken);
            if let Some(amount) = bank.made(order, Flow::ToCard) {
                // A customer's first repayment is always within the quota.
                let has_quota = bank.due() < QUOTA_ENDS;
                let fee = if has_quota { 0 } else { card_fee(amount) };
                self.moves(payer, order.payee(), fee);
                self.earn(order, fee);
                self.ended(Work::BillAutopay, "by-card");
            }
        }
        for (payer, amount) in bank.paid_by_itself() {
            self.moves(payer, NOWHERE, amount);
            self.count(payer, &[Count::Out, Count::Moved], amount);
            let count = self.by_itself.entry(payer).or_default();
            *count = count.saturating_add(1);
            if let Some((_, paid)) = self.by_bill.get_mut(&payer) {
                *paid = amount;
                self.ended(Work::BillAutopay, "done");
            }
        }
    }

    /// The fee of a repayment by card, given the customer's earlier repayments in log order.
    ///
    /// Successful ones have used the quota. Failed ones also used it until the ledger learned of
    /// the failure, and the model cannot know when that was. So the fee has a lower and an upper
    /// bound. Within them, it is what the bank was asked to debit beyond the amount.
    fn repayment_fee(
        &mut self,
        account: AccountId,
        at: Time,
        amount: u64,
        taken: Option<u64>,
    ) -> u64 {
        let quota = if at < QUOTA_ENDS { QUOTA } else { 0 };
        let fee_after = |used: u64| card_fee(amount.saturating_sub(quota.saturating_sub(used)));
        let least = fee_after(self.used(account, Count::ByCard));
        let asked = self.asked_by_card.entry(account).or_default();
        let most = fee_after(*asked);
        *asked = asked.saturating_add(amount);
        taken.unwrap_or(0).saturating_sub(amount).clamp(least, most)
    }
}

fn work_of(wanted: &Wanted) -> Work {
    match (wanted.kind, wanted.from) {
        (Kind::TopUp, _) => Work::TopUp,
        (Kind::Withdrawal, _) => Work::Withdrawal,
        (_, Some(_)) => Work::CardRepayment,
        (_, None) => Work::Repayment,
    }
}
