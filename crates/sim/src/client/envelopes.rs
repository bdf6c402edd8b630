//! Unusual envelopes: those that expire, are paid by card, or have a receiver that cannot be
//! credited.

use std::time::Duration;

use futures::future::join_all;
use ledger::{
    AccountId, AccountKind, Amount, Authority, Command, Currency, FreezeScope, OrderId, Rejection,
    TenantId, unclaimed,
};
use products::customer::{Action, Payment, Way};
use products::envelope::{Split, Terms};
use runtime::simulated;
use wire::convert::customer_of;

use super::Client;
use crate::accounts::{self, OPENING, UNCLAIMED};
use crate::work::Work;

/// The minimum and maximum lifetime of a short-lived envelope, in milliseconds.
const BRIEF_MS: (u64, u64) = (200, 2_500);

/// How often the operator looks for unclaimed money.
const LOOK_EVERY: Duration = Duration::from_millis(200);

impl Client {
    /// Sends a short-lived envelope. Some claims come early, and some right at its expiry.
    /// A viewer watches it meanwhile.
    pub(super) async fn brief_envelope(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (order, terms) = self.lucky_envelope();
        let ttl_ms = self.session.rng.between(BRIEF_MS.0, BRIEF_MS.1);
        let encoded = terms.encode_lasting(ttl_ms);
        if !self.make_and_pay(order, encoded, terms.sender, terms.total).await {
            return;
        }
        let claims = (0..terms.shares).map(|_| {
            let (receiver, mut session) = (self.account(), self.session.clone());
            let claim = self.claim_for(order, receiver);
            let earliest =
                if self.session.rng.happens(500) { 0 } else { ttl_ms.saturating_sub(50) };
            let pause = self.session.rng.time(earliest, ttl_ms);
            async move {
                simulated::sleep(pause).await;
                (receiver, session.ask(claim).await)
            }
        });
        let claims: Vec<_> = claims.collect();
        let expiry = simulated::sleep(Duration::from_millis(ttl_ms));
        let (claims, (), views) =
            futures::join!(join_all(claims), expiry, Box::pin(self.watch(order, ttl_ms)));
        self.check_views(order, &views, &claims);
    }

    /// Pays an envelope by card, and leaves the result to the final checks. The money passes
    /// through a spare account, so that no other client can spend it.
    pub(super) async fn envelope_by_card(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let slot = self.account().slot();
        let Some((sender, _)) = self.open_spare(slot, 1).await else { return };
        let (order, terms) = self.lucky_envelope();
        let terms = Terms { sender, ..terms };
        if !self.make(order, terms.encode()).await {
            return;
        }
        let from = Some(self.bind_debit_card(terms.sender).await);
        let (payee, amount, currency) = (order.payee(), terms.total, Currency::CNY);
        let (way, is_confirmed, until) = (Way::Online, false, None);
        let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
        let (order, action) =
            (customer_of(TenantId(0), terms.sender), Action::Pay(payment).encode());
        let pay = self.request(Command::Act { order, action });
        let Ok(posted) = self.session.ask(pay).await else { return };
        let made = posted.made(AccountKind::Repayment, order.slot());
        self.session.cluster.plan.outside.bank.announce(made);
    }

    fn lucky_envelope(&mut self) -> (OrderId, Terms) {
        let (sender, slot) = (self.account(), self.account().slot());
        let shares = self.session.rng.between(2, 6);
        let minor = self.session.rng.between(shares, OPENING / 20);
        let total = Amount::from_minor(minor).expect("at least one for each");
        let shares = u16::try_from(shares).expect("a few");
        (
            self.order(AccountKind::Envelope, slot),
            Terms { sender, total, shares, split: Split::Lucky },
        )
    }

    /// Sends a share to a frozen or closed account. Several operators then release it at once, each
    /// to a different account.
    pub(super) async fn unclaimed_share(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = accounts::spare(self.fresh_number(), self.account().slot());
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        self.ask(Command::Open { account, currency, kind, opening: None }).await;
        let is_closed = self.session.rng.happens(600);
        let freeze =
            Command::Freeze { account, scope: FreezeScope::All, authority: Authority::Judicial };
        self.ask(if is_closed { Command::Close { account } } else { freeze }).await;

        let (sender, slot) = (self.account(), self.account().slot());
        let total = Amount::from_minor(UNCLAIMED).expect("the amount is positive");
        let terms = Terms { sender, total, shares: 1, split: Split::Even }.encode();
        let envelope = self.order(AccountKind::Envelope, slot);
        if !self.make_and_pay(envelope, terms, sender, total).await {
            return;
        }
        let claim = self.claim_for(envelope, account);
        let _remembered = self.session.ask(claim).await;

        let order = self.find_unclaimed(account).await;
        let releases = (0..3).map(|_| {
            let action = unclaimed::Action::Release(self.account()).encode();
            self.request(Command::Act { order, action })
        });
        let releases = releases.collect();
        let told = self.all_at_once(releases).await;
        let fits = if is_closed {
            told.iter().flatten().count() == 1
        } else {
            told.iter().all(|told| *told == Err(Rejection::UnclaimedStillOwed))
        };
        self.expect(fits, || format!("I12: {order} (closed: {is_closed}) was released: {told:?}"));
        self.oracle().ended(Work::Unclaimed, if is_closed { "released" } else { "owed" });
    }

    /// Polls the leaders until one lists the account's unclaimed funds. If none ever does, the run
    /// times out.
    async fn find_unclaimed(&self, account: AccountId) -> OrderId {
        let cluster = &self.session.cluster;
        loop {
            let mut leaders =
                cluster.plan.shards.groups().filter_map(|shard| cluster.leader(shard));
            let found = leaders.find_map(|(_, replica)| {
                replica.with_ledger(|ledger| {
                    let mut all = ledger.unclaimed(OrderId::from_u128(0));
                    all.find(|order| unclaimed::receiver(order) == Some(account))
                        .map(|order| order.id)
                })
            });
            drop(leaders);
            if let Some(order) = found {
                return order;
            }
            simulated::sleep(LOOK_EVERY).await;
        }
    }
}
