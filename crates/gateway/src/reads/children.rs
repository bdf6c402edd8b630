//! Scans of a group's child records.

use std::sync::Arc;

use bytes::Bytes;
use ledger::{Child, ChildScan, codec};
use runtime::{Instant, timeout_at};
use tonic::Status;
use wire::limits::CHILD_SCANS_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::{Ask, Reads, read};

impl Reads {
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

    /// The first record of a scan, as a shard's leader has it without confirming that it leads. `None` on any failure.
    pub(crate) async fn peek_child(
        &self,
        shard: u16,
        scan: ChildScan,
        deadline: Instant,
    ) -> Option<Child> {
        if shard >= self.router.shards().count() {
            return None;
        }
        let mut bytes = Vec::new();
        codec::put_cold(&vec![scan], &mut bytes);
        let (link, question) = (self.group_link(shard), Question::Children(bytes.into()));
        let node = timeout_at(deadline, link.wait_for_leader()).await.ok()?;
        let left = deadline.saturating_duration_since(Instant::now());
        let ask = Ask { link, stale_ok: true, question, deadline };
        let reply = self.ask_node(node, None, &ask, left).await.ok()?;
        let Answer::Children(page) = reply.answer? else { return None };
        codec::get_cold::<Option<Child>>(page.rows.first()?).ok()?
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
