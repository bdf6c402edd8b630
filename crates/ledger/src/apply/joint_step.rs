//! The step in which the shards of a group apply one log entry's requests together, from feature level 3 on.
//!
//! Each shard begins a step of its own. The requests then run in the order of the entry, each on its shard and at its position in the
//! entry. No other request has that position, so the payee's shard can use it for a [direct payment](super::direct).

use crate::apply::{PREFETCHED, PREFETCHED_MIN};
use crate::collections::index::Place;
use crate::collections::prefetch::prefetch;
use crate::directory::LevelUnknown;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::groups::GroupId;
use crate::model::id::{AccountId, Time};
use crate::model::slots::Slot;
use crate::protocol::batch::{Batch, BatchError, Command, Request};
use crate::protocol::outcome::{Decided, Said};
use crate::transactions::direct::{self, Neighbours};

/// A log entry, split among the shards of a group. A shard's *place* is its index in the group. The
/// buffers are reused across entries.
#[derive(Debug)]
pub struct GroupEntry {
    group: GroupId,
    parts: Vec<Part>,
    /// One for each request, in the order of the entry.
    routes: Vec<Route>,
}

#[derive(Debug)]
struct Part {
    batch: Batch,
    /// The shard's accounts that other shards may pay directly or name in a transaction.
    payees: Vec<Place>,
}

#[derive(Clone, Copy, Debug)]
struct Route {
    own: usize,
    payee: Option<usize>,
    /// Whether it is a transaction with legs on other shards, all of them in this group.
    is_transaction: bool,
}

#[derive(Debug)]
pub struct Participant<'a> {
    ledger: &'a mut Ledger,
    fetched: &'a Fetched,
    /// How many of its requests and payees have been processed.
    requests: usize,
    payees: usize,
}

impl<'a> Participant<'a> {
    /// A ledger with the records that its [batch](GroupEntry::batch) needs.
    pub const fn new(ledger: &'a mut Ledger, fetched: &'a Fetched) -> Self {
        Self { ledger, fetched, requests: 0, payees: 0 }
    }

    /// Takes the shard's next request, and prefetches what later ones need.
    #[inline]
    fn next_request<'b>(&mut self, part: &'b Part, ahead: usize) -> (&'b Request, u128) {
        let requests = part.batch.requests();
        if let Some(next) = upcoming(requests, self.requests, ahead) {
            self.ledger.prefetch(next.iter());
        }
        prefetch(requests.as_ptr().wrapping_add(self.requests).wrapping_add(ahead));
        let request = part.batch.item(self.requests).expect("each route has its request");
        self.requests = self.requests.saturating_add(1);
        request
    }

    /// Advances past the shard's next payee, and prefetches later ones.
    #[inline]
    fn next_payee(&mut self, part: &Part, ahead: usize) {
        if let Some(next) = upcoming(&part.payees, self.payees, ahead) {
            self.ledger.accounts.prefetch(next);
        }
        self.payees = self.payees.saturating_add(1);
    }
}

const TAKES_PART: &str = "every shard with work takes part";

impl GroupEntry {
    #[must_use]
    pub fn new(group: GroupId) -> Self {
        let part = |_| Part { batch: Batch::empty(Time(0)), payees: Vec::new() };
        Self { group, parts: group.shards().map(part).collect(), routes: Vec::new() }
    }

    /// Reads the next entry. `any` is one of the group's ledgers, and supplies the products and the
    /// number of shards. A request that names no shard of the group, such as an operator's audit
    /// record, goes to the first.
    pub fn read(&mut self, bytes: &[u8], any: &Ledger) -> Result<(), BatchError> {
        let Self { group, parts, routes } = self;
        let place_of = |id: u128| {
            let shard = any.books.shards.shard(Slot::of(id));
            group.has(shard).then(|| usize::from(shard.wrapping_sub(group.first())))
        };
        let (at, count, records) = Batch::decode_head(bytes)?;
        routes.clear();
        for part in parts.iter_mut() {
            part.batch.reset(at);
            part.payees.clear();
        }
        Batch::decode_records(records, count, |request, fingerprint| {
            let own = place_of(request.command.subject()).unwrap_or(0);
            let mut route = Route { own, payee: None, is_transaction: false };
            if parts.len() > 1
                && let Some(payee) = any.direct_payee(&request.command)
            {
                route.payee = place_of(payee.to_u128()).filter(|place| *place != route.own);
                if let Some(part) = route.payee.and_then(|place| parts.get_mut(place)) {
                    part.payees.push(Place::of(&payee));
                }
            } else if parts.len() > 1
                && named_accounts(&request.command).all(|it| place_of(it.to_u128()).is_some())
            {
                for account in named_accounts(&request.command) {
                    let place = place_of(account.to_u128()).filter(|place| *place != own);
                    if let Some(part) = place.and_then(|place| parts.get_mut(place)) {
                        part.payees.push(Place::of(&account));
                        route.is_transaction = true;
                    }
                }
            }
            parts
                .get_mut(route.own)
                .expect("a place in the group")
                .batch
                .push(request, fingerprint);
            routes.push(route);
        })
    }

    #[must_use]
    pub const fn requests(&self) -> usize {
        self.routes.len()
    }

    /// A shard's own requests.
    #[must_use]
    pub fn batch(&self, place: usize) -> &Batch {
        &self.part(place).batch
    }

    /// How many requests run on a shard or may pay it. A shard with any must take part.
    #[must_use]
    pub fn work(&self, place: usize) -> usize {
        let Part { batch, payees } = self.part(place);
        batch.requests().len().saturating_add(payees.len())
    }

    fn part(&self, place: usize) -> &Part {
        self.parts.get(place).expect("a place in the group")
    }

    /// Applies the entry as the next step of each participant. Returns the answers in the order of the entry, and the rest of each
    /// participant's result.
    ///
    /// # Errors
    /// As [`Ledger::try_apply`].
    ///
    /// # Panics
    /// As [`Ledger::try_apply`], and when a shard with [work](Self::work) does not take part.
    pub fn apply(
        &self,
        shards: &mut [Option<Participant<'_>>],
    ) -> Result<(Vec<Said>, Vec<Decided>), LevelUnknown> {
        let mut open = Vec::with_capacity(shards.len());
        for (place, shard) in shards.iter_mut().enumerate() {
            let Some(Participant { ledger, fetched, .. }) = shard else { continue };
            open.push(ledger.begin_step(
                ledger.index.saturating_add(1),
                self.batch(place),
                fetched,
            )?);
        }
        let mut answers = Vec::with_capacity(self.routes.len());
        for (route, position) in self.routes.iter().zip(0..) {
            answers.push(self.apply_request(position, *route, shards)?);
        }
        let ended = shards
            .iter_mut()
            .flatten()
            .zip(open)
            .map(|(shard, step)| shard.ledger.end_step(step, self.routes.len(), shard.fetched));
        Ok((answers, ended.collect()))
    }

    #[inline]
    fn apply_request(
        &self,
        position: u16,
        route: Route,
        shards: &mut [Option<Participant<'_>>],
    ) -> Result<Said, LevelUnknown> {
        // The shards share the CPU caches, so each prefetches less.
        let ahead = if self.parts.len() > 1 { PREFETCHED / 16 } else { PREFETCHED };
        let (own, neighbour) = match route.payee {
            None if route.is_transaction => {
                return Ok(self.apply_transaction(position, route.own, shards, ahead));
            }
            None => (shards.get_mut(route.own).expect(TAKES_PART), None),
            Some(place) => {
                let [own, payee] = shards.get_disjoint_mut([route.own, place]).expect(TAKES_PART);
                let payee = payee.as_mut().expect(TAKES_PART);
                payee.next_payee(self.part(place), ahead);
                (own, Some(&mut *payee.ledger))
            }
        };
        let own = own.as_mut().expect(TAKES_PART);
        let (request, fingerprint) = own.next_request(self.part(route.own), ahead);
        let neighbour = neighbour.filter(|other| own.ledger.is_settled_with(other));
        let said = own.ledger.apply_once(position, request, fingerprint, own.fetched, neighbour);
        own.ledger.unknown_level.map_or(Ok(said), Err)
    }

    /// Applies a transaction [directly](direct), unless a message is in flight between its shards.
    #[inline(never)]
    fn apply_transaction(
        &self,
        position: u16,
        place: usize,
        shards: &mut [Option<Participant<'_>>],
        ahead: usize,
    ) -> Said {
        let own = shards.get_mut(place).and_then(Option::as_mut).expect(TAKES_PART);
        let (request, fingerprint) = own.next_request(self.part(place), ahead);
        let (books, fetched) = (own.ledger.books, own.fetched);
        let coordinator = books.shard;
        for account in named_accounts(&request.command) {
            let shard = books.shards.shard(account.slot());
            if shard != coordinator {
                let place = usize::from(shard.wrapping_sub(self.group.first()));
                let other = shards.get_mut(place).and_then(Option::as_mut).expect(TAKES_PART);
                other.next_payee(self.part(place), ahead);
            }
        }
        let mut group = Group { first: self.group.first(), shards };
        let own = group.get(coordinator);
        let peers = named_accounts(&request.command).map(|account| own.shard_of(&account));
        if peers.filter(|it| *it != coordinator).all(|it| own.is_settled_with(group.get(it))) {
            direct::apply(&mut group, coordinator, position, request, fingerprint, fetched)
        } else {
            group.ledger(coordinator).apply_once(position, request, fingerprint, fetched, None)
        }
    }
}

/// The participants of a joint step, by their shards' numbers.
struct Group<'a, 'b> {
    first: u16,
    shards: &'a mut [Option<Participant<'b>>],
}

impl Group<'_, '_> {
    fn get(&self, shard: u16) -> &Ledger {
        let place = usize::from(shard.wrapping_sub(self.first));
        self.shards.get(place).and_then(Option::as_ref).expect(TAKES_PART).ledger
    }
}

impl Neighbours for Group<'_, '_> {
    fn ledger(&mut self, shard: u16) -> &mut Ledger {
        let place = usize::from(shard.wrapping_sub(self.first));
        self.shards.get_mut(place).and_then(Option::as_mut).expect(TAKES_PART).ledger
    }
}

/// The accounts in the legs of a transaction's request. Other commands have none.
fn named_accounts(command: &Command) -> impl Iterator<Item = AccountId> {
    let legs =
        if let Command::Transaction { action, .. } = command.bare() { action.legs() } else { &[] };
    legs.iter().flat_map(|leg| [leg.debit, leg.credit])
}

/// The next items to prefetch, once those before them are done. `ahead` is a power of two.
fn upcoming<T>(items: &[T], done: usize, ahead: usize) -> Option<&[T]> {
    let rest = items
        .get(done..)
        .filter(|rest| done & ahead.wrapping_sub(1) == 0 && rest.len() >= PREFETCHED_MIN)?;
    rest.chunks(ahead).next()
}
