//! Credit-card repayments: made, read, listed.

use actix_web::http::header::LINK;
use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{object, quiet};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{Money, Wanted};
use super::views::{Balance, Position, Posted, shown, time};

/// Creates a repayment and funds it from the payer's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateRepayment {
    /// The payer.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    payer_account: String,
    /// The card to repay: a bound card, `card_…`, or any card as `banks/BANK/cards/TOKEN`. TOKEN is the bank's token,
    /// never the card number. The second form bypasses customer limits and fees, and requires an operator key.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(
        required = true,
        pattern = "^(card_[0-9a-fA-F]{16}|(banks/)?[^/]{1,63}/(cards/)?[!-.0-~]{1,64})$"
    )]
    card: String,
    /// The amount, at most 50,000.00.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// The funding card: another of the payer's cards. Omit it to pay from the balance. Only for repaying a bound card.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// How the payer chose the amount, relative to the card's bill. Only for repaying a bound card.
    #[serde(default)]
    #[schema(nullable = false)]
    portion: Option<Portion>,
}

impl Document for CreateRepayment {}

/// How the payer chose the repayment amount. It is not verified, because the bill may have changed since the payer saw
/// it.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Portion {
    /// The full amount due.
    Full,
    /// The minimum payment.
    Minimum,
    /// Part of the amount due.
    Partial,
    /// A custom amount, independent of the bill.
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
    /// The amount, at most 50,000.00.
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
    /// The amount, at most 50,000.00.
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
    /// The kind of repayment.
    RepaymentKind {
        /// A credit card repayment.
        Repayment,
        /// A withdrawal from an account to a card.
        Withdrawal,
        /// A top-up from a card to an account.
        TopUp,
        /// A payment funded by a card.
        Payment,
        /// An unsolicited bank payment.
        Unasked,
        /// A refund to a card.
        Refund,
        /// An operator's clearing of a suspense item.
        Clearing,
        /// All or part of a booked payment that is missing from the bank's settlement files, held in suspense.
        Unlisted,
        /// A bank's settlement of one day's collections or payouts.
        Settlement,
    }
    /// A stage in the progress of a repayment.
    RepaymentStage {
        /// Waiting for the funding card's bank.
        Funding,
        /// The funding card's bank did not pay. Final.
        NotFunded,
        /// The money is in transit, waiting for the receiving side to accept it.
        UnderWay,
        /// The money has passed through the payer's account and is in transit to the payee.
        Paying,
        /// The money reached its destination. Final.
        Done,
        /// The payer was refunded. Final.
        Refunded,
    }
    /// The state of a repayment.
    RepaymentState {
        /// Awaiting payment.
        Unpaid,
        /// In progress: waiting for a definite result from a bank.
        UnderWay,
        /// The money reached its destination.
        Done,
        /// The payer was refunded, or was never debited.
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
    /// The stage.
    stage: RepaymentStage,
    /// When the stage was reached, in log time.
    #[schema(format = DateTime)]
    reach_time: String,
}

impl From<v1::RepaymentProgress> for RepaymentProgress {
    fn from(reached: v1::RepaymentProgress) -> Self {
        Self { stage: reached.stage.into(), reach_time: time(reached.reach_time) }
    }
}

/// A credit card repayment, withdrawal, top-up or card payment.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Repayment {
    /// The repayment: `repayments/rep_…`.
    name: String,
    /// The kind of repayment.
    kind: RepaymentKind,
    /// The payer, or the credited account of a top-up.
    payer_account: String,
    /// The receiving card. Absent if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    card: String,
    /// The funding card. Absent if paid from the balance.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    from_card: String,
    /// The payee of a card payment. Absent for other kinds.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payee: String,
    /// The amount.
    amount: Balance,
    /// How the payer chose the amount, if specified.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    portion: Option<Portion>,
    /// The fee, in addition to `amount`.
    fee: Balance,
    /// The current state.
    state: RepaymentState,
    /// When the payer was debited or card funding was requested, in log time. Absent until then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pay_time: Option<String>,
    /// The date on which the bank credits the card, allowing for its cut-off and holidays, such as `2026-12-31`. Absent
    /// until the payment is sent to that bank.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    value_date: String,
    /// The stages reached, oldest first.
    progress: Vec<RepaymentProgress>,
    /// The number of inquiries sent to the bank.
    inquiries: u32,
    /// When the repayment began to need manual review, in log time: the bank had given no result by the third day after
    /// the request. It stays in progress until the bank or an operator gives the result. Present only while review is
    /// needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    manual_time: Option<String>,
    /// The log position that this response reflects.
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

/// A page of repayments. It can be empty even if more follow.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct RepaymentList {
    /// The oldest first.
    data: Vec<Repayment>,
    /// Pass this as `cursor` to get the next page, or to poll for new repayments later. Absent if the account has no
    /// events.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    next_cursor: String,
    /// Whether more results may be available now.
    has_more: bool,
}

/// Repay a credit card
///
/// The payer is debited immediately. The card's bank is then polled until it gives a definite result. Either the card
/// is repaid or the payer is refunded.
#[utoipa::path(
    post, path = "/v1/repayments", tag = "Repayments", operation_id = "create_repayment",
    request_body = CreateRepayment,
    responses((
        status = 201, description = "Started. Read the repayment for the bank's result", body = Posted,
        headers(("Location" = String, description = "The path of the new repayment")),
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
    call.respond(call.doors.create_repayment(&call.grant, &asked, call.caller()).await?).await
}

/// Top up an account
///
/// Collects money from a bound card. The account is credited once the bank has paid.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:top-up", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = TopUp,
    responses((status = 201, description = "Started. Read the repayment named by `resource` for the bank's result", body = Posted)),
)]
pub(super) async fn top_up(call: Call, key: IdempotencyKey, id: Id, body: Body<TopUp>) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Withdraw to a card
///
/// By default the fee is 0.1%, with a minimum of 0.10. If the payout fails, the amount and the fee are refunded.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/cards/{card}:withdraw", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("card" = String, Path, pattern = "^card_[0-9a-fA-F]{16}$", description = "The card"),
    ),
    request_body = Withdraw,
    responses((status = 201, description = "The account was debited. Read the repayment named by `resource` for the bank's result", body = Posted)),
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
    get, path = "/v1/repayments/{id}", tag = "Repayments", operation_id = "show_repayment",
    params(
        ("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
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
/// Includes top-ups, withdrawals, card payments and card refunds, oldest first, in their current state. Can be filtered
/// by card.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/repayments", tag = "Repayments",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("card" = Option<String>, Query, pattern = "^card_[0-9a-fA-F]{16}$", description = "Only repayments from or to this bound card"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "The number of account events to scan. 0 or absent means 100; values above 1,000 are treated as 1,000"),
        ("cursor" = Option<String>, Query, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "Only repayments created after this event. Omit it to start from the oldest"),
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
