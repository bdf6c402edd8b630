//! Starting a cut, on the operator's command or on the first marker from a peer.

use std::sync::Arc;

use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId};
use crate::protocol::message::Message;
use crate::protocol::rejection::Rejection;
use crate::snapshot::cut_image::CutImage;
use crate::snapshot::cuts::{self, Cut, Extent, Marked};

impl Ledger {
    /// Starts a cut on the operator's command. All kinds of cut share one increasing sequence of
    /// numbers.
    pub(crate) fn cut(
        &mut self,
        tenant: TenantId,
        books: AccountId,
        number: u64,
        extent: Extent,
    ) -> Result<(), Rejection> {
        if tenant != TenantId(0) || !self.is_here(&books) || !self.cuts.is_new(number) {
            return Err(Rejection::InvalidCommand);
        }

        self.begin_cut(number, extent, None);
        Ok(())
    }

    /// Applies a peer's marker, which starts the cut if it is new.
    pub(crate) fn receive_marker(&mut self, number: u64, extent: Extent, from: u16) {
        match self.cuts.marked(number, from) {
            Marked::Begins => self.begin_cut(number, extent, Some(from)),
            Marked::Noted => {}
        }
    }

    /// Records this shard's part and sends the markers. The channel from `brought_by` is already
    /// complete.
    fn begin_cut(&mut self, number: u64, extent: Extent, brought_by: Option<u16>) {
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
