//! Ledger support for the product that closes wallets.
//!
//! The *closing freeze* stops a wallet's payments while it waits for a forced close. Unlike other
//! freezes, it lets the wallet pay its debts.
//!
//! A *late refund* is one to a closed wallet. It belongs in the wallet's closure, which may be dormant or may not exist yet. So it is
//! booked as unclaimed money on the wallet's shard, and that order sends the closure a message, with which the balance passes over.
//! Both orders have the same control account.

use crate::accounts::account::{Account, Freezes};
use crate::codec;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::blockers::Blockers;
use crate::model::freeze::Authority;
use crate::model::id::{AccountId, OrderId};
use crate::model::order_kind::SubKind;
use crate::model::posting::JournalKind;
use crate::orders::movement::Payout;
use crate::orders::order::Order;
use crate::orders::product::Present;
use crate::orders::step::Step;
use crate::protocol::batch::Leg;
use crate::protocol::message::{MessageKind, OrderMessage};
use crate::protocol::rejection::Rejection;
use crate::protocol::setting::Setting;

/// A change to a wallet that is being closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closing {
    Freeze,
    Unfreeze,
    /// Closes the wallet, if the step has emptied it.
    Close,
    /// Destroys the keys of a closed wallet, on every shard.
    Erase,
}

impl Present<'_> {
    /// What keeps an account open. Dormant orders count only if [`crate::Product::closes`] has named the account.
    #[must_use]
    pub fn blockers(self, account: &Account) -> Blockers {
        self.ledger.blockers(account)
    }
}

impl Freezes {
    /// The freezes that stop the automatic collection of a debt. The holder's own freeze guards
    /// against a thief, and must not cause a default.
    #[must_use]
    pub fn against_collection(self, directory: &Directory) -> Self {
        let own = self.of(Authority::User).filter(|_| !directory.has(Feature::ReliableAutopay));
        self.with_closing(false).with(Authority::User, own)
    }

    /// The freezes that stop an order from taking money. Only a court stops the sweep of a forced close.
    pub(crate) fn against(self, order: &Order, directory: &Directory) -> Self {
        if order.id.product() == Some(SubKind::Closure.into()) {
            Self::default().with(Authority::Judicial, self.of(Authority::Judicial))
        } else if order.kind() == AccountKind::CreditLine {
            self.against_collection(directory)
        } else {
            self
        }
    }
}

impl Ledger {
    pub(crate) fn change_closing(&mut self, order: &Order, id: AccountId, change: Closing) {
        if change == Closing::Erase {
            if self.owned(&id, order.tenant).is_ok_and(|it| it.closed) {
                self.erase_everywhere(id);
            }
            return;
        }
        let Some(account) = self.owned(&id, order.tenant).ok().filter(|it| !it.closed) else {
            return;
        };
        let freezes = account.freezes.with_closing(change == Closing::Freeze);
        let closed =
            change == Closing::Close && account.posted == 0 && !self.transactions.involves(&id);
        self.write_account(Account { freezes, closed, ..account.changed() }, None);
        if closed {
            self.finish_close(&account);
        }
    }

    /// Lists an account as closed. Each of its credit lines is sent an empty message from itself,
    /// which makes the line cancel its limit. So is its customer record, if the tenant retires wallets.
    pub(crate) fn finish_close(&mut self, account: &Account) {
        self.list_account(&account.id);
        self.send_freeze_at_close(account.id);
        self.end_limit(account);
        if self.directory.is_on(Setting::RetireClosedWallets, account.tenant) {
            self.retire_wallet(account);
        }
        let product = self.products.product(SubKind::CreditLine.into());
        let Some(find) = product.and_then(|product| product.of_account()) else { return };
        for id in find(&self.directory, account.tenant, account.id) {
            if let Some(line) = self.orders.get(&id).cloned() {
                self.send_message(&line, id, MessageKind::Sent, &[]);
            }
        }
    }

    /// Retires the wallets that were closed while their tenant's setting let them keep sessions and cards.
    pub(crate) fn retire_earlier_wallets(&mut self) {
        let was_kept = |account: &Account| {
            account.closed
                && self.directory.was_exempt(Setting::RetireClosedWallets, account.tenant)
        };
        let accounts = self.accounts.values().map(|stored| stored.account);
        let mut closed: Vec<_> = accounts.filter(was_kept).collect();
        // The table's order differs between replicas.
        closed.sort_unstable_by_key(|account| account.id);
        for account in &closed {
            self.retire_wallet(account);
        }
    }

    /// The record gives nothing up while money is still to be paid out.
    fn retire_wallet(&mut self, account: &Account) {
        if let Some(guard) = self.products.guard()
            && let Some(record) =
                self.orders.get(&guard.record(account.tenant, account.id)).cloned()
        {
            self.send_message(&record, record.id, MessageKind::Sent, &[]);
        }
    }

    /// Runs an order's transfer. If it pays a service order, the freezes that allow that are lifted
    /// meanwhile, so that plain transfers need no check for this case.
    pub(crate) fn past_freezes<T>(
        &mut self,
        leg: Leg,
        is_collection: bool,
        transfer: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let payee = OrderId::of_payee(leg.credit).and_then(OrderId::product);
        let payer = (payee == Some(SubKind::ServiceOrder.into())).then(|| self.payee(&leg.debit));
        let Some(Ok(before)) = payer else { return transfer(self) };
        let freezes = if is_collection {
            before.freezes.against_collection(&self.directory)
        } else {
            before.freezes.with_closing(false)
        };
        self.write_account(Account { freezes, ..before }, None);
        let result = transfer(self);
        if freezes != before.freezes
            && let Ok(after) = self.payee(&leg.debit)
        {
            self.write_account(Account { freezes: before.freezes, ..after }, None);
        }
        result
    }

    /// Whether a payout that was refused for this reason is a late refund.
    pub(crate) fn is_late_refund(
        &self,
        kind: JournalKind,
        receiver: AccountId,
        why: Rejection,
    ) -> bool {
        (kind, why) == (JournalKind::Refund, Rejection::AccountClosed)
            && self.has(Feature::LateRefunds)
            && self.payee(&receiver).is_ok_and(|it| it.is_wallet())
    }

    /// Sends a late refund of `order`, which waits in `kept`, to its closure. A card payment hears of it afterwards.
    pub(crate) fn pass_to_closure(&mut self, kept: OrderId, order: OrderId, payout: Payout) {
        let (Ok(wallet), Some(guard)) = (self.payee(&payout.receiver), self.products.guard())
        else {
            return;
        };
        let (tenant, currency, mut bytes) = (wallet.tenant, wallet.currency, Vec::new());
        codec::put_hot(&wallet.id, &mut bytes);
        let (to, kind) = (guard.closure(tenant, wallet.id), MessageKind::Sent);
        self.route_message(OrderMessage {
            from: kept,
            to,
            tenant,
            currency,
            kind,
            bytes: bytes.into(),
        });
        self.notify_refund(order, currency, payout);
    }

    /// Moves a late refund into the closure that has accepted its message, unless the operator has released it meanwhile.
    pub(crate) fn hand_to_closure(&mut self, kept: OrderId, closure: OrderId) {
        if let (Some(kept), Some(closure)) = (self.orders.get(&kept), self.orders.get(&closure))
            && let Some(balance) = closure.balance.checked_add(kept.balance)
        {
            let (kept, closure) =
                (Order { balance: 0, ..kept.clone() }, Order { balance, ..closure.clone() });
            self.orders.put(closure);
            self.write_order(kept, &Step::END);
        }
    }

    /// Returns a withdrawal that a bank declined to the closure that made it, if any. The journal
    /// has already credited the control account.
    pub(crate) fn return_to_closure(
        &mut self,
        from: &Order,
        Payout { receiver, amount }: Payout,
    ) -> bool {
        let id =
            OrderId::of_payee(receiver).filter(|id| id.product() == Some(SubKind::Closure.into()));
        let is_its = |closure: &&Order| {
            from.kind() == AccountKind::Repayment
                && (from.tenant, from.currency) == (closure.tenant, closure.currency)
        };
        let Some(closure) = id.and_then(|id| self.orders.get(&id)).filter(is_its) else {
            return false;
        };
        let Some(balance) = closure.balance.checked_add(amount.minor()) else { return false };
        self.orders.put(Order { balance, ..closure.clone() });
        true
    }
}
