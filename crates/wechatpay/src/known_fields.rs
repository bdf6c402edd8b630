//! The fields that a body may have. Any other could say who may pay or where the money goes, so it is refused, not ignored.

use serde_json::Value;

use crate::error::Result;
use crate::input::Input;

/// Each object's fields: those that some call reads, and those that only describe an order. `funds_account` is among the
/// latter, because a merchant has one balance here.
const KNOWN: [(&str, &str, &str); 5] = [
    (
        "",
        "amount appid attach authorization_code description detail location mchid need_user_confirm notify_url openid \
         out_order_no out_refund_no out_trade_no payer post_discounts post_payments profit_sharing reason risk_fund service_id \
         service_introduction settle_info time_expire time_range total_amount transaction_id type",
        "complete_time device funds_account goods_detail goods_tag scene_info support_fapiao",
    ),
    ("/amount", "currency refund total", ""),
    ("/payer", "openid", ""),
    ("/risk_fund", "amount description name", ""),
    ("/settle_info", "profit_sharing", ""),
];

pub(crate) fn check(input: &Input) -> Result<()> {
    for (object, read, labels) in KNOWN {
        let is_known =
            |name: &str| read.split(' ').chain(labels.split_whitespace()).any(|it| it == name);
        let mut fields = input.get(object).and_then(Value::as_object).into_iter().flatten();
        if let Some((name, _)) = fields.find(|(name, value)| is_set(value) && !is_known(name)) {
            return Err(
                input.wrong(&format!("{object}/{name:.64}"), "is not supported; leave it out")
            );
        }
    }
    Ok(())
}

/// SDKs send empty values for fields that the caller has left out.
fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(flag) => *flag,
        Value::Number(_) => true,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_set),
    }
}
