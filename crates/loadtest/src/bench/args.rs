//! The command's flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::ArgPredicate;
use serde::{Deserialize, Serialize};

use super::chaos::FaultSeries;
use super::rush::Lateness;
use super::slo::Objective;
use super::threads::THREADS_MAX;
use app::config::Flag;
use app::options::{Credentials, reach};
use app::output::duration;

/// Far more requests a second than one generator can send.
pub(super) const RATE_MAX: u64 = 100_000_000;

/// Run a load test and verify that no money was lost or doubled
///
/// Starts three nodes and a gateway, unless --cluster names an existing cluster. Writes a run directory with the
/// measurements, report.html, and the history that `paycore verify` checks.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore bench transfer-uniform --spawn 3 --duration 30s")]
pub struct Args {
    /// Workload to run
    pub(super) workload: Workload,
    /// envelope-rush, spring-festival: a set of defaults, which other flags override
    #[arg(long, value_enum)]
    pub(super) preset: Option<Preset>,
    /// Number of local nodes to start, with one gateway; their data goes in the run directory [default: 3]
    #[arg(long, value_name = "NODES", value_parser = clap::value_parser!(u8).range(1..=128))]
    pub(super) spawn: Option<u8>,
    /// gRPC address of an existing cluster's gateway. Uses the certificates and API key from the settings. Needs an
    /// operator key, to open funded accounts and audit the books
    #[arg(long, value_name = "URL", conflicts_with = "spawn")]
    pub(super) cluster: Option<String>,
    /// With --cluster, declare that the run's funded accounts may stay in its books for ever. Required unless the gateway is on
    /// loopback and no API key is used
    #[arg(long)]
    pub(super) disposable: bool,
    /// With --cluster, declare that there is no other traffic, so that each shard's trial balance is checked too
    #[arg(long, requires = "cluster")]
    pub(super) alone: bool,
    /// Keep the nodes' data in the run directory even if the run passes
    #[arg(long, conflicts_with = "cluster")]
    pub(super) keep_data: bool,
    /// Number of shards. With --cluster it is discovered
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64))]
    #[arg(default_value_ifs = [("cluster", ArgPredicate::IsPresent, "1"), ("preset", ArgPredicate::IsPresent, "16")])]
    pub(super) shards: u16,
    /// Number of Raft groups that carry the shards at the start [default: one for each shard]
    #[arg(long, value_name = "N", conflicts_with = "cluster", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(super) groups: Option<u16>,
    /// Worker threads of each node [default: the cores divided among the nodes and the gateway, at least 1]
    #[arg(long, value_name = "N", conflicts_with = "cluster", value_parser = clap::value_parser!(u16).range(1..=i64::from(THREADS_MAX)))]
    pub(super) node_threads: Option<u16>,
    /// Worker threads of the gateway [default: the cores divided among the nodes and the gateway, at least 1]
    #[arg(long, value_name = "N", conflicts_with = "cluster", value_parser = clap::value_parser!(u16).range(1..=i64::from(THREADS_MAX)))]
    pub(super) gateway_threads: Option<u16>,
    /// Threads of the load generator, at most one for each connection [default: a quarter of the cores, from 1 to 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=i64::from(THREADS_MAX)))]
    pub(super) generator_threads: Option<u16>,
    /// Checkpoint store of the nodes that the bench starts
    #[arg(long, value_enum, default_value_t = Store::Sled)]
    pub(super) store: Store,
    /// Duration of the load [default: 30s; 60s for midnight]. credit-cycle and pay-score go on until their event is over
    #[arg(long, value_parser = duration)]
    pub(super) duration: Option<Duration>,
    /// Send this many requests instead of running for a duration
    #[arg(long, conflicts_with = "duration", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) count: Option<u64>,
    /// Number of accounts
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(2..=100_000_000))]
    #[arg(default_value_ifs([("door", "http", "10000"), ("door", "phone", "10000")]))]
    #[arg(default_value_if("preset", ArgPredicate::IsPresent, "1000000"))]
    pub(super) accounts: u32,
    /// Maximum requests per frame [default: 8192; 1 for transfer-single, transfer-flood, marketplace, checkout, offer,
    /// repayment and wallet; 64 for envelope-rush and spring-festival]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=8_192))]
    pub(super) batch: Option<u16>,
    /// Number of connections [default: 4; 256 for transfer-single, transfer-flood and marketplace; 64 for checkout, offer,
    /// repayment and wallet; 50 for envelope-rush and spring-festival]. A flood gets as many again
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=4_096))]
    pub(super) connections: Option<u16>,
    /// Frames or single calls in flight per connection. An open loop of envelopes sends more frames while claims are
    /// overdue
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16_384))]
    pub(super) inflight: u16,
    /// Requests per second, sent on schedule regardless of responses (open loop). Without a rate, each response
    /// triggers the next request (closed loop). For spring-festival this is the peak rate [default: 6000 for
    /// spring-festival; 5000 for midnight, credit-cycle and pay-score; 1000 for transfer-flood]
    #[arg(long, value_name = "R", value_parser = clap::value_parser!(u64).range(1..=RATE_MAX))]
    pub(super) rate: Option<u64>,
    /// Requests per second during the middle three quarters of the run. The summary reports the phases before, during
    /// and after this surge, and the recovery. Its requests are dropped if they cannot be sent within 500 ms
    #[arg(long, value_name = "R", requires = "rate", conflicts_with = "count", value_parser = clap::value_parser!(u64).range(1..=RATE_MAX))]
    pub(super) surge: Option<u64>,
    /// Checkouts a second, and as many repayments, that devices sign beside the load, in its tenant and in one other.
    /// A cluster that the bench starts gets TLS, API keys and a bank [default: 20 with --preset new-years-eve;
    /// otherwise 0]
    #[arg(long, value_name = "R", value_parser = clap::value_parser!(u16).range(0..=1_000))]
    pub(super) trickle: Option<u16>,
    /// Leave the requests of this first part of the run out of the latencies [default: 1s with --find-peak, and at most
    /// half of --duration; otherwise none]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub(super) warm_up: Option<Duration>,
    /// Do not retry requests that certainly had no effect, such as those refused with OVERLOADED
    #[arg(long)]
    pub(super) no_retries: bool,
    /// transfer-hot: percentage of transfers that pay the hot merchant
    #[arg(long, default_value = "80%", value_parser = percent)]
    pub(super) hot: u8,
    /// Percentage of transfers that cross shards [default: random payees, which gives 75% with four shards]
    #[arg(long, value_name = "P%", value_parser = percent)]
    pub(super) cross: Option<u8>,
    /// envelope-rush, spring-festival: shares per envelope [default: 100; 10 for spring-festival]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(super) shares: Option<u16>,
    /// envelope-rush, spring-festival: claims per share, of which one succeeds
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    pub(super) claims: u16,
    /// envelope-rush, spring-festival: envelope reads per share paid
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(0..=1_000))]
    pub(super) views: u16,
    /// envelope-rush, spring-festival: API to read envelopes through
    #[arg(long, value_name = "API", value_enum, default_value_t = ViewApi::Unary)]
    #[arg(default_value_ifs([("door", "http", "unary"), ("door", "phone", "unary")]))]
    #[arg(default_value_if("preset", ArgPredicate::IsPresent, "session"))]
    pub(super) view_api: ViewApi,
    /// With --preset, how long claims and views go on after an envelope's last share, or a range such as `60s..65s`
    /// [default: 1m]
    #[arg(long, value_name = "TIME", requires = "preset")]
    pub(super) late: Option<Lateness>,
    /// With --preset new-years-eve, percentage of envelopes that are sent with the password instead of a device's
    /// signature [default: 0%]
    #[arg(long, value_name = "P%", value_parser = percent)]
    pub(super) by_password: Option<u8>,
    /// repayment, wallet: rate of each bank fault (dropped request, slow response, late payment, decline, and payment
    /// after a decline)
    #[arg(long, default_value = "5%", value_parser = percent)]
    pub(super) bank_errors: u8,
    /// midnight: number of autopays and holds that come due together, 20 seconds into the run. credit-cycle,
    /// pay-score: number of credit lines or scores
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub(super) due: u32,
    /// API to send requests through [default: unary for transfer-single, transfer-flood, marketplace, checkout, offer,
    /// repayment and wallet; otherwise session]
    #[arg(long, visible_alias = "api", value_name = "API", value_enum)]
    pub(super) door: Option<Api>,
    /// Kind of idempotency keys
    #[arg(long, value_enum, default_value_t = KeyOrder::Ordered)]
    #[arg(default_value_if("preset", ArgPredicate::IsPresent, "random"))]
    pub(super) keys: KeyOrder,
    /// Faults to inject, timed from the start, such as `leader-kill@10s,gateway-kill@20s`. Faults: leader-kill,
    /// node-kill, gateway-kill, all-kill, and bank-kill (repayment, wallet and --trickle). Killed processes restart after 2
    /// seconds. `leader-kill@4sx50` strikes every 4 seconds, 50 times, and waits for the restarted node to catch up.
    /// `scale-4@10s` runs `paycore cluster scale --groups 4`; if that fails, so does the run
    #[arg(long, value_name = "FAULT@TIME", value_delimiter = ',', conflicts_with = "cluster")]
    pub(super) chaos: Vec<FaultSeries>,
    /// Random seed for the requests [default: a new seed, which is printed]
    #[arg(long)]
    pub(super) seed: Option<u64>,
    /// Run directory [default: a new directory under `runs`]
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,
    /// Trace every session frame, and list the slowest requests' traces in the report. Processes started by the bench
    /// export to the collector in `PAYCORE__TRACE__OTLP`
    #[arg(long)]
    pub(super) trace: bool,
    /// Open the report afterwards, with BROWSER or the default browser
    #[arg(long)]
    pub(super) open: bool,
    /// Compare rates and latencies with an earlier run: its directory, or `last`
    #[arg(long, value_name = "DIR")]
    pub(super) baseline: Option<PathBuf>,
    /// Objectives that the run must meet, such as `p99<=100ms,pause_max<=5s,posted_per_s>=150000`
    #[arg(long, value_name = "EXPR", value_delimiter = ',')]
    pub(super) slo: Vec<Objective>,
    /// Search for the highest --rate that is sustained and meets --slo, in up to 12 runs of --duration each
    #[arg(long, requires = "slo", conflicts_with_all = ["count", "surge"])]
    pub(super) find_peak: bool,
    /// With --cluster, open the accounts and then wait until this time, such as 2027-02-05T23:55:00+08:00. Several
    /// generators then start together, and `paycore verify` merges their runs
    #[arg(long, value_name = "TIME", requires = "cluster", conflicts_with_all = ["find_peak", "spawn"])]
    pub(super) start_at: Option<jiff::Timestamp>,
    // Last, because its help heading applies to all flags after it.
    #[command(flatten)]
    pub(super) credentials: Credentials,
}

impl Args {
    /// Whether the cluster is asked for its shard count. A `--shards` other than the default is checked instead.
    pub(super) const fn discovers_shards(&self) -> bool {
        self.cluster.is_some() && self.shards == 1
    }

    /// The flags that override settings. `None` unless the run uses an existing cluster.
    pub fn flags(&self) -> Option<Vec<Flag>> {
        let endpoint = self.cluster.as_ref()?;
        Some(
            std::iter::once(reach("--cluster", endpoint)).chain(self.credentials.flags()).collect(),
        )
    }
}

/// What is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Batched transfers between random accounts
    TransferUniform,
    /// Transfers that mostly pay one merchant
    TransferHot,
    /// Transfers between random accounts, one per call
    TransferSingle,
    /// Single transfers at --rate. In the second half, one more account pays at ten times that rate
    TransferFlood,
    /// Red envelopes with far more claims than shares. Only paid shares count as posted
    EnvelopeRush,
    /// Red envelopes on New Year's Eve: warm-up, evening, countdown, a tenfold midnight peak, a long tail and expiries.
    /// If the bench started the cluster, a leader is killed at midnight unless --chaos is given
    SpringFestival,
    /// Charges are created, paid and settled; one in ten is fully refunded
    Checkout,
    /// Offers are sent and accepted; one in ten is returned
    Offer,
    /// Credit card repayments through a simulated bank with faults
    Repayment,
    /// A mix of top-ups, withdrawals, repayments, card, online and QR payments, refunds, profit sharing and payroll,
    /// with fees, limits and a simulated bank with faults
    Wallet,
    /// Transfers between random accounts, while --due autopays and hold expiries come due together
    Midnight,
    /// Transfers between random accounts, while --due credit lines are billed halfway through the run
    CreditCycle,
    /// Transfers between random accounts, while --due Pay Scores get their 03:00 update halfway through the run. A leader
    /// is killed during the update unless --chaos is given
    PayScore,
    /// Transactions of three legs, one per call: a buyer pays a seller, a courier and the one fee account
    Marketplace,
}

impl Workload {
    /// The workload's name on the command line.
    pub fn name(self) -> String {
        flag(&self)
    }

    /// Whether the workload does more on a cluster that the run starts itself: it kills a leader,
    /// sets the fees, or reads the files of that cluster and its bank.
    pub const fn wants_own_cluster(self) -> bool {
        match self {
            Self::TransferUniform
            | Self::TransferHot
            | Self::TransferSingle
            | Self::TransferFlood
            | Self::Marketplace
            | Self::EnvelopeRush => false,
            Self::SpringFestival
            | Self::Checkout
            | Self::Offer
            | Self::Repayment
            | Self::Wallet
            | Self::Midnight
            | Self::CreditCycle
            | Self::PayScore => true,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Preset {
    /// An assumed New Year's Eve: 2.6 shares an envelope with a long tail, 5% of envelopes unclaimed, and --late 1m
    /// --shards 16 --groups 1 --accounts 1000000 --keys random --view-api session
    Festival,
    /// The same load with protected wallets, greetings and sends that a device signs, while the feed is
    /// read, and with --trickle 20. The cluster that the bench starts
    /// has TLS, API keys, a risk engine that takes 20 ms, and a continuous backup. With --api phone or http:
    /// --accounts 10000 --connections 256
    NewYearsEve,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ViewApi {
    /// One gRPC call per view
    Unary,
    /// One gRPC stream per connection, with up to 256 views per frame
    Session,
}

/// What nodes keep their checkpoints in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Store {
    /// sled, on disk
    Sled,
    /// redb, on disk
    Redb,
    /// In memory; lost when the process exits
    Memory,
}

/// How requests are carried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Api {
    /// One gRPC stream per connection, with many requests per frame
    Session,
    /// One gRPC call per request
    Unary,
    /// One HTTP/JSON call per request, and one connection per caller
    Http,
    /// As http, with a session for each customer instead of an API key. Needs --preset new-years-eve
    Phone,
}

impl Api {
    pub(super) const fn is_http(self) -> bool {
        matches!(self, Self::Http | Self::Phone)
    }
}

/// What idempotency keys look like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum KeyOrder {
    /// UUIDv7 keys in time order
    Ordered,
    /// Free-form keys in random order
    Random,
}

/// A value's name on the command line.
pub(super) fn flag(value: &impl ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}

/// Parses `80%` or `80`.
fn percent(text: &str) -> Result<u8, String> {
    let digits = text.strip_suffix('%').unwrap_or(text);
    let percent = digits.parse().ok().filter(|percent| *percent <= 100);
    percent.ok_or_else(|| format!("`{text}` is not a percentage; write it as 80%"))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::bench::plan::Plan;
    use app::config::settings::Client;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: Args,
    }

    #[test]
    fn workloads_that_are_limited_on_an_existing_cluster_want_their_own() {
        for workload in Workload::value_variants() {
            let name = workload.name();
            let faults = |more: &[&str]| {
                let words = [&["bench", name.as_str()][..], more].concat();
                let args = Line::try_parse_from(words).unwrap().args;
                Plan::of(&args, &Client::default()).ok().map(|plan| plan.chaos.len())
            };
            let is_less = faults(&["--cluster", "127.0.0.1:1"]) != faults(&[]);
            let is_flow =
                matches!(workload, Workload::Checkout | Workload::Offer | Workload::Repayment);
            assert_eq!(workload.wants_own_cluster(), is_less || is_flow, "{name}");
        }
    }

    #[test]
    fn the_preset_changes_only_the_flags_that_are_not_given() {
        let args =
            |flags: &str| Line::try_parse_from(format!("bench {flags}").split(' ')).unwrap().args;
        let plan = |flags| {
            let plan = Plan::of(&args(flags), &Client::default()).ok()?;
            Some((plan.shards, plan.groups?, plan.accounts, plan.keys, plan.view_api))
        };
        let released = Some((1, 1, 10_000, KeyOrder::Ordered, ViewApi::Unary));
        assert_eq!(plan("envelope-rush"), released);
        let preset = Some((16, 1, 1_000_000, KeyOrder::Random, ViewApi::Session));
        assert_eq!(plan("spring-festival --preset festival"), preset);
        let explicit = "envelope-rush --preset festival --shards 1 --accounts 10000 --keys ordered --view-api unary";
        assert_eq!(plan(explicit), released);
        assert_eq!(plan("checkout --preset festival"), None);
        assert!(args("envelope-rush --preset festival --cluster 127.0.0.1:1").discovers_shards());
    }

    #[test]
    fn new_years_eve_goes_in_sessions_or_over_http_and_refuses_what_it_cannot_use() {
        let plan = |flags: &str| {
            let words = "bench envelope-rush".split(' ').chain(flags.split(' '));
            let args = Line::try_parse_from(words).unwrap().args;
            let plan = Plan::of(&args, &Client::default()).map_err(|why| why.to_string())?;
            Ok::<_, String>((plan.shards, plan.accounts, plan.connections, plan.view_api))
        };
        let eve = |flags: &str| plan(&format!("--preset new-years-eve {flags}"));
        assert_eq!(eve("--by-password 1%"), plan("--preset festival"));
        assert_eq!(eve("--api phone"), Ok((16, 10_000, 256, ViewApi::Unary)));
        assert_eq!(eve("--api http"), eve("--api phone"));
        for (refused, word) in [
            (eve("--api unary"), "--api session"),
            (eve("--api phone --cluster 127.0.0.1:1"), "--api phone supports neither"),
            (eve("--api phone --view-api session"), "--view-api"),
            (plan("--preset festival --api http"), "--api session"),
            (plan("--preset festival --api phone"), "new-years-eve"),
            (plan("--preset festival --by-password 1%"), "new-years-eve"),
        ] {
            assert!(refused.clone().is_err_and(|why| why.contains(word)), "{refused:?}");
        }
    }

    #[test]
    fn the_trickle_and_the_warm_up_have_defaults_and_refuse_what_they_cannot_do() {
        let plan = |flags: &str| {
            let args = Line::try_parse_from(format!("bench {flags}").split(' ')).unwrap().args;
            let plan = Plan::of(&args, &Client::default()).map_err(|why| why.to_string())?;
            Ok::<_, String>((plan.trickle, plan.warm_up.as_millis()))
        };
        assert_eq!(plan("envelope-rush --preset festival"), Ok((0, 0)));
        assert_eq!(plan("envelope-rush --preset new-years-eve --warm-up 2s"), Ok((20, 2_000)));
        assert_eq!(plan("transfer-uniform --trickle 5 --find-peak --slo p99<1s"), Ok((5, 1_000)));
        assert_eq!(plan("checkout --duration 1s --find-peak --slo p99<1s"), Ok((0, 500)));
        for (flags, word) in [
            ("wallet --trickle 1", "--trickle"),
            ("offer --api session", "offer needs --api unary"),
            ("checkout --api session --trace", "--trace"),
            ("transfer-single --api http --trickle 1", "--trickle"),
            ("transfer-single --duration 2s --warm-up 2s", "--warm-up"),
            ("transfer-single --slo trickle_p99<1s", "needs --trickle"),
            ("transfer-single --rate 5 --surge 9 --duration 4s --slo recovery<3s", "24s"),
        ] {
            assert!(plan(flags).is_err_and(|why| why.contains(word)), "{flags}");
        }
    }

    #[test]
    fn more_groups_than_shards_are_refused() {
        let refusal = |flags: &str| {
            let words = "bench transfer-single --shards 4".split(' ').chain(flags.split(' '));
            let args = Line::try_parse_from(words).unwrap().args;
            Plan::of(&args, &Client::default()).err().map(|why| why.to_string())
        };
        assert_eq!(refusal("--groups 4 --chaos scale-4@1s"), None);
        assert!(refusal("--groups 5").unwrap().contains("--groups 5"));
        assert!(refusal("--chaos scale-5@1s").unwrap().contains("--chaos scale-5"));
    }

    #[test]
    fn percentages_are_read_as_written() {
        assert_eq!((percent("80%"), percent("100"), percent("0%")), (Ok(80), Ok(100), Ok(0)));
        assert!(percent("101%").is_err() && percent("%").is_err());
    }
}
