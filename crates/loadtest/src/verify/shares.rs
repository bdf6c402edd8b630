//! Checks envelopes. Every acknowledged share exists once and with its amount, no rejected claim
//! has a share, and the shares and the remainder add up to the total.

use products::envelope::SHARE_MAX;

use super::facts::{Ending, Line, Requests};
use super::kept::Kept;
use super::verdict::{Check, Verdict};
use super::{Balances, Claim, Intents};

/// The ledger's record of an envelope. Amounts are in minor units, and accounts are given by
/// number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Envelope {
    /// The unclaimed amount.
    pub(crate) remaining: u64,
    /// Receivers and amounts, in claim order.
    pub(crate) shares: Vec<(u32, u64)>,
}

/// Compares envelopes with the outcomes of their claims.
#[derive(Debug)]
pub(crate) struct Shares<'a> {
    intents: Intents,
    kept: &'a Kept,
    /// The share that each claim returned, or 0.
    told: &'a [u16],
    /// Each claim's share in the ledger.
    found: Vec<u64>,
    /// By envelope, whether every share was claimed.
    emptied: Vec<bool>,
    whole: Check,
    bounded: Check,
    single: Check,
    explained: Check,
}

impl<'a> Shares<'a> {
    pub(crate) fn new(kept: &'a Kept, told: &'a [u16]) -> Self {
        Self {
            intents: kept.intents(),
            kept,
            told,
            found: vec![0; told.len()],
            emptied: Vec::new(),
            whole: Check::of("each envelope's shares and remainder add up to its amount"),
            bounded: Check::of(
                "every envelope stays within the limits for its shares' count and size",
            ),
            single: Check::of("no account has two shares of one envelope"),
            explained: Check::of("every share belongs to a claim that was sent"),
        }
    }

    /// The opening balances of the accounts, followed by a zero for each envelope.
    pub(crate) fn balances(mut openings: Vec<i64>, envelopes: usize) -> Balances {
        openings.resize(openings.len().saturating_add(envelopes), 0);
        Balances::new(openings, false)
    }

    /// Checks the next envelope, and applies its movements to `balances`. Envelopes must come in
    /// sending order.
    pub(crate) fn envelope(&mut self, envelope: &Envelope, balances: &mut Balances) {
        let Some(rush) = self.intents.rush else { return };
        let number = u32::try_from(self.emptied.len()).expect("fewer than four billion envelopes");
        let account = self.intents.accounts.saturating_add(number);
        let sender = rush.sender(number, self.intents.accounts);
        move_money(balances, sender, account, rush.total(number));

        let mut rest = rush.total(number);
        for (receiver, amount) in envelope.shares.iter().copied() {
            rest = rest.saturating_sub(amount);
            move_money(balances, account, receiver, amount);
            self.share(Claim { envelope: number, receiver }, amount);
        }
        self.whole.looked_at(1);
        let is_emptied = envelope.shares.len() == usize::from(rush.shares_of(number));
        if rest != envelope.remaining || is_emptied != (rest == 0) {
            self.whole
                .broken(|| format!("envelope {number} of {}: {envelope:?}", rush.total(number)));
        }
        self.bounded.looked_at(1);
        let are_sound = envelope.shares.iter().all(|(_, amount)| (1..=SHARE_MAX).contains(amount));
        if !are_sound || envelope.shares.len() > usize::from(rush.shares_of(number)) {
            self.bounded.broken(|| format!("envelope {number}: {envelope:?}"));
        }
        balances.stands(account, i128::from(envelope.remaining));
        self.emptied.push(is_emptied);
    }

    fn share(&mut self, claim: Claim, amount: u64) {
        self.explained.looked_at(1);
        let n = self.intents.rush.and_then(|rush| rush.request(claim, self.intents.accounts));
        let n = n.and_then(|n| usize::try_from(n).ok());
        let Some(found) = n.and_then(|n| self.found.get_mut(n)) else {
            self.explained.broken(|| format!("{claim:?} has {amount}"));
            return;
        };
        self.single.looked_at(1);
        if *found != 0 {
            self.single.broken(|| format!("{claim:?} has {found} and {amount}"));
        }
        *found = amount;
    }

    /// Runs the final comparison, after all envelopes are recorded.
    pub(crate) fn report(self, verdict: &mut Verdict) {
        let mut present = Check::of("every acknowledged share is in the ledger");
        let mut as_told = Check::of("every share has the acknowledged amount");
        let mut refused = Check::of("no refused claim has a share");
        let mut late = Check::of("no claim was rejected while shares were left");
        for ((n, told), found) in (0_u64..).zip(self.told).zip(&self.found) {
            match self.kept.ending(n) {
                Ending::Posted(_) => {
                    present.looked_at(1);
                    as_told.looked_at(1);
                    if *found == 0 {
                        present.broken(|| format!("claim {n} returned {told}, but has no share"));
                    } else if *found != u64::from(*told) {
                        as_told.broken(|| format!("claim {n} returned {told}, but has {found}"));
                    }
                }
                Ending::Rejected(_) | Ending::NotDone(_) => {
                    refused.looked_at(1);
                    if *found != 0 {
                        refused.broken(|| format!("claim {n} was refused, but has {found}"));
                    }
                }
                Ending::Unknown => {}
            }
            if matches!(self.kept.ending(n), Ending::Rejected(_)) {
                late.looked_at(1);
                if !self.is_emptied(n) {
                    late.broken(|| format!("claim {n} was refused"));
                }
            }
        }
        verdict.add(self.whole, |verdict| &mut verdict.broken_books);
        verdict.add(self.bounded, |verdict| &mut verdict.broken_books);
        verdict.add(self.single, |verdict| &mut verdict.doubled);
        verdict.add(self.explained, |verdict| &mut verdict.unexplained);
        verdict.add(present, |verdict| &mut verdict.lost);
        verdict.add(as_told, |verdict| &mut verdict.wrong);
        verdict.add(refused, |verdict| &mut verdict.refused_applied);
        verdict.add(late, |verdict| &mut verdict.wrong);
    }

    fn is_emptied(&self, n: u64) -> bool {
        let claim = self.intents.rush.map(|rush| rush.claim(n, self.intents.accounts));
        let at = claim.and_then(|claim| usize::try_from(claim.envelope).ok());
        at.and_then(|at| self.emptied.get(at)).copied().unwrap_or(false)
    }
}

fn move_money(balances: &mut Balances, debit: u32, credit: u32, amount: u64) {
    balances.moved(&Line { account: debit, counter: credit, amount, is_debit: true });
    balances.moved(&Line { account: credit, counter: debit, amount, is_debit: false });
}

#[cfg(test)]
mod tests;
