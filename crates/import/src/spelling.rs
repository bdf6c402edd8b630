//! Catches one name in two spellings or with two owners, which would open a second account or pay a row again.
//!
//! All spellings of a name share a [plain](spreadsheet::plain) one. A name that was used in its
//! plain spelling is found in the ledger, as an account or a key. Any other spelling leaves a
//! bookmark under the plain one. Names are personal data and the ledger cannot erase, so the
//! bookmark has only a hash and a row number. Bookmarks from older releases hold the name in place
//! of the row.

use std::collections::HashMap;

use app::exit::Failure;
use ledger::AccountId;
use spreadsheet::shown;

use super::accounts::find_owned;
use super::job::Import;
use super::keys::{Keys, Scheme};
use super::plan::{NamedAccount, Origin, Plan};
use super::resume::Admitted;
use super::retries::last_outcome;
use super::row::Row;
use super::spool::{CHUNK_ROWS, chunk};
use crate::history::{History, Outcome, all};

pub(super) const OVERRIDE: &str =
    "if they really differ, put `exact_names = true` at the top of the map";

impl Import {
    pub(super) fn check_names_in_file(&self, plan: &Plan) -> Result<(), Failure> {
        let mut seen = HashMap::new();
        for (_, account) in derived(plan).filter(|_| !self.map.exact_names) {
            let one = (account.row, account.name.as_str());
            if let Some(other) = seen.insert(account.plain[1], one) {
                let ((first_row, first), (row, name)) = (one.min(other), one.max(other));
                return Err(self.respelled(
                    row,
                    name,
                    &format!("`{}` in row {first_row}", shown(first)),
                ));
            }
        }
        Ok(())
    }

    /// Stops at a new account that an earlier import opened under another spelling.
    pub(super) async fn check_new_names(
        &self,
        history: &impl History,
        run: &Admitted,
    ) -> Result<(), Failure> {
        let new = || plain_ids(&run.plan).filter(|(id, ..)| !run.accounts.contains_key(id));
        let others = new().filter(|(id, plain, _)| plain != id);
        let opened = find_owned(history, others.map(|(_, plain, _)| plain).collect()).await?;
        let has_bookmarks =
            history.bookmark(&run.keys.bookmark("spelling", "accounts")).await?.is_some();
        let checks = new().map(async |(id, plain, NamedAccount { name, row, .. })| {
            if opened.contains_key(&plain) {
                return Err(self.respelled(
                    *row,
                    name,
                    "a name of an earlier import, which had capitals, no leading zeros or no `owner`",
                ));
            }
            if has_bookmarks
                && let Some(bookmark) =
                    history.bookmark(&run.keys.bookmark("account", &plain.to_string())).await?
                && let Some((earlier_id, earlier)) = bookmark.content.split_once(' ')
                && earlier_id != id.to_string()
            {
                return Err(self.respelled(
                    *row,
                    name,
                    &format!("`{earlier}` in an earlier import"),
                ));
            }
            Ok(())
        });
        all(checks).await.map(drop)
    }

    /// Stops if an earlier import had another spelling of an identity that `payer` has not paid.
    pub(super) async fn check_new_identity(
        &self,
        history: &impl History,
        keys: &Keys,
        payer: AccountId,
        row: &Row,
        has_bookmarks: bool,
    ) -> Result<(), Failure> {
        let Some(identity) = &row.identity else { return Ok(()) };
        let respelled = |earlier: &str| {
            self.respelled(
                row.line,
                identity,
                &format!("`{}` in an earlier import", shown(earlier)),
            )
        };
        let key_of = |identity: &str| {
            let row = Row { identity: Some(identity.to_owned()), ..row.clone() };
            keys.payment(Scheme::Content, &row, 1)
        };
        for plain in other_spellings(row) {
            if matches!(last_outcome(history, payer, key_of(plain)).await?, Outcome::Paid(..)) {
                return Err(respelled(plain));
            }
        }
        if !has_bookmarks {
            return Ok(());
        }
        let own = row.plain_identity.is_none().then_some(identity.as_str());
        for plain in own.into_iter().chain(other_spellings(row)) {
            if let Some(bookmark) = history.bookmark(&identity_bookmark(keys, row, plain)).await?
                && let Some((key, earlier)) = bookmark.content.split_once(' ')
                && key != key_of(identity)
                && row.dated.twins.iter().all(|twin| key != key_of(twin))
            {
                return Err(respelled(earlier));
            }
        }
        Ok(())
    }

    pub(super) fn respelled(&self, row: u64, name: &str, other: &str) -> Failure {
        let cause = format!(
            "`{}` differs only in case, width, spaces, leading zeros, its owner or the form of a date from {other}; nothing was paid",
            shown(name)
        );
        self.source.error_at(
            row,
            cause,
            format!("spell both the same way, in a column that is formatted as text, and keep their `owner`; {OVERRIDE}"),
        )
    }
}

/// Records the names that are not plain. A `spelling` bookmark tells later runs that there are any to look for.
pub(super) async fn record(history: &impl History, run: &mut Admitted) -> Result<(), Failure> {
    let Admitted { plan, keys, .. } = run;
    let accounts = plain_ids(plan).filter(|(id, plain, _)| plain != id);
    let written = all(accounts.map(async |(id, plain, account)| {
        let name = keys.bookmark("account", &plain.to_string());
        history.write(&name, &format!("{id} row {}", account.row)).await
    }));
    if !written.await?.is_empty() {
        history.write(&keys.bookmark("spelling", "accounts"), "").await?;
    }
    let is_plain = |row: &Row| other_spellings(row).next().is_none();
    let mut rows = plan.rows.read()?.filter(|row| !row.as_ref().is_ok_and(is_plain));
    while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
        history.write(&keys.bookmark("spelling", "identities"), "").await?;
        all(chunk.iter().map(async |row| {
            let key = keys.payment(Scheme::Content, row, 1);
            let content = format!("{key} row {}", row.line);
            for plain in other_spellings(row) {
                history.write(&identity_bookmark(keys, row, plain), &content).await?;
            }
            Ok::<_, Failure>(())
        }))
        .await?;
    }
    Ok(())
}

/// The plain spellings of a row's identity that differ from it.
fn other_spellings(row: &Row) -> impl Iterator<Item = &str> {
    row.plain_identity.iter().chain(&row.dated.plain).map(String::as_str)
}

fn identity_bookmark(keys: &Keys, row: &Row, plain: &str) -> String {
    keys.bookmark("identity", &format!("{} {plain}", row.payer))
}

/// The id of each derived account, with each of its plain ids.
fn plain_ids(plan: &Plan) -> impl Iterator<Item = (AccountId, AccountId, &NamedAccount)> {
    derived(plan).flat_map(|(id, it)| it.plain_ids().map(move |plain| (*id, plain, it)))
}

fn derived(plan: &Plan) -> impl Iterator<Item = (&AccountId, &NamedAccount)> {
    plan.accounts.iter().filter(|(_, account)| account.origin != Origin::Existing)
}
