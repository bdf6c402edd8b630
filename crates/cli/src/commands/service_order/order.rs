//! Creates, changes and reads service orders. Each change prints the order as it is afterwards.

use std::time::{Duration, Instant};

use app::exit::Failure;
use app::{Invocation, block_on};
use client::service_orders::{
    RiskFundKind, ServiceItem, ServiceOrder, ServiceOrderCall, ServiceOrderState,
};
use client::{AccountId, Client};
use wire::convert::service_order_id;
use wire::proto::v1;

use super::args::{Args, Command, Create, Kind, Lines, List, Priced, Target};
use super::{customer, view};
use crate::commands::api_view::id;
use crate::commands::bank_result::{Progress, WaitArg};
use crate::commands::context::{CliContext, read_currency, read_money};
use crate::commands::list::flags::ListFlags;
use crate::commands::service;

/// How long a command waits for an attempt's result, and how often it polls. Only a slow bank takes
/// longer.
const WAIT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(25);

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = &CliContext::new(invocation)?;
    let reason = context.credentials().reason.clone().unwrap_or_default();
    let change = |target| Change::read(context, target);
    match &args.command {
        Command::Create(args) => create(args, context),
        Command::Confirm { target, customer, password } => {
            let customer_account = context.account(customer)?.to_string();
            let password = password.read(context)?;
            change(target)?.send(|idempotency_key, name| v1::ConfirmServiceOrderRequest {
                idempotency_key,
                name,
                customer_account,
                password,
            })
        }
        Command::Cancel(target) => change(target)?.send(|idempotency_key, name| {
            v1::CancelServiceOrderRequest { idempotency_key, name, reason }
        }),
        Command::Complete { priced, wait } => {
            Change { wait: Some(wait), ..change(&priced.target)? }.complete(priced)
        }
        Command::Modify(args) => change(&args.target)?.modify(args, reason),
        Command::Return { target, amount, all } => {
            let change = change(target)?;
            let amount_minor =
                amount.as_ref().map(|it| minor(it, change.currency())).transpose()?;
            change.send(|idempotency_key, name| v1::ReturnServiceOrderRequest {
                idempotency_key,
                name,
                amount_minor,
                all: *all,
            })
        }
        Command::Sync { target, paid_at } => {
            let paid_time =
                paid_at.map(|at| prost_types::Timestamp { seconds: at.as_second(), nanos: 0 });
            change(target)?.send(|idempotency_key, name| v1::SyncServiceOrderRequest {
                idempotency_key,
                name,
                paid_time,
            })
        }
        Command::Collect { target, wait } => change(target)?.send(|idempotency_key, name| {
            v1::CollectServiceOrderRequest { idempotency_key, name, no_wait: wait.no_wait }
        }),
        Command::Pay { target, from, wait, password } => {
            change(target)?.pay(from, password.read(context)?, wait.no_wait)
        }
        Command::Show { order, .. } => {
            let order = find(context, order)?;
            block_on(async { show(context, &context.connect().await?, order).await })
        }
        Command::List { state, list: args } => list(args, state.as_deref(), context),
        Command::Authorize(args) => customer::authorize(args, context),
        Command::Withdraw(parties) => customer::withdraw(parties, context),
        Command::Authorizations(args) => customer::list(args, context),
        Command::Funding(args) => customer::funding(args, context),
    }
}

/// An order that is about to be changed.
struct Change<'a> {
    context: &'a CliContext<'a>,
    target: &'a Target,
    order: ServiceOrder,
    /// Set if the command waits for the attempt to collect that the change starts.
    wait: Option<&'a WaitArg>,
}

impl<'a> Change<'a> {
    fn read(context: &'a CliContext<'a>, target: &'a Target) -> Result<Self, Failure> {
        Ok(Self { context, target, order: find(context, &target.order)?, wait: None })
    }

    fn currency(&self) -> &str {
        self.order.risk_fund.as_ref().map_or("", |fund| &fund.currency_code)
    }

    fn complete(&self, args: &Priced) -> Result<(), Failure> {
        let ([items, discounts], total_minor) = args.read(self.currency())?;
        self.send(|idempotency_key, name| v1::CompleteServiceOrderRequest {
            idempotency_key,
            name,
            items,
            discounts,
            total_minor,
        })
    }

    fn modify(&self, args: &Priced, reason: String) -> Result<(), Failure> {
        let ([items, discounts], total_minor) = args.read(self.currency())?;
        self.send(|idempotency_key, name| v1::ModifyServiceOrderRequest {
            idempotency_key,
            name,
            items,
            discounts,
            total_minor,
            reason,
        })
    }

    fn pay(&self, from: &str, password: String, no_wait: bool) -> Result<(), Failure> {
        // An order without a customer is rejected, whatever the source.
        let payer = id(&self.order.customer_account).parse().ok();
        let source = payer.map(|payer| customer::source(self.context, payer, from));
        let source = source.transpose()?.unwrap_or_default();
        self.send(|idempotency_key, name| v1::PayServiceOrderRequest {
            idempotency_key,
            name,
            source,
            password,
            no_wait,
        })
    }

    /// `request` gets the idempotency key and the order's name.
    fn send<R: ServiceOrderCall>(
        &self,
        request: impl FnOnce(String, String) -> R,
    ) -> Result<(), Failure> {
        let Self { context, target, order, wait } = self;
        let call = async |client: &Client, key: &str| {
            client.service_order_call(&request(key.to_owned(), order.name.clone())).await
        };
        block_on(async {
            let sent = context.send_new(read_currency(self.currency())?, &target.key, call).await?;
            if let Some(wait) = wait {
                // An order that is left unpaid is completed all the same, and is collected later.
                let look = async || {
                    let order = reread(&sent.client, order).await?;
                    let is_open = order.state() != ServiceOrderState::Done && is_collecting(&order);
                    Ok(if is_open { Progress::Pending } else { Progress::Paid })
                };
                wait.until_paid(id(&order.name), &sent, context, look).await?;
            }
            show(context, &sent.client, reread(&sent.client, order).await?).await
        })
    }
}

fn create(args: &Create, context: &CliContext<'_>) -> Result<(), Failure> {
    let service = service::read(context, &args.service)?;
    let merchant = context.account(id(&service.merchant_account))?;
    let currency_code = service.risk_cap.unwrap_or_default().currency_code;
    let [items, discounts] = args.lines.read(&currency_code)?;
    let customer = args.customer.as_ref().map(|name| context.account(name)).transpose()?;
    let kind = match args.kind {
        None => RiskFundKind::Unspecified,
        Some(Kind::Deposit) => RiskFundKind::Deposit,
        Some(Kind::Advance) => RiskFundKind::Advance,
        Some(Kind::CashDeposit) => RiskFundKind::CashDeposit,
    };
    let units_minor = minor(&args.risk_fund, &currency_code)?;
    let currency = read_currency(&currency_code)?;
    let call = async |client: &Client, key: &str| {
        let request = v1::CreateServiceOrderRequest {
            idempotency_key: key.to_owned(),
            service: service.name,
            out_order_no: args.number.clone(),
            risk_fund: Some(v1::Money { currency_code, units_minor }),
            risk_fund_kind: kind.into(),
            description: args.description.clone().unwrap_or_default(),
            items,
            discounts,
            customer_account: customer.as_ref().map(AccountId::to_string).unwrap_or_default(),
            pay_later: args.pay_later,
        };
        client.service_order_call(&request).await
    };
    block_on(async {
        let client = context.send_new(currency, &args.key, call).await?.client;
        show(context, &client, client.find_service_order(merchant, &args.number).await?).await
    })
}

fn list(args: &List, state: Option<&str>, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = args.account.as_ref().map(|name| context.account(name)).transpose()?;
    let state = state.map(|state| format!("SERVICE_ORDER_STATE_{}", state.to_uppercase()));
    let state = state.as_deref().and_then(ServiceOrderState::from_str_name);
    let page = block_on(async {
        let client = context.connect().await?;
        Ok(args
            .flags
            .search(async |query| client.list_service_orders(account, state, query).await)
            .await?)
    })?;
    ListFlags::show(context.screen(), &page, view::ORDER_COLUMNS, |it| view::order_row(it, context))
}

fn find(context: &CliContext<'_>, text: &str) -> Result<ServiceOrder, Failure> {
    if let Ok(id) = service_order_id("order", text) {
        return block_on(async { Ok(context.connect().await?.service_order(id).await?) });
    }
    let usage =
        || format!("{text:?} is not a service order; write its id, sord_…, or MERCHANT/NUMBER");
    let (merchant, number) = text.rsplit_once('/').ok_or_else(|| Failure::usage(usage()))?;
    let merchant = context.account(merchant)?;
    block_on(async { Ok(context.connect().await?.find_service_order(merchant, number).await?) })
}

async fn reread(client: &Client, order: &ServiceOrder) -> Result<ServiceOrder, Failure> {
    let id =
        service_order_id("name", &order.name).map_err(|why| Failure::internal(why.to_string()))?;
    Ok(client.service_order(id).await?)
}

async fn show(
    context: &CliContext<'_>,
    client: &Client,
    mut order: ServiceOrder,
) -> Result<(), Failure> {
    let started = Instant::now();
    while is_collecting(&order) && started.elapsed() < WAIT {
        tokio::time::sleep(POLL).await;
        order = reread(client, &order).await?;
    }
    context.screen().show(&view::order(&order, context))
}

/// Whether an attempt is open or due.
fn is_collecting(order: &ServiceOrder) -> bool {
    let Some(collection) = &order.collection else { return false };
    let times = collection.next_attempt_time.zip(order.position.and_then(|it| it.log_time));
    collection.in_progress || times.is_some_and(|(next, now)| next.seconds <= now.seconds)
}

impl Lines {
    /// The items and the discounts.
    fn read(&self, currency: &str) -> Result<[Vec<ServiceItem>; 2], Failure> {
        let line = |text: &String| {
            let usage = || Failure::usage(format!("{text:?} has no amount; write NAME=AMOUNT"));
            let (name, amount) = text.rsplit_once('=').ok_or_else(usage)?;
            let amount_minor = minor(amount, currency)?;
            Ok(ServiceItem { name: name.to_owned(), amount_minor, ..ServiceItem::default() })
        };
        let all = |texts: &[String]| texts.iter().map(line).collect::<Result<Vec<_>, Failure>>();
        Ok([all(&self.items)?, all(&self.discounts)?])
    }
}

impl Priced {
    /// The lines and the total.
    fn read(&self, currency: &str) -> Result<([Vec<ServiceItem>; 2], i64), Failure> {
        let lines = self.lines.read(currency)?;
        let [items, discounts] = lines
            .each_ref()
            .map(|all| all.iter().map(|it| it.amount_minor).fold(0, i64::saturating_add));
        let total = self.total.as_ref().map(|total| minor(total, currency)).transpose()?;
        Ok((lines, total.unwrap_or(items.saturating_sub(discounts).max(0))))
    }
}

/// Reads an amount that may be 0.
fn minor(text: &str, currency: &str) -> Result<i64, Failure> {
    if text.starts_with('0') && matches!(text.trim_matches('0'), "" | ".") {
        return Ok(0);
    }
    Ok(read_money(text, currency)?.amount.minor().cast_signed())
}
