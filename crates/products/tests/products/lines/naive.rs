//! A pay-later borrower, computed one day at a time. It uses nothing of the product.

/// Penalty, fee, interest, instalment, interest-bearing principal and purchases: the payment order.
type Parts = [u64; 6];
const PENALTY: usize = 0;
const FEE: usize = 1;
const INTEREST: usize = 2;
const INSTALMENT: usize = 3;
const BEARING: usize = 4;
const PURCHASES: usize = 5;

#[derive(Default)]
struct Bill {
    parts: Parts,
    age: u8,
    minimum_left: u64,
    is_overdue: bool,
    suspended: u64,
}

#[derive(Default)]
pub(super) struct Borrower {
    pub(super) limit: u64,
    pub(super) grace: u8,
    pub(super) tolerance: u64,
    /// Σ principal × ppm over all days, for interest and for the penalty.
    pub(super) accrued: [u64; 2],
    /// The instalments' principal and fee on each coming bill.
    coming: [(u64, u64); 12],
    unposted: [u64; 2],
    open: Parts,
    bills: Vec<Bill>,
}

fn total(parts: &[u64]) -> u64 {
    parts.iter().sum()
}

fn pay(parts: &mut [u64], money: &mut u64) {
    for part in parts {
        let paid = (*part).min(*money);
        *part -= paid;
        *money -= paid;
    }
}

fn add(to: &mut Parts, parts: Parts) {
    for (to, part) in to.iter_mut().zip(parts) {
        *to += part;
    }
}

impl Borrower {
    /// Returns a new bill's principal, interest, fees, past due and minimum.
    pub(super) fn start_day(&mut self, is_bill_day: bool) -> Option<[u64; 5]> {
        let (mut interest, mut penalty) = (0, 0);
        for mut bill in std::mem::take(&mut self.bills) {
            bill.age = bill.age.saturating_add(1);
            if bill.age == 9 + self.grace {
                if total(&bill.parts) <= self.tolerance {
                    add(&mut self.open, bill.parts);
                    continue;
                }
                if bill.minimum_left == 0 {
                    self.open[BEARING] += total(&bill.parts);
                    interest += bill.suspended;
                    continue;
                }
                bill.is_overdue = true;
                penalty += bill.suspended;
            }
            if bill.is_overdue {
                penalty += total(&bill.parts[INSTALMENT..]);
            } else {
                interest += bill.parts[BEARING];
                if bill.age > 8 {
                    bill.suspended += bill.parts[INSTALMENT] + bill.parts[PURCHASES];
                }
            }
            self.bills.push(bill);
        }
        for (kind, principal) in [interest + self.open[BEARING], penalty].into_iter().enumerate() {
            self.accrued[kind] += principal * 500;
            self.unposted[kind] += principal * 500;
        }
        if is_bill_day { self.bill() } else { None }
    }

    /// Posts the interest, and returns the penalty.
    fn post(&mut self) -> u64 {
        let [interest, penalty] = self.unposted.map(|exact| exact / 1_000_000);
        self.unposted = self.unposted.map(|exact| exact % 1_000_000);
        self.open[INTEREST] += interest;
        penalty
    }

    fn bill(&mut self) -> Option<[u64; 5]> {
        let penalty = self.post();
        let (instalment, fee) = std::mem::take(&mut self.coming[0]);
        self.coming.rotate_left(1);
        let mut parts = std::mem::take(&mut self.open);
        add(&mut parts, [penalty, fee, 0, instalment, 0, 0]);
        if total(&parts) == 0 {
            return None;
        }
        let past_due: u64 = self.bills.iter().map(|bill| total(&bill.parts)).sum();
        let minimum = total(&parts[BEARING..]).div_ceil(10) + total(&parts[..BEARING]) + past_due;
        let minimum = minimum.max(1_000).min(total(&parts) + past_due);
        self.bills.push(Bill { parts, minimum_left: minimum - past_due, ..Bill::default() });
        if self.bills.len() == 7 {
            let second = self.bills.remove(1);
            add(&mut self.bills[0].parts, second.parts);
        }
        Some([
            total(&parts[INSTALMENT..]),
            parts[INTEREST],
            total(&parts[..=FEE]),
            past_due,
            minimum,
        ])
    }

    pub(super) fn principal(&self) -> u64 {
        let billed: u64 = self.bills.iter().map(|bill| total(&bill.parts[INSTALMENT..])).sum();
        billed + total(&self.open[INSTALMENT..]) + total(&self.coming.map(|period| period.0))
    }

    pub(super) fn may_borrow(&self, amount: u64) -> bool {
        self.principal() + amount <= self.limit && self.bills.iter().all(|bill| !bill.is_overdue)
    }

    pub(super) fn buy(&mut self, amount: u64) {
        self.open[PURCHASES] += amount;
    }

    pub(super) fn draw(&mut self, amount: u64) {
        self.open[BEARING] += amount;
    }

    pub(super) fn buy_in_parts(&mut self, amount: u64, periods: u16, per_mille: u64) {
        let exact = amount * per_mille;
        let fee = (exact + 500) / 1_000 - u64::from(exact % 2_000 == 500);
        let count = u64::from(periods);
        for (number, period) in (1..=count).zip(&mut self.coming) {
            let part = |whole| whole / count + if number == count { whole % count } else { 0 };
            *period = (period.0 + part(amount), period.1 + part(fee));
        }
    }

    pub(super) fn refund(&mut self, mut money: u64) {
        pay(&mut self.open[PURCHASES..], &mut money);
        self.repay(money);
    }

    pub(super) fn repay(&mut self, mut money: u64) {
        let penalty = self.post();
        if penalty > 0 {
            self.bills[0].parts[PENALTY] += penalty;
        }
        for bill in &mut self.bills {
            bill.minimum_left = bill.minimum_left.saturating_sub(money);
            pay(&mut bill.parts, &mut money);
        }
        pay(&mut self.open, &mut money);
        self.bills.retain(|bill| total(&bill.parts) > 0);
        if self.bills.is_empty() && total(&self.open) + self.principal() == 0 {
            self.unposted = [0; 2];
        }
    }
}
