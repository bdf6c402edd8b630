//! Recognises totals that are filled in like payments, by their words or by their amounts.

use rust_decimal::Decimal;

use crate::record::{Record, fold};

/// Words that mark a totals row, folded and without spaces.
const TOTAL_LABELS: [&str; 16] = [
    "total",
    "totals",
    "subtotal",
    "grandtotal",
    "sum",
    "summe",
    "gesamt",
    "合计",
    "总计",
    "小计",
    "共计",
    "汇总",
    "总额",
    "合計",
    "總計",
    "小計",
];

/// Whether the cell is only a word such as `Total`.
pub(crate) fn is_label(cell: &str) -> bool {
    !cell.bytes().any(|byte| byte.is_ascii_digit())
        && TOTAL_LABELS.contains(&fold(cell).replace([' ', ':'], "").as_str())
}

/// Whether the cell is `Total`, or a subtotal as spreadsheets name it: `Sales Total`, `销售部 汇总`.
pub fn names_a_total(cell: &str) -> bool {
    if cell.is_ascii() && !cell.contains(' ') {
        return is_label(cell);
    }
    let folded = fold(cell);
    let word =
        folded.rsplit([' ', ':', '(', ')']).find(|word| !word.is_empty()).unwrap_or_default();
    let ends_it =
        |label: &&str| if label.is_ascii() { word == *label } else { word.ends_with(label) };
    // Sum is also a personal name.
    is_label(cell) || word != "sum" && TOTAL_LABELS.iter().any(ends_it)
}

/// Whether such a word is anywhere in the cell. That alone proves nothing: `Total Energy` can be a payee.
pub(crate) fn mentions_a_total(cell: &str) -> bool {
    let folded = fold(cell);
    folded.split(|c: char| !c.is_alphabetic()).any(|word| TOTAL_LABELS.contains(&word))
        || TOTAL_LABELS.iter().any(|label| !label.is_ascii() && folded.contains(label))
}

/// Notices a table that consists of groups, each followed by its sum, and perhaps a grand total.
#[derive(Default)]
pub(crate) struct Subtotals {
    first_row: u64,
    count: u64,
    sum: Decimal,
    /// Sums of two rows, such as 10 + 10 = 20, are likely to be chance.
    has_long_group: bool,
    /// The rows since the last subtotal, and their sum.
    open_rows: u64,
    open_sum: Decimal,
}

impl Subtotals {
    pub(crate) fn observe(&mut self, row: u64, value: Decimal) {
        if self.open_rows < 2 || value != self.open_sum {
            self.open_rows = self.open_rows.saturating_add(1);
            self.open_sum = self.open_sum.saturating_add(value);
            return;
        }
        if self.count == 0 {
            self.first_row = row;
        }
        self.count = self.count.saturating_add(1);
        self.sum = self.sum.saturating_add(value);
        self.has_long_group |= self.open_rows > 2;
        (self.open_rows, self.open_sum) = (0, Decimal::ZERO);
    }

    /// The first subtotal, and why it looks like one.
    pub(crate) fn suspect(&self) -> Option<(u64, &'static str)> {
        let is_whole = self.open_rows == 0 || self.open_rows == 1 && self.open_sum == self.sum;
        (self.count > 1 && self.has_long_group && is_whole).then_some((
            self.first_row,
            "this row and later ones are subtotals of the rows above them, but are filled in like payments",
        ))
    }
}

/// Compares the largest payment with the other rows. Sorting can move a total anywhere, but it stays the largest.
#[derive(Default)]
pub(crate) struct Largest {
    row: u64,
    value: Decimal,
    filled: usize,
    /// The next three fields cover only the rows whose amounts can be read.
    rows: u64,
    sum: Decimal,
    last_row: u64,
    /// The lowest number of filled cells in those rows, and how many rows have it.
    sparsest: Option<(usize, u64)>,
    has_unreadable: bool,
}

impl Largest {
    pub(crate) fn observe(&mut self, record: &Record, value: Option<Decimal>, is_payment: bool) {
        let Some(value) = value else {
            self.has_unreadable |= record.filled() != 1;
            return;
        };
        let filled = record.filled();
        self.rows = self.rows.saturating_add(1);
        self.sum = self.sum.saturating_add(value);
        self.last_row = record.row;
        self.sparsest = Some(match self.sparsest {
            Some((fewest, rows)) if fewest <= filled => {
                (fewest, rows.saturating_add((fewest == filled).into()))
            }
            _ => (filled, 1),
        });
        if is_payment && value > self.value {
            (self.row, self.value, self.filled) = (record.row, value, filled);
        }
    }

    /// The row, and why it looks like a total.
    pub(crate) fn suspect(&self, skips_bad_rows: bool) -> Option<(u64, &'static str)> {
        let others = self.sum.saturating_sub(self.value);
        let is_sparse = self.sparsest == Some((self.filled, 1));
        if self.row == 0 || self.rows < 3 {
            return None;
        }
        if self.value == others {
            return Some((
                self.row,
                "the row is the sum of the others, but it is filled in like a payment",
            ));
        }
        let stands_out = self.value > others && (is_sparse || self.row == self.last_row);
        if skips_bad_rows && self.has_unreadable && stands_out {
            return Some((
                self.row,
                "the row may be a total: it exceeds the sum of the others, and some of their amounts cannot be read",
            ));
        }
        // A total goes stale when rows are added, edited or removed. Of three rows, one often exceeds the others by chance.
        let margin = others.checked_div(Decimal::TEN)?;
        let is_last_sum = self.row == self.last_row && self.value <= others.saturating_add(margin);
        let is_near = self.value >= others.saturating_sub(margin)
            && (self.rows > 3 || is_sparse || is_last_sum);
        is_near.then_some((
            self.row,
            "the row may be a total: it is about the sum of the others, or more",
        ))
    }
}
