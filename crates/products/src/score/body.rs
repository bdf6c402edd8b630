//! The score record, and what can be read from it.

use ledger::{AccountId, Plant, Time, TransferId};

use super::action::Inputs;
use super::activity::{DailyCounts, score_day, update_time, window_start};
use super::formula::{Evidence, SubScores};
use super::incident::{Cause, Incident};
use super::opening::Terms;
use super::sanctions::Sanctions;
use crate::event::score::Zone;
use crate::message::score::{Benefit, Gate, ReasonClass};
use crate::stored::encoded;
use crate::tables::ScoreTable;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub account: AccountId,
    pub opened_at: Time,
    /// The request that opened the score. Cleared once earlier payments have been counted.
    pub uncounted_before: Option<TransferId>,
    /// The id of a guardian's consent, or empty.
    pub guardian_consent: String,
    /// The tenant's latest inputs.
    pub inputs: Inputs,
    /// When the score was last computed.
    pub updated_at: Time,
    pub score: u16,
    pub zone: Zone,
    pub sub_scores: SubScores,
    /// What the sub-scores were computed from.
    pub evidence: Evidence,
    /// Sorted by number.
    pub incidents: Vec<Incident>,
    /// The sanctions that the defaults have led to. An open appeal pauses them.
    pub sanctions: Sanctions,
    /// The sanctions that events have reported.
    pub(super) announced: Sanctions,
    pub(super) last_incident: u32,
    /// The last reading of the account's payment meter.
    pub(super) meter: u16,
    pub(super) payments: DailyCounts,
    pub(super) on_time: DailyCounts,
    /// Whether it counts against its [person](crate::customer::person).
    pub(super) is_watched: bool,
    /// Whether it is in the list of appeals, which it never leaves.
    pub(super) is_listed: bool,
    /// The defaults whose debt was unpaid at the last step. They do not expire.
    pub(super) unpaid: Vec<u32>,
}

encoded!(Body);

fn count(items: impl Iterator) -> u32 {
    u32::try_from(items.count()).unwrap_or(u32::MAX)
}

impl Body {
    /// A record whose score has yet to be computed.
    pub(super) fn new(terms: Terms, request: TransferId, now: Time) -> Self {
        Self {
            account: terms.account,
            opened_at: now,
            uncounted_before: Some(request),
            guardian_consent: terms.guardian_consent,
            inputs: terms.inputs,
            updated_at: now,
            score: 0,
            zone: Zone::Green,
            sub_scores: SubScores::default(),
            evidence: Evidence::default(),
            incidents: Vec::new(),
            sanctions: Sanctions::default(),
            announced: Sanctions::default(),
            last_incident: 0,
            meter: 0,
            payments: DailyCounts::default(),
            on_time: DailyCounts::default(),
            is_watched: false,
            is_listed: false,
            unpaid: Vec::new(),
        }
    }

    /// The time of the next daily update.
    #[must_use]
    pub fn next_update(&self) -> Time {
        update_time(score_day(self.updated_at).plus_days(1))
    }

    /// Whether an open appeal pauses the restriction, the freeze and the red zone.
    #[must_use]
    pub fn is_under_appeal(&self) -> bool {
        self.incidents.iter().any(Incident::is_contested) && !Plant::FreezeDespiteAppeal.is_on()
    }

    #[must_use]
    pub fn is_blacklisted(&self) -> bool {
        self.incidents.iter().any(Incident::blacklists)
    }

    /// Whether all benefits are refused. A blacklisting is paused only by an appeal against it, and
    /// the operator's is never paused.
    #[must_use]
    pub fn is_suspended(&self, now: Time) -> bool {
        self.incidents.iter().any(|it| it.blacklists() && (it.is_operators() || !it.is_contested()))
            || (self.sanctions.at(now).frozen_until.is_some() && !self.is_under_appeal())
    }

    /// Why a benefit is refused, if it is.
    pub(super) fn refusal(
        &self,
        gate: Gate,
        elsewhere: Evidence,
        table: &ScoreTable,
        now: Time,
    ) -> Option<ReasonClass> {
        let is_paused = self.is_under_appeal();
        let is_red = self.zone == Zone::Red && gate.benefit == Benefit::PayLater;
        let is_restricted = self.sanctions.at(now).restricted_until.is_some()
            && gate.amount > table.restricted_order_max_minor;
        let score = if is_paused { self.uncontested_score(elsewhere, table) } else { self.score };
        if self.is_suspended(now) || (is_red && !is_paused) {
            Some(ReasonClass::Suspended)
        } else if is_restricted && !is_paused {
            Some(ReasonClass::AmountRestricted)
        } else {
            (score < gate.threshold).then_some(ReasonClass::BelowThreshold)
        }
    }

    /// The score if every open appeal were upheld.
    fn uncontested_score(&self, elsewhere: Evidence, table: &ScoreTable) -> u16 {
        let activity = Evidence { on_time: self.evidence.on_time, ..elsewhere };
        let evidence = self.with_incidents(activity, |incident| !incident.is_contested());
        SubScores { compliance: evidence.compliance(table), ..self.sub_scores }.score(table)
    }

    pub(super) fn gather_evidence(&self, elsewhere: Evidence, table: &ScoreTable) -> Evidence {
        let months = self.payments.months();
        let months_with = |least: u16| count(months.iter().filter(|sum| **sum >= least.into()));
        let activity = Evidence {
            payments: self.payments.total(),
            active_months: months_with(table.active_month_payments),
            busy_months: months_with(table.busy_month_payments),
            on_time: self.on_time.total(),
            ..elsewhere
        };
        self.with_incidents(activity, |_| true)
    }

    pub(super) fn with_incidents(
        &self,
        activity: Evidence,
        counts: fn(&Incident) -> bool,
    ) -> Evidence {
        let counted = || {
            let standing = self.incidents.iter().filter(|it| it.stands() && counts(it));
            standing.filter(|it| it.at >= window_start(self.updated_at) || self.is_unpaid(it))
        };
        Evidence {
            defaults: count(counted().filter_map(Incident::defaulted))
                .saturating_add(activity.defaults),
            complaints: count(counted().filter(|it| matches!(it.cause, Cause::Complaint(_))))
                .saturating_add(activity.complaints),
            ..activity
        }
    }

    pub(super) fn contests(&self, debt: ledger::OrderId) -> bool {
        let mut contested = self.incidents.iter().filter(|it| it.is_contested());
        contested.any(|it| matches!(it.cause, Cause::Default { source, .. } if source == debt))
    }

    pub(super) fn is_unpaid(&self, incident: &Incident) -> bool {
        incident.stands() && self.unpaid.contains(&incident.number)
    }

    pub(super) fn deadline(&self) -> Time {
        let appeals = self.incidents.iter().filter_map(|it| it.appeal.as_ref()?.deadline());
        let sanctions = self.sanctions.deadlines().chain(self.announced.deadlines());
        appeals.chain(sanctions).fold(self.next_update(), Time::min)
    }
}
