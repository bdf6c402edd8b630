//! Compares the daily files with what the adapter has answered.
//!
//! A real bank's file comes on the next day. So each run leaves two payments under one lasting cluster name, with their time as the
//! note, and a later run finds them in that cluster's list.

use std::collections::{BTreeMap, BTreeSet};

use bank::DayFile;
use jiff::Timestamp;
use jiff::civil::Date;

use super::check::{
    Check, Cluster, Ended, Finding, Payment, Played, Recovery, Status, WINDOW_MS, now_ms, require,
};
use super::connection::Request;

const LASTING_CLUSTER: &str = "paycore-check-daily-file";

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// How far back the payments of earlier runs are looked for.
const EARLIER_MS: u64 = 7 * DAY_MS;

/// A file is due this long after its day has ended.
const DUE_AFTER_MS: u64 = 10 * 60 * 60 * 1_000;

/// The protocol allows the two clocks to differ by this much.
const SKEW_MS_MAX: u64 = 300_000;

pub(super) fn date(check: &Check<'_>, at_ms: u64) -> Date {
    let at = i64::try_from(at_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    check.args.day_offset.to_datetime(at.unwrap_or(Timestamp::MAX)).date()
}

pub(super) async fn compare(check: &Check<'_>) -> Played {
    let mut payments = earlier_payments(check).await?;
    payments.extend(check.ended.borrow().clone());
    let days = |ended: &Ended| [ended.from_ms, ended.until_ms].map(|ms| date(check, ms));
    let mut files = BTreeMap::new();
    for day in payments.values().flat_map(days).collect::<BTreeSet<_>>() {
        if let Some(file) = download(check, day).await? {
            files.insert(day, file);
        }
    }
    let mut is_any_compared = false;
    for (reference, ended) in &payments {
        let own: BTreeSet<Date> = days(ended).into();
        let lines = files.values().filter_map(|file| file.payments.get(reference));
        let lines: Vec<_> = lines.collect();
        require!(
            lines.len() <= 1 && files.values().all(|file| !file.repeated.contains(reference)),
            "the daily files have {reference} more than once, so the bank has paid it more than once"
        );
        let is_covered = own.iter().all(|day| {
            let is_complete = |file: &DayFile| {
                file.through_ms >= ended.until_ms || date(check, file.through_ms) > *day
            };
            files.get(day).is_some_and(is_complete)
        });
        is_any_compared |= ended.is_paid && (is_covered || !lines.is_empty());
        let Some(line) = lines.first() else {
            require!(
                !(ended.is_paid && is_covered),
                "the daily file lacks {reference}, which was PAID, so paycore could give the money back; list every payout and debit of the day at --day-offset"
            );
            continue;
        };
        require!(ended.is_paid, "the daily file has {reference}, which the adapter has refused");
        let (amount, currency) = (ended.amount_minor, &check.args.currency);
        require!(
            (line.amount_minor, &line.currency) == (amount, currency),
            "the daily file has {} {} for {reference}; expected {amount} {currency}, in minor units",
            line.amount_minor,
            line.currency
        );
    }
    let why = "no file has the check's payments yet; run it again tomorrow after 10:00";
    if is_any_compared { Ok(()) } else { Err(Finding::Untried(why.to_owned())) }
}

/// Makes this run's lasting payments, and returns those of earlier runs. An adapter without a list has failed that scenario already.
async fn earlier_payments(check: &Check<'_>) -> Played<BTreeMap<String, Ended>> {
    let backup = Cluster { name: LASTING_CLUSTER.to_owned(), epoch: 0 };
    let since_ms = now_ms().saturating_sub(EARLIER_MS);
    let recovery = Recovery { restore: "0".repeat(32), since_ms, ..Recovery::of(&backup) };
    let Ok(list) = check.recover(&recovery).await else { return Ok(BTreeMap::new()) };
    let payout = Payment { note: now_ms().to_string(), ..Payment::payout() };
    for payment in [payout.debit(), payout] {
        check.pay(&backup.at(list.epoch), &payment).await?;
    }
    let paid = list.payments.into_iter().filter(|it| it.status == Status::Paid);
    let earlier = paid.filter_map(|listed| {
        let from_ms: u64 = listed.note?.parse().ok().filter(|ms| *ms >= since_ms)?;
        let (amount_minor, until_ms) = (listed.amount_minor, from_ms.saturating_add(WINDOW_MS));
        Some((listed.reference, Ended { is_paid: true, amount_minor, from_ms, until_ms }))
    });
    Ok(earlier.collect())
}

/// A day's file. `None` if it is not due yet, and the adapter does not have it.
async fn download(check: &Check<'_>, day: Date) -> Played<Option<DayFile>> {
    let response = check.connection.ask(&Request::get(format!("/files/{day}"))).await?;
    let is_due = day < date(check, now_ms().saturating_sub(DUE_AFTER_MS + SKEW_MS_MAX));
    match response.status {
        200 => {}
        404 if !is_due => return Ok(None),
        _ => return Err(response.fault("expected the file, or 404 until 10:00 on the next day")),
    }
    let file = DayFile::read(&response.body).map_err(|why| {
        Finding::Fault(format!("paycore would ignore the daily file of {day}: {why}"))
    })?;
    require!(
        file.through_ms <= now_ms().saturating_add(SKEW_MS_MAX),
        "the daily file of {day} says that it is complete until {}, which lies ahead, so paycore would take a later payment for a declined one",
        file.through_ms
    );
    Ok(Some(file))
}
