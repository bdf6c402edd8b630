//! Answers a [`TransferQuestion`].

mod export;
mod names;

use std::collections::BTreeMap;

use bytes::Bytes;
use consensus::{ReadError, Replica};
use ledger::batch::LEGS_MAX;
use ledger::{
    AccountId, BookedJournal, Child, ChildScan, ColdName, ColdValue, Direction, Ledger, Parent,
    ReturnedLeg, TransferId, codec,
};
use wire::Failure;
use wire::proto::cluster::ChildRows;
use wire::proto::cluster::read_reply::Answer;
use wire::transfers::{
    LegState, PayeeRecord, TRANSFERS_ASKED_MAX, TransferQuestion, TransferRecord, rows,
};

use super::failure;

pub(super) async fn answer(replica: &Replica, question: &[u8]) -> Result<Answer, Failure> {
    let question = codec::get_cold(question).map_err(|_| Failure::InvalidRecord)?;
    let rows: Vec<Bytes> = match question {
        TransferQuestion::Names(tenant, index, window) => {
            check_indexed(replica, 0)?;
            rows(&[names::read(replica, tenant, index, window).await.map_err(failure)?])
        }
        TransferQuestion::Records(names) if names.len() <= TRANSFERS_ASKED_MAX => {
            check_indexed(replica, names.iter().map(|id| id.index).fold(u64::MAX, u64::min))?;
            rows(&records(replica, &names).await.map_err(failure)?)
        }
        TransferQuestion::Payees(pairs) if pairs.len() <= TRANSFERS_ASKED_MAX => {
            rows(&payees(replica, &pairs).await.map_err(failure)?)
        }
        TransferQuestion::Export(tenant, after) => {
            check_indexed(replica, 0)?;
            Vec::from_iter(Box::pin(export::page(replica, tenant, after)).await?)
        }
        TransferQuestion::Records(_) | TransferQuestion::Payees(_) => {
            return Err(Failure::InvalidRecord);
        }
    };
    Ok(Answer::Transfers(ChildRows { rows }))
}

/// Fails unless every journal from a log index on can be found.
fn check_indexed(replica: &Replica, from: u64) -> Result<(), Failure> {
    replica.with_ledger(|ledger| {
        let is_old = ledger.backfill().is_some_and(|backfill| from <= backfill.index);
        if is_old && ledger.is_backfilling() { Err(Failure::ListsNotReady) } else { Ok(()) }
    })
}

async fn records(
    replica: &Replica,
    names: &[TransferId],
) -> Result<Vec<TransferRecord>, ReadError> {
    let mut journals = replica.journals_named(names).await?;
    // Arrivals and returns use the id of the transfer that they continue.
    journals.retain(|_, journal| journal.legs.iter().all(|leg| leg.part_of.is_none()));
    let reversals = reversals(replica, journals.keys().copied().collect()).await?;
    // Read the channels first, so that a leg that returns between the two reads is not shown as
    // posted.
    let mut records: Vec<TransferRecord> = replica.with_ledger(|ledger| {
        let record = |journal: BookedJournal| TransferRecord {
            states: channel_states(ledger, &journal),
            reversed_by: reversals.get(&journal.id).copied(),
            journal,
        };
        journals.into_values().map(record).collect()
    });
    let limit = u16::try_from(LEGS_MAX).unwrap_or(u16::MAX);
    let scan = |id| ChildScan::new(Parent::returns_of(id), Direction::OldestFirst, limit);
    let scans: Vec<_> = records.iter().map(|record| scan(record.journal.id)).collect();
    let marks = replica.children(&scans).await?;
    records.iter_mut().zip(&marks).for_each(|(record, marks)| mark_returned(record, marks));
    Ok(records)
}

fn channel_states(ledger: &Ledger, journal: &BookedJournal) -> Vec<LegState> {
    let states = journal.legs.iter().zip(0..=u8::MAX).map(|(leg, number)| {
        let peer = ledger.books().shards.shard(leg.party(&leg.credit).slot());
        if ledger.is_leg_pending(peer, journal.id, number) {
            LegState::Pending
        } else {
            LegState::Posted
        }
    });
    states.collect()
}

/// If several legs have the same payee and amount, a mark applies to the last one that is settled.
fn mark_returned(record: &mut TransferRecord, marks: &[Child]) {
    for mark in marks {
        let legs = record.journal.legs.iter().zip(&mut record.states);
        let mut settled = legs.rev().filter(|(_, state)| **state == LegState::Posted);
        if let Some((_, state)) = settled.find(|(leg, _)| ReturnedLeg::of(leg).is(mark)) {
            *state = LegState::Returned;
        }
    }
}

async fn payees(
    replica: &Replica,
    pairs: &[(TransferId, AccountId)],
) -> Result<Vec<PayeeRecord>, ReadError> {
    let names = pairs.iter().map(|(transfer, _)| *transfer).collect();
    let reversals = reversals(replica, names).await?;
    Ok(replica.with_ledger(|ledger| {
        let records = pairs.iter().map(|(transfer, payee)| PayeeRecord {
            owner: ledger.account(payee).map(|account| account.tenant),
            reversed_by: reversals.get(transfer).copied(),
        });
        records.collect()
    }))
}

async fn reversals(
    replica: &Replica,
    names: Vec<TransferId>,
) -> Result<BTreeMap<TransferId, TransferId>, ReadError> {
    let mut found: BTreeMap<_, _> = replica.with_ledger(|ledger| {
        names.iter().filter_map(|id| Some((*id, ledger.reversal(id)?))).collect()
    });
    let cold = names.into_iter().map(ColdName::Reversal).collect();
    for record in replica.look_up(cold).await? {
        if let (ColdName::Reversal(transfer), ColdValue::Reversal(by)) = record {
            found.insert(transfer, by);
        }
    }
    Ok(found)
}
