//! A request to reverse a transaction or a transfer. It becomes a command once the gateway has read the original.

use ledger::{
    AccountId, FORCED_LEGS_MAX, Key, Portion, Reversal, Shards, TransactionAction, TransactionLeg,
    TransferId,
};

use super::legs::bitmask;
use super::portion::{BareIndexes, Chosen, read_portion};
use super::transaction_id;
use crate::convert::fields::Fields;
use crate::convert::requests::intent;
use crate::convert::{Intent, Made, Refusal, TenantContext, TransferView, key};
use crate::proto::v1;
use crate::transfers::{LegState, paid_legs};

/// A reversal as its caller wrote it.
#[derive(Clone, Debug)]
pub struct ReversalRequest {
    /// The transaction or transfer to reverse.
    pub original: TransferId,
    key: Key,
    request: v1::ReverseTransactionRequest,
}

impl From<v1::CreateTransferReversalRequest> for v1::ReverseTransactionRequest {
    fn from(request: v1::CreateTransferReversalRequest) -> Self {
        let v1::CreateTransferReversalRequest {
            idempotency_key,
            name,
            amount,
            legs,
            rest,
            debt_account,
            memo,
            metadata,
            value_date,
        } = request;
        Self { idempotency_key, name, amount, legs, rest, debt_account, memo, metadata, value_date }
    }
}

impl ReversalRequest {
    pub fn read(request: v1::ReverseTransactionRequest) -> Result<Self, Refusal> {
        let key = key(&request.idempotency_key)?;
        Ok(Self { original: transaction_id(&request.name)?, key, request })
    }

    #[must_use]
    pub fn bare_indexes(&self) -> BareIndexes {
        BareIndexes::of(self.request.legs.iter().map(Chosen::from))
    }

    /// The command, given the original with all its legs in their final states.
    pub fn intent(
        &self,
        view: &TransferView,
        context: TenantContext<'_>,
        shards: Shards,
    ) -> Result<Intent, Refusal> {
        let legs = paid_legs(&view.journal);
        let mut fields = Fields::of(context);
        let portion = self.portion(&mut fields, &legs);
        let debt_account = self.debt_account(&mut fields, legs.len());
        let portion = fields.done(portion)?;
        let returned = bitmask(view.legs.iter().map(|leg| leg.state == LegState::Returned));
        let reversal = Reversal {
            original: self.original,
            posted_at: view.journal.at,
            legs,
            returned,
            portion,
        };
        let action = match debt_account {
            Some(account) => TransactionAction::Force(reversal, account),
            None => TransactionAction::Reverse(reversal),
        };
        let command = action.command(shards);
        Intent { made: Some(Made::Transaction(None)), ..intent(self.key, context.tenant, command) }
            .dated(&self.request.value_date)?
            .annotated(&self.request.memo, &self.request.metadata)
    }

    fn portion(&self, fields: &mut Fields<'_>, legs: &[TransactionLeg]) -> Option<Portion> {
        let v1::ReverseTransactionRequest { amount, legs: chosen, rest, .. } = &self.request;
        let chosen: Vec<_> = chosen.iter().map(Chosen::from).collect();
        let (field, why) = match (amount.is_some() || !chosen.is_empty(), rest) {
            (true, false) => return read_portion(fields, amount.as_ref(), &chosen, legs),
            (false, true) => return Some(Portion::Rest),
            // An empty selection of legs must not refund everything.
            (false, false) => ("legs", "is empty; name a leg, an `amount`, or set `rest`"),
            (true, true) => {
                ("rest", "cannot be combined with `amount` or `legs`; omit one of them")
            }
        };
        fields.wrong(field, why);
        None
    }

    /// The debt account of a forced reversal, whose original has this many legs.
    fn debt_account(&self, fields: &mut Fields<'_>, legs: usize) -> Option<AccountId> {
        let name = Some(&self.request.debt_account).filter(|name| !name.is_empty())?;
        let count = if self.request.legs.is_empty() { legs } else { self.request.legs.len() };
        if count > FORCED_LEGS_MAX {
            let why = format!(
                "the forced reversal has {count} legs; name at most {FORCED_LEGS_MAX} at a time"
            );
            fields.wrong("legs", why);
        }
        fields.account("debt_account", name)
    }
}
