//! Credit-card repayments: made, read, listed.

use actix_web::http::header::LINK;
use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{object, quiet};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::{Money, Wanted};
use super::views::{Balance, Position, Posted, shown, time};

/// Makes a repayment and pays it from the payer's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateRepayment {
    /// Who pays.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    payer_account: String,
    /// Which card: one that the payer has bound, `card_…`; or any other as `banks/BANK/cards/TOKEN`, with what its bank calls it and never
    /// its number. That form skips the customer's limits and fees, and is for operators only.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(
        required = true,
        pattern = "^(card_[0-9a-fA-F]{16}|(banks/)?[^/]{1,63}/(cards/)?[!-.0-~]{1,64})$"
    )]
    card: String,
    /// How much: 50,000.00 at the most.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Another card of the payer's that pays it; his account does, when absent. Only for a card that he has bound.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// How the payer came to the amount; the card's bill says what is asked for. Only for a card that he has bound.
    #[serde(default)]
    #[schema(nullable = false)]
    portion: Option<Portion>,
}

impl Document for CreateRepayment {}

/// How a payer came to the amount of a repayment. It is his word: a bill may have changed since he saw it.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Portion {
    /// All that the card's bill asked for.
    Full,
    /// The least that it asked for.
    Minimum,
    /// A part of what it asked for.
    Partial,
    /// An amount of his own, whatever it asked for.
    Free,
}

impl Portion {
    const fn read(portion: v1::RepaymentPortion) -> Option<Self> {
        match portion {
            v1::RepaymentPortion::Unspecified => None,
            v1::RepaymentPortion::Full => Some(Self::Full),
            v1::RepaymentPortion::Minimum => Some(Self::Minimum),
            v1::RepaymentPortion::Partial => Some(Self::Partial),
            v1::RepaymentPortion::Free => Some(Self::Free),
        }
    }

    const fn message(portion: Option<Self>) -> v1::RepaymentPortion {
        match portion {
            None => v1::RepaymentPortion::Unspecified,
            Some(Self::Full) => v1::RepaymentPortion::Full,
            Some(Self::Minimum) => v1::RepaymentPortion::Minimum,
            Some(Self::Partial) => v1::RepaymentPortion::Partial,
            Some(Self::Free) => v1::RepaymentPortion::Free,
        }
    }
}

/// Moves money from a card into its account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct TopUp {
    /// How much: 50,000.00 at the most.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
}

impl Document for TopUp {}

impl Wanted for TopUp {
    type Message = v1::CreateTopUpRequest;

    fn message(self, key: String, card: String) -> Self::Message {
        let amount = self.amount.map(v1::Money::from);
        v1::CreateTopUpRequest { idempotency_key: key, card, amount }
    }
}

/// Moves money from an account to one of its cards.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Withdraw {
    /// How much: 50,000.00 at the most.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
}

impl Document for Withdraw {}

impl Wanted for Withdraw {
    type Message = v1::CreateWithdrawalRequest;

    fn message(self, key: String, card: String) -> Self::Message {
        let amount = self.amount.map(v1::Money::from);
        v1::CreateWithdrawalRequest { idempotency_key: key, card, amount }
    }
}

shown! {
    /// What a repayment is.
    RepaymentKind {
        /// A credit card is repaid.
        Repayment,
        /// Money goes from an account to a card.
        Withdrawal,
        /// Money comes from a card into an account.
        TopUp,
        /// Somebody is paid by a card.
        Payment,
        /// A bank has moved money that nobody had asked it for.
        Unasked,
        /// What a card has paid goes back to it.
        Refund,
        /// The operator clears a bank's payment out of suspense.
        Clearing,
        /// A bank's files lack a payment that was booked, or a part of it: that is in suspense.
        Unlisted,
        /// A bank has settled one side of a business day.
        Settlement,
    }
    /// How far a repayment has come.
    RepaymentStage {
        /// A card's bank was asked for the money.
        Funding,
        /// It has not paid: over.
        NotFunded,
        /// The money is in transit, and who is to have it was asked to take it.
        UnderWay,
        /// The money has come through the payer's account, and is on its way to the payee.
        Paying,
        /// It is where it was to go: over.
        Done,
        /// The payer has it back: over.
        Refunded,
    }
    /// Where a repayment is in its life.
    RepaymentState {
        /// Made, and not paid yet.
        Unpaid,
        /// Paid, and its bank has not said for certain what it did.
        UnderWay,
        /// The card is repaid.
        Done,
        /// The payer has his money back, or never paid.
        Refunded,
    }
}

impl RepaymentKind {
    /// What a posting says of the repayment on its other side, if anything.
    pub(super) fn said(number: i32) -> Option<Self> {
        (number != i32::from(v1::RepaymentKind::Unspecified)).then(|| Self::from(number))
    }
}

/// A stage that a repayment has reached.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct RepaymentProgress {
    /// Which.
    stage: RepaymentStage,
    /// When, in log time.
    #[schema(format = DateTime)]
    reach_time: String,
}

impl From<v1::RepaymentProgress> for RepaymentProgress {
    fn from(reached: v1::RepaymentProgress) -> Self {
        Self { stage: reached.stage.into(), reach_time: time(reached.reach_time) }
    }
}

/// A credit-card repayment.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Repayment {
    /// `repayments/rep_…`.
    name: String,
    /// What it is.
    kind: RepaymentKind,
    /// Who pays; of a top-up, whose account it is.
    payer_account: String,
    /// Which card it goes to; absent when it goes to none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    card: String,
    /// Which card the money comes from; absent when it comes from the account.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    from_card: String,
    /// Who is paid by a card; absent of all else.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payee: String,
    /// How much.
    amount: Balance,
    /// How the payer came to that; absent when he has not said.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    portion: Option<Portion>,
    /// What it costs beside that.
    fee: Balance,
    /// Where it is in its life.
    state: RepaymentState,
    /// When the payer paid, in log time; absent while he has not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pay_time: Option<String>,
    /// The day on which the card's bank counts it, as `2026-12-31`: it has a cut-off, and holidays. Absent until that bank was asked.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    value_date: String,
    /// Every stage that it has reached, the first first.
    progress: Vec<RepaymentProgress>,
    /// How often its bank was asked.
    inquiries: u32,
    /// Since when it needs a person, in log time: its bank had not said what it did by the third day after it was asked. It stays under way
    /// until the bank or an operator says that. Absent before, and after.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    manual_time: Option<String>,
    /// Up to where this answer is true.
    position: Position,
}

impl From<v1::Repayment> for Repayment {
    fn from(repayment: v1::Repayment) -> Self {
        Self {
            portion: Portion::read(repayment.portion()),
            name: repayment.name,
            kind: repayment.kind.into(),
            payer_account: repayment.payer_account,
            card: repayment.card,
            from_card: repayment.from_card,
            payee: repayment.payee,
            amount: repayment.amount.into(),
            fee: repayment.fee.into(),
            state: repayment.state.into(),
            pay_time: repayment.pay_time.map(|at| time(Some(at))),
            value_date: repayment.value_date,
            progress: repayment.progress.into_iter().map(RepaymentProgress::from).collect(),
            inquiries: repayment.inquiries,
            manual_time: repayment.manual_time.map(|at| time(Some(at))),
            position: repayment.position.into(),
        }
    }
}

/// A page of repayments. It may be empty although there are more.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct RepaymentList {
    /// The oldest first.
    data: Vec<Repayment>,
    /// What to ask for those after these with, now or whenever there are more; absent where the account has had no event.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    next_cursor: String,
    /// Whether there may be more now.
    has_more: bool,
}

/// Repay a credit card
///
/// The payer pays at once. The card's bank is then asked until it has said for certain what it did: either the card is repaid, or the
/// money goes back.
#[utoipa::path(
    post, path = "/v1/repayments", tag = "Repayments",
    request_body = CreateRepayment,
    responses((
        status = 201, description = "Made and paid, final; whether the card is repaid says the repayment", body = Posted,
        headers(("Location" = String, description = "Where the repayment can be read")),
    )),
)]
pub(super) async fn create(call: Call, key: IdempotencyKey, body: Body<CreateRepayment>) -> Answer {
    call.moves()?;
    call.charge()?;
    let CreateRepayment { payer_account, card, amount, from_card, portion } = body.0;
    let asked = v1::CreateRepaymentRequest {
        idempotency_key: key.0,
        payer_account,
        card,
        amount: amount.map(v1::Money::from),
        from_card,
        portion: Portion::message(portion).into(),
    };
    Ok(done(call.doors.create_repayment(&call.grant, &asked, call.caller()).await?))
}

/// Top an account up
///
/// The card's bank is asked for the money, which goes into the account when it has come.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:top-up", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = TopUp,
    responses((status = 201, description = "Asked for, final; whether the money has come says the repayment", body = Posted)),
)]
pub(super) async fn top_up(call: Call, key: IdempotencyKey, id: Id, body: Body<TopUp>) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Withdraw money to a card
///
/// It costs 0.1 %, and 0.10 at the least. What does not reach the card goes back, with the fee.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:withdraw", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = Withdraw,
    responses((status = 201, description = "Paid, final; whether the card has it says the repayment", body = Posted)),
)]
pub(super) async fn withdraw(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<Withdraw>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Read a repayment
#[utoipa::path(
    get, path = "/v1/repayments/{id}", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
    ),
    responses((status = 200, description = "The repayment", body = Repayment)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetRepaymentRequest { name: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let (doors, deadline) = (&call.doors, call.deadline);
    let found = doors.reads.repayment(call.grant.behalf(), &asked, &doors.banks, deadline).await?;
    Ok(HttpResponse::Ok().json(Repayment::from(found)))
}

/// List an account's repayments
///
/// Its top-ups, withdrawals, payments by card and refunds to cards too, or those of one of its cards: each as it is now, in the order in
/// which they began.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/repayments", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("card" = Option<String>, Query, pattern = "^card_[0-9a-fA-F]{16}$", description = "Only those from or to this card of the account's"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "How many of the account's events are looked through: 1 to 1,000; 100 when absent or 0. More is read as 1,000"),
        ("cursor" = Option<String>, Query, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "Only those that began after this event; from the first on when absent"),
    ),
    responses((
        status = 200, description = "A page, the oldest repayment first", body = RepaymentList,
        headers(("Link" = String, description = "The next page, as `rel=\"next\"`; absent where there is none yet")),
    )),
)]
pub(super) async fn list_repayments(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["card", "limit", "cursor"])?;
    let asked = v1::ListRepaymentsRequest {
        parent: id.0,
        card: parameters.text("card"),
        after: parameters.text("cursor"),
        page_size: parameters.number("limit")?,
    };
    call.charge()?;
    let (doors, deadline) = (&call.doors, call.deadline);
    let page = doors.reads.repayments(call.grant.behalf(), &asked, &doors.banks, deadline).await?;
    let v1::ListRepaymentsResponse { repayments, next_after: next_cursor, has_more } = page;
    let mut response = HttpResponse::Ok();
    if has_more {
        // A card's name has been read, and so needs no escaping; nor does an event's.
        let card =
            if asked.card.is_empty() { String::new() } else { format!("&card={}", asked.card) };
        let (path, size) = (request.path(), asked.page_size);
        let next = format!("<{path}?limit={size}&cursor={next_cursor}{card}>; rel=\"next\"");
        response.insert_header((LINK, next));
    }
    let data = repayments.into_iter().map(Repayment::from).collect();
    Ok(response.json(RepaymentList { data, next_cursor, has_more }))
}
