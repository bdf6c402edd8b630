//! Credit-card repayments, as their payers see them.

use ledger::{AccountId, Currency, EventId, Time};
use wire::convert::{
    CardId, Portion, RepaymentId, account_id, account_name, read_portion, repayment_id,
    repayment_name, write_portion,
};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// A repayment that is to be made and paid. Like a [`crate::Request`] it carries its key: however often it is sent, there is one.
#[derive(Clone, Debug, PartialEq)]
pub struct NewRepayment {
    message: v1::CreateRepaymentRequest,
}

impl NewRepayment {
    /// From somebody, to a card, of so much. The card is one that he has bound, `card_…`; or any other as `banks/BANK/cards/TOKEN` or
    /// `BANK/TOKEN`, with what its bank calls it and never its number.
    /// That form skips the customer's limits and fees, and is for operators only.
    #[must_use]
    pub fn new(payer: AccountId, card: impl Into<String>, amount: Money) -> Self {
        let message = v1::CreateRepaymentRequest {
            idempotency_key: crate::new_key(),
            payer_account: account_name(payer),
            card: card.into(),
            amount: Some(amount.into()),
            from_card: String::new(),
            portion: write_portion(None).into(),
        };
        Self { message }
    }

    /// The same, which another of the payer's cards pays, and not his account.
    #[must_use]
    pub fn from_card(mut self, card: CardId) -> Self {
        self.message.from_card = card.to_string();
        self
    }

    /// The same, with which it is kept how the payer came to the amount. Only for a card that he has bound.
    #[must_use]
    pub fn with_portion(mut self, portion: Portion) -> Self {
        self.message.portion = write_portion(Some(portion)).into();
        self
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// What a repayment is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentKind {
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

impl RepaymentKind {
    /// Reads what the wire says; `None` when it says nothing.
    #[must_use]
    pub const fn read(kind: v1::RepaymentKind) -> Option<Self> {
        Some(match kind {
            v1::RepaymentKind::Unspecified => return None,
            v1::RepaymentKind::Repayment => Self::Repayment,
            v1::RepaymentKind::Withdrawal => Self::Withdrawal,
            v1::RepaymentKind::TopUp => Self::TopUp,
            v1::RepaymentKind::Payment => Self::Payment,
            v1::RepaymentKind::Unasked => Self::Unasked,
            v1::RepaymentKind::Refund => Self::Refund,
            v1::RepaymentKind::Clearing => Self::Clearing,
            v1::RepaymentKind::Unlisted => Self::Unlisted,
            v1::RepaymentKind::Settlement => Self::Settlement,
        })
    }
}

/// Where a repayment is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentState {
    /// Made, and not paid yet.
    Unpaid,
    /// Paid, or asked for, and a bank has not said for certain what it did.
    UnderWay,
    /// The money is where it was to go.
    Done,
    /// The payer has his money back, or never paid.
    Refunded,
}

/// How far a repayment has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentStage {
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

/// A credit-card repayment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repayment {
    /// Its id.
    pub id: RepaymentId,
    /// What it is.
    pub kind: RepaymentKind,
    /// Who pays; of a top-up, whose account it is; nobody, of what a bank was not asked for.
    pub payer: Option<AccountId>,
    /// Which card it goes to, `banks/BANK/cards/TOKEN`; empty when it goes to none.
    pub card: String,
    /// Which card the money comes from; empty when it comes from the account.
    pub from_card: String,
    /// Who is paid by a card, such as `charges/chg_…`; empty of all else.
    pub payee: String,
    /// Its currency.
    pub currency: Currency,
    /// How much, in minor units.
    pub amount: i64,
    /// How the payer came to that, if he has said.
    pub portion: Option<Portion>,
    /// What it costs beside that, in minor units.
    pub fee: i64,
    /// Where it is in its life.
    pub state: RepaymentState,
    /// When the payer paid, in log time.
    pub paid_at: Option<Time>,
    /// The day on which the card's bank counts it, as `2026-12-31`; empty until that bank was asked.
    pub value_date: String,
    /// Every stage that it has reached, and when, in log time: the first first.
    pub progress: Vec<(RepaymentStage, Time)>,
    /// How often its bank was asked.
    pub inquiries: u32,
    /// Since when it needs a person, in log time: its bank has not said for days what it did. It stays under way until the bank or an
    /// operator says that.
    pub manual_since: Option<Time>,
    /// Up to where this answer is true.
    pub position: Position,
}

impl Repayment {
    /// Reads an answer; `None` when it makes no sense.
    fn read(repayment: &v1::Repayment) -> Option<Self> {
        let (amount, currency) = money(repayment.amount.as_ref())?;
        let kind = RepaymentKind::read(repayment.kind())?;
        let state = match repayment.state() {
            v1::RepaymentState::Unspecified => return None,
            v1::RepaymentState::Unpaid => RepaymentState::Unpaid,
            v1::RepaymentState::UnderWay => RepaymentState::UnderWay,
            v1::RepaymentState::Done => RepaymentState::Done,
            v1::RepaymentState::Refunded => RepaymentState::Refunded,
        };
        Some(Self {
            id: repayment_id("name", &repayment.name).ok()?,
            payer: account_id("payer_account", &repayment.payer_account).ok(),
            kind,
            card: repayment.card.clone(),
            from_card: repayment.from_card.clone(),
            payee: repayment.payee.clone(),
            currency,
            amount,
            portion: read_portion(repayment.portion()),
            fee: money(repayment.fee.as_ref())?.0,
            state,
            paid_at: time(repayment.pay_time.as_ref()),
            value_date: repayment.value_date.clone(),
            progress: repayment.progress.iter().map(reached).collect::<Option<_>>()?,
            inquiries: repayment.inquiries,
            manual_since: time(repayment.manual_time.as_ref()),
            position: Position::read(repayment.position.as_ref())?,
        })
    }
}

/// A page of repayments. It may be empty although there are more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepaymentPage {
    /// The oldest first.
    pub repayments: Vec<Repayment>,
    /// Where the next page begins; `None` when this is the last.
    pub next: Option<EventId>,
}

fn reached(reached: &v1::RepaymentProgress) -> Option<(RepaymentStage, Time)> {
    let stage = match reached.stage() {
        v1::RepaymentStage::Unspecified => return None,
        v1::RepaymentStage::Funding => RepaymentStage::Funding,
        v1::RepaymentStage::NotFunded => RepaymentStage::NotFunded,
        v1::RepaymentStage::UnderWay => RepaymentStage::UnderWay,
        v1::RepaymentStage::Paying => RepaymentStage::Paying,
        v1::RepaymentStage::Done => RepaymentStage::Done,
        v1::RepaymentStage::Refunded => RepaymentStage::Refunded,
    };
    Some((stage, time(reached.reach_time.as_ref())?))
}

impl Client {
    /// Makes a repayment and pays it, and tries again while that makes sense, until the outcome is known or time is up. What its bank
    /// then does, the repayment says.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same repayment again.
    pub async fn send_repayment(&self, new: &NewRepayment) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), new.message.clone());
            async move { door.create_repayment(timed(message, left)).await }
        })
        .await
    }

    /// Says what a card's bank has told an operator of a repayment: that it has paid, or has not and never will. `is_funding`: it is the bank
    /// that was asked for the money. What a bank has said for certain before stays so; but if it has paid although the payer had his money
    /// back, that is booked apart.
    ///
    /// # Errors
    /// As [`Self::send_repayment`]; [`Error::Refused`] with `PERMISSION_DENIED` when the caller is no operator;
    /// [`Error::Rejected`] with `BANK_MAY_STILL_PAY` for "not paid" before the bank's cut-off.
    pub async fn resolve_repayment(
        &self,
        (id, is_funding): (RepaymentId, bool),
        has_paid: bool,
    ) -> Result<Posted, Error> {
        let verdict = if has_paid { v1::BankVerdict::Paid } else { v1::BankVerdict::NotPaid };
        let message = v1::ResolveRepaymentRequest {
            idempotency_key: crate::new_key(),
            name: repayment_name(id),
            verdict: verdict.into(),
            is_funding,
        };
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), message.clone());
            async move { door.resolve_repayment(timed(message, left)).await }
        })
        .await
    }

    /// Writes down what a bank has moved without being asked, by the name that it gives the payment: once. What it has paid out somebody owes, and
    /// what it has taken from a card (`is_funding`) is owed to somebody.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` when it was written down before.
    pub async fn write_down_payment(
        &self,
        (bank, reference): (&str, &str),
        amount: Money,
        is_funding: bool,
    ) -> Result<Posted, Error> {
        let message = v1::WriteDownPaymentRequest {
            idempotency_key: crate::new_key(),
            bank: bank.to_owned(),
            reference: reference.to_owned(),
            amount: Some(amount.into()),
            is_funding,
        };
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), message.clone());
            async move { door.write_down_payment(timed(message, left)).await }
        })
        .await
    }

    /// Books that a bank has settled what it took from cards (`is_funding`), or paid out, on a business day such as `2026-12-31`. Said again, it
    /// changes nothing.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` when that was settled with another amount.
    pub async fn settle_bank_day(
        &self,
        (bank, date): (&str, &str),
        amount: Money,
        is_funding: bool,
    ) -> Result<Posted, Error> {
        let message = v1::SettleBankDayRequest {
            idempotency_key: crate::new_key(),
            bank: bank.to_owned(),
            date: date.to_owned(),
            amount: Some(amount.into()),
            is_funding,
        };
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), message.clone());
            async move { door.settle_bank_day(timed(message, left)).await }
        })
        .await
    }

    /// Books to suspense by how much a bank's files differ from a payment that is booked as made. `listed_minor` is 0 when none lists it.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` when there is no more to book, and with `ORDER_NOT_FOUND` when no
    /// such payment is booked.
    pub async fn correct_repayment(
        &self,
        bank: &str,
        (id, is_funding): (RepaymentId, bool),
        listed_minor: u64,
    ) -> Result<Posted, Error> {
        let message = v1::CorrectRepaymentRequest {
            idempotency_key: crate::new_key(),
            bank: bank.to_owned(),
            name: repayment_name(id),
            is_funding,
            listed_minor,
        };
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), message.clone());
            async move { door.correct_repayment(timed(message, left)).await }
        })
        .await
    }

    /// Takes a bank's payment out of suspense, once: what the bank took in is paid to the account, and what it paid out `is_collected` from it.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_NOT_FOUND` when no such payment was put there, and with
    /// `ORDER_NOT_PAYABLE` or `RETURNED` when it was cleared before.
    pub async fn clear_suspense(
        &self,
        (bank, reference): (&str, &str),
        (account, is_collected): (AccountId, bool),
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::ClearSuspenseRequest {
            idempotency_key: key.to_owned(),
            bank: bank.to_owned(),
            reference: reference.to_owned(),
            account: account_name(account),
            is_collected,
        };
        self.insist(|left| {
            let (mut door, message) = (self.repayments_door(), message.clone());
            async move { door.clear_suspense(timed(message, left)).await }
        })
        .await
    }

    /// Reads a page of an account's repayments, top-ups, withdrawals, payments by card and refunds to cards, or of those of one of its cards:
    /// each as it is now, in the order in which they began.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` or `CARD_NOT_FOUND`, and why there is no answer.
    pub async fn repayments(
        &self,
        account: AccountId,
        card: Option<CardId>,
        after: Option<EventId>,
    ) -> Result<RepaymentPage, Error> {
        let request = v1::ListRepaymentsRequest {
            parent: account_name(account),
            card: card.map(|card| card.to_string()).unwrap_or_default(),
            after: after.map(|after| after.to_string()).unwrap_or_default(),
            page_size: 0,
        };
        let page = self
            .read(request, |client, request| async move {
                client.repayments_door().list_repayments(request).await
            })
            .await?;
        let repayments = page.repayments.iter().map(Repayment::read).collect::<Option<_>>();
        let next = page.has_more.then(|| page.next_after.parse()).transpose();
        let read =
            repayments.zip(next.ok()).map(|(repayments, next)| RepaymentPage { repayments, next });
        read.ok_or(Error::Unreadable("repayment"))
    }

    /// Reads a repayment.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when there is none, and why there is no answer.
    pub async fn repayment(
        &self,
        id: RepaymentId,
        freshness: Freshness,
    ) -> Result<Repayment, Error> {
        let (name, stale_ok) = (repayment_name(id), freshness.stale_ok());
        let request = v1::GetRepaymentRequest { name, stale_ok };
        let answer = self
            .read(request, |client, request| async move {
                client.repayments_door().get_repayment(request).await
            })
            .await?;
        Repayment::read(&answer).ok_or(Error::Unreadable("repayment"))
    }
}
