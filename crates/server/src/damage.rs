//! Lets monitoring see that a node stopped because of damaged data, even though the process exits.
//!
//! A node with a damaged checkpoint or volume repairs itself at its next start, so the finding is
//! kept in a file and reported from then on. A node with a damaged log cannot start again, so it
//! waits for one more scrape before it exits.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use consensus::{Node, StopReason};

use crate::admin::Metrics;
use crate::lifecycle::Lifecycle;

/// Holds the last finding as text. Its modification time is the time of the finding.
const FILE_NAME: &str = "DAMAGE_FOUND";

/// A little more than Prometheus's default scrape interval.
const SCRAPE_WAIT_MAX: Duration = Duration::from_secs(65);

/// Time for the scraper to read the page.
const RESPONSE_WAIT: Duration = Duration::from_secs(1);

/// Reports the finding of an earlier run, if there was one.
pub(crate) fn recall(data_dir: &Path, life: &Lifecycle) {
    if let Ok(at) = data_dir.join(FILE_NAME).metadata().and_then(|file| file.modified()) {
        life.set_damage_found(seconds(at));
    }
}

/// Records the finding, if the node has stopped because of damaged data.
pub(crate) async fn report(node: &Node, data_dir: &Path, life: &Lifecycle, metrics: &Metrics) {
    let Some(reason) = node.stopped().borrow().clone().filter(StopReason::is_damage) else {
        return;
    };
    life.set_damage_found(seconds(SystemTime::now()));
    let scraped = metrics.next_scrape();
    let kept = std::fs::write(data_dir.join(FILE_NAME), format!("{reason}\n"));
    if kept.is_err() || matches!(reason, StopReason::Log(_)) {
        let _late = tokio::time::timeout(SCRAPE_WAIT_MAX, scraped).await;
        tokio::time::sleep(RESPONSE_WAIT).await;
    }
}

fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
