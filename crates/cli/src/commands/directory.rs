//! `paycore directory`: shows the cluster's metadata and raises the feature level.

use clap::Subcommand;
use client::Client;
use serde::Serialize;
use wire::proto::v1;

use super::context::CliContext;
use super::tables::when;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show};

/// Show cluster metadata and raise the feature level
///
/// Operators only.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show nodes, shards, tenants, keys and tables
    #[command(after_help = "Example:\n  paycore directory show")]
    Show,
    /// Raise the feature level by one, permanently
    ///
    /// Every node must run a release that supports the level. The raise is refused while one of its questions is open, and
    /// lists them.
    #[command(after_help = "Example:\n  paycore directory raise-level 6")]
    RaiseLevel {
        /// Target feature level
        #[arg(value_name = "LEVEL")]
        level: u32,
        #[command(flatten)]
        answers: Answers,
        #[command(flatten)]
        key: KeyArg,
    },
}

/// The answers that travel with a raise of the feature level.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Answers {
    /// Answer a question of the raise, such as `bound-consent:7`; repeat it, or separate answers with commas
    #[arg(long, value_name = "ANSWER", value_delimiter = ',')]
    pub(super) accept: Vec<String>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Show => app::block_on(async {
            let known = context.connect().await?.directory().await?;
            context.screen().show(&Known::new(&known))
        }),
        Command::RaiseLevel { level, answers, key } => {
            let (level, accept) = (*level, answers.accept.clone());
            let ask = |client: Client, idempotency_key| async move {
                client.raise_level(v1::RaiseLevelRequest { idempotency_key, level, accept }).await
            };
            context.change(key, ask)
        }
    }
}

#[derive(Serialize)]
struct Known {
    version: u64,
    level: u32,
    told: String,
    nodes: Vec<NodeLine>,
    shards: Vec<ShardLine>,
    tenants: Vec<TenantLine>,
    api_keys: Vec<KeyLine>,
    tables: Vec<TableLine>,
    aliases: u64,
}

#[derive(Serialize)]
struct NodeLine {
    node: u64,
    address: String,
    level_max: u32,
    retired: bool,
}

#[derive(Serialize)]
struct ShardLine {
    shard: u32,
    voters: Vec<u64>,
    learners: Vec<u64>,
    /// When the shard last received a directory update. `-` for the meta group itself.
    heard: String,
    /// The directory version of the last change that the shard received.
    heard_version: u64,
}

#[derive(Serialize)]
struct TenantLine {
    tenant: u32,
    label: String,
    requests_per_second: Option<u32>,
    burst: Option<u32>,
}

#[derive(Serialize)]
struct KeyLine {
    name: String,
    tenant: u32,
    scope: &'static str,
    expires: String,
}

#[derive(Serialize)]
struct TableLine {
    name: String,
    effective_time: String,
    version: u64,
}

impl Known {
    fn new(known: &v1::GetDirectoryResponse) -> Self {
        let node = |node: &v1::DirectoryNode| NodeLine {
            node: node.node_id,
            address: node.address.clone(),
            level_max: node.level_max,
            retired: node.is_retired,
        };
        let shard = |shard: &v1::DirectoryShard| ShardLine {
            shard: shard.shard,
            voters: shard.voters.clone(),
            learners: shard.learners.clone(),
            heard: when(shard.heard_time.as_ref()),
            heard_version: shard.heard_version,
        };
        let tenant = |tenant: &v1::Tenant| TenantLine {
            tenant: tenant.tenant,
            label: tenant.label.clone(),
            requests_per_second: tenant.rate.as_ref().map(|rate| rate.requests_per_second),
            burst: tenant.rate.as_ref().map(|rate| rate.burst),
        };
        let key = |key: &v1::ApiKey| KeyLine {
            name: key.name.clone(),
            tenant: key.tenant,
            scope: scope(key.scope()),
            expires: when(key.expire_time.as_ref()),
        };
        let table = |table: &v1::Table| TableLine {
            name: table.name.clone(),
            effective_time: when(table.effective_time.as_ref()),
            version: table.version,
        };
        Self {
            version: known.version,
            level: known.level,
            told: when(known.tell_time.as_ref()),
            nodes: known.nodes.iter().map(node).collect(),
            shards: known.shards.iter().map(shard).collect(),
            tenants: known.tenants.iter().map(tenant).collect(),
            api_keys: known.api_keys.iter().map(key).collect(),
            tables: known.tables.iter().map(table).collect(),
            aliases: known.aliases,
        }
    }
}

pub(super) const fn scope(scope: v1::ApiKeyScope) -> &'static str {
    match scope {
        v1::ApiKeyScope::Unspecified => "none",
        v1::ApiKeyScope::Read => "read",
        v1::ApiKeyScope::Lender => "lender",
        v1::ApiKeyScope::Tenant => "tenant",
        v1::ApiKeyScope::Admin => "admin",
    }
}

impl Show for Known {
    fn text(&self, paint: Paint) -> String {
        let Self { version, level, told, aliases, .. } = self;
        let mut lines = vec![format!(
            "version {version} · feature level {level} · last sent to shards {told} · aliases {aliases}"
        )];
        let last = self.shards.iter().map(|shard| shard.shard).max();
        lines.extend(self.nodes.iter().map(|node| {
            let state = if node.retired { " · retired" } else { "" };
            format!(
                "node {} · {} · supports level {}{state}",
                node.node, node.address, node.level_max
            )
        }));
        lines.extend(self.shards.iter().map(|shard| {
            let name = match shard.heard.as_str() {
                "-" if Some(shard.shard) == last => "meta".to_owned(),
                _ => format!("shard {}", shard.shard),
            };
            let (voters, heard, version) = (&shard.voters, &shard.heard, shard.heard_version);
            format!("{name} · on {voters:?} · last update {heard}, v{version}")
        }));
        lines.extend(self.tenants.iter().map(|tenant| {
            let rate = tenant.requests_per_second.zip(tenant.burst);
            let rate = rate.map_or_else(
                || "no rate limit".to_owned(),
                |(rate, burst)| format!("{rate}/s, burst {burst}"),
            );
            format!("tenant {} · {} · {rate}", tenant.tenant, app::output::one_line(&tenant.label))
        }));
        lines.extend(self.api_keys.iter().map(|key| {
            format!(
                "key {} · tenant {} · {} · until {}",
                key.name, key.tenant, key.scope, key.expires
            )
        }));
        lines.extend(self.tables.iter().map(|table| {
            format!("table {} · from {} · v{}", table.name, table.effective_time, table.version)
        }));
        match lines.split_first() {
            Some((first, rest)) => {
                rest.iter().fold(paint.bold(first), |text, line| text + "\n" + line)
            }
            None => String::new(),
        }
    }
}
