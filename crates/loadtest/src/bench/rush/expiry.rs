//! The end of New Year's Eve: envelopes that are not emptied expire, and their rest goes back to their senders.
//!
//! Nobody can move a cluster's clock, and an envelope of the rush must outlast its claims however slow the machine is: those keep their 24
//! hours. So when the rush is judged, some of its people send one more each, which is open for seconds. The next of them claims one share,
//! and the sender comes for another when it is too late.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail, ensure};
use futures::future::join_all;
use serde::Serialize;
use wire::convert::{EnvelopeId, envelope_name};
use wire::proto::v1;
use wire::status::Said;

use super::send::{self, ask, made};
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

/// Envelopes at the most: as many as one connection carries at a time in a rush.
const ENVELOPES: usize = 64;

/// Shares of each, and what is in it, in minor units.
const SHARES: u32 = 10;
const TOTAL: i64 = 8_888;

/// Seconds for which each is open. A claim that takes longer is refused, and then everything goes back.
const OPEN_S: i64 = 2;

/// How often an envelope is looked at that is still open.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// What became of the envelopes that were left to expire. Money in minor units.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(in crate::bench) struct Expiry {
    /// How many.
    pub(in crate::bench) envelopes: u64,
    /// What was claimed of them in time.
    pub(in crate::bench) claimed: i64,
    /// What was left.
    pub(in crate::bench) refunded: i64,
}

/// One envelope, as those saw it who sent and claimed it.
#[derive(Debug)]
struct Life {
    sender: u32,
    receiver: u32,
    /// What the receiver was told to have got.
    share: i64,
    /// What was left when it was no longer open.
    rest: i64,
    /// What somebody got who came after that.
    late: i64,
}

/// Whom envelopes are sent to, claimed at, and read from.
struct EnvelopeApi<'a> {
    lane: Rc<Lane>,
    send: MethodHead,
    claim: MethodHead,
    reader: &'a Reader,
    intents: Intents,
}

/// Lets envelopes expire, and adds to the verdict what is wrong with that, and to the events what must be heard of it. Where something is
/// wrong or undecided already, nobody can say what accounts must have, and nothing is sent.
///
/// # Errors
/// When the gate's address is none.
pub(in crate::bench) async fn expire(
    (gate, reader): (&GatewayAddress, &Reader),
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
    let api = EnvelopeApi { lane, send, claim, reader, intents };
    let before: Vec<i64> = record.balances.iter().take(ENVELOPES).map(|(_, has)| *has).collect();
    let people = 0..u32::try_from(before.len())?;
    let pairs = people.clone().zip(people.cycle().skip(1));
    let ended = join_all(pairs.map(|(sender, receiver)| api.life(sender, receiver))).await;

    let mut followed =
        Check::of("every envelope that was left to expire could be followed to its end");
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
        Check::of("an expired envelope has left what nobody claimed, and gives nobody more");
    for life in lives {
        closed.looked_at(1);
        if life.share.checked_add(life.rest) != Some(TOTAL) || life.late != 0 {
            closed.broken(|| format!("of {TOTAL}: {life:?}"));
        }
    }
    closed
}

/// What everybody has when the rests are back: only the shares that were claimed have changed hands.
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

/// An account that could not be read was not followed.
fn refunded(expected: &[i64], found: &[Option<i64>], followed: &mut Check) -> Check {
    let mut back = Check::of("the rest of every expired envelope is back with its sender");
    for (account, (expected, found)) in expected.iter().zip(found).enumerate() {
        let Some(found) = found else {
            followed.broken(|| format!("account {account} cannot be read"));
            continue;
        };
        back.looked_at(1);
        if found != expected {
            back.broken(|| format!("account {account} has {found}, and not {expected}"));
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
        let answer = ask(&self.lane, &self.send, &request).await?;
        made(&answer.map_err(|status| anyhow!("account {sender} cannot send: {status}"))?)
    }

    /// What somebody gets: nothing, when it has expired.
    async fn claim(&self, envelope: EnvelopeId, receiver: u32) -> anyhow::Result<i64> {
        let request = v1::ClaimEnvelopeRequest {
            idempotency_key: format!("claim of {receiver}"),
            name: envelope_name(envelope),
            receiver_account: self.intents.account(receiver).to_string(),
        };
        let status = match ask(&self.lane, &self.claim, &request).await? {
            Ok(posted) => return Ok(posted.share_minor),
            Err(status) => status,
        };
        if matches!(Said::read(&status), Said::Coded { entry, .. } if entry.code == "ENVELOPE_EXPIRED")
        {
            return Ok(0);
        }
        bail!("account {receiver} cannot claim {envelope}: {status}")
    }

    /// What is left when it has expired.
    async fn rest(&self, envelope: EnvelopeId) -> anyhow::Result<i64> {
        let began = Instant::now();
        loop {
            let found = self.reader.envelope(envelope).await?;
            let found = found.context("an envelope that was sent is not there")?;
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
    fn a_rest_that_is_not_back_and_a_share_that_came_late_are_seen() {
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
