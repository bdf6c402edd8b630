//! Refuses a request that would remove a setting, or take everything, by leaving something out.

use ledger::{Command, codec};
use products::BusinessDate;
use products::customer::{Action, Body, CardAction, Identity, NewPlan, Part, PlanEntry, Schedule};
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, Refusal};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;

/// A field, and what the record has for it that the request lacks.
type Omission = (&'static str, String);

impl Api {
    /// Checks a change of a customer's record that was sent without `replace`. Its key stays free.
    pub(super) async fn check_nothing_omitted(
        &self,
        grant: &Grant,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Act { order, action } = request.command.bare() else { return Ok(()) };
        let record =
            self.reads.own_order(grant.tenant, *order, ReadOptions::fresh(deadline)).await?;
        let change = record.zip(codec::get_hot::<Action>(action).ok());
        let Some((field, has)) = change.and_then(|(it, action)| omission(&Body::of(&it), &action))
        else {
            return Ok(());
        };
        if self.is_answered(grant, request, deadline).await? {
            return Ok(());
        }
        let why = format!("{has}; send that too, or set `replace` (--replace) to drop it");
        Err(refused(Refusal::field(field, why)))
    }
}

/// Checks that a request either names an amount or asks for all, so that a lost amount never means everything.
pub(super) fn check_amount_or_all(
    field: &'static str,
    has_amount: bool,
    all: bool,
) -> Result<(), Status> {
    let why = match (has_amount, all) {
        (false, false) => "missing; send it, or set `all`",
        (true, true) => "is sent together with `all`; send only one of them",
        (true, false) | (false, true) => return Ok(()),
    };
    Err(refused(Refusal::field(field, why)))
}

fn omission(record: &Body, action: &Action) -> Option<Omission> {
    if let Action::Autopay(card, Some(new)) = action {
        let old = record.autopays.iter().find(|it| it.card == *card)?;
        of_autopay(old.schedule, *new)
    } else if let Action::Card(CardAction::SetPlan(new)) = action {
        of_plan(record, new)
    } else if let Action::Identify(new) | Action::IdentifyAs(new, _) | Action::Attest(new, ..) =
        action
    {
        of_identity(record.identity, *new)
    } else {
        None
    }
}

fn of_autopay(old: Schedule, new: Schedule) -> Option<Omission> {
    let has = |field, what: String| Some((field, format!("the card's autopay {what}")));
    if new.minute == 0 && old.minute != 0 {
        return has("hour", format!("runs at {:02}:{:02}", old.minute / 60, old.minute % 60));
    }
    if new.part == Part::Full && old.part != Part::Full {
        return has("part", "does not repay the full bill".to_owned());
    }
    let fallback = old.or_card.filter(|_| new.or_card.is_none() && new.part != Part::Nothing)?;
    has("or_card", format!("falls back on {fallback}"))
}

fn of_plan(record: &Body, new: &NewPlan) -> Option<Omission> {
    let old = record.plans().iter().find(|it| it.card == new.card)?;
    let scheduled = || old.entries.iter().filter(|it| it.next().is_some());
    let date = |entry: &PlanEntry| BusinessDate::at(entry.at);
    let is_listed = |date| new.entries.iter().any(|(at, _)| BusinessDate::at(*at) == date);
    let unlisted: Vec<_> =
        scheduled().map(date).filter(|it| !is_listed(*it)).map(|it| it.to_string()).collect();
    if !unlisted.is_empty() {
        let has = format!("the card's plan also has repayments on {}", unlisted.join(", "));
        return Some(("entries", has));
    }
    let from = old.from.filter(|_| new.from.is_none() && scheduled().next().is_some())?;
    Some(("from_card", format!("the card's plan is paid by {from} (--from)")))
}

fn of_identity(old: Identity, new: Identity) -> Option<Omission> {
    let (field, what) = if old.is_face_checked && !new.is_face_checked {
        ("is_face_checked", "face")
    } else if old.is_name_checked && !new.is_name_checked {
        ("is_name_checked", "name")
    } else {
        return None;
    };
    Some((field, format!("the customer's {what} has been checked")))
}

#[cfg(test)]
mod tests {
    use products::customer::CardId;

    use super::*;

    #[test]
    fn an_autopay_keeps_what_a_request_leaves_at_its_default() {
        let old = Schedule { day: 8, minute: 540, part: Part::Minimum, or_card: Some(CardId(2)) };
        let field = |new| of_autopay(old, new).map(|(field, _)| field);
        assert_eq!(field(Schedule { day: 9, minute: 600, ..old }), None);
        assert_eq!(field(Schedule { minute: 0, ..old }), Some("hour"));
        assert_eq!(field(Schedule { part: Part::Full, ..old }), Some("part"));
        assert_eq!(field(Schedule { or_card: None, ..old }), Some("or_card"));
        assert_eq!(field(Schedule { part: Part::Nothing, or_card: None, ..old }), None);
    }

    #[test]
    fn an_identity_keeps_its_checks() {
        let old = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        let field = |old, new| of_identity(old, new).map(|(field, _)| field);
        assert_eq!(field(old, Identity { class: 2, ..old }), None);
        assert_eq!(field(Identity::UNKNOWN, old), None);
        let named = Identity { class: 2, is_face_checked: false, ..old };
        assert_eq!(field(old, named), Some("is_face_checked"));
        assert_eq!(field(named, Identity::UNKNOWN), Some("is_name_checked"));
    }
}
