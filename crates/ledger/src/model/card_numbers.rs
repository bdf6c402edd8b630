//! Masks payment card numbers in a caller's text.
//!
//! One number in ten passes Luhn's check, so an id can look like a card's number. Text for people loses every such number with a
//! network's prefix, unless it is called an order or the like. A program reads its metadata back, so there a number is masked only
//! if it is called a card or printed like one, and gateways refuse the rest. The rule decides what is stored, so it never changes.

use std::ops::RangeInclusive;

/// How cards are printed, and the same lengths in one piece. The longer of two shapes comes first.
const SHAPES: [&[u8]; 6] = [
    b"#### #### #### #### ###",
    b"#### #### #### ####",
    b"#### ###### #####",
    b"###################",
    b"################",
    b"###############",
];
const DIGITS_MIN: usize = 15;
const DIGITS_SHOWN: usize = 4;

/// The first four digits of Mir, Mastercard, American Express, JCB, Visa, Discover and UnionPay.
const PREFIXES: [RangeInclusive<u32>; 8] = [
    2200..=2720,
    3400..=3499,
    3528..=3589,
    3700..=3799,
    4000..=5599,
    6011..=6011,
    6200..=6299,
    6440..=6599,
];

const LABELS: [&str; 7] = ["card", "cardno", "cardnum", "cardnumber", "ccnumber", "卡", "卡号"];

/// What may precede a label in a key. A program reads its metadata back, so a gift card's or a loyalty card's number stays.
const KINDS: [&str; 7] = ["", "credit", "debit", "bank", "payment", "信用", "银行"];

/// What a memo calls a number that is not a card's.
const OTHER_LABELS: [&str; 12] = [
    "order",
    "invoice",
    "ref",
    "reference",
    "voucher",
    "ticket",
    "tracking",
    "订单",
    "单号",
    "发票",
    "流水",
    "编号",
];

/// How else the key of an id ends.
const ID_KEYS: [&str; 3] = ["id", "code", "trade"];

/// What may follow a label.
const FILLERS: [&str; 5] = ["", "no", "number", "id", "号"];

/// How the keys of text for people end.
const NOTES: [&str; 9] =
    ["note", "notes", "memo", "comment", "remark", "description", "message", "备注", "附言"];

#[inline]
pub(super) fn mask_memo(memo: &mut String) {
    if has_enough_digits(memo) {
        mask(memo, |before, number| {
            is_called_a_card(before, number) || (passes_luhn(number) && !is_called_an_id(before))
        });
    }
}

#[inline]
pub(super) fn mask_value(key: &str, value: &mut String) {
    if has_enough_digits(value) && !is_own(key) {
        let key = letters(key);
        let mut kinds = LABELS.iter().filter_map(|label| key.strip_suffix(label));
        if key == "pan" || kinds.any(|kind| KINDS.contains(&kind)) {
            mask(value, |_, _| true);
        } else if NOTES.iter().any(|note| key.ends_with(note)) {
            mask_memo(value);
        } else {
            mask(value, is_called_a_card);
        }
    }
}

/// Whether a value would keep a number that may be a card's, although neither it nor its key calls that an id.
pub(super) fn is_in_doubt(key: &str, value: &str) -> bool {
    let names_an_id = || ends_with_label(key, &OTHER_LABELS) || ends_with_label(key, &ID_KEYS);
    if !has_enough_digits(value) || is_own(key) || names_an_id() {
        return false;
    }
    let mut stored = value.to_owned();
    mask_value(key, &mut stored);
    let mut as_memo = stored.clone();
    mask_memo(&mut as_memo);
    as_memo != stored
}

/// paycore's own programs read these back, and a payee's account number in China is a card's.
fn is_own(key: &str) -> bool {
    matches!(key, "batch" | "bank_booking" | "bank_payee" | "bank_payout")
        || key.starts_with("wechatpay.")
}

fn is_called_a_card(before: &str, number: &[u8]) -> bool {
    let is_printed = number.contains(&b' ') && !number.contains(&b'-');
    is_printed || ends_with_label(before, &LABELS)
}

/// A letter directly before the digits is part of an id, as in `SO4111…`.
fn is_called_an_id(before: &str) -> bool {
    before.ends_with(|it: char| it.is_ascii_alphabetic()) || ends_with_label(before, &OTHER_LABELS)
}

fn ends_with_label(text: &str, labels: &[&str]) -> bool {
    let text = letters(text);
    let mut stems = FILLERS.iter().filter_map(|filler| text.strip_suffix(filler));
    stems.any(|stem| labels.iter().any(|label| stem.ends_with(label)))
}

#[inline]
pub(super) fn has_enough_digits(text: &str) -> bool {
    text.len() >= DIGITS_MIN && text.bytes().filter(u8::is_ascii_digit).count() >= DIGITS_MIN
}

/// The text in lower case, without spaces and punctuation. Unicode's tables change, so only fixed ranges count as letters.
fn letters(text: &str) -> String {
    let is_letter =
        |it: &char| it.is_ascii_alphanumeric() || ('\u{4e00}'..='\u{9fff}').contains(it);
    text.chars().filter(is_letter).map(|it| it.to_ascii_lowercase()).collect()
}

/// `is_meant` gets the text before a possible card number, and the number.
#[cold]
fn mask(text: &mut String, is_meant: impl Fn(&str, &[u8]) -> bool) {
    for start in 0..text.len() {
        let Some((before, rest)) = text.split_at_checked(start) else { continue };
        let Some(number) = card_at(before, rest) else { continue };
        if is_meant(before, number) {
            let hidden = number.iter().take(number.len().saturating_sub(DIGITS_SHOWN));
            let stars: String =
                hidden.map(|it| if it.is_ascii_digit() { '*' } else { char::from(*it) }).collect();
            text.replace_range(start..start.saturating_add(stars.len()), &stars);
        }
    }
}

/// The card number with which `rest` begins, unless it is part of a longer number.
fn card_at<'a>(before: &str, rest: &'a str) -> Option<&'a [u8]> {
    let before = before.strip_suffix([' ', '-']).unwrap_or(before);
    if before.ends_with(|it: char| it.is_ascii_digit()) {
        return None;
    }
    SHAPES.iter().find_map(|shape| {
        let (number, after) = rest.as_bytes().split_at_checked(shape.len())?;
        let fits = |(wanted, byte): (&u8, &u8)| {
            if *wanted == b'#' { byte.is_ascii_digit() } else { matches!(byte, b' ' | b'-') }
        };
        let goes_on = matches!(
            after,
            [b'0'..=b'9', ..]
                | [b' ' | b'-', b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', ..]
        );
        (shape.iter().zip(number).all(fits) && !goes_on && is_card(number)).then_some(number)
    })
}

fn digits(number: &[u8]) -> impl DoubleEndedIterator<Item = u32> {
    number.iter().filter_map(|it| char::from(*it).to_digit(10))
}

/// Some UnionPay cards fail Luhn's check.
fn is_card(number: &[u8]) -> bool {
    let prefix =
        digits(number).take(4).fold(0_u32, |sum, it| sum.saturating_mul(10).saturating_add(it));
    PREFIXES.iter().any(|range| range.contains(&prefix))
        && (number.starts_with(b"62") || passes_luhn(number))
}

fn passes_luhn(number: &[u8]) -> bool {
    let weighted =
        digits(number).rev().zip([1, 2].into_iter().cycle()).map(|(it, by)| it.saturating_mul(by));
    let sum: u32 = weighted.map(|it| if it > 9 { it.saturating_sub(9) } else { it }).sum();
    sum.is_multiple_of(10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_memo_loses_a_card_number_unless_it_is_called_something_else() {
        let masked = |memo: &str| {
            let mut memo = memo.to_owned();
            mask_memo(&mut memo);
            memo
        };
        for (memo, stored) in [
            ("to 4111 1111 1111 1111 12/27", "to **** **** **** 1111 12/27"),
            ("Card no. 5555-5555-5555-4444", "Card no. ****-****-****-4444"),
            ("卡号：6200000000000005。", "卡号：************0005。"),
            ("卡号 6200000000000006", "卡号 ************0006"),
            ("3782 822463 10005", "**** ****** *0005"),
            ("4111111111111111", "************1111"),
            ("refund to 5555-5555-5555-4444", "refund to ****-****-****-4444"),
        ] {
            assert_eq!(masked(memo), stored);
        }
        for memo in [
            "order 4111111111111111",
            "Invoice no. 4111111111111111",
            "订单号：4111111111111111",
            "SO4111111111111111",
            "6200000000000006",
            "voucher 4111-1111-1111-1111",
            "card 4111111111111112",
            "card 9111111111111110",
            "4111 1111 1111 1111 1111",
            "DE89 4111 1111 1111 1111",
        ] {
            assert_eq!(masked(memo), memo);
        }
    }

    #[test]
    fn a_bare_value_is_masked_only_under_the_key_of_a_payment_card_or_a_note() {
        for (key, is_masked) in [
            ("cardNumber", true),
            ("credit_card", true),
            ("PAN", true),
            ("staff_note", true),
            ("gift_card", false),
            ("order", false),
        ] {
            let mut value = "4111111111111111".to_owned();
            mask_value(key, &mut value);
            assert_eq!(value == "************1111", is_masked, "{key}");
        }
        let doubted = ["source", "account_no", "order_no", "sku_id", "note", "bank_payee"]
            .map(|key| is_in_doubt(key, "4111111111111111"));
        assert_eq!(doubted, [true, true, false, false, false, false]);
        let mut value = "paid by card 4111111111111111".to_owned();
        mask_value("how", &mut value);
        assert_eq!(value, "paid by card ************1111");
    }
}
