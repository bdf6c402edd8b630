//! A right month whose files are changed blindly. This needs no knowledge of any bank's habits.
//!
//! A changed file is refused, or else each of its entries is booked rightly or listed. No account gets or loses more than
//! the bank has moved for it, and no hold is released that the bank pays. That holds whatever the exit code, so that one
//! change does not hide behind the finding of another. The exception is a run that shows a difference between the books and the
//! bank which none of its entries explains: it may have booked a fee twice or left an entry out, but never overpays a customer.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::bank::{AMOUNTS, Bank, PAYEES};
use super::changes::{change, redate};
use super::files::{File, decimal};
use super::month::{Product, sums, truth};

const DAYS: i64 = 28;

pub(super) struct Sample {
    bank: Bank,
    files: Vec<File>,
}

impl Sample {
    /// Makes the month's payouts, and runs none of its files.
    pub(super) fn new(seed: u64, product: &mut impl Product) -> Self {
        let (mut bank, mut files) =
            (Bank::new(seed, "2027-03-01", product.references()), Vec::new());
        let rng = &mut StdRng::seed_from_u64(!seed);
        for day in 0..DAYS {
            product.begin_day(&bank.date(day));
            if day % 7 == 1 {
                let rows = (0..3).map(|row| {
                    let (payee, amount) =
                        (PAYEES.choose(rng).unwrap(), decimal(*AMOUNTS.choose(rng).unwrap(), '.'));
                    format!(
                        "p{day}x{row},acc_seller,Supplier,{payee},{amount},Invoice {day}{row}\n"
                    )
                });
                let table =
                    format!("id,payer,name,bank_account,amount,memo\n{}", rows.collect::<String>());
                let order = product.pay(&table, false).0.remove(0);
                // The user may upload it twice.
                (0..rng.random_range(1..3)).for_each(|_| files.extend(bank.receive(day, &order)));
            }
            files.extend(bank.pass(day, day < DAYS - 6, day == DAYS - 1));
        }
        Self { bank, files }
    }

    /// Changes this share of the entries, and runs the files. Returns the number of changes.
    pub(super) fn try_changed(
        &self,
        seed: u64,
        share: f64,
        product: &mut impl Product,
    ) -> Result<usize, String> {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (files, count) = self.changed(share, rng, product);
        let (files, mut cancelled) = (Vec::from_iter(&files), BTreeMap::new());
        let mut runs = files.chunks(rng.random_range(files.len() / 3..=files.len())).peekable();
        // It is kept for the end, since a later run may pass over the same fault with exit code 0, which is worse.
        let mut noticed = Ok(count);
        while let Some(run) = runs.next() {
            let (report, is_ok) = product.reconcile(run).unwrap();
            trace(run, &report);
            for it in report["cancelled"].as_array().into_iter().flatten() {
                cancelled.insert(it["debit"].to_string(), it["amount"].as_i64().unwrap());
            }
            let coded = |fault| format!("exit code {}: {fault}", u8::from(!is_ok));
            let is_off = shows_difference(&report);
            let counts: fn(&str) -> bool = if is_off { |it| it != "fees" } else { |_| true };
            match self.check_not_wrong(product, counts).map_err(coded) {
                Err(fault) if is_ok => return Err(fault),
                Err(fault) => noticed = Err(fault),
                Ok(()) => {}
            }
            if noticed.is_err() {
                continue;
            }
            if runs.peek().is_none() && !is_off {
                self.check_listed(product, &report, cancelled.values().sum()).map_err(coded)?;
            }
            // Somebody accepts the proposals unread. The fallbacks may then get what is not theirs, and no customer may.
            if let Some(list) = report["proposals"]
                .as_str()
                .filter(|_| runs.peek().is_none() && seed.is_multiple_of(4))
            {
                product.accept_next(list);
                trace(&[], &product.reconcile(run).unwrap().0);
                self.check_not_wrong(product, |it| it.starts_with("c-"))
                    .map_err(|it| format!("once accepted: {it}"))?;
            }
        }
        noticed
    }

    fn changed(
        &self,
        share: f64,
        rng: &mut StdRng,
        product: &mut impl Product,
    ) -> (Vec<File>, usize) {
        let (mut files, mut count) = (Vec::new(), 0);
        for file in &self.files {
            let (text, changes) = change(&file.text, share, rng);
            let changed = File { name: file.name.clone(), text, ..File::default() };
            // Without a credit and an equal debit, it would be the right statement of another month.
            let entries =
                |text: &str| text.matches(":61:").count() + text.matches("<Ntry>").count();
            let may_cancel = entries(&changed.text) + 2 <= entries(&file.text);
            if changes > 0 && !may_cancel && product.takes(&changed) {
                count += changes;
                files.push(changed);
                continue;
            }
            // A refusal shows only that one of the changes was noticed.
            count += changes.min(1);
            files.push(File { text: file.text.clone(), ..changed });
            if !file.name.starts_with("status") && rng.random_bool(share) && rng.random_ratio(1, 8)
            {
                let mut text = redate(&file.text, rng.random_range(1..4));
                if rng.random_bool(0.5) {
                    text = text
                        .replace(":28C:", ":28C:9")
                        .replace("<ElctrncSeqNb>", "<ElctrncSeqNb>9");
                }
                files.push(File { name: format!("{}again", file.name), text, ..File::default() });
                count += 1;
            }
        }
        (files, count)
    }

    fn check_not_wrong(
        &self,
        product: &mut impl Product,
        counts: fn(&str) -> bool,
    ) -> Result<(), String> {
        let postings = product.postings();
        let (booked, moved) = (
            sums(postings.iter().map(|it| (it.account.clone(), it.amount))),
            truth(self.bank.all()),
        );
        let of =
            |sums: &BTreeMap<_, i64>, key: &(String, bool)| sums.get(key).map_or(0, |it| it.abs());
        if let Some(key) =
            booked.keys().find(|key| counts(&key.0) && of(&booked, key) > of(&moved, key))
        {
            let own: Vec<_> = postings
                .iter()
                .filter(|it| it.account == key.0)
                .map(|it| (&it.id, it.amount))
                .collect();
            return Err(format!(
                "{} has {}, but the bank has moved {} for it: {own:?}",
                key.0,
                booked[key],
                of(&moved, key)
            ));
        }
        let paid = ("seller".to_owned(), false);
        if product.held() + of(&booked, &paid) < of(&moved, &paid) {
            return Err("a hold is released that the bank pays".to_owned());
        }
        Ok(())
    }

    fn check_listed(
        &self,
        product: &mut impl Product,
        report: &Value,
        cancelled: i64,
    ) -> Result<(), String> {
        // If both an entry and a balance are dropped, all that can be listed is the gap.
        if report["findings"].as_array().unwrap().iter().any(|it| it["kind"] == "missing_statement")
        {
            return Ok(());
        }
        let booked = sums(product.postings().into_iter().map(|it| (it.account, it.amount)));
        let stated = truth(self.bank.booked.iter());
        let entries = report["findings"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["id"].as_str().is_some_and(|it| it.starts_with("2027")));
        for is_credit in [true, false] {
            let listed = entries
                .clone()
                .filter_map(|it| it["amount"].as_i64())
                .filter(|it| (*it > 0) == is_credit);
            let lacking = stated.iter().filter(|(key, _)| key.1 == is_credit);
            let lacking = lacking
                .map(|(key, sum)| (sum.abs() - booked.get(key).map_or(0, |it| it.abs())).max(0));
            let lost = lacking.sum::<i64>() - listed.sum::<i64>().abs() - cancelled;
            if lost > 0 {
                return Err(format!(
                    "{lost} is neither booked nor listed: {booked:?}, but {stated:?}"
                ));
            }
        }
        Ok(())
    }
}

/// Whether the books would differ from the bank even if all listed entries were booked, except credits that may be repeats.
fn shows_difference(report: &Value) -> bool {
    let [bank, books] = ["bank", "books"].map(|it| report["closing"][it].as_i64().unwrap_or(0));
    let findings = report["findings"].as_array().into_iter().flatten();
    let entries = findings.filter(|it| it["id"].as_str().is_some_and(|it| it.starts_with("2027")));
    let counted = entries.filter(|it| {
        let is_repeat = it["detail"].as_str().unwrap().contains("another report");
        it["kind"] != "only_in_books" && (!is_repeat || it["amount"].as_i64() < Some(0))
    });
    let due = counted.filter(|it| it["date"].as_str() <= report["closing"]["date"].as_str());
    books + due.filter_map(|it| it["amount"].as_i64()).sum::<i64>() != bank
}

fn trace(files: &[&File], report: &Value) {
    if std::env::var_os("PAYCORE_TEST_SEED").is_some() {
        files.iter().for_each(|it| eprintln!("--- {}\n{}", it.name, it.text));
        eprintln!("=== {report}");
    }
}
