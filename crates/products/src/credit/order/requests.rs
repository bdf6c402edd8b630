//! Request handling for a line that is up to date.

use ledger::{
    AccountId, AccountKind, Amount, Authority, Feature, FinancedPayment, OrderId, Present,
    Rejection, TransferId,
};

use super::action::{funds, lending};
use super::body::encode;
use super::draft::Draft;
use super::journal::{CLEARING, Route, WALLET};
use super::pending::Pending;
use super::{Action, Activity, Purchase, Servicing};
use crate::customer::credit::CreditUse;
use crate::event::credit::{ActivityId, ActivityKind};
use crate::feature::has_safeguards;
use crate::loan::line::{Autopay, Debt, Event, Financed, Operation, PLANS_MAX, Pricing, Spending};
use crate::message::consent::{Instalments, RequestDigest};
use crate::model::card::CardId;

impl Draft<'_> {
    /// Consumes the borrower's consent to an action that moves no money now. Payments use
    /// authorizations instead.
    pub(super) fn use_consent(
        &mut self,
        action: &Action,
        encoded: &[u8],
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let (line, tenant) = (self.order.id, self.order.tenant);
        let is_unbound = || present.allows_unbound_consent(tenant);
        let converts = matches!(action, Action::ConvertPurchase { .. } | Action::ConvertBill(_));
        if converts && present.has(Feature::OnePerson) && !is_unbound() {
            self.check_wallet(present)?;
        }
        let request = || RequestDigest::new(line, encoded);
        let Some(borrower) = &mut self.borrower else { return Ok(()) };
        let converts_or_closes = converts || matches!(action, Action::Close);
        let restructures = matches!(
            action,
            Action::Service(
                Servicing::RequestRestructuring { .. }
                    | Servicing::RequestRestructuringWithin { .. }
            )
        );
        if let Action::SetAutopay { autopay, card } = *action
            && autopay != Autopay::Off
        {
            borrower.confirm_autopay(card, request())
        } else if converts_or_closes && is_unbound() {
            borrower.drop_consent(request());
            Ok(())
        } else if (converts_or_closes || restructures) && present.has(Feature::BoundConsent) {
            borrower.confirm(request())
        } else {
            Ok(())
        }
    }

    pub(super) fn ask(&mut self, action: Action, present: Present<'_>) -> Result<(), Rejection> {
        let operation = action.operation().ok_or(Rejection::InvalidCommand);
        let repayment = self.activity(ActivityKind::Repayment, 0, present);
        let repayment = Activity { date: self.repayment_date(), ..repayment };
        let cancellation = Activity { kind: ActivityKind::Cancellation, ..repayment };
        match action {
            Action::Pay(purchase) => self.pay(purchase, present),
            Action::Draw { amount, card, plan } => self.draw(amount, card, plan, present),
            Action::CancelDraw(_) => self.pay_price(cancellation, operation?, None, present),
            Action::CancelLoan(plan) => self.pay_price(
                Activity { plan: Some(plan), ..cancellation },
                operation?,
                None,
                present,
            ),
            Action::Repay { amount, card, .. } => self.repay(
                Activity { amount: amount.minor(), card, ..repayment },
                operation?,
                present,
            ),
            Action::Settle { plan, card, quoted } => self.pay_price(
                Activity { plan: Some(plan), card, ..repayment },
                operation?,
                quoted,
                present,
            ),
            Action::Prepay { plan, card, .. } => self.pay_price(
                Activity { plan: Some(plan), card, ..repayment },
                operation?,
                None,
                present,
            ),
            Action::Import(import) => self.import(&import, present),
            Action::SetAutopay { autopay, card } => self.set_autopay(autopay, card, present),
            Action::ConvertPurchase { payee, .. } => self.convert(operation?, payee, present),
            Action::ConvertBill(_) => self.convert(operation?, None, present),
            Action::Restructure { .. } => {
                self.convert(operation?, None, present)?;
                self.hold_back_restructured()
            }
            Action::SetFrozen(is_frozen) => self.set_frozen(is_frozen),
            Action::AmendMark { mark, amount, reason } => self.amend(
                super::Amendment::Mark { mark, amount: amount.map(Amount::minor) },
                present.protect(&reason),
            ),
            Action::SetLimit { account, decision, limit } if account == self.body.account => {
                self.set_limit(decision, limit, present)
            }
            Action::SetLimit { .. } => Err(Rejection::InvalidCommand),
            Action::Service(request) => self.service(request, present),
            Action::Bounce(id) => self.bounce(id, present),
            Action::Close | Action::Accelerate | Action::WriteOff => self.perform(operation?),
        }
    }

    pub(super) fn activity(
        &self,
        kind: ActivityKind,
        minor: u64,
        present: Present<'_>,
    ) -> Activity {
        Activity::new(ActivityId::Request(present.transfer()), kind, self.today(), minor)
    }

    /// Refuses to pay envelopes, offers and the borrower's own wallet, which would turn credit into
    /// interest-free cash.
    fn pay(&mut self, purchase: Purchase, present: Present<'_>) -> Result<(), Rejection> {
        let Purchase { payee, amount, plan, way, is_confirmed, until } = purchase;
        if until.is_some_and(|until| until <= self.now) {
            return Err(Rejection::CodeExpired);
        }
        if payee == self.body.account {
            return Err(Rejection::SameAccount);
        }
        let is_merchant_paid = plan.is_some_and(|plan| plan.pricing == Pricing::MerchantPaid);
        match OrderId::of_payee(payee) {
            Some(order) if order.kind() != Some(AccountKind::Charge) || order.payee() != payee => {
                return Err(Rejection::OrderNotPayable);
            }
            None if is_merchant_paid => return Err(Rejection::CreditNotOffered),
            Some(_) | None => {}
        }
        let activity = self.activity(ActivityKind::Purchase, amount.minor(), present);
        let usage = CreditUse::Purchase { payee, way, is_confirmed, plan };
        let pending =
            self.lend(Activity { payee: Some(payee), ..activity }, plan, usage, present)?;
        self.finance(pending, payee, present)
    }

    /// Pays for another order, which has the borrower's authorization.
    pub(super) fn pay_for(
        &mut self,
        collector: OrderId,
        payee: AccountId,
        charge: AccountId,
        amount: Amount,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let activity = self.activity(ActivityKind::Purchase, amount.minor(), present);
        let activity = Activity { payee: Some(charge), ..activity };
        let mut pending = self.lend(activity, None, CreditUse::Collection, present)?;
        pending.collector = Some((collector, payee));
        self.finance(pending, payee, present)
    }

    /// A payee on this shard is paid within the step, or the whole step is rejected.
    fn finance(
        &mut self,
        pending: Pending,
        payee: AccountId,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let Activity { id, amount, .. } = pending.activity;
        let fee = |event| if let Event::MerchantFee(fee) = event { Some(fee) } else { None };
        let fee = self.preview(pending.operation)?.events.into_iter().find_map(fee).unwrap_or(0);
        let (borrower, amount) = (self.body.account, Amount::from_minor(amount)?);
        self.payment = Some(FinancedPayment { borrower, payee, amount, fee, note: encode(&id) });
        self.body.pending.push(pending);
        if present.is_here(payee) { self.resolve(id, true) } else { Ok(()) }
    }

    fn draw(
        &mut self,
        amount: Amount,
        card: Option<CardId>,
        plan: Option<Instalments>,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let activity = self.activity(ActivityKind::Draw, amount.minor(), present);
        let pending =
            self.lend(Activity { card, ..activity }, plan, CreditUse::Draw(card, plan), present)?;
        self.body.pending.push(pending);
        if card.is_some() {
            return Ok(());
        }
        self.wallet(present)?.after_credit(amount)?;
        self.journal.add(CLEARING, WALLET, amount.minor());
        self.resolve(activity.id, true)
    }

    /// Checks a purchase or draw, and holds its amount.
    fn lend(
        &mut self,
        activity: Activity,
        plan: Option<Instalments>,
        usage: CreditUse,
        present: Present<'_>,
    ) -> Result<Pending, Rejection> {
        let Activity { amount, payee, card, .. } = activity;
        self.check_wallet(present)?;
        let TransferId { index, position, .. } = present.transfer();
        let hold = u128::from(index) << u16::BITS | u128::from(position);
        self.perform(Operation::Hold(hold, amount))?;
        self.check_person(usage, present)?;
        self.check_room()?;
        let spending =
            if payee.is_some() { Spending::Purchase } else { Spending::Draw(funds(card)) };
        let operation = lending(spending, amount, plan, Some(hold));
        if plan.is_some() {
            self.check_plan_room()?;
            _ = self.preview(operation)?;
        }
        let mut pending = Pending::new(activity, operation, self.approve(usage, amount)?, self.now);
        pending.hold = Some(hold);
        self.new_lending = amount;
        Ok(pending)
    }

    pub(super) fn wallet<'p>(
        &self,
        present: Present<'p>,
    ) -> Result<&'p ledger::Account, Rejection> {
        let wallet = present.account(self.body.account);
        wallet.filter(|it| it.tenant == self.order.tenant).ok_or(Rejection::AccountNotFound)
    }

    /// A wallet that cannot spend cannot borrow either.
    pub(super) fn check_wallet(&self, present: Present<'_>) -> Result<(), Rejection> {
        let wallet = self.wallet(present)?;
        wallet.check_open()?;
        if wallet.freezes.stops_debit() { Err(Rejection::AccountFrozen) } else { Ok(()) }
    }

    /// Pending plans count too, so that they can start when they are confirmed.
    pub(super) fn check_plan_room(&self) -> Result<(), Rejection> {
        let is_plan = |it: &&Pending| matches!(it.operation, Operation::StartPlan(_));
        let pending = self.body.pending.iter().filter(is_plan).count();
        let has_room = self.body.line.plans().count().saturating_add(pending) < PLANS_MAX;
        if has_room { Ok(()) } else { Err(Rejection::TooManyPlans) }
    }

    fn convert(
        &mut self,
        operation: Operation,
        payee: Option<AccountId>,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        // From level 3 on, a restructuring makes its own room.
        let is_restructuring = matches!(operation, Operation::StartPlan(it) if matches!(it.financed, Financed::Arrears(_)));
        if !(is_restructuring && self.body.line.has(Feature::CreditServicing)) {
            self.check_plan_room()?;
        }
        let outcome = self.preview(operation)?;
        let accepted = self.body.accepted_cost();
        if is_restructuring
            && (accepted.is_some() || has_safeguards(self.order.tenant, present))
            && (!self.body.line.agrees_to(&outcome.line)
                || accepted.is_some_and(|most| outcome.line.newest_plan_cost() > most))
        {
            return Err(Rejection::TermsNotAgreed);
        }
        let principal = outcome.line.plans().last().map_or(0, |(_, terms)| terms.principal.minor());
        let activity = self.activity(ActivityKind::Conversion, principal, present);
        if self.bill_that_may_be_paid().is_some() {
            self.drop_card();
        }
        self.complete(Activity { payee, ..activity }, outcome, Route::Direct);
        Ok(())
    }

    /// The wallet must have the whole amount, although an overpayment never leaves it.
    fn repay(
        &mut self,
        activity: Activity,
        operation: Operation,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let available = self.wallet(present)?.available().saturating_sub(self.journal.drawn());
        if activity.card.is_none() && available < activity.amount {
            return Err(Rejection::Insufficient { available, requested: activity.amount });
        }
        self.collect_by_hand(activity, operation, present)
    }

    /// Collects what an operation costs on the line's date.
    pub(super) fn pay_price(
        &mut self,
        activity: Activity,
        operation: Operation,
        quoted: Option<Amount>,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let price = self.preview(operation)?.debited(funds(activity.card).source());
        if let Some(quoted) = quoted.map(Amount::minor).filter(|quoted| *quoted < price) {
            return Err(Rejection::QuoteExpired { quoted, price });
        }
        let activity = Activity { amount: price, date: self.body.line.today(), ..activity };
        self.collect_by_hand(activity, operation, present)
    }

    /// A card's overpayment tops up the wallet, so it follows the top-up rules. Level 3 refuses
    /// overpayments, because a bounce would turn one into an unapproved loan.
    fn collect_by_hand(
        &mut self,
        activity: Activity,
        operation: Operation,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let Activity { card, amount, .. } = activity;
        let top_up = if card.is_some() { self.overpayment(amount, operation) } else { 0 };
        if top_up > 0 && self.body.line.has(Feature::CashControls) {
            return Err(match amount.saturating_sub(top_up) {
                0 => Rejection::NoEligibleDebt,
                max => Rejection::CreditOutOfRange { requested: amount, max },
            });
        }
        if let Ok(top_up) = Amount::from_minor(top_up) {
            self.wallet(present)?.after_credit(top_up)?;
        }
        if card.is_none() {
            self.take_withdrawal_fee(amount.saturating_sub(self.overpayment(amount, operation)));
        }
        self.collect(activity, operation, CreditUse::Repayment { card, top_up })?;
        // The ledger lets a line past the holder's own freeze, which is meant for autopay alone.
        if card.is_none()
            && present.has(Feature::ReliableAutopay)
            && self.wallet(present)?.freezes.of(Authority::User).is_some()
        {
            return Err(Rejection::AccountFrozen);
        }
        Ok(())
    }

    /// The part of a payment that exceeds the debt if the pending repayments succeed.
    fn overpayment(&self, minor: u64, operation: Operation) -> u64 {
        let is_plain = matches!(operation, Operation::Repay(..));
        let debts = self.body.line.owed().into_iter();
        let payable = debts.filter(|it| !(is_plain && matches!(it.debt, Debt::Plan(_))));
        let owed = payable.map(|it| it.amount).fold(0, u64::saturating_add);
        let repayments = self.body.pending().filter(|it| it.kind == ActivityKind::Repayment);
        let earlier = repayments.filter(|it| !(is_plain && it.plan.is_some()));
        minor.saturating_sub(earlier.map(|it| it.amount).fold(owed, u64::saturating_sub))
    }

    /// Takes the borrower's money for an operation. A rejection changes nothing in the draft.
    pub(super) fn collect(
        &mut self,
        activity: Activity,
        operation: Operation,
        usage: CreditUse,
    ) -> Result<(), Rejection> {
        let outcome = self.preview(operation)?;
        if activity.card.is_none() && activity.date <= self.body.line.today() {
            let approved = self.approve(usage, activity.amount)?;
            self.end_use(&approved, true);
            self.complete(activity, outcome, Route::Direct);
            return Ok(());
        }
        self.check_room()?;
        let approved = self.approve(usage, activity.amount)?;
        let since = self.wait_start(&activity);
        self.body.pending.push(Pending::new(activity, operation, approved, since));
        if activity.card.is_some() {
            return Ok(());
        }
        self.journal.add(WALLET, CLEARING, activity.amount);
        self.resolve(activity.id, true)
    }
}
