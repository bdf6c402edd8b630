//! Verifies a `wallet` run. The records of the ledger and the bank are turned into a history of
//! transfers.

use std::collections::BTreeMap;
use std::time::Instant;

use anyhow::Context;
use futures::stream::{self, StreamExt};
use products::BusinessDate;
use products::repayment::Bank;
use wire::convert::{RepaymentId, read_time, repayment_id};
use wire::proto::v1;

use super::operation::{Kind, Move, Operation, Party};
use super::{Holder, limits};
use crate::bench::answers::AttemptResult;
use crate::bench::cluster::BANK_DATA;
use crate::bench::events::Expected;
use crate::bench::flow::again::{self, Again, ending};
use crate::bench::flow::judge::{BANKS_TAKE, LOOK_AGAIN};
use crate::bench::flow::{Judge, Judged};
use crate::bench::history::{self, Part};
use crate::bench::intents::OPENING;
use crate::bench::statements::{CONCURRENT, balances};
use crate::verify::{Check, Ending, Event, JournalLine, Verdict};
use bank::sim::{self, Paid};

/// The opening balance of all cards in the history, in fen. It is more than a run can spend.
const BANK_OPENING: i64 = 1_000_000_000_000;

/// The expected rejections: a customer reached a limit, or a payment code expired during an
/// election.
const REFUSALS: [&str; 2] = ["LIMIT_EXCEEDED", "CODE_EXPIRED"];

type Payments = BTreeMap<(RepaymentId, Bank), Paid>;

/// A request and its final state.
#[derive(Debug)]
pub(super) struct Case {
    n: u64,
    pub(super) operation: Operation,
    /// The name of its charge or repayment.
    name: String,
    pub(super) end: End,
    /// Whether the bank's data file shows that a card funded it, even if too late.
    is_funded: bool,
}

/// A request's final state in the ledger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    Done {
        /// The day of the first request to a bank, if there was one.
        on: Option<BusinessDate>,
    },
    /// A bank declined it.
    Declined,
    /// The ledger rejected it with this code.
    Refused(String),
    Open,
}

impl Case {
    fn of(judge: &Judge<'_, Holder>, Again { n, made }: Again) -> Self {
        let intents = judge.load.intents;
        let operation = Operation::of(intents.wanted(n), intents.accounts);
        let end = match made.heard {
            AttemptResult::Rejected { code, .. } => End::Refused(code),
            AttemptResult::Posted { .. } if operation.kind == Kind::Payroll => {
                End::Done { on: None }
            }
            AttemptResult::Posted { .. } | AttemptResult::Failed { .. } => End::Open,
        };
        Self { n, operation, name: made.name, end, is_funded: false }
    }

    const fn is_done(&self) -> bool {
        matches!(self.end, End::Done { .. })
    }

    fn at_bank(&self, side: Bank, payments: &Payments) -> Option<Paid> {
        payments.get(&(repayment_id("name", &self.name).ok()?, side)).copied()
    }

    /// All movements of the operation, each with whether it happened.
    fn moves(&self) -> impl Iterator<Item = (Move, bool)> {
        let funding = self.operation.funding().map(|funding| (funding, self.is_funded));
        funding.into_iter().chain(self.operation.moves().into_iter().map(|it| (it, self.is_done())))
    }
}

pub(in crate::bench) async fn judge(judge: Judge<'_, Holder>) -> anyhow::Result<Judged> {
    let load = judge.load;
    anyhow::ensure!(load.calls.are_whole(), "too many calls to keep the history for verification");
    let again = again::ask(load, &judge.maker).await;
    let (same, answered) = again::compare(load, &again);
    let mut cases: Vec<Case> = again.into_iter().map(|again| Case::of(&judge, again)).collect();
    let (ended, as_asked) = read_ends(&judge, &mut cases).await;

    // While any order is open, the expected balances are unknown, so the accounts count as unread.
    let is_decided = answered.violations == 0 && ended.violations == 0;
    let (mut counts, mut checks) = (counts(&cases), Vec::new());
    let (mut has, mut gap) = (BTreeMap::new(), None);
    if is_decided {
        let (mut agree, _) = judge.reconcile().await?;
        let payments = sim::paid(&judge.files.dir().join(BANK_DATA))?;
        let (late, late_minor) = compare_bank(&mut cases, &payments, &mut agree);
        has = read_balances(&judge, &cases, &payments, late_minor).await?;
        counts.insert("paid_late", late);
        let fees = cases.iter().filter(|case| case.is_done()).map(|case| case.operation.fee());
        gap = Some(late_minor.saturating_sub(i64::try_from(fees.sum::<u64>())?));
        checks.push(agree);
        checks.extend(limits::check(judge.gate.address(), load.intents, &cases).await?);
    }
    write_history(&judge, &cases, has)?;

    let mut verdict: Verdict = crate::verify::check(judge.files)?;
    verdict.add(same, |verdict| &mut verdict.wrong);
    verdict.add(as_asked, |verdict| &mut verdict.wrong);
    verdict.add(answered, |verdict| &mut verdict.undecided);
    verdict.add(ended, |verdict| &mut verdict.undecided);
    for check in checks {
        verdict.add(check, |verdict| &mut verdict.broken_books);
    }
    let mut expected = Expected::among(load.intents, cases.len().saturating_mul(5));
    cases.iter().for_each(|case| reported(case, &mut expected));
    expected.check(judge.reader, &mut verdict).await;
    Ok(Judged { verdict, ended: counts, gap })
}

/// Polls the orders until all are final or the timeout expires. Returns the checks that they are
/// final, and that their amounts are right.
async fn read_ends(judge: &Judge<'_, Holder>, cases: &mut [Case]) -> (Check, Check) {
    let mut ended = Check::of("every request reached a final state");
    let mut as_asked =
        Check::of("amounts, fees, refunds and shares match the requests and the rules");
    let waits = |case: &Case| case.end == End::Open && !case.name.is_empty();
    let began = Instant::now();
    loop {
        let read = cases.iter_mut().filter(|case| waits(case)).map(|case| async move {
            let read = read_end(judge, case).await;
            (case, read)
        });
        let mut reading = stream::iter(read).buffer_unordered(CONCURRENT);
        while let Some((case, read)) = reading.next().await {
            let Ok(Some((end, found))) = read else { continue };
            let (Operation { amount, .. }, (given, returned)) =
                (case.operation, case.operation.share());
            let asked = [
                amount,
                case.operation.fee(),
                case.operation.refund(),
                given.saturating_sub(returned),
            ];
            as_asked.looked_at(1);
            if found != asked {
                as_asked.broken(|| format!("{} has {found:?}, expected {asked:?}", case.name));
            }
            case.end = end;
        }
        drop(reading);
        if !cases.iter().any(waits) || began.elapsed() > BANKS_TAKE {
            break;
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
    for case in &*cases {
        ended.looked_at(1);
        if case.end == End::Open {
            ended.broken(|| format!("{case:?}"));
        } else if matches!(&case.end, End::Refused(code) if !REFUSALS.contains(&code.as_str())) {
            as_asked.broken(|| format!("{case:?}"));
        }
    }
    (ended, as_asked)
}

/// An order's final state, with its amount, fee, refunded amount and shared amount. `None` while it
/// is open.
async fn read_end(
    judge: &Judge<'_, Holder>,
    case: &Case,
) -> anyhow::Result<Option<(End, [u64; 4])>> {
    let minor =
        |money: Option<v1::Money>| money.map_or(0, |money| money.units_minor.unsigned_abs());
    if case.operation.kind.is_charge() {
        let charge =
            judge.reader.charge(&case.name).await?.context("a created charge is missing")?;
        let is_settled = charge.state() == v1::ChargeState::Settled;
        let found = [charge.amount, charge.fee, charge.refunded, charge.shared].map(minor);
        return Ok(is_settled.then_some((End::Done { on: None }, found)));
    }
    let found =
        judge.reader.repayment(&case.name).await?.context("a created repayment is missing")?;
    let asked = found.progress.first().and_then(|first| read_time(first.reach_time.as_ref()?));
    let end = match found.state() {
        v1::RepaymentState::Done => End::Done { on: asked.map(BusinessDate::at) },
        v1::RepaymentState::Refunded => End::Declined,
        v1::RepaymentState::UnderWay
        | v1::RepaymentState::Unpaid
        | v1::RepaymentState::Unspecified => {
            return Ok(None);
        }
    };
    Ok(Some((end, [minor(found.amount), minor(found.fee), 0, 0])))
}

/// Marks the cases that a card funded. Returns the count and total of payouts that the bank made
/// although the payer was refunded.
fn compare_bank(cases: &mut [Case], payments: &Payments, agree: &mut Check) -> (u64, i64) {
    let (mut late, mut late_minor) = (0_u64, 0_i64);
    for case in cases.iter_mut().filter(|case| case.operation.kind.asks_bank()) {
        case.is_funded = case.at_bank(Bank::Payers, payments).is_some();
        let paid_out = case.at_bank(Bank::Cards, payments);
        let kind = case.operation.kind;
        let is_sound = if case.is_done() {
            (case.is_funded, paid_out.is_some()) == (kind.is_funded(), kind.is_to_card())
        } else {
            paid_out.is_none_or(|paid| paid.was_declined)
        };
        agree.looked_at(1);
        if !is_sound {
            agree.broken(|| format!("{case:?}, but the bank paid out {paid_out:?}"));
        }
        if let Some(paid) = paid_out.filter(|_| !case.is_done()) {
            (late, late_minor) = (late.saturating_add(1), late_minor.saturating_add(paid.minor));
        }
    }
    (late, late_minor)
}

/// Reads the final balances of the accounts, the fee account and the cards. Accounts are polled
/// until they match or the timeout expires. Card balances come from the bank, and exclude what it
/// paid in error.
async fn read_balances(
    judge: &Judge<'_, Holder>,
    cases: &[Case],
    payments: &Payments,
    late_minor: i64,
) -> anyhow::Result<BTreeMap<String, i64>> {
    let intents = judge.load.intents;
    let mut expected = vec![i64::try_from(OPENING)?; usize::try_from(intents.accounts)?];
    let moved = cases.iter().flat_map(Case::moves).filter(|(_, has_moved)| *has_moved);
    for (Move { from, to, amount }, _) in moved {
        let minor = i64::try_from(amount)?;
        for (party, change) in [(from, minor.saturating_neg()), (to, minor)] {
            let Party::Account(account) = party else { continue };
            let has = expected.get_mut(usize::try_from(account)?).context("an account")?;
            *has = has.saturating_add(change);
        }
    }
    let found = (0..).zip(balances(judge.reader, intents, &expected).await);
    let mut has: BTreeMap<String, i64> =
        found.filter_map(|(account, has)| Some((history::name(account), has?))).collect();

    let audit = judge.reader.audit().await?;
    has.insert(name(Party::Fees), audit.sums.iter().map(|sum| sum.fees_minor).sum());
    let cards = payments.iter().map(|((_, side), paid)| match side {
        Bank::Cards => paid.minor,
        Bank::Payers => paid.minor.saturating_neg(),
    });
    let cards = cards.fold(BANK_OPENING, i64::saturating_add);
    has.insert(name(Party::Bank), cards.saturating_sub(late_minor));
    Ok(has)
}

/// Writes each movement as a transfer of its request. For an acknowledged request, the order's
/// final state decides whether the transfer succeeded.
fn write_history(
    judge: &Judge<'_, Holder>,
    cases: &[Case],
    balances: BTreeMap<String, i64>,
) -> anyhow::Result<()> {
    let (mut parts, mut journal) = (BTreeMap::new(), Vec::new());
    for case in cases {
        let is_unknown =
            case.end == End::Open || ending(judge.load.told(), case.n) == Ending::Unknown;
        let why = if let End::Refused(code) = &case.end { code.as_str() } else { "declined" };
        let part = |(k, (Move { from, to, amount }, has_moved)): (usize, (Move, bool))| {
            let id = format!("t{}/{k}", case.n);
            let line = JournalLine { id, from: name(from), to: name(to), amount };
            journal.extend(has_moved.then(|| line.clone()));
            let told = if has_moved { Ok(()) } else { Err(why.to_lowercase()) };
            Part { line, told: (!is_unknown).then_some(told) }
        };
        parts.insert(case.n, case.moves().enumerate().map(part).collect());
    }
    let opening = i64::try_from(OPENING)?;
    let accounts = (0..judge.load.intents.accounts).map(|number| (history::name(number), opening));
    let accounts = accounts.chain([(name(Party::Bank), BANK_OPENING), (name(Party::Fees), 0)]);
    let books = Event::Final { balances, journal };
    history::write_parts(
        &judge.files.history(),
        &judge.load.calls,
        &parts,
        accounts.collect(),
        &books,
    )
}

fn name(party: Party) -> String {
    match party {
        Party::Account(number) => history::name(number),
        Party::Bank => "bank".to_owned(),
        Party::Fees => "fees".to_owned(),
    }
}

/// Counts completed requests by kind, and the others as declined, refused or open.
fn counts(cases: &[Case]) -> BTreeMap<&'static str, u64> {
    let mut counts: BTreeMap<&'static str, u64> = BTreeMap::new();
    for Case { operation, end, .. } in cases {
        let how = match end {
            End::Done { .. } => operation.kind.name(),
            End::Declined => "declined",
            End::Refused(_) => "refused",
            End::Open => "open",
        };
        let count = counts.entry(how).or_default();
        *count = count.saturating_add(1);
    }
    counts
}

/// Adds the events that a request's final state implies.
fn reported(case: &Case, expected: &mut Expected) {
    let Case { operation: Operation { kind, payer, others: [merchant, ..], .. }, name, .. } = case;
    if name.is_empty() {
        return;
    }
    let (hearer, order, words): (u32, &str, &[&str]) = match (kind, case.is_done()) {
        (Kind::Payroll, _) => return,
        (Kind::Online, _) => (*merchant, "charge", &["created", "paid", "refunded", "settled"]),
        (Kind::Sharing, _) => {
            (*merchant, "charge", &["created", "paid", "shared", "share_returned", "settled"])
        }
        (Kind::StaticCode | Kind::DynamicCode | Kind::PaymentCode, _) => {
            (*merchant, "charge", &["created", "paid", "settled"])
        }
        (Kind::TopUp, true) => (*payer, "top_up", &["funding", "done"]),
        (Kind::TopUp, false) => (*payer, "top_up", &["funding"]),
        (Kind::CardPayment, true) => {
            (*payer, "payment", &["funding", "under_way", "paying", "done"])
        }
        (Kind::CardPayment, false) => (*payer, "payment", &["funding"]),
        (Kind::RepaymentByCard, true) => (*payer, "repayment", &["funding", "under_way", "done"]),
        (Kind::RepaymentByCard, false) => (*payer, "repayment", &["funding"]),
        (Kind::Withdrawal | Kind::Repayment, true) => (*payer, kind.name(), &["under_way", "done"]),
        (Kind::Withdrawal | Kind::Repayment, false) => {
            (*payer, kind.name(), &["under_way", "refunded"])
        }
    };
    for word in words {
        expected.once(hearer, name, &format!("{order}.{word}"));
    }
    // The debit card may have paid in time, and the credit card's bank then declined.
    if *kind == Kind::RepaymentByCard && !case.is_done() && case.is_funded {
        for word in ["repayment.under_way", "repayment.refunded"] {
            expected.perhaps(*payer, name, word);
        }
    }
}
