//! `paycore account`: open, show, freeze, unfreeze, close.

use clap::{Subcommand, ValueEnum};
use client::{
    AccountId, Authority, Client, CustomerRequest, FreezeScope, Identity, MetadataUpdate,
    OverdraftKind, Request,
};
use ledger::{Currency, IdError};

use super::annotation::{AnnotationArgs, AnnotationView, MetadataArgs};
use super::balance::freshness;
use super::context::{CliContext, Sent, read_bound, read_currency, read_money};
use super::views::{AccountView, Amount, Done};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Open, show, freeze, unfreeze and close accounts
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Open(Open),
    Show(Show),
    SetMetadata(SetMetadata),
    Limit(Limit),
    Freeze(Freeze),
    Unfreeze(Unfreeze),
    Close(Close),
}

/// Open an account
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore account open --currency CNY --opening 100.00 --alias acc_chen"
)]
struct Open {
    /// ISO 4217 currency code, or an asset such as PTS/0; cannot be changed later
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Open an account that may go below zero [default: a wallet]
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// How far it may go below zero, such as 500.00 [default: 0, or 10^15 minor units for an asset's external account]
    #[arg(long, value_name = "AMOUNT", requires = "kind")]
    limit: Option<String>,
    /// Opening balance, such as 100.00
    #[arg(long, value_name = "AMOUNT")]
    opening: Option<String>,
    /// Name for the account, such as acc_lin, for use in commands and over HTTP and gRPC. A name that lacks the `acc_`
    /// prefix works only on this machine
    #[arg(long, value_name = "NAME")]
    alias: Option<String>,
    /// Owner's identifier. An owner's accounts share their limits, are one person to credit, and are on one shard
    #[arg(long, value_name = "TEXT", conflicts_with = "id")]
    owner: Option<String>,
    /// Spread a large merchant's charges over N buckets, ideally one per shard. An account with several buckets cannot
    /// be closed
    #[arg(long, value_name = "N", conflicts_with = "id", value_parser = clap::value_parser!(u32).range(1..=64))]
    buckets: Option<u32>,
    /// Open a protected wallet, whose every debit needs an authorization (see `paycore wallet`)
    #[arg(long)]
    protected: bool,
    /// Open an ordinary account although the tenant's default is protected
    #[arg(long, conflicts_with = "protected")]
    unprotected: bool,
    /// Account id [default: derived from the idempotency key]
    #[arg(long, value_name = "ID", value_parser = read_id)]
    id: Option<AccountId>,
    /// Identity class, 1 to 3, which sets the payment limits (see `paycore customer identity`) [default: 1]
    #[arg(long, value_name = "CLASS", value_parser = clap::value_parser!(u8).range(1..=3))]
    class: Option<u8>,
    /// The customer's name was verified against an identity register (required for classes 2 and 3)
    #[arg(long, requires = "class")]
    name_checked: bool,
    /// The customer's face was verified (required for class 3)
    #[arg(long, requires = "class")]
    face_checked: bool,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    key: KeyArg,
}

/// Show an account
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account show acc_lin")]
struct Show {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

/// Set or remove pairs of an account's metadata, and keep the others
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account set-metadata acc_lin --metadata tier=gold")]
#[command(group = clap::ArgGroup::new("new").args(["metadata", "remove", "clear"]).required(true).multiple(true))]
struct SetMetadata {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    metadata: MetadataArgs,
    /// Remove this key. Can be repeated
    #[arg(long, value_name = "KEY")]
    remove: Vec<String>,
    /// Remove all pairs but those of --metadata
    #[arg(long)]
    clear: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Set how far an overdraft or external account may go below zero
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account limit acc_trade 500.00")]
struct Limit {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// The limit in the account's currency, such as 500.00, or 0
    #[arg(value_name = "AMOUNT")]
    amount: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Freeze an account
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account freeze acc_lin --scope debit --authority risk")]
struct Freeze {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// What the freeze blocks
    #[arg(long, value_enum)]
    scope: Scope,
    /// Authority that orders the freeze
    #[arg(long, value_enum)]
    authority: By,
    /// Court order or risk case. Naming one again changes its scope [default: a new one, such as unnamed-1]
    #[arg(long, value_name = "TEXT")]
    reference: Option<String>,
    #[command(flatten)]
    key: KeyArg,
}

/// Lift one freeze
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account unfreeze acc_lin --authority risk")]
struct Unfreeze {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Authority whose freeze is lifted
    #[arg(long, value_enum)]
    authority: By,
    /// Freeze to lift, as `paycore wallet security` lists it. Required while the authority has several
    #[arg(long, value_name = "TEXT")]
    reference: Option<String>,
    #[command(flatten)]
    key: KeyArg,
}

/// Close an account permanently, or list what prevents it
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore account close acc_lin")]
struct Close {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// Its holder may spend more than it has
    Overdraft,
    /// It mirrors money outside, such as a bank account or an asset's issuer
    External,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Scope {
    /// Outgoing payments
    Debit,
    /// Outgoing and incoming payments
    All,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum By {
    /// The account's owner
    User,
    /// The risk department
    Risk,
    /// A court; also blocks posting existing holds
    Judicial,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Open(args) => open(args, &context),
        Command::Show(args) => show(args, &context),
        Command::SetMetadata(args) => set_metadata(args, &context),
        Command::Limit(args) => set_limit(args, &context),
        Command::Freeze(Freeze { account, scope, authority, reference, key }) => {
            let request = Request::freeze_account(
                context.account(account)?,
                (*scope).into(),
                (*authority).into(),
            );
            let request = request.with_freeze_reference(reference.as_deref().unwrap_or_default());
            change("frozen", request, key, &context)
        }
        Command::Unfreeze(Unfreeze { account, authority, reference, key }) => {
            let request = Request::unfreeze_account(context.account(account)?, (*authority).into());
            let request = request.with_freeze_reference(reference.as_deref().unwrap_or_default());
            change("unfrozen", request, key, &context)
        }
        Command::Close(Close { account, key, .. }) => {
            change("closed", Request::close_account(context.account(account)?), key, &context)
        }
    }
}

fn open(args: &Open, context: &CliContext<'_>) -> Result<(), Failure> {
    let currency = read_currency(&args.currency)?;
    let identity = identity(args)?;
    let mut request = args.annotation.add_to(Request::open_account(currency))?;
    if let Some(opening) = &args.opening {
        request = request.with_opening(read_money(opening, currency.code())?.amount);
    }
    let limit = args.limit.as_deref().map(|limit| read_bound(limit, currency)).transpose()?;
    if let Some(kind) = args.kind {
        request = request.with_overdraft(match kind {
            Kind::Overdraft => OverdraftKind::Overdraft,
            Kind::External => OverdraftKind::External,
        });
    }
    if let Some(owner) = &args.owner {
        request = request.with_owner(owner);
    }
    if let Some(buckets) = args.buckets {
        request = request.with_buckets(buckets);
    }
    if args.protected || args.unprotected {
        request = request.with_protection(args.protected);
    }
    if let Some(id) = args.id {
        request = request.with_account(id);
    }
    // On a retry with an explicit key, the alias may already name the account that the first run
    // opened.
    if let (Some(alias), None) = (&args.alias, &args.key.idempotency_key) {
        context.aliases().check_new(alias)?;
        super::alias::check_unused(alias, context)?;
    }
    app::block_on(async {
        if let Some(limit) = limit.filter(|_| !currency.is_asset()) {
            Box::pin(check_cap(limit, currency, &args.key, context)).await?;
        }
        let sent = context.send(request, Some(currency), &args.key).await?;
        let named = match (&args.alias, sent.posted.account.or(args.id)) {
            (Some(alias), Some(account)) => {
                Box::pin(super::alias::give(&sent, alias, account, context)).await
            }
            (Some(_), None) => Err(Failure::internal("the response has no account id")),
            (None, _) => Ok(None),
        };
        let identified = match identity {
            Some(identity) => Box::pin(identify(args, identity, &sent, context)).await,
            None => Ok(()),
        };
        let limited = match limit.zip(sent.posted.account.or(args.id)) {
            Some((limit, account)) => Box::pin(first_limit(account, limit, currency, &sent)).await,
            None => Ok(()),
        };
        let mut done = Done::new("opened", &sent);
        if let (Some(alias), Ok(Some(scope))) = (&args.alias, &named) {
            done = done.with_alias(alias, *scope);
        }
        context.screen().show(&done)?;
        identified.and(limited).and(named.map(drop))
    })
}

/// Refuses a limit that the tenant's cap has no room for, before an account is opened without it.
async fn check_cap(
    limit: i64,
    currency: Currency,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let caps = context.connect().await?.overdraft_caps().await?;
    let own = caps.iter().find(|it| it.currency == currency);
    let (cap, used) = own.map_or((0, 0), |it| (it.cap, it.used));
    let available = cap.saturating_sub(used).max(0);
    // An earlier run under this key may have taken the room.
    if limit <= available || (key.idempotency_key.is_some() && limit <= used) {
        return Ok(());
    }
    let [available, requested] = [available, limit].map(|minor| Amount::new(minor, currency));
    let what = format!(
        "the limit would rise by {requested}, and {available} of the tenant's overdraft cap is left; no account was opened"
    );
    Err(Failure::coded("OVERDRAFT_CAP_EXCEEDED", what))
}

/// Sets the limit in a second request under the same key, so that the command can be rerun.
async fn first_limit(
    account: AccountId,
    limit: i64,
    currency: Currency,
    opened: &Sent,
) -> Result<(), Failure> {
    let set = opened.client.set_overdraft_limit(account, limit, &opened.key).await;
    set.map(drop).map_err(|error| {
        let hint = format!(
            "the account is open; set its limit with `paycore account limit {account} AMOUNT`"
        );
        Failure::from(error).in_currency(currency).with_hint(hint)
    })
}

fn set_limit(args: &Limit, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let read = app::block_on(async {
        Ok(context.connect().await?.account(account, freshness(false)).await?)
    })?;
    let limit = read_bound(&args.amount, read.currency)?;
    let set = context.change(&args.key, |client: Client, key| async move {
        client.set_overdraft_limit(account, limit, &key).await
    });
    set.map_err(|failure| failure.in_currency(read.currency))
}

/// The customer's identity, if `--class` was given. It is validated here, before the account is
/// opened.
fn identity(args: &Open) -> Result<Option<Identity>, Failure> {
    let Some(class) = args.class else { return Ok(None) };
    let (is_name_checked, is_face_checked) = (args.name_checked, args.face_checked);
    let known = products::customer::Identity { class, is_name_checked, is_face_checked };
    if !known.is_sound() {
        let needed =
            if class == 2 { "--name-checked" } else { "--name-checked and --face-checked" };
        return Err(Failure::usage(format!(
            "--class {class} needs more verification: pass {needed}"
        )));
    }
    Ok(Some(Identity { class: class.into(), is_name_checked, is_face_checked }))
}

/// Sets the identity in a second request under the same key, so that rerunning an interrupted
/// command resumes it.
async fn identify(
    args: &Open,
    identity: Identity,
    opened: &Sent,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let Some(account) = opened.posted.account.or(args.id) else {
        return Err(Failure::internal("the response has no account id"));
    };
    let owner = args.owner.as_deref().unwrap_or_default();
    let request = CustomerRequest::identity_of(account, identity, owner);
    let send =
        async |client: &Client, key: &str| client.change_customer(&request.with_key(key)).await;
    let key = KeyArg { idempotency_key: Some(opened.key.clone()), ..args.key.clone() };
    context.send_new(None, &key, send).await.map(drop).map_err(|failure| {
        let message =
            format!("the account was opened, but setting --class failed: {}", failure.message());
        failure.saying(message)
    })
}

fn show(args: &Show, context: &CliContext<'_>) -> Result<(), Failure> {
    let id = context.account(&args.account)?;
    app::block_on(async {
        let account =
            context.connect().await?.annotated_account(id, freshness(args.stale_ok)).await?;
        let view = AccountView::new(&account, account.overdraft(), context.alias_of(id));
        context.screen().show(&AnnotationView::of(&account).below(view))
    })
}

fn set_metadata(args: &SetMetadata, context: &CliContext<'_>) -> Result<(), Failure> {
    let (account, mut pairs) = (context.account(&args.account)?, args.metadata.pairs()?);
    app::block_on(async {
        if !args.clear {
            let stored =
                context.connect().await?.annotated_account(account, freshness(false)).await?;
            for (key, value) in stored.metadata.iter().filter(|(key, _)| !args.remove.contains(key))
            {
                pairs.entry(key.clone()).or_insert_with(|| value.clone());
            }
        }
        let update = MetadataUpdate::new(account, pairs);
        let update =
            if args.clear || !args.remove.is_empty() { update.removing_others() } else { update };
        let send = async |client: &Client, key: &str| {
            client.set_account_metadata(&update.with_key(key)).await
        };
        let sent = context.send_new(None, &args.key, send).await?;
        context.screen().show(&Done::new(if args.clear { "cleared" } else { "updated" }, &sent))
    })
}

/// Sends a request that changes an account and creates nothing.
fn change(
    what: &'static str,
    request: Request,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let sent = context.send(request, None, key).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}

fn read_id(text: &str) -> Result<AccountId, String> {
    text.strip_prefix("accounts/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}

impl From<Scope> for FreezeScope {
    fn from(scope: Scope) -> Self {
        match scope {
            Scope::Debit => Self::Debit,
            Scope::All => Self::All,
        }
    }
}

impl From<By> for Authority {
    fn from(by: By) -> Self {
        match by {
            By::User => Self::User,
            By::Risk => Self::Risk,
            By::Judicial => Self::Judicial,
        }
    }
}
