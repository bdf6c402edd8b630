//! Approves a protected wallet's debits for the ledger, and releases those that are returned.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Debit, DebitId, Guard, Order, OrderId, Present, Rejection,
    Report, Signed, TenantId, Time,
};
use sha2::{Digest, Sha256};

use super::Payee;
use crate::calendar::BusinessDate;
use crate::credit;
use crate::customer::counters::Committed;
use crate::customer::order::encode;
use crate::customer::owner::Others;
use crate::customer::{Body, Way};
use crate::repayment::{self, Kind};
use crate::tables::Payments;

/// Maximum remembered holds, and likewise cross-shard legs, per record. An older one that is
/// returned stays counted, which errs on the safe side.
const REVOCABLE_MAX: usize = 32;

/// How long a debit is remembered past its deadline, because a timer can be late.
const GRACE_MS: u64 = 60 * 60 * 1_000;

/// A counted debit that may come back.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Revocable {
    id: DebitId,
    pub(super) until: Time,
    counted: Committed,
}

/// The id of an account's customer record. It is in the account's slot.
#[must_use]
pub fn record_id(tenant: TenantId, account: AccountId) -> OrderId {
    let digest = Sha256::new()
        .chain_update(b"paycore/cust")
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(account.to_u128().to_be_bytes())
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::new(AccountKind::Customer, bits, account.slot())
}

pub(crate) struct WalletGuard;

impl Guard for WalletGuard {
    fn record(&self, tenant: TenantId, wallet: AccountId) -> OrderId {
        record_id(tenant, wallet)
    }

    fn closure(&self, tenant: TenantId, account: AccountId) -> OrderId {
        crate::closure::Wallet { tenant, account }.closure()
    }

    fn wallet(&self, order: &Order) -> Option<AccountId> {
        if let Some(line) = credit::order::Body::read(order) {
            return Some(line.account);
        }
        (order.id.kind() == Some(AccountKind::Customer)).then(|| Body::of(order).account)
    }

    /// A card payment passes the bank's money through the wallet, and its refunds go back the same
    /// way. A credit line has already checked the wallet's authorization, in its own step.
    fn has_approved(&self, order: &Order, wallet: AccountId) -> bool {
        if crate::closure::is_closure(order.id) {
            return true;
        }
        let record = record_id(order.tenant, wallet);
        if order.id.kind() != Some(AccountKind::Repayment) {
            return order.id.is_lender() || order.id == record;
        }
        let terms = repayment::Body::of(order).terms;
        terms.kind == Kind::Payment && terms.counted.is_some_and(|(maker, _)| maker == record)
    }

    fn has_password(&self, record: &Order) -> bool {
        Body::of(record).password.is_some()
    }

    fn has_device_key(&self, record: &Order, signed: &Signed) -> bool {
        Body::of(record).has_device_key(signed)
    }

    fn approve(
        &self,
        record: &Order,
        debit: &Debit,
        present: Present<'_>,
    ) -> Result<(Vec<u8>, Option<Report>), Rejection> {
        let Present { now, directory, .. } = present;
        let mut body = Body::of(record);
        let amount = requested(&body, debit, now);
        let consent = body.authorize(Payee::of(debit.payee), amount, Way::Online, present)?;
        // Room for the limits of the authorization and of cards too.
        let mut limits = Vec::with_capacity(5);
        limits.push(body.own_limit());
        limits.extend(body.class_limits(&Payments::at(directory, now)));
        limits.extend(consent.limit);
        if OrderId::of_payee(debit.payee).and_then(OrderId::kind) == Some(AccountKind::Repayment) {
            limits.push(body.card_limit(directory, now));
        }
        let others = Others::of(body.owner, record, present);
        let counted = body.count(BusinessDate::at(now), debit.amount.minor(), &limits, &others)?;

        let counted = body.counters.commit(counted);
        if let Some((id, until)) = debit.revocable {
            let debit = Revocable { id, until: until.plus_ms(GRACE_MS), counted };
            remember(&mut body.wallet.revocable, debit);
        }
        Ok((encode(&body), consent.event))
    }

    fn release(&self, record: &Order, debit: DebitId, minor: u64) -> Option<Vec<u8>> {
        let mut body = Body::of(record);
        let revocable = &mut body.wallet.revocable;
        let place = revocable.iter().rposition(|one| one.id == debit)?;
        let Revocable { counted, .. } = revocable.remove(place);
        body.counters.give_back(&counted, minor);
        Some(encode(&body))
    }
}

/// The amount that a debit's authorization must match. A merchant authorizes a whole refund, but
/// deposits only the shortfall of a charge on another shard. So a deposit matches the smallest
/// authorized refund that covers it.
fn requested(body: &Body, debit: &Debit, now: Time) -> Amount {
    if OrderId::credited_by(debit.payee).map(OrderId::deposit_payee) != Some(debit.payee) {
        return debit.requested;
    }
    let refunds = body.authorized(now).filter(|one| one.payee == Payee::of(debit.payee));
    let covering =
        refunds.map(|one| one.amount).filter(|amount| amount.minor() >= debit.amount.minor());
    covering.min_by_key(|amount| amount.minor()).unwrap_or(debit.requested)
}

fn remember(all: &mut Vec<Revocable>, debit: Revocable) {
    let is_hold = |one: &Revocable| matches!(one.id, DebitId::Hold(_));
    let is_alike = |one: &Revocable| is_hold(one) == is_hold(&debit);
    if all.iter().filter(|one| is_alike(one)).count() >= REVOCABLE_MAX
        && let Some(oldest) = all.iter().position(is_alike)
    {
        all.remove(oldest);
    }
    all.push(debit);
}
