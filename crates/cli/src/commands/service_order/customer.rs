//! A customer's authorizations of services, and funding order.

use app::block_on;
use app::exit::Failure;
use client::service_orders::ServiceOrderCall;
use client::{AccountId, Client};
use wire::proto::v1;

use super::args::{Funding, List, Parties, Password};
use super::view;
use crate::commands::context::CliContext;
use crate::commands::list::flags::ListFlags;
use crate::commands::{card, service};

impl Password {
    pub(super) fn read(&self, context: &CliContext<'_>) -> Result<String, Failure> {
        if self.is_given { context.read_secret("the password") } else { Ok(String::new()) }
    }
}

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

pub(super) fn authorize(
    parties: &Parties,
    authorization_code: String,
    password: &Password,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let password = password.read(context)?;
    change(parties, context, |idempotency_key, account, service| v1::AuthorizeServiceRequest {
        idempotency_key,
        account,
        service,
        authorization_code,
        password,
    })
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
        Ok(context
            .connect()
            .await?
            .list_service_authorizations(account, &args.flags.query())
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
