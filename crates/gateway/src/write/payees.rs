//! Refuses a hold or a claim whose payee could never be paid.
//!
//! Both are answered before the payee's shard has seen any money, so the gateway reads that account first, unless it has lately found
//! it open. It can still be closed meanwhile. The hold's post is then returned, and the share becomes unclaimed funds.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::{join, join_all};
use futures::{StreamExt, stream};
use ledger::{
    Account, AccountId, Command, Currency, Feature, OrderId, Rejection, ScopedKey, TenantId, Time,
};
use products::envelope::{self, OPEN_MS};
use runtime::Instant;
use tonic::Status;
use wire::convert::Intent;

use super::error::{Halt, WriteError};
use super::other_scope::{payer, scopes};
use super::pipeline::Writer;
use super::router::Router;
use crate::known_currencies::KnownCurrencies;
use crate::reads::ReadOptions;

/// Reads of one batch that are made at once. They share a call to each node.
const AT_ONCE: usize = 256;

/// How long a batch waits for its payees' shards. Its other requests wait too.
const WAIT: Duration = Duration::from_secs(1);

/// What a gateway's workers remember, so that a rush of claims needs few reads. It has only each tenant's own accounts.
#[derive(Debug)]
pub(crate) struct KnownPayees {
    pub(crate) accounts: KnownCurrencies,
    pub(crate) envelopes: KnownCurrencies,
    /// The payers that have no owner, or are linked to theirs.
    pub(crate) spenders: KnownCurrencies,
}

impl Default for KnownPayees {
    fn default() -> Self {
        let [accounts, envelopes, spenders] = [1 << 21, 1 << 20, 1 << 18].map(KnownCurrencies::new);
        Self { accounts, envelopes, spenders }
    }
}

/// What a request promises to pay later.
#[derive(Clone, Copy, Debug)]
pub(super) enum Promise {
    Hold { payee: AccountId, currency: Currency },
    Share { payee: AccountId, envelope: OrderId },
}

/// `None` if the ledger shall decide.
type Verdict = Result<Option<Rejection>, Status>;

/// Leaves most of a call's time to its write.
fn end_of_reads(deadline: Instant) -> Instant {
    let now = Instant::now();
    let wait = deadline.saturating_duration_since(now).checked_div(2).unwrap_or_default().min(WAIT);
    now.checked_add(wait).unwrap_or(now)
}

impl Router {
    /// Whether a claim may be sent without a read.
    #[inline]
    pub(crate) fn knows_claim(&self, tenant: TenantId, id: OrderId, payee: AccountId) -> bool {
        if self.ended.has(tenant, id) {
            return true;
        }
        let (KnownPayees { accounts, envelopes, .. }, now) = (&*self.payees, Instant::now());
        let due = envelopes.get(tenant, id.to_u128(), now);
        due.is_some() && due == accounts.get(tenant, payee.to_u128(), now)
    }
}

impl Writer {
    /// `None` if the request needs no check.
    #[inline]
    pub(super) fn promise(&self, Intent { request, .. }: &Intent) -> Option<Promise> {
        let (router, tenant) = (&self.router, request.tenant);
        match request.command.bare() {
            &Command::Hold { debit, credit, currency, .. } => {
                let shard = |account: AccountId| router.shards().shard(account.slot());
                let known = || router.payees.accounts.get(tenant, credit.to_u128(), Instant::now());
                let is_unknown = shard(debit) != shard(credit)
                    && envelope::can_receive(credit)
                    && known() != Some(currency.number());
                is_unknown.then_some(Promise::Hold { payee: credit, currency })
            }
            Command::Act { action, .. } => {
                let id = crate::priority::claimed(&request.command)?;
                let payee = envelope::receiver(action).filter(|it| envelope::can_receive(*it))?;
                let is_unknown = !router.knows_claim(tenant, id, payee);
                is_unknown.then_some(Promise::Share { payee, envelope: id })
            }
            _ => None,
        }
    }

    /// Replaces each request whose payee is missing, closed or in another currency. A frozen one may be paid later.
    pub(super) async fn check_payees(
        &self,
        requests: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        let reads_end = end_of_reads(deadline);
        self.learn_about_claims(requests, reads_end).await;
        let opens = |it: &Intent| {
            let Command::Open { account, .. } = it.request.command.bare() else { return None };
            Some(*account)
        };
        let opened: BTreeSet<_> = requests.iter().flatten().filter_map(opens).collect();
        let mut checks = Vec::new();
        for request in requests {
            let Some(promise) = request.as_ref().ok().and_then(|it| self.promise(it)) else {
                continue;
            };
            let (Promise::Hold { payee, .. } | Promise::Share { payee, .. }) = promise;
            if !opened.contains(&payee) {
                checks.push(self.check_payee(request, promise, reads_end, deadline));
            }
        }
        stream::iter(checks).buffer_unordered(AT_ONCE).collect::<()>().await;
    }

    /// Fails if a new request, under one of its `keys`, names a closed account. No money depends on this, so an account that
    /// cannot be read passes.
    async fn refuse_closed(
        &self,
        keys: &[ScopedKey],
        accounts: &[AccountId],
        deadline: Instant,
    ) -> Result<(), WriteError> {
        let Some(&ScopedKey { tenant, .. }) = keys.first() else { return Ok(()) };
        let (now, reads_end, mut reads) = (Instant::now(), end_of_reads(deadline), Vec::new());
        for id in accounts {
            if self.router.payees.accounts.get(tenant, id.to_u128(), now).is_none() {
                reads.push(self.find_payee(tenant, *id, reads_end));
            }
        }
        let found = join_all(reads).await;
        let is_closed = |payee: &Payee| {
            let currency = payee.account.map_or(Currency::CNY, |it| it.currency);
            self.refusal(tenant, Time(u64::MAX), payee, currency) == Some(Rejection::AccountClosed)
        };
        if !found.iter().flatten().any(is_closed) {
            return Ok(());
        }
        for key in keys {
            if self.reads.is_known(key, deadline).await? {
                return Ok(());
            }
        }
        Err(Rejection::AccountClosed.into())
    }

    /// Like `refuse_closed`, for the named receivers of the envelope that `pay` pays.
    pub(crate) async fn refuse_closed_receivers(
        &self,
        pay: &Intent,
        receivers: &[AccountId],
        deadline: Instant,
    ) -> Result<(), WriteError> {
        self.refuse_closed(&scopes(&pay.request, payer(pay)), receivers, deadline).await
    }

    /// Reads each unknown receiver and envelope once. That leaves only the claims that look wrong, or pay another tenant.
    async fn learn_about_claims(&self, requests: &[Result<Intent, Halt>], deadline: Instant) {
        let (known, now) = (&self.router.payees, Instant::now());
        let (mut seen, mut accounts, mut envelopes) = (BTreeSet::new(), Vec::new(), Vec::new());
        for intent in requests.iter().flatten() {
            let Some(Promise::Share { payee, envelope }) = self.promise(intent) else { continue };
            let tenant = intent.request.tenant;
            let mut is_new = |kind: &KnownCurrencies, id: u128| {
                kind.get(tenant, id, now).is_none() && seen.insert((tenant, id))
            };
            if is_new(&known.accounts, payee.to_u128()) {
                accounts.push(self.learn_account(tenant, payee, deadline));
            }
            if is_new(&known.envelopes, envelope.to_u128()) {
                envelopes.push(self.learn_envelope(tenant, envelope, deadline));
            }
        }
        let accounts = stream::iter(accounts).buffer_unordered(AT_ONCE).collect::<()>();
        join(accounts, stream::iter(envelopes).buffer_unordered(AT_ONCE).collect::<()>()).await;
    }

    async fn learn_account(&self, tenant: TenantId, id: AccountId, deadline: Instant) {
        let _noted = self.find_payee(tenant, id, deadline).await;
    }

    async fn learn_envelope(&self, tenant: TenantId, id: OrderId, deadline: Instant) {
        let options = ReadOptions { stale_ok: true, deadline };
        if let Ok(Some(order)) = self.reads.own_order(tenant, id, options).await {
            self.router.payees.envelopes.note(tenant, id.to_u128(), order.currency, Instant::now());
        }
    }

    async fn check_payee(
        &self,
        request: &mut Result<Intent, Halt>,
        promise: Promise,
        reads_end: Instant,
        deadline: Instant,
    ) {
        let Ok(intent) = request else { return };
        let key = intent.request.scoped_key();
        let verdict = match promise {
            Promise::Hold { payee, currency } => {
                self.judge_hold(key.tenant, payee, currency, reads_end).await
            }
            Promise::Share { payee, envelope } => {
                self.judge_share(key.tenant, payee, envelope, reads_end).await
            }
        };
        let halt = match verdict {
            Ok(None) => return,
            Ok(Some(why)) => Halt::Rejected(why),
            Err(status) => Halt::unread(&status),
        };
        // A retry gets the outcome of its key.
        match self.reads.is_known(&key, deadline).await {
            Ok(true) => {}
            Ok(false) => *request = Err(halt),
            Err(status) => *request = Err(Halt::unread(&status)),
        }
    }

    async fn judge_hold(
        &self,
        tenant: TenantId,
        payee: AccountId,
        currency: Currency,
        deadline: Instant,
    ) -> Verdict {
        let account = self.find_payee(tenant, payee, deadline).await?;
        Ok(self.refusal(tenant, Time(u64::MAX), &account, currency))
    }

    async fn judge_share(
        &self,
        tenant: TenantId,
        payee: AccountId,
        id: OrderId,
        deadline: Instant,
    ) -> Verdict {
        let order = self.reads.own_order(tenant, id, ReadOptions::fresh(deadline));
        let (order, account) = join(order, self.find_payee(tenant, payee, deadline)).await;
        let Some(order) = order? else { return Ok(None) };
        self.router.payees.envelopes.note(tenant, id.to_u128(), order.currency, Instant::now());
        if order.ended_at.is_some() {
            return Ok(None);
        }
        // No later than its payment, when the tenant's permissions count.
        let agreed_at = envelope::Body::of(&order).envelope.expires_at().minus_ms(OPEN_MS);
        Ok(self.refusal(tenant, agreed_at, &account?, order.currency))
    }

    async fn find_payee(
        &self,
        tenant: TenantId,
        id: AccountId,
        deadline: Instant,
    ) -> Result<Payee, Status> {
        let sees_all = self.reads.knows(Feature::CheckedPayees);
        let account = self.reads.payee_account(tenant, id, sees_all, deadline).await?;
        if let Some(open) = account.filter(|it| it.tenant == tenant && !it.closed) {
            self.router.payees.accounts.note(tenant, id.to_u128(), open.currency, Instant::now());
        }
        Ok(Payee { account, sees_all })
    }

    fn refusal(
        &self,
        tenant: TenantId,
        agreed_at: Time,
        Payee { account, sees_all }: &Payee,
        currency: Currency,
    ) -> Option<Rejection> {
        let directory = self.reads.directory_copy();
        // A tenant learns nothing about an account that it may not pay.
        match account.filter(|it| directory.may_pay(tenant, agreed_at, it)) {
            None => sees_all.then_some(Rejection::AccountNotFound),
            Some(it) if it.closed => Some(Rejection::AccountClosed),
            Some(it) => (it.currency != currency).then_some(Rejection::CurrencyMismatch),
        }
    }
}

/// What a read of a payee has found.
struct Payee {
    account: Option<Account>,
    /// Whether it would have found another tenant's account too.
    sees_all: bool,
}
