//! Sets up logging to stderr. The default format is JSON, unless stderr is a terminal.

use std::io::IsTerminal as _;

use tracing::subscriber::NoSubscriber;
use tracing_subscriber::EnvFilter;

use crate::config::{Log, LogFormat};
use crate::exit::Failure;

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
    let filter = EnvFilter::try_new(with_quiet_raft(&log.level)).map_err(|why| {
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
}
