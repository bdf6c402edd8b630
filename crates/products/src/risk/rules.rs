//! Compiled rules, and the function that scores a payment with them.

use std::sync::LazyLock;

use ledger::{Directory, TenantId};

use super::features::{Feature, Features, Kind};
use super::rule_file::DEFAULT_RULES;
use crate::event::risk::{Reason, Verdict};

static DEFAULTS: LazyLock<Rules> =
    LazyLock::new(|| Rules::parse(DEFAULT_RULES).unwrap_or_default());

/// A rule file, ready to run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    pub(super) rules: Vec<Rule>,
    /// Each name, and whether its rules run in shadow.
    pub(super) names: Vec<(String, bool)>,
    /// The least points of each verdict, from the least strict.
    pub(super) thresholds: Vec<(Verdict, i32)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Rule {
    /// The bit of its name.
    pub(super) name: u128,
    pub(super) is_shadow: bool,
    /// A rule gives a verdict or points. The other is neutral.
    pub(super) verdict: Verdict,
    pub(super) points: i32,
    pub(super) conditions: Vec<Condition>,
}

/// Says that a feature is within a range, or outside it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Condition {
    pub(super) feature: Feature,
    pub(super) min: u64,
    pub(super) max: u64,
    pub(super) is_within: bool,
}

impl Condition {
    #[inline]
    fn holds(&self, features: &Features) -> bool {
        (self.min..=self.max).contains(&features[self.feature]) == self.is_within
    }
}

/// What the rules make of one payment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Score {
    pub verdict: Verdict,
    pub points: i32,
    /// The verdict if the shadow rules counted too.
    pub shadow_verdict: Verdict,
    pub shadow_points: i32,
    /// A bit for each of [`Rules::names`] that has matched.
    pub matched: u128,
}

impl Rules {
    /// A tenant's rules: those that it has published, or the defaults.
    #[inline]
    #[must_use]
    pub fn of(directory: &Directory, tenant: TenantId) -> &Self {
        // Gateways publish only what parses.
        let compile = |text: Option<String>| Self::parse(&text?).ok();
        directory
            .compiled_rules(tenant, compile)
            .and_then(Option::as_ref)
            .unwrap_or_else(|| &DEFAULTS)
    }

    #[must_use]
    pub fn score(&self, features: &Features) -> Score {
        let mut score = Score::default();
        for rule in self.rules.iter().filter(|rule| rule.matches(features)) {
            score.matched |= rule.name;
            score.shadow_verdict = score.shadow_verdict.max(rule.verdict);
            score.shadow_points = score.shadow_points.saturating_add(rule.points);
            if !rule.is_shadow {
                score.verdict = score.verdict.max(rule.verdict);
                score.points = score.points.saturating_add(rule.points);
            }
        }
        score.verdict = score.verdict.max(self.verdict_at(score.points));
        score.shadow_verdict = score.shadow_verdict.max(self.verdict_at(score.shadow_points));
        score
    }

    /// What to tell the customer whose payment was stopped.
    #[must_use]
    pub fn reason(&self, features: &Features) -> Reason {
        let Score { verdict, points, .. } = self.score(features);
        let is_by_points = self.verdict_at(points) == verdict;
        let is_cause = |rule: &&Rule| {
            let counts = rule.verdict == verdict || (is_by_points && rule.points > 0);
            counts && !rule.is_shadow && rule.matches(features)
        };
        // A model's rule may also ask that a payee has no reports, or that an amount is small.
        let is_true = |reason: &Reason| match reason {
            Reason::ReportedPayee => features[Feature::PayeeReporters] > 0,
            Reason::NewDevice => features[Feature::DeviceHours] < 7 * 24,
            Reason::UnusualAmount => features[Feature::PercentOfUsual] >= 100,
            Reason::Frequency => features[Feature::PaymentsDay] > 1,
            Reason::Other => true,
        };
        let conditions = self.rules.iter().filter(is_cause).flat_map(|rule| &rule.conditions);
        conditions.map(|it| it.feature.reason()).filter(is_true).min().unwrap_or_default()
    }

    /// Whether a rule outside the shadow asks for more than a flag, by itself or with its points.
    #[must_use]
    pub fn can_stop(&self) -> bool {
        let points_stop = self.verdict_at(i32::MAX) > Verdict::Flag;
        let stops = |rule: &Rule| rule.verdict > Verdict::Flag || (points_stop && rule.points != 0);
        self.rules.iter().any(|rule| !rule.is_shadow && stops(rule))
    }

    /// Each name in the order of the file, and whether its rules run in shadow.
    pub fn names(&self) -> impl Iterator<Item = (&str, bool)> {
        self.names.iter().map(|(name, is_shadow)| (name.as_str(), *is_shadow))
    }

    /// Those of [`Self::names`] that have matched.
    pub fn matched(&self, score: &Score) -> impl Iterator<Item = (&str, bool)> {
        let matched = score.matched;
        self.names()
            .zip(0..u128::BITS)
            .filter(move |(_, bit)| matched >> bit & 1 == 1)
            .map(|(name, _)| name)
    }

    /// Each feature that a rule reads, with that rule's place in [`Self::names`]. A pair can repeat.
    pub fn features(&self) -> impl Iterator<Item = (usize, Feature)> {
        self.rules.iter().flat_map(|rule| {
            rule.conditions.iter().map(|it| (rule.name.trailing_zeros() as usize, it.feature))
        })
    }

    /// Each kind that a rule is limited to, with that rule's place in [`Self::names`].
    pub fn kinds(&self) -> impl Iterator<Item = (usize, Kind)> {
        self.rules.iter().flat_map(|rule| {
            let limits =
                rule.conditions.iter().filter(|it| it.feature == Feature::Kind && it.is_within);
            let kinds =
                limits.filter_map(|it| Kind::ALL.iter().find(|kind| **kind as u64 == it.min));
            kinds.map(|kind| (rule.name.trailing_zeros() as usize, *kind))
        })
    }

    /// Removes the rules of some places in [`Self::names`], which stays as it is.
    pub fn remove(&mut self, is_removed: impl Fn(usize) -> bool) {
        self.rules.retain(|rule| !is_removed(rule.name.trailing_zeros() as usize));
    }

    /// The verdict that each of [`Self::names`] asks for. One that adds points shares in the verdict of their sum.
    #[must_use]
    pub fn verdicts(&self, features: &Features) -> Vec<Verdict> {
        let (score, mut own) = (self.score(features), vec![(Verdict::Allow, 0); self.names.len()]);
        for rule in self.rules.iter().filter(|rule| rule.matches(features)) {
            if let Some((verdict, points)) = own.get_mut(rule.name.trailing_zeros() as usize) {
                (*verdict, *points) =
                    (rule.verdict.max(*verdict), rule.points.saturating_add(*points));
            }
        }
        let of_name = |((verdict, points), (_, is_shadow)): ((Verdict, i32), (&str, bool))| {
            let sum = if is_shadow { score.shadow_points } else { score.points };
            if points > 0 { verdict.max(self.verdict_at(sum)) } else { verdict }
        };
        own.into_iter().zip(self.names()).map(of_name).collect()
    }

    pub(super) fn verdict_at(&self, points: i32) -> Verdict {
        let reached = self.thresholds.iter().rfind(|(_, least)| points >= *least);
        reached.map_or(Verdict::Allow, |(verdict, _)| *verdict)
    }
}

impl Rule {
    #[inline]
    fn matches(&self, features: &Features) -> bool {
        self.conditions.iter().all(|condition| condition.holds(features))
    }
}
