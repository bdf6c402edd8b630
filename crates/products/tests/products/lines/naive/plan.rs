//! An instalment plan, as a list of the amounts on each coming bill.

/// Interest-bearing plans cost 14.4 % a year, which is 3/250 a month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Price {
    FlatPpm(u64),
    Annuity,
    EqualPrincipal,
    Daily,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Early {
    #[default]
    InterestToDate,
    OnePercent,
    AllFees,
}

#[derive(Clone)]
pub(super) struct Plan {
    pub(super) price: Price,
    pub(super) balance: u64,
    /// Each period's principal, or an annuity's payment, and its fee.
    coming: Vec<(u64, u64)>,
    /// The days of the open period, and those of its whole month.
    pub(super) open: (u64, u64),
    pub(super) principal_days: u64,
    /// The same if every bill is paid on its due date.
    pub(super) lent_days: u64,
    principal_months: u64,
    pub(super) charged: u64,
}

fn half_even(dividend: impl Into<u128>, divisor: impl Into<u128>) -> u64 {
    let (twice, divisor) = (2 * dividend.into(), divisor.into());
    let is_tie_above_even = twice % (4 * divisor) == divisor;
    u64::try_from((twice + divisor) / (2 * divisor)).unwrap() - u64::from(is_tie_above_even)
}

/// The headroom left under the cap of 24 % a year.
pub(super) fn room(principal_days: u64, charged: u64) -> u64 {
    (principal_days * 24 / 36_500).saturating_sub(charged)
}

impl Plan {
    pub(super) fn new(price: Price, balance: u64, periods: u32, open: (u64, u64)) -> Self {
        let fee = if let Price::FlatPpm(ppm) = price {
            half_even(balance * ppm, 1_000_000_u64)
        } else {
            0
        };
        let count = u64::from(periods);
        let part = |whole, number| whole / count + if number == count { whole % count } else { 0 };
        let coming = (1..=count).map(|number| (part(balance, number), part(fee, number))).collect();
        let mut plan = Self {
            price,
            balance,
            coming,
            open,
            principal_days: 0,
            lent_days: 0,
            principal_months: 0,
            charged: 0,
        };
        if price == Price::Annuity {
            // The debt at the first bill, divided by the value on that day of one unit paid on
            // every bill. Both are exact.
            let (days, month) = open;
            let debt = u128::from(balance * (250 * month + 3 * days)) * 253_u128.pow(periods - 1);
            let units: u128 =
                (0..periods).map(|k| 250_u128.pow(k) * 253_u128.pow(periods - 1 - k)).sum();
            plan.coming.fill((half_even(debt, units * u128::from(250 * month)), 0));
            plan.coming.last_mut().unwrap().0 = u64::MAX;
        }
        plan
    }

    fn is_shortened(&self) -> bool {
        matches!(self.price, Price::FlatPpm(_))
            && self.balance < self.coming.iter().map(|period| period.0).sum()
    }

    /// The headroom that the cap leaves a shortened plan over its whole life, as of a billing day.
    pub(super) fn room_on_dates(
        &self,
        bill_days: &[u64],
        today: u64,
        days_to_pay: u64,
    ) -> Option<u64> {
        let (mut balance, mut lent_days) = (self.balance, self.lent_days);
        for ((part, _), day) in
            self.coming.iter().zip(bill_days.iter().filter(|day| **day >= today))
        {
            lent_days += balance.min(*part) * (day - today + days_to_pay);
            balance = balance.saturating_sub(*part);
        }
        self.is_shortened().then(|| room(lent_days, self.charged))
    }

    /// Bills a period, and returns its principal, interest and fee.
    pub(super) fn bill(&mut self, next_month: u64, fee_max: Option<u64>) -> Option<[u64; 3]> {
        let is_shortened = self.is_shortened();
        let (asked, fee) = (self.balance > 0).then(|| self.coming.remove(0))?;
        let (days, month) = std::mem::replace(&mut self.open, (next_month, next_month));
        let interest = match self.price {
            Price::Annuity | Price::EqualPrincipal => {
                half_even(self.balance * 3 * days, 250 * month)
            }
            Price::FlatPpm(_) | Price::Daily => 0,
        };
        let part = if self.price == Price::Annuity { asked - interest } else { asked };
        let principal = part.min(self.balance);
        let fee = if principal < part { fee * principal / part } else { fee };
        self.principal_months += self.balance;
        let two_percent_a_month = (self.principal_months / 50).saturating_sub(self.charged);
        let fee = if is_shortened { fee.min(two_percent_a_month) } else { fee };
        let fee = fee.min(fee_max.unwrap_or(u64::MAX));
        self.balance -= principal;
        self.charged += interest + fee;
        Some([principal, interest, fee])
    }

    /// The number of periods left, the open one's interest, and all their fees.
    fn outlook(&self) -> (u32, u64, u64) {
        let mut trial = self.clone();
        let periods: Vec<_> = std::iter::from_fn(|| trial.bill(30, None)).collect();
        let interest = periods.first().map_or(0, |period| period[1]);
        (periods.len().try_into().unwrap(), interest, periods.iter().map(|period| period[2]).sum())
    }

    /// Takes principal off the plan, and returns the open period's interest and the fees that this saves.
    pub(super) fn prepay(&mut self, amount: u64, keeps_end: bool) -> (u64, u64) {
        let (periods, interest, fees) = self.outlook();
        if keeps_end {
            let is_flat = matches!(self.price, Price::FlatPpm(_));
            let price =
                if is_flat { Price::FlatPpm(fees * 1_000_000 / self.balance) } else { self.price };
            self.coming = Self::new(price, self.balance - amount, periods, self.open).coming;
        }
        self.balance -= amount;
        let (_, interest_left, fees_left) = self.outlook();
        (interest - interest_left, fees.saturating_sub(fees_left))
    }
}
