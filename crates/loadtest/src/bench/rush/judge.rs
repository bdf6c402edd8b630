//! Verifies an envelope run by reading every envelope and every balance through the public API.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use futures::StreamExt;
use futures::stream;
use wire::convert::{EnvelopeId, envelope_name};
use wire::proto::v1;

use super::{Envelopes, Rush};
use crate::bench::events::Expected;
use crate::bench::intents::{Intents, OPENING};
use crate::bench::reads::BATCH_READS_MAX;
use crate::bench::statements::{self, CONCURRENT, LedgerAccess, Reader};
use crate::bench::trial;
use crate::verify::{Balances, Check, Envelope, Kept, RushRecord, Shares, Verdict};

/// Batches of envelopes that are read at once.
const BATCHES: usize = 8;

pub(in crate::bench) struct Judge<'a> {
    pub(in crate::bench) whose: LedgerAccess<'a>,
    /// The outcomes that the claims returned.
    pub(in crate::bench) kept: &'a Kept,
    pub(in crate::bench) envelopes: &'a Envelopes,
}

/// Reads the ledger, and adds the findings to the verdict. Anything unreadable counts as undecided.
pub(in crate::bench) async fn check(
    Judge { whose, kept, envelopes }: Judge<'_>,
    verdict: &mut Verdict,
) -> anyhow::Result<RushRecord> {
    let mut record = RushRecord::default();
    let intents = kept.intents();
    let openings = vec![i64::try_from(OPENING)?; usize::try_from(intents.accounts)?];
    let mut balances = Shares::balances(openings, envelopes.sent.len());
    let mut shares = Shares::new(kept, envelopes.shares());

    let mut readable = Check::of("every envelope could be read");
    let batches = stream::iter(envelopes.sent.chunks(BATCH_READS_MAX));
    let found = batches.map(|ids| read_batch(whose.reader, ids)).buffered(BATCHES);
    let mut reading = found.flat_map(stream::iter).zip(stream::iter(0..));
    while let Some((found, number)) = reading.next().await {
        let envelope = found.and_then(|found| recorded(intents, number, found));
        readable.looked_at(1);
        // An unreadable envelope is treated as unclaimed, which its receivers' balances then
        // contradict.
        let envelope = envelope.unwrap_or_else(|why| {
            readable.broken(|| format!("{why:#}"));
            Envelope::default()
        });
        shares.envelope(&envelope, &mut balances);
        record.envelopes.push(envelope);
    }
    verdict.add(readable, |verdict| &mut verdict.undecided);
    verdict.add(envelopes.views().clone(), |verdict| &mut verdict.broken_books);
    if intents.rush.is_some_and(|rush| rush.festival.is_some()) {
        verdict.add(envelopes.refused.clone(), |verdict| &mut verdict.wrong);
    }
    shares.report(verdict);

    let totals = read_accounts(whose.reader, intents, &mut balances, &mut record).await;
    let unread = balances.unread();
    balances.report(verdict);
    if let (0, Some(before)) = (unread, whose.before) {
        trial::balance(whose.reader, before, &totals, verdict).await;
    }
    Ok(record)
}

/// The events that the record implies.
pub(in crate::bench) fn reported(
    intents: Intents,
    rush: Rush,
    envelopes: &Envelopes,
    record: &RushRecord,
) -> Expected {
    let events = record
        .envelopes
        .iter()
        .map(|envelope| envelope.shares.len().saturating_mul(2).saturating_add(4));
    let mut expected = Expected::among(intents, events.sum());
    for ((number, id), envelope) in (0..).zip(&envelopes.sent).zip(&record.envelopes) {
        let (sender, name) = (rush.sender(number, intents.accounts), envelope_name(*id));
        expected.once(sender, &name, "envelope.created");
        expected.once(sender, &name, "envelope.paid");
        for (receiver, _) in &envelope.shares {
            expected.once(*receiver, &name, "envelope.opened");
        }
        if envelope.remaining == 0 {
            expected.once(sender, &name, "envelope.emptied");
        }
    }
    expected
}

/// What the batch does not answer is read again alone.
async fn read_batch(reader: &Reader, ids: &[EnvelopeId]) -> Vec<anyhow::Result<v1::Envelope>> {
    let mut found = reader.envelopes(ids).await.unwrap_or_default();
    found.resize(ids.len(), None);
    let reading = ids.iter().zip(found).map(|(id, found)| async move {
        match found {
            Some(envelope) => Ok(envelope),
            None => Box::pin(reader.envelope(*id)).await?.context("a sent envelope is missing"),
        }
    });
    stream::iter(reading).buffered(CONCURRENT / BATCHES).collect().await
}

fn recorded(intents: Intents, number: u32, found: v1::Envelope) -> anyhow::Result<Envelope> {
    let greeting = intents.rush.map_or("", |rush| rush.greeting(number));
    ensure!(found.greeting == greeting, "{} has the greeting {:?}", found.name, found.greeting);
    let minor = |money: Option<v1::Money>| -> anyhow::Result<u64> {
        Ok(u64::try_from(money.map_or(0, |money| money.units_minor))?)
    };
    let shares = found.shares.into_iter().map(|share| {
        let id = share.account.strip_prefix("accounts/").unwrap_or(&share.account).parse()?;
        let receiver = intents.number(id).context("an account from outside the run has a share")?;
        anyhow::Ok((receiver, minor(share.amount)?))
    });
    Ok(Envelope {
        shares: shares.collect::<anyhow::Result<_>>()?,
        remaining: minor(found.remaining)?,
    })
}

/// Reads all balances, and returns their total for each shard.
async fn read_accounts(
    reader: &Reader,
    intents: Intents,
    balances: &mut Balances,
    record: &mut RushRecord,
) -> BTreeMap<u16, i128> {
    let expected: Vec<i64> = (0..intents.accounts).filter_map(|n| balances.expected(n)).collect();
    let found = statements::balances(reader, intents, &expected).await;
    let mut totals: BTreeMap<u16, i128> = BTreeMap::new();
    for (account, balance) in (0..).zip(found) {
        let Some(balance) = balance else { continue };
        balances.stands(account, i128::from(balance));
        record.balances.push((account, balance));
        let total = totals.entry(intents.shard(account)).or_default();
        *total = total.saturating_add(i128::from(balance));
    }
    totals
}
