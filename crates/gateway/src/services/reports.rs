//! The `Reports` service.

use ledger::{Command, METADATA_BYTES_MAX, Time, ValueDate};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::{Refusal, invalid, optional_date};
use wire::proto::v1;
use wire::proto::v1::reports_server::Reports;
use wire::status::DecodedStatus;
use wire::{Failure, status};

use super::audit::cut_deadline;
use crate::api::{Api, refused};
use crate::trial_balance::{Scan, Worksheet};

#[tonic::async_trait]
impl Reports for Api {
    async fn get_trial_balance(
        &self,
        call: Request<v1::GetTrialBalanceRequest>,
    ) -> Result<Response<v1::TrialBalance>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (tenant, deadline, asked) = (grant.context().tenant, caller.deadline, call.get_ref());
        let from = optional_date("from", &asked.from).map_err(refused)?;
        let to = optional_date("to", &asked.to).map_err(refused)?;
        let group_by = metadata_key(&asked.group_by).map_err(refused)?;

        let grouped_at = match group_by.and(to) {
            Some(day) => Box::pin(self.reads.closed_since(tenant, day, deadline)).await?,
            None => None,
        };

        let _turn = self.reporter.take_turn(tenant, deadline).await?;
        let scan = Scan {
            reads: &self.reads,
            carried: &self.reporter.carried,
            tenant,
            group_by,
            grouped_at,
            deadline,
        };
        let until_cut = cut_deadline(deadline);
        let cut = self.begin_cut(until_cut, |books, cut| Command::Cut { books, cut }).await?;
        let places = scan.find_cut(cut, self.router.shards(), until_cut).await?;
        let cut_time = places.iter().map(|place| place.at).max().unwrap_or(Time(0));
        let to = not_after("to", to, ValueDate::at(cut_time)).map_err(refused)?;
        let from = not_after("from", from, to).map_err(refused)?;

        let mut sheet = Worksheet::new(from, to, cut_time);
        let mut filled = scan.fill(&mut sheet, &places).await;
        let failure = filled.as_ref().err().and_then(|why| DecodedStatus::read(why).failure());
        if asked.allow_unchecked && failure == Some(Failure::ArchiveUnavailable) {
            sheet = Worksheet::without_earlier_days(from, to, cut_time);
            filled = Box::pin(scan.fill(&mut sheet, &places)).await;
        }
        filled.map_err(|error| if Instant::now() < deadline { error } else { out_of_time() })?;
        let report = sheet.finish().map_err(refused)?;
        if report.currencies.iter().any(|it| it.debit_balances != it.credit_balances) {
            tracing::error!(tenant = tenant.0, cut, "a trial balance does not add up");
        }
        Ok(Response::new(report))
    }
}

fn out_of_time() -> Status {
    let cause =
        "the report is not finished; retry with a timeout of 60 s, or with a later first day";
    status::failure_because(Failure::DeadlinePassed, cause)
}

fn metadata_key(key: &str) -> Result<Option<&str>, Refusal> {
    if key.contains('=') || key.len() > METADATA_BYTES_MAX {
        let expected = format!("at most {METADATA_BYTES_MAX} bytes without `=`");
        return Err(Refusal::field(
            "group_by",
            invalid::text(key, "is not a metadata key", expected),
        ));
    }
    Ok((!key.is_empty()).then_some(key))
}

/// Checks a date against the latest one allowed, which is also its default.
fn not_after(
    field: &'static str,
    date: Option<ValueDate>,
    latest: ValueDate,
) -> Result<ValueDate, Refusal> {
    let date = date.unwrap_or(latest);
    if date > latest {
        let expected = format!("{latest} or earlier");
        return Err(Refusal::field(
            field,
            invalid::text(&date.to_string(), "is too late", expected),
        ));
    }
    Ok(date)
}
