//! `transfer-flood`: one payer sends ten times as many transfers as all other accounts together.
//!
//! The flood's requests are numbered among the others, so that the verdict covers both. Each kind
//! has its own callers and its own queue, so a flood that falls behind does not delay ordinary
//! requests inside the bench.

use std::collections::VecDeque;

use super::load::Item;

/// Flood requests per ordinary request.
pub(super) const TIMES: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traffic {
    /// Requests of all accounts except the flooding one.
    Ordinary,
    Flood,
}

impl Traffic {
    /// The kind of request `n`, if a flood begins with request `first`.
    pub(super) fn of(n: u64, first: Option<u64>) -> Self {
        match first.and_then(|first| n.checked_sub(first)) {
            Some(since) if !since.is_multiple_of(TIMES.saturating_add(1)) => Self::Flood,
            Some(_) | None => Self::Ordinary,
        }
    }
}

/// Requests that have begun, and wait for a caller of their kind.
#[derive(Debug, Default)]
pub(super) struct Queues {
    ordinary: VecDeque<Item>,
    flood: VecDeque<Item>,
}

impl Queues {
    pub(super) const fn of(&mut self, traffic: Traffic) -> &mut VecDeque<Item> {
        match traffic {
            Traffic::Ordinary => &mut self.ordinary,
            Traffic::Flood => &mut self.flood,
        }
    }

    pub(super) fn take_all(&mut self) -> Vec<Item> {
        self.ordinary.drain(..).chain(self.flood.drain(..)).collect()
    }
}
