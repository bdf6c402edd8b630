//! I13 for accounts. The first event is the opening, each statement line has an event, and a hold's
//! events add up to its history. Events are in log order, whether they are in memory or in volumes.

use ledger::{AccountId, Event, EventPlace, HoldChange, HoldId, JournalKind};
use products::EventKind;

use super::View;
use crate::effects::HoldEffect;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = Vec::new();
    for (account, statement) in view.statements {
        let Some(events) = view.events.get(account) else { continue };
        let heard = heard(events);
        if !events.is_sorted_by(|(one, _), (next, _)| one < next) {
            broken.push(format!("I13: the events of {account:?} are out of order"));
        }
        if !matches!(
            heard.first(),
            Some(EventKind::AccountOpened | EventKind::Posted { kind: JournalKind::Opening, .. })
        ) {
            broken.push(format!("I13: the first event of {account:?} is {:?}", heard.first()));
        }
        let posted = heard.iter().filter_map(|event_kind| {
            let EventKind::Posted { amount, balance, counter, .. } = *event_kind else {
                return None;
            };
            Some((amount, balance, counter))
        });
        // Events are read after statements, and a timer may have fired in between.
        let lines = statement.iter().map(|line| (line.amount, line.balance, line.counter));
        if !posted.take(statement.len()).eq(lines) {
            broken.push(format!("I13: the events of {account:?} are not its statement"));
        }
        broken.extend(holds(view, *account, &heard));
    }
    broken
}

fn heard(events: &[(EventPlace, Event)]) -> Vec<EventKind> {
    events.iter().filter_map(|(_, event)| EventKind::read(&event.what)).collect()
}

fn holds(view: &View<'_>, account: AccountId, heard: &[EventKind]) -> Vec<String> {
    let all = view.effects.iter().flat_map(|effects| &effects.holds);
    let wrong = all.filter(|(_, told)| told.debit == account).filter_map(|(id, told)| {
        let changes = changes(*id, heard);
        (!is_course(told, &changes))
            .then(|| format!("I13: {id} was {told:?}, but its events are {changes:?}"))
    });
    wrong.collect()
}

fn changes(id: HoldId, heard: &[EventKind]) -> Vec<(HoldChange, u64)> {
    let of_it = heard.iter().filter_map(|event_kind| {
        let EventKind::Hold { hold, change, amount } = *event_kind else { return None };
        (hold == id).then_some((change, amount.minor()))
    });
    of_it.collect()
}

/// Whether a hold's events are valid: placed, posted in parts, and possibly ended with exactly the
/// remainder.
fn is_course(told: &HoldEffect, changes: &[(HoldChange, u64)]) -> bool {
    let Some((placed, later)) = changes.split_first() else { return false };
    let posts = later.iter().take_while(|(change, _)| *change == HoldChange::Posted);
    let posted: u64 = posts.clone().map(|(_, minor)| minor).sum();
    let left = told.amount.saturating_sub(posted);
    let is_end = match later.get(posts.count()..).unwrap_or_default() {
        [] => left == 0 || !told.has_ended(),
        [(HoldChange::Released, rest)] => *rest == left && told.has_ended(),
        [(HoldChange::Expired, rest)] => *rest == left && !told.has_ended(),
        _ => false,
    };
    *placed == (HoldChange::Placed, told.amount) && posted == told.moved() && is_end
}
