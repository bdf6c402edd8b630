//! Applications for credit: their names, requests and view.

use std::fmt;

use ledger::{AccountId, Command, Currency, Key, Order, OrderId};
use products::BusinessDate;
use products::credit::application::{
    Action, Body, Reason, State, Terms, application_id, is_application,
};
use products::score::BirthDate;
use sha2::{Digest, Sha256};

use super::LineId;
use super::requests::Reader;
use super::views::money;
use crate::convert::{
    Intent, Refusal, TenantContext, ToIntent, account_name, intent, invalid, key, named_account,
    timestamp,
};
use crate::proto::v1::{self, CreditApplicationReason, CreditApplicationState};

const APPLICATIONS: &str = "/credit-applications/";

pub(crate) const APPLICATION_STATES: [(CreditApplicationState, State); 4] = [
    (CreditApplicationState::Assessing, State::Assessing),
    (CreditApplicationState::Referred, State::Referred),
    (CreditApplicationState::Granted, State::Granted),
    (CreditApplicationState::Refused, State::Refused),
];

/// An application. It is displayed as its name, `accounts/acc_…/credit-applications/app_…`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApplicationId {
    /// The applicant's wallet.
    pub account: AccountId,
    /// The order that holds it.
    pub order: OrderId,
}

impl ApplicationId {
    pub fn read(name: &str, context: TenantContext<'_>) -> Result<Self, Refusal> {
        let parts = name.split_once(APPLICATIONS).and_then(|(account, id)| {
            let digits = id.strip_prefix("app_").filter(|it| it.len() == 32)?;
            let order = OrderId::from_u128(u128::from_str_radix(digits, 16).ok()?);
            is_application(order).then_some((account, order))
        });
        let (account, order) = parts.ok_or_else(|| {
            let expected = format!("accounts/acc_…{APPLICATIONS}app_…");
            Refusal::field("name", invalid::text(name, "is malformed", expected))
        })?;
        Ok(Self { account: named_account("name", account, context)?, order })
    }
}

impl fmt::Display for ApplicationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{APPLICATIONS}app_{:032x}", account_name(self.account), self.order.to_u128())
    }
}

/// Parses an application, given the wallet's currency and the cluster's date.
pub fn new_application(
    asked: &v1::ApplyForCreditRequest,
    context: TenantContext<'_>,
    currency: Currency,
    today: BusinessDate,
) -> Result<(ApplicationId, Intent), Refusal> {
    let key = key(&asked.idempotency_key)?;
    let account = named_account("account", &asked.account, context)?;
    let mut read = Reader::new(context, account);
    let product = read.word("product", &asked.product);
    let born = BirthDate::parse(&asked.birth_date).filter(|it| it.age(today).is_some());
    if born.is_none() {
        let expected = format!("YYYY-MM-DD, from 1900-01-01 to {today}");
        let why = invalid::text(&asked.birth_date, "is not a date of birth", expected);
        read.fields.wrong("birth_date", why);
    }
    let day = asked.bill_day.unwrap_or(1);
    let bill_day = u8::try_from(day).ok().filter(|day| (1..=31).contains(day));
    if bill_day.is_none() {
        read.fields.wrong("bill_day", invalid::number(day, "1 to 31"));
    }
    let wanted = asked.requested_limit.as_ref();
    let wanted = wanted.and_then(|it| read.money("requested_limit", Some(it)));
    let currency = read.currency.unwrap_or(currency);
    let (born, bill_day) = read.fields.done(born.zip(bill_day))?;
    let order = application_id(context.tenant, account, key);
    let terms = Terms { account, product, bill_day, born, wanted }.encode();
    let make = Command::Make { order, currency, terms, seed: [0; 32] };
    Ok((ApplicationId { account, order }, intent(key, context.tenant, make)))
}

/// The request that decides an application by the policy. Gateways that found the same history
/// derive the same key.
#[must_use]
pub fn assess(application: &Order, assessment: &Action) -> Intent {
    let (order, action) = (application.id, assessment.encode());
    let history =
        Sha256::digest(&action).iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    let key = Key::from_digest((order.to_u128() ^ history).to_be_bytes());
    intent(key, application.tenant, Command::Act { order, action })
}

impl ToIntent for v1::DecideCreditApplicationRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (context, key) = (context.into(), key(&self.idempotency_key)?);
        let ApplicationId { account, order } = ApplicationId::read(&self.name, context)?;
        let mut read = Reader::new(context, account);
        let decision = read.word("decision_id", &self.decision_id);
        let mut limit = None;
        match (self.is_granted, &self.limit) {
            (Some(true), money) => limit = read.money("limit", money.as_ref()).zip(read.currency),
            (Some(false), None) => {}
            (Some(false), Some(_)) => read.fields.wrong("limit", "a refusal has none; omit it"),
            (None, _) => read.fields.wrong("is_granted", "missing; send true or false"),
        }
        let action = read.fields.done(Some(Action::Decide { account, limit, decision }))?.encode();
        Ok(intent(key, context.tenant, Command::Act { order, action }))
    }
}

/// Whether a command is the lender's decision on an application.
pub(super) fn decides_application(order: OrderId, action: &[u8]) -> bool {
    is_application(order) && matches!(Action::read(action), Some(Action::Decide { .. }))
}

pub(super) fn application_state(state: State) -> CreditApplicationState {
    let shown = APPLICATION_STATES.iter().find(|(_, known)| *known == state);
    shown.map_or(CreditApplicationState::Unspecified, |(shown, _)| *shown)
}

#[must_use]
pub fn application(order: &Order) -> Option<v1::CreditApplication> {
    let body = Body::read(order)?;
    let money = |minor| money(order.currency, minor);
    let line = (body.state == State::Granted).then(|| LineId::new(body.account, &body.product));
    Some(v1::CreditApplication {
        name: ApplicationId { account: body.account, order: order.id }.to_string(),
        account: account_name(body.account),
        state: application_state(body.state).into(),
        reasons: body.reasons.iter().map(|it| reason(*it).into()).collect(),
        limit: money(body.limit),
        requested_limit: body.wanted.and_then(|it| money(it.minor())),
        table_version: body.table_version,
        payments: money(body.turnover.payments),
        income: money(body.turnover.income),
        line: line.map(|it| it.to_string()).unwrap_or_default(),
        create_time: Some(timestamp(body.created_at)),
        due_time: body.answer_by.map(timestamp),
        decision_id: body.decision,
        product: body.product,
    })
}

super::history::same_names!(reason: Reason => CreditApplicationReason {
    IdentityNotVerified UnderAge NoCard WalletBlocked LineExists AlreadyReferred Arrears Sanctioned ScoreTooLow
    ExposureCap NoScore ShortHistory LargeLimit EarlierDecision ScoreAndHistory AsRequested LenderDecided NotOffered
});
