//! Checks idempotency on a sample of finished requests. A repeated request must get the same
//! outcome. A repeated envelope claim under a new key must return the existing share.
//!
//! This runs before the ledger is read back, so that a duplicate effect would be found there too.

use std::time::Instant;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream;
use prost::Message;
use wire::convert::envelope_name;
use wire::proto::v1;

use super::accounts::BATCH_PATH;
use super::answers::{AttemptResult, BatchAnswer};
use super::codes::Codes;
use super::grpc::{MethodHead, encoded};
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::{LIVENESS, Load};
use super::marketplace;
use super::template::{CURRENCY, Transfer};
use crate::verify::{Check, Ending};

/// Enough samples to detect a fault that affects one request in a few hundred.
const SAMPLES_MAX: u64 = 1_000;

const BATCH: usize = 100;

const CONCURRENT: usize = 4;

pub(super) struct Replays {
    /// Every outcome equals the first one.
    pub(super) same: Check,
    /// Every repeated request got an outcome.
    pub(super) answered: Check,
}

/// Repeats a sample of requests under their original keys.
pub(super) async fn ask(lane: &Lane, load: &Load) -> anyhow::Result<Replays> {
    let same = Check::of("a repeated request gets the same outcome");
    let path = if load.intents.is_marketplace { marketplace::PATH } else { BATCH_PATH };
    Asker { lane, method: lane.method(path)?, load, under: Under::SameKey }.ask_all(same).await
}

/// Repeats a sample of claims under new keys.
pub(super) async fn claim_again(lane: &Lane, load: &Load) -> anyhow::Result<Replays> {
    let same = Check::of("a repeated envelope claim returns the same share");
    Asker { lane, method: lane.method(BATCH_PATH)?, load, under: Under::NewKey }.ask_all(same).await
}

/// Requests with a final outcome, spread evenly over the run.
fn samples(load: &Load) -> Vec<(u64, Ending)> {
    let step = load.count().div_ceil(SAMPLES_MAX).max(1);
    let step = usize::try_from(step).unwrap_or(usize::MAX);
    let told = (0_u64..).zip(load.told()).step_by(step);
    let endings = told.map(|(n, bits)| (n, Ending::from_u64(*bits)));
    endings
        .filter(|(_, ending)| matches!(ending, Ending::Posted(_) | Ending::Rejected(_)))
        .collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Under {
    /// The original key, so the response must be marked as replayed.
    SameKey,
    NewKey,
}

/// A request's outcome, and the envelope share that it returned.
type Told = (Ending, u16);

fn is_same((told, got): Told, heard: &AttemptResult, codes: &Codes, under: Under) -> bool {
    let is_repeated = under == Under::SameKey;
    match (told, heard) {
        (Ending::Posted(before), AttemptResult::Posted { transfer, replayed, share }) => {
            let is_named_alike = before == *transfer || !is_repeated;
            is_named_alike && *replayed == is_repeated && got == *share
        }
        (Ending::Rejected(before), AttemptResult::Rejected { code, replayed }) => {
            // A claim that came too late is rejected afresh each time, not replayed.
            let is_late = code.starts_with("ENVELOPE_");
            codes.text(before) == code && (*replayed == is_repeated || is_late)
        }
        (
            Ending::Posted(_) | Ending::Rejected(_) | Ending::NotDone(_) | Ending::Unknown,
            AttemptResult::Posted { .. }
            | AttemptResult::Rejected { .. }
            | AttemptResult::Failed { .. },
        ) => false,
    }
}

struct Asker<'a> {
    lane: &'a Lane,
    method: MethodHead,
    load: &'a Load,
    under: Under,
}

type Answer = (u64, Ending, Option<AttemptResult>);

impl Asker<'_> {
    /// Repeats the sample, and compares the outcomes.
    async fn ask_all(&self, same: Check) -> anyhow::Result<Replays> {
        let answered = Check::of("every repeated request gets an outcome");
        let mut replays = Replays { same, answered };
        let samples = samples(self.load);
        let batches = samples.chunks(BATCH).map(|batch| self.ask(batch));
        let mut asking = stream::iter(batches).buffer_unordered(CONCURRENT);
        while let Some(heard) = asking.next().await {
            for (n, told, heard) in heard {
                replays.answered.looked_at(1);
                let Some(heard) = heard else {
                    replays.answered.broken(|| format!("request {n}"));
                    continue;
                };
                replays.same.looked_at(1);
                let told = (told, self.load.envelopes.share(n));
                if !is_same(told, &heard, &self.load.codes, self.under) {
                    let broken = || format!("request {n} first got {told:?}, and now {heard:?}");
                    replays.same.broken(broken);
                }
            }
        }
        Ok(replays)
    }

    /// Retries these requests until all have an outcome or the timeout expires.
    async fn ask(&self, batch: &[(u64, Ending)]) -> Vec<Answer> {
        let began = Instant::now();
        let mut answers = Vec::new();
        let mut open = batch.to_vec();
        while !open.is_empty() && began.elapsed() < LIVENESS {
            let Some(heard) = self.attempt(&open).await else {
                tokio::time::sleep(RECONNECT_AFTER).await;
                continue;
            };
            let mut again = Vec::new();
            for ((n, told), heard) in open.into_iter().zip(heard) {
                match heard {
                    AttemptResult::Failed { .. } => again.push((n, told)),
                    AttemptResult::Posted { .. } | AttemptResult::Rejected { .. } => {
                        answers.push((n, told, Some(heard)));
                    }
                }
            }
            open = again;
        }
        answers.extend(open.into_iter().map(|(n, told)| (n, told, None)));
        answers
    }

    async fn attempt(&self, open: &[(u64, Ending)]) -> Option<Vec<AttemptResult>> {
        // A batch cannot carry transactions.
        if self.load.intents.is_marketplace {
            let calls = open.iter().map(|(n, _)| async {
                let transfer = self.load.transfer(*n);
                marketplace::buy(self.lane, &self.method, self.load.intents, &transfer).await
            });
            return Some(join_all(calls).await);
        }
        let requests = open.iter().map(|(n, _)| self.request(*n)).collect();
        let batch = encoded(&v1::SubmitBatchRequest { requests, reads: Vec::new() });
        let answer = self.lane.call(&self.method, batch).await.ok()?;
        let answer = BatchAnswer::decode(answer).ok()?;
        let heard = answer.outcomes.into_iter().map(AttemptResult::from).collect::<Vec<_>>();
        (heard.len() == open.len()).then_some(heard)
    }

    fn request(&self, n: u64) -> v1::Request {
        let Some(claim) = self.load.claim(n) else { return transfer(&self.load.transfer(n)) };
        let idempotency_key = match self.under {
            Under::SameKey => String::from_utf8_lossy(&claim.key).into_owned(),
            Under::NewKey => format!("again {n}"),
        };
        let claim = v1::ClaimEnvelopeRequest {
            idempotency_key,
            name: envelope_name(claim.envelope),
            receiver_account: claim.receiver.to_string(),
        };
        v1::Request { command: Some(v1::request::Command::ClaimEnvelope(claim)) }
    }
}

fn transfer(transfer: &Transfer) -> v1::Request {
    let Transfer { key, debit, credit, amount } = transfer;
    let units_minor = i64::try_from(*amount).expect("below 10^15");
    let transfer = v1::TransferRequest {
        idempotency_key: String::from_utf8_lossy(key).into_owned(),
        debit_account: debit.to_string(),
        credit_account: credit.to_string(),
        amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor }),
        ..Default::default()
    };
    v1::Request { command: Some(v1::request::Command::Transfer(transfer)) }
}
