//! The currency table is part of the data format.

use ledger::Currency;

/// The first release decoded by this exact version of `iso_currency`.
#[test]
fn the_currency_table_is_that_of_the_first_release() {
    for number in 0..=u16::MAX {
        let released = iso_currency::Currency::from_numeric(number)
            .and_then(|known| Some((known.code(), u32::from(known.exponent()?))));
        let ours = Currency::from_number(number).ok();
        assert_eq!(ours.map(|ours| (ours.code(), ours.exponent())), released, "{number}");
        assert_eq!(released.and_then(|(code, _)| Currency::from_code(code).ok()), ours);
    }
}
