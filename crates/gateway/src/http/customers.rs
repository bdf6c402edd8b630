//! Customers and their cards: bound, labelled, forgotten, repaid by themselves, read.

use actix_web::{HttpRequest, HttpResponse};
use ledger::Rejection;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::{account_name, card_name, named_card};
use wire::proto::v1;
use wire::status;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{minor, quiet};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::Wanted;
use super::views::{Balance, Position, Posted, shown, time};

/// Binds a card to an account.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct BindCard {
    /// The card's bank, by its name in the cluster's configuration.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^[0-9a-z-]{1,63}$")]
    bank: String,
    /// The card's number: 12 to 19 digits, perhaps with spaces or hyphens between.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(required = true, pattern = "^[0-9]([ -]?[0-9]){11,18}$")]
    number: String,
    /// What its customer calls it.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(max_length = 64)]
    label: String,
    /// Whether it is somebody else's card: then less may be repaid at once.
    #[serde(default)]
    is_others: bool,
}

impl Document for BindCard {}

/// Calls a card something else.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct LabelCard {
    /// What its customer calls it from now on.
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

/// Forgets a card. There is nothing to say.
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

/// How much of a card's bill is repaid by itself.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Part {
    /// All of it.
    #[default]
    Full,
    /// The least that the bank asks for.
    Minimum,
    /// The same amount each month, whatever the bill says.
    Fixed,
    /// Nothing: its customer is told what is owed, by an event.
    Nothing,
}

/// Has a card repaid by itself.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetAutopay {
    /// The day of the month; the last one, where a month is shorter. Days are China's.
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
    /// How much of the bill; all of it, when absent.
    #[serde(default)]
    part: Part,
    /// How much each month, in whole minor units of the account's currency: with `fixed` alone.
    #[serde(default, deserialize_with = "minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: i64,
    /// Another of the account's cards: it pays where the account cannot, for what the tariff of the day says.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/card_[0-9a-fA-F]{16}$")]
    or_card: String,
}

impl Document for SetAutopay {}

impl Wanted for SetAutopay {
    type Message = v1::SetAutopayRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { day, hour, minute, part, units_minor, or_card } = self;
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
            units_minor,
            or_card,
        }
    }
}

/// Has a card no longer repaid by itself. There is nothing to say.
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
    /// How many days before its bill is due the customer is reminded; 0 or absent removes the reminder.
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

/// Says how far a customer is trusted.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetLevel {
    /// He may repay and withdraw 10,000, 20,000, 50,000, 100,000 or 200,000 in a day.
    #[serde(default)]
    #[schema(required = true, minimum = 1, maximum = 5)]
    level: u32,
}

impl Document for SetLevel {}

/// Says who a customer is known to be.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetIdentity {
    /// The account's class: of the first 1,000 may ever be paid, of the second 100,000 in a year, of the third 200,000.
    #[serde(default)]
    #[schema(required = true, minimum = 1, maximum = 3)]
    class: u32,
    /// Whether his name was compared with a register of identities: from the second class on it must be.
    #[serde(default)]
    is_name_checked: bool,
    /// Whether his face was: for the third class it must be.
    #[serde(default)]
    is_face_checked: bool,
    /// The person, as the `owner` that the account was opened with: from then on all his accounts use up his limits and his free quota together.
    #[serde(default)]
    owner: String,
}

impl Document for SetIdentity {}

/// Sets a limit of the customer's own, or takes it away.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetLimit {
    /// What he may pay, repay and withdraw in a day at the most, in whole minor units. When absent, his level limits what he repays and
    /// withdraws.
    #[serde(default)]
    #[schema(nullable = false, minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    day_max_minor: Option<i64>,
}

impl Document for SetLimit {}

shown! {
    /// How much of a card's bill is repaid by itself.
    AutopayPart {
        /// All of it.
        Full,
        /// The least that the bank asks for.
        Minimum,
        /// The same amount each month.
        Fixed,
        /// Nothing: its customer is told what is owed.
        Nothing,
    }
    /// How a month's autopay ended.
    AutopayEnd {
        /// The repayment was made; what became of it, it says itself.
        Repaid,
        /// The bill asked for nothing.
        NothingOwed,
        /// Nobody could pay for hours, or the bank said nothing.
        Missed,
        /// Its customer was told what is owed.
        Told,
    }
}

/// A card that is repaid by itself.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Autopay {
    /// The day of the month.
    day: u32,
    /// The hour of that day.
    hour: u32,
    /// The minute of that hour.
    minute: u32,
    /// How much of the bill.
    part: AutopayPart,
    /// How much each month, if it is fixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    amount: Option<Balance>,
    /// When it is next done, or tried again, in log time.
    #[schema(format = DateTime)]
    next_time: String,
    /// How the last one ended, and `unspecified` when there was none.
    last_end: AutopayEnd,
    /// When that was, in log time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    last_time: Option<String>,
    /// The card that pays where the account cannot; absent where none does.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    or_card: String,
}

/// A card that somebody has bound.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Card {
    /// `accounts/acc_…/cards/card_…`.
    name: String,
    /// Its bank.
    bank: String,
    /// Whose network it belongs to.
    brand: String,
    /// The last four digits of its number.
    last_four: String,
    /// A keyed hash of its number: the same on every account of a tenant. Absent where the cluster had no secret for it.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    fingerprint: String,
    /// What its customer calls it.
    label: String,
    /// Whether it is somebody else's.
    is_others: bool,
    /// Its autopay, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    autopay: Option<Autopay>,
    /// How many days before its bill is due the customer is reminded; 0 when he is not.
    remind_days: u32,
}

/// What is known of whoever owns an account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Customer {
    /// `accounts/acc_…`.
    account: String,
    /// How far he is trusted, from 1 to 5.
    level: u32,
    /// What he may repay and withdraw in a day at the most.
    day_max: Balance,
    /// What today's repayments and withdrawals have taken of it.
    repaid_today: Balance,
    /// His cards, the first bound first.
    cards: Vec<Card>,
    /// Whether he has a payment password.
    has_password: bool,
    /// His account's class, 1 to 3.
    class: u32,
    /// Whether his name was compared with a register of identities.
    is_name_checked: bool,
    /// Whether his face was.
    is_face_checked: bool,
    /// What he may pay out of his account: in this year, and of the first class ever.
    pay_max: Balance,
    /// What he has paid of it.
    paid: Balance,
    /// Up to where this answer is true.
    position: Position,
}

/// What a card's bank wants to be repaid.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct CardBill {
    /// `accounts/acc_…/cards/card_…`.
    name: String,
    /// All of it.
    amount: Balance,
    /// The least that it asks for.
    minimum: Balance,
    /// Until when, as `2026-12-31`.
    due_date: String,
    /// When the bank has said so.
    #[schema(format = DateTime)]
    fetch_time: String,
    /// The day on which the bank counts what is repaid now, as `2026-12-31`: after `due_date` that is too late.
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
/// The card's number goes to its bank, which gives it another name; it is kept nowhere and written into no log.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = BindCard,
    responses((status = 201, description = "Bound, final", body = Posted)),
)]
pub(super) async fn bind(call: Call, key: IdempotencyKey, id: Id, body: Body<BindCard>) -> Answer {
    call.moves()?;
    call.charge()?;
    let BindCard { bank, number, label, is_others } = body.0;
    let (idempotency_key, account) = (key.0, id.0);
    let asked = v1::BindCardRequest { idempotency_key, account, bank, number, label, is_others };
    Ok(done(call.doors.bind_card(&call.grant, &asked, call.caller()).await?))
}

/// Call a card something else
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:label", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = LabelCard,
    responses((status = 200, description = "Done, final", body = Posted)),
)]
pub(super) async fn label(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<LabelCard>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Forget a card
///
/// Its autopay goes with it; what is under way to it goes on. The body may be absent.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:unbind", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = UnbindCard,
    responses((status = 200, description = "Forgotten, final", body = Posted)),
)]
pub(super) async fn unbind(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<UnbindCard>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Have a card repaid by itself
///
/// On a day of each month, from the account. When that cannot pay, it is tried again for some hours.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:autopay", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = SetAutopay,
    responses((status = 200, description = "Set, final", body = Posted)),
)]
pub(super) async fn autopay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetAutopay>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Have a card no longer repaid by itself
///
/// The body may be absent.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:stop-autopay", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = StopAutopay,
    responses((status = 200, description = "Stopped, final", body = Posted)),
)]
pub(super) async fn stop_autopay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<StopAutopay>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Remind a customer before a card's bill is due
///
/// He hears `paycore.card.owes.v1` once for each unpaid bill, with or without an autopay.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:remind", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = SetReminder,
    responses((status = 200, description = "Set, final", body = Posted)),
)]
pub(super) async fn remind(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetReminder>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Say how far a customer is trusted
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-level", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetLevel,
    responses((status = 200, description = "Set, final", body = Posted)),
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
    Ok(done(call.doors.change_customer(&call.grant, about, call.caller()).await?))
}

/// Set a limit of the customer's own
///
/// The lower one counts: his own, or his level's.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-limit", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetLimit,
    responses((status = 200, description = "Set, final", body = Posted)),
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
    Ok(done(call.doors.change_customer(&call.grant, about, call.caller()).await?))
}

/// Say who a customer is known to be
///
/// That decides what he may pay out of his account.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/customer:set-identity", tag = "Customers",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetIdentity,
    responses((status = 200, description = "Set, final", body = Posted)),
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
    Ok(done(call.doors.change_customer(&call.grant, about, call.caller()).await?))
}

/// Read a customer
#[utoipa::path(
    get, path = "/v1/accounts/{id}/customer", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
    ),
    responses((status = 200, description = "The customer, and his cards", body = Customer)),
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
    let (doors, deadline, behalf) = (&call.doors, call.deadline, call.grant.behalf());
    let (account, card) = named_card("name", &id.0, behalf)?;
    let asked = v1::GetCustomerRequest { account: account_name(account), stale_ok: false };
    let found = doors.reads.customer(behalf, &asked, &doors.banks, deadline).await?;
    let name = card_name(account, card);
    let card = found.cards.into_iter().find(|card| card.name == name);
    let card = card.ok_or_else(|| status::rejection(&Rejection::CardNotFound, false))?;
    Ok(HttpResponse::Ok().json(Card::from(card)))
}

/// Ask for a card's bill
#[utoipa::path(
    get, path = "/v1/accounts/{id}/cards/{card}/bill", tag = "Customers",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    responses((status = 200, description = "What its bank wants to be repaid", body = CardBill)),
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
