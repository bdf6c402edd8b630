//! Refuses a hold or a claim whose payee could never be paid.
//!
//! Both are answered before the payee's shard has seen any money, so the gateway reads that account first. It can still be closed a
//! moment later. The hold's post is then returned, and the share becomes unclaimed funds.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join;
use futures::{StreamExt, stream};
use ledger::{Account, AccountId, Command, Currency, Feature, OrderId, Rejection, TenantId, Time};
use products::envelope::{self, OPEN_MS};
use runtime::Instant;
use tonic::Status;
use wire::convert::Intent;

use super::error::Halt;
use super::pipeline::Writer;
use crate::reads::ReadOptions;

/// Requests of one batch that are checked at once. Their reads share a call to each node.
const AT_ONCE: usize = 256;

/// How long a hold waits for its payee's shard. It moves no money, and its post is checked, so it goes ahead after that.
const HOLD_WAIT: Duration = Duration::from_secs(1);

/// What a request promises to pay later.
#[derive(Clone, Copy, Debug)]
pub(super) enum Promise {
    Hold { payee: AccountId, currency: Currency },
    Share { payee: AccountId, envelope: OrderId },
}

/// `None` if the ledger shall decide.
type Verdict = Result<Option<Rejection>, Status>;

impl Writer {
    #[inline]
    pub(super) fn promise(&self, intent: &Intent) -> Option<Promise> {
        let (command, shards) = (intent.request.command.bare(), self.router.shards());
        if let Command::Hold { debit, credit, currency, .. } = *command {
            let is_far = shards.shard(debit.slot()) != shards.shard(credit.slot());
            let is_account = envelope::can_receive(credit);
            return (is_far && is_account).then_some(Promise::Hold { payee: credit, currency });
        }
        let Command::Act { order, action } = command else { return None };
        if !intent.checks_receiver || self.router.ended.has(intent.request.tenant, *order) {
            return None;
        }
        let payee = envelope::receiver(action).filter(|it| envelope::can_receive(*it))?;
        Some(Promise::Share { payee, envelope: *order })
    }

    /// Replaces each request whose payee is missing, closed or in another currency. A frozen one may be paid later.
    pub(super) async fn check_payees(
        &self,
        requests: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        let opens = |it: &Intent| {
            let Command::Open { account, .. } = it.request.command.bare() else { return None };
            Some(*account)
        };
        let opened: BTreeSet<_> = requests.iter().flatten().filter_map(opens).collect();
        let now = Instant::now();
        let wait = (deadline.saturating_duration_since(now) / 2).min(HOLD_WAIT);
        let hold_deadline = now.checked_add(wait).unwrap_or(now);
        let mut checks = Vec::new();
        for request in requests {
            let Some(promise) = request.as_ref().ok().and_then(|it| self.promise(it)) else {
                continue;
            };
            let (Promise::Hold { payee, .. } | Promise::Share { payee, .. }) = promise;
            if !opened.contains(&payee) {
                checks.push(self.check_payee(request, promise, hold_deadline, deadline));
            }
        }
        stream::iter(checks).buffer_unordered(AT_ONCE).collect::<()>().await;
    }

    async fn check_payee(
        &self,
        request: &mut Result<Intent, Halt>,
        promise: Promise,
        hold_deadline: Instant,
        deadline: Instant,
    ) {
        let Ok(intent) = request else { return };
        let key = intent.request.scoped_key();
        let verdict = match promise {
            Promise::Hold { payee, currency } => Ok(self
                .judge_hold(key.tenant, payee, currency, hold_deadline)
                .await
                .unwrap_or(None)),
            Promise::Share { payee, envelope } => {
                self.judge_share(key.tenant, payee, envelope, deadline).await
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
        let Some(order) = order?.filter(|it| it.ended_at.is_none()) else { return Ok(None) };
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
        let sees_all = self.reads.has(Feature::CheckedPayees, &[], deadline).await?;
        let account = self.reads.payee_account(tenant, id, sees_all, deadline).await?;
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
