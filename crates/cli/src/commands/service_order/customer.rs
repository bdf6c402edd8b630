//! The commands for a customer's service authorizations and funding order.

use app::block_on;
use app::exit::Failure;
use client::service_orders::ServiceOrderCall;
use client::{AccountId, Client};
use wire::proto::v1;

use super::args::{Authorize, Funding, List, Parties};
use super::view;
use crate::commands::context::{CliContext, read_money};
use crate::commands::list::flags::ListFlags;
use crate::commands::{card, omitted, service};

/// The defaults of `--daily` and `--for`. An authorization that has them loses nothing if they are left out.
const DAILY_MINOR: i64 = 100_000;
const LIFE_SECONDS: i64 = 365 * 24 * 60 * 60;

/// A source as the API names it.
pub(super) fn source(
    context: &CliContext<'_>,
    customer: AccountId,
    text: &str,
) -> Result<String, Failure> {
    if matches!(text, "wallet" | "credit") {
        return Ok(text.to_owned());
    }
    block_on(async { Ok(card::find(&context.connect().await?, customer, text).await?.to_string()) })
}

pub(super) fn authorize(args: &Authorize, context: &CliContext<'_>) -> Result<(), Failure> {
    let Authorize { code, daily, lasts, replace, password, parties } = args;
    if !replace {
        check_omitted(args, context)?;
    }
    let day_max = match daily {
        Some(amount) => {
            let currency = card::currency_of(context, context.account(&parties.customer)?)?;
            Some(v1::Money::from(read_money(amount, currency.code())?))
        }
        None => None,
    };
    let ttl = lasts.map(TryInto::try_into).transpose();
    let ttl = ttl.map_err(|_| Failure::usage("--for is too long; use at most 3660d"))?;
    let password = password.read(context)?;
    change(parties, context, |idempotency_key, account, service| v1::AuthorizeServiceRequest {
        idempotency_key,
        account,
        service,
        authorization_code: code.clone().unwrap_or_default(),
        password,
        day_max,
        ttl,
    })
}

fn check_omitted(args: &Authorize, context: &CliContext<'_>) -> Result<(), Failure> {
    let customer = context.account(&args.parties.customer)?;
    if omitted::is_retry(context, customer, &args.parties.key)? {
        return Ok(());
    }
    let service = service::resolve(context, &args.parties.service)?.to_string();
    let old = omitted::current(context, async |client: &Client| {
        client.service_authorization(customer, &service).await
    })?;
    let Some(old) = old.filter(|it| it.authorized) else { return Ok(()) };
    let life = old.expire_time.zip(old.authorize_time);
    let life = life.map(|(end, start)| end.seconds.saturating_sub(start.seconds));
    let day_max = old.day_max.as_ref().map(|money| money.units_minor);
    let flags = [
        ("--code", args.code.is_none() && !old.authorization_code.is_empty()),
        ("--daily", args.daily.is_none() && day_max.is_some_and(|it| it != DAILY_MINOR)),
        ("--for", args.lasts.is_none() && life.is_some_and(|it| it != LIFE_SECONDS)),
    ];
    omitted::check("the authorization", &flags)
}

pub(super) fn withdraw(parties: &Parties, context: &CliContext<'_>) -> Result<(), Failure> {
    change(parties, context, |idempotency_key, account, service| {
        v1::WithdrawServiceAuthorizationRequest { idempotency_key, account, service }
    })
}

fn change<R: ServiceOrderCall>(
    parties: &Parties,
    context: &CliContext<'_>,
    request: impl FnOnce(String, String, String) -> R,
) -> Result<(), Failure> {
    let customer = context.account(&parties.customer)?;
    let service = service::resolve(context, &parties.service)?.to_string();
    let call = async |client: &Client, key: &str| {
        client
            .service_order_call(&request(key.to_owned(), customer.to_string(), service.clone()))
            .await
    };
    block_on(async {
        let client = context.send_new(None, &parties.key, call).await?.client;
        let found = client.service_authorization(customer, &service).await?;
        context.screen().show(&view::authorization(&found, context))
    })
}

pub(super) fn list(args: &List, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = args.account.as_ref().map(|name| context.account(name)).transpose()?;
    let page = block_on(async {
        let client = context.connect().await?;
        Ok(args
            .flags
            .search(async |query| client.list_service_authorizations(account, query).await)
            .await?)
    })?;
    ListFlags::show(context.screen(), &page, view::AUTHORIZATION_COLUMNS, |it| {
        view::authorization_row(it, context)
    })
}

pub(super) fn funding(args: &Funding, context: &CliContext<'_>) -> Result<(), Failure> {
    let customer = context.account(&args.customer)?;
    let sources = args.sources.iter().map(|text| source(context, customer, text));
    let (sources, password) = (sources.collect::<Result<_, _>>()?, args.password.read(context)?);
    let set = async |client: &Client, key: &str| {
        let (idempotency_key, account) = (key.to_owned(), customer.to_string());
        let request = v1::SetFundingOrderRequest { idempotency_key, account, sources, password };
        client.service_order_call(&request).await
    };
    block_on(async {
        if !args.sources.is_empty() {
            context.send_new(None, &args.key, set).await?;
        }
        let found = context.connect().await?.funding_order(customer).await?;
        context.screen().show(&view::funding(&found))
    })
}
