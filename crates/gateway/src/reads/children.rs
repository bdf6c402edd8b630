//! Scans of a group's child records.

use std::sync::Arc;

use bytes::Bytes;
use ledger::directory::Name;
use ledger::{Child, ChildScan, Direction, Sequence, codec};
use runtime::Instant;
use tonic::Status;
use wire::limits::CHILD_SCANS_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::{Ask, Reads, read};

/// Changes of a directory record in one page: a year of daily closings.
const CHANGES_MAX: u16 = 366;

impl Reads {
    /// A page of the [changes](Name::changes) of a directory record, newest first.
    pub(crate) async fn changes(
        &self,
        name: &Name,
        before: Sequence,
        deadline: Instant,
    ) -> Result<Vec<Child>, Status> {
        let Some(parent) = name.changes() else { return Ok(Vec::new()) };
        let scan =
            ChildScan { before, ..ChildScan::new(parent, Direction::NewestFirst, CHANGES_MAX) };
        Ok(self.children(self.router.shards().meta(), &[scan], deadline).await?.concat())
    }

    /// The result of each scan, from the leader of a shard or of the meta group. The group does not
    /// check tenants: the caller must have put the tenant into each parent, or checked its owner.
    pub(crate) async fn children(
        &self,
        group: u16,
        scans: &[ChildScan],
        deadline: Instant,
    ) -> Result<Vec<Vec<Child>>, Status> {
        self.scan(Question::Children, group, scans, deadline).await
    }

    /// [`Self::children`] with another question that takes scans.
    pub(crate) async fn scan(
        &self,
        question: fn(Bytes) -> Question,
        group: u16,
        scans: &[ChildScan],
        deadline: Instant,
    ) -> Result<Vec<Vec<Child>>, Status> {
        let link = self.group_link(group);
        let mut results: Vec<Vec<Child>> = Vec::with_capacity(scans.len());
        // The rows so far of a scan that the last reply cut off.
        let mut begun: Vec<Child> = Vec::new();
        while let Some([first, others @ ..]) = scans.get(results.len()..) {
            let asked = std::iter::once(first.continued(&begun)).chain(others.iter().copied());
            let mut bytes = Vec::new();
            codec::put_cold(&asked.take(CHILD_SCANS_MAX).collect::<Vec<_>>(), &mut bytes);
            let (link, question) = (Arc::clone(&link), question(bytes.into()));
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            let Some(Answer::Children(page)) = reply.answer else { return read(None) };
            read(page.rows.first())?;
            for row in &page.rows {
                match read(codec::get_cold::<Option<Child>>(row).ok())? {
                    Some(child) => begun.push(child),
                    None => results.push(std::mem::take(&mut begun)),
                }
            }
        }
        Ok(results)
    }
}
