//! The step in which the shards of a group apply one log entry's requests together, from feature level 3 on.
//!
//! Each shard begins a step of its own. The requests then run in the order of the entry, each on its shard and at its position in the
//! entry. No other request has that position, so the payee's shard can use it for a [direct payment](super::direct).

use std::ops::Deref;

use crate::apply::lookahead::{Lookahead, Need, Needs};
use crate::apply::transaction::{self, Neighbours};
use crate::collections::index::Place;
use crate::collections::prefetch::prefetch;
use crate::directory::LevelUnknown;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::groups::GroupId;
use crate::model::id::{AccountId, Time};
use crate::model::slots::Slot;
use crate::protocol::batch::{Batch, BatchError, Command, Request, Role};
use crate::protocol::outcome::{Decided, RequestResult};

/// A log entry, split among the shards of a group. A shard's *place* is its index in the group. The
/// buffers are reused across entries.
#[derive(Debug)]
pub struct GroupEntry {
    group: GroupId,
    parts: Vec<Part>,
    /// One for each request, in the order of the entry.
    routes: Vec<Route>,
    lookahead: Lookahead,
}

#[derive(Debug)]
struct Part {
    batch: Batch,
    /// How often other shards may pay it directly, or name its accounts in a transaction.
    payees: usize,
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
    /// How many of its requests have been applied.
    requests: usize,
}

impl<'a> Participant<'a> {
    /// A ledger with the records that its [batch](GroupEntry::batch) needs.
    pub const fn new(ledger: &'a mut Ledger, fetched: &'a Fetched) -> Self {
        Self { ledger, fetched, requests: 0 }
    }

    #[inline]
    fn next_request<'b>(&mut self, part: &'b Part) -> (&'b Request, u128) {
        let request = part.batch.item(self.requests).expect("each route has its request");
        self.requests = self.requests.saturating_add(1);
        prefetch(part.batch.requests().as_ptr().wrapping_add(self.requests));
        request
    }
}

const TAKES_PART: &str = "every shard with work takes part";

impl GroupEntry {
    #[must_use]
    pub fn new(group: GroupId) -> Self {
        let part = |_| Part { batch: Batch::empty(Time(0)), payees: 0 };
        Self {
            group,
            parts: group.shards().map(part).collect(),
            routes: Vec::new(),
            lookahead: Lookahead::default(),
        }
    }

    /// Reads the next entry. `any` is one of the group's ledgers, and supplies the products and the
    /// number of shards. A request that names no shard of the group, such as an operator's audit
    /// record, goes to the first.
    pub fn read(&mut self, bytes: &[u8], any: &Ledger) -> Result<(), BatchError> {
        let Self { group, parts, routes, lookahead } = self;
        let place_of = |id: u128| {
            let shard = any.books.shards.shard(Slot::of(id));
            group.has(shard).then(|| usize::from(shard.wrapping_sub(group.first())))
        };
        let (at, count, records) = Batch::decode_head(bytes)?;
        routes.clear();
        lookahead.clear();
        let shards = parts.len();
        let role = match count {
            0 => Role::Idle { due_shards: shards },
            all => Role::Requests { all, shards },
        };
        for part in parts.iter_mut() {
            part.batch.reset(at);
            part.batch.set_role(role);
            part.payees = 0;
        }
        Batch::decode_records(records, count, |request, fingerprint| {
            let own = place_of(request.command.subject()).unwrap_or(0);
            let mut route = Route { own, payee: None, is_transaction: false };
            let mut needs = Needs::of(&request, own);
            let mut count_payee = |place: usize| {
                let part = parts.get_mut(place).filter(|_| place != own)?;
                part.payees = part.payees.saturating_add(1);
                Some(place)
            };
            if let Some(payee) = any.direct_payee(&request.command) {
                if let Some(place) = place_of(payee.to_u128()) {
                    let is_share = matches!(request.command, Command::Act { .. });
                    let need = if is_share { Need::Receiver } else { Need::Account };
                    needs.payee = Some((place, need(Place::of(&payee))));
                    route.payee = count_payee(place);
                }
            } else if let Command::Transaction { action, .. } = request.command.bare()
                && action.accounts().all(|it| place_of(it.to_u128()).is_some())
            {
                let home = |account: AccountId| place_of(account.to_u128()).unwrap_or(own);
                for account in action.accounts() {
                    route.is_transaction |= count_payee(home(account)).is_some();
                }
                for payer in request.other_payers().filter(|it| home(*it) != own) {
                    if let Some(part) = parts.get_mut(home(payer)) {
                        part.batch.fenced.push(request.scoped_key().of_payer(payer));
                    }
                }
                let accounts = action.accounts().map(|it| (home(it), Place::of(&it)));
                needs.accounts = lookahead.add_accounts(accounts);
            }
            lookahead.add(needs);
            parts
                .get_mut(route.own)
                .expect("a place in the group")
                .batch
                .push(request, fingerprint);
            routes.push(route);
        })
    }

    /// Gives the timer budget of an entry without requests to the shards that have due orders. Call it before any records are
    /// fetched. It has one of the group's `ledgers` at a time.
    pub fn share_timers(&mut self, ledgers: impl Iterator<Item = impl Deref<Target = Ledger>>) {
        if self.routes.is_empty() {
            let at = self.batch(0).at();
            let role =
                Role::Idle { due_shards: ledgers.filter(|it| it.has_due_orders(at)).count() };
            self.parts.iter_mut().for_each(|part| part.batch.set_role(role));
        }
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
        batch.requests().len().saturating_add(*payees)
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
    ) -> Result<(Vec<RequestResult>, Vec<Decided>), LevelUnknown> {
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
            self.lookahead.prefetch(position, |place| Some(&*shards.get(place)?.as_ref()?.ledger));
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
    ) -> Result<RequestResult, LevelUnknown> {
        let (own, neighbour) = match route.payee {
            None if route.is_transaction => {
                return Ok(self.apply_transaction(position, route.own, shards));
            }
            None => (shards.get_mut(route.own).expect(TAKES_PART), None),
            Some(place) => {
                let [own, payee] = shards.get_disjoint_mut([route.own, place]).expect(TAKES_PART);
                let payee = payee.as_mut().expect(TAKES_PART);
                (own, Some(&mut *payee.ledger))
            }
        };
        let own = own.as_mut().expect(TAKES_PART);
        let (request, fingerprint) = own.next_request(self.part(route.own));
        let neighbour = neighbour.filter(|other| own.ledger.is_settled_with(other));
        let said = own.ledger.apply_once(position, request, fingerprint, own.fetched, neighbour);
        own.ledger.unknown_level.map_or(Ok(said), Err)
    }

    /// Applies a transaction [directly](transaction), unless a message is in flight between its shards.
    #[inline(never)]
    fn apply_transaction(
        &self,
        position: u16,
        place: usize,
        shards: &mut [Option<Participant<'_>>],
    ) -> RequestResult {
        let own = shards.get_mut(place).and_then(Option::as_mut).expect(TAKES_PART);
        let (request, fingerprint) = own.next_request(self.part(place));
        let (coordinator, fetched) = (own.ledger.books.shard, own.fetched);
        let mut group = Group { first: self.group.first(), shards };
        let own = group.get(coordinator);
        let peers = named_accounts(&request.command).map(|account| own.shard_of(&account));
        if peers.filter(|it| *it != coordinator).all(|it| own.is_settled_with(group.get(it))) {
            transaction::apply(&mut group, coordinator, position, request, fingerprint, fetched)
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
    fn with_fetched(&mut self, shard: u16) -> (&mut Ledger, &Fetched) {
        let place = usize::from(shard.wrapping_sub(self.first));
        let it = self.shards.get_mut(place).and_then(Option::as_mut).expect(TAKES_PART);
        (&mut *it.ledger, it.fetched)
    }
}

/// The accounts in a transaction's request. Other commands have none.
fn named_accounts(command: &Command) -> impl Iterator<Item = AccountId> {
    let action =
        if let Command::Transaction { action, .. } = command.bare() { Some(action) } else { None };
    action.into_iter().flat_map(|it| it.accounts())
}
