//! The countries and the characters of the SEPA credit transfer.

/// By the codes that begin their IBANs.
const EEA: &str =
    "AT BE BG CY CZ DE DK EE ES FI FR GR HR HU IE IS IT LI LT LU LV MT NL NO PL PT RO SE SI SK";
const OTHERS: &str = "AD AL CH GB GI MC MD ME MK RS SM VA";

pub(super) fn has(country: &str) -> bool {
    is_in_eea(country) || OTHERS.split(' ').any(|it| it == country)
}

pub(super) fn is_in_eea(country: &str) -> bool {
    EEA.split(' ').any(|it| it == country)
}

/// The text in the characters that every SEPA bank accepts.
pub(super) fn latin(text: &str, chars_max: usize) -> String {
    let convert = |c: char| match c {
        'a'..='z'
        | 'A'..='Z'
        | '0'..='9'
        | '/'
        | '-'
        | '?'
        | ':'
        | '('
        | ')'
        | '.'
        | ','
        | '\''
        | '+'
        | ' ' => c,
        '&' => '+',
        '_' => '-',
        '"' | '`' => '\'',
        _ => '.',
    };
    deunicode::deunicode(text).trim().chars().map(convert).take(chars_max).collect()
}
