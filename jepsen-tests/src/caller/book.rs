//! Maps the history's short names to the cluster's ids.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context;
use client::{
    AccountId, Authority, CardId, ChargeId, Currency, Device, EnvelopeId, FreezeScope, HoldId,
    OfferId, RepaymentId, Request, TenantId, TransferId,
};

use super::money;
use crate::history::{Call, PAYROLL};

/// The ids and idempotency keys behind the short names.
#[derive(Default)]
pub(crate) struct Book {
    pub(super) accounts: BTreeMap<String, AccountId>,
    pub(super) names: BTreeMap<AccountId, String>,
    pub(super) holds: BTreeMap<String, HoldId>,
    pub(super) hold_names: BTreeMap<HoldId, String>,
    pub(super) envelopes: BTreeMap<String, EnvelopeId>,
    pub(super) charges: BTreeMap<String, ChargeId>,
    pub(super) repayments: BTreeMap<String, RepaymentId>,
    pub(super) offers: BTreeMap<String, OfferId>,
    pub(super) transactions: BTreeMap<String, TransferId>,
    pub(super) currencies: BTreeMap<String, Currency>,
    /// Each customer's debit card and credit card.
    pub(super) cards: BTreeMap<String, (CardId, CardId)>,
    /// Each payment code's text by name, and all texts issued so far.
    pub(super) codes: BTreeMap<String, String>,
    pub(super) code_texts: BTreeSet<String>,
    pub(super) keys: BTreeMap<String, String>,
    pub(crate) shards: BTreeMap<String, u16>,
    /// Each signer's device key: its name, and the device that has it.
    pub(super) devices: BTreeMap<String, (String, Device)>,
    /// The stored cursor of each part of the feed.
    pub(super) cursors: Vec<String>,
    /// The run's own tenant, in a cluster that others use too.
    pub(crate) tenant: Option<TenantId>,
    /// The sum of the run's opening balances.
    pub(super) opened: i64,
    /// How far a test clock was advanced.
    pub(crate) ahead_ms: u64,
}

impl Book {
    pub(crate) fn name_account(&mut self, name: &str, id: AccountId) {
        self.accounts.insert(name.to_owned(), id);
        self.names.insert(id, name.to_owned());
    }

    /// The accounts of a shard, as far as a `read-all` has revealed them.
    pub(crate) fn accounts_of(&self, shard: u16) -> Vec<String> {
        let of = self.shards.iter().filter(|(_, at)| **at == shard);
        of.map(|(name, _)| name.clone()).collect()
    }

    /// How many shards have accounts.
    pub(crate) fn shards(&self) -> usize {
        self.shards.values().collect::<BTreeSet<_>>().len()
    }

    /// The call that reads the object that `call` created. `None` if it creates nothing, or the id
    /// is not known yet.
    pub(crate) fn reader_of(&self, call: &Call) -> Option<Call> {
        let id = call.id()?.to_owned();
        if self.holds.contains_key(&id) {
            Some(Call::ReadHold { hold: id })
        } else if self.envelopes.contains_key(&id) {
            Some(Call::ReadEnvelope { env: id })
        } else if self.charges.contains_key(&id) {
            Some(Call::ReadCharge { charge: id })
        } else if self.repayments.contains_key(&id) {
            Some(Call::ReadRepayment { repayment: id })
        } else if self.offers.contains_key(&id) {
            Some(Call::ReadOffer { offer: id })
        } else {
            None
        }
    }

    pub(super) fn envelope(&self, name: &str) -> anyhow::Result<EnvelopeId> {
        self.envelopes.get(name).copied().with_context(|| format!("no envelope {name}"))
    }

    pub(super) fn account(&self, name: &str) -> anyhow::Result<AccountId> {
        self.accounts.get(name).copied().with_context(|| format!("no account {name}"))
    }

    pub(super) fn hold(&self, name: &str) -> anyhow::Result<HoldId> {
        self.holds.get(name).copied().with_context(|| format!("no hold {name}"))
    }

    pub(super) fn name(&self, id: AccountId) -> String {
        self.names.get(&id).cloned().unwrap_or_else(|| id.to_string())
    }

    /// The idempotency key of a short name. It never changes.
    pub(super) fn key(&mut self, id: &str) -> String {
        if id.starts_with(PAYROLL) {
            return id.to_owned();
        }
        let fresh = || uuid::Uuid::now_v7().to_string();
        self.keys.entry(id.to_owned()).or_insert_with(fresh).clone()
    }

    pub(super) fn request(&mut self, call: &Call) -> anyhow::Result<Option<Request>> {
        let request = match call {
            Call::Transfer { from, to, amount, .. } => {
                Request::transfer(self.account(from)?, self.account(to)?, money(*amount)?)
            }
            Call::Hold { from, to, amount, ttl_ms, .. } => Request::place_hold(
                self.account(from)?,
                self.account(to)?,
                money(*amount)?,
                Duration::from_millis(*ttl_ms),
            ),
            Call::Post { hold, amount, release, .. } => {
                Request::post_hold(self.hold(hold)?, Some(money(*amount)?.amount), *release)
            }
            Call::Void { hold, .. } => Request::void_hold(self.hold(hold)?),
            Call::Freeze { account, .. } => {
                Request::freeze_account(self.account(account)?, FreezeScope::All, Authority::Risk)
                    .with_freeze_reference("jepsen")
            }
            Call::Unfreeze { account, .. } => {
                Request::unfreeze_account(self.account(account)?, Authority::Risk)
            }
            Call::CloseAccount { account, .. } => Request::close_account(self.account(account)?),
            Call::Grab { env, user, .. } => {
                Request::claim_envelope(self.envelope(env)?, self.account(user)?)
            }
            Call::Accept { offer, user, .. } => {
                Request::accept_offer(self.offer(offer)?, self.account(user)?)
            }
            Call::ReturnOffer { offer, .. } => Request::return_offer(self.offer(offer)?),
            _ => return Ok(None),
        };
        let key = call.id().map(|id| self.key(id)).context("the write has no key")?;
        Ok(Some(request.with_key(key)))
    }
}
