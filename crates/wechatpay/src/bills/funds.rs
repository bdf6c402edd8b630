//! The fund bill: the postings of the merchant's account, oldest first.

use client::BillKind;
use serde::Deserialize;

use super::sheet::Sheet;
use super::source;
use crate::error::Result;
use crate::format::{digits, yuan};
use crate::listener::Merchant;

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

pub(super) async fn build(merchant: &Merchant, date: &str) -> Result<Option<Vec<u8>>> {
    let postings: Vec<Posting> = source::rows(merchant, date, BillKind::Funds).await?;
    let count = postings.len();
    let (mut sheet, mut credits, mut debits) = (Sheet::default(), Vec::new(), Vec::new());
    for posting in postings.into_iter().rev() {
        let is_credit = posting.debit.is_empty();
        let (direction, amount, amounts) = if is_credit {
            ("收入", posting.credit, &mut credits)
        } else {
            ("支出", posting.debit, &mut debits)
        };
        amounts.push(i128::from(source::fen(&amount)?));
        // Trade, refund, top-up or withdrawal, and any other transfer.
        let business = match (posting.counter.starts_with("charges/"), posting.what.as_str()) {
            (true, _) if is_credit => "交易",
            (true, _) => "退款",
            (false, "opening" | "repayment") => "充值/提现",
            (false, _) => "转账",
        };
        sheet.push(&[
            ("记账时间", source::time(&posting.time)?),
            ("微信支付业务单号", digits(&posting.counter)),
            ("资金流水单号", digits(&posting.transfer)),
            ("业务名称", business.to_owned()),
            ("业务类型", business.to_owned()),
            ("收支类型", direction.to_owned()),
            ("收支金额(元)", amount),
            ("账户结余(元)", posting.balance),
            ("资金变更提交申请人", "system".to_owned()),
            ("备注", posting.memo),
            ("业务凭证号", posting.transfer),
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
