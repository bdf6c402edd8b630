//! The state of an envelope workload during the run: the envelopes sent, and the results of claims
//! and views.

use std::collections::VecDeque;

use wire::convert::EnvelopeId;

use super::late::Ended;
use super::{Rush, View};
use crate::bench::answers::AttemptResult;
use crate::bench::intents::Intents;
use crate::bench::reads::EnvelopeAnswer;
use crate::verify::Check;

/// Envelopes are sent this many claims ahead, which covers the claims made while new envelopes are
/// in flight.
const CLAIMS_AHEAD: u64 = 100_000;

/// The same in the preset's racing claims: about 800 envelopes.
const FESTIVAL_CLAIMS_AHEAD: u64 = 4_096;

/// A prompt view picks its envelope from this many of the most recent claims.
const VIEWED_NEAR: u64 = 64;

/// One of this many of the preset's views is prompt, as one of this many claims races.
const PROMPT_VIEW_EVERY: u64 = 10;

/// How far views may fall behind before claims wait for them.
const VIEWS_BEHIND_MAX: u64 = 1_000;

/// The state of the schedule when a claim starts.
#[derive(Clone, Copy, Debug)]
pub(in crate::bench) struct Slot {
    pub(in crate::bench) now: u64,
    /// The claims that were skipped so far. They count as late ones, which pay no share.
    pub(in crate::bench) dropped: u64,
    pub(in crate::bench) is_open_loop: bool,
}

/// The envelopes of a run. Empty for other workloads.
#[derive(Debug)]
pub(in crate::bench) struct Envelopes {
    /// In the order in which they were sent.
    pub(super) sent: Vec<EnvelopeId>,
    /// The share that each claim returned, in minor units, or 0.
    shares: Vec<u16>,
    /// The number of views that have fallen due, and of those started or dropped.
    pub(in crate::bench) views_offered: u64,
    viewed: u64,
    whole: Check,
    /// When shares were paid, and how many of their views have not started.
    views_waiting: VecDeque<(u64, u64)>,
    /// The number of envelopes that were sent before the clock started.
    sent_early: usize,
    /// The acknowledged shares of each of the preset's envelopes.
    paid: Vec<u8>,
    ended: Ended,
    /// The number of late claims started.
    pub(in crate::bench) late_claims: u64,
    /// Those of them that replaced a racing claim whose envelope had not been sent.
    pub(super) missed: u64,
    pub(super) refused: Check,
}

impl Envelopes {
    pub(in crate::bench) fn new(sent: Vec<EnvelopeId>) -> Self {
        let whole = Check::of("in every envelope view, shares and remainder add up to the amount");
        Self {
            sent_early: sent.len(),
            paid: vec![0; sent.len()],
            sent,
            shares: Vec::new(),
            views_offered: 0,
            viewed: 0,
            whole,
            views_waiting: VecDeque::new(),
            ended: Ended::default(),
            late_claims: 0,
            missed: 0,
            refused: Check::of("every claim on an emptied envelope was rejected as empty"),
        }
    }

    pub(in crate::bench) fn none() -> Self {
        Self::new(Vec::new())
    }

    /// The number of envelopes that should have been sent after `claims` claims.
    pub(super) fn wanted(rush: Rush, claims: u64, claims_max: u64) -> u32 {
        let ahead = rush.festival.map_or(CLAIMS_AHEAD, |_| FESTIVAL_CLAIMS_AHEAD);
        rush.envelopes_for(claims.saturating_add(ahead).min(claims_max))
    }

    pub(super) fn push(&mut self, envelope: EnvelopeId) {
        self.sent.push(envelope);
        self.paid.push(0);
    }

    pub(in crate::bench) fn get(&self, envelope: u32) -> Option<EnvelopeId> {
        usize::try_from(envelope).ok().and_then(|at| self.sent.get(at)).copied()
    }

    /// Records a new claim. Must be called in request order.
    pub(in crate::bench) fn claimed(&mut self) {
        self.shares.push(0);
    }

    /// Records the share that claim `n` returned. Its views become due.
    pub(in crate::bench) fn told(&mut self, intents: &Intents, n: u64, share: u16, now: u64) {
        let told = usize::try_from(n).ok().and_then(|n| self.shares.get_mut(n));
        let Some((told, rush)) = told.zip(intents.rush) else { return };
        *told = share;
        self.offer_views(rush.views, now);
        let Some(festival) = rush.festival else { return };
        let (envelope, _) = festival.turn(n);
        if let Some(paid) = usize::try_from(envelope).ok().and_then(|at| self.paid.get_mut(at)) {
            *paid = paid.saturating_add(1);
            if u16::from(*paid) == rush.shares_of(envelope) {
                self.ended.push(envelope, festival.late, now / 1_000_000);
            }
        }
    }

    fn offer_views(&mut self, views: u16, now: u64) {
        self.views_offered = self.views_offered.saturating_add(views.into());
        match self.views_waiting.back_mut() {
            Some((at, count)) if *at == now => *count = count.saturating_add(views.into()),
            _ if views == 0 => {}
            _ => self.views_waiting.push_back((now, views.into())),
        }
    }

    /// The numbered claims so far, with those that found no envelope.
    pub(super) fn racing(&self) -> u64 {
        self.missed.saturating_add(self.shares.len() as u64)
    }

    fn is_late_claim_due(&self, rush: Rush, slot: Slot) -> bool {
        let late = self.late_claims.saturating_sub(self.missed).saturating_add(slot.dropped);
        !self.ended.is_empty() && late < rush.late_claims(self.racing())
    }

    fn has_next(&self, rush: Rush, intents: &Intents) -> bool {
        self.get(rush.claim(self.shares.len() as u64, intents.accounts).envelope).is_some()
    }

    /// Whether there is an envelope for the next claim.
    pub(in crate::bench) fn may_claim(&self, rush: Rush, intents: &Intents, slot: Slot) -> bool {
        slot.is_open_loop && !self.ended.is_empty()
            || self.is_late_claim_due(rush, slot)
            || self.has_next(rush, intents)
    }

    /// The envelope of the next claim, if that is a late one.
    pub(in crate::bench) fn take_late_claim(
        &mut self,
        intents: &Intents,
        slot: Slot,
    ) -> Option<u32> {
        let rush = intents.rush.filter(|_| !self.ended.is_empty())?;
        if !self.is_late_claim_due(rush, slot) {
            if self.has_next(rush, intents) {
                return None;
            }
            // Its views stay in the mix, although no share is paid.
            self.missed = self.missed.saturating_add(1);
            self.offer_views(rush.views.checked_div(rush.festival?.racing)?, slot.now);
        }
        self.late_claims = self.late_claims.saturating_add(1);
        self.ended.pick(intents.mark(self.late_claims))
    }

    pub(in crate::bench) fn check_late_claim(&mut self, envelope: u32, heard: &AttemptResult) {
        match heard {
            AttemptResult::Failed { .. } => return,
            AttemptResult::Rejected { code, .. } if code == "ENVELOPE_EMPTY" => {}
            _ => self.refused.broken(|| format!("envelope {envelope}: {heard:?}")),
        }
        self.refused.looked_at(1);
    }

    /// The share that claim `n` returned, or 0.
    pub(in crate::bench) fn share(&self, n: u64) -> u16 {
        usize::try_from(n).ok().and_then(|n| self.shares.get(n)).copied().unwrap_or(0)
    }

    pub(in crate::bench) fn shares(&self) -> &[u16] {
        &self.shares
    }

    /// Whether claims must wait for the viewers to catch up.
    pub(in crate::bench) const fn are_looked_at_too_late(&self) -> bool {
        self.views_offered.saturating_sub(self.viewed) > VIEWS_BEHIND_MAX
    }

    /// Drops the oldest views, for as long as their start is stale.
    pub(in crate::bench) fn drop_views(&mut self, is_stale: impl Fn(u64) -> bool) {
        while let Some((_, count)) = self.views_waiting.pop_front_if(|(at, _)| is_stale(*at)) {
            self.viewed = self.viewed.saturating_add(count);
        }
    }

    /// Takes the next view that is due.
    pub(in crate::bench) fn take_view(&mut self, intents: &Intents) -> Option<View> {
        let (rush, view) = (intents.rush?, self.viewed);
        let (start, left) = self.views_waiting.front_mut()?;
        let start = *start;
        *left = left.saturating_sub(1);
        self.views_waiting.pop_front_if(|(_, left)| *left == 0);
        self.viewed = view.saturating_add(1);

        let is_late = rush.festival.is_some_and(|festival| {
            festival.late.from_ms > 0 || !view.is_multiple_of(PROMPT_VIEW_EVERY)
        });
        let late = if is_late { self.ended.pick(intents.mark(!view)) } else { None };
        let envelope = late.unwrap_or_else(|| {
            let near = (self.shares.len() as u64).saturating_sub(view % VIEWED_NEAR);
            rush.claim(near.saturating_sub(1), intents.accounts).envelope
        });
        Some(View { envelope: self.get(envelope)?, start })
    }

    /// Checks a viewed envelope.
    pub(in crate::bench) fn saw(&mut self, id: EnvelopeId, envelope: &EnvelopeAnswer) {
        self.whole.looked_at(1);
        if !envelope.adds_up() {
            self.whole.broken(|| format!("{id}: {envelope:?}"));
        }
    }

    /// The numbers of envelopes sent in all, and since the clock started.
    pub(in crate::bench) fn counts(&self) -> (u64, u64) {
        (self.sent.len() as u64, self.sent.len().saturating_sub(self.sent_early) as u64)
    }

    /// The check that every viewed envelope added up.
    pub(in crate::bench) fn views(&self) -> &Check {
        &self.whole
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_claim_may_only_fail_or_find_the_envelope_empty() {
        let rejected = |code: &str| AttemptResult::Rejected { code: code.into(), replayed: false };
        let transfer = crate::verify::TransferNumber::from_u64(1);
        let paid = AttemptResult::Posted { transfer, replayed: false, share: 1 };
        let mut envelopes = Envelopes::none();
        for heard in
            [AttemptResult::nothing(), rejected("ENVELOPE_EMPTY"), rejected("NOT_FOUND"), paid]
        {
            envelopes.check_late_claim(0, &heard);
        }
        assert_eq!((envelopes.refused.facts, envelopes.refused.violations), (3, 2));
    }
}
