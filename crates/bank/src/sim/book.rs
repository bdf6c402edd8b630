//! The simulated bank's record of payments. Each reference is paid at most once, also across
//! restarts.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{BufRead as _, BufReader, Write as _};
use std::ops::Bound;
use std::path::Path;

use ledger::Time;
use products::BusinessDate;
use products::repayment::Bank;
use serde::{Deserialize, Serialize};
use wire::convert::RepaymentId;

use super::fault_profile::Decision;
use super::fences::{Fenced, Fences, Grant};
use crate::protocol::{
    ListedPayment, Origin, Owed, Payment, Recovery, RecoveryPage, Status, read_reference,
};
use app::exit::Failure;

/// A card's spending, in minor units, is this base plus a part derived from its token.
const SPENT_MINOR: u64 = 100_000;
const SPENT_PARTS: u64 = 400_000;

/// Each card's initial funds, in minor units: a million yuan.
const FUNDS_MINOR: u64 = 100_000_000;

/// The lowest minimum payment of a bill, in minor units: 10 yuan.
const MINIMUM_MINOR: u64 = 1_000;

const DUE_DAYS: u32 = 9;

/// The most payments in a page of a recovery, which keeps it within its size.
const PAGE_MAX: usize = 500;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Kept {
    #[serde(flatten)]
    payment: Asked,
    /// Whether the bank reported it as declined.
    is_declined: bool,
    /// The Unix time at which it is paid. `None` if it is never paid.
    pays_at_ms: Option<u64>,
    /// `None` in the file of an earlier release, whose payments are listed by `pays_at_ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    valid_until_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Origin>,
}

/// A line of the data file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Line {
    Payment(Kept),
    Epoch(Grant),
}

/// The request's parameters. A retry with other parameters under the same reference is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Asked {
    reference: String,
    card: String,
    amount_minor: u64,
    currency: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_debit: bool,
}

impl From<&Payment> for Asked {
    fn from(payment: &Payment) -> Self {
        Self {
            reference: payment.reference.clone(),
            card: payment.card.clone(),
            amount_minor: payment.amount_minor,
            currency: payment.currency.clone(),
            is_debit: payment.is_debit,
        }
    }
}

/// A card's public summary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Card {
    /// The total that was paid into the card.
    repaid_minor: u64,
    /// The number of those payments.
    payments: usize,
}

/// Why a request leaves no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refused {
    /// The reference was already used for a different payment.
    Reused,
    Fenced,
    /// The data file cannot be written.
    Unwritten,
}

impl From<Fenced> for Refused {
    fn from(Fenced: Fenced) -> Self {
        Self::Fenced
    }
}

/// All payments. Each is synced to the file before the response is sent.
#[derive(Debug, Default)]
pub(super) struct Book {
    payments: BTreeMap<String, Kept>,
    /// What was paid into each card, less what it has paid, in minor units. A payment counts once it is accepted.
    balances: BTreeMap<String, i128>,
    fences: Fences,
    /// When a book without a file was begun. It may have forgotten earlier payments.
    complete_since_ms: u64,
    file: Option<File>,
}

impl Book {
    /// Loads the book from its file. A torn last line was never acknowledged, and is discarded.
    pub(super) fn open(path: Option<&Path>) -> Result<Self, Failure> {
        let Some(path) = path else {
            let now_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or(0);
            return Ok(Self { complete_since_ms: now_ms, ..Self::default() });
        };
        let failed = |why: std::io::Error| Failure::io(path.display(), &why);
        let file = OpenOptions::new().read(true).append(true).create(true).open(path);
        let file = file.map_err(failed)?;
        let mut reader = BufReader::new(file.try_clone().map_err(failed)?);
        let (mut book, mut line, mut whole) = (Self::default(), String::new(), 0_u64);
        while reader.read_line(&mut line).map_err(failed)? > 0 {
            if !line.ends_with('\n') {
                break;
            }
            book.take(read_line(&line, path)?);
            whole = whole.saturating_add(u64::try_from(line.len()).unwrap_or(u64::MAX));
            line.clear();
        }
        file.set_len(whole).map_err(failed)?;
        Ok(Self { file: Some(file), ..book })
    }

    fn take(&mut self, line: Line) {
        match line {
            Line::Epoch(grant) => self.fences.add(grant),
            Line::Payment(kept) => {
                let Asked { reference, card, amount_minor, is_debit, .. } = kept.payment.clone();
                let minor = kept.pays_at_ms.map_or(0, |_| i128::from(amount_minor));
                let balance = self.balances.entry(card).or_default();
                *balance = if is_debit {
                    balance.saturating_sub(minor)
                } else {
                    balance.saturating_add(minor)
                };
                self.payments.insert(reference, kept);
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.payments.len()
    }

    /// Returns a payment's status. A new payment that has not expired is first decided by `decide`.
    ///
    /// # Errors
    /// When its sender is fenced, or the reference was used for a different payment.
    pub(super) fn pay(
        &mut self,
        payment: &Payment,
        origin: Option<Origin>,
        now_ms: u64,
        decide: impl FnOnce() -> Decision,
    ) -> Result<Status, Refused> {
        self.fences.check(origin.as_ref())?;
        let asked = Asked::from(payment);
        if let Some(kept) = self.payments.get(&payment.reference) {
            return if kept.payment == asked {
                Ok(status(kept, now_ms))
            } else {
                Err(Refused::Reused)
            };
        }
        if payment.valid_until_ms <= now_ms {
            return Ok(Status::NotFound);
        }
        // A delayed payment is still made within its window.
        let latest = payment.valid_until_ms.saturating_sub(1);
        let at = |after_ms: u64| Some(now_ms.saturating_add(after_ms).min(latest));
        let is_poor = payment.is_debit && self.funds(&payment.card) < payment.amount_minor;
        let (is_declined, pays_at_ms) = match if is_poor { Decision::Decline } else { decide() } {
            Decision::Pay(after_ms) => (false, at(after_ms)),
            Decision::Decline => (true, None),
            Decision::Contradict(after_ms) => (true, at(after_ms)),
        };
        let valid_until_ms = Some(payment.valid_until_ms);
        let kept = Kept { payment: asked, is_declined, pays_at_ms, valid_until_ms, origin };
        let status = status(&kept, now_ms);
        self.keep(Line::Payment(kept)).map(|()| status)
    }

    /// Fences the epochs before a restore's, and lists a page of the payments that its backup may lack.
    pub(super) fn recover(
        &mut self,
        asked: &Recovery,
        now_ms: u64,
    ) -> Result<RecoveryPage, Refused> {
        let (epoch, new) = self.fences.epoch_for(asked)?;
        new.map_or(Ok(()), |grant| self.keep(Line::Epoch(grant)))?;
        let is_wanted = |kept: &&Kept| {
            let is_recent = kept.valid_until_ms.or(kept.pays_at_ms) > Some(asked.since_ms);
            kept.origin.as_ref().map_or(asked.unnamed && is_recent, |origin| {
                origin.cluster == asked.cluster && (is_recent || origin.epoch > asked.known_epoch)
            })
        };
        let after = asked.after.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let rest = self.payments.range::<str, _>((after, Bound::Unbounded));
        let mut wanted = rest.map(|(_, kept)| kept).filter(is_wanted);
        let listed = |kept: &Kept| {
            let Asked { reference, card, amount_minor, currency, is_debit } = kept.payment.clone();
            let (status, note) = (status(kept, now_ms), kept.origin.clone().and_then(|it| it.note));
            ListedPayment { reference, card, amount_minor, currency, is_debit, status, note }
        };
        let payments: Vec<_> =
            wanted.by_ref().take(asked.limit.clamp(1, PAGE_MAX)).map(listed).collect();
        let next = wanted.next().and(payments.last()).map(|last| last.reference.clone());
        Ok(RecoveryPage { epoch, complete_since_ms: self.complete_since_ms, payments, next })
    }

    fn keep(&mut self, line: Line) -> Result<(), Refused> {
        self.write(&line).map_err(|why| {
            tracing::error!(%why, "cannot write the data file; the request is not recorded");
            Refused::Unwritten
        })?;
        self.take(line);
        Ok(())
    }

    fn write(&mut self, line: &Line) -> std::io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        let mut line = serde_json::to_vec(line)?;
        line.push(b'\n');
        file.write_all(&line)?;
        file.sync_data()
    }

    pub(super) fn inquire(&self, reference: &str, now_ms: u64) -> Status {
        self.payments.get(reference).map_or(Status::NotFound, |kept| status(kept, now_ms))
    }

    /// What was paid into a card.
    pub(super) fn card(&self, card: &str, now_ms: u64) -> Card {
        let is_its = |payment: &Asked| payment.card == card && !payment.is_debit;
        let its = self.paid(now_ms).filter(|(_, kept)| is_its(&kept.payment));
        its.fold(Card { repaid_minor: 0, payments: 0 }, |sum, (_, kept)| Card {
            repaid_minor: sum.repaid_minor.saturating_add(kept.payment.amount_minor),
            payments: sum.payments.saturating_add(1),
        })
    }

    /// A card's available funds, counting the payments that are accepted but not yet made.
    fn funds(&self, card: &str) -> u64 {
        let balance = self.balances.get(card).copied().unwrap_or(0);
        u64::try_from(balance.saturating_add(FUNDS_MINOR.into()).max(0)).unwrap_or(u64::MAX)
    }

    /// A card's outstanding bill. Each card has spent a few thousand yuan, derived from its token.
    pub(super) fn bill(&self, card: &str, now_ms: u64) -> Owed {
        let spent = card
            .bytes()
            .fold(0_u64, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()) % SPENT_PARTS);
        let spent_minor = SPENT_MINOR.saturating_add(spent);
        let full_minor = spent_minor.saturating_sub(self.card(card, now_ms).repaid_minor);
        let minimum_minor = full_minor.div_ceil(10).max(MINIMUM_MINOR).min(full_minor);
        let due_date = BusinessDate::at(Time(now_ms)).plus_days(DUE_DAYS).to_string();
        let currency = "CNY".to_owned();
        Owed { card: card.to_owned(), full_minor, minimum_minor, currency, due_date }
    }

    /// The file of a business day, with the payments made so far.
    pub(super) fn file(&self, date: &str, now_ms: u64) -> String {
        let (mut text, mut count) = (String::new(), 0_usize);
        for (at_ms, Kept { payment, .. }) in self.paid(now_ms) {
            if BusinessDate::at(Time(at_ms)).to_string() == date {
                let Asked { reference, amount_minor, currency, .. } = payment;
                text.push_str(&format!("{reference},{amount_minor},{currency}\n"));
                count = count.saturating_add(1);
            }
        }
        text.push_str(&format!("end,{now_ms},{count}\n"));
        text
    }

    fn paid(&self, now_ms: u64) -> impl Iterator<Item = (u64, &Kept)> {
        let at = move |kept: &Kept| kept.pays_at_ms.filter(|at| *at <= now_ms);
        self.payments.values().filter_map(move |kept| Some((at(kept)?, kept)))
    }
}

/// A payment that a bank has made, or will.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Paid {
    pub minor: i64,
    /// Whether the bank had reported it as declined.
    pub was_declined: bool,
}

/// Reads a bank's data file, and returns its payments by repayment and side.
pub fn paid(path: &Path) -> Result<BTreeMap<(RepaymentId, Bank), Paid>, Failure> {
    let text = std::fs::read_to_string(path).map_err(|why| Failure::io(path.display(), &why))?;
    let mut paid = BTreeMap::new();
    for line in text.lines() {
        let Line::Payment(Kept { payment, is_declined, pays_at_ms, .. }) = read_line(line, path)?
        else {
            continue;
        };
        let minor = i64::try_from(payment.amount_minor).unwrap_or(i64::MAX);
        let name = pays_at_ms.and_then(|_| read_reference(&payment.reference));
        paid.extend(name.map(|name| (name, Paid { minor, was_declined: is_declined })));
    }
    Ok(paid)
}

fn read_line(line: &str, path: &Path) -> Result<Line, Failure> {
    serde_json::from_str(line).map_err(|why| Failure::config(format!("{}: {why}", path.display())))
}

fn status(kept: &Kept, now_ms: u64) -> Status {
    match kept.pays_at_ms {
        Some(at) if at <= now_ms => Status::Paid,
        Some(_) if !kept.is_declined => Status::Processing,
        Some(_) | None => Status::Declined,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_771_000_000_000;

    fn payment(reference: &str) -> Payment {
        Payment {
            reference: reference.to_owned(),
            card: "tok_1".to_owned(),
            amount_minor: 500,
            currency: "CNY".to_owned(),
            valid_until_ms: NOW + 60_000,
            is_debit: false,
            notify_url: None,
        }
    }

    #[test]
    fn a_payment_is_made_once_however_often_it_is_asked_for() {
        let mut book = Book::default();
        let pay = || Decision::Pay(0);
        let never = || unreachable!("the payment is already decided");
        assert_eq!(book.pay(&payment("rep_1"), None, NOW, pay), Ok(Status::Paid));
        assert_eq!(book.pay(&payment("rep_1"), None, NOW + 90_000, never), Ok(Status::Paid));
        let other = Payment { amount_minor: 501, ..payment("rep_1") };
        assert_eq!(book.pay(&other, None, NOW, never), Err(Refused::Reused));
        assert_eq!(book.card("tok_1", NOW), Card { repaid_minor: 500, payments: 1 });
        assert_eq!(book.pay(&payment("rep_2"), None, NOW + 60_000, never), Ok(Status::NotFound));
    }

    #[test]
    fn a_bank_may_say_one_thing_and_do_another() {
        let mut book = Book::default();
        let later = || Decision::Pay(3_000);
        assert_eq!(book.pay(&payment("rep_1"), None, NOW, later), Ok(Status::Processing));
        assert_eq!(book.inquire("rep_1", NOW + 3_000), Status::Paid);
        let contradicts = || Decision::Contradict(3_000);
        assert_eq!(book.pay(&payment("rep_2"), None, NOW, contradicts), Ok(Status::Declined));
        assert_eq!(book.inquire("rep_2", NOW + 3_000), Status::Paid);
        assert_eq!(
            book.pay(&payment("rep_3"), None, NOW, || Decision::Decline),
            Ok(Status::Declined)
        );
        assert_eq!(book.inquire("rep_4", NOW), Status::NotFound);
        let date = BusinessDate::at(Time(NOW)).to_string();
        let file = book.file(&date, NOW + 5_000);
        assert_eq!(file, format!("rep_1,500,CNY\nrep_2,500,CNY\nend,{},2\n", NOW + 5_000));
    }

    #[test]
    fn a_card_pays_no_more_than_it_has() {
        let mut book = Book::default();
        let debit = |reference: &str, amount_minor| Payment {
            amount_minor,
            is_debit: true,
            ..payment(reference)
        };
        let mut pay =
            |payment: Payment| book.pay(&payment, None, NOW, || Decision::Pay(0)).unwrap();
        assert_eq!(pay(debit("from_1", FUNDS_MINOR)), Status::Paid);
        assert_eq!(pay(debit("from_2", 1)), Status::Declined);
        assert_eq!(pay(payment("rep_1")), Status::Paid, "500 for the card");
        assert_eq!(
            [pay(debit("from_3", 501)), pay(debit("from_4", 500))],
            [Status::Declined, Status::Paid]
        );
    }

    #[test]
    fn acknowledged_payments_survive_a_kill() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bank");
        let mut book = Book::open(Some(&path)).unwrap();
        for reference in ["rep_1", "rep_2"] {
            book.pay(&payment(reference), None, NOW, || Decision::Pay(0)).unwrap();
        }
        drop(book);
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, &whole[..whole.len() - 3]).unwrap();
        let mut book = Book::open(Some(&path)).unwrap();
        assert_eq!((book.len(), book.inquire("rep_1", NOW)), (1, Status::Paid));
        book.pay(&payment("rep_3"), None, NOW, || Decision::Decline).unwrap();
        drop(book);
        assert_eq!(Book::open(Some(&path)).unwrap().len(), 2);
    }

    #[test]
    fn a_recovery_fences_its_cluster_for_good_and_lists_its_payments() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bank");
        let mut book = Book::open(Some(&path)).unwrap();
        let pay = |book: &mut Book, reference, from: Option<(&str, u64)>| {
            let origin = from.map(|(name, epoch)| Origin {
                cluster: name.into(),
                epoch,
                note: Some("n".into()),
            });
            book.pay(&payment(reference), origin, NOW, || Decision::Pay(0))
        };
        for (reference, from) in
            [("rep_1", Some(("a", 0))), ("rep_2", None), ("rep_3", Some(("b", 0)))]
        {
            pay(&mut book, reference, from).unwrap();
        }
        let (cluster, restore) = ("a".to_owned(), "first".to_owned());
        let first = Recovery {
            cluster,
            restore,
            known_epoch: 0,
            unnamed: true,
            since_ms: NOW,
            limit: 1,
            after: None,
        };
        let page = book.recover(&first, NOW).unwrap();
        let last =
            book.recover(&Recovery { after: page.next.clone(), ..first.clone() }, NOW).unwrap();
        let notes =
            [&page, &last].map(|it| (it.epoch, it.payments[0].note.as_deref(), it.next.is_some()));
        assert_eq!(notes, [(1, Some("n"), true), (1, None, false)]);

        let mut book = Book::open(Some(&path)).unwrap();
        assert_eq!(pay(&mut book, "rep_4", Some(("a", 0))), Err(Refused::Fenced));
        assert_eq!(pay(&mut book, "rep_4", None), Err(Refused::Fenced));
        assert_eq!(pay(&mut book, "rep_4", Some(("a", 1))), Ok(Status::Paid));
        assert_eq!(pay(&mut book, "rep_5", Some(("b", 0))), Ok(Status::Paid));
        // A later backup of the fenced cluster still lacks what the restored one has paid.
        let second =
            Recovery { restore: "second".into(), since_ms: u64::MAX, limit: 9, ..first.clone() };
        let page = book.recover(&second, NOW).unwrap();
        assert_eq!(
            (page.epoch, page.payments.len(), &*page.payments[0].reference),
            (2, 1, "rep_4")
        );
        assert_eq!(book.recover(&first, NOW), Err(Refused::Fenced));
    }

    #[test]
    fn the_data_file_lists_payments_and_marks_declined_ones() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bank");
        let mut book = Book::open(Some(&path)).unwrap();
        let order = |number: u128| {
            ledger::OrderId::new(ledger::AccountKind::Repayment, number << 64, ledger::Slot::of(0))
        };
        let decisions = [Decision::Pay(0), Decision::Decline, Decision::Contradict(9)];
        for (number, decision) in (1..).zip(decisions) {
            let reference = crate::protocol::reference(order(number), Bank::Payers);
            book.pay(&payment(&reference), None, NOW, || decision).unwrap();
        }
        let made = [(1, false), (3, true)].map(|(number, was_declined)| {
            ((order(number).into(), Bank::Payers), Paid { minor: 500, was_declined })
        });
        assert_eq!(paid(&path).unwrap(), made.into());
    }
}
