//! Instalment plans 分期.
//!
//! A period ends on each billing day, and is due with that bill. A short first period pays interest
//! in proportion, but a whole part of a flat fee. From level 3 the annual rate and the cost cap follow
//! the real dates; level 2 counts each period as a month.
//!
//! From level 3 a daily-interest plan bills what its schedule says: interest on the balance up to the
//! billing day, and on the billed principal up to its due date. At level 2 it accrues like a draw.
//!
//! A plan stores its terms and derives its schedule, so 360 periods take no more room than 3. When
//! a refund or prepayment lowers the unbilled principal, the schedule simply runs out sooner.
//! Interest follows the real balance, and a period's fee shrinks with its principal. The same flat fee on a
//! smaller balance is a higher rate, so the fees of a shortened plan are cut to the cost cap.

use bincode::{Decode, Encode};
use ledger::{Amount, Feature};

use super::accrual::{Cost, YEAR, lent_days};
use super::clock::day_after;
use super::debts::{FUTURE, Item, Kind};
use super::options::ppm;
use super::refusal::{require, within};
use super::timeline::Charges;
use super::{
    BillEnd, Event, Line, LineRefusal, Missing, Outcome, PlanEnd, Record, Spending, share, sum,
};
use crate::loan::annual_rate::AnnualRate;
use crate::loan::day_count::{DayCount, Span};
use crate::loan::schedule::{Model, PERIODS_MAX, Period, Terms, TermsError};
use crate::model::calendar::BusinessDate;
use crate::model::rate::{PPM, Rate};

pub const PLANS_MAX: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PlanRequest {
    pub financed: Financed,
    /// The number of monthly periods.
    pub periods: u16,
    pub pricing: Pricing,
}

/// Where a plan's principal comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Financed {
    /// A new purchase or loan of this amount, which may capture a hold.
    New(Spending, u64, Option<u128>),
    /// This much of the open cycle's purchases.
    Unbilled(u64),
    /// The current bill's ordinary principal. Its charges and instalments stay due.
    Bill,
    /// All overdue principal, with up to this much of the penalties waived.
    Arrears(u64),
}

/// What a plan costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Pricing {
    /// The product's flat fee for that many periods.
    Listed,
    /// The same fee, borne by the merchant of a new purchase 商家贴息.
    MerchantPaid,
    /// A price that the lender chose.
    Agreed(Model),
    /// Equal principal and the line's daily interest 随借随还.
    Daily,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Plan {
    pub(super) terms: Terms,
    /// The key of the plan's unbilled principal in the line's debts.
    pub(super) future: Item,
    /// How many periods of the terms have been billed.
    pub(super) billed: u16,
    /// When the open period began.
    pub(super) since: BusinessDate,
    /// The day of a cash loan, on which it can be cancelled.
    pub(super) drawn_on: Option<BusinessDate>,
    /// Its simple annual rate when it started.
    pub(super) annual_ppm: u32,
    pub(super) cost: Cost,
    /// The sum of the opening balances of its billed periods.
    pub(super) principal_months: u64,
    /// What to record when nothing is left.
    pub(super) end: PlanEnd,
}

/// The state that level 3 adds to a plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Details {
    /// Principal × days so far. Billed principal counts up to its due date, whenever it is paid.
    pub(super) lent_days: u64,
    /// Whether its interest runs up to each due date.
    pub(super) is_daily: bool,
    /// For a flat fee on cash: the daily interest that the cash would bear as a draw.
    pub(super) draw_ppm: Option<u32>,
    /// The principal and the due date of the period that was billed last.
    pub(super) last_billed: (u64, BusinessDate),
}

pub(super) fn principal(minor: u64) -> Result<Amount, LineRefusal> {
    Amount::from_minor(minor)
        .map_err(|_| LineRefusal::Missing(Missing::Debt("principal to finance")))
}

impl Line {
    /// The unbilled periods of a plan. There are none if it is not open.
    #[must_use]
    pub fn schedule(&self, number: u32) -> Vec<Period> {
        let Some(plan @ Plan { terms, future, billed, .. }) = self.plans.get(&number) else {
            return Vec::new();
        };
        let spans = self.spans(terms).unwrap_or_default();
        let mut balance = self.debts.of(*future);
        let mut periods = Vec::new();
        let agreed = terms.schedule_over(&spans);
        let is_shortened =
            balance < sum(agreed.iter().skip((*billed).into()).map(|it| it.principal));
        let cap = self.options.cost_cap.filter(|_| is_shortened);
        let (mut principal_months, mut charged) = (plan.principal_months, plan.cost.charged);
        let details = self.details(number);
        for (agreed, span) in agreed.iter().zip(&spans).skip((*billed).into()) {
            if balance == 0 {
                break;
            }
            let due = self.due_date(span.due);
            // A bounce can bring back more principal than the terms repay.
            let takes_rest = self.has(Feature::ExactBounces)
                && spans.last().is_some_and(|it| it.due == span.due);
            let interest = match terms.model {
                Model::FlatFee(_) => 0,
                Model::EqualPrincipal(rate, _) if details.is_daily => {
                    let part = if takes_rest { balance } else { agreed.principal.min(balance) };
                    let lent = sum([
                        lent_days(balance, span.start, span.due),
                        lent_days(part, span.due, due),
                    ]);
                    terms
                        .division
                        .rounding
                        .divide(u128::from(lent).saturating_mul(rate.ppm().into()), YEAR.into())
                }
                Model::Annuity(rate, days) | Model::EqualPrincipal(rate, days) => {
                    days.rate(rate, *span).of(balance, terms.division.rounding)
                }
            };
            let is_level = matches!(terms.model, Model::Annuity(..));
            let part =
                if is_level { agreed.payment().saturating_sub(interest) } else { agreed.principal };
            let part = if takes_rest { part.max(balance) } else { part };
            let fee = if balance < part { share(agreed.fee, balance, part) } else { agreed.fee };
            principal_months = principal_months.saturating_add(balance);
            let allowed = |cap: Rate| share(principal_months, cap.ppm(), PPM.saturating_mul(12));
            let fee = cap.map_or(fee, |cap| fee.min(allowed(cap).saturating_sub(charged)));
            charged = charged.saturating_add(fee);
            periods.push(Period { due, principal: part.min(balance), interest, fee });
            balance = balance.saturating_sub(part);
        }
        if let Some(cap) = cap.filter(|_| self.plan_details.contains_key(&number)) {
            let coming = periods.iter().map(|it| lent_days(it.principal, self.today, it.due));
            let allowed = share(sum(coming.chain([details.lent_days])), cap.ppm(), YEAR);
            let mut room = allowed.saturating_sub(plan.cost.charged);
            for period in &mut periods {
                period.fee = period.fee.min(room);
                room = room.saturating_sub(period.fee);
            }
        }
        periods
    }

    /// The annual rate of a plan's periods, the first of which began on `start`. A plan of level 2
    /// keeps the rate that it was quoted.
    #[must_use]
    pub fn annual_rate(&self, number: u32, start: BusinessDate, periods: &[Period]) -> AnnualRate {
        if self.has(Feature::DatedPlans) && number > self.last_earlier_plan {
            AnnualRate::on_dates(start, periods)
        } else {
            AnnualRate::of(periods)
        }
    }

    /// When a plan began whose first record has this date and these periods. That of an imported loan is older than its record.
    /// `None` if the line no longer knows.
    #[must_use]
    pub fn plan_start(
        &self,
        number: u32,
        recorded: BusinessDate,
        periods: &[Period],
    ) -> Option<BusinessDate> {
        let first_due = periods.first()?.due;
        let start = self.plans.get(&number).map_or(recorded, |plan| plan.terms.start.min(recorded));
        (start < first_due).then_some(start)
    }

    /// The day on which a plan's open period began.
    #[must_use]
    pub fn period_start(&self, number: u32) -> BusinessDate {
        self.plans.get(&number).map_or(self.today, |plan| plan.since)
    }

    pub(super) fn details(&self, number: u32) -> Details {
        self.plan_details.get(&number).copied().unwrap_or_default()
    }

    /// The daily interest that a plan's principal would bear without the plan, if any of it is cash.
    fn draw_ppm(&self, financed: Financed) -> Option<u32> {
        let daily = self.options.interest_ppm();
        match financed {
            Financed::New(Spending::Draw(_), ..) => Some(daily),
            Financed::Bill => {
                let bill = self.current_bill()?.number;
                let converts = |item: Item| item.bill == bill && item.kind.may_revolve();
                let cash = self.debts.sum(|item| converts(item) && item.kind.bears_interest());
                let ppm = share(daily, cash, self.debts.sum(converts));
                u32::try_from(ppm).ok().filter(|_| cash > 0)
            }
            Financed::Arrears(_) => self.restructured_cash_ppm(),
            Financed::New(Spending::Purchase, ..) | Financed::Unbilled(_) => None,
        }
    }

    /// The periods, each from one billing day to the next. `None` if they run past the end of the
    /// calendar.
    pub(super) fn spans(&self, terms: &Terms) -> Option<Vec<Span>> {
        let mut start = terms.start;
        let month_before = day_after(start, self.bill_day).plus_months(-1)?.month();
        let mut regular_start = month_before.day(self.bill_day.clamp(1, 31));
        let next = |_| {
            let due = Some(day_after(start, self.bill_day)).filter(|due| *due > start)?;
            let span = Span { start, due, regular_start };
            (start, regular_start) = (due, due);
            Some(span)
        };
        (0..terms.periods.min(PERIODS_MAX)).map(next).collect()
    }

    fn model(&self, request: PlanRequest) -> Result<Model, LineRefusal> {
        Ok(match request.pricing {
            Pricing::Listed | Pricing::MerchantPaid => {
                let mut fees = self.options.instalment_fees.iter();
                let listed = fees.find(|(periods, _)| *periods == request.periods);
                Model::FlatFee(listed.ok_or(LineRefusal::NotOffered("that number of periods"))?.1)
            }
            Pricing::Agreed(model) => model,
            Pricing::Daily => Model::EqualPrincipal(
                ppm(self.options.interest_ppm().saturating_mul(365)),
                DayCount::Actual365,
            ),
        })
    }
}

impl Outcome {
    pub(super) fn start_plan(&mut self, request: PlanRequest) -> Result<(), LineRefusal> {
        let PlanRequest { financed, periods, pricing } = request;
        within("periods", periods.into(), 1, PERIODS_MAX.into())?;
        let draw_ppm = self.line.draw_ppm(financed);
        let daily_ppm_max = self.line.listed_ppm_max(request);
        if matches!(financed, Financed::Arrears(_)) {
            self.line.note_imposed_plan();
            self.make_room_to_restructure();
        }
        require(self.line.plans.len() < PLANS_MAX, LineRefusal::TooManyPlans)?;
        let was_quoted_earlier = matches!(financed, Financed::New(.., Some(hold)) if self.line.earlier_holds.contains(&hold));
        let is_dated = self.line.has(Feature::DatedPlans) && !was_quoted_earlier;
        let principal = principal(self.finance(financed)?)?;
        let line = &mut self.line;
        let (model, start, division) = (line.model(request)?, line.today, line.options.division);
        let mut terms = Terms { principal, periods, model, start, first_due: None, division };
        let spans = line.spans(&terms).ok_or(TermsError::Calendar(start))?;
        if pricing == Pricing::MerchantPaid {
            let is_purchase = matches!(financed, Financed::New(Spending::Purchase, ..));
            require(
                is_purchase,
                LineRefusal::NotOffered("merchant-paid fees without a new purchase"),
            )?;
            let fee = sum(terms.schedule_over(&spans).iter().map(|period| period.fee));
            self.events.push(Event::MerchantFee(fee));
            terms.model = Model::FlatFee(Rate::ZERO);
        }
        let number = line.last_plan.checked_add(1).ok_or(LineRefusal::TooManyPlans)?;
        let is_daily = pricing == Pricing::Daily;
        let kind = if is_daily && !is_dated { Kind::DailyInstalment } else { Kind::Instalment };
        let future = Item { bill: FUTURE, kind, plan: Some(number) };
        let drawn_on = matches!(financed, Financed::New(Spending::Draw(_), ..)).then_some(start);
        let (cost, end) = (Cost::default(), PlanEnd::Completed);
        line.plans.insert(
            number,
            Plan {
                terms,
                future,
                billed: 0,
                since: start,
                drawn_on,
                annual_ppm: 0,
                cost,
                principal_months: 0,
                end,
            },
        );
        line.last_plan = number;
        line.note_conversion(number, financed);
        line.debts.add(future, principal.minor());
        if let Some(daily_ppm) = daily_ppm_max {
            line.cut_fee(number, daily_ppm);
        }
        let annual_ppm = if is_dated {
            let draw_ppm = draw_ppm.filter(|_| matches!(terms.model, Model::FlatFee(_)));
            line.plan_details.insert(number, Details { is_daily, draw_ppm, ..Details::default() });
            AnnualRate::on_dates(start, &line.schedule(number)).simple_ppm()
        } else {
            line.earlier_annual_ppm(&terms)
        };
        require(
            line.options.cost_cap.is_none_or(|cap| annual_ppm <= cap.ppm()),
            LineRefusal::CostCap,
        )?;
        line.plans.entry(number).and_modify(|plan| plan.annual_ppm = annual_ppm);
        self.record_schedule(number);
        Ok(())
    }

    /// Lends a plan's principal, or takes it out of other debts.
    fn finance(&mut self, financed: Financed) -> Result<u64, LineRefusal> {
        let line = &mut self.line;
        match financed {
            Financed::New(spending, amount, hold) => {
                self.lend(spending, amount, hold).map(|()| amount)
            }
            Financed::Unbilled(amount) => {
                line.check_active()?;
                let cycle = line.cycle;
                let is_unbilled = |item: Item| (item.bill, item.kind) == (cycle, Kind::Purchase);
                let unbilled = line.debts.sum(is_unbilled);
                require(unbilled > 0, LineRefusal::Missing(Missing::Debt("unbilled purchase")))?;
                within("amount", amount, 1, unbilled)?;
                line.debts.take(&mut { amount }, is_unbilled);
                Ok(amount)
            }
            Financed::Bill => {
                line.check_active()?;
                let bill = line
                    .current_bill()
                    .ok_or(LineRefusal::Missing(Missing::Debt("current bill")))?;
                let taken =
                    line.debts.take_all(|item| item.bill == bill.number && item.kind.may_revolve());
                if let Some(current) = line.bills.last_mut() {
                    current.deferrable = 0;
                }
                line.rest.tolerated = 0;
                if bill.unpaid(&line.debts) == 0 {
                    self.end_bill(bill.number, BillEnd::Converted, self.line.cycle);
                }
                Ok(sum(taken.into_iter().map(|(_, amount)| amount)))
            }
            Financed::Arrears(waiver) => self.restructure(waiver),
        }
    }

    pub(super) fn record_schedule(&mut self, number: u32) {
        self.records.push(Record::Schedule(number, self.line.schedule(number)));
    }

    /// Moves each plan's next period into the open cycle.
    pub(super) fn bill_periods(&mut self) {
        for (number, plan) in self.line.plans.clone() {
            let line = &mut self.line;
            // An imported loan may have paid this period in advance.
            if line.has(Feature::Lending) && plan.since >= line.today {
                continue;
            }
            let Some(period) = line.schedule(number).first().copied() else { continue };
            let billed = plan.billed.saturating_add(1);
            let principal_months = plan.principal_months.saturating_add(line.debts.of(plan.future));
            line.plans.insert(number, Plan { billed, principal_months, since: line.today, ..plan });
            if let Some(details) = line.plan_details.get_mut(&number) {
                let until_due = lent_days(period.principal, line.today, period.due);
                details.lent_days = details.lent_days.saturating_add(until_due);
                details.last_billed = (period.principal, period.due);
            }
            let item = Item { bill: line.cycle, ..plan.future };
            line.debts.reduce(plan.future, period.principal);
            line.debts.add(item, period.principal);
            if !item.kind.bears_interest() {
                self.charge_period(item, period);
            }
        }
    }

    /// Charges a period's interest and fee beside `item`, which is its principal.
    pub(super) fn charge_period(
        &mut self,
        item: Item,
        Period { principal, interest, fee, .. }: Period,
    ) {
        self.charge(Item { kind: Kind::Interest, ..item }, interest);
        self.charge(Item { kind: Kind::Fee, ..item }, fee);
        if let Some(number) = item.plan {
            let charges = Charges::of(Kind::Interest, interest).plus(Charges::of(Kind::Fee, fee));
            self.line.note_plan_charges(number, principal, charges);
        }
    }
}
