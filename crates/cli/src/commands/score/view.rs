//! The output of `paycore score`. Its JSON matches the HTTP API.

use app::exit::Failure;
use app::output::{Paint, Screen, one_line, time};
use client::scores::{
    AppealState, Score, ScoreChange, ScoreChangeReason, ScoreIncident, ScoreParts, ScoreZone,
};
use client::{Currency, ListPage};
use products::score::REVIEWS_MAX;
use prost_types::Timestamp;
use transcode::to_json;
use wire::convert::read_time;

use crate::commands::api_view::{View, id};
use crate::commands::list::flags::ListFlags;
use crate::commands::views::Amount;

/// Columns between the lowest and the highest score of a page.
const CURVE_WIDTH: u32 = 16;

pub(super) fn report(score: &Score, paint: Paint) -> View {
    let zone = match score.zone() {
        ScoreZone::Green => paint.good("green"),
        ScoreZone::Yellow => paint.warn("yellow"),
        ScoreZone::Red => paint.bad("red"),
        ScoreZone::Unspecified => String::new(),
    };
    let mut lines = vec![format!("score         {} {zone}", paint.bold(&score.score.to_string()))];
    lines.extend(parts(score));
    lines.push(format!("benefits      {}", benefits(score)));
    lines.push(format!("next update   {}", when(score.next_update_time)));
    lines.extend(score.incidents.iter().map(incident));
    View { json: to_json(score), text: lines.join("\n") }
}

fn parts(score: &Score) -> [String; 4] {
    let (seen, inputs) =
        (score.evidence.unwrap_or_default(), score.inputs.clone().unwrap_or_default());
    let line = |name: &str, part: fn(ScoreParts) -> u32, source: String| {
        let [points, weight] = [score.sub_scores, score.weights].map(|it| it.map_or(0, part));
        format!("  {name:<10} {points:>4} × {weight:>2}%   {source}")
    };
    let input =
        |value: Option<u32>| value.map_or("no input".to_owned(), |it| format!("input {it}"));
    let months = format!("active months {}, busy months {}", seen.active_months, seen.busy_months);
    let against = format!("defaults {}, complaints {}", seen.defaults, seen.complaints);
    let friends = inputs.good_friends();
    let fund = Amount::new(inputs.money_fund_minor(), Currency::CNY);
    [
        line("payment", |it| it.payment, format!("payments {}, {months}", seen.payments)),
        line("compliance", |it| it.compliance, format!("on time {}, {against}", seen.on_time)),
        line("social", |it| it.social, format!("{}, good friends {friends}", input(inputs.social))),
        line("assets", |it| it.assets, format!("{}, money fund {fund}", input(inputs.assets))),
    ]
}

fn benefits(score: &Score) -> String {
    let until = |what, day: &str| (!day.is_empty()).then(|| format!("{what} until {day}"));
    let limits = [
        score.is_blacklisted.then(|| "blacklisted".to_owned()),
        until("frozen", &score.frozen_until),
        until("large orders restricted", &score.restricted_until),
        (score.zone() == ScoreZone::Red).then(|| "paying later suspended".to_owned()),
    ];
    let limits = limits.into_iter().flatten().collect::<Vec<_>>().join(", ");
    if limits.is_empty() {
        "available".to_owned()
    } else if score.is_under_appeal && !score.is_suspended {
        format!("available during the appeal (paused: {limits})")
    } else {
        limits
    }
}

fn incident(incident: &ScoreIncident) -> String {
    let kind = words(incident.kind().as_str_name(), "INCIDENT_KIND_");
    let what = match &incident.amount {
        Some(money) => {
            let amount = Amount::new(money.units_minor, Currency::CNY);
            format!("{kind} of {amount} on {}", id(&incident.source))
        }
        None => format!("{kind} {}", incident.source),
    };
    let line = format!("incident {:<4} {what}, {}", id(&incident.name), when(incident.time));
    let Some(appeal) = &incident.appeal else { return line };
    let detail = if !matches!(appeal.state(), AppealState::Submitted | AppealState::Reviewing) {
        format!("decision {}", appeal.decision_id)
    } else if appeal.is_overdue {
        format!("answer overdue since {}", when(appeal.due_time))
    } else {
        format!("answer due {}", when(appeal.due_time))
    };
    let state = words(appeal.state().as_str_name(), "APPEAL_STATE_");
    let (review, statement) = (appeal.review, one_line(&appeal.statement));
    format!(
        "{line}\n  appeal      {state}, review {review} of {REVIEWS_MAX}, {detail}: {statement}"
    )
}

pub(super) fn history(screen: &Screen, page: &ListPage<ScoreChange>) -> Result<(), Failure> {
    let scores = || page.items.iter().map(|change| change.score);
    let lowest = scores().min().unwrap_or(0);
    let range = scores().max().unwrap_or(0).saturating_sub(lowest);
    ListFlags::show(screen, page, ["TIME", "SCORE", "CHANGE", "CURVE", "ZONE", "REASON"], |row| {
        let height = row.score.saturating_sub(lowest).saturating_mul(CURVE_WIDTH);
        let step = i64::from(row.score).saturating_sub(row.previous_score.into());
        let cells = [
            when(row.time),
            row.score.to_string(),
            if step == 0 { String::new() } else { format!("{step:+}") },
            format!("{}●", "·".repeat(height.checked_div(range).unwrap_or(0) as usize)),
            words(row.zone().as_str_name(), "SCORE_ZONE_"),
            reason(row),
        ];
        (to_json(row), cells)
    })
}

fn reason(row: &ScoreChange) -> String {
    let reason = words(row.reason().as_str_name(), "SCORE_CHANGE_REASON_");
    let subject = id(&row.subject);
    if row.reason() == ScoreChangeReason::Checked {
        format!("checked by {subject}: {}", row.decision)
    } else if row.is_default_withdrawn {
        format!("default withdrawn, incident {subject}")
    } else if subject.is_empty() {
        let ScoreParts { payment, compliance, social, assets } = row.sub_scores.unwrap_or_default();
        format!(
            "{reason}: payment {payment}, compliance {compliance}, social {social}, assets {assets}"
        )
    } else {
        format!("{reason}, incident {subject}")
    }
}

/// An enum value's name as plain words.
fn words(name: &str, prefix: &str) -> String {
    name.trim_start_matches(prefix).to_lowercase().replace('_', " ")
}

fn when(at: Option<Timestamp>) -> String {
    at.as_ref().and_then(read_time).map(time).unwrap_or_default()
}
