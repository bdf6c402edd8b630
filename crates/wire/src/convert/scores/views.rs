//! The customer's report and history. These are the only messages that contain the score itself.

use ledger::{AccountId, Child, Currency, Directory, Time};
use products::BusinessDate;
use products::score::{
    Appeal, AppealState, Body, Cause, Change, Evidence, Incident, Reason, ReasonClass, SubScores,
    Zone,
};
use products::tables::ScoreTable;

use crate::convert::envelopes::money;
use crate::convert::names::{account_name, counter_name};
use crate::convert::timestamp;
use crate::proto::v1::{self, IncidentKind, ScoreChangeReason};

/// The separator between an account's name and an incident's number.
pub(super) const INCIDENTS: &str = "/score/incidents/";

pub(super) fn score_name(account: AccountId) -> String {
    format!("{}/score", account_name(account))
}

/// `accounts/acc_…/score/incidents/1`
#[must_use]
pub fn incident_name(account: AccountId, number: u32) -> String {
    format!("{}{INCIDENTS}{number}", account_name(account))
}

/// A record as its customer sees it.
#[must_use]
pub fn report(body: &Body, directory: &Directory, now: Time) -> v1::Score {
    let (inputs, sanctions) = (&body.inputs, body.sanctions.at(now));
    let date = |day: Option<BusinessDate>| day.map(|day| day.to_string()).unwrap_or_default();
    v1::Score {
        name: score_name(body.account),
        score: body.score.into(),
        zone: zone(body.zone),
        sub_scores: Some(sub_scores(body.sub_scores)),
        evidence: Some(evidence(body.evidence)),
        weights: Some(parts(ScoreTable::at(directory, body.updated_at).weights())),
        inputs: Some(v1::ScoreInputs {
            social: inputs.social.map(u32::from),
            assets: inputs.assets.map(u32::from),
            good_friends: inputs.good_friends.map(u32::from),
            money_fund_minor: inputs.money_fund.map(u64::cast_signed),
            snapshot_id: inputs.snapshot.clone(),
        }),
        open_time: Some(timestamp(body.opened_at)),
        update_time: Some(timestamp(body.updated_at)),
        next_update_time: Some(timestamp(body.next_update())),
        guardian_consent_id: body.guardian_consent.clone(),
        restricted_until: date(sanctions.restricted_until),
        frozen_until: date(sanctions.frozen_until),
        is_blacklisted: body.is_blacklisted(),
        is_under_appeal: body.is_under_appeal(),
        is_suspended: body.is_suspended(now),
        incidents: body.incidents.iter().map(|one| incident(body.account, one)).collect(),
    }
}

fn incident(account: AccountId, incident: &Incident) -> v1::ScoreIncident {
    let (kind, source, amount) = match &incident.cause {
        Cause::Default { source, amount } => {
            (IncidentKind::Default, counter_name(source.payee()), Some(*amount))
        }
        Cause::Complaint(case) => (IncidentKind::Complaint, case.clone(), None),
        Cause::Blacklist(decision) | Cause::OperatorBlacklist(decision) => {
            (IncidentKind::Blacklist, decision.clone(), None)
        }
    };
    v1::ScoreIncident {
        name: incident_name(account, incident.number),
        kind: kind.into(),
        time: Some(timestamp(incident.at)),
        source,
        amount: amount.map(|amount| money(Currency::CNY, amount)),
        appeal: incident.appeal.as_ref().map(appeal),
    }
}

fn appeal(appeal: &Appeal) -> v1::Appeal {
    let state = match appeal.state {
        AppealState::Submitted => v1::AppealState::Submitted,
        AppealState::Reviewing => v1::AppealState::Reviewing,
        AppealState::Upheld => v1::AppealState::Upheld,
        AppealState::Rejected => v1::AppealState::Rejected,
        AppealState::FinallyRejected => v1::AppealState::FinallyRejected,
    };
    v1::Appeal {
        state: state.into(),
        review: appeal.review.into(),
        statement: appeal.statement.clone(),
        due_time: Some(timestamp(appeal.answer_by)),
        is_overdue: appeal.is_overdue,
        decision_id: appeal.decision.clone(),
    }
}

/// A row of an account's history. `None` if it cannot be decoded.
#[must_use]
pub fn change(account: AccountId, row: &Child) -> Option<v1::ScoreChange> {
    let change = Change::read(&row.value)?;
    let incident = |number| incident_name(account, number);
    let (reason, subject) = match change.reason {
        Reason::Opened => (ScoreChangeReason::Opened, String::new()),
        Reason::EarlierPayments => (ScoreChangeReason::EarlierPayments, String::new()),
        Reason::Daily => (ScoreChangeReason::DailyUpdate, String::new()),
        Reason::Default(number) => (ScoreChangeReason::Default, incident(number)),
        Reason::Complaint(number) => (ScoreChangeReason::Complaint, incident(number)),
        Reason::Blacklist(number) => (ScoreChangeReason::Blacklist, incident(number)),
        Reason::AppealUpheld(number) | Reason::Withdrawn(number) => {
            (ScoreChangeReason::AppealUpheld, incident(number))
        }
        Reason::Checked(order, _) => (ScoreChangeReason::Checked, counter_name(order.payee())),
    };
    let (decision, decision_id) = if let Reason::Checked(_, decision) = change.reason {
        (decision.refused.map_or("granted", ReasonClass::name), decision.name())
    } else {
        ("", String::new())
    };
    Some(v1::ScoreChange {
        time: Some(timestamp(row.sequence.at)),
        reason: reason.into(),
        previous_score: change.previous.into(),
        score: change.score.into(),
        zone: zone(change.zone),
        sub_scores: Some(sub_scores(change.sub_scores)),
        evidence: Some(evidence(change.evidence)),
        snapshot_id: change.snapshot,
        subject,
        decision: decision.to_owned(),
        decision_id,
        is_default_withdrawn: matches!(change.reason, Reason::Withdrawn(_)),
    })
}

pub(super) fn zone(zone: Zone) -> i32 {
    i32::from(match zone {
        Zone::Green => v1::ScoreZone::Green,
        Zone::Yellow => v1::ScoreZone::Yellow,
        Zone::Red => v1::ScoreZone::Red,
    })
}

fn sub_scores(SubScores { payment, compliance, social, assets }: SubScores) -> v1::ScoreParts {
    parts([payment, compliance, social, assets])
}

fn parts(numbers: [impl Into<u32>; 4]) -> v1::ScoreParts {
    let [payment, compliance, social, assets] = numbers.map(Into::into);
    v1::ScoreParts { payment, compliance, social, assets }
}

const fn evidence(evidence: Evidence) -> v1::ScoreEvidence {
    let Evidence { payments, active_months, busy_months, on_time, defaults, complaints } = evidence;
    v1::ScoreEvidence { payments, active_months, busy_months, on_time, defaults, complaints }
}
