//! `--chaos scale-N`: runs `paycore cluster scale` on the run's cluster, and checks that it did what it reported.

use std::time::Duration;

use anyhow::{Context, ensure};

use super::cluster::Cluster;
use super::status;

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// How long a busy cluster may take to report its groups afterwards.
const REPORT_MAX: Duration = Duration::from_secs(30);

/// Changes the number of groups. The command's own time limit bounds the wait.
pub(super) async fn scale(cluster: &Cluster, groups: u16) -> anyhow::Result<()> {
    // The command refuses a cluster that has not recovered from an earlier fault.
    cluster.ready().await?;
    let mut command = cluster.scale_command(groups);
    command.start()?;
    let ended = loop {
        if let Some(ended) = command.take_exit() {
            break ended;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    };
    ensure!(ended.success(), "the command ended with {ended}; see {}", command.log().display());
    let gateway = cluster.operator();
    let reported = tokio::time::timeout(REPORT_MAX, async {
        while status::group_count(&gateway).await != Some(groups) {
            tokio::time::sleep(LOOK_EVERY).await;
        }
    });
    reported.await.with_context(|| format!("the cluster does not report {groups} groups"))
}
