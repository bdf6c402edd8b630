//! The command's flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::chaos::ScheduledFault;
use super::slo::Objective;
use app::config::Flag;
use app::options::{Credentials, reach};
use app::output::duration;

/// Puts load on a cluster through its public door, then proves that nothing was lost or doubled.
///
/// Starts three nodes and a gateway of its own, unless `--cluster` names one that is there. Leaves a folder with the
/// numbers, a page to look at, and everything that `paycore verify` needs.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore bench transfer-uniform --spawn 3 --duration 30s")]
pub struct Args {
    /// What is done.
    pub(super) workload: Workload,
    /// Start so many node processes and a gateway on this machine, with their data in the run's folder. 3 if nothing
    /// is said.
    #[arg(long, value_name = "NODES", value_parser = clap::value_parser!(u8).range(1..=9))]
    pub(super) spawn: Option<u8>,
    /// Use a cluster that is there: one of its gateways' gRPC doors. Certificates and key are those of the settings. Only
    /// an operator's key will do: accounts are opened with money in them, and the books are audited.
    #[arg(long, value_name = "URL", conflicts_with = "spawn")]
    pub(super) cluster: Option<String>,
    #[command(flatten)]
    pub(super) credentials: Credentials,
    /// With --cluster: nobody else moves money there meanwhile, so that the trial balance of every shard is drawn up too.
    #[arg(long, requires = "cluster")]
    pub(super) alone: bool,
    /// How many shards the cluster has.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(super) shards: u16,
    /// What the nodes that are started keep their checkpoints in.
    #[arg(long, value_enum, default_value_t = Store::Sled)]
    pub(super) store: Store,
    /// How long requests are made. 30s if nothing is said; 60s for midnight.
    #[arg(long, value_parser = duration)]
    pub(super) duration: Option<Duration>,
    /// How many requests are made, instead of for how long.
    #[arg(long, conflicts_with = "duration", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) count: Option<u64>,
    /// How many accounts take part.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(2..=100_000_000))]
    pub(super) accounts: u32,
    /// Requests in one frame at the most. 8192 if nothing is said; 1 for transfer-single, checkout, offer, repayment and wallet, 64 for
    /// envelope-rush and spring-festival.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=8_192))]
    pub(super) batch: Option<u16>,
    /// How many connections. 4 if nothing is said; 256 for transfer-single, 64 for checkout, offer, repayment and wallet, 50 for envelope-rush and
    /// spring-festival.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=4_096))]
    pub(super) connections: Option<u16>,
    /// How many frames, or single calls, each connection keeps open.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16_384))]
    pub(super) inflight: u16,
    /// Requests a second, begun on time whether or not earlier ones are answered (open loop). Without it, each answer
    /// makes room for the next request (closed loop). spring-festival: so many at midnight, 6000 if nothing is said; midnight: 5000.
    #[arg(long, value_name = "R", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub(super) rate: Option<u64>,
    /// What was surely not done, such as a request refused as OVERLOADED, is not sent again: its caller has gone.
    #[arg(long)]
    pub(super) no_retries: bool,
    /// transfer-hot: how many of a hundred transfers pay the one merchant.
    #[arg(long, default_value = "80%", value_parser = percent)]
    pub(super) hot: u8,
    /// How many of a hundred transfers pay an account of another shard. As chance has it if nothing is said: with four
    /// shards, three of four.
    #[arg(long, value_name = "P%", value_parser = percent)]
    pub(super) cross: Option<u8>,
    /// envelope-rush, spring-festival: shares in each envelope. 100 if nothing is said; 10 for spring-festival.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(super) shares: Option<u16>,
    /// envelope-rush, spring-festival: how many people claim each share; one of them gets it.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    pub(super) claims: u16,
    /// envelope-rush, spring-festival: how often somebody looks at an envelope for each share that is paid out.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(0..=1_000))]
    pub(super) views: u16,
    /// repayment, wallet: how many of a hundred requests the bank drops, how many it answers late, and how many payments it makes late, declines,
    /// and declines but makes all the same.
    #[arg(long, default_value = "5%", value_parser = percent)]
    pub(super) bank_errors: u8,
    /// midnight: how many things fall due at once, 20 seconds after the beginning.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub(super) due: u32,
    /// How requests are carried. Single calls for transfer-single, checkout, offer, repayment and wallet, else a session.
    #[arg(long, value_enum)]
    pub(super) door: Option<Api>,
    /// What idempotency keys look like: UUIDv7 in the order of time, or free-form without any order.
    #[arg(long, value_enum, default_value_t = KeyOrder::Ordered)]
    pub(super) keys: KeyOrder,
    /// Faults at times after the beginning, such as `leader-kill@10s,gateway-kill@20s`. Kinds: leader-kill, node-kill,
    /// gateway-kill, all-kill, and for repayment and wallet bank-kill. What is killed is started again after 2 s.
    #[arg(long, value_name = "FAULT@TIME", value_delimiter = ',', conflicts_with = "cluster")]
    pub(super) chaos: Vec<ScheduledFault>,
    /// What the run's requests are made from. A new one if nothing is said; it is printed.
    #[arg(long)]
    pub(super) seed: Option<u64>,
    /// The run's folder. A new one in `runs` if nothing is said.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,
    /// Every frame of a session asks to be traced, and the report names the traces in which the slowest requests were answered. Gateways
    /// and nodes send them to their collector: those that the run starts, to the one in `PAYCORE__TRACE__OTLP`.
    #[arg(long)]
    pub(super) trace: bool,
    /// Show the report in a browser at the end: the program that BROWSER names, or the desktop's.
    #[arg(long)]
    pub(super) open: bool,
    /// An earlier run's folder, or `last`: its rates and latencies are shown beside this run's.
    #[arg(long, value_name = "DIR")]
    pub(super) baseline: Option<PathBuf>,
    /// What must be reached, such as `p99<=100ms,pause_max<=5s,posted_per_s>=150000`.
    #[arg(long, value_name = "EXPR", value_delimiter = ',')]
    pub(super) slo: Vec<Objective>,
}

impl Args {
    /// The flags that are settings too, of a run that speaks to a cluster for a person.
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
    /// Transfers between any two accounts.
    TransferUniform,
    /// Transfers of which most pay one merchant.
    TransferHot,
    /// Transfers between any two accounts, each a request of its own.
    TransferSingle,
    /// Far more people than there are shares claim red envelopes. Shares that are paid out count as posted.
    EnvelopeRush,
    /// New Year's Eve: the same, with a warm-up, an evening, a countdown, a midnight of ten times the beginning, a long tail, and
    /// envelopes that expire. Unless --chaos says otherwise, a leader of the run's own cluster is killed at midnight.
    SpringFestival,
    /// Merchants charge, customers pay, and merchants are settled with; one customer in ten has everything back.
    Checkout,
    /// Transfers that their receivers confirm; one in ten is returned.
    Offer,
    /// Credit cards are repaid at a bank of the run's own, which errs.
    Repayment,
    /// Customers with bound cards top up, withdraw, repay, pay by card, online and by all three codes; merchants refund and share, employers pay
    /// wages. With fees and limits, at a bank of the run's own, which errs.
    Wallet,
    /// Transfers between any two accounts, while as many things fall due at once as --due says: cards that are repaid by themselves, and
    /// holds that nobody has posted.
    Midnight,
}

impl Workload {
    /// As the command line has it.
    pub fn name(self) -> String {
        flag(&self)
    }

    /// Whether it takes a cluster that the run starts: to kill a leader, or to read what only that and its bank write down.
    pub const fn wants_own_cluster(self) -> bool {
        match self {
            Self::TransferUniform
            | Self::TransferHot
            | Self::TransferSingle
            | Self::EnvelopeRush => false,
            Self::SpringFestival
            | Self::Checkout
            | Self::Offer
            | Self::Repayment
            | Self::Wallet
            | Self::Midnight => true,
        }
    }
}

/// What nodes keep their checkpoints in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Store {
    /// sled's files.
    Sled,
    /// redb's files.
    Redb,
    /// Nothing that survives the process.
    Memory,
}

/// How requests are carried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Api {
    /// One stream for each connection, whose frames carry many requests.
    Session,
    /// One gRPC call for each request.
    Unary,
    /// One HTTP call for each request, in JSON; each caller has a connection.
    Http,
}

/// What idempotency keys look like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum KeyOrder {
    /// UUIDv7s of the time at which they are used, in rising order.
    Ordered,
    /// Free-form texts without time or order.
    Random,
}

/// Names a value as its flag does.
pub(super) fn flag(value: &impl ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}

/// Reads `80%` or `80`.
fn percent(text: &str) -> Result<u8, String> {
    let digits = text.strip_suffix('%').unwrap_or(text);
    let percent = digits.parse().ok().filter(|percent| *percent <= 100);
    percent.ok_or_else(|| format!("`{text}` is no percentage; write it as 80%"))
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
    fn whatever_is_refused_or_kills_nobody_on_another_cluster_wants_its_own() {
        for workload in Workload::value_variants() {
            let name = workload.name();
            let faults = |more: &[&str]| {
                let words = [&["bench", name.as_str()][..], more].concat();
                let args = Line::try_parse_from(words).unwrap().args;
                Plan::of(&args, &Client::default()).ok().map(|plan| plan.chaos.len())
            };
            let is_less = faults(&["--cluster", "127.0.0.1:1"]) != faults(&[]);
            assert_eq!(workload.wants_own_cluster(), is_less, "{name}");
        }
    }

    #[test]
    fn percentages_are_read_as_written() {
        assert_eq!((percent("80%"), percent("100"), percent("0%")), (Ok(80), Ok(100), Ok(0)));
        assert!(percent("101%").is_err() && percent("%").is_err());
    }
}
