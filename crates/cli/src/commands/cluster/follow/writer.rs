//! A store as this process last wrote it: its chain, its base, and the base that is on its way.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app::exit::Failure;

use super::base::{Unfinished, Upload, Uploaded};
use super::nodes::Nodes;
use super::round::{Round, bytes_of};
use super::watch::Watch;
use crate::backup::store::{Base, Segment, Store};

/// A new base is due after this much log, which a restore would have to replay: about 100 million
/// transfers.
const LOG_BYTES_PER_BASE: u64 = 8 << 30;

/// Each base costs the nodes a checkpoint. The pause between two doubles within these bounds, until one succeeds.
const BASE_PAUSE_MIN: Duration = Duration::from_secs(1);
const BASE_PAUSE_MAX: Duration = Duration::from_secs(60);

pub(super) struct Writer {
    pub(super) store: Arc<Store>,
    /// The last segment. Between two chains it has no cursors.
    pub(super) last: Segment,
    /// The newest base, whose files the next one shares.
    base: Option<Arc<Base>>,
    /// Set while that base belongs to the chain, and is not known to lack anything.
    watch: Option<Watch>,
    upload: Option<Upload>,
    uploaded: Option<Uploaded>,
    base_began: Instant,
    base_pause: Duration,
}

impl Writer {
    pub(super) fn resume(store: Arc<Store>) -> Result<Self, Failure> {
        let (base, mut last) = store.newest_intact()?;
        let base = base.map(Arc::new);
        let watch = base
            .clone()
            .filter(|base| base.chain == last.chain && !last.cursors.is_empty())
            .map(Watch::new);
        if watch.is_none() {
            last.cursors.clear();
        }
        let (upload, uploaded, base_pause) = Default::default();
        Ok(Self {
            store,
            last,
            base,
            watch,
            upload,
            uploaded,
            base_began: Instant::now(),
            base_pause,
        })
    }

    pub(super) const fn has_base(&self) -> bool {
        self.watch.is_some()
    }

    pub(super) const fn is_uploading(&self) -> bool {
        self.upload.is_some()
    }

    pub(super) const fn can_publish(&self) -> bool {
        self.uploaded.is_some()
    }

    /// Whether the store was seen to hold all that a restore needs.
    pub(super) fn is_restorable(&self) -> bool {
        self.watch.as_ref().is_some_and(Watch::has_looked)
    }

    pub(super) fn begin_chain(&mut self, cursors: BTreeMap<u32, u64>) {
        self.end_chain();
        (self.last.chain, self.last.cursors) = (self.last.number.saturating_add(1), cursors);
    }

    pub(super) fn end_chain(&mut self) {
        (self.watch, self.upload, self.uploaded) = (None, None, None);
        (self.last.cursors, self.last.tails) = Default::default();
    }

    pub(super) fn begin_base_if_due(
        &mut self,
        nodes: &Nodes<'_>,
        after: &Segment,
        every: Duration,
    ) {
        let is_old = |base: &Base| {
            Duration::from_millis(after.at_ms.saturating_sub(base.from_ms)) >= every
                || after.log_bytes.saturating_sub(base.log_bytes) >= LOG_BYTES_PER_BASE
        };
        let is_due =
            !self.has_base() || (self.is_restorable() && self.base.as_deref().is_some_and(is_old));
        let is_free = !self.is_uploading()
            && !self.can_publish()
            && self.base_began.elapsed() >= self.base_pause;
        if is_due
            && is_free
            && nodes.applied().is_some_and(|now| now.keys().eq(after.cursors.keys()))
        {
            self.upload = Some(Upload::begin(&self.store, nodes, self.base.clone(), after));
            self.base_began = Instant::now();
            self.base_pause =
                self.base_pause.saturating_mul(2).clamp(BASE_PAUSE_MIN, BASE_PAUSE_MAX);
        }
    }

    /// Takes the result of an upload that has ended. A failed one leaves a chain with a base as it is.
    pub(super) fn poll_upload(&mut self) -> Result<(), Failure> {
        match self.upload.take_if(|upload| upload.has_ended()).map(Upload::result) {
            Some(Ok(uploaded)) => self.uploaded = Some(uploaded),
            Some(Err(Unfinished { earlier: Some(cursors), .. })) if !self.has_base() => {
                self.begin_chain(cursors);
                // The base must begin before a round has moved these cursors.
                self.base_pause = Duration::ZERO;
            }
            Some(Err(Unfinished { why, .. })) => return Err(*why),
            None => {}
        }
        Ok(())
    }

    /// The name of an object that the store has lost. A new base is then due.
    pub(super) fn find_lost(&mut self) -> Result<Option<String>, Failure> {
        let Some(watch) = &mut self.watch else { return Ok(None) };
        let had_looked = watch.has_looked();
        let lost = watch.poll(&self.store, self.last.number)?;
        if lost.is_some() {
            self.watch = None;
        } else if watch.has_looked() && !had_looked {
            self.base_pause = Duration::ZERO;
        }
        Ok(lost)
    }

    /// Stores a round as a segment, and returns its length.
    pub(super) fn add_segment(&mut self, round: &Round, nodes: &Nodes<'_>) -> Result<u64, Failure> {
        let last = &self.last;
        let mut next = Segment {
            number: last.number.saturating_add(1),
            at_ms: round.at_ms.max(last.at_ms.saturating_add(1)),
            complete_ms: round.complete_ms.unwrap_or(last.complete_ms),
            cursors: round.cursors.clone(),
            tails: round.tails.clone(),
            log_bytes: round.pages.iter().map(bytes_of).fold(last.log_bytes, u64::saturating_add),
            ..last.clone()
        };
        next.disks.extend(nodes.disks());
        next.settings.extend(nodes.view.fixed_settings());
        next.archive = nodes.view.archive().or(next.archive);
        let len = self.store.add_segment(&next, &round.pages)?;
        self.last = next;
        Ok(len)
    }

    /// Lists the uploaded base, and returns its bytes. The last segment must be of a complete round
    /// that began after the upload.
    pub(super) fn publish(&mut self) -> Result<Option<u64>, Failure> {
        let Some(Uploaded { base, bytes }) = self.uploaded.take() else { return Ok(None) };
        let base = Arc::new(Base { from_ms: self.last.at_ms, ..base });
        let len = self.store.add_base(&base)?;
        (self.watch, self.base) = (Some(Watch::new(Arc::clone(&base))), Some(base));
        Ok(Some(bytes.saturating_add(len)))
    }
}
