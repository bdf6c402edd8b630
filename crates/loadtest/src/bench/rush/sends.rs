//! Counts how envelopes were authorized, and checks that none was paid without its signature.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::eve::Forgery;
use crate::bench::timings::add_counts;
use crate::verify::{Check, Verdict};

/// A run's sends in `summary.json`, including those before the clock started.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::bench) struct Sends {
    signed: u64,
    by_password: u64,
    /// Sends with a missing or spoiled signature.
    forged: u64,
    /// Those of them that were refused, by error code.
    forged_refused: BTreeMap<String, u64>,
    /// Those of them that the ledger has as posted.
    forged_posted: u64,
}

impl Sends {
    pub(in crate::bench) fn add(&mut self, other: Self) {
        self.signed = self.signed.saturating_add(other.signed);
        self.by_password = self.by_password.saturating_add(other.by_password);
        self.forged = self.forged.saturating_add(other.forged);
        self.forged_posted = self.forged_posted.saturating_add(other.forged_posted);
        add_counts(&mut self.forged_refused, other.forged_refused);
    }

    pub(in crate::bench) fn line(&self) -> String {
        let Self { signed, by_password, forged, forged_posted, .. } = self;
        format!(
            "signed     {signed:>12}  {by_password} more by password, {forged_posted} of {forged} forged sends posted"
        )
    }
}

/// The final answer to a send: the name of what it created, or an error code.
pub(super) type Answer = Result<String, String>;

#[derive(Debug)]
pub(super) struct SendLog {
    sends: Sends,
    /// The envelopes that a forged send accompanied.
    pub(super) forged: Vec<u32>,
    posted: Check,
    refused: Check,
    absent: Check,
    known: Check,
}

impl SendLog {
    pub(super) fn new() -> Self {
        Self {
            sends: Sends::default(),
            forged: Vec::new(),
            posted: Check::of("every send with its signature or password was posted"),
            refused: Check::of(
                "every send with a missing or spoiled signature was refused for that",
            ),
            absent: Check::of("no send with a missing or spoiled signature is in the ledger"),
            known: Check::of("every send with a missing or spoiled signature could be traced"),
        }
    }

    pub(super) fn sent<T>(&mut self, envelope: u32, by_password: bool, sent: &anyhow::Result<T>) {
        self.posted.looked_at(1);
        let count = if by_password { &mut self.sends.by_password } else { &mut self.sends.signed };
        match sent {
            Ok(_) => *count = count.saturating_add(1),
            Err(why) => self.posted.broken(|| format!("envelope {envelope}: {why:#}")),
        }
    }

    pub(super) fn forged(
        &mut self,
        envelope: u32,
        forgery: Forgery,
        answer: anyhow::Result<Answer>,
    ) {
        self.forged.push(envelope);
        self.sends.forged = self.sends.forged.saturating_add(1);
        let Some(answer) = self.traced(envelope, answer) else { return };
        let is_expected = |code: &str| match forgery {
            Forgery::Unsigned => code == "AUTHORIZATION_NEEDED",
            Forgery::Spoiled => code == "SIGNATURE_INVALID",
            Forgery::OtherDevice => matches!(code, "DEVICE_KEY_NOT_FOUND" | "SIGNATURE_INVALID"),
        };
        self.refused.looked_at(1);
        if !answer.as_ref().is_err_and(|code| is_expected(code)) {
            self.refused.broken(|| format!("{forgery:?} beside envelope {envelope}: {answer:?}"));
        }
        add_counts(
            &mut self.sends.forged_refused,
            answer.err().map(|code| (code, 1)).into_iter().collect(),
        );
    }

    /// Records whether the ledger has a forged send as posted.
    pub(super) fn looked_up(&mut self, envelope: u32, is_posted: anyhow::Result<bool>) {
        let Some(is_posted) = self.traced(envelope, is_posted) else { return };
        self.absent.looked_at(1);
        if is_posted {
            self.absent.broken(|| format!("the one beside envelope {envelope} is posted"));
        }
    }

    fn traced<T>(&mut self, envelope: u32, result: anyhow::Result<T>) -> Option<T> {
        self.known.looked_at(1);
        result.map_err(|why| self.known.broken(|| format!("envelope {envelope}: {why:#}"))).ok()
    }

    pub(super) fn report(self, verdict: &mut Verdict) -> Sends {
        let forged_posted = self.absent.violations;
        verdict.add(self.posted, |verdict| &mut verdict.undecided);
        verdict.add(self.refused, |verdict| &mut verdict.wrong);
        verdict.add(self.absent, |verdict| &mut verdict.unexplained);
        verdict.add(self.known, |verdict| &mut verdict.undecided);
        Sends { forged_posted, ..self.sends }
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn a_forged_send_must_be_refused_for_its_signature_and_stay_out_of_the_ledger() {
        let judge = |answer: Result<&str, &str>, is_posted| {
            let (mut log, mut verdict) = (SendLog::new(), Verdict::default());
            log.forged(0, Forgery::Spoiled, Ok(answer.map(str::to_owned).map_err(str::to_owned)));
            log.looked_up(0, is_posted);
            log.report(&mut verdict);
            [verdict.wrong, verdict.unexplained, verdict.undecided]
        };
        assert_eq!(judge(Err("SIGNATURE_INVALID"), Ok(false)), [0, 0, 0]);
        assert_eq!(judge(Err("LIMIT_EXCEEDED"), Ok(false)), [1, 0, 0]);
        assert_eq!(judge(Ok("envelopes/env_1"), Ok(true)), [1, 1, 0]);
        assert_eq!(judge(Err("SIGNATURE_INVALID"), Ok(true)), [0, 1, 0]);
        assert_eq!(judge(Err("SIGNATURE_INVALID"), Err(anyhow!("no response"))), [0, 0, 1]);
    }
}
