//! Brings a protected wallet's debits to its record, unless the product that debits has approved them.

use ledger::{
    AccountId, AccountKind, ApprovedDebit, Command, Debit, DebitId, DecodedRecord, Directory,
    Guard, Order, OrderId, Present, RefusedDebit, Signed, TenantId, codec,
};

use crate::customer::wallet::guard;
use crate::customer::{Action, Body, Identity, OldKey, old_access, person};
use crate::event::repayment::Kind;
use crate::model::ids::{Wallet, is_closure, record_id};
use crate::{credit, repayment};

pub(super) struct WalletGuard;

/// Whether a command has a record check its password.
#[cold]
fn carries_password(command: &Command, record: OrderId) -> bool {
    let Command::Act { order, action } = command.bare() else { return false };
    *order == record
        && codec::get_hot(action).is_ok_and(|action: Action| {
            matches!(action, Action::Prove(_))
                || matches!(action, Action::Wallet(action) if action.proof().is_some())
        })
}

impl Guard for WalletGuard {
    fn record(&self, tenant: TenantId, wallet: AccountId) -> OrderId {
        record_id(tenant, wallet)
    }

    fn closure(&self, tenant: TenantId, account: AccountId) -> OrderId {
        Wallet { tenant, account }.closure()
    }

    fn wallet(&self, order: &Order) -> Option<AccountId> {
        if let Some(line) = credit::order::Body::read(order) {
            return Some(line.account);
        }
        (order.id.kind() == Some(AccountKind::Customer)).then(|| Body::account_of(order))
    }

    /// A card payment passes the bank's money through the wallet, and its refunds go back the same
    /// way. A credit line has already checked the wallet's authorization, in its own step.
    fn has_approved(&self, order: &Order, wallet: AccountId) -> bool {
        if is_closure(order.id) {
            return true;
        }
        let record = record_id(order.tenant, wallet);
        if order.id.kind() != Some(AccountKind::Repayment) {
            return order.id.is_lender() || order.id == record;
        }
        if repayment::is_approved_by_bank(order) {
            return true;
        }
        let terms = repayment::Body::of(order).terms;
        terms.kind == Kind::Payment && terms.counted.is_some_and(|(maker, _)| maker == record)
    }

    /// Most records are spared the decoding.
    fn has_card(&self, record: &Order, (bank, token): (u16, &str), is_debit: bool) -> bool {
        record.body.windows(token.len().max(1)).any(|bytes| bytes == token.as_bytes())
            && Body::of(record).cards.iter().any(|card| {
                card.bank == bank && card.token == token && !(is_debit && card.is_others)
            })
    }

    fn has_password(&self, record: &Order) -> bool {
        Body::of(record).password.is_some()
    }

    /// Not cards or an owner: a shop withdraws to a card, and may belong to a person.
    fn is_personal(&self, record: &Order) -> bool {
        let body = Body::of(record);
        body.password.is_some() || body.handle().is_some() || body.identity.is_face_checked
    }

    /// A record alone is not enough: a shop gets one with its first card or merchant key.
    fn has_limits(&self, record: &Order) -> bool {
        let body = Body::of(record);
        body.owner.is_some()
            || body.password.is_some()
            || body.day_max.is_some()
            || body.identity != Identity::UNKNOWN
    }

    fn is_one_person(
        &self,
        tenant: TenantId,
        one: AccountId,
        other: AccountId,
        present: Present<'_>,
    ) -> bool {
        person::is_same(tenant, one, other, present)
    }

    fn merchant(&self, order: &Order) -> Option<AccountId> {
        super::merchant_of(order)
    }

    fn with_device_key(
        &self,
        record: &Order,
        signed: &Signed,
        command: &Command,
    ) -> Option<DecodedRecord> {
        let body = Box::new(Body::of(record));
        let may_sign = !body.needs_confirmation(OldKey::Device(signed.key))
            || carries_password(command, record.id);
        if may_sign && body.has_device_key(signed) { Some(body) } else { None }
    }

    fn after_restore(&self, order: &Order, directory: &Directory) -> Option<Vec<u8>> {
        let record = Some(order).filter(|it| it.kind() == AccountKind::Customer)?;
        old_access::after_restore(record, directory)
    }

    fn approve(
        &self,
        record: &Order,
        decoded: Option<DecodedRecord>,
        debit: &Debit,
        present: Present<'_>,
    ) -> Result<ApprovedDebit, RefusedDebit> {
        match decoded.and_then(|it| it.downcast::<Body>().ok()) {
            Some(mut body) => guard::approve(&mut body, record, debit, present),
            None => guard::approve(&mut Body::of(record), record, debit, present),
        }
    }

    fn release(&self, record: &Order, debit: DebitId, minor: u64) -> Option<Vec<u8>> {
        guard::release(record, debit, minor)
    }
}
