//! A borrower's moves, and the shop's refunds.

use wire::convert::{ChargeTariff, NewRefund, ToIntent, account_name, card_name, new_charge};
use wire::proto::v1::{self, CreditAutopay, InstalmentPricing, QuotedOperation, credit_operation};

use super::diary::Purchase;
use super::wallets::{ADULT_BORN, birth_date};
use super::{Act, Figure, Game};
use crate::api::{CARD, TENANT, call, cny, request};
use crate::history::Move;
use crate::screens::{Line, date, minor};

/// Quotes an operation on a line.
macro_rules! quote {
    ($game:expr, $line:expr, $operation:ident { $($field:ident $(: $value:expr)?),* }) => {{
        let asked = v1::GetCreditQuoteRequest {
            name: $line.name.clone(),
            operation: QuotedOperation::$operation.into(),
            $($field $(: $value)?,)*
            ..Default::default()
        };
        Act::Quoted($game.api.quote(&$line.view, &asked).map(Box::new))
    }};
}

pub(super) use quote;

/// What one card order can take under the shipped table.
const CARD_ORDER_MAX: i64 = 5_000_000;

pub(super) fn reason() -> String {
    "R-1".to_owned()
}

/// Whether only time changes the line.
fn is_still(line: &Line) -> bool {
    line.disputes.is_empty() && line.pending.is_empty() && line.autopay() == CreditAutopay::Off
}

impl Game {
    /// Mostly terms that a borrower may choose, and sometimes a price that the lender agrees.
    pub(super) fn terms(&mut self) -> v1::InstalmentTerms {
        use InstalmentPricing::{Daily, Listed};
        let periods = self.pick([3, 6, 12, 24]);
        match self.pick([Some(Listed), Some(Listed), Some(Daily), None]) {
            Some(it) => v1::InstalmentTerms { periods, pricing: it.into(), ..Default::default() },
            None => self.agreed_terms(periods),
        }
    }

    pub(super) fn agreed_terms(&mut self, periods: u32) -> v1::InstalmentTerms {
        use InstalmentPricing::{Annuity, EqualPrincipal, FlatFee};
        self.has_concession = true;
        let (pricing, rate) = self.pick([
            (FlatFee, 2_500 * periods),
            (FlatFee, 0),
            (Annuity, 59_000),
            (Annuity, 220_000),
            (EqualPrincipal, 120_000),
        ]);
        v1::InstalmentTerms { periods, pricing: pricing.into(), rate_ppm: Some(rate), day_count: 0 }
    }

    pub(super) fn apply(&mut self) -> Option<Act> {
        let birth_date = self.pick([ADULT_BORN.to_owned(), birth_date(self.step.seat.wallet)]);
        let (account, product) = (self.account(), self.line_id().product);
        let asked = request!(self.api, ApplyForCreditRequest { account, product, birth_date });
        self.api.apply(&asked).map(Box::new).map(Act::Applied)
    }

    pub(super) fn buy(&mut self, line: &Line) -> Option<Act> {
        let (price, instalments) = (self.step.amount, self.one_in(3).then(|| self.terms()));
        let friend = (self.step.kind == Move::BuyFromFriend).then(|| self.other_wallet());
        // Only its score tells an unprotected wallet from a merchant's account.
        if let Some(friend) = friend.filter(|it| self.api.score(self.wallets[*it]).is_none()) {
            self.open_score(friend)?;
        }
        let seller = account_name(friend.map_or(self.shop, |it| self.wallets[it]));
        let mut charge = None;
        if self.one_in(3) {
            let (merchant_account, amount) = (seller.clone(), cny(price));
            let asked = request!(self.api, CreateChargeRequest { merchant_account, amount });
            charge =
                Some(self.api.send(&asked, new_charge(&asked, TENANT, ChargeTariff::default()))?.1);
        }
        let quoted = quote!(self, line, Pay { amount_minor: Some(price), instalments });
        let (name, payee) = (line.name.clone(), charge.clone().unwrap_or(seller));
        let (paid, _) =
            call!(self.api, PayWithCreditRequest { name, payee, amount: cny(price), instalments })?;
        if let Some(friend) = friend {
            self.diary().drawn += price;
            self.received[friend] += price;
        } else {
            let name = self.line_id().activity_name(paid.transfer);
            let (refunded, undone, upheld, was_disputed) = (0, 0, 0, false);
            let purchase =
                Purchase { name, paid, charge, price, refunded, undone, upheld, was_disputed };
            self.diary().purchases.push(purchase);
        }
        Some(quoted)
    }

    pub(super) fn draw(&mut self, line: &Line) -> Option<Act> {
        let (amount, instalments) = (self.step.amount, self.one_in(2).then(|| self.terms()));
        let quoted = quote!(self, line, Draw { amount_minor: Some(amount), instalments });
        let (name, card) = (line.name.clone(), self.card_or_wallet());
        let asked =
            request!(self.api, DrawCreditRequest { name, amount: cny(amount), card, instalments });
        if self.one_in(4) {
            let operation =
                v1::CreditOperation { request: Some(credit_operation::Request::Draw(asked)) };
            let intent = operation.to_intent(TENANT);
            self.api.send(&v1::SubmitCreditBatchRequest { operations: vec![operation] }, intent)?;
        } else {
            self.api.send(&asked, asked.to_intent(TENANT))?;
        }
        self.diary().drawn += amount;
        Some(quoted)
    }

    pub(super) fn cancel_draw(&mut self, line: &Line) -> Option<()> {
        let plan = self.pick([0, line.open_plans.last().copied().unwrap_or(0)]);
        let amount = cny(self.step.amount).filter(|_| plan == 0);
        call!(self.api, CancelCreditDrawRequest { name: line.name.clone(), amount, plan }).map(drop)
    }

    /// Repays any amount, or a figure that the line shows.
    pub(super) fn repay(&mut self, line: &Line) -> Option<Act> {
        let mut amounts =
            vec![(None, self.step.amount), (Some(Figure::PastDue), minor(&line.past_due))];
        for bill in &line.open_bills {
            amounts.push((Some(Figure::Bill(bill.number)), minor(&bill.unpaid)));
            amounts.push((Some(Figure::Minimum(bill.number)), minor(&bill.unpaid_minimum)));
        }
        amounts.push((None, minor(&line.owed) / 3));
        let (figure, amount) =
            self.step.choices.among(amounts.into_iter().filter(|it| it.1 > 0))?;
        let dearest_first = self.one_in(4) && figure.is_none();
        let quoted = || quote!(self, line, Repay { amount_minor: Some(amount), dearest_first });
        let act = figure.map_or_else(quoted, Act::PaidFigure);
        let (name, card) = (line.name.clone(), self.card_or_wallet());
        call!(self.api, RepayCreditRequest { name, amount: cny(amount), card, dearest_first })?;
        Some(act)
    }

    pub(super) fn pay_off(&mut self, line: &Line) -> Option<Act> {
        let act = quote!(self, line, PayOff {});
        let (name, card) = (line.name.clone(), self.card_or_wallet());
        let quoted = cny(Some(minor(&line.owed)).filter(|it| *it > 0)?);
        let can_pay = card.is_empty() && self.api.can_pay(self.wallet(), 2 * minor(&quoted) + 100);
        let paid = call!(self.api, PayOffCreditRequest { name, card, quoted });
        paid.map(|_| act).or(can_pay.then_some(Act::CouldNotPayOff))
    }

    /// The borrower of a closed wallet binds a card for it, if need be.
    pub(super) fn pay_off_by_card(&mut self, line: &Line) -> Option<Act> {
        let quoted = cny(Some(minor(&line.owed)).filter(|it| *it > 0)?);
        let is_closed = self.is_closed[self.step.seat.wallet];
        if is_closed {
            self.api.bind_card(self.wallet());
        }
        let (name, card) = (line.name.clone(), card_name(self.wallet(), CARD));
        let can_pay = is_closed && minor(&quoted) <= CARD_ORDER_MAX;
        let paid = call!(self.api, PayOffCreditRequest { name, card, quoted });
        paid.map(|_| Act::Other).or(can_pay.then_some(Act::CouldNotPayOff))
    }

    pub(super) fn stall(&mut self, line: &Line) -> Option<Act> {
        let oldest =
            self.diaries.get(&self.step.seat)?.purchases.iter().position(|it| !it.was_disputed);
        let oldest = oldest
            .filter(|_| is_still(line) && minor(&line.past_due) + minor(&line.written_off) == 0)?;
        let due = line.open_bills.last();
        let today = self.api.cluster.today();
        let before_bill = today.plus_days(date(&line.next_bill_date).days_since(today) - 1);
        self.wait_until(due.map_or(before_bill, |it| date(&it.due_date)));
        let on_bills = |game: &mut Self| {
            game.look();
            let line = &game.screens.lines[&game.step.seat];
            let debts = game.api.debts(&line.view);
            let sum = |kind| {
                debts.iter().filter(|it| it.kind() == kind).map(|it| minor(&it.amount)).sum::<i64>()
            };
            (sum(v1::CreditDebtKind::Bill), sum(v1::CreditDebtKind::Disputed))
        };
        let (before, _) = on_bills(self);
        let purchase = &mut self.diary().purchases[oldest];
        purchase.was_disputed = true;
        let name = purchase.name.clone();
        if self.open_dispute(name.clone(), None).is_none() {
            return Some(Act::Other);
        }
        let taken = before - on_bills(self).0;
        self.wait_until(self.api.cluster.today().plus_days(1));
        let (before, disputed) = on_bills(self);
        call!(
            self.api,
            DecideCreditDisputeRequest { name, is_upheld: Some(false), reason: reason() }
        )?;
        let withheld = if due.is_some() { taken } else { disputed };
        Some(Act::Stalled { withheld, billed: on_bills(self).0 - before })
    }

    pub(super) fn convert(&mut self, line: &Line) -> Option<Act> {
        let instalments = Some(self.terms());
        let is_unbilled = self.one_in(2);
        let purchase = self.diary().purchases.last().filter(|_| is_unbilled);
        let amount_minor = purchase.map(|it| it.price);
        let charge = purchase.and_then(|it| it.charge.clone()).unwrap_or_default();
        let quoted = quote!(self, line, Convert { amount_minor, instalments });
        let (name, amount) = (line.name.clone(), amount_minor.and_then(cny));
        call!(self.api, ConvertCreditRequest { name, instalments, amount, charge }).map(|_| quoted)
    }

    pub(super) fn repay_plan(&mut self, line: &Line) -> Option<Act> {
        let plan = *self.step.choices.among(&line.open_plans)?;
        let (name, card) = (self.line_id().plan_name(plan), self.card_or_wallet());
        if self.step.kind == Move::Settle {
            let quoted = quote!(self, line, Settle { plan });
            return call!(self.api, SettleCreditPlanRequest { name, card }).map(|_| quoted);
        }
        let (amount, lower_payment) = (1 + self.step.amount / 4, self.one_in(2));
        let quoted = quote!(self, line, Prepay { plan, amount_minor: Some(amount), lower_payment });
        call!(
            self.api,
            PrepayCreditPlanRequest { name, card, amount: cny(amount), lower_payment }
        )?;
        Some(quoted)
    }

    pub(super) fn set_autopay(&mut self, line: &Line) -> Option<()> {
        use CreditAutopay::{Full, Minimum, Off};
        let (autopay, card) =
            (self.pick([Full, Full, Minimum, Minimum, Off]), self.card_or_wallet());
        call!(
            self.api,
            SetCreditAutopayRequest { name: line.name.clone(), autopay: autopay.into(), card }
        )?;
        self.diary().allows_autopay = autopay != Off;
        Some(())
    }

    pub(super) fn close(&mut self, line: &Line) -> Option<()> {
        call!(self.api, CloseCreditLineRequest { name: line.name.clone() }).map(drop)
    }

    pub(super) fn dispute(&mut self, line: &Line) -> Option<()> {
        let is_partial = self.one_in(4);
        let purchases = self.diaries.get_mut(&self.step.seat)?.purchases.iter_mut();
        let purchase = self.step.choices.among(purchases.filter(|it| !it.was_disputed))?;
        purchase.was_disputed = true;
        let (name, amount) =
            (purchase.name.clone(), cny(1 + purchase.price / 3).filter(|_| is_partial));
        if self.step.kind == Move::DisputeInVain {
            // A dispute posts the penalty that has accrued, as a repayment does. So both twins repay 0.01.
            call!(self.api, RepayCreditRequest { name: line.name.clone(), amount: cny(1) })?;
            if !self.is_twin && self.open_dispute(name.clone(), amount).is_some() {
                call!(
                    self.api,
                    DecideCreditDisputeRequest { name, is_upheld: Some(false), reason: reason() }
                )
                .unwrap();
            }
            return Some(());
        }
        self.open_dispute(name, amount)?;
        self.disputed_arrears = is_still(line).then_some((self.step.seat, minor(&line.past_due)));
        Some(())
    }

    fn open_dispute(&mut self, name: String, amount: Option<v1::Money>) -> Option<()> {
        call!(self.api, DisputeCreditPurchaseRequest { name, amount, reason: reason() }).map(drop)
    }

    pub(super) fn request_restructuring(&mut self, line: &Line) -> Option<()> {
        let (name, periods) = (line.name.clone(), self.pick([6, 3, 12, 5]));
        call!(self.api, RequestCreditRestructuringRequest { name, periods, reason: reason() })
            .map(drop)
    }

    pub(super) fn refund(&mut self) -> Option<Act> {
        let purchases = self.diaries.get_mut(&self.step.seat)?.purchases.iter_mut();
        let purchase = self.step.choices.among(purchases.filter(|it| it.refunded < it.price))?;
        let left = purchase.price - purchase.refunded;
        let amount = self.step.choices.pick([left, 1 + left / 3]);
        if let Some(name) = purchase.charge.clone() {
            let asked = request!(self.api, RefundChargeRequest { name, units_minor: amount });
            self.api.send(
                &asked,
                NewRefund::read(&asked, TENANT.into()).map(|it| it.into_intent(None)),
            )?;
        } else {
            let transfer = purchase.name.clone();
            let asked =
                request!(self.api, RefundCreditPurchaseRequest { transfer, amount: cny(amount) });
            self.api.refund_purchase(&asked, self.shop, purchase.paid, purchase.price)?;
        }
        purchase.refunded += amount;
        purchase.undone = purchase.undone.max(purchase.refunded);
        Some(if purchase.was_disputed { Act::Other } else { Act::Refunded(amount) })
    }
}
