//! The last step of `spring-festival`: checks that an envelope with unclaimed shares expires, and
//! that the remainder returns to its sender.
//!
//! The cluster runs on the real clock, and the run's envelopes keep their 24 hours so that they
//! outlast their claims on any machine. So after the verification, some accounts each send one more
//! envelope that is open for seconds. The next account claims one share, and the sender tries to
//! claim another after the expiry.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail, ensure};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use wire::convert::{EnvelopeId, envelope_name};
use wire::proto::v1;
use wire::status::DecodedStatus;

use super::Payers;
use super::send::{self, made};
use crate::bench::demand::ask;
use crate::bench::events::Expected;
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::MethodHead;
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::load::LIVENESS;
use crate::bench::statements::{Reader, balances};
use crate::bench::template::CURRENCY;
use crate::verify::{Check, RushRecord, Verdict};

const CLAIM_PATH: &str = "/paycore.v1.Envelopes/ClaimEnvelope";

/// Maximum envelopes: one default frame of the envelope workloads.
const ENVELOPES: usize = 64;

/// Each envelope's shares, and its total in minor units.
const SHARES: u32 = 10;
const TOTAL: i64 = 8_888;

/// Each envelope's lifetime. If the claim takes longer, it is rejected and the whole amount is
/// refunded.
const OPEN_S: i64 = 2;

/// The polling interval for an open envelope.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// The totals of the expired envelopes. Amounts are in minor units.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(in crate::bench) struct Expiry {
    pub(in crate::bench) envelopes: u64,
    /// Claimed before the expiry.
    pub(in crate::bench) claimed: i64,
    pub(in crate::bench) refunded: i64,
}

/// The observed results of one envelope.
#[derive(Debug)]
struct Life {
    sender: u32,
    receiver: u32,
    /// The share that the receiver's claim returned.
    share: i64,
    /// The remainder at the expiry.
    rest: i64,
    /// The share that a claim after the expiry returned.
    late: i64,
}

struct EnvelopeApi<'a> {
    lane: Rc<Lane>,
    send: MethodHead,
    claim: MethodHead,
    reader: &'a Reader,
    payers: Option<&'a Payers>,
    intents: Intents,
}

/// Lets envelopes expire. Adds the findings to the verdict, and the expected events to `events`. It
/// is skipped if the verdict is already violated or undecided, because the expected balances are
/// then unknown.
pub(in crate::bench) async fn expire(
    (gate, reader, payers): (&GatewayAddress, &Reader, Option<&Payers>),
    intents: Intents,
    record: &RushRecord,
    events: &mut Expected,
    verdict: &mut Verdict,
) -> anyhow::Result<Option<Expiry>> {
    if verdict.is_violated() || verdict.undecided > 0 {
        return Ok(None);
    }
    let lane = Lane::to(gate);
    let (send, claim) = (lane.method(send::PATH)?, lane.method(CLAIM_PATH)?);
    let api = EnvelopeApi { lane, send, claim, reader, payers, intents };
    let before: Vec<i64> = record.balances.iter().take(ENVELOPES).map(|(_, has)| *has).collect();
    let people = 0..u32::try_from(before.len())?;
    let pairs = people.clone().zip(people.cycle().skip(1));
    let ended = join_all(pairs.map(|(sender, receiver)| api.life(sender, receiver))).await;

    let mut followed = Check::of("every expiring envelope could be tracked until it expired");
    let mut lives = Vec::new();
    for life in ended {
        followed.looked_at(1);
        match life {
            Ok((envelope, life)) => {
                reported(&envelope_name(envelope), &life, events);
                lives.push(life);
            }
            Err(why) => followed.broken(|| format!("{why:#}")),
        }
    }
    verdict.add(closed(&lives), |verdict| &mut verdict.wrong);
    if followed.violations == 0 {
        let expected = expected(before, &lives);
        let found = balances(reader, intents, &expected).await;
        verdict.add(refunded(&expected, &found, &mut followed), |verdict| &mut verdict.lost);
    }
    verdict.add(followed, |verdict| &mut verdict.undecided);
    Ok(Some(Expiry {
        envelopes: u64::try_from(lives.len())?,
        claimed: lives.iter().map(|life| life.share).sum(),
        refunded: lives.iter().map(|life| life.rest).sum(),
    }))
}

fn reported(envelope: &str, life: &Life, events: &mut Expected) {
    events.once(life.sender, envelope, "envelope.created");
    events.once(life.sender, envelope, "envelope.paid");
    events.once(life.sender, envelope, "envelope.expired");
    if life.share > 0 {
        events.once(life.receiver, envelope, "envelope.opened");
    }
}

fn closed(lives: &[Life]) -> Check {
    let mut closed =
        Check::of("an expired envelope keeps the unclaimed amount and pays no more shares");
    for life in lives {
        closed.looked_at(1);
        if life.share.checked_add(life.rest) != Some(TOTAL) || life.late != 0 {
            closed.broken(|| format!("of {TOTAL}: {life:?}"));
        }
    }
    closed
}

/// The expected balances after the refunds. Only the claimed shares have changed hands.
fn expected(mut has: Vec<i64>, lives: &[Life]) -> Vec<i64> {
    for life in lives {
        for (account, change) in
            [(life.sender, life.share.saturating_neg()), (life.receiver, life.share)]
        {
            if let Some(balance) = usize::try_from(account).ok().and_then(|at| has.get_mut(at)) {
                *balance = balance.saturating_add(change);
            }
        }
    }
    has
}

/// An account that could not be read counts against `followed`.
fn refunded(expected: &[i64], found: &[Option<i64>], followed: &mut Check) -> Check {
    let mut back = Check::of("every expired envelope's remainder returned to its sender");
    for (account, (expected, found)) in expected.iter().zip(found).enumerate() {
        let Some(found) = found else {
            followed.broken(|| format!("account {account} cannot be read"));
            continue;
        };
        back.looked_at(1);
        if found != expected {
            back.broken(|| format!("account {account} has {found}, expected {expected}"));
        }
    }
    back
}

impl EnvelopeApi<'_> {
    async fn life(&self, sender: u32, receiver: u32) -> anyhow::Result<(EnvelopeId, Life)> {
        let envelope = self.send(sender).await?;
        let share = self.claim(envelope, receiver).await?;
        let rest = self.rest(envelope).await?;
        let late = self.claim(envelope, sender).await?;
        Ok((envelope, Life { sender, receiver, share, rest, late }))
    }

    async fn send(&self, sender: u32) -> anyhow::Result<EnvelopeId> {
        let request = v1::CreateEnvelopeRequest {
            idempotency_key: "the last envelope".to_owned(),
            sender_account: self.intents.account(sender).to_string(),
            amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor: TOTAL }),
            share_count: SHARES,
            split: v1::EnvelopeSplit::Lucky.into(),
            ttl: Some(prost_types::Duration { seconds: OPEN_S, nanos: 0 }),
            ..v1::CreateEnvelopeRequest::default()
        };
        if let Some(payers) = self.payers {
            return Box::pin(payers.send_signed(sender, &request)).await;
        }
        let answer = ask(&self.lane, &self.send, &request).await?;
        let sent: v1::Posted =
            answer.map_err(|status| anyhow!("account {sender} cannot send: {status}"))?;
        made(&sent.resource)
    }

    /// Claims a share. Returns 0 if the envelope has expired.
    async fn claim(&self, envelope: EnvelopeId, receiver: u32) -> anyhow::Result<i64> {
        let request = v1::ClaimEnvelopeRequest {
            idempotency_key: format!("claim of {receiver}"),
            name: envelope_name(envelope),
            receiver_account: self.intents.account(receiver).to_string(),
        };
        let status = match ask::<v1::Posted>(&self.lane, &self.claim, &request).await? {
            Ok(posted) => return Ok(posted.share_minor),
            Err(status) => status,
        };
        if matches!(DecodedStatus::read(&status), DecodedStatus::Coded { entry, .. } if entry.code == "ENVELOPE_EXPIRED")
        {
            return Ok(0);
        }
        bail!("account {receiver} cannot claim {envelope}: {status}")
    }

    /// Waits for the expiry, and returns the remainder.
    async fn rest(&self, envelope: EnvelopeId) -> anyhow::Result<i64> {
        let began = Instant::now();
        loop {
            let found = self.reader.envelope(envelope).await?;
            let found = found.context("a sent envelope is missing")?;
            if found.state() == v1::EnvelopeState::Expired {
                return Ok(found.remaining.map_or(0, |money| money.units_minor));
            }
            ensure!(began.elapsed() < LIVENESS, "{envelope} does not expire");
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_refunds_and_late_shares_are_found() {
        let life = |share, rest, late| Life { sender: 0, receiver: 1, share, rest, late };
        assert_eq!(closed(&[life(88, 8_800, 0), life(0, TOTAL, 0)]).violations, 0);
        assert_eq!(closed(&[life(88, TOTAL, 0), life(88, 8_800, 1)]).violations, 2);

        let must = expected(vec![10_000, 0], &[life(88, 8_800, 0)]);
        assert_eq!(must, [9_912, 88]);
        let mut followed = Check::default();
        assert_eq!(refunded(&must, &[Some(9_912), Some(88)], &mut followed).violations, 0);
        assert_eq!(refunded(&must, &[Some(1_112), None], &mut followed).violations, 1);
        assert_eq!(followed.violations, 1);
    }
}
