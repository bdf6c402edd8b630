//! Human-readable formats of amounts, times and durations.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};
use ledger::{Currency, Time};

/// Currencies that are printed with a symbol. All others are printed with their code.
const SIGNS: [(&str, &str); 4] = [("CNY", "¥"), ("EUR", "€"), ("GBP", "£"), ("USD", "$")];

/// Minor units with their currency: `¥8.88`, `-¥0.05`, `8.88 CZK`.
pub fn money(minor: i128, currency: Currency) -> String {
    let amount = currency.display(minor);
    match SIGNS.iter().find(|(code, _)| *code == currency.code()) {
        Some((_, sign)) => match amount.strip_prefix('-') {
            Some(amount) => format!("-{sign}{amount}"),
            None => format!("{sign}{amount}"),
        },
        None => format!("{amount} {currency}"),
    }
}

/// Log time in RFC 3339, UTC: `2026-02-16T16:00:00.123Z`. Times beyond the year 9999 are written in milliseconds.
pub fn time(time: Time) -> String {
    let ms = i64::try_from(time.0).ok();
    let stamp = ms.and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    stamp.map_or_else(|| format!("{} ms", time.0), |stamp| format!("{stamp:.3}"))
}

/// Parses a positive duration of whole milliseconds, such as `250ms`, `10s`, `1h30m` or `3d`. A day has 24 hours.
pub fn duration(text: &str) -> Result<Duration, String> {
    // `1,440m` would be read as 1.44 minutes.
    let span = text.parse::<Span>().ok().filter(|_| !text.contains(','));
    let signed = span.and_then(|it| it.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    signed
        .and_then(|it| Duration::try_from(it).ok())
        .filter(|it| !it.is_zero() && it.subsec_nanos().is_multiple_of(1_000_000))
        .ok_or_else(|| {
            "write a whole number above 0 and a unit, such as 250ms, 10s, 5m, 1h or 3d".to_owned()
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_is_written_with_its_sign_or_its_code() {
        let currency = |code| Currency::from_code(code).unwrap();
        assert_eq!(money(888, Currency::CNY), "¥8.88");
        assert_eq!(money(-5, Currency::CNY), "-¥0.05");
        assert_eq!(money(888, currency("CZK")), "8.88 CZK");
        assert_eq!(money(888, currency("JPY")), "888 JPY", "the yen's sign is also the yuan's");
        assert_eq!(money(-1_234, currency("KWD")), "-1.234 KWD");
    }

    #[test]
    fn times_are_utc() {
        assert_eq!(time(Time(1_771_257_600_123)), "2026-02-16T16:00:00.123Z");
        assert_eq!(time(Time(0)), "1970-01-01T00:00:00.000Z");
        assert_eq!(time(Time(u64::MAX)), "18446744073709551615 ms");
    }

    #[test]
    fn durations_have_a_unit() {
        assert_eq!(duration("250ms"), Ok(Duration::from_millis(250)));
        for (text, seconds) in
            [("010s", 10), ("5m", 300), ("1h30m", 5_400), ("48h", 172_800), ("366d", 31_622_400)]
        {
            assert_eq!(duration(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        for bad in
            ["", "5", "s", "1,440m", "-1s", "1us", "1mo", "5y", "0s", "99999999999999999999s"]
        {
            assert!(duration(bad).is_err(), "{bad}");
        }
    }
}
