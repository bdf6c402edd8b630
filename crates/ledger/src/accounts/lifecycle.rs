//! Opening, freezing and closing accounts.

use strum::IntoEnumIterator as _;

use crate::accounts::account::Account;
use crate::accounts::buckets::Buckets;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::blockers::{Blocker, Blockers};
use crate::model::freeze::{Authority, FreezeScope, Placer};
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::model::posting::JournalKind;
use crate::plant::Plant;
use crate::protocol::batch::Request;
use crate::protocol::rejection::Rejection;

impl Ledger {
    /// Opens an account. An opening balance is debited to the shard's opening account.
    pub(crate) fn open(
        &mut self,
        position: u16,
        mut account: Account,
        opening: Option<Amount>,
        protected: Option<bool>,
    ) -> Result<(), Rejection> {
        let Account { id, tenant, currency, kind, .. } = account;
        let is_reserved = AccountKind::reserves(id) || OrderId::of_payee(id).is_some();
        if kind.is_system() || is_reserved || !self.is_here(&id) {
            return Err(Rejection::InvalidCommand);
        }
        if self.accounts.contains(&id) {
            return Err(Rejection::AccountExists);
        }
        if account.is_wallet() {
            account.protected =
                protected.unwrap_or_else(|| self.directory.protects_by_default(tenant));
        } else {
            self.admit_account(&account, opening, protected)?;
        }
        let Some(amount) = opening else {
            self.write_account(account, None);
            self.list_account(&id);
            return Ok(());
        };
        let debit =
            self.system_account(AccountKind::Opening, currency).moved(Side::Debit, amount)?;
        let credit = account.after_credit(amount)?;

        let legs = [PostedLeg::new(debit, credit, amount)];
        self.write(position, &Journal::new(JournalKind::Opening, &legs));
        self.list_account(&id);
        Ok(())
    }

    /// From level 3 on, a closed account can be frozen too: the ledger may hold money for it, now or later.
    fn freezable(&self, tenant: TenantId, id: AccountId) -> Result<Account, Rejection> {
        let account = self.owned(&id, tenant)?;
        if !self.has(Feature::ClosedAccountFreezes) {
            account.check_open()?;
        }
        Ok(account)
    }

    /// A session can only widen a freeze, because a customer freezes a wallet when the phone is lost.
    /// It is recorded only when it does, so it adds at most two records to the audit log for each unfreeze.
    pub(crate) fn freeze_account(
        &mut self,
        request: &Request,
        id: AccountId,
        authority: Authority,
        scope: FreezeScope,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let account = self.freezable(request.tenant, id)?;
        let before = account.freezes.of(authority);
        let is_recorded = self.credential_of(&request.command).is_some() && before != Some(scope);
        if is_recorded && before == Some(FreezeScope::All) {
            return Err(Rejection::AccountFrozen);
        }
        let after = self.frozen(request, &account, authority, Some(scope), fetched)?;

        if is_recorded {
            self.audit_freeze(request, id, authority, scope);
        }
        self.write_freezes(&account, after);
        Ok(())
    }

    pub(crate) fn unfreeze_account(
        &mut self,
        request: &Request,
        id: AccountId,
        authority: Authority,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let account = self.freezable(request.tenant, id)?;
        account.freezes.of(authority).ok_or(Rejection::NotFrozen)?;
        if authority == Authority::Risk && account.freezes.has_operator_risk() {
            return Err(Rejection::AccountFrozen);
        }
        let after = self.frozen(request, &account, authority, None, fetched)?;

        self.write_freezes(&account, after);
        Ok(())
    }

    /// Sets or lifts a risk freeze as the operator. Level 1 does not record who placed it.
    pub(crate) fn operator_freeze(
        &mut self,
        request: &Request,
        id: AccountId,
        scope: Option<FreezeScope>,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let account = self.freezable(request.tenant, id)?;
        scope
            .or(account.freezes.with_closing(false).of(Authority::Risk))
            .ok_or(Rejection::NotFrozen)?;
        let after = self.ordered_freeze(request, &account, Placer::Operator, scope, fetched)?;

        self.write_freezes(&account, after);
        Ok(())
    }

    /// The owner has one freeze, and every other authority has [orders](crate::FreezeOrder).
    fn frozen(
        &mut self,
        request: &Request,
        account: &Account,
        authority: Authority,
        scope: Option<FreezeScope>,
        fetched: &Fetched,
    ) -> Result<Account, Rejection> {
        match Placer::of(authority) {
            Some(placer) => self.ordered_freeze(request, account, placer, scope, fetched),
            None => Ok(account.after_freeze(authority, scope)),
        }
    }

    fn write_freezes(&mut self, before: &Account, after: Account) {
        self.write_account(after, None);
        let stops_autopay =
            |it: &Account| it.freezes.against_collection(&self.directory).stops_debit();
        if self.has(Feature::ReliableAutopay) && stops_autopay(before) != stops_autopay(&after) {
            self.tell_lines(&after);
        }
    }

    pub(crate) fn close(&mut self, tenant: TenantId, id: AccountId) -> Result<(), Rejection> {
        let account = self.owned(&id, tenant)?;
        account.check_open()?;
        let blockers = self.blockers(&account);
        if !blockers.is_empty() {
            return Err(Rejection::AccountInUse { blockers });
        }
        self.approve_close(&account)?;

        self.write_account(account.after_close(), None);
        self.finish_close(&account);
        Ok(())
    }

    /// What prevents an account from closing. Of the orders on other shards, this shard knows only
    /// those that the account has paid. An order that is due still counts until its timer has run.
    pub(crate) fn blockers(&self, account: &Account) -> Blockers {
        let awaits = |kind| self.orders.await_account(account, kind);
        let found = Blocker::iter().filter(|blocker| match blocker {
            Blocker::Balance => account.posted != 0,
            Blocker::Holds => account.held != 0 || account.holds != 0,
            Blocker::Payments => {
                self.channels.has_pending(&account.id)
                    || (self.transactions.involves(&account.id)
                        && !Plant::CloseWhilePrepared.is_on())
            }
            Blocker::Charges => awaits(AccountKind::Charge),
            Blocker::Repayments => awaits(AccountKind::Repayment),
            Blocker::Offers => awaits(AccountKind::Offer),
            Blocker::Unclaimed => awaits(AccountKind::Unclaimed),
            Blocker::Buckets => account.id.buckets() != Buckets::ONE,
            Blocker::Sent => self.sent.has_any(&account.id),
            Blocker::Debt => awaits(AccountKind::CreditLine),
            Blocker::ServiceOrders => awaits(AccountKind::ServiceOrder),
            Blocker::CourtOrder | Blocker::Payout => false,
        });
        found.collect()
    }

    /// Records that an account has paid an order on any shard, if the product tracks its payers.
    #[cold]
    pub(crate) fn keep_payer(&mut self, payer: AccountId, order: OrderId) {
        if self.products.of(order).is_some_and(|product| product.keeps_payer()) {
            self.sent.paid(payer, order);
        }
    }

    /// The shard's system account of a kind, or a new empty one if it does not exist yet.
    pub(crate) fn system_account(&self, kind: AccountKind, currency: Currency) -> Account {
        let slot = self.books.shards.first_slot(self.books.shard);
        let id = kind.system_id(currency, slot);
        let begun = || Account::new(id, TenantId(0), currency, kind, self.now);
        self.accounts
            .get_near(self.system_rows.get(kind), &id)
            .map_or_else(begun, |stored| stored.account)
    }
}
