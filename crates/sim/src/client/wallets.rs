//! Protected wallets: payments by two paths race for their authorizations and for a daily limit.

use ledger::{AccountId, Amount, Command, Currency, Leg, Rejection, TenantId};
use products::customer::wallet::{AUTHORIZED_MS_MAX, Payee, Verification, WalletAction};
use products::customer::{self, Action, Proof};
use wire::convert::customer_of;

use super::Client;
use super::identities::pay;
use crate::accounts;
use crate::work::Work;

pub(super) const PASSWORD: Proof = Proof([0xfd; 32]);

/// Each payment, in minor units.
const PAID: u64 = 10;

/// The most payments that are authorized, or within the limit. Twice as many race, and the balance covers all.
const ALLOWED_MAX: u64 = 3;

impl Client {
    pub(super) async fn password_and_wallet(&mut self) {
        self.password().await;
        self.wallet().await;
        self.signatures().await;
    }

    async fn wallet(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let slot = self.account().slot();
        let Some((account, payee)) = self.open_spare(slot, 2 * ALLOWED_MAX * PAID).await else {
            return;
        };
        let order = customer_of(TenantId(0), account);
        let [authorized, within] = [(); 2].map(|()| self.session.rng.between(1, ALLOWED_MAX));
        let amount = Amount::from_minor(PAID).expect("a valid amount");
        self.make(order, customer::Terms { account }.encode()).await;
        self.ask_customer(account, Action::Password { old: None, new: Some(PASSWORD) }).await;
        self.ask_customer(account, Action::Wallet(WalletAction::Protect)).await;
        self.ask_customer(account, Action::Limit(Some(within.saturating_mul(PAID)))).await;
        self.ask_customer(account, authorize(payee, amount, authorized)).await;

        let transfer = accounts::transfer(Leg { debit: account, credit: payee, amount });
        let paths = [transfer, Command::Act { order, action: pay(payee, PAID).encode() }];
        let racing = (0..ALLOWED_MAX).flat_map(|_| paths.clone());
        let racing = racing.map(|command| self.request(command)).collect();
        let outcomes = self.all_at_once(racing).await;
        let paid: u64 = outcomes.iter().map(|outcome| u64::from(outcome.is_ok())).sum();
        self.expect(paid == authorized.min(within), || {
            format!("wallet: {account:?} authorized {authorized}, with a limit of {within}: {outcomes:?}")
        });
        let is_used_up = outcomes.contains(&Err(Rejection::AuthorizationNeeded));
        self.oracle().ended(Work::Password, if is_used_up { "authorized" } else { "over-limit" });
    }
}

pub(super) fn authorize(payee: AccountId, amount: Amount, times: u64) -> Action {
    Action::Wallet(WalletAction::Authorize {
        nonce: 0,
        verification: Verification::Password(PASSWORD),
        payments: (0..times).map(|_| (Payee::of(payee), amount)).collect(),
        currency: Currency::CNY,
        ttl_ms: AUTHORIZED_MS_MAX,
    })
}
