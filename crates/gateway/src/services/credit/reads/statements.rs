//! Itemized bills, and the totals of a wallet's credit over a period.

use ledger::{AccountKind, Child, ChildScan, Direction, Rejection, Sequence, Time};
use products::BusinessDate;
use products::credit::line::Record;
use products::credit::order::{Dated, History};
use tonic::Status;
use wire::convert::account_id;
use wire::convert::credit::{ActivityTotals, LineId};
use wire::proto::v1;
use wire::status;

use super::{BILL_RECORDS_MAX, Reader};
use crate::api::refused;
use crate::reads::read;

/// The most activities on a bill, or in one scan of a summary. This many fit easily in a gRPC
/// message.
const ACTIVITIES_MAX: u16 = 1_000;

/// The number and the date of the bill that a record issues.
fn issued(child: &Child) -> Option<(u32, BusinessDate, &Child)> {
    let Dated { date, record: Record::Bill(bill), .. } = Dated::read(&child.value)? else {
        return None;
    };
    Some((bill.number, date, child))
}

/// The place before every record of a time.
const fn before(at: Time) -> Sequence {
    Sequence { at, ..Sequence::MIN }
}

impl Reader<'_> {
    pub(in crate::services) async fn bill(
        &self,
        name: &str,
    ) -> Result<v1::ItemizedCreditBill, Status> {
        let (id, number) = LineId::read_bill(name, self.context()).map_err(refused)?;
        let line = self.line(&id).await?;
        let records = self.newest(&line, History::Bills, BILL_RECORDS_MAX).await?;
        let mut bills = records.iter().filter_map(issued).skip_while(|(it, ..)| *it != number);
        let (_, until, child) =
            bills.next().ok_or_else(|| status::rejection(&Rejection::BillNotFound, false))?;
        let since = bills.next().map(|(_, date, _)| date).unwrap_or_default();
        let mut bill = [read(line.bill(child))?];
        line.end_bills(&mut bill, &records);
        let [bill] = bill;

        let parent = History::Activities.parent(line.order);
        let scan = ChildScan {
            after: before(since.start()),
            before: before(child.sequence.at.plus_ms(1)),
            ..ChildScan::new(parent, Direction::NewestFirst, ACTIVITIES_MAX + 1)
        };
        let found = self.scan(&line, &[scan]).await?;
        let shown = found.iter().take(ACTIVITIES_MAX.into()).rev();
        let parts = self.newest(&line, History::BillParts(number), 1).await?;
        Ok(v1::ItemizedCreditBill {
            parts: line.bill_parts(&bill, parts.first()),
            bill: Some(bill),
            activities: shown.filter_map(|it| line.activity_between(it, since..until)).collect(),
            has_earlier_activities: found.len() > usize::from(ACTIVITIES_MAX),
        })
    }

    /// The sums of what a wallet's lines did in a period of log time.
    pub(in crate::services) async fn totals(
        &self,
        account: &str,
        since: Time,
        until: Time,
    ) -> Result<Vec<v1::CreditTotal>, Status> {
        let mut all = Vec::new();
        if account_id("account", account).is_ok_and(AccountKind::reserves) {
            return Ok(all);
        }
        for line in self.lines_of(account).await?.0 {
            let parent = History::Activities.parent(line.order);
            let whole = ChildScan::new(parent, Direction::OldestFirst, ACTIVITIES_MAX);
            let (mut totals, mut next) = (ActivityTotals::default(), Some(before(since)));
            while let Some(after) = next {
                let scan = ChildScan { after, before: before(until), ..whole };
                let found = self.scan(&line, &[scan]).await?;
                found.iter().for_each(|child| totals.add(child));
                let is_full = found.len() == usize::from(ACTIVITIES_MAX);
                next = found.last().map(|child| child.sequence).filter(|_| is_full);
            }
            all.extend(line.totals(totals));
        }
        Ok(all)
    }
}
