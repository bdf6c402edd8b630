//! `paycore cluster`: inspects a running cluster, and changes its replicas and leaders.
//!
//! Each command reads the cluster's status, plans from it, and runs the steps in order. The cluster
//! is safe after every step, and the command keeps no state. An interrupted command can be run
//! again, and then plans the remaining steps. A lock on the nodes keeps commands from overlapping.

mod admin_client;
mod archive;
mod backup;
mod causes;
mod clock;
mod confirm;
mod drive;
mod floor;
mod follow;
mod hook;
mod level;
mod lock;
mod offline;
mod pins;
mod plan;
mod recover;
mod replace;
mod roll;
mod scale;
mod seals;
mod show;
mod stores;
mod threads;
mod turn;
mod view;
mod wait;
mod zones;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Subcommand;
use jiff::Timestamp;

use super::directory::Answers;
use crate::backup::store::{is_store, locate, recipients};
use admin_client::AdminClient;
use app::config::Topology;
use app::exit::Failure;
use app::output::duration;
use app::{Invocation, block_on};
use consensus::backup::RestoreId;
use drive::Operator;
use hook::Hook;
use roll::{Due, Roll};

/// Inspect, resize, upgrade, back up and restore a cluster
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

/// Flags of every command of this family.
#[derive(Clone, Debug, clap::Args)]
struct Around {
    /// Topology file of the cluster; at least one of its nodes must be reachable
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
    /// Time limit for the whole command
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m")]
    timeout: Duration,
    /// With TLS, the node or gateway whose certificate to present
    #[arg(long = "as", value_name = "PROCESS", default_value = "gateway-1")]
    process: String,
    /// Connect without TLS, to nodes that were started with --plaintext
    #[arg(long)]
    plaintext: bool,
    /// Reason to record in the audit log, if the command changes something
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

/// Flags of commands that change something.
#[derive(Clone, Debug, clap::Args)]
struct Change {
    #[command(flatten)]
    around: Around,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// Flags of commands that restart nodes.
#[derive(Clone, Debug, clap::Args)]
struct Rolling {
    /// Local shell command that restarts a node, such as `ssh {host} systemctl restart paycore-node@{node}`; {address}
    /// is also substituted. Without a hook, each node is asked to exit and its supervisor (systemd, Kubernetes) must
    /// restart it
    #[arg(long, value_name = "COMMAND")]
    hook: Option<String>,
    /// Time limit for each node to come back
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "2m")]
    wait: Duration,
    #[command(flatten)]
    change: Change,
}

impl Rolling {
    fn roll(&self, nodes: &[u64], due: Due) -> Roll {
        let hook = self.hook.clone().map(Hook::new);
        Roll { nodes: nodes.to_vec(), hook, wait: self.wait, due }
    }
}

/// Flags that choose the kind of backup.
#[derive(Clone, Debug, clap::Args)]
struct BackupKind {
    /// Add what DIR lacks to the continuous backup there, or create one
    #[arg(long)]
    incremental: bool,
    /// Keep the continuous backup within seconds of the cluster, until stopped; ignores --timeout
    #[arg(long)]
    follow: bool,
    /// Encrypt a new continuous backup to this age public key; repeatable
    #[arg(long, value_name = "KEY")]
    encrypt_to: Vec<String>,
    /// Time between a continuous backup's bases, from which a restore replays the log
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "24h")]
    base_every: Duration,
    /// Read this stopped node's data directory instead of the cluster; repeatable. One may be an earlier backup to fall back on
    #[arg(long, value_name = "NODE_DIR", conflicts_with_all = ["incremental", "follow", "encrypt_to"])]
    data: Vec<PathBuf>,
}

impl BackupKind {
    /// The plan for a continuous backup, or `None` for a single full backup.
    fn continuous(&self, dir: &Path, timeout: Duration) -> Result<Option<follow::Plan>, Failure> {
        let location = locate(dir)?;
        let recipients = recipients(&self.encrypt_to)?;
        let is_continuous =
            self.incremental || self.follow || is_store(&location) || !recipients.is_empty();
        let timeout = (!self.follow).then_some(timeout);
        Ok(is_continuous.then_some(follow::Plan {
            location,
            recipients,
            base_every: self.base_every,
            timeout,
        }))
    }
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the status of every node and Raft group
    #[command(
        after_help = "Example:\n  paycore cluster status --topology cluster-config/dev-3.toml"
    )]
    Status {
        #[command(flatten)]
        around: Around,
    },
    /// Compare each replica's own hash of a day with the day's seal
    ///
    /// Shows up to 31 days that each replica has hashed since its node started. Exits with 1 if one differs.
    #[command(
        after_help = "Example:\n  paycore cluster seals --topology cluster-config/dev-3.toml"
    )]
    Seals {
        #[command(flatten)]
        around: Around,
    },
    /// Add a node and move its share of replicas to it
    ///
    /// Start the node with `paycore node --join` first.
    #[command(after_help = "Example:\n  paycore cluster add-node 4 127.0.0.1:7104 --yes")]
    AddNode {
        /// New node's id; must never have been used
        #[arg(value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        /// New node's address
        #[arg(value_name = "HOST:PORT")]
        address: String,
        #[command(flatten)]
        change: Change,
    },
    /// Split or merge Raft groups while payments go on
    ///
    /// Divides the shards evenly among the groups. Then spreads replicas and leaders over the running nodes, including
    /// those of the topology that have no replica yet. Needs feature level 3, and every replica up. If it is interrupted,
    /// run it again.
    #[command(after_help = "Example:\n  paycore cluster scale --groups 8 --yes")]
    Scale {
        /// Number of groups, from 1 to the number of shards; the meta group does not count
        #[arg(long, value_name = "N")]
        groups: u16,
        /// Print the plan and change nothing
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Move a replica of a shard's group to another node
    #[command(after_help = "Example:\n  paycore cluster move-replica 0 1 4 --yes")]
    MoveReplica {
        /// Shard number
        #[arg(value_name = "SHARD")]
        shard: u16,
        /// Id of the node that has the replica
        #[arg(value_name = "FROM", value_parser = clap::value_parser!(u64).range(1..))]
        from: u64,
        /// Id of the destination node
        #[arg(value_name = "TO", value_parser = clap::value_parser!(u64).range(1..))]
        to: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Transfer the leadership of a shard's group to another node
    ///
    /// The leader is then pinned: the cluster does not move it by itself. The pin ends with the group's next election, or
    /// with `rebalance` or `scale`.
    #[command(after_help = "Example:\n  paycore cluster transfer-leader 0 2 --yes")]
    TransferLeader {
        /// Shard number
        #[arg(value_name = "SHARD")]
        shard: u16,
        /// Node id of the new leader
        #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Unpin all leaders, and spread them evenly across the nodes
    #[command(after_help = "Example:\n  paycore cluster rebalance --replicas --yes")]
    Rebalance {
        /// Rebalance replicas too
        #[arg(long)]
        replicas: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Move leadership off a node
    ///
    /// The node stays drained across restarts, until `paycore cluster undrain`.
    #[command(after_help = "Example:\n  paycore cluster drain 2 --yes")]
    Drain {
        /// Node id
        #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Allow a drained node to lead again
    #[command(after_help = "Example:\n  paycore cluster undrain 2 --yes")]
    Undrain {
        /// Node id
        #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Replace a dead node with a new one
    ///
    /// Start the new node with `paycore node --join` first. The dead node's id is retired permanently, and it cannot
    /// rejoin.
    #[command(after_help = "Example:\n  paycore cluster replace-node 2 4 127.0.0.1:7104 --yes")]
    ReplaceNode {
        /// Dead node's id
        #[arg(value_name = "DEAD", value_parser = clap::value_parser!(u64).range(1..))]
        dead: u64,
        /// New node's id; must never have been used
        #[arg(value_name = "NEW", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        /// New node's address
        #[arg(value_name = "HOST:PORT")]
        address: String,
        #[command(flatten)]
        change: Change,
    },
    /// Restart nodes one at a time without losing quorum
    ///
    /// Each node is drained, restarted, and undrained once it has caught up. The command stops if a node does not come
    /// back.
    #[command(
        after_help = "Example:\n  paycore cluster restart --topology cluster-config/dev-3.toml --yes"
    )]
    Restart {
        /// Ids of the nodes to restart [default: all]
        #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
        nodes: Vec<u64>,
        /// Skip nodes started after this time, to resume an interrupted restart
        #[arg(long, value_name = "TIME")]
        since: Option<Timestamp>,
        #[command(flatten)]
        rolling: Rolling,
    },
    /// Perform a rolling upgrade and raise the feature level
    ///
    /// Restarts, one at a time, each node whose running release does not support the level. Until the level is raised,
    /// you can roll back by installing the old release and running `paycore cluster restart`.
    #[command(after_help = "Example:\n  paycore cluster upgrade 6 --stay --yes")]
    Upgrade {
        /// Target feature level; the new release must support it
        #[arg(value_name = "LEVEL", value_parser = clap::value_parser!(u32).range(1..))]
        level: u32,
        /// Restart the nodes but keep the current level
        #[arg(long)]
        stay: bool,
        #[command(flatten)]
        answers: Answers,
        #[command(flatten)]
        rolling: Rolling,
    },
    /// Raise the feature level permanently
    ///
    /// Every node must run a release that supports the level. The raise is refused while one of its questions is open, and
    /// lists them. `--yes` answers none.
    #[command(after_help = "Example:\n  paycore cluster raise-level 6 --yes")]
    RaiseLevel {
        /// Target feature level
        #[arg(value_name = "LEVEL", value_parser = clap::value_parser!(u32).range(1..))]
        level: u32,
        #[command(flatten)]
        answers: Answers,
        #[command(flatten)]
        change: Change,
    },
    /// Accept a jump of the machines' clocks, such as after more than 7 days of downtime
    ///
    /// Shows the jump and asks for confirmation. Everything that came due in between then expires or runs. That cannot
    /// be undone, so check the machines' clocks first. Safe to repeat. A node that is down catches up when it returns.
    #[command(
        after_help = "Example:\n  paycore cluster accept-clock --topology cluster-config/dev-3.toml"
    )]
    AcceptClock {
        #[command(flatten)]
        change: Change,
    },
    /// Set a new expiry time for a hold
    #[cfg(next_level)]
    #[command(
        after_help = "Example:\n  paycore cluster extend-hold hold_019200000000700080000000deadb123 15m"
    )]
    ExtendHold {
        /// Hold id
        #[arg(value_name = "HOLD")]
        hold: ledger::HoldId,
        /// Lifetime of the hold from now
        #[arg(value_name = "TIME", value_parser = duration)]
        time: Duration,
        /// Tenant that owns the hold
        #[arg(long, value_name = "N", default_value_t = 0)]
        tenant: u32,
        #[command(flatten)]
        around: Around,
    },
    /// Move all replicas off a node so that it can be shut down permanently
    #[command(after_help = "Example:\n  paycore cluster remove-node 4 --yes")]
    RemoveNode {
        /// Node id
        #[arg(value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        #[command(flatten)]
        change: Change,
    },
    /// Back up a running cluster, or the disks of a stopped one
    ///
    /// By default this takes one whole backup, and verifies it. DIR must then be missing, be empty, or hold an unfinished
    /// backup. With --incremental, --follow or an s3:// location, DIR is a continuous backup, to which only what it lacks
    /// is added. Payments continue meanwhile.
    #[command(
        after_help = "Example:\n  paycore cluster backup /backup/monday --topology cluster-config/dev-3.toml"
    )]
    Backup {
        /// Backup directory, or s3://BUCKET/PREFIX with the usual AWS_* variables set
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        #[command(flatten)]
        kind: BackupKind,
        #[command(flatten)]
        around: Around,
    },
    /// Verify that the archive has every object that the cluster needs
    ///
    /// Reads each object from this machine, and compares it with its digest. Exits with 1 if one is missing or damaged.
    #[command(
        after_help = "Example:\n  paycore cluster check-archive --archive s3://new-archive/prod --topology cluster-config/dev-3.toml"
    )]
    CheckArchive {
        /// Folder or s3://BUCKET/PREFIX to check, such as a copy [default: the topology's]
        #[arg(long, value_name = "LOCATION")]
        archive: Option<String>,
        #[command(flatten)]
        around: Around,
    },
    /// Accept that an archive object is lost, so that checks pass again
    ///
    /// Needs --reason, which goes into the audit log and the archive. Refused while a replica may have the records. Reads of
    /// that history keep failing, unless the object is put back.
    #[command(
        after_help = "Example:\n  paycore cluster give-up-object shard-00/000000000001-000000000420-5f0c6d1e8a7b4c2d9e3f1a0b7c6d5e4f --reason expired --yes"
    )]
    GiveUpObject {
        /// Object's name, as `check-archive` prints it
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        change: Change,
    },
    /// Verify a backup offline: checksums, records, balances and the archive objects that it needs
    ///
    /// A continuous backup is replayed in the system's temporary directory, which needs room for all its data.
    #[command(after_help = "Example:\n  paycore cluster check-backup /backup/monday")]
    CheckBackup {
        /// Backup directory, or s3://BUCKET/PREFIX
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        #[command(flatten)]
        point: offline::Point,
        /// Also restore it into the temporary directory, load it as a node does, and audit the books; needs twice the room
        #[arg(long)]
        restore: bool,
        /// Folder or s3://BUCKET/PREFIX of the archive [default: the configured topology's, or where it was at the backup]
        #[arg(long, value_name = "LOCATION")]
        archive: Option<String>,
    },
    /// List the times to which a continuous backup can be restored
    #[command(after_help = "Example:\n  paycore cluster list-backups /backup/live")]
    ListBackups {
        /// Directory of the continuous backup, or s3://BUCKET/PREFIX
        #[arg(value_name = "DIR")]
        dir: PathBuf,
    },
    /// Delete the old part of a continuous backup
    ///
    /// Safe to run while the backup is being written. The newest base is always kept, and nothing is deleted until the oldest
    /// base that stays has been restored in $TMPDIR.
    #[command(after_help = "Example:\n  paycore cluster prune-backups /backup/live --keep 720h")]
    PruneBackups {
        /// Directory of the continuous backup, or s3://BUCKET/PREFIX
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        /// How far back from its end the backup must still restore
        #[arg(long, value_name = "TIME", value_parser = duration)]
        keep: Duration,
        /// File with the age private key of an encrypted backup
        #[arg(long, value_name = "FILE")]
        identity: Option<PathBuf>,
        /// Count what would be deleted, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Restore a node's data directory from a backup
    ///
    /// Run this for each node of the new cluster, on its machine, before its first start. The first run generates and
    /// prints a restore id. Pass that id to all other runs with --restore-id. The new cluster rejects nodes with a
    /// different restore id, and nodes of the old cluster. Except for a drill, it is refused while an old node answers.
    #[command(
        after_help = "Example:\n  paycore cluster restore /backup/monday --topology cluster-config/dev-1.toml --node 1 --data data/n1"
    )]
    Restore {
        /// Backup directory, or s3://BUCKET/PREFIX
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        /// Topology file of the new cluster; the shard count must match the backup, but nodes and groups may differ
        #[arg(long, value_name = "FILE")]
        topology: Option<PathBuf>,
        /// Id of the node to restore
        #[arg(long, value_name = "N")]
        node: u64,
        /// Node's data directory; must be missing or empty
        #[arg(long, value_name = "DATA")]
        data: PathBuf,
        /// Restore id printed when the first node was restored
        #[arg(long, visible_alias = "restore-id", value_name = "HEX", value_parser = offline::birth)]
        birth: Option<RestoreId>,
        #[command(flatten)]
        point: offline::Point,
        /// Make a cluster that never calls a bank or a webhook, for practice
        #[arg(long)]
        drill: bool,
    },
}

impl Command {
    /// The connection flags, or `None` for an offline command.
    fn around(&self) -> Option<&Around> {
        let around = match self {
            Self::Backup { kind, .. } if !kind.data.is_empty() => return None,
            Self::CheckBackup { .. }
            | Self::ListBackups { .. }
            | Self::PruneBackups { .. }
            | Self::Restore { .. } => return None,
            Self::Status { around }
            | Self::Seals { around }
            | Self::CheckArchive { around, .. }
            | Self::Backup { around, .. } => around,
            #[cfg(next_level)]
            Self::ExtendHold { around, .. } => around,
            Self::Restart { rolling, .. } | Self::Upgrade { rolling, .. } => &rolling.change.around,
            Self::AddNode { change, .. }
            | Self::Scale { change, .. }
            | Self::MoveReplica { change, .. }
            | Self::TransferLeader { change, .. }
            | Self::Rebalance { change, .. }
            | Self::Drain { change, .. }
            | Self::Undrain { change, .. }
            | Self::ReplaceNode { change, .. }
            | Self::RaiseLevel { change, .. }
            | Self::AcceptClock { change }
            | Self::GiveUpObject { change, .. }
            | Self::RemoveNode { change, .. } => &change.around,
        };
        Some(around)
    }

    /// The name under which it takes the command lock. Commands that only read, or only move leaders
    /// or the clock, take none: an operator may need them while another command waits.
    fn lock_name(&self) -> Option<String> {
        Some(match self {
            Self::AddNode { node, .. } => format!("add-node {node}"),
            Self::RemoveNode { node, .. } => format!("remove-node {node}"),
            Self::ReplaceNode { dead, node, .. } => format!("replace-node {dead} {node}"),
            Self::MoveReplica { shard, from, to, .. } => {
                format!("move-replica {shard} {from} {to}")
            }
            Self::Scale { groups, dry_run: false, .. } => format!("scale --groups {groups}"),
            Self::Rebalance { replicas: true, .. } => "rebalance --replicas".to_owned(),
            Self::Restart { .. } => "restart".to_owned(),
            Self::Upgrade { level, .. } => format!("upgrade {level}"),
            Self::RaiseLevel { level, .. } => format!("raise-level {level}"),
            _ => return None,
        })
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let Some(around) = args.command.around() else { return offline(&args.command, invocation) };
    let Around { topology, timeout, process, plaintext, reason } = around;
    let reason = reason.as_deref().or(invocation.settings.client.reason.as_deref());
    let topology = load(topology.as_ref(), invocation)?;
    let files = app::config::tls::files(&topology, process, *plaintext)?;
    let dial = || {
        let identity = files.as_ref().map(|files| files.read()).transpose()?;
        AdminClient::new(identity.map(|identity| identity.dialler()), reason)
    };
    let admin = dial()?;
    if let Command::Backup { dir, kind, .. } = &args.command
        && let Some(plan) = kind.continuous(dir, *timeout)?
    {
        return follow::run(&plan, &topology, &dial, invocation.screen).map_err(causes::advised);
    }
    let operator = Operator::new(&topology, admin, invocation.screen, *timeout);
    if let Command::CheckArchive { archive, .. } = &args.command {
        let (objects, reported) = block_on(operator.needed_objects()).map_err(causes::advised)?;
        let locations = [archive.clone(), topology.archive_location(), reported];
        return archive::check(objects, locations, invocation.screen);
    }
    let result = block_on(async {
        let lock = match args.command.lock_name() {
            Some(name) => Some(operator.lock(&name, reason).await?),
            None => None,
        };
        let command = Box::pin(dispatch(&args.command, operator, &topology.name));
        match lock {
            Some(lock) => lock.during(command).await,
            None => command.await,
        }
    });
    result.map_err(causes::advised)
}

fn load(topology: Option<&PathBuf>, invocation: &Invocation) -> Result<Topology, Failure> {
    let topology = topology.cloned().map_or_else(|| invocation.topology(), Ok)?;
    let topology = Topology::load(&topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    topology.day_offset().adopt();
    Ok(topology)
}

fn offline(command: &Command, invocation: &Invocation) -> Result<(), Failure> {
    match command {
        Command::Backup { dir, kind, around } => {
            if is_store(&locate(dir)?) {
                return Err(Failure::usage(format!(
                    "--data: {} is a continuous backup; name a new directory",
                    dir.display()
                )));
            }
            let topology =
                around.topology.as_ref().map(|file| load(Some(file), invocation)).transpose()?;
            recover::run(dir, &kind.data, topology.as_ref(), invocation)
        }
        Command::CheckBackup { dir, point, restore, archive } => {
            offline::check(dir, point, *restore, archive.as_deref(), invocation)
        }
        Command::ListBackups { dir } => stores::list(dir, invocation),
        Command::PruneBackups { dir, keep, identity, dry_run } => {
            stores::prune(dir, *keep, identity.as_deref(), *dry_run, invocation)
        }
        Command::Restore { dir, topology, node, data, birth, point, drill } => {
            let topology = load(topology.as_ref(), invocation)?;
            app::private_files::restrict_new();
            let order = offline::RestoreRequest {
                dir,
                node: *node,
                data,
                birth: *birth,
                point,
                is_drill: *drill,
            };
            offline::restore(&order, &topology, invocation)
        }
        Command::Status { .. }
        | Command::Seals { .. }
        | Command::CheckArchive { .. }
        | Command::GiveUpObject { .. }
        | Command::AddNode { .. }
        | Command::Scale { .. }
        | Command::MoveReplica { .. }
        | Command::TransferLeader { .. }
        | Command::Rebalance { .. }
        | Command::Drain { .. }
        | Command::Undrain { .. }
        | Command::ReplaceNode { .. }
        | Command::Restart { .. }
        | Command::Upgrade { .. }
        | Command::RaiseLevel { .. }
        | Command::AcceptClock { .. }
        | Command::RemoveNode { .. } => Err(Failure::internal("it needs a cluster")),
        #[cfg(next_level)]
        Command::ExtendHold { .. } => Err(Failure::internal("it needs a cluster")),
    }
}

async fn dispatch(command: &Command, mut operator: Operator, cluster: &str) -> Result<(), Failure> {
    match command {
        Command::Status { .. } => operator.status().await,
        Command::Seals { .. } => operator.seals().await,
        Command::CheckArchive { .. } => Err(Failure::internal("it reads the archive itself")),
        Command::GiveUpObject { name, change } => operator.give_up_object(name, change.yes).await,
        Command::Backup { dir, .. } => operator.backup(dir, cluster).await,
        Command::CheckBackup { .. }
        | Command::ListBackups { .. }
        | Command::PruneBackups { .. }
        | Command::Restore { .. } => Err(Failure::internal("it needs no cluster")),
        Command::AddNode { node, address, change } => {
            operator.add_node(*node, address, change.yes).await
        }
        Command::Scale { groups, dry_run: true, .. } => operator.show_scale_plan(*groups).await,
        Command::Scale { groups, change, .. } => {
            let steps = operator.scale(*groups, change.yes).await?;
            operator.finish(&steps)
        }
        Command::MoveReplica { shard, from, to, change } => {
            operator.move_replica(*shard, *from, *to, change.yes).await
        }
        Command::TransferLeader { shard, node, change } => {
            operator.transfer_leader(*shard, *node, change.yes).await
        }
        Command::Rebalance { replicas, change } => operator.rebalance(*replicas, change.yes).await,
        Command::Drain { node, change } => operator.set_drained(*node, true, change.yes).await,
        Command::Undrain { node, change } => operator.set_drained(*node, false, change.yes).await,
        Command::ReplaceNode { dead, node, address, change } => {
            operator.replace_node(*dead, *node, address, change.yes).await
        }
        Command::Restart { nodes, since, rolling } => {
            let due = Due::Since(since.unwrap_or_else(Timestamp::now));
            operator.restart(&rolling.roll(nodes, due), rolling.change.yes).await
        }
        Command::Upgrade { level, stay, answers, rolling } => {
            let roll = rolling.roll(&[], Due::Below(*level));
            operator.upgrade(*level, *stay, &answers.accept, &roll, rolling.change.yes).await
        }
        Command::AcceptClock { change } => operator.accept_clock(change.yes).await,
        Command::RaiseLevel { level, answers, change } => {
            operator.raise_level(*level, &answers.accept, change.yes).await
        }
        #[cfg(next_level)]
        Command::ExtendHold { hold, time, tenant, .. } => {
            operator.extend_hold(*hold, *time, *tenant).await
        }
        Command::RemoveNode { node, change } => operator.remove_node(*node, change.yes).await,
    }
}
