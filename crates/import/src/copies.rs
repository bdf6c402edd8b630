//! Catches a file that the tenant has imported under another namespace, which gives every row a new key.

use app::exit::Failure;
use app::output::{one_line, time};
use ledger::AccountId;
use sha2::{Digest, Sha256};

use super::job::{Import, OnPaid};
use super::plan::Plan;
use crate::history::{History, Written};

impl Import {
    /// Claims the file's rows for this namespace. `is_accepted` is true if the namespace has begun to pay them.
    pub(super) async fn claim_rows(
        &self,
        history: &impl History,
        plan: &mut Plan,
        is_accepted: bool,
    ) -> Result<(), Failure> {
        let label =
            if let OnPaid::PayAgain(label) = &self.job.on_paid { label.as_str() } else { "" };
        let name =
            format!("import/rows/{:032x}", digest(plan, &format!("{}{label}", self.secret))?);
        if plan.rows.count() == 0
            || history.write(&name, &self.map.namespace).await? == Written::Stored
            || is_accepted
            || self.job.allows_repeats
        {
            return Ok(());
        }
        let first = history.bookmark(&name).await?;
        let first = first.ok_or(client::Error::Unreadable("bookmark"))?;
        let cause = format!(
            "these rows were imported under the namespace `{}` at {}; nothing was paid now",
            one_line(&first.content),
            time(first.at)
        );
        let remedy = "restore the map's `namespace`; if they are new payments, use --allow-repeats";
        Err(self.source.error(cause, remedy))
    }
}

/// A hash of the rows in any order. The ids of new accounts depend on the namespace, so their names stand for them.
fn digest(plan: &mut Plan, salt: &str) -> Result<u128, Failure> {
    let Plan { rows, accounts, reading, .. } = plan;
    let name =
        |id: AccountId| accounts.get(&id).map_or_else(|| id.to_string(), |it| it.name.clone());
    let mut sum = 0_u128;
    for row in rows.read()? {
        let row = row?;
        let texts = [
            name(row.payer),
            name(row.payee),
            row.identity.unwrap_or_default(),
            wire::convert::value_date_text(row.value_date),
        ];
        let hash = Sha256::new().chain_update(row.amount.minor().to_be_bytes());
        let hash = hash.chain_update(reading.currency.code()).chain_update(salt);
        let hash = texts.iter().fold(hash, |hash, text| hash.chain_update([0]).chain_update(text));
        let hash: [u8; 32] = hash.finalize().into();
        sum = sum.wrapping_add(hash.first_chunk().copied().map_or(0, u128::from_be_bytes));
    }
    Ok(sum)
}
