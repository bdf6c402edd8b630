//! The steps of one reconciliation, in order.

use std::collections::{BTreeSet, HashMap, HashSet};

use app::exit::{self, Failure};

use super::balance::Balance;
use super::books::Books;
use super::evidence::RETURN_DAYS_MAX;
use super::findings::Lister;
use super::identity::{Descriptions, identify};
use super::plan::{Plan, Planner};
use super::proposals::{self, Acceptance, Proposal};
use super::report::{Cancellation, Report};
use super::rules::Rules;
use super::{booking, notifications, statuses};
use crate::day::Day;
use crate::formats::BankFile;
use crate::mirror::{Mirror, each};
use crate::payouts::{Standing, references_in};
use crate::profile::{Profile, Resolve};
use crate::register::{Record, Register, Unknown};
use crate::statement::Statement;

/// A round ends when it has decided something, or when another run has. A run alone needs about four.
const ROUNDS_MAX: usize = 1_000;

type Named<'a> = (&'a str, &'a Statement);

pub async fn reconcile(
    mirror: &Mirror,
    profile: &Profile,
    files: &[BankFile],
    acceptance: Option<Acceptance<'_>>,
    resolve: Resolve<'_>,
) -> Result<Report, Failure> {
    let mut report = Report::default();
    let all = own_statements(mirror, profile, files, &mut report)?;
    let (notices, statements): (Vec<_>, Vec<_>) =
        all.iter().partition(|(_, it)| it.is_notification());
    let reports = files
        .iter()
        .flat_map(|file| file.content.statuses.iter().map(|it| (file.name.as_str(), it)));
    let reports: Vec<_> = reports.collect();
    let first = all.iter().filter_map(|(_, it)| it.days()).map(|days| days.0).min();
    let mut run = Run::start(mirror, profile, resolve, first, report).await?;
    if let Some(acceptance) = acceptance {
        run.accepted = acceptance.read(mirror).await?;
    }

    // Rejections come first, because they explain the amount of a batch.
    let mut unanswered = Vec::new();
    for &it in &reports {
        let left = Box::pin(statuses::answer(mirror, it, &reports, &mut run.report)).await?;
        run.note_unknown(&left.unknown).await?;
        unanswered.extend((!left.findings.is_empty()).then_some(it));
    }
    run.identify(&statements, &notices).await?;
    if !notices.is_empty() {
        Box::pin(run.book_early(&notices)).await?;
    }
    let closings =
        statements.iter().filter_map(|(_, it)| Some((it.days()?.1, it.balances?[1].amount)));
    let mut report = Box::pin(run.finish(closings.max_by_key(|(day, _)| *day))).await?;
    // The statements may have resolved these.
    for it in unanswered {
        let left = Box::pin(statuses::answer(mirror, it, &reports, &mut report)).await?;
        let ids: HashSet<_> = left.findings.iter().map(|it| &it.id).collect();
        report.findings.retain(|it| !ids.contains(&it.id));
        report.findings.extend(left.findings);
    }
    Ok(report)
}

/// This account's statements with the names of their files, oldest first.
fn own_statements<'a>(
    mirror: &Mirror,
    profile: &Profile,
    files: &'a [BankFile],
    report: &mut Report,
) -> Result<Vec<Named<'a>>, Failure> {
    let mut statements = Vec::new();
    for BankFile { name, content } in files {
        let (own, others): (Vec<_>, Vec<_>) = content
            .statements
            .iter()
            .partition(|it| it.currency == mirror.currency && profile.owns(it));
        if let ([], [Statement { account, currency, .. }, ..]) = (&own[..], &others[..]) {
            let (number, ours) = (&profile.number, mirror.currency);
            let cause = format!(
                "{name} is for the account `{account}` in {currency}, not `{number}` in {ours}"
            );
            return Err(Failure::coded("INVALID_FIELD", cause).with_hint(
                "if that is another form of the same number, add it to `other_numbers` in the profile",
            ));
        }
        own.iter().flat_map(|it| it.dates()).try_for_each(|date| mirror.check_date(name, date))?;
        report.skipped_statements += others.len();
        statements.extend(own.into_iter().map(|it| (name.as_str(), it)));
    }
    statements.sort_by_cached_key(|(_, it)| (it.days().map(|days| days.1), it.format, it.number));
    report.statements = statements.len();
    Ok(statements)
}

pub(super) struct Run<'a> {
    pub(super) mirror: &'a Mirror,
    pub(super) register: Register<'a>,
    pub(super) rules: Rules<'a>,
    accepted: BTreeSet<Proposal>,
    descriptions: Descriptions<'a>,
    /// The items that the ledger would not book in this run, with the reason.
    rejected: HashMap<String, String>,
    pub(super) report: Report,
}

impl<'a> Run<'a> {
    /// `first` is the first day of the run's files.
    pub(super) async fn start(
        mirror: &'a Mirror,
        profile: &'a Profile,
        resolve: Resolve<'_>,
        first: Option<Day>,
        report: Report,
    ) -> Result<Self, Failure> {
        let rules = Rules::resolve(mirror, profile, resolve).await?;
        let register = Register::enter(mirror, first.unwrap_or(mirror.today())).await?;
        let (accepted, descriptions, rejected) = Default::default();
        Ok(Self { mirror, register, rules, accepted, descriptions, rejected, report })
    }

    async fn identify(
        &mut self,
        statements: &[Named<'a>],
        notices: &[Named<'a>],
    ) -> Result<(), Failure> {
        let identified = self.register.update(|known| {
            let mut descriptions = Descriptions::default();
            statements.iter().for_each(|it| identify(known, *it, &mut descriptions));
            notices
                .iter()
                .for_each(|it| notifications::lend_details(known, *it, &mut descriptions));
            descriptions
        });
        self.descriptions = identified.await?;
        Ok(())
    }

    async fn note_unknown(&mut self, all: &[Unknown]) -> Result<(), Failure> {
        let noted = self.register.update(|known| {
            let open: HashSet<_> = known.unsettled().map(|it| it.reference.clone()).collect();
            for it in all.iter().filter(|it| !open.contains(&it.reference)) {
                if it.item.is_some() || !known.unknown.contains_key(&it.reference) {
                    known.add(Record::Unknown(it.clone()));
                }
            }
        });
        noted.await
    }

    async fn book_early(&mut self, notices: &[Named<'a>]) -> Result<(), Failure> {
        let mirror = self.mirror;
        Box::pin(self.decide_all()).await?;
        for (_, it) in notices {
            Box::pin(statuses::post_notified(mirror, &self.rules, it, &mut self.report)).await?;
        }
        let entries =
            notices.iter().flat_map(|(_, it)| &it.entries).flat_map(notifications::payments);
        let entries: Vec<_> = entries.collect();
        loop {
            let mut books = self.read_books().await?;
            let named = entries.iter().copied().filter(|it| it.amount > 0).flat_map(references_in);
            let first = entries.iter().map(|it| it.date()).min().unwrap_or(mirror.today());
            let recent = self.register.known.orders.iter();
            let recent = recent
                .filter(|(order, date)| date.plus(RETURN_DAYS_MAX) >= first && !books.has(order));
            let named: BTreeSet<_> = named.chain(recent.map(|(order, _)| order.clone())).collect();
            let named = each(named, async |it| Standing::read_all(mirror, &it).await).await?;
            books
                .payouts
                .extend(named.into_iter().flatten().map(|it| (it.reference().to_owned(), it)));
            let (known, mut early) = (&mut self.register.known, Descriptions::default());
            self.rules.learn(mirror, known, &entries).await?;
            self.report.waiting = notifications::book_early(
                known,
                &books,
                &self.rules,
                mirror.today(),
                notices,
                &mut early,
            );
            if self.register.commit().await? {
                self.descriptions.best.extend(early.best);
                return Ok(());
            }
        }
    }

    /// Carries out what is decided, and reads the books as they are then.
    pub(super) async fn read_books(&mut self) -> Result<Books, Failure> {
        for _ in 0..ROUNDS_MAX {
            let Self { mirror, register, descriptions, rejected, report, .. } = self;
            Box::pin(booking::carry_out(mirror, register, descriptions, rejected, report)).await?;
            let books = Box::pin(Books::read(mirror, register, descriptions)).await?;
            // Otherwise the books may have transfers of another run, whose decisions this one has not seen or not finished.
            let known = &register.known;
            let is_pending =
                |id: &str| known.decisions.contains_key(id) && !known.done.contains(id);
            let is_idle =
                !known.items().any(|it| is_pending(it.id) && !rejected.contains_key(it.id));
            if !register.refresh().await? && is_idle {
                return Ok(books);
            }
        }
        Err(too_busy())
    }

    /// Decides and books until only doubts are left.
    async fn decide_all(&mut self) -> Result<(Books, Plan), Failure> {
        for _ in 0..ROUNDS_MAX {
            let books = self.read_books().await?;
            let known = &mut self.register.known;
            let entries: Vec<_> =
                known.open_items().filter_map(|it| self.descriptions.entry(it.id)).collect();
            self.rules.learn(self.mirror, known, &entries).await?;
            let planner = Planner::new(
                known,
                &books,
                &self.rules,
                &self.descriptions,
                &self.accepted,
                self.mirror.currency,
            );
            let plan = planner.plan(&self.rejected);
            if plan.decisions.is_empty() {
                return Ok((books, plan));
            }
            plan.decisions
                .into_iter()
                .for_each(|(item, shares)| known.decide_shares(&item, shares));
            self.register.commit().await?;
        }
        Err(too_busy())
    }

    /// Books what is certain, and reports the rest. `closing` is the last closing balance in the run's files.
    pub(super) async fn finish(mut self, closing: Option<(Day, i128)>) -> Result<Report, Failure> {
        let (books, plan) = Box::pin(self.decide_all()).await?;
        let Self { mirror, register, descriptions, rejected, report, .. } = &mut self;
        let (findings, open_since) =
            Lister { mirror, register, books: &books, descriptions }.list(&plan, rejected);
        let known = &mut register.known;
        report.findings = findings;
        report.closing =
            Balance::of(known, &books).map(|it| it.closing(closing.unwrap_or(it.head)));
        let in_files = known.items().filter(|it| {
            descriptions.best.contains_key(it.id) || descriptions.counted.contains(&it.movement.id)
        });
        report.matched = in_files
            .filter(|it| known.done.contains(it.id) && !report.moved.contains(it.id))
            .count();
        let cancelled = known.items().filter(|it| it.amount < 0).filter_map(|it| {
            let (credit, source) =
                (known.cancelled_by(it.id)?, descriptions.best.get(it.id)?.source());
            Some(Cancellation { debit: it.id.to_owned(), credit, amount: -it.amount, source })
        });
        report.cancelled = cancelled.collect();
        report.proposals = proposals::store(mirror, &plan.proposals).await?;

        for (order, members) in &books.orders {
            let is_open =
                members.iter().filter_map(|it| books.payouts.get(it)).any(Standing::is_open);
            if !is_open && !known.closed.contains(order) {
                known.add(Record::Closed { order: order.clone() });
            }
        }
        if known.open_since != Some(open_since) {
            known.add(Record::OpenSince(open_since));
        }
        // These records only save later runs some reading, so a conflict may drop them.
        register.commit().await?;
        self.note_unknown(&plan.unknown).await?;
        Ok(self.report)
    }
}

fn too_busy() -> Failure {
    Failure::new(exit::TEMPORARY, "too many other runs are working on this bank account")
}
