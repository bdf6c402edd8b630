//! Protected wallets: accounts whose every debit needs the approval of the business rules.
//!
//! The ledger knows only a flag on the account. The password, limits and authorizations are in one
//! order, the wallet's *record*, which the [`Guard`] reads. [`Ledger::approve`] is the last check
//! before a wallet's money is moved or held, whether a command or a product's step asks for it.
//!
//! An ordinary account passes the same check when it pays an envelope, an offer or a charge, if its record [has limits](Guard::has_limits).
//!
//! Invariants:
//! - A debit and the change to the record are one entry. A rejected request changes neither, except that the record notes a debit that
//!   a risk rule has stopped.
//! - A protected wallet without a record cannot pay.

use std::any::Any;

use bincode::{Decode, Encode};

use crate::accounts::account::Account;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::history::journal::PostedLeg;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::model::key::Key;
use crate::model::slots::Slot;
use crate::orders::order::Order;
use crate::orders::product::Present;
use crate::orders::step::{Effect, Report, Step};
use crate::protocol::batch::{Command, Leg, Request, Signed};
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;
use crate::protocol::risk::ReportedPayee;
use crate::protocol::setting::Setting;

/// The longest expected delay between a debit and its return from another shard.
pub(crate) const RETURN_MS: u64 = 24 * 60 * 60 * 1_000;

/// A record's body as the [`Guard`] has decoded it. The ledger only hands it back.
pub type DecodedRecord = Box<dyn Any + Send + Sync>;

/// The rules of protected wallets. Bodies must stay within [`crate::BODY_BYTES_MAX`].
pub trait Guard {
    /// The id of a wallet's record.
    fn record(&self, tenant: TenantId, wallet: AccountId) -> OrderId;

    /// The id of the order that keeps a closed wallet's money.
    fn closure(&self, tenant: TenantId, wallet: AccountId) -> OrderId;

    /// The wallet whose record this order is, or whose record it may rewrite.
    fn wallet(&self, order: &Order) -> Option<AccountId>;

    /// Whether the record has itself approved whatever this order takes from a wallet.
    fn has_approved(&self, order: &Order, wallet: AccountId) -> bool;

    fn has_password(&self, record: &Order) -> bool;

    /// Whether the record has bound the card with this token, and for a debit, as its own.
    fn has_card(&self, record: &Order, card: (u16, &str), is_debit: bool) -> bool;

    /// Whether the record has something that only a person's account has.
    fn is_personal(&self, record: &Order) -> bool;

    /// Whether the record has something that limits what its customer spends.
    fn has_limits(&self, record: &Order) -> bool;

    /// Whether the records of two accounts name the same owner.
    fn is_one_person(
        &self,
        tenant: TenantId,
        one: AccountId,
        other: AccountId,
        present: Present<'_>,
    ) -> bool;

    /// The merchant that is paid through this order.
    fn merchant(&self, order: &Order) -> Option<AccountId>;

    /// The decoded record, if the wallet has enrolled the key of a signature, and that key may sign this command.
    fn with_device_key(
        &self,
        record: &Order,
        signed: &Signed,
        command: &Command,
    ) -> Option<DecodedRecord>;

    /// An order's body in a restored cluster, if it is a record that has access to end.
    fn after_restore(&self, order: &Order, directory: &Directory) -> Option<Vec<u8>>;

    /// Approves and counts a debit. `decoded` saves decoding the same body again.
    ///
    /// # Errors
    /// When the debit is not authorized, is over a limit, or is stopped by a risk rule.
    fn approve(
        &self,
        record: &Order,
        decoded: Option<DecodedRecord>,
        debit: &Debit,
        present: Present<'_>,
    ) -> Result<ApprovedDebit, RefusedDebit>;

    /// The record's new body after `minor` units of an approved debit came back, if it changes.
    fn release(&self, record: &Order, debit: DebitId, minor: u64) -> Option<Vec<u8>>;
}

/// What an approved debit does to its wallet's record.
#[derive(Debug)]
pub struct ApprovedDebit {
    pub body: Vec<u8>,
    pub event: Option<Report>,
    /// The events and child records of a debit that was flagged.
    pub flag: Vec<Effect>,
}

/// Gives the step in which a record notes a stopped debit. It gets the record as it was before the request's other debits.
pub type NoteStop = Box<dyn FnOnce(&Order) -> Step>;

/// Why the guard refuses a debit.
pub struct RefusedDebit {
    pub why: Rejection,
    pub note: Option<NoteStop>,
}

impl From<Rejection> for RefusedDebit {
    fn from(why: Rejection) -> Self {
        Self { why, note: None }
    }
}

/// Money that is about to leave a protected wallet, or to be held in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Debit {
    /// The account or order that is paid.
    pub payee: AccountId,
    /// What the wallet pays.
    pub amount: Amount,
    /// The amount that the caller asked for. It is larger if an order pays a part itself, or a leg takes only what there is.
    pub requested: Amount,
    /// For a debit that can be returned: its id, and the latest time of a return.
    pub revocable: Option<(DebitId, Time)>,
    /// `None` for a hold.
    pub transfer: Option<TransferId>,
    /// Whether it reverses or refunds a payment that the wallet has received.
    pub is_return: bool,
}

/// Identifies a debit that can be returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum DebitId {
    /// A hold, whose remainder may be released.
    Hold(HoldId),
    /// A transfer's leg, which another shard may refuse.
    Leg(TransferId, u8),
}

/// Whether a debit has yet to pass the guard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Approval {
    /// If the payer is protected.
    Needed,
    /// Also if it is not. See [`Guard::has_limits`].
    Required,
    /// See [`Guard::has_approved`].
    Given,
}

impl Approval {
    #[inline]
    const fn is_missing(self, payer: &Account) -> bool {
        match self {
            Self::Needed => payer.protected,
            Self::Required => true,
            Self::Given => false,
        }
    }
}

impl Debit {
    pub(crate) const fn new(
        payee: AccountId,
        amount: Amount,
        transfer: Option<TransferId>,
    ) -> Self {
        Self { payee, amount, requested: amount, revocable: None, transfer, is_return: false }
    }
}

impl Directory {
    /// Whether a tenant's new accounts are protected unless the caller says otherwise.
    #[must_use]
    pub fn protects_by_default(&self, tenant: TenantId) -> bool {
        self.get(&Name::ProtectedByDefault(tenant)) == Some(&Record::Switch(true))
    }

    /// Whether a tenant's wallets from before [`Feature::EnabledMethods`] have every method until they choose.
    #[must_use]
    pub fn keeps_methods(&self, tenant: TenantId) -> bool {
        self.get(&Name::KeptMethods(tenant)).is_some()
    }
}

impl<'a> Present<'a> {
    /// The account of a slot that has a card, if exactly one has. It reads every record of the slot, and so is only for recovery.
    #[must_use]
    pub fn card_holder(self, slot: Slot, card: (u16, &str), is_debit: bool) -> Option<&'a Account> {
        let accounts = self.ledger.orders.with_records().filter(|id| id.slot() == slot);
        let mut holders = accounts.filter_map(|id| self.account(id)).filter(|account| {
            let record = self.ledger.record_of(account);
            record.is_some_and(|(guard, record)| guard.has_card(&record, card, is_debit))
        });
        holders.next().filter(|_| holders.next().is_none())
    }

    /// Whether an account of this shard is a protected wallet.
    #[must_use]
    pub fn is_protected(self, account: AccountId) -> bool {
        self.ledger.protected_wallet(account).is_some()
    }

    /// The idempotency key of the request that is running on this shard, if one is.
    #[must_use]
    pub const fn key(self) -> Option<Key> {
        self.ledger.output.key
    }

    /// Who gets an order's money, if the gateway has found reports against that account.
    #[must_use]
    pub fn reported_payee(self, order: OrderId) -> Option<ReportedPayee> {
        let named = self.ledger.output.reported_payees.as_ref()?;
        named.iter().find(|it| it.order == order).copied()
    }

    /// Whether the caller's action may give a customer's consent as at feature level 2. Only an API
    /// key's may. A message between orders does not tell who caused it, so its sender must ask.
    #[must_use]
    pub fn allows_unbound_consent(self, tenant: TenantId) -> bool {
        self.credential.is_none() && self.directory.is_on(Setting::UnboundConsent, tenant)
    }
}

impl Ledger {
    /// Ends the access that customers and merchants may have revoked after this state was backed up. It precedes a restored
    /// cluster's first log entry, so that no payment has to ask whether a key is older than a restore.
    pub fn end_old_access(&mut self, guard: &dyn Guard) {
        if !self.has(Feature::RestoredAccess) {
            return;
        }
        let ids: Vec<OrderId> = self.orders.values().map(|order| order.id).collect();
        for id in ids {
            if let Some(order) = self.orders.get(&id)
                && let Some(body) = guard.after_restore(order, &self.directory)
            {
                let changed = Order { body: body.into(), ..order.clone() };
                self.orders.put(changed);
            }
        }
    }

    /// [`Self::approve`] for the legs of a journal.
    #[inline]
    pub(crate) fn approve_legs(
        &mut self,
        position: u16,
        legs: &[PostedLeg],
        approval: Approval,
    ) -> Result<(), Rejection> {
        if legs.iter().any(|leg| approval.is_missing(&leg.debit)) {
            return self.approve(&self.debits(position, legs, approval));
        }
        Ok(())
    }

    /// [`Self::approve`] for the legs of a reversal.
    pub(crate) fn approve_reversal(
        &mut self,
        position: u16,
        legs: &[PostedLeg],
    ) -> Result<(), Rejection> {
        let mut debits = self.debits(position, legs, Approval::Needed);
        debits.iter_mut().for_each(|(_, debit)| debit.is_return = true);
        self.approve(&debits)
    }

    #[inline]
    pub(crate) fn note_reported_payees(&mut self, request: &Request) {
        self.output.reported_payees =
            request.command.attachments().and_then(|it| it.reported_payees.clone());
    }

    /// [`Self::approve`] for one debit.
    #[inline]
    pub(crate) fn approve_debit(
        &mut self,
        payer: &Account,
        debit: Debit,
        approval: Approval,
    ) -> Result<(), Rejection> {
        if approval.is_missing(payer) {
            return self.approve(&[(*payer, debit)]);
        }
        Ok(())
    }

    /// Whether an order needs approval to take money from an account.
    pub(crate) fn approval_of(&self, order: &Order, payer: AccountId) -> Approval {
        let guard = self.protected_wallet(payer).and(self.products.guard());
        if guard.is_some_and(|guard| guard.has_approved(order, payer)) {
            Approval::Given
        } else {
            Approval::Needed
        }
    }

    /// The approval that a caller's transfer needs.
    #[inline]
    pub(crate) fn approval_of_transfer(&self, tenant: TenantId, leg: &Leg) -> Approval {
        let is_limited = OrderId::of_payee(leg.credit).is_some()
            && self.orders.has_record(&leg.debit)
            && self.is_limited_spending(tenant, leg);
        if is_limited { Approval::Required } else { Approval::Needed }
    }

    /// A merchant's refunds and returned shares pay a charge too, under other payee ids.
    #[cold]
    fn is_limited_spending(&self, tenant: TenantId, leg: &Leg) -> bool {
        let order = OrderId::credited_by(leg.credit).filter(|it| it.payee() == leg.credit);
        let is_spending = matches!(
            order.and_then(OrderId::kind),
            Some(AccountKind::Envelope | AccountKind::Offer | AccountKind::Charge)
        );
        let payer = self.owned(&leg.debit, tenant).ok().filter(|it| !it.protected);
        is_spending
            && self.has(Feature::CustomerSpending)
            && payer
                .and_then(|it| self.record_of(&it))
                .is_some_and(|(guard, record)| guard.has_limits(&record))
    }

    #[cold]
    fn debits(
        &self,
        position: u16,
        legs: &[PostedLeg],
        approval: Approval,
    ) -> Vec<(Account, Debit)> {
        let debit = |(leg, number): (&PostedLeg, u8)| {
            let payee = leg.remote.map_or(leg.credit.id, |remote| remote.account);
            let transfer = self.transfer_at(position);
            let id = DebitId::Leg(transfer, number);
            let revocable = (!self.is_here(&payee)).then_some((id, self.now.plus_ms(RETURN_MS)));
            (leg.debit, Debit { revocable, ..Debit::new(payee, leg.amount, Some(transfer)) })
        };
        legs.iter().zip(0..).filter(|(leg, _)| approval.is_missing(&leg.debit)).map(debit).collect()
    }

    /// Approves all debits of a request, or none. Nothing may fail after it has succeeded.
    #[cold]
    fn approve(&mut self, debits: &[(Account, Debit)]) -> Result<(), Rejection> {
        self.approve_each(debits, false).map_err(|(_, why)| why)
    }

    /// Like [`Self::approve`], but the error has the index of the debit that failed. A dry run
    /// changes nothing.
    ///
    /// Each approval is written at once, because the next debit may count against the same limit.
    #[cold]
    pub(crate) fn approve_each(
        &mut self,
        debits: &[(Account, Debit)],
        is_dry_run: bool,
    ) -> Result<(), (usize, Rejection)> {
        let mut approved = Vec::with_capacity(debits.len());
        let result = debits.iter().try_for_each(|(wallet, debit)| -> Result<(), RefusedDebit> {
            let (guard, record) = self.record_of(wallet).ok_or(Rejection::PasswordNotSet)?;
            let decoded = self.take_signer(&record);
            let ApprovedDebit { body, event, flag } =
                guard.approve(&record, decoded, debit, self.present())?;
            self.orders.put(Order { body: body.into(), ..record.clone() });
            approved.push((record, event, flag));
            Ok(())
        });
        if result.is_err() || is_dry_run {
            let place = approved.len();
            approved.into_iter().rev().for_each(|(before, ..)| self.orders.put(before));
            let Err(RefusedDebit { why, note }) = result else { return Ok(()) };
            if let Some((note, (wallet, _))) = note.filter(|_| !is_dry_run).zip(debits.get(place)) {
                self.step_record(wallet, note);
            }
            return Err((place, why));
        }
        for ((record, event, flag), (wallet, _)) in approved.into_iter().zip(debits) {
            event.iter().for_each(|event| self.send_report(&record, event));
            if !flag.is_empty() {
                self.step_record(wallet, |record| Step::unchanged(record).with_all(flag));
            }
        }
        Ok(())
    }

    #[cold]
    fn step_record(&mut self, wallet: &Account, step: impl FnOnce(&Order) -> Step) {
        if let Some((_, record)) = self.record_of(wallet) {
            let step = step(&record);
            self.write_order(record, &step);
        }
    }

    /// Subtracts returned money from a wallet's limit counters.
    pub(crate) fn release_debit(&mut self, payer: AccountId, debit: DebitId, minor: u64) {
        let may_be_counted = |wallet: &&Account| {
            wallet.protected
                || (matches!(debit, DebitId::Leg(..))
                    && self.has(Feature::CustomerSpending)
                    && self.orders.has_record(&payer))
        };
        if let Some(wallet) = self.accounts.get(&payer).map(|it| &it.account).filter(may_be_counted)
            && let Some((guard, record)) = self.record_of(wallet)
            && let Some(body) = guard.release(&record, debit, minor)
        {
            self.orders.put(Order { body: body.into(), ..record });
        }
    }

    /// Expires a protected wallet's holds before its record is read, because that changes the record.
    pub(crate) fn touch_record(&mut self, id: OrderId) {
        if self.holds.first_due(self.now).is_some()
            && let Some((guard, order)) = self.products.guard().zip(self.orders.get(&id))
            && let Some(wallet) = guard.wallet(order)
            && self.protected_wallet(wallet).is_some()
        {
            self.touch_account(wallet);
        }
    }

    /// A plain close carries no consent, so a protected wallet with a password is closed by a sweep instead.
    pub(crate) fn approve_close(&self, account: &Account) -> Result<(), Rejection> {
        let needs_consent = account.protected
            && self.has(Feature::BoundConsent)
            && !self.directory.is_on(Setting::UnboundConsent, account.tenant)
            && self.record_of(account).is_some_and(|(guard, record)| guard.has_password(&record));
        if needs_consent { Err(Rejection::PasswordNeeded) } else { Ok(()) }
    }

    pub(crate) fn has_personal_record(&self, account: &Account) -> bool {
        self.has(Feature::PersonalAccounts)
            && self.record_of(account).is_some_and(|(guard, record)| guard.is_personal(&record))
    }

    pub(crate) fn set_protected(&mut self, id: AccountId, protected: bool) {
        if let Ok(account) = self.payee(&id) {
            self.write_account(account.after_protect(protected), None);
        }
    }

    pub(crate) fn protected_wallet(&self, id: AccountId) -> Option<&Account> {
        self.accounts.get(&id).map(|stored| &stored.account).filter(|account| account.protected)
    }

    fn record_of(&self, wallet: &Account) -> Option<(&'static dyn Guard, Order)> {
        let guard = self.products.guard()?;
        let known = self.signer_record(wallet.tenant, wallet.id);
        let id = known.unwrap_or_else(|| guard.record(wallet.tenant, wallet.id));
        Some((guard, self.orders.get(&id)?.clone()))
    }
}
