//! The `Regroup` call: reads the request, begins the split or merge, and records it in the audit log.

use std::sync::Arc;

use consensus::{ChangeError, Regroup, RegroupError};
use ledger::{Attribution, AuditAction, GroupId, Shards};
use tonic::Status;
use wire::Failure;
use wire::convert::invalid;
use wire::proto::cluster::RegroupRequest;
use wire::proto::cluster::regroup_request::Change;

use super::{Operations, wrong};
use crate::recorder::Effect;

impl Operations {
    /// Returns false if the change was made before.
    pub(super) async fn split_or_merge(
        &self,
        request: RegroupRequest,
        by: Attribution,
    ) -> Result<bool, Status> {
        let (group, regroup) = read(request, self.shards)?;
        if self.is_regrouped(group, &regroup) {
            return Ok(false);
        }
        let asked = describe(group, &regroup);
        let (node, recorder) = (Arc::clone(&self.node), self.recorder.clone());
        let (detail, meta) = (asked.clone(), self.shards.meta());
        let first =
            if let Regroup::Merge(shards) = &regroup { *shards.start() } else { group.first() };
        // Run the change in its own task, so that a caller cannot avoid the audit record by
        // disconnecting.
        let changing = tokio::spawn(async move {
            let what = AuditAction::Membership.on(format!("shards/{first}"), detail);
            let effect = |begun: &Result<(), RegroupError>| match begun {
                Ok(()) => Effect::Made,
                Err(RegroupError::Unknown) => Effect::Unknown,
                Err(_) => Effect::Nothing,
            };
            // The group itself ends.
            recorder.around(meta, what, by, node.regroup(group, regroup), effect).await
        });
        let begun = changing.await.unwrap_or(Err(RegroupError::Unknown));
        begun.map(|()| true).map_err(|error| self.not_regrouped(group, &asked, error))
    }

    /// Whether this node runs the successors that the request asks for.
    fn is_regrouped(&self, group: GroupId, regroup: &Regroup) -> bool {
        let mut successors: Vec<GroupId> = self.node.groups().iter().map(|it| it.id()).collect();
        successors.retain(|successor| successor.supersedes(group));
        match regroup {
            Regroup::Split(before) => {
                before.iter().all(|shard| successors.iter().any(|it| it.first() == *shard))
            }
            Regroup::Merge(shards) => successors.iter().any(|it| it.shards() == *shards),
        }
    }

    fn not_regrouped(&self, group: GroupId, asked: &str, error: RegroupError) -> Status {
        let as_change = |error: ChangeError| self.not_changed(group.first().into(), error);
        match error {
            RegroupError::NotLeader { leader } => as_change(ChangeError::NotLeader { leader }),
            RegroupError::ReplicaDown(node) => as_change(ChangeError::Unreachable(node)),
            RegroupError::Behind { node, lag } => as_change(ChangeError::Behind { node, lag }),
            RegroupError::UnderWay => as_change(ChangeError::UnderWay),
            RegroupError::Unknown => as_change(ChangeError::Unknown),
            RegroupError::LevelTooLow(_) => wire::status::failure(Failure::LevelTooLow, None),
            RegroupError::DiskFull => wire::status::failure(Failure::DiskFull, None),
            RegroupError::WrongShards | RegroupError::OtherReplicas => {
                wrong("change", format!("{asked}: {error}; see `paycore cluster status`"))
            }
        }
    }
}

fn read(request: RegroupRequest, shards: Shards) -> Result<(GroupId, Regroup), Status> {
    let group = GroupId::from_bits(request.group_id);
    if !group.is_of(shards) || group.has(shards.meta()) {
        let expected = "the id of one of this cluster's groups, other than the meta group";
        return Err(wrong("group_id", invalid::number(request.group_id, expected)));
    }
    let last = shards.count().saturating_sub(1);
    let shard = |field: &'static str, number: u32| {
        let shard = u16::try_from(number).ok().filter(|shard| *shard <= last);
        shard.ok_or_else(|| wrong(field, invalid::number(number, format!("0 to {last}"))))
    };
    let regroup = match request.change {
        Some(Change::Split(split)) if (1..group.shards().len()).contains(&split.before.len()) => {
            let before = split.before.iter().map(|number| shard("split.before", *number));
            Regroup::Split(before.collect::<Result<_, _>>()?)
        }
        Some(Change::Split(split)) => {
            let count = split.before.len();
            let what = format!("has {count} shards; name some of {group}, but not the first");
            return Err(wrong("split.before", what));
        }
        Some(Change::Merge(merge)) => {
            Regroup::Merge(shard("merge.first", merge.first)?..=shard("merge.last", merge.last)?)
        }
        None => return Err(wrong("change", "is missing; set `split` or `merge`")),
    };
    Ok((group, regroup))
}

fn describe(group: GroupId, regroup: &Regroup) -> String {
    match regroup {
        Regroup::Split(before) => {
            format!("split shards {group} into {} groups", before.len().saturating_add(1))
        }
        Regroup::Merge(shards) => {
            format!("merge shards {}-{} into one group", shards.start(), shards.end())
        }
    }
}
