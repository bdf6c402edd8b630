//! Customers and their cards: bound, labelled, forgotten, repaid by themselves, read.

use actix_web::{HttpRequest, HttpResponse};
use ledger::Rejection;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::{Refusal, account_name, card_name, named_card};
use wire::proto::v1;
use wire::status;

use super::amounts::{AmountFields, Amounts, CurrencyOf};
use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{object, optional_minor, quiet};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::problem::Problem;
use super::requests::{Money, Wanted};
use super::views::{Balance, Position, Posted, shown, time};

/// Binds a card to an account.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct BindCard {
    /// The issuing bank's name in the cluster configuration.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^[0-9a-z-]{1,63}$")]
    bank: String,
    /// The card number: 12 to 19 digits, optionally separated by spaces or hyphens.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^[0-9]([ -]?[0-9]){11,18}$")]
    number: String,
    /// The customer's label for the card, at most 64 bytes.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(max_length = 64)]
    label: String,
    /// Whether the card belongs to a third party. Such cards have a lower limit per repayment.
    #[serde(default)]
    is_others: bool,
}

impl Document for BindCard {}

/// Changes a card's label.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct LabelCard {
    /// The new label, at most 64 bytes.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, max_length = 64)]
    label: String,
}

impl Document for LabelCard {}

impl Wanted for LabelCard {
    type Message = v1::LabelCardRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::LabelCardRequest { idempotency_key: key, name, label: self.label }
    }
}

/// Unbinds a card. Has no fields.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct UnbindCard {}

impl Document for UnbindCard {}

impl Wanted for UnbindCard {
    type Message = v1::UnbindCardRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::UnbindCardRequest { idempotency_key: key, name }
    }
}

/// How much of the bill autopay repays.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Part {
    /// The full amount due.
    #[default]
    Full,
    /// The minimum payment.
    Minimum,
    /// A fixed amount each month, regardless of the bill.
    Fixed,
    /// No payment. An event notifies the customer of the amount due.
    Nothing,
}

/// Sets up autopay for a card.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetAutopay {
    /// The day of the month in China Standard Time (UTC+8). Shorter months use their last day.
    #[serde(default)]
    #[schema(required = true, minimum = 1, maximum = 31)]
    day: u32,
    /// The hour of that day.
    #[serde(default)]
    #[schema(maximum = 23)]
    hour: u32,
    /// The minute of that hour.
    #[serde(default)]
    #[schema(maximum = 59)]
    minute: u32,
    /// How much of the bill to repay. Defaults to `full`.
    #[serde(default)]
    part: Part,
    /// The monthly amount, in minor units of the account's currency. Only when `part` is `fixed`.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Cannot be combined with `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
    /// Optional fallback card, bound to the same account. It is debited if the account cannot pay, with the fee in
    /// effect on that day.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/card_[0-9a-fA-F]{16}$")]
    or_card: String,
}

impl Amounts for SetAutopay {
    fn currency(&self) -> CurrencyOf {
        CurrencyOf::Card
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        std::iter::once((&mut self.units_minor, &mut self.amount))
    }
}

impl Document for SetAutopay {}

impl Wanted for SetAutopay {
    type Message = v1::SetAutopayRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { day, hour, minute, part, units_minor, or_card, amount: _ } = self;
        let part = match part {
            Part::Full => v1::AutopayPart::Full,
            Part::Minimum => v1::AutopayPart::Minimum,
            Part::Fixed => v1::AutopayPart::Fixed,
            Part::Nothing => v1::AutopayPart::Nothing,
        };
        let part = part.into();
        let idempotency_key = key;
        v1::SetAutopayRequest {
            idempotency_key,
            name,
            day,
            hour,
            minute,
            part,
            units_minor: units_minor.unwrap_or_default(),
            or_card,
        }
    }
}

/// Cancels a card's autopay. Has no fields.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct StopAutopay {}

impl Document for StopAutopay {}

impl Wanted for StopAutopay {
    type Message = v1::StopAutopayRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::StopAutopayRequest { idempotency_key: key, name }
    }
}

/// Sets or removes a card's reminder.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetReminder {
    /// Days before the due date to send the reminder. 0 or absent removes the reminder.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 25)]
    remind_days: u32,
}

impl Document for SetReminder {}

impl Wanted for SetReminder {
    type Message = v1::SetCardReminderRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::SetCardReminderRequest { idempotency_key: key, name, remind_days: self.remind_days }
    }
}

/// Sets a customer's level.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetLevel {
    /// The level, 1 to 5. By default, the daily limit on repayments and withdrawals is 10,000, 20,000, 50,000, 100,000
    /// or 200,000 yuan respectively.
    #[serde(default)]
    #[schema(required = true, minimum = 1, maximum = 5)]
    level: u32,
}

impl Document for SetLevel {}

/// Sets a customer's identity verification class.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetIdentity {
    /// The account class. By default, payments are limited to 1,000 yuan in total for class 1, 100,000 a year for class
    /// 2 and 200,000 a year for class 3.
    #[serde(default)]
    #[schema(required = true, minimum = 1, maximum = 3)]
    class: u32,
    /// Whether the customer's name was verified against an identity register. Required for classes 2 and 3.
    #[serde(default)]
    is_name_checked: bool,
    /// Whether the customer passed face verification. Required for class 3.
    #[serde(default)]
    is_face_checked: bool,
    /// The `owner` that the account was opened with. Setting it permanently pools the limits and the fee-free quota
    /// across that person's accounts.
    #[serde(default)]
    owner: String,
}

impl Document for SetIdentity {}

/// Sets or removes a daily limit chosen by the customer.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetLimit {
    /// The daily limit on payments, repayments and withdrawals, in minor units. If absent, the level's limit applies to
    /// repayments and withdrawals.
    #[serde(default)]
    #[schema(nullable = false, minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    day_max_minor: Option<i64>,
}

impl Document for SetLimit {}

shown! {
    /// How much of the bill autopay repays.
    AutopayPart {
        /// The full amount due.
        Full,
        /// The minimum payment.
        Minimum,
        /// The same amount each month.
        Fixed,
        /// No payment. The customer is notified of the amount due.
        Nothing,
    }
    /// The result of a monthly autopay run.
    AutopayEnd {
        /// A repayment was created. Read the repayment for its result.
        Repaid,
        /// Nothing was due.
        NothingOwed,
        /// No funding source could pay during the retry period, or the bank did not respond.
        Missed,
        /// The customer was notified of the amount due.
        Told,
    }
}

/// A card's autopay settings and status.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Autopay {
    /// The day of the month.
    day: u32,
    /// The hour of that day.
    hour: u32,
    /// The minute of that hour.
    minute: u32,
    /// How much of the bill autopay repays.
    part: AutopayPart,
    /// The monthly amount, if fixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    amount: Option<Balance>,
    /// The next run or retry, in log time.
    #[schema(format = DateTime)]
    next_time: String,
    /// The result of the last run, or `unspecified` if there was none.
    last_end: AutopayEnd,
    /// When the last run finished, in log time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    last_time: Option<String>,
    /// The fallback card, debited if the account cannot pay. Absent if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    or_card: String,
}

/// A bound card.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Card {
    /// The card: `accounts/acc_…/cards/card_…`.
    name: String,
    /// The issuing bank.
    bank: String,
    /// The card network: `unionpay`, `visa`, `mastercard`, `amex`, `jcb` or `other`.
    brand: String,
    /// The last four digits of its number.
    last_four: String,
    /// A keyed hash of the card number, the same across a tenant's accounts. Absent if the card was bound in a cluster
    /// without `[passwords]`.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    fingerprint: String,
    /// The customer's label for the card, at most 64 bytes.
    label: String,
    /// Whether the card belongs to a third party. Such cards have a lower limit per repayment.
    is_others: bool,
    /// Its autopay, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    autopay: Option<Autopay>,
    /// Days before the due date that the reminder is sent. 0 if there is no reminder.
    remind_days: u32,
}

/// The customer profile of an account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Customer {
    /// The account: `accounts/acc_…`.
    account: String,
    /// The customer's level, 1 to 5.
    level: u32,
    /// The daily limit on repayments and withdrawals.
    day_max: Balance,
    /// The part of `day_max` used by today's repayments and withdrawals from this account.
    repaid_today: Balance,
    /// The bound cards, oldest first.
    cards: Vec<Card>,
    /// Whether a payment password is set.
    has_password: bool,
    /// The account class, 1 to 3.
    class: u32,
    /// Whether the customer's name was verified against an identity register.
    is_name_checked: bool,
    /// Whether the customer passed face verification.
    is_face_checked: bool,
    /// The limit on payments from the balance: lifetime for class 1, otherwise for this year.
    pay_max: Balance,
    /// The part of `pay_max` used by this account.
    paid: Balance,
    /// The log position that this response reflects.
    position: Position,
}

/// A credit card bill, as reported by the bank.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct CardBill {
    /// The card: `accounts/acc_…/cards/card_…`.
    name: String,
    /// The full amount due.
    amount: Balance,
    /// The minimum payment.
    minimum: Balance,
    /// The due date, such as `2026-12-31`.
    due_date: String,
    /// When the bill was fetched from the bank.
    #[schema(format = DateTime)]
    fetch_time: String,
    /// The date on which the bank would credit a repayment made now, such as `2026-12-31`. If it is after `due_date`,
    /// the repayment is late.
    value_date: String,
}

impl From<v1::Autopay> for Autopay {
    fn from(autopay: v1::Autopay) -> Self {
        Self {
            day: autopay.day,
            hour: autopay.hour,
            minute: autopay.minute,
            part: autopay.part.into(),
            amount: autopay.amount.map(|amount| Some(amount).into()),
            next_time: time(autopay.next_time),
            last_end: autopay.last_end.into(),
            last_time: autopay.last_time.map(|at| time(Some(at))),
            or_card: autopay.or_card,
        }
    }
}

impl From<v1::Card> for Card {
    fn from(card: v1::Card) -> Self {
        let v1::Card {
            name,
            bank,
            brand,
            last_four,
            fingerprint,
            label,
            is_others,
            autopay,
            remind_days,
        } = card;
        let autopay = autopay.map(Autopay::from);
        Self { name, bank, brand, last_four, fingerprint, label, is_others, autopay, remind_days }
    }
}

impl From<v1::Customer> for Customer {
    fn from(customer: v1::Customer) -> Self {
        Self {
            account: customer.account,
            level: customer.level,
            day_max: customer.day_max.into(),
            repaid_today: customer.repaid_today.into(),
            cards: customer.cards.into_iter().map(Card::from).collect(),
            has_password: customer.has_password,
            class: customer.class,
            is_name_checked: customer.is_name_checked,
            is_face_checked: customer.is_face_checked,
            pay_max: customer.pay_max.into(),
            paid: customer.paid.into(),
            position: customer.position.into(),
        }
    }
}

/// Bind a card
///
/// The card number is exchanged for a token at the bank and is never stored or logged.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = BindCard,
    responses((status = 201, description = "Bound", body = Posted)),
)]
pub(super) async fn bind(call: Call, key: IdempotencyKey, id: Id, body: Body<BindCard>) -> Answer {
    call.moves()?;
    call.charge()?;
    let BindCard { bank, number, label, is_others } = body.0;
    let (idempotency_key, account) = (key.0, id.0);
    let asked = v1::BindCardRequest { idempotency_key, account, bank, number, label, is_others };
    call.respond(call.doors.bind_card(&call.grant, &asked, call.caller()).await?).await
}

/// Change a card's label
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:label", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = LabelCard,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn label(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<LabelCard>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Unbind a card
///
/// Also cancels its autopay. Payments in progress continue. The body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:unbind", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = UnbindCard,
    responses((status = 200, description = "Unbound", body = Posted)),
)]
pub(super) async fn unbind(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<UnbindCard>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Set up autopay
///
/// Repays the card from the account on a given day each month. If the account cannot pay, autopay retries for several
/// hours.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:autopay", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = SetAutopay,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn autopay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetAutopay>,
) -> Answer {
    if body.0.amount.is_some() && !matches!(body.0.part, Part::Fixed) {
        let why = "is allowed only when part is fixed; omit it or change part";
        return Err(Refusal::field("amount", why).into());
    }
    call.carry_out_with_amounts(key, id.0, body.0).await
}

/// Cancel autopay
///
/// The body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:stop-autopay", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = StopAutopay,
    responses((status = 200, description = "Stopped", body = Posted)),
)]
pub(super) async fn stop_autopay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<StopAutopay>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Set a bill reminder
///
/// Emits one `paycore.card.owes.v1` event before each unpaid bill is due, with or without autopay.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:remind", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = SetReminder,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn remind(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetReminder>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Set a customer's level
///
/// The level determines the daily limit on repayments and withdrawals.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-level", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetLevel,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn set_level(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetLevel>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let (key, account, level) = (key.0, id.0, body.0.level);
    let asked = v1::SetCustomerLevelRequest {
        idempotency_key: key.clone(),
        account: account.clone(),
        level,
    };
    let about = (&asked, key.as_str(), account.as_str());
    call.respond(call.doors.change_customer(&call.grant, about, call.caller()).await?).await
}

/// Set a customer's own daily limit
///
/// The lower of this and the level's limit applies.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-limit", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetLimit,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn set_limit(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetLimit>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let (key, account, day_max_minor) = (key.0, id.0, body.0.day_max_minor);
    let asked = v1::SetCustomerLimitRequest {
        idempotency_key: key.clone(),
        account: account.clone(),
        day_max_minor,
    };
    let about = (&asked, key.as_str(), account.as_str());
    call.respond(call.doors.change_customer(&call.grant, about, call.caller()).await?).await
}

/// Set a customer's identity verification class
///
/// The class determines the limit on payments from the balance.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-identity", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetIdentity,
    responses((status = 200, description = "Updated", body = Posted)),
)]
pub(super) async fn set_identity(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetIdentity>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let SetIdentity { class, is_name_checked, is_face_checked, owner } = body.0;
    let (key, account) = (key.0, id.0);
    let asked = v1::SetCustomerIdentityRequest {
        idempotency_key: key.clone(),
        account: account.clone(),
        class,
        is_name_checked,
        is_face_checked,
        owner,
    };
    let about = (&asked, key.as_str(), account.as_str());
    call.respond(call.doors.change_customer(&call.grant, about, call.caller()).await?).await
}

/// Read a customer
#[utoipa::path(
    get, path = "/v1/accounts/{id}/customer", tag = "Customers", operation_id = "show_customer",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
    ),
    responses((status = 200, description = "The customer profile, with the bound cards", body = Customer)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetCustomerRequest { account: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let (doors, deadline) = (&call.doors, call.deadline);
    let found = doors.reads.customer(call.grant.behalf(), &asked, &doors.banks, deadline).await?;
    Ok(HttpResponse::Ok().json(Customer::from(found)))
}

/// Read a card
#[utoipa::path(
    get, path = "/v1/accounts/{id}/cards/{card}", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    responses((status = 200, description = "The card", body = Card)),
)]
pub(super) async fn card(call: Call, id: Id) -> Answer {
    call.charge()?;
    Ok(HttpResponse::Ok().json(read_card(&call, &id.0).await?))
}

pub(super) async fn read_card(call: &Call, name: &str) -> Result<Card, Problem> {
    let (doors, deadline, behalf) = (&call.doors, call.deadline, call.grant.behalf());
    let (account, card) = named_card("name", name, behalf)?;
    let asked = v1::GetCustomerRequest { account: account_name(account), stale_ok: false };
    let found = doors.reads.customer(behalf, &asked, &doors.banks, deadline).await?;
    let name = card_name(account, card);
    let card = found.cards.into_iter().find(|card| card.name == name);
    let card = card.ok_or_else(|| status::rejection(&Rejection::CardNotFound, false))?;
    Ok(card.into())
}

/// Fetch a card's bill
#[utoipa::path(
    get, path = "/v1/accounts/{id}/cards/{card}/bill", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    responses((status = 200, description = "The bill, as reported by the bank", body = CardBill)),
)]
pub(super) async fn bill(call: Call, id: Id) -> Answer {
    call.charge()?;
    let asked = v1::GetCardBillRequest { name: id.0 };
    let bill = call.doors.card_bill(&call.grant, &asked, call.caller()).await?;
    Ok(HttpResponse::Ok().json(CardBill {
        name: bill.name,
        amount: bill.amount.into(),
        minimum: bill.minimum.into(),
        due_date: bill.due_date,
        fetch_time: time(bill.fetch_time),
        value_date: bill.value_date,
    }))
}
