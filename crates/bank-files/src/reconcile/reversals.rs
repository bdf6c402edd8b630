//! Finds the payment that a return or reversal undoes, unless that is a payout.
//!
//! A payment that is reversed before it is booked never reaches its account, so nobody can spend it in between.

use std::collections::HashMap;

use client::AccountId;

use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::rules::Ruling;
use crate::register::{Known, Target};

pub(super) fn take_back(planner: &mut Planner<'_>) {
    cancel_out(planner);
    let Planner { known, rules, .. } = *planner;
    let mut undone = HashMap::<_, i128>::new();
    planner.step(|open| {
        let Open { item, ruling, .. } = open;
        if !is_reversal(open) {
            return None;
        }
        let account = ruling.named().or_else(|| by_reference(known, open));
        // An account gives back no more than it has got.
        let account = account.filter(|account| {
            let count = undone.entry((*account, item.amount)).or_default();
            *count += 1;
            *count <= known.surplus(*account, -item.amount)
        });
        Some(match (account, ruling) {
            (Some(account), Ruling::Proven(_)) => Verdict::booked_to(item, account),
            (Some(account), _) => {
                let why = "it seems to reverse a booking of the account";
                Verdict::booked_to(item, account).proposed(why, [rules.name(account)])
            }
            (None, _) => {
                let unbooked = known.open_items().filter(|it| it.amount == -item.amount);
                let why = "it is a return or reversal, and nothing proves of what";
                Verdict::Doubt(Doubt::new(Kind::OnlyAtBank, why).among(unbooked.map(|it| it.id)))
            }
        })
    });
}

fn is_reversal(open: &Open<'_>) -> bool {
    open.entry.is_some_and(|it| it.is_return) && !open.item.is_rest()
}

fn cancel_out(planner: &mut Planner<'_>) {
    let mut pairs = HashMap::new();
    for reversal in planner.open.iter().filter(|it| is_reversal(it)) {
        let original = planner.open.iter().find(|it| {
            it.item.amount == -reversal.item.amount
                && it.item.movement.days.0 <= reversal.item.movement.days.1
                && it.entry.is_some_and(|it| !it.is_return)
                && !pairs.contains_key(it.item.id)
                && have_one_owner(it, reversal)
        });
        if let Some(Open { item, .. }) = original {
            pairs.extend([(item.id, reversal.item.id), (reversal.item.id, item.id)]);
        }
    }
    planner.step(|Open { item, .. }| {
        Some(Verdict::whole(item, Target::Posting((*pairs.get(item.id)?).to_owned())))
    });
}

fn have_one_owner(one: &Open<'_>, other: &Open<'_>) -> bool {
    if let (Ruling::Proven(one), Ruling::Proven(other)) = (&one.ruling, &other.ruling) {
        return one == other;
    }
    // Nothing in the file tells such twins apart.
    one.entry.zip(other.entry).is_some_and(|(one, other)| {
        !one.end_to_end.is_empty()
            && (&one.end_to_end, &one.party_account, &one.wording)
                == (&other.end_to_end, &other.party_account, &other.wording)
    })
}

/// The account of all bookings with the reversal's amount and sender's reference.
fn by_reference(known: &Known, Open { item, .. }: &Open<'_>) -> Option<AccountId> {
    let reference = Some(item.looks.reference?);
    let alike =
        known.items().filter(|it| it.amount == -item.amount && it.looks.reference == reference);
    let mut accounts = alike.filter(|it| !known.is_repeat(it.id)).map(|it| known.account_of(it.id));
    let first = accounts.next()?;
    first.filter(|_| accounts.all(|it| it == first))
}
