//! Starting a cut, on the operator's command or on the first marker from a peer.

use std::sync::Arc;

use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId};
use crate::protocol::batch::Request;
use crate::protocol::child::Sequence;
use crate::protocol::message::Message;
use crate::protocol::rejection::Rejection;
use crate::snapshot::cut_image::CutImage;
use crate::snapshot::cuts::{self, Cut, Extent, Marked};

/// How many cuts' places are kept: enough for the reports that many gateways begin at once.
const PLACES_MAX: usize = 256;

impl Ledger {
    /// Where a recent cut divides this shard's postings, which can be in the middle of a step. Those
    /// before it are in the cut. Only a replica that applied the cut itself knows.
    #[must_use]
    pub fn cut_place(&self, number: u64) -> Option<Sequence> {
        self.cut_places.get(&number).copied()
    }

    /// Starts a cut on the operator's command. All kinds of cut share one increasing sequence of
    /// numbers.
    pub(crate) fn cut(
        &mut self,
        position: u16,
        request: &Request,
        number: u64,
        extent: Extent,
    ) -> Result<(), Rejection> {
        let books = AccountId::from_u128(request.command.subject());
        if request.tenant != TenantId(0) || !self.is_here(&books) || !self.cuts.is_new(number) {
            return Err(Rejection::InvalidCommand);
        }

        self.begin_cut(position, number, extent, None);
        Ok(())
    }

    /// Applies a peer's marker, which starts the cut if it is new.
    pub(crate) fn receive_marker(&mut self, position: u16, number: u64, extent: Extent, from: u16) {
        match self.cuts.marked(number, from) {
            Marked::Begins => self.begin_cut(position, number, extent, Some(from)),
            Marked::Noted => {}
        }
    }

    /// Records this shard's part and sends the markers. The channel from `brought_by` is already
    /// complete.
    fn begin_cut(&mut self, position: u16, number: u64, extent: Extent, brought_by: Option<u16>) {
        // Payments received before the cut must be answered before the marker.
        self.answer_peers();
        self.total_changes.flush(&mut self.totals);
        let shards = self.books.shards;
        let end = match extent {
            Extent::Sums | Extent::Whole => shards.count(),
            Extent::State => shards.meta().saturating_add(1),
        };
        match extent {
            Extent::Sums => {}
            Extent::Whole => self.keep_image(number),
            Extent::State => self.keep_state(number),
        }
        let peers = cuts::peers(self.books.shard, end);
        let waits_for = peers.iter().filter(|peer| Some(*peer) != brought_by).collect();
        let cut = Cut::new(self.now, self.index, self.reclassified_totals(), waits_for);
        self.cuts.begin(number, cut);
        self.cut_places.insert(number, Sequence::of_journal(self.now, (self.index, position)));
        if self.cut_places.len() > PLACES_MAX {
            self.cut_places.pop_first();
        }
        for peer in peers.iter() {
            let marker = match extent {
                Extent::Sums => Message::Marker(number),
                Extent::Whole => Message::WholeMarker(number),
                Extent::State => Message::StateMarker { cut: number, inbox: self.inbox(peer) },
            };
            self.channels.send(peer, marker);
        }
    }

    /// Takes an image of the state from just before the cut, unless a later cut's image is still
    /// waiting.
    fn keep_state(&mut self, number: u64) {
        self.answer_meta();
        self.flush_blocks();
        if self.state_image.as_ref().is_some_and(|(kept, _)| *kept > number) {
            return;
        }
        self.state_image = Some((number, self.freeze()));
    }

    /// Keeps the current accounts and holds, unless a later cut's are kept. There is one image at a
    /// time.
    fn keep_image(&mut self, number: u64) {
        if self.cut_image.as_ref().is_some_and(|kept| kept.number() > number) {
            return;
        }
        let (accounts, holds) = (self.accounts.image(), self.holds.image());
        let prepared = self.transactions.held().collect();
        self.cut_image = Some(Arc::new(CutImage::new(
            number,
            self.now,
            accounts,
            holds,
            self.limits.clone(),
            prepared,
        )));
    }

    pub(crate) fn expire_cut_image(&mut self) {
        if self.cut_image.as_ref().is_some_and(|kept| kept.is_over(self.now)) {
            self.cut_image = None;
        }
    }
}
