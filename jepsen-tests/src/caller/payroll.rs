//! Payrolls: one request whose rows have independent outcomes.

use std::cell::RefCell;

use client::{Client, Payroll};

use super::{Book, Ended, REQUEST_MAX, changed, money};
use crate::workload::payroll::Batch;

/// Sends a batch, and returns the result of each row.
///
/// # Errors
/// When the batch refers to an unknown name, which is a bug in the workload.
pub(crate) async fn pay_batch(
    client: &Client,
    book: &RefCell<Book>,
    batch: &Batch,
) -> anyhow::Result<Vec<Ended>> {
    let total = money(batch.rows.iter().map(|(_, _, amount)| amount).sum())?;
    let mut payroll = Payroll::new(book.borrow().account(&batch.payer)?, &batch.name, total);
    // Random rows can equal those of an earlier batch.
    payroll = payroll.allowing_repeats();
    for (id, to, amount) in &batch.rows {
        payroll = payroll.with_row(id, book.borrow().account(to)?, money(*amount)?.amount);
    }
    let told = client.clone().with_timeout(REQUEST_MAX).send_payroll(&payroll).await;
    Ok(batch.transfers().iter().zip(told).map(|(call, told)| changed(call, told)).collect())
}
