//! Debit card workloads: top-ups, withdrawals and repayments by card.

use ledger::{AccountId, AccountKind, Command, Currency, TenantId};
use products::customer::{Action, CardId, Part, Portion, Schedule, Wanted};
use products::repayment::{BankCard, Kind};
use wire::convert::customer_of;

use super::Client;
use crate::accounts::OPENING;
use crate::bank::{self, bills::AUTOPAID};

/// The maximum payment window of a debit card's bank, in milliseconds. It ends before the third
/// inquiry, which leaves time for a second bank before the run must be quiescent.
const WINDOW_MS_MAX: u64 = 12_000;

/// The largest repayment by card, in minor units. A few of them exhaust the monthly quota and the
/// daily limit.
const REPAID_MAX: u64 = 300_000;

impl Client {
    pub(super) async fn top_up(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let card = self.bind_debit_card(account).await;
        self.move_money(account, Kind::TopUp, card, None, OPENING / 5).await;
    }

    /// Withdraws from an account to its card, for the minimum fee or a percentage.
    pub(super) async fn withdraw(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let card = self.bind_debit_card(account).await;
        self.move_money(account, Kind::Withdrawal, card, None, OPENING / 5).await;
    }

    /// Repays a credit card from a debit card, for a fee. Either of the two payments may fail.
    pub(super) async fn repay_by_card(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let from = self.bind_debit_card(account).await;
        let to = self.bank_card("tok_1".to_owned());
        let card = self.bind(account, CardId(1), to).await;
        self.move_money(account, Kind::Repayment, card, Some(from), REPAID_MAX).await;
    }

    /// Sets up autopay of a card's bill, in the same minute as [`Self::autopay`]. The wallet covers
    /// the minimum, but the full amount must come from the other card.
    pub(super) async fn autopay_by_bill(&mut self) {
        let Some(minute) = self.autopay_minute() else { return };
        let slot = self.account().slot();
        let Some((account, _)) = self.open_spare(slot, AUTOPAID.1).await else { return };
        let (to, from) =
            (self.quick_card(bank::token_of(account)), bank::funding_token_of(account));
        let from = self.quick_card(from);
        let card = self.bind(account, CardId(2), to).await;
        let or_card = Some(self.bind(account, CardId(4), from).await);
        let part = if self.session.rng.happens(500) { Part::Full } else { Part::Minimum };
        let schedule = Schedule { day: 1, minute, part, or_card };
        self.session.cluster.plan.outside.bank.announce(customer_of(TenantId(0), account));
        self.ask_customer(account, Action::Autopay(card, Some(schedule))).await;
    }

    pub(super) async fn bind_debit_card(&mut self, account: AccountId) -> CardId {
        let card = self.quick_card("tok_2".to_owned());
        self.bind(account, CardId(4), card).await
    }

    fn quick_card(&mut self, card: String) -> BankCard {
        let window_ms = self.session.rng.between(1_000, WINDOW_MS_MAX);
        let window_ms = u32::try_from(window_ms).expect("it fits");
        BankCard { bank: bank::NUMBER, card, window_ms }
    }

    /// Requests up to three card payments at once. The bank's decisions are checked later.
    async fn move_money(
        &mut self,
        account: AccountId,
        kind: Kind,
        card: CardId,
        from: Option<CardId>,
        most: u64,
    ) {
        let order = customer_of(TenantId(0), account);
        let mut requests = Vec::new();
        for _ in 0..self.session.rng.between(1, 3) {
            let (amount, currency) = (self.amount(most), Currency::CNY);
            let wanted = Wanted { kind, card, from, amount, currency };
            let says_portion = kind == Kind::Repayment && amount.minor().is_multiple_of(2);
            let action = if says_portion {
                Action::Repay(wanted, Portion::Free)
            } else {
                Action::Move(wanted)
            };
            let action = action.encode();
            requests.push(self.request(Command::Act { order, action }));
        }
        let outcomes = self.session.ask_all(requests).await;
        for posted in outcomes.into_iter().flatten() {
            let made = posted.made(AccountKind::Repayment, account.slot());
            self.session.cluster.plan.outside.bank.announce(made);
        }
    }
}
