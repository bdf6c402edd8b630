//! SWIFT MT940 statements, as banks really write them.
//!
//! The grammar of the `mt940` crate (1.1) does not allow a blank entry date (Citi) or a reference of more than 16
//! characters (ASN), and its sanitizers drop text that rules need. So the six tags that matter are read here.

use client::Currency;
use spreadsheet::shown;

use super::fields::{self, Fault, reference};
use super::{codes, keywords};
use crate::day::Day;
use crate::statement::{Balance, Entry, Format, Nature, Statement};
use crate::text::{squeeze, tidy};

/// A line of this length was wrapped, possibly inside a word.
const LINE_CHARS: usize = 65;
/// Bounds the memory of a file whose entries have next to no text.
const ENTRIES_MAX: usize = 2_000_000;

struct Field<'a> {
    line: u64,
    tag: &'a str,
    value: &'a str,
    more: Vec<&'a str>,
}

pub(super) fn is_in(text: &str) -> bool {
    text.lines().any(|line| matches!(tagged(line), Some(("25" | "60F", _))))
}

fn tagged(line: &str) -> Option<(&str, &str)> {
    const TAGS: [&str; 15] = [
        "20", "21", "25", "25P", "28", "28C", "60F", "60M", "61", "62F", "62M", "64", "65", "86",
        "NS",
    ];
    let line = line.trim_start_matches(|c: char| c.is_control() || c == ' ');
    line.strip_prefix(':')?.split_once(':').filter(|(tag, _)| TAGS.contains(tag))
}

fn split(text: &str) -> impl Iterator<Item = Field<'_>> {
    let (mut lines, mut is_between_balances) = (text.lines().zip(1..).peekable(), false);
    std::iter::from_fn(move || {
        let ((tag, value), line) = lines.find_map(|(text, line)| Some((tagged(text)?, line)))?;
        is_between_balances =
            tag.starts_with("60") || is_between_balances && !tag.starts_with("62");
        // Wrapped text can begin like a tag, as the rest of a time of day does.
        let goes_on = |(text, _): &(&str, u64)| {
            tagged(text).is_none_or(|(next, _)| {
                is_between_balances && matches!(next, "20" | "21" | "25" | "28")
            })
        };
        let more = std::iter::from_fn(|| lines.next_if(goes_on).map(|(text, _)| text));
        Some(Field { line, tag, value, more: more.collect() })
    })
}

pub(super) fn read(text: &str) -> Result<Vec<Statement>, Fault> {
    let mut reader = Reader::default();
    for field in split(text) {
        reader.take(&field).map_err(|why| Fault::at(field.line, why))?;
    }
    if reader.open.is_some() || reader.account.is_some() {
        let cause = "the file ends before the closing balance (:62F:)";
        return Err(Fault::at(text.lines().count() as u64, cause));
    }
    Ok(reader.statements)
}

#[derive(Default)]
struct Reader {
    statements: Vec<Statement>,
    account: Option<String>,
    number: Option<u64>,
    open: Option<Statement>,
    is_next_page: bool,
    entries: usize,
    /// What has followed the last entry's first line.
    lines: String,
}

impl Reader {
    fn take(&mut self, field: &Field<'_>) -> Result<(), String> {
        let value = field.value.trim();
        if let Some(open) = &mut self.open
            && let Some(last) = open.entries.last_mut()
        {
            if matches!(field.tag, "61" | "62F" | "62M") {
                keywords::read(last, &std::mem::take(&mut self.lines), open.currency);
            } else {
                let lines = [value].into_iter().chain(field.more.iter().copied());
                self.lines.extend(lines.clone());
                // Banks put what they like into the other tags.
                if field.tag != "86" {
                    codes::mark_as_unknown(last, &format!(":{}:", field.tag));
                    last.wording.add(lines);
                }
            }
        }
        match (field.tag, &mut self.open) {
            ("25" | "25P", None) => self.account = Some(tidy(value)),
            ("28" | "28C", None) => {
                self.number = value.split('/').next().and_then(|it| it.trim().parse().ok());
            }
            ("60F" | "60M", None) => {
                let (opening, currency) = balance(value, true)?;
                self.is_next_page = field.tag == "60M";
                self.open = Some(Statement {
                    format: Format::Mt940,
                    account: self.account.take().ok_or("the statement has no account (:25:)")?,
                    currency,
                    number: self.number.take(),
                    balances: Some([opening; 2]),
                    has_opening: true,
                    entries: Vec::new(),
                });
            }
            ("61", _) if self.entries == ENTRIES_MAX => {
                return Err(format!("the file has more than {ENTRIES_MAX} entries"));
            }
            ("61", Some(open)) => {
                open.entries.push(entry(field, open.currency)?);
                self.entries += 1;
                self.lines = field.more.concat();
            }
            ("86", Some(open)) => {
                if let Some(entry) = open.entries.last_mut() {
                    describe(entry, field, open.currency);
                }
            }
            ("62F" | "62M", _) => self.close(value)?,
            ("61", None) => return Err("the entry is not between two balances".into()),
            ("60F" | "60M", Some(_)) => {
                return Err("the statement above has no closing balance (:62F:)".into());
            }
            _ => {}
        }
        Ok(())
    }

    fn close(&mut self, value: &str) -> Result<(), String> {
        let mut page = self.open.take().ok_or("the statement has no opening balance (:60F:)")?;
        let (closing, currency) = balance(value, false)?;
        if currency != page.currency {
            return Err(format!(
                "the balance is in {currency}, but the account is in {}",
                page.currency
            ));
        }
        let first =
            page.entries.iter().filter_map(|it| it.booking_date).fold(closing.date, Day::min);
        let dated = |it: Balance| {
            if it.date == Day::default() { Balance { date: first, ..it } } else { it }
        };
        page.balances = page.balances.map(|[opening, _]| [dated(opening), closing]);
        fields::check_balances(&page)?;
        if self.is_next_page
            && let Some(last) = self.statements.last_mut()
            && (&last.account, last.currency, last.number) == (&page.account, currency, page.number)
            && let (Some([_, reached]), Some([opening, _])) = (&mut last.balances, page.balances)
            && reached.amount == opening.amount
        {
            *reached = closing;
            last.entries.append(&mut page.entries);
        } else {
            page.entries.shrink_to_fit();
            self.statements.push(page);
        }
        Ok(())
    }
}

/// An account's first statement opens on no day.
fn balance(value: &str, is_opening: bool) -> Result<(Balance, Currency), String> {
    let (Some(side @ ("C" | "D")), Some(day), Some(code), Some(number)) =
        (value.get(..1), value.get(1..7), value.get(7..10), value.get(10..))
    else {
        return Err(format!("`{}` is not a balance such as C260131EUR12,50", shown(value)));
    };
    let currency = fields::currency(code)?;
    let amount = amount(number, currency)? * if side == "C" { 1 } else { -1 };
    let date = if is_opening && day == "000000" { Day::default() } else { date(day)? };
    Ok((Balance { date, amount }, currency))
}

fn amount(number: &str, currency: Currency) -> Result<i128, String> {
    fields::amount(&number.trim().replace(',', "."), currency)
}

fn date(digits: &str) -> Result<Day, String> {
    let [year, month, day] = [0, 2, 4].map(|at| digits.get(at..at + 2).unwrap_or_default());
    let century = if year < "80" { 20 } else { 19 };
    let of = |day: &str| Day::parse(&format!("{century}{year}-{month}-{day}"));
    // German banks date interest by months of 30 days.
    let date = if month == "02" && matches!(day, "29" | "30") {
        of("29").or_else(|_| of("28"))
    } else {
        of(day)
    };
    date.map_err(|_| format!("`{}` is not a date as YYMMDD", shown(digits)))
}

/// The line with the amount and the type, even if the bank broke it before the type, and the lines below it.
fn first_line<'a>(field: &'a Field<'_>) -> (String, &'a [&'a str]) {
    let (mut line, mut more) = (field.value.trim().to_owned(), field.more.as_slice());
    for _ in 0..2 {
        let from_amount = line.trim_start_matches(|c: char| !c.is_alphabetic());
        let has_type =
            from_amount.trim_start_matches(char::is_alphabetic).contains(char::is_alphabetic);
        if let (false, [next, rest @ ..]) = (has_type, more) {
            line.push_str(next.trim());
            more = rest;
        }
    }
    (line, more)
}

/// Reads `:61:`: value date, optional booking day, side, optional funds code, amount, type and references.
fn entry(field: &Field<'_>, currency: Currency) -> Result<Entry, String> {
    let malformed =
        || format!("`{}` is not an entry such as 2601310131C12,50NTRFNONREF", shown(field.value));
    let (first, details) = first_line(field);
    let (day, rest) = first.split_at_checked(6).ok_or_else(malformed)?;
    let value_date = date(day)?;
    let (booked, rest) = rest.split_at(rest.find(['C', 'D', 'R']).ok_or_else(malformed)?);
    let booking_date =
        match (booked.trim().len(), day.get(..2).and_then(|it| it.parse::<u8>().ok())) {
            (0, _) => None,
            // The booking day has no year, and may lie across New Year from the value date.
            (4, Some(year)) => {
                let years =
                    [99, 0, 1].map(|step| date(&format!("{:02}{booked}", (year + step) % 100)));
                Some(
                    years
                        .into_iter()
                        .flatten()
                        .min_by_key(|it| it.distance(value_date))
                        .ok_or_else(malformed)?,
                )
            }
            _ => return Err(malformed()),
        };
    let is_reversal = rest.starts_with('R');
    let mut sides = [("RC", -1), ("RD", 1), ("C", 1), ("D", -1)].into_iter();
    let side = sides.find_map(|(mark, sign)| Some((sign, rest.strip_prefix(mark)?)));
    let (sign, rest) = side.ok_or_else(malformed)?;
    let rest = rest.strip_prefix(char::is_alphabetic).unwrap_or(rest);
    let (number, rest) = rest.split_at(rest.find(char::is_alphabetic).ok_or_else(malformed)?);
    let (kind, rest) = rest.split_at_checked(4).ok_or_else(malformed)?;
    let (customer, bank) = rest.split_once("//").unwrap_or((rest, ""));
    let mut entry = Entry {
        line: field.line,
        booking_date,
        value_date,
        amount: sign * amount(number, currency)?,
        bank_reference: reference(bank),
        text: tidy(&details.join(" ")),
        is_return: is_reversal,
        ..Entry::default()
    };
    codes::read_swift(&mut entry, kind);
    entry.other_references.extend(Some(reference(customer)).filter(|it| !it.is_empty()));
    entry.wording.add(entry.other_references.iter().map(String::as_str));
    entry.wording.add(details.iter().copied());
    Ok(entry)
}

/// Reads `:86:`: free text, numbered subfields such as `?20`, or code words such as `/EREF/`.
fn describe(entry: &mut Entry, field: &Field<'_>, currency: Currency) {
    let lines = [field.value].into_iter().chain(field.more.iter().copied());
    let text = if let Some(separator) = subfield_separator(field.value) {
        read_subfields(entry, &lines.collect::<String>(), separator)
    } else {
        entry.wording.add(lines.clone());
        read_code_words(entry, lines)
    };
    let after = |words: [&str; 2]| {
        let (_, rest) = words.iter().find_map(|word| text.split_once(word))?;
        rest.split(['/', '\n']).next()
    };
    if let Some(quoted) = after(["/EREF/", "EREF+"]) {
        entry.quoted_reference = reference(quoted);
        entry.other_references.push(reference(quoted));
    }
    if after(["/MARF/", "MREF+"]).is_some() && entry.nature != Nature::Batch {
        entry.nature = Nature::Collection;
    }
    let charges = after(["/CHGS/", "CHGS+"]).and_then(|it| it.strip_prefix(currency.code()));
    if let Some(Ok(charges)) = charges.map(|it| amount(it, currency)) {
        entry.charges = -charges;
    }
    let text = tidy(&text);
    if !entry.text.is_empty() && !text.is_empty() {
        entry.text.push(' ');
    }
    entry.text.push_str(&text);
}

fn subfield_separator(first_line: &str) -> Option<char> {
    match first_line.as_bytes() {
        [_, _, _, b'?', ..] => Some('?'),
        [b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', mark, b'0'..=b'9', b'0'..=b'9', ..] => {
            b"><~^".contains(mark).then_some(char::from(*mark))
        }
        _ => None,
    }
}

/// Returns the text.
fn read_code_words<'a>(entry: &mut Entry, lines: impl Iterator<Item = &'a str>) -> String {
    let mut text = String::new();
    for line in lines {
        // Banks differ in whether the tag counts towards the first line.
        let length = line.chars().count();
        let is_wrapped = length == LINE_CHARS || text.is_empty() && length + 4 == LINE_CHARS;
        text.push_str(line);
        text.push_str(if is_wrapped { "" } else { " " });
    }
    // The sender writes what follows `/REMI/`.
    let head = text.split("/REMI/").next().unwrap_or_default();
    if let Some((_, rest)) = head.split_once("/IBAN/").or(head.split_once("/CNTP/")) {
        entry.party_account = squeeze(rest.split('/').next().unwrap_or_default());
    }
    text
}

/// Returns the text, with a line for each keyword such as `EREF+`.
fn read_subfields(entry: &mut Entry, subfields: &str, separator: char) -> String {
    const SUBFIELD_CHARS: usize = 27;
    if let Some(code) = subfields.get(..3).filter(|_| separator == '?') {
        codes::read_german(entry, code);
    }
    let (mut text, mut party) = (String::new(), String::new());
    let all = subfields.split(separator).skip(1).filter_map(|it| it.split_at_checked(2));
    for (code, value) in all {
        match code.parse::<u8>() {
            Ok(0 | 20..=29 | 60..=63) => {
                let has_keyword = value.get(4..5) == Some("+");
                entry.wording.add([value]);
                text.push_str(if has_keyword { "\n" } else { "" });
                text.push_str(value);
                text.push_str(if value.chars().count() == SUBFIELD_CHARS { "" } else { "\n" });
            }
            Ok(31) if entry.party_account.is_empty() => entry.party_account = squeeze(value),
            Ok(38) if !value.trim().is_empty() => entry.party_account = squeeze(value),
            Ok(32 | 33) => party.push_str(value),
            // The reasons for a return.
            Ok(34) if !entry.is_return && matches!(value.trim().parse(), Ok(900..=989_u16)) => {
                entry.contradiction.get_or_insert(codes::UNMARKED_RETURN);
            }
            // The batch number, the other party's bank and account, and a supplement of the code.
            Ok(10 | 30 | 31 | 34 | 38) => {}
            Ok(_) => {
                entry.is_on_behalf |= !value.trim().is_empty();
                entry.wording.add([value]);
            }
            // The separator stood in the text.
            Err(_) => entry.wording.add([format!("{code}{value}").as_str()]),
        }
    }
    entry.party = tidy(&party);
    text
}
