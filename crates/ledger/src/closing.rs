//! What the ledger does for the product that closes wallets.
//!
//! The *closing freeze* stops a wallet's payments while it waits for a forced close. Unlike other
//! freezes, it lets the wallet pay its debts.

use crate::account::{Account, AccountKind, Authority, Freezes};
use crate::blockers::Blockers;
use crate::id::{AccountId, OrderId};
use crate::ledger::Ledger;
use crate::movement::Payout;
use crate::order::Order;
use crate::order_kind::SubKind;
use crate::product::Present;

/// A change to a wallet that is being closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closing {
    /// Places the closing freeze.
    Freeze,
    /// Lifts it.
    Unfreeze,
    /// Closes the wallet, if the step has emptied it.
    Close,
}

impl Present<'_> {
    /// What keeps an account open. Dormant orders count only if [`crate::Product::closes`] has named the account.
    #[must_use]
    pub fn blockers(self, account: &Account) -> Blockers {
        self.ledger.blockers(account)
    }
}

impl Freezes {
    /// The freezes that stop an order from taking money. Only a court stops the sweep of a forced close.
    pub(crate) fn against(self, order: &Order) -> Self {
        if order.id.product() == Some(SubKind::Closure.into()) {
            Self::default().with(Authority::Judicial, self.of(Authority::Judicial))
        } else if matches!(order.kind(), AccountKind::CreditLine | AccountKind::ServiceOrder) {
            self.with_closing(false)
        } else {
            self
        }
    }
}

impl Ledger {
    pub(crate) fn change_closing(&mut self, order: &Order, id: AccountId, change: Closing) {
        let Some(account) = self.owned(&id, order.tenant).ok().filter(|it| !it.closed) else {
            return;
        };
        let freezes = account.freezes.with_closing(change == Closing::Freeze);
        let closed = change == Closing::Close && account.posted == 0;
        self.write_account(Account { freezes, closed, ..account.changed() }, None);
        if closed {
            self.list_account(&id);
        }
    }

    /// Gives a withdrawal that a bank declined back to the closure that made it, if one did.
    /// The journal has credited their control account already.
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
