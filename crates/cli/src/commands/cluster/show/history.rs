//! Where each node's history is.

use jiff::Timestamp;
use serde::Serialize;
use wire::proto::cluster::NodeStatus;

/// The sums over a node's replicas.
#[derive(Debug, Serialize)]
pub(super) struct History {
    local_bytes: u64,
    archived_bytes: u64,
    /// The time of the newest archived record, in RFC 3339.
    archived_until: Option<String>,
    /// For how long the oldest local history has been due. `None` without an archive.
    archive_lag_s: Option<u64>,
}

impl History {
    pub(super) const HEADS: [&str; 5] =
        ["NODE", "LOCAL HISTORY", "ARCHIVED", "UNTIL", "ARCHIVE LAG"];

    /// `None` if the node has no replica, or its release does not say.
    pub(super) fn of(status: &NodeStatus) -> Option<Self> {
        let all = || status.replicas.iter().filter_map(|replica| replica.history.as_ref());
        let until_s = i64::try_from(all().map(|it| it.archived_until_ms).max()? / 1_000).ok()?;
        let until = Timestamp::from_second(until_s).ok().filter(|_| until_s > 0);
        Some(Self {
            local_bytes: all().map(|it| it.local_bytes).fold(0, u64::saturating_add),
            archived_bytes: all().map(|it| it.archived_bytes).fold(0, u64::saturating_add),
            archived_until: until.map(|at| at.to_string()),
            archive_lag_s: all().filter_map(|it| it.lag_ms).max().map(|ms| ms / 1_000),
        })
    }

    /// `None` if the node has nothing to do with an archive.
    pub(super) fn row(&self, node: u64) -> Option<Vec<String>> {
        let size = |bytes| indicatif::BinaryBytes(bytes).to_string();
        let lag = match self.archive_lag_s {
            None if self.archived_bytes == 0 => return None,
            None => "no archive is configured".to_owned(),
            Some(0) => "none".to_owned(),
            Some(s) => indicatif::HumanDuration(std::time::Duration::from_secs(s)).to_string(),
        };
        let until = self.archived_until.clone().unwrap_or_else(|| "-".to_owned());
        Some(vec![node.to_string(), size(self.local_bytes), size(self.archived_bytes), until, lag])
    }
}

/// The first of a node's failures of the archive that last, or are under two minutes old. A store that is away fails all shards alike.
pub(super) fn warning(status: &NodeStatus) -> Option<String> {
    let errors = status.replicas.iter().filter_map(|replica| replica.history.as_ref());
    let mut errors = errors.map(|history| &history.error).filter(|error| !error.is_empty());
    let (first, shards) = (errors.next()?, errors.count().saturating_add(1));
    let others = if shards > 1 { format!(" ({shards} shards have errors)") } else { String::new() };
    Some(format!("{first}{others}; see the node's log"))
}
