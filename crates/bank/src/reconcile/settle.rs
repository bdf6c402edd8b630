//! Settles the totals of a bank's daily file, whether or not the ledger agrees. Any difference
//! stays on the bank's clearing accounts.

use std::collections::{BTreeMap, BTreeSet};

use client::{Amount, Currency, Freshness, Money, Time};
use products::BusinessDate;
use products::repayment::Bank;
use serde::Serialize;
use wire::convert::settlement_id;

use super::{DAY_MS, DAYS_BEFORE, DAYS_BEFORE_MAX, Reconciler, is_taken};
use crate::day_file::DayFile;
use app::exit::Failure;

/// The total of one side of a daily file, in one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Settled {
    /// Whether the bank collected the amount from cards rather than paid it out.
    pub is_funding: bool,
    /// In minor units. 0 if the side was settled earlier and this file no longer lists it.
    pub amount: u64,
    pub currency: String,
    /// False if the day was already settled with a different total, which an operator must resolve.
    pub is_booked: bool,
}

impl Reconciler {
    /// Settles a day that has ended, funding first. A file with a repeated reference has no
    /// reliable total, and is not settled.
    pub(super) async fn settle(
        &self,
        day: BusinessDate,
        file: &DayFile,
        currencies: &BTreeSet<Currency>,
    ) -> Result<Vec<Settled>, Failure> {
        if !file.repeated.is_empty() {
            return Ok(Vec::new());
        }
        let mut sums = BTreeMap::<_, u64>::new();
        for (name, listed) in &file.payments {
            let sum = sums.entry((!is_taken(name), listed.currency.as_str())).or_default();
            *sum = sum.saturating_add(listed.amount_minor);
        }
        let (date, mut settled) = (day.to_string(), Vec::new());
        for ((is_paid_out, code), sum) in sums.into_iter().filter(|(_, sum)| *sum > 0) {
            let money = Amount::from_minor(sum).ok().zip(Currency::from_code(code).ok());
            let (amount, currency) = money.ok_or_else(|| {
                Failure::config(format!("the bank's file totals {sum} minor units of {code}, which is too large to settle"))
            })?;
            let (money, is_funding) = (Money { amount, currency }, !is_paid_out);
            let is_booked =
                match self.books.settle_bank_day((&self.name, &date), money, is_funding).await {
                    Ok(_) => true,
                    Err(why) if why.code() == Some("ORDER_EXISTS") => false,
                    Err(why) => return Err(why.into()),
                };
            settled.push(Settled { is_funding, amount: sum, currency: code.to_owned(), is_booked });
        }
        let dropped = self.dropped(day, currencies, &settled).await?;
        settled.extend(dropped);
        Ok(settled)
    }

    /// The sides of a day that an earlier file settled, and that this file no longer lists.
    async fn dropped(
        &self,
        day: BusinessDate,
        currencies: &BTreeSet<Currency>,
        listed: &[Settled],
    ) -> Result<Vec<Settled>, Failure> {
        let mut dropped = Vec::new();
        for currency in currencies {
            for side in [Bank::Payers, Bank::Cards] {
                let (is_funding, code) = (side == Bank::Payers, currency.code());
                if listed.iter().any(|one| one.is_funding == is_funding && one.currency == code) {
                    continue;
                }
                if self.is_settled(day, side, *currency).await? {
                    let currency = code.to_owned();
                    dropped.push(Settled { is_funding, amount: 0, currency, is_booked: false });
                }
            }
        }
        Ok(dropped)
    }

    /// The days before `day` that are not settled although the bank lists payments, oldest first. The search covers a week, and
    /// goes on to the last settled day, whose own run has named the earlier ones.
    ///
    /// # Errors
    /// When a call to the ledger fails.
    pub async fn skipped_before(&self, day: BusinessDate) -> Result<Vec<BusinessDate>, Failure> {
        let mut skipped = Vec::new();
        let mut has_settled = false;
        for days in 1..=DAYS_BEFORE_MAX {
            if days > DAYS_BEFORE && has_settled {
                break;
            }
            let earlier =
                BusinessDate::at(Time(day.start().0.saturating_sub(days.saturating_mul(DAY_MS))));
            let Some(file) = self.bank.file(&earlier.to_string()).await else {
                if days > DAYS_BEFORE {
                    break;
                }
                continue;
            };
            let paid = file.payments.iter().find(|(_, listed)| listed.amount_minor > 0);
            let Some((name, listed)) = paid else { continue };
            let side = if is_taken(name) { Bank::Payers } else { Bank::Cards };
            let Ok(currency) = Currency::from_code(&listed.currency) else { continue };
            if self.is_settled(earlier, side, currency).await? {
                has_settled = true;
            } else {
                skipped.push(earlier);
            }
        }
        skipped.reverse();
        Ok(skipped)
    }

    async fn is_settled(
        &self,
        day: BusinessDate,
        side: Bank,
        currency: Currency,
    ) -> Result<bool, Failure> {
        let id = settlement_id(self.number, side, day, currency);
        match self.books.repayment(id.into(), Freshness::Linearizable).await {
            Ok(_) => Ok(true),
            Err(why) if why.code() == Some("ORDER_NOT_FOUND") => Ok(false),
            Err(why) => Err(why.into()),
        }
    }
}
