//! The numbers and codes of tenants' own assets, such as points.
//!
//! An asset's code is three letters and its scale: `PTS/0`. Its number is computed from both, and
//! lies above those of ISO 4217. So an asset takes two bytes like any currency, and no reader needs
//! a table to format an amount. The price is the short code, and that only codes beginning with `X`
//! can have a scale above 2.
//!
//! The numbering is part of the data format.

use std::sync::OnceLock;

/// The first number that ISO 4217 cannot have.
pub(crate) const FIRST: u16 = 1_000;

const LETTERS: u16 = 26;
/// The number of codes that share a first letter.
const PAIRS: u16 = LETTERS * LETTERS;
const CODES: u16 = LETTERS * PAIRS;
/// Scales that every code can have: 0 to 2.
const SCALES: u16 = 3;
/// Scales that a code beginning with `X` can have: 0 to 9.
const X_SCALES: u16 = 10;
const FIRST_X_CODE: u16 = (b'X' - b'A') as u16 * PAIRS;
/// The first number of a scale that only `X` codes have.
const FIRST_FINE: u16 = FIRST + SCALES * CODES;
/// One more than the last number.
pub(crate) const END: u16 = FIRST_FINE + (X_SCALES - SCALES) * PAIRS;

const CODE_BYTES: usize = 5;

/// The number of a code such as `PTS/0`.
pub(crate) fn number_of(code: &str) -> Option<u16> {
    let &[first, second, third, b'/', scale @ b'0'..=b'9'] = code.as_bytes() else { return None };
    let letters = [first, second, third].into_iter().try_fold(0_u16, |letters, letter| {
        let letter = letter.checked_sub(b'A').map(u16::from).filter(|it| *it < LETTERS)?;
        letters.checked_mul(LETTERS)?.checked_add(letter)
    })?;
    let scale = u16::from(scale.checked_sub(b'0')?);
    match scale.checked_sub(SCALES) {
        None => FIRST.checked_add(scale.checked_mul(CODES)?)?.checked_add(letters),
        Some(finer) => {
            let pair = letters.checked_sub(FIRST_X_CODE).filter(|pair| *pair < PAIRS)?;
            FIRST_FINE.checked_add(finer.checked_mul(PAIRS)?)?.checked_add(pair)
        }
    }
}

/// The code, and the digits after the decimal point.
pub(crate) fn by_number(number: u16) -> Option<(&'static str, u32)> {
    // `Currency::code` returns a static string. The table takes 290 kB, and is built on first use.
    static ALL: OnceLock<Vec<[u8; CODE_BYTES]>> = OnceLock::new();
    let all = ALL.get_or_init(|| (FIRST..END).map(spell).collect());
    let code @ [.., scale] = all.get(usize::from(number.checked_sub(FIRST)?))?;
    Some((str::from_utf8(code).ok()?, char::from(*scale).to_digit(10)?))
}

fn spell(number: u16) -> [u8; CODE_BYTES] {
    let (scale, letters) = if let Some(fine) = number.checked_sub(FIRST_FINE) {
        (SCALES.saturating_add(fine / PAIRS), FIRST_X_CODE.saturating_add(fine % PAIRS))
    } else {
        let coarse = number.saturating_sub(FIRST);
        (coarse / CODES, coarse % CODES)
    };
    let after = |base: u8, steps: u16| base.saturating_add(steps.to_le_bytes()[0]);
    let [first, second, third] =
        [letters / PAIRS, letters / LETTERS % LETTERS, letters % LETTERS].map(|it| after(b'A', it));
    [first, second, third, b'/', after(b'0', scale)]
}
