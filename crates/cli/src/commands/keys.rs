//! `paycore keys`: API keys for the callers of a gateway.

mod list;

use std::path::PathBuf;

use access::keyring::Scope;
use clap::Subcommand;
use client::Client;
use jiff::Timestamp;
use serde::Serialize;
use wire::proto::v1;

use super::context::CliContext;
use app::Invocation;
use app::exit::Failure;
use app::key_file::{self, NewKey, add};
use app::options::KeyArg;
use app::output::{Paint, Show};

/// Create, list and revoke API keys
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create an API key for --tenant, which is required, and print it once
    ///
    /// Only a keyed hash is stored, so a lost key must be replaced. By default the cluster stores the hash, and every
    /// gateway accepts the key within 2 seconds. With --file it goes into a key file for `paycore gateway --keys`.
    /// Create the first operator key (tenant 0) that way.
    #[command(
        after_help = "Example:\n  paycore keys new --tenant 0 --scope admin --name root --file keys.toml"
    )]
    New(New),
    List(list::Args),
    /// Revoke an API key
    ///
    /// Gateways refuse the key within 2 seconds, or within a minute if they are cut off. It may be a key of their key file.
    #[command(after_help = "Example:\n  paycore keys revoke shop --credentials keep")]
    Revoke(Revoke),
}

#[derive(Debug, clap::Args)]
struct Revoke {
    /// Name of the key
    #[arg(value_name = "NAME")]
    name: String,
    /// Keep sessions, merchant keys and webhooks, for a rotation. Or end all of the key's tenant, because the key has leaked;
    /// for an admin key, those of every tenant and the API keys since its first. Required if the key could create some
    #[arg(long, value_name = "ACTION", value_parser = ["keep", "end"])]
    credentials: Option<String>,
    /// Also remove the key from this key file
    #[arg(long, value_name = "FILE", requires = "credentials")]
    file: Option<PathBuf>,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct New {
    /// Permissions of the key
    #[arg(long, value_name = "SCOPE", value_parser = ["read", "lender", "tenant", "admin"])]
    scope: String,
    /// Name of the key
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Store the key's hash in this key file, which is created if missing
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Expiry time, such as 2027-01-01T00:00:00Z [default: never]
    #[arg(long, value_name = "TIME")]
    expires: Option<Timestamp>,
    /// Rate limit shared by all of the tenant's keys, stored in the key file. To store it in the cluster, use `paycore
    /// tenants put`
    #[arg(long, value_name = "N", requires = "file", value_parser = clap::value_parser!(u32).range(1..))]
    requests_per_second: Option<u32>,
    /// Maximum burst of requests [default: the value of --requests-per-second]
    #[arg(long, value_name = "N", requires = "requests_per_second", value_parser = clap::value_parser!(u32).range(1..))]
    burst: Option<u32>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        Command::New(args) => new(args, invocation),
        Command::List(args) => list::run(args, invocation),
        Command::Revoke(args) => revoke(args, invocation),
    }
}

fn revoke(args: &Revoke, invocation: &Invocation) -> Result<(), Failure> {
    let action = keep_or_end(args.credentials.as_deref());
    let ask = |client: Client, idempotency_key| async move {
        let (name, credentials) = (args.name.clone(), action.into());
        client.revoke_api_key(v1::RevokeApiKeyRequest { idempotency_key, name, credentials }).await
    };
    let revoke = || CliContext::new(invocation)?.change(&args.key, ask);
    let Some(file) = &args.file else { return revoke() };
    let is_rotation = action == v1::CredentialAction::Keep;
    // Gateways refuse the keys of a file that lacks an entry, so the cluster cannot be asked.
    if key_file::has_entry(file, &args.name)? || !is_rotation {
        // The gateway does not have the key, or its level cannot revoke one of the file.
        let needs_only_the_file = |why: &Failure| {
            is_rotation && matches!(why.code(), Some("RECORD_NOT_FOUND" | "INVALID_FIELD"))
        };
        revoke().or_else(|why| if needs_only_the_file(&why) { Ok(()) } else { Err(why) })?;
    }
    key_file::remove(file, &args.name)?;
    invocation
        .screen
        .say(format_args!("removed from {}: copy it to every gateway", file.display()));
    super::init::refresh_copies(file, &invocation.screen)
}

pub(super) fn keep_or_end(flag: Option<&str>) -> v1::CredentialAction {
    match flag {
        Some("keep") => v1::CredentialAction::Keep,
        Some(_) => v1::CredentialAction::End,
        None => v1::CredentialAction::Unspecified,
    }
}

fn new(args: &New, invocation: &Invocation) -> Result<(), Failure> {
    let whose =
        || Failure::usage("--tenant is missing; pass the key's tenant, or 0 for the operator");
    let tenant = invocation.connection.credentials.tenant.ok_or_else(whose)?;
    let scope = args.scope.parse::<Scope>().map_err(|wrong| Failure::usage(wrong.to_string()))?;
    let key = match &args.file {
        Some(file) => {
            let rate = args.requests_per_second.map(|rate| (rate, args.burst.unwrap_or(rate)));
            let (name, expires) = (args.name.clone(), args.expires);
            add(file, NewKey { name, tenant, scope, expires, rate })?.reveal()
        }
        None => ask_cluster(args, tenant, scope, invocation)?,
    };
    invocation.screen.show(&Made {
        name: &args.name,
        tenant,
        scope: scope.name(),
        expires: args.expires.map(|at| at.to_string()),
        key,
    })?;
    if let Some(at) = args.expires.filter(|at| *at <= Timestamp::now()) {
        invocation
            .screen
            .warn(format_args!("--expires {at} has passed, so this key will not work"));
    }
    invocation.screen.say(format_args!("save this key now: it cannot be shown again"));
    args.file.as_ref().map_or(Ok(()), |file| super::init::refresh_copies(file, &invocation.screen))
}

fn ask_cluster(
    args: &New,
    tenant: u32,
    scope: Scope,
    invocation: &Invocation,
) -> Result<String, Failure> {
    let scope = match scope {
        Scope::Read => v1::ApiKeyScope::Read,
        Scope::Lender => v1::ApiKeyScope::Lender,
        Scope::Tenant => v1::ApiKeyScope::Tenant,
        Scope::Admin => v1::ApiKeyScope::Admin,
    };
    // Tokens are matched against whole milliseconds of log time.
    let expire_time = args.expires.map(|at| {
        let nanos = at.subsec_nanosecond();
        let whole = nanos.saturating_sub(nanos % 1_000_000);
        prost_types::Timestamp { seconds: at.as_second(), nanos: whole }
    });
    let wanted = v1::ApiKey { name: args.name.clone(), tenant, scope: scope.into(), expire_time };
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        let client = context.connect().await?;
        // The call is never repeated, so a read first waits for a gateway that is still starting.
        client.clock().await?;
        Ok(client.create_api_key(wanted).await?)
    })
}

#[derive(Serialize)]
struct Made<'a> {
    name: &'a str,
    tenant: u32,
    scope: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires: Option<String>,
    key: String,
}

impl Show for Made<'_> {
    /// Prints only the key, so that `KEY=$(paycore keys new …)` works.
    fn text(&self, _paint: Paint) -> String {
        self.key.clone()
    }
}
