//! Amounts as people write them: `1,234.50`, `1.234,50 €`, `￥１２３４．５`.

use ledger::Currency;
use rust_decimal::Decimal;

use crate::options::DecimalMark;
use crate::record::fold;

/// Reads amounts of one currency. The sign or unit of another currency is refused.
pub(crate) struct AmountReader {
    /// The currency's signs and units, folded, longest first.
    units: Vec<String>,
}

/// A cell's value under each decimal mark. `None` where the cell is not a number under that mark.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Readings {
    pub(crate) point: Option<Decimal>,
    pub(crate) comma: Option<Decimal>,
}

impl AmountReader {
    pub(crate) fn new(currency: Currency) -> Self {
        let code = currency.code();
        let customary: &[&str] = match code {
            "CNY" => &["¥", "CN¥", "元", "圆", "RMB", "人民币", "yuan"],
            "JPY" => &["¥", "円", "日元"],
            "USD" => &["$", "US$", "美元"],
            "HKD" => &["$", "HK$", "港元"],
            _ => &[],
        };
        let symbol = iso_currency::Currency::from_code(code).map(|iso| iso.symbol().to_string());
        let all = customary.iter().copied().chain([code]).chain(symbol.as_deref());
        let mut units: Vec<String> = all.map(fold).collect();
        units.sort_by_key(|unit| std::cmp::Reverse(unit.len()));
        Self { units }
    }

    /// Whether a cell is empty, or names this currency.
    pub(crate) fn is_own_unit(&self, cell: &str) -> bool {
        cell.is_empty() || self.units.contains(&fold(cell))
    }

    pub(crate) fn read(&self, cell: &str) -> Readings {
        let folded = fold(cell);
        let (text, is_negative_outside) = without_sign(&folded);
        let text = self.units.iter().find_map(|unit| text.strip_prefix(unit)).unwrap_or(text);
        let text = self.units.iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or(text);
        let (text, is_negative) = without_sign(text.trim());
        let value = |mark| {
            let mut value = number(text, mark)?;
            value.set_sign_negative(is_negative || is_negative_outside);
            Some(value)
        };
        Readings { point: value(DecimalMark::Point), comma: value(DecimalMark::Comma) }
    }
}

/// Accountants write a negative amount in brackets, or with the minus last.
fn without_sign(text: &str) -> (&str, bool) {
    let bracketed = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    let negative = bracketed.or(text.strip_prefix('-')).or(text.strip_suffix('-'));
    (negative.or(text.strip_prefix('+')).unwrap_or(text), negative.is_some())
}

pub(crate) fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

pub(crate) fn number(text: &str, mark: DecimalMark) -> Option<Decimal> {
    let (mark, other) = match mark {
        DecimalMark::Point => ('.', ','),
        DecimalMark::Comma => (',', '.'),
    };
    let (whole, decimals) = text.split_once(mark).unwrap_or((text, ""));
    let whole = match whole.chars().find(|c| [other, ' ', '\''].contains(c)) {
        Some(separator) => ungrouped(whole, separator)?,
        None => whole.to_owned(),
    };
    let digits = format!("{whole}{decimals}");
    if digits.is_empty() || !is_digits(&digits) {
        return None;
    }
    let scale = u32::try_from(decimals.len()).ok()?;
    let value = digits
        .parse()
        .ok()
        .and_then(|digits| Decimal::try_from_i128_with_scale(digits, scale).ok());
    // A whole number with too many digits is refused later, as too large.
    value.or((scale == 0).then_some(Decimal::MAX))
}

/// Groups have three digits. In India, all but the last have two.
fn ungrouped(whole: &str, separator: char) -> Option<String> {
    let groups: Vec<&str> = whole.split(separator).collect();
    let [first, middle @ .., last] = groups.as_slice() else { return None };
    let has_groups_of = |size: usize| {
        (1..=size).contains(&first.len()) && middle.iter().all(|group| group.len() == size)
    };
    let is_grouped = has_groups_of(3) || separator == ',' && has_groups_of(2);
    (is_grouped && last.len() == 3 && !first.starts_with('0')).then(|| groups.concat())
}
