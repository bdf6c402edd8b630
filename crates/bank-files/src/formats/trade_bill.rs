//! WeChat Pay's trade bill (交易账单): a table of payments and refunds, then a table of totals.

use std::collections::BTreeMap;

use app::exit::Failure;
use client::Currency;
use spreadsheet::{Layout, Options, Record, Source, Table, shown};

use super::fields::{self, Fault, reference};
use crate::day::Day;
use crate::statement::{Entry, Format, Nature, Statement};
use crate::text::tidy;

pub(super) const TIME: &str = "交易时间";
const COUNT: &str = "总交易单数";
/// Each total, and the column that it adds up.
const TOTALS: [(&str, &str); 6] = [
    ("应结订单总金额", "应结订单金额"),
    ("退款总金额", "退款金额"),
    ("充值券退款总金额", "充值券退款金额"),
    ("手续费总金额", "手续费"),
    ("订单总金额", "订单金额"),
    ("申请退款总金额", "申请退款金额"),
];

/// The header, and the rows below it.
pub(super) fn rows(name: &str, text: &str) -> Result<Vec<Record>, Failure> {
    let source = Source::in_memory(name, text.as_bytes());
    let options = Options::default();
    let table = Table::open(&source, &options, &Layout::titled(&[TIME, "微信订单号"]))?;
    let mut rows = vec![Record::new(1, table.titles().to_vec())];
    table.rows(|record| {
        if let Some(why) = &record.fault {
            return Err(source.error_at(record.row, why, "download the bill again"));
        }
        rows.push(record);
        Ok(())
    })?;
    Ok(rows)
}

pub(super) fn read(rows: &[Record]) -> Result<Vec<Statement>, Fault> {
    let (header, trades, totals) = match rows {
        [header, trades @ .., titles, record] if titles.cells.iter().any(|it| it == COUNT) => {
            (header, trades, Row { header: titles, record })
        }
        _ => {
            let cause = format!("the bill does not end with its totals ({COUNT})");
            return Err(Fault::at(rows.last().map_or(1, |last| last.row), cause));
        }
    };
    let trades: Vec<_> = trades.iter().map(|record| Row { header, record }).collect();
    let count = totals.get(COUNT)?;
    if count.parse() != Ok(rust_decimal::Decimal::from(trades.len())) {
        return Err(totals.fault(format!(
            "{COUNT} is {}, but the bill has {} rows",
            shown(count),
            trades.len()
        )));
    }
    let Some(first) = trades.first() else { return Ok(Vec::new()) };
    let currency = fields::currency(first.get("货币种类")?).map_err(|why| first.fault(why))?;
    let mut merchants = BTreeMap::<&str, Vec<Entry>>::new();
    for trade in &trades {
        merchants.entry(trade.get("商户号")?).or_default().extend(trade.entries(currency)?);
    }
    // A bill of payments only has no totals of refunds.
    for (total, column) in TOTALS.into_iter().filter(|(total, _)| totals.column(total).is_some()) {
        let sum = trades.iter().map(|it| it.amount(column, currency)).sum::<Result<i128, _>>()?;
        let stated = totals.amount(total, currency)?;
        if stated != sum {
            let [stated, sum] = [stated, sum].map(|minor| currency.display(minor));
            return Err(totals.fault(format!("{total} is {stated}, but the rows add up to {sum}")));
        }
    }
    let statement = |(merchant, entries)| Statement {
        format: Format::TradeBill,
        account: tidy(merchant),
        currency,
        number: None,
        balances: None,
        has_opening: false,
        entries,
    };
    Ok(merchants.into_iter().map(statement).collect())
}

struct Row<'a> {
    header: &'a Record,
    record: &'a Record,
}

impl<'a> Row<'a> {
    fn fault(&self, cause: String) -> Fault {
        Fault::at(self.record.row, cause)
    }

    fn column(&self, title: &str) -> Option<usize> {
        self.header.cells.iter().position(|cell| cell == title)
    }

    fn get(&self, title: &str) -> Result<&'a str, Fault> {
        let cell = self.column(title).and_then(|at| self.record.cells.get(at));
        let cell = cell.ok_or_else(|| self.fault(format!("the row has no {title}")))?;
        Ok(cell.trim_start_matches('`'))
    }

    fn amount(&self, title: &str, currency: Currency) -> Result<i128, Fault> {
        let text = self.get(title)?;
        let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
        let amount = fields::amount(digits, currency);
        Ok(sign * amount.map_err(|why| self.fault(format!("{title}: {why}")))?)
    }

    /// The trade, and its fee if it has one.
    fn entries(&self, currency: Currency) -> Result<Vec<Entry>, Fault> {
        if self.get("货币种类")? != currency.code() {
            return Err(self.fault(format!("货币种类 is not {currency}, as in the first row")));
        }
        let (sign, [amount, theirs, ours], kind) = match self.get("交易状态")? {
            "SUCCESS" => (1, ["应结订单金额", "微信订单号", "商户订单号"], "payment"),
            "REFUND" => (-1, ["退款金额", "微信退款单号", "商户退款单号"], "refund"),
            "REVOKED" => (-1, ["退款金额", "微信订单号", "商户订单号"], "refund"),
            other => {
                return Err(self.fault(format!(
                    "交易状态 `{}` is not SUCCESS, REFUND or REVOKED",
                    shown(other)
                )));
            }
        };
        let date = Day::parse(self.get(TIME)?).map_err(|why| self.fault(why))?;
        let mut trade = Entry {
            line: self.record.row,
            booking_date: Some(date),
            value_date: date,
            amount: sign * self.amount(amount, currency)?,
            bank_reference: reference(self.get(theirs)?),
            end_to_end: reference(self.get(ours)?),
            text: tidy(&format!(
                "WeChat Pay {kind} {} {}",
                self.get("商品名称")?,
                self.get("商户数据包")?
            )),
            is_verbatim: true,
            ..Entry::default()
        };
        let mut fee = Entry {
            amount: -self.amount("手续费", currency)?,
            bank_reference: format!("fee{}", trade.bank_reference),
            end_to_end: String::new(),
            text: "WeChat Pay fee".to_owned(),
            nature: Nature::Charge,
            ..trade.clone()
        };
        for entry in [&mut trade, &mut fee] {
            entry.wording.add([entry.text.as_str(), entry.end_to_end.as_str()]);
        }
        Ok(if fee.amount == 0 { vec![trade] } else { vec![trade, fee] })
    }
}
