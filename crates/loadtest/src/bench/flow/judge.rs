//! Verifies a run of checkouts, offers or repayments. The records of the ledger and the bank are
//! turned into a history of transfers.
//!
//! Each request's order is polled until it is final. The balances of accounts and cards must then
//! match those results.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use futures::StreamExt;
use futures::stream;
use ledger::Time;
use products::BusinessDate;
use products::repayment::Bank;
use wire::convert::RepaymentId;
use wire::proto::v1;

use super::again::{self, Again};
use super::customer::Customer;
use super::refunds::{self, Checkout};
use super::{Flow, REFUNDED};
use crate::bench::answers::AttemptResult;
use crate::bench::cluster::BANK_DATA;
use crate::bench::codes::Codes;
use crate::bench::events::Expected;
use crate::bench::files::Files;
use crate::bench::gate::GatewayAddress;
use crate::bench::history::{self, Books, Told};
use crate::bench::intents::OPENING;
use crate::bench::load::Load;
use crate::bench::statements::{CONCURRENT, Reader, balances};
use crate::verify::{Check, Ending, Event, TransferNumber, Verdict, Wanted};
use app::config::Topology;
use app::exit::Failure;
use bank::{Reconciled, Reconciler};

/// The timeout for final results from the bank. It covers the period in which the bank is polled
/// every few minutes or faster.
pub(in crate::bench) const BANKS_TAKE: Duration = Duration::from_secs(600);

/// The polling interval for open orders.
pub(in crate::bench) const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// How long a bank may take to make a payment that it has declined.
const CONTRADICTED_AFTER: Duration = Duration::from_secs(4);

pub(in crate::bench) struct Judge<'a, M> {
    pub(in crate::bench) load: &'a Load,
    pub(in crate::bench) reader: &'a Reader,
    /// Repeats requests.
    pub(in crate::bench) maker: M,
    pub(in crate::bench) files: &'a Files,
    pub(in crate::bench) gate: &'a GatewayAddress,
    /// The topology of the run's own cluster. Without it, the bank's records are out of reach.
    pub(in crate::bench) topology: Option<&'a Path>,
}

pub(in crate::bench) struct Judged {
    pub(in crate::bench) verdict: Verdict,
    /// The number of requests by final state.
    pub(in crate::bench) ended: BTreeMap<&'static str, u64>,
    /// The coverage gap caused by the bank's faults, in minor units. `None` without a
    /// reconciliation.
    pub(in crate::bench) gap: Option<i64>,
}

/// Payments that the bank made although the payer was refunded, according to the bank's data file.
#[derive(Clone, Copy, Debug, Default)]
struct Late {
    count: u64,
    /// The amount of those payments that the bank had declined, in minor units.
    declined: i64,
}

/// A request's final state in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Moved(Wanted),
    Returned,
    Open,
}

/// The callers' outcomes, corrected by the orders' final states, and the resulting transfers.
struct Reported {
    /// Each request's outcome. A refunded request counts as rejected.
    endings: Vec<u64>,
    /// Like `endings`, with the transfer ids of requests whose caller got no outcome.
    known: Vec<u64>,
    codes: Codes,
    journal: Vec<(TransferNumber, Wanted)>,
    counts: BTreeMap<&'static str, u64>,
    ended: Check,
}

pub(in crate::bench) async fn judge(
    judge: Judge<'_, Customer>,
    flow: Flow,
) -> anyhow::Result<Judged> {
    let load = judge.load;
    anyhow::ensure!(load.calls.are_whole(), "too many calls to keep the history for verification");
    let again = again::ask(load, &judge.maker).await;
    let (same, answered) = again::compare(load, &again);
    let ends = judge.ends(flow, &again).await;
    let tale = Reported::of(load, &again, &ends, flow)?;

    // While any order is open, the expected balances are unknown, so the accounts count as unread.
    let is_decided = answered.violations == 0 && tale.ended.violations == 0;
    let balances =
        if is_decided { judge.read_accounts(flow, &tale.journal).await? } else { Vec::new() };
    let cards = cards(&tale.journal)?;
    let books = Books { balances, journal: tale.journal };
    let told = |endings| Told { intents: load.intents, endings, codes: &tale.codes, shares: &[] };
    let mut last = history::last(&told(&tale.known), books)?;
    let reconciled = match flow {
        Flow::Repayment if is_decided && judge.topology.is_none() => {
            add_balances(&mut last, cards)?;
            None
        }
        Flow::Repayment if is_decided => Some(judge.compare_bank(&again, &ends, &mut last).await?),
        Flow::Repayment | Flow::Checkout | Flow::Offer => None,
    };
    let path = judge.files.history();
    history::write(&path, &load.calls, &told(&tale.endings), BTreeMap::new(), &last)?;

    let mut verdict = crate::verify::check(judge.files)?;
    verdict.add(same, |verdict| &mut verdict.wrong);
    verdict.add(answered, |verdict| &mut verdict.undecided);
    verdict.add(tale.ended, |verdict| &mut verdict.undecided);
    if flow == Flow::Checkout {
        let paid = again.iter().filter_map(|one| Checkout::of(&load.transfer(one.n), &one.made));
        let paid: Vec<Checkout> = paid.collect();
        refunds::check(judge.gate, &paid, &mut verdict).await;
    }
    let (mut ended, mut gap) = (tale.counts, (flow != Flow::Repayment).then_some(0));
    if let Some((agree, late)) = reconciled {
        verdict.add(agree, |verdict| &mut verdict.broken_books);
        ended.insert("paid_late", late.count);
        gap = Some(late.declined);
    }
    reported(load, &again, &ends, flow).check(judge.reader, &mut verdict).await;
    Ok(Judged { verdict, ended, gap })
}

/// What the cards have received according to the ledger.
fn cards(journal: &[(TransferNumber, Wanted)]) -> anyhow::Result<BTreeMap<String, i64>> {
    let mut cards: BTreeMap<String, i64> =
        Flow::Repayment.others().into_iter().map(|card| (card, 0)).collect();
    for (_, Wanted { credit, amount, .. }) in journal {
        let has = cards.entry(Flow::Repayment.payee(*credit)).or_default();
        *has = has.saturating_add(i64::try_from(*amount)?);
    }
    Ok(cards)
}

fn add_balances(last: &mut Event, more: BTreeMap<String, i64>) -> anyhow::Result<()> {
    let Event::Final { balances, .. } = last else {
        return Err(anyhow!("the history must end with the final books"));
    };
    balances.extend(more);
    Ok(())
}

/// The events that the requests' final states imply.
fn reported(load: &Load, again: &[Again], ends: &BTreeMap<u64, End>, flow: Flow) -> Expected {
    let mut expected = Expected::among(load.intents, ends.len().saturating_mul(5));
    for Again { n, made } in again {
        let is_back = match ends.get(n) {
            Some(End::Moved(_)) => false,
            Some(End::Returned) => true,
            Some(End::Open) | None => continue,
        };
        let (Wanted { debit, credit, .. }, order) = (load.intents.wanted(*n), made.name.as_str());
        match flow {
            Flow::Checkout => {
                expected.once(credit, order, "charge.created");
                expected.once(credit, order, "charge.paid");
                if is_back {
                    expected.once(credit, order, "charge.refunded");
                    // A refunded charge is settled at the end of its day.
                    expected.perhaps(credit, order, "charge.settled");
                } else {
                    expected.once(credit, order, "charge.settled");
                }
            }
            Flow::Offer => {
                let end = if is_back { "offer.returned" } else { "offer.accepted" };
                expected.once(debit, order, "offer.created");
                expected.once(credit, order, "offer.paid");
                expected.once(credit, order, end);
                expected.once(debit, order, end);
            }
            // A payment that the bank makes after declining it does not change the order's state.
            Flow::Repayment => {
                let end = if is_back { "repayment.refunded" } else { "repayment.done" };
                expected.once(debit, order, "repayment.created");
                expected.once(debit, order, "repayment.under_way");
                expected.once(debit, order, end);
            }
        }
    }
    expected
}

impl Reported {
    fn of(
        load: &Load,
        again: &[Again],
        ends: &BTreeMap<u64, End>,
        flow: Flow,
    ) -> anyhow::Result<Self> {
        let (endings, mut codes) = (load.told().to_vec(), load.codes.clone());
        let refunded = Ending::Rejected(codes.number(REFUNDED)).to_u64();
        let mut tale = Self {
            known: endings.clone(),
            endings,
            codes,
            journal: Vec::new(),
            counts: BTreeMap::new(),
            ended: Check::of("every request reached a final state"),
        };
        for Again { n, made } in again {
            let place = usize::try_from(*n)?;
            let Some(end) = ends.get(n) else { continue };
            tale.ended.looked_at(1);
            let what = match end {
                End::Moved(wanted) => {
                    // If the caller got a rejection, the transfer has no matching id, and the
                    // checker reports it.
                    let mut name = TransferNumber::from_u64(*n);
                    if let AttemptResult::Posted { transfer, .. } = made.heard {
                        name = transfer;
                        let known = tale.known.get_mut(place).context("a request")?;
                        *known = Ending::Posted(transfer).to_u64();
                    }
                    tale.journal.push((name, *wanted));
                    "done"
                }
                End::Returned => {
                    let ending = tale.endings.get_mut(place).context("a request")?;
                    // A bank declines after the payer got a response. Refunds and returns are
                    // already part of the caller's result.
                    if flow == Flow::Repayment && Ending::from_u64(*ending) != Ending::Unknown {
                        *ending = refunded;
                    }
                    "refunded"
                }
                End::Open => {
                    let ending = tale.endings.get_mut(place).context("a request")?;
                    *ending = Ending::Unknown.to_u64();
                    tale.ended.broken(|| format!("request {n}"));
                    "open"
                }
            };
            let count = tale.counts.entry(what).or_default();
            *count = count.saturating_add(1);
        }
        Ok(tale)
    }
}

impl Judge<'_, Customer> {
    /// Polls the orders until all are final or the timeout expires.
    async fn ends(&self, flow: Flow, again: &[Again]) -> BTreeMap<u64, End> {
        let began = Instant::now();
        let mut ends = BTreeMap::new();
        let named = again.iter().filter(|again| !again.made.name.is_empty());
        let mut open: Vec<(u64, &str)> =
            named.map(|again| (again.n, again.made.name.as_str())).collect();
        while !open.is_empty() {
            let reading = open.iter().map(|(n, name)| async move {
                (*n, self.end(flow, name).await.unwrap_or(End::Open))
            });
            let mut reading = stream::iter(reading).buffer_unordered(CONCURRENT);
            while let Some((n, end)) = reading.next().await {
                ends.insert(n, end);
            }
            drop(reading);
            open.retain(|(n, _)| ends.get(n) == Some(&End::Open));
            if began.elapsed() > BANKS_TAKE {
                break;
            }
            if !open.is_empty() {
                tokio::time::sleep(LOOK_AGAIN).await;
            }
        }
        ends
    }

    async fn end(&self, flow: Flow, name: &str) -> anyhow::Result<End> {
        let minor = |money: &Option<v1::Money>| money.as_ref().map_or(0, |money| money.units_minor);
        match flow {
            Flow::Checkout => {
                let charge =
                    self.reader.charge(name).await?.context("a created charge is missing")?;
                let refunded = minor(&charge.refunded);
                let is_back = refunded > 0 && refunded == minor(&charge.amount);
                match charge.state() {
                    // A fully refunded charge is still settled at the end of its day.
                    v1::ChargeState::Paid | v1::ChargeState::Settled if is_back => {
                        Ok(End::Returned)
                    }
                    v1::ChargeState::Settled => Ok(End::Moved(Wanted {
                        debit: self.account(&charge.payer_account)?,
                        credit: self.account(&charge.merchant_account)?,
                        amount: u64::try_from(minor(&charge.amount).saturating_sub(refunded))?,
                    })),
                    v1::ChargeState::Paid
                    | v1::ChargeState::Unpaid
                    | v1::ChargeState::Closed
                    | v1::ChargeState::Unspecified => Ok(End::Open),
                }
            }
            Flow::Offer => self.end_of_offer(name).await,
            Flow::Repayment => {
                let found = self.reader.repayment(name).await?;
                let found = found.context("a created repayment is missing")?;
                let card = found.card.rsplit_once("tok_").map(|(_, card)| card.parse());
                match found.state() {
                    v1::RepaymentState::Done => Ok(End::Moved(Wanted {
                        debit: self.account(&found.payer_account)?,
                        credit: card.context("a card from outside the run")??,
                        amount: u64::try_from(minor(&found.amount))?,
                    })),
                    v1::RepaymentState::Refunded => Ok(End::Returned),
                    v1::RepaymentState::UnderWay
                    | v1::RepaymentState::Unpaid
                    | v1::RepaymentState::Unspecified => Ok(End::Open),
                }
            }
        }
    }

    async fn end_of_offer(&self, name: &str) -> anyhow::Result<End> {
        let offer = self.reader.offer(name).await?.context("a created offer is missing")?;
        Ok(match offer.state() {
            v1::OfferState::Accepted => End::Moved(Wanted {
                debit: self.account(&offer.sender_account)?,
                credit: self.account(&offer.receiver_account)?,
                amount: u64::try_from(offer.amount.context("an offer's amount")?.units_minor)?,
            }),
            v1::OfferState::Returned => End::Returned,
            v1::OfferState::Open | v1::OfferState::Unpaid | v1::OfferState::Unspecified => {
                End::Open
            }
        })
    }

    fn account(&self, name: &str) -> anyhow::Result<u32> {
        let id = name.strip_prefix("accounts/").unwrap_or(name).parse()?;
        self.load.intents.number(id).context("an account from outside the run")
    }

    /// Polls the balances until they match the journal or the timeout expires.
    async fn read_accounts(
        &self,
        flow: Flow,
        journal: &[(TransferNumber, Wanted)],
    ) -> anyhow::Result<Vec<(u32, i128)>> {
        let intents = self.load.intents;
        let mut expected = vec![i64::try_from(OPENING)?; usize::try_from(intents.accounts)?];
        let mut add = |account: u32, minor: i64| {
            if let Some(has) = expected.get_mut(usize::try_from(account).unwrap_or(usize::MAX)) {
                *has = has.saturating_add(minor);
            }
        };
        for (_, Wanted { debit, credit, amount }) in journal {
            let minor = i64::try_from(*amount)?;
            add(*debit, minor.saturating_neg());
            if flow != Flow::Repayment {
                add(*credit, minor);
            }
        }
        let found = balances(self.reader, intents, &expected).await;
        let known = (0..).zip(found).filter_map(|(account, has)| Some((account, has?.into())));
        Ok(known.collect())
    }

    /// Reconciles the bank's files with the books, and adds the cards' balances to `last`. Returns
    /// that check, and the payments that the bank made although the payer was refunded.
    async fn compare_bank(
        &self,
        again: &[Again],
        ends: &BTreeMap<u64, End>,
        last: &mut Event,
    ) -> anyhow::Result<(Check, Late)> {
        let (mut agree, paid) = self.reconcile().await?;
        let mut cards = cards(&[])?;
        let made_there = bank::sim::paid(&self.files.dir().join(BANK_DATA))?;
        let (mut late, mut total) = (Late::default(), 0_i64);
        for Again { n, made } in again {
            let id = made.name.trim_start_matches("repayments/").parse::<RepaymentId>().ok();
            let Some((id, amount)) = id.and_then(|id| Some((id, paid.get(&id)?))) else { continue };
            let amount = i64::try_from(*amount)?;
            total = total.saturating_add(amount);
            if ends.get(n) == Some(&End::Returned) {
                late.count = late.count.saturating_add(1);
                if made_there.get(&(id, Bank::Cards)).is_some_and(|paid| paid.was_declined) {
                    late.declined = late.declined.saturating_add(amount);
                } else {
                    agree.broken(|| format!("request {n} was refunded, but the bank paid it"));
                }
                continue;
            }
            let card = Flow::Repayment.payee(self.load.intents.wanted(*n).credit);
            let has = cards.entry(card).or_default();
            *has = has.saturating_add(amount);
        }
        add_balances(last, cards)?;

        let audit = self.reader.audit().await?;
        let sum = |of: fn(&v1::AuditSum) -> i64| audit.sums.iter().map(of).sum::<i64>();
        let (owed, waits) = (sum(|sum| sum.banks_minor), sum(|sum| sum.orders_minor));
        agree.looked_at(2);
        if owed != total {
            agree.broken(|| format!("the bank paid {total}, but the books owe it {owed}"));
        }
        if waits != 0 {
            agree.broken(|| format!("{waits} is still in transit to the bank"));
        }
        Ok((agree, late))
    }
}

impl<M> Judge<'_, M> {
    /// Reconciles the bank's files with the books. Returns that check, and the amount that the
    /// files list for each repayment.
    pub(super) async fn reconcile(&self) -> anyhow::Result<(Check, BTreeMap<RepaymentId, u64>)> {
        tokio::time::sleep(CONTRADICTED_AFTER).await;
        let Reconciled { differences, paid, .. } = self.all_days().await?;
        let mut agree = Check::of("the bank's files match the books");
        agree.looked_at(u64::try_from(paid.len())?);
        for difference in differences.iter().filter(|difference| difference.what.is_open()) {
            agree.broken(|| format!("{difference:?}"));
        }
        Ok((agree, paid))
    }

    /// Reconciles every business day of the run.
    async fn all_days(&self) -> anyhow::Result<Reconciled> {
        let topology = self.topology.context("the run has no cluster of its own")?;
        let topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
        let bank = topology.banks.first().context("the run has no bank")?;
        let client = self.gate.client()?;
        let reconciler = Reconciler::new(bank, topology.directory(), topology.shards(), client)?;
        let today = BusinessDate::at(Time(u64::try_from(jiff::Timestamp::now().as_millisecond())?));
        let first = BusinessDate::at(Time(self.load.intents.began_ms));
        let days = std::iter::successors(Some(first), |date| Some(date.plus_days(1)));
        let mut all = Reconciled::default();
        for date in days.take_while(|date| *date <= today) {
            all.add(reconciler.reconcile(date).await?);
        }
        Ok(all)
    }
}
