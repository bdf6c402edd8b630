//! Makes a purchase or a draw pay once, whether it comes from the wallet or from any of its credit lines.
//!
//! Each source is a scope of its own, and they have a fixed order:
//!
//! | Call | First two sources | Further sources |
//! | --- | --- | --- |
//! | A payment | The customer record, `pay-later` | Each other product that has a table, by name |
//! | A draw | `pay-later`, `cash-loan` | The same |
//!
//! The first two name each other's key, which the ledger checks in the same step. A request can name only one key, so a further
//! source [fences](super::rival_keys) all before it. All sources read the further ones after them, where an earlier release may have
//! paid without a fence.
//!
//! A plain transfer pays from the wallet too. It checks nothing, so that it stays fast. A purchase with credit fences its key, and
//! so does a payment to an account. One to a charge need not, since a charge is paid once.

use std::collections::BTreeSet;

use futures::{StreamExt, stream};
use ledger::codec::get_hot;
use ledger::{AccountKind, Command, Directory, Operation, OrderId, Rejection, ScopedKey};
use products::credit::order::{self as credit, line_id};
use products::customer;
use products::tables::{CASH_LOAN, CREDIT_PREFIX, PAY_LATER};
use runtime::Instant;
use tonic::Status;
use wire::Reply;
use wire::convert::{self, Intent};

use super::call::Caller;
use super::error::{Halt, WriteError};
use super::other_scope::{payer, scopes};
use super::pipeline::Writer;
use super::rival_keys::{AT_ONCE, Fence, Rival};

/// The key of a payment or a draw in the scope of each source, in their order. Other requests have none.
pub(super) fn sources(intent: &Intent, directory: &Directory) -> Vec<ScopedKey> {
    let (Command::Act { order, action }, Some(payer)) =
        (intent.request.command.bare(), intent.payer)
    else {
        return Vec::new();
    };
    let own = intent.request.scoped_key();
    let line = |product| line_id(own.tenant, payer, product);
    let first_two = match Use::of(*order, action) {
        Some(Use::Payment) => [convert::customer_of(own.tenant, payer), line(PAY_LATER)],
        Some(Use::Draw) => [line(PAY_LATER), line(CASH_LOAN)],
        None => return Vec::new(),
    };
    // Without a table, `cash-loan` allows no purchase.
    let products: BTreeSet<_> = directory.tables_under(CREDIT_PREFIX).collect();
    let mut orders = Vec::from(first_two);
    for further in products.into_iter().map(line).chain([*order]) {
        if !orders.contains(&further) {
            orders.push(further);
        }
    }
    orders.into_iter().map(|order| ScopedKey { subject: order.to_u128(), ..own }).collect()
}

/// For a purchase with credit or a payment to an account, its key as a transfer from the same wallet.
pub(super) fn rival_transfer(intent: &Intent, sources: &[ScopedKey]) -> Option<ScopedKey> {
    let first = sources.first()?;
    let [transfer, wallet] = scopes(&intent.request, payer(intent));
    let pays_account = || {
        matches!(intent.request.command.bare(), Command::Act { action, .. }
            if matches!(get_hot(action), Ok(customer::Action::Pay(it)) if OrderId::of_payee(it.payee).is_none()))
    };
    (*first == wallet && (intent.request.scoped_key() != wallet || pays_account()))
        .then_some(transfer)
}

enum Use {
    Payment,
    Draw,
}

impl Use {
    fn of(order: OrderId, action: &[u8]) -> Option<Self> {
        if order.kind() == Some(AccountKind::Customer) {
            return matches!(get_hot(action), Ok(customer::Action::Pay(_)))
                .then_some(Self::Payment);
        }
        match credit::Action::read(action).filter(|_| credit::is_line(order))? {
            (credit::Action::Pay(_), _) => Some(Self::Payment),
            (credit::Action::Draw { .. }, _) => Some(Self::Draw),
            _ => None,
        }
    }
}

impl Writer {
    /// Prepares a payment or a draw so that it runs only if its key has paid from no other source.
    pub(crate) async fn guard_sources(
        &self,
        intent: &mut Intent,
        caller: &Caller,
    ) -> Result<(), WriteError> {
        let (own, sources) =
            (intent.request.scoped_key(), sources(intent, &self.reads.directory_copy()));
        let [first, second, further @ ..] = sources.as_slice() else { return Ok(()) };
        let (before, after) = if own == *first || own == *second {
            let other = if own == *first { *second } else { *first };
            intent.request.attach(|it| it.other_key = Some(other));
            (&[][..], further)
        } else {
            let mut parts = sources.split(|key| *key == own);
            (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
        };
        let transfer = rival_transfer(intent, &sources);
        if (before.is_empty() && after.is_empty() && transfer.is_none()) || caller.can_only_replay()
        {
            return Ok(());
        }
        let fenced = before.iter().map(|key| Rival { key: *key, fence: Some(Fence::OtherSource) });
        let rivals: Vec<_> =
            fenced.chain(after.iter().map(|key| Rival { key: *key, fence: None })).collect();
        // Boxed, so that other payments do not carry its state.
        Box::pin(async {
            let deadline = caller.deadline;
            let mut is_used = self.used_rival(own, &rivals, deadline).await?.is_some();
            if let Some(transfer) = transfer.filter(|_| !is_used) {
                is_used = self.has_transferred(transfer, deadline).await?
                    && !self.reads.is_known(&own, deadline).await?;
            }
            if is_used { Err(Rejection::KeyReused.into()) } else { Ok(()) }
        })
        .await
    }

    /// Whether a transfer has paid under its key, or may yet. If not, none ever will.
    async fn has_transferred(
        &self,
        transfer: ScopedKey,
        deadline: Instant,
    ) -> Result<bool, WriteError> {
        // If a credential was rejected under the key, another caller may pay under the spare.
        for key in [transfer, transfer.spare(None)] {
            if !self.is_used(Rival { key, fence: Some(Fence::OtherSource) }, deadline).await? {
                return Ok(false);
            }
            let outcome =
                self.reads.kept_reply(&key, deadline).await?.answer().map(|it| it.outcome);
            // `SameAccount` is the fence of a moved alias, whose new account may have paid.
            if !matches!(outcome, Some(Err(why)) if why != Rejection::SameAccount) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Like [`Self::guard_sources`], for the requests of a batch.
    pub(crate) async fn guard_batch(&self, requests: &mut [Result<Intent, Halt>], caller: &Caller) {
        let mut guards = Vec::new();
        for request in requests {
            guards.push(async move {
                let Ok(intent) = request else { return };
                if let Err(why) = self.guard_sources(intent, caller).await {
                    *request = Err(why.into());
                }
            });
        }
        stream::iter(guards).buffer_unordered(AT_ONCE).collect::<()>().await;
    }

    /// Lets a request that met `KEY_REUSED` pass the other source's key, if that was rejected. Returns whether it now may.
    pub(super) async fn pass_rejected_source(
        &self,
        intent: &mut Intent,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let command = &intent.request.command;
        let is_source = |key: &ScopedKey| {
            key.operation == Operation::Act && command.operation() == Operation::Act
        };
        let Some(other) = command.attachments().and_then(|it| it.other_key).filter(is_source)
        else {
            return Ok(false);
        };
        if !self.reads.find_reply(&other, deadline).await?.is_some_and(is_rejection) {
            return Ok(false);
        }
        // If a credential was rejected there, another caller may pay under the spare.
        let spare = other.spare(None);
        let is_settled = self.reads.find_reply(&spare, deadline).await?.is_some_and(is_rejection);
        intent.request.attach(|it| it.other_key = (!is_settled).then_some(spare));
        Ok(true)
    }
}

fn is_rejection(reply: Reply) -> bool {
    reply.answer().is_some_and(|answer| answer.outcome.is_err())
}
