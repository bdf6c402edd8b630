//! Transactions: their requests, and how they are shown.

mod leg_order;
mod legs;
mod portion;
mod reversal;

use ledger::{
    Annotation, Key, Reversed, Shards, TenantId, TransactionAction, TransactionLeg,
    TransactionMode, TransactionRecord, TransactionState, TransferId,
};
use strum::IntoEnumIterator as _;

pub use self::leg_order::{LegSet, forward, forwarded_to, forwarding_id};
pub use self::legs::first_empty_share;
use self::legs::{bitmask, read_legs};
pub use self::portion::BareIndexes;
use self::portion::{Chosen, read_portion};
pub use self::reversal::ReversalRequest;
use super::envelopes::money;
use super::fields::Fields;
use super::requests::{intent, read_ttl};
use super::{
    Intent, Made, Refusal, TenantContext, account_name, annotation_fields, invalid, key, timestamp,
    transfer_name,
};
use crate::proto::v1;

/// `transactions/tr_…`.
#[must_use]
pub fn transaction_name(id: TransferId) -> String {
    format!("transactions/{id}")
}

/// Parses the field `name`: a transaction's resource name, or its name as a transfer.
pub fn transaction_id(name: &str) -> Result<TransferId, Refusal> {
    super::transfer_id("name", name.strip_prefix("transactions/").unwrap_or(name))
}

pub fn new_transaction(
    request: &v1::CreateTransactionRequest,
    context: TenantContext<'_>,
    shards: Shards,
) -> Result<Intent, Refusal> {
    let key = key(&request.idempotency_key)?;
    let mut fields = Fields::of(context);
    let legs =
        read_legs(&mut fields, &request.legs, request.split.as_ref(), request.exchange.as_ref());
    let mode = match &request.ttl {
        None => Some(TransactionMode::Post),
        ttl => read_ttl(&mut fields, ttl.as_ref())
            .map(|timeout_ms| TransactionMode::Hold { timeout_ms }),
    };
    let (legs, mode) = fields.done(legs.zip(mode))?;
    let up_to = bitmask(request.legs.iter().map(|leg| leg.up_to));
    let command = TransactionAction::create(legs, mode, up_to).command(shards);
    Intent { made: Some(Made::Transaction(None)), ..intent(key, context.tenant, command) }
        .dated(&request.value_date)?
        .annotated(&request.memo, &request.metadata)
}

pub fn dry_run(
    request: &v1::CheckTransactionRequest,
    key: Key,
    context: TenantContext<'_>,
    shards: Shards,
) -> Result<Intent, Refusal> {
    let mut fields = Fields::of(context);
    let legs =
        read_legs(&mut fields, &request.legs, request.split.as_ref(), request.exchange.as_ref());
    let legs = fields.done(legs)?;
    let up_to = bitmask(request.legs.iter().map(|leg| leg.up_to));
    let command = TransactionAction::create(legs, TransactionMode::DryRun, up_to).command(shards);
    intent(key, context.tenant, command).dated(&request.value_date)
}

/// Parses a request to post or void a held transaction.
pub fn end_transaction(
    action: impl FnOnce(TransferId) -> TransactionAction,
    idempotency_key: &str,
    name: &str,
    tenant: TenantId,
    shards: Shards,
) -> Result<Intent, Refusal> {
    let (key, id) = (key(idempotency_key)?, transaction_id(name)?);
    let command = action(id).command(shards);
    Ok(Intent { made: Some(Made::Transaction(Some(id))), ..intent(key, tenant, command) })
}

/// Parses a request to post a part of a transaction, given the legs that were held.
pub fn post_part(
    request: &v1::PostTransactionRequest,
    held: &[TransactionLeg],
    context: TenantContext<'_>,
    shards: Shards,
) -> Result<Intent, Refusal> {
    let mut fields = Fields::of(context);
    let chosen: Vec<_> = request.legs.iter().map(Chosen::from).collect();
    let portion = read_portion(&mut fields, request.amount.as_ref(), &chosen, held);
    let portion = fields.done(portion)?;
    let action = |id| TransactionAction::PostPart(id, portion);
    end_transaction(action, &request.idempotency_key, &request.name, context.tenant, shards)
}

/// The refusal of a post that leaves out one of the `held` legs without saying so. Its payee could not be paid later.
#[must_use]
pub fn omitted_leg(request: &v1::PostTransactionRequest, held: usize) -> Option<Refusal> {
    if request.legs.is_empty() || request.release_other_legs {
        return None;
    }
    let omitted = (0..).take(held).find(|leg| request.legs.iter().all(|it| it.leg != *leg))?;
    let why = format!(
        "leaves out leg {omitted}; name every leg, or set `release_other_legs` to post nothing of the others"
    );
    Some(Refusal::field("legs", why))
}

/// The API's view of a transaction. `reversals` must be newest first.
#[must_use]
pub fn transaction(
    id: TransferId,
    record: &TransactionRecord,
    reversals: &[Reversed],
    annotation: &Annotation,
) -> v1::Transaction {
    let (memo, metadata) = annotation_fields(annotation);
    let reversed = reversals.first().map_or(&[][..], |newest| &newest.totals);
    let mut legs = leg_details(&record.legs, reversed);
    for (place, debtor) in record.debtors.iter().flatten() {
        if let Some(leg) = legs.get_mut(usize::from(*place)) {
            leg.owed_by = account_name(*debtor);
        }
    }
    v1::Transaction {
        name: transaction_name(id),
        state: public_state(record.state).into(),
        legs,
        held_legs: leg_details(record.held_legs.as_deref().unwrap_or_default(), &[]),
        create_time: Some(timestamp(record.created_at)),
        end_time: (record.state != TransactionState::Held).then(|| timestamp(record.changed_at)),
        expire_time: record.expires_at.map(timestamp),
        reverses: record.reverses.map(transfer_name).unwrap_or_default(),
        reversals: reversals.iter().map(|it| transaction_name(it.by)).collect(),
        memo,
        metadata,
        value_date: super::value_date_text(record.value_date),
    }
}

/// Whether the account with this resource name is in one of a transaction's legs, posted or held.
#[must_use]
pub fn involves(transaction: &v1::Transaction, account: &str) -> bool {
    let mut legs = transaction.legs.iter().chain(&transaction.held_legs);
    legs.any(|leg| leg.debit_account == account || leg.credit_account == account)
}

/// The API's view of legs, given what has been reversed of each.
#[must_use]
pub fn leg_details(legs: &[TransactionLeg], reversed: &[u64]) -> Vec<v1::TransactionLegDetails> {
    let reversed = reversed.iter().copied().chain(std::iter::repeat(0));
    let details = legs.iter().zip(reversed).map(|(leg, reversed)| v1::TransactionLegDetails {
        debit_account: account_name(leg.debit),
        credit_account: account_name(leg.credit),
        amount: Some(money(leg.currency, leg.amount.minor())),
        reversed: (reversed > 0).then(|| money(leg.currency, reversed)),
        owed_by: String::new(),
    });
    details.collect()
}

const fn public_state(state: TransactionState) -> v1::TransactionState {
    match state {
        TransactionState::Held => v1::TransactionState::Held,
        TransactionState::Posted => v1::TransactionState::Posted,
        TransactionState::Voided => v1::TransactionState::Voided,
        TransactionState::Expired => v1::TransactionState::Expired,
    }
}

/// Parses the state filter of a list of transactions, if there is one.
pub fn transaction_state(number: i32) -> Result<Option<TransactionState>, Refusal> {
    let state = TransactionState::iter().find(|it| i32::from(public_state(*it)) == number);
    if state.is_none() && number != 0 {
        return Err(Refusal::field(
            "state",
            invalid::number(number, "a value of TransactionState"),
        ));
    }
    Ok(state)
}
