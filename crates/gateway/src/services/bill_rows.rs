//! The columns and rows of daily bills.
//!
//! A bill is the same on every download. So the columns of feature level 2 appear only in the bills
//! of days that ended after the account's shard reached that level.

use ledger::Currency;
use wire::proto::v1;
use wire::spreadsheet::{annotation_cells, free_text_cell, text_cell};

/// The set of columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    Basic,
    /// With memos, metadata and the details of refunds.
    Detailed,
}

impl Layout {
    pub(super) fn funds_header(self) -> String {
        self.line("time,transfer,what,debit,credit,balance,counter", "memo,metadata")
    }

    pub(super) fn trade_header(self) -> String {
        self.line(
            "time,event,charge,what,amount,payer,refunded,shared,fee,out_trade_no",
            "net,returned_fee,refund,out_refund_no,reason,memo,metadata",
        )
    }

    pub(super) fn funds_row(self, posting: &v1::Posting) -> String {
        let moved = amount(posting.amount.as_ref());
        let (debit, credit) =
            if posting.side() == v1::Side::Debit { (&*moved, "") } else { ("", &*moved) };
        let time = posting.post_time.map(|time| time.to_string()).unwrap_or_default();
        let kind =
            posting.kind().as_str_name().trim_start_matches("JOURNAL_KIND_").to_ascii_lowercase();
        let kind = if posting.exact_kind.is_empty() { &kind } else { &posting.exact_kind };
        let v1::Posting { transfer, counter_account, .. } = posting;
        let balance = amount(posting.balance.as_ref());
        self.line(
            &format!("{time},{transfer},{kind},{debit},{credit},{balance},{counter_account}"),
            &annotation_cells(&posting.memo, &posting.metadata),
        )
    }

    pub(super) fn trade_row(self, event: &v1::Event) -> String {
        let time = event.time.map(|time| time.to_string()).unwrap_or_default();
        let what = event.r#type.trim_start_matches("paycore.charge.").trim_end_matches(".v1");
        let v1::Event { id, subject, payer_account: payer, refund, .. } = event;
        let net = if what == "settled" { &event.amount } else { &event.net };
        let [moved, refunded, shared, fee, net, returned_fee] =
            [&event.amount, &event.refunded, &event.shared, &event.fee, net, &event.returned_fee]
                .map(|money| amount(money.as_ref()));
        let (order_no, refund_no) =
            (text_cell(&event.out_trade_no), text_cell(&event.out_refund_no));
        let reason = free_text_cell(&event.reason);
        let annotation = annotation_cells(&event.memo, &event.metadata);
        self.line(
            &format!(
                "{time},{id},{subject},{what},{moved},{payer},{refunded},{shared},{fee},{order_no}"
            ),
            &format!("{net},{returned_fee},{refund},{refund_no},{reason},{annotation}"),
        )
    }

    fn line(self, basic: &str, details: &str) -> String {
        match self {
            Self::Basic => format!("{basic}\n"),
            Self::Detailed => format!("{basic},{details}\n"),
        }
    }
}

/// A decimal amount without separators, or an empty cell.
fn amount(money: Option<&v1::Money>) -> String {
    let decimal = |money: &v1::Money| {
        let currency = Currency::from_code(&money.currency_code).ok()?;
        Some(currency.display(money.units_minor.into()).to_string())
    };
    money.and_then(decimal).unwrap_or_default()
}
