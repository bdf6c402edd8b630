//! `amount: {amount, currency}` as an alternative to `units_minor`.
//!
//! The ledger's commands for these requests carry no currency of their own, so the gateway checks it and rewrites `amount`
//! as `units_minor`. Both forms become the same command, and a retry may use either. A resource's currency never changes,
//! so reading it before the write leaves no race.

use ledger::Amount;
use tonic::Status;
use wire::convert::{Refusal, account_name, invalid, named_card};
use wire::proto::v1;

use super::extract::Call;
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::problem::Problem;
use super::requests::{Money, Wanted};
use crate::reads::refused;

/// The `units_minor` and `amount` fields of one JSON object.
pub(super) type AmountFields<'a> = (&'a mut Option<i64>, &'a mut Option<Money>);

/// A body that takes both forms. It must pass through [`Call::resolve_amounts`] before it becomes a message.
pub(super) trait Amounts {
    /// The list whose items have the fields, or `None` if the body itself has them.
    const LIST: Option<&'static str> = None;

    fn currency(&self) -> CurrencyOf;

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>>;
}

/// What determines the currency: another field of the request, or the resource that it names.
pub(super) enum CurrencyOf {
    Request(String),
    Hold,
    Charge,
    Card,
}

impl CurrencyOf {
    pub(super) fn total(total: Option<&Money>) -> Self {
        Self::Request(total.map(|total| total.currency.clone()).unwrap_or_default())
    }

    const fn remedy(&self) -> &'static str {
        match self {
            Self::Request(_) => "one currency throughout the request",
            Self::Hold => "the hold's currency",
            Self::Charge => "the charge's currency",
            Self::Card => "the account's currency",
        }
    }
}

/// Why a body's amounts could not be resolved.
pub(super) enum AmountError {
    Invalid(Refusal),
    /// The resource that has the currency could not be read.
    Unread(Status),
}

impl From<AmountError> for Problem {
    fn from(error: AmountError) -> Self {
        match error {
            AmountError::Invalid(refusal) => refusal.into(),
            AmountError::Unread(status) => status.into(),
        }
    }
}

impl Call {
    /// Like [`Self::carry_out`], for a body that takes both forms.
    pub(super) async fn carry_out_with_amounts(
        self,
        key: IdempotencyKey,
        name: String,
        mut body: impl Wanted + Amounts,
    ) -> Answer {
        self.moves()?;
        self.charge()?;
        self.resolve_amounts(&mut body, &name).await?;
        let intent = self.grant.read(&body.message(key.0, name));
        self.respond(self.doors.carry_out(intent, self.caller()).await?).await
    }

    /// Checks each `amount` and moves it to `units_minor`. The resource `name` is read only if there is an `amount`.
    pub(super) async fn resolve_amounts<T: Amounts>(
        &self,
        body: &mut T,
        name: &str,
    ) -> Result<(), AmountError> {
        let refuse = |index: usize, field: &str, why: String| {
            let parent = T::LIST.map(|list| format!("/{list}/{index}")).unwrap_or_default();
            Err(AmountError::Invalid(Refusal::field(format!("{parent}/{field}"), why)))
        };
        let (source, mut currency) = (body.currency(), None);
        for (index, (units_minor, amount)) in body.fields().enumerate() {
            let Some(money) = amount.take() else { continue };
            if units_minor.is_some() {
                return refuse(
                    index,
                    "amount",
                    "cannot be combined with `units_minor`; send only one".to_owned(),
                );
            }
            if !u64::try_from(money.amount).is_ok_and(|minor| Amount::from_minor(minor).is_ok()) {
                return refuse(
                    index,
                    "amount/amount",
                    invalid::number(money.amount, "1 to 10^15 minor units"),
                );
            }
            let expected = match &mut currency {
                Some(known) => known,
                // Boxed, so that calls without a read do not carry its state.
                unknown @ None => unknown.insert(
                    Box::pin(self.currency(&source, name)).await.map_err(AmountError::Unread)?,
                ),
            };
            // A request that lacks its own currency is refused later, under that field's name.
            let is_missing = matches!(&source, CurrencyOf::Request(code) if code.is_empty());
            if money.currency != *expected && !is_missing {
                let cause = format!("differs from {:?}", invalid::excerpt(expected));
                return refuse(
                    index,
                    "amount/currency",
                    invalid::text(&money.currency, &cause, source.remedy()),
                );
            }
            *units_minor = Some(money.amount);
        }
        Ok(())
    }

    async fn currency(&self, source: &CurrencyOf, name: &str) -> Result<String, Status> {
        let (reads, behalf, name) = (&self.doors.reads, self.grant.behalf(), name.to_owned());
        let money = match source {
            CurrencyOf::Request(code) => return Ok(code.clone()),
            CurrencyOf::Hold => {
                let request = v1::GetHoldRequest { name, stale_ok: false };
                reads.hold(behalf, &request, self.deadline).await?.posted
            }
            CurrencyOf::Charge => {
                let request = v1::GetChargeRequest { name, stale_ok: false };
                reads.charge(behalf, &request, self.deadline).await?.amount
            }
            CurrencyOf::Card => {
                let (account, _) = named_card("name", &name, behalf).map_err(refused)?;
                let request =
                    v1::GetAccountRequest { name: account_name(account), stale_ok: false };
                reads.account(behalf, &request, self.deadline).await?.posted
            }
        };
        Ok(money.unwrap_or_default().currency_code)
    }
}
