//! Loads what the next requests need into the CPU cache, while the current one is applied.
//!
//! A record is several cache misses away, each of which gives the address of the next: an index
//! slot, the row, and what the row points to. So a request's needs are visited once for each
//! [`Depth`], one request apart. Nothing here affects a result.

use crate::collections::index::Place;
use crate::collections::prefetch::Depth;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::Message;

/// Something in a ledger that a request will read or write.
#[derive(Clone, Copy, Debug)]
pub(super) enum Need {
    Key {
        place: Place,
        has_time: bool,
    },
    Account(Place),
    /// An account that gets an event too.
    Receiver(Place),
    Order(Place),
    DueTo(u16),
    DueFrom(u16),
}

impl Need {
    /// Passes on what a request needs on its own shard, other than payees.
    #[inline]
    pub(super) fn each_of(request: &Request, mut each: impl FnMut(Self)) {
        let command = request.command.bare();
        if let Command::Deliver { message, .. } = command {
            if let Some((_, Message::Pay(payment))) = message {
                let place = Place::of(&payment.credit);
                each(if payment.is_whole { Self::Account(place) } else { Self::Receiver(place) });
            }
            return;
        }
        let (place, has_time) = (Place::of(&request.scoped_key()), request.key.time().is_some());
        each(Self::Key { place, has_time });
        if let Command::Transfer { debit: account, .. }
        | Command::Hold { debit: account, .. }
        | Command::Open { account, .. } = command
        {
            each(Self::Account(Place::of(account)));
        } else if let Command::Act { order, .. } = command {
            each(Self::Order(Place::of(order)));
        }
    }

    #[inline(always)]
    fn prefetch(self, ledger: &Ledger, depth: Depth) {
        match self {
            Self::Key { place, has_time } if depth == Depth::Slot => {
                ledger.recent.prefetch(&[place], has_time);
                ledger.channels.waiting().prefetch(&[place]);
            }
            Self::Key { .. } => {}
            Self::Account(place) => ledger.accounts.prefetch(place, depth),
            Self::Receiver(place) => {
                ledger.accounts.prefetch(place, depth);
                ledger.recent.prefetch_events(place, depth);
            }
            Self::Order(place) => ledger.orders.prefetch(place, depth),
            Self::DueTo(peer) => ledger.prefetch_due(AccountKind::DueTo(peer), peer, depth),
            Self::DueFrom(peer) => {
                ledger.prefetch_due(AccountKind::DueFrom(peer), peer, depth);
                ledger.recent.prefetch_arrivals(peer, depth);
            }
        }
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
    /// Each with its shard's place in the group.
    needs: Vec<(usize, Need)>,
    /// For each request, where its needs end.
    ends: Vec<usize>,
}

impl Lookahead {
    /// For a batch that one ledger applies alone.
    pub(super) fn of(requests: &[Request], ledger: &Ledger) -> Self {
        let needs = Vec::with_capacity(requests.len().saturating_mul(3));
        let mut all = Self { needs, ends: Vec::with_capacity(requests.len()) };
        for request in requests {
            Need::each_of(request, |need| all.add(0, need));
            if let Command::Transfer { credit, .. } = request.command.bare()
                && ledger.is_here(credit)
            {
                all.add(0, Need::Account(Place::of(credit)));
            }
            all.end_request();
        }
        all
    }

    pub(super) fn clear(&mut self) {
        self.needs.clear();
        self.ends.clear();
    }

    #[inline]
    pub(super) fn add(&mut self, place: usize, need: Need) {
        self.needs.push((place, need));
    }

    #[inline]
    pub(super) fn end_request(&mut self) {
        self.ends.push(self.needs.len());
    }

    /// Call it before the request at `position` is applied.
    #[inline]
    pub(super) fn prefetch<'a>(&self, position: u16, ledger: impl Fn(usize) -> Option<&'a Ledger>) {
        let Some(&[next, second, third, end]) =
            self.ends.get(position.into()..).and_then(<[_]>::first_chunk)
        else {
            return;
        };
        let needs = |range| {
            let needs: &[(usize, Need)] = self.needs.get(range).unwrap_or_default();
            needs.iter().filter_map(|&(place, need)| Some((need, ledger(place)?)))
        };
        needs(third..end).for_each(|(need, ledger)| need.prefetch(ledger, Depth::Slot));
        needs(second..third).for_each(|(need, ledger)| need.prefetch(ledger, Depth::Row));
        needs(next..second).for_each(|(need, ledger)| need.prefetch(ledger, Depth::Behind));
    }
}
