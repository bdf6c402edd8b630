//! What customers do with their debit cards.

use ledger::{AccountId, AccountKind, Command, Currency, TenantId};
use products::customer::{Action, CardId, Part, Portion, Schedule, Wanted};
use products::repayment::{BankCard, Kind};
use wire::convert::customer_of;

use super::Client;
use crate::accounts::OPENING;
use crate::bank::{self, bills::AUTOPAID};

/// How long a debit card's bank may take at the most, in milliseconds. It is over before the third inquiry, so that a second bank has
/// its time too before a run has to be at rest.
const WINDOW_MS_MAX: u64 = 12_000;

/// What one card repays of another at the most, in minor units: a few of them use up the month's quota, and the day's limit.
const REPAID_MAX: u64 = 300_000;

impl Client {
    /// Somebody's card pays into his account.
    pub(super) async fn top_up(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let card = self.bind_debit_card(account).await;
        self.move_money(account, (Kind::TopUp, card, None), OPENING / 5).await;
    }

    /// Somebody's account pays out to his card, for a fee: the least one, or a part of the amount.
    pub(super) async fn withdraw(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let card = self.bind_debit_card(account).await;
        self.move_money(account, (Kind::Withdrawal, card, None), OPENING / 5).await;
    }

    /// Somebody's debit card repays his credit card, for a fee. Either of the two payments may fail.
    pub(super) async fn repay_by_card(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let from = self.bind_debit_card(account).await;
        let to = self.bank_card("tok_1".to_owned());
        let card = self.bind(account, CardId(1), to).await;
        self.move_money(account, (Kind::Repayment, card, Some(from)), REPAID_MAX).await;
    }

    /// Somebody has his card's bill repaid by itself, in the minute of [`Self::autopay`]. He has enough for the least that it asks for; all of it
    /// his other card has to pay.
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

    /// Asks for up to three amounts at once. What the bank makes of them shows later.
    async fn move_money(
        &mut self,
        account: AccountId,
        (kind, card, from): (Kind, CardId, Option<CardId>),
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
