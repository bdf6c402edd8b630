//! A request to reverse a transaction or a transfer. It becomes a command once the gateway has read the original.

use ledger::batch::LEGS_MAX;
use ledger::{
    Amount, Currency, Key, Portion, Reversal, Shards, TenantId, TransactionAction, TransactionLeg,
    TransferId,
};

use super::legs::read_money;
use super::transaction_id;
use crate::convert::fields::Fields;
use crate::convert::requests::intent;
use crate::convert::{Intent, Made, Refusal, TransferView, invalid, key};
use crate::proto::v1;
use crate::transfers::LegState;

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
            memo,
            metadata,
            value_date,
        } = request;
        Self { idempotency_key, name, amount, legs, rest, memo, metadata, value_date }
    }
}

impl ReversalRequest {
    pub fn read(request: v1::ReverseTransactionRequest) -> Result<Self, Refusal> {
        let key = key(&request.idempotency_key)?;
        Ok(Self { original: transaction_id(&request.name)?, key, request })
    }

    /// The command, given the original with all its legs in their final states.
    pub fn intent(
        &self,
        view: &TransferView,
        tenant: TenantId,
        shards: Shards,
    ) -> Result<Intent, Refusal> {
        let legs = view.paid_legs();
        let mut fields = Fields::of(tenant);
        let portion = self.portion(&mut fields, &legs);
        let portion = fields.done(portion)?;
        let is_returned = view.legs.iter().rev().map(|leg| leg.state == LegState::Returned);
        let returned = is_returned.fold(0, |bits, it| bits << 1 | u64::from(it));
        let reversal = Reversal {
            original: self.original,
            posted_at: view.journal.at,
            legs,
            returned,
            portion,
        };
        let command = TransactionAction::Reverse(reversal).command(shards);
        Intent { made: Some(Made::Transaction(None)), ..intent(self.key, tenant, command) }
            .dated(&self.request.value_date)?
            .annotated(&self.request.memo, &self.request.metadata)
    }

    fn portion(&self, fields: &mut Fields<'_>, legs: &[TransactionLeg]) -> Option<Portion> {
        let (field, why) = match (&self.request.amount, self.request.legs.as_slice()) {
            (None, []) if self.request.rest => return Some(Portion::Rest),
            // An empty selection of legs must not refund everything.
            (None, []) => ("legs", "is empty; name a leg, an `amount`, or set `rest`".to_owned()),
            _ if self.request.rest => {
                ("rest", "cannot be combined with `amount` or `legs`; omit one of them".to_owned())
            }
            (None, chosen) if chosen.len() > LEGS_MAX => {
                ("legs", invalid::list(chosen.len(), LEGS_MAX))
            }
            (None, chosen) => return read_chosen(fields, chosen, legs).map(Portion::Legs),
            (Some(money), []) => {
                let first = legs.first()?;
                if legs.iter().all(|leg| leg.debit == first.debit) {
                    return read_in(fields, "amount", Some(money), first.currency)
                        .map(Portion::Amount);
                }
                (
                    "amount",
                    "the legs have different payers; give an amount for each leg in `legs`"
                        .to_owned(),
                )
            }
            (Some(_), _) => {
                ("amount", "cannot be combined with `legs`; omit one of them".to_owned())
            }
        };
        fields.wrong(field, why);
        None
    }
}

fn read_chosen(
    fields: &mut Fields<'_>,
    chosen: &[v1::LegReversal],
    legs: &[TransactionLeg],
) -> Option<Vec<(u8, Amount)>> {
    let mut read = Vec::with_capacity(chosen.len());
    for (place, v1::LegReversal { leg, amount }) in chosen.iter().enumerate() {
        let found = u8::try_from(*leg).ok().and_then(|it| Some((it, legs.get(usize::from(it))?)));
        let Some((number, original)) = found else {
            let expected = format!("0 to {}", legs.len().saturating_sub(1));
            fields.wrong(format!("legs[{place}].leg"), invalid::number(leg, expected));
            return None;
        };
        let path = format!("legs[{place}].amount");
        read.push((number, read_in(fields, &path, amount.as_ref(), original.currency)?));
    }
    Some(read)
}

/// Reads an amount that must be in the given currency.
fn read_in(
    fields: &mut Fields<'_>,
    path: &str,
    money: Option<&v1::Money>,
    expected: Currency,
) -> Option<Amount> {
    let (amount, currency) = read_money(fields, path, money)?;
    if currency != expected {
        let why = invalid::text(currency.code(), "is not the original's currency", expected);
        fields.wrong(format!("{path}.currency_code"), why);
    }
    Some(amount)
}
