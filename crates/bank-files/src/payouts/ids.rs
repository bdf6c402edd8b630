//! The spellings that a spreadsheet gives to an id that it takes for a number.

use spreadsheet::plain;

const GROUP_MARKS: [&str; 5] = ["", ",", ".", " ", "'"];

/// One spelling for `1003`, `01003`, `1003.0` and `1,003`.
pub(super) fn normal(id: &str) -> String {
    let id = plain(id);
    let digits = |text: &str| plain(&text.replace([',', '.', ' ', '\''], ""));
    let whole = id.trim_end_matches('0').strip_suffix(['.', ',']).map(digits);
    // `1.000` is a thousand, so the grouped reading comes first.
    let numbers = [Some(digits(&id)), whole].into_iter().flatten();
    numbers.into_iter().find(|number| spellings_of_whole(number).contains(&id)).unwrap_or(id)
}

/// The other spellings under which an id may have been paid. `id` must be in its normal one.
pub(super) fn other_spellings(id: &str) -> Vec<String> {
    let mut all = spellings_of_whole(id);
    if let Some((whole, decimals)) = id.split_once(['.', ','])
        && is_digits(whole)
        && is_digits(decimals)
    {
        let decimals = decimals.trim_end_matches('0');
        let endings = ["", "0", "00", "000"].into_iter();
        all.extend(
            endings
                .flat_map(|zeros| [".", ","].map(|mark| format!("{whole}{mark}{decimals}{zeros}"))),
        );
        all.retain(|it| normal(it) == *it);
    }
    all.retain(|it| it != id);
    all
}

fn spellings_of_whole(number: &str) -> Vec<String> {
    let mut all = Vec::new();
    for mark in GROUP_MARKS
        .into_iter()
        .filter(|mark| is_digits(number) && (number.len() > 3 || mark.is_empty()))
    {
        let groups = number.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
        let grouped = groups.collect::<Vec<_>>().join(mark);
        let endings = ["", ".0", ".00", ",0", ",00"]
            .into_iter()
            .filter(|it| mark.is_empty() || !it.starts_with(mark));
        all.extend(endings.map(|ending| format!("{grouped}{ending}")));
    }
    all
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
