//! The items of the lender's work lists.

use std::time::SystemTime;

use bincode::{Decode, Encode};
use ledger::{Order, Time};
use products::BusinessDate;
use products::credit::line::Status;
use products::credit::order::Body;
use prost_types::Timestamp;

use crate::convert::credit::{LineId, money};
use crate::convert::{account_name, timestamp};
use crate::proto::v1::{self, AppealState, LendingWorkItem, LendingWorkKind};

/// The last step of the arrears ladder, at which the lender reviews a write-off.
const REVIEW_DAY: u32 = 90;

/// How long after its submission an appeal is due.
const APPEAL_MS: u64 = 48 * 60 * 60 * 1_000;

/// A kind of work that a credit line can have for the lender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LineWork {
    /// A bill that is at least this many days overdue.
    Overdue(u32),
    Disputes,
    Restructuring,
    /// Unpaid debt that was written off or settled for less.
    Recovery,
}

impl LineWork {
    /// Whether a line with this status can have such work. Other lines need not be read.
    #[must_use]
    pub const fn may_have(self, status: Status) -> bool {
        !matches!((self, status), (Self::Overdue(_), Status::Active))
    }

    /// A line's open items. `None` if the order is not a line.
    #[must_use]
    pub fn items(self, order: &Order, now: Time) -> Option<Vec<LendingWorkItem>> {
        let (Body { account, product, line, .. }, today) =
            (Body::read(order)?, BusinessDate::at(now));
        let id = LineId::new(account, product);
        // A deadline is the end of its day.
        let item =
            |kind: LendingWorkKind, since: BusinessDate, last_day: BusinessDate| LendingWorkItem {
                kind: kind.into(),
                name: id.to_string(),
                account: account_name(account),
                product: id.product.clone(),
                since_date: since.to_string(),
                deadline_time: Some(timestamp(last_day.plus_days(1).start())),
                is_late: today > last_day,
                ..LendingWorkItem::default()
            };
        Some(match self {
            Self::Overdue(days) => {
                let due = line.overdue_since().filter(|due| today.days_since(*due) >= days);
                let settlement =
                    line.settlement().filter(|it| it.is_overdue).map_or(0, |it| it.unpaid);
                Vec::from_iter(due.map(|due| LendingWorkItem {
                    amount: money(order.currency, line.past_due().saturating_add(settlement)),
                    days_past_due: today.days_since(due),
                    ..item(LendingWorkKind::Overdue, due, due.plus_days(REVIEW_DAY))
                }))
            }
            Self::Recovery => {
                let since = line.given_up_on().unwrap_or(line.today());
                let review = ("written off", since.plus_days(REVIEW_DAY));
                let (detail, last_day) =
                    line.settlement().map_or(review, |it| ("settlement", it.due));
                Vec::from_iter((line.written_off() > 0).then(|| LendingWorkItem {
                    amount: money(order.currency, line.written_off()),
                    detail: detail.to_owned(),
                    ..item(LendingWorkKind::Recovery, since, last_day)
                }))
            }
            Self::Disputes => {
                Vec::from_iter(line.disputes().iter().map(|dispute| LendingWorkItem {
                    name: id.activity_name(dispute.purchase),
                    amount: money(order.currency, dispute.amount),
                    detail: dispute.reason.clone(),
                    ..item(LendingWorkKind::Dispute, dispute.opened, dispute.decide_by)
                }))
            }
            Self::Restructuring => {
                Vec::from_iter(line.restructuring_request().map(|it| LendingWorkItem {
                    amount: money(order.currency, line.receivables().total()),
                    detail: format!("{} periods: {}", it.periods, it.reason),
                    ..item(LendingWorkKind::Restructuring, it.opened, it.decide_by)
                }))
            }
        })
    }
}

/// The item of a referred application.
#[must_use]
pub fn application(referred: v1::CreditApplication, now: Time) -> LendingWorkItem {
    let word = |reason: v1::CreditApplicationReason| {
        let name = reason.as_str_name().trim_start_matches("CREDIT_APPLICATION_REASON_");
        name.to_lowercase().replace('_', " ")
    };
    let reasons: Vec<_> = referred.reasons().map(word).collect();
    LendingWorkItem {
        kind: LendingWorkKind::Application.into(),
        since_date: BusinessDate::at(time(referred.create_time)).to_string(),
        deadline_time: referred.due_time,
        is_late: time(referred.due_time) <= now,
        days_past_due: 0,
        detail: reasons.join(", "),
        name: referred.name,
        account: referred.account,
        product: referred.product,
        amount: referred.limit,
    }
}

/// The items of a score's open appeals.
#[must_use]
pub fn appeals(score: v1::Score, now: Time) -> Vec<LendingWorkItem> {
    let account = score.name.trim_end_matches("/score");
    let item = |incident: v1::ScoreIncident| {
        let is_open =
            |it: &v1::Appeal| matches!(it.state(), AppealState::Submitted | AppealState::Reviewing);
        let appeal = incident.appeal.filter(is_open)?;
        let due = time(appeal.due_time);
        Some(LendingWorkItem {
            kind: LendingWorkKind::Appeal.into(),
            name: incident.name,
            account: account.to_owned(),
            amount: incident.amount,
            since_date: BusinessDate::at(Time(due.0.saturating_sub(APPEAL_MS))).to_string(),
            deadline_time: appeal.due_time,
            is_late: due <= now,
            detail: appeal.statement,
            ..LendingWorkItem::default()
        })
    };
    score.incidents.into_iter().filter_map(item).collect()
}

fn time(stamp: Option<Timestamp>) -> Time {
    let time = stamp.and_then(|stamp| SystemTime::try_from(stamp).ok());
    let since_epoch = time.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
    Time(since_epoch.and_then(|it| it.as_millis().try_into().ok()).unwrap_or(0))
}
