//! Bills, repayments and arrears.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use super::plan::{Early, Plan, Price, room};

/// Amounts by kind and plan, in the order of payment. Plan 0 is none.
type Parts = BTreeMap<(u8, u32), u64>;
const PENALTY: u8 = 0;
const FEE: u8 = 1;
const INTEREST: u8 = 2;
/// The first kind of principal: an instalment that bears daily interest.
const DAILY: u8 = 3;
const INSTALMENT: u8 = 4;
const BEARING: u8 = 5;
const PURCHASES: u8 = 6;

const DAYS_TO_PAY: u64 = 8;

#[derive(Clone, Copy, Default)]
pub(crate) struct Rules {
    pub(crate) limit: u64,
    pub(crate) grace: u64,
    pub(crate) tolerance: u64,
    /// One fee of 5 %, at least 5.00, in place of the daily penalty.
    pub(crate) has_late_fee: bool,
    pub(crate) early: Early,
    /// The model knows the bills and flat-fee purchases of level 3, but not its other plans, early repayments or bounces.
    pub(crate) is_upgraded: bool,
}

#[derive(Default)]
struct Bill {
    parts: Parts,
    due: u64,
    minimum_left: u64,
    is_overdue: bool,
    /// Principal × grace days, which are charged unless the bill is paid.
    suspended: u64,
}

/// What the latest repayment paid.
#[derive(Default)]
struct Paid {
    day: u64,
    parts: Parts,
    /// Principal that cost nothing until a later day, and that day.
    free: (u64, u64),
    recovered: u64,
}

#[derive(Default)]
pub(crate) struct Borrower {
    /// Σ principal × ppm over all days, for interest and for the penalty.
    pub(crate) accrued: [u64; 2],
    /// Late fees, plans' fees and plans' interest: what does not accrue daily.
    pub(crate) one_off: [u64; 3],
    pub(crate) waived: u64,
    pub(crate) written_off: u64,
    rules: Rules,
    /// Days count from the start of the December before the first year.
    today: u64,
    bill_days: Vec<u64>,
    is_closed: bool,
    unposted: [u64; 2],
    /// Principal × days, and all charges, since the borrower was last free of debt.
    cost: (u64, u64),
    open: Parts,
    bills: Vec<Bill>,
    plans: BTreeMap<u32, Plan>,
    paid: Paid,
    /// What the latest bill left within the tolerance, and has not been paid since.
    tolerated: u64,
}

fn total(parts: &Parts, kinds: impl RangeBounds<u8>) -> u64 {
    parts.iter().filter(|((kind, _), _)| kinds.contains(kind)).map(|(_, amount)| amount).sum()
}

fn bearing(parts: &Parts) -> u64 {
    total(parts, DAILY..=DAILY) + total(parts, BEARING..=BEARING)
}

fn add(to: &mut Parts, parts: impl IntoIterator<Item = ((u8, u32), u64)>) {
    for (key, amount) in parts.into_iter().filter(|(_, amount)| *amount > 0) {
        *to.entry(key).or_default() += amount;
    }
}

fn pay(parts: &mut Parts, money: &mut u64, wanted: impl Fn((u8, u32)) -> bool) -> Parts {
    let mut paid = Parts::new();
    for (key, owed) in parts.iter_mut().filter(|(key, _)| wanted(**key)) {
        let part = (*owed).min(*money);
        (*owed, *money) = (*owed - part, *money - part);
        paid.insert(*key, part);
    }
    parts.retain(|_, owed| *owed > 0);
    paid
}

impl Borrower {
    /// A borrower on the eve of a year.
    pub(crate) fn new(rules: Rules, year: u64, bill_day: u64) -> Self {
        let february = 28 + u64::from(year.is_multiple_of(4));
        let (mut bill_days, mut start) = (Vec::new(), 0);
        let months = |february| [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
        let next_february = 28 + u64::from((year + 1).is_multiple_of(4));
        for length in [31].into_iter().chain(months(february)).chain(months(next_february)) {
            bill_days.push(start + bill_day.min(length));
            start += length;
        }
        Self { rules, today: 31, bill_days, ..Self::default() }
    }

    /// The days until the next bill, and the length of the cycle.
    fn cycle(&self) -> (u64, u64) {
        let around = self.bill_days.windows(2).find(|days| days[1] > self.today).unwrap();
        (around[1] - self.today, around[1] - around[0])
    }

    /// Returns a new bill's principal, interest, fees, past due and minimum.
    pub(crate) fn start_day(&mut self) -> Option<[u64; 5]> {
        self.today += 1;
        if let Some(bill) = self.bills.pop_if(|bill| self.today == bill.due + self.rules.grace + 1)
        {
            self.judge(bill);
        }
        let (mut ordinary, mut overdue, mut in_time) = (0, 0, self.open.clone());
        for bill in &mut self.bills {
            if bill.is_overdue {
                overdue += total(&bill.parts, DAILY..);
                continue;
            }
            add(&mut in_time, bill.parts.clone());
            if self.today > bill.due {
                bill.suspended += total(&bill.parts, DAILY..) - bearing(&bill.parts);
            }
        }
        for (number, plan) in &mut self.plans {
            ordinary += if plan.price == Price::Daily { plan.balance } else { 0 };
            plan.principal_days += plan.balance + in_time.get(&(INSTALMENT, *number)).unwrap_or(&0);
            plan.lent_days += plan.balance;
        }
        self.accrue(ordinary + bearing(&in_time), false);
        self.accrue(overdue, true);
        self.cost.0 += self.receivables()[0];
        if self.bill_days.contains(&self.today) { self.bill() } else { None }
    }

    fn judge(&mut self, mut bill: Bill) {
        let (unpaid, tolerated) = (total(&bill.parts, ..), std::mem::take(&mut self.tolerated));
        if self.rules.is_upgraded {
            let has_only_charges =
                bill.parts.keys().all(|(kind, plan)| *kind < DAILY && *plan == 0);
            if let Some(oldest) = self.bills.first_mut().filter(|_| has_only_charges) {
                return add(&mut oldest.parts, bill.parts);
            }
            if total(&bill.parts, ..FEE) == unpaid {
                return add(&mut self.open, bill.parts);
            }
        }
        if unpaid <= self.rules.tolerance && tolerated == 0 {
            self.tolerated = if self.rules.is_upgraded { unpaid } else { 0 };
            return add(&mut self.open, bill.parts);
        }
        bill.is_overdue = bill.minimum_left > 0;
        self.accrue(bill.suspended, bill.is_overdue);
        if !bill.is_overdue {
            return self.draw(total(&bill.parts, ..));
        }
        if self.rules.has_late_fee {
            let most = room(self.cost.0, self.cost.1 + self.unposted[0] / 1_000_000);
            let fee = ((bill.minimum_left + 10) / 20).max(500).min(most);
            add(&mut bill.parts, [((PENALTY, 0), self.earn(PENALTY, fee))]);
        }
        self.bills.push(bill);
    }

    fn accrue(&mut self, principal_days: u64, is_overdue: bool) {
        let kind = usize::from(is_overdue && !self.rules.has_late_fee);
        self.accrued[kind] += principal_days * 500;
        self.unposted[kind] += principal_days * 500;
    }

    fn earn(&mut self, kind: u8, amount: u64) -> u64 {
        self.one_off[usize::from(kind)] += amount;
        self.cost.1 += amount;
        amount
    }

    /// Before a payment, the penalty joins the oldest overdue bill.
    fn post(&mut self, is_billing: bool) {
        let [interest, penalty] = self.unposted.map(|exact| exact / 1_000_000);
        self.unposted = self.unposted.map(|exact| exact % 1_000_000);
        self.cost.1 += interest + penalty;
        add(&mut self.open, [((INTEREST, 0), interest)]);
        let oldest = self.bills.first_mut().filter(|bill| bill.is_overdue && !is_billing);
        add(oldest.map_or(&mut self.open, |bill| &mut bill.parts), [((PENALTY, 0), penalty)]);
    }

    fn bill(&mut self) -> Option<[u64; 5]> {
        self.post(true);
        let (mut parts, (month, _)) = (std::mem::take(&mut self.open), self.cycle());
        for number in self.running_plans() {
            let plan = self.plans.get_mut(&number).unwrap();
            let kind = if plan.price == Price::Daily { DAILY } else { INSTALMENT };
            let room = plan.room_on_dates(&self.bill_days, self.today, DAYS_TO_PAY);
            let [principal, interest, fee] =
                plan.bill(month, room.filter(|_| self.rules.is_upgraded)).unwrap();
            plan.lent_days += principal * DAYS_TO_PAY;
            let period = [
                (kind, principal),
                (INTEREST, self.earn(INTEREST, interest)),
                (FEE, self.earn(FEE, fee)),
            ];
            add(&mut parts, period.map(|(kind, amount)| ((kind, number), amount)));
        }
        if parts.is_empty() {
            return None;
        }
        let past_due = self.overdue(..);
        let minimum = total(&parts, BEARING..).div_ceil(10) + total(&parts, ..BEARING) + past_due;
        let minimum = minimum.max(1_000).min(total(&parts, ..) + past_due);
        let figures = [
            total(&parts, DAILY..),
            total(&parts, INTEREST..DAILY),
            total(&parts, ..INTEREST),
            past_due,
            minimum,
        ];
        let due = self.today + DAYS_TO_PAY;
        self.bills.push(Bill { parts, due, minimum_left: minimum - past_due, ..Bill::default() });
        if self.bills.len() == 7 {
            let second = self.bills.remove(1);
            add(&mut self.bills[0].parts, second.parts);
        }
        Some(figures)
    }

    fn overdue(&self, kinds: impl RangeBounds<u8> + Clone) -> u64 {
        let bills = self.bills.iter().filter(|bill| bill.is_overdue);
        bills.map(|bill| total(&bill.parts, kinds.clone())).sum()
    }

    pub(crate) fn overdue_principal(&self) -> u64 {
        self.overdue(DAILY..)
    }

    /// Principal, interest and fees.
    pub(crate) fn receivables(&self) -> [u64; 3] {
        let mut all = self.open.clone();
        add(&mut all, self.bills.iter().flat_map(|bill| bill.parts.clone()));
        add(&mut all, self.plans.values().map(|plan| ((INSTALMENT, 0), plan.balance)));
        [total(&all, DAILY..), total(&all, INTEREST..DAILY), total(&all, ..INTEREST)]
    }

    /// What autopay collects today.
    pub(crate) fn autopay(&self, is_full: bool) -> u64 {
        let is_due = self.bills.last().is_some_and(|bill| bill.due == self.today);
        if is_due { self.autopay_lacks(is_full) } else { 0 }
    }

    /// What autopay still has to collect, from the due date to the end of the grace days.
    pub(crate) fn autopay_lacks(&self, is_full: bool) -> u64 {
        let bill = self.bills.last().filter(|bill| bill.due <= self.today && !bill.is_overdue);
        let Some(bill) = bill else { return 0 };
        let own = if is_full { total(&bill.parts, ..) } else { bill.minimum_left };
        own + self.arrears()
    }

    pub(crate) fn arrears(&self) -> u64 {
        self.overdue(..) + self.unposted[1] / 1_000_000
    }

    pub(crate) fn has_open_bill(&self) -> bool {
        !self.bills.is_empty()
    }

    pub(crate) fn may_borrow(&self, amount: u64) -> bool {
        self.receivables()[0] + amount <= self.rules.limit
            && self.overdue(..) == 0
            && !self.is_closed
    }

    /// The plans that have unbilled principal.
    pub(crate) fn running_plans(&self) -> Vec<u32> {
        self.plans.keys().copied().filter(|number| self.unbilled(*number) > 0).collect()
    }

    pub(crate) fn unbilled(&self, plan: u32) -> u64 {
        self.plans[&plan].balance
    }

    pub(crate) fn buy(&mut self, amount: u64) {
        add(&mut self.open, [((PURCHASES, 0), amount)]);
    }

    pub(crate) fn draw(&mut self, amount: u64) {
        add(&mut self.open, [((BEARING, 0), amount)]);
    }

    /// Returns the plan's number.
    pub(crate) fn start_plan(&mut self, price: Price, amount: u64, periods: u16) -> u32 {
        let number = u32::try_from(self.plans.len()).unwrap() + 1;
        self.plans.insert(number, Plan::new(price, amount, periods.into(), self.cycle()));
        number
    }

    /// Returns what goes to the wallet.
    pub(crate) fn refund(&mut self, mut money: u64, plan: Option<u32>) -> u64 {
        self.tolerated = self.tolerated.saturating_sub(money);
        if let Some(plan) = plan.and_then(|number| self.plans.get_mut(&number)) {
            let part = money.min(plan.balance);
            (plan.balance, money) = (plan.balance - part, money - part);
        }
        pay(&mut self.open, &mut money, |(kind, _)| kind == PURCHASES);
        if self.rules.is_upgraded {
            self.allocate(&mut money, |(kind, _)| !matches!(kind, DAILY | BEARING));
            for bill in &mut self.bills {
                bill.minimum_left = bill.minimum_left.max(total(&bill.parts, ..BEARING));
            }
        }
        self.take(money).1
    }

    /// Returns what goes to the wallet.
    pub(crate) fn repay(&mut self, money: u64) -> u64 {
        self.tolerated = self.tolerated.saturating_sub(money);
        let excess;
        (self.paid, excess) = self.take(money);
        excess
    }

    fn take(&mut self, mut money: u64) -> (Paid, u64) {
        let mut paid = self.allocate(&mut money, |_| true);
        paid.recovered = money.min(self.written_off);
        self.written_off -= paid.recovered;
        money -= paid.recovered;
        self.tidy();
        (paid, money)
    }

    /// Pays the bills, oldest first, and then the open cycle.
    fn allocate(&mut self, money: &mut u64, wanted: impl Fn((u8, u32)) -> bool) -> Paid {
        self.post(false);
        let due = self.today + self.cycle().0 + DAYS_TO_PAY;
        let mut open = Bill { parts: std::mem::take(&mut self.open), due, ..Bill::default() };
        let mut paid = Paid { day: self.today, ..Paid::default() };
        for bill in self.bills.iter_mut().chain([&mut open]) {
            let parts = pay(&mut bill.parts, money, &wanted);
            bill.minimum_left = bill.minimum_left.saturating_sub(total(&parts, ..));
            let free = total(&parts, DAILY..) - bearing(&parts);
            if free > 0 && !bill.is_overdue {
                paid.free = (paid.free.0 + free, bill.due);
            }
            add(&mut paid.parts, parts);
        }
        self.open = open.parts;
        paid
    }

    fn tidy(&mut self) {
        self.bills.retain(|bill| !bill.parts.is_empty());
        if self.receivables() == [0; 3] {
            (self.unposted, self.cost, self.tolerated) = ([0; 2], (0, 0), 0);
        }
    }

    /// The latest repayment comes back as new debt, with the interest that it would have borne.
    pub(crate) fn bounce(&mut self) {
        let Paid { day, parts, free: (free, due), recovered } = std::mem::take(&mut self.paid);
        let bore = total(&parts, DAILY..) - free;
        self.accrue(bore * (self.today - day) + free * self.today.saturating_sub(due), false);
        let free_kind = if self.today > due { BEARING } else { PURCHASES };
        let charges =
            [(FEE, total(&parts, ..INTEREST)), (INTEREST, total(&parts, INTEREST..DAILY))];
        let debts = charges.into_iter().chain([(BEARING, bore), (free_kind, free)]);
        add(&mut self.open, debts.map(|(kind, amount)| ((kind, 0), amount)));
        self.written_off += recovered;
        self.post(false);
    }

    /// Repays unbilled principal, and returns the price. All of it settles the plan, with its billed part.
    pub(crate) fn repay_early(&mut self, number: u32, amount: u64, keeps_end: bool) -> u64 {
        let settles = amount == self.unbilled(number);
        let is_daily = self.plans[&number].price == Price::Daily;
        let is_due = |key: (u8, u32)| key.1 == number || (is_daily && key == (INTEREST, 0));
        let billed = self.allocate(&mut if settles { u64::MAX } else { 0 }, is_due).parts;
        let (days_left, _) = self.cycle();
        let plan = self.plans.get_mut(&number).unwrap();
        let (saved, fees) = plan.prepay(amount, keeps_end);
        let (interest, fee) = match self.rules.early {
            _ if is_daily => (0, 0),
            Early::InterestToDate => (saved * (plan.open.0 - days_left) / plan.open.0, 0),
            Early::OnePercent => (saved, (amount + total(&billed, DAILY..) + 50) / 100),
            Early::AllFees => (saved, fees),
        };
        let charges = (interest + fee).min(room(plan.principal_days, plan.charged));
        plan.charged += charges;
        self.earn(INTEREST, interest.min(charges));
        self.earn(FEE, charges.saturating_sub(interest));
        self.tidy();
        amount + total(&billed, ..) + charges
    }

    /// Overdue principal becomes a plan, and overdue charges that are not waived join the open cycle.
    pub(crate) fn restructure(&mut self, mut waiver: u64, price: Price, periods: u16) {
        self.waived += total(&self.allocate(&mut waiver, |(kind, _)| kind == PENALTY).parts, ..);
        self.start_plan(price, self.overdue_principal(), periods);
        for bill in self.bills.extract_if(.., |bill| bill.is_overdue) {
            add(&mut self.open, bill.parts.into_iter().filter(|((kind, _), _)| *kind < DAILY));
        }
        self.tidy();
    }

    pub(crate) fn write_off(&mut self) {
        self.post(false);
        self.written_off += self.receivables().iter().sum::<u64>();
        (self.open, self.bills, self.is_closed) = (Parts::new(), Vec::new(), true);
        self.plans.values_mut().for_each(|plan| plan.balance = 0);
        self.tidy();
    }
}
