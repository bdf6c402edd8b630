//! The steps of one reconciliation, in order.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use app::exit::Failure;

use super::books::Books;
use super::item::Movements;
use super::matching::Matcher;
use super::report::{Closing, Report};
use super::{booking, gaps, open_payouts};
use crate::day::Day;
use crate::formats::{BankFile, Content};
use crate::mirror::{Mirror, each};
use crate::profile::{Profile, Resolve};
use crate::register::{Decision, Record, Register};
use crate::statement::{Format, Statement};

/// How far before its first entry a run looks for postings and missing statements.
const LOOKBACK_DAYS: i16 = 31;

pub async fn reconcile(
    mirror: &Mirror,
    profile: &Profile,
    files: &[BankFile],
    resolve: Resolve<'_>,
) -> Result<Report, Failure> {
    let mut report = Report::default();
    let statements = own_statements(mirror, profile, files, &mut report)?;
    let names: BTreeSet<_> = profile.rules.iter().map(|rule| rule.account.as_str()).collect();
    let accounts = names
        .into_iter()
        .map(|name| Ok((name, resolve(name)?)))
        .collect::<Result<BTreeMap<_, _>, Failure>>()?;
    each(accounts.values(), async |id| mirror.check_account(*id).await).await?;

    // Rejections come first, because they explain the amount of a batch.
    let mut unanswered = Vec::new();
    for file in files {
        if let Content::Statuses(statuses) = &file.content
            && !booking::answer(mirror, &file.name, statuses, &mut report).await?.is_empty()
        {
            unanswered.push((&file.name, statuses));
        }
    }
    if let Some(first) = statements.iter().flat_map(|(_, it)| it.dates()).min() {
        let from = first.min(mirror.today()).plus(-LOOKBACK_DAYS);
        let mut register = Register::open(mirror, from).await?;
        let (movements, findings) =
            register.update(|known| Movements::identify(known, &statements)).await?;
        report.findings.extend(findings);
        let mut run = Run {
            mirror,
            register,
            movements,
            from,
            report: &mut report,
            examined: HashSet::new(),
            tried: HashSet::new(),
            failed: Vec::new(),
        };
        let disputed = Box::pin(run.settle_named_payouts()).await?;
        let closed = mirror.client.closed_through().await?.map(Day::from).unwrap_or_default();
        let open_period = closed.plus(1)..=mirror.today();
        let matcher = Matcher {
            profile,
            accounts: &accounts,
            currency: mirror.currency,
            open_period,
            disputed,
        };
        let contested = Box::pin(run.match_and_book(&matcher)).await?;
        Box::pin(run.compare(&statements, &contested)).await?;
    }
    // The statements may have resolved these.
    for (file, statuses) in unanswered {
        let findings = booking::answer(mirror, file, statuses, &mut report).await?;
        report.findings.extend(findings);
    }
    Ok(report)
}

/// This account's statements with the names of their files, oldest first.
fn own_statements<'a>(
    mirror: &Mirror,
    profile: &Profile,
    files: &'a [BankFile],
    report: &mut Report,
) -> Result<Vec<(&'a str, &'a Statement)>, Failure> {
    let mut statements = Vec::new();
    for BankFile { name, content } in files {
        let Content::Statements(all) = content else { continue };
        let (own, others): (Vec<_>, Vec<_>) =
            all.iter().partition(|it| it.currency == mirror.currency && profile.owns(it));
        if let ([], [Statement { account, currency, .. }, ..]) = (&own[..], &others[..]) {
            let (number, ours) = (&profile.number, mirror.currency);
            let cause = format!(
                "{name} is for the account `{account}` in {currency}, not `{number}` in {ours}"
            );
            return Err(Failure::coded("INVALID_FIELD", cause).with_hint(
                "if that is the same account, add it to `other_numbers` in the profile",
            ));
        }
        own.iter().flat_map(|it| it.dates()).try_for_each(|date| mirror.check_date(name, date))?;
        report.skipped_statements += others.len();
        statements.extend(own.into_iter().map(|it| (name.as_str(), it)));
    }
    statements.sort_by_cached_key(|(_, it)| (it.dates().max(), it.format, it.number));
    report.statements = statements.len();
    Ok(statements)
}

struct Run<'a> {
    mirror: &'a Mirror,
    register: Register<'a>,
    movements: Movements<'a>,
    from: Day,
    report: &'a mut Report,
    /// The items that were searched for references of payouts.
    examined: HashSet<String>,
    /// The items whose decisions this run has carried out.
    tried: HashSet<String>,
    failed: Vec<Decision>,
}

impl Run<'_> {
    /// Returns the items that name a payout but do not fit it.
    async fn settle_named_payouts(&mut self) -> Result<HashMap<String, String>, Failure> {
        let (open, _) = self.movements.open(&self.register.known);
        self.examined.extend(open.iter().map(|item| item.id.clone()));
        let named = each(open, async |item| {
            Ok(Box::pin(open_payouts::by_reference(self.mirror, &item))
                .await?
                .map(|it| (item.id, it)))
        });
        let named: HashMap<_, _> = named.await?.into_iter().flatten().collect();
        let update = self.register.update(|known| {
            for item in self.movements.open(known).0 {
                if let Some(Ok(action)) = named.get(&item.id) {
                    known.decide(&item.id, item.entry.amount, action.clone());
                }
            }
        });
        update.await?;
        self.carry_out().await?;
        Ok(named.into_iter().filter_map(|(item, found)| Some((item, found.err()?))).collect())
    }

    /// Returns the transfers that findings name.
    async fn match_and_book(&mut self, matcher: &Matcher<'_>) -> Result<HashSet<String>, Failure> {
        let known = &self.register.known;
        let books = Books::read(self.mirror, known, self.from).await?;
        let payouts =
            open_payouts::candidates(self.mirror, known, &self.movements.open(known).0).await?;
        let update = self.register.update(|known| {
            let (mut open, unfinished) = self.movements.open(known);
            // Another run may have withdrawn a decision meanwhile.
            open.retain(|item| self.examined.contains(&item.id));
            let candidates = [books.candidates(known), payouts.clone()].concat();
            matcher.join_batches(known, &self.movements.0, &mut open, &candidates);
            (unfinished, matcher.decide(known, open, candidates))
        });
        let (unfinished, (findings, contested)) = update.await?;
        self.report.findings.extend(unfinished.into_iter().chain(findings));
        self.carry_out().await?;
        let withdrawals = self.failed.iter().cloned().map(Record::Withdrawn);
        self.register.update(|known| withdrawals.clone().for_each(|it| known.add(it))).await?;
        Ok(contested)
    }

    /// Includes the decisions of earlier runs, which may have been killed.
    async fn carry_out(&mut self) -> Result<(), Failure> {
        let known = &self.register.known;
        let all = self
            .movements
            .0
            .iter()
            .flat_map(|item| known.decisions_of(&item.id).map(move |it| (item, it)));
        let work = all.filter(|(_, it)| self.tried.insert(it.item.clone())).collect();
        self.failed.extend(booking::carry_out(self.mirror, work, self.report).await?);
        Ok(())
    }

    async fn compare(
        &mut self,
        statements: &[(&str, &Statement)],
        contested: &HashSet<String>,
    ) -> Result<(), Failure> {
        let known = &self.register.known;
        // A notification does not claim to list everything.
        let complete =
            statements.iter().map(|(_, it)| *it).filter(|it| it.format != Format::Camt054);
        let last =
            complete.clone().flat_map(|it| it.spans().into_values()).max_by_key(|it| it.date);
        let dates = complete.clone().flat_map(Statement::dates);
        let Some(to) = last
            .map(|span| span.date)
            .or_else(|| complete.clone().flat_map(Statement::dates).max())
        else {
            return Ok(());
        };
        let starts = complete.filter_map(|it| it.balances).map(|[opening, _]| opening.date.plus(1));
        let from = dates.chain(starts).chain(known.coverage.first().map(|it| it.span.date)).min();
        let books = Books::read(self.mirror, known, self.from).await?;
        let by_value_date = books.by_value_date(to);
        let (books, mut findings) =
            books.compare(self.mirror, known, from.unwrap_or(to), to).await?;
        findings.retain(|it| it.id.as_ref().is_none_or(|id| !contested.contains(id)));
        self.report.findings.extend(findings);
        self.report.findings.extend(gaps::find(known, self.from, self.mirror.currency));
        self.report.closing = last.map(|last| {
            // The books may already have a later statement of the same day.
            let is_later =
                books != last.opening && known.spans_on(to).any(|it| it.closing == books);
            Closing {
                date: to.to_string(),
                bank: if is_later { books } else { last.closing },
                books,
                timing_difference: books - by_value_date,
            }
        });
        Ok(())
    }
}
