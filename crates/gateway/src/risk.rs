//! The risk engine: somebody outside is asked before money moves.
//!
//! What it denies, the ledger refuses, under the request's own key ([`ledger::Command::Deny`]): whoever repeats the request hears the same for
//! ever, and whoever repeats one that was done hears that it was. What it wants a proof for, or has not decided, goes no further, unless it was
//! done before: then its caller hears that.
//!
//! What it allows carries the verdict into the log ([`ledger::Command::Allow`]), where it becomes an event about the order. What it lets wait is
//! noted there before its caller hears of it ([`ledger::Command::Defer`]).

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "a new variant must be decided wherever money is"
)]

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use ledger::codec::get_hot;
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, Deferral, Deferred, Leg, OrderId, Request,
    TransactionAction, TransactionLeg,
};
use products::credit::order as credit;
use products::{customer, merchant};
use runtime::Instant;
use serde::{Deserialize, Serialize};
use wire::Failure;
use wire::convert::{Intent, Refusal, counter_name};

use crate::meter::Meter;
use crate::reads::Reads;
use crate::router::{Halt, Router};

/// Keys that are looked up at once, and how long that may take: others wait behind them.
const LOOK_UPS: usize = 64;
const LOOK_UP_MAX: Duration = Duration::from_millis(500);

/// Where a caller says how the payer has proven who he is.
pub const PROOF: &str = "paycore-proof";

/// Asks a risk engine.
pub trait RiskEngine: Debug + Send + Sync {
    /// What it says to payments, in their order. What it says nothing to is held.
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>>;
}

/// What a risk engine says to a payment: the later ones are stricter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It may be made.
    Allow,
    /// The engine said nothing in time, and the configuration allows it then. No engine says this.
    #[serde(skip)]
    AllowByDefault,
    /// The payer has to prove who he is first.
    Challenge,
    /// Somebody has to look at it first.
    Hold,
    /// It may never be made.
    Deny,
}

/// Money that somebody wants to move, as a risk engine is told of it. A request has one for each account that pays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Payment {
    /// Whose request it is.
    pub tenant: u32,
    /// Its key, as 32 hexadecimal digits: the same one, whenever it is asked about again.
    pub key: String,
    /// What moves the money: `transfer`, `payment` (counted against the payer's limits), `hold`, `card`, `autopay` (monthly, or a plan's total) or
    /// `share` (of a charge), or `service` (consent to later debits).
    pub by: &'static str,
    /// Whose money it is: `accounts/acc_…`, or the charge of which parts go to others.
    pub payer: String,
    /// Who is paid: accounts, or what is paid for, such as `charges/chg_…`. Nobody, when the money goes to a card or comes from one.
    pub payees: Vec<String>,
    /// How much, in minor units; nothing, when a card's bill says so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub units_minor: Option<u64>,
    /// In what; the charge's own currency, when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<&'static str>,
    /// How the payer has proven who he is, as the caller has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<Arc<str>>,
}

/// One payer's part of a request.
pub(crate) struct Part {
    by: &'static str,
    /// An account, or a charge as the payee that it is.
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

    /// What is asked of an order, where that moves money or will.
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
        let payer = payer.filter(|_| order.kind() == Some(AccountKind::Customer))?;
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
            | customer::Action::Wallet(_)
            | customer::Action::Service(_)
            | customer::Action::IdentifyAs(..)
            | customer::Action::Own(_)
            | customer::Action::Access(_)
            | customer::Action::Remind(..) => None,
        }
    }

    /// As the engine is told of it.
    fn payment(self, request: &Request, proof: Option<&Arc<str>>) -> Payment {
        let Self { by, payer, payees, minor, currency } = self;
        Payment {
            tenant: request.tenant.0,
            key: format!("{:032x}", request.key.to_u128()),
            by,
            payer: counter_name(payer),
            payees: payees.into_iter().map(counter_name).collect(),
            units_minor: minor,
            currency: currency.map(Currency::code),
            proof: proof.cloned(),
        }
    }

    /// What tells the payer that it waits.
    fn deferred(self, &Request { key, tenant, .. }: &Request, deferral: Deferral) -> Intent {
        let Self { payer, payees, minor, .. } = self;
        let order = std::iter::once(payer).chain(payees).find_map(OrderId::of_payee);
        let amount = minor.and_then(|minor| Amount::from_minor(minor).ok());
        let command = Command::Defer(Box::new(Deferred { payer, deferral, key, order, amount }));
        Intent { request: Request { key, tenant, command }, made: None, payer: None }
    }
}

/// The payments that an intent would make. What only gives back (refunds, reversals) and what a hold was placed for is none; but a share that
/// comes back to a charge is, because only the charge can tell it from its payment.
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
        Command::Transaction { action, .. } => match &**action {
            TransactionAction::Create { legs, .. } if action.creates() => {
                Part::of_legs(legs.iter().copied())
            }
            TransactionAction::Create { .. }
            | TransactionAction::Post(_)
            | TransactionAction::Void(_)
            | TransactionAction::Reverse(_) => Vec::new(),
        },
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

/// The risk engine, who counts what it says, who knows what was done already, and who notes what waits.
#[derive(Clone, Debug)]
pub(crate) struct RiskCheck {
    pub(crate) engine: Arc<dyn RiskEngine>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) reads: Arc<Reads>,
    pub(crate) router: Arc<Router>,
}

impl RiskCheck {
    /// What is left of requests once their payments are judged.
    pub(crate) async fn judge(
        &self,
        requests: Vec<Result<Intent, Halt>>,
        proof: Option<&Arc<str>>,
        deadline: Instant,
    ) -> Vec<Result<Intent, Halt>> {
        let (mut asked, mut counts) = (Vec::new(), Vec::with_capacity(requests.len()));
        for read in &requests {
            let before = asked.len();
            if let Ok(intent) = read {
                asked.extend(
                    parts(intent).into_iter().map(|part| part.payment(&intent.request, proof)),
                );
            }
            counts.push(asked.len().saturating_sub(before));
        }
        if asked.is_empty() {
            return requests;
        }
        let mut verdicts = self.engine.judge(asked).await.into_iter();
        let judged = requests.into_iter().zip(counts).map(|(read, count)| {
            // The strictest counts. What nothing was said to is held.
            let verdict = (0..count).map(|_| verdicts.next().unwrap_or(Verdict::Hold)).max();
            (read, verdict)
        });
        let judged: Vec<_> = judged.collect();
        stream::iter(judged)
            .map(|(read, verdict)| self.after(read, verdict, deadline))
            .buffered(LOOK_UPS)
            .collect()
            .await
    }

    async fn after(
        &self,
        read: Result<Intent, Halt>,
        verdict: Option<Verdict>,
        deadline: Instant,
    ) -> Result<Intent, Halt> {
        let intent = read?;
        let Some(verdict) = verdict else { return Ok(intent) };
        self.meter.judged(verdict);
        let (deferral, failure) = match verdict {
            Verdict::Allow | Verdict::AllowByDefault => {
                let request = intent.request.allowed(verdict == Verdict::AllowByDefault);
                return Ok(Intent { request, ..intent });
            }
            Verdict::Deny => {
                let denied = intent.request.denied();
                // One that is too long for a record is refused by the router.
                return Ok(match denied {
                    Ok(request) => Intent { request, ..intent },
                    Err(_) => intent,
                });
            }
            Verdict::Challenge => (Deferral::Challenge, Failure::RiskChallenged),
            Verdict::Hold => (Deferral::Review, Failure::RiskHeld),
        };
        // What was done under this key is not done again: the ledger says what became of it.
        let soon =
            Instant::now().checked_add(LOOK_UP_MAX).map_or(deadline, |soon| soon.min(deadline));
        match self.reads.is_known(&intent.request.scoped_key(), soon).await {
            Ok(true) => Ok(intent),
            Ok(false) => {
                let is_noted = self.note(&intent, deferral, deadline).await;
                Err(Halt::Failed(if is_noted { failure } else { Failure::OutcomeUnknown }))
            }
            Err(_) => Err(Halt::Failed(Failure::OutcomeUnknown)),
        }
    }

    /// Has each payer's shard note that his payment waits, and says whether all have answered. Nothing is noted of a payer whom nobody knows,
    /// or of another payment under the same key.
    async fn note(&self, intent: &Intent, deferral: Deferral, deadline: Instant) -> bool {
        let notes = parts(intent).into_iter().map(|part| part.deferred(&intent.request, deferral));
        let finished = self.router.send(deadline, notes.map(Ok::<_, Refusal>));
        finished.await.is_ok_and(|finished| finished.are_all_answered())
    }
}
