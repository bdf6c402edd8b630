//! The order in which dated history is paid.
//!
//! A row may spend money that an earlier row brought in, so rows are sorted by value date. Paying
//! them one by one would be slow. Instead, a row waits for those in flight only if it could
//! otherwise take its payer's balance below its lowest point in the history.

use std::collections::{BTreeMap, HashMap};

use app::exit::Failure;
use ledger::{AccountId, ValueDate};

use super::plan::ROWS_PER_PASS;
use super::row::Row;
use super::spool::Spool;

/// The rows by date, with [`Row::waits`] set.
pub(super) fn arrange(rows: &mut Spool<Row>) -> Result<Spool<Row>, Failure> {
    mark_waits(&mut sorted(rows)?)
}

/// Sorts rows by date. Within a day they keep the file's order, reversed if the file begins with
/// its newest date.
fn sorted(rows: &mut Spool<Row>) -> Result<Spool<Row>, Failure> {
    let (mut first, mut last) = (None, None);
    let mut buckets = BTreeMap::<(Option<ValueDate>, u64), u64>::new();
    for row in rows.read()? {
        last = row?.value_date;
        first = first.or(last);
    }
    let place = |row: &Row| if first > last { !row.line } else { row.line };
    let bucket = |row: &Row| (row.value_date, place(row) / ROWS_PER_PASS);
    for row in rows.read()? {
        let count = buckets.entry(bucket(&row?)).or_default();
        *count = count.saturating_add(1);
    }
    let mut sorted = Spool::new()?;
    while let Some((lowest, mut count)) = buckets.pop_first() {
        let mut highest = lowest;
        while let Some(next) =
            buckets.first_entry().filter(|next| count.saturating_add(*next.get()) <= ROWS_PER_PASS)
        {
            highest = *next.key();
            count = count.saturating_add(next.remove());
        }
        let mut pass = Vec::new();
        for row in rows.read()? {
            pass.extend(Some(row?).filter(|row| (lowest..=highest).contains(&bucket(row))));
        }
        pass.sort_by_key(|row| (row.value_date, place(row)));
        pass.iter().try_for_each(|row| sorted.push(row))?;
    }
    Ok(sorted)
}

fn add(sums: &mut HashMap<AccountId, i128>, account: AccountId, change: i128) -> i128 {
    let sum = sums.entry(account).or_default();
    *sum = sum.saturating_add(change);
    *sum
}

fn mark_waits(rows: &mut Spool<Row>) -> Result<Spool<Row>, Failure> {
    // What each payer can spend without going below its lowest historical balance. Credits count
    // once they are settled.
    let (mut balances, mut room) = (HashMap::new(), HashMap::new());
    for row in rows.read()? {
        let Row { payer, payee, amount, .. } = row?;
        add(&mut balances, payee, amount.minor().into());
        let deficit =
            add(&mut balances, payer, i128::from(amount.minor()).saturating_neg()).saturating_neg();
        let most: &mut i128 = room.entry(payer).or_default();
        *most = deficit.max(*most);
    }
    let (mut marked, mut in_flight) = (Spool::new()?, HashMap::new());
    for row in rows.read()? {
        let mut row = row?;
        let amount = i128::from(row.amount.minor());
        row.waits = add(&mut room, row.payer, amount.saturating_neg()) < 0;
        if row.waits {
            for (account, credit) in std::mem::take(&mut in_flight) {
                add(&mut room, account, credit);
            }
        }
        add(&mut in_flight, row.payee, amount);
        marked.push(&row)?;
    }
    Ok(marked)
}

#[cfg(test)]
mod tests {
    use ledger::Amount;

    use super::*;

    /// Takes rows as payer, payee, amount and day. Returns each one's line, and whether it waits.
    fn arranged(rows: impl IntoIterator<Item = (u128, u128, u64, u64)>) -> Vec<(u64, bool)> {
        let mut spool = Spool::new().unwrap();
        for (line, (payer, payee, minor, day)) in (1..).zip(rows) {
            let row = Row {
                line,
                payer: AccountId::from_u128(payer),
                payee: AccountId::from_u128(payee),
                amount: Amount::from_minor(minor).unwrap(),
                identity: None,
                occurrence: 0,
                cells: 0,
                plain_identity: None,
                dated: crate::row::DatedIdentity::default(),
                trimmed: None,
                long_numbers: None,
                value_date: Some(ValueDate::from_days(day)),
                waits: false,
                annotation: ledger::Annotation::default(),
            };
            spool.push(&row).unwrap();
        }
        arrange(&mut spool)
            .unwrap()
            .read()
            .unwrap()
            .map(Result::unwrap)
            .map(|row| (row.line, row.waits))
            .collect()
    }

    #[test]
    fn a_row_waits_only_for_money_that_it_needs() {
        let history = [(0, 1, 100, 5), (1, 2, 30, 5), (0, 1, 5, 6), (1, 2, 70, 7), (2, 0, 100, 7)];
        assert_eq!(arranged(history), [(1, false), (2, true), (3, false), (4, false), (5, true)]);
        let newest_first = arranged(history.into_iter().rev());
        assert_eq!(newest_first, [(5, false), (4, true), (3, false), (2, false), (1, true)]);
    }

    #[test]
    fn a_file_of_several_passes_is_sorted() {
        let day = |line: u64| if line.is_multiple_of(3) { 9 } else { line % 5 + 1 };
        let lines = arranged((1..=600).map(|line| (0, 1, 1, day(line))));
        assert_eq!(lines.len(), 600);
        assert!(lines.is_sorted_by(|(one, _), (next, _)| (day(*one), one) < (day(*next), next)));
    }
}
