//! Detects a batch name or row id that is spelled differently than before, which would give a paid
//! row a new key.

use std::collections::BTreeMap;

use app::exit::Failure;
use import::history::{History, Outcome, all, hex};
use sha2::{Digest, Sha256};
use spreadsheet::{plain, shown};
use wire::convert::payroll_key;

use super::Batch;
use super::plan::Plan;

/// How many unsent ids are looked up in other spellings. A spreadsheet changes a whole column, so
/// checking the shortest few is enough.
const PROBED_IDS: usize = 32;

/// The maximum width to which an id is zero-padded for those lookups.
const PROBED_DIGITS: usize = 20;

impl Batch<'_> {
    /// Records the batch's name, and stops a new batch whose name is another spelling of an earlier one.
    pub(super) async fn claim_name(
        &self,
        history: &impl History,
        is_begun: bool,
    ) -> Result<(), Failure> {
        let batch = &self.args.batch;
        let name = format!(
            "payroll/name/{}/{}",
            self.payer,
            hex(Sha256::new().chain_update(plain(batch)))
        );
        if !self.args.dry_run {
            history.write(&name, batch).await?;
        }
        let earlier = history
            .bookmark(&name)
            .await?
            .filter(|bookmark| !is_begun && bookmark.content != *batch);
        let Some(earlier) = earlier.map(|bookmark| shown(&bookmark.content)) else { return Ok(()) };
        Err(Failure::usage(format!(
            "`{}` is another spelling of the earlier batch `{earlier}`; nothing was paid now",
            shown(batch)
        ))
        .with_hint(format!(
            "use --batch {earlier} to continue it, or a clearly different name for other payments"
        )))
    }

    /// `known` has the ids of the file and the journal. A run at feature level 1 left no journal, only its keys.
    pub(super) async fn check_ids(
        &self,
        history: &impl History,
        plan: &Plan<'_>,
        known: &BTreeMap<&str, Outcome>,
    ) -> Result<(), Failure> {
        let (mut seen, mut unsent) = (BTreeMap::new(), Vec::new());
        for (step, row) in plan.steps.iter().zip(&self.file.rows) {
            if let Some(other) = seen.insert((plain(&step.row.id), step.row.account), step)
                && [step.outcome, other.outcome].contains(&Outcome::Unused)
            {
                let cause = format!(
                    "the file also pays this account under the id `{}`",
                    shown(&other.row.id)
                );
                return Err(self.respelled(row.number, &cause, "remove one of the rows"));
            }
            unsent.extend((step.outcome == Outcome::Unused).then_some((row.number, step.id)));
        }
        unsent.sort_by_key(|(_, id)| plain(id).len());
        let others = unsent
            .into_iter()
            .take(PROBED_IDS)
            .flat_map(|(row, id)| spellings(id).into_iter().map(move |other| (row, other)));
        let others = others.filter(|(_, id)| {
            !known.contains_key(id.as_str()) && wire::convert::payroll_name(id).is_ok()
        });
        let paid = all(others.map(async |(row, id)| {
            let outcome = history.outcome(self.payer, &payroll_key(&self.args.batch, &id)).await?;
            Ok(matches!(outcome, Outcome::Paid(..)).then_some((row, id)))
        }));
        let Some((row, id)) = paid.await?.into_iter().flatten().min() else { return Ok(()) };
        let cause = format!("a run without a journal paid the id `{}` in this batch", shown(&id));
        Err(self.respelled(row, &cause, "restore the ids, or run the original file once more"))
    }

    fn respelled(&self, row: u64, cause: &str, remedy: &str) -> Failure {
        let failure = Failure::usage(format!("{cause}; nothing was paid now")).with_hint(format!(
            "{remedy}; if this is another payment, give it a clearly different id"
        ));
        self.file.locate(row, &self.file.columns[0], failure)
    }
}

fn spellings(id: &str) -> Vec<String> {
    let id = plain(id);
    if id.bytes().all(|byte| byte.is_ascii_digit()) {
        let padded = (id.len()..=PROBED_DIGITS).map(|width| format!("{id:0>width$}"));
        padded.flat_map(|id| [format!("=\"{id}\""), id]).collect()
    } else {
        vec![id.to_lowercase(), id]
    }
}
