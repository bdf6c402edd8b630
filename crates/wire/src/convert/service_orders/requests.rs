//! Reads the requests of the `ServiceOrders` service.

use ledger::{AccountId, Command, Currency, OrderId, TenantId};
use products::customer::{self, PREFERRED_SOURCES_MAX, ServiceAction};
use products::merchant::is_trade_no;
use products::service::Mode;
use products::service_order::authorization::{Bounds, GRANT_MS_MAX};
use products::service_order::{
    Action, DESCRIPTION_BYTES_MAX, DISCOUNTS_MAX, ITEMS_MAX, Item, LINES_BYTES_MAX, Lines,
    NAME_BYTES_MAX, REASON_BYTES_MAX, RiskFundKind, Source, Terms, authorization, authorization_id,
    order_id,
};

use crate::convert::directory::timed;
use crate::convert::fields::Fields;
use crate::convert::names::read_service_order;
use crate::convert::wallets::ttl;
use crate::convert::{
    ChargeTariff, Intent, Made, Refusal, ServiceOrderId, TenantContext, ToIntent, customer_of,
    intent, invalid, key, named_account, named_service,
};
use crate::proto::v1;

/// What a request needs of the service that it names.
#[derive(Clone, Copy, Debug)]
pub struct KnownService {
    /// The service's record.
    pub id: OrderId,
    pub merchant: AccountId,
    pub mode: Mode,
    pub currency: Currency,
}

pub fn new_service_order(
    asked: &v1::CreateServiceOrderRequest,
    context: TenantContext<'_>,
    KnownService { id: service, merchant, mode, .. }: KnownService,
    ChargeTariff { fee, .. }: ChargeTariff,
) -> Result<(Intent, Terms), Refusal> {
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let out_order_no = number(&mut fields, "out_order_no", &asked.out_order_no);
    let fund = asked.risk_fund.as_ref();
    let fund = fund
        .ok_or_else(|| Refusal::field("risk_fund", "missing; send an amount and its currency"))?;
    let currency = fields.currency("risk_fund.currency_code", &fund.currency_code);
    let risk_fund = fields.amount("risk_fund.units_minor", fund.units_minor);
    let kind = risk_fund_kind(&mut fields, asked.risk_fund_kind, mode);
    let is_pay_later = asked.pay_later;
    if is_pay_later && mode == Mode::DepositFree {
        fields
            .wrong("pay_later", "is set, but the service takes deposits; use a use-first service");
    }
    let description = text(&mut fields, "description", &asked.description, DESCRIPTION_BYTES_MAX);
    let lines = lines(&mut fields, &asked.items, &asked.discounts);
    let customer = Some(&asked.customer_account).filter(|name| !name.is_empty());
    let customer = customer.and_then(|name| fields.account("customer_account", name));
    let ((currency, risk_fund), kind) = fields.done(currency.zip(risk_fund).zip(kind))?;

    let order = order_id(context.tenant, merchant, &out_order_no);
    let terms = Terms {
        service,
        merchant,
        out_order_no,
        risk_fund,
        kind,
        description,
        lines,
        customer,
        is_pay_later,
        fee,
    };
    let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
    let made = Some(Made::ServiceOrder(order.into()));
    Ok((Intent { made, ..intent(key, context.tenant, make) }, terms))
}

pub fn service_order_id(field: &'static str, name: &str) -> Result<ServiceOrderId, Refusal> {
    read_service_order(name).map_err(|error| Refusal::field(field, invalid::id(name, &error)))
}

/// The service order that a merchant's order number names.
pub fn service_order_by_number(
    asked: &v1::FindServiceOrderRequest,
    context: TenantContext<'_>,
) -> Result<ServiceOrderId, Refusal> {
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    let number = number(&mut fields, "out_order_no", &asked.out_order_no);
    Ok(order_id(context.tenant, fields.done(merchant)?, &number).into())
}

/// Implements [`ToIntent`] for requests with a key and an order's name. The body reads the action.
macro_rules! actions {
    ($($request:ident: $read:expr;)*) => {$(
        impl ToIntent for v1::$request {
            fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
                act(self, &self.idempotency_key, &self.name, context.into(), $read)
            }
        }
    )*};
}

actions! {
    ConfirmServiceOrderRequest: |asked, fields| {
        fields.account("customer_account", &asked.customer_account).map(Action::Confirm)
    };
    CancelServiceOrderRequest: |asked, fields| {
        Some(Action::Cancel(text(fields, "reason", &asked.reason, REASON_BYTES_MAX)))
    };
    CompleteServiceOrderRequest: |asked, fields| Some(Action::Complete {
        lines: lines(fields, &asked.items, &asked.discounts),
        total: minor(fields, "total_minor", asked.total_minor),
    });
    ModifyServiceOrderRequest: |asked, fields| Some(Action::Modify {
        lines: lines(fields, &asked.items, &asked.discounts),
        total: minor(fields, "total_minor", asked.total_minor),
        reason: text(fields, "reason", &asked.reason, REASON_BYTES_MAX),
    });
    ReturnServiceOrderRequest: |asked, fields| {
        Some(Action::Return(asked.amount_minor.and_then(|it| fields.amount("amount_minor", it))))
    };
    SyncServiceOrderRequest: |asked, fields| match asked.paid_time.as_ref() {
        None => Some(Action::Sync),
        at => timed(fields, "paid_time", at).map(Action::SyncPaidAt),
    };
    CollectServiceOrderRequest: |_, _| Some(Action::Collect);
    PayServiceOrderRequest: |asked, fields| match asked.source.as_str() {
        "" => Some(Action::Pay(Source::Wallet)),
        name => source(fields, "source", name).map(Action::Pay),
    };
}

fn act<R>(
    asked: &R,
    idempotency_key: &str,
    name: &str,
    context: TenantContext<'_>,
    read: impl FnOnce(&R, &mut Fields<'_>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let (key, id) = (key(idempotency_key)?, service_order_id("name", name)?);
    let mut fields = Fields::of(context);
    let action = read(asked, &mut fields);
    let command = Command::Act { order: id.order(), action: fields.done(action)?.encode() };
    Ok(Intent { made: Some(Made::ServiceOrder(id)), ..intent(key, context.tenant, command) })
}

/// What `ReturnServiceOrder` means when the customer sends it.
pub fn request_return(
    asked: &v1::ReturnServiceOrderRequest,
    context: TenantContext<'_>,
) -> Result<Intent, Refusal> {
    act(asked, &asked.idempotency_key, &asked.name, context, |asked, fields| {
        let value = asked.amount_minor.and_then(|it| fields.amount("amount_minor", it));
        Some(Action::RequestReturn(value))
    })
}

pub fn authorize_service(
    asked: &v1::AuthorizeServiceRequest,
    context: TenantContext<'_>,
    KnownService { id: service, merchant, currency, .. }: KnownService,
) -> Result<Intent, Refusal> {
    let mut fields = Fields::of(context);
    let account = fields.account("account", &asked.account);
    let code = match asked.authorization_code.as_str() {
        "" => String::new(),
        code => number(&mut fields, "authorization_code", code),
    };
    let day_max = asked.day_max.as_ref().and_then(|money| {
        let (field, code) = ("day_max.currency_code", money.currency_code.as_str());
        if fields.currency(field, code)? != currency {
            fields.wrong(
                field,
                invalid::text(code, "is not the service's currency", currency.code()),
            );
        }
        fields.amount("day_max.units_minor", money.units_minor)
    });
    let life = asked.ttl.as_ref();
    let ttl_ms = life.and_then(|life| ttl(&mut fields, Some(life), GRANT_MS_MAX, "3,660 days"));
    let bounds = Bounds { day_max, ttl_ms };
    let action = if bounds == Bounds::default() {
        ServiceAction::Authorize { service, merchant, code }
    } else {
        ServiceAction::AuthorizeWithin { service, merchant, code, bounds }
    };
    ask_customer(&asked.idempotency_key, context.tenant, fields.done(account)?, action)
}

impl ToIntent for v1::WithdrawServiceAuthorizationRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (context, key) = (context.into(), key(&self.idempotency_key)?);
        let account = named_account("account", &self.account, context)?;
        let order =
            authorization_id(context.tenant, account, named_service("service", &self.service)?);
        let action = authorization::Action::Withdraw.encode();
        Ok(intent(key, context.tenant, Command::Act { order, action }))
    }
}

impl ToIntent for v1::SetFundingOrderRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let mut fields = Fields::of(context);
        let account = fields.account("account", &self.account);
        let mut sources = Vec::new();
        for (path, name) in bounded(&mut fields, "sources", &self.sources, PREFERRED_SOURCES_MAX) {
            let source = source(&mut fields, &path, name);
            if source.is_some_and(|source| sources.contains(&source)) {
                fields.wrong(path, invalid::text(name, "is listed twice", "each source once"));
            }
            sources.extend(source);
        }
        ask_customer(
            &self.idempotency_key,
            context.tenant,
            fields.done(account)?,
            ServiceAction::Prefer(sources),
        )
    }
}

fn ask_customer(
    idempotency_key: &str,
    tenant: TenantId,
    account: AccountId,
    action: ServiceAction,
) -> Result<Intent, Refusal> {
    let (order, action) =
        (customer_of(tenant, account), customer::Action::Service(action).encode());
    let intent = intent(key(idempotency_key)?, tenant, Command::Act { order, action });
    Ok(Intent { payer: Some(account), ..intent })
}

fn risk_fund_kind(fields: &mut Fields<'_>, kind: i32, mode: Mode) -> Option<RiskFundKind> {
    use v1::RiskFundKind::{Advance, CashDeposit, Deposit, EstimateOrderCost, Unspecified};
    let expected = match (mode, v1::RiskFundKind::try_from(kind)) {
        (Mode::DepositFree, Ok(Unspecified | Deposit)) => return Some(RiskFundKind::Deposit),
        (Mode::DepositFree, Ok(Advance)) => return Some(RiskFundKind::Advance),
        (Mode::DepositFree, Ok(CashDeposit)) => return Some(RiskFundKind::CashDeposit),
        (Mode::UseFirst, Ok(Unspecified | EstimateOrderCost)) => {
            return Some(RiskFundKind::EstimatedCost);
        }
        (Mode::DepositFree, _) => "deposit, advance or cash_deposit for a deposit-free service",
        (Mode::UseFirst, _) => "estimate_order_cost for a use-first service",
    };
    fields.wrong("risk_fund_kind", invalid::choice(kind, expected));
    None
}

fn lines(
    fields: &mut Fields<'_>,
    items: &[v1::ServiceItem],
    discounts: &[v1::ServiceItem],
) -> Lines {
    let mut list = |field, lines, max| {
        let lines = bounded(fields, field, lines, max).into_iter();
        lines.map(|(path, line)| item(fields, &path, line)).collect()
    };
    let lines = Lines {
        items: list("items", items, ITEMS_MAX),
        discounts: list("discounts", discounts, DISCOUNTS_MAX),
    };
    let bytes = lines.bytes();
    if bytes > LINES_BYTES_MAX {
        let why =
            format!("take {bytes} bytes with the discounts; shorten them to {LINES_BYTES_MAX}");
        fields.wrong("items", why);
    }
    lines
}

/// The entries of a list with their paths, or none if there are too many.
fn bounded<'a, T>(
    fields: &mut Fields<'_>,
    field: &'static str,
    list: &'a [T],
    max: usize,
) -> Vec<(String, &'a T)> {
    if list.len() > max {
        fields.wrong(field, invalid::list(list.len(), max));
        return Vec::new();
    }
    list.iter().enumerate().map(|(place, entry)| (format!("{field}[{place}]"), entry)).collect()
}

fn item(fields: &mut Fields<'_>, path: &str, line: &v1::ServiceItem) -> Item {
    let v1::ServiceItem { name, amount_minor, description, count } = line;
    if name.is_empty() {
        fields.wrong(format!("{path}.name"), "missing; give every line a name");
    }
    Item {
        name: text(fields, &format!("{path}.name"), name, NAME_BYTES_MAX),
        minor: minor(fields, &format!("{path}.amount_minor"), *amount_minor),
        description: text(
            fields,
            &format!("{path}.description"),
            description,
            DESCRIPTION_BYTES_MAX,
        ),
        count: *count,
    }
}

/// An amount that may be 0.
fn minor(fields: &mut Fields<'_>, field: &str, value: i64) -> u64 {
    let is_valid = |minor: &u64| *minor == 0 || ledger::Amount::from_minor(*minor).is_ok();
    u64::try_from(value).ok().filter(is_valid).unwrap_or_else(|| {
        fields.wrong(field.to_owned(), invalid::number(value, "0 to 10^15 minor units"));
        0
    })
}

fn text(fields: &mut Fields<'_>, field: &str, value: &str, bytes_max: usize) -> String {
    if value.len() > bytes_max {
        fields.wrong(field.to_owned(), invalid::length(value, &format!("at most {bytes_max}")));
    } else if value.chars().any(char::is_control) {
        fields.wrong(
            field.to_owned(),
            invalid::text(value, "has a control character", "one line of text"),
        );
    }
    value.to_owned()
}

fn number(fields: &mut Fields<'_>, field: &'static str, value: &str) -> String {
    if !is_trade_no(value) {
        fields.wrong(
            field,
            invalid::text(value, "is not a valid number", "1 to 32 letters, digits or _-|*"),
        );
    }
    value.to_owned()
}

/// A card may be given by its full name. The customer record checks that the card belongs to the
/// customer.
fn source(fields: &mut Fields<'_>, field: &str, name: &str) -> Option<Source> {
    let source = name.rsplit_once("/cards/").map_or(name, |(_, card)| card).parse().ok();
    if source.is_none() {
        fields.wrong(
            field.to_owned(),
            invalid::text(name, "is not a source", "wallet, credit or card_…"),
        );
    }
    source
}
