//! Sets up logging to stderr. The default format is JSON, unless stderr is a terminal.

use std::io::IsTerminal as _;

use tracing::subscriber::NoSubscriber;
use tracing_subscriber::EnvFilter;

use crate::config::{Log, LogFormat};
use crate::exit::Failure;

/// Log targets of earlier releases, and the targets that their events have now.
const MOVED_TARGETS: &[(&str, &str)] = &[
    ("consensus::beat", "consensus::peers::heartbeat"),
    ("consensus::checkpoint", "consensus::group::checkpoint"),
    ("consensus::checkpoint", "consensus::group::keeper"),
    ("consensus::desk", "consensus::peers::responder"),
    ("consensus::failover", "consensus::peers::failover"),
    ("consensus::log", "storage::log"),
    ("consensus::machine", "consensus::shard::step"),
    ("consensus::merger", "consensus::group::merger"),
    ("consensus::rebuild", "consensus::group::rebuild"),
    ("consensus::register", "consensus::peers::register"),
    ("consensus::spill", "consensus::shard::spill"),
    ("consensus::store", "storage::store"),
    ("gateway::gateway", "ingress::server"),
    ("gateway::http", "ingress::http"),
    ("gateway::incoming", "access::incoming"),
    ("gateway::tls", "access::tls"),
    ("paycore::bank", "bank"),
    ("paycore::bank::errands", "bank::external_calls"),
    ("paycore::callbacks", "server::webhooks"),
    ("paycore::config", "app::config"),
    ("paycore::keys", "server::keys"),
    ("paycore::risk", "server::risk"),
    ("paycore::server", "server"),
    ("shard::office", "shard::group_runtime"),
    ("shard::office::errands", "shard::group_runtime::external_calls"),
    ("shard::shard_runtime", "shard::group_runtime"),
];

/// Adds directives for events that have moved, so that a filter written for an older release selects the same events.
fn with_moved_targets(filter: &str) -> String {
    let mut added: Vec<(usize, String)> = Vec::new();
    for directive in filter.split(',') {
        let (target, rest) =
            directive.split_at(directive.find(['=', '[']).unwrap_or(directive.len()));
        for (old, new) in MOVED_TARGETS.iter().filter(|_| !target.is_empty()) {
            let inside = target.strip_prefix(old).or_else(|| old.starts_with(target).then_some(""));
            added.extend(inside.map(|inside| (target.len(), format!("{new}{inside}{rest}"))));
        }
    }
    // Of two directives for one target, the later wins. So more specific ones go later, and the
    // user's own go last.
    added.sort_by_key(|(specific, _)| *specific);
    let directives = added.iter().map(|(_, directive)| directive.as_str());
    directives.chain([filter]).collect::<Vec<_>>().join(",")
}

/// Keeps only openraft's errors at `info` and `warn`. It traces each step of an election there, and each message to a peer that is
/// down; `consensus` logs those events once. A directive for `openraft` in the filter comes later, and wins.
fn with_quiet_raft(filter: &str) -> String {
    let is_usual = |directive: &str| {
        ["info", "warn"].iter().any(|level| directive.trim().eq_ignore_ascii_case(level))
    };
    let quiet = if filter.split(',').any(is_usual) { "openraft=error," } else { "" };
    format!("{quiet}{filter}")
}

/// Disables logging explicitly. Without a subscriber, `tracing` would try to forward every event to
/// the `log` crate.
pub fn silence() {
    // This fails only if a subscriber is already installed.
    let _ = tracing::subscriber::set_global_default(NoSubscriber::new());
}

/// Starts logging. Later calls have no effect.
///
/// # Errors
/// When the filter is invalid.
pub fn begin(log: &Log) -> Result<(), Failure> {
    let filter =
        EnvFilter::try_new(with_quiet_raft(&with_moved_targets(&log.level))).map_err(|why| {
            Failure::config(format!(
                "`log.level` is `{}`: {why}; write a filter such as `info,consensus=debug`",
                log.level
            ))
        })?;
    // Overrides the user's filter: below `info`, h2 logs frame contents, including credentials.
    let quiet = "h2=info".parse().expect("a directive");
    let filter = filter.add_directive(quiet);
    let is_json = match log.format {
        LogFormat::Auto => !std::io::stderr().is_terminal(),
        LogFormat::Human => false,
        LogFormat::Json => true,
    };
    let events = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    // The library reports a failed write with `eprintln!`, which panics if stderr is a closed pipe.
    let events = events.log_internal_errors(false);
    // This fails only if a subscriber is already installed.
    let _ = if is_json { events.json().try_init() } else { events.with_target(false).try_init() };
    Ok(())
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    /// Whether a filter lets debug events of the log, the store and a node through.
    fn selects(filter: &str) -> [bool; 3] {
        let filter = EnvFilter::new(with_moved_targets(filter));
        tracing::subscriber::with_default(tracing_subscriber::registry().with(filter), || {
            [
                enabled!(target: "storage::log::wal", Level::DEBUG),
                enabled!(target: "storage::store::install", Level::DEBUG),
                enabled!(target: "server::node", Level::DEBUG),
            ]
        })
    }

    #[test]
    fn openraft_is_quiet_unless_it_is_asked_for() {
        let shows = |filter: &str| {
            let filter = EnvFilter::new(with_quiet_raft(filter));
            tracing::subscriber::with_default(tracing_subscriber::registry().with(filter), || {
                [
                    enabled!(target: "openraft::core", Level::ERROR),
                    enabled!(target: "openraft::core", Level::WARN),
                ]
            })
        };
        assert_eq!(shows("info"), [true, false]);
        assert_eq!(shows("warn,consensus=debug"), [true, false]);
        assert_eq!(shows("info,openraft=info"), [true, true]);
        assert_eq!(shows("debug"), [true, true]);
        assert_eq!(shows("off"), [false, false]);
    }

    #[test]
    fn filters_of_the_first_release_select_events_that_have_moved() {
        assert_eq!(selects("info"), [false, false, false]);
        assert_eq!(selects("info,consensus=debug"), [true, true, false]);
        assert_eq!(selects("consensus::log=warn,consensus=debug"), [false, true, false]);
        assert_eq!(selects("info,paycore=debug"), [false, false, true]);
        assert_eq!(selects("info,paycore::server::node=debug"), [false, false, true]);
        assert_eq!(selects("storage::store=info,consensus=debug"), [true, false, false]);
    }
}
