//! What a payment spends on a table that the operator has published.

use std::hint::black_box;

use ledger::directory::{Name, Record};
use ledger::{Directory, Time};
use products::BusinessDate;
use products::tables::{BANK_DAYS, BankDays, SCORE, ScoreTable};

use crate::callgrind::{count, end_part};
use crate::work::NOW;
use crate::workloads::OPERATIONS;

const EVEN_WEIGHTS: &str =
    r#"{"payment_weight":25,"compliance_weight":25,"social_weight":25,"assets_weight":25}"#;

pub(crate) fn use_tables() {
    let today = BusinessDate::at(NOW);
    // `NOW` is a Thursday morning, after this cut-off.
    let weekends = (0..365).filter(|day| matches!(day % 7, 2 | 3));
    let closed: Vec<_> = weekends.map(|day| today.plus_days(day).to_string()).collect();
    let bank_days = format!(r#"{{"cut_off_minute":60,"closed":{closed:?}}}"#);
    let mut directory = Directory::default();
    for (version, name, content) in [(1, SCORE, EVEN_WEIGHTS), (2, BANK_DAYS, &bank_days)] {
        directory.take(Name::Table(name.into(), Time(0)), version, Record::Table(content.into()));
    }
    for _ in 0..OPERATIONS {
        assert_eq!(count(|| ScoreTable::at(black_box(&directory), NOW)).weights(), [25; 4]);
    }
    end_part("score/table");
    for _ in 0..OPERATIONS {
        assert_eq!(count(|| BankDays::value_date(black_box(&directory), NOW)), today.plus_days(1));
    }
    end_part("bank-days/table");
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_published_tables_are_used() {
        super::use_tables();
    }
}
