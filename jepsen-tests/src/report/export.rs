//! A history in the forms that other checkers read.
//!
//! They know no idempotency keys. So all calls with one key and one body become one operation,
//! which lasts from the first call to the first answer with an outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde_json::json;

use crate::history::{Answer, Call, End, History, LineKind, Op, StatementLine};

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// List-append transactions in EDN. A transfer across shards is two of them
    Elle,
    /// The same with every transfer as one transaction, which paycore does not promise
    ElleAtomic,
    /// The history of Jepsen's bank test, in EDN
    Bank,
    /// Operations on balances, one JSON object per line, for the model in jepsen-tests/porcupine
    Porcupine,
}

impl Format {
    /// The workload whose reads this format exports.
    pub(crate) const fn needs(self) -> &'static str {
        match self {
            Self::Elle | Self::ElleAtomic => "w6",
            Self::Bank => "w1",
            Self::Porcupine => "w5",
        }
    }
}

pub(crate) fn export(history: &History, format: Format) -> String {
    let payments = payments(history);
    match format {
        Format::Elle | Format::ElleAtomic => {
            list_append(history, &payments, format == Format::ElleAtomic)
        }
        Format::Bank => bank(history, &payments),
        Format::Porcupine => porcupine(history, &payments),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate<'a> {
    /// Posted, with this transfer id.
    Posted(&'a str),
    Insufficient,
    /// Debited, and credited back.
    Returned,
    /// Rejected for another reason, or never proposed.
    Failed,
    Unknown,
}

/// A movement between two wallets, across all its calls.
struct Payment<'a> {
    from: &'a str,
    to: &'a str,
    amount: i64,
    began: u64,
    /// `u64::MAX` if the outcome is unknown.
    ended: u64,
    fate: Fate<'a>,
}

impl Payment<'_> {
    /// Jepsen's word for the outcome.
    const fn kind(&self) -> &'static str {
        match self.fate {
            Fate::Posted(_) => "ok",
            Fate::Insufficient | Fate::Returned | Fate::Failed => "fail",
            Fate::Unknown => "info",
        }
    }
}

fn payments(history: &History) -> Vec<Payment<'_>> {
    let holds = history.holds();
    let mut bodies: BTreeMap<_, Vec<&Op>> = BTreeMap::new();
    for op in &history.ops {
        if let Some(movement) = op.call.movement(&holds) {
            bodies.entry((op.call.id(), movement)).or_default().push(op);
        }
    }
    let mut payments = Vec::new();
    for ((_, (from, to, amount)), ops) in bodies {
        let began = ops.iter().map(|op| op.began).min().unwrap_or(0);
        let last = ops.iter().map(|op| op.ended).max().unwrap_or(began);
        let answers = ops.iter().filter(|op| op.done().is_some() || op.rejection().is_some());
        let (ended, fate) = match answers.min_by_key(|op| (op.done().is_none(), op.ended)) {
            Some(op) => match (op.done(), op.rejection()) {
                (Some(done), _) => (op.ended, Fate::Posted(&done.transfer)),
                (None, Some("insufficient")) => (op.ended, Fate::Insufficient),
                (None, Some("returned")) => (op.ended, Fate::Returned),
                (None, _) => (op.ended, Fate::Failed),
            },
            None => (last, if last == u64::MAX { Fate::Unknown } else { Fate::Failed }),
        };
        payments.push(Payment { from, to, amount, began, ended, fate });
    }
    payments
}

/// Jepsen's operations. They get their processes and indexes when they are written.
#[derive(Default)]
struct Operations {
    /// The time, whether it is a completion, the operation's number, its type, and its `:f` and `:value`.
    lines: Vec<(u64, bool, usize, &'static str, String)>,
}

impl Operations {
    fn add(&mut self, (began, ended): (u64, u64), kind: &'static str, f: &str, values: [&str; 2]) {
        let number = self.lines.len();
        let [asked, told] = values.map(|value| format!(":f :{f}, :value {value}"));
        self.lines.push((began, false, number, "invoke", asked));
        // Jepsen lets an `info` take effect at any later time, wherever its line is.
        self.lines.push((if kind == "info" { began } else { ended }, true, number, kind, told));
    }

    /// A process is reused once its operation has ended, unless the outcome is unknown.
    fn edn(mut self) -> String {
        self.lines.sort();
        let (mut text, mut idle, mut busy) = (String::new(), Vec::new(), BTreeMap::new());
        for (index, (time, is_end, number, kind, rest)) in self.lines.into_iter().enumerate() {
            let fresh = busy.len();
            let process = *busy.entry(number).or_insert_with(|| idle.pop().unwrap_or(fresh));
            idle.extend((is_end && kind != "info").then_some(process));
            let _ = writeln!(
                text,
                "{{:index {index}, :time {time}, :process {process}, :type :{kind}, {rest}}}"
            );
        }
        text
    }
}

/// The accounts' numbers, in the order of their names.
fn numbers(history: &History) -> BTreeMap<&str, usize> {
    history.meta.accounts.keys().map(String::as_str).zip(0..).collect()
}

/// An account is a list, a payment appends its number to two of them, and a statement reads one.
fn list_append(history: &History, payments: &[Payment<'_>], is_atomic: bool) -> String {
    let (keys, mut all) = (numbers(history), Operations::default());
    for (value, payment) in payments.iter().enumerate() {
        let append = |account| keys.get(account).map(|key| format!("[:append {key} {value}]"));
        let (Some(debit), Some(credit)) = (append(payment.from), append(payment.to)) else {
            continue;
        };
        let shard = |account| history.meta.shards.get(account);
        let is_local = shard(payment.from).is_some() && shard(payment.from) == shard(payment.to);
        let parts = if is_atomic || is_local {
            vec![format!("{debit} {credit}")]
        } else {
            vec![debit, credit]
        };
        for part in parts {
            let txn = format!("[{part}]");
            all.add((payment.began, payment.ended), payment.kind(), "txn", [&txn, &txn]);
        }
    }
    let statements = history.ops.iter().filter_map(|op| match (&op.call, &op.end) {
        (Call::Statement { account }, End::Ok(Answer::Statement(lines))) => {
            Some((op, account.as_str(), lines))
        }
        _ => None,
    });
    let mut values = Values::of(payments, statements.clone().flat_map(|(.., lines)| lines));
    for (op, account, lines) in statements {
        let Some(key) = keys.get(account) else { continue };
        let list = lines.iter().filter_map(|line| values.of_line(account, line));
        let list = list.map(|value| value.to_string()).collect::<Vec<_>>().join(" ");
        let (asked, told) = (format!("[[:r {key} nil]]"), format!("[[:r {key} [{list}]]]"));
        all.add((op.began, op.ended), "ok", "txn", [&asked, &told]);
    }
    all.edn()
}

/// Finds the payment behind a statement's line.
struct Values<'a> {
    payments: &'a [Payment<'a>],
    by_transfer: BTreeMap<&'a str, usize>,
    returned: BTreeSet<&'a str>,
}

impl<'a> Values<'a> {
    fn of(payments: &'a [Payment<'a>], lines: impl Iterator<Item = &'a StatementLine>) -> Self {
        let by_transfer = payments.iter().zip(0..).filter_map(|(payment, value)| {
            if let Fate::Posted(transfer) = payment.fate { Some((transfer, value)) } else { None }
        });
        let returns = lines.filter(|line| line.kind == LineKind::Return);
        let returned = returns.map(|line| line.transfer.as_str()).collect();
        Self { payments, by_transfer: by_transfer.collect(), returned }
    }

    /// A transfer id that no call was told goes to a payment with the same accounts and amount,
    /// first to one without an outcome. So a doubled payment reads as a duplicate, and one that was
    /// refused as an aborted read. Without such a payment, it gets a number that nothing appended.
    fn of_line(&mut self, account: &str, line: &'a StatementLine) -> Option<usize> {
        let transfer = line.transfer.as_str();
        if !matches!(line.kind, LineKind::Transfer | LineKind::Post)
            || self.returned.contains(transfer)
        {
            return None;
        }
        if let Some(value) = self.by_transfer.get(transfer) {
            return Some(*value);
        }
        let counter = line.counter.as_str();
        let (from, to) = if line.amount < 0 { (account, counter) } else { (counter, account) };
        let wanted = (from, to, line.amount.saturating_abs());
        let alike =
            self.payments.iter().zip(0..).filter(|(it, _)| (it.from, it.to, it.amount) == wanted);
        let is_taken = |value: &usize| self.by_transfer.values().any(|taken| taken == value);
        let best = alike.min_by_key(|(it, value)| it.fate != Fate::Unknown || is_taken(value));
        let unwritten = self.payments.len().saturating_add(self.by_transfer.len());
        let value = best.map_or(unwritten, |(_, value)| value);
        self.by_transfer.insert(transfer, value);
        Some(value)
    }
}

/// A `read-all` is a read. One more account has the money that is in transit or in orders.
fn bank(history: &History, payments: &[Payment<'_>]) -> String {
    let (keys, mut all) = (numbers(history), Operations::default());
    for payment in payments {
        let Some((from, to)) = keys.get(payment.from).zip(keys.get(payment.to)) else { continue };
        let value = format!("{{:from {from}, :to {to}, :amount {}}}", payment.amount);
        all.add((payment.began, payment.ended), payment.kind(), "transfer", [&value, &value]);
    }
    let last = keys.len();
    for op in &history.ops {
        let End::Ok(Answer::ReadAll(picture)) = &op.end else { continue };
        let mut value = "{".to_owned();
        for seen in &picture.accounts {
            // The checker reports an unknown account as an unexpected key.
            let key = keys.get(seen.account.as_str()).map(ToString::to_string);
            let key = key.unwrap_or_else(|| json!(seen.account).to_string());
            let _ = write!(value, "{key} {}, ", seen.posted);
        }
        let _ = write!(value, "{last} {}}}", picture.under_way.saturating_add(picture.suspense));
        all.add((op.began, op.ended), "ok", "read", ["nil", &value]);
    }
    let total: i64 = history.meta.accounts.values().sum();
    let accounts = (0..=last).map(|key| key.to_string()).collect::<Vec<_>>().join(" ");
    format!("; {{:total-amount {total}, :accounts [{accounts}]}}\n{}", all.edn())
}

/// Each side of a payment is an operation on its account. Accounts with orders are left out,
/// because an order pays them after its call is answered.
fn porcupine(history: &History, payments: &[Payment<'_>]) -> String {
    let (customers, mut text) = (history.customers(), String::new());
    let mut add = |account: &str, f: &str, amount: i64, (began, ended): (u64, u64)| {
        let opening = history.meta.accounts.get(account);
        if let Some(opening) = opening.filter(|_| !customers.contains_key(account)) {
            let ended = (ended != u64::MAX).then_some(ended);
            let line = json!({"account": account, "opening": opening, "f": f, "amount": amount, "call": began, "return": ended});
            let _ = writeln!(text, "{line}");
        }
    };
    // Holds make money unavailable, so the balance alone does not explain these accounts' refusals.
    let holding: BTreeSet<&str> = history.ops.iter().filter_map(|op| op.call.holder()).collect();
    for &Payment { from, to, amount, began, ended, fate } in payments {
        match fate {
            Fate::Posted(_) | Fate::Unknown | Fate::Returned => {
                add(from, "debit", amount, (began, ended));
                add(
                    if fate == Fate::Returned { from } else { to },
                    "credit",
                    amount,
                    (began, ended),
                );
            }
            Fate::Insufficient if !holding.contains(from) => {
                add(from, "insufficient", amount, (began, ended));
            }
            Fate::Insufficient | Fate::Failed => {}
        }
    }
    for op in &history.ops {
        if let End::Ok(Answer::Read(seen)) = &op.end {
            add(&seen.account, "read", seen.posted, (op.began, op.ended));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::Story;

    /// A payment that is posted by its first attempt and acknowledged to its second, and a refusal.
    fn retried(is_doubled: bool) -> History {
        let mut story = Story::new();
        story.unanswered("t1", "a", "b", 30);
        let mut transfer = story.move_money("a", "b", 30);
        if is_doubled {
            transfer = story.move_money("a", "b", 30);
        }
        story.told(("t1", "a", "b", 30), &transfer, true);
        story.refused(("t2", "b", "a", 900), "insufficient");
        story.picture();
        story.history().unwrap()
    }

    #[test]
    fn retries_are_one_append_and_only_a_local_transfer_is_one_transaction() {
        let mut history = retried(false);
        let text = export(&history, Format::Elle);
        let once = |part: &str| assert_eq!(text.matches(part).count(), 1, "{part}: {text}");
        once(":time 1, :process 0, :type :invoke, :f :txn, :value [[:append 0 0]]");
        once(":ok, :f :txn, :value [[:append 1 0]]");
        once(":fail, :f :txn, :value [[:append 1 1]]");
        once("[[:r 0 [0]]]");
        let whole = ":ok, :f :txn, :value [[:append 0 0] [:append 1 0]]";
        assert!(export(&history, Format::ElleAtomic).contains(whole));
        history.meta.shards = [("a".into(), 2), ("b".into(), 2)].into();
        assert!(export(&history, Format::Elle).contains(whole));
    }

    #[test]
    fn a_doubled_payment_reads_as_a_duplicate() {
        assert!(export(&retried(true), Format::Elle).contains("[[:r 1 [0 0]]]"));
    }

    #[test]
    fn the_bank_has_its_total_and_an_account_for_money_in_transit() {
        let text = export(&retried(false), Format::Bank);
        assert!(text.starts_with("; {:total-amount 200, :accounts [0 1 2]}\n"), "{text}");
        assert!(text.contains(":ok, :f :transfer, :value {:from 0, :to 1, :amount 30}"), "{text}");
        assert!(text.contains(":ok, :f :read, :value {0 70, 1 130, 2 0}"), "{text}");
    }
}
