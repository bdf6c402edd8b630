//! The moves of the lender and the operator.

use std::rc::Rc;

use ledger::directory::{Name, Record};
use ledger::{Currency, Feature};
use wire::proto::v1::{
    self, CreditActivityKind, CreditActivityState, CreditApplicationState, CreditCorrection,
    CreditLineState, QuotedOperation,
};

use super::borrower::{quote, reason};
use super::game::AMPLE_CAP;
use super::{Act, Game};
use crate::api::{TENANT, call, cny};
use crate::history::Move;
use crate::screens::{Line, is_adverse, minor};

impl Game {
    /// Below level 4 the operator has no call for it.
    pub(super) fn set_cap(&mut self, cap: i64) {
        self.api.narrate(|| format!("the operator allows loans of {cap}"));
        self.cap = cap;
        if Feature::LendingCaps.is_on_at(self.api.cluster.level()) {
            let name = Name::LendingCap(TENANT, Currency::CNY);
            self.api.cluster.direct(name, Record::Number(cap.cast_unsigned()));
        }
    }

    /// A new grant replaces the lender's earlier decisions.
    fn note_grant(&mut self) {
        self.refused.remove(self.step.seat.owner());
        let diary = self.diary();
        (diary.cut_limit, diary.raised_rate, diary.is_frozen) = (None, None, false);
    }

    pub(super) fn open_line(&mut self) -> Option<()> {
        call!(
            self.api,
            OpenCreditLineRequest {
                account: self.account(),
                product: self.line_id().product,
                limit: cny(self.pick([2_000_000, 2_000_000, 500_000])),
                bill_day: self.pick([1, 10, 20, 31]),
                decision_id: reason(),
            }
        )?;
        self.note_grant();
        Some(())
    }

    pub(super) fn import(&mut self, line: Option<&Line>) -> Option<()> {
        let (periods, months) = (self.pick([12, 6, 24]), self.pick([4_u32, 0, 2, 5]));
        let missed = self.pick([0, 0, 1, 3]).min(months);
        let start = self.api.cluster.today().plus_months(-months.cast_signed())?;
        let asked = v1::ImportLoanRequest {
            account: self.account(),
            product: self.line_id().product,
            loan_id: self.api.key(),
            amount: cny(self.step.amount),
            instalments: Some(self.agreed_terms(periods)),
            start_date: start.to_string(),
            bill_day: line.map_or(self.pick([1, 15, 0]), |it| it.bill_day),
            paid_periods: months - missed,
            penalties_minor: if missed > 1 { self.pick([0, 5_000]) } else { 0 },
            ..Default::default()
        };
        // A refused import may still have opened its line.
        let loan = self.api.import(&asked).or_else(|| {
            self.look();
            None
        })?;
        let diary = self.diary();
        diary.imported += minor(&loan.principal);
        let (number, terms) = (loan.plan.rsplit('/').next()?.parse().unwrap(), asked.instalments?);
        diary.imported_plans.push(number);
        if terms.pricing() != v1::InstalmentPricing::FlatFee && minor(&asked.amount) >= 100_000 {
            diary.imported_ppm.insert(number, terms.rate_ppm?);
        }
        diary.allows_autopay = false;
        Some(())
    }

    pub(super) fn decide_application(&mut self) -> Option<()> {
        let (account, product) = (self.account(), self.line_id().product);
        let referred = self.api.applications().into_iter().find(|it| {
            it.state() == CreditApplicationState::Referred
                && it.account == account
                && it.product == product
        })?;
        let is_granted = self.one_in(2);
        call!(
            self.api,
            DecideCreditApplicationRequest {
                name: referred.name,
                is_granted: Some(is_granted),
                limit: cny(self.step.amount).filter(|_| is_granted),
                decision_id: reason(),
            }
        )?;
        if is_granted {
            self.note_grant();
        } else {
            self.refused.insert(self.step.seat.owner());
        }
        Some(())
    }

    pub(super) fn set_limit(&mut self, line: &Line) -> Option<()> {
        let (name, limit) = (line.name.clone(), self.step.amount * self.pick([1, 10]));
        call!(self.api, SetCreditLimitRequest { name, limit: cny(limit), decision_id: reason() })?;
        self.diary().cut_limit = (limit < minor(&line.limit)).then_some(limit);
        Some(())
    }

    pub(super) fn set_frozen(&mut self, line: &Line) -> Option<()> {
        let is_frozen = line.state() != CreditLineState::Frozen;
        call!(
            self.api,
            SetCreditFrozenRequest { name: line.name.clone(), is_frozen: Some(is_frozen) }
        )?;
        self.diary().is_frozen = is_frozen;
        Some(())
    }

    pub(super) fn set_terms(&mut self, line: &Line) -> Option<()> {
        let (rate, bill_day) =
            self.pick([(Some(650), None), (Some(300), None), (None, Some(5)), (None, Some(28))]);
        let name = line.name.clone();
        call!(
            self.api,
            SetCreditTermsRequest { name, daily_interest_ppm: rate, bill_day, reason: reason() }
        )?;
        if let Some(rate) = rate {
            self.diary().had_interest_above_penalty |=
                (1..rate).contains(&line.rates.as_ref()?.daily_penalty_ppm);
            self.diary().raised_rate =
                (rate > line.rates.as_ref()?.daily_interest_ppm).then_some(rate);
        }
        Some(())
    }

    fn repayments(&self, line: &Line) -> Vec<v1::CreditActivity> {
        let mut all = self.api.activities(&line.view);
        all.retain(|it| {
            let is_done = |it: v1::CreditActivity| it.state() == CreditActivityState::Done;
            it.kind() == CreditActivityKind::Repayment
                && self.api.activity(&line.view, &it.name).is_some_and(is_done)
        });
        all
    }

    pub(super) fn bounce(&mut self, line: &Line) -> Option<Act> {
        let by_card = self.repayments(line).into_iter().filter(|it| !it.card.is_empty());
        let repayment = self.step.choices.among(by_card)?;
        call!(self.api, BounceCreditRepaymentRequest { name: repayment.name.clone() })?;
        let diary = self.diary();
        let is_after_fraud = diary.repaid_before_fraud.contains(&repayment.name);
        // The lender bears it, as far as the wallet no longer has what was returned.
        diary.bounced_and_corrected += if is_after_fraud { minor(&repayment.amount) } else { 0 };
        diary.bounced += minor(&repayment.amount);
        diary.was_repaid_twice |= diary.has_had_relief();
        // The debt returns on its old terms, also if a refund has meanwhile turned it into cash.
        self.has_concession |= diary.was_repaid_twice;
        let card = self.account();
        *self.api.cluster.cards.get_mut(&card).unwrap() += minor(&repayment.amount);
        Some(if is_after_fraud { Act::BouncedAfterFraud } else { Act::Other })
    }

    fn decide_dispute(&mut self, dispute: &v1::CreditDispute, is_upheld: bool) -> Option<()> {
        let name = dispute.purchase.clone();
        call!(
            self.api,
            DecideCreditDisputeRequest { name, is_upheld: Some(is_upheld), reason: reason() }
        )?;
        if is_upheld {
            // The withheld charges are waived, and some of them may be those of cash.
            self.has_concession = true;
            let purchase =
                self.diary().purchases.iter_mut().find(|it| it.name == dispute.purchase)?;
            purchase.upheld = minor(&dispute.amount);
            purchase.undone += purchase.upheld;
        }
        Some(())
    }

    pub(super) fn decide_any_dispute(&mut self, line: &Line) -> Option<Act> {
        let (dispute, is_upheld) = (self.step.choices.among(&line.disputes)?, self.one_in(2));
        self.decide_dispute(dispute, is_upheld)?;
        let arrears =
            self.disputed_arrears.filter(|(seat, _)| *seat == self.step.seat && !is_upheld);
        Some(arrears.map_or(Act::Other, |(_, past_due)| Act::Rejected { past_due }))
    }

    pub(super) fn clear(&mut self, line: &Line) {
        self.step.choices = Default::default();
        for _ in 0..self.diary().purchases.len() {
            self.dispute(line);
        }
        self.look();
        for dispute in &Rc::clone(&self.screens).lines[&self.step.seat].disputes {
            self.decide_dispute(dispute, true);
        }
    }

    pub(super) fn restructure(&mut self, line: &Line) -> Option<Act> {
        let mut terms = self.terms();
        if let Some(request) = line.restructuring_request.as_ref().filter(|_| !self.one_in(3)) {
            terms.periods = request.periods;
        }
        let (instalments, amount_minor) = (Some(terms), self.pick([None, None, Some(1_000)]));
        let quoted = quote!(self, line, Restructure { amount_minor, instalments });
        let (name, waiver) = (line.name.clone(), amount_minor.and_then(cny));
        call!(self.api, RestructureCreditRequest { name, instalments, waiver })?;
        self.has_concession |= amount_minor.is_some();
        self.diary().was_last_waived = amount_minor.is_some();
        Some(quoted)
    }

    pub(super) fn enforce(&mut self, line: &Line) -> Option<()> {
        let name = line.name.clone();
        match self.step.kind {
            Move::Accelerate => call!(self.api, AccelerateCreditRequest { name }),
            Move::WriteOff => call!(self.api, WriteOffCreditRequest { name }),
            _ => call!(self.api, RefuseCreditRestructuringRequest { name, reason: reason() }),
        }?;
        self.has_concession |= self.step.kind != Move::RefuseRestructuring;
        self.diary().credits.has_others |= self.step.kind == Move::WriteOff;
        Some(())
    }

    pub(super) fn correct(&mut self, line: &Line) -> Option<Act> {
        let receipts = self.repayments(line).into_iter().filter_map(|it| it.receipt);
        let charges_paid: i64 = receipts.map(|it| minor(&it.interest) + minor(&it.fees)).sum();
        let (any, owed) = (self.step.amount, minor(&line.owed));
        let amount = self.pick([any, charges_paid, owed / 2, owed]).max(1);
        let (kind, amount, forgiven) = match self.step.kind {
            Move::Waive => {
                (CreditCorrection::Waiver, self.pick([Some(amount), None]), self.diary().bounced)
            }
            Move::Forgive => (CreditCorrection::Credit, Some(amount), amount),
            Move::SettleForLess => (CreditCorrection::Settlement, Some(amount), owed - amount),
            _ => (CreditCorrection::Fraud, None, i64::from(u32::MAX)),
        };
        let (name, sent) = (line.name.clone(), self.including_paid(kind, amount));
        let made = call!(
            self.api,
            CorrectCreditRequest {
                name,
                kind: sent.into(),
                amount: amount.and_then(cny),
                reason: reason()
            }
        );
        if made.is_none() {
            let is_first = !self.diary().has_had_relief();
            let returns = kind != CreditCorrection::Settlement && amount == Some(charges_paid);
            return (is_first && returns && self.cap == AMPLE_CAP).then_some(Act::CouldNotReturn);
        }
        if kind == CreditCorrection::Fraud {
            self.diary().repaid_before_fraud =
                self.repayments(line).into_iter().map(|it| it.name).collect();
        }
        self.note_correction(line, kind, forgiven.max(0));
        Some(Act::Other)
    }

    pub(super) fn apologise(&mut self, line: &Line) -> Option<()> {
        let (name, kind, amount) =
            (line.name.clone(), CreditCorrection::Credit, 1 + self.step.amount / 20);
        let sent = self.including_paid(kind, Some(amount));
        call!(
            self.api,
            CorrectCreditRequest { name, kind: sent.into(), amount: cny(amount), reason: reason() }
        )?;
        self.note_correction(line, kind, amount);
        Some(())
    }

    /// The kind that may return payments at the cluster's level, so that a history is the same at every level.
    fn including_paid(&self, kind: CreditCorrection, amount: Option<i64>) -> CreditCorrection {
        let must_say = amount.is_some()
            && ledger::Feature::GuardedCorrections.is_on_at(self.api.cluster.level());
        if must_say && kind == CreditCorrection::Waiver {
            CreditCorrection::WaiverIncludingPaid
        } else if must_say && kind == CreditCorrection::Credit {
            CreditCorrection::CreditIncludingPaid
        } else {
            kind
        }
    }

    fn note_correction(&mut self, line: &Line, kind: CreditCorrection, forgiven: i64) {
        self.has_concession = true;
        let diary = self.diary();
        (diary.was_corrected, diary.bounced_and_corrected) = (true, diary.bounced);
        diary.forgiven += forgiven;
        let credits = &mut diary.credits;
        credits.earlier = credits.sum;
        if kind == CreditCorrection::Credit {
            credits.purchases =
                if credits.sum == 0 { diary.purchases.len() } else { credits.purchases };
            credits.sum += forgiven;
            credits.charges += (minor(&line.owed) - minor(&line.principal)).clamp(0, forgiven);
        }
        credits.has_others |=
            matches!(kind, CreditCorrection::Settlement | CreditCorrection::Fraud);
    }

    pub(super) fn amend_mark(&mut self, line: &Line) -> Option<()> {
        let mark =
            self.step.choices.among(self.api.marks(&line.view).into_iter().filter(is_adverse))?;
        let amount = self.pick([None, cny(100)]);
        call!(self.api, AmendCreditMarkRequest { name: mark.name, amount, reason: reason() })
            .map(drop)
    }
}
