//! The trade bill: a day's payments and refunds, oldest first.

use client::{BillKind, Refund};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::{Deserialize, Serialize};
use wire::proto::v1;

use super::sheet::{Cell, Sheet};
use super::source;
use crate::api::refunds::out_refund_no;
use crate::api::transactions::Transaction;
use crate::error::{ApiError, Result};
use crate::fees;
use crate::format::{digits, refund_id, yuan};
use crate::listener::Merchant;

/// The `bill_type`, which selects rows and columns.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Selection {
    All,
    Success,
    Refund,
}

/// A row of the ledger's trade bill.
#[derive(Deserialize)]
struct Event {
    time: String,
    charge: String,
    what: String,
    amount: String,
    /// The charge's running total.
    refunded: String,
    #[serde(default)]
    refund: String,
}

/// What a row adds to the totals, in fen.
#[derive(Clone, Copy)]
struct Amounts {
    paid: i128,
    refunded: i128,
    fee: i128,
}

struct Row {
    refund: Option<Refund>,
    transaction: Transaction,
    service_order: Option<v1::ServiceOrder>,
    time: String,
    amounts: Amounts,
}

pub(super) async fn build(
    merchant: &Merchant,
    date: &str,
    selection: Selection,
) -> Result<Option<Vec<u8>>> {
    let mut events: Vec<Event> = source::rows(merchant, date, BillKind::Trade).await?;
    events.retain(|event| match event.what.as_str() {
        "paid" => selection != Selection::Refund,
        "refunded" => selection != Selection::Success,
        _ => false,
    });
    let reads = stream::iter(events).map(|event| Row::read(merchant, event));
    let mut rows = reads.buffered(source::READS_AT_ONCE);
    let (mut sheet, mut amounts) = (Sheet::default(), Vec::new());
    while let Some(row) = rows.try_next().await? {
        sheet.push(&row.cells(merchant, selection));
        amounts.push(row.amounts);
    }
    let sum = |part: fn(&Amounts) -> i128| yuan(amounts.iter().map(part).sum());
    let totals = [
        ("总交易单数", amounts.len().to_string()),
        ("应结订单总金额", sum(|row| row.paid)),
        ("退款总金额", sum(|row| row.refunded)),
        ("充值券退款总金额", yuan(0)),
        ("手续费总金额", sum(|row| row.fee)),
        ("订单总金额", sum(|row| row.paid)),
        ("申请退款总金额", sum(|row| row.refunded)),
    ];
    Ok(sheet.finish(&selection.columns(totals)))
}

impl Selection {
    /// A payment bill omits the refund (退款) columns. Only a refund bill has the refund time (时间)
    /// columns.
    fn columns(self, cells: impl IntoIterator<Item = Cell>) -> Vec<Cell> {
        let is_shown = |(title, _): &Cell| match self {
            Self::All => !(title.contains("退款") && title.contains("时间")),
            Self::Success => !title.contains("退款"),
            Self::Refund => true,
        };
        cells.into_iter().filter(is_shown).collect()
    }
}

impl Row {
    async fn read(merchant: &Merchant, event: Event) -> Result<Self> {
        let unreadable = || ApiError::unreadable("trade bill");
        let id = wire::convert::charge_id("charge", &event.charge).map_err(|_| unreadable())?;
        let transaction = Transaction::read(merchant, id).await?;
        let amount = source::fen(&event.amount)?;
        let amounts = if event.what == "paid" {
            let fee = fees::charged(&transaction.0).ok_or_else(unreadable)?;
            Amounts { paid: amount.into(), refunded: 0, fee: fee.into() }
        } else {
            let earlier = source::fen(&event.refunded)?.saturating_sub(amount);
            let fee = fees::returned(&transaction.0, earlier, amount).ok_or_else(unreadable)?;
            Amounts { paid: 0, refunded: amount.into(), fee: i128::from(fee).saturating_neg() }
        };
        let refund = match event.refund.parse() {
            Ok(id) => Some(merchant.client.refund(id).await?),
            Err(_) => None,
        };
        let service_order = service_order(merchant, &transaction).await?;
        Ok(Self { time: source::time(&event.time)?, refund, transaction, service_order, amounts })
    }

    fn cells(&self, merchant: &Merchant, selection: Selection) -> Vec<Cell> {
        let Self { refund, transaction, service_order, time, amounts } = self;
        let [trade_type, description, attach] = match service_order {
            Some(order) => ["AUTH", &order.description, &order.out_order_no],
            None => [transaction.trade_type(), transaction.description(), transaction.attach()],
        };
        let charge = &transaction.0.charge;
        let of_refund = |refund: &str, payment: &str| {
            if amounts.refunded > 0 { refund } else { payment }.to_owned()
        };
        selection.columns([
            ("交易时间", time.clone()),
            ("公众账号ID", merchant.appid.clone()),
            ("商户号", merchant.mchid.clone()),
            ("特约商户号", "0".to_owned()),
            ("设备号", String::new()),
            ("微信订单号", digits(charge.id)),
            ("商户订单号", transaction.out_trade_no()),
            ("用户标识", charge.payer.map(|payer| payer.to_string()).unwrap_or_default()),
            ("交易类型", trade_type.to_owned()),
            ("交易状态", of_refund("REFUND", "SUCCESS")),
            ("付款银行", "OTHERS".to_owned()),
            ("货币种类", "CNY".to_owned()),
            ("应结订单金额", yuan(amounts.paid)),
            ("代金券金额", yuan(0)),
            ("退款申请时间", time.clone()),
            ("退款成功时间", time.clone()),
            ("微信退款单号", refund.as_ref().map_or_else(|| "0".to_owned(), |it| refund_id(it.id))),
            ("商户退款单号", refund.as_ref().map_or_else(|| "0".to_owned(), out_refund_no)),
            ("退款金额", yuan(amounts.refunded)),
            ("充值券退款金额", yuan(0)),
            ("退款类型", of_refund("ORIGINAL", "")),
            ("退款状态", of_refund("SUCCESS", "")),
            ("商品名称", description.to_owned()),
            ("商户数据包", attach.to_owned()),
            ("手续费", yuan(amounts.fee)),
            ("费率", percent(transaction.0.fee_ppm)),
            ("订单金额", yuan(amounts.paid)),
            ("申请退款金额", yuan(amounts.refunded)),
            ("费率备注", String::new()),
        ])
    }
}

/// The service order whose collection made this charge. The two have the same number.
async fn service_order(
    merchant: &Merchant,
    transaction: &Transaction,
) -> Result<Option<v1::ServiceOrder>> {
    let charge = &transaction.0.charge;
    let (Some(number), None) = (&charge.out_trade_no, transaction.notify_url()) else {
        return Ok(None);
    };
    match merchant.client.find_service_order(merchant.account, number).await {
        Ok(order) if digits(&order.charge) == digits(charge.id) => Ok(Some(order)),
        Err(error) if error.code() != Some("ORDER_NOT_FOUND") => Err(error.into()),
        Ok(_) | Err(_) => Ok(None),
    }
}

/// A rate with two decimals, or four if it needs them.
fn percent(ppm: u32) -> String {
    let exact = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    format!("{}%", exact.strip_suffix("00").unwrap_or(&exact))
}
