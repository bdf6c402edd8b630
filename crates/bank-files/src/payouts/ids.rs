//! What a spreadsheet does to an id or an account that it takes for a number or a date.

use spreadsheet::{plain, shown};

const GROUP_MARKS: [&str; 5] = ["", ",", ".", " ", "'"];
/// A spreadsheet keeps so many digits of a number, and writes zeros for the rest.
const DIGITS_MAX: usize = 15;
const MONTHS: &str = "JAN FEB MAR MÄR MRZ APR MAY MAI JUN JUL AUG SEP SEPT OCT OKT NOV DEC DEZ";

/// Fails for an id that a spreadsheet may have changed, or may change, beyond recognition. `id` must be in its normal spelling.
pub(super) fn check_id(id: &str) -> Result<(), String> {
    let groups: Vec<_> = id
        .split(['-', '/', '.', ',', ':', ' ', '年', '月', '日'])
        .filter(|it| !it.is_empty())
        .collect();
    let is_short =
        |it: &str| it.len() <= 2 && is_digits(it) || MONTHS.split(' ').any(|month| month == it);
    let is_date = match groups.iter().copied().filter(|it| !is_short(it)).collect::<Vec<_>>()[..] {
        [] => groups.len() > 1,
        [year] => groups.len() > 1 && year.len() == 4 && is_digits(year) && year >= "1900",
        _ => false,
    };
    let is_fraction = id
        .split_once(['.', ',', 'E'])
        .is_some_and(|(whole, rest)| is_digits(whole) && is_digits(rest));
    if is_date || is_fraction || is_digits(id) && id.len() > DIGITS_MAX {
        let why = "may be changed by a spreadsheet, and then paid again; begin it with a letter";
        return Err(format!("id `{}` {why}", shown(id)));
    }
    Ok(())
}

/// Fails for an account number or a reference that a spreadsheet may have changed. `is_number` is the type of its cell.
pub(super) fn check_digits(field: &str, cell: &str, is_number: bool) -> Result<(), String> {
    let significant = cell.trim_matches('0').len();
    let why = if is_number {
        "is stored as a number, which drops leading zeros; format the column as text, and enter it again"
    } else if is_digits(cell)
        && cell.trim_start_matches('0').len() > DIGITS_MAX
        && significant <= DIGITS_MAX
    {
        "may have been rounded by a spreadsheet; check it, and put a space into it if it is right"
    } else if cell.starts_with(|c: char| !c.is_alphabetic())
        && !cell.chars().all(|c| c.is_alphanumeric() || c == ' ')
    {
        "may have been changed by a spreadsheet; check it, and write only its letters and digits"
    } else {
        return Ok(());
    };
    Err(format!("{field} `{}` {why}", shown(cell)))
}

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
