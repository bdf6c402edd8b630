//! The public form of a score's events.

use ledger::{AccountId, Currency};
use products::score::{AppealState, ScoreEvent};

use super::views::{incident_name, score_name, zone};
use crate::convert::envelopes::money;
use crate::convert::timestamp;
use crate::proto::v1;

pub(in crate::convert) fn event(
    mut shown: v1::Event,
    event: ScoreEvent,
    (account, currency): (AccountId, Currency),
) -> v1::Event {
    shown.subject = score_name(account);
    match event {
        ScoreEvent::Opened
        | ScoreEvent::Updated
        | ScoreEvent::InputsSet
        | ScoreEvent::Unrestricted
        | ScoreEvent::Unfrozen => {}
        ScoreEvent::ZoneChanged(new) => shown.pay_score.get_or_insert_default().zone = zone(new),
        ScoreEvent::Restricted(until) | ScoreEvent::Frozen(until) => {
            shown.pay_score.get_or_insert_default().until = until.to_string();
        }
        ScoreEvent::Defaulted(incident, amount) => {
            shown.subject = incident_name(account, incident);
            shown.amount = Some(money(currency, amount));
        }
        ScoreEvent::Complained(incident)
        | ScoreEvent::Blacklisted(incident)
        | ScoreEvent::Reversed(incident)
        | ScoreEvent::AppealOverdue(incident) => shown.subject = incident_name(account, incident),
        ScoreEvent::Appeal { incident, answer_by, .. } => {
            shown.subject = incident_name(account, incident);
            shown.pay_score.get_or_insert_default().due_time = Some(timestamp(answer_by));
        }
    }
    shown
}

pub(in crate::convert) const fn event_word(event: &ScoreEvent) -> &'static str {
    match event {
        ScoreEvent::Opened => "score.opened",
        ScoreEvent::Updated => "score.updated",
        ScoreEvent::InputsSet => "score.inputs_set",
        ScoreEvent::ZoneChanged(_) => "score.zone_changed",
        ScoreEvent::Defaulted(..) => "score.default_recorded",
        ScoreEvent::Complained(_) => "score.complaint_recorded",
        ScoreEvent::Blacklisted(_) => "score.blacklisted",
        ScoreEvent::Reversed(_) => "score.incident_reversed",
        ScoreEvent::Restricted(_) => "score.restricted",
        ScoreEvent::Unrestricted => "score.unrestricted",
        ScoreEvent::Frozen(_) => "score.frozen",
        ScoreEvent::Unfrozen => "score.unfrozen",
        ScoreEvent::AppealOverdue(_) => "score.appeal_overdue",
        ScoreEvent::Appeal { state, .. } => match state {
            AppealState::Submitted => "score.appeal_submitted",
            AppealState::Reviewing => "score.appeal_reviewing",
            AppealState::Upheld => "score.appeal_upheld",
            AppealState::Rejected => "score.appeal_rejected",
            AppealState::FinallyRejected => "score.appeal_finally_rejected",
        },
    }
}
