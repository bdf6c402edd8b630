//! Lists a replica's archive objects, and gives up a lost one.

use std::error::Error as _;
use std::sync::Arc;

use consensus::{GiveUpError, Replica};
use ledger::{Attribution, AuditAction, Time};
use tonic::Status;
use wire::Failure;
use wire::convert::timestamp;
use wire::proto::cluster::{ArchiveObjects, GiveUpArchiveObjectRequest};

use super::{Operations, wrong};

impl Operations {
    pub(super) fn archive_objects(&self, shard: u32) -> Result<ArchiveObjects, Status> {
        let objects = self.replica_of(shard)?.dropped_objects();
        Ok(ArchiveObjects { dropped: objects.iter().map(|it| it.encode().into()).collect() })
    }

    /// Returns whether the object had not been given up before.
    pub(super) async fn give_up(
        &self,
        GiveUpArchiveObjectRequest { shard, name }: GiveUpArchiveObjectRequest,
        by: Attribution,
    ) -> Result<bool, Status> {
        if by.reason.is_empty() {
            return Err(wrong("reason", "missing; say why the object cannot be put back"));
        }
        let replica = self.replica_of(shard)?;
        let Some(object) = replica.lost_object(&name).await.map_err(refused)? else {
            return Ok(false);
        };
        let interval = object.facts.interval;
        let [from, until] = [interval.first_ms, interval.last_ms].map(|at| timestamp(Time(at.0)));
        let detail = format!("gave up the history of shard {shard} from {from} until {until}");
        let now = timestamp(replica.clock().now());
        let actor = if by.actor.is_empty() { "an operator" } else { &by.actor };
        let note = format!("given up at {now} by {actor}: {}\n", by.reason);
        // The note silences the checks, so the record comes first.
        let what = AuditAction::OperatorWrite.on(format!("archive/{name}"), detail);
        self.recorder.record(replica.shard(), what, by).await;
        replica.give_up(object, note).await.map_err(refused).map(|()| true)
    }

    fn replica_of(&self, shard: u32) -> Result<Arc<Replica>, Status> {
        let replica = u16::try_from(shard).ok().and_then(|shard| self.node.replica(shard));
        replica.ok_or_else(|| wire::status::failure(Failure::NoLeader, None))
    }
}

fn refused(error: GiveUpError) -> Status {
    let GiveUpError::Store(error) = error else { return wrong("name", error.to_string()) };
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    wire::status::failure_because(Failure::ArchiveUnavailable, &format!("{error}{cause}"))
}
