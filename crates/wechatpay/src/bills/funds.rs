//! The fund bill: the postings of the merchant's account, oldest first.

use std::collections::BTreeSet;

use client::{BillKind, Refund, RefundId};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::Deserialize;

use super::sheet::Sheet;
use super::source;
use crate::api::refunds;
use crate::api::transactions::Transaction;
use crate::error::{ApiError, Code, Result};
use crate::format::{digits, parse_time, refund_id, yuan};
use crate::listener::Merchant;

/// How much later a refund can be dated than its deposit, allowing for an election, and how much
/// earlier, allowing for clock skew between shards.
const DEPOSIT_LEAD_MS: u64 = 60_000;
const CLOCK_SKEW_MS: u64 = 1_000;

/// A row of the ledger's funds bill.
#[derive(Deserialize)]
struct Posting {
    time: String,
    transfer: String,
    what: String,
    debit: String,
    credit: String,
    balance: String,
    counter: String,
    #[serde(default)]
    memo: String,
}

struct Row {
    posting: Posting,
    /// The number of the order on the other side, if that is the merchant's own.
    out_trade_no: Option<String>,
    /// The refunds that the posting may have paid for, oldest first.
    refunds: Vec<Refund>,
}

pub(super) async fn build(merchant: &Merchant, date: &str) -> Result<Option<Vec<u8>>> {
    let postings: Vec<Posting> = source::rows(merchant, date, BillKind::Funds).await?;
    let count = postings.len();
    let (mut sheet, mut credits, mut debits) = (Sheet::default(), Vec::new(), Vec::new());
    let reads =
        stream::iter(postings.into_iter().rev()).map(|posting| Row::read(merchant, posting));
    let (mut rows, mut shown) = (reads.buffered(source::READS_AT_ONCE), BTreeSet::new());
    while let Some(row) = rows.try_next().await? {
        let (business, (id, number)) = (row.business(), row.references(&mut shown));
        let posting = row.posting;
        let is_credit = posting.debit.is_empty();
        let (direction, amount, amounts) = if is_credit {
            ("收入", posting.credit, &mut credits)
        } else {
            ("支出", posting.debit, &mut debits)
        };
        amounts.push(i128::from(source::fen(&amount)?));
        sheet.push(&[
            ("记账时间", source::time(&posting.time)?),
            ("微信支付业务单号", id),
            ("资金流水单号", digits(&posting.transfer)),
            ("业务名称", business.to_owned()),
            ("业务类型", business.to_owned()),
            ("收支类型", direction.to_owned()),
            ("收支金额(元)", amount),
            ("账户结余(元)", posting.balance),
            ("资金变更提交申请人", "system".to_owned()),
            ("备注", posting.memo),
            ("业务凭证号", number),
        ]);
    }
    Ok(sheet.finish(&[
        ("资金流水总笔数", count.to_string()),
        ("收入笔数", credits.len().to_string()),
        ("收入金额", yuan(credits.iter().sum())),
        ("支出笔数", debits.len().to_string()),
        ("支出金额", yuan(debits.iter().sum())),
    ]))
}

impl Row {
    async fn read(merchant: &Merchant, posting: Posting) -> Result<Self> {
        let mut row = Self { posting, out_trade_no: None, refunds: Vec::new() };
        let Ok(charge) = wire::convert::charge_id("counter", &row.posting.counter) else {
            return Ok(row);
        };
        match Transaction::read(merchant, charge).await {
            // The merchant is the payer or a partner of another merchant's charge.
            Err(error) if error.code == Code::ORDER_NOT_EXIST => return Ok(row),
            found => row.out_trade_no = Some(found?.out_trade_no()),
        }
        if !row.posting.debit.is_empty() {
            row.refunds = row.posting.paid_for(refunds::of_charge(merchant, charge).await?)?;
        }
        Ok(row)
    }

    /// Refund, trade, top-up or withdrawal, or any other transfer.
    fn business(&self) -> &'static str {
        let Posting { counter, what, debit, .. } = &self.posting;
        match (counter.starts_with("charges/"), what.as_str()) {
            (true, "refund") => "退款",
            (true, _) if self.out_trade_no.is_some() && !debit.is_empty() => "退款",
            (true, _) => "交易",
            (false, "opening" | "repayment") => "充值/提现",
            (false, _) => "转账",
        }
    }

    /// The listener's id and the merchant's number. Each refund is `shown` in one row at most.
    fn references(&self, shown: &mut BTreeSet<RefundId>) -> (String, String) {
        if let Some(refund) = self.refunds.iter().find(|refund| shown.insert(refund.id)) {
            return (refund_id(refund.id), refunds::out_refund_no(refund));
        }
        let number = self.out_trade_no.as_ref().unwrap_or(&self.posting.transfer);
        (digits(&self.posting.counter), number.clone())
    }
}

impl Posting {
    /// Selects the charge's refunds that match this debit. A refund is usually the debit's own
    /// transfer. One in a remote bucket is paid by a deposit, which names no refund, so the amount
    /// and the time decide.
    fn paid_for(&self, mut refunds: Vec<Refund>) -> Result<Vec<Refund>> {
        let unreadable = || ApiError::unreadable("funds bill");
        let transfer =
            wire::convert::transfer_id("transfer", &self.transfer).map_err(|_| unreadable())?;
        if let Some(refund) = refunds.iter().find(|refund| refund.transfer == transfer) {
            return Ok(vec![refund.clone()]);
        }
        let (time, debit) =
            (parse_time(&self.time).ok_or_else(unreadable)?, source::fen(&self.debit)?);
        let period = time.minus_ms(CLOCK_SKEW_MS)..time.plus_ms(DEPOSIT_LEAD_MS);
        refunds.retain(|refund| {
            refund.amount.abs_diff(refund.returned_fee) == debit
                && period.contains(&refund.created_at)
        });
        Ok(refunds)
    }
}
