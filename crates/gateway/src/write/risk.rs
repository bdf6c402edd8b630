//! The risk check: an external engine judges payments before they are sent.
//!
//! - A denied request is sent as [`ledger::Command::Deny`] under its own key, so the rejection is
//!   final. If the key already has an outcome, that is replayed.
//! - An allowed request carries the verdict into the log ([`ledger::Command::Allow`]), where it
//!   becomes an event of the order.
//! - A challenged or held request is not sent, unless its key already has an outcome to replay. The
//!   deferral is logged ([`ledger::Command::Defer`]) before the caller gets the error.

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "code that moves money must handle every new variant"
)]

mod debts;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use ledger::codec::get_hot;
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, Deferral, Deferred, Leg, OrderId, Request,
    Signature, TransactionLeg,
};
use products::credit::order as credit;
use products::{customer, merchant};
use runtime::Instant;
use serde::{Deserialize, Serialize};
use wire::Failure;
use wire::convert::{Intent, counter_name};

pub(crate) use self::debts::DebtPayment;
use super::call::Caller;
use super::error::Halt;
use super::router::Router;
use crate::meter::Meter;
use crate::reads::Reads;

/// Concurrent key look-ups, and the timeout of each. It is short because other requests wait behind
/// them.
const LOOK_UPS: usize = 64;
const LOOK_UP_MAX: Duration = Duration::from_millis(500);

/// The header that states how the payer's identity was verified.
pub const PROOF: &str = "paycore-proof";

/// The proof of a payment that the payer's device has signed. No caller can send it.
const SIGNED: &str = "device_key";

/// A client of a risk engine.
pub trait RiskEngine: Debug + Send + Sync {
    /// Returns a verdict for each payment, in order. A missing verdict counts as [`Verdict::Hold`].
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>>;
}

/// A risk engine's verdict on a payment, ordered from least to most strict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Allow,
    /// The engine did not answer in time, and the configured default is to allow. An engine cannot
    /// send this.
    #[serde(skip)]
    AllowByDefault,
    /// The payer must verify their identity first.
    Challenge,
    /// The payment needs a manual review.
    Hold,
    /// The payment is rejected permanently.
    Deny,
}

/// A payment as it is sent to the risk engine. A request has one for each paying account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Payment {
    pub tenant: u32,
    /// The idempotency key as 32 hexadecimal digits. It is the same in every retry.
    pub key: String,
    /// The kind of payment, such as `transfer`, `payment` (counted against the payer's limits),
    /// `hold`, `card`, `credit`, `autopay` (monthly, or a plan's total), `share` (of a charge) or
    /// `service` (consent to later debits).
    pub by: &'static str,
    /// `accounts/acc_…`, or the charge that is being shared.
    pub payer: String,
    /// Accounts, or orders such as `charges/chg_…`. Empty for money to or from a card.
    pub payees: Vec<String>,
    /// The amount in minor units. Absent if it is not known yet, as when a card's bill determines
    /// it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub units_minor: Option<u64>,
    /// Absent for a share, which is in the charge's currency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<&'static str>,
    /// How the payer's identity was verified, as the caller states it, or else `device_key` if the payer has signed.
    /// A caller's statement that resembles `device_key` is left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<Arc<str>>,
}

impl Payment {
    /// Whether it pays a merchant, or may be a repayment.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        matches!(self.by, "card" | "credit" | "service")
            || self.payees.iter().any(|payee| payee.starts_with("charges/"))
    }
}

/// One payer's part of a request.
pub(crate) struct Part {
    by: &'static str,
    /// An account, or a charge's payee id.
    payer: AccountId,
    pub(crate) payees: Vec<AccountId>,
    pub(crate) minor: Option<u64>,
    pub(crate) currency: Option<Currency>,
}

impl Part {
    fn of(
        by: &'static str,
        payer: AccountId,
        payee: AccountId,
        amount: Amount,
        currency: Currency,
    ) -> Self {
        Self {
            by,
            payer,
            payees: vec![payee],
            minor: Some(amount.minor()),
            currency: Some(currency),
        }
    }

    /// A customer's consent to a service order or a service. The amount is not known yet.
    fn of_service(payer: AccountId, payee: OrderId) -> Self {
        Self { by: "service", payer, payees: vec![payee.payee()], minor: None, currency: None }
    }

    /// Each account that a request of many legs debits, with its own legs.
    fn of_legs(legs: impl Iterator<Item = TransactionLeg>) -> Vec<Self> {
        let mut payers: BTreeMap<(AccountId, Currency), (Vec<AccountId>, u64)> = BTreeMap::new();
        for TransactionLeg { debit, credit, amount, currency } in legs {
            let (payees, minor) = payers.entry((debit, currency)).or_default();
            payees.push(credit);
            *minor = minor.saturating_add(amount.minor());
        }
        let part = |((payer, currency), (payees, minor))| Self {
            by: "transfer",
            payer,
            payees,
            minor: Some(minor),
            currency: Some(currency),
        };
        payers.into_iter().map(part).collect()
    }

    /// A purchase, a draw, or a repayment from a card, whose excess tops up the wallet.
    fn of_credit(action: &[u8], payer: AccountId) -> Option<Self> {
        let (action, currency) = credit::Action::read(action)?;
        let (by, payees, amount) = if let credit::Action::Pay(purchase) = action {
            ("credit", vec![purchase.payee], purchase.amount)
        } else if let credit::Action::Draw { amount, .. } = action {
            ("credit", Vec::new(), amount)
        } else if let credit::Action::Repay { amount, card: Some(_), .. } = action {
            ("card", Vec::new(), amount)
        } else {
            return None;
        };
        Some(Self { by, payer, payees, minor: Some(amount.minor()), currency })
    }

    /// The payment that an action on an order makes or schedules, if any.
    fn of_action(order: OrderId, action: &[u8], payer: Option<AccountId>) -> Option<Self> {
        if order.product() == Some(ledger::SubKind::Closure.into()) {
            let payout = get_hot::<products::closure::Action>(action).ok()?.payout()?;
            let (minor, currency) = (Some(payout.amount.minor()), Some(payout.currency));
            return Some(Self { by: "card", payer: payer?, payees: Vec::new(), minor, currency });
        }
        if credit::is_line(order) {
            return Self::of_credit(action, payer?);
        }
        if order.kind() == Some(AccountKind::Charge) {
            let Ok(merchant::Action::Share(shares)) = get_hot(action) else { return None };
            let minor =
                shares.iter().map(|(_, amount)| amount.minor()).fold(0, u64::saturating_add);
            let payees = shares.into_iter().map(|(receiver, _)| receiver).collect();
            let (payer, minor) = (order.payee(), Some(minor));
            return Some(Self { by: "share", payer, payees, minor, currency: None });
        }
        if let Some(customer) = products::service_order::confirming_customer(order, action) {
            return Some(Self::of_service(customer, order));
        }
        Self::of_customer(action, payer.filter(|_| order.kind() == Some(AccountKind::Customer))?)
    }

    fn of_customer(action: &[u8], payer: AccountId) -> Option<Self> {
        let payees = Vec::new();
        match get_hot(action).ok()? {
            customer::Action::Move(wanted) | customer::Action::Repay(wanted, _) => {
                let (minor, currency) = (Some(wanted.amount.minor()), Some(wanted.currency));
                Some(Self { by: "card", payer, payees, minor, currency })
            }
            customer::Action::Pay(payment) => {
                let customer::Payment { payee, amount, currency, .. } = payment;
                let (payees, minor) = (vec![payee], Some(amount.minor()));
                Some(Self { by: "payment", payer, payees, minor, currency: Some(currency) })
            }
            customer::Action::Autopay(_, Some(schedule)) => {
                let minor = match schedule.part {
                    customer::Part::Fixed(amount) => Some(amount.minor()),
                    customer::Part::Full | customer::Part::Minimum => None,
                    customer::Part::Nothing => return None,
                };
                Some(Self { by: "autopay", payer, payees, minor, currency: None })
            }
            customer::Action::Card(customer::CardAction::SetPlan(plan)) => {
                let amounts = plan.entries.iter().map(|(_, amount)| amount.minor());
                let minor = Some(amounts.fold(0, u64::saturating_add));
                Some(Self { by: "autopay", payer, payees, minor, currency: Some(plan.currency) })
            }
            customer::Action::Service(
                customer::ServiceAction::Authorize { service, .. }
                | customer::ServiceAction::AuthorizeWithin { service, .. },
            ) => Some(Self::of_service(payer, service)),
            action @ customer::Action::Wallet(_) => {
                let minor = Some(action.mandate_cap()?.minor());
                Some(Self { by: "autopay", payer, payees, minor, currency: None })
            }
            customer::Action::Bind(_)
            | customer::Action::Card(_)
            | customer::Action::Label { .. }
            | customer::Action::Unbind(_)
            | customer::Action::Trust(_)
            | customer::Action::Limit(_)
            | customer::Action::Autopay(_, None)
            | customer::Action::Owes(..)
            | customer::Action::Password { .. }
            | customer::Action::Prove(_)
            | customer::Action::Identify(_)
            | customer::Action::BillLink(_)
            | customer::Action::Service(_)
            | customer::Action::IdentifyAs(..)
            | customer::Action::Attest(..)
            | customer::Action::Own(_)
            | customer::Action::Access(_)
            | customer::Action::Remind(..) => None,
        }
    }

    fn payment(
        &self,
        request: &Request,
        claim: Option<&Arc<str>>,
        signer: Option<AccountId>,
    ) -> Payment {
        let Self { by, payer, ref payees, minor, currency } = *self;
        Payment {
            tenant: request.tenant.0,
            key: format!("{:032x}", request.key.to_u128()),
            by,
            payer: counter_name(payer),
            payees: payees.iter().copied().map(counter_name).collect(),
            units_minor: minor,
            currency: currency.map(Currency::code),
            proof: claim.cloned().or_else(|| (signer == Some(payer)).then(|| SIGNED.into())),
        }
    }

    /// The request that records the deferral on the payer's shard.
    fn deferred(self, &Request { key, tenant, .. }: &Request, deferral: Deferral) -> Intent {
        let Self { payer, payees, minor, .. } = self;
        let order = std::iter::once(payer).chain(payees).find_map(OrderId::of_payee);
        let amount = minor.and_then(|minor| Amount::from_minor(minor).ok());
        let command = Command::Defer(Box::new(Deferred { payer, deferral, key, order, amount }));
        Intent::from(Request { key, tenant, command })
    }
}

/// The payments that an intent states. Refunds, reversals and the posting of a hold are not
/// payments. A share that is returned to a charge is, because only the charge can distinguish it
/// from a payment.
pub(crate) fn parts(Intent { request, payer, .. }: &Intent) -> Vec<Part> {
    match request.command.bare() {
        Command::Transfer { debit, credit, amount, currency } => {
            vec![Part::of("transfer", *debit, *credit, *amount, *currency)]
        }
        Command::Hold { debit, credit, amount, currency, .. } => {
            vec![Part::of("hold", *debit, *credit, *amount, *currency)]
        }
        Command::MultiTransfer { legs, currency, .. } => {
            Part::of_legs(legs.iter().map(|&Leg { debit, credit, amount }| TransactionLeg {
                debit,
                credit,
                amount,
                currency: *currency,
            }))
        }
        Command::Transaction { action, .. } if action.creates() && action.target().is_none() => {
            Part::of_legs(action.legs().iter().copied())
        }
        Command::Act { order, action } => {
            Part::of_action(*order, action, *payer).into_iter().collect()
        }
        Command::Open { .. }
        | Command::Freeze { .. }
        | Command::Unfreeze { .. }
        | Command::Close { .. }
        | Command::Post { .. }
        | Command::Void { .. }
        | Command::Reverse { .. }
        | Command::Transaction { .. }
        | Command::ForgetKeys { .. }
        | Command::Deliver { .. }
        | Command::Cut { .. }
        | Command::Audit { .. }
        | Command::Direct { .. }
        | Command::Backfill { .. }
        | Command::Report { .. }
        | Command::WholeCut { .. }
        | Command::StateCut { .. }
        | Command::Make { .. }
        | Command::Deny { .. }
        | Command::Remember { .. }
        | Command::Allow(_)
        | Command::Attached(_)
        | Command::SetMetadata { .. }
        | Command::SetLimit { .. }
        | Command::PayIncome { .. }
        | Command::OperatorFreeze { .. }
        | Command::Defer(_) => Vec::new(),
        #[cfg(next_level)]
        Command::Extend { .. } => Vec::new(),
    }
}

/// Whether an engine could take a caller's proof for [`SIGNED`], by ignoring case or punctuation, or by searching in it.
fn resembles_signature(claim: &str) -> bool {
    let letters =
        |text: &str| text.replace(|it: char| !it.is_ascii_alphabetic(), "").to_ascii_lowercase();
    letters(claim).contains(&letters(SIGNED))
}

/// The risk engine, with what is needed to count verdicts, look up keys and record deferrals.
#[derive(Clone, Debug)]
pub(crate) struct RiskCheck {
    pub(crate) engine: Arc<dyn RiskEngine>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) reads: Arc<Reads>,
    pub(crate) router: Arc<Router>,
}

/// A request, and its payments.
struct Case<'a> {
    request: &'a mut Result<Intent, Halt>,
    parts: Vec<Part>,
}

impl RiskCheck {
    /// Judges the requests' payments. Leaves each request as it should be sent, or why it is not.
    pub(super) async fn judge(&self, requests: &mut [Result<Intent, Halt>], caller: &Caller) {
        // A denial would use up its key.
        if caller.can_only_replay() {
            return;
        }
        let deadline = caller.deadline;
        let cases = self.cases(requests, deadline).await;
        // It is dropped and not refused, so that the retry of a posted payment still replays.
        let claim = caller.proof.as_ref().filter(|claim| !resembles_signature(claim));
        // The payment goes ahead only if its payer has enrolled the key.
        let signer = caller.signature().and_then(Signature::verified).map(|it| it.wallet);
        let mut asked = Vec::new();
        for case in &cases {
            if let Ok(Intent { request, .. }) = &case.request {
                asked.extend(case.parts.iter().map(|part| part.payment(request, claim, signer)));
            }
        }
        if asked.is_empty() {
            return;
        }
        let mut verdicts = self.engine.judge(asked).await.into_iter();
        let mut judged = Vec::new();
        for case in cases {
            // The strictest verdict wins. A missing one counts as a hold.
            let verdict = case.parts.iter().map(|_| verdicts.next().unwrap_or(Verdict::Hold)).max();
            judged.extend(verdict.map(|verdict| self.settle(case, verdict, deadline)));
        }
        stream::iter(judged).buffered(LOOK_UPS).collect::<()>().await;
    }

    async fn cases<'a>(
        &self,
        requests: &'a mut [Result<Intent, Halt>],
        deadline: Instant,
    ) -> Vec<Case<'a>> {
        let mut cases = Vec::with_capacity(requests.len());
        for request in requests {
            cases.push(Case { parts: request.as_ref().map(parts).unwrap_or_default(), request });
        }
        let mut look_ups = Vec::new();
        for case in &mut cases {
            if let Some(payment) = case.request.as_ref().ok().and_then(DebtPayment::of) {
                look_ups.push(self.add_debt(case, payment, deadline));
            }
        }
        stream::iter(look_ups).buffer_unordered(LOOK_UPS).collect::<()>().await;
        cases
    }

    async fn add_debt(&self, case: &mut Case<'_>, payment: DebtPayment, deadline: Instant) {
        match self.debt_part(payment, deadline).await {
            Ok(part) => case.parts.extend(part),
            Err(why) => (*case.request, case.parts) = (Err(Halt::unread(&why)), Vec::new()),
        }
    }

    async fn settle(&self, Case { request, parts }: Case<'_>, verdict: Verdict, deadline: Instant) {
        *request = match std::mem::replace(request, Err(Halt::Failed(Failure::RiskHeld))) {
            Ok(intent) => self.after(intent, parts, verdict, deadline).await,
            halted => halted,
        };
    }

    async fn after(
        &self,
        intent: Intent,
        parts: Vec<Part>,
        verdict: Verdict,
        deadline: Instant,
    ) -> Result<Intent, Halt> {
        self.meter.judged(verdict);
        let (deferral, failure) = match verdict {
            Verdict::Allow | Verdict::AllowByDefault => {
                let request = intent.request.allowed(verdict == Verdict::AllowByDefault);
                return Ok(Intent { request, ..intent });
            }
            Verdict::Deny => {
                let masked = self.router.card_mask.of(&intent.request);
                let denied = masked.as_ref().unwrap_or(&intent.request).denied();
                // If the request is too large for a record, the router refuses it.
                return Ok(match denied {
                    Ok(request) => Intent { request, ..intent },
                    Err(_) => intent,
                });
            }
            Verdict::Challenge => (Deferral::Challenge, Failure::RiskChallenged),
            Verdict::Hold => (Deferral::Review, Failure::RiskHeld),
        };
        // If the key is already known, send the request so that the ledger replays its outcome.
        let soon =
            Instant::now().checked_add(LOOK_UP_MAX).map_or(deadline, |soon| soon.min(deadline));
        match self.reads.is_known(&intent.request.scoped_key(), soon).await {
            Ok(true) => Ok(intent),
            Ok(false) => {
                let is_noted = self.note(&intent.request, parts, deferral, deadline).await;
                Err(Halt::Failed(if is_noted { failure } else { Failure::OutcomeUnknown }))
            }
            Err(_) => Err(Halt::Failed(Failure::OutcomeUnknown)),
        }
    }

    /// Records the deferral on each payer's shard. Returns whether all shards answered. Nothing is
    /// recorded for an unknown payer, or for another payment under the same key.
    async fn note(
        &self,
        request: &Request,
        parts: Vec<Part>,
        deferral: Deferral,
        deadline: Instant,
    ) -> bool {
        let notes = parts.into_iter().map(|part| part.deferred(request, deferral));
        let finished = self.router.send(deadline, notes.map(Ok));
        finished.await.is_ok_and(|finished| finished.are_all_answered())
    }
}
