//! Reversals whose originals may be in the archive.
//!
//! Apply leaves such a reversal unexecuted. It waits here while its original is looked up, and is
//! then admitted again with the result attached. It is not in its account's actor meanwhile, so a
//! slow archive delays no other request. A replay never gets here, because apply answers it.

use std::collections::VecDeque;

use ledger::archive::OriginalLookup;
use ledger::batch::{get_record, put_record, records};
use ledger::{Operation, Request, Slot, Time};
use wire::{Failure, Reply};

use super::{Effect, LeaderState};
use crate::account::AccountActor;
use crate::frames::Waiter;
use crate::outgoing::GroupBooks;

/// More reversals than this that wait for a lookup get `OVERLOADED`.
const WAITING_MAX: usize = 8_192;

/// The lookups that a group runs at once.
const LOOKUPS_MAX: usize = 8;

#[derive(Debug)]
pub(crate) struct Reversal {
    pub(crate) shard: u16,
    pub(crate) request: Request,
    /// Its caller, and the callers of its duplicates.
    waiters: Vec<Waiter>,
}

#[derive(Debug, Default)]
pub(super) struct Reversals {
    waiting: VecDeque<Reversal>,
    lookups: usize,
}

impl<A: AccountActor> LeaderState<A> {
    /// Takes the reversal at a place among a run's records.
    #[cold]
    pub(super) fn await_original(&mut self, waiter: Waiter, run: &[u8], place: usize) {
        let request = records(run).nth(place).and_then(|it| get_record(it.ok()?, place).ok());
        let request = request.expect("the record was read when it was admitted");
        let key = request.scoped_key();
        if self.reversals.waiting.len() >= WAITING_MAX {
            return self.land(&key, waiter, Reply::Failure(Failure::Overloaded));
        }
        let waiters: Vec<_> = std::iter::once(waiter).chain(self.complete(&key, waiter)).collect();
        waiters.iter().for_each(|waiter| self.frames.defer(*waiter));
        let shard = self.shards.shard(Slot::of(key.subject));
        self.reversals.waiting.push_back(Reversal { shard, request, waiters });
    }

    /// The next reversal to look up. Report the result to [`Self::looked_up`].
    pub(crate) fn next_reversal(&mut self) -> Option<Reversal> {
        let Reversals { waiting, lookups } = &mut self.reversals;
        while *lookups < LOOKUPS_MAX {
            let next = waiting.pop_front()?;
            if next.waiters.iter().any(|waiter| self.frames.is_waiting(waiter.frame)) {
                *lookups = lookups.saturating_add(1);
                return Some(next);
            }
        }
        None
    }

    pub(crate) fn looked_up(
        &mut self,
        Reversal { shard, request, mut waiters }: Reversal,
        original: Result<OriginalLookup, Failure>,
        now: Time,
        books: &impl GroupBooks,
    ) -> Vec<Effect> {
        self.reversals.lookups = self.reversals.lookups.saturating_sub(1);
        let record = original.and_then(|original| {
            let (mut request, mut record) = (request.clone(), Vec::new());
            request.attach(|it| it.original = Some(Box::new(original)));
            put_record(&request, &mut record).map_err(|_| Failure::InvalidRecord)?;
            Ok(bytes::Bytes::from(record))
        });
        waiters.retain(|waiter| self.frames.is_waiting(waiter.frame));
        for waiter in waiters {
            match record.clone() {
                Ok(record) => {
                    let priority = self.frames.lane(waiter.frame).priority;
                    let admitted = books
                        .with_shard(shard, |it| self.admit(&request, shard, priority, now, it));
                    let ready = self.submit(waiter, request.scoped_key(), record, admitted);
                    self.queue(ready.into_iter().collect());
                }
                Err(failure) => self.reply(waiter, Some(Operation::Reverse), failure),
            }
        }
        self.take_effects()
    }
}
