//! A billing day. Each customer has drawn cash, so each bill posts interest.

use anyhow::Context;
use client::credit::{CreditRequest, LineId, minor};
use client::{AccountId, ListQuery};

use super::customers::{Customers, all_posted, fen};
use crate::verify::Check;

/// The billing day, and the days of interest since the test clock's start.
pub(super) const BILLED_AT: &str = "2027-03-21T00:00:00+08:00";
const BILL_DAY: u8 = 21;
const DAYS: u64 = 20;

const LIMIT: u64 = 500_000;

/// The principal that costs one fen a day at the shipped product's 0.05%.
const PRINCIPAL_PER_FEN: u64 = 2_000;

/// A customer's daily interest: 1 to 97 fen, so that one line's bill is rarely right for another.
fn daily_interest(wallet: AccountId) -> u64 {
    u64::try_from(wallet.to_u128() % 97).unwrap_or(0).saturating_add(1)
}

/// The principal and the accrued interest that correspond to a daily interest amount.
const fn debt(daily: u64) -> [u64; 2] {
    [daily.saturating_mul(PRINCIPAL_PER_FEN), daily.saturating_mul(DAYS)]
}

pub(super) async fn open(customers: &Customers) -> anyhow::Result<()> {
    let open_and_draw = async |wallets: &[AccountId]| {
        let (mut opens, mut draws) = (Vec::new(), Vec::new());
        for &wallet in wallets {
            let (line, [principal, _]) = (LineId::pay_later(wallet), debt(daily_interest(wallet)));
            opens.push(CreditRequest::open(&line, fen(LIMIT)?, BILL_DAY, "bench"));
            draws.push(CreditRequest::draw(&line, fen(principal)?, None, None));
        }
        all_posted(customers.client.credit_batch(&opens).await).context("opening a line")?;
        all_posted(customers.client.credit_batch(&draws).await).context("drawing on a line")
    };
    customers.in_batches(open_and_draw).await
}

pub(super) async fn check(customers: &Customers) -> anyhow::Result<Vec<Check>> {
    let fault = async |wallet| {
        let line = LineId::pay_later(wallet);
        let bills = customers.client.credit_bills(&line, &ListQuery::default()).await?.items;
        let billed =
            bills.iter().map(|it| [minor(it.principal.as_ref()), minor(it.interest.as_ref())]);
        let (billed, wanted) = (billed.collect::<Vec<_>>(), debt(daily_interest(wallet)));
        let is_right = billed == [wanted.map(u64::cast_signed)];
        Ok((!is_right)
            .then(|| format!("{wallet}: principal and interest {billed:?}, not {wanted:?}")))
    };
    let bills = customers.check_sample("each sampled line has one bill, right to the fen", fault);
    Ok(vec![bills.await?, check_receivables(customers).await?])
}

/// Interest is posted only with a bill, so the sum covers the lines outside the sample too.
async fn check_receivables(customers: &Customers) -> anyhow::Result<Check> {
    let mut check =
        Check::of("the receivables are the principal and one bill's interest of every line");
    check.looked_at(u64::try_from(customers.wallets.len())?);
    let wanted = debt(customers.wallets.iter().copied().map(daily_interest).sum());
    let sums = customers.client.audit_books().await?.sums;
    let credit = sums.into_iter().find_map(|sum| sum.credit).unwrap_or_default();
    let found = [credit.principal_minor, credit.interest_minor];
    if found != wanted.map(u64::cast_signed) {
        check.broken(|| format!("principal and interest are {found:?}, not {wanted:?}"));
    }
    Ok(check)
}
