//! Borrowers: each goes through three billing cycles, and sends its requests as close to midnight
//! as possible.

use std::time::Duration;

use ledger::{AccountId, AccountKind, Amount, Command, OrderId, Request, TenantId};
use products::credit::line::{Allocation, Autopay, Pricing};
use products::credit::order::{Action, Instalments, Purchase, Terms, line_id};
use products::customer::{CardId, Way};
use products::tables::PAY_LATER;
use products::{Rate, merchant};
use runtime::simulated;

use super::Client;
use crate::accounts;
use crate::credit::{LIMIT, PERIODS, WALLET};
use crate::nights::{self, Day, EVENING_MS};

/// A request leaves up to this long before or after midnight.
const JITTER_MS: u64 = 60;

/// The largest purchase, draw or repayment. A few reach the limit.
const AMOUNT_MAX: u64 = LIMIT / 3;

struct Borrower {
    line: OrderId,
    card: Option<CardId>,
    /// If set, the borrower repays only by card, because the model does not know the withdrawal
    /// fee.
    draws_to_card: bool,
    /// The charges that it has tried to pay.
    charges: Vec<OrderId>,
}

async fn sleep_until(elapsed_ms: u64) {
    simulated::sleep(Duration::from_millis(elapsed_ms).saturating_sub(simulated::elapsed())).await;
}

impl Client {
    pub(super) async fn borrow(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let Some(mut borrower) = self.open_line().await else { return };
        for night in nights::all() {
            if Duration::from_millis(night.elapsed_ms) < simulated::elapsed() {
                continue;
            }
            sleep_until(night.elapsed_ms.saturating_sub(EVENING_MS)).await;
            if night.day == Day::Billing || self.session.rng.happens(300) {
                self.shop(&mut borrower).await;
            }
            let early = night.elapsed_ms.saturating_sub(JITTER_MS);
            sleep_until(early.saturating_add(self.session.rng.below(2 * JITTER_MS))).await;
            let racing = self.at_midnight(&borrower, night.day);
            self.all_at_once(racing).await;
        }
        for order in borrower.charges {
            self.ask(Command::Act { order, action: merchant::Action::Settle.encode() }).await;
        }
        sleep_until(nights::HARM_MS.saturating_add(EVENING_MS)).await;
    }

    async fn open_line(&mut self) -> Option<Borrower> {
        let slot = self.account().slot();
        let (account, _) = self.open_spare(slot, WALLET).await?;
        let line = line_id(TenantId(0), account, PAY_LATER);
        let (product, decision) = (PAY_LATER.to_owned(), "sim".to_owned());
        let terms = Terms { account, product, bill_day: 1, decision, limit: LIMIT };
        let is_open = self.make(line, terms.encode()).await;
        self.expect(is_open, || format!("credit: {line} was not opened"));
        let mut card = None;
        if self.session.rng.happens(300) {
            let bank_card = self.bank_card("tok_credit".to_owned());
            card = Some(self.bind(account, CardId(1), bank_card).await);
        }
        let autopay = self.session.rng.pick(&[Autopay::Off, Autopay::Minimum, Autopay::Full])?;
        let action = Action::SetAutopay { autopay, card }.encode();
        self.ask(Command::Act { order: line, action }).await;
        let draws_to_card = self.session.rng.happens(500);
        Some(Borrower { line, card, draws_to_card, charges: Vec::new() })
    }

    fn on_line(&mut self, borrower: &Borrower, action: &Action) -> Request {
        self.request(Command::Act { order: borrower.line, action: action.encode() })
    }

    /// Two payments race for one charge. They also race a draw and another purchase for the credit
    /// limit.
    async fn shop(&mut self, borrower: &mut Borrower) {
        let (merchant, amount) = (self.account(), self.amount(AMOUNT_MAX));
        let charge = self.order(AccountKind::Charge, merchant.slot());
        let terms = merchant::Terms { merchant, amount, fee: Rate::ZERO, share_cap: Rate::ZERO };
        self.make(charge, terms.encode()).await;
        borrower.charges.push(charge);
        let plan = Instalments { periods: PERIODS, pricing: Pricing::Listed };
        let pay = purchase(charge.payee(), amount, self.session.rng.happens(300).then_some(plan));
        let card =
            borrower.card.filter(|_| borrower.draws_to_card && self.session.rng.happens(800));
        let draw = Action::Draw { amount: self.amount(AMOUNT_MAX), card, plan: None };
        let actions = [pay.clone(), pay, draw, self.any_purchase()];
        let requests = actions.map(|action| self.on_line(borrower, &action));
        self.all_at_once(requests.into()).await;
    }

    /// One payee in five does not exist.
    fn any_purchase(&mut self) -> Action {
        let shop = self.account();
        let payee =
            if self.session.rng.happens(200) { accounts::nobody(shop.slot()) } else { shop };
        purchase(payee, self.amount(AMOUNT_MAX / 2), None)
    }

    fn at_midnight(&mut self, borrower: &Borrower, day: Day) -> Vec<Request> {
        let mut racing = Vec::new();
        if day == Day::Billing {
            for &order in &borrower.charges {
                let action = merchant::Action::Refund(self.amount(AMOUNT_MAX / 3)).encode();
                racing.push(self.request(Command::Act { order, action }));
            }
        } else if self.session.rng.happens(700) {
            let card =
                borrower.card.filter(|_| borrower.draws_to_card || self.session.rng.happens(300));
            let (amount, allocation) = (self.amount(AMOUNT_MAX), Allocation::OldestFirst);
            racing.push(self.on_line(borrower, &Action::Repay { amount, card, allocation }));
        }
        if self.session.rng.happens(100) {
            let actions =
                [self.any_purchase(), self.any_purchase(), Action::Close, self.any_purchase()];
            racing.extend(actions.map(|action| self.on_line(borrower, &action)));
        }
        racing
    }
}

const fn purchase(payee: AccountId, amount: Amount, plan: Option<Instalments>) -> Action {
    Action::Pay(Purchase {
        payee,
        amount,
        plan,
        way: Way::Online,
        is_confirmed: false,
        until: None,
    })
}
