//! What is known of a rush's envelopes while it goes on: which there are, and what claimers and viewers saw.

use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::Rush;
use crate::verify::Check;

/// Claims for which envelopes are sent ahead: as many as may be taken while new ones are on their way.
const CLAIMS_AHEAD: u64 = 100_000;

/// Views that may be missing before claims wait for them.
const VIEWS_BEHIND_MAX: u64 = 1_000;

/// The envelopes of a run; none unless it is a rush.
#[derive(Debug)]
pub(in crate::bench) struct Envelopes {
    /// Those that were sent, in their order.
    pub(super) sent: Vec<EnvelopeId>,
    /// What each claimer was told to have got, in minor units; 0 for nothing.
    shares: Vec<u16>,
    /// How often somebody has looked, or is about to.
    viewed: u64,
    whole: Check,
}

impl Envelopes {
    /// These were sent; nobody has claimed any.
    pub(super) fn new(sent: Vec<EnvelopeId>) -> Self {
        let whole =
            Check::of("whoever looked at an envelope saw shares and a rest that make its amount");
        Self { sent, shares: Vec::new(), viewed: 0, whole }
    }

    /// No rush.
    pub(in crate::bench) fn none() -> Self {
        Self::new(Vec::new())
    }

    /// How many should have been sent by the time of so many claims.
    pub(super) fn wanted(rush: Rush, claims: u64, claims_max: u64) -> u32 {
        rush.envelopes_for(claims.saturating_add(CLAIMS_AHEAD).min(claims_max))
    }

    /// One more was sent.
    pub(super) fn push(&mut self, envelope: EnvelopeId) {
        self.sent.push(envelope);
    }

    /// An envelope, if it was sent already.
    pub(in crate::bench) fn get(&self, envelope: u32) -> Option<EnvelopeId> {
        usize::try_from(envelope).ok().and_then(|at| self.sent.get(at)).copied()
    }

    /// One more claim is made. Claims come in their order.
    pub(in crate::bench) fn claimed(&mut self) {
        self.shares.push(0);
    }

    /// Claim `n` was told to have got so much.
    pub(in crate::bench) fn told(&mut self, n: u64, share: u16) {
        if let Some(told) = usize::try_from(n).ok().and_then(|n| self.shares.get_mut(n)) {
            *told = share;
        }
    }

    /// What claim `n` was told to have got; 0 where nothing is claimed.
    pub(in crate::bench) fn share(&self, n: u64) -> u16 {
        usize::try_from(n).ok().and_then(|n| self.shares.get(n)).copied().unwrap_or(0)
    }

    /// What claimers were told to have got, by number.
    pub(in crate::bench) fn shares(&self) -> &[u16] {
        &self.shares
    }

    /// Views that are missing when so many shares were paid out.
    fn views_due(&self, rush: Rush, paid: u64) -> u64 {
        paid.saturating_mul(u64::from(rush.views)).saturating_sub(self.viewed)
    }

    /// Whether claims have to wait for those who look.
    pub(in crate::bench) fn are_looked_at_too_late(&self, rush: Rush, paid: u64) -> bool {
        self.views_due(rush, paid) > VIEWS_BEHIND_MAX
    }

    /// The number of a view that is due, if one is. Whoever takes it looks.
    pub(in crate::bench) fn take_view(&mut self, rush: Rush, paid: u64) -> Option<u64> {
        let view = self.viewed;
        (self.views_due(rush, paid) > 0)
            .then(|| self.viewed = view.saturating_add(1))
            .map(|()| view)
    }

    /// Somebody saw this.
    pub(in crate::bench) fn saw(&mut self, envelope: &v1::Envelope) {
        self.whole.looked_at(1);
        let minor = |money: &Option<v1::Money>| money.as_ref().map_or(0, |money| money.units_minor);
        let shares: i64 = envelope.shares.iter().map(|share| minor(&share.amount)).sum();
        if shares.checked_add(minor(&envelope.remaining)) != Some(minor(&envelope.amount)) {
            self.whole.broken(|| format!("{envelope:?}"));
        }
    }

    /// How many were sent, and how often somebody saw one.
    pub(in crate::bench) fn counts(&self) -> (u64, u64) {
        (u64::try_from(self.sent.len()).unwrap_or(u64::MAX), self.whole.facts)
    }

    /// How often somebody looked, and whether what he saw was whole.
    pub(in crate::bench) fn views(&self) -> &Check {
        &self.whole
    }
}
