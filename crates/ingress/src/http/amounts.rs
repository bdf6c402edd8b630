//! `amount: {amount, currency}` as an alternative to `units_minor`, in multi-leg transfers and batches.
//!
//! The ledger's commands for these requests carry no currency of their own, so the gateway checks it and rewrites `amount`
//! as `units_minor`. Both forms become the same command, and a retry may use either. A resource's currency never changes,
//! so reading it before the write leaves no race.

use tonic::Status;
use transcode::SentAmount;
use wire::convert::Refusal;
use wire::proto::v1;

use super::extract::Call;
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::problem::Problem;
use super::requests::{Money, Wanted};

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
}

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
    pub(super) async fn carry_out_with_amounts<T: Wanted + Amounts>(
        self,
        key: IdempotencyKey,
        name: String,
        mut body: T,
    ) -> Answer {
        self.moves()?;
        self.charge()?;
        self.resolve_amounts(&mut body, &name).await?;
        let intent = self.grant.read(&body.message(key.0, name));
        self.respond(self.api.writer.write(intent, self.caller::<T::Message>()).await?, false).await
    }

    /// Checks each `amount` and moves it to `units_minor`. The resource `name` is read only if there is an `amount`.
    pub(super) async fn resolve_amounts<T: Amounts>(
        &self,
        body: &mut T,
        name: &str,
    ) -> Result<(), AmountError> {
        let mut sent = Vec::new();
        for (index, (units_minor, amount)) in body.fields().enumerate() {
            let Some(money) = amount.take() else { continue };
            let parent = T::LIST.map(|list| format!("/{list}/{index}")).unwrap_or_default();
            let has_both = units_minor.replace(money.amount).is_some();
            sent.push(SentAmount { parent, money: money.into(), has_both });
        }
        if sent.is_empty() {
            return Ok(());
        }
        let currency = match body.currency() {
            CurrencyOf::Request(code) => code,
            CurrencyOf::Hold => {
                let request = v1::GetHoldRequest { name: name.to_owned(), stale_ok: false };
                // Boxed, so that calls without a read do not carry its state.
                let hold =
                    Box::pin(self.api.reads.hold(self.grant.context(), &request, self.deadline));
                hold.await.map_err(AmountError::Unread)?.posted.unwrap_or_default().currency_code
            }
        };
        sent.iter().try_for_each(|amount| amount.check(&currency)).map_err(AmountError::Invalid)
    }
}
