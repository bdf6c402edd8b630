//! Accounts that may go below zero: overdraft accounts and external accounts.
//!
//! Their limits are kept beside the accounts, and are read only after a debit has found too little
//! money. So they add nothing to a wallet's stored form. Products debit an account with
//! [`Account::after_debit`] instead of [`Ledger::debited`], and so cannot overdraw it.
//!
//! In a real currency, a limit is a part of its tenant's cap. A lower limit applies at once. A higher
//! one is pending until the meta group has reserved the difference.
//!
//! Invariant: posted − held + limit ≥ 0 (I4).

use std::collections::BTreeMap;
use std::sync::Arc;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use crate::accounts::account::Account;
use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::hash;
use crate::ledger::{Ledger, Totals};
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{AMOUNT_MAX, Amount};
use crate::model::id::{AccountId, OrderId, TransferId};
use crate::model::order_kind::{OrderKind, SubKind};
use crate::orders::order::Order;
use crate::protocol::audit::{Attribution, AuditAction, AuditRecord};
use crate::protocol::batch::{Command, Request};
use crate::protocol::directory::Name;
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::{LimitRaise, TreasuryMessage};

/// The limits above zero, in minor units. Images share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Limits {
    by_account: Arc<BTreeMap<AccountId, u64>>,
    digest: u128,
}

impl Limits {
    pub(crate) fn of(&self, id: &AccountId) -> u64 {
        self.by_account.get(id).copied().unwrap_or(0)
    }

    pub(crate) fn put(&mut self, id: AccountId, limit: u64) {
        let part = |limit: u64| if limit == 0 { 0 } else { hash::part(&(b'v', id, limit)) };
        self.digest = self.digest.wrapping_sub(part(self.of(&id))).wrapping_add(part(limit));
        let limits = Arc::make_mut(&mut self.by_account);
        if limit == 0 {
            limits.remove(&id);
        } else {
            limits.insert(id, limit);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&AccountId, &u64)> {
        self.by_account.iter()
    }

    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }
}

/// An account with its overdraft limit, as a shard sends it to a reader. For a wallet, the encoding
/// is the same as that of its [`Account`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitedAccount {
    pub account: Account,
    /// How far it may go below zero, in minor units.
    pub limit: u64,
}

impl LimitedAccount {
    /// What it can pay now: posted less held, plus the limit.
    #[must_use]
    pub fn spendable(&self) -> u64 {
        let posted = self.account.posted.saturating_add(self.limit.into());
        Account { posted, ..self.account }.available()
    }
}

impl Encode for LimitedAccount {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.account.encode(encoder)?;
        if self.account.kind.has_limit() { self.limit.encode(encoder) } else { Ok(()) }
    }
}

impl<C> Decode<C> for LimitedAccount {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let account = Account::decode(decoder)?;
        let limit = if account.kind.has_limit() { u64::decode(decoder)? } else { 0 };
        Ok(Self { account, limit })
    }
}

bincode::impl_borrow_decode!(LimitedAccount);

impl Account {
    /// Whether it may be protected, or have a wallet product.
    #[must_use]
    pub fn is_wallet(&self) -> bool {
        self.kind == AccountKind::Wallet && !self.currency.is_asset()
    }

    /// Whether an order may name it as its owner. Webhooks and merchants' products serve any account.
    pub(crate) fn may_own(&self, order: &Order) -> bool {
        use AccountKind::{Charge, Endpoint, Repayment};
        self.is_wallet()
            || matches!(
                order.id.product(),
                Some(
                    OrderKind::Main(Endpoint | Charge | Repayment)
                        | OrderKind::Sub(SubKind::Service | SubKind::ServiceOrder)
                )
            )
    }

    /// Moves a negative balance from the total of its kind to [`AccountKind::Overdrawn`], as a balance sheet shows it.
    pub(crate) fn reclassify(&self, totals: &mut Totals) {
        if self.kind.has_limit() && self.posted < 0 {
            for kind in [self.kind, AccountKind::Overdrawn] {
                let total = totals.entry((self.currency, kind)).or_default();
                *total = total.saturating_sub(self.posted);
            }
        }
    }
}

impl Ledger {
    #[must_use]
    pub fn with_limit(&self, account: Account) -> LimitedAccount {
        let limit = if account.kind.has_limit() { self.limits.of(&account.id) } else { 0 };
        LimitedAccount { account, limit }
    }

    /// [`Account::after_debit`], within the account's overdraft limit.
    #[allow(clippy::inline_always, reason = "as for `Account::after_debit`")]
    #[inline(always)]
    pub(crate) fn debited(&self, payer: &Account, amount: Amount) -> Result<Account, Rejection> {
        if let Err(why) = payer.check_debit(amount) {
            self.check_overdraft(payer, why)?;
        }
        payer.moved(Side::Debit, amount)
    }

    /// [`Account::after_hold`], within the account's overdraft limit.
    pub(crate) fn reserved(&self, payer: &Account, amount: Amount) -> Result<Account, Rejection> {
        if let Err(why) = payer.check_debit(amount) {
            self.check_overdraft(payer, why)?;
        }
        payer.with_hold(amount)
    }

    /// Whether the limit covers a debit that was rejected for this reason.
    #[cold]
    fn check_overdraft(&self, payer: &Account, why: Rejection) -> Result<(), Rejection> {
        let Rejection::Insufficient { requested, .. } = why else { return Err(why) };
        let available = self.with_limit(*payer).spendable();
        if available < requested {
            Err(Rejection::Insufficient { available, requested })
        } else {
            Ok(())
        }
    }

    /// Checks the opening of an account that is not a wallet in a real currency, and gives it its first limit.
    /// Nothing may fail after this has succeeded.
    #[cold]
    pub(crate) fn admit_account(
        &mut self,
        account: &Account,
        opening: Option<Amount>,
        protected: Option<bool>,
    ) -> Result<(), Rejection> {
        let Account { id, tenant, currency, kind, .. } = *account;
        if !self.has(Feature::Overdrafts) {
            return Err(Rejection::InvalidCommand);
        }
        if protected == Some(true) {
            return Err(Rejection::NotAWallet);
        }
        if currency.is_asset() {
            self.directory.get(&Name::Asset(tenant, currency)).ok_or(Rejection::AssetNotFound)?;
            opening.map_or(Ok(()), |_| Err(Rejection::AssetNotSupported))?;
        }

        // A payment within one kind changes no total, but the books must still list the kind.
        self.totals.entry((currency, kind)).or_default();
        if currency.is_asset() && kind == AccountKind::External {
            self.limits.put(id, AMOUNT_MAX);
        }
        Ok(())
    }

    #[cold]
    pub(crate) fn set_limit(
        &mut self,
        position: u16,
        Request { tenant, command, .. }: &Request,
        id: AccountId,
        to: u64,
    ) -> Result<Option<Dispatch>, Rejection> {
        if !self.has(Feature::Overdrafts) || to > AMOUNT_MAX {
            return Err(Rejection::InvalidCommand);
        }
        self.touch_account(id);
        let account = self.owned(&id, *tenant)?;
        account.check_open()?;
        if !account.kind.has_limit() {
            return Err(Rejection::LimitNotAllowed);
        }
        let used = i128::from(account.held).saturating_sub(account.posted);
        if let Some(used) = u64::try_from(used).ok().filter(|used| *used > to) {
            return Err(Rejection::LimitInUse { used });
        }
        let from = self.limits.of(&id);
        if to > from && account.freezes.stops_debit() {
            return Err(Rejection::AccountFrozen);
        }

        let (request, currency) = (self.transfer_at(position), account.currency);
        let by = command.attachments().and_then(|it| it.attribution.clone()).unwrap_or_default();
        if to > from && !currency.is_asset() {
            let raise =
                LimitRaise { request, account: id, tenant: *tenant, currency, from, to, by };
            self.send_treasury(self.books.shards.meta(), TreasuryMessage::Reserve(raise));
            return Ok(Some(Dispatch::until_answered(currency)));
        }
        self.change_limit(&account, to, request, by);
        self.release(&account, from.saturating_sub(to));
        Ok(None)
    }

    /// Gives a limit raise its outcome. The raise is treated as having happened before any change
    /// that overtook it.
    pub(super) fn finish_raise(&mut self, raise: &LimitRaise, reserved: Result<(), Rejection>) {
        let subject = OrderId::from_u128(raise.account.to_u128());
        let Some(pending) = self.channels.take_answered(&raise.request, subject) else { return };
        self.orders.unpin(subject);
        let outcome = reserved.and_then(|()| {
            let account = self.payee(&raise.account)?;
            let (limit, is_open) = (self.limits.of(&account.id), account.check_open());
            let is_due = is_open.is_ok() && (raise.from..raise.to).contains(&limit);
            let mut unused = raise.minor();
            if is_due {
                self.change_limit(&account, raise.to, raise.request, raise.by.clone());
                unused = limit.saturating_sub(raise.from);
            }
            self.release(&account, unused);
            is_open.map(|()| Posted { transfer: raise.request, at: self.now })
        });
        self.keep_final(&pending, outcome);
    }

    /// A closed account has no limit.
    pub(crate) fn end_limit(&mut self, account: &Account) {
        let limit = self.with_limit(*account).limit;
        if limit > 0 {
            self.limits.put(account.id, 0);
            self.release(account, limit);
        }
    }

    /// The running totals, with negative balances listed separately.
    pub(crate) fn reclassified_totals(&self) -> Totals {
        let mut totals = self.totals.clone();
        let accounts = self.limits.iter().filter_map(|(id, _)| self.accounts.get(id));
        accounts.for_each(|stored| stored.account.reclassify(&mut totals));
        totals
    }

    /// Writes a limit with its event and its audit record, unless the account has it already.
    fn change_limit(
        &mut self,
        account: &Account,
        limit: u64,
        request: TransferId,
        by: Attribution,
    ) {
        let Account { id, tenant, currency, .. } = *account;
        let before = self.limits.of(&id);
        if limit == before {
            return;
        }
        self.limits.put(id, limit);
        self.write_account(account.changed(), None);
        let posted = Posted { transfer: request, at: self.now };
        for report in self.products.done(&Command::SetLimit { account: id, limit }, posted, None) {
            self.report_here(OrderId::from_u128(id.to_u128()), report);
        }
        let [from, to] = [before, limit].map(|minor| currency.display(minor.into()));
        let detail = format!("overdraft limit changed from {from} to {to} {currency}");
        self.record(&AuditRecord {
            tenant,
            what: AuditAction::Treasury.on(id.to_string(), detail),
            by,
        });
    }

    fn release(&mut self, account: &Account, minor: u64) {
        let Account { tenant, currency, .. } = *account;
        if minor > 0 && !currency.is_asset() {
            let release = TreasuryMessage::Release { tenant, currency, minor };
            self.send_treasury(self.books.shards.meta(), release);
        }
    }
}
