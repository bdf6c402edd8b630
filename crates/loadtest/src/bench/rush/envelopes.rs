//! The state of an envelope workload during the run: the envelopes sent, and the results of claims
//! and views.

use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::Rush;
use crate::verify::Check;

/// Envelopes are sent this many claims ahead, which covers the claims made while new envelopes are
/// in flight.
const CLAIMS_AHEAD: u64 = 100_000;

/// How far views may fall behind before claims wait for them.
const VIEWS_BEHIND_MAX: u64 = 1_000;

/// The envelopes of a run. Empty for other workloads.
#[derive(Debug)]
pub(in crate::bench) struct Envelopes {
    /// In the order in which they were sent.
    pub(super) sent: Vec<EnvelopeId>,
    /// The share that each claim returned, in minor units, or 0.
    shares: Vec<u16>,
    /// The number of views started.
    viewed: u64,
    whole: Check,
}

impl Envelopes {
    pub(super) fn new(sent: Vec<EnvelopeId>) -> Self {
        let whole = Check::of("in every envelope view, shares and remainder add up to the amount");
        Self { sent, shares: Vec::new(), viewed: 0, whole }
    }

    pub(in crate::bench) fn none() -> Self {
        Self::new(Vec::new())
    }

    /// The number of envelopes that should have been sent after `claims` claims.
    pub(super) fn wanted(rush: Rush, claims: u64, claims_max: u64) -> u32 {
        rush.envelopes_for(claims.saturating_add(CLAIMS_AHEAD).min(claims_max))
    }

    pub(super) fn push(&mut self, envelope: EnvelopeId) {
        self.sent.push(envelope);
    }

    pub(in crate::bench) fn get(&self, envelope: u32) -> Option<EnvelopeId> {
        usize::try_from(envelope).ok().and_then(|at| self.sent.get(at)).copied()
    }

    /// Records a new claim. Must be called in request order.
    pub(in crate::bench) fn claimed(&mut self) {
        self.shares.push(0);
    }

    /// Records the share that claim `n` returned.
    pub(in crate::bench) fn told(&mut self, n: u64, share: u16) {
        if let Some(told) = usize::try_from(n).ok().and_then(|n| self.shares.get_mut(n)) {
            *told = share;
        }
    }

    /// The share that claim `n` returned, or 0.
    pub(in crate::bench) fn share(&self, n: u64) -> u16 {
        usize::try_from(n).ok().and_then(|n| self.shares.get(n)).copied().unwrap_or(0)
    }

    pub(in crate::bench) fn shares(&self) -> &[u16] {
        &self.shares
    }

    /// The views that are outstanding after `paid` shares.
    fn views_due(&self, rush: Rush, paid: u64) -> u64 {
        paid.saturating_mul(u64::from(rush.views)).saturating_sub(self.viewed)
    }

    /// Whether claims must wait for the viewers to catch up.
    pub(in crate::bench) fn are_looked_at_too_late(&self, rush: Rush, paid: u64) -> bool {
        self.views_due(rush, paid) > VIEWS_BEHIND_MAX
    }

    /// Takes the next view that is due, and returns its number.
    pub(in crate::bench) fn take_view(&mut self, rush: Rush, paid: u64) -> Option<u64> {
        let view = self.viewed;
        (self.views_due(rush, paid) > 0)
            .then(|| self.viewed = view.saturating_add(1))
            .map(|()| view)
    }

    /// Checks a viewed envelope.
    pub(in crate::bench) fn saw(&mut self, envelope: &v1::Envelope) {
        self.whole.looked_at(1);
        let minor = |money: &Option<v1::Money>| money.as_ref().map_or(0, |money| money.units_minor);
        let shares: i64 = envelope.shares.iter().map(|share| minor(&share.amount)).sum();
        if shares.checked_add(minor(&envelope.remaining)) != Some(minor(&envelope.amount)) {
            self.whole.broken(|| format!("{envelope:?}"));
        }
    }

    /// The numbers of envelopes sent and of views completed.
    pub(in crate::bench) fn counts(&self) -> (u64, u64) {
        (u64::try_from(self.sent.len()).unwrap_or(u64::MAX), self.whole.facts)
    }

    /// The check that every viewed envelope added up.
    pub(in crate::bench) fn views(&self) -> &Check {
        &self.whole
    }
}
