//! I13 for changes that move no money. An account gets one event for each change of its cards,
//! customer record, password or status, and for each risk decision. Rejected changes give none.
//!
//! An account with a reminder gets one event for a bill that is nearly due, however often the bank
//! sends the bill, and none for other bills.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountId, AccountKind, Command, Deferred, Posted, Rejection, TenantId, codec};
use products::customer::{self, Action, Bill, CardId};
use products::{EventKind, Judged};
use wire::convert::customer_of;

use super::View;
use crate::bank::bills::{CARDS, NEAR};
use crate::oracle::Promise;
use crate::work::Work;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    if view.effects.is_none() {
        return Vec::new();
    }
    let promises: Vec<Promise> = view.oracle.promises().into_iter().flatten().collect();
    let mut broken = Vec::new();
    for (account, events) in view.events {
        let heard = events.iter().filter_map(|(_, event)| EventKind::read(&event.what));
        let heard: Vec<EventKind> = heard.collect();
        let asked = Asked::of(*account, &promises);
        let (due, found) = (counted(&asked.changes), counted(&heard));
        if due != found {
            broken.push(format!(
                "I13: {account:?} should have the events {due:?}, but has {found:?}"
            ));
        }
        broken.extend(reminders(view, *account, asked.is_reminded, &heard));
    }
    broken
}

/// The successful changes to one account.
#[derive(Default)]
struct Asked {
    changes: Vec<EventKind>,
    /// Whether it set a reminder for the bill that is nearly due.
    is_reminded: bool,
}

impl Asked {
    fn of(account: AccountId, promises: &[Promise]) -> Self {
        let record = customer_of(TenantId(0), account);
        let (mut asked, mut locks) = (Self::default(), BTreeSet::new());
        for Promise { request, outcome, .. } in promises {
            let command = &request.command;
            if ![account.to_u128(), record.to_u128()].contains(&command.subject()) {
                continue;
            }
            if let Some(Err(Rejection::PasswordLocked { until })) = outcome {
                locks.insert(*until);
            } else if let Some(Ok(posted)) = outcome {
                let action = action(command);
                asked.is_reminded |= matches!(action, Some(Action::Remind(NEAR, _)));
                asked
                    .changes
                    .extend(action.map_or_else(|| of_account(command, *posted), of_customer));
            }
        }
        asked.changes.extend(locks.iter().map(|_| EventKind::PasswordLocked));
        asked
    }
}

fn action(command: &Command) -> Option<Action> {
    let Command::Act { order, action } = command else { return None };
    let is_customers = order.kind() == Some(AccountKind::Customer);
    is_customers.then(|| codec::get_hot(action).expect("a client encoded it"))
}

fn of_account(command: &Command, posted: Posted) -> Option<EventKind> {
    if let Command::Freeze { authority, .. } = *command {
        Some(EventKind::AccountFrozen { authority })
    } else if let Command::Unfreeze { authority, .. } = *command {
        Some(EventKind::AccountUnfrozen { authority })
    } else if let Command::Close { .. } = command {
        Some(EventKind::AccountClosed)
    } else if let Command::Defer(deferred) = command {
        let Deferred { deferral, key, amount, .. } = **deferred;
        Some(EventKind::RiskDeferred { about: Judged::Request(key), deferral, amount })
    } else if let Command::Allow(allowed) = command {
        let (about, is_default) = (Judged::Transfer(posted.transfer), allowed.is_default());
        Some(EventKind::RiskAllowed { about, is_default })
    } else {
        None
    }
}

fn of_customer(action: Action) -> Option<EventKind> {
    match action {
        Action::Bind(card) => Some(EventKind::CardBound { card: card.id }),
        Action::Unbind(card) => Some(EventKind::CardUnbound { card }),
        Action::Label { card, .. } | Action::Autopay(card, _) | Action::Remind(card, _) => {
            Some(EventKind::CardChanged { card })
        }
        Action::Trust(_)
        | Action::Limit(_)
        | Action::Identify(_)
        | Action::IdentifyAs(..)
        | Action::Service(customer::ServiceAction::Prefer(_))
        | Action::Attest(..) => Some(EventKind::CustomerChanged),
        Action::Card(products::customer::CardAction::SetPlan(plan)) => {
            Some(EventKind::CardChanged { card: plan.card })
        }
        Action::Password { .. } => Some(EventKind::PasswordChanged),
        Action::Move(_)
        | Action::Repay(..)
        | Action::Pay(_)
        | Action::Prove(_)
        | Action::Wallet(_)
        | Action::BillLink(_)
        | Action::Service(_)
        | Action::Card(_)
        | Action::Own(_)
        | Action::Access(_)
        | Action::Owes(..) => None,
    }
}

/// Counts the events of the kinds that this module checks.
fn counted(all: &[EventKind]) -> BTreeMap<String, usize> {
    let judged = all.iter().filter(|event_kind| {
        matches!(
            event_kind,
            EventKind::CardBound { .. }
                | EventKind::CardChanged { .. }
                | EventKind::CardUnbound { .. }
                | EventKind::CustomerChanged
                | EventKind::PasswordChanged
                | EventKind::PasswordLocked
                | EventKind::AccountFrozen { .. }
                | EventKind::AccountUnfrozen { .. }
                | EventKind::AccountClosed
                | EventKind::RiskAllowed { .. }
                | EventKind::RiskDeferred { .. }
        )
    });
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for event_kind in judged {
        let count = counts.entry(format!("{event_kind:?}")).or_default();
        *count = count.saturating_add(1);
    }
    counts
}

/// Checks an account's reminders. If the bank's reply was lost, it is retried hours later. The
/// reminder may then be missing, provided that the record is waiting for the bill.
fn reminders(
    view: &View<'_>,
    account: AccountId,
    is_reminded: bool,
    heard: &[EventKind],
) -> Option<String> {
    let [(card, token), ..] = CARDS;
    let Bill { full, minimum, due } = view.cluster.plan.outside.bank.bill(token);
    let owes = heard.iter().filter(|event_kind| matches!(event_kind, EventKind::CardOwes { .. }));
    let owes: Vec<EventKind> = owes.copied().collect();
    let fits = if owes.is_empty() {
        !is_reminded || waits_for_bill(view, account, card)
    } else {
        view.oracle.ended(Work::Reminder, "told");
        is_reminded && owes == [EventKind::CardOwes { card, full, minimum, due }]
    };
    (!fits).then(|| format!("I13: {account:?} (reminded: {is_reminded}) has the events {owes:?}"))
}

fn waits_for_bill(view: &View<'_>, account: AccountId, card: CardId) -> bool {
    let record = customer_of(TenantId(0), account);
    let replicas = view.cluster.replicas(view.cluster.plan.shards.shard(account.slot()));
    replicas.into_iter().all(|(_, replica)| {
        let asked = replica.with_ledger(|ledger| ledger.order(&record).map(customer::bills));
        asked.into_iter().flatten().any(|(asked, _)| asked.id == card)
    })
}
