//! `paycore tenants`: tenant names, rate limits and isolation.

use clap::Subcommand;
use client::Client;
use serde::Serialize;
use wire::proto::v1;

use super::context::CliContext;
use super::omitted;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show};

/// Manage tenant names, rate limits and isolation
///
/// Needs an admin key. `paycore directory show` lists the tenants.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set a tenant's name and rate limit; what you omit is kept
    #[command(
        after_help = "Example:\n  paycore tenants put 7 --label shop --requests-per-second 1000 --burst 2000"
    )]
    Put(Put),
    /// Allow payments between two tenants, in both directions
    #[command(after_help = "Example:\n  paycore tenants allow 7 8")]
    Allow(Pair),
    /// Withdraw the permission for two tenants to pay each other
    ///
    /// Refunds, reversals, and open holds, offers and envelopes still complete.
    #[command(after_help = "Example:\n  paycore tenants disallow 7 8")]
    Disallow(Pair),
    /// Stop payments between tenants, except for the allowed pairs
    ///
    /// A new cluster starts isolated. One that began at level 1 stays open until you run this.
    #[command(after_help = "Example:\n  paycore tenants isolate")]
    Isolate(Change),
    /// Let all tenants pay each other
    #[command(after_help = "Example:\n  paycore tenants open")]
    Open(Change),
    /// Show whether tenants are isolated, and the allowed pairs
    #[command(after_help = "Example:\n  paycore tenants show")]
    Show,
}

#[derive(Debug, clap::Args)]
struct Put {
    /// The tenant's number
    #[arg(value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    number: u32,
    /// The tenant's name
    #[arg(long, value_name = "LABEL", default_value = "")]
    label: String,
    /// Rate limit in requests per second. A new tenant has none
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    requests_per_second: Option<u32>,
    /// Maximum burst of requests [default: the rate limit]
    #[arg(long, value_name = "N", requires = "requests_per_second", value_parser = clap::value_parser!(u32).range(1..))]
    burst: Option<u32>,
    /// Remove the rate limit
    #[arg(long, conflicts_with = "requests_per_second")]
    clear_rate: bool,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, clap::Args)]
struct Pair {
    /// One tenant's number; 0 is the operator
    #[arg(value_name = "TENANT")]
    one: u32,
    /// The other tenant's number
    #[arg(value_name = "OTHER_TENANT")]
    other: u32,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, clap::Args)]
struct Change {
    #[command(flatten)]
    key: KeyArg,
}

fn check_no_own_burst(number: u32, context: &CliContext<'_>) -> Result<(), Failure> {
    let directory = omitted::current(context, async |client: &Client| client.directory().await)?;
    let tenant = directory.and_then(|it| it.tenants.into_iter().find(|it| it.tenant == number));
    let rate = tenant.and_then(|it| it.rate).filter(|it| it.burst != it.requests_per_second);
    let Some(rate) = rate else { return Ok(()) };
    Err(Failure::usage(format!(
        "this would reset the tenant's burst of {}; give --burst too",
        rate.burst
    )))
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Put(Put { number, label, requests_per_second, burst, clear_rate, change }) => {
            if requests_per_second.is_some() && burst.is_none() {
                check_no_own_burst(*number, &context)?;
            }
            let rate = requests_per_second.map(|requests_per_second| v1::RequestRate {
                requests_per_second,
                burst: burst.unwrap_or(requests_per_second),
            });
            let tenant = Some(v1::Tenant { tenant: *number, label: label.clone(), rate });
            context.change(&change.key, |client: Client, idempotency_key| async move {
                let request =
                    v1::PutTenantRequest { idempotency_key, tenant, clear_rate: *clear_rate };
                client.put_tenant(request).await
            })
        }
        Command::Allow(named) | Command::Disallow(named) => {
            let is_allowed = matches!(args.command, Command::Allow(_));
            let pair = Some(v1::TenantPair { tenant: named.one, other_tenant: named.other });
            context.change(&named.change.key, |client: Client, idempotency_key| async move {
                let request = v1::SetTenantPairRequest { idempotency_key, pair, is_allowed };
                client.set_tenant_pair(request).await
            })
        }
        Command::Isolate(change) | Command::Open(change) => {
            let is_open = matches!(args.command, Command::Open(_));
            context.change(&change.key, |client: Client, idempotency_key| async move {
                let request = v1::SetTenantIsolationRequest { idempotency_key, is_open };
                client.set_tenant_isolation(request).await
            })
        }
        Command::Show => app::block_on(async {
            let known = context.connect().await?.directory().await?;
            let pairs = known.tenant_pairs.iter().map(|pair| [pair.tenant, pair.other_tenant]);
            context.screen().show(&Tenants {
                isolated: known.are_tenants_isolated,
                allowed_pairs: pairs.collect(),
            })
        }),
    }
}

#[derive(Serialize)]
struct Tenants {
    isolated: bool,
    allowed_pairs: Vec<[u32; 2]>,
}

impl Show for Tenants {
    fn text(&self, paint: Paint) -> String {
        let state = if self.isolated {
            "isolated: only allowed pairs of tenants can pay each other"
        } else {
            "open: all tenants can pay each other until `paycore tenants isolate`"
        };
        let pairs =
            self.allowed_pairs.iter().map(|[one, other]| format!("\nallowed: {one} and {other}"));
        std::iter::once(paint.bold(state)).chain(pairs).collect()
    }
}
