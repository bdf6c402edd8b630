//! Credit-card repayments and other bank payments, and the operator's calls that resolve them.

use ledger::{AccountId, Currency, EventId, Time};
use wire::convert::{
    CardId, Portion, RepaymentId, account_id, account_name, read_portion, repayment_id,
    repayment_name, write_portion,
};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// A repayment to create and fund. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct NewRepayment {
    message: v1::CreateRepaymentRequest,
}

impl NewRepayment {
    /// A repayment of `amount` from `payer`. `card` is a bound card, `card_…`, or any card as `banks/BANK/cards/TOKEN`
    /// or `BANK/TOKEN`. TOKEN is the bank's token, never the card number. The token forms bypass customer limits and
    /// fees, and require an operator key.
    #[must_use]
    pub fn new(payer: AccountId, card: impl Into<String>, amount: Money) -> Self {
        let message = v1::CreateRepaymentRequest {
            idempotency_key: crate::key::invented_key(),
            payer_account: account_name(payer),
            card: card.into(),
            amount: Some(amount.into()),
            from_card: String::new(),
            portion: write_portion(None).into(),
            no_wait: false,
        };
        Self { message }
    }

    /// Funds the repayment from another of the payer's cards instead of the balance.
    #[must_use]
    pub fn from_card(mut self, card: CardId) -> Self {
        self.message.from_card = card.to_string();
        self
    }

    /// With `true`, the call succeeds as soon as the bank is asked to debit the card, and not once it has paid.
    #[must_use]
    pub const fn no_wait(mut self, no_wait: bool) -> Self {
        self.message.no_wait = no_wait;
        self
    }

    /// Records how the payer chose the amount. Only for repaying a bound card.
    #[must_use]
    pub fn with_portion(mut self, portion: Portion) -> Self {
        self.message.portion = write_portion(Some(portion)).into();
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// The kind of repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentKind {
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

impl RepaymentKind {
    /// Converts from the protobuf enum. Returns `None` for `Unspecified`.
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

/// The state of a repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentState {
    /// Awaiting payment.
    Unpaid,
    /// In progress: waiting for a definite result from a bank.
    UnderWay,
    /// The money reached its destination.
    Done,
    /// The payer was refunded, or was never debited.
    Refunded,
}

/// A stage in the progress of a repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepaymentStage {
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

/// A credit card repayment, withdrawal, top-up or card payment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repayment {
    /// The id.
    pub id: RepaymentId,
    /// The kind of repayment.
    pub kind: RepaymentKind,
    /// The payer, or the credited account of a top-up. `None` for an unsolicited bank payment.
    pub payer: Option<AccountId>,
    /// The receiving card: `banks/BANK/cards/TOKEN`. Empty if there is none.
    pub card: String,
    /// The funding card. Empty if paid from the balance.
    pub from_card: String,
    /// The payee of a card payment, such as `charges/chg_…`. Empty for other kinds.
    pub payee: String,
    /// The currency.
    pub currency: Currency,
    /// The amount, in minor units.
    pub amount: i64,
    /// How the payer chose the amount, if specified.
    pub portion: Option<Portion>,
    /// The fee in addition to `amount`, in minor units.
    pub fee: i64,
    /// The current state.
    pub state: RepaymentState,
    /// When the payer paid, in log time.
    pub paid_at: Option<Time>,
    /// The date on which the bank credits the card, such as `2026-12-31`. Empty until the payment is sent to that bank.
    pub value_date: String,
    /// The stages reached, with their log times, oldest first.
    pub progress: Vec<(RepaymentStage, Time)>,
    /// The number of inquiries sent to the bank.
    pub inquiries: u32,
    /// When the repayment began to need manual review, in log time: the bank had given no result by the third day. It
    /// stays in progress until the bank or an operator gives the result.
    pub manual_since: Option<Time>,
    /// The log position that this response reflects.
    pub position: Position,
}

impl Repayment {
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

/// A page of repayments. It can be empty even if more follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepaymentPage {
    /// The repayments, oldest first.
    pub repayments: Vec<Repayment>,
    /// Pass this as `after` to get the next page. `None` on the last page.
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
    /// Creates and funds a repayment. Retries like [`Client::send`]. Use [`Client::repayment`] to read the bank's
    /// result.
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same repayment again.
    pub async fn send_repayment(&self, new: &NewRepayment) -> Result<Posted, Error> {
        self.write(Call::of(&new.message)).await
    }

    /// Records a bank's definite result for a repayment: it paid, or it did not and will not. `is_funding` selects the
    /// funding card's bank. An earlier definite result is not overwritten, but a payout made after the payer was
    /// refunded is booked separately.
    ///
    /// # Errors
    /// As [`Self::send_repayment`]; [`Error::Refused`] with `PERMISSION_DENIED` without an operator key;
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
        self.write(Call::of(&message)).await
    }

    /// Books an unsolicited bank payment to suspense, once per bank reference. A payout is a receivable; a collection
    /// from a card (`is_funding`) is a payable.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` if it is already booked.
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
        self.write(Call::of(&message)).await
    }

    /// Books a bank's settlement of its collections (`is_funding`) or payouts for a business day, such as `2026-12-31`.
    /// Repeating it has no effect.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` if it was settled with a different
    /// amount.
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
        self.write(Call::of(&message)).await
    }

    /// Books to suspense the difference between a completed payment and the bank's settlement files. `listed_minor` is
    /// 0 if no file lists the payment.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_EXISTS` if nothing is left to book, or
    /// `ORDER_NOT_FOUND` if no such payment was booked.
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
        self.write(Call::of(&message)).await
    }

    /// Clears a suspense item, once. A bank collection is credited to the account; a bank payout (`is_collected`) is
    /// debited from it.
    ///
    /// # Errors
    /// As [`Self::resolve_repayment`]; [`Error::Rejected`] with `ORDER_NOT_FOUND` if there is no such item, or with
    /// `ORDER_NOT_PAYABLE` or `RETURNED` if it is already cleared.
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
        self.write(Call::of(&message)).await
    }

    /// Reads a page of the repayments, top-ups, withdrawals, card payments and card refunds of an account or of one of
    /// its cards, oldest first, in their current state.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` or `CARD_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn repayments(
        &self,
        account: AccountId,
        card: Option<CardId>,
        after: Option<EventId>,
    ) -> Result<RepaymentPage, Error> {
        let request = v1::ListRepaymentsRequest {
            parent: account_name(account),
            card: card.map(|card| card.to_string()),
            after: after.map(|after| after.to_string()).unwrap_or_default(),
            page_size: 0,
        };
        let page = self.read(request).await?;
        let repayments = page.repayments.iter().map(Repayment::read).collect::<Option<_>>();
        let next = page.has_more.then(|| page.next_after.parse()).transpose();
        let read =
            repayments.zip(next.ok()).map(|(repayments, next)| RepaymentPage { repayments, next });
        read.ok_or(Error::Unreadable("repayment"))
    }

    /// Reads a repayment.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn repayment(
        &self,
        id: RepaymentId,
        freshness: Freshness,
    ) -> Result<Repayment, Error> {
        let (name, stale_ok) = (repayment_name(id), freshness.stale_ok());
        let request = v1::GetRepaymentRequest { name, stale_ok };
        let answer = self.read(request).await?;
        Repayment::read(&answer).ok_or(Error::Unreadable("repayment"))
    }
}
