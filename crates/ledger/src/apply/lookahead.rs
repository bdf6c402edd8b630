//! Loads what the next requests need into the CPU cache, while the current one is applied.
//!
//! A record is several cache misses away, each of which gives the address of the next: an index
//! slot, the row, and what the row points to. So a request's needs are visited once for each
//! [`Depth`], one request apart. Nothing here affects a result.

use std::ops::Range;

use crate::collections::index::Place;
use crate::collections::prefetch::Depth;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::Message;

/// A record in a ledger's tables that a request will read or write.
#[derive(Clone, Copy, Debug)]
pub(super) enum Need {
    Account(Place),
    /// An account that gets an event too.
    Receiver(Place),
    Order(Place),
}

impl Need {
    #[inline(always)]
    fn prefetch(self, ledger: &Ledger, depth: Depth) {
        match self {
            Self::Account(place) => ledger.accounts.prefetch(place, depth),
            Self::Receiver(place) => {
                ledger.accounts.prefetch(place, depth);
                ledger.recent.prefetch_events(place, depth);
            }
            Self::Order(place) => ledger.orders.prefetch(place, depth),
        }
    }
}

/// The needs of one request. A *place* is a shard's index in the group.
#[derive(Debug)]
pub(super) struct Needs {
    own: usize,
    /// The key's hash, and whether the key has a time.
    key: Option<(Place, bool)>,
    subject: Option<Need>,
    /// The payee, with its place.
    pub(super) payee: Option<(usize, Need)>,
    /// A transaction's part of [`Lookahead::accounts`].
    pub(super) accounts: Range<usize>,
}

impl Needs {
    /// What a request needs on its own shard, other than payees.
    #[inline]
    pub(super) fn of(request: &Request, own: usize) -> Self {
        let mut needs = Self { own, key: None, subject: None, payee: None, accounts: 0..0 };
        let command = request.command.bare();
        if let Command::Deliver { message, .. } = command {
            if let Some((_, Message::Pay(payment))) = message {
                let need = if payment.is_whole { Need::Account } else { Need::Receiver };
                needs.subject = Some(need(Place::of(&payment.credit)));
            }
            return needs;
        }
        needs.key = Some((Place::of(&request.scoped_key()), request.key.time().is_some()));
        if let Command::Transfer { debit: account, .. }
        | Command::Hold { debit: account, .. }
        | Command::Open { account, .. } = command
        {
            needs.subject = Some(Need::Account(Place::of(account)));
        } else if let Command::Act { order, .. } = command {
            needs.subject = Some(Need::Order(Place::of(order)));
        }
        needs
    }
}

impl Ledger {
    #[inline(always)]
    fn prefetch_due(&self, kind: AccountKind, peer: u16, depth: Depth) {
        if depth == Depth::Row {
            self.accounts.prefetch_row(self.system_rows.get(kind));
            self.total_changes.prefetch(kind);
            self.channels.prefetch(peer);
        }
    }
}

/// The needs of an entry's requests, in order.
#[derive(Debug, Default)]
pub(super) struct Lookahead {
    requests: Vec<Needs>,
    /// The accounts that transactions name, each with its place.
    accounts: Vec<(usize, Place)>,
}

impl Lookahead {
    /// For a batch that one ledger applies alone.
    pub(super) fn of(requests: &[Request], ledger: &Ledger) -> Self {
        let needs = requests.iter().map(|request| {
            let mut needs = Needs::of(request, 0);
            if let Command::Transfer { credit, .. } = request.command.bare()
                && ledger.is_here(credit)
            {
                needs.payee = Some((0, Need::Account(Place::of(credit))));
            }
            needs
        });
        Self { requests: needs.collect(), accounts: Vec::new() }
    }

    pub(super) fn clear(&mut self) {
        self.requests.clear();
        self.accounts.clear();
    }

    #[inline]
    pub(super) fn add(&mut self, needs: Needs) {
        self.requests.push(needs);
    }

    /// Stores a transaction's accounts, for [`Needs::accounts`].
    pub(super) fn add_accounts(
        &mut self,
        accounts: impl Iterator<Item = (usize, Place)>,
    ) -> Range<usize> {
        let first = self.accounts.len();
        self.accounts.extend(accounts);
        first..self.accounts.len()
    }

    /// Call it before the request at `position` is applied.
    #[inline]
    pub(super) fn prefetch<'a>(&self, position: u16, ledger: impl Fn(usize) -> Option<&'a Ledger>) {
        if let Some([_, next, second, third, ..]) = self.requests.get(position.into()..) {
            self.prefetch_request(third, Depth::Slot, &ledger);
            self.prefetch_request(second, Depth::Row, &ledger);
            self.prefetch_request(next, Depth::Behind, &ledger);
        }
    }

    #[inline(always)]
    fn prefetch_request<'a>(
        &self,
        needs: &Needs,
        depth: Depth,
        ledger: &impl Fn(usize) -> Option<&'a Ledger>,
    ) {
        let Some(own) = ledger(needs.own) else { return };
        if let (Some((place, has_time)), Depth::Slot) = (needs.key, depth) {
            own.recent.prefetch(&[place], has_time);
            own.channels.waiting().prefetch(&[place]);
        }
        if let Some(need) = needs.subject {
            need.prefetch(own, depth);
        }
        if let Some((place, need)) = needs.payee
            && let Some(other) = ledger(place)
        {
            need.prefetch(other, depth);
            if place != needs.own {
                let (from, to) = (own.books.shard, other.books.shard);
                own.prefetch_due(AccountKind::DueTo(to), to, depth);
                other.prefetch_due(AccountKind::DueFrom(from), from, depth);
                other.recent.prefetch_arrivals(from, depth);
            }
        }
        if needs.accounts.is_empty() || depth == Depth::Behind {
            return;
        }
        for &(place, account) in self.accounts.get(needs.accounts.clone()).unwrap_or_default() {
            if let Some(other) = ledger(place) {
                other.accounts.prefetch(account, depth);
            }
        }
    }
}
